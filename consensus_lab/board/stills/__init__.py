"""A *still* is a still picture of a whole run: one space-time diagram. This module has its content, without the
drawing.

`events` lists what happened, and `board.svg.still` draws it. The author's file ``stills/STORY.toml``, beside the folder
of stories, is the picture's *plan*. It chooses among the events, renames them and adds notes. It refers to them by
patterns, and a pattern that matches nothing is an error, so a picture cannot show what did not happen.
``consensus_lab/site/README.md`` describes the file.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from difflib import get_close_matches
from pathlib import Path
from typing import NamedTuple

from consensus_lab.board.scenes import links_in_words
from consensus_lab.board.slide import failure_beside
from consensus_lab.board.stills.events import ARRIVES, Reading, StillEvent, callers_in, events_of, plain_line
from consensus_lab.board.stills.tables import Table, TablePlan, rows_in_words, table_of
from consensus_lab.board.style import role_of, style_of
from consensus_lab.board.variants import variant_of
from consensus_lab.kernel import Address, Cast
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import in_english, language, tr, translated
from consensus_lab.language.toml_text import parsed_toml
from consensus_lab.narrator.stuck import split_of
from consensus_lab.plugins.catalogue import scenario_name
from consensus_lab.presentation.labels import is_heartbeat
from consensus_lab.presentation.picture import Chip, Look, Tone
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.sim.network import Link
from consensus_lab.user_code.user_files import read_text, suggest

ALWAYS = ("span", "down", "cut", "violation")
"""The kinds of events without which a picture would mislead. They are drawn even if the plan's `show` omits them.

A "span" is a lasting state such as holding a lock, "down" is a node's downtime, and a "cut" breaks or heals links.
"""
PATTERN = re.compile(r"(?P<words>.*?)(?: #(?P<first>\d+|last)(?:-(?P<last>\d+))?)?")
"""An author's pattern: the words with which an event's line begins, and optionally ``#2``, ``#2-4`` or ``#last``."""


class StillPlan(NamedTuple):
    """An author's instructions for the still picture of a story, which is a space-time diagram with a lane for each
    node.

    Without instructions, the picture has all nodes, and all events except routine ones such as heartbeats.
    """

    lanes: Mapping[Address, str] = {}  # from left to right, each with the story's noun for it
    first: str = ""  # the pattern of the event with which the picture begins
    last: str = ""  # the pattern of the event with which it ends
    show: Sequence[str] = ()  # if given, the patterns of the only messages, writes, timeouts, requests and decisions
    hide: Sequence[str] = ()  # the patterns of events to leave out
    omit: Sequence[str] = ()  # parts of labels that say nothing here, such as the name of the only transaction
    clock: bool = False  # whether the time axis has ticks
    values: Mapping[str, Reading] = {}  # state that is written on a lane when it changes, such as a term, by name
    spans: Mapping[str, Reading] = {}  # state that lasts for a while, such as holding a lock, by name
    words: Mapping[str, str] = {}  # labels by patterns; the first that matches counts
    notes: Mapping[str, str] = {}  # numbered remarks, by the patterns of their events
    legend: Mapping[Look, str] = {}  # what a solid or a hollow box of a value means
    tables: Mapping[str, TablePlan] = {}  # the board at the moment of a note, by the pattern of that note
    undelivered: bool = False  # whether to add the messages that are still in flight at the end, or could not be sent


