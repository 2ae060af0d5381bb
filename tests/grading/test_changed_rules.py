"""Wrong answers made by machine are the mistakes that students make."""

import ast
import textwrap

import pytest

from consensus_lab.grading.authoring.wrong_answers import changes, classes_in
from tests.grading.lessons import rule_lessons

PROMISE = """
    if prepare.ballot > self.promised:
        ctx.force(prepare)
        ctx.reply(Promise(prepare.ballot, self.accepted))
        self.restore(prepare)
"""
CHOOSE = "return max(told, key=lambda vote: vote.ballot).value if told else self.value"


def rule(body: str) -> ast.FunctionDef:
    text = f"def rule(self, ctx):\n{textwrap.indent(textwrap.dedent(body).strip(), '    ')}"
    return ast.parse(text).body[0]


def changed(body: str) -> dict[str, str]:
    """The body of each changed rule, by what was changed."""
    return {change.what: "\n".join(map(ast.unparse, change.rule.body)) for change in changes(rule(body))}


def test_a_comparison_is_wrong_at_the_boundary():
    found = changed(PROMISE)
    assert (
        "if prepare.ballot >= self.promised:"
        in found["prepare.ballot >= self.promised instead of prepare.ballot > self.promised"]
    )


def test_a_record_is_not_forced_or_not_written_or_written_too_late():
    found = changed(PROMISE)
    assert "ctx.append(prepare)" in found["append instead of force in ctx.force(prepare)"]
    assert "prepare)\n" not in found["without ctx.force(prepare)"].partition("ctx.reply")[0]
    late = found["ctx.force(prepare) after ctx.reply(Promise(prepare.ballot, self.accepted))"]
    assert late.index("ctx.reply") < late.index("ctx.force") < late.index("self.restore")


def test_a_record_written_by_a_method_comes_too_late():
    assert changed("self.keep(txn, ctx)\nctx.reply(ACK(txn.zxid))")[
        "self.keep(txn, ctx) after ctx.reply(ACK(txn.zxid))"
    ]


def test_a_change_replaces_the_highest_by_the_first_or_the_last():
    found = changed(CHOOSE)
    assert "list(told)[0].value" in found["the first instead of max(told, key=lambda vote: vote.ballot)"]
    assert "list(told)[-1].value" in found["the last instead of max(told, key=lambda vote: vote.ballot)"]
    assert changed("return max(a, b)")["the last instead of max(a, b)"] == "return b"


def test_a_condition_is_left_out():
    found = changed("if a and b:\n    ctx.reply(c)\nif d:\n    return")
    assert found["without the condition a and b"].startswith("ctx.reply(c)")
    assert found["without the condition a"].startswith("if b:")
    assert "return" not in found["without the condition d"]


@pytest.mark.long
@pytest.mark.parametrize("lesson", rule_lessons(), ids=lambda lesson: lesson.name)
def test_every_change_to_a_solution_gives_a_different_rule(lesson):
    for exercise in lesson.exercises:
        solution = classes_in(lesson, "solution.py")[exercise.name]
        original = next(part for part in solution.body if getattr(part, "name", "") == exercise.rule)
        made = list(changes(original))
        texts = [ast.unparse(change.rule) for change in made]
        assert len({change.what for change in made}) == len(set(texts)) == len(texts)
        assert ast.unparse(original) not in texts
        for text in texts:
            compile(text, exercise.name, "exec")
