"""Sums up a graded class for its teacher: one table of all files, and one list of what is left to decide.

Names and messages may come from students, so `one_line` keeps them from adding lines of their own.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator

from consensus_lab.course.classroom.class_list import author
from consensus_lab.course.classroom.gradebook import HeldBack
from consensus_lab.course.classroom.submissions import Submissions
from consensus_lab.course.sweep.report import has_score, in_order, plain_names
from consensus_lab.course.sweep.sweep import Sweep
from consensus_lab.course.sweep.work import Row
from consensus_lab.kernel.python_errors import followed
from consensus_lab.language.escaping import one_line, shortened
from consensus_lab.language.line_breaks import columns, padded
from consensus_lab.language.sentences import tr

COMPETING = "several submissions claim {student}, so none counts. Keep one, and grade again: {files}"
NAMESAKES = "if they are from different students, rename each file after its student's ID, and pass a list with --class"
OTHER_NAME = (
    "{file} counts for {student}, but its pack has the name of another student, {name}. If the work is {name}'s, "
    "rename the file, and grade again"
)
JUDGED_PART = "The rest of that work earns {score:g} points, which the CSV file has under raw_score."
RENAME = "rename the file after its student's ID, or add the student to the list"
HELD_BACK = "{student} already has the grade {grade}, so the new grade of {mark} is not uploaded"
EXCUSED = (
    "{student} is excused, so the grade of {mark} is not uploaded. To cancel that, name the student with --replace"
)
LATE = "handed in late, with no points deducted: {students}"
DRAFT = 'graded like any other work, although it has the status "{status}" in Moodle: {students}'
LACKS_EXERCISES = "no points for {exercises}, which the file lacks, perhaps because its handout was older: {students}"
LACKS_LESSONS = "no points for lesson {lessons}, which was not handed in: {students}"
NO_RETURN_ADDRESS = (
    "the zip file has no feedback for {student}, because the download has no name under which it would surely reach "
    "only that student. To get the report, use --feedback with a folder"
)


def class_lines(
    sweep: Sweep, everyone: Submissions, held_back: Iterable[HeldBack] = (), without_feedback: Iterable[str] = ()
) -> Iterator[str]:
    """`held_back` has the marks that the upload leaves out, and `without_feedback` the students whom its zip does."""
    yield from _table(sweep.tally.rows, everyone)
    decisions = list(dict.fromkeys(_decisions(sweep, everyone)))
    for held in held_back:
        sentence = EXCUSED if held.is_excused else HELD_BACK
        decisions.append(tr(sentence, student=held.student, grade=held.grade, mark=held.mark))
    decisions += _late_or_incomplete(sweep.tally.rows, everyone)
    decisions += [tr(NO_RETURN_ADDRESS, student=student) for student in without_feedback]
    if decisions:
        yield from ("", tr("To decide:"))
        yield from (f"  - {one_line(decision)}" for decision in decisions)


def _table(rows: list[Row], everyone: Submissions) -> Iterator[str]:
    """Yield the name, the points, the time and the files of each row, and a line for each file that makes no row."""
    names = plain_names(rows)
    has_several_lessons = len({row["lesson"] for row in rows} - {""}) > 1
    joined = {submission.student for submission, _ in everyone.handed_in.values() if submission.is_joined}
    entries: list[Row] = []
    for row in sorted(rows, key=lambda row: row["lesson"]):
        points = "?" if row["status"] == "unjudged" else f"{row['score']:g}/{row['max_score']:g}"
        remarks = tr("; ").join(_remarks_on(row, is_joined=author(row["student"]) in joined))
        entry = {
            "item": names[row["student"]],
            "points": f"{row['lesson']} {points:>6}" if has_several_lessons else points,
            "time": row["timestamp"],
            "file": f"{row['file']}  ({remarks})" if remarks else row["file"],
        }
        entries.append(entry)
    for file, student in everyone.left_out.items():
        entries.append({"item": student, "points": "-", "time": tr("a copy, not graded"), "file": everyone.shown(file)})

    entries = in_order([{key: shortened(one_line(text)) for key, text in entry.items()} for entry in entries])
    widths = {key: max((columns(entry[key]) for entry in entries), default=0) for key in ("item", "points", "time")}
    for entry in entries:
        name = padded(entry["item"], widths["item"])
        time = padded(entry["time"], widths["time"])
        yield f"  {name}  {entry['points']:>{widths['points']}}  {time}  {entry['file']}"


def _remarks_on(row: Row, *, is_joined: bool) -> Iterator[str]:
    if is_joined and ", " in row["file"]:
        yield tr("they share no lesson, so they were joined")
    if row.get("members"):
        yield tr("counts for {members}", members=tr(", ").join(member["student"] for member in row["members"]))
    if row.get("late"):
        yield tr("late, with no points deducted")


def _decisions(sweep: Sweep, everyone: Submissions) -> Iterator[str]:
    rows = sorted(sweep.tally.rows, key=lambda row: row["student"])
    # After Ctrl-C, the students without a result would look as if they had handed in nothing.
    yield from unmatched(rows, [] if sweep.interrupted and sweep.missing else sweep.missing)

    graded = {row["student"] for row in rows if has_score(row)}
    scores = {row["student"]: row["score"] for row in rows}
    for failure in in_order(sweep.tally.failures):
        name = failure["item"]
        if name not in graded:
            reason = shortened(failure["what"].partition("\n")[0])
            sentence = tr("work of {student} could not be graded: {reason}", student=author(name), reason=reason)
            yield followed(sentence, tr(JUDGED_PART, score=scores[name])) if scores.get(name) else sentence
    for row in rows:
        student = shortened(author(row["student"]))
        if "name_in_pack" in row:
            yield _other_name_in(row)
        if "suspicious" in row:
            yield f"{student}: {row['suspicious']}"
        # A warning that begins with the student's file is about their code, and belongs in their own report.
        own_files = tuple(file.removesuffix("exercise.py") or file for file in row["file"].split(", "))
        yield from (warning for warning in row.get("warnings", ()) if not warning.startswith(own_files))
    for path in everyone.ignored:
        yield tr("not graded, no submission found in {path}", path=path)


def _late_or_incomplete(rows: list[Row], everyone: Submissions) -> Iterator[str]:
    """Name the students whose points count, but may need a second look. A whole class may share one line."""
    late = []
    by_exercises: dict[str, list[str]] = defaultdict(list)
    by_lessons: dict[str, list[str]] = defaultdict(list)
    for row in sorted(rows, key=lambda row: row["student"]):
        if row.get("late"):
            late.append(row["student"])
        if "absent" in row:
            by_exercises[tr(", ").join(row["absent"])].append(row["student"])
        if "absent_lessons" in row:
            by_lessons[tr(", ").join(row["absent_lessons"])].append(row["student"])

    if late:
        yield tr(LATE, students=_listed(late))
    yield from _drafts(rows)
    for exercises, students in by_exercises.items():
        yield tr(LACKS_EXERCISES, exercises=exercises, students=_listed(students))
    for lessons, students in by_lessons.items():
        yield tr(LACKS_LESSONS, lessons=lessons, students=_listed(students))
    # With --lesson, a student who has handed in only other lessons has no row.
    with_row = {author(row["student"]) for row in rows}
    others = [name for name, (_, files) in everyone.handed_in.items() if not files and author(name) not in with_row]
    if others:
        yield tr("not graded, because only other lessons were handed in: {students}", students=_listed(others))


def _drafts(rows: list[Row]) -> Iterator[str]:
    """Name the students who have uploaded their work to Moodle, but have not submitted it."""
    by_status: dict[str, list[str]] = defaultdict(list)
    for row in rows:
        if "draft" in row:
            by_status[row["draft"]].append(row["student"])
    for status, students in by_status.items():
        yield tr(DRAFT, status=shortened(status), students=_listed(sorted(students)))


def _listed(rows: list[str]) -> str:
    """The students of the rows with these names, each only once."""
    return tr(", ").join(dict.fromkeys(shortened(author(name)) for name in rows))


def _other_name_in(row: Row) -> str:
    """Name the student who gets the mark, since the file may have only their ID."""
    words = {"name": row["name_in_pack"], "file": row["file"]}
    listed_name = " ".join(filter(None, (row.get("first_name"), row.get("last_name"))))
    if listed_name:
        return tr(OTHER_NAME, student=listed_name, **words)
    sentence = "{file} is listed under {student}, but its pack has the name of another student, {name}"
    return tr(sentence, student=shortened(author(row["student"])), **words)


def unmatched(rows: list[Row], missing: list[Row] | None) -> Iterator[str]:
    """Say where the graded submissions and the students do not pair up.

    With a class list, `class_list.identify` has marked the `rows` with keys such as "undecided_for", and has returned
    the students without a result as `missing`. Without one, that is None.
    """
    absentees = [each for each in missing or () if "submissions" not in each]
    if absentees:
        labels = [f"{each['student']} ({each['id']})" if each["id"] else each["student"] for each in absentees]
        yield tr("no result for {student}", student=tr(", ").join(labels))

    names = plain_names(rows)
    competing: dict[str, list[str]] = defaultdict(list)  # their files, by student
    strangers: dict[tuple[str, str], list[str]] = defaultdict(list)  # their files, by name and advice
    for row in rows:
        student = author(row["student"])
        if "undecided_for" in row:
            competing[row["undecided_for"]].append(row["file"])
        elif missing is None and names[row["student"]] != student:
            competing[student].append(row["file"])
        elif missing is not None and "id" not in row and "members" not in row:
            strangers[student, row.get("unmatched") or tr(RENAME)].append(row["file"])

    for student, files in competing.items():
        sentence = tr(COMPETING, student=student, files=tr(", ").join(files))
        yield f"{sentence} ({tr(NAMESAKES)})" if missing is None else sentence
    for (student, advice), files in strangers.items():
        no_match = tr("{student} does not match exactly one student on the class list", student=student)
        yield f"{no_match} ({tr(', ').join(files)}): {advice}"
