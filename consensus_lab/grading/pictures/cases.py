"""The picture of a generated case that has failed: one step of the judged node, or one call of the student's rule."""

import re
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path
from traceback import walk_tb

from consensus_lab.grading.pictures.demands import action_due, actions_done
from consensus_lab.grading.pictures.paths import PathTracer
from consensus_lab.grading.pictures.recording import Moment, Recording
from consensus_lab.grading.pictures.rows import abridged, compared_rows, in_grid, point_of_failure, without_unchanged
from consensus_lab.grading.pictures.values import (
    SCALARS,
    Reader,
    State,
    cut,
    has_grid,
    is_collection,
    names_in_code,
    own_rows,
    pattern_text,
    text_of_value,
    usual_fields,
)
from consensus_lab.grading.promises.deeds import deeds_of, does_all_that_is_due, extras_among
from consensus_lab.grading.promises.due import Demand, matches
from consensus_lab.grading.promises.short_forms import speech_of
from consensus_lab.grading.promises.single_node import SingleNode
from consensus_lab.grading.promises.trial import Broken, Trial
from consensus_lab.kernel import Recovered, Start
from consensus_lab.kernel.failure import files_of, last_own_line
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.comparison import Action, CodePath, Comparison, Panel, Row

MOST_ROWS = 7
MOST_EARLIER_STEPS = 5
MOST_RECORDS = 3
LONGEST_ARGUMENT = 60


def picture_in_words(failed: Trial, promise: str, *, never_ends: bool) -> Comparison:
    """The picture of a case in which no single step or call can be shown, such as one that never ends."""
    before = Panel(actions=tuple(_background(failed, failed.length, failed.case_text)))
    outcome = Action("does", tr("does not terminate"), is_marked=True) if never_ends else point_of_failure()
    yours = Panel(actions=(outcome,))
    due = [action for action in map(action_due, failed.demands) if action and action.kind == "does"]
    if never_ends:
        due = [Action("does", tr("terminates"))]
    marked = [action._replace(is_marked=True) for action in due or [Action("does", promise)]]
    return Comparison("", before, yours, Panel(actions=tuple(marked)))


def path_of_whole_case(failed: Trial, files: Sequence[Path]) -> CodePath:
    """The student's lines in a case that has no single step to show, because its rule is a coroutine."""
    tracer = PathTracer(files, repr)
    with tracer.tracing():
        recording = Recording(failed, rules=(), reader=Reader(taught=(), used=()))
    is_same_failure = recording.error is not None and recording.trial.reason == failed.reason
    return tracer.path(tr("The lines of your code that ran")) if is_same_failure else CodePath()


def picture_of_case(
    failed: Trial,
    promise: str,
    rules: Sequence[str],
    taught: Collection[str],
    introduced: Collection[str],
    files: Sequence[Path],
) -> Comparison | None:
    """Play the case again, and draw the moment at which it fails. None if it has none, or does not fail again.

    `rules` are the methods that the student has written in these `files`, and `taught` has the words of the lesson.
    Unless the failed check is about a field, that field must be `introduced` or occur in the student's class.
    """
    # A mistake is often a field that the rule ignores, so the fields that the base class reads there count, too.
    used = [name for kind in failed.kind.__mro__ for rule in rules for name in names_in_code(vars(kind).get(rule))]
    reader = Reader(taught, used)
    index = Recording(failed, rules, reader).decisive_index()
    blamed_fields = [re.split(r"[.\[]", demand.detail)[0] for demand in failed.demands if demand.kind == "has"]
    tracer = PathTracer(files, reader.known_text, blamed_fields)
    recording = Recording(failed, rules, reader, focus=index, tracer=tracer)
    is_same_failure = recording.error is not None and recording.trial.reason == failed.reason
    if index is None or not is_same_failure:
        return None
    own_names = [name for member in vars(failed.kind).values() for name in names_in_code(member)]
    familiar = {*introduced, *own_names}
    picture = _CasePicture(recording, recording.moments[index], reader, familiar).draw(promise)
    earlier_own_steps = [step for step in range(index) if recording.moments[step].rule]
    if tracer.visits or recording.moments[index].rule or not earlier_own_steps:
        return picture._replace(path=tracer.path(tr("The lines of your code that ran")))

    # Only the library's code has run in the failing step, so we show the step in which the student's code last ran.
    earlier_tracer = PathTracer(files, reader.known_text, blamed_fields)
    Recording(failed, rules, reader, focus=earlier_own_steps[-1], tracer=earlier_tracer)
    heading = tr("None of your code ran in this step. These lines ran in an earlier one")
    return picture._replace(path=earlier_tracer.path(heading))


