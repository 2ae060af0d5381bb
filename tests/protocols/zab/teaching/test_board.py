"""What the boards of ZAB must show."""

from functools import cache

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.board.style import well_formed
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.protocols.zab.messages import PACKETS, RECONFIG_PACKETS, ZabState
from consensus_lab.protocols.zab.teaching.board import ACCEPTED, ANSWER, BOARDS, EPOCH, board, column_at
from consensus_lab.scenarios.scenario import from_text, load_scenario

STORIES = [name.removeprefix("zab/") for name in scenario_files() if name.startswith("zab/")]
WRITE = "submit n3 WriteRequest(session=3, cxid=1, operation=Increment(1))"
ON_ALL_DISKS = "deliver n3 -> n1 PROPOSAL\ndeliver n3 -> n2 PROPOSAL\nsync n1\nsync n2\nsync n3"


@cache
def deck(story):
    return deck_of(load_scenario(f"zab/{story}").perform())


def decisive(story):
    return deck(story).scene(deck(story).decisive).board


def tokens(story, at):
    return {arrow.to: arrow.token.text for arrow in deck(story).scene(at).arrows if not arrow.is_earlier}


def tally(story, at, node):
    return board(deck(story).world(at)).standings[node].tally


def branch(script):
    return deck_of(from_text(f"title: T\nprotocol: zab\n{script}", "branch").perform())


def sentences(told):
    return " ".join(told.sentence(at) for at in range(told.last + 1))


def bright_messages(scene):
    return {arrow.technical_name for arrow in scene.arrows if not arrow.is_faint}


def log_of(grid, node):
    """The boxes of a server's log, by their positions."""
    return {key[1]: chip for (row, key), chip in sorted(grid.cells.items()) if row == node and key == column_at(key[1])}


def texts(grid, node):
    return [chip.text for chip in log_of(grid, node).values()]


@pytest.mark.parametrize("story", STORIES)
def test_no_log_has_a_gap_and_a_stored_write_keeps_its_column(story):
    position_of = {}
    for at in range(deck(story).last + 1):
        grid = deck(story).scene(at).board.body
        for node in grid.rows:
            log = log_of(grid, node)
            assert list(log) == list(range(1, len(log) + 1))
            for position, chip in log.items():
                if chip.look in ("hollow", "solid") and not chip.joins:
                    assert position_of.setdefault(chip.text, position) == position


@pytest.mark.parametrize("story", STORIES)
def test_no_two_servers_are_ever_drawn_as_leaders_of_one_epoch(story):
    told = deck(story)
    leader_of = {}
    for at in range(told.last + 1):
        for card in told.scene(at).cards:
            if card.standing.rank == "leader":
                epoch = told.world(at).processes[card.name].current_epoch
                assert leader_of.setdefault(epoch, card.name) == card.name


def phases_in(world):
    return {list(ZabState).index(server.zab_state) for server in world.processes.values()}


@pytest.mark.parametrize("story", STORIES)
def test_the_strip_lights_a_phase_that_a_server_is_in_or_that_the_round_ends(story):
    told = deck(story)
    for at in range(1, told.last + 1):
        world = told.world(at)
        if world.processes:
            assert board(world).phases.current in phases_in(world)
        shown = told.scene(at).board.phases
        if shown:
            assert shown.current in phases_in(told.world(at - 1)) | phases_in(world)


def test_a_leader_that_loses_its_follower_stays_in_synchronization():
    told = branch(
        "cast: ticking=no\n\ncrash n3\nrun until n1.sync_mode = DIFF\nreset n1 -> n2\nrun until n1.state = LOOKING"
    )
    strip = told.scene(told.last, details=True).board.phases
    assert strip.names[strip.current] == "synchronization"


def test_diverging_writes_share_a_column_and_differ_in_color():
    grid = deck("proposal-discarded").scene(7).board.body
    new, old = log_of(grid, "n2")[1], log_of(grid, "n3")[1]
    assert (new.text, old.text) == ("2.1", "1.1")
    assert new.tone != old.tone
    assert grid.brace.text == "n2 can resend from 2.1 on (its window)"


def test_only_the_writes_that_a_snapshot_lacks_are_struck_out_behind_it():
    told = deck("too-much-and-too-little")
    grid = told.scene(told.last).board.body
    assert texts(grid, "n3") == [*["snapshot 4.1"] * 3, "2.3", "2.4"]
    assert [chip.look for chip in log_of(grid, "n3").values()][3:] == ["gone", "gone"]


