"""Writes a report for each row of a class, which the teacher can pass on to its student as it is.

**A report has no path of the teacher's machine, and of the hidden tests only the sum of their points,** unless she
reveals them. A worker words each lesson while it has the results, so nothing is graded twice.
"""

import hashlib
import json
import os
import re
import sys
import tempfile
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from consensus_lab.course.classroom.class_list import Student, author, owners_of
from consensus_lab.course.classroom.feedback_archive import feedback_archive
from consensus_lab.course.classroom.submissions import Submissions
from consensus_lab.course.sweep.outputs import Outputs
from consensus_lab.course.sweep.work import Row
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.reports import Report, Result
from consensus_lab.grading.workbook import writing
from consensus_lab.language.escaping import escaped, one_line, shortened
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.remembered import recall

INDEX = ".consensus-lab-reports.json"
"""Has the checksum of each report in a folder, so that the next sweep can tell them from the teacher's own files."""
REPLACED = "replaced/"
"""In the index, this precedes the name of a report that was about to be replaced or removed."""
SIGNS = {"pass": "✓", "unjudged": "?"}
WITH_HIDDEN_TESTS = "The tests below have given you {visible}, and the hidden tests {hidden}."
NO_ANSWERS = "{file} has no answers to the assignment, so it was not graded. Have you handed in the right file?"
MOST_DETAILS = 40  # lines of one failure
LONGEST_NAME = 40  # characters of a student's name in that of a file


# -- one lesson --------------------------------------------------------------------------------------------------------


def reports_for_student(lesson: Lesson, report: Report) -> Row:
    """The fields of a row that have its "report", and the "hidden_report" that the teacher may add to it."""

    def as_text(lines: Iterable[str]) -> str:
        return _without_paths("\n".join(map(shortened, lines)), Path(report.submission).parent, lesson.folder)

    hidden = [result for result in report.results if result.hidden]
    fields = {"report": as_text(_lesson_lines(lesson, report))}
    return fields | {"hidden_report": as_text(_hidden_lines(lesson, hidden))} if hidden else fields


def _lesson_lines(lesson: Lesson, report: Report) -> Iterator[str]:
    """The lesson's points, and then those of each exercise's visible tests, with its first failure."""
    visible = replace(report, results=tuple(result for result in report.results if not result.hidden))
    is_final = report.status != "unjudged"
    yield tr("{name}: {title}", name=lesson.name, title=report.points if is_final else tr("not judged"))
    if visible.results != report.results and is_final:
        hidden = replace(report, results=tuple(result for result in report.results if result.hidden))
        yield tr(WITH_HIDDEN_TESTS, visible=visible.points, hidden=hidden.points)
    yield from (f"  {warning}" for warning in visible.warnings)  # A misspelled import may explain the failures below.
    for results in visible.exercises.values():
        yield from _exercise_lines(results)
    yield from (f"  {note}" for note in visible.notes if note not in visible.warnings)


def _hidden_lines(lesson: Lesson, hidden: Sequence[Result]) -> Iterator[str]:
    yield tr("The hidden tests of {name}:", name=lesson.name)
    for result in hidden:
        name = tr("{name}: {title}", name=result.exercise, title=result.name) if result.exercise else result.name
        yield f"  {SIGNS.get(result.status, '✗')} {result.earned:g}/{result.points:g}  {name}"
        if result.status != "pass":
            yield from _failure_lines(result)
    if any(result.status == "pass" and result.earned < result.points for result in hidden):
        yield "  " + tr("A test that has passed earns only half its points if a test of safety fails in its exercise.")


def _exercise_lines(results: tuple[Result, ...]) -> Iterator[str]:
    earned = sum(result.earned for result in results)
    points = sum(result.points for result in results)
    name = tr("{name}: {title}", name=results[0].exercise, title=results[0].title)
    first = next((result for result in results if result.status != "pass"), None)
    sign = SIGNS.get(first.status if first else "pass", "✗")
    yield f"  {sign} {earned:g}/{points:g}  {name}"
    if first is None:
        return
    if not first.written and not earned:
        yield "      " + tr("not begun")
        return
    if first.status == "fail":
        yield "      " + tr("Test: {name}", name=f"{first.number} {first.name}")
    yield from _failure_lines(first)


