"""Presents a prediction as multiple-choice questions: finds its stories, and reads and writes the student's choices.

The choices are stored only in the student's file, as the code that one would write by hand::

    def foretell(self, story: Story) -> str:
        return {
            "it is back": "p1 undecided",
        }[story.name]

So the grader, and everything that hands the file in, need to know nothing of questions. A method of any other shape is
the student's own code: it is graded like every rule, and never rewritten. The schedules that a student clicks together
on a lesson's page are kept in the same way, by ``game.name``.
"""

import ast
import json
import sys
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache, cached_property
from typing import Any

from consensus_lab.board.deck import Deck
from consensus_lab.grading.exercise_text import definitions_of, parse, set_aside_broken
from consensus_lab.grading.lessons import Exercise, Lesson
from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.grading.schedules import Adversary, Game
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr

ASKED = {Prediction.__name__: "story", Adversary.__name__: "game"}
"""The name of the parameter of the student's method, by the base class of the exercise."""


def stories_of(lesson: Lesson, exercise: Exercise) -> tuple[Story, ...]:
    """The scripted runs whose outcome the student must predict in this exercise. Empty for other kinds of exercises."""
    return _used_by_tests(lesson, exercise, Story) if exercise.base == Prediction.__name__ else ()


def games_of(lesson: Lesson, exercise: Exercise) -> tuple[Game, ...]:
    """The puzzles for which the student must find a breaking schedule in this exercise. Empty for other exercises."""
    return _used_by_tests(lesson, exercise, Game) if exercise.base == Adversary.__name__ else ()


@cache
def _used_by_tests(lesson: Lesson, exercise: Exercise, wanted_type: type[Story | Game]) -> tuple[Any, ...]:
    """The objects of the `wanted_type` that an exercise's tests use, directly or in a dictionary, list or tuple."""
    sys.path.append(str(lesson.folder))  # The tests may import a protocol that the lesson brings with it.
    try:
        values = _values_in_tests(lesson.parsed("test_exercise.py"), f"Test{exercise.name}")
    except Exception:  # Grading will report a mistake in the tests.
        return ()
    finally:
        sys.path.remove(str(lesson.folder))

    candidates: list[object] = []
    for value in values:
        if isinstance(value, Mapping):
            candidates += value.values()
        elif isinstance(value, list | tuple):
            candidates += value
        else:
            candidates.append(value)
    by_name = {candidate.name: candidate for candidate in candidates if isinstance(candidate, wanted_type)}
    return tuple(by_name.values())


def _values_in_tests(tests: ast.Module, class_name: str) -> list[object]:
    """The values of the global names that a class of tests uses, and of the arguments of its tests' decorators.

    Only the statements that define these names are run. Running the whole file would import pytest and hypothesis, and
    the student would wait a second longer for the first question.
    """
    statements: list[ast.stmt] = []
    decorator_arguments: list[ast.expr] = []  # such as the list of cases in `pytest.mark.parametrize`
    for method in _methods_of(tests, class_name):
        statements += method.body
        for decorator in method.decorator_list:
            if isinstance(decorator, ast.Call):
                decorator_arguments += decorator.args
    used_names: set[str] = set()
    for tree in (*statements, *decorator_arguments):
        used_names.update(node.id for node in ast.walk(tree) if isinstance(node, ast.Name))

    namespace: dict[str, object] = {"__name__": "stories"}
    exec(compile(definitions_of(tests, used_names), "test_exercise.py", "exec"), namespace)
    values = [value for name, value in namespace.items() if name in used_names]
    for argument in decorator_arguments:
        with suppress(NameError):  # The argument uses a name that is defined inside the class of the tests.
            values.append(eval(ast.unparse(argument), namespace))
    return values


def _methods_of(module: ast.Module, class_name: str) -> list[ast.FunctionDef]:
    """The methods of the top-level classes that have this name."""
    methods: list[ast.FunctionDef] = []
    for node in module.body:
        if isinstance(node, ast.ClassDef) and node.name == class_name:
            methods += [member for member in node.body if isinstance(member, ast.FunctionDef)]
    return methods


def choices_in(text: str, exercise: Exercise) -> dict[str, str] | None:
    """Read the student's multiple-choice answers from the text of a file, by the name of each story or game.

    They are stored as the method's only statement, ``return {"it is back": "p1 undecided"}[story.name]``. Returns None
    if the method has any other code, or if its class is not valid Python.
    """
    match _only_statement(text, exercise):
        case ast.Raise():  # The method still raises NotImplementedError, so nothing is chosen yet.
            return {}
        # This pattern matches ``return {...}[story.name]``.
        case ast.Return(ast.Subscript(ast.Dict(keys, values), ast.Attribute(ast.Name("story" | "game"), "name"))):
            choices = {}
            for key, value in zip(keys, values, strict=True):
                name = _string_literal(key)
                choice = _string_literal(value)
                if name is None or choice is None:
                    return None
                choices[name] = choice
            return choices
    return None


def _string_literal(node: ast.expr | None) -> str | None:
    """The value of a string literal, or None for any other expression."""
    if isinstance(node, ast.Constant) and isinstance(node.value, str):
        return node.value
    return None


