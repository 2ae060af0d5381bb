"""The motion of the terminal's picture, frame by frame. A number drives it, so no test needs a clock."""

from dataclasses import replace

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.board.slide import Arrow, Card, Frame, Scene, Slide
from consensus_lab.board.terminal import draw, motion_seconds
from consensus_lab.board.terminal.motion import moment_between
from consensus_lab.presentation.picture import Board, Chip, Column, Grid, Standing
from consensus_lab.scenarios.scenario import load_scenario

NODES = ("n1", "n2")
MEMBERS = tuple(Card(node, "server", Chip("follower")) for node in NODES)
CANDIDATE = Card("n1", "server", Chip("candidate"), standing=Standing("contender"))
ENTRY = Chip("A", look="hollow")


def scene_with(cells, cards=MEMBERS, **others):
    grid = Grid(NODES, {0: Column()}, {(node, 0): chip for node, chip in cells.items()})
    return Scene(Board({}, grid), cards, **others)


def slide_after(before, after):
    return Slide("Title", after, Frame((before, after)), "A sentence.", "", 1, 1, ["start", "next"])


def frames(slide, count=20):
    return [draw(slide, 80, 24, progress=step / count) for step in range(count + 1)]


def line_of(drawing, node):
    return next(line for line in drawing.plain().splitlines() if f" {node} " in line)


def test_the_sender_changes_first_then_the_token_travels_and_only_then_the_receiver_changes():
    arrow = Arrow("n1", "n2", "Store A", "Store", "arrived", token=ENTRY)
    *moving, still = frames(slide_after(scene_with({}), scene_with({"n1": ENTRY, "n2": ENTRY}, arrows=(arrow,))))
    assert all(" A " in line_of(frame, "n1") and " A " not in line_of(frame, "n2") for frame in moving)
    assert not any("▶" in frame.plain() for frame in moving)
    assert len({frame.plain().index("[A]") for frame in moving}) > 10
    assert " A " in line_of(still, "n2")
    assert "▶" in line_of(still, "n2")


def test_a_timer_drains_before_its_node_becomes_a_candidate():
    full = Chip("bar", gauge=1.0)
    before = scene_with({"n1": full._replace(gauge=0.9), "n2": full})
    after = scene_with({"n1": full, "n2": full._replace(gauge=0.5)}, cards=(CANDIDATE, MEMBERS[1]))
    drawings = frames(slide_after(before, after))
    waiting = [frame for frame in drawings if "follower" in line_of(frame, "n1")]
    bars = [line_of(frame, "n1").count("█") for frame in waiting]
    assert bars == sorted(bars, reverse=True)
    assert bars[0] > 5
    assert bars[-1] == 0
    assert "candidate" in line_of(drawings[-1], "n1")
    assert len({spot for frame in drawings for spot in frame.spots if spot.what == "n1"}) == 1


def test_a_tear_runs_across_and_the_alarm_waits_for_the_still():
    split = {"sides": (("n1",), ("n2",)), "cuts": frozenset({("n1", "n2"), ("n2", "n1")}), "alarm": "✗ Harm."}
    *moving, still = frames(slide_after(scene_with({}), scene_with({}, **split)))
    lengths = [frame.plain().count("╱") for frame in moving]
    assert lengths[0] == 0 < lengths[10] < lengths[-1]
    assert not any("Harm" in frame.plain() for frame in moving)
    assert "Harm" in still.plain()


def test_nothing_moves_in_a_round_without_a_message_or_a_change():
    scene = scene_with({})
    assert motion_seconds(slide_after(scene, replace(scene))) == 0


@pytest.mark.long
@pytest.mark.parametrize("story", ["raft/stale-leader", "paxos/value-adopted", "zab/trunc", "zookeeper/herd-effect"])
def test_every_frame_of_a_story_fills_the_window_and_has_all_nodes(story):
    deck = deck_of(load_scenario(story).perform())
    for at in range(1, deck.last + 1):
        slide = deck.slide(at)
        for frame in frames(slide, count=5):
            assert len(frame.lines) == 24
            assert all(card.name in frame.plain() for card in slide.scene.cards)


def while_tokens_travel(story, at):
    deck = deck_of(load_scenario(story).perform())
    return moment_between(deck.scene(at - 1), deck.scene(at), 0.9).scene


@pytest.mark.parametrize(("story", "at"), [("normal", 4), ("election-restriction", 11), ("figure-7", 7)])
def test_no_entry_is_committed_before_its_copies_or_before_the_leader_knows(story, at):
    scene = while_tokens_travel(f"raft/{story}", at)
    grid = scene.board.body
    (leader,) = [card.name for card in scene.cards if card.standing.rank == "leader"]
    running = {card.name for card in scene.cards if card.status == "up"}  # A crashed leader may have known more.
    for index in {index for (row, index), chip in grid.cells.items() if chip.look == "solid" and row in running}:
        assert grid.cells[leader, index].look == "solid"
        assert sum((row, index) in grid.cells for row in grid.rows) > len(grid.rows) / 2


def test_the_client_is_answered_only_after_the_replies_have_arrived():
    assert {arrow.to for arrow in while_tokens_travel("raft/normal", 8).arrows} == {"s1"}


def test_no_message_travels_to_a_node_that_has_yet_to_restart():
    scene = while_tokens_travel("raft/figure-8-without-rule", 6)
    assert [card.status for card in scene.cards if card.name == "s1"] == ["up"]
