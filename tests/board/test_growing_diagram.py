"""Any run can be shown as a sequence diagram that says what the board says, and never tells what comes later."""

import re
from collections import Counter

import pytest
from textual.color import Color

from consensus_lab.board.deck import Deck
from consensus_lab.board.stills.compared import _mark_of_holders
from consensus_lab.board.stills.events import StillEvent
from consensus_lab.board.stills.growing import GrowingStill
from consensus_lab.board.stills.rounds import RoundEvents
from consensus_lab.board.terminal.growing import GrowingDiagram
from consensus_lab.kernel import CLIENT, Disconnected
from consensus_lab.language.catalogue import speaking
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.protocols.three_phase_commit import messages as three_phase_messages
from consensus_lab.protocols.two_phase_commit import messages as two_phase_messages
from consensus_lab.protocols.zab import messages as zab_messages
from consensus_lab.scenarios.free.boards import free_board
from consensus_lab.sim import Crash, Drop
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.board.page import page
from consensus_lab.tui.board.sheet import tone_style
from consensus_lab.tui.colours import colours_of, contrast
from consensus_lab.tui.opening import free_session, open_session
from tests.board.named_stories import ONE_OF_EACH_PROTOCOL
from tests.board.same_facts import Picture
from tests.board.test_own_boards import TEMPLATE
from tests.conftest import REPO
from tests.tui.screens import toy_session

BASIC_RUNS = ["two-phase-commit/commits", "three-phase-commit/commits", "paxos/one-proposer", "zab/one-write"]
FOUR_PROTOCOLS = ("two-phase-commit/", "three-phase-commit/", "paxos/", "zab/")
SUBJECTS_OF_THE_PATH = (
    "two-phase-commit/",
    "three-phase-commit/",
    "voting/",
    "paxos/",
    "election/",
    "zab/",
    "zookeeper/",
)
STORIES_OF_THE_PATH = [story for story in scenario_files() if story.startswith(SUBJECTS_OF_THE_PATH)]
COIN = """
from dataclasses import dataclass
from consensus_lab.kernel import Cast, Process, message, upon

@message
class Go: ...

@message
class Whisper:
    value: int

@message
class Coin:
    side: int

@dataclass
class Server(Process):
    @upon(Go)
    def go(self, go, ctx):
        ctx.set_timer(Coin(1), 1)

    @upon(Coin)
    def toss(self, coin, ctx):
        ctx.send(ctx.me, Whisper(coin.side))
        ctx.send("s2", Whisper(0))

    @upon(Whisper)
    def hear(self, whisper, ctx):
        if whisper.value:
            ctx.decide(whisper.value)

def cast():
    return Cast("mine", {"s1": Server(), "s2": Server()}, requests=(("s1", Go()),))
"""


def diagram_of(session, at=0):
    model = BoardModel(open_session(session) if isinstance(session, str) else session)
    model.shows_diagram = True
    model.show(min(at, model.deck.last))
    return model


def text_of(model, size=(100, 30)):
    return page(model, None, *size).plain()


def words_of(model, size=(100, 30)):
    """The words of each row, with single spaces."""
    picture = Picture(model, size)
    return [" ".join("".join(lines[0][picture.words_left :]).split()) for _, lines in picture.lines_of_rows]


def rows_of(model):
    """The words of all rows without the names of phases, each row in a line."""
    headings = r" (VOTE|DECIDE|PRECOMMIT|COMMIT|ELECTION|DISCOVERY|SYNCHRONIZATION|BROADCAST)$"
    return re.sub(headings, "", "\n".join(words_of(model)), flags=re.MULTILINE)


def phases_in(text):
    return re.findall(r"  ([A-Z]+) *$", text, re.MULTILINE)


def after_rounds(model, count):
    for _ in range(count):
        model.forward()
    return text_of(model)


@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("story", [*BASIC_RUNS, "zab/normal"])
def test_a_basic_run_fits_one_window_with_all_its_nodes(story, language):
    with speaking(language):
        model = diagram_of(story, at=99)
        text = text_of(model)
    assert set(Picture(model).xs) == {CLIENT, *model.world.cast.addresses}
    assert len(text.splitlines()) == 30
    assert not re.search("[↑↓]", text), text


