"""The text of a counterexample: first what is wrong, as a sentence and a drawing, and then the steps that lead there.

From top to bottom, the text has these parts:

1. A heading that says what is wrong.
2. A picture of the contradicting answers, or for a stall, a summary of who waits and what repeats.
3. The important steps of the run, and those from which the failing steps have their values.
4. A diagnosis: what became of a lost entry, and which step is most likely at fault.
5. The fields of each server at the end.

The text has at most `LINES` lines of `WIDTH` columns, so that it can be read as a whole. The trace has all the rest.
The *index* of a step counts from 0, like `Line.place`. Its *number* is what the reader sees, and counts from 1.
"""

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum
from itertools import pairwise
from typing import NamedTuple

from consensus_lab.check.fuzz.shortening import Stall, changes_process
from consensus_lab.check.story import Story
from consensus_lab.kernel import Address, Cast, Process, Service, SetTimer
from consensus_lab.kernel.failure import leads
from consensus_lab.kernel.notation import render
from consensus_lab.kernel.state.freezing import looks_same
from consensus_lab.kernel.trace import NO_RULE, SECOND
from consensus_lab.language import line_breaks
from consensus_lab.language.line_breaks import columns
from consensus_lab.language.sentences import in_clauses, tr
from consensus_lab.narrator.events import content_of
from consensus_lab.narrator.lines import MARGIN, WIDTH, Line, Weight, fitting, with_second_lines, within
from consensus_lab.narrator.origins import Origins
from consensus_lab.narrator.runs import RunNarration, facts_of
from consensus_lab.narrator.sources import Sources, sources_of
from consensus_lab.narrator.steps import sentence
from consensus_lab.narrator.stuck import all_sleep, hopeless, last_timers, late_timers
from consensus_lab.narrator.suspects import Suspect, suspect_in
from consensus_lab.narrator.values import Detail, written
from consensus_lab.presentation.server_logs import all_fields, fields_on_disk, parts_of
from consensus_lab.sim import Deliver, Fire, Pick, Recover, World, WorldStep
from consensus_lab.sim.coverage import received_by

LINES = 56
"""The most lines that the text of a whole counterexample may have, unless the caller gives another limit."""
MAX_HEADING_LINES = 8
MAX_DRAWING_LINES = 10
MAX_ANSWERS_PER_NODE = 4
MIN_RUN_LINES = 8
"""The parts below the run are dropped if they would leave fewer than this many lines for its steps."""
MAX_RUN_LINES = 32


class Analysis(NamedTuple):
    """What is known about a failed run, before it is laid out as a text or as a picture."""

    narration: RunNarration  # words each step as a line
    origins: Origins  # knows which steps have caused which
    lines: list[Line]  # of the steps that matter
    suspect: Suspect | None
    entry_history: list[tuple[int, str]]  # what became of a lost log entry, as (step number, sentence)
    outcome: list[str]  # a drawing of the contradicting answers, or the summary of a stall