def test_a_long_log_of_an_old_leader_does_not_hide_the_new_writes():
    told = branch("cast: ticking=no, logs=1.1/2.1+1.1/2.1+1.60\n\ncrash n3\n")
    grid = board(told.world(told.last)).body
    assert (texts(grid, "n2"), texts(grid, "n3")[-1]) == (["1.1", "2.1"], "1.60")


@pytest.mark.parametrize("story", ["trusts-the-election", "compares-the-logs"])
def test_a_new_leader_is_seen_to_lack_a_write_at_its_commit_and_when_it_matters(story):
    boards = [deck(story).scene(at).board for at in range(2, 6)]
    assert [texts(shown.body, "n4")[1:] for shown in boards] == [[], ["lacks 2.1"], [], ["lacks 2.1"]]
    assert "in memory" not in [chip.text for chip in boards[-1].legend]


@pytest.mark.parametrize("story", ["proposal-discarded", "isolated-leader", "keeps-what-it-should-truncate", "storm"])
def test_no_leader_lacks_an_uncommitted_write_or_that_of_a_successor(story):
    for at in range(deck(story).last + 1):
        assert not any(chip.tone == "red" for chip in deck(story).scene(at).board.body.cells.values())


def test_the_round_of_an_election_says_why_the_winner_has_won():
    assert deck("new-leader").scene(3).bubble.text == "n2's log ends at 1.2 and mine at 1.1, so I vote for n2."


def test_the_four_ways_are_in_one_picture():
    shown = decisive("four-ways")
    cells = shown.body.cells
    at = deck("four-ways").decisive
    assert tokens("four-ways", at) == {"n1": "catch up", "n2": "catch up", "n3": "snapshot", "n4": "truncate"}
    assert deck("four-ways").scene(at - 1).board.body.brace[:2] == (column_at(4), column_at(7))
    later = deck("four-ways").scene(at + 1).board.body.cells
    assert [chip.text for (me, _), chip in later.items() if me == "n2" and chip.new] == ["2.2", "2.3"]
    assert [chip.text for (me, _), chip in cells.items() if me == "n3"] == ["1.1", "1.2", *["snapshot 2.3"] * 5]
    assert [(me, chip.text) for (me, _), chip in cells.items() if chip.look == "gone"] == [("n4", "2.4"), ("n4", "2.5")]


def test_newleader_and_its_ack_each_have_a_round():
    told = deck("new-leader")
    bubbles = [told.scene(at).bubble for at in (told.decisive - 1, told.decisive)]
    assert [bubble.name.split()[0] for bubble in bubbles] == ["NEWLEADER", "ACK"]


def test_a_line_shows_where_a_log_is_truncated_until_the_follower_is_up_to_date():
    assert decisive("trunc").body.limit[:2] == (column_at(1), "n3 truncated here")
    assert board(deck("trunc").world(deck("trunc").last)).body.limit is None


def test_the_strip_follows_the_leader_and_does_not_run_ahead_of_the_arrows():
    told = deck("new-leader")
    strips = [told.scene(at).board.phases for at in range(3, told.last + 1)]
    phases = dict.fromkeys(strip.names[strip.current] for strip in strips)
    assert list(phases) == ["election", "discovery", "synchronization", "broadcast"]
    assert (strips[2].current, strips[2].elsewhere) == (1, {})


def test_the_strip_follows_a_latecomer_while_the_others_broadcast():
    told = deck("late-joiner")
    strip = board(told.world(told.decisive)).phases
    assert (strip.current, strip.elsewhere) == (2, {"n2": 3, "n3": 3})


@pytest.mark.parametrize("story", ["normal", "trunc", "four-ways", "new-leader"])
def test_votes_are_drawn_only_while_the_strip_says_election(story):
    scenes = [deck(story).scene(at) for at in range(deck(story).last + 1)]
    with_votes = [scene for scene in scenes if "Notification" in bright_messages(scene)]
    elections = [scene for scene in scenes if scene.bubble and "vote" in scene.bubble.text]
    assert {scene.board.phases.current for scene in [*with_votes, *elections]} == {0}


def test_a_tally_counts_the_acks_that_have_arrived_and_stays_after_the_commit():
    counted = [tally("one-write", at, "n3").counted for at in range(3, 7)]
    assert counted == [(), ("n3",), ("n2", "n3"), ("n1", "n2", "n3")]
    assert tally("one-write", 5, "n3").text == "2 confirmed: enough"


def test_an_ack_that_is_under_way_is_not_counted_after_the_commit():
    told = branch(f"cast: ticking=no\n\nrun\n{WRITE}\n{ON_ALL_DISKS}\ndeliver n3 -> n3 ACK\ndeliver n2 -> n3 ACK\n")
    assert board(told.world(told.last)).standings["n3"].tally.counted == ("n2", "n3")


