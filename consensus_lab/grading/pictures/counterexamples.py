"""The picture of a project's failing run. It follows the verdict, and has these sections:

1. One step, with the student's lines that ran in it and the server's fields before and after it. That is the step that
   raised an exception, or else a guess (`narrator.suspects`), as the student's design is unknown to us.
   If a run makes no progress and no step stands out, a test for a quorum that keeps failing comes first (`quorums`).
2. The harm in a few lines: what became of a lost entry, what the answers were, or where the run is stuck.
3. The steps that matter, as a list. Each needs its record, its messages and the fields that it changed, and those don't
   fit between the lanes of a sequence diagram.
4. The state of each server at the end.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from consensus_lab.check.fuzz.counterexample import MAX_RUN_LINES, Counterexample, end_rows, packed
from consensus_lab.grading.pictures.outline import Focus, last_obstacle, lines_that_make, outline
from consensus_lab.grading.pictures.paths import PathTracer
from consensus_lab.grading.pictures.quorums import failing_quorum
from consensus_lab.grading.pictures.servers import ServerRows, differing, fields_named_in
from consensus_lab.grading.pictures.steps import StepWords
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.events import happening, sends
from consensus_lab.narrator.lines import WIDTH, Line, Weight, repeated, selection
from consensus_lab.narrator.origins import log_index_of
from consensus_lab.narrator.runs import FAULT_MARK
from consensus_lab.narrator.suspects import Suspect
from consensus_lab.presentation.comparison import Comparison, Item, Section
from consensus_lab.presentation.facts import Names
from consensus_lab.presentation.server_logs import all_fields, logs_of, opened
from consensus_lab.scenarios.causes import writes
from consensus_lab.sim import Crash, Deliver, Fire, Pick, Recover, RuleFailed, Submit
from consensus_lab.user_code.time_limit import time_limit

MOST_LINES_WITH_A_GUESS = 18
"""With a step to begin at, the reader needs less of the run."""
MOST_RECORDS = 3
PATIENCE_FOR_A_QUORUM = 1.0  # seconds of CPU time, which leaves some for the rest of the picture
CITED_STEP = re.compile(r"(?:step|第) (\d+)")


def picture_of_counterexample(run: Counterexample, files: Sequence[Path]) -> Comparison:
    """Draw a project's failing run. The `files` are the student's."""
    return Comparison.of_project(_RunPicture(run, files).sections())


class _RunPicture:
    """Makes the sections for one run. Steps are numbered from 1, and the `place` of a line counts from 0."""

    def __init__(self, failure: Counterexample, files: Sequence[Path]) -> None:
        self._failure = failure
        self._analysis = failure.analysis()
        self._run = self._analysis.origins
        self._suspect = self._analysis.suspect
        self._words = StepWords(self._run)
        self._rows = ServerRows(self._run, self._words)
        self._files = files
        self._tracer = PathTracer(files, self._words.value)
        self._end = len(failure.steps)

    def sections(self) -> list[Section]:
        if self._failure.raising:
            opening, cited = self._exception(self._failure.raising)
        else:
            opening = self._guess(self._suspect) if self._suspect else []
            cited = {number for number in self._around_suspect() if 0 < number <= self._end}
        others = [*opening, *self._outcome(), self._steps(cited), self._servers()]
        return [*self._failing_quorum(), *others]

    def _failing_quorum(self) -> list[Section]:
        stall = self._failure.stall
        if stall is not None and (self._suspect is None or self._suspect.is_vague):
            with suppress(Exception, TimeLimit), time_limit(PATIENCE_FOR_A_QUORUM):
                return failing_quorum(stall.steps, self._files, self._words.value)
        return []

    # -- the step that is singled out ----------------------------------------------------------------------------------

    def _guess(self, suspect: Suspect) -> list[Section]:
        items = [Item(suspect.reason)]
        number = suspect.number or suspect.other  # A server's start is no step, so show the one that the reason names.
        if not number or not self._runs_a_rule(number):
            return [Section(suspect.heading, tuple(items))]
        step = self._run.step(number)
        node = self._run.actor(number)
        items.append(Item(self._words.sentence(number, is_suspect=True), f"{number}."))
        if isinstance(step.choice, Recover):
            items.append(self._disk_of(node, after=number - 1))
        sections = [Section(suspect.heading, tuple(items))]

        if self._repeats(number, self._tracer):
            sections.append(self._traced_lines(number, self._focus(number, suspect)))

        if isinstance(step.choice, Recover):
            heading = tr("{node} before its crash and after its restart", node=node)
        else:
            heading = tr("{node} before and after step {step}", node=node, step=number)
        changes = self._rows.around(number, self._last_step_up(number), suspect.reason)
        return [*sections, Section(heading, changes=changes)]

    def _focus(self, number: int, suspect: Suspect) -> Focus:
        fields = self._run.fields_after(number, self._run.actor(number))
        # If the harm is that nothing happens, the question is why the rule has not gone on.
        is_dead_end = self._failure.stall is not None or not self._run.step(number).asked
        return Focus(
            blamed_fields=fields_named_in(suspect.reason, fields),
            changed_fields=self._run.changed_fields(number),
            obstacle=last_obstacle(self._tracer.visits) if is_dead_end else None,
            is_about_haste=suspect.is_about_haste,
        )

    def _exception(self, pick: Pick) -> tuple[list[Section], set[int]]:
        """The sections on the step that raises, and the last steps that have changed the state of its server."""
        number = self._end + 1
        node = str(pick.choice.actor)
        old = self._run.fields_after(self._end, node)
        try:
            with self._tracer.tracing():
                self._run.world_after(self._end).step(pick.choice, pick.at)
        except RuleFailed as failure:
            new = opened(all_fields(failure.process))
        else:
            return [], set()  # The code does not always act alike, so these lines would not be those that failed.

        # The fields in the lines that raised come first, and then those in the lines that ran last.
        used = []
        latest_first = reversed(self._tracer.visits)
        for visit in sorted(latest_first, key=lambda visit: not visit.has_raised):
            used += [name for name in new if re.search(rf"\bself\.{re.escape(name)}\b", visit.statement.code)]
        changes = self._rows.compared(old, new, [*used, *differing(old, new)])
        last_changes = self._rows.last_changes(node, [change.name for change in changes])

        items = [Item(happening(pick.choice, self._words.value), f"{number}.")]
        if isinstance(pick.choice, Recover):
            items.append(self._disk_of(node, after=self._end))
        if last_changes:
            sentence = "The cause may lie earlier. The run below marks the latest changes to the state of {node}."
            items.append(Item(tr(sentence, node=node)))
        sections = [
            Section(tr("{node} raises an exception in step {step}.", node=node, step=number), tuple(items)),
            self._traced_lines(number, Focus(changed_fields=differing(old, new))),
            *self._origin_of_message(pick),
            Section(tr("{node} before step {step} and after the exception", node=node, step=number), changes=changes),
        ]
        return sections, last_changes

    def _origin_of_message(self, pick: Pick) -> list[Section]:
        """The lines that have made the message on which a rule raises, because its contents may be what is wrong."""
        arrival = pick.choice
        if not isinstance(arrival, Deliver) or arrival.sender not in self._run.servers:
            return []
        for number in self._run.earlier_steps_of(arrival.sender, self._end + 1):
            if any(send.to == arrival.to and send.message == arrival.message for send in sends(self._run.step(number))):
                tracer = PathTracer(self._files, self._words.value)
                visits = tracer.visits if self._repeats(number, tracer) else []
                name = type(arrival.message).__name__
                heading = tr("{node} made such a message in step {step}", node=arrival.sender, step=number)
                return [Section(heading, lines=lines_that_make(name, visits))]
        return []

    def _repeats(self, number: int, tracer: PathTracer) -> bool:
        """Take a step again to trace the student's code. The path counts only if the step has the same outcome."""
        step = self._run.step(number)
        with suppress(Exception, TimeLimit):
            with tracer.tracing():
                again = self._run.world_after(number - 1).step(step.choice, step.now)
            return tracer.is_complete and again.outcome == step.outcome
        return False

    def _traced_lines(self, number: int, focus: Focus) -> Section:
        heading = tr("The lines of your code that ran in step {step}", step=number)
        path = outline(self._tracer.visits if self._tracer.is_complete else [], heading, focus)
        return Section(path.heading, lines=path.lines)

    def _disk_of(self, node: str, after: int) -> Item:
        journal = self._run.world_after(after).journal(node)
        records = tr(", ").join(map(self._words.value, journal[-MOST_RECORDS:])) or tr("none")
        return Item(tr("The last records on the disk of {node}: {records}", node=node, records=records))

    def _last_step_up(self, number: int) -> int:
        """The step to compare this one with. A server that is down has no fields, so a restart looks further back."""
        is_restart = isinstance(self._run.step(number).choice, Recover)
        return self._crash_before(number) - 1 if is_restart else number - 1

    def _crash_before(self, restart: int) -> int:
        own_steps = self._run.earlier_steps_of(self._run.actor(restart), restart)
        return next(number for number in own_steps if isinstance(self._run.step(number).choice, Crash))

    # -- the run -------------------------------------------------------------------------------------------------------

    def _steps(self, cited: Collection[int]) -> Section:
        """The steps that matter most, and the `cited` ones."""
        has_guess = self._suspect is not None and not self._suspect.is_symptom
        chosen, _ = selection(self._analysis.lines, MOST_LINES_WITH_A_GUESS if has_guess else MAX_RUN_LINES, self._end)
        if self._run.world_after(self._end).undisturbed:
            chosen = [line for line in chosen if line.text != tr("No more faults occur after this point.")]
        for number in set(cited) - {line.place + 1 for line in chosen if line.numbered}:
            line = self._analysis.narration.line(number - 1, always=True)
            if line:  # Otherwise it is a fault that shares the line of another step.
                chosen.append(line)
        chosen.sort(key=lambda line: line.place)

        items = [Item(self._failure.origin)] if self._failure.origin else []
        items += [self._item_of(line, is_cited=line.place + 1 in cited) for line in chosen]
        told = {index for line in chosen if line.numbered for index in (line.place, *line.also_tells)}
        shown = sum(index < self._end for index in told)  # A stall may have a line for a step beyond its trace.
        heading = tr("The run with {nodes}", nodes=Names(self._run.servers))
        if shown < self._end:
            heading += " " + tr("({shown} of {count} steps)", shown=shown, count=self._end)
        return Section(heading, tuple(items))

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

    def _runs_a_rule(self, number: int) -> bool:
        """Whether a server handles a message, a timer, a request or its own restart in this step."""
        is_input = isinstance(self._run.step(number).choice, Deliver | Fire | Submit | Recover)
        return is_input and self._run.actor(number) in self._run.servers

    def _item_of(self, line: Line, is_cited: bool) -> Item:
        """A line with the names of all fields. The narrator's own words serve for a fault, and for a client's step."""
        number = line.place + 1
        if not line.numbered:
            return Item(line.text, label=" ")
        if number > self._end or not self._runs_a_rule(number):
            text = " ".join(self._analysis.narration.in_two_lines(line)) or line.text
            return Item(text, f"{number}.", is_marked=line.marked)
        # A write is usually shown for its record, and any other step also for its messages.
        with_sends = is_cited or line.weight <= Weight.SOURCE or not writes(self._run.step(number))
        text = self._words.sentence(number, with_sends=with_sends)
        tells_crash = line.text.startswith(FAULT_MARK)  # Any other line with several steps stands for repetitions.
        text = FAULT_MARK + text if tells_crash else repeated(text, 1 + len(line.also_tells))
        changes = self._rows.changes_in(number, self._last_step_up(number))
        return Item(text, f"{number}.", changes, is_marked=is_cited if self._failure.raising else line.marked)

    # -- how it ends ---------------------------------------------------------------------------------------------------

    def _outcome(self) -> Iterator[Section]:
        history = tuple(Item(sentence) for _, sentence in self._analysis.entry_history)
        yield Section(tr("What became of the entry"), history)
        outcome = self._analysis.outcome
        if self._failure.stall:
            yield Section(tr("Where the run is stuck"), tuple(Item(line.strip()) for line in outcome))
        elif not history and not self._failure.raising:
            yield Section(tr("The outcome"), drawing=tuple(outcome))

    def _servers(self) -> Section:
        """The fields of each server at the end, with the last entries of its log."""
        caption, world = self._failure.ending(self._run.world_after(self._end))
        conflict = self._run.conflict
        last_index = log_index_of(conflict[0].value) if conflict else None
        log_field = logs_of(world, self._run.servers).name
        items = []
        for label, fields in end_rows(world):
            others = [text for text in fields if not text.startswith(f"{log_field}=")]
            has_own_log = others != fields and label in self._run.servers  # Equal logs share the first row.
            entries = self._rows.log(label, world, last_index) if has_own_log else []
            if entries:
                items.append(Item(", ".join(packed(others, WIDTH)), label, f"{log_field}=[{', '.join(entries)}]"))
            elif fields:
                items.append(Item(", ".join(packed(fields, WIDTH)), label))
        return Section(caption.rstrip(":："), tuple(items))
