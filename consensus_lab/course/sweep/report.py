"""Writes the result of a sweep as text, JSON or CSV. A CSV file of grades begins with nbgrader's columns."""

import csv
import io
import json
from collections import Counter
from collections.abc import Iterable, Iterator

from consensus_lab.course.classroom.class_list import author, for_each_student
from consensus_lab.course.sweep.sweep import Sweep
from consensus_lab.course.sweep.work import Row, Tally
from consensus_lab.language.escaping import one_line, shortened, spreadsheet_cell
from consensus_lab.language.line_breaks import columns, padded
from consensus_lab.language.sentences import tr

FORMAT = "consensus-lab-sweep"
VERSION = 1
MAX_PRINTED_FAILURES = 20
"""The printed report lists at most this many failures. The limit does not apply to files, or to a class's students."""
MAX_DIGITS = 100
"""A word with this many digits is sorted as text, because Python refuses to convert very long numbers."""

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


def report_lines(sweep: Sweep, details: Iterable[str] | None = None) -> Iterator[str]:
    """Yield the result as lines of text. The `details` take the place of the failures and the warnings."""
    tally = sweep.tally
    yield from (summary(sweep), "")
    if details is None:
        yield from _table_of_failures(tally.failures)
        warnings = [warning for row in tally.rows for warning in row.get("warnings", ())]
        yield from (f"  {warning}" for warning in dict.fromkeys(warnings))
    else:
        yield from details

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
    if sweep.work.kind == "submissions":
        counts = _counts_by_points(tally)
    else:
        counts = [f"{count:,} {tr(counter_name)}" for counter_name, count in sorted(tally.counters.items())]
    results = ", ".join(counts) or "nothing"
    batches = "1 batch" if sweep.batches == 1 else f"{sweep.batches:,} batches"
    effort = f"{batches} on {sweep.engine}, {sweep.seconds:.1f} s ({tally.seconds:.1f} s of work)"
    return f"{tally.done:,} {noun}: {results}; {effort}"


def has_score(row: Row) -> bool:
    """Whether a submission was graded, and its score is final."""
    return bool(row["lesson"]) and row["status"] != "unjudged"


def _counts_by_points(tally: Tally) -> list[str]:
    """Sum a class up by its points. By its statuses, a student who has lost a single point would count as failed."""
    graded = [row for row in tally.rows if has_score(row)]
    with_points = [row for row in graded if row["score"] > 0]
    full = len([row for row in with_points if row["score"] >= row["max_score"]])
    some = len(with_points) - full
    none = len(graded) - len(with_points)
    ungraded = tally.done - len(graded)
    counts = [
        (full, tr("{count} with full points", count=full)),
        (some, tr("{count} with some points", count=some)),
        (none, tr("{count} with no points", count=none)),
        (ungraded, tr("{count} not graded", count=ungraded)),
    ]
    return [words for count, words in counts if count]


def _table_of_failures(failures: list[Row]) -> Iterator[str]:
    """Yield a line for each of the first items that have failed."""
    rows = in_order(failures)[:MAX_PRINTED_FAILURES]
    names = [shortened(one_line(row["item"])) for row in rows]
    name_width = max((columns(name) for name in names), default=0)
    for name, row in zip(names, rows, strict=True):
        first_line = row["what"].partition("\n")[0]
        yield f"  {padded(name, name_width)}  {shortened(first_line)}".rstrip()
    if len(failures) > len(rows):
        yield f"  ... and {len(failures) - len(rows)} more"


def plain_names(rows: list[Row]) -> dict[str, str]:
    """The name to show for each submission. It keeps its number only if the student has several for its lesson."""
    counts = Counter((author(row["student"]), row["lesson"]) for row in rows)
    names = {}
    for row in rows:
        student = author(row["student"])
        names[row["student"]] = student if counts[student, row["lesson"]] == 1 else row["student"]
    return names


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
    for row in document["rows"]:
        for name in ("report", "hidden_report"):  # These texts are for the student, and `--feedback` writes them.
            row.pop(name, None)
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
    # These go last, so that the columns of points are always in the same place. Only some tables have the last three.
    for name in ("files", "late", "name_in_pack", "feedback"):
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
    """Put a student's result into nbgrader's columns, and add a column for each assigned unit and for each exercise.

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
    for unit in result.get("units", ()):
        row[unit["unit"]] = "" if result["status"] == "unjudged" else unit["score"]
    for exercise in result["exercises"]:
        lesson_number = exercise.get("lesson", result["lesson"])[:2]  # "03" for "03_paxos"
        if exercise["status"] != "unjudged":
            row[f"{lesson_number}.{exercise['number']} {exercise['exercise']}"] = exercise["score"]
    row["files"] = result["file"]
    if result.get("late"):
        row["late"] = "yes"
    return row | {name: result[name] for name in ("name_in_pack", "feedback") if name in result}