class Still(NamedTuple):
    """The content of a still picture, which shows a whole run as one space-time diagram. Its texts are translated."""

    title: str
    lanes: Mapping[Address, str]  # with the words below their names
    events: tuple[StillEvent, ...]  # in the order of the run
    notes: tuple[str, ...]  # the author's remarks; `StillEvent.note` counts them from 1
    times: Sequence[int]  # of each step, in microseconds
    clock: bool  # whether the time axis has ticks
    legend: tuple[Chip, ...]  # what the looks of boxes mean
    unseen: tuple[StillEvent, ...] = ()  # the messages that arrive meanwhile and are not drawn
    tables: Mapping[int, Table] = {}  # by the numbers of their notes
    variant: str = ""  # how the protocol of this run is broken or simplified
    steps: range = range(0)  # the part of the run that it covers
    nodes: tuple[Address, ...] = ()  # all of the run, in the order of its cast
    callers: frozenset[Address] = frozenset()  # those that are clients themselves

    @property
    def failure(self) -> Tone:
        """The color of faults and violations. It is red, unless the picture also has a value that is called "red"."""
        return failure_beside(event.text for event in self.events)


_latest_english_events: list[tuple[Performance, StillPlan, list[StillEvent]]] = []
"""At most one run, with its plan and its events."""


def still_file(story: Path | None) -> Path | None:
    """The file with the author's instructions for a story's still picture (its space-time diagram), if there is one."""
    if story is None:
        return None
    file = story.parent.parent / "stills" / f"{scenario_name(story)}.toml"
    return file if file.is_file() else None


def read_plan(file: Path) -> StillPlan:
    """Read the file with an author's instructions for a still picture. Raises BadInput."""
    return _plan_in(read_text(file), str(file))


def _plan_in(text: str, file: str) -> StillPlan:
    """Parse an author's instructions for a still picture from TOML. `file` is the name to use in errors."""
    try:
        table = dict(parsed_toml(text))
    except ValueError as error:
        raise BadInput(f"{file}: {error}") from None
    _refuse_unknown_keys(table, StillPlan._fields, file)
    for section in ("values", "spans"):
        readings = {}
        for name, reading_table in table.get(section, {}).items():
            _refuse_unknown_keys(reading_table, Reading._fields, file)
            readings[name] = Reading(**reading_table)
        table[section] = readings
    table_plans = {}
    for pattern, choices in table.get("tables", {}).items():
        _refuse_unknown_keys(choices, TablePlan._fields, file)
        table_plans[pattern] = TablePlan(**choices)
    table["tables"] = table_plans
    return StillPlan(**table)


def _refuse_unknown_keys(keys: Iterable[str], known: Sequence[str], file: str) -> None:
    unknown = sorted(set(keys) - set(known))
    if unknown:
        raise BadInput(f"{file}: there is no key {unknown[0]!r}; {suggest(unknown[0], known)}")


def still_of(run: Performance, plan: StillPlan | None = None) -> Still:
    """Make the still picture of a story's run, which is a space-time diagram.

    `plan` has the author's instructions, and by default comes from the story's file for them. Raises BadInput if the
    plan refers to something that does not happen in the run.
    """
    story = run.scenario
    file = still_file(story.path)
    if plan is None:
        # A story from the archive of an earlier release has no files, and carries the text of its plan itself.
        plan = read_plan(file) if file else _plan_in(story.still, story.name)
    try:
        return _make_still(run, plan)
    except BadInput as error:
        advice = f"'python -m tests.stills --events {story.name}' lists all"
        raise BadInput(f"the still of {story.name}: {error} ({advice})") from None


def authors_still(run: Performance) -> Still | None:
    """The still that the story's author has planned. None if there is no plan, or if it does not suit this run."""
    if not (still_file(run.scenario.path) or run.scenario.still):
        return None
    try:
        return still_of(run)
    except BadInput:
        return None


