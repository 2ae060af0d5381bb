"""The picture of a project's failing run.

The grader does not know the student's design, so it can only guess which step is at fault (`narrator.suspects`).

- With such a guess, the panels show that step: the server before it, the message, what the code did, and what came of
  it. The picture calls it a guess, and marks only the harm.
- Without one, the panels show the steps that led to the harm, and single out none of them. A step that is only a
  symptom is one of these.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from consensus_lab.check.fuzz.counterexample import Counterexample
from consensus_lab.grading.pictures.paths import PathTracer
from consensus_lab.grading.pictures.rows import (
    abridged,
    compared_rows,
    first_sentence,
    point_of_failure,
    unless_unchanged,
)
from consensus_lab.grading.pictures.servers import ServerRows, fields_named_in
from consensus_lab.grading.pictures.stalls import endless_part
from consensus_lab.grading.pictures.steps import StepWords
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.sentences import tr, translated
from consensus_lab.narrator.events import happening
from consensus_lab.narrator.lines import Line, Weight, without_repetitions
from consensus_lab.narrator.origins import Origins, log_index_of
from consensus_lab.narrator.suspects import Suspect
from consensus_lab.presentation.comparison import Action, CodePath, Comparison, Panel, Row
from consensus_lab.presentation.picture import Chip
from consensus_lab.scenarios.causes import writes
from consensus_lab.sim import Crash, Deliver, Fire, Recover, Submit

EARLIER_LINES = 5
LINES_AFTER_SUSPECT = 4
LINES_WITHOUT_SUSPECT = 10
LINES_BEFORE_STALL = 7
MOST_ANSWERS = 3
MOST_RECORDS = 3
MOST_SERVERS = 4
CITED_STEP = re.compile(r"(?:step|第) (\d+)")


def picture_of_counterexample(run: Counterexample, promise: str, files: Sequence[Path]) -> Comparison:
    """Draw a project's failing run. `promise` is the title of the test, and `files` are the student's."""
    return _RunPicture(run).draw(promise, files)


class _RunPicture:
    """Makes the three panels for one run. Steps are numbered from 1, and the `place` of a line counts from 0."""

    def __init__(self, failure: Counterexample) -> None:
        self._failure = failure
        self._run, lines, self._suspect = failure.key_steps()
        self._words = StepWords(self._run)
        # A run without progress has been played further than its trace shows.
        self._whole_run = Origins(self._run.start, failure.stall.steps) if failure.stall else self._run
        self._rows = ServerRows(self._whole_run, self._words)
        self._end = len(failure.steps)
        self._steps_of_guess = set(self._around_suspect())
        self._cited = {number for number in (*self._steps_of_harm(), *self._steps_of_guess) if 0 < number <= self._end}
        self._lines = self._with_cited_steps(without_repetitions(lines))

    def draw(self, promise: str, files: Sequence[Path]) -> Comparison:
        suspect = self._suspect
        if suspect and not suspect.is_symptom and suspect.number and self._runs_a_rule(suspect.number):
            subject = suspect.node
            before, yours = self._panels_of_step(suspect)
            path = self._path_in(suspect.number, files)
        else:
            subject = ""
            before, yours = self._panels_of_run()
            path = CodePath()
        required = Panel(actions=(Action("does", self._requirement() or promise, is_marked=True),))
        return Comparison(subject, before, yours, required, self._failure.heading, is_whole_run=True, path=path)

    def _requirement(self) -> str:
        """The sentence of the violated invariant. Empty if a check of the test itself has failed."""
        stall = self._failure.stall
        violations = [stall.violation] if stall else self._run.world_after(self._end).violations()
        sentences = [found.invariant.sentence for found in violations if found.invariant.name in self._failure.heading]
        return translated(sentences[0]) if sentences else ""

    # -- the step that is suspected ------------------------------------------------------------------------------------

    def _panels_of_step(self, suspect: Suspect) -> tuple[Panel, Panel]:
        number = suspect.number
        is_restart = isinstance(self._run.step(number).choice, Recover)
        # A server that is down has no fields, so a restart is compared with the time before the crash.
        last_step_up = self._crash_before(number) - 1 if is_restart else number - 1
        old, new = self._rows.around(number, last_step_up, suspect.reason)
        rows_before, rows_after, _ = compared_rows(new, old, new, {}, marked=())
        if is_restart:
            journal = self._run.world_after(number).journal(suspect.node)
            rows_before.append(Row(tr("last records on disk"), self._rows.chips(list(journal[-MOST_RECORDS:]))))

        earlier = self._most_telling([line for line in self._lines if line.place < number - 1], EARLIER_LINES)
        later = self._most_telling([line for line in self._lines if line.place >= number], LINES_AFTER_SUSPECT)
        background = self._background(earlier)
        happenings = [*self._deeds(suspect), Action("does", f"{suspect.heading} {suspect.reason}")]
        happenings += [Action("note", self._text_of(line)) for line in later]
        return (
            Panel(tuple(rows_before), (*background, *self._trigger(number))),
            Panel(tuple(rows_after), (*happenings, *self._harm())),
        )

    def _path_in(self, number: int, files: Sequence[Path]) -> CodePath:
        """Take a step again to trace the student's code. The path counts only if the step has the same outcome."""
        step = self._run.step(number)
        before = self._run.world_after(number - 1)
        tracer = PathTracer(files, self._words.value)
        with suppress(Exception, TimeLimit):
            with tracer.tracing():
                repeated = before.step(step.choice, step.now)
            if repeated.outcome == step.outcome:
                return tracer.path(tr("The lines of your code that ran in step {step}", step=number))
        return CodePath()

    def _crash_before(self, restart: int) -> int:
        own_steps = self._run.earlier_steps_of(self._run.actor(restart), restart)
        return next(number for number in own_steps if isinstance(self._run.step(number).choice, Crash))

    def _trigger(self, number: int) -> Iterator[Action]:
        """Yield what makes the server act in this step. A message is drawn as an arrow."""
        choice = self._run.step(number).choice
        # A small screen leaves out the guess and its reason, so this line must not claim more than they do.
        yield Action("does", tr("Step {step}, which may be at fault:", step=number))
        if number in self._run.sending_steps:
            assert isinstance(choice, Deliver)
            yield Action("receives", self._words.value(choice.message), choice.sender)
        else:
            yield Action("does", self._words.cause(number))

    def _deeds(self, suspect: Suspect) -> Iterator[Action]:
        """Yield what the rule of the suspected step does, and that it writes nothing if that is the suspicion."""
        number = suspect.number
        yield Action("note", tr("In step {step}, {node}:", step=number, node=suspect.node))
        deeds = self._words.deeds(number, with_timers=self._failure.stall is not None, with_haste=True)
        yield from abridged(deeds)
        changes_named_field = bool(fields_named_in(suspect.reason, self._run.changed_fields(number)))
        if not deeds:
            yield Action("does", tr("sends, writes and decides nothing"))
        elif changes_named_field and not writes(self._run.step(number)):
            yield Action("does", tr("saves nothing to disk"))

    # -- a run without such a step -------------------------------------------------------------------------------------

    def _panels_of_run(self) -> tuple[Panel, Panel]:
        """The first few of the steps that matter stand in the first panel, and the others in the second."""
        lines = self._most_telling(self._lines, LINES_BEFORE_STALL if self._failure.stall else LINES_WITHOUT_SUSPECT)
        earlier = lines[: min(len(lines) // 2 + 1, len(lines) - 1, EARLIER_LINES)]
        later = lines[len(earlier) :]
        middle = self._step_between(earlier[-1], later[0]) if earlier else 0

        servers = self._main_servers(lines)
        conflict = self._run.conflict
        last_index = log_index_of(conflict[0].value) if conflict else None
        old, new = self._rows.of_all(servers, (middle, len(self._whole_run.steps)), last_index)
        labels = [label for label in new if old[label] or new[label]]
        empty = (Chip(tr("empty"), "grey"),)  # a log at a time when no server has an entry
        rows_before = tuple(Row(label, old[label] or empty) for label in labels)
        rows_after = tuple(Row(label, unless_unchanged(old[label], new[label]) or empty) for label in labels)

        happenings = [*(Action("does", self._text_of(line)) for line in later), *self._harm()]
        if self._suspect:
            happenings.append(Action("note", f"{self._suspect.heading} {self._suspect.reason}"))
        return Panel(rows_before, tuple(self._background(earlier))), Panel(rows_after, tuple(happenings))

    def _step_between(self, last_earlier: Line, first_later: Line) -> int:
        """The step after which the first panel shows the servers. It precedes all that the second panel tells."""
        number = first_later.place + 1
        if first_later.numbered and number <= self._end and isinstance(self._run.step(number).choice, Recover):
            # The line of a restart also tells of the crash, unless that belongs to the first panel.
            crash = self._crash_before(number)
            if crash > last_earlier.place + 1:
                return crash - 1
        return first_later.place

    def _main_servers(self, lines: Sequence[Line]) -> list[str]:
        """The servers that get a row: those that the verdict names, and then those that have acted last."""
        named = re.findall(r"\w+", self._failure.heading, re.ASCII)
        actors = [self._run.actor(line.place + 1) for line in reversed(lines) if line.place < self._end]
        servers = [node for node in dict.fromkeys([*named, *actors]) if node in self._run.servers]
        return sorted(servers[:MOST_SERVERS], key=self._run.servers.index)

    # -- both kinds of panels ------------------------------------------------------------------------------------------

    def _background(self, lines: Sequence[Line]) -> list[Action]:
        size = Action("note", tr("with {count} servers", count=len(self._run.servers)))
        return [size, *(Action("note", self._text_of(line)) for line in lines)]

    def _harm(self) -> Iterator[Action]:
        if self._failure.stall:
            yield from endless_part(self._failure.stall, self._whole_run)
        yield point_of_failure()

    # -- which steps are shown -----------------------------------------------------------------------------------------

    def _steps_of_harm(self) -> Iterator[int]:
        """Yield the steps that are needed to understand the harm: those of a lost entry, or the last answers."""
        run = self._run
        history = run.fate_of_vanished() if self._failure.stall else run.fate()
        yield from (number for number, _ in history)
        if not history:
            yield from (answer.decided_in for answer in run.answers[-MOST_ANSWERS:])

    def _around_suspect(self) -> Iterator[int]:
        """Yield the suspect's step, and those without which it cannot be understood. 0 stands for no step."""
        run = self._run
        suspect = self._suspect
        if suspect is None or not suspect.number:
            return
        yield from (suspect.number, suspect.other, run.sending_steps.get(suspect.number, 0))
        yield from map(int, CITED_STEP.findall(suspect.reason))
        if isinstance(run.step(suspect.number).choice, Recover):  # Show where the server got what it has forgotten.
            last_step_up = self._crash_before(suspect.number) - 1
            for field in fields_named_in(suspect.reason, run.fields_after(last_step_up, suspect.node)):
                own_steps = run.earlier_steps_of(suspect.node, last_step_up + 1)
                yield next((number for number in own_steps if field in run.changed_fields(number)), 0)
        for client in run.start.cast.clients:
            if client in re.findall(r"\w+", suspect.reason, re.ASCII):  # Show the last request of a named client.
                arrivals = [number for number, sent_in in run.sending_steps.items() if run.actor(sent_in) == client]
                yield max((number for number in arrivals if number <= suspect.number), default=0)

    def _with_cited_steps(self, lines: Sequence[Line]) -> list[Line]:
        """Give each cited step a line with its own number. The report may have told it with another step, or not."""
        added = []
        for number in self._cited - {line.place + 1 for line in lines if line.numbered}:
            text = happening(self._run.step(number).choice, self._words.value)
            added.append(Line(number - 1, Weight.DECISIVE, text))
        return sorted([*lines, *added], key=lambda line: line.place)

    def _most_telling(self, lines: Sequence[Line], count: int) -> list[Line]:
        """The most important of these lines in their order. Among equally important ones, the latest are kept."""

        def rank(line: Line) -> tuple[bool, Weight, int]:
            is_cited = line.numbered and line.place + 1 in self._cited
            return not is_cited, line.weight, -line.place

        kept = sorted(lines, key=rank)[:count]
        return [line for line in lines if line in kept]

    # -- how they are told ---------------------------------------------------------------------------------------------

    def _runs_a_rule(self, number: int) -> bool:
        """Whether a server handles a message, a timer, a request or its own restart in this step."""
        is_input = isinstance(self._run.step(number).choice, Deliver | Fire | Submit | Recover)
        return is_input and self._run.actor(number) in self._run.servers

    def _text_of(self, line: Line) -> str:
        """A line with its number. The report's own words serve for a fault, and for the step of a client."""
        number = line.place + 1
        if not line.numbered:
            return line.text
        if number > self._end or not self._runs_a_rule(number):
            is_cut_off = line.text.endswith("…")
            return f"{number}. {first_sentence(line.text) if is_cut_off else line.text}"
        is_symptom = self._suspect is not None and number == self._suspect.number
        sentence = self._words.sentence(number, with_sends=number in self._steps_of_guess, with_state=is_symptom)
        return f"{number}. {sentence}"
