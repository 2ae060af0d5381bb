"""`check` and `fuzz` name the rules of a user's file that never ran, and keep their exit codes."""

import pytest
from click.testing import CliRunner

from consensus_lab.cli import check, fuzz

MINE = """
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator

class Mine(Coordinator):
    def give_up(self, overdue, ctx):
        super().give_up(overdue, ctx)

    def conclude(self, verdict, ctx):
        super().conclude(verdict, ctx)
"""


@pytest.mark.long
@pytest.mark.parametrize(
    ("module", "options", "warns"),
    [
        (check, "--timeouts 0", True),
        (check, "--timeouts 1 --crashes 1", False),
        (check, "--timers late", True),
        (check, "--timers late --crashes 1 --timeouts 1", False),
        (check, "--timers late --losses 1 --eventually decided --cast participants=1", False),
        (check, "--timers late --losses 1 --timeouts 1 --engine numpy", False),
        (fuzz, "--seeds 5 --faults none", True),
        (fuzz, "--seeds 60", False),
        (fuzz, "--seeds 5 --faults none --workers 2", True),
        (fuzz, "--seeds 60 --workers 2", False),
    ],
)
def test_a_rule_that_never_ran_is_named(tmp_path, module, options, warns):
    (tmp_path / "mine.py").write_text(MINE, encoding="utf-8")
    result = CliRunner().invoke(module.command, [f"{tmp_path / 'mine.py'}:Mine", *options.split()], color=True)
    assert result.exit_code == 0, result.output
    assert ("Mine.give_up" in result.output) is ("never ran" in result.output) is warns
    assert "Mine.conclude" not in result.output
    assert not (warns and "\x1b[32m" in result.output)  # green
