"""The part of exercise.py that a step's editor holds, and how it gets back into the file.

That part is the body of the exercise's class after its docstring. At first it is a single method, but it includes any
helper that the learner adds. A syntax error in the file does no harm.
"""

import ast
import math
import re
import tokenize
from dataclasses import dataclass, replace
from difflib import SequenceMatcher
from functools import cached_property, lru_cache

from consensus_lab.course.steps.files import CourseStep
from consensus_lab.grading.exercise_text import (
    DOCSTRING,
    HEADER,
    QUESTION,
    Flaw,
    Function,
    blocks_of,
    class_block,
    is_code,
    lines_of,
    long_strings,
    parse,
    rows_in_strings,
    set_aside_broken,
    syntax_error_in,
    tokens_of,
    with_exercise_of,
    with_needs_of,
    with_plain_line_ends,
)
from consensus_lab.grading.lessons import SOLUTIONS, Exercise, Lesson
from consensus_lab.grading.tasks import task_of
from consensus_lab.language.sentences import tr
from consensus_lab.migrations.blanks import is_released_blank

INDENT = "    "


@dataclass(frozen=True)
class Body:
    """A file, cut around the methods of one class."""

    exercise: str
    before: str
    source: str
    after: str
    indent: str  # of the methods

    @property
    def file_text(self) -> str:
        return self.before + self.source + self.after

    @cached_property
    def method(self) -> str:
        """What the editor shows: the source without the class's indentation."""
        return tidy("".join(self._shown_lines()))

    def _shown_lines(self) -> list[str]:
        lines = lines_of(self.source)
        verbatim = _verbatim_rows(lines)
        return [line if row in verbatim else line.removeprefix(self.indent) for row, line in enumerate(lines)]

    def holding(self, method: str) -> Body:
        """The same file with the editor's text in this place."""
        typed = lines_of(tidy(method)) if method.strip() else []
        verbatim = _verbatim_rows(typed)
        # Even a line that the learner has not indented gets the class's indentation, and so stays inside the class.
        lines = [line if row in verbatim or line == "\n" else self.indent + line for row, line in enumerate(typed)]
        indented = self._with_lines(lines)

        # A line that the learner has not touched keeps its bytes, so a comment at the margin stays there.
        old_lines = lines_of(self.source)
        for old, new, size in SequenceMatcher(None, self._shown_lines(), typed).get_matching_blocks():
            lines[new : new + size] = old_lines[old : old + size]
        untouched = self._with_lines(lines)
        if untouched == indented:
            return indented
        reads_back = untouched.method == indented.method and body_of(untouched.file_text, self.exercise) == untouched
        return untouched if reads_back and (untouched._is_valid or not indented._is_valid) else indented

    def _with_lines(self, lines: list[str]) -> Body:
        before = self.before
        if lines and not self.source and not before.endswith("\n\n"):
            before += "\n"
        if self.source and not lines:
            before = before.rstrip("\n") + "\n"
        return replace(self, before=before, source="".join(lines))

    @property
    def _is_valid(self) -> bool:
        return syntax_error_in(f"class {self.exercise}:\n{self.source}") is None


@lru_cache(maxsize=128)  # One command asks about the same file and its blank dozens of times.
def body_of(text: str, exercise: str) -> Body | None:
    """Cut a file around the methods of the class `exercise`. None if it is not there."""
    text = with_plain_line_ends(text).removesuffix("\n") + "\n"
    block = class_block(text, exercise)
    if block is None:
        return None
    start, end = block
    header, rest = _split_header(text[start:end])
    lines = lines_of(rest)
    in_strings = rows_in_strings(lines)
    indents = [_indent_of(line) for row, line in enumerate(lines) if is_code(line) and row not in in_strings]
    indent = next(filter(None, indents), INDENT)
    first = _first_row_after_docstring(lines)
    before = text[:start] + header + "".join(lines[:first])
    return Body(exercise, before, "".join(lines[first:]), text[end:], indent)


def body_for_writing(text: str, lesson: Lesson, exercise: str) -> Body:
    """Like `body_of`, but a missing class is added first. An older blank gets the imports that today's rule needs."""
    text = with_plain_line_ends(text)
    block = class_block(text, exercise)
    if block is None:
        text = with_exercise_of(text, lesson.read("exercise.py"), exercise)
    elif is_unwritten(text, lesson, exercise):
        text = with_needs_of(text, lesson.read("exercise.py"), exercise, class_start=block[0])
    body = body_of(text, exercise)
    assert body is not None
    return body


