"""A student's own copy of a lesson: start it, reset it, add new exercises to it, and remember what was passed.

A student's text is never lost: a file is copied to .consensus-lab/backups before it is overwritten.

The progress is stored by `progress_file`, with the checksums from `code_versions`. The lesson's other files in the
student's folder are the concern of `given_files`.
"""

import codecs
import os
import re
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

from consensus_lab.grading.code_versions import checksum_of, former_versions_in, versions_in
from consensus_lab.grading.exercise_text import Remainder, set_aside_broken, with_exercise_of, with_plain_line_ends
from consensus_lab.grading.given_files import GivenFiles
from consensus_lab.grading.judged import summed, survived
from consensus_lab.grading.lesson_files import MAIN_BY_DEFAULT_SINCE
from consensus_lab.grading.lessons import DEFINED, PATH, STEPS, Exercise, Lesson, is_secret, lesson_of
from consensus_lab.grading.originals import is_only_reworded, is_taken_as_shipped, original_file
from consensus_lab.grading.progress_file import ProgressFile, entries_after, reached_after
from consensus_lab.grading.projects.used_files import handed_in_as, used_files
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.command_lines import shell_word
from consensus_lab.language.sentences import tr
from consensus_lab.language.toml_text import parsed_toml
from consensus_lab.user_code.user_files import coding_line_of, line_with_stray_byte, python_encoding, read_text
from consensus_lab.whole_files import write_whole

if TYPE_CHECKING:
    from consensus_lab.grading.reports import Report


PRIVATE = ".consensus-lab"
ORIGINAL = "original_exercise.py"
"""The file in the private folder that has the blanks of a lesson which is not installed."""
ORIGIN = "origin"
"""The entry of state.json by which a folder is recognized after it has been moved or copied."""
RUNNABLE = "runnable"
"""The folder among the traces that has a copy of the student's file without its half-written code."""
RETRY_PAUSES = (0.01, 0.03, 0.06)
"""The seconds to wait before each repetition of a refused save. They are short, because the learner is typing."""
NEVER_CHANGED = (
    "{file} is where the lesson itself lives, and it has no answers of yours. To work in a copy, run: "
    "consensus-lab learn start {name}"
)
OUTDATED = (
    "Your copy differs from the installed lesson in {files}. To update it and keep your answers: consensus-lab learn "
    "add {typed}"
)
StoredVerdict = Literal["passed", "failed", "untested"]