def test_the_heading_of_the_logs_explains_a_zxid():
    assert decisive("trunc").body.title == "log (2.1 = epoch 2, write 1)"


def test_the_first_figure_shows_neither_epochs_nor_phases():
    scene = deck("one-write").scene(5)
    assert scene.board.phases is None
    assert [card.standing.facts for card in scene.cards] == [(), (), ()]


def test_a_write_that_a_snapshot_or_a_truncation_discards_is_said_to_be_lost():
    assert "n3 discards 1.1, which n2 lacks: that write is lost." in sentences(deck("proposal-discarded"))
    assert "n3 discards 2.2, 2.3 and 2.4, which n2 lacks: those writes are lost." in sentences(deck("trunc"))


def test_a_truncated_write_that_the_leader_sends_again_is_not_called_lost():
    assert "discards" not in sentences(deck("acknowledged-anew"))


def test_a_truncated_write_is_not_lost_while_a_server_that_has_it_could_be_elected():
    cast = "cast: servers=5, ticking=no, epochs=3+3+2+2+3, logs=2.1+2.1+2.2+2.2+2.1"
    told = branch(f"{cast}\n\ncrash n4\ncrash n1\nrun until n3.sync_mode = TRUNC\n")
    assert "n3 discards 2.2, which n5 lacks." in sentences(told)


@pytest.mark.parametrize("kind", sorted(PACKETS | RECONFIG_PACKETS, key=str))
def test_every_packet_has_a_token_and_speech(kind):
    assert callable(kind.token)
    assert callable(kind.speech)


def test_a_write_in_memory_on_disk_and_committed_look_different():
    told = deck("normal")
    chips = (board(told.world(at)).body.cells.get(("n3", column_at(1))) for at in range(told.last + 1))
    assert list(dict.fromkeys(chip.look for chip in chips if chip)) == ["dashed", "solid"]
    assert decisive("normal").body.cells["n2", column_at(1)].look == "hollow"


def test_a_snapshot_is_not_called_committed_before_it_is():
    assert decisive("snapshot-that-cannot-be-cut").body.cells["n1", column_at(4)].look == "hollow"


def test_the_accepted_epoch_stands_beside_the_current_one():
    cells = decisive("accepted-is-not-entered").body.cells
    assert (cells["n3", ACCEPTED].text, cells["n3", EPOCH].text) == ("epoch 5", "epoch 3")


def test_a_stale_read_is_seen_beside_the_answered_write():
    cells = decisive("stale-read").body.cells
    assert (cells["n1", ANSWER].text, cells["n3", ANSWER].text) == ("total 0", "total 5")


@pytest.mark.parametrize("name", BOARDS)
def test_every_board_draws_servers_that_are_down_or_observe(name):
    told = deck("observer")
    for at in range(told.last + 1):
        assert well_formed(BOARDS[name](told.world(at))).body.rows == ("n1", "n2", "n3", "n4")


@pytest.mark.parametrize("story", ["trusts-the-election", "compares-the-logs"])
def test_beside_two_leaders_the_board_says_who_follows_whom_and_who_does_not_serve(story):
    scene = deck(story).scene(2)
    facts = [" ".join(fact.text for fact in card.standing.facts) for card in scene.cards]
    assert facts[:3] == [*["led by n5 outdated vote: n4"] * 2, "led by n4"]
    assert [(card.badge.text, card.standing.rank) for card in scene.cards[3:]] == [
        ("would-be leader", "contender"),
        ("leader", "leader"),
    ]
    assert scene.bubble[:2] == ("n4", "I have enough votes, so I am elected.")


def test_the_bubbles_stay_with_the_leader_that_truncates_a_committed_write():
    bubbles = [deck("trusts-the-election").scene(at).bubble for at in (5, 6)]
    assert bubbles[0][:2] == ("n1", "I promise to ignore older leaders. My last write is 2.1.")
    assert bubbles[1][:2] == ("n4", "n1's last write, 2.1, is not in my log, so I send TRUNC.")


@pytest.mark.parametrize(
    ("variant", "sentence"),
    [("CommitsOnOneDisk", "and commits 1.1."), ("AcknowledgesBeforeItLogs", "a quorum of ACKs")],
)
def test_a_commit_is_said_to_have_a_quorum_of_acks_only_if_it_has_one(variant, sentence):
    cast = f"cast: ticking=no, peer=consensus_lab.protocols.zab.teaching.wrong_variants:{variant}"
    told = sentences(branch(f"{cast}\nrun\n{WRITE}\nsync n3\ndeliver n3 -> n3 ACK\n> Its own ACK is in.\nrun"))
    assert sentence in told
    assert ("a quorum of ACKs" in told) == (variant != "CommitsOnOneDisk")


