"""`fuzz` without options tries aimed faults, too, and `--seconds` is used up."""

import re
from dataclasses import replace
from itertools import count
from types import SimpleNamespace

import pytest
from click.testing import CliRunner

from consensus_lab.check import explore
from consensus_lab.check.engine.bounds import Budget
from consensus_lab.cli import check, fuzz, main
from tests.check.fuzz import raft_members

pytestmark = pytest.mark.long
MODEL = raft_members.__file__


def invoke(*words):
    return CliRunner().invoke(main, words)


def test_plain_fuzz_finds_the_bug_in_the_change_of_members():
    found = invoke("fuzz", MODEL, "--no-shrink")
    assert found.exit_code == 1, found.output
    assert "two committed logs differ" in found.output
    again = found.output.split("To repeat only this seed, add ")[1].splitlines()[0].split()
    assert invoke("fuzz", MODEL, *again, "--no-shrink").exit_code == 1


@pytest.mark.soak(in_ci=["1001"], covering="one range of seeds besides the default one")
@pytest.mark.parametrize("first", [1_001, 2_001, 3_001])
def test_its_aimed_seeds_find_it_from_other_first_seeds(first):
    assert fuzz.make_campaign(raft_members.cast(), None, fuzz.STEPS, fuzz.AIMED).run(range(first, first + 1_000))


def test_the_repair_survives(amount):
    result = invoke("fuzz", MODEL, "--cast", "repaired=1", "--seeds", str(amount(50, soak=3_000)), "--seconds", "600")
    assert result.exit_code == 0, result.output
    assert "seeds survived --schedule aimed" in result.output


def test_more_seeds_fill_the_seconds(monkeypatch):
    """With a clock that goes on by a second whenever it is read."""
    monkeypatch.setattr(fuzz, "time", SimpleNamespace(monotonic=count().__next__))
    monkeypatch.setattr(fuzz, "command_start_time", lambda: 0)
    result = invoke("fuzz", "two-phase-commit", "--faults", "none", "--seconds", "3000", "--workers", "1")
    assert result.exit_code == 0, result.output
    assert int(re.search(r"([\d,]+) seeds survived", result.output)[1].replace(",", "")) > 1_000


def test_seconds_that_end_before_the_aimed_seeds_say_so():
    result = invoke("fuzz", "two-phase-commit", "--seconds", "0.0001", "--workers", "1")
    assert (result.exit_code, "no time was left for --schedule aimed" in result.output) == (3, True)


def test_walks_go_on_until_the_seconds_are_over(monkeypatch):
    def with_such_a_clock(cast, **options):
        return replace(explore(cast, **options), budget=Budget(None, options["seconds"], None, 0, count().__next__))

    monkeypatch.setattr(check, "explore", with_such_a_clock)
    result = invoke("check", "two-phase-commit", "--order", "walks", "--seconds", "50000")
    assert "ended by: the limit of 50000 seconds" in result.output