def test_the_current_round_is_bright_and_neither_later_ones_nor_unseen_messages_are_drawn():
    model = diagram_of("three-phase-commit/commits", at=3)
    assert rows_of(model).splitlines() == [
        "Begin client → coordinator",
        "CanCommit coordinator → p1 p2",
        "Yes p1 p2 → coordinator",
    ]
    (bright,) = (line for line in text_of(model).splitlines() if "━" in line)
    assert re.match(r" +3▍ +│ +◀━+●━+● +Yes", bright)
    model.details = True
    assert re.search("PreCommit T1 .* p1 p2 about to leave", rows_of(model))


def test_the_details_call_in_flight_what_a_crash_would_spare():
    model = diagram_of("paxos/value-adopted", at=6)
    assert "Accepted" not in rows_of(model)
    model.details = True
    assert "Accepted 1.p1 red a1 → l1 in flight" in rows_of(model)


@pytest.mark.parametrize("details", [False, True])
@pytest.mark.parametrize("story", ["paxos/value-adopted", "two-phase-commit/one-votes-no", "zab/new-leader"])
def test_before_a_question_nothing_is_in_flight_that_the_class_has_not_seen(story, details):
    model = diagram_of(story)
    model.details = details
    asked = [at for at in range(model.deck.last + 1) if model.deck.slide(at).question]
    assert asked
    for at in asked:
        model.show(at)
        assert [flaw for flaw in Picture(model, (100, 60)).flaws() if flaw.startswith(("in flight", "future"))] == []


def test_a_broadcast_has_all_of_its_recipients():
    rows = rows_of(diagram_of("paxos/one-proposer", at=4))
    assert re.search(r"Accept 1.p1 red p1 → a3 in flight\nAccept 1.p1 red p1 → a1 a2\n", rows)


def test_a_message_that_is_lost_with_its_sender_stands_above_the_crash():
    picture = Picture(diagram_of("three-phase-commit/backup-crashes", at=9))
    lost, crash = ("".join(row) for row in picture.current[:2])
    assert re.search(r"●╌+✗ +PreCommit  p1 → p3  lost", lost)
    assert re.search(r"✗ +✗ +│ +p1 p2 crash", crash)


def test_a_participant_is_blocked_below_its_vote_whether_that_is_lost_at_once_or_later():
    ending = "coordinator crashes\nYes p1 p2 → coordinator lost\np1 p2: blocked"
    assert rows_of(diagram_of("two-phase-commit/blocked", at=3)).endswith(ending)
    model = diagram_of(free_session(free_board("two-phase-commit")))
    after_rounds(model, 2)
    model.take(Crash("coordinator"))
    assert rows_of(model).endswith("Yes p1 p2 → coordinator in flight\ncoordinator crashes\np1 p2: blocked")
    after_rounds(model, 1)
    *_, votes, _, blocked, loss = rows_of(model).splitlines()
    assert (votes, blocked) == ("Yes p1 p2 → coordinator delayed", "p1 p2: blocked")
    assert re.fullmatch("Yes .*p1 p2 .*lost sent in round 2", loss)


def test_an_entry_is_deleted_below_the_snapshot_that_replaces_it():
    rows = rows_of(diagram_of("zab/isolated-leader", at=7))
    assert "SNAP: all data up to 2.1 n2 → n3\nNEWLEADER: enter epoch 2 n2 → n3\nn3: 1.1 deleted" in rows


def test_only_the_details_name_the_phases_of_a_latecomer():
    model = diagram_of("zab/proposal-discarded", at=8)
    assert phases_in(text_of(model))[-2:] == ["SYNCHRONIZATION", "BROADCAST"]
    model.details = True
    assert phases_in(text_of(model, (100, 60)))[-2:] == ["DISCOVERY", "SYNCHRONIZATION"]
    assert "BROADCAST" not in text_of(diagram_of("zab/trunc", at=4)), "its last ACK only answers UPTODATE"


def test_clients_share_a_lane_and_the_words_tell_them_apart():
    rows = rows_of(diagram_of("zab/stale-read", at=4))
    assert all(words in rows for words in ("client A → n3", "n1 → client B", "SyncRequest client C → n1"))
    assert CLIENT not in Picture(diagram_of("zookeeper/exclusive-lock", at=3)).xs, "its clients are nodes"


def test_a_reported_state_has_the_captions_word():
    model = diagram_of("three-phase-commit/counts-reports", at=6)
    assert '"in doubt"' in model.slide.headline
    assert "StateReport in doubt p3 → p2" in rows_of(model)