def with_choices(text: str, exercise: Exercise, choices: Mapping[str, str]) -> str:
    """Write multiple-choice answers into the text of a student's file, and return the new text.

    The method's only statement becomes ``return {NAME: CHOICE, ...}[story.name]``. Raises BadInput if the student has
    written other code there.
    """
    statement = _only_statement(text, exercise)
    if statement is None or choices_in(text, exercise) is None:
        raise BadInput(f"{exercise.asked} contains your own code, so the choice was not written there")
    lines = text.split("\n")
    indent = lines[statement.lineno - 1][: statement.col_offset]
    one_level = "\t" if "\t" in indent else "    "
    entry_indent = indent + one_level

    new_lines = [indent + "return {"]
    for name, choice in choices.items():
        new_lines.append(f"{entry_indent}{_quoted(name)}: {_as_literal(choice, entry_indent, one_level)},")
    parameter_name = ASKED[exercise.base]  # "story" or "game"
    new_lines.append(indent + "}" + f"[{parameter_name}.name]")
    lines[statement.lineno - 1 : statement.end_lineno] = new_lines
    return "\n".join(lines)


def _as_literal(text: str, indent: str, one_level: str) -> str:
    """Write a text as a Python string literal. A schedule is put in triple quotes, with one step on each line."""
    if "\n" not in text:
        return _quoted(text)
    lines = ['"""']
    for line in text.strip().split("\n"):
        escaped = _quoted(line.strip())[1:-1]  # without the quotation marks
        lines.append(indent + one_level + escaped)
    lines.append(indent + '"""')
    return "\n".join(lines)


def _quoted(text: str) -> str:
    return json.dumps(text, ensure_ascii=False)


def _only_statement(text: str, exercise: Exercise) -> ast.stmt | None:
    """The single statement of the exercise's method. None unless the method is simple enough to be rewritten."""
    loadable = set_aside_broken(text).text
    try:
        module = parse(loadable)
    except SyntaxError, ValueError:
        return None
    methods = [method for method in _methods_of(module, exercise.name) if method.name == exercise.rule]
    if len(methods) != 1:
        return None
    method = methods[0]
    parameters_after_self = [parameter.arg for parameter in method.args.args[1:]]
    expected_parameter = ASKED.get(exercise.base)  # "story" in a prediction, and "game" in an adversary exercise
    if parameters_after_self != [expected_parameter]:
        return None
    has_docstring = ast.get_docstring(method) is not None
    body = method.body[1:] if has_docstring else method.body
    if len(body) != 1:
        return None
    statement = body[0]
    before_statement = text.split("\n")[statement.lineno - 1][: statement.col_offset]
    if before_statement.strip():
        return None  # The statement shares its line with other code, which rewriting would destroy.
    return statement


# -- a story as it is drawn, in the terminal and on a lesson's page ----------------------------------------------------


@dataclass
class Question:
    """A multiple-choice question on how a scripted run (a story) ends, with the pictures that show the run.

    A `Deck` has one picture for each round, and a round is a group of steps that are shown together.
    """

    story: Story
    outcome: str  # the right answer

    @cached_property
    def beginning(self) -> Deck:
        """The pictures up to the question. They have their own deck, because even a layout could reveal the end."""
        stage = self.story.play(until_it_breaks_off=True)
        return Deck(stage.start, stage.steps)

    @cached_property
    def whole(self) -> Deck:
        """The pictures of the whole run. They extend `beginning`, so the rounds up to the question are the same."""
        deck = Deck(self.beginning.start, self.beginning.steps)
        steps_after_question = self.story.play().steps[len(deck.steps) :]
        deck.extend(steps_after_question)
        return deck

    @cached_property
    def end(self) -> int:
        """The number of the round that shows the outcome. In any later round only time passes, and nothing changes."""
        deck = self.whole
        round_names = deck.slide(deck.last).names
        first_after_question = self.beginning.last + 1
        end = deck.last
        while end > first_after_question and round_names[end] == tr("time passes") and not has_news(deck, end):
            end -= 1
        return end


@dataclass
class Quiz:
    """Where a student stands in the questions of a prediction. ``learn`` and the screen add their keys and drawing."""

    questions: list[Question]
    choices: dict[str, str] = field(default_factory=dict)  # the outcome chosen for each story, as the file has it
    index: int = 0  # of the question that is shown
    at: int = 0  # the number of the round that is drawn

    @property
    def present(self) -> Question:
        """The question that is shown."""
        return self.questions[self.index]

    @property
    def open_indexes(self) -> list[int]:
        """The indexes of the questions that have no right answer yet."""
        return [index for index, each in enumerate(self.questions) if self.choices.get(each.story.name) != each.outcome]

    @property
    def is_right(self) -> bool:
        """Whether the question that is shown has the right answer."""
        return self.index not in self.open_indexes

    @property
    def deck(self) -> Deck:
        """The rounds that the student may see. Until the answer is right, they end at the question."""
        return self.present.whole if self.is_right else self.present.beginning

    @property
    def last_round(self) -> int:
        """The round at which playing stops."""
        return self.present.end if self.is_right else self.deck.last

    def go_to(self, index: int) -> None:
        """Show this question at its last round."""
        self.index = index
        self.at = self.last_round


def has_news(deck: Deck, at: int) -> bool:
    """Whether the picture of the round with the number `at` differs from that of the round before it."""
    before = deck.scene(at - 1)
    after = deck.scene(at)
    # A node is dimmed while it takes no part in a round, which says nothing about its state.
    cards_before = [card._replace(is_bystander=False) for card in before.cards]
    cards_after = [card._replace(is_bystander=False) for card in after.cards]
    return (before.board, cards_before, before.cuts) != (after.board, cards_after, after.cuts)