def matching(pattern: str, events: Sequence[StillEvent]) -> list[int]:
    """The indexes of the events that an author's pattern selects. Raises BadInput if there is none.

    Each event has a line such as ``p1 -> coordinator Yes T1``, which must begin with the words of the pattern. ``*``
    stands for any letters, and ``$`` for the end of the line. A suffix ``#2``, ``#2-4`` or ``#last`` picks among
    several matches.
    """
    parts = PATTERN.fullmatch(pattern)
    assert parts is not None  # it matches any line
    words = parts["words"]
    with_wildcards = re.escape(words).replace(r"\*", ".*").replace(r"\$", "$")
    expression = re.compile(with_wildcards + r"(?!\w)")  # a match must not end within a word
    matches = [index for index, event in enumerate(events) if any(map(expression.match, event.lines))]
    if not matches:  # A pattern may spell out a message's fields, and thus outlast a change of its label.
        matches = [index for index, event in enumerate(events) if event.to and expression.match(plain_line(event))]

    if parts["first"] is None:
        picked = matches
    elif parts["first"] == "last":
        picked = matches[-1:]
    else:
        first = int(parts["first"])
        last = int(parts["last"] or first)
        picked = matches[first - 1 : last]
    if picked:
        return picked

    if matches:
        hint = f"only {len(matches)} match {words!r}"
    else:
        distinct_lines = dict.fromkeys(event.line for event in events)
        nearest = get_close_matches(words, distinct_lines, n=3, cutoff=0)
        hint = f"the nearest are {', '.join(map(repr, nearest))}"
    raise BadInput(f"no event matches {pattern!r}; {hint}")


def _matching_any(patterns: Sequence[str], events: Sequence[StillEvent]) -> set[int]:
    indexes: set[int] = set()
    for pattern in patterns:
        indexes.update(matching(pattern, events))
    return indexes


def candidates(run: Performance, plan: StillPlan) -> list[StillEvent]:
    """All events that the diagram could show on the lanes that the author's `plan` asks for. Each lane is a node.

    Raises BadInput if the plan names a node that does not exist, or a value that no node ever has.
    """
    return _candidates_among(_events_with_english_lines(run, plan), run, plan)


def _candidates_among(all_events: Sequence[StillEvent], run: Performance, plan: StillPlan) -> list[StillEvent]:
    nodes = run.start.cast.addresses
    readings = {**plan.values, **plan.spans}
    named_nodes = list(plan.lanes)
    for reading in readings.values():
        named_nodes += reading.lanes.split()
    for node in named_nodes:
        if node not in nodes:
            raise BadInput(f"the run has no node {node!r}; {suggest(node, nodes)}")

    # "" is the lane of a cut or a violation, and the receiver of all events but messages.
    lanes = {*(plan.lanes or nodes), ""}
    events = []
    for event in all_events:
        is_message_to_itself = bool(event.to) and event.to == event.lane
        if event.lane in lanes and event.to in lanes and not is_message_to_itself:
            events.append(event)

    without_events = sorted(set(readings) - {event.name for event in events})
    if without_events:
        raise BadInput(f"{without_events[0]!r} has no value on any lane; check its 'field', 'board' and 'when'")
    return events


def _events_with_english_lines(run: Performance, plan: StillPlan) -> list[StillEvent]:
    """The events of a run, each with its `text` in the reader's language and its `line` in English.

    The author's patterns are English, and are matched against the lines. So we list the events twice, once in each
    language.
    """
    english = _english_events(run, plan)
    if language() == "en":
        return english
    steps_with_values = {event.step for event in english if event.kind == "value"}
    localized = events_of(run, plan.values, spans={}, read_after=steps_with_values)

    # A translated value may change where the English one stays the same, so the two lists can differ in their values
    # and spans. The English list says what happened. All other events correspond one to one.
    localized_values = {(event.step, event.lane, event.name): event for event in localized if event.kind == "value"}
    localized_others = (event for event in localized if event.kind not in ("value", "span"))
    events = []
    for event in english:
        if event.kind in ("value", "span"):
            translation = localized_values.get((event.step, event.lane, event.name), event)
        else:
            translation = next(localized_others)
        events.append(event._replace(text=translation.text, chips=translation.chips))
    return events


def _english_events(run: Performance, plan: StillPlan) -> list[StillEvent]:
    """The events of a run in English. The latest are kept, because the site makes a still in each language."""
    for known_run, known_plan, events in _latest_english_events:
        if known_run is run and known_plan == plan:
            return events
    with in_english():
        events = events_of(run, plan.values, plan.spans)
    _latest_english_events[:] = [(run, plan, events)]
    return events