def _failure_lines(result: Result) -> Iterator[str]:
    failure = result.shown._replace(difference=(), why_unsaved="")  # The difference would give the answer away.
    for line in (failure.headline, *failure.details[:MOST_DETAILS]):
        yield f"      {line}"


def _without_paths(text: str, *folders: Path) -> str:
    """Take the folders of this machine out of a text. A znode such as /app looks like one of them, and must stay."""
    package = Path(__file__).parents[2]
    places = [*folders, package, sys.prefix, sys.base_prefix, tempfile.gettempdir(), os.path.expanduser("~"), "."]
    places += re.findall(rf"{re.escape(tempfile.gettempdir())}[/\\]consensus-lab-[\w-]+", text)  # The tests ran there.
    roots = {spelled(str(place)) for place in places for spelled in (os.path.abspath, os.path.realpath)}
    for root in sorted(roots, key=len, reverse=True):
        depth = len(Path(root).parts) - 1
        pattern = re.escape(root).replace(r"\\", r"\\+")  # Python doubles Windows's backslashes when it quotes a path.
        if depth > 0:
            text = re.sub(rf"{pattern}[/\\]+(?:[\w.-]+[/\\]+)*(?=[\w-]+\.\w)", "", text)  # A file keeps its name.
        if depth > 1:
            text = re.sub(pattern, "…", text)
    return text


def ungraded_report(submission: Row) -> str:
    """Only the reader's reason is passed on, because that of the grader may quote the hidden tests."""
    name = Path(submission["file"]).name
    if "unreadable" in submission:
        return _without_paths(submission["unreadable"].replace(submission["file"], name))
    if not submission.get("lesson"):
        return tr(NO_ANSWERS, file=name)
    return tr("{file} could not be graded. Ask your teacher why.", file=name)


def rows_for_wrong_files(rows: Sequence[Row], everyone: Submissions, students: Sequence[Student]) -> list[Row]:
    """A row with only a report, for each student who has handed in something, but nothing that has a result."""
    files: dict[str, list[str]] = defaultdict(list)  # their names, by student
    for name, (submission, _) in everyone.handed_in.items():
        files[author(name)] += [Path(everyone.shown(source)).name for source in submission.sources]
    for uploader in everyone.uploads.keys() - files.keys():
        files[uploader] = []  # Moodle names only the folder of an upload.
    for entry in everyone.ignored:
        if entry.stem not in files and not everyone.uploads and owners_of(entry.stem, students):
            files[entry.stem] = [entry.name]

    with_result = {author(row["student"]) for row in rows} | set(everyone.left_out.values())
    listed_with_result = {student for name in with_result for student in owners_of(name, students)}
    wrong = []
    for name in sorted(files.keys() - with_result):
        if listed_with_result.isdisjoint(owners_of(name, students)):
            shown = one_line(tr(", ").join(files[name])) or tr("Your upload")
            wrong.append({"student": name, "report": tr(NO_ANSWERS, file=shown)})
    return wrong


# -- the reports of a class --------------------------------------------------------------------------------------------