@pytest.mark.parametrize(
    ("story", "module"),
    [
        ("two-phase-commit/commits", two_phase_messages),
        ("three-phase-commit/commits", three_phase_messages),
        ("zab/normal", zab_messages),
    ],
)
def test_the_phases_list_only_messages_that_exist(story, module):
    phases = diagram_of(story).deck.scene(0, details=True).board.phases
    assert {name for names in phases.messages for name in names if not hasattr(module, name)} <= {"Notification"}


@pytest.mark.parametrize("shows_diagram", [False, True])
@pytest.mark.parametrize(
    ("story", "at", "language", "words", "is_repeated"),
    [
        ("two-phase-commit/blocked", 4, "en", "Blocked: ", True),
        ("two-phase-commit/blocked", 4, "zh", "阻塞：", True),
        ("paxos/nack", 6, "en", "p1 thinks", True),
        ("paxos/vote-survives-crash", 10, "zh", "p2 心想", True),
        ("paxos/value-adopted", 9, "en", "It may already be chosen", False),
        ("three-phase-commit/preack-missing", 7, "en", "but all voted yes", False),
    ],
)
def test_what_the_caption_repeats_is_left_to_the_details(story, at, language, words, is_repeated, shows_diagram):
    with speaking(language):
        model = diagram_of(story, at)
        model.shows_diagram = shows_diagram
        assert (words in text_of(model)) is not is_repeated
        model.details = True
        assert words in text_of(model)


def test_a_fold_says_what_it_holds_and_shows_the_rejection_that_its_caption_is_about():
    model = diagram_of("paxos/duel", at=12)
    text = "\n".join("".join(row) for row in Picture(model).current)
    assert re.search(r"Not drawn: .*Prepare.*Accept 4\.p2 blue.*rejected.*a3: promised 5\.p1", text, re.DOTALL)
    assert all(words in after_rounds(model, 1) for words in ("⋯ They duel three more times.", "red chosen (5.p1)"))


def test_a_plan_chooses_only_the_titles_of_the_lanes():
    text = text_of(diagram_of("paxos/duel", at=3))
    assert text.splitlines()[1].split()[:8] == ["client", "p1", "p2", "a1", "a2", "a3", "l1", "l2"]
    assert "p1: wants red" in text.splitlines()[1]
    assert "distinguished" in text_of(diagram_of("paxos/distinguished-proposer", at=1)).splitlines()[1]
    assert "Prepare 1.p1" in text_of(diagram_of("paxos/one-proposer", at=2)), "its figure calls the ballot n"
    assert "Yes" in text_of(diagram_of("two-phase-commit/only-informed-lost", at=3)), "its figure begins later"
    assert "new leader" not in text_of(diagram_of("zab/new-leader", at=2))[100:], "n2 is not elected yet"


@pytest.mark.parametrize(
    ("story", "at", "words", "tone"),
    [
        ("two-phase-commit/commits", 9, "p1 p2: commit", "green"),
        ("two-phase-commit/one-votes-no", 9, "p1: abort", "red"),
        ("paxos/one-proposer", 4, "red chosen (1.p1)", "red"),
        ("zab/trunc", 3, "n3: 2.2 2.3 2.4 deleted", "red"),
    ],
)
def test_an_outcome_has_the_boards_words_and_color(story, at, words, tone):
    spans = [span for line in Picture(diagram_of(story, at)).drawing.lines for span in line]
    assert {span.tone for span in spans if span.text.strip() == words} == {tone}


def test_a_decision_is_one_outcome_even_if_it_reaches_the_disk_a_round_later():
    deciders = re.findall(r"(.*): abort$", rows_of(diagram_of("two-phase-commit/presumed-abort", at=99)), re.MULTILINE)
    assert sorted(" ".join(deciders).split()) == ["p1", "p2"]


def test_a_commit_does_not_seem_to_follow_from_too_few_answers():
    model = diagram_of("raft/normal", at=4)
    events = model.diagram.still.events.of_round(4)
    commit = next(event for event in events if event.kind == "decision")
    answers = [event for event in events if event.to == "s1" and event.ended <= commit.step]
    assert [event.routine for event in answers if "Reply" in event.text and "index" in event.text] == [False, False]


def test_a_folded_election_shows_the_vote_that_its_thought_is_about():
    text = text_of(diagram_of("zab/four-ways", at=1))
    assert re.search(r"vote n5 \(epoch 3.*elects n5.*n4 thinks", text, re.DOTALL)


def test_a_node_whose_vote_nobody_has_seen_does_not_seem_silent_when_the_coordinator_crashes():
    rows = rows_of(diagram_of("three-phase-commit/coordinator-crashes-undecided", at=3))
    assert "Yes p1 p2 → coordinator in flight\np1 p2: in doubt\ncoordinator crashes" in rows


