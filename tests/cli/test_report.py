"""What the terminal says of a performance as a whole."""

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main


def test_a_temporary_violation_is_reported():
    shown = CliRunner().invoke(main, ["run", "three-phase-commit/partition-splits", "--quiet"])
    assert shown.exit_code == 0
    assert "✗ Early commit: coordinator decided" in shown.output


@pytest.mark.parametrize(
    ("language", "line"), [("en", "c1           considers its job counted"), ("zh", "c1           认为")]
)
def test_a_decision_with_words_of_its_own_is_printed_in_them(language, line):
    shown = CliRunner().invoke(main, ["run", "zookeeper/uncounted-job", "--lang", language])
    assert line in shown.output
    assert "{client}" not in shown.output


def test_a_printed_legend_leaves_out_boxes_that_only_their_color_tells_apart():
    shown = CliRunner().invoke(main, ["run", "zookeeper/uncounted-job", "--rounds"])
    assert "round 1 of" in shown.output
    assert "outlined box" not in shown.output