@dataclass(frozen=True)
class Counterexample:
    """A failed run that is to be described to a reader. Both texts are already in the reader's language."""

    cast: Cast
    steps: Sequence[WorldStep]
    heading: str  # says what is wrong
    origin: str  # says where the run comes from
    stall: Stall | None = None  # only if the failure is a lack of progress
    raising: Pick | None = None  # the step after `steps`, if a rule raises an exception in it

    def lines(self, room: int) -> list[str]:
        """Return the text of the counterexample in at most `room` lines."""
        narration, origins, run_lines, suspect, entry_history, outcome = self.analysis()
        diagnosis = _wrap(text for _, text in entry_history) + _wrap(accusation(origins, suspect))
        caption, final_world = self.ending(origins.world_after(len(self.steps)))
        table = end_states(final_world)
        final_states = [caption, *table] if table else []
        return self._fit(room, self._top(outcome), run_lines, diagnosis, final_states, narration)

    def analysis(self) -> Analysis:
        start = World.of(self.cast)
        end = self.steps[-1].world if self.steps else start
        narration = RunNarration(start, self.steps)
        origins = Origins(start, self.steps)

        run_lines, suspect = self._lines_and_suspect(narration, origins)
        entry_history: list[tuple[int, str]] = []
        if self.stall is not None:  # the run made no progress
            entry_history = origins.fate_of_vanished()
            outcome = _summary_of_stall(self.stall, start)
        else:
            outcome = _drawing(end)
            if self.steps and end.violations():
                entry_history = origins.fate()
                run_lines = _with_sources(run_lines, narration, origins, suspect)

        cited_numbers = [number for number, _ in entry_history]
        run_lines = _with_cited_steps(run_lines, narration, cited_numbers, suspect)
        return Analysis(narration, origins, run_lines, suspect, entry_history, outcome)

    @staticmethod
    def _fit(
        room: int,
        top: list[str],
        run_lines: list[Line],
        diagnosis: list[str],
        final_states: list[str],
        narration: RunNarration,
    ) -> list[str]:
        """Join the parts of the text into at most `room` lines."""
        # The steps of the run matter most. If room is short, drop the final states, and then the diagnosis too.
        room_for_bottom = room - len(top) - min(len(run_lines), MIN_RUN_LINES)
        bottom = diagnosis + final_states
        if len(bottom) > room_for_bottom:
            bottom = diagnosis if len(diagnosis) <= room_for_bottom else []
        room_for_run = room - len(top) - len(bottom)
        # The marked step must keep its values, even if that takes the room of another step.
        reserved = sum(1 for line in run_lines if line.marked and narration.in_two_lines(line))
        chosen = within(run_lines, min(room_for_run - reserved, MAX_RUN_LINES), len(narration.steps))
        spare = room_for_run - len(chosen)
        return top + with_second_lines(chosen, run_lines, spare, narration.in_two_lines) + bottom

    def _lines_and_suspect(self, narration: RunNarration, origins: Origins) -> tuple[list[Line], Suspect | None]:
        """Return the lines of the steps that matter, and the step that most likely ran the faulty code."""
        if self.stall is not None:
            suspect = suspect_in(origins, self.stall.violation)
            return _run_lines_of_stall(self.stall, narration), suspect
        if self.steps and self.steps[-1].world.violations():
            suspect = suspect_in(origins)
            replying_steps = _steps_that_reply(origins)
            return [line for line in narration.lines() if _is_relevant(line, origins, replying_steps)], suspect
        # No invariant has failed in a step, for example because a rule has raised. Any step may matter then.
        return narration.lines(), None

    def _top(self, picture: Sequence[str]) -> list[str]:
        """Return the lines above the run: the heading, the picture, and where the run comes from."""
        heading = _truncate(_wrap(self.heading.splitlines()), MAX_HEADING_LINES)
        indented_picture = [fitting([f"  {line}"]) for line in picture]  # `fitting` cuts off what is too wide
        return heading + indented_picture + _wrap([self.origin])

    def ending(self, end_of_trace: World) -> tuple[str, World]:
        """Return the caption and the world for a table of the servers' fields at the end of the run.

        A run without progress (`self.stall`) may have been played further than its trace shows. Then the table shows
        the servers at that later time.
        """
        if self.stall is not None and len(self.stall.steps) > len(self.steps):
            final_world = self.stall.steps[-1].world
            seconds = (final_world.now - end_of_trace.now) / SECOND
            caption = tr("The servers, {seconds} s after the trace ends:", seconds=f"{seconds:.1f}")
        else:
            final_world = end_of_trace
            caption = tr("At the end:")
        return caption, final_world


def in_few_lines(story: Story) -> str:
    """Describe a counterexample of the model checker as briefly as one of the fuzzer, and save its trace.

    `story` is the failing run. If it does not end in a violated invariant, all its steps are listed instead.
    """
    is_stuck = bool(story.missing)  # `missing` names a goal that is never reached
    violates_invariant = not is_stuck and story.trace and story.trace[-1].world.violations()
    if not violates_invariant:
        all_steps = story.told()
        return in_clauses(all_steps)  # `in_clauses` translates a text into the reader's language
    # The caller has printed what is wrong, so the heading stays empty. `length` is a text such as "... takes 9 steps:".
    counterexample = Counterexample(story.cast, story.trace, heading="", origin=in_clauses(story.length))
    description = counterexample.lines(room=LINES - 1)
    how_to_open = in_clauses(story.where())  # `where` also saves the trace
    return "\n".join([*description, how_to_open])