@pytest.mark.parametrize(
    ("story", "at", "rows"),
    [
        ("zab/nothing-twice", 3, "PROPOSAL 1.1 n3 → n2 in flight"),
        ("zab/commits-in-the-queue", 2, "SNAP: all data up to 1.1 n3 → n1 in flight"),
        ("two-phase-commit/says-yes-before-it-writes", 2, "to disk\nYes p2 → coordinator in flight"),
        ("two-phase-commit/presumed-commit", 3, "p1: its reply still waits for the disk\np1 p2: blocked"),
        ("three-phase-commit/waits-in-doubt", 4, "Yes p1 p2 → coordinator in flight"),
    ],
)
def test_a_message_that_the_caption_or_a_state_implies_is_in_the_picture(story, at, rows):
    assert rows in rows_of(diagram_of(story, at))


@pytest.mark.parametrize(
    ("story", "at", "pattern"),
    [
        ("two-phase-commit/slow-participant", 6, "Ack p1 p2 p3 →.*p4 time out.*p4: abort.*Ack p4 →"),
        ("two-phase-commit/paxos-commit", 10, "p2 times out.*DecisionRequest p2 → b1 b2.*Commit b1 → p2"),
        ("three-phase-commit/two-backups", 7, "StateRequest p2 → p3.*StateReport in doubt p3 → p2.*p2: abort"),
    ],
)
def test_the_current_fold_shows_what_has_led_to_its_outcome_and_who_has_sent_the_rest(story, at, pattern):
    model = diagram_of(story, at)
    assert re.search(pattern, rows_of(model), re.DOTALL)
    assert re.search(r"Not drawn: \d+ messages from [a-z\d ]+ \(", text_of(model))


def test_an_old_message_above_its_senders_crash_does_not_seem_new():
    model = diagram_of("paxos/ballot-reused", at=7)
    assert re.search("Accept 1.p1 red p1 → a3 in flight\n.*red chosen.*\np1 crashes$", rows_of(model), re.DOTALL)
    spans = [span for line in Picture(model).drawing.lines for span in line]
    assert not any(span.bold for span in spans if "Accept" in span.text)


def test_what_a_crash_leaves_unwritten_stands_below_what_was_saved():
    rows = rows_of(diagram_of("zab/write-order", at=4))
    assert rows.endswith("to disk\nn1 crashes\nn1 loses what was not yet on disk: epoch 2")


def test_a_cut_spans_only_the_lanes_of_its_links():
    picture = Picture(diagram_of("zab/acknowledged-anew", at=3))
    assert [node for node, x in picture.xs.items() if picture.current[0][x] == "·"] == ["n2", "n3"]


@pytest.mark.parametrize(("language", "words"), [("en", "coordinator: commit is on disk"), ("zh", "已写入磁盘")])
def test_a_record_on_disk_is_told_in_a_sentence(language, words):
    with speaking(language):
        assert words in text_of(diagram_of("two-phase-commit/crash-before-telling", at=4))


def test_the_line_for_folded_messages_stands_below_the_repair_that_lets_them_through():
    assert re.search(r"the network heals.*\n.*Not drawn", text_of(diagram_of("zab/isolated-leader", at=7)))


def test_an_arrow_between_groups_reaches_each_of_their_servers_and_the_leaders_are_marked():
    picture = Picture(diagram_of("replicated-commit/commits", at=7))
    tips = {node for node, x in picture.xs.items() for row in picture.current if row[x] in "◀▶"}
    assert tips == {"a1", "a2", "a3", "b1", "b2", "b3"}
    assert [node for node, x in picture.xs.items() if picture.rows[0][x] != " "] == ["s1", "a1", "b1"]


def test_each_node_that_the_board_calls_learned_has_that_outcome():
    learners = re.findall(r"(.*): learned red", rows_of(diagram_of("paxos/duel", at=13)))
    assert sorted(" ".join(learners).split()) == ["l1", "l2", "p1", "p2"]


def test_escape_returns_to_the_round_in_which_an_arrived_message_was_lost():
    model = diagram_of("two-phase-commit/commits", at=2)
    request = model.deck.world(1).network.flight[0]
    model.take(Drop(request.sender, request.to, request.message), back=1)
    model.back_to_the_story()
    assert model.at == 2