@pytest.mark.parametrize(
    ("story", "at", "words"),
    [
        ("write-order", 6, "Too few servers follow me"),
        ("compares-the-logs", 5, "ends at 2.1 and mine only at 1.1"),
        ("keeps-what-it-should-truncate", 6, "but I keep them"),
        ("leaves-out-a-proposal", 6, "which I never got"),
        ("normal", 11, "I count myself"),
        ("rollover", 3, "no write numbers left"),
        ("snapshot-that-cannot-be-cut", 6, "never finished joining"),
        ("snapshot-that-cannot-be-cut", 8, "can't delete the writes after 2.1"),
        ("snapshot-that-cannot-be-cut", 9, "Send me yours"),
        ("commits-in-the-queue", 6, "apply 1.2 later"),
        ("stale-read", 4, "This read must wait"),
    ],
)
def test_a_server_says_why_it_gives_up_or_waits(story, at, words):
    assert words in deck(story).scene(at).bubble.text


@pytest.mark.parametrize(
    ("story", "at", "words"),
    [
        ("normal", 5, "Both our logs are empty"),
        ("leaves-out-a-proposal", 4, "every write that I have committed"),
        ("accepted-is-not-entered", 3, "is 5, so I pick 6"),
        ("takes-a-used-epoch", 3, "already promised epoch 5"),
        ("stale-read", 2, "Your write is done"),
        ("stale-read", 3, "You read my total, which is 0"),
        ("stale-read", 6, "After your sync"),
        ("stale-read", 8, "After your write"),
    ],
)
def test_speech_names_what_its_message_leaves_unsaid(story, at, words):
    assert words in deck(story).scene(at).bubble.text


@pytest.mark.parametrize(
    ("story", "at", "node", "words"),
    [
        ("four-ways", 3, "n2", "2 behind"),
        ("epoch-before-the-log", 7, "n1", "lacks 2.1"),
        ("leaves-out-a-proposal", 4, "n1", "lacks 2.1"),
        ("write-order", 4, "n1", "not yet in epoch 2"),
        ("figure-eight", 3, "n3", "was leader"),
        ("takes-a-used-epoch", 3, "n3", "promised 5, not to n2"),
        ("stale-read", 7, "n1", "pending: add 1"),
        ("reconfiguration", 6, "n2", "has lost its vote"),
        ("reconfiguration", 6, "n4", "a voter, not told yet"),
        ("reconfiguration", 7, "n4", "now a voter"),
    ],
)
def test_what_a_round_is_about_stands_beside_its_server(story, at, node, words):
    [card] = [card for card in deck(story).scene(at).cards if card.name == node]
    assert words in [fact.text for fact in card.standing.facts]


def test_a_server_that_joins_for_the_first_time_does_not_say_that_it_is_back():
    told = branch("cast: ticking=no, logs=4.1+4.2+4.1, accepted=4+4+5\n\ncrash n3\nrun\nrecover n3\nrun\n")
    _, speech = board(told.world(told.last)).reworded["n3", "ACKEPOCH"]
    assert speech == "I know your epoch already. My last write is 4.1."


def test_the_leader_is_among_those_that_have_promised():
    assert deck("new-leader").scene(6).board.body.cells["n2", ACCEPTED].text == "epoch 2"


def test_a_rejection_is_drawn():
    assert tokens("compares-the-logs", 5) == {"n1": "rejected"}


def test_the_alarm_speaks_of_writes_and_not_of_their_class():
    assert "the committed write 1.1 is on 1 of 3 disks" in deck("commits-on-one-disk").scene(3).brief_alarm
    assert "write 1.2, which its leader n2 lacks" in deck("keeps-what-it-should-truncate").scene(7).brief_alarm


def test_a_snapshot_says_which_of_its_writes_were_never_committed():
    brace = deck("snapshot-that-cannot-be-cut").scene(7).board.body.brace
    assert brace[:3] == (column_at(2), column_at(4), "never committed")


def test_an_observer_draws_a_write_as_committed_at_once():
    assert deck("observer").scene(6).board.body.cells["n4", column_at(1)].look == "solid"


def test_the_key_explains_a_write_of_the_latest_epoch():
    assert "2.1 = epoch 2" in deck("new-leader").scene(11).board.body.title


def test_a_server_that_its_timer_elects_says_so():
    votes = "deliver n2 -> n1 Notification\n" + "deliver n1 -> n2 Notification\n" * 2
    told = branch(f"cast: ticking=no, logs=1.1+1.2+1.1\n{votes}unfold all\nfire n2 FinalizeWait")
    assert told.scene(told.last).bubble[:2] == ("n2", "I have enough votes, so I am elected.")
