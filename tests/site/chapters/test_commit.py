"""What the chapters on two- and three-phase commit say of their sliders and wrong attempts is true of the runs."""

import re
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.board.deck import deck_of
from consensus_lab.cli import main
from consensus_lab.protocols.three_phase_commit.teaching.widgets import crash_or_partition
from consensus_lab.protocols.two_phase_commit.teaching.widgets import crash_in_two_phases
from consensus_lab.scenarios.scenario import load_scenario


def moments_with(word, widget, **position):
    moments = widget.controls()[0].values
    return [moments[each] for each in moments if widget.show(moment=each, **position).sentence.startswith(word)]


@pytest.mark.long
def test_every_rule_in_doubt_blocks_or_splits():
    widget = crash_in_two_phases
    found = {
        name: [len(moments_with(word, widget, rule=rule)) for word in ("Blocked", "Split")]
        for rule, name in widget.controls()[1].values.items()
    }
    assert found == {"it waits": [4, 0], "it aborts": [0, 2], "it commits": [0, 1], "it asks its peer": [2, 0]}


@pytest.mark.long
def test_a_backup_copes_with_every_crash_but_not_with_a_partition():
    widget = crash_or_partition
    crash, cut = widget.controls()[1].values
    assert len(moments_with("p1 and p2", widget, fault=crash, rule="termination")) == len(widget.controls()[0].values)
    assert moments_with("Split", widget, fault=cut, rule="termination") == ["writing PreCommit"]
    assert moments_with("Split", widget, fault=crash, rule="skeen") == ["PreCommit to p1"]


def last_slide(story):
    deck = deck_of(load_scenario(f"two-phase-commit/{story}").perform())
    return deck.slide(deck.last)


def test_the_board_shows_no_votes_where_nobody_was_asked():
    cells = last_slide("one-phase").scene.board.body.cells
    assert {chip.text for chip in cells.values()} == {"got 30", "can't pay", "commit", "abort"}


def test_a_participant_that_gives_up_is_not_said_to_ask():
    assert "asks" not in last_slide("aborts-alone").sentence


@pytest.mark.parametrize(
    ("last_step", "outcome"),
    [
        ("run until p2.state = READY\nsync p2", "decided Abort(T1)"),
        ("run until p2.state = PRECOMMIT\nsync p2", "undecided"),
    ],
    ids=["before PreCommit", "after PreCommit"],
)
def test_three_phase_commit_blocks_after_a_total_failure_once_precommit_is_written(last_step, outcome, tmp_path):
    nodes = ("coordinator", "p1", "p2")
    lines = [
        "title: Every node crashes and restarts",
        "protocol: three-phase-commit",
        "cast: variant=termination",
        "",
        "submit coordinator Begin",
        last_step,
        *(f"crash {node}" for node in nodes),
        *(f"recover {node}" for node in nodes),
        "run for 20 s",
        *(f"expect {node} {outcome}" for node in nodes),
    ]
    story = tmp_path / "story.txt"
    story.write_text("\n".join(lines), "utf-8")
    end = load_scenario(str(story)).perform().end
    assert bool(end.decisions) == (outcome != "undecided")


@pytest.mark.long
@pytest.mark.parametrize("edition", ["pages", "zh"])
def test_the_searches_with_a_withdrawal_end_as_the_chapter_says(edition, tmp_path, monkeypatch):
    chapter = (Path(__file__).parents[3] / "site" / edition / "three-phase-commit.md").read_text(encoding="utf-8")
    commands = re.findall(r"^consensus-lab (check .*withdrawal.*)$", chapter.replace("\\\n", ""), re.MULTILINE)
    monkeypatch.chdir(tmp_path)
    late_lock, as_on_the_card = (CliRunner().invoke(main, [*line.split(), "--seconds", "900"]) for line in commands)
    assert late_lock.output.startswith("Money from nothing: coordinator committed")
    assert "p1 crashes." in late_lock.output
    assert as_on_the_card.output.startswith("proved within this bound")