def _wrap(paragraphs: Iterable[str]) -> list[str]:
    """Break each paragraph into lines of at most WIDTH columns. Blank paragraphs are dropped."""
    lines: list[str] = []
    for paragraph in paragraphs:
        if paragraph.strip():
            lines += line_breaks.lines(paragraph, WIDTH)
    return lines


def _truncate(lines: list[str], limit: int) -> list[str]:
    """Replace lines in the middle by "…" to keep the limit. The last lines stay, because they have the conclusion."""
    if len(lines) <= limit:
        return lines
    tail_length = min(3, limit // 2)
    head_length = limit - tail_length - 1
    return [*lines[:head_length], "…", *lines[-tail_length:]]


def _comma_separated(names: Iterable[str]) -> str:
    return tr(", ").join(names)  # translated, because Chinese has its own comma


def _drawing(world: World) -> list[str]:
    """Return the service's own picture of what is wrong. If it draws none, list the last answers of each node."""
    service = world.cast.service
    if service is None:
        return []
    lines = [line for line in service.drawing(world) if line.strip()]
    if not lines:
        lines = _table_of_answers(world, service)
    return _truncate(lines, MAX_DRAWING_LINES)


def _table_of_answers(world: World, service: Service) -> list[str]:
    """Return one line for each node that has answered, such as "c1  … │ 3 │ 4 │ 5 │ 5"."""
    answers_by_node: dict[Address, list[str]] = {}
    for decision in world.decisions:
        if service.is_answer(decision):
            answers_by_node.setdefault(decision.node, []).append(written(decision.value, service))
    name_width = max((len(node) for node in answers_by_node), default=0)
    lines = []
    for node, answers in sorted(answers_by_node.items()):
        if len(answers) > MAX_ANSWERS_PER_NODE:
            answers = ["…", *answers[-MAX_ANSWERS_PER_NODE:]]
        lines.append(f"{node:<{name_width}}  {' │ '.join(answers)}")
    return lines


# -- the steps of a run that violates an invariant ---------------------------------------------------------------------


def _is_relevant(line: Line, origins: Origins, replying_steps: set[int]) -> bool:
    """Whether the reader needs the step of this line to understand the violation at the end of the run."""
    cast = origins.start.cast
    step = origins.steps[line.place]
    number = line.place + 1
    # A fault is always shown. It causes no later step, but it explains why an expected step is missing.
    is_fault = step.choice.fault or isinstance(step.choice, Recover) or not step.rule  # like these, it runs no rule
    # A reply to a client is shown even if the client ignores it, because it may be the only sign that a request was
    # carried out twice. Replies do not matter if the violation is that two logs have different entries at one index.
    logs_conflict = bool(origins.conflict)
    is_reply = not logs_conflict and number in replying_steps
    is_cause = number in origins.needed  # the steps that led to the violation
    return is_fault or is_reply or is_cause or cast.service is None  # without a service, any step may be a cause


def _steps_that_reply(origins: Origins) -> set[int]:
    """The numbers of the steps that have sent a message that later arrives at a client."""
    clients = origins.start.cast.clients
    replying_steps = set()
    for receiving_step, sending_step in origins.sending_steps.items():
        receiver = origins.actor(receiving_step)
        if receiver in clients:
            replying_steps.add(sending_step)
    return replying_steps


def _failing_steps(origins: Origins, suspect: Suspect | None) -> set[int]:
    """The steps whose values may hold the cause.

    If a step is marked as the likely fault, that is the only one. Otherwise they are all in which the harm appears: the
    symptom, the last rule, and the deliveries of two different entries at one index.
    """
    if suspect and not suspect.is_symptom:
        return {suspect.number} - {0}  # the number 0 stands for the start of a node, which reads nothing
    deliveries = {answer.decided_in for answer in origins.conflict or ()}
    return {suspect.number if suspect else 0, origins.last_rule_step, *deliveries} - {0}


def _with_sources(lines: list[Line], narration: RunNarration, origins: Origins, suspect: Suspect | None) -> list[Line]:
    """Return the `lines` of the run, with a line for each step from which the failing steps have their values."""
    direct = sources_of(origins, _failing_steps(origins, suspect))
    # A server that writes a wrong value may only obey a message, and one that sends it may only read a wrong field.
    indirect = Sources(sources_of(origins, direct.senders).writers, sources_of(origins, direct.writers).senders)
    senders = direct.senders | indirect.senders
    weights = dict.fromkeys(direct.writers | indirect.writers | senders, Weight.MUST)
    if suspect and suspect.number:
        of_suspect = sources_of(origins, [suspect.number])
        weights |= dict.fromkeys(of_suspect.writers | of_suspect.senders, Weight.SOURCE)

    numbered_lines = {line.place: line for line in lines if line.numbered}
    for number, weight in weights.items():
        index = number - 1
        line = numbered_lines.get(index)
        # A minor line names only the fields that its step changes, but a sender is shown for the sake of its message.
        if line is None or (number in senders and line.weight > Weight.MUST):
            line = narration.line(index, always=True)
        if line:
            numbered_lines[index] = line._replace(weight=min(weight, line.weight))
    remarks = [line for line in lines if not line.numbered]
    return sorted([*numbered_lines.values(), *remarks], key=lambda line: line.place)


def _with_cited_steps(
    lines: list[Line], narration: RunNarration, cited_numbers: list[int], suspect: Suspect | None
) -> list[Line]:
    """Return the `lines` of the run, with a line for every step that the diagnosis mentions by its number.

    These lines get the highest priority, so that they are the last to be dropped. The line of the `suspect`, which is
    the step that most likely ran the faulty code, is marked with an arrow. Numbers count from 1, and indexes from 0.
    """
    suspect_number = suspect.number if suspect and not suspect.is_symptom else 0
    if suspect:
        cited_numbers = [*cited_numbers, suspect.number, suspect.other]  # its reason may name an `other` step
    cited_indexes = {number - 1 for number in cited_numbers if number}  # the number 0 stands for no step

    # A line's `place` is the index of its step. A line without a number is only a remark about that step.
    existing_lines = {line.place: line for line in lines if line.numbered}
    cited_lines = []
    for index in cited_indexes:
        cited_line = narration.line(index, always=True) or existing_lines.get(index)
        if cited_line:
            is_suspect = index + 1 == suspect_number
            cited_lines.append(cited_line._replace(weight=Weight.DECISIVE, marked=is_suspect))
    other_lines = [line for line in lines if not line.numbered or line.place not in cited_indexes]
    return sorted(cited_lines + other_lines, key=lambda line: line.place)


def accusation(origins: Origins, suspect: Suspect | None) -> Iterator[str]:
    """Name the step that is most likely at fault, with its rule and its whole message, and say why it is suspected.

    A step that only shows a symptom is described in the same way, but gets no arrow.
    """
    if suspect is None:
        return
    yield suspect.heading if suspect.is_symptom else "► " + suspect.heading
    step = origins.step(suspect.number) if suspect.number else None  # the number 0 stands for the node's start
    if step is not None and step.rule not in NO_RULE:  # one of the protocol's rules ran in this step
        message = received_by(step.choice)
        message_text = written(message, origins.service)
        # A service may abbreviate a message, for example to "add(x, 5)". That hides details, such as which client has
        # asked. So show the message with all its fields instead, if it fits on a line.
        is_reworded = message_text != written(message, service=None)
        if is_reworded and len(render(message)) <= WIDTH:
            message_text = render(message)
        process = origins.world_after(suspect.number - 1).processes.get(origins.actor(suspect.number))
        first_rule = _rule_that_receives(process, message) if process else ""
        if first_rule and first_rule.rpartition(".")[2] != step.rule:
            # A step knows only its last rule. A store and its log may each run one, but only one gets the message.
            template = "It runs {rule} on {message}, and that leads to {last_rule}."
            text = tr(template, rule=first_rule, message=message_text, last_rule=step.rule)
            yield fitting(["  " + text], 2 * WIDTH)
        else:
            yield fitting(["  " + tr("It runs {rule} on {message}.", rule=step.rule, message=message_text)])
    yield fitting(["  " + suspect.reason], 2 * WIDTH)


def _rule_that_receives(process: Process, message: object) -> str:
    """The name of the rule for this message, such as "serve", or "log.serve" in an inner process. Empty if unknown."""
    rule = process.rule_for(message)
    if rule is not None:
        return "" if rule.method in NO_RULE else rule.method
    for name, value in vars(process).items():
        inner_rule = value.rule_for(message) if isinstance(value, Process) else None
        if inner_rule is not None:
            return f"{name}.{inner_rule.method}"
    return ""


# -- the steps of a stall ----------------------------------------------------------------------------------------------
# A *stall* is a run that makes no progress. Its steps from the index `stall.since` on are its *calm* steps, in which no
# fault happens any more. A calm step is *new* unless it is one of many repetitions, such as a heartbeat.

MIN_REPETITIONS = 4
"""A calm step that occurs this many times is shown only once, as something that repeats."""
MAX_NEW_STEPS = 100
"""At most this many calm steps are shown one by one."""
REPEATS_IN_TRACE = 30
"""The trace of a stall goes on for this many steps after the last step that is new."""


def _signature(step: WorldStep) -> Hashable:
    """Return what two steps have in common if one repeats the other: the node, and the kinds of input and effects."""
    input_class = type(content_of(step.choice))
    effect_classes = frozenset(type(effect) for effect in step.asked)
    return step.choice.verb, step.choice.actor, input_class, effect_classes  # type: ignore[return-value]


def _second_half(steps: Sequence[WorldStep]) -> Sequence[WorldStep]:
    """Return the later half of these steps. What still happens there counts as going on forever."""
    return steps[len(steps) // 2 :]


def _ends_in_silence(stall: Stall) -> bool:
    """Whether nothing can happen at the end of the stall, as opposed to something that repeats forever."""
    return not stall.steps or stall.steps[-1].world.quiet


def _indexes_of_new_steps(stall: Stall) -> list[int]:
    """Return the indexes of the steps after the last fault (the calm steps) that are not mere repetitions.

    A step is a repetition if similar steps are frequent, and still occur in the second half of the calm steps.
    """
    calm_steps = stall.steps[stall.since :]  # `since` is the index from which on no fault happens
    occurrences = Counter(_signature(step) for step in calm_steps)
    repeating: set[Hashable] = set()
    if not _ends_in_silence(stall):
        late_signatures = {_signature(step) for step in _second_half(calm_steps)}
        repeating = {signature for signature in late_signatures if occurrences[signature] >= MIN_REPETITIONS}

    new_indexes = []
    for offset, step in enumerate(calm_steps):
        is_repetition = _signature(step) in repeating
        # A node's first election victory is worth showing, even if similar steps follow.
        if not is_repetition or (offset < MAX_NEW_STEPS and _leads_for_the_first_time(calm_steps, offset)):
            new_indexes.append(stall.since + offset)
    return new_indexes[:MAX_NEW_STEPS]


def _leads_for_the_first_time(steps: Sequence[WorldStep], index: int) -> bool:
    """Whether the node of the step at this index leads after that step, but after none of the earlier steps."""
    node = steps[index].choice.actor or ""

    def leads_after(step: WorldStep) -> bool:
        return node in step.world.processes and leads(step.world.processes[node])

    return leads_after(steps[index]) and not any(leads_after(step) for step in reversed(steps[:index]))


def steps_to_keep(stall: Stall) -> list[WorldStep]:
    """Return the steps of a run without progress that belong in its trace.

    The trace ends a few steps after the last one that does something new. From there on the run only repeats itself.
    """
    # No fault happens from the index `stall.since` on. A new step that comes much later would make the trace too long.
    index_limit = stall.since + 10 * REPEATS_IN_TRACE
    new_indexes = [index for index in _indexes_of_new_steps(stall) if index < index_limit]
    last_new_index = max(new_indexes, default=stall.since)
    return stall.steps[: last_new_index + REPEATS_IN_TRACE]


def _run_lines_of_stall(stall: Stall, narration: RunNarration) -> list[Line]:
    """Return the lines that describe the steps of a run without progress.

    They show the steps up to the last fault, then the later steps that are not mere repetitions, and each step in which
    a server lost its last running timer. A line's `Weight` is its priority when room is short.
    """
    calm_notice = Line(stall.since, Weight.TURN, tr("No more faults occur after this point."), numbered=False)
    lines = narration.lines(until=stall.since)
    if lines:
        lines.append(calm_notice)
    for index in _indexes_of_new_steps(stall):
        new_line = narration.line(index) if index < len(narration.steps) else None
        if new_line:
            lines.append(new_line)

    # The step in which a server lost its last timer may have done nothing else, so it may have no line yet.
    end = stall.steps[-1].world if stall.steps else narration.worlds[0]
    for index in last_timers(stall.steps, end, stall.violation.witness):
        step = stall.steps[index]
        has_line = any(line.place == index and line.numbered for line in lines)
        if not step.choice.fault and not has_line:
            text_without_period = sentence(step)[:-1]
            lines.append(Line(index, Weight.TURN, fitting([text_without_period], WIDTH - MARGIN)))
    return sorted(lines, key=lambda line: line.place)


# -- the summary of a stall --------------------------------------------------------------------------------------------

MAX_WAITING_LINES = 3
MAX_REPETITION_LINES = 14


def _summary_of_stall(stall: Stall, start: World) -> list[str]:
    """Summarize a run without progress: who is down, who has no timer left, who waits, and what repeats."""
    end = stall.steps[-1].world if stall.steps else start
    down = [address for address, machine in end.machines.items() if not machine.up]
    if down:
        lines = [tr("Down: {nodes}. All other nodes and all links work.", nodes=_comma_separated(down))]
    else:
        lines = [tr("All nodes and all links work.")]
    lines += hopeless(end)  # obstacles that no timer or message can remove, such as a missing quorum
    # A sentence for each server that has no timer left, which says how it lost its last one.
    lines += last_timers(stall.steps, end, stall.violation.witness).values()
    lines += late_timers(stall.steps, stall.violation.witness, stall.missed_deadline)
    lines += _waiting_lines(stall, end.cast.service)

    if _ends_in_silence(stall):
        lines.append(tr("Nothing more happens: no messages are in flight, and no timers are running."))
        return lines
    calm_steps = stall.steps[stall.since :]  # the steps after the last fault
    repetitions = _repetition_lines(calm_steps, end.cast)
    if repetitions and not all_sleep(stall.steps):
        seconds = max((end.now - calm_steps[0].now) / SECOND, 0.1)
        lines.append(tr("What repeats in {seconds} s (the last of each kind):", seconds=f"{seconds:.1f}"))
        lines += repetitions
        lines += _starved_timer_line(calm_steps, end.cast)
    return lines


def _waiting_lines(stall: Stall, service: Service | None) -> list[str]:
    """Say which nodes wait for which request.

    A service may have its own sentence for waiting nodes. The report's heading then has it, and no lines are needed.
    """
    nodes_by_request: dict[str, list[Address]] = {}
    for node, request in stall.waiting:
        nodes_by_request.setdefault(written(request, service), []).append(node)
    waiting_nodes = [node for node, _ in stall.waiting]
    is_in_heading = waiting_nodes and service and service.stalled(waiting_nodes)
    if is_in_heading:
        return []
    lines = [
        tr("Waiting for {request}: {nodes}", nodes=_comma_separated(nodes), request=request_text)
        for request_text, nodes in nodes_by_request.items()
    ]
    return _truncate(lines, MAX_WAITING_LINES)


def _starved_timer_line(calm_steps: Sequence[WorldStep], cast: Cast) -> list[str]:
    """Name a server's timer that is always set again before it can fire. Return one line, or none.

    An example is an election timer that every heartbeat restarts. `calm_steps` are the steps after the last fault.
    """
    fired: set[tuple[Address, type]] = set()
    times_set: Counter[tuple[Address, type]] = Counter()
    for step in _second_half(calm_steps):
        if isinstance(step.choice, Fire):
            fired.add((step.choice.node, type(step.choice.timer)))
        for effect in step.asked:  # the effects of the step's rule
            if isinstance(effect, SetTimer) and step.choice.actor in cast.servers:
                times_set[str(step.choice.actor), type(effect.timer)] += 1

    never_fired = sorted(times_set.keys() - fired, key=lambda pair: (pair[0], pair[1].__name__))
    starved_servers: dict[str, list[Address]] = {}  # by the name of the timer
    for server, timer_class in never_fired:
        servers = starved_servers.setdefault(timer_class.__name__, [])
        if times_set[server, timer_class] >= MIN_REPETITIONS:
            servers.append(server)

    for timer_name, servers in starved_servers.items():
        if servers:
            template = "The timer {timer} at {nodes} keeps being reset, so it never fires"
            return [tr(template, timer=timer_name, nodes=_comma_separated(servers))]
    return []


def _repetition_lines(calm_steps: Sequence[WorldStep], cast: Cast) -> list[str]:
    """Describe each class of timer or message that occurs again and again, in the order of first occurrence.

    `calm_steps` are the steps after the last fault.
    """
    steps_by_input: dict[Hashable, list[WorldStep]] = {}
    for step in calm_steps:
        if isinstance(step.choice, Deliver):
            steps_by_input.setdefault((Deliver, type(step.choice.message)), []).append(step)  # type: ignore[arg-type]
        elif isinstance(step.choice, Fire) and step.choice.node not in cast.clients:
            steps_by_input.setdefault((Fire, type(step.choice.timer)), []).append(step)  # type: ignore[arg-type]

    # A group repeats if it is frequent, and if it lasts into the second half of the calm steps.
    late_step_ids = {id(step) for step in _second_half(calm_steps)}
    repeating_groups = []
    for similar_steps in steps_by_input.values():
        group = _without_finished_nodes(similar_steps)
        if len(group) >= MIN_REPETITIONS and id(group[-1]) in late_step_ids:
            repeating_groups += _split_by_flags(group)

    worlds_before = {id(step): previous.world for previous, step in pairwise(calm_steps)}

    def has_effect(step: WorldStep) -> bool:
        before = worlds_before.get(id(step))
        return bool(step.asked) or before is None or changes_process(before, step)  # `asked` has its rule's effects

    lines = []
    for group in repeating_groups[:MAX_REPETITION_LINES]:
        has_effects = any(map(has_effect, _second_half(group)))
        ever_shorter_texts = (_repetition_line(group, cast, detail, has_effects) for detail in Detail)
        lines.append(fitting(ever_shorter_texts, WIDTH - 2))  # the first of the texts that fits
    other_names = [type(content_of(group[0].choice)).__name__ for group in repeating_groups[MAX_REPETITION_LINES:]]
    if other_names:
        lines += line_breaks.lines(tr("Also: {kinds}", kinds=_comma_separated(other_names)), WIDTH - 2)
    return lines


def _without_finished_nodes(group: list[WorldStep]) -> list[WorldStep]:
    """Keep only the steps whose sender and receiver still take part in the second half of the group."""
    late_steps = _second_half(group)
    active_senders = {_sender_of(step) for step in late_steps}
    active_receivers = {step.choice.actor for step in late_steps}
    return [step for step in group if _sender_of(step) in active_senders and step.choice.actor in active_receivers]


def _split_by_flags(group: list[WorldStep]) -> list[list[WorldStep]]:
    """Keep senders apart whose last messages differ in a flag or a state, such as "I lead" in a heartbeat."""
    last_steps = {_sender_of(step): step for step in group}
    flags_of_sender = {}
    for sender, step in last_steps.items():
        values = parts_of(content_of(step.choice)).values()
        flags_of_sender[sender] = tuple(value for value in values if isinstance(value, bool | Enum))
    groups: dict[Hashable, list[WorldStep]] = {}
    for step in group:
        groups.setdefault(flags_of_sender[_sender_of(step)], []).append(step)
    return list(groups.values())


def _sender_of(step: WorldStep) -> Address | None:
    return step.choice.sender if isinstance(step.choice, Deliver) else None


def _repetition_line(group: list[WorldStep], cast: Cast, detail: Detail, has_effects: bool) -> str:
    """Describe a group of similar steps by its last one, as in "12 × s1 → s2, s3: Heartbeat(term=2)"."""
    last_choice = group[-1].choice
    count_prefix = f"{len(group):>6,} × "
    nodes = _comma_separated(sorted({str(step.choice.actor) for step in group}))
    if isinstance(last_choice, Fire):
        timer = written(last_choice.timer, cast.service, detail)
        return count_prefix + tr("timer {timer} at {nodes}", timer=timer, nodes=nodes)

    assert isinstance(last_choice, Deliver)
    senders = _comma_separated(sorted({step.choice.sender for step in group if isinstance(step.choice, Deliver)}))
    text = f"{count_prefix}{senders} → {nodes}: {written(last_choice.message, cast.service, detail)}"
    # Only the later half of the group counts, because that shows what goes on forever.
    if all(step.rule == "no rule" for step in _second_half(group)):
        return tr("{message}, for which there is no rule", message=text)
    return text if has_effects else tr("{message}, without effect", message=text)


# -- the servers at the end --------------------------------------------------------------------------------------------

MAX_SERVERS = 5
"""The fields of a larger cluster are not shown at all, or only those of one server in each of its groups."""
MAX_LINES_PER_SERVER = 2

Fields = Mapping[str, object]
"""The values of a process's fields, by name."""


def end_states(world: World) -> list[str]:
    """Show the fields of each server in a table."""
    rows = end_rows(world)
    label_width = max([MARGIN - 1, *(columns(label) + 2 for label, _ in rows[1:])])
    return [line for label, texts in rows for line in _table_row(label, texts, label_width)]


def end_rows(world: World) -> list[tuple[str, list[str]]]:
    """Each server with the texts of its fields. A first row has the fields on which all running servers agree.

    A common field is shown even if it is 0 or empty, because that may be the only sign of a missing write.
    """
    servers = world.cast.servers
    if len(servers) > MAX_SERVERS:
        servers = tuple(_representative(world, group) for group in world.cast.groups.values())
    if not 0 < len(servers) <= MAX_SERVERS:
        return []
    fields_by_server: dict[Address, Fields] = {}
    for server in servers:
        if world.machines[server].up:
            process = world.processes[server]
            # A class may name its most important fields in `key_fields`. These come first in the row.
            key_fields = facts_of(process) if process.key_fields else {}
            fields_by_server[server] = key_fields | all_fields(process)
    shows_all_servers = servers == world.cast.servers
    common = _common_fields(list(fields_by_server.values())) if shows_all_servers else {}

    def describe(fields: Fields) -> list[str]:
        return [f"{name}={written(value, world.cast.service, Detail.VALUES)}" for name, value in fields.items()]

    common_label = tr("all") if len(fields_by_server) == len(servers) else tr("up")
    rows = [(common_label, describe(common))]
    for server in servers:
        if server in fields_by_server:
            differing = {name: value for name, value in fields_by_server[server].items() if name not in common}
            rows.append((server, describe(differing)))
        else:
            on_disk = _changed_fields_on_disk(world, server)
            status = tr("down (these fields are on its disk)") if on_disk else tr("down")
            rows.append((server, [status, *describe(on_disk)]))
    return rows


def _representative(world: World, group: Sequence[Address]) -> Address:
    """The server that stands for its group: a leader, or else one that is up, or else the first."""
    servers_up = [server for server in group if server in world.processes]
    leaders = [server for server in servers_up if leads(world.processes[server])]
    return (leaders or servers_up or group)[0]


def _common_fields(servers: Sequence[Fields]) -> Fields:
    """Return the fields that have the same value on all these servers. A single server has none in common."""
    if len(servers) < 2:
        return {}
    first, *others = servers
    common = {}
    for name, value in first.items():
        if all(name in other and looks_same(other[name], value) for other in others):
            common[name] = value
    return common


def _changed_fields_on_disk(world: World, server: Address) -> Fields:
    """Return the fields that a crashed server would restore from its disk, if they differ from their first values."""
    initial = all_fields(world.cast.processes[server])
    restored = fields_on_disk(world, server)
    return {name: value for name, value in restored.items() if not looks_same(value, initial.get(name))}


def _table_row(label: str, texts: list[str], label_width: int) -> list[str]:
    """Lay out one row of the table, with a right-aligned label and then the texts. Without texts there is no row."""
    lines = []
    prefix = " " * (label_width - columns(label)) + label
    for line in packed(texts, WIDTH - label_width - 1):
        lines.append(f"{prefix} {line}")
        prefix = " " * label_width  # only the first line has the label
    return lines


def packed(texts: list[str], width: int) -> list[str]:
    """Join the texts into a few lines. While they do not fit, drop the least important one and end with "…"."""
    lines: list[str] = []
    for text in texts:
        if lines and columns(f"{lines[-1]}, {text}") <= width:
            lines[-1] += f", {text}"
        else:
            lines.append(fitting([text], width))
    if len(lines) <= MAX_LINES_PER_SERVER:
        return lines
    least_important = max(texts, key=_priority_for_dropping)
    remaining = [text for text in texts if text not in (least_important, "…")]
    return packed([*remaining, "…"], width)


def _priority_for_dropping(text: str) -> tuple[bool, int]:
    """Fields of an inner process, such as "log.term=2", are dropped first. Among equals, the widest goes first."""
    field_name = text.partition("=")[0]
    is_inner_field = "." in field_name
    return is_inner_field, columns(text)
