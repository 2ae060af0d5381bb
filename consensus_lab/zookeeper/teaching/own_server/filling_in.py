"""Fills in lesson 16 from lessons 05 and 06, so that a learner neither types a rule again nor lists classes by hand.

The result must earn its points when it is handed in alone. So the two repeated rules are copied, and the other classes
are loaded with `from_lesson` only where their lessons can be found.
"""

import ast
from collections.abc import Collection, Iterator, Mapping

from consensus_lab.course.steps.earlier_work import EarlierFile, Filled, report_on
from consensus_lab.course.steps.exercise_code import ExerciseCode, class_in, methods_of
from consensus_lab.course.steps.methods import INDENT, indent_in, is_unwritten, method_in, reindented, with_method
from consensus_lab.grading.admission import both_define
from consensus_lab.grading.exercise_text import Function, first_line_of, parse
from consensus_lab.grading.lessons import Lesson, find_lesson
from consensus_lab.grading.own_modules import outside_modules
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.teaching.own_server.class_list import (
    EARLIER_LESSONS,
    Entry,
    extended,
    listable_classes,
    method_that_lists,
)
from consensus_lab.zookeeper.teaching.own_server.parts import RULES, ServerRule

PEER = "MyPeer"
ENSEMBLE = "MyEnsemble"
NEEDS_A_MODULE = "{rule} was not filled in, because it needs your module {module}. Copy both into this lesson by hand."


def fill_in(lesson: Lesson, text: str, earlier: Mapping[str, EarlierFile]) -> Filled:
    """Fill in the blank rules of `MyPeer`, and write the list of `MyEnsemble` or extend an earlier fill's list."""
    codes = {name: ExerciseCode(find_lesson(name), earlier[name].text) for name in EARLIER_LESSONS if name in earlier}
    own_code = ExerciseCode(lesson, text)
    filled = []
    begun = []
    remedies = []
    listed: dict[str, Entry] = {}  # by the name of the lesson
    for rule in RULES:
        code = codes.get(rule.lesson)
        if code is None or rule.name not in code.written_rules(rule.exercise):
            continue
        if rule.exercise in listable_classes(rule.lesson):
            entry = listed.setdefault(rule.lesson, Entry(earlier[rule.lesson].folder, set()))
            entry.classes.add(rule.exercise)
        elif own_code.is_as_given(PEER, rule.name):
            source = code.needed_by(rule.exercise)
            if obstacle := _why_not_copied(rule, source, text, lesson):
                remedies.append(obstacle)
            elif changed := _with_copy_of(rule, source, lesson, text):
                text = changed
                filled.append(f"{PEER}.{rule.name}")
        elif rule.name in methods_of(own_code.module, PEER) and rule.name not in own_code.written_rules(PEER):
            begun.append(f"{PEER}.{rule.name}")

    uses_earlier_work = bool(filled or listed)
    method = _new_list(lesson, text, listed)
    if method:
        text = with_method(text, lesson, ENSEMBLE, method)
        filled.append(f"{ENSEMBLE}.rules")
    return Filled(text, tuple(filled), report_on(filled, begun, remedies, uses_earlier_work=uses_earlier_work))


def _why_not_copied(rule: ServerRule, source: str, text: str, lesson: Lesson) -> str:
    """What the learner has to do about a rule that cannot be copied into `MyPeer`. Empty if nothing is in its way."""
    modules = outside_modules(source) - outside_modules(text)
    if modules:
        return tr(NEEDS_A_MODULE, rule=rule.name, module=min(modules))
    clashing = _clashing_helpers(rule, source, text, lesson)
    return both_define(min(clashing), rule.exercise, PEER) if clashing else ""


def _new_list(lesson: Lesson, text: str, listed: Mapping[str, Entry]) -> str | None:
    """The new method of `MyEnsemble`, indented like the file. None if the present one must stay."""
    indent = indent_in(text, ENSEMBLE)
    if _has_blank_list(lesson, text):
        return reindented(method_that_lists(listed), INDENT, indent)
    present = reindented(method_in(text, ENSEMBLE) or "", indent, INDENT)
    method = extended(present, listed)
    return reindented(method, INDENT, indent) if method else None


def _has_blank_list(lesson: Lesson, text: str) -> bool:
    if method_in(text, ENSEMBLE) is None:
        return True
    # `is_unwritten` alone would overlook a note in place of the blank's question.
    return is_unwritten(text, lesson, ENSEMBLE) and ExerciseCode(lesson, text).is_as_given(ENSEMBLE, "rules")


def _members_of(module: ast.Module, class_name: str) -> dict[str, str]:
    """The code of each method and constant of a class, without its comments and layout."""
    node = class_in(module, class_name)
    return {name: ast.dump(member) for member in (node.body if node else ()) for name in _names_bound_by(member)}


