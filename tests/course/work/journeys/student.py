"""A student who answers, tests, tidies up and hands in, in an order that a seed decides.

An action first does whatever it needs, such as starting a lesson, so any action can follow any other.
"""

import json
import os
import re
import shutil
import zipfile
from collections.abc import Iterable, Iterator
from itertools import count
from pathlib import Path
from random import Random

from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.language.command_lines import words_of
from tests.course.work.journeys import answers
from tests.course.work.journeys.answers import EXERCISES, PING, PROJECT, WITH_STEPS, Answer, answers_below, answers_in
from tests.course.work.journeys.computers import Computer, Course, Marks, Output, Teacher
from tests.course.work.journeys.promise import SHARED_HELPER, Ledger, answers_in_pack
from tests.course.work.students import hand_in

NAME = "Ada"
FRIEND = "Bob"
WITH_RULES = (PING, WITH_STEPS)
STEP_EDITOR = Path(__file__).with_name("step_editor.py")


class Student:
    def __init__(self, course: Course, folder: Path, chance: Random, *, is_editable: bool) -> None:
        self._course = course
        self._folder = folder  # for all computers of this journey
        self._chance = chance
        self._numbers = count(1)
        self._is_editable = is_editable
        self._computer = Computer(folder / "home", course)
        self._home = self._computer.home
        self._friends_files: dict[Path, bytes] = {}
        self.ledger = Ledger(self._computer)
        self.story: list[str] = []
        self.deeds: set[str] = set()  # the kinds of things that have really happened
        self._install(self._home / "Downloads" / "course", is_new=True)

    # -- small steps ---------------------------------------------------------------------------------------------------

    def _install(self, repository: Path, *, is_new: bool) -> None:
        self._repository = repository
        if is_new:
            self._course.unpack(repository)
            self._cd(repository)
        if self._is_editable:
            self._computer.installation = repository
        self._did("make" if self._is_editable else "install the wheel")

    def _did(self, deed: str, *paths: Path) -> None:
        self.deeds.add(deed)
        self.story.append(" ".join([deed, *map(self._computer.shown, paths)]))

    def _lab(self, *words: str) -> Output:
        self.story.append(" ".join(["consensus-lab", *words]))
        return self._computer.lab(*words)

    def _cd(self, folder: Path) -> None:
        if folder != self._computer.cwd:
            folder.mkdir(parents=True, exist_ok=True)
            self._computer.cwd = folder
            self._did("cd", folder)

    def _own_files(self, lessons: Iterable[str] = EXERCISES) -> dict[Path, str]:
        """The student's files with answers to these lessons, each with its lesson."""
        written = {file: min(found).lesson for file, found in answers_below(self._home).items()}
        return {file: name for file, name in written.items() if name in lessons and file not in self._friends_files}

    def _template(self, lesson: str) -> Path:
        return self._repository / "lessons" / lesson / "exercise.py"

    def _start(self, lesson: str, *own_name: str) -> Path:
        while (self._computer.cwd / "exercise.py").exists() or self._computer.cwd.name == "lessons":
            self._cd(self._computer.cwd.parent)
        file = Path(self._computer.cwd, *own_name or [lesson], "exercise.py")
        if not file.exists():
            self._lab("learn", "start", lesson, *own_name)
        return file

    def _new_file(self, lesson: str) -> Path:
        return self._template(lesson) if self._chance.random() < 0.5 else self._start(lesson)

    def _some_work(self, lessons: Iterable[str] = EXERCISES) -> tuple[Path, str]:
        """A file with answers, and its lesson."""
        if not self._own_files(lessons):
            lesson = self._chance.choice(list(lessons))
            self._answer(self._new_file(lesson), lesson)
        return self._chance.choice(list(self._own_files(lessons).items()))

    def _some_copy(self) -> Path:
        """A folder with answers that can be moved without breaking a repository."""
        copies = [file.parent for file in self._own_files() if file.parents[1].name != "lessons"]
        if copies:
            return self._chance.choice(copies)
        lesson = self._chance.choice(WITH_RULES)
        file = self._start(lesson)
        self._answer(file, lesson)
        return file.parent

    def _think_of(self, lesson: str, known: Iterable[Answer] = (), author: str = NAME) -> Answer:
        """A new answer, if possible to an exercise that is still open."""
        answered = {answer.exercise for answer in known}
        open_exercises = [name for name in EXERCISES[lesson] if name not in answered]
        return Answer(next(self._numbers), author, lesson, self._chance.choice(open_exercises or EXERCISES[lesson]))

    def _write(self, file: Path, lesson: str, author: str = NAME) -> Answer:
        answer = self._think_of(lesson, answers_in(file), author)
        answers.write(answer, file)
        self.story.append(f"write {answer} in {self._computer.shown(file)}")
        return answer

    def _answer(self, file: Path, lesson: str, deed: str = "") -> None:
        self._test(file, self._write(file, lesson), deed)

    def _answer_with_helper(self, file: Path, lesson: str, helper: Path, deed: str) -> None:
        answer = self._think_of(lesson, answers_in(file))
        imports_at_top = self._chance.random() < 0.7
        answers.write_with_helper(answer, file, helper, imports_at_top=imports_at_top)
        where = "the file" if imports_at_top else "the rule"
        shown = self._computer.shown
        self.story.append(f"write {answer} in {shown(file)}, where {where} imports {shown(helper)}")
        self._test(file, answer, deed)

    # -- earning points ------------------------------------------------------------------------------------------------

    def _test(self, file: Path, answer: Answer, deed: str = "") -> None:
        folder = self._computer.typed(file.parent)
        if self._chance.random() < 0.5:
            self.story.append(f"pytest {folder} -k {answer.exercise}")
            said = self._computer.python("-m", "pytest", folder, "-k", answer.exercise).text
            total = re.search(r"([\d.]+) of [\d.]+ +in all", said)
            assert total, said
            self._earn(file, answer.exercise, float(total[1]), "pytest", deed)
        else:
            self._earn_as_reported(self._lab("grade", folder, answer.exercise, "--json=-"), answer, "grade", deed)

    def _earn_as_reported(self, output: Output, answer: Answer, *deeds: str) -> None:
        """The report says which file was graded."""
        assert output.stdout, output.stderr
        report = json.loads(output.stdout)
        file = Path(os.path.normpath(self._computer.cwd / report["submission"]))
        self._earn(file, answer.exercise, report["score"], *deeds)

    def _earn(self, file: Path, exercise: str, points: float, *deeds: str) -> None:
        self.story[-1] += f"  # {points:g} points for {exercise} in {self._computer.shown(file)}"
        if points:
            (answer,) = [answer for answer in answers_in(file) if answer.exercise == exercise]
            self.ledger.note_points(file, answer, points)
            self.deeds.update(f"points: {deed}" for deed in deeds if deed)

    # -- the actions ---------------------------------------------------------------------------------------------------

    def answer_in_lessons(self) -> None:
        lesson = self._chance.choice(WITH_RULES)
        self._answer(self._template(lesson), lesson, "in lessons/")

    def answer_in_copy(self) -> None:
        lesson = self._chance.choice(WITH_RULES)
        self._answer(self._start(lesson), lesson, "in a copy")

    def answer_in_named_copy(self) -> None:
        lesson = self._chance.choice(WITH_RULES)
        self._answer(self._start(lesson, f"homework{next(self._numbers)}"), lesson, "in a copy of another name")

    def write_project(self) -> None:
        self._answer(self._new_file(PROJECT), PROJECT, "project")

    def take_step(self) -> None:
        known = [answer for file in self._own_files([WITH_STEPS]) for answer in answers_in(file)]
        answer = self._think_of(WITH_STEPS, known)
        self.story.append(f"write {answer} in a step")
        output = self._computer.python(str(STEP_EDITOR), answer.lesson, answer.exercise, answer.rule)
        self._earn_as_reported(output, answer, "step")

    def grade_unit(self) -> None:
        """Its report names no file, so the student names the folder if several files have answers to the lesson."""
        file = self._new_file(WITH_STEPS)
        answer = self._write(file, WITH_STEPS)
        rivals = [found for found in answers_below(self._home).values() if min(found).lesson == WITH_STEPS]
        folder = [self._computer.typed(file.parent)] if len(rivals) > 1 else []
        tests = json.loads(self._lab("grade", *folder, "--unit", "two-phase-commit", "--json=-").stdout)["tests"]
        points = sum(test["earned"] for test in tests if test["exercise"] == answer.exercise)
        self._earn(file, answer.exercise, points, "grade --unit")

    def use_helper_beside_file(self) -> None:
        file, lesson = self._some_work(WITH_RULES)
        self._answer_with_helper(file, lesson, file.with_name("my_helpers.py"), "helper beside the file")

    def use_helper_at_top(self) -> None:
        """This import works only after `make`, which puts the repository on the import path."""
        if not self._is_editable:
            self._is_editable = True
            self._install(self._repository, is_new=False)
        lesson = self._chance.choice(WITH_RULES)
        self._cd(self._repository)
        helper = self._repository / f"{SHARED_HELPER}.py"
        self._answer_with_helper(self._new_file(lesson), lesson, helper, "helper at the top")

    def change_folder(self) -> None:
        places = [self._repository, self._home, self._home / "week1", self._home / "week2"]
        places += [folder for file in self._own_files() for folder in file.parents[:2]]
        self._cd(self._chance.choice(places))

    def move_folder(self) -> None:
        folder = self._some_copy()
        self._move(folder, self._home / f"archive{next(self._numbers)}" / folder.name, "move")

    def rename_folder(self) -> None:
        folder = self._some_copy()
        self._move(folder, folder.with_name(f"done{next(self._numbers)}"), "rename")

    def move_repository(self) -> None:
        new = self._home / f"archive{next(self._numbers)}" / self._repository.name
        self._move(self._repository, new, "move the repository")
        self._install(new, is_new=False)

    def _move(self, old: Path, new: Path, deed: str) -> None:
        new.parent.mkdir(exist_ok=True)
        old.rename(new)
        self._did(deed, old, new)
        self.ledger.note_move(old, new)
        if self._computer.cwd.is_relative_to(old):
            self._cd(new / self._computer.cwd.relative_to(old))

    def copy_folder(self) -> None:
        """The copy is a backup, or the student goes on in it."""
        file, lesson = self._some_work()
        number = next(self._numbers)
        beside = file.parent.with_name(f"{file.parent.name}-copy{number}")
        copy = self._chance.choice([beside, self._home / f"backup{number}" / file.parent.name])
        shutil.copytree(file.parent, copy)
        self._did("copy", file.parent, copy)
        if self._chance.random() < 0.5:
            self._answer(copy / file.name, lesson)

    def unpack_second_zip(self) -> None:
        self._did("unpack another ZIP")
        self._install(self._home / "Downloads" / f"course-{next(self._numbers)}", is_new=True)

    def reset(self) -> None:
        file, lesson = self._some_work()
        before = answers_in(file)
        is_whole = lesson == PROJECT or self._chance.random() < 0.3
        only = [] if is_whole else [self._chance.choice(sorted(before)).exercise]
        self._lab("learn", "reset", self._computer.typed(file.parent), *only, "--yes")
        if answers_in(file) < before:
            self.deeds.add("reset")

    def import_pack(self) -> None:
        self._import("pack")

    def import_export(self) -> None:
        self._import("export")

    def _import(self, form: str) -> None:
        """Bring an answer that has passed elsewhere to this computer, and test it if it has been taken."""
        lesson = self._chance.choice(WITH_RULES)
        answer = self._think_of(lesson)
        book = self._solved_elsewhere(answer)
        carried = hand_in(form, {lesson: book}, NAME, self._home / "Downloads" / f"import{answer.number}")
        self.story.append(f"download {answer}")
        self._lab("learn", "steps", self._computer.typed(carried))
        for file, found in answers_below(self._home).items():
            if answer in found:
                self._test(file, answer, f"imported {form}")

    def _solved_elsewhere(self, answer: Answer) -> Workbook:
        book = start(find_lesson(answer.lesson), self._folder / f"elsewhere{answer.number}" / answer.lesson)
        answers.write(answer, book.exercise)
        book.remember(passed=[answer.exercise], versions={answer.exercise: book.versions[answer.exercise]})
        return book

    def grade_friend(self) -> None:
        """The friend has answered everything, and so is usually ahead of the student."""
        _, lesson = self._some_work(WITH_RULES)
        self._grade_friend(lesson)

    def take_step_after_friend(self) -> None:
        self._grade_friend(WITH_STEPS)
        self.take_step()

    def _grade_friend(self, lesson: str) -> None:
        folder = self._home / "friends" / f"{FRIEND}{next(self._numbers)}" / lesson
        file = start(find_lesson(lesson), folder).exercise
        written = [self._write(file, lesson, FRIEND) for _ in EXERCISES[lesson]]
        self._friends_files[file] = file.read_bytes()
        self._test(file, written[0], "a friend's folder")

    # -- handing in ----------------------------------------------------------------------------------------------------

    def hand_in_pack(self) -> Iterator[str]:
        """Yield each way in which the promise is broken."""
        pack, said = self._pack()
        yield from self.ledger.faults_of_pack(pack, said, self._marks_for(pack))
        for file, content in self._friends_files.items():
            if file.read_bytes() != content:
                yield f"TRESPASS: a command has written into {self._computer.shown(file)}"
        cwd = self._computer.cwd
        at_hand = {name for file, name in self._own_files().items() if cwd in (*file.parents[:2], _top_of(file))}
        for answer in answers_in_pack(pack):
            if answer.author == FRIEND and answer.lesson in at_hand:
                yield f"MIXED UP: the pack has the friend's {answer.lesson}, though the student's own is right here"

    def hand_in_folder(self, kind: str, wrapping: str) -> Iterator[str]:
        """Hand in a "lesson" folder, "lessons" or the "repository", which is "zipped", "unzipped" or "packed"."""
        if kind == "lesson":
            folder = self._some_work()[0].parent
        else:
            folder = self._repository / "lessons" if kind == "lessons" else self._repository
        self.deeds |= {f"hand in: {kind}", f"hand in: {wrapping}"}
        self.story.append(f"hand in {self._computer.shown(folder)}, {wrapping}")
        if wrapping == "packed":
            submission, _ = self._pack(self._computer.typed(folder))
        elif wrapping == "zipped":
            submission = _zip(folder, self._folder / f"{NAME}.zip")
        else:
            submission = folder
        yield from self.ledger.faults_of_folder(folder, self._marks_for(submission))

    def _pack(self, *folder: str) -> tuple[Path, str]:
        pack = self._computer.cwd / f"{NAME}-consensus-lab.zip"
        said = self._lab("learn", "pack", "--all", *folder, NAME).text
        self._quote(said)
        while "No pack was written" in said:  # The student takes the file that would count by itself.
            first_command = next(line for line in said.splitlines() if " learn pack " in line)
            said = self._lab("learn", "pack", *words_of(first_command.partition(" learn pack ")[2])).text
            self._quote(said)
        # Once it is sent, it can't be taken for more work when the folder is handed in, too.
        sent = self._folder / f"sent{next(self._numbers)}" / pack.name
        if pack.exists():
            sent.parent.mkdir()
            pack.rename(sent)
        return sent, said

    def _marks_for(self, submission: Path) -> Marks:
        if not submission.exists():
            return Marks({}, set(), "")
        teacher = Teacher(self._folder / f"teacher{next(self._numbers)}", self._course)
        teacher.receive(submission)
        marks = teacher.grade()
        self.story.append("the teacher runs sweep submissions")
        self._quote(marks.said)
        return marks

    def _quote(self, said: str) -> None:
        lines = [line for line in said.replace(str(self._home), "~").splitlines() if line]
        self.story += [f"    > {line}" for line in lines[:20]]


def _top_of(file: Path) -> Path | None:
    """The repository, if this file is one of its templates."""
    is_template = file.parents[1].name == "lessons" and file.parent.name in EXERCISES
    return file.parents[2] if is_template else None


def _zip(folder: Path, file: Path) -> Path:
    """As a file manager does it, with the folder's name and its hidden files."""
    with zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as archive:
        for path in sorted(folder.rglob("*")):
            archive.write(path, path.relative_to(folder.parent))
    return file
