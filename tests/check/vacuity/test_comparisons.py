"""A comparison that never saw two different values gets a warning, and a correct claim gets no false alarm."""

import ast
import os
import textwrap
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.check.vacuity.watched_comparisons import Compared, Comparison
from consensus_lab.cli import main

MODEL = """
from dataclasses import dataclass
from itertools import combinations
from consensus_lab.kernel import Cast, Process, invariant, message, upon

TERM = 1

@message
class Stand: pass
@message
class Ask: pass
@message
class Leader:
    term: int
    name: str

@dataclass
class Candidate(Process):
    @upon(Stand)
    def stand(self, stand, ctx):
        ctx.send("judge", Ask())

    @upon(Leader)
    def follow(self, leader, ctx):
        ctx.decide(leader)

@dataclass
class Judge(Process):
    has_chosen: bool = False

    @upon(Ask)
    def choose(self, ask, ctx):
        if not self.has_chosen:
            self.has_chosen = True
            ctx.broadcast(("a", "b"), Leader(1, ctx.sender))

def same_term(one, other):
    return one.value.term == other.value.term

def agree(one, other):
    return one.value == other.value

@invariant("SAME", "all follow one leader")
def same(view):
    pairs = list(combinations(view.decisions, 2))
{body}

def cast(candidates: int = 2):
    nodes = {{"a": Candidate(), "b": Candidate(), "judge": Judge()}}
    requests = tuple((me, Stand()) for me in "ab"[:candidates])
    return Cast("vote", nodes, requests=requests, {listed_as}=(same,))
"""
EACH_PAIR = "for one, other in pairs:\n    "
AGREEMENTS = [
    EACH_PAIR + "if one.value != other.value: return 'split'",
    EACH_PAIR + "if not one.value == other.value: return 'split'",
    EACH_PAIR + "if one.node != other.node and one.value != other.value: return 'split'",
    EACH_PAIR + "if one.value.term == other.value.term and one.value.name != other.value.name: return 'split'",
    EACH_PAIR + "if one.value.term != other.value.term: continue\n    if one.value != other.value: return 'split'",
    EACH_PAIR + "if same_term(one, other) and one.value != other.value: return 'split'",
    EACH_PAIR + "if one.value == other.value: continue\n    return 'split'",
    EACH_PAIR + "if not agree(one, other): return 'split'",
    EACH_PAIR + "if one.value.name < other.value.name or one.value.name > other.value.name: return 'split'",
    EACH_PAIR + "assert one.value == other.value",
    EACH_PAIR + "differ = one.value != other.value\n    if differ: return 'split'",
    "return None if all(one.value == other.value for one, other in pairs) else 'split'",
    "return 'split' if any(one.value != other.value for one, other in pairs) else None",
    "return next(('split' for one, other in pairs if one.value != other.value), None)",
    "seen = {}\nfor _, won in view.decisions:\n    if seen.setdefault(won.term, won) != won: return 'split'",
]
RIGHTLY_ONE_VALUE = [
    EACH_PAIR + "if same_term(one, other) and len({one.value, other.value}) > 1: return 'split'",
    EACH_PAIR + "if one.value.term != TERM: return 'another term'",
    "expected = len(view.cast.addresses) - 2\n" + EACH_PAIR + "if one.value.term != expected: return 'another term'",
    EACH_PAIR + "if len(one.value.name) != len(other.value.name): return 'another length'",
]
COMMANDS = [["check"], ["fuzz", "--seeds", "20", "--faults", "none"]]


def said(folder: Path, body: str, words: list[str], listed_as: str = "invariants") -> str:
    file = folder / "vote.py"
    file.write_text(MODEL.format(body=textwrap.indent(body, "    "), listed_as=listed_as), encoding="utf-8")
    result = CliRunner().invoke(main, [*words, str(file)], catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return result.output


@pytest.mark.long
@pytest.mark.parametrize("command", COMMANDS, ids=["check", "fuzz"])
@pytest.mark.parametrize("body", AGREEMENTS)
def test_agreement_gets_a_warning_only_with_one_candidate(tmp_path: Path, body: str, command: list[str]) -> None:
    assert "never saw two different values, only " in said(tmp_path, body, [*command, "--cast", "candidates=1"])
    assert "SAME may say little" not in said(tmp_path, body, command)


@pytest.mark.parametrize("command", [*COMMANDS, ["check", "--symmetry"]], ids=["check", "fuzz", "symmetry"])
def test_a_typo_gets_a_warning_although_values_vary(tmp_path: Path, command: list[str]) -> None:
    output = said(tmp_path, EACH_PAIR + "if one.value != one.value: return 'split'", command)
    assert "SAME may say little: `one.value != one.value` in line 47 has the same expression on both sides" in output


def test_the_warning_names_the_only_value(tmp_path: Path) -> None:
    output = said(tmp_path, AGREEMENTS[0], ["check", "--cast", "candidates=1"])
    assert "`one.value != other.value` in line 47 never saw two different values, only Leader(term=1, name=a)" in output


@pytest.mark.parametrize("body", RIGHTLY_ONE_VALUE)
def test_a_filter_a_fixed_value_or_a_size_needs_no_variety(tmp_path: Path, body: str) -> None:
    assert "weak:" not in said(tmp_path, body, ["check"])


def test_a_search_by_symmetry_may_see_only_one_of_two_equal_candidates(tmp_path: Path) -> None:
    assert "weak:" not in said(tmp_path, AGREEMENTS[0], ["check", "--symmetry"])


def test_a_goal_may_always_end_with_the_same_value(tmp_path: Path) -> None:
    words = [*COMMANDS[1], "--cast", "candidates=1"]
    assert "SAME may say little" not in said(tmp_path, AGREEMENTS[0], words, listed_as="eventually")


def watched_comparison() -> Comparison:
    return Comparison(Compared("a != b", 1, ast.NotEq, has_equal_sides=False, is_decisive=True))


def test_a_list_that_the_claim_changes_counts_as_two_values() -> None:
    comparison, values = watched_comparison(), [1]
    comparison.compare(values, [1])
    assert comparison.is_doubtful
    values.append(2)
    comparison.compare(values, [1, 2])
    assert not comparison.is_doubtful


@pytest.mark.skipif(not hasattr(os, "fork"), reason="a search has helpers only where it can fork")
@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
@pytest.mark.parametrize(("values", "is_doubtful"), [("aa", True), ("ab", False)])
def test_the_values_of_all_helpers_of_a_search_count_together(values: str, is_doubtful: bool) -> None:
    comparison = watched_comparison()
    for value in values:
        helper = os.fork()
        if helper == 0:
            try:
                comparison.compare(value, value)
            finally:
                os._exit(0)
        os.waitpid(helper, 0)
    assert comparison.is_doubtful == is_doubtful