def _clashing_helpers(rule: ServerRule, source: str, text: str, lesson: Lesson) -> set[str]:
    """The names that mean different things in the rule's class and in `MyPeer`. Filling in runs no code to tell."""
    copied = _members_of(parse(source), rule.exercise)
    present = _members_of(ExerciseCode(lesson, text).module, PEER)
    return {name for name in copied.keys() & present.keys() if copied[name] != present[name]} - {rule.name}


def _without_members(body: str, names: Collection[str]) -> str:
    lines = body.split("\n")
    for node in reversed(parse(body).body):
        if _names_bound_by(node) & set(names):
            del lines[first_line_of(node) - 1 : node.end_lineno]
    return "\n".join(lines)


def _with_copy_of(rule: ServerRule, source: str, lesson: Lesson, text: str) -> str | None:
    """Copy a rule with its helpers, fields and imports from `source` into `MyPeer`, in place of its blank.

    Returns None if the copy would need a name that already has another meaning, or a base class of the learner's.
    """
    code = ExerciseCode(lesson, text)
    shared_helpers = _members_of(code.module, PEER).keys() - {rule.name}
    body = _without_members(method_in(source, rule.exercise) or "", shared_helpers)
    original = class_in(parse(source), rule.exercise)
    peer = class_in(code.module, PEER)
    if original is None or peer is None or list(map(ast.unparse, original.bases)) != ["Peer"]:
        return None
    # Without its `@dataclass`, the copy would lack the fields that the learner has added.
    present_decorators = list(map(ast.unparse, peer.decorator_list))
    decorators = [each for each in map(ast.unparse, original.decorator_list) if each not in present_decorators]
    definitions = _missing_definitions("\n".join([*decorators, body]), source, code.module)
    if definitions is None or rule.name not in _members_of(parse(source), rule.exercise):
        return None

    body = reindented(body, indent_in(source, rule.exercise), indent_in(text, PEER))
    old_body = method_in(text, PEER) or ""
    # If the rule is defined twice, the last definition is the blank, and the other is the learner's.
    blank = next(node for node in reversed(parse(old_body).body) if getattr(node, "name", "") == rule.name)
    body_lines = old_body.split("\n")
    body_lines[first_line_of(blank) - 1 : blank.end_lineno] = body.rstrip("\n").split("\n")
    lines = with_method(text, lesson, PEER, "\n".join(body_lines)).split("\n")
    above_class = [f"{definition}\n" for definition in definitions]
    if definitions:
        above_class.append("")
    above_class += [f"@{decorator}" for decorator in decorators]
    lines[first_line_of(peer) - 1 : first_line_of(peer) - 1] = above_class
    return "\n".join(lines)


def _missing_definitions(code: str, source: str, target: ast.Module) -> list[str] | None:
    """The imports, constants and helpers of `source` that this code needs and `target` lacks. None if one collides."""
    statements = list(_statements_of(parse(source)))
    used_names = _names_used_by(parse(code))
    needed: list[ast.stmt] = []
    while more := [node for node in statements if node not in needed and _names_bound_by(node) & used_names]:
        needed += more
        used_names.update(*map(_names_used_by, more))

    existing = {name: node for node in _statements_of(target) for name in _names_bound_by(node)}
    definitions = []
    for node in sorted(needed, key=statements.index):
        namesakes = [existing[name] for name in _names_bound_by(node) if name in existing]
        if any(ast.dump(namesake) != ast.dump(node) for namesake in namesakes):
            return None
        if namesakes:
            continue
        if isinstance(node, ast.Import | ast.ImportFrom):
            definitions.append(ast.unparse(node))
        else:
            definitions.append("\n".join(source.split("\n")[first_line_of(node) - 1 : node.end_lineno]))
    return definitions


def _statements_of(module: ast.Module) -> Iterator[ast.stmt]:
    """The statements of a file, with a separate import for each imported name."""
    for node in module.body:
        if isinstance(node, ast.ImportFrom):
            yield from (ast.ImportFrom(node.module, [alias], node.level) for alias in node.names)
        else:
            yield node


def _names_bound_by(node: ast.stmt) -> set[str]:
    if isinstance(node, ast.Import | ast.ImportFrom):
        return {(alias.asname or alias.name).partition(".")[0] for alias in node.names}
    if isinstance(node, ast.ClassDef | Function):
        return {node.name}
    return {part.id for part in ast.walk(node) if isinstance(part, ast.Name) and isinstance(part.ctx, ast.Store)}


def _names_used_by(node: ast.AST) -> set[str]:
    return {part.id for part in ast.walk(node) if isinstance(part, ast.Name)}
