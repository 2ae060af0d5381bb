"""Any run can be shown as a sequence diagram that grows by rounds, and never tells what comes later."""

import re
from collections import Counter

import pytest

from consensus_lab.board.deck import Deck
from consensus_lab.board.stills.growing import GrowingStill
from consensus_lab.board.stills.rounds import RoundEvents
from consensus_lab.board.terminal import Foot, draw_diagram
from consensus_lab.board.terminal.growing import GrowingDiagram
from consensus_lab.kernel import Disconnected
from consensus_lab.language.catalogue import speaking
from consensus_lab.scenarios.catalogue import scenario_files
from consensus_lab.scenarios.free.boards import free_board
from consensus_lab.sim import Crash, Drop
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.board.page import page
from consensus_lab.tui.opening import free_session, open_session
from tests.board.named_stories import ONE_OF_EACH_PROTOCOL
from tests.board.test_own_boards import TEMPLATE
from tests.conftest import REPO
from tests.tui.screens import toy_session

BASIC_RUNS = ["two-phase-commit/commits", "three-phase-commit/commits", "paxos/one-proposer", "zab/one-write"]


def diagram_of(session, at=0):
    model = BoardModel(open_session(session) if isinstance(session, str) else session)
    model.shows_diagram = True
    model.show(min(at, model.deck.last))
    return model


def text_of(model, size=(100, 30)):
    return page(model, None, *size).plain()


def after_rounds(model, count):
    for _ in range(count):
        model.forward()
    return text_of(model)


@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("story", [*BASIC_RUNS, "zab/normal"])
def test_a_basic_run_fits_one_window_with_its_notes(story, language):
    with speaking(language):
        text = text_of(diagram_of(story, at=99))
    assert len(text.splitlines()) == 30
    assert not re.search("[↑↓]", text), text


def test_the_current_round_is_bright_and_later_ones_are_hidden():
    lines = text_of(diagram_of("three-phase-commit/commits", at=3)).splitlines()
    assert [re.sub(r"\W+", " ", line).split() for line in lines if "━" in line] == [["3", "Yes", "Yes"]]
    assert any("─ CanCommit ─" in line for line in lines)
    assert any("PreCommit (in flight)" in line for line in lines)
    assert not any("PreAck" in line or "(1)" in line for line in lines)


def test_a_message_in_flight_does_not_betray_that_it_will_be_rejected():
    model = diagram_of("paxos/duel", at=6)
    assert "Accept 1.p1 red" in text_of(model)
    assert "⊘" not in text_of(model)
    model.show(7)
    assert re.search(r"Promise 1\.p2.*\n.*Accept 1\.p1 red \(rejected\) ━*⊘", text_of(model))


def test_a_branch_drops_the_authors_plan_and_shows_faults_timeouts_and_disks():
    model = diagram_of("two-phase-commit/commits", at=2)
    heads = text_of(model).splitlines()[1]
    vote = model.world.network.flight[0]
    model.take(Drop(vote.sender, vote.to, vote.message))
    text = after_rounds(model, 3)
    assert text.splitlines()[1] == heads
    assert all(words in text for words in ("Yes T1 (lost)", "◷ timeout", "decides Abort"))
    assert "Ann" not in text
    assert "✎" not in text
    model.take(Crash("p1"))
    assert all(words in text_of(model) for words in ("✗ crash", "✎ Prepared", "p1 ✗"))
    model.back_to_the_story()
    assert "Ann's bank" in text_of(model)


def test_a_message_that_outlives_its_sender_says_that_it_left_earlier():
    model = diagram_of("two-phase-commit/commits", at=1)
    model.take(Crash("coordinator"))
    assert re.search(r"✗ crash.*\(sent earlier\)", after_rounds(model, 1), re.DOTALL)


def test_a_crash_is_shown_even_if_the_author_has_no_lane_for_its_node():
    text = text_of(diagram_of("zab/new-leader", at=2))
    assert "✗ n3: crash" in text
    assert "Not drawn: n3." in text
    assert "new leader" not in text.splitlines()[2], "n2 has not been elected yet"


def test_heartbeats_are_details_and_an_idle_board_asks_for_a_request():
    model = diagram_of("zab")
    text = after_rounds(model, 9)
    assert "PING" not in text
    assert "Press s to submit one" in text
    model.details = True
    assert "PING" in text_of(model)


def test_votes_that_cross_take_one_row_for_each_broadcast():
    text = after_rounds(diagram_of(free_session(free_board("zab", nodes=5))), 1)
    assert len([line for line in text.splitlines() if "━" in line]) == 5


def test_a_loss_stands_below_the_partition_that_causes_it_and_the_partition_names_its_sides():
    text = text_of(diagram_of("three-phase-commit/partition-splits", at=4))
    assert re.search(r"splits: coordinator \| p1 p2.*\n.*PreCommit T1 \(lost\)", text)


def test_the_diagram_gives_a_nodes_reason_as_the_board_does():
    assert "p1 thinks: a2's blue in 1.p2 beats a1's red in 1.p1" in text_of(diagram_of("paxos/highest-wins", at=12))


def test_a_recording_of_real_servers_has_none_of_the_simulators_losses():
    deck = diagram_of(str(REPO / "tests" / "released" / "0.8.0" / "ensemble.trace")).deck
    events = RoundEvents(deck)
    assert {event.fate for at in range(deck.last + 1) for event in events.of_round(at) if event.to} == {"arrived"}


def test_rivals_in_a_users_protocol_do_not_share_an_arrow(tmp_path):
    file = tmp_path / "mine.py"
    file.write_text(TEMPLATE, encoding="utf-8")
    text = after_rounds(diagram_of(free_session(free_board(str(file)))), 3)
    requests = [line for line in text.splitlines() if "━ RequestVote" in line]
    assert {len(re.findall("[●○]", line)) for line in requests} == {1}, text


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
    assert "━" in text_of(diagram_of("paxos/duel", at=7), size)


@pytest.mark.parametrize("story", ["paxos/value-adopted", "zab/proposal-discarded"])
def test_a_round_looks_the_same_whether_or_not_its_future_is_known(story):
    whole = diagram_of(story).deck
    for at in range(1, whole.last):
        count, reordered = whole.path_to(at)
        if not reordered:
            beginning = Deck(whole.start, whole.steps[:count], whole.telling)
            slide = whole.slide(at)
            diagrams = [GrowingDiagram(GrowingStill(deck, details=True)) for deck in (whole, beginning)]
            assert diagrams[0].draw(slide, 100, 30).rows == diagrams[1].draw(slide, 100, 30).rows


@pytest.mark.soak(in_ci=[*ONE_OF_EACH_PROTOCOL], covering="each protocol")
@pytest.mark.parametrize("story", scenario_files())
def test_every_round_fits_adds_something_and_has_the_boards_messages_in_flight(story):
    model = diagram_of(story)
    events = RoundEvents(model.deck)
    unplanned = GrowingDiagram(GrowingStill(model.deck))
    for at in range(1, model.deck.last + 1):
        model.show(at)
        flight = [sent for sent in model.world.network.flight if not isinstance(sent.message, Disconnected)]
        links = Counter(sent.link for sent in flight if sent.sender != sent.to)
        assert Counter((event.lane, event.to) for event in events.in_flight(at)) == links
        for diagram in (model.diagram, unplanned):
            drawing = draw_diagram(model.slide, diagram, 80, 24, status="", count="", foot=Foot(1, 1))
            assert (len(drawing.lines), drawing.overflow, "▌" in drawing.plain()) == (24, False, True), drawing.plain()
