"""Stores the case on which an exercise has failed, so that ``grade --again`` can replay it without a search.

The case is replayed in this process, where a terminal or an editor's debugger can reach it. Only a test that leaves no
case needs pytest, which is slow to start. So pytest and the judges are imported where they are used.
"""

import io
import json
import os
import pickle
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import fields
from functools import cache, partial
from operator import attrgetter
from pathlib import Path
from types import FunctionType, ModuleType
from typing import TYPE_CHECKING, Any, NamedTuple

from consensus_lab import __version__
from consensus_lab.exit_codes import ExitCode
from consensus_lab.grading.findings import NeverEnds, Refuted, SubjectCase, failure_of, headline
from consensus_lab.grading.grade import grade, modules_for
from consensus_lab.grading.loading import loadable
from consensus_lab.grading.projects.used_files import companions
from consensus_lab.grading.reports import Report
from consensus_lab.grading.runner.child_process import PLUGIN
from consensus_lab.grading.runner.imports import import_from_source
from consensus_lab.grading.still_fails import ReplayOutcome, no_longer_fails, rerun, still_fails, suspect_of, verdict_on
from consensus_lab.grading.workbook import Workbook
from consensus_lab.kernel import Cast
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.failure import is_users_file
from consensus_lab.kernel.trace import RAISED, Header, header_for, read
from consensus_lab.language.sentences import language, tr
from consensus_lab.plugins.catalogue import make_cast
from consensus_lab.scenarios.script_runner import CannotStart
from consensus_lab.sim import WorldStep
from consensus_lab.sim.printing import Printed
from consensus_lab.user_code.debugging import debugged, own_steps, unnoticed
from consensus_lab.user_code.time_limit import rule_limit, time_limit
from consensus_lab.user_code.user_modules import files_of, load_module
from consensus_lab.whole_files import write_whole

if TYPE_CHECKING:
    from consensus_lab.grading.promises.trial import Picked

PATIENCE = 10.0  # seconds of CPU time for one case


def play_again(book: Workbook, exercise: str, debug: bool, step: int | None) -> ReplayedCase:
    """Replay the stored failing case of an exercise with the student's current code.

    With `debug`, a debugger stops in that code, at the given `step` or else where the run seems to go wrong. If no case
    is stored, the exercise is graded first. Raises BadInput if the student's file does not load.
    """
    students_book = book
    modules_folder = modules_for(book)
    if modules_folder:
        import_from_source(modules_folder)
    book = loadable(book, exercise)
    path = book.traces / f"{exercise}.case"
    record = stored(path, book.exercise)  # `book.exercise` is the path of the student's file
    if record is None:
        report = grade(students_book, only=exercise, briefly=True)  # stops at the first failure, and stores its case
        record = stored(path, book.exercise)
        if record is None:
            return ReplayedCase(_verdict_without_case(report), printed={})

    is_students_file = _students_file_filter(book)
    if debug:
        print(record.headline, end="\n\n")
    last_step = None if record.raised else record.step
    # Debugging plays the case twice: first to find the place to stop, and then to stop there. The student's code may
    # change the values in the case, so each play gets its own copy.
    play_count = 2 if debug else 1
    copies = [_load_case(book, record) for _ in range(play_count)]

    def play() -> ReplayedCase:
        case = copies.pop()  # a function that runs the student's code on the stored values
        return case()

    try:
        with rule_limit(in_all=PATIENCE):  # stops an endless loop in the student's code
            files_to_stop_in = is_students_file if debug else None
            return debugged(play, files_to_stop_in, step=step, end=last_step, suspect=lambda run: run.suspect())
    except (Refuted, CannotStart) as error:
        return ReplayedCase(still_fails(str(error)), printed={})


def _verdict_without_case(report: Report) -> ReplayOutcome:
    """The verdict on a grading that has stored no case: the first failure in its report, or success."""
    for result in report.results:
        if result.status != "pass":
            return ReplayOutcome(ExitCode.FAILED, result.message)
    return ReplayOutcome(ExitCode.SUCCESS, tr("There is no failure to show."))


