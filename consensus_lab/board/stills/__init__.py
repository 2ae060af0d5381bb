"""A still: a whole run as one space-time diagram. This is its content; `board.svg.still` draws it.

`events` lists what happened. The author's file ``stills/STORY.toml``, beside the folder of stories, chooses among these
events, renames them and adds notes. It refers to them by patterns, and a pattern that matches nothing is an error, so
a still cannot show what did not happen. ``consensus_lab/site/README.md`` describes the file.
"""

from __future__ import annotations

import re
import tomllib
from collections.abc import Iterable, Mapping, Sequence
from difflib import get_close_matches
from pathlib import Path
from typing import Any, NamedTuple

from consensus_lab.board.scenes import links_in_words
from consensus_lab.board.slide import failure_beside
from consensus_lab.board.stills.events import ARRIVES, Event, Reading, events_of
from consensus_lab.board.style import role_of
from consensus_lab.kernel import Address
from consensus_lab.language.sentences import in_english, language, tr, translated
from consensus_lab.narrator.stuck import split_of
from consensus_lab.presentation.picture import Chip, Look, Tone
from consensus_lab.scenarios.catalogue import scenario_name
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.scenarios.user_files import BadInput, read_text, suggest

ALWAYS = ("span", "down", "cut", "violation")
"""Without these a picture would mislead, so they need no `show`, and of them only a cut can be hidden."""
PATTERN = re.compile(r"(.*?)(?: #(\d+|last)(?:-(\d+))?)?")


class Plan(NamedTuple):
    """An author's file. Without one, a still has all nodes and all events but the routine ones."""

    lanes: Mapping[Address, str] = {}  # from left to right, each with the story's noun for it
    first: str = ""  # the pattern of the event with which the picture begins
    last: str = ""
    show: Sequence[str] = ()  # if given: of messages, writes, timeouts, requests and decisions only these
    hide: Sequence[str] = ()
    omit: Sequence[str] = ()  # parts of labels that say nothing here, such as the name of the only transaction
    clock: bool = False
    values: Mapping[str, Reading] = {}
    spans: Mapping[str, Reading] = {}
    words: Mapping[str, str] = {}  # labels by patterns; the first that matches counts
    notes: Mapping[str, str] = {}
    legend: Mapping[Look, str] = {}  # what a solid or a hollow box of a value means


class Still(NamedTuple):
    """What a picture shows, in the reader's language."""

    title: str
    lanes: Mapping[Address, str]  # with the words below their names
    events: tuple[Event, ...]  # in the order of the run
    notes: tuple[str, ...]  # `Event.note` counts them from 1
    times: Sequence[int]  # of each step, in microseconds
    clock: bool  # whether the time axis has ticks
    legend: tuple[Chip, ...]  # what the looks of boxes mean
    unseen: tuple[Event, ...] = ()  # the messages that arrive meanwhile and are not drawn

    @property
    def failure(self) -> Tone:
        """The tone of what has gone wrong."""
        return failure_beside(event.text for event in self.events)


def still_file(story: Path | None) -> Path | None:
    """The file of a story's still, if it has one."""
    file = story and story.parent.parent / "stills" / f"{scenario_name(story)}.toml"
    return file if file and file.is_file() else None


def read_plan(file: Path) -> Plan:
    """Raises BadInput."""
    return _plan_in(read_text(file), str(file))


def _plan_in(text: str, file: str) -> Plan:
    try:
        table: dict[str, Any] = tomllib.loads(text)
        readings = {kind: table.get(kind, {}) for kind in ("values", "spans")}
        given = [(table, Plan._fields), *((each, Reading._fields) for of in readings.values() for each in of.values())]
        for keys, known in given:
            if unknown := sorted(set(keys) - set(known)):
                raise BadInput(f"{file}: there is no key {unknown[0]!r}; {suggest(unknown[0], known)}")
        return Plan(**table | {kind: {name: Reading(**of[name]) for name in of} for kind, of in readings.items()})
    except tomllib.TOMLDecodeError as error:
        raise BadInput(f"{file}: {error}") from None