def write_feedback(rows: list[Row], folder: Path, outputs: Outputs, *, reveals: bool = False) -> list[str]:
    """Write the report of each row, and note its file's name in the row as "feedback". Raises BadInput.

    The reports of an earlier sweep are removed, since their points may be outdated. Those that were edited stay, and
    their names are returned. With `reveals`, the reports have the hidden tests' names and messages.
    """
    with writing(folder):
        folder.mkdir(parents=True, exist_ok=True)
        outdated = _unedited_reports(folder)
    reports = {}
    for number, row in enumerate(sorted(rows, key=lambda row: row["student"]), start=1):
        row["feedback"] = _unused_name(folder, number, _addressee(row), outdated)
        reports[row["feedback"]] = _report_for(row, reveals).encode()

    # The index comes first, and knows both the old and the new reports. So wherever the command is killed, the next
    # one takes none of them for the teacher's.
    index = {name: _checksum_of(report) for name, report in reports.items()}
    index |= {REPLACED + name: checksum for name, checksum in outdated.items()}
    outputs.write_text(folder / INDEX, json.dumps(index))
    for name, report in reports.items():
        outputs.write_bytes(folder / name, report)
    for name in outdated.keys() - reports.keys():
        outputs.remove(folder / name)
    return sorted(file.name for file in folder.glob("[0-9][0-9][0-9]*.txt") if file.name not in outdated)


def write_feedback_archive(
    rows: list[Row], path: Path, addresses: Mapping[str, str], outputs: Outputs, *, reveals: bool = False
) -> None:
    """Write one file with all reports of each uploader who has one of these `addresses`, and zip those files."""
    reports: dict[str, list[str]] = defaultdict(list)
    for row in sorted(rows, key=lambda row: row["student"]):
        address = addresses.get(author(row["student"]))
        if address:
            row["feedback"] = address
            reports[address].append(_report_for(row, reveals))
    outputs.write_bytes(path, feedback_archive({address: "\n".join(texts) for address, texts in reports.items()}))


def _unedited_reports(folder: Path) -> dict[str, str]:
    """The checksum of each file in a folder that is still as a sweep has written it."""
    index = recall(folder / INDEX) or {}
    reports = {}
    for file in folder.glob("*.txt"):
        known = [index[key] for key in (file.name, REPLACED + file.name) if key in index]
        checksum = _checksum_of(file.read_bytes()) if known else ""
        if checksum in known:
            reports[file.name] = checksum
    return reports


def _checksum_of(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


def _addressee(row: Row) -> str:
    """The student as the class list has them, or else the name of the row."""
    if not row.get("id"):
        return author(row["student"])  # In a download, this has the number that tells namesakes apart.
    return " ".join(filter(None, (row.get(key) for key in ("id", "first_name", "last_name"))))


def _unused_name(folder: Path, number: int, student: str, outdated: Mapping[str, str]) -> str:
    """The row's number decides the file. The student's letters and digits follow, only so that people can find it."""
    encoding = sys.getfilesystemencoding()
    spellable = student[:LONGEST_NAME].encode(encoding, "ignore").decode(encoding)
    stem = "-".join([f"{number:03}", *re.findall(r"\w+", spellable)])
    while os.path.lexists(folder / f"{stem}.txt") and f"{stem}.txt" not in outdated:
        stem += "-new"
    return f"{stem}.txt"


def _report_for(row: Row, reveals: bool) -> str:
    lines = list(_lines_for(row))
    if reveals and "hidden_report" in row:
        lines += ["", row["hidden_report"]]
    return escaped("\n".join(lines)) + "\n"


def _lines_for(row: Row) -> Iterator[str]:
    yield one_line(_addressee(row))
    if "undecided_for" in row:
        yield tr("This is one of your several submissions, so these points do not count yet.")
        yield row["timestamp"]  # It tells them apart.
    if "mark" in row:
        yield tr("On the gradebook's scale, your mark is {mark:g} of {maximum:g}.", **row["mark"])
    if "held_back" in row:
        yield tr("The gradebook may show another grade. That one counts, because these points have not replaced it.")
    if "units" in row and row["status"] == "unjudged":
        yield tr("You have no mark yet, because some of your work was not judged.")
    elif "units" in row:
        yield tr("{score:g} of {max_score:g} points", score=row["score"], max_score=row["max_score"])
        yield from (f"  {unit['score']:g}/{unit['max_score']:g}  {unit['unit']}" for unit in row["units"])
    yield from ("", row.get("report", ""))