def _split_header(source: str) -> tuple[str, str]:
    """Split a class after the line with its colon. Code that follows the colon gets a line of its own."""
    keyword = HEADER.search(source)
    assert keyword is not None
    decorators = source[: keyword.start()]
    lines = lines_of(source[keyword.start() :])
    depth = 0
    for token in tokens_of(lines):
        if token.type == tokenize.NEWLINE:
            break
        if token.string in ("(", "[", "{"):
            depth += 1
        elif token.string in (")", "]", "}"):
            depth -= 1
        elif token.string == ":" and depth == 0:
            line_count, column = token.end
            last_line = lines[line_count - 1]
            if is_code(last_line[column:]):
                lines[line_count - 1 : line_count] = [last_line[:column] + "\n", INDENT + last_line[column:].lstrip()]
            return decorators + "".join(lines[:line_count]), "".join(lines[line_count:])
    return decorators + lines[0], "".join(lines[1:])


def _first_row_after_docstring(lines: list[str]) -> int:
    """The first row of a class's body that is not blank and follows its docstring, if it has one."""
    filled_rows = [row for row, line in enumerate(lines) if line.strip()]
    if not filled_rows:
        return len(lines)
    first = filled_rows[0]
    opening = DOCSTRING.match(lines[first])
    if opening is None:
        return first
    end = next((string.stop for string in long_strings(lines) if string.start == first), first + 1)
    _, closing, rest = "".join(lines[first:end])[opening.end() :].partition(opening["quotes"])
    if not closing or is_code(rest):
        return first
    return next((row for row in filled_rows if row >= end), end)


def _verbatim_rows(lines: list[str]) -> set[int]:
    """The rows whose indentation is part of a string's value. A docstring is indented with the code."""
    rows: set[int] = set()
    for string in long_strings(lines):
        begins_line = DOCSTRING.match(" " + lines[string.start]) is not None
        is_in_expression = "".join(lines[: string.start]).rstrip().endswith(("(", "[", "{", ",", "\\"))
        if is_in_expression or not begins_line:
            rows.update(string[1:])
    return rows


def _indent_of(line: str) -> str:
    return line.removesuffix(line.lstrip(" \t"))


def tidy(method: str) -> str:
    """Remove blank lines at the beginning, and end with a single line break."""
    without_blank_lines = re.sub(r"\A(?:[ \t]*\n)+", "", with_plain_line_ends(method))
    return without_blank_lines.rstrip() + "\n"


def reindented(method: str, old: str, new: str) -> str:
    """Turn each level of indentation from `old` into `new`, such as from four spaces into a tab."""
    lines = lines_of(method)
    verbatim = _verbatim_rows(lines)
    for row, line in enumerate(lines):
        if row not in verbatim:
            lines[row] = _indent_of(line).replace(old, new) + line.lstrip(" \t")
    return "".join(lines)


def pasted(text: str, before_cursor: str, indent: str) -> str:
    """Fit pasted code to the cursor's place and to the file's indentation. The values of its strings stay."""
    text = reindented(with_plain_line_ends(text), "\t", INDENT)  # A terminal sends \r for a line break.
    lines = lines_of(text)
    verbatim = _verbatim_rows(lines)
    widths = {len(_indent_of(line)) for row, line in enumerate(lines) if is_code(line) and row not in verbatim}
    margin = min(widths, default=0)
    level = " " * min((width - margin for width in widths if width > margin), default=len(INDENT))
    is_whole_method = text.lstrip().startswith(("def ", "async def "))
    if "\n" not in text.strip() or before_cursor.strip() or not (before_cursor or is_whole_method):
        return reindented(text, INDENT, indent) if indent == "\t" else text
    # The lines keep their indentation among each other, and begin where the cursor is.
    for row, line in enumerate(lines):
        if row not in verbatim and line.strip():
            own_indent = _indent_of(line)[margin:]
            if indent == "\t":
                own_indent = "\t" * math.ceil(len(own_indent) / len(level))
            lines[row] = before_cursor + own_indent + line.lstrip(" ")
    return "".join(lines).removeprefix(before_cursor)


def indent_in(text: str, exercise: str) -> str:
    """One level of indentation, as this class of a file has it."""
    body = body_of(text, exercise)
    return body.indent if body else INDENT


def method_in(text: str, exercise: str) -> str | None:
    """What the editor shows of the class `exercise` in a file, without its indentation. None if it is not there."""
    body = body_of(text, exercise)
    return body.method if body else None


def with_method(text: str, lesson: Lesson, exercise: str, method: str) -> str:
    """Put the editor's text into a file, whose other lines stay as they are. A missing class is added first."""
    return body_for_writing(text, lesson, exercise).holding(method).file_text


# -- whether a text may be replaced, and whether it can be judged ------------------------------------------------------


