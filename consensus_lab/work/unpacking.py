"""Brings the work in a pack, a zip or an export into the student's own folders, where it can be continued.

Written work is never replaced. If both sides have answered an exercise differently, the folder's answer stays, and the
other one goes to the backups, from which a step's editor offers it as an earlier version.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from consensus_lab.grading.projects.used_files import companions, handed_in_as
from consensus_lab.grading.workbook import Workbook, writing
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.user_files import read_text
from consensus_lab.sim.trace_files import write_whole
from consensus_lab.work.exports import Export
from consensus_lab.work.folders import Folders, for_learner
from consensus_lab.work.merging import merged, steps_or_none
from consensus_lab.work.opening import chosen_answers
from consensus_lab.work.reader import Work

CONFLICT = (
    "{source} has other code for {names}. Yours stays in {file}, and the other version is kept in {backup}. In a "
    "step's editor, press Esc and then v to see it."
)
APPENDED = (
    "An earlier version of consensus-lab has saved Python code at the end of {source}. That code was not unpacked, so "
    "copy it by hand if you need it."
)


@dataclass
class Unpacked:
    books: list[Workbook] = field(default_factory=list)  # the student's own copies of the lessons that had work
    notes: list[str] = field(default_factory=list)  # sentences on what went where
    export: Export | None = None


def unpack(work: Work, folders: Folders) -> Unpacked:
    """Raises BadInput. If the work is ambiguous, nothing has been written by then."""
    unpacked = Unpacked()
    for answers in chosen_answers(work, work.main_lessons, unpacked.notes.append):
        if answers.archive is not None and answers.archive.export is not None:
            unpacked.export = answers.archive.export
        if answers.is_untouched:
            continue
        try:
            theirs = answers.book
        except BadInput as error:  # It may be a teacher's lesson that is not installed here.
            unpacked.notes.append(tr("{file} was not unpacked: {reason}", file=answers.shown, reason=error))
            continue
        ours = folders.open(for_learner(theirs.lesson))
        unpacked.notes += _take_answers(ours, theirs, work.source)
        unpacked.notes += _take_modules(ours, theirs, work)
        _take_progress(ours, theirs)
        folders.remember(ours)
        unpacked.books.append(ours)
    if unpacked.export is not None and unpacked.export.has_appended_code:
        unpacked.notes.append(tr(APPENDED, source=work.source))
    return unpacked


def _take_answers(ours: Workbook, theirs: Workbook, source: Path) -> Iterator[str]:
    lesson = ours.lesson
    old_text = read_text(ours.exercise)
    result = merged(lesson, steps_or_none(lesson), old_text, read_text(theirs.exercise))
    if result.text != old_text:
        if old_text != lesson.read("exercise.py"):
            _keep(ours, ours.exercise, ours.exercise)
        ours.write(result.text)
        if result.added:
            yield tr("Added to your answers in {file}: {names}.", file=ours.exercise, names=tr(", ").join(result.added))
        else:
            yield tr("Unpacked {lesson} into {file}.", lesson=lesson.name, file=ours.exercise)
    elif not result.conflicts:
        yield tr("{file} already has this work.", file=ours.exercise)
    if result.text != read_text(theirs.exercise):  # Their comments and unused helpers are kept, too.
        backup = _keep(ours, theirs.exercise, ours.exercise)
        if result.conflicts:
            names = tr(", ").join(result.conflicts)
            yield tr(CONFLICT, names=names, file=ours.exercise, source=source, backup=backup)


def _take_modules(ours: Workbook, theirs: Workbook, work: Work) -> Iterator[str]:
    """Copy the other files of a project, or a lesson's helper modules from the browser."""
    lesson = theirs.lesson
    files = {file.name: file for file in theirs.exercise.parent.glob("*.py") if file.name not in lesson.files}
    files = {name: file for name, file in files.items() if file != theirs.exercise} | companions(
        lesson, theirs.exercise
    )
    # A copy of another lesson's file would hide later work on that lesson.
    unpacked_separately = {handed_in_as(name) for name in work.main_lessons}
    for name, file in files.items():
        target = ours.exercise.with_name(name)
        if name in unpacked_separately:
            continue
        if not target.exists():
            with writing(target):
                write_whole(target, file.read_bytes())
        elif read_text(target) != read_text(file):
            sentence = "{file} differs from the version in {source}. Yours stays, and the other is kept in {backup}."
            yield tr(sentence, file=target, source=work.source, backup=_keep(ours, file, target))


def _keep(book: Workbook, file: Path, named_like: Path) -> Path:
    """Put a file among the backups, unless the same file is already there. Returns its path there."""
    with writing(book.backups):
        data = file.read_bytes()
        for backup in book.backups.glob("*.py"):
            if backup.stem.rpartition("-")[0] == named_like.stem and backup.read_bytes() == data:
                return backup
        backup = book.unused_backup(named_like)
        book.backups.mkdir(parents=True, exist_ok=True)
        write_whole(backup, data)
    return backup


def _take_progress(ours: Workbook, theirs: Workbook) -> None:
    """Take over the hints that were opened, and each verdict on code that our file now has."""
    progress = ours.progress
    versions = ours.versions
    their_versions = theirs.versions
    same_code = [name for name in versions if versions[name] == their_versions.get(name)]
    our_verdicts = ours.verdicts
    their_verdicts = theirs.verdicts
    news = {name: their_verdicts[name] for name in same_code if our_verdicts[name] == "untested"}
    passed = [name for name, verdict in news.items() if verdict == "passed"]
    failed = [name for name, verdict in news.items() if verdict == "failed"]
    their_points = theirs.progress.get("points", {})
    ours.remember(
        passed=sorted(ours.once_passed.union(passed).difference(failed)),
        versions=progress.get("versions", {}) | {name: versions[name] for name in passed},
        points=progress.get("points", {}) | {name: their_points[name] for name in passed if name in their_points},
        failed=progress.get("failed", {}) | {name: versions[name] for name in failed},
        hints=theirs.progress.get("hints", {}) | progress.get("hints", {}),
    )
