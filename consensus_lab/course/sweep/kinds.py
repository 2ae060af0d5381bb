"""The kinds of checks in a sweep: of a seed, a range of seeds, a bound, a wrong variant or a student's submission.

Each check is a function that takes the data that all items share and one item, and returns a tally. A worker calls
`perform`, which checks a whole batch.
"""

import gc
import linecache
import math
import os
import re
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from copy import deepcopy
from dataclasses import dataclass
from functools import cache, partial
from itertools import takewhile
from pathlib import Path

from consensus_lab.check import Budget, Ruling, Verdict, explore
from consensus_lab.check.claims import Always
from consensus_lab.check.engine.memory import MEGABYTE, SPARE_MEGABYTES, memory_in_use, usable_megabytes
from consensus_lab.check.fuzz import Campaign, Schedule, menu_of
from consensus_lab.check.fuzz.campaign import STEPS
from consensus_lab.check.fuzz.schedules import usual_schedule
from consensus_lab.check.vacuity.idle_claims import unlisted
from consensus_lab.check.walks import judge_with_walks
from consensus_lab.check.wrong_variants import bank
from consensus_lab.course.sweep.feedback import reports_for_student, ungraded_report
from consensus_lab.course.sweep.work import Item, Row, Tally
from consensus_lab.grading.exercise_checks import Refuted, script
from consensus_lab.grading.grade import MEMORY, Credit, GraderFailed, grade
from consensus_lab.grading.lessons import HIDDEN_TESTS, Lesson, find_lesson, recognized, with_lesson_in
from consensus_lab.grading.reports import LENT, Report, suspicion
from consensus_lab.grading.workbook import CannotWrite, Workbook
from consensus_lab.kernel import Cast
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.trace import read_parameters
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.catalogue import choose, temporary_choice
from consensus_lab.language.escaping import shortened
from consensus_lab.language.sentences import language, tr
from consensus_lab.plugins.catalogue import protocol
from consensus_lab.scenarios.targets import cast_of
from consensus_lab.user_code.time_limit import rule_limit
from consensus_lab.user_code.user_files import python_text, read_text
from consensus_lab.user_code.user_modules import files_of


@dataclass(frozen=True)
class Kind:
    """A kind of check."""

    check: Callable[[Row, Item], Tally]  # checks one item, given the data that all items share
    name_of: Callable[[Item], str] = str  # names an item in a report


def _temporary_folder() -> tempfile.TemporaryDirectory[str]:
    return tempfile.TemporaryDirectory(prefix="consensus-lab-sweep-")


# -- sending a cast to the workers -------------------------------------------------------------------------------------
# A *cast* is the set of nodes in a run, with their invariants. It is built from a *target*, which is what the user has
# named on the command line: a protocol, or a file with an optional class, such as "mine.py:Server". A worker may run on
# another machine, so the user's own Python files travel to it as text.


def common_row(target: str, words: str) -> Row:
    """Describe the nodes to simulate as JSON, from which each worker can rebuild them. Raises BadInput.

    `target` is a protocol or a user's file, and `words` has its parameters, such as "participants=2".
    """
    cast_of(target, read_parameters(words))  # an invalid target should fail here, and not in every worker
    main_file = _path_in(target)
    files = {}
    if main_file.endswith(".py") and os.path.isfile(main_file):
        contents = files_of(Path(main_file))
        root = os.path.commonpath([file.parent for file in contents])
        for file, content in contents.items():
            files[os.path.relpath(file, root)] = python_text(content)
        main_file = os.path.relpath(main_file, root)
    return {"target": target, "words": words, "file": main_file, "files": files}


def _path_in(target: str) -> str:
    """Return "mine.py" for the target "mine.py:Server". Any other target is returned as it is."""
    return target.rpartition(":")[0] if ".py:" in target else target