@dataclass(frozen=True)
class Workbook:
    """A student's file of exercises, together with the lesson that it belongs to. The file may have any name."""

    lesson: Lesson
    exercise: Path  # the student's file, usually exercise.py
    original: Workbook | None = None  # if this is only a copy that Python can load: see `runnable`
    # Whether this is a template in which the student has begun to work. It stays so if its answers are deleted again.
    is_in_use: bool = field(default=False, compare=False)

    @classmethod
    def as_installed(cls, lesson: Lesson) -> Workbook:
        """The lesson's own exercise.py. If that is changed but cannot be work, as in a wheel, this is its original."""
        book = cls(lesson, lesson.folder / "exercise.py")
        return book if book.started else cls(lesson, lesson.template)

    @property
    def started(self) -> bool:
        """Whether this is a student's file, and not the lesson as it is shipped."""
        return not self._is_installed_file or self.is_in_use or self.is_edited_template

    @property
    def _is_installed_file(self) -> bool:
        # `lesson.own` is true if the lesson is the user's own folder, and not an installed one.
        installed = (self.lesson.folder / "exercise.py", original_file(self.lesson.folder))
        return not self.lesson.own and any(_lead_to_same_path(self.exercise, file) for file in installed)

    @property
    def _repository(self) -> Path | None:
        """The clone or the unpacked ZIP of the course, if this file is its lessons/NAME/exercise.py."""
        file = self.exercise.resolve()
        has_its_place = file.parts[-3:] == ("lessons", self.lesson.name, "exercise.py")
        if self.lesson.own or not has_its_place or not os.path.isfile(file.parents[1] / PATH):
            return None
        return file.parents[2]

    @property
    def is_template(self) -> bool:
        """Whether this is the lesson's own exercise.py. We write into that file only once it `is_in_use`."""
        return self._is_installed_file or self._repository is not None

    @property
    def is_inside_package(self) -> bool:
        """Whether this is a template that is no place for answers: that of an installed wheel, or an original."""
        return self._is_installed_file and self._repository is None

    @property
    def is_edited_template(self) -> bool:
        """Whether this is lessons/NAME/exercise.py in a repository, and somebody has changed more than its wording."""
        if self._repository is None or is_taken_as_shipped(self.exercise.resolve().parent):
            return False
        source = self._source
        try:
            if source.lacks_original and source.folder.resolve() == self.exercise.resolve().parent:
                return source.may_have_answers
            return not is_only_reworded(read_text(self.exercise), source.read("exercise.py"))
        except BadInput:
            return os.path.isfile(self.exercise)  # Whoever opens the file says why it cannot be read.

    @property
    def _source(self) -> Lesson:
        """The lesson that this file began as. A repository has originals of its own, which a teacher may have changed.

        Those of 0.11.0 and earlier have none, so we use the installed ones.
        """
        folder = self.exercise.resolve().parent
        has_originals = self._repository is not None and os.path.isdir(original_file(folder).parent)
        return Lesson(folder) if has_originals else self.lesson

    def require_copy(self) -> None:
        """Raise BadInput if this file is a template in which the student does not work. We must not change that."""
        if self.is_template and not self.is_in_use:
            raise BadInput(tr(NEVER_CHANGED, file=self.exercise, name=self.lesson.name))

    @property
    def private(self) -> Path:
        """The hidden folder for traces, backups and progress.

        It is beside the student's file, except that nothing may be written beside a template. Answers in lessons/ have
        theirs at the top of the repository. An untouched lesson has it in the working directory. If that directory is a
        student's folder for another lesson, this lesson gets a subfolder, so that the files of the two don't mix.
        """
        if self.original is not None:
            return self.original.private
        beside_file = self.exercise.parent / PRIVATE
        repository = self._repository
        if self.started:
            # Up to release 0.10.0, an installed wheel stored the progress beside a template, too. It stays there.
            if repository is None or os.path.isfile(beside_file / "state.json"):
                return beside_file
            return repository / PRIVATE / self.lesson.name
        if repository is not None and Path.cwd().resolve().is_relative_to(repository / "lessons"):
            return repository / PRIVATE / self.lesson.name
        local_file = Path("exercise.py")
        is_in_another_lesson = local_file.is_file() and local_file.resolve() != self.exercise.resolve()
        return Path(PRIVATE, self.lesson.name) if is_in_another_lesson else Path(PRIVATE)

    @property
    def traces(self) -> Path:
        """The folder for the traces of failed runs: `private`, or one in the working folder if that is read-only."""
        fallback = Path(PRIVATE).absolute()
        if not _is_writable(self.private) and _is_writable(fallback):
            return fallback
        return self.private

    @property
    def typed(self) -> str:
        """The argument that a user types to name this workbook in a command: its folder, its file or its lesson."""
        if self.original is not None:
            return self.original.typed
        if not self.started:
            return self.lesson.name
        return shell_word(self.exercise.parent if self.exercise.name == "exercise.py" else self.exercise)

    # -- progress ----------------------------------------------------------------------------------------------------

    @property
    def progress_file(self) -> ProgressFile:
        return ProgressFile(self.lesson, self.private)

    @property
    def progress(self) -> dict[str, Any]:
        """The valid entries of state.json. Empty if it is unreadable, or is of a newer version or another lesson."""
        return self.progress_file.entries

    def remember(self, **facts: Any) -> str:
        """Write these entries to state.json. Returns "" on success, and otherwise a sentence with the reason."""
        return self.progress_file.store(**facts)

    def remember_report(self, report: Report) -> str:
        """Store the results of a grading. Returns "" on success, and otherwise a sentence with the reason.

        An exercise that was not graded or could not be judged keeps its old result.
        """
        old = self.progress
        # `self.exercise` is the student's file. In a lesson's folder it is always called exercise.py.
        if not old and self.exercise.name != "exercise.py":
            return ""  # A single file, as a teacher may grade it, has no stored progress.
        return self.remember(**entries_after(report, self.lesson, old))

    def reached(self, report: Report | None = None) -> dict[str, int]:
        """For each stage, how many of its first tests have ever passed together, in this report or an earlier one.

        This chooses the part of the handout to show. It never falls, because a half-written part often breaks the
        earlier ones, and its text must not vanish then.
        """
        return reached_after(report, self.progress)

    @property
    def required(self) -> tuple[Exercise, ...]:
        """The exercises that must pass. An optional stage becomes required once it has found a safety violation."""
        unsafe = self.progress.get("unsafe", ())
        return tuple(exercise for exercise in self.lesson.exercises if not exercise.extra or exercise.name in unsafe)

    def survived(self, report: Report | None = None) -> str:
        """Say how many runs and faults the passed exercises have survived, as in "... 200 random runs".

        The counts come from state.json. Those of a new `report` replace them, in case that report could not be stored.
        """
        stored = self.progress.get("judged", {})
        passed = self.passed
        by_exercise = {name: counts for name, counts in stored.items() if name in passed}
        if report:
            by_exercise |= report.judged
        return survived(summed(by_exercise.values()))

    @property
    def passed(self) -> frozenset[str]:
        """The names of the exercises that have passed as they are now. Whatever shows progress counts these."""
        if not self.once_passed:
            return frozenset()
        return frozenset(name for name, verdict in self.verdicts.items() if verdict == "passed")

    @property
    def once_passed(self) -> frozenset[str]:
        """The names of the exercises that passed when they were last graded. Their code may have changed since."""
        return frozenset(self.progress.get("passed", ()))

    @property
    def done(self) -> frozenset[str]:
        """The exercises that `learn` does not lead back to: those that have passed, and skipped warm-ups."""
        return self.once_passed | frozenset(self.progress.get("skipped", ()))

    def skip(self, exercise: Exercise) -> None:
        """Note that the student moves on from an exercise. A warm-up then counts as done, but earns no points."""
        if exercise.warm_up and exercise.name not in self.done:
            skipped = self.done - self.once_passed
            self.remember(skipped=sorted(skipped | {exercise.name}))

    @property
    def lesson_has_steps(self) -> bool:
        return (self.lesson.folder / STEPS).is_file()

    @property
    def in_order(self) -> tuple[Exercise, ...]:
        """The exercises in the order of the lesson's steps. Those without a step follow, except for warm-ups."""
        of_steps = _exercises_of_steps(self.lesson)
        warm_ups = [each.name for each in self.lesson.exercises if each.warm_up and each.name not in of_steps]
        ranks = {name: rank for rank, name in enumerate([*warm_ups, *of_steps] if of_steps else [])}
        return tuple(sorted(self.lesson.exercises, key=lambda exercise: ranks.get(exercise.name, len(ranks))))

    @property
    def next(self) -> Exercise:
        """The first exercise that is not done, with extra stages coming last. If all are done, the last exercise."""
        required = self.required
        for exercise in sorted(self.in_order, key=lambda exercise: exercise not in required):
            if exercise.name not in self.done:
                return exercise
        return self.lesson.exercises[-1]

    @property
    def is_finished(self) -> bool:
        """Whether all exercises have passed, except perhaps extra stages and skipped warm-ups."""
        return all(exercise.name in self.done for exercise in self.required)

    @property
    def versions(self) -> dict[str, str]:
        """For each exercise, a checksum of the student's code that it depends on. Empty if the file cannot be read."""
        return versions_in(self.lesson, self.exercise)

    @property
    def stale(self) -> tuple[Exercise, ...]:
        """The exercises whose code has changed since they passed, so that they may be broken by now."""
        stale = self.once_passed - self.passed
        return tuple(exercise for exercise in self.lesson.exercises if exercise.name in stale)

    @property
    def verdicts(self) -> dict[str, StoredVerdict]:
        """What the tests have said of each exercise as it is now. Code that has changed since is untested."""
        progress = self.progress
        verdicts: dict[str, StoredVerdict] = {exercise.name: "untested" for exercise in self.lesson.exercises}
        for name, version in self.versions.items():
            if version == checksum_of(b""):
                continue  # Its class is missing or half-written.
            stored = progress.get("versions", {}).get(name, version)  # The earliest releases stored no checksums.
            if stored != version and stored in self.former_versions(name):
                stored = version
            if name in progress.get("passed", ()) and stored == version:
                verdicts[name] = "passed"
            elif progress.get("failed", {}).get(name) == version:
                verdicts[name] = "failed"
        return verdicts

    def former_versions(self, name: str) -> Iterator[str | None]:
        """The other checksums with which an earlier release may have stored a pass of the exercise's present code."""
        return former_versions_in(self.lesson, self.exercise, name)

    @property
    def absent(self) -> tuple[Exercise, ...]:
        """The exercises that were added to the lesson after the student made this copy.

        An exercise whose class the student has deleted or renamed must not count as new. So its name must not occur in
        the student's file or in the student's copy of the tests, and it must not be stored as passed.
        """
        if self.lesson.is_project:
            return ()  # A project's stages are only tests, so a new stage needs no new class in the file.
        try:
            # The class TestVoter in the student's copy of the tests shows that this copy once had the exercise Voter.
            text = read_text(self.exercise, "replace") + self._tests.replace("class Test", "class ")
        except BadInput:
            return ()
        known_names = set(re.findall(r"\w+", text)) | self.once_passed
        return tuple(exercise for exercise in self.lesson.exercises if exercise.name not in known_names)

    @property
    def _tests(self) -> str:
        """The text of the student's copy of the lesson's tests. Empty if the workbook is a single file."""
        copy = self.exercise.with_name("test_exercise.py")
        return read_text(copy, "replace") if self.exercise.name == "exercise.py" and copy.is_file() else ""

    def difference(self, exercise: Exercise) -> tuple[str, ...]:
        """The stored lines that say where this exercise first acted differently from the library's solution."""
        return tuple(self.progress.get("differences", {}).get(exercise.name, ()))

    def hint(self, exercise: Exercise, part: str = "") -> tuple[str, ...]:
        """Reveal one more hint for an exercise or for one part of it, and return those that are revealed so far."""
        revealed = dict(self.progress.get("hints", {}))
        hints = self.lesson.hints(exercise, part)
        key = part or exercise.name
        revealed[key] = min(revealed.get(key, 0) + 1, len(hints))
        error = self.remember(hints=revealed)
        if error:
            return hints  # Without a stored count, the student could never get past the first hint.
        return hints[: revealed[key]]

    # -- files -------------------------------------------------------------------------------------------------------

    def runnable(self, secret_files: Sequence[Path] = ()) -> Workbook:
        """This workbook, or a copy without the half-written code that keeps its file from loading. Raises BadInput."""
        remainder = set_aside_broken(read_text(self.exercise))
        return self.copy_with(remainder.text, secret_files) if remainder.flaws and self.can_run(remainder) else self

    def can_run(self, remainder: Remainder) -> bool:
        """False if a project has lost what its starting file defines, because every stage needs that."""
        needed = DEFINED.findall(self.lesson.read("exercise.py")) if self.lesson.is_project else []
        return all(name not in remainder.lost and name in remainder.text for name in needed)

    def copy_with(self, text: str, secret_files: Sequence[Path] = (), folder_name: str = RUNNABLE) -> Workbook:
        """A copy that has this text, under the same name. Raises BadInput.

        The modules and stories beside the file are copied with it, except for solutions and the `secret_files`.
        """
        secrets = {file.resolve() for file in secret_files}
        folder = self.traces / folder_name
        with writing(folder):
            neighbors = {handed_in_as(name): file for name, file in used_files(self.lesson, self.exercise).items()}
            handed_out = self.lesson.files
            for file in self.exercise.parent.iterdir():
                is_needed = file.suffix == ".py" or file.name in handed_out
                if is_needed and file.is_file() and not is_secret(file.name) and file.resolve() not in secrets:
                    neighbors[file.name] = file
            folder.mkdir(parents=True, exist_ok=True)
            for outdated in folder.glob("*.py"):
                if outdated.name not in neighbors:
                    outdated.unlink()
            for name, file in neighbors.items():
                if name != self.exercise.name:
                    write_whole(folder / name, file.read_bytes())
            write_whole(folder / self.exercise.name, text)
        return Workbook(self.lesson, folder / self.exercise.name, original=self.original or self)

    def reset(self, only: Exercise | None = None) -> Path:
        """Restore the file, or `only` one exercise in it, as it was shipped. Returns the path of the backup.

        A file that is missing is written anew. A project is always restored as a whole.
        """
        if self.lesson.is_project:
            only = None
        source = self._source
        is_only_copy = source.original is None and self.exercise.resolve() == source.template.resolve()
        if is_only_copy:
            raise BadInput(f"{self.exercise} is the only copy of this lesson here, so it cannot be restored")
        if self.is_inside_package:
            self.require_copy()
        if self.exercise.is_file():
            backup = self.back_up(self.exercise)
            if not self.is_template:
                # The current file may have exercises that the student's old handout lacks. This updates the handout.
                self.add_absent()
        else:
            only = None  # The file is missing, so all of it is written anew.
            backup = self.exercise  # There is nothing to back up.
        restored = source.shipped_bytes("exercise.py") if only is None else self._with_shipped([only])
        # The results are erased first, because a template that is blank again keeps its progress in another place.
        progress = self.progress
        if only is None:
            self.remember(**self.progress_file.blank)
        else:
            self.remember(passed=sorted(self.once_passed - {only.name}))
        try:
            with writing(self.exercise):
                write_whole(self.exercise, restored)
        except BadInput:
            self.remember(**progress)  # The answers are still there.
            raise
        return backup

    def add_absent(self) -> tuple[Exercise, ...]:
        """Add the exercises that the lesson has gained since the student made this copy, and return them.

        The folder also gets the current handout, hints and tests. Every changed file is backed up first.
        """
        added = self.absent
        if not added:
            return ()
        self.require_copy()
        folder = self.exercise.parent
        is_whole_folder = bool(self._tests) and not self.is_template  # A repository gets its handouts from git.
        handouts = [name for name in self.lesson.files if name != "exercise.py"] if is_whole_folder else []
        with writing(folder):
            for path in (*self.given_files.changed(handouts), self.exercise):
                self.back_up(path)
            write_whole(self.exercise, self._with_shipped(added))
            self.given_files.receive(handouts)
        return added

    @property
    def given_files(self) -> GivenFiles:
        return GivenFiles(self.lesson, self.exercise, self.private, self.is_template)

    @property
    def update_notice(self) -> str:
        """A sentence that says how to update the outdated files, or "" if there are none."""
        names = self.given_files.outdated
        return tr(OUTDATED, files=tr(", ").join(names), typed=self.typed) if names else ""

    def update_files(self) -> dict[str, Path | None]:
        """Replace the outdated files, and bring back missing ones. A file that only the student has changed stays.

        Returns their names, each with the path of its backup if it may have had changes of the student's.
        """
        given = self.given_files
        names = given.outdated_or_missing
        updated: dict[str, Path | None] = dict.fromkeys(names)
        with writing(self.exercise.parent):
            for name in names:
                file = self.exercise.parent / name
                if file.exists():
                    backup = self.back_up(file)
                    if not given.is_as_given(name):
                        updated[name] = backup
            given.receive(names)
        return updated

    # -- the student's file ------------------------------------------------------------------------------------------

    def _with_shipped(self, exercises: Iterable[Exercise]) -> bytes:
        """The student's file with these exercises reset to their originals. All other bytes stay as they are."""
        text = self.text
        for exercise in exercises:
            text = with_exercise_of(text, self._source.read("exercise.py"), exercise.name)
        return self.encoded(text)

    @property
    def text(self) -> str:
        """The text of the file. It keeps bytes that cannot be decoded, and `write` restores them. Raises BadInput."""
        try:
            data = self.exercise.read_bytes()
        except OSError as error:
            raise BadInput(f"cannot read {self.exercise}: {error.strerror}") from None
        return _decoded(data)

    def write(self, text: str) -> str:
        """Replace the student's file, and return its text as it will be read. Raises BadInput.

        If the new text has fewer comments, the old one is backed up, because the student's notes must not get lost.
        """
        self.require_copy()
        loses_notes = self.exercise.exists() and text.count("#") < self.text.count("#")
        backup = self.back_up(self.exercise) if loses_notes else None
        with writing(self.exercise):
            data = self.encoded(text)
            try:
                self.exercise.parent.mkdir(parents=True, exist_ok=True)
                _write_patiently(self.exercise, data)
            except OSError as error:
                if backup is not None:
                    backup.unlink()  # Otherwise each further attempt would leave one.
                error.filename = str(self.exercise)  # and not the temporary file
                raise
        return _decoded(data)

    def encoded(self, text: str) -> bytes:
        """Encode a text as the student's file is, with the same byte order mark, line endings and stray bytes."""
        data = self.exercise.read_bytes() if self.exercise.exists() else b""
        codec = _codec_of(data)
        old_text = data.decode(codec, "surrogateescape")
        line_end = next((end for end in ("\r\n", "\n", "\r") if end in old_text), "\n")
        if coding_line_of(text) != coding_line_of(old_text) and not codec.startswith("utf"):
            codec = "utf-8"  # Without its coding line, the file could not be read in the old encoding.
        # A character that an older encoding lacks is written as an escape, which means the same inside a string.
        errors = "surrogateescape" if codec.startswith("utf-8") else "backslashreplace"
        return text.replace("\n", line_end).encode(codec, errors)

    def back_up(self, path: Path) -> Path:
        """Copy a file to the backups, under the first free name such as exercise-3.py, and return the copy's path."""
        backup = self.unused_backup(path)
        with writing(self.backups):
            self.backups.mkdir(parents=True, exist_ok=True)
            write_whole(backup, path.read_bytes())
        return backup

    @property
    def backups(self) -> Path:
        return self.private / "backups"

    def unused_backup(self, path: Path) -> Path:
        candidates = (self.backups / f"{path.stem}-{number}{path.suffix}" for number in count(1))
        return next(backup for backup in candidates if not os.path.lexists(backup))


