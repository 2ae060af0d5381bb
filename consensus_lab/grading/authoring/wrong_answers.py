"""The wrong answers to a lesson's exercises, which its tests must refute.

They come from four places:

- small changes that a program makes to the solution, as in mutation testing (see `changes`),
- the classes in the lesson's own wrong_answers.py,
- the wrong variants of the protocol (see `check.wrong_variants`) that replace the same rule,
- careless answers to the exercises that ask for a prediction or a schedule.

A change that makes no difference is listed in the lesson's equivalent.md, with the reason.
"""

import ast
import copy
import re
from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from itertools import groupby
from typing import NamedTuple

from consensus_lab.check.wrong_variants import bank
from consensus_lab.grading.exercise_text import Function, parse_expression
from consensus_lab.grading.lessons import EQUIVALENT, SOLUTIONS, WRONG, Exercise, Lesson
from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.grading.schedules import Adversary, Game
from consensus_lab.language.line_breaks import summary_line
from consensus_lab.plugins.descriptor import descriptors


@dataclass(frozen=True)
class WrongAnswer:
    """A wrong class that can take the place of an exercise's class in exercise.py."""

    exercise: str
    what: str  # what is wrong with it, in one line
    answer: ast.ClassDef
    is_handwritten: bool = False  # whether the lesson's author wrote it in wrong_answers.py


def wrong_answers(lesson: Lesson) -> Iterator[WrongAnswer]:
    """Yield all wrong answers to a lesson, exercise by exercise.

    For each exercise, the small mutations of its solution come first, then the classes that the author wrote in
    wrong_answers.py, and then the library's deliberately wrong classes.
    """
    solutions = classes_in(lesson, SOLUTIONS)
    written_classes = classes_in(lesson, WRONG)
    for exercise in lesson.exercises:
        solution = solutions[exercise.name]
        for rule in rules_of(solution, exercise):
            for change in changes(rule):
                yield WrongAnswer(exercise.name, change.what, with_rule(solution, change.rule))
        for wrong_class in written_classes.values():
            if _solution_inherited_by(wrong_class, solutions) == exercise.name:
                yield _written_answer(wrong_class, solution)
        yield from _answers_from_library(lesson, exercise, solution)


def in_rounds(answers: Iterable[WrongAnswer]) -> list[list[WrongAnswer]]:
    """Divide wrong answers, which must be grouped by exercise, into rounds that are each graded as one file.

    A file can hold one answer to each exercise. So the first round has the first answer to each exercise, and so on.
    """
    rounds: list[list[WrongAnswer]] = []
    for _, answers_to_exercise in groupby(answers, key=lambda answer: answer.exercise):
        for index, answer in enumerate(answers_to_exercise):
            if index == len(rounds):
                rounds.append([])
            rounds[index].append(answer)
    return rounds


def classes_in(lesson: Lesson, file: str) -> dict[str, ast.ClassDef]:
    """Return the classes in one of the lesson's files by name. The result is empty if the lesson has no such file."""
    if not (lesson.folder / file).is_file():
        return {}
    return {node.name: node for node in lesson.parsed(file).body if isinstance(node, ast.ClassDef)}


def rules_of(solution: ast.ClassDef, exercise: Exercise) -> list[Function]:
    """Return those methods of a class that the exercise asks for."""
    return [member for member in solution.body if isinstance(member, Function) and member.name in exercise.rules]


def with_rule(solution: ast.ClassDef, rule: Function) -> ast.ClassDef:
    """Return a copy of a class in which `rule` replaces the method of the same name."""
    body: list[ast.stmt] = []
    for member in solution.body:
        is_replaced = isinstance(member, Function) and member.name == rule.name
        body.append(rule if is_replaced else member)
    return ast.ClassDef(solution.name, solution.bases, solution.keywords, body, solution.decorator_list)