@dataclass(frozen=True, eq=False)
class LoadedCast:
    """The nodes and invariants (the cast) that a worker has rebuilt, perhaps from a copy of a user's file."""

    cast: Cast
    copied_path: str = ""
    original_path: str = ""
    warnings: Sequence[str] = ()  # about invariants that the user's file defines, but the cast does not list

    def with_original_path(self, message: str) -> str:
        """Make a message name the user's own file instead of the temporary copy."""
        return message.replace(self.copied_path, self.original_path)


def loaded_cast(common: Row) -> LoadedCast:
    """Load the cast that `common_row` has described. Each worker does that only once."""
    hashable_files = tuple(common["files"].items())
    return _load_cast(common["target"], common["words"], common["file"], hashable_files)


@cache
def _load_cast(target: str, words: str, main_file: str, files: tuple[tuple[str, str], ...]) -> LoadedCast:
    """Rebuild the nodes of a target. For a user's own protocol, its `files` are written to a temporary folder first."""
    if not files:
        return LoadedCast(cast_of(target, read_parameters(words)))
    with _temporary_folder() as folder:
        for name, text in files:
            path = Path(folder, name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8", newline="")
        original_path = _path_in(target)
        copied_path = str(Path(folder, main_file))
        copied_target = copied_path + target.removeprefix(original_path)
        cast = cast_of(copied_target, read_parameters(words))
        # The checker reads the source of the invariants when this folder is gone, so cache it. This must come after
        # the loading, which removes a file from the cache.
        for name, text in files:
            file_name = str(Path(folder, name))
            linecache.cache[file_name] = (len(text), None, text.splitlines(keepends=True), file_name)
        # `unlisted` warns of invariants that the file defines, but the cast does not use.
        return LoadedCast(cast, copied_path, original_path, unlisted(cast))


# -- seeds of the fuzzer -----------------------------------------------------------------------------------------------


def play_seed(common: Row, seed: int) -> Tally:
    """Play one random run of the fuzzer, with the protocol's usual faults. `common` describes the nodes."""
    loaded = loaded_cast(common)
    campaign = _campaign_of(loaded, menu=menu_of(loaded.cast), steps=STEPS, schedule=usual_schedule(loaded.cast))
    events_before = campaign.statistics.events
    decisions_before = campaign.statistics.decisions
    failure = campaign.run([seed])
    counters = Counter(
        events=campaign.statistics.events - events_before,
        decisions=campaign.statistics.decisions - decisions_before,
    )
    # Adding two counters also drops the counts that are 0.
    if failure is None:
        return Tally(counters=counters + Counter(survived=1))
    reason = loaded.with_original_path(str(failure.error))
    failure_row = {"item": f"seed {seed}", "what": reason, "steps": len(failure.trail)}
    return Tally(counters=counters + Counter(refuted=1), failures=[failure_row])


def play_span(common: Row, seeds: Iterable[int]) -> Tally:
    """Run a range of seeds for a `ParallelCampaign`, until one fails or the time `common["until"]` has come.

    The tally's only row has the fuzzer's statistics for these seeds.
    """
    schedule = Schedule.of_json(common["schedule"]) if common.get("schedule") else None
    campaign = _campaign_of(loaded_cast(common), menu=tuple(common["menu"]), steps=common["steps"], schedule=schedule)
    statistics_before = deepcopy(campaign.statistics)
    deadline = common.get("until")
    if deadline is not None:
        seeds = takewhile(lambda _: time.time() < deadline, seeds)
    failure = campaign.run(seeds)

    tally = Tally(rows=[campaign.statistics.since(statistics_before).as_json()])
    if failure is not None:
        tally.failures.append({"item": f"seed {failure.seed}", "what": str(failure.error)})
    return tally


@cache
def _campaign_of(loaded: LoadedCast, menu: tuple[str, ...], steps: int, schedule: Schedule | None) -> Campaign:
    """Set up the fuzzer, with `menu` as its kinds of faults. A worker reuses it, because it caches the nodes' steps."""
    return Campaign(loaded.cast, menu, steps=steps, schedule=schedule)


# -- bounds of the model checker ---------------------------------------------------------------------------------------

BOUNDS = ("crashes", "losses", "duplicates", "timeouts")
"""The options that say how many faults of each kind a search allows."""


def search_bound(common: Row, bound: dict[str, int]) -> Tally:
    """Let the model checker search all schedules within one limit on faults, such as {"crashes": 1, "losses": 0}.

    `common` has what all items of the sweep share: the nodes to check, and the limits of each search.
    """
    loaded = loaded_cast(common)
    budget = _budget_of_search(common)
    verdict = _search(loaded.cast, common | bound, budget)
    bound_name = bound_in_words(bound)
    state_count = verdict.progress.distinct

    tally = Tally(counters=Counter({verdict.ruling.value: 1, "states": state_count}))
    if not verdict.proved:
        # And why some invariants were not judged.
        reasons = [verdict.finding, *(claim.why for claim in verdict.unjudged)]
        reasons += _advice_on_limit(verdict, budget, common.get("searches_at_once", 1))
        reason = loaded.with_original_path("; ".join(reasons))
        tally.failures.append({"item": bound_name, "what": reason, "states": state_count})
    warnings = [*verdict.warnings, *loaded.warnings]
    if warnings:
        tally.rows.append({"item": bound_name, "warnings": warnings})
    return tally


def _budget_of_search(common: Row) -> Budget:
    """Return the limits of the next search in this worker."""
    memory = common.get("memory")
    if memory is None and common.get("shares_memory"):
        # Only the worker knows the memory of its machine.
        memory = usable_megabytes(common["searches_at_once"])
    if memory is not None and memory_in_use() / MEGABYTE + SPARE_MEGABYTES > memory:
        # An earlier search has filled this worker, and Python seldom returns freed memory to the system. The next
        # search reuses that memory, but would seem to be at the limit from its start.
        gc.collect()
        memory = max(memory, math.ceil(memory_in_use() / MEGABYTE) + SPARE_MEGABYTES)
    return Budget(common["states"], common["seconds"], memory)


def _search(cast: Cast, options: Row, budget: Budget) -> Verdict:
    """Check the invariants of a cast, within the bound in these options."""
    bound = {name: value for name, value in options.items() if name in BOUNDS}
    exploration = explore(cast, **bound, states=budget.states, seconds=budget.seconds, memory=budget.memory)
    return judge_with_walks(exploration, Always(cast.invariants))


def _advice_on_limit(verdict: Verdict, budget: Budget, searches_at_once: int) -> list[str]:
    """Return the clauses that say how to search further, if a limit has ended the search."""
    limit_name = budget.limit_name(verdict.stopped)
    if limit_name is None:
        return []
    progress = verdict.progress
    higher_limit = budget.higher_limit(verdict.stopped, progress.distinct, progress.memory, searches=searches_at_once)
    if higher_limit:
        name, value = higher_limit
        return [f"to search further, use --{name} {value}"]
    if limit_name == "memory":
        clauses = [f"it ended at {verdict.stopped}, which --memory sets"]
    else:
        clauses = ["a much larger search would not fit into memory"]
    if searches_at_once > 1:
        clauses.append("with fewer --workers, each search has more memory")
    return clauses


def bound_in_words(bound: dict[str, int]) -> str:
    """Name a bound, as in ``crashes 1, losses 0``."""
    return ", ".join(f"{name} {count}" for name, count in bound.items())


# -- wrong variants ----------------------------------------------------------------------------------------------------


def kill_mutant(common: Row, name: str) -> Tally:
    """Try to refute a deliberately wrong variant of a protocol, by model checking or by the script written for it.

    `common` has what all items of the sweep share: the protocol's name, and whether to search.
    """
    mutant = next(variant for variant in bank(common["protocol"]) if variant.name == name)
    make_cast = partial(protocol(common["protocol"]).cast, **mutant.cast)
    wrong_cast = make_cast(**{mutant.role: mutant.kind})  # the nodes, with the wrong class (`kind`) in its role
    caveat = ""
    if common["search"]:
        ruling = _search(wrong_cast, common, _budget_of_search(common)).ruling
        is_refuted = ruling is Ruling.FALSIFIED
        if ruling is Ruling.UNDECIDED:
            caveat = " (the search stopped at a limit)"
    else:
        # The script proves nothing unless the correct protocol passes it. If that fails, this call raises.
        script(make_cast(), mutant.script)
        try:
            # `script` plays the run, and raises Refuted if it fails.
            script(wrong_cast, mutant.script)
            is_refuted = False
        except Refuted:
            is_refuted = True

    if is_refuted:
        return Tally(counters=Counter(killed=1))
    return Tally(counters=Counter(survived=1), failures=[{"item": name, "what": f"survived: {mutant.wrong}{caveat}"}])


# -- students' submissions ---------------------------------------------------------------------------------------------


def grade_submission(common: Row, submission: Row) -> Tally:
    """Grade one student's file, in its own process and with a time limit, and as another user if that is possible.

    If the submission has the key "test", only that test runs. Its message and trace are kept as an example for the
    class.
    """
    selected_tests = [submission["test"]] if "test" in submission else []
    row = {name: submission[name] for name in ("student", "file", "timestamp")}
    row["exercises"] = []
    # The hidden tests get a separate folder, so that they do not lie beside the student's code.
    with _as_in_command(common), _temporary_folder() as student_folder, _temporary_folder() as tests_folder:
        answers_file = Path(student_folder, "exercise.py")
        try:
            _write_submission(submission, answers_file)
            workbook = _workbook_of(submission, answers_file)
            hidden = common.get("hidden_tests", {}).get(workbook.lesson.name)
            hidden_tests = _written_tests(hidden["text"], Path(tests_folder)) if hidden and not selected_tests else None
            # The student's code must not open the teacher's original file of hidden tests.
            closed_files = (Path(hidden["file"]),) if hidden else ()
            report = grade(
                workbook,
                patience=common["patience"],  # the time limit
                memory=common.get("memory", MEMORY),
                tests=hidden_tests,
                credit=Credit(closed=closed_files),
                selected=selected_tests,
                assigned=common.get("assigned", {}).get(workbook.lesson.name, []),
            )
        except Exception as error:  # Whatever a file does to the grader, its student must keep a row.
            status = "error" if isinstance(error, BadInput) and not isinstance(error, CannotWrite) else "unjudged"
            reason = str(error) if isinstance(error, BadInput | GraderFailed) else f"{type(error).__name__}: {error}"
            row.update(lesson="", score=0.0, max_score=0.0, status=status, report=ungraded_report(submission))
            return _tally_of_student(row, _with_real_names(reason, answers_file, submission))

        # If strict, a missing exercise counts as failed.
        counted_report = report.with_absent_failed() if "assigned" in common else report
        counted_report = counted_report.strict() if common["strict"] else counted_report
        row.update(lesson=report.lesson, score=counted_report.score, max_score=counted_report.max_score)
        row["exercises"] = list(exercises_of(counted_report, report.absent))
        row.update(_remarks_for_teacher(submission, workbook.lesson, report, is_assigned="assigned" in common))
        if selected_tests:
            row.update(example_in(report, workbook.traces))
        if report.warnings:
            row["warnings"] = [_with_real_names(warning, answers_file, submission) for warning in report.warnings]
        row["status"] = counted_report.status
        row |= reports_for_student(workbook.lesson, counted_report)
        return _tally_of_student(row, _with_real_names(_first_error(counted_report), answers_file, submission))


def _written_tests(text: str, folder: Path) -> Path:
    file = folder / HIDDEN_TESTS
    file.write_text(text, encoding="utf-8", newline="")
    return file


def _remarks_for_teacher(submission: Row, lesson: Lesson, report: Report, *, is_assigned: bool) -> Row:
    """The exercises that count but are "absent" from the file, and a sentence on any "suspicious" signs of cheating."""
    remarks: Row = {}
    absent = []
    for name, results in report.exercises.items():
        is_counted = is_assigned or not results[0].extra
        if is_counted and (name in report.absent or _is_only_mentioned(name, submission, lesson, report)):
            absent.append(name)
    if absent:
        remarks["absent"] = absent
    if report.suspicious:
        remarks["suspicious"] = suspicion(report)[0]
    return remarks


def _is_only_mentioned(name: str, submission: Row, lesson: Lesson, report: Report) -> bool:
    """Whether a file lacks an exercise that the grader doesn't call absent, because a comment, say, has its name."""
    definition = re.compile(rf"\b(class|def) +{re.escape(name)}\b")
    if lesson.is_project or not definition.search(lesson.read("exercise.py")):
        return False
    if any(result.earned or result.status == "unjudged" for result in report.exercises[name]):
        return False
    texts = [submission["text"], *submission.get("beside", {}).values()]
    return not any(definition.search(text) for text in texts)


@contextmanager
def _as_in_command(common: Row) -> Iterator[None]:
    """A worker starts in English, and knows no lesson that the teacher's command has named by its path."""
    wanted = common.get("language", language())
    with with_lesson_in(common.get("lesson_folder", "")):
        if wanted == language():
            yield
            return
        with temporary_choice():
            choose(wanted)
            yield


def _with_real_names(text: str, answers_file: Path, submission: Row) -> str:
    """Name the teacher's files in place of their temporary copies."""
    text = text.replace(str(answers_file), submission["file"])
    return text.replace(str(answers_file.parent), submission["file"].removesuffix(f"{os.sep}exercise.py"))


def _workbook_of(submission: Row, answers_file: Path) -> Workbook:
    """Raises BadInput if the submission could not be read, or belongs to no lesson."""
    if "unreadable" in submission:
        raise BadInput(submission["unreadable"])
    name = submission.get("lesson") or recognized(answers_file)
    if not name:
        raise BadInput(tr("{file} has no answers to any lesson. Ask the student for the right file", file=answers_file))
    try:
        return Workbook(find_lesson(name), answers_file)
    except BadInput:
        raise BadInput(tr("the lesson {name} is not known here. Name its folder with --lesson", name=name)) from None


def _write_submission(submission: Row, answers_file: Path) -> None:
    """Write the student's answers into this file, and the other files of a project beside it."""
    files = dict(submission.get("beside", {}))
    files["exercise.py"] = submission["text"]
    for name, text in files.items():
        answers_file.with_name(name).write_bytes(text.encode(errors="surrogateescape"))  # `with_name` rejects a path


def _first_error(report: Report) -> str:
    """Return the first line of the report's first error, or "" if there is none."""
    unjudged = [result for result in report.results if result.status == "unjudged"]
    failed = [result for result in report.results if result.status != "pass" and not result.is_optional]
    # A test that was not judged matters more than a failed one, because it means that the mark is not final.
    test_messages = [f"{result.number} {result.name}: {result.message}" for result in unjudged or failed]
    messages = test_messages if unjudged else [*report.errors, *test_messages]
    if not messages:
        return ""
    return messages[0].partition("\n")[0]


def _tally_of_student(row: Row, first_error: str) -> Tally:
    tally = Tally(counters=Counter({row["status"]: 1}), rows=[row])
    if row["status"] != "pass":
        tally.failures.append({"item": row["student"], "what": first_error})
    return tally


# -- what a sweep keeps of a student's report --------------------------------------------------------------------------

VIOLATED_INVARIANT = re.compile(r"(?:This violates |违反了 ?)([\w-]+)(?: \(|（)[^:：]{12,}[)）]")
"""Finds NAME in "This violates NAME (its meaning)", in English or Chinese."""
CONCRETE_VALUES = re.compile(r"\(.*\)|'[^' ]*'|/[\w/-]*|[\w.]*\d\w*(, )?", re.ASCII)
"""Matches what differs from one failing case to the next: parentheses, quoted words, paths, and words with digits."""
SENTENCE_END = re.compile(r"\. |。(?=.)")
MAX_MESSAGE_LENGTH = 2_000
"""The patterns above see only this much of a message, which a student's code can make arbitrarily long."""


def exercises_of(report: Report, absent: tuple[str, ...]) -> Iterator[Row]:
    """Yield a row for each exercise, with its points and its first failure.

    `absent` names the exercises that the student's file lacks. The report itself may have turned those into failures.
    """
    for name, results in report.exercises.items():
        unjudged = [result for result in results if result.status == "unjudged"]
        not_passed = [result for result in results if result.status != "pass"]
        decisive = (unjudged or not_passed or results)[0]  # the result that gives the exercise its status

        status: str = decisive.status
        is_solved_by_library = decisive.message.endswith(tr(LENT))  # LENT says that the library's rule was used
        if not decisive.written or name in absent or is_solved_by_library:
            status = "unwritten"
        elif status == "skip":  # a test that pytest has skipped has not passed
            status = "fail"
        row: Row = {
            "number": int(decisive.number.partition(".")[0]),  # the test "3.1" belongs to exercise 3
            "exercise": name,
            "title": decisive.title,
            "status": status,
            "score": sum(result.earned for result in results),
            "max_score": sum(result.points for result in results),
        }
        if status == "fail":
            row["promise"] = broken_promise(decisive.message)  # a short text by which equal mistakes are grouped
            row["test"] = "" if decisive.hidden else decisive.id
            row["test_title"] = tr("A hidden test") if decisive.hidden else decisive.name
        yield row


def broken_promise(message: str) -> str:
    """Reduce a failure's message to the property that was violated, so that equal mistakes can be grouped.

    That is the name of the violated invariant, or else the last sentence of the first line without its concrete values.
    """
    first_two_lines = message.split("\n", 2)[:2]
    invariant = VIOLATED_INVARIANT.search(" ".join(first_two_lines)[:MAX_MESSAGE_LENGTH])
    if invariant:
        return invariant[1]  # the invariant's name
    headline = first_two_lines[0][:MAX_MESSAGE_LENGTH]
    last_sentence = SENTENCE_END.split(headline)[-1]
    return shortened(CONCRETE_VALUES.sub("…", last_sentence))


def example_in(report: Report, traces: Path) -> Row:
    """Return the message and the trace of the only test in a report, or an empty row if that test has not failed."""
    messages = [result.message for result in report.results if result.status == "fail"]
    # The student's code has run in this folder, so a link in it could point to any file of the teacher.
    trace_files = [file for file in traces.glob("*.trace") if file.is_file() and not file.is_symlink()]
    if not messages:
        return {}
    # The commands in the message refer to files that are about to be deleted.
    lines = [line for line in messages[0].splitlines() if "consensus-lab " not in line]
    trace = read_text(trace_files[0], errors="replace") if trace_files else ""
    return {"message": "\n".join(lines), "trace": trace}


# -- checking a batch --------------------------------------------------------------------------------------------------

KINDS = {
    "seeds": Kind(play_seed, name_of=lambda seed: f"seed {seed}"),
    "spans": Kind(play_span, name_of=lambda seeds: f"seeds {seeds[0]} to {seeds[-1]}"),
    "bounds": Kind(search_bound, name_of=bound_in_words),
    "mutants": Kind(kill_mutant),
    "submissions": Kind(grade_submission, name_of=lambda submission: str(submission["student"])),
}


def perform(kind: str, common: Row, items: list[Item]) -> Row:
    """Check a batch in this process, and return its tally as JSON. An item that raises counts as a failure."""
    tally = Tally()
    start_time = time.perf_counter()
    for item in items:
        try:
            with rule_limit():  # stops a rule that runs for too long
                tally.add(KINDS[kind].check(common, item))
        except (Exception, TimeLimit) as error:
            tally.failures.append({"item": KINDS[kind].name_of(item), "what": f"{type(error).__name__}: {error}"})
    tally.done = len(items)
    tally.seconds = time.perf_counter() - start_time
    return tally.as_json()