def _write_patiently(file: Path, data: bytes) -> None:
    """Windows refuses to replace a file while another program has it open, as a virus scanner briefly does."""
    for pause in RETRY_PAUSES:
        with suppress(PermissionError):
            write_whole(file, data)
            return
        time.sleep(pause)
    write_whole(file, data)


def _decoded(data: bytes) -> str:
    return with_plain_line_ends(data.decode(_codec_of(data), "surrogateescape"))


def _codec_of(data: bytes) -> str:
    """The encoding in which we edit a Python file. Stray bytes survive an edit only in UTF-8."""
    codec = codecs.lookup(python_encoding(data)).name
    return "utf-8" if line_with_stray_byte(data) and not codec.startswith("utf-8") else codec


def _exercises_of_steps(lesson: Lesson) -> list[str]:
    """The names of the exercises that a lesson's steps have, in order. The package `steps` reports a faulty file."""
    try:
        keys = parsed_toml(lesson.read(STEPS))
        steps = list(keys["step"])
        if keys.get("format", 1) >= MAIN_BY_DEFAULT_SINCE:
            named = {step.get("exercise") for step in steps}
            steps += [{"exercise": exercise.name} for exercise in lesson.required if exercise.name not in named]
        main_steps_first = sorted(steps, key=lambda step: bool(step.get("further")))
        return list(dict.fromkeys(step["exercise"] for step in main_steps_first if "exercise" in step))
    except ValueError, LookupError, TypeError, AttributeError:
        return []


