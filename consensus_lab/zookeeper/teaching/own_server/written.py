"""Finds the server rules that a learner has written: in a file of classes, or in any form of a student's work.

The work on a lesson is only read here, and none of its code runs before `OwnRules.classes` is called. Any other Python
file has to be run, because only the bases of its classes tell which of them belong in a server.
"""

import os
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import ClassVar, Literal, NamedTuple

from consensus_lab.course.steps.exercise_code import ExerciseCode
from consensus_lab.course.steps.files import CourseStep, steps_of
from consensus_lab.course.steps.methods import with_method
from consensus_lab.course.steps.path import stop_of
from consensus_lab.course.steps.units import Unit, unit_of
from consensus_lab.course.work.answers import Work
from consensus_lab.course.work.reader import is_archive, opened
from consensus_lab.grading.admission import refuse
from consensus_lab.grading.lessons import Lesson, find_lesson, recognized
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.user_files import python_name, read_text
from consensus_lab.user_code.user_modules import classes_in, load_class, load_module
from consensus_lab.zookeeper.serve.ensemble.user_rules import server_of
from consensus_lab.zookeeper.serve.own_rules.sources import ClassSource, is_peer, is_server_class, load_classes
from consensus_lab.zookeeper.teaching.own_server.admission import remedies_for, remedy_for
from consensus_lab.zookeeper.teaching.own_server.parts import PARTS, REPEATED, RULES, ServerPart, ServerRule

Verdict = Literal["passed", "failed", "untested"]
EXERCISE_FILE = "exercise.py"


class WrittenRule(NamedTuple):
    """A rule of the learner's. Its verdict is the stored one, if that was given to the present code."""

    name: str
    lesson: str
    exercise: str  # the name of its class
    file: str
    verdict: Verdict

    @property
    def asked(self) -> ServerRule:
        return ServerRule(self.name, self.lesson, self.exercise)


