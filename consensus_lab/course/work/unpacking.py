"""Brings the work in a pack, a zip or an export into the student's own folders, where it can be continued."""

from dataclasses import dataclass, field

from consensus_lab.course.work.answers import Work
from consensus_lab.course.work.exports import Export
from consensus_lab.course.work.folders import Folders, for_learner
from consensus_lab.course.work.opening import chosen_answers
from consensus_lab.course.work.packs import ANSWERS
from consensus_lab.course.work.taking import take_answers, take_progress
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.user_files import read_text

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
        try:
            theirs = answers.book
        except BadInput as error:  # It may be a teacher's lesson that is not installed here.
            unpacked.notes.append(tr("{file} was not unpacked: {reason}", file=answers.shown, reason=error))
            continue
        if answers.is_untouched and read_text(theirs.exercise) == theirs.lesson.read(ANSWERS):
            continue
        ours = folders.open(for_learner(theirs.lesson))
        unpacked.notes += filter(None, [folders.news_on(ours.lesson)])
        notes = take_answers(ours, theirs, work.main_lessons)
        if answers.is_untouched:  # It may have comments, which are now among the backups.
            continue
        unpacked.notes += notes
        take_progress(ours, theirs)
        folders.remember(ours)
        unpacked.books.append(ours)
    if unpacked.export is not None and unpacked.export.has_appended_code:
        unpacked.notes.append(tr(APPENDED, source=work.source))
    return unpacked
