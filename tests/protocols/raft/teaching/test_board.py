"""What the board of Raft shows and says, in its stories and after a viewer's faults."""

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.board.slide import Frame
from consensus_lab.board.terminal.scrolling import windows_of
from consensus_lab.board.variants import variant_of
from consensus_lab.language.bad_input import BadInput
from consensus_lab.protocols import raft
from consensus_lab.protocols.raft.teaching.board import LOG, MATCH, NEXT, TIMER
from consensus_lab.protocols.raft.variants import VARIANTS
from consensus_lab.scenarios.free.boards import free_board
from consensus_lab.scenarios.free.typed import request_of
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim.reading import read_choice
from consensus_lab.site.browser.offers import experiments_in
from consensus_lab.site.widgets.runs import played
from consensus_lab.tui.board.menus import named
from tests.board.what_if.every_fault import branch_at, inject
from tests.board.what_if.test_branches import branch, gone_on
from tests.board.what_if.test_classic_what_ifs import said


def column(deck, at, key):
    cells = deck.scene(at, details=True).board.body.cells
    return {row: chip for (row, each), chip in cells.items() if each == key}


def story(name):
    return deck_of(load_scenario(f"raft/{name}").perform())


def card(deck, at, node):
    return next(each for each in deck.scene(at).cards if each.name == node)


def facts(deck, at, node):
    return [fact.text for fact in card(deck, at, node).standing.facts]


def tally(deck, at, node):
    return card(deck, at, node).standing.tally


def detailed_tally(deck, at, node):
    return deck.scene(at, details=True).board.standings[node].tally


def free(rounds, *parameters, nodes=None):
    return gone_on(branch_at(deck_of(free_board("raft", nodes, parameters).perform()), 0), rounds)


def test_all_timers_begin_full_and_have_run_down_by_different_shares_when_the_first_fires():
    deck = free(1)
    assert {bar.gauge for bar in column(deck, 0, TIMER).values()} == {1}
    assert deck.sentence(1).startswith("s4 times out")
    shares = {node: bar.gauge for node, bar in column(deck, 1, TIMER).items()}
    assert shares.pop("s4") > 0.9  # A candidate has restarted its timer.
    assert len(set(shares.values())) == 4
    assert max(shares.values()) < 1


def test_an_entry_is_solid_only_where_it_is_known_to_be_committed():
    deck = deck_of(load_scenario("raft/normal").perform())
    at = deck.decisive
    assert {row: chip.look for row, chip in column(deck, at, (LOG, 2)).items()} == {
        "s1": "solid",
        "s2": "hollow",
        "s3": "hollow",
    }
    assert [chip.text for chip in column(deck, at, NEXT).values()] == ["3", "3", "2", "2"]
    assert [chip.text for chip in column(deck, at, MATCH).values()] == ["2", "2", "1", "1"]


def test_a_vote_is_dashed_until_it_is_on_disk_and_a_crash_takes_it_back():
    deck = branch("raft/normal", 1, "deliver s1 -> s2 RequestVote", "crash s2", rounds=0)
    assert facts(deck, deck.last - 1, "s2") == ["term 1 (writing)", "voted for s1 (writing)"]
    assert facts(deck, deck.last, "s2") == ["term 0"]


def test_the_first_figure_shows_no_idea_before_its_narration_does():
    deck = story("normal")
    assert list(deck.scene(0).board.body.columns) == [TIMER]
    assert facts(deck, 0, "s1") == []
    last = deck.scene(deck.last).board.body
    assert sorted(last.columns) == [(LOG, 1), (LOG, 2), TIMER]
    assert (last.cells["s5", (LOG, 2)].text, last.cells["s5", (LOG, 2)].label) == ("A", "")


def test_a_tally_counts_the_votes_that_have_arrived_and_stays_when_they_elect():
    deck = story("normal")
    assert all("voted for s1" in facts(deck, 2, voter) for voter in ("s2", "s3", "s4", "s5"))
    assert tally(deck, 2, "s1") is None  # It would seem to contradict the four voters.
    assert (detailed_tally(deck, 2, "s1").counted, detailed_tally(deck, 2, "s1").reached) == (("s1",), False)
    assert (tally(deck, 3, "s1").counted, tally(deck, 3, "s1").reached) == (("s1", "s2", "s4"), True)
    assert [card(deck, at, "s1").standing.rank for at in (0, 1, 3)] == ["member", "contender", "leader"]


