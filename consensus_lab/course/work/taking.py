"""Takes the answers and the progress of one copy of a lesson into another.

`work.merging` decides which answers stay. Every other version goes to the backups, where a step's editor finds it.
"""

from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

from consensus_lab.course.work.merging import Copy, merged
from consensus_lab.course.work.moving_answers import is_tested_alike
from consensus_lab.course.work.packs import ANSWERS
from consensus_lab.course.work.written import steps_or_none
from consensus_lab.grading.lessons import is_secret
from consensus_lab.grading.projects.used_files import companions, handed_in_as
from consensus_lab.grading.runner.stray_bytes import encoding_trouble_of
from consensus_lab.grading.workbook import Workbook, writing
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.decoding import NOT_UNICODE
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.user_files import MOST_CHARACTERS, line_with_stray_byte, read_text, read_whole
from consensus_lab.whole_files import write_whole

HOW_TO_SEE = "To see the other version of a rule, press Esc and then v in its step's editor."


def take_answers(ours: Workbook, theirs: Workbook, other_lessons: Iterable[str]) -> list[str]:
    """Merge their files into ours, and return the sentences that say what went where. Raises BadInput.

    A project brings its files of earlier lessons along, except those of the `other_lessons`.
    """
    lesson = ours.lesson
    their_paths = {ANSWERS: theirs.exercise} | companions(lesson, theirs.exercise)
    for name in other_lessons:  # A copy of another lesson's file would hide later work on that lesson.
        their_paths.pop(handed_in_as(name), None)
    their_texts = {name: read_text(file) for name, file in their_paths.items()}
    our_copy = Copy.of(ours)
    result = merged(lesson, steps_or_none(lesson), our_copy, replace(Copy.of(theirs), files=their_texts))
    _refuse_to_mix_stray_bytes(ours.exercise, theirs.exercise, result.files[ANSWERS])

    def our_path(name: str) -> Path:
        return ours.exercise if name == ANSWERS else ours.exercise.with_name(name)

    # Everything is backed up before anything is overwritten. That includes the modules that no answer imports.
    unused = {file.name: file for file in theirs.exercise.parent.glob("*.py") if file.name not in lesson.files}
    if theirs.is_template:  # The lesson's solutions lie beside it.
        unused = {name: file for name, file in unused.items() if not is_secret(name)}
    their_backups = [
        _keep(ours, file, our_path(name))
        for name, file in (their_paths | unused).items()
        if result.files.get(name) != read_text(file, "replace")
    ]
    old_texts = {name: read_text(our_path(name)) for name in result.files if our_path(name).is_file()}
    changed = [name for name, text in result.files.items() if old_texts.get(name) != text]
    overwritten = [name for name in changed if old_texts.get(name) not in (None, lesson.read(ANSWERS))]
    deleted = [name for name in our_copy.files if name not in result.files]
    our_backups = [_keep(ours, our_path(name), our_path(name)) for name in (*overwritten, *deleted)]
    for name in changed:
        if result.files[name] == their_texts[name]:  # A project's verdicts hold only for the very same bytes.
            with writing(our_path(name)):
                write_whole(our_path(name), their_paths[name].read_bytes())
        else:
            ours.write(result.files[name])
    for name in deleted:
        with writing(our_path(name)):
            our_path(name).unlink()
    ours.remember(ancestors=result.ancestors)

    places = [tr(", ").join(map(str, backups)) for backups in (our_backups, their_backups)]
    notes = list(result.sentences(lesson, str(ours.exercise), *places))
    if ours.lesson_has_steps and (result.replaced or result.stayed or result.blocked):
        notes.append(tr(HOW_TO_SEE))
    return notes


def _refuse_to_mix_stray_bytes(our_file: Path, their_file: Path, merged_text: str) -> None:
    """Raise BadInput if stray bytes would get lost, because a text with answers from both files has them as escapes.

    Their file is kept among the backups, so its escapes matter only if they break its code.
    """
    if merged_text in (read_text(our_file), read_text(their_file)):
        return  # One file stays or is copied, byte for byte.
    line = line_with_stray_byte(read_whole(our_file, MOST_CHARACTERS))
    if line:
        raise BadInput(tr(NOT_UNICODE, path=our_file, line=line))
    trouble = encoding_trouble_of(their_file)
    if trouble:
        raise BadInput(tr("the imported work cannot be merged with {file}. {reason}", file=our_file, reason=trouble))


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


def take_progress(ours: Workbook, theirs: Workbook) -> None:
    """Take over the hints that were opened, and each verdict on code that our file now has and has not passed with."""
    progress = ours.progress
    versions = ours.versions
    their_versions = theirs.versions
    our_passes = ours.passed
    our_files, their_files = (Copy.of(book).files for book in (ours, theirs))
    news = {}
    for name, verdict in theirs.verdicts.items():
        if verdict == "untested" or name in our_passes or name not in versions:
            continue
        # The checksum of a project also covers the lessons that it builds on.
        has_only_moved = not ours.lesson.is_project and is_tested_alike(ours.lesson, name, our_files, their_files)
        if versions[name] == their_versions[name] or has_only_moved:
            news[name] = verdict
    passed = [name for name, verdict in news.items() if verdict == "passed"]
    failed = [name for name, verdict in news.items() if verdict == "failed"]
    # Our points for these exercises may be those of an answer that has just been replaced.
    points = {name: earned for name, earned in progress.get("points", {}).items() if name not in news}
    points |= {name: earned for name, earned in theirs.progress.get("points", {}).items() if name in news}
    our_failures = {name: version for name, version in progress.get("failed", {}).items() if name not in news}
    ours.remember(
        passed=sorted(ours.once_passed.union(passed).difference(failed)),
        versions=progress.get("versions", {}) | {name: versions[name] for name in passed},
        points=points,
        failed=our_failures | {name: versions[name] for name in failed},
        hints=dict(Counter(progress.get("hints", {})) | Counter(theirs.progress.get("hints", {}))),  # the larger counts
    )
    if ours.lesson.is_project and our_files[ANSWERS] == their_files[ANSWERS]:
        _take_place_in_project(ours, theirs)


def _take_place_in_project(ours: Workbook, theirs: Workbook) -> None:
    """Go on at their stage and part, although their last edit has ended the verdicts that led there."""
    reached = ours.reached()
    for stage, count in theirs.reached().items():
        reached[stage] = max(count, reached.get(stage, 0))
    verdicts = ours.verdicts
    # These keep their old checksums, so they count as untested, and not as passed.
    earlier_passes = {
        stage: version
        for stage, version in theirs.progress.get("versions", {}).items()
        if stage in theirs.once_passed and verdicts.get(stage) == "untested"
    }
    versions = ours.progress.get("versions", {}) | earlier_passes
    ours.remember(reached=reached, passed=sorted(ours.once_passed.union(earlier_passes)), versions=versions)