def equivalent(lesson: Lesson) -> dict[tuple[str, str], str]:
    """Read equivalent.md, which lists the mutations of a solution that are still right, so no test can catch them.

    Returns the reason for each pair of an exercise and a mutation. The file has a heading ``## CLASS`` for each
    exercise. Under it, each mutation has a heading ``### CHANGE`` in the words that `lesson check` prints, followed by
    the reason as text.
    """
    if not (lesson.folder / EQUIVALENT).is_file():
        return {}
    reasons = {}
    for exercise, section in lesson.sections(EQUIVALENT):
        change, _, reason = section.partition("\n")
        reasons[exercise, change.strip()] = reason.strip()
    return reasons


# -- the classes in the lesson's wrong_answers.py ----------------------------------------------------------------------
# Each of them inherits from a class of the solution and overrides a rule. Its docstring says what is wrong.


def _solution_inherited_by(wrong_class: ast.ClassDef, solutions: dict[str, ast.ClassDef]) -> str | None:
    """Return the name of the first base class that is one of the solutions, or None."""
    for base in wrong_class.bases:
        base_name = ast.unparse(base)
        if base_name in solutions:
            return base_name
    return None


def _written_answer(wrong_class: ast.ClassDef, solution: ast.ClassDef) -> WrongAnswer:
    """Make an answer from a class of wrong_answers.py, by copying its methods into the solution's class.

    The wrong class cannot be graded as it is, because it inherits from the solution, which no submission may import.
    """
    answer = solution
    for member in wrong_class.body:
        if isinstance(member, Function):
            answer = with_rule(answer, member)
    mistake = summary_line(ast.get_docstring(wrong_class)) or wrong_class.name
    return WrongAnswer(solution.name, mistake, answer, is_handwritten=True)


def imports_of_wrong_answers(lesson: Lesson) -> list[ast.stmt]:
    """Return the imports of wrong_answers.py, which its methods still need after they are copied into an exercise.py.

    Imports from the solution and from `__future__` are left out.
    """
    if not (lesson.folder / WRONG).is_file():
        return []
    imports: list[ast.stmt] = []
    for node in lesson.parsed(WRONG).body:
        is_left_out = isinstance(node, ast.ImportFrom) and node.module in ("solution", "__future__")
        if isinstance(node, ast.Import | ast.ImportFrom) and not is_left_out:
            imports.append(node)
    return imports


# -- the wrong classes in the library ----------------------------------------------------------------------------------


def _answers_from_library(lesson: Lesson, exercise: Exercise, solution: ast.ClassDef) -> Iterator[WrongAnswer]:
    """Yield an answer for each of the library's deliberately wrong classes that fits this exercise.

    The answer is a class with the exercise's name that inherits from the wrong class.
    """
    exercise_class = getattr(lesson.load_blanks(), exercise.name)
    library_class = exercise_class.__mro__[1]  # its direct base class
    for wrong_class, mistake in _wrong_subclasses_of(library_class, exercise).items():
        # The base class is imported inside an expression, so that the answer needs no import statement.
        module = f"__import__('importlib').import_module({wrong_class.__module__!r})"
        base = parse_expression(f"{module}.{wrong_class.__name__}")

        # If the exercise has several rules, those that the wrong class does not override come from the solution.
        body: list[ast.stmt] = []
        if exercise.further_rules:
            for rule in rules_of(solution, exercise):
                is_overridden = getattr(wrong_class, rule.name) is not getattr(library_class, rule.name)
                if not is_overridden:
                    body.append(rule)
        body.append(ast.Pass())  # A class needs at least one statement.
        yield WrongAnswer(exercise.name, mistake, ast.ClassDef(exercise.name, [base], [], body, []))