def test_the_client_waits_until_a_majority_of_copies_is_confirmed():
    deck = story("normal")
    assert [at for at in (6, 7, 8) if tally(deck, at, "s1")] == [7, 8]  # These rounds draw an OK.
    texts = [(detailed_tally(deck, at, "s1").text, deck.scene(at).board.badges["client"].text) for at in (6, 7, 8)]
    assert texts == [
        ("A: 1 of 5, needs 3", "waits for A"),
        ("A: 2 of 5, needs 3", "waits for A"),
        ("A: 3 of 5, committed", "A is saved"),
    ]


def test_the_viewer_sees_a_commit_of_which_no_running_server_knows():
    deck = story("election-restriction")
    assert [chip.look for chip in column(deck, 3, (LOG, 2)).values()] == ["solid", "hollow", "hollow"]
    assert "was leader" in facts(deck, 11, "s1")
    assert "had committed A" in facts(deck, 3, "s1")


def test_a_majority_for_an_entry_of_an_old_term_is_no_success():
    deck = story("figure-8")
    assert (len(tally(deck, 8, "s1").counted), tally(deck, 8, "s1").reached) == (3, False)
    assert "from an old term" in deck.scene(8).bubble.text
    entries = column(deck, 8, (LOG, 2))
    assert [(entries[me].text, entries[me].label) for me in ("s1", "s5")] == [("A", "term 2"), ("B", "term 3")]
    assert entries["s1"].tone != entries["s5"].tone


def test_a_single_initial_entry_is_drawn_like_the_others():
    box = column(story("figure-8"), 8, (LOG, 1))["s1"]
    assert (box.text, box.label) == ("data", "term 1")


def test_the_members_of_a_replaced_leader_are_a_detail():
    deck = story("membership-bug")
    assert [facts(deck, 6, leader) for leader in ("s1", "s2")] == [[], ["members s2–s4"]]


def test_a_fold_that_draws_votes_counts_votes():
    deck = story("figure-8")
    assert {arrow.technical_name for arrow in deck.scene(1).arrows} == {"RequestVoteReply"}
    assert tally(deck, 1, "s1").text == "3 votes: a majority"


def test_a_tally_beyond_a_majority_is_a_detail_and_frames_nobody():
    deck = story("normal")
    assert tally(deck, deck.last, "s1") is None
    in_detail = deck.scene(deck.last, details=True).board.standings["s1"].tally
    assert (len(in_detail.counted), in_detail.needed) == (5, 0)


def test_each_server_counts_among_its_own_members():
    deck = story("membership-bug")
    standings = deck.scene(deck.decisive, details=True).board.standings
    assert [standings[me].facts[1].text for me in ("s1", "s2")] == ["members s1–s5", "members s2–s4"]
    assert [standings[me].tally.needed for me in ("s1", "s2")] == [3, 2]


def test_a_read_has_a_tally_of_its_own_which_stays_when_it_is_answered():
    deck = story("stale-leader")
    assert detailed_tally(deck, 5, "s1").text == "read: 1 of 3, needs 2"
    assert tally(deck, deck.last, "s2").text == "read: 2 of 3, enough"


@pytest.mark.parametrize("variant", sorted(VARIANTS.keys() - {"correct"}))
def test_every_wrong_variant_is_called_broken(variant):
    assert "broken" in variant_of(raft.cast(variant=variant))


@pytest.mark.parametrize("command", ["pizza", "7", 'b"a b"', 'b"-"', 'b""', 'b"%61"'])
def test_no_command_in_a_script_makes_raft_look_wrong(command):
    lines = ("fire s1 ElectionTimeout", "run for 0.15 s", "crash s3", f"submit s1 Submit({command})", "run for 0.2 s")
    end = played("raft", "clients=0, commands=0, snapshot_every=2", (*lines, "recover s3", "run for 0.3 s")).end
    assert end.processes["s3"].snapshot.last_included_index == 2
    assert not end.violations()