def _background(trial: Trial, step_count: int, setting: str) -> Iterator[Action]:
    """Yield notes with the setting of a case, and with the last of its first `step_count` steps."""
    if setting:
        yield Action("note", setting)
    steps = trial.step_texts()[:step_count]
    if len(steps) > MOST_EARLIER_STEPS:  # The note takes the place of one more step.
        left_out = len(steps) - MOST_EARLIER_STEPS + 1
        yield Action("note", tr("({count} earlier steps)", count=left_out))
        steps = steps[left_out:]
    for step in steps:
        yield Action("note", step)


class _CasePicture:
    """Makes the three panels for one recorded moment."""

    def __init__(self, recording: Recording, moment: Moment, reader: Reader, familiar: Collection[str]) -> None:
        self._familiar = familiar
        self._trial = recording.trial
        self._demands = recording.trial.demands
        self._node = recording.node
        self._has_raised = not isinstance(recording.error, Broken)
        self._error = moment.error or recording.error
        self._moment = moment
        self._reader = reader
        self._setting = self._node.setting if self._node and self._node.setting else self._trial.case_text
        self._called = f"{moment.rule}()"  # Without parentheses, a name such as "after" would read as a word.
        self._is_about_result = any(demand.kind == "returns" for demand in self._demands)
        # If a rule only answers a question within a step, the rest of that step is not the student's code.
        self._only_answers = self._is_about_result and moment.node is not None and moment.has_returned

    def draw(self, promise: str) -> Comparison:
        rows_before, rows_after, rows_required = self._rows()
        if has_grid(self._moment.judged):
            labels = own_rows(self._moment.judged)
            rows_before = in_grid(rows_before, labels)
            rows_after = in_grid(rows_after, labels)
        if self._only_answers:
            rows_after = []
        done = self._readable(list(self._actions_done()))
        due = [action._replace(is_marked=True) for action in self._actions_due()]

        has_mark = any(action.is_marked for action in done) or any(row.is_marked for row in rows_after)
        if not has_mark:  # The check blames no single deed, so each of them may be right.
            done.append(point_of_failure())
        if self._has_raised:
            # Another error may be the right answer, as when a request must be refused.
            no_error = tr("does not raise {kind}", kind=type(self._error).__name__)
            due = [Action("does", no_error, is_marked=True), Action("does", promise)]
        elif not due and not rows_required:
            due = [Action("does", promise, is_marked=True)]

        subject = self._node.me if self._node else type(self._moment.judged).__name__
        return Comparison(
            subject,
            before=Panel((*rows_before, *self._arguments()), tuple(self._actions_before())),
            yours=Panel(tuple(rows_after), (*abridged(done), *self._place_of_error())),
            required=Panel(tuple(rows_required), abridged(due)),
        )

    # -- the state -----------------------------------------------------------------------------------------------------

    def _rows(self) -> tuple[list[Row], list[Row], list[Row]]:
        """The rows of the three panels. A field is shown if it is demanded, or is familiar and matters here."""
        moment = self._moment
        about_fields = [demand for demand in self._demands if demand.kind == "has"]
        required = {demand.detail: self._reader.chips(demand.what) for demand in about_fields if demand.mode == "must"}
        blamed = [demand.detail for demand in about_fields if demand.mode == "blames"]
        changed = [name for name, chips in moment.after.items() if chips != moment.before.get(name)]
        used = [name for name in moment.after if name.partition(".")[0] in self._reader.used]
        # A rule reads a log through its helpers, so a usual field that is a collection matters without being named.
        logs = [name for name in usual_fields(moment.judged) if is_collection(getattr(moment.judged, name, None))]
        usual = [name for name in (*logs, *own_rows(moment.judged)) if name in moment.after]
        familiar = {*self._familiar, *own_rows(moment.judged)}
        relevant = [name for name in (*usual, *changed, *used) if {name, name.partition(".")[0]} & familiar]
        by_importance = list(dict.fromkeys([*required, *blamed, *relevant]))[:MOST_ROWS]
        # If one item of a dict is demanded, its row takes the place of the whole dict.
        replaced = {name.partition("[")[0] for name in required if "[" in name}
        names = [name for name in moment.after | required if name in by_importance and name not in replaced]

        before = {name: moment.before[name] for name in names if name in moment.before}
        after = {name: moment.after[name] for name in names if name in moment.after}
        marked = [name for name in required if required[name] != after.get(name)] + blamed
        if moment.node:
            marked += self._add_disk_and_timers(moment.node, before, after)
        labels = before | after | required
        rows_before, rows_after, rows_required = compared_rows(labels, before, after, required, marked)
        return rows_before, without_unchanged(rows_after, before, after, required), rows_required

    def _arguments(self) -> list[Row]:
        """The rows with the arguments of a call. Those that would be hard to read are left to the words of the case."""
        shown = {}
        for name, chips in self._moment.arguments.items():
            is_short = sum(len(chip.text) for chip in chips) <= LONGEST_ARGUMENT
            is_told = any(len(chip.text) > LONGEST_ARGUMENT // 3 and chip.text in self._setting for chip in chips)
            if is_short and not is_told and self._reader.is_readable(chips):
                shown[tr("{name} (argument)", name=name)] = chips
        rows, _, _ = compared_rows(shown, shown, {}, {}, marked=())
        return rows

    def _add_disk_and_timers(self, node: SingleNode, before: State, after: State) -> list[str]:
        """Add rows for the disk and the timers where they matter. Return the labels of those that are wrong."""
        marked = []
        if isinstance(self._moment.message, Recovered):
            before[tr("on disk")] = self._reader.chips(self._moment.journal_before[-MOST_RECORDS:])
        for demand in self._demands:
            if demand.kind == "on disk":
                label = tr("on disk")
                if demand.detail is not None:
                    label = tr("on disk when {message} leaves", message=type(demand.detail).__name__)
                after[label] = self._reader.chips(_records_on_disk(node, demand)[-MOST_RECORDS:])
                marked.append(label)
            elif demand.kind == "sets" and demand.mode == "must":
                before[tr("timers")] = self._reader.chips(self._moment.timers_before)
                after[tr("timers")] = self._reader.chips(tuple(node.timers))
                marked.append(tr("timers"))
        return marked

    # -- the actions ---------------------------------------------------------------------------------------------------

    def _actions_before(self) -> Iterator[Action]:
        """Yield how it came to this moment, and what happens now."""
        moment = self._moment
        earlier_count = moment.steps_before - 1 if moment.is_described else moment.steps_before
        is_call = moment.node is None
        if is_call:  # A requirement may describe the occasion of a call only once the call has failed.
            earlier_count = self._trial.length
        if is_call and self._setting:  # A call has no message, so its setting is all that makes the case special.
            yield Action("does", self._setting)
        yield from _background(self._trial, earlier_count, "" if is_call else self._setting)
        if moment.node is None:
            yield Action("does", tr("{rule} is called", rule=self._called))
        elif isinstance(moment.message, Recovered):
            yield Action("does", tr("{node} crashes and restarts", node=moment.node.me))
        elif isinstance(moment.message, Start):
            yield Action("does", tr("{node} starts", node=moment.node.me))
        elif moment.node.has_fired:
            yield Action("does", tr("the timer {timer} fires", timer=pattern_text(moment.message)))
        else:
            text = text_of_value(moment.message) or moment.node.message_text(moment.message)
            yield Action("receives", text, moment.sender, speech_of(moment.message))
        if moment.facts:
            yield Action("does", tr("; ").join(moment.facts), is_marked=True)

    def _actions_done(self) -> Iterator[Action]:
        moment = self._moment
        actions = [] if self._only_answers else list(actions_done(deeds_of(moment.effects), self._demands))
        has_result = moment.result is not None or self._is_about_result
        if moment.has_returned and has_result and not moment.error:
            text = tr("{rule} returns {value}", rule=self._called, value=self._reader.text(moment.result))
            yield Action("does", text, is_marked=self._is_about_result)
        yield from actions
        if moment.error:
            error = f"{type(moment.error).__name__}: {moment.error}".removesuffix(": ")
            text = tr("raises {kind}", kind=cut(error))
            yield Action("does", text, is_marked=self._has_raised or self._is_about_result)
        elif moment.node and not actions and not has_result:
            yield Action("does", tr("sends, writes and decides nothing"))

    def _place_of_error(self) -> Iterator[Action]:
        """Yield the student's line that an unexpected error came through, and the variables that this line uses."""
        error = self._moment.error
        place = last_own_line(error, files_of(vars(self._trial.kind).values())) if error else None
        if error is None or place is None or not place.line or not self._has_raised:
            return
        yield Action("does", tr("in this line: {code}", code=cut(place.line)))
        frames = [frame for frame, _ in walk_tb(error.__traceback__) if frame.f_code.co_name == place.name]
        used_names = re.findall(r"(?<![.\w])\w+", place.line)
        variables = []
        for name, value in frames[-1].f_locals.items():
            if name in used_names and (isinstance(value, SCALARS) or is_collection(value)):
                variables.append(f"{name}={self._reader.text(value)}")
        readable = [text for text in variables if self._reader.knows_names_in(text)]
        if readable:
            yield Action("does", tr("at that moment, {variables}", variables=tr(", ").join(readable)))

    def _readable(self, actions: list[Action]) -> list[Action]:
        """Only count the actions that are not in question, and whose names the lesson has not taught."""
        kept = [action for action in actions if action.is_marked or self._reader.knows_names_in(action.text)]
        if 0 < len(kept) < len(actions):
            kept.append(Action("note", tr("({count} more)", count=len(actions) - len(kept))))
        return kept

    def _actions_due(self) -> Iterator[Action]:
        deeds = deeds_of(self._moment.effects)
        extras = extras_among(deeds, self._demands) if does_all_that_is_due(deeds, self._demands) else []
        extra_kinds = {extra.deed.kind for extra in extras}
        for demand in self._demands:
            if demand.mode == "only" and demand.kind not in extra_kinds:
                continue  # "Sends nothing else" would only distract a student who has sent nothing else.
            action = action_due(demand)
            if demand.kind == "returns":
                value = self._reader.text(_labeled_like(self._moment.result, demand.what))
                yield Action("does", tr("{rule} returns {value}", rule=self._called, value=value))
            elif action:
                yield action


def _labeled_like(result: object, due: object) -> object:
    """Give a demanded tuple the names of the result's fields, so that both are written alike."""
    names = getattr(result, "_fields", ())
    if type(due) is tuple and names and len(names) == len(due):
        return type(result)(*due)
    return due


def _records_on_disk(node: SingleNode, demand: Demand) -> Sequence[object]:
    """The records that a crash would leave: when the message of this demand leaves, or else after the step."""
    disks = [output.disk for output in node.turn.left if matches(demand.detail, output.message)]
    return min(disks, key=len) if disks else node.forced_records