def is_unwritten(text: str, lesson: Lesson, exercise: str) -> bool:
    """Whether a file lacks this exercise, or has only its blank or the starting code of an earlier release.

    Such a text may be replaced, so even a comment makes this false.
    To learn whether a rule should run, ask `ExerciseCode.written_rules` instead.
    """
    body = body_of(text, exercise)
    if body is None:
        return True
    # The blank of an earlier release may ask its question in other words.
    without_question = QUESTION.sub("", body.method)
    if not lesson.own and is_released_blank(exercise, without_question):
        return True
    if "raise NotImplementedError" not in body.method:
        return False
    # A student's copy of a teacher's lesson has no other blanks than those that we first saw, which may have had work.
    if lesson.own and not (lesson.folder / SOLUTIONS).is_file() and not _only_asks(body.method):
        return False
    for template in lesson.blanks:
        blank = body_of(template, exercise)
        if blank and without_question == QUESTION.sub("", reindented(blank.method, blank.indent, body.indent)):
            return True
    return False


def _only_asks(method: str) -> bool:
    """Whether an editor's text has only methods that do nothing but raise an error."""
    try:
        nodes = parse(method).body
    except SyntaxError, ValueError:
        return False
    for node in nodes:
        if not isinstance(node, Function):
            return False
        statements = node.body[1:] if ast.get_docstring(node) else node.body
        if [type(statement) for statement in statements] != [ast.Raise]:
            return False
    return True


def is_as_given(text: str, lesson: Lesson, step: CourseStep) -> bool:
    """Whether a file has nothing of the learner's for this step: only its blank, or its untouched faulty rule."""
    if not step.start:
        return is_unwritten(text, lesson, step.exercise)
    return editor_text(text, lesson, step) == starting_method(lesson, step, indent_in(text, step.exercise))


def editor_text(text: str, lesson: Lesson, step: CourseStep) -> str:
    """What a step's editor opens with: the learner's own work in the file `text`, or else the step's faulty rule."""
    if not is_unwritten(text, lesson, step.exercise):
        return method_in(text, step.exercise) or ""
    return starting_method(lesson, step, indent_in(text, step.exercise))


def starting_method(lesson: Lesson, step: CourseStep, indent: str = INDENT) -> str:
    """The step's faulty rule, or else its blank, for a file that is indented with `indent`."""
    if step.start:
        return reindented(tidy(step.start), INDENT, indent)
    blank = body_of(lesson.read("exercise.py"), step.exercise)
    return reindented(blank.method, blank.indent, indent) if blank else ""


def blocking_flaw(text: str, lesson: Lesson, exercise: str) -> Flaw | None:
    """The mistake that keeps an exercise from being judged: in its class, or in code that it or its tests need."""
    lost = set_aside_broken(text).lost
    if not lost or exercise in lost:
        return lost.get(exercise)
    return next((lost[name] for name in lesson.needed_by_tests(exercise) if name in lost), None)


def missing_def_advice(text: str, lesson: Lesson, exercise: str) -> str:
    """If the learner has deleted the line that begins the rule, a sentence that gives it back. Otherwise empty."""
    method = method_in(text, exercise)
    rule = lesson.exercise_named(exercise).rule
    if method is None or re.search(rf"\bdef\s+{rule}\b", method):
        return ""
    blank = method_in(lesson.read("exercise.py"), exercise) or ""
    header = re.search(rf"^(?:async )?def {rule}\b(?s:.*?):$", blank, re.MULTILINE)
    if header is None:
        return ""
    sentence = "The first line of the rule is missing. Put it back, with your code indented below it: {line}"
    return tr(sentence, line=" ".join(header[0].split()))


def rule_at(text: str, flaw: Flaw) -> str:
    """The name of the method that has a flaw, if any. A step's editor shows neither its class nor the file's lines."""
    start = max((block.rows.start for block in blocks_of(text) if block.rows.start < flaw.line), default=0)
    above = "".join(lines_of(text)[start : flaw.line])
    methods: list[str] = re.findall(r"^[ \t]+(?:async +)?def +(\w+)", above, re.MULTILINE)
    return methods[-1] if methods else ""


def hand_in_notice(text: str) -> str:
    """If a part of the file is half-written, a sentence that says where. Otherwise empty."""
    flaws = set_aside_broken(text).flaws
    if not flaws:
        return ""
    if not flaws[0].name:
        return tr("Python cannot run line {line}. Repair it before you hand in the file.", line=flaws[0].line)
    sentence = "Python cannot run line {line}, in {name}. Repair it before you hand in the file."
    rule = rule_at(text, flaws[0])
    return tr(sentence, line=flaws[0].line, name=f"{flaws[0].name}.{rule}" if rule else flaws[0].name)


def main_rule(lesson: Lesson, exercise: Exercise) -> str:
    """The method that a step is about. If the exercise has several, its task begins with the one that is wrong."""
    if len(exercise.rules) < 2 or not (lesson.folder / "README.md").is_file():
        return exercise.rule
    names: list[str] = re.findall(r"`(?:\w+\.)?(\w+)", task_of(exercise, lesson.read("README.md")))
    for name in names:
        if name in exercise.rules:
            return name
    return exercise.rule
