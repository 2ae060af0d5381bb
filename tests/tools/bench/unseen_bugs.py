"""Right answers and bugs whose author had seen neither the grader nor its bank.

Each design is a file wrong_answers_NAME.py in its project's folder. The file wrong_answers_NAME.toml beside it has its
bugs as edits of the text, so that each is graded as the single file that a student would hand in.
"""

import ast
import tomllib
from dataclasses import dataclass
from pathlib import Path

from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.projects.used_files import handed_in_as
from consensus_lab.grading.workbook import Workbook


@dataclass(frozen=True)
class Design:
    project: str
    module: str
    log: Design | None = None  # on which a store runs

    @property
    def text(self) -> str:
        return find_lesson(self.project).read(f"{self.module}.py")


PULL_LOG = Design("21_log", "wrong_answers_pull")
DESIGNS = (PULL_LOG, Design("21_log", "wrong_answers_sequence"), Design("22_store", "wrong_answers_probes", PULL_LOG))


@dataclass(frozen=True)
class Submission:
    """A design with the edits of one bug, or with none."""

    design: Design
    name: str
    edits: tuple[tuple[str, str], ...] = ()  # each is a text, and what takes its place

    @property
    def text(self) -> str:
        """The edited file. Raises ValueError if an edit does not name exactly one place."""
        text = self.design.text
        for old, new in self.edits:
            if text.count(old) != 1:
                raise ValueError(f"{self.name}: {old!r} occurs {text.count(old)} times in {self.design.module}.py")
            text = text.replace(old, new)
        return text

    @property
    def faulty_methods(self) -> set[str]:
        """The methods that the edits change, each as ``Class.method``."""
        right_methods = _methods_in(self.design.text)
        return {name for name, code in _methods_in(self.text).items() if code != right_methods.get(name)}

    def hand_in(self, folder: Path) -> Workbook:
        """Write the files that a student would hand in."""
        folder.mkdir(parents=True, exist_ok=True)
        exercise = folder / "exercise.py"
        exercise.write_text(self.text, encoding="utf-8")
        log = self.design.log
        if log is not None:
            (folder / handed_in_as(log.project)).write_text(log.text, encoding="utf-8")
        return Workbook(find_lesson(self.design.project), exercise)


def _methods_in(text: str) -> dict[str, str]:
    methods = {}
    classes = [node for node in ast.parse(text).body if isinstance(node, ast.ClassDef)]
    for owner in classes:
        for node in owner.body:
            if isinstance(node, ast.FunctionDef):
                methods[f"{owner.name}.{node.name}"] = ast.dump(node)
    return methods


def right_answers() -> list[Submission]:
    return [Submission(design, design.module) for design in DESIGNS]


def bugs() -> list[Submission]:
    submissions = []
    for design in DESIGNS:
        descriptions = tomllib.loads(find_lesson(design.project).read(f"{design.module}.toml"))
        for name, description in descriptions.items():
            edits = tuple((edit["old"], edit["new"]) for edit in description["edits"])
            submissions.append(Submission(design, name, edits))
    return submissions