def _wrong_subclasses_of(library_class: type, exercise: Exercise) -> dict[type, str]:
    """Return the subclasses that get a rule of this exercise wrong, each with a description of its mistake."""
    if library_class is Prediction:
        return {careless: careless.__name__ for careless in WRONG_PREDICTIONS}
    if library_class is Adversary:
        return {careless: careless.__name__ for careless in WRONG_SCHEDULES}

    mistakes: dict[type, str] = {}
    if protocol := _protocol_of(library_class):
        for variant in bank(protocol):  # the protocol's deliberately wrong variants
            if variant.rule in exercise.rules and issubclass(variant.kind, library_class):
                mistakes[variant.kind] = variant.wrong  # `kind` is its class, and `wrong` describes its mistake
    return mistakes


def _protocol_of(library_class: type) -> str:
    """Return the name of the protocol in whose package a class is defined, or "" if there is none."""
    for protocol in descriptors():
        if protocol.package and library_class.__module__.startswith(f"{protocol.package}."):
            return protocol.name
    return ""


# -- one small change in the solution ----------------------------------------------------------------------------------
# Students make these mistakes again and again: they compare with `>` where it must be `>=`, take the first or the last
# vote for the highest, write a record without a force or after the message that needs it, or forget a condition or a
# line. The tests of a lesson must refute each of them, unless the change makes no difference.

BOUNDARY: dict[type[ast.cmpop], tuple[type[ast.cmpop], ...]] = {
    ast.Gt: (ast.GtE, ast.NotEq),
    ast.GtE: (ast.Gt, ast.Eq),
    ast.Lt: (ast.LtE, ast.NotEq),
    ast.LtE: (ast.Lt, ast.Eq),
}
"""For each comparison operator, the operators that a student might write by mistake."""
WRITES = ("force", "append")
"""The methods of a Context that write a record."""
MESSAGES = ("send", "reply", "broadcast", "decide")
"""The methods of a Context whose effects other nodes or clients rely on."""


class Change(NamedTuple):
    """A rule with one change, and the words that describe the change."""

    what: str
    rule: Function


def changes(rule: Function) -> Iterator[Change]:
    """Yield the mutations of a method: each distinct version that differs from it by one typical mistake."""
    seen_sources = {ast.unparse(rule)}
    description_counts: Counter[str] = Counter()
    for make_changes in (comparisons, highest, writes, conditions, lines):  # one function for each kind of mistake
        for description, changed_rule in make_changes(rule):
            source = ast.unparse(changed_rule)
            if source in seen_sources:
                continue
            seen_sources.add(source)
            # equivalent.md refers to a change by its description, so a repeated description gets a number.
            description_counts[description] += 1
            count = description_counts[description]
            unique_description = description if count == 1 else f"{description} ({count})"
            yield Change(unique_description, changed_rule)


# -- kinds of mistakes -------------------------------------------------------------------------------------------------


def comparisons(rule: Function) -> Iterator[Change]:
    """Replace the operator of a comparison with a similar one, such as ``>`` with ``>=``."""
    for node in ast.walk(rule):
        if not isinstance(node, ast.Compare) or len(node.ops) != 1:
            continue
        for wrong_operator in BOUNDARY.get(type(node.ops[0]), ()):
            wrong_comparison = ast.Compare(node.left, [wrong_operator()], node.comparators)
            description = f"{ast.unparse(wrong_comparison)} instead of {ast.unparse(node)}"
            yield Change(description, replaced(rule, node, wrong_comparison))


def highest(rule: Function) -> Iterator[Change]:
    """Replace a call of `max` or `min` with the first of its values, or with the last."""
    for node in ast.walk(rule):
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id in ("max", "min"):
            first, last = _first_and_last(node)
            yield Change(f"the first instead of {ast.unparse(node)}", replaced(rule, node, first))
            yield Change(f"the last instead of {ast.unparse(node)}", replaced(rule, node, last))