def test_the_margin_names_each_phase_once():
    margin = phases_in(text_of(diagram_of("zab/normal", at=99)))
    assert re.search(r" 4 .* PRECOMMIT", text_of(diagram_of("three-phase-commit/partition-splits", at=5)))
    assert margin == ["ELECTION", "DISCOVERY", "SYNCHRONIZATION", "BROADCAST"]


@pytest.mark.parametrize("theme", ["textual-light", "textual-dark"])
def test_earlier_arrows_are_legible_on_a_projector(theme):
    colours = colours_of(theme)
    lines = Picture(diagram_of("paxos/highest-wins", at=12)).drawing.lines
    assert any("───" in span.text for line in lines for span in line)
    tones = {span.tone for line in lines for span in line if span.text.strip("│ ")}
    shades = [Color.from_rich_color(tone_style(colours, tone, False, False).color) for tone in tones]
    assert min(contrast(shade, colours.background) for shade in shades) >= 4.5


def test_a_message_in_flight_does_not_betray_that_it_will_be_rejected():
    model = diagram_of("paxos/duel", at=6)
    model.details = True
    assert "Accept 1.p1 red" in text_of(model)
    assert "rejected" not in rows_of(model)
    model.show(7)
    assert re.search("Accept 1.p1 red .*p1.* rejected", rows_of(model))


def test_a_branch_shows_faults_timeouts_and_disks():
    model = diagram_of("two-phase-commit/commits", at=2)
    heads = text_of(model).splitlines()[1]
    vote = model.world.network.flight[0]
    model.take(Drop(vote.sender, vote.to, vote.message))
    assert "Yes p1 → coordinator lost" in rows_of(model)
    text = after_rounds(model, 3)
    assert text.splitlines()[1].split()[:2] == heads.split()[:2]
    assert all(words in text for words in ("coordinator times out", "coordinator: decided abort"))
    assert "Ann's bank" in text, "the board says so, too"
    assert not any(words in text for words in ("to disk", "T1"))
    model.take(Crash("p1"))
    assert all(words in text_of(model) for words in ("p1 crashes", "“Prepared” to disk", " down"))
    model.details = True
    assert "Abort T1" in text_of(model)
    model.back_to_the_story()
    assert "Ann's bank" in text_of(model)


def test_a_decision_stands_above_the_message_that_announces_it_even_if_a_crash_follows():
    model = diagram_of("two-phase-commit/commits", at=4)
    model.take(Crash("coordinator"))
    assert re.search(
        "decided commit.*Commit coordinator → p1 p2 in flight\ncoordinator crashes", rows_of(model), re.DOTALL
    )


def test_a_message_that_outlives_its_sender_says_so():
    model = diagram_of("two-phase-commit/commits", at=4)
    model.take(Crash("coordinator"))
    assert re.search(
        r"Commit .* delayed.*coordinator crashes.*╌▶.* Commit .*round [34]", after_rounds(model, 1), re.DOTALL
    )


@pytest.mark.parametrize("details", [False, True])
def test_a_users_protocol_shows_its_timers_by_name_and_leaves_a_message_to_oneself_to_the_details(details, tmp_path):
    file = tmp_path / "mine.py"
    file.write_text(COIN, encoding="utf-8")
    model = diagram_of(free_session(free_board(str(file))))
    model.details = details
    text = after_rounds(model, 3)
    assert re.search(r"timer Coin\(side=1\).*s1: decided: 1", text, re.DOTALL), text
    assert ("Whisper(value=1)  s1 → itself" in text) is details


def test_an_improvised_election_takes_one_line_and_its_connections_are_details():
    model = diagram_of(free_session(free_board("zab", nodes=5)))
    assert "vote n" in after_rounds(model, 1)
    text = after_rounds(model, 4)
    assert re.search(r"1–\d +⋯ n5 is elected\. +ELECTION *\n.*FOLLOWERINFO", text), text
    assert not re.search("vote n|Connect", text)
    model.details = True
    assert "Connect" in text_of(model, (100, 60))


def test_heartbeats_are_details_and_an_idle_board_asks_for_a_request():
    model = diagram_of("zab")
    text = after_rounds(model, 9)
    assert "PING" not in text
    assert "Press s to submit one" in text
    model.details = True
    assert "PING" in text_of(model)


def test_votes_that_cross_take_one_row_for_each_broadcast():
    text = after_rounds(diagram_of(free_session(free_board("election", nodes=5))), 1)
    assert len([line for line in text.splitlines() if "━" in line]) == 5