def _lead_to_same_path(file: Path, other: Path) -> bool:
    """Resolving a path is slow, so we first look whether these are different files. Hard links count as different."""
    with suppress(OSError):
        if not os.path.samefile(file, other):
            return False
    return file.resolve() == other.resolve()


def _is_writable(folder: Path) -> bool:
    """Whether files can be written into a folder. If it does not exist yet, it must be possible to create it."""
    existing = next(path for path in (folder, *folder.absolute().parents) if path.exists())
    return os.access(existing, os.W_OK | os.X_OK)


def start(lesson: Lesson, folder: Path, *, force: bool = False) -> Workbook:
    """Copy a lesson's files into a student's folder.

    Raises BadInput if a changed file would be lost. With `force`, such a file is backed up and then replaced.
    """
    book = Workbook(lesson, folder / "exercise.py")
    if book.is_template or folder.resolve() == lesson.folder.resolve():
        raise BadInput(f"{folder} is where the lesson itself lives; choose another folder")
    with writing(folder):
        changed = book.given_files.changed(lesson.files)
        if changed and not force:
            names = ", ".join(path.name for path in changed)
            raise BadInput(
                f"{folder} already has your own {names}; use --force to start again, which keeps a copy of your work"
            )
        folder.mkdir(parents=True, exist_ok=True)
        for path in changed:
            book.back_up(path)
        book.given_files.receive(lesson.files)
        if lesson.own:
            book.private.mkdir(exist_ok=True)
            write_whole(book.private / ORIGINAL, lesson.read("exercise.py"))
    book.remember(**book.progress_file.blank)  # This erases the results of an earlier start.
    return book


