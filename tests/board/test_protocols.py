"""What the boards of the commit protocols, Paxos and Multi-Paxos must show."""

from consensus_lab.board.deck import deck_of
from consensus_lab.scenarios.scenario import load_scenario


def boards_of(story):
    deck = deck_of(load_scenario(story).perform())
    return [deck.scene(at).board for at in range(deck.last + 1)], deck.scene(deck.decisive).board


def words(board):
    return {chip.text for chip in board.body.cells.values()}


def test_the_crash_that_blocks_two_phase_commit_never_blocks_three_phase_commit():
    _, two = boards_of("two-phase-commit/coordinator-crashes-undecided")
    assert {"blocked", "locked"} <= words(two)
    for story in ("coordinator-crashes-undecided", "coordinator-crashes-prepared"):
        assert not any("blocked" in words(board) for board in boards_of(f"three-phase-commit/{story}")[0])


def test_a_value_is_chosen_on_the_board_before_any_process_knows_it():
    _, board = boards_of("paxos/one-proposer")
    assert [chip.look for chip in board.body.cells.values()] == ["hollow", "hollow"]  # solid means "known"
    assert not any("knows" in chip.text for chip in board.badges.values())


def test_the_board_says_where_the_quorums_meet_and_where_they_do_not():
    assert boards_of("paxos/highest-wins")[1].note.text.endswith("1.p2 and the promises for 2.p1 overlap in a2.")
    assert boards_of("paxos/quorums-that-do-not-meet")[1].note.text.endswith("don't overlap.")
    assert boards_of("paxos/promise-forgotten")[1].note.text == "a2 voted in 1.p1, but did not report that to 1.p2."


def test_a_hole_is_shown_until_a_no_op_fills_it():
    boards, _ = boards_of("multi-paxos/hole")
    texts = [board.body.cells["s2", 2].text for board in boards if ("s2", 2) in board.body.cells]
    assert list(dict.fromkeys(texts)) == ["hole", "no-op"]


def test_the_caller_s_belief_differs_from_the_truth_after_a_lost_answer():
    _, board = boards_of("ping/answer-lost")
    assert [board.body.cells[node, "A1"].text for node in ("caller", "server")] == ["unknown", "booked"]
