"""``consensus-lab sweep``: its kinds, its exit codes, and what it refuses in a sentence."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from consensus_lab.cli import main


def sweep(*words: object) -> Result:
    return CliRunner().invoke(main, ["sweep", *map(str, words)])


def test_seeds_hold(tmp_path: Path) -> None:
    report = tmp_path / "report.json"
    shown = sweep("seeds", "two-phase-commit", "--seeds", 5, "--workers", 1, "--json", report)
    assert shown.exit_code == 0
    assert shown.output.startswith("5 seeds: ")
    assert json.loads(report.read_text())["counters"]["survived"] == 5


@pytest.mark.long
def test_a_grid_of_bounds_is_swept() -> None:
    shown = sweep("bounds", "two-phase-commit", "--crashes", "0-1", "--losses", "0-1", "--workers", 1)
    assert shown.exit_code == 0
    assert shown.output.startswith("4 bounds: 4 proved, ")
    assert "a proof leaves some runs out" in shown.output


@pytest.mark.long
def test_a_failure_is_named_and_exits_with_1() -> None:
    target = "consensus_lab.protocols.two_phase_commit.teaching.wrong_variants:AbortsAlone"
    words = f"participant={target}"
    shown = sweep("bounds", "two-phase-commit", "--cast", words, "--crashes", "0-1", "--workers", 1)
    assert shown.exit_code == 1
    assert "  crashes 1, losses 0, duplicates 0  Split decision: " in shown.output


def test_it_exits_with_3_if_a_limit_was_reached() -> None:
    shown = sweep("bounds", "two-phase-commit", "--crashes", "2", "--states", 100, "--workers", 1)
    assert shown.exit_code == 3
    assert "  crashes 2, losses 0, duplicates 0  not falsified within this budget" in shown.output


@pytest.mark.parametrize("kind", ["seeds", "bounds", "mutants", "submissions"])
def test_the_help_of_every_kind_has_an_example(kind: str) -> None:
    shown = sweep(kind, "--help")
    assert "Examples:" in shown.output
    assert f"consensus-lab sweep {kind}" in shown.output


@pytest.mark.parametrize(
    ("words", "why"),
    [
        (("seeds", "chord"), "protocols are "),
        (("seeds", "paxos", "--cast", "proposers"), "a cast's parameter is written NAME=VALUE"),
        (("bounds", "paxos", "--crashes", "2-1"), "crashes must be FROM-TO with the smaller number first, not 2-1"),
        (
            ("bounds", "paxos", "--crashes", "some"),
            "crashes must be a whole number or FROM-TO, such as 0-2, not 'some'",
        ),
        (("bounds", "paxos", "--crashes", "0..2"), "must be a whole number or FROM-TO, such as 0-2, not '0..2'"),
        (("mutants", "chord"), "there is no protocol 'chord'"),
        (("seeds", "paxos", "--tls-ca", __file__), "TLS needs all three of --tls-ca, --tls-cert and --tls-key"),
        (
            ("seeds", "paxos", "--tls-ca", __file__, "--tls-cert", __file__, "--tls-key", __file__),
            "need --scheduler tls://HOST:PORT",
        ),
    ],
)
def test_invalid_options_are_refused_with_a_sentence(words: tuple[str, ...], why: str) -> None:
    shown = sweep(*words)
    assert shown.exit_code == 2
    assert why in shown.output
    assert "Traceback" not in shown.output
