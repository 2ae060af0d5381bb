"""Writes the result of a sweep as text, JSON or CSV. A CSV file of grades begins with nbgrader's columns."""

from __future__ import annotations

import csv
import io
import json
from collections import Counter
from collections.abc import Iterable, Iterator
from pathlib import Path

from consensus_lab.classroom.class_list import author, for_each_student
from consensus_lab.language.escaping import one_line, shortened, spreadsheet_cell
from consensus_lab.language.line_breaks import columns, padded
from consensus_lab.language.sentences import tr
from consensus_lab.sweep.sweep import Sweep
from consensus_lab.sweep.work import Row, Tally

FORMAT = "consensus-lab-sweep"
VERSION = 1
MAX_PRINTED_FAILURES = 20
"""The printed report lists at most this many failures. The limit does not apply to files, or to a class's students."""
MAX_DIGITS = 100
"""A word with this many digits is sorted as text, because Python refuses to convert very long numbers."""

HOW_TO_DECIDE = (
    "Competing submissions go into no gradebook. Remove those that should not count, and grade again. If they are "
    "from different students, rename each file after its student's ID, and pass the class list with --class."
)

NBGRADER = (
    "assignment", "duedate", "timestamp", "student_id", "last_name", "first_name", "email", "raw_score",
    "late_submission_penalty", "score", "max_score",
)  # fmt: skip


def in_order(rows: list[Row]) -> list[Row]:
    """Sort rows by the name of their item, with numbers in numeric order: "seed 9" comes before "seed 10"."""
    return sorted(rows, key=lambda row: _natural_sort_key(row["item"]))


def _natural_sort_key(name: str) -> list[tuple[bool, int, str]]:
    """Make a key that compares two names word by word. Numbers are compared by value, and come before other words."""
    key = []
    for word in name.split():
        is_number = word.isdecimal() and len(word) < MAX_DIGITS
        value = int(word) if is_number else 0
        key.append((not is_number, value, word))
    return key


# -- text --------------------------------------------------------------------------------------------------------------
# Names and messages may come from students, so `one_line` keeps them from adding lines of their own.


def report_lines(sweep: Sweep, ignored: Iterable[Path] = ()) -> Iterator[str]:
    """Yield the result as lines of text. `ignored` lists the files and folders of a class that hold no submission."""
    tally = sweep.tally
    yield f"{summary(sweep)}\n"
    yield from _table_of_items(sweep)
    if sweep.work.kind == "submissions" and tally.rows:
        yield from ("", *_table_of_files(tally.rows), "")
    for note in _notes_on_rows(tally.rows):
        yield f"  {note}"
    for path in ignored:
        yield "  " + tr("not graded, no submission found in {path}", path=one_line(str(path)))
    if sweep.missing is not None:  # a class list was given, and these students of it have no result
        for mismatch in unmatched(tally.rows, sweep.missing):
            yield f"  {one_line(mismatch)}"

    all_seeds_passed = sweep.work.kind == "seeds" and tally.done and not tally.failures
    if all_seeds_passed and not tally.counters["decisions"]:
        yield "  " + tr("no node ever decided, so little was tested")
    if sweep.work.kind == "bounds" and tally.counters["proved"]:
        yield "  " + tr("a proof leaves some runs out: 'consensus-lab check' with the same bound lists them")
    for lost_batch in sweep.lost:
        item_names = one_line(", ".join(lost_batch["items"]))
        yield f"  not done: {item_names}: {lost_batch['why']}"
    if sweep.interrupted:
        yield "  interrupted: these figures do not include unfinished checks"


def summary(sweep: Sweep) -> str:
    """Sum a sweep up, as in ``1,000 seeds: 997 held, 3 refuted; 41 batches on 2 processes, 3.2 s (5.9 s of work)``."""
    tally = sweep.tally
    # The kind of work is a plural, such as "seeds".
    noun = sweep.work.kind.removesuffix("s") if tally.done == 1 else sweep.work.kind
    counts = [f"{count:,} {tr(counter_name)}" for counter_name, count in sorted(tally.counters.items())]
    results = ", ".join(counts) or "nothing"
    batches = "1 batch" if sweep.batches == 1 else f"{sweep.batches:,} batches"
    effort = f"{batches} on {sweep.engine}, {sweep.seconds:.1f} s ({tally.seconds:.1f} s of work)"
    return f"{tally.done:,} {noun}: {results}; {effort}"


