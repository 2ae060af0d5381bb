"""What a sweep keeps of a student's report: the result of each exercise, and whose it is in the class list."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

from consensus_lab.grading.class_list import Student, letters
from consensus_lab.grading.reports import LENT, Report
from consensus_lab.kernel.harmless import shortened
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.user_files import read_text
from consensus_lab.sweep.submissions import author
from consensus_lab.sweep.tally import Row

INVARIANT = re.compile(r"(?:^|: |：)([\w-]+)(?: \(|（)[^:：]{12,}[)）]")
VALUES = re.compile(r"\(.*\)|'[^' ]*'|/[\w/-]*|[\w.]*\d\w*(, )?", re.ASCII)


def exercises_of(report: Report, absent: tuple[str, ...]) -> Iterator[Row]:
    """The points of each exercise, and its first failure. A strict report does not know which are `absent`."""
    for name in dict.fromkeys(result.exercise for result in report.results):
        results = [result for result in report.results if result.exercise == name]  # hidden tests come last
        first = min(results, key=lambda result: (result.status != "unjudged", result.status == "pass"))
        is_unwritten = not first.written or name in absent or first.message.endswith(tr(LENT))
        status = "unwritten" if is_unwritten else "fail" if first.status == "skip" else first.status
        row = {"number": int(first.number.partition(".")[0]), "exercise": name, "title": first.title, "status": status}
        row |= {"score": sum(each.earned for each in results), "max_score": sum(each.points for each in results)}
        if status == "fail":
            row |= {"promise": broken_promise(first.message), "test": "" if first.hidden else first.id}
            row |= {"test_title": tr("A hidden test") if first.hidden else first.name}
        yield row


def broken_promise(message: str) -> str:
    """What failures of one kind share: the invariant, or else the closing reason without the values of the case."""
    headline = message.partition("\n")[0][:2_000]
    if invariant := INVARIANT.search(headline):
        return invariant[1]
    return shortened(VALUES.sub("…", re.split(r"\. |。(?=.)", headline)[-1]))


def example_in(report: Report, traces: Path) -> Row:
    """The failure of the only test in a report, without its commands, and the trace that it has left."""
    failed = [result.message for result in report.results if result.status == "fail"]
    files = [file for file in traces.glob("*.trace") if file.is_file() and not file.is_symlink()]
    lines = [line for line in "".join(failed[:1]).splitlines() if "consensus-lab " not in line]
    return {"message": "\n".join(lines), "trace": read_text(files[0], "replace") if files else ""} if failed else {}


def identify(rows: list[Row], students: list[Student]) -> list[Row]:
    """Add to each row what the list says of its student. Returns the students who are left.

    Nothing is guessed: a row that fits two students, or shares its student and lesson with another row, gets none.
    """
    claimed: list[list[Row]] = [[] for _ in students]
    spellings = [student.spellings for student in students]
    for row in rows:
        name, _, account = author(row["student"]).removesuffix(")").partition("(")
        fitting = [at for at, student in enumerate(students) if account and student.account == account]
        fitting = fitting or [at for at, known in enumerate(spellings) if letters(name) in known]
        if len(fitting) == 1:
            claimed[fitting[0]].append(row)
    left = []
    for student, own in zip(students, claimed, strict=True):
        facts = {"id": student.id, "last_name": student.last, "first_name": student.first, "email": student.email}
        lessons, is_one = [row.get("lesson") for row in own], len({author(row["student"]) for row in own}) == 1
        sure = [row for row in own if is_one and lessons.count(row.get("lesson")) == 1]
        for row in own:
            row.update(facts if row in sure else {"undecided_for": student.name})
        left += [] if sure else [facts | {"student": student.name} | ({"submissions": len(own)} if own else {})]
    return left