@dataclass
class OwnRules:
    """The learner's server rules. A server runs the library's version of all others."""

    ASKED: ClassVar[tuple[ServerRule, ...]] = (*RULES, *REPEATED)  # the rules to look for in the lessons

    written: dict[str, WrittenRule] = field(default_factory=dict)  # by the rule's name
    sources: list[ClassSource] = field(default_factory=list)  # their classes, of which a later one takes precedence
    notes: list[str] = field(default_factory=list)  # sentences about the rules that are left out
    broken: list[ServerRule] = field(default_factory=list)  # the rules that Python cannot load
    files: list[str] = field(default_factory=list)  # those that have given rules, if the user has not named them
    is_unnamed: bool = False  # whether the user has named no work, so that we don't know what they have written

    def of(self, part: ServerPart) -> list[WrittenRule]:
        return [self.written[rule.name] for rule in part.rules if rule.name in self.written]

    def next_rule(self, part: ServerPart) -> ServerRule | None:
        """The rule of this part to work on: a broken one, one that has not passed, or an unwritten one."""
        broken = [rule for rule in part.rules if rule in self.broken]
        failed = [rule.asked for rule in self.of(part) if rule.verdict == "failed"]
        untested = [rule.asked for rule in self.of(part) if rule.verdict == "untested"]
        unwritten = [rule for rule in part.rules if rule.name not in self.written]
        unwritten.sort(key=_is_further)
        return next(iter(broken + failed + untested + unwritten), None)

    def classes(self) -> list[type]:
        """Run the learner's code, and return its classes without their unwritten rules.

        Raises BadInput with the remedy if they cannot form one server, so call this before any server starts.
        """
        classes = load_classes(self.sources)
        exercises = [kind for kind, source in zip(classes, self.sources, strict=True) if source.text]
        for kind, source in zip(classes, self.sources, strict=True):
            if source.text:
                refuse(remedies_for(kind, source.rules, exercises))
            else:
                refuse([remedy_for(kind, may_override=True)])
        server_of(filter(is_peer, classes))  # It raises BadInput for a method that no real server calls.
        return classes

    def peer_classes(self) -> list[type]:
        """Those of the `classes` that a simulated server of ZAB can run: see `user_rules.with_rules`."""
        return [kind for kind in self.classes() if is_peer(kind, simulated=True)]

    def with_starting_rule(self, name: str) -> OwnRules:
        """The same rules, except that this one is the faulty version with which its step begins."""
        rule = next(rule for rule in RULES if rule.name == name)
        lesson = find_lesson(rule.lesson)
        step = next(step for step in steps_of(lesson).all if step.exercise == rule.exercise and step.start)
        text = with_method(lesson.read(EXERCISE_FILE), lesson, rule.exercise, step.start)
        code = ExerciseCode(lesson, text).needed_by(rule.exercise)
        changed = OwnRules(dict(self.written), list(self.sources), list(self.notes))
        changed._leave_out(name)
        changed.sources.append(ClassSource(f"starting_rule.py:{rule.exercise}", rules=(), text=code))
        return changed

    def for_standalone_server(self) -> OwnRules:
        """The rules that apply to a server without an ensemble. This runs the learner's code. Raises BadInput."""
        unused = [source for source, kind in zip(self.sources, self.classes(), strict=True) if is_peer(kind)]
        if not unused:
            return self
        if unused == self.sources and not any(source.text for source in unused):
            raise BadInput("--peer sets the rules for an ensemble, but this server is standalone: see `zk ensemble`")
        names = [name for source in unused for name in source.rules or [source.class_name]]
        return OwnRules(
            {name: rule for name, rule in self.written.items() if name not in names},
            [source for source in self.sources if source not in unused],
            [*self.notes, tr("A standalone server has no use for {rules}.", rules=", ".join(names))],
            files=self.files,
        )

    def summary(self) -> list[str]:
        """Lines that say whose rules each part of the server runs."""
        lines = [f"{len(self.written)} of yours, and {len(RULES) - len(self.written)} of the library's"]
        for part in PARTS:
            names = [_with_standing(rule) for rule in self.of(part)]
            if names:
                lines.append(f"{part.title.lower()}: {', '.join(names)}")
        other_classes = [source.class_name for source in self.sources if not source.rules]
        if other_classes:
            lines.append(f"other methods are replaced by {', '.join(other_classes)}")
        return [*lines, *origin_of(self.files), *self.notes]

    # -- collecting ----------------------------------------------------------------------------------------------------

    @property
    def _lessons(self) -> list[str]:
        return sorted({rule.lesson for rule in self.ASKED})

    def add_path(self, place: str) -> None:
        """Add the rules in whatever ``--peer`` names. Raises BadInput."""
        path = Path(place)
        if not os.path.isdir(path) and not os.path.isfile(path):
            if ":" not in path.name:
                raise BadInput(f"there is no file or folder {place}; a single class is written FILE.py:CLASS")
            self._add_class(place)
        elif os.path.isdir(path) or not python_name(path) or is_archive(path) or recognized(path):
            with opened(path) as work:
                self._add_answers(work)
        else:
            names = [name for name, kind in classes_in(load_module(path)).items() if is_server_class(kind)]
            if not names:
                raise BadInput(f"{place} belongs to no lesson, and none of its classes extends a part of the server")
            for name in names:
                self._add_class(f"{place}:{name}")

    def _add_answers(self, work: Work) -> None:
        self.notes += work.troubles
        for answers in filter(None, map(work.chosen, self._lessons)):
            self.notes += work.notes_on(answers)
            book = answers.book
            sources_before = list(self.sources)
            if answers.archive is None:
                self.add_workbook(book)
            else:  # Its folder is only temporary, so the servers get the texts of its modules.
                modules = [file for file in book.exercise.parent.glob("*.py") if file.name not in book.lesson.files]
                helpers = {file.name: read_text(file) for file in modules}
                file = f"{answers.lesson}/{EXERCISE_FILE}"
                if answers.archive.export is None:  # Only work from the browser is repaired on the site.
                    file = os.path.abspath(work.source / file)
                self._add_work(book, file, helpers)
            if self.sources != sources_before and answers.shown != work.source:
                self.files.append(str(answers.shown))

    def add_workbook(self, book: Workbook) -> None:
        if book.lesson.name in self._lessons:
            self._add_work(book, os.path.abspath(book.exercise), helpers={})

    def _add_class(self, reference: str) -> None:
        """Add a whole class. It is put on top of the earlier ones, so its rules can call theirs with ``super()``."""
        kind = load_class(reference)
        source = ClassSource.of_class(reference, kind, [rule.name for rule in RULES])
        self.sources.append(source)
        for rule in RULES:
            if rule.name in source.rules:
                self.written[rule.name] = WrittenRule(rule.name, rule.lesson, kind.__name__, source.file, "untested")

    def _add_work(self, book: Workbook, file: str, helpers: dict[str, str]) -> None:
        lesson = book.lesson
        code = ExerciseCode(lesson, read_text(book.exercise))
        verdicts = book.verdicts
        asked_rules = [rule for rule in self.ASKED if rule.lesson == lesson.name]
        for exercise in dict.fromkeys(rule.exercise for rule in asked_rules):
            names = [rule.name for rule in asked_rules if rule.exercise == exercise]
            flaw = code.flaws.get(exercise)
            if flaw is not None:
                self.notes.append(
                    _cannot_run(names[0] if len(names) == 1 else exercise, lesson, exercise, file, flaw.line)
                )
                self.broken += [rule for rule in asked_rules if rule.exercise == exercise]
                continue
            written_names = [name for name in code.written_rules(exercise) if name in names]
            verdict = verdicts.get(exercise, "untested")
            for name in written_names:
                self._choose(WrittenRule(name, lesson.name, exercise, file, verdict))
            running = tuple(name for name in written_names if self.written[name].file == file)
            if running:
                left_out = tuple(name for name in names if name not in running)
                source = ClassSource(f"{file}:{exercise}", running, code.needed_by(exercise), left_out, helpers)
                self.sources.append(source)

    def _choose(self, new: WrittenRule) -> None:
        """Let a rule replace one that was found earlier, unless it is only lesson 16's repetition of that one."""
        old = self.written.get(new.name)
        if old is None or _is_repeated(old) or not _is_repeated(new):
            self._leave_out(new.name)
            self.written[new.name] = new
        if old is not None and old.file != new.file:
            used, unused = (new, old) if self.written[new.name] is new else (old, new)
            sentence = "{rule} is written twice. The one in {used} runs, and not the one in {unused}."
            self.notes.append(tr(sentence, rule=new.name, used=_short(used.file), unused=_short(unused.file)))

    def _leave_out(self, name: str) -> None:
        """Remove a rule from the classes of the lessons, and drop a class that has no other."""
        self.written.pop(name, None)
        kept = []
        for source in self.sources:
            other_rules = tuple(rule for rule in source.rules if rule != name)
            if name not in source.rules:
                kept.append(source)
            elif other_rules or not source.text:
                kept.append(replace(source, rules=other_rules, left_out=(*source.left_out, name)))
        self.sources = kept