def _make_still(run: Performance, plan: StillPlan) -> Still:
    """Select, label and crop the events of a run as the author's `plan` says, for a space-time diagram."""
    all_events = _events_with_english_lines(run, plan)
    events = _candidates_among(all_events, run, plan)
    lanes = lanes_with_nouns(run.start.cast, plan)
    step_numbers = _steps_in_picture(run, plan, events)
    notes = _notes_by_event(plan, events, step_numbers)
    chosen = with_fewer_cuts(_chosen_events(plan, events, list(notes), tuple(lanes)))
    events_in_picture = _cropped(chosen, step_numbers)
    tables = _tables_by_note(run, plan, events, list(notes))
    return Still(
        title=translated(run.scenario.title),
        lanes=lanes,
        events=(*_lasting_from_before(chosen, step_numbers.start), *events_in_picture),
        notes=tuple(translated(text) for text in notes.values()),
        times=[run.start.now, *(step.now for step in run.trace)],
        clock=plan.clock,
        legend=_legend(plan, tables.values()),
        unseen=_unseen_arrivals(all_events, lanes, step_numbers, drawn=events_in_picture),
        tables=tables,
        variant=translated(run.scenario.variant) or variant_of(run.start.cast),
        steps=step_numbers,
        nodes=tuple(run.start.cast.addresses),
        callers=callers_in(run.start.cast),
    )


def _legend(plan: StillPlan, tables: Iterable[Table]) -> tuple[Chip, ...]:
    """What the looks of boxes mean. The board explains each look in a table that the author has not explained."""
    meanings = {look: Chip(translated(text), "grey", look) for look, text in plan.legend.items()}
    for table in tables:
        for meaning in table.legend:
            meanings.setdefault(meaning.look, meaning)
    return tuple(meanings.values())


def _tables_by_note(
    run: Performance, plan: StillPlan, events: Sequence[StillEvent], noted_indexes: list[int]
) -> dict[int, Table]:
    """The board after the event of each note that has a table. `noted_indexes` has the event of each note."""
    style = style_of(run.start.cast)
    board_name = run.scenario.board or next(iter(style.boards))
    tables = {}
    for pattern, table_plan in plan.tables.items():
        if pattern not in plan.notes:
            raise BadInput(f"the table {pattern!r} needs a note with the same pattern")
        index = matching(pattern, events)[0]
        step = events[index].last_step
        world = run.trace[step - 1].world if step else run.start
        note_number = noted_indexes.index(index) + 1
        tables[note_number] = table_of(style.board(board_name, world), world, table_plan, plan.lanes)
    return tables


def lanes_with_nouns(cast: Cast, plan: StillPlan) -> dict[Address, str]:
    """The nodes that get a lane, each with the word below its name. That word is its role, unless the plan has one."""
    processes = cast.processes
    lanes = {}
    for node in plan.lanes or processes:
        noun = translated(plan.lanes.get(node) or role_of(processes[node]))
        lanes[node] = "" if noun == node else noun
    return lanes


def _steps_in_picture(run: Performance, plan: StillPlan, events: Sequence[StillEvent]) -> range:
    """The steps from the plan's first event to its last one. By default these are all steps of the run."""
    first_step = 0
    last_step = len(run.trace)
    if plan.first:
        index = matching(plan.first, events)[0]
        first_step = events[index].step
    if plan.last:
        index = matching(plan.last, events)[0]
        last_step = events[index].last_step
    return range(first_step, last_step + 1)


def _notes_by_event(plan: StillPlan, events: Sequence[StillEvent], steps: range) -> dict[int, str]:
    """The author's notes by the indexes of their events, in the order in which those events end."""
    notes = {matching(pattern, events)[0]: text for pattern, text in plan.notes.items()}
    two_share_an_event = len(notes) < len(plan.notes)
    if two_share_an_event or any(events[index].step not in steps for index in notes):
        raise BadInput("each note needs an event of its own, between 'first' and 'last'")
    in_order = sorted(notes, key=lambda index: events[index].last_step)
    return {index: notes[index] for index in in_order}


