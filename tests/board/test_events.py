"""A picture says what has happened in its round without any message: faults, their ends, and timeouts."""

from consensus_lab.board.changes import with_changes
from consensus_lab.board.deck import deck_of
from consensus_lab.board.terminal import draw
from consensus_lab.presentation.picture import Board, Chip, Column, Grid
from consensus_lab.scenarios.scenario import load_scenario


def events_of(story: str) -> list[tuple[str, str]]:
    """The node and the words of each event of a story. An event of the network has no node."""
    deck = deck_of(load_scenario(story).perform())
    events = []
    for at in range(deck.last + 1):
        scene = deck.scene(at)
        events += [(card.name, card.event) for card in scene.cards if card.event]
        if scene.event:
            events.append(("", scene.event))
    return events


def test_a_crash_and_a_restart_are_told_once_each():
    events = events_of("two-phase-commit/crash-before-telling")
    assert [words for node, words in events if node == "coordinator"] == ["just went down", "just restarted"]


def test_only_the_node_whose_timer_begins_a_round_has_timed_out():
    assert events_of("raft/normal") == [("s1", "timer ran out")]


def test_the_end_of_a_partition_is_told_once():
    assert events_of("copies/two-writers").count(("", "The link left ↔ right works again.")) == 1


def test_a_box_has_settled_only_in_the_round_in_which_it_becomes_solid():
    def has_settled(old: Chip, new: Chip) -> bool:
        before, after = (Board({}, Grid(("a",), {1: Column()}, {("a", 1): chip})) for chip in (old, new))
        return with_changes(before, after).body.cells["a", 1].settled

    hollow, solid = Chip("A", look="hollow"), Chip("A", look="solid")
    assert [has_settled(hollow, solid), has_settled(solid, solid), has_settled(solid, hollow)] == [True, False, False]


def test_a_cell_that_was_only_hidden_from_a_proposer_is_not_new():
    deck = deck_of(load_scenario("paxos/value-adopted").perform())
    assert deck.scene(9).board.body.title == "what p2 knows"
    cells = deck.scene(10).board.body.cells
    assert {(row, ballot.proposer, chip.text) for (row, ballot), chip in cells.items() if chip.new} == {
        ("a1", "p2", "red"),
        ("a2", "p2", "red"),
    }


def events_in_script(tmp_path, script: str) -> list[tuple[str, str]]:
    story = tmp_path / "story.txt"
    story.write_text(f"title: A story\nprotocol: raft\ncast: servers=3, clients=0, commands=0\n{script}")
    return events_of(str(story))


def test_a_leader_that_learns_of_a_newer_term_steps_down_and_one_that_crashes_does_not(tmp_path):
    assert ("s1", "stepped down") in events_of("raft/stale-leader")
    events = events_in_script(tmp_path, "fire s1 ElectionTimeout\nrun until s1.commit_index = 1\ncrash s1\n")
    assert events[-1] == ("s1", "just went down")


def test_neither_a_proposer_nor_the_holder_of_a_lock_steps_down():
    events = events_of("paxos/duel") + events_of("zookeeper/exclusive-lock")
    assert not [node for node, words in events if words == "stepped down"]


def test_a_server_that_is_drawn_only_while_it_is_down_is_seen_to_restart():
    events = events_of("zookeeper/server-restarts")
    assert [words for node, words in events if node == "zk"] == ["just went down", "just restarted"]


def scene_of(story: str, at: int):
    return deck_of(load_scenario(story).perform()).scene(at)


def picture_of(story: str, at: int) -> list[str]:
    return draw(deck_of(load_scenario(story).perform()).slide(at), 80, 24).plain().splitlines()


def test_a_token_says_that_its_message_is_duplicated_or_delayed():
    def labels(story: str, at: int) -> list[str]:
        return [arrow.token.label for arrow in scene_of(story, at).arrows if not arrow.is_earlier]

    assert [labels("ping/message-twice", at) for at in (2, 3, 4)] == [["2 copies:"], [""], ["duplicate:"]]
    assert labels("two-phase-commit/late-request", 3) == labels("two-phase-commit/late-request", 5) == ["delayed:"]
    assert scene_of("ping/message-twice", 2).bubble.text.startswith("(copied by the network) ")
    assert scene_of("two-phase-commit/late-request", 3).bubble.text.startswith("(delayed by the network) ")


def test_the_arrival_of_the_votes_belongs_to_the_phase_of_voting():
    votes, announcement = (scene_of("three-phase-commit/commits", at) for at in (3, 4))
    assert {arrow.technical_name for arrow in votes.arrows} == {"Yes"}
    assert (votes.board.phases.current, announcement.board.phases.current) == (0, 1)


def test_a_promise_that_a_tally_lacks_is_seen_in_flight():
    arrows = scene_of("multi-paxos/majority-lost", 1).arrows
    assert [(arrow.sender, arrow.fate) for arrow in arrows] == [("s2", "arrived"), ("s3", "flying")]


def test_a_client_outside_of_the_picture_speaks_under_its_name():
    assert 'client: "Please save red."' in "".join(picture_of("copies/two-writers", 2))


def test_each_refused_message_says_so_beside_its_line():
    lines = picture_of("paxos/without-p1", 4)
    above_tips = [lines[row - 1] for row, line in enumerate(lines) if "⊘" in line]
    assert len(above_tips) == 3
    assert all("rejected" in line for line in above_tips)