def _students_file_filter(book: Workbook) -> Callable[[str], bool]:
    """Return a function that tells whether the student wrote a file. The debugger stops only in such files."""
    with rule_limit(in_all=PATIENCE):  # Finding the files may run the student's code, which might never end.
        # The companions are a project's other files: helper modules, and the answers to earlier lessons.
        files = [*files_of(book.exercise), *companions(book.lesson, book.exercise).values()]
    # The lesson's own modules are in the student's folder, too, but the student has not written them.
    real_paths = {os.path.realpath(file) for file in files if file.name not in book.lesson.modules}
    return cache(lambda file: os.path.realpath(file) in real_paths)


def _load_case(book: Workbook, record: Stored) -> Case:
    """Unpickle a stored case. If it cannot be used, return a case that runs the whole test again."""
    with suppress(Exception):  # No case was stored, or it names something that the student's file no longer has.
        case: Case = pickle.loads(record.case)
        current_classes = classes_in(book.exercise)
        # The case is out of date if a name in the student's file refers to another class than when it was stored.
        if all(record.classes.get(name, current) == current for name, current in current_classes.items()):
            return case
    return partial(_whole_test, book, record.test)


def _whole_test(book: Workbook, test: str) -> ReplayedCase:
    """Run one test with pytest in this process. This is for a failure that has left no case to replay."""
    import pytest

    verdicts = [ReplayOutcome(ExitCode.INCONCLUSIVE, tr("There is no failure to show."))]  # The last one counts.

    class VerdictCollector:
        def pytest_runtest_makereport(self, call: pytest.CallInfo[None]) -> None:
            if call.excinfo and not call.excinfo.errisinstance(pytest.skip.Exception):
                verdicts.append(still_fails(headline(call.excinfo.value)))
            elif call.when == "call" and not call.excinfo:
                verdicts.append(no_longer_fails())

    # No plugin, option, conftest.py or ini file of the student's environment may change the test.
    os.environ.update(PYTEST_DISABLE_PLUGIN_AUTOLOAD="1", PYTEST_ADDOPTS="")
    arguments = ["-s", "--noconftest", "-c", os.devnull, f"--rootdir={book.lesson.folder}", "--import-mode=importlib"]
    arguments += [f"-p{plugin}" for plugin in (PLUGIN, "no:terminal", "no:cacheprovider", "no:faulthandler")]
    arguments += [f"--lab-exercise={book.exercise}", f"--lab-traces={book.traces}"]
    arguments.append(f"{book.lesson.folder}{os.sep}{test}")
    with Printed(lambda: 0) as printed:  # collects the output; this run has no steps, so all of it belongs to step 0
        pytest.main(arguments, [VerdictCollector()])
    return ReplayedCase(verdicts[-1], printed.text)


# -- the kinds of cases ------------------------------------------------------------------------------------------------
# A case is a function without arguments that plays the student's code once, and returns what happened.


class ReplayedCase(NamedTuple):
    """What happened in a replay. A simulated run is described by its `steps`, and any other case by `sentences`."""

    verdict: ReplayOutcome
    printed: Mapping[int, str]  # what the rules printed, by the number of the step or sentence
    steps: Sequence[WorldStep] = ()
    sentences: Sequence[str] = ()
    suspect: Callable[[], object] = lambda: None  # guesses the step at which the run went wrong, for the debugger
    numbers: Mapping[int, int] = {}  # maps the number of a sentence to the number that the report gives its step


Case = Callable[[], ReplayedCase]


def case_of(failure: Refuted, trace: str) -> Case | None:
    """Make a function that replays this failure, or return None if that is impossible.

    Each kind of check leaves other data in `failure.case`. `trace` is the text of the failing run's trace file.
    """
    match failure.case:
        case Cast() as cast:  # from a random run, or a run with a crash
            return partial(recorded_run, cast, trace)
        case (Cast() as cast, script_text, seed):  # from a script
            return partial(scripted_run, cast, script_text, seed)
        case SubjectCase() as subject_case:
            return subject_case.replay()
        case object(kind=student_class, rule=rule, played=(requirement, values), drawn=drawn, picked=picked):
            # This is the `Trial` of a property-based test, with its recorded random values and choices. We recognize
            # it by its attributes, because importing its class would load hypothesis, which is slow.
            requirement_with_values = partial(requirement, **values)
            return partial(rule_case, student_class, rule, requirement_with_values, drawn, picked)
    return None