def test_a_refusal_names_both_servers_and_the_rival():
    deck = asked("deliver s2 -> s3 RequestVote", deck=two_candidates())
    assert "s3 has already voted for s1, and rejects s2." in deck.sentence(deck.last)


def test_heartbeats_are_folded_but_entries_that_are_sent_again_are_not_called_so():
    assert "only heartbeats are sent" in said(branch("raft/normal", 9, rounds=2))
    text = said(branch("raft/normal", 5, "crash s5", rounds=8))
    assert "s1 keeps sending AppendEntries" in text
    assert "only heartbeats" not in text


def test_the_pre_vote_that_begins_the_election_is_counted():
    assert "counts the pre-vote from" in said(free(5, ("pre_vote", "yes"), nodes=3))


def test_a_typed_command_becomes_bytes():
    deck = branch("raft/normal", 9, rounds=0)
    inject(deck, request_of("Submit(pizza)", "s1", deck.world(deck.last), []))
    assert deck.scene(deck.last).board.body.cells["s1", (LOG, 3)].text == "pizza"
    assert request_of("write tea", "s1", deck.start, []).request.command == b"tea"
    with pytest.raises(BadInput):
        request_of("write 茶", "s1", deck.start, [])


# -- a teacher's questions on the free board, where s4 leads -----------------------------------------------------------


def asked(*moves, deck=None, **parameters):
    """A number plays so many rounds, a pair is a node and a typed request, and a text is a fault."""
    deck = deck or free(7, *parameters.items())
    for move in moves:
        if isinstance(move, int):
            gone_on(deck, move)
        else:
            inject(deck, move if isinstance(move, str) else request_of(move[1], move[0], deck.world(deck.last), []))
    return deck


WRITE = ("s4", "write x")


def last_words(*moves, **parameters):
    deck = asked(*moves, **parameters)
    return deck.sentence(deck.last)


@pytest.mark.parametrize("line", ["add s9", "add client", "AddServer(7)"])
def test_only_a_server_of_the_board_can_become_a_member(line):
    deck = free(7, ("members", "4"))
    with pytest.raises(BadInput, match="The servers are s1, s2, s3, s4, s5"):
        request_of(line, "s4", deck.world(deck.last), [])


def test_an_arrow_does_not_say_heartbeat_if_an_entry_came_with_it():
    deck = asked(WRITE, 2, ("s4", "write y"), 1)
    assert "heartbeat to s1 and s5" in deck.sentence(deck.last)
    labels = {arrow.to: arrow.label for arrow in deck.scene(deck.last).arrows}
    assert (labels["s1"], labels["s2"]) == ("AppendEntries 3 …", "AppendEntries 3")


def test_a_yes_and_a_no_that_cross_both_have_an_arrow():
    deck = asked("partition s4 s5 | s1 s2 s3", WRITE, 14, "heal all", 3)
    assert {("s3", "s4", "no"), ("s4", "s3", "yes 2")} <= {arrow[:3] for arrow in deck.scene(deck.last).arrows}


def test_a_message_of_a_former_leader_is_told_as_such():
    assert "from s4 was sent before the crash" in last_words(WRITE, 2, "crash s4", 1)
    assert "from s4 was sent while s4 was the leader" in last_words("fire s1 ElectionTimeout", 2)
    assert "from s4 was sent while s4 was the leader" in last_words(("s4", "remove s4"), 4, members="4")


def test_the_board_says_why_a_follower_with_a_lost_disk_stays_empty():
    deck = asked(WRITE, 4, "crash s1")
    assert "counts on" not in deck.scene(deck.last).board.note.text
    asked("wipe s1", "recover s1", 5, deck=deck)
    assert "counts on entries that s1 does not have" in deck.scene(deck.last).board.note.text


def two_candidates():
    """s1 and s2 stand in term 1. s3 votes for s1, and s4 and s5 for s2."""
    votes = [f"deliver {one} -> {other} RequestVote" for one, other in (("s1", "s3"), ("s2", "s4"), ("s2", "s5"))]
    stands = ("fire s1 ElectionTimeout", "sync s1", "fire s2 ElectionTimeout", "sync s2")
    return asked(*stands, *votes, deck=free(0))