def _chosen_events(
    plan: StillPlan, events: Sequence[StillEvent], noted_indexes: list[int], lanes: Sequence[Address]
) -> list[StillEvent]:
    """The events that the author's `plan` wants to show, each with its final label and the number of its note.

    `noted_indexes` has the index of the event that each note belongs to. An event with a note is always shown.
    """
    note_numbers = {index: number for number, index in enumerate(noted_indexes, 1)}
    authors_words: dict[int, str] = {}
    for pattern, words in reversed(list(plan.words.items())):  # in reverse, so that the first matching pattern wins
        for index in matching(pattern, events):
            authors_words[index] = words
    indexes_to_show = _matching_any(plan.show, events)
    indexes_to_hide = _matching_any(plan.hide, events)

    chosen = []
    for index, event in enumerate(events):
        if event.kind in ALWAYS:  # of these important events, the author can hide only a cut
            is_hidden_cut = bool(event.cuts) and index in indexes_to_hide
            is_wanted = not is_hidden_cut
        else:
            # If the plan has no list `show`, we draw everything but routine events, such as heartbeats.
            is_shown_by_default = event.kind == "value" or (not plan.show and not event.routine)
            if plan.undelivered and event.to and event.fate not in ARRIVES:
                is_shown_by_default |= not is_heartbeat(event.value)
            is_wanted = (is_shown_by_default or index in indexes_to_show) and index not in indexes_to_hide
        if is_wanted or index in note_numbers:
            worded = _worded(event, authors_words.get(index), plan, lanes)
            chosen.append(worded._replace(note=note_numbers.get(index, 0)))
    return chosen


def _lasting_from_before(events: Sequence[StillEvent], first_step: int) -> list[StillEvent]:
    """The states that began before the diagram's `first_step` and are still in force, such as a term or a node that is
    down.

    We move their events to just before that step, so that the diagram shows them at its top.
    """
    latest: dict[tuple[str, Address, str], StillEvent] = {}
    for event in events:
        if event.step < first_step and event.kind in (*ALWAYS, "value"):
            latest[event.kind, event.lane, event.name] = event._replace(step=first_step - 1)
    return [event for event in latest.values() if event.on]  # `on` is False if the event ends its state


def _cropped(events: Sequence[StillEvent], steps: range) -> list[StillEvent]:
    """The events that begin within these steps. A message that arrives only after them is drawn as still in flight."""
    cropped = []
    for event in events:
        if event.step not in steps:
            continue
        if event.ended > steps[-1]:  # `ended` is the step in which a message arrives or is lost
            cropped.append(event._replace(ended=steps[-1], fate="flying"))
        else:
            cropped.append(event)
    return cropped


def _unseen_arrivals(
    events: Sequence[StillEvent], lanes: Mapping[Address, str], steps: range, drawn: Sequence[StillEvent]
) -> tuple[StillEvent, ...]:
    """The messages that arrive on one of the lanes during these steps, but have no arrow."""
    drawn_arrivals = {(event.to, event.ended) for event in drawn}
    unseen = []
    for event in events:
        arrives_on_a_lane = event.to in lanes and event.to != event.lane and event.fate in ARRIVES
        if arrives_on_a_lane and event.ended in steps and (event.to, event.ended) not in drawn_arrivals:
            unseen.append(event)
    return tuple(unseen)