def _first_and_last(call: ast.Call) -> tuple[ast.expr, ast.expr]:
    """Return expressions for the first and the last value in ``max(a, b)`` or in ``max(values, default=0)``."""
    if len(call.args) > 1:
        return call.args[0], call.args[-1]
    values = f"list({ast.unparse(call.args[0])})"
    for keyword in call.keywords:
        if keyword.arg == "default":
            values = f"({values} or [{ast.unparse(keyword.value)}])"
    return parse_expression(f"{values}[0]"), parse_expression(f"{values}[-1]")


def writes(rule: Function) -> Iterator[Change]:
    """Mutate a disk write: do not wait for the disk (`append` for `force`), or write only after the next message."""
    for block, before, statement, after in statements(rule):
        # We want a call that writes a record, perhaps in a helper, and does not itself send or decide anything.
        only_writes = _may_call(statement, WRITES) and not _calls(statement, MESSAGES)
        if not isinstance(statement, ast.Expr) or not only_writes:
            continue
        source = ast.unparse(statement)

        if _calls(statement, ("force",)):
            unforced_source = re.sub(r"\.force\b", ".append", source)
            unforced = ast.Expr(parse_expression(unforced_source))
            yield Change(f"append instead of force in {source}", replaced(rule, statement, unforced))

        for index, later_statement in enumerate(after):
            if _may_call(later_statement, MESSAGES):
                reordered = [*before, *after[: index + 1], statement, *after[index + 1 :]]
                first_line = ast.unparse(later_statement).partition("\n")[0]
                yield Change(f"{source} after {first_line}", replaced(rule, block, reordered))
                break


def conditions(rule: Function) -> Iterator[Change]:
    """Leave out a condition: first those of `if` statements, and then those inside expressions."""
    for block, before, statement, after in statements(rule):
        if isinstance(statement, ast.If):
            # For an early exit such as ``if stale: return``, the body is dropped together with the condition. For any
            # other `if`, the body is kept and always runs.
            is_early_exit = isinstance(statement.body[0], ast.Return | ast.Raise | ast.Continue | ast.Break)
            remaining_branch = statement.orelse if is_early_exit else statement.body
            new_block = [*before, *remaining_branch, *after]
            yield Change(f"without the condition {ast.unparse(statement.test)}", replaced(rule, block, new_block))
    for node in ast.walk(rule):
        yield from _without_a_condition_of(node, rule)


def _without_a_condition_of(node: ast.AST, rule: Function) -> Iterator[Change]:
    """Leave out an operand of `and` or `or`, a filter of a comprehension, or the test of a conditional expression."""
    if isinstance(node, ast.BoolOp):
        for operand in node.values:
            other_operands = [other for other in node.values if other is not operand]
            shorter = ast.BoolOp(node.op, other_operands) if len(other_operands) > 1 else other_operands[0]
            yield Change(f"without the condition {ast.unparse(operand)}", replaced(rule, node, shorter))
    elif isinstance(node, ast.comprehension):
        for test in node.ifs:
            other_tests = [other for other in node.ifs if other is not test]
            less_filtered = ast.comprehension(node.target, node.iter, other_tests, node.is_async)
            yield Change(f"without the condition {ast.unparse(test)}", replaced(rule, node, less_filtered))
    elif isinstance(node, ast.IfExp):
        for branch in (node.body, node.orelse):
            yield Change(f"always {ast.unparse(branch)} instead of {ast.unparse(node)}", replaced(rule, node, branch))


def lines(rule: Function) -> Iterator[Change]:
    """Yield each version of a rule that leaves out one line: a call, or an assignment to a field."""
    for block, before, statement, after in statements(rule):
        if isinstance(statement, ast.Expr | ast.Assign | ast.AugAssign) and not _is_pointless_to_remove(statement):
            yield Change(f"without {ast.unparse(statement)}", replaced(rule, block, before + after))


def _is_pointless_to_remove(statement: ast.stmt) -> bool:
    """Whether a statement is a docstring, or assigns a local variable, without which the rule would merely crash."""
    if isinstance(statement, ast.Assign):
        return all(isinstance(target, ast.Name) for target in statement.targets)
    return isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)


