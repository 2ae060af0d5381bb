"""Three lectures, given in a real terminal by the keys that a teacher presses: the point of each is on the screen."""

from pathlib import Path

import pytest

from tests.tui.screens import size_id
from tests.tui.terminal import Terminal, terminal

pytestmark = pytest.mark.long

SIZES = [(80, 24), (120, 40), (160, 45), (200, 60)]


def shows(lab: Terminal, *facts: str) -> None:
    """Wait until all of this is on the screen, however its lines are broken."""
    lab.wait(lambda text: all(fact in plain(text) for fact in facts))


def plain(text: str) -> str:
    """The words on the screen, without the frames of the panes."""
    return " ".join(text.replace("│", " ").split())


@pytest.mark.soak(in_ci=["120x40"], covering="panes beside the diagram")
@pytest.mark.parametrize("size", SIZES, ids=size_id)
def test_why_two_phase_commit_blocks(size: tuple[int, int], tmp_path: Path) -> None:
    with terminal(tmp_path, size, "two-phase-commit/coordinator-crashes-undecided") as lab:
        shows(lab, "step 0/22")
        lab.keys(".")
        shows(lab, "step 5/22", "¶")
        lab.keys(".")
        shows(lab, "blocked: p1 and p2 wait for the decision from coordinator, which is down")


@pytest.mark.soak(in_ci=["80x24"], covering="ballots on the arrows of the narrowest lanes")
@pytest.mark.parametrize("size", SIZES, ids=size_id)
def test_how_two_paxos_proposers_duel(size: tuple[int, int], tmp_path: Path) -> None:
    with terminal(tmp_path, size, "paxos/duel") as lab:
        shows(lab, "step 0/162", "p1 wants red")
        lab.keys("r")
        shows(lab, "run until")
        lab.keys("a refusal", "Enter")
        refusal = "a1 receives Accept 1.p1 red from p1, and rejects it, because a1 promised 1.p2, which is higher"
        why_both_cannot_win = "p1 and p2 meet in a1 and a2"
        shows(lab, refusal, "⊘", why_both_cannot_win)
        lab.keys("r")
        shows(lab, "run until")
        lab.keys("p2.ballot = Ballot(2, p2)", "Enter")
        shows(lab, "p2's timer", "Prepare 2.p2", "Accept 2.p1")  # The ballot stands on the arrow.


@pytest.mark.soak_only(ci_runs="test_how_two_paxos_proposers_duel", cases=["200x60"])
@pytest.mark.parametrize("size", SIZES, ids=size_id)
def test_how_zab_recovers_after_its_leader_dies(size: tuple[int, int], tmp_path: Path) -> None:
    with terminal(tmp_path, size, "zab/commit-survives") as lab:
        shows(lab, "step 0/")
        lab.keys("g", "4", "6", "Enter", "Right")
        shows(lab, "n3 crashes", "n3 ✗")
        lab.keys("r")
        shows(lab, "run until")
        lab.keys("a new leader", "Enter")
        shows(lab, "decides Elected n2")
        lab.keys("End")
        shows(lab, "✓ a leader and a quorum serve clients")


ON_THE_BOARD = "import sys; from consensus_lab.cli import main; main(['play', sys.argv[1]])"


@pytest.mark.soak_only(ci_runs="test_how_two_paxos_proposers_duel")
def test_a_lecture_on_the_board_begins_again_in_the_theme_that_was_chosen(tmp_path: Path) -> None:
    settings, grounds = f"env -u NO_COLOR XDG_CONFIG_HOME={tmp_path}", []
    for start in ("first", "second"):
        (tmp_path / start).mkdir()
        with terminal(tmp_path / start, (80, 24), "two-phase-commit/commits", env=settings, play=ON_THE_BOARD) as lab:
            shows(lab, "0/", "← → rounds")
            grounds.append(lab.run("capture-pane", "-p", "-e", "-t", "lab").splitlines()[0])
            lab.keys("T", "NPage", "c", "1")
            shows(lab, "Your own branch, from round 1", "✗ crashes")
    assert grounds[0] != grounds[1]