def recorded_run(cast: Cast, trace: str) -> ReplayedCase:
    """Replay a trace with the test's own nodes and invariants (its `cast`). The trace may name fewer invariants."""
    record = read(trace)
    run = rerun(record, cast)
    recorded_steps = run.trace[: len(record.lines)]
    return ReplayedCase(verdict_on(run), run.printed, recorded_steps, suspect=partial(suspect_of, run))


def scripted_run(cast: Cast, script_text: str, seed: int) -> ReplayedCase:
    """Play the script of a test again."""
    from consensus_lab.grading.exercise_checks import judged_script

    stage, printed, finding = judged_script(cast, script_text, seed)
    verdict = still_fails(finding.headline) if finding else no_longer_fails()
    return ReplayedCase(verdict, printed.text, stage.steps)


def rule_case(
    student_class: type, rule: str, requirement: Callable[..., object], drawn: list[Any], plan: list[Picked]
) -> ReplayedCase:
    """Run a property-based test again, with the recorded random values (`drawn`) and choices (`plan`) that failed."""
    from consensus_lab.grading.promises.trial import Broken, Trial

    sentences: list[str] = []
    step_numbers: dict[int, int] = {}  # by the number of the sentence, counted from 1

    class NarratedTrial(Trial):
        """A test case that also collects a sentence for its setting and for each of its steps."""

        def given(self, case: str, /, **values: object) -> None:
            super().given(case, **values)
            sentences.append(tr(case, **values))

        def step(self, step: object, /, **values: object) -> None:
            super().step(step, **values)
            sentences.append(tr(str(step), **values))
            step_numbers[len(sentences)] = self._numbers[-1]  # the number that `Trial` has just given this step

        def now(self) -> tuple[int, str] | None:
            """The number and the sentence of the current step, which the debugger shows."""
            if not self.clock:  # `clock()` counts the steps so far, but only a case with a simulated run has one
                return None
            sentence_of_step = {step: sentences[number - 1] for number, step in step_numbers.items()}
            return self.clock(), sentence_of_step.get(self.clock(), "…")

        def show(self, story: object) -> None:
            """Ignore the offer of a trace, because writing one would run the student's code again."""

    def recorded_draws() -> Iterator[Any]:
        yield from drawn
        raise GeneratorExit  # The test has passed its old failure and asks for more values, so the replay ends.

    draws = recorded_draws()
    verdict = no_longer_fails()
    # Whatever pool of values the test draws from, it gets the next recorded value.
    trial = NarratedTrial(student_class, rule, lambda pool: next(draws), plan)
    own_steps.set(trial.now)  # This tells the debugger which step is running.
    # `printed` collects the output of the student's code, by the number of sentences so far.
    with Printed(lambda: len(sentences)) as printed, suppress(GeneratorExit):
        try:
            requirement(trial)
        except (Exception, Broken, SystemExit, TimeLimit) as error:
            verdict = still_fails(trial.failure(error).failure.reason)
    return ReplayedCase(verdict, printed.text, sentences=sentences, numbers=step_numbers)


# -- the file of a case ------------------------------------------------------------------------------------------------
# The file begins with one line of JSON, and the pickled case follows. A case consists of closures and generated values,
# so cloudpickle writes it. The student's classes are written by name, so a case uses the code as it is when the case is
# read. Unpickling runs code, as does loading the exercise beside it. So only ``grade --again`` reads a case, and only
# one that this installation has written for this very file.

FORMAT = f"consensus-lab case 2, {__version__}, {sys.version}"


class Stored(NamedTuple):
    """The contents of a case file."""

    test: str  # pytest's id of the test that failed
    headline: str
    step: int | None  # the step at which the report opens the trace, if there is one
    raised: bool  # whether the run ended because a rule raised an error
    classes: dict[str, str]  # the class to which each name in the student's file referred: see `classes_in`
    case: bytes  # the pickled case. If it is empty, the whole test must run again.