def test_a_win_is_told_although_the_winner_steps_down_in_the_same_round():
    deck = asked("sync s4", "sync s5", "fire s3 ElectionTimeout", "sync s3", deck=two_candidates())
    assert {detailed_tally(deck, deck.last, node).text for node in ("s1", "s2", "s3")} == {"1 vote, needs 3"}
    asked("deliver s2 -> s3 RequestVote", deck=deck)
    world, steps = deck.world(deck.last), []
    for voter in ("s4", "s5", "s3"):
        steps.append(world.step(read_choice(f"deliver {voter} -> s2 RequestVoteReply", world)))
        world = steps[-1].world
    deck.extend(steps)
    assert "wins term 1. s2 appends an empty entry. s2 learns of term 2, and steps down." in deck.sentence(deck.last)


def test_each_voter_is_drawn_with_its_own_answer():
    arrows = story("election-restriction").scene(7).arrows
    assert {arrow.sender: arrow.token.text for arrow in arrows} == {"s2": "no", "s3": "no", "s4": "yes"}


def test_no_refusal_is_left_out_when_all_stand():
    assert "s1, s2 and s3 have voted for themselves, and reject each other." in said(free(2, nodes=3))


def test_a_run_without_the_no_op_says_so():
    deck = branch("raft/figure-8", 8, "crash s1", "recover s5", rounds=20)
    assert "No empty entry is appended, so older entries wait for a new command." in said(deck)
    deck = deck_of(load_scenario("raft/figure-7").perform())
    assert deck.scene(1).variant == "Simplified Raft: a new leader appends no empty entry"


def test_a_deposed_leader_is_said_to_drop_its_read():
    deck = asked("partition s4 | s1 s2 s3 s5", 10, ("s4", "read"), "heal all", 4, reads="yes")
    assert "s4 leaves every waiting read unanswered" in said(deck)


def test_an_entry_that_comes_after_its_confirmation_is_explained():
    assert "s2 and s5 receive entry 1 again, resent before the reply arrived." in free(6).sentence(6)


def test_a_menu_names_the_fields_of_a_message():
    flight = free(3).world(3).network.flight
    assert named(flight[0]) == "s4 → s1 AppendEntries term 1, entry 1, commit 0"


def stuck_line(deck):
    return deck.stuck(deck.last)


def test_a_lost_majority_is_told_before_and_after_a_client_writes():
    deck = asked("crash s1", "crash s2", "crash s3")
    first = deck.last
    asked(WRITE, 4, deck=deck)
    lines = {deck.stuck(at) for at in range(first, deck.last + 1)}
    assert lines == {"Only 2 of 5 servers are up, but 3 are needed. Nothing new can get a quorum without a repair."}


def test_a_majority_is_one_of_the_members():
    deck = asked(("s4", "remove s1"), 5, "crash s1", "crash s2", "crash s5", members="4")
    assert deck.world(deck.last).processes["s4"].members == ("s2", "s3", "s4")
    assert not stuck_line(deck)


def test_a_leader_that_can_send_but_not_hear_is_said_to_be_stuck():
    deck = asked("cut s1 -> s4", "cut s2 -> s4")
    assert not stuck_line(deck)
    for moves in (["cut s3 -> s4"], [WRITE, 4]):
        line = stuck_line(asked(*moves, deck=deck))
        assert line.startswith("Without a repair, s4 cannot get a reply from s1, s2 and s3. So s4 has no quorum")


def test_an_old_leader_is_marked_and_the_refusals_that_it_gets_are_told():
    deck = asked("partition s4 s5 | s1 s2 s3", 1, WRITE, 14)
    board = deck.scene(deck.last).board
    assert board.badges["s4"].text == "old leader"
    assert facts(deck, deck.last, "s4") == ["term 1"]
    text = said(asked("heal all", 3, deck=deck))
    assert "s1, s2 and s3 reject s4, because term 1 is over." in text
    assert "s4 ignores a late rejection from s1, s2 and s3" in text