def rules_in(places: Iterable[str | Path]) -> OwnRules:
    """The rules in these files, folders, exports of the site, and classes (FILE.py:CLASS). Raises BadInput."""
    own = OwnRules()
    for place in places:
        own.add_path(str(place))
    # A broken rule may have a sound version in another lesson or file, so this is known only now.
    replaced = dict.fromkeys(rule.name for rule in own.broken if rule.name not in own.written)
    if replaced:
        own.notes.append(tr("The servers run the library's {rules} instead.", rules=", ".join(replaced)))
    return own


def origin_of(files: Sequence[str]) -> list[str]:
    """A sentence that names these files of rules, if there are any."""
    return [tr("Your rules come from {files}.", files=tr(", ").join(files))] if files else []


def rules_of(workbooks: Iterable[Workbook]) -> OwnRules:
    """The rules in these copies of lessons. Raises BadInput if a file cannot be read."""
    own = OwnRules()
    for book in workbooks:
        own.add_workbook(book)
    return own


def step_with(lesson: str, exercise: str) -> CourseStep | None:
    return next((step for step in steps_of(find_lesson(lesson)).all if step.exercise == exercise), None)


def unit_with(lesson: str, exercise: str) -> Unit:
    """The unit in whose steps this exercise is written."""
    step = step_with(lesson, exercise)
    return unit_of(find_lesson(lesson), step.name if step else "")


def _with_standing(rule: WrittenRule) -> str:
    return rule.name if rule.verdict == "passed" else f"{rule.name} ({rule.verdict})"


def _is_further(rule: ServerRule) -> bool:
    """Whether a rule is off the course's path, or under "Going further"."""
    step = step_with(rule.lesson, rule.exercise)
    return step is None or step.further or stop_of(unit_with(rule.lesson, rule.exercise)) is None


def _cannot_run(rules: str, lesson: Lesson, exercise: str, file: str, line: int) -> str:
    """Say where to repair a rule. Only a file on disk has an absolute path, and any other is in the browser."""
    if os.path.isabs(file):
        sentence = "Your code for the rule {rules} cannot run, because of a mistake in {file}, line {line}."
        return tr(sentence, rules=rules, file=_short(file), line=line)
    unit = unit_with(lesson.name, exercise)
    for number, (its_lesson, step) in enumerate(unit.main, start=1):
        if (its_lesson, step.exercise) == (lesson, exercise):
            sentence = "Your rule {rules} cannot run. Repair it on the site, in step {number} of “{title}”."
            return tr(sentence, rules=rules, number=number, title=unit.title)
    sentence = "Your rule {rules} cannot run. Repair it on the site, in the lesson “{title}”, line {line}."
    return tr(sentence, rules=rules, title=lesson.title, line=line)


def _is_repeated(rule: WrittenRule) -> bool:
    return rule.asked in REPEATED


def _short(file: str) -> str:
    """A file's name with that of its folder, such as 06_zab/exercise.py."""
    return "/".join(Path(file).parts[-2:])