def still_of(run: Performance, plan: Plan | None = None) -> Still:
    """The still of a story's run, by default after the plan in its file. Raises BadInput if they do not agree."""
    file = still_file(run.scenario.path)
    plan = plan or (read_plan(file) if file else _plan_in(run.scenario.still, run.scenario.name))
    try:
        return _still(run, plan)
    except BadInput as error:
        name = run.scenario.name
        raise BadInput(f"the still of {name}: {error} ('python -m tests.stills --events {name}' lists all)") from None


def matching(pattern: str, events: Sequence[Event]) -> list[int]:
    """The places of the events whose lines begin with these words. Raises BadInput if there is none.

    ``*`` stands for any letters, and ``$`` for the end of the line. ``#2``, ``#2-4`` or ``#last`` picks among matches.
    """
    words, first, last = PATTERN.fullmatch(pattern).groups()  # type: ignore[union-attr]  # it matches any text
    wanted = re.compile(re.escape(words).replace(r"\*", ".*").replace(r"\$", "$") + r"(?!\w)")
    found = [place for place, event in enumerate(events) if wanted.match(event.line)]
    picked = found[-1:] if first == "last" else found[int(first) - 1 : int(last or first)] if first else found
    if not picked:
        near = get_close_matches(words, dict.fromkeys(event.line for event in events), 3, 0)
        hint = f"only {len(found)} match {words!r}" if found else f"the nearest are {', '.join(map(repr, near))}"
        raise BadInput(f"no event matches {pattern!r}; {hint}")
    return picked


def candidates(run: Performance, plan: Plan) -> list[Event]:
    """The events on the plan's lanes. Their lines are English in every language, because patterns are."""
    nodes = run.start.cast.addresses
    readings = {**plan.values, **plan.spans}
    for node in (*plan.lanes, *(node for reading in readings.values() for node in reading.lanes.split())):
        if node not in nodes:
            raise BadInput(f"the run has no node {node!r}; {suggest(node, nodes)}")
    events = events_of(run, plan.values, plan.spans)
    if language() != "en":
        with in_english():
            english = events_of(run, plan.values, plan.spans)
        # A translation may change a value where the English stays the same. So the English run says what happened.
        own = {(event.step, event.lane, event.name): event for event in events if event.kind == "value"}
        others = (event for event in events if event.kind not in ("value", "span"))
        events = []
        for each in english:
            is_state = each.kind in ("value", "span")
            said = own.get((each.step, each.lane, each.name), each) if is_state else next(others)
            events.append(each._replace(text=said.text, chips=said.chips))
    lanes = {*(plan.lanes or nodes), ""}
    events = [event for event in events if {event.lane, event.to} <= lanes and (not event.to or event.to != event.lane)]
    if silent := sorted(set(readings) - {event.name for event in events}):
        raise BadInput(f"{silent[0]!r} has no value on any lane; check its 'field', 'board' and 'when'")
    return events