def _table_of_items(sweep: Sweep) -> Iterator[str]:
    """Yield a line for every student of a class, or else for each of the first items that have failed."""
    failures = sweep.tally.failures
    if sweep.work.kind == "submissions":
        rows = _rows_of_students(sweep.tally)
    else:
        rows = in_order(failures)[:MAX_PRINTED_FAILURES]
    names = [shortened(one_line(row["item"])) for row in rows]
    name_width = max((columns(name) for name in names), default=0)
    for name, row in zip(names, rows, strict=True):
        first_line = row["what"].partition("\n")[0]
        yield f"  {padded(name, name_width)}  {shortened(first_line)}".rstrip()
    if len(failures) > len(rows):
        yield f"  ... and {len(failures) - len(rows)} more"


def _rows_of_students(tally: Tally) -> list[Row]:
    """Make a table row for every student, with the name as "item", and the points and the first error as "what"."""
    # The lessons are named only if they differ, which suggests that somebody has handed in the wrong one.
    lessons = {row["lesson"] for row in tally.rows if row["lesson"] != ""}
    points_by_student = {}
    for row in tally.rows:
        is_provisional = "units" in row and row["status"] == "unjudged"
        points = "?" if is_provisional else f"{row['score']:g}/{row['max_score']:g}"
        points_by_student[row["student"]] = f"{row['lesson']} {points:>6}" if len(lessons) > 1 else points
    errors_by_student = {failure["item"]: failure["what"] for failure in tally.failures}

    names = plain_names(tally.rows)
    points_width = max((len(points) for points in points_by_student.values()), default=0)
    rows = []
    # Go through the keys of both dicts. If the grading itself has raised, a student has an error but no points.
    for student in points_by_student | errors_by_student:
        points = points_by_student.get(student, "")
        error = errors_by_student.get(student, "")
        rows.append({"item": names.get(student, student), "what": f"{points:>{points_width}}  {error}"})
    return in_order(rows)


def _table_of_files(rows: list[Row]) -> Iterator[str]:
    """Yield a line for every row of a class, with the time and the files that its points come from."""
    names = plain_names(rows)
    named = in_order([row | {"item": shortened(one_line(names[row["student"]]))} for row in rows])
    name_width = max(columns(row["item"]) for row in named)
    for row in named:
        time = shortened(one_line(row["timestamp"]))
        yield f"  {padded(row['item'], name_width)}  {time:23}  {one_line(row['file'])}"


def plain_names(rows: list[Row]) -> dict[str, str]:
    """The name to show for each submission. It keeps its number only if the student has several for its lesson."""
    counts = Counter((author(row["student"]), row["lesson"]) for row in rows)
    names = {}
    for row in rows:
        student = author(row["student"])
        names[row["student"]] = student if counts[student, row["lesson"]] == 1 else row["student"]
    return names


def _notes_on_rows(rows: list[Row]) -> Iterator[str]:
    """Yield the suspicions and warnings in a tally's rows, and point out multiple and late submissions."""
    suspicious_rows = [row for row in rows if "suspicious" in row]
    for row in sorted(suspicious_rows, key=lambda row: _natural_sort_key(row["student"])):
        yield f"{shortened(one_line(row['student']))}: {one_line(str(row['suspicious']))}"

    warnings: list[str] = []
    for row in rows:
        warnings += row.get("warnings", ())
    yield from dict.fromkeys(warnings)  # each distinct warning once

    # Several submissions of one student are numbered, as in "ada / 2".
    names = plain_names([row for row in rows if "student" in row])
    numbered = [(row["student"], row["file"]) for row in rows if " / " in names.get(row.get("student", ""), "")]
    for student, file in sorted(numbered):
        yield one_line(tr("{student} is one of several submissions: {file}", student=student, file=file))
    if numbered or any("undecided_for" in row for row in rows):
        yield tr(HOW_TO_DECIDE)

    for student in sorted(row["student"] for row in rows if row.get("late")):
        yield one_line(tr("{student} is marked as late by Canvas. No points were deducted", student=student))