class CannotWrite(BadInput):
    """A file could not be written, which says nothing about the student's work."""


@contextmanager
def writing(path: Path) -> Iterator[None]:
    """Turn an error of the file system into CannotWrite, with a sentence that names the file."""
    try:
        yield
    except OSError as error:
        raise CannotWrite(f"cannot write {error.filename or path}: {error.strerror}") from None


def relative_to_cwd(path: Path) -> Path:
    """A path as the student would type it, for messages. It stays as it is if it is outside the working folder."""
    with suppress(OSError, ValueError):
        return path.relative_to(Path.cwd())
    return path


def local_copy(lesson: Lesson) -> Workbook | None:
    """The copy of a lesson that was started in the working folder, or that is the working folder."""
    for file in (Path(lesson.name, "exercise.py"), Path("exercise.py")):
        with suppress(BadInput):  # `lesson_of` raises this if it cannot tell which lesson the file belongs to.
            if file.is_file() and lesson_of(file).name == lesson.name:
                return Workbook(lesson, file)
    return None


def lesson_meant_instead(typed: str, opened: Workbook) -> Lesson | None:
    """The lesson in the working folder, if `typed` has opened another lesson but also names an exercise of this one.

    That happens when a student types ``grade 3`` for ``grade . 3``.
    """
    if local_copy(opened.lesson) or typed.startswith("0"):  # Only lessons have numbers such as 03.
        return None
    local_file = Path("exercise.py")
    if not local_file.is_file():
        return None
    try:
        local_lesson = lesson_of(local_file)
        local_lesson.exercise_named(typed)
    except BadInput:  # The file belongs to no lesson, or its lesson has no such exercise.
        return None
    return None if local_lesson.name == opened.lesson.name else local_lesson