def _still(run: Performance, plan: Plan) -> Still:
    events = candidates(run, plan)
    processes = run.start.cast.processes
    nouns = {node: translated(plan.lanes.get(node) or role_of(processes[node])) for node in plan.lanes or processes}
    lanes = {node: "" if noun == node else noun for node, noun in nouns.items()}

    def places(patterns: Sequence[str]) -> set[int]:
        return {place for pattern in patterns for place in matching(pattern, events)}

    first = events[matching(plan.first, events)[0]].step if plan.first else 0
    last = events[matching(plan.last, events)[0]].last_step if plan.last else len(run.trace)
    noted = {matching(pattern, events)[0]: text for pattern, text in plan.notes.items()}
    if len(noted) < len(plan.notes) or not all(first <= events[place].step <= last for place in noted):
        raise BadInput("each note needs an event of its own, between 'first' and 'last'")
    numbers = {place: number for number, place in enumerate(sorted(noted, key=lambda at: events[at].last_step), 1)}
    words = {place: text for pattern, text in [*plan.words.items()][::-1] for place in matching(pattern, events)}
    usual = {at for at, event in enumerate(events) if event.kind == "value" or not (plan.show or event.routine)}
    asked = (usual | places(plan.show)) - (hidden := places(plan.hide))
    wanted = (
        _worded(event, words.get(place), plan, tuple(lanes))._replace(note=numbers.get(place, 0))
        for place, event in enumerate(events)
        if place in noted or (event.kind in ALWAYS and not (event.cuts and place in hidden)) or place in asked
    )
    earlier: dict[tuple[str, Address, str], Event] = {}  # what has begun before the picture, and still lasts
    chosen = []
    for event in _with_fewer_cuts(wanted):
        if event.step < first and event.kind in (*ALWAYS, "value"):
            earlier[event.kind, event.lane, event.name] = event._replace(step=first - 1)
        elif first <= event.step <= last:
            chosen.append(event._replace(ended=last, fate="flying") if event.ended > last else event)
    times = [run.start.now, *(step.now for step in run.trace)]
    shown = (*(event for event in earlier.values() if event.on), *chosen)
    notes = tuple(translated(noted[place]) for place in numbers)
    legend = tuple(Chip(translated(text), "grey", look) for look, text in plan.legend.items())
    drawn = {(event.to, event.ended) for event in chosen}
    arrived = (it for it in events_of(run, {}, {}) if it.to in lanes and it.to != it.lane and it.fate in ARRIVES)
    unseen = tuple(each for each in arrived if first <= each.ended <= last and (each.to, each.ended) not in drawn)
    return Still(translated(run.scenario.title), lanes, shown, notes, times, plan.clock, legend, unseen)


def _with_fewer_cuts(events: Iterable[Event]) -> list[Event]:
    """Links that fail one after another, or heal so, with nothing drawn in between, are one event to a reader."""
    kept: list[Event] = []
    for event in events:
        older, old = [frozenset(), frozenset(), *(each.cuts for each in kept if each.kind == "cut")][-2:]
        if event.kind == "cut" and event.cuts == old and not event.note:
            continue  # it concerns only nodes that are left out
        if event.kind == "cut" and (older < old < event.cuts or older > old > event.cuts):
            is_quiet = kept[-1].cuts and not any(kept[-1].step < each.ended < event.step for each in kept)
            if is_quiet and not (kept[-1].note and event.note):
                event = event._replace(note=kept.pop().note or event.note)
        kept.append(event)
    return kept


def _worded(event: Event, words: str | None, plan: Plan, lanes: Sequence[Address]) -> Event:
    """The author's words take the place of the run's. After ``=`` they are a name, which is not translated."""
    text = event.text
    for part in plan.omit:
        text = " ".join(text.replace(part, "").split())
    if event.kind == "cut":
        cuts = frozenset(link for link in event.cuts if set(link) <= set(lanes))
        is_split = split_of(lanes, cuts)  # it is none if a node still reaches everybody, as a client may
        text = tr("the network splits") if is_split else tr("link down: {links}", links=links_in_words(cuts))
        event, text = event._replace(cuts=cuts, on=bool(cuts)), text if cuts else tr("the network heals")
    elif event.kind == "span":
        text = translated(text) if event.on else ""
    elif event.kind == "value" and plan.values[event.name].is_named:
        text = f"{translated(event.name)} {text}"
    if words is None:
        return event._replace(text=text)
    return event._replace(text=words[1:] if words.startswith("=") else translated(words), chips=())


def in_words(still: Still) -> list[str]:
    """The picture for a reader who cannot see it: a line for each arrow and mark, and each note after its event."""
    fates = {"arrived": "", "refused": tr("refused"), "lost": tr("lost"), "flying": tr("not delivered")}
    kinds = {"write": tr("on disk"), "request": tr("request"), "answer": tr("answer")}
    lines = []
    for event in still.events:
        who = f"{event.lane} → {event.to}" if event.to else event.lane
        text = event.text or (tr("no longer {state}", state=translated(event.name)) if event.kind == "span" else "")
        remark = fates[event.fate] or kinds.get(event.kind, "")
        lines.append(f"{who}: " * bool(who) + text + f" ({remark})" * bool(remark))
        lines += [still.notes[event.note - 1]] if event.note else []
    return lines