def test_a_loss_stands_below_the_partition_that_causes_it_and_the_partition_names_its_sides():
    text = text_of(diagram_of("three-phase-commit/partition-splits", at=4))
    assert re.search(r"splits: coordinator \| p1 p2.*\n.*✗╌+✗ +PreCommit .* lost", text)


def test_the_diagram_gives_a_nodes_reason_as_the_board_does():
    assert "p1 thinks: a2's blue in 1.p2 beats a1's red in 1.p1" in text_of(diagram_of("paxos/highest-wins", at=12))


def test_a_recording_of_real_servers_has_none_of_the_simulators_losses():
    deck = diagram_of(str(REPO / "tests" / "project" / "released" / "0.8.0" / "ensemble.trace")).deck
    events = RoundEvents(deck)
    assert {event.fate for at in range(deck.last + 1) for event in events.of_round(at) if event.to} == {"arrived"}


def test_rivals_in_a_users_protocol_do_not_share_an_arrow(tmp_path):
    file = tmp_path / "mine.py"
    file.write_text(TEMPLATE, encoding="utf-8")
    text = after_rounds(diagram_of(free_session(free_board(str(file)))), 3)
    requests = [line for line in text.splitlines() if re.search("━.* RequestVote", line)]
    assert {line.count("●") for line in requests} == {1}, text


def test_a_long_run_lays_out_only_the_rounds_in_sight_and_scrolls_below_its_heads(monkeypatch):
    model = diagram_of(toy_session(400), at=400)
    read = set()
    of_round = RoundEvents.of_round
    monkeypatch.setattr(RoundEvents, "of_round", lambda events, at: read.add(at) or of_round(events, at))
    last_page = text_of(model)
    assert "↑ earlier events" in last_page
    assert min(read) > model.at - 45 > 0
    model.diagram.scrolled = -10_000
    first_page = text_of(model)
    assert first_page.splitlines()[:2] == last_page.splitlines()[:2]
    assert "↓ later events" in first_page
    assert "↑" not in first_page


@pytest.mark.parametrize("size", [(20, 5), (40, 12), (200, 60)])
def test_any_window_gets_a_diagram(size):
    assert "━" in text_of(diagram_of("paxos/duel", at=5), size)


@pytest.mark.parametrize("story", ["paxos/value-adopted", "zab/proposal-discarded"])
def test_a_round_looks_the_same_whether_or_not_its_future_is_known(story, monkeypatch):
    """Only the lane and the letters of the clients are there from the start, so that nothing jumps later."""
    monkeypatch.setattr(RoundEvents, "letter_of_client", lambda *_: "")
    whole = diagram_of(story).deck
    for at in range(1, whole.last):
        count, reordered = whole.path_to(at)
        if not reordered:
            beginning = Deck(whole.start, whole.steps[:count], whole.telling)
            slide = whole.slide(at)
            diagrams = [GrowingDiagram(GrowingStill(deck, details=True)) for deck in (whole, beginning)]
            diagrams[1].still.events.has_outside_clients = True
            assert diagrams[0].draw(slide, 100, 30).rows == diagrams[1].draw(slide, 100, 30).rows


@pytest.mark.soak(
    in_ci=sorted({*STORIES_OF_THE_PATH, *ONE_OF_EACH_PROTOCOL}),
    covering="the stories of the path, and each protocol",
)
@pytest.mark.parametrize("story", scenario_files())
@pytest.mark.usefixtures("has_chinese")
def test_every_round_says_what_the_board_says_and_fits_a_small_window(story):
    model = diagram_of(story)
    events = RoundEvents(model.deck)
    for at in range(1, model.deck.last + 1):
        model.show(at)
        picture = Picture(model)
        assert list(picture.flaws()) == [], picture.drawing.plain()
        flight = [sent for sent in model.world.network.flight if not isinstance(sent.message, Disconnected)]
        links = Counter(sent.link for sent in flight if sent.sender != sent.to)
        assert Counter((event.lane, event.to) for event in events.in_flight(at)) == links
        small = Picture(model, (80, 24))
        drawing = small.drawing
        assert (len(drawing.lines), drawing.overflow, "▍" in drawing.plain()) == (24, False, True), drawing.plain()
        if story.startswith(FOUR_PROTOCOLS):
            assert list(small.arrows_without_their_words()) == [], drawing.plain()


def test_a_mark_names_a_node_once_even_if_the_board_says_its_number_twice():
    marks = [StillEvent("value", 0, node, "epoch 3", "epoch 3") for node in ("n1", "n1", "n2")]
    assert _mark_of_holders(marks, thinker="", caption="").text == "n1 n2: epoch 3"