def unmatched(rows: list[Row], missing: list[Row]) -> Iterator[str]:
    """Say where the graded submissions and the class list do not pair up.

    `class_list.identify` has matched them. It has marked the `rows` of results with keys such as "undecided_for", and
    has returned the students without a result as `missing`.
    """
    for absentee in missing:
        has_competing_submissions = "submissions" in absentee  # such a student is reported in the next loop
        if not has_competing_submissions:
            name = absentee["student"]
            yield tr("no result for {student}", student=f"{name} ({absentee['id']})" if absentee["id"] else name)

    ambiguous_students = {row["undecided_for"] for row in rows if "undecided_for" in row}
    for student in sorted(ambiguous_students):
        yield tr(
            "several graded submissions match {student}: keep the one that counts, and grade again", student=student
        )

    for row in sorted(rows, key=lambda row: row["student"]):
        members = ", ".join(member["student"] for member in row.get("members", ()))
        if members:
            yield tr("{group} counts for {members}", group=row["student"], members=members)
        elif "id" not in row and "undecided_for" not in row:  # Only a row that was matched to a student has an "id".
            no_match = tr("{student} does not match exactly one student on the class list", student=row["student"])
            yield f"{no_match}: {row['unmatched']}" if "unmatched" in row else no_match


# -- files -------------------------------------------------------------------------------------------------------------


def as_json(sweep: Sweep) -> str:
    """Return the whole result of a sweep as a JSON document."""
    document: Row = {
        "format": FORMAT,
        "version": VERSION,
        "kind": sweep.work.kind,
        "complete": sweep.complete,
        "engine": str(sweep.engine),
        "batches": sweep.batches,
        "elapsed": round(sweep.seconds, 3),
        "lost": sweep.lost,
    }
    if sweep.missing is not None:  # the students of the class list who have no result
        document["missing"] = sweep.missing
    document.update(sweep.tally.as_json())
    document["failures"] = in_order(sweep.tally.failures)
    return json.dumps(document, indent=1, ensure_ascii=False) + "\n"


def as_csv(sweep: Sweep) -> str:
    """Return a CSV table with a row for each student of a class, or else with a row for each failure."""
    if sweep.work.kind != "submissions":
        return _csv_text(["item", "what"], in_order(sweep.tally.failures))

    results = sorted(for_each_student(sweep.tally.rows), key=lambda result: result["student"])
    names = plain_names(sweep.tally.rows)
    rows = [grade_row(result | {"student": names.get(result["student"], result["student"])}) for result in results]
    column_names = list(NBGRADER)
    for row in rows:
        column_names += [name for name in row if name not in column_names]
    # These go last, so that the columns of points are always in the same place. Only some tables have the second.
    for name in ("files", "late"):
        if name in column_names:
            column_names.remove(name)
            column_names.append(name)
    for absentee in sweep.missing or ():  # the students of the class list who have no result
        rows.append(absentee | {"student_id": absentee["id"] or absentee["student"]})  # without an id, use the name
    return _csv_text(column_names, rows)


def _csv_text(column_names: list[str], rows: list[Row]) -> str:
    """Write these columns of the rows as CSV. No cell can be mistaken for a formula by a spreadsheet."""
    output = io.StringIO()
    writer = csv.DictWriter(output, column_names, restval="", extrasaction="ignore", lineterminator="\n")
    writer.writeheader()
    for row in rows:
        writer.writerow({name: spreadsheet_cell(value) for name, value in row.items()})
    return output.getvalue()


def grade_row(result: Row) -> Row:
    """Put a student's result into nbgrader's columns, and add a column for each exercise, or for each assigned unit.

    A cell stays empty if its value is unknown or not final.
    """
    row = {
        "assignment": result["lesson"],
        "timestamp": result["timestamp"],
        "student_id": result.get("id") or result["student"],
        "last_name": result.get("last_name", ""),
        "first_name": result.get("first_name", ""),
        "email": result.get("email", ""),
        "raw_score": result["score"],
        "late_submission_penalty": 0.0,
        "score": "" if result["status"] == "unjudged" else result["score"],
        "max_score": result["max_score"],
    }
    lesson_number = result["lesson"][:2]  # "03" for "03_paxos"
    for unit in result.get("units", ()):
        row[unit["unit"]] = "" if result["status"] == "unjudged" else unit["score"]
    for exercise in () if "units" in result else result["exercises"]:
        if exercise["status"] != "unjudged":
            row[f"{lesson_number}.{exercise['number']} {exercise['exercise']}"] = exercise["score"]
    row["files"] = result["file"]
    if result.get("late"):
        row["late"] = "yes"
    return row
