"""Writes a report for each row of a class, which the teacher can pass on to its student as it is.

**A report has no path of the teacher's machine, and nothing of the hidden tests,** not even their points. A worker
words each lesson while it has the results, so nothing is graded twice.
"""

from __future__ import annotations

import hashlib
import json
import os
import re
import sys
import tempfile
from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path

from consensus_lab.course.classroom.class_list import author
from consensus_lab.course.classroom.feedback_archive import feedback_archive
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
MOST_DETAILS = 40  # lines of one failure
LONGEST_NAME = 40  # characters of a student's name in that of a file


# -- one lesson --------------------------------------------------------------------------------------------------------


def lesson_report(lesson: Lesson, report: Report) -> str:
    """The points of each exercise, with its first failure."""
    visible = replace(report, results=tuple(result for result in report.results if not result.hidden))
    points = tr("not judged") if visible.status == "unjudged" else visible.points
    lines = [tr("{name}: {title}", name=lesson.name, title=points)]
    if visible.results != report.results:
        lines.append(tr("Hidden tests also count toward your grade. This report leaves them out."))
    lines += [f"  {warning}" for warning in visible.warnings]  # A misspelled import may explain the failures below.
    for results in visible.exercises.values():
        lines += _exercise_lines(results)
    lines += [f"  {note}" for note in visible.notes if note not in visible.warnings]
    return _without_paths("\n".join(map(shortened, lines)), Path(report.submission).parent, lesson.folder)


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
    failure = first.shown._replace(difference=(), why_unsaved="")  # The difference would give the answer away.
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
    return tr("{file} could not be graded. Ask your teacher why.", file=name)


# -- the reports of a class --------------------------------------------------------------------------------------------


def write_feedback(rows: list[Row], folder: Path, outputs: Outputs) -> list[str]:
    """Write the report of each row, and note its file's name in the row as "feedback". Raises BadInput.

    The reports of an earlier sweep are removed, since their points may be outdated. Those that were edited stay, and
    their names are returned.
    """
    with writing(folder):
        folder.mkdir(parents=True, exist_ok=True)
        outdated = _unedited_reports(folder)
    reports = {}
    for number, row in enumerate(sorted(rows, key=lambda row: row["student"]), start=1):
        row["feedback"] = _unused_name(folder, number, _addressee(row), outdated)
        reports[row["feedback"]] = _report_for(row).encode()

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


def write_feedback_archive(rows: list[Row], path: Path, addresses: Mapping[str, str], outputs: Outputs) -> None:
    """Write one file with all reports of each uploader who has one of these `addresses`, and zip those files."""
    reports: dict[str, list[str]] = defaultdict(list)
    for row in sorted(rows, key=lambda row: row["student"]):
        address = addresses.get(author(row["student"]))
        if address:
            row["feedback"] = address
            reports[address].append(_report_for(row))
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


def _report_for(row: Row) -> str:
    return escaped("\n".join(_lines_for(row))) + "\n"


def _lines_for(row: Row) -> Iterator[str]:
    yield one_line(_addressee(row))
    if "undecided_for" in row:
        yield tr("This is one of your several submissions, so these points do not count yet.")
        yield row["timestamp"]  # It tells them apart.
    if "held_back" in row:
        yield tr("The gradebook may show another grade. That one counts, because these points have not replaced it.")
    if "units" in row and row["status"] == "unjudged":
        yield tr("You have no mark yet, because some of your work was not judged.")
    elif "units" in row:
        yield tr("{score:g} of {max_score:g} points", score=row["score"], max_score=row["max_score"])
        yield from (f"  {unit['score']:g}/{unit['max_score']:g}  {unit['unit']}" for unit in row["units"])
    yield from ("", row.get("report", ""))