def test_the_arrows_of_an_election_name_the_term_and_the_vote():
    deck = free(3)
    assert [{arrow.label for arrow in deck.scene(at).arrows} for at in (2, 3)] == [{"RequestVote term 1"}, {"vote"}]


def test_a_typed_request_is_offered_to_the_leader():
    assert [experiments_in(deck.start, deck.steps)["leader"] for deck in (free(1), free(7))] == [None, "s4"]
    deck = branch("raft/stale-leader", 3, rounds=0)
    assert all(deck.world(deck.last).processes[node].leads for node in ("s1", "s2"))
    assert experiments_in(deck.start, deck.steps)["leader"] == "s2"


@pytest.mark.long
def test_a_leader_that_hears_no_majority_is_said_to_step_down_and_the_board_goes_on():
    cuts = [f"cut {follower} -> s4" for follower in ("s1", "s2", "s3")]
    told = said(asked(*cuts, 14, pre_vote="yes"))
    _, sentence, afterwards = told.partition("s4 has not heard from a majority lately, and steps down.")
    assert sentence
    assert "is the leader of term 2" in afterwards


@pytest.mark.long
def test_a_newcomer_is_said_to_catch_up_or_to_be_given_up():
    added = said(asked(("s4", "add s5"), 3, members="4"))
    assert "s5 must catch up with s4's log before it counts." in added
    assert "s5 has caught up, so s4 appends the change." in added
    given_up = said(asked("crash s5", ("s4", "add s5"), 6, members="4"))
    assert "s5 has not caught up in time, so s4 does not add it." in given_up


def test_identical_logs_are_not_said_to_conflict():
    deck = story("membership-bug")
    assert column(deck, 8, (LOG, 3))["s1"].label == "not remove s1"
    assert {row: box.label for row, box in column(deck, 9, (LOG, 3)).items() if box.tone == "red"} == {
        "s2": "was remove s1",
        "s3": "was remove s1",
    }
    assert "conflict" in {box.label for box in story("wrong-entry-kept").scene(3).board.body.cells.values()}


def test_the_brace_says_when_a_committed_entry_was_overwritten():
    deck = story("figure-8-without-rule")
    assert deck.scene(12).board.body.brace is None
    assert "had committed A" in facts(deck, 12, "s1")
    assert deck.scene(13).board.body.brace.text == "committed A was overwritten"
    assert [box.text for box in column(deck, 13, (LOG, 2)).values()] == ["A", "B, was A", "B, was A", "B", "B"]


@pytest.mark.parametrize(
    ("name", "at", "words"),
    [
        ("figure-7", 1, "I have 4 of 7"),
        ("figure-7", 3, "s2, s3, s6 and s7 lacked my entry 10"),
        ("figure-7", 4, "I lack s1's entry 5"),
        ("snapshot", 7, "replaced with a snapshot"),
        ("copy-miscounted", 4, "for entry 1, but I count it for entry 2"),
        ("membership-bug", 6, "2 of my 3 members"),
    ],
)
def test_a_server_says_what_a_bare_yes_or_no_cannot(name, at, words):
    assert words in story(name).scene(at).bubble.text


def test_a_follower_that_only_stores_entries_is_not_said_to_commit_them():
    deck = story("snapshot")
    assert column(deck, 3, (LOG, 3))["s2"].look == "hollow"
    assert deck.sentence(3) == "s1 copies A and B to s2, and commits them."


@pytest.mark.parametrize(("room", "shown"), [(18, [1, 2]), (26, [0, 1, 2])])
def test_timers_never_push_an_entry_out_of_a_short_log(room, shown):
    deck = branch("raft/normal", 6, "crash s1", rounds=10, follows_story=False)
    frame = Frame((deck.scene(12), deck.scene(15)))
    keys = [(LOG, 1), (LOG, 2), (LOG, 3), TIMER]
    assert [window.indexes for window in windows_of(frame, keys, [8] * 4, room)] == [shown, shown]


def test_a_follower_says_why_its_log_has_become_shorter():
    bubble = deck_of(load_scenario("raft/figure-7").perform()).scene(6).bubble
    assert (bubble.speaker, bubble.text) == ("s5", "My old entry 11 conflicted, so I deleted it and all after it.")