def with_fewer_cuts(events: Iterable[StillEvent]) -> list[StillEvent]:
    """Merge consecutive cuts of links into one event, and likewise consecutive repairs, if nothing is drawn between
    them.

    The field `cuts` of such an event has all links that are down after it. So we need to keep only the last event of a
    series.
    """
    kept: list[StillEvent] = []
    cuts_before: frozenset[Link]
    cuts_now: frozenset[Link]
    for event in events:
        if event.kind != "cut":
            kept.append(event)
            continue
        history = [earlier.cuts for earlier in kept if earlier.kind == "cut"]
        cuts_now = history[-1] if history else frozenset()
        cuts_before = history[-2] if len(history) > 1 else frozenset()
        if event.cuts == cuts_now and not event.note:
            continue  # nothing changes for the nodes that the diagram shows
        # We compare the links that are down after three events in a row. `<` means "is a proper subset of", so these
        # ask whether ever more links are down, or ever fewer.
        keeps_failing = cuts_before < cuts_now < event.cuts
        keeps_healing = cuts_before > cuts_now > event.cuts
        if (keeps_failing or keeps_healing) and _can_replace_last(event, kept):
            replaced = kept.pop()
            event = event._replace(note=replaced.note or event.note)
        kept.append(event)
    return kept


def _can_replace_last(cut: StillEvent, kept: Sequence[StillEvent]) -> bool:
    """Whether this cut can be merged into the last kept event.

    That event must be a cut, too. No message may arrive or be lost between the two, and only one of them may have a
    note.
    """
    last = kept[-1]
    if not last.cuts or (last.note and cut.note):
        return False
    return not any(last.step < event.ended < cut.step for event in kept)


def _worded(event: StillEvent, authors_words: str | None, plan: StillPlan, lanes: Sequence[Address]) -> StillEvent:
    """Give an event the label that the diagram will show. The author's words, if there are any, replace the generated
    text.

    A "span" is a state that lasts for a while, such as holding a lock. Only its beginning has a label.
    """
    text = event.text
    for omitted in plan.omit:
        text = " ".join(text.replace(omitted, "").split())
    if event.kind == "cut":
        cuts = frozenset((sender, to) for sender, to in event.cuts if sender in lanes and to in lanes)
        event = event._replace(cuts=cuts, on=bool(cuts))
        text = text_of_cuts(cuts, lanes)
    elif event.kind == "span":
        text = translated(text) if event.on else ""
    elif event.kind == "value" and plan.values[event.name].is_named and translated(event.name) not in text:
        text = f"{translated(event.name)} {text}"

    if authors_words is None:
        return event._replace(text=text)
    if authors_words.startswith("="):  # a name, which is not translated
        return event._replace(text=authors_words.removeprefix("="), chips=())
    return event._replace(text=translated(authors_words), chips=())


def text_of_cuts(cuts: frozenset[Link], lanes: Sequence[Address]) -> str:
    """The label for a change of the network, after which these links are down."""
    if not cuts:
        return tr("the network heals")
    if split_of(lanes, cuts):  # it is no partition if a node still reaches everybody, as a client may
        return tr("the network splits")
    return tr("link down: {links}", links=links_in_words(cuts))


def in_words(still: Still) -> list[str]:
    """Describe a space-time diagram for a reader who cannot see it: a line for each event and for each note."""
    # The remark in parentheses says what became of a message (its fate), or else what kind of event it is.
    remarks_by_fate = {"arrived": "", "refused": tr("rejected"), "lost": tr("lost"), "flying": tr("not delivered")}
    remarks_by_kind = {"write": tr("on disk"), "request": tr("request"), "answer": tr("answer")}
    lines = [still.variant] if still.variant else []
    for event in still.events:
        line = event.text
        if not line and event.kind == "span":  # the end of a span has no label in the picture
            line = tr("no longer {state}", state=translated(event.name))
        who = f"{event.lane} → {event.to}" if event.to else event.lane
        if who:
            line = f"{who}: {line}"
        remark = remarks_by_fate[event.fate] or remarks_by_kind.get(event.kind, "")
        if remark:
            line = f"{line} ({remark})"
        lines.append(line)
        # An event has the number of its note, counted from 1, or else 0.
        if event.note:
            lines.append(still.notes[event.note - 1])
        if event.note in still.tables:
            lines += rows_in_words(still.tables[event.note])
    return lines