# -- changing a rule ---------------------------------------------------------------------------------------------------

Block = list[ast.stmt]


class StatementInBlock(NamedTuple):
    """A statement with its surroundings: `block` consists of `before`, the `statement` and `after`."""

    block: Block
    before: Block
    statement: ast.stmt
    after: Block


def statements(rule: Function) -> Iterator[StatementInBlock]:
    """Yield every statement of a rule, including those in nested blocks."""
    for node in ast.walk(rule):
        for field in ("body", "orelse", "finalbody"):
            block = getattr(node, field, None)
            if not isinstance(block, list):  # the body of a lambda, for example, is a single expression
                continue
            for index, statement in enumerate(block):
                yield StatementInBlock(block, block[:index], statement, block[index + 1 :])


def replaced(rule: Function, old: ast.AST | Block, new: ast.AST | Block) -> Function:
    """Return a copy of the rule in which one node or block is replaced. An empty block becomes `pass`."""
    replacement = copy.deepcopy(new or [ast.Pass()])
    # `deepcopy` keeps its finished copies in a memo. This entry makes it use `replacement` as the copy of `old`.
    memo = {id(old): replacement}
    changed_rule = copy.deepcopy(rule, memo)
    return ast.fix_missing_locations(changed_rule)


# -- what a statement does ---------------------------------------------------------------------------------------------


def _calls(statement: ast.AST, methods: tuple[str, ...]) -> bool:
    """Whether a statement uses one of these methods of `ctx` directly."""
    for node in ast.walk(statement):
        if isinstance(node, ast.Attribute) and node.attr in methods and _is_context(node.value):
            return True
    return False


def _may_call(statement: ast.AST, methods: tuple[str, ...]) -> bool:
    """Whether a statement uses one of these methods of `ctx`, or passes `ctx` to a helper that might use it."""
    if _calls(statement, methods):
        return True
    for node in ast.walk(statement):
        if isinstance(node, ast.Call) and any(_is_context(argument) for argument in node.args):
            return True
    return False


def _is_context(node: ast.AST) -> bool:
    return isinstance(node, ast.Name) and node.id == "ctx"


# -- careless predictions ----------------------------------------------------------------------------------------------
# A prediction must name the claim that holds at the end of each story. These answers pick a claim by its position,
# without reading the story, or return a text that is not a claim.


class NamesTheFirst(Prediction):
    def foretell(self, story: Story) -> str:
        return story.claims[0]


class NamesTheLast(Prediction):
    def foretell(self, story: Story) -> str:
        return story.claims[-1]


class NamesNoClaim(Prediction):
    def foretell(self, story: Story) -> str:
        return f"it ends well: {story.claims[0]}"


WRONG_PREDICTIONS = (NamesTheFirst, NamesTheLast, NamesNoClaim)


# -- careless adversaries ----------------------------------------------------------------------------------------------
# An adversary must write a schedule that wins a game. These schedules end too soon, cannot be played, or break the
# rules of the game.


class DoesNothing(Adversary):
    def schedule(self, game: Game) -> str:
        return "# let us see"


class StopsBeforeTheEnd(Adversary):
    def schedule(self, game: Game) -> str:
        winning_steps = replace(game, open=False).shortest  # Only with `open=False` does a game reveal its solution.
        return "\n".join(winning_steps[:-1])


class DeliversWhatWasNeverSent(Adversary):
    def schedule(self, game: Game) -> str:
        sender, receiver = game.exploration.cast.addresses[:2]
        return f"deliver {sender} -> {receiver} Nothing"


class CrashesMoreThanIsAllowed(Adversary):
    def schedule(self, game: Game) -> str:
        return "\n".join(f"crash {node}" for node in game.exploration.cast.addresses)


WRONG_SCHEDULES = (DoesNothing, StopsBeforeTheEnd, DeliversWhatWasNeverSent, CrashesMoreThanIsAllowed)
