"""Mixes typing, outside edits, a second window, refused saves, resets and restarts, in a seeded order.

The test finds the rule in the file by the text around it, and asks Python's parser what runs. So it does not rely on
the code that cuts the file.
"""

import ast
import shutil
from pathlib import Path
from random import Random

import pytest

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.work.folders import Folders
from consensus_lab.grading import workbook
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.tui.course.draft import Draft
from tests.course.steps.sample_files import NAME, NEXT, SAMPLES, VALID

LESSON = find_lesson("two-phase-commit")
STEP = steps_of(LESSON).named("count-the-votes")
FILE = Path(LESSON.name, "exercise.py")
BLANK = LESSON.read("exercise.py")
IMPORTS = BLANK[: BLANK.index("\nclass ") + 1]
TYPED = ["a = 1", "# 注释", "if a ==", "print((a))", 'a = """x\ny"""', "a = '''\nclass B:\n'''", "a = 1 + \\\n2", '"""']
ENDINGS = [NEXT, "\n#%%\nLIMIT = 3\n" + NEXT, NEXT + "        if (\n"]


def values_of(statements: list[ast.stmt]) -> str:
    """The code without its docstrings, which are indented with it."""
    module = ast.Module(statements, [])
    for node in ast.walk(module):
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
            node.value.value = ""
    return ast.dump(module)


class Desk:
    """One file, two windows on it, and another editor."""

    def __init__(self, random: Random) -> None:
        self.random = random
        self.is_refusing = False
        self.line_end = random.choice(["\n", "\r\n", "\r"])
        self.encoding = random.choice(["utf-8", "utf-8-sig", "utf-16"])
        self.before = IMPORTS
        self.after = random.choice(ENDINGS)
        self.book = workbook.start(LESSON, FILE.parent)
        self.edit_rule_outside()
        self.old_copy = (self.before, self.rule, self.after)
        self.windows = [self.open(), self.open()]
        self.active = 0
        self.owed: set[str] = set()  # the texts that have left an editor in any other way than by typing

    def open(self) -> Draft:
        return Draft(LESSON, STEP, Folders(Preferences(Path("screen.json"))))

    @property
    def window(self) -> Draft:
        return self.windows[self.active]

    @property
    def rule(self) -> str:
        """The exercise's class. Every byte around it must be as the other editor has left it."""
        text = FILE.read_bytes().decode(self.encoding)
        before, after = (part.replace("\n", self.line_end) for part in (self.before, self.after))
        assert text.startswith(before)
        assert text.endswith(after)
        return text[len(before) : -len(after)].replace(self.line_end, "\n")

    def save_outside(self, rule: str) -> None:
        FILE.write_text(self.before + rule + self.after, self.encoding, newline=self.line_end)

    def type_a_line(self) -> None:
        window = self.window
        lines = window.text.splitlines(keepends=True)
        row = self.random.randint(1, len(lines))
        line = window.indent + self.random.choice(TYPED)
        for length in range(len(window.indent), len(line) + 1):
            if not window.has_conflict:
                window.edit("".join([*lines[:row], line[:length], "\n", *lines[row:]]))

    def select_all_and_paste(self) -> None:
        if not self.window.has_conflict:
            self.window.edit("x\n")
            self.window.edit(self.random.choice(list(VALID.values())).shown)

    def edit_rule_outside(self) -> None:
        source = self.random.choice(list(SAMPLES.values())).source
        indent = source.partition("def")[0].rpartition("\n")[2]
        self.save_outside(f'class {NAME}:\n{indent}"""Mine."""\n\n{source}')

    def edit_the_rest_outside(self) -> None:
        rule = self.rule
        self.before = "# a note\n" + self.before
        self.after = self.random.choice(ENDINGS)
        self.save_outside(rule)

    def save_an_old_copy(self) -> None:
        present = (self.before, self.rule, self.after)
        self.before, rule, self.after = self.old_copy
        self.save_outside(rule)
        self.old_copy = present

    def switch_windows(self) -> None:
        self.active = 1 - self.active

    def lock_or_unlock(self) -> None:
        self.is_refusing = not self.is_refusing

    def reset(self) -> None:
        self.is_refusing = False
        self.book.reset(LESSON.exercise_named(NAME))

    def start_over(self) -> None:
        if not self.window.has_conflict:
            self.window.start_over()

    def bring_back(self) -> None:
        versions = self.window.earlier_versions()
        if versions and not self.window.has_conflict:
            self.window.bring_back(self.random.choice(versions))

    def crash_and_restart(self) -> None:
        self.window.refresh()
        self.windows[self.active] = self.open()

    def look_at_the_file(self) -> None:
        window = self.window
        window.refresh()
        if window.has_conflict:
            self.random.choice([window.keep_mine, window.take_theirs])()
        if window.is_saved:
            self.require_shown_code_to_run(window)
        else:
            assert self.is_refusing
            assert "not saved" in window.warning

    def require_shown_code_to_run(self, window: Draft) -> None:
        if self.rule in BLANK:
            assert window.is_as_given or "NotImplementedError" in window.text
            return
        _, _, methods = self.rule.split('"""', 2)
        assert window.text.split() == methods.split()
        try:
            (in_file,) = ast.parse(self.rule).body
        except SyntaxError:
            return
        assert values_of(ast.parse(window.text).body) == values_of(in_file.body[1:])

    def do(self, action) -> None:
        texts = ["" if window.is_as_given else window.text for window in self.windows]
        action(self)
        assert self.rule.startswith(f"class {NAME}")
        if action is not Desk.type_a_line:
            self.owed |= {text for text, window in zip(texts, self.windows, strict=True) if text != window.text}

    def require_nothing_to_be_lost(self) -> None:
        self.is_refusing = False
        for _ in self.windows:
            self.do(Desk.switch_windows)
            self.do(Desk.look_at_the_file)
        window = self.open()
        offered = {text.rstrip() for text in ("", window.text, *window.earlier_versions())}
        assert {text.rstrip() for text in self.owed} <= offered
        assert window.book.exercise == FILE


ACTIONS = [
    *[Desk.type_a_line, Desk.look_at_the_file] * 3,
    Desk.select_all_and_paste,
    Desk.edit_rule_outside,
    Desk.edit_the_rest_outside,
    Desk.save_an_old_copy,
    Desk.switch_windows,
    Desk.lock_or_unlock,
    Desk.reset,
    Desk.start_over,
    Desk.bring_back,
    Desk.crash_and_restart,
]


def play(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    desk = Desk(Random(seed))
    usual_replace = Path.replace

    def replace(source: Path, target: Path) -> Path:
        if desk.is_refusing and target.name == FILE.name:
            raise PermissionError(13, "Access is denied")
        return usual_replace(source, target)

    monkeypatch.setattr(Path, "replace", replace)
    monkeypatch.setattr(workbook, "RETRY_PAUSES", ())
    taken = []
    try:
        for action in desk.random.choices(ACTIONS, k=30):
            taken.append(action.__name__)
            desk.do(action)
        desk.require_nothing_to_be_lost()
    except Exception as error:
        error.add_note(f"seed {seed}: {', '.join(taken)}")
        raise


@pytest.mark.long
def test_the_editor_shows_what_runs_changes_nothing_else_and_loses_nothing(first_seed, amount):
    for seed in range(first_seed, first_seed + amount(10, soak=1000)):
        with pytest.MonkeyPatch.context() as monkeypatch:
            play(seed, monkeypatch)
        shutil.rmtree(FILE.parent)