def store(path: Path, exercise: Path, test: str, tests: ModuleType, failure: BaseException) -> None:
    """Write the case file for the `failure` of a test. `tests` is the module that the test is in."""
    parts = failure_of(failure)
    pickled_case = b""
    trace = ""
    classes: dict[str, str] = {}
    # A case may hold any object of the student's, so pickling may fail or hang. The file then gets no pickled case.
    with suppress(Exception, TimeLimit), unnoticed(), time_limit(2):
        if parts.run:
            trace = Path(parts.run.trace).read_text(encoding="utf-8")
        case = case_of(failure, trace) if isinstance(failure, Refuted) else None
        if case:
            candidate = _pickled(case, tests)
            classes = classes_in(exercise)
            # Check that the unpickled case still fails, or else a replay would call the bug fixed. That check is
            # skipped for an endless loop.
            if isinstance(failure, NeverEnds) or _fails_when_loaded(candidate):
                pickled_case = candidate
    with suppress(OSError):
        path.parent.mkdir(parents=True, exist_ok=True)
        has_raised = f"failed: {RAISED}" in trace  # a trace ends like this if a rule has raised an error
        summary = {"headline": parts.headline, **(parts.run._asdict() if parts.run else {})}
        header = [FORMAT + language(), str(exercise.resolve()), test, summary, has_raised, classes]
        write_whole(path, json.dumps(header).encode() + b"\n" + pickled_case)


def _fails_when_loaded(pickled_case: bytes) -> bool:
    case: Case = pickle.loads(pickled_case)
    return case().verdict.code is ExitCode.FAILED


def stored(path: Path, exercise: Path) -> Stored | None:
    """Read a case file. Returns None if it is missing or damaged, or belongs to another version, language or file."""
    with suppress(OSError, ValueError, TypeError, KeyError):
        header, _, pickled_case = path.read_bytes().partition(b"\n")
        version, file, test, summary, raised, classes = json.loads(header)
        if version == FORMAT + language() and file == str(exercise.resolve()):
            return Stored(str(test), str(summary["headline"]), summary.get("step"), raised, classes, pickled_case)
    return None


def classes_in(exercise: Path) -> dict[str, str]:
    """Map each name in the student's file that refers to a class to the name under which that class was defined.

    This shows when a stored case is out of date. If the student changes ``Server = FirstTry`` to ``Server =
    SecondTry``, the stored case would still run FirstTry.
    """
    namespace = vars(load_module(exercise))
    return {name: value.__qualname__ for name, value in namespace.items() if isinstance(value, type)}


def _pickled(case: Case, tests: ModuleType) -> bytes:
    """Pickle a case so that it will use the student's code as it is when the case is unpickled."""
    import cloudpickle

    class Pickler(cloudpickle.Pickler):  # type: ignore[misc]
        def reducer_override(self, value: object) -> object:
            """Return a function and the arguments with which unpickling rebuilds this value."""
            if isinstance(value, Cast):  # The nodes of a run are not pickled, but created anew from their parameters.
                names = [field.name for field in fields(value) if field.name != "processes"]
                other_fields = {name: getattr(value, name) for name in names}
                return _cast, (header_for(value), other_fields)  # the header names the protocol and its parameters
            # A local definition or a lambda has a "<" in its name, and cannot be looked up by that name.
            if isinstance(value, type | FunctionType) and "<" not in value.__qualname__:
                file = getattr(sys.modules.get(value.__module__), "__file__", None)
                # A module that is not named after its file was loaded by its path, so pickle could not import it.
                if file and is_users_file(file) and Path(file).stem != value.__module__:
                    return _named, (file, value.__qualname__)
            return super().reducer_override(value)

    cloudpickle.register_pickle_by_value(tests)  # The file of the tests is a temporary copy, which will be gone.
    buffer = io.BytesIO()
    Pickler(buffer).dump(case)
    return buffer.getvalue()


def _named(file: str, name: str) -> object:
    """Rebuild a pickled class or function of the student's: load the file, and look up the dotted name in it."""
    module = load_module(Path(file))
    return attrgetter(name)(module)


def _cast(header: Header, other_fields: dict[str, Any]) -> Cast:
    """Rebuild a pickled `Cast`. Its nodes are created anew, because the student may have changed their fields."""
    processes = make_cast(header.protocol, header.cast).processes
    return Cast(processes=processes, **other_fields)
