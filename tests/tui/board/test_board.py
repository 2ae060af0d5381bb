"""The board, without a screen: rounds, questions, faults on a branch, failing runs, and what fits into the window."""

from pathlib import Path

import pytest

from consensus_lab.board.lectures import lecture_files
from consensus_lab.kernel.trace import Header, read
from consensus_lab.language.line_breaks import columns
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.plugins.chapters import chapters
from consensus_lab.protocols import paxos
from consensus_lab.scenarios.free.boards import free_boards
from consensus_lab.sim import Crash, Drop, Partition, WorldTrace
from consensus_lab.tui.board import menus
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.board.page import page
from consensus_lab.tui.board.sheet import Sheet
from consensus_lab.tui.board.start import StartPage, about
from consensus_lab.tui.comparison import TwoBoards, with_branch
from consensus_lab.tui.opening import of_record, open_session
from consensus_lab.tui.saving import save
from tests.tui.screens import scenario, session_of
from tests.tui.test_live import live
from tests.tui.test_poll import asking_session


def story(name: str) -> BoardModel:
    """A story without its questions."""
    session = open_session(name)
    session.polls.clear()
    return BoardModel(session)


def shown(model: BoardModel, menu: menus.Menu | None = None) -> str:
    return page(model, menu, 80, 24).plain()


def is_whole(sheet: Sheet) -> bool:
    return len(sheet.lines) <= 24 and max(map(columns, sheet.plain().splitlines())) <= 80


def test_a_step_number_opens_its_round_and_stays_the_cursor() -> None:
    for step in (0, 7, 15):
        model = BoardModel(open_session("two-phase-commit/commits", step=step))
        assert model.deck.cursor_of(model.at) >= step
        assert model.at == 0 or model.deck.cursor_of(model.at - 1) <= step
        assert model.session.cursor == step


def test_a_fault_begins_a_branch_at_exactly_the_world_in_sight() -> None:
    model, sorted_rounds = BoardModel(session_of(paxos.cast(), steps=25)), 0
    for at in range(model.deck.last + 1):
        model.go(at)
        seen, steps = model.world, len(model.session.steps)
        sorted_rounds += seen is not model.session.world
        model.take(Crash("a1"))
        before = model.session.branch.world_at(model.session.cursor - 1)
        assert [before.journal(node) for node in before.machines] == [seen.journal(node) for node in seen.machines]
        assert sorted(str(each.message) for each in before.network.flight) == sorted(
            str(each.message) for each in seen.network.flight
        )
        assert not model.world.machines["a1"].up
        model.back_to_the_story()
        assert (model.at, len(model.session.steps)) == (at, steps)
    assert sorted_rounds, "in some rounds the world in sight is none of the recorded run"


def test_a_branch_goes_on_by_rounds_without_the_narration() -> None:
    model = story("two-phase-commit/commits")
    model.go(1)
    model.take(Crash("p1"))
    for _ in range(3):
        at = model.at
        assert model.slide.narration == ""
        assert "esc: back to the story" in shown(model)
        model.forward()
        assert model.at == at + 1


def test_a_branch_does_not_run_ahead() -> None:
    model = story("three-phase-commit/coordinator-crashes-prepared")
    model.go(3)
    model.take(Partition((frozenset({"p2"}), frozenset(model.world.machines) - {"p2"})))
    for _ in range(12):
        model.forward()
        assert model.slide.last <= model.deck.last < model.at + 5


def test_the_board_says_when_it_shows_more_than_the_step_view_did() -> None:
    model = story("two-phase-commit/commits")
    model.go(2)
    assert "whole round" not in shown(model)
    model.session.back()
    assert f"You were at step {model.session.cursor}." in shown(model)


@pytest.mark.parametrize(
    "name",
    ["ping/answered", "copies/both-agree", "paxos/one-proposer", "multi-paxos/normal", "zookeeper/session-created"],
)
def test_fresh_requests_are_offered_and_taken_at_the_end_of_a_story(name: str) -> None:
    model = story(name)
    model.end()
    steps = []
    for entry in menus.requests(model).entries:
        entry.choice()
        steps.append(model.session.steps[-1])
        model.back_to_the_story()
    assert steps
    assert all(step.asked and not step.refusal for step in steps)


def test_a_new_leader_is_established_round_by_round_and_then_writes() -> None:
    model = story("zab/normal")
    model.end()
    model.take(menus.crashes(model).entries[2].choice)
    for _ in range(14):
        model.forward()
    assert {"discovery", "synchronization"} <= set(model.slide.names[model.left_at :])
    written = len(model.world.processes["n2"].log)
    menus.requests(model).entries[1].choice()
    for _ in range(4):
        model.forward()
    assert [len(model.world.processes[node].log) for node in ("n1", "n2")] == [written + 1] * 2


def test_a_tiny_window_shows_the_picture_of_a_branch_which_has_a_plain_name() -> None:
    model = story("paxos/one-proposer")
    model.go(1)
    model.take(menus.losses(model).entries[0].choice)
    assert model.session.branch.name == "Prepare 1.p1 from p1 to a1 is lost"
    text = page(model, None, 40, 12).window(40, 12, 0).plain()
    assert "a1" in text
    assert max(map(columns, text.splitlines())) <= 40


def test_a_story_ends_and_goes_on_only_as_a_branch() -> None:
    model = BoardModel(asking_session())
    model.session.polls.clear()
    model.end()
    last = model.at
    model.forward()
    assert (model.at, "This is the end" in shown(model)) == (last, True)
    model.go_on()
    assert (model.at, model.in_the_story, len(model.session.branches[0].steps)) == (last + 1, False, 20)


def test_menus_offer_what_is_possible_in_sight() -> None:
    model = story("two-phase-commit/commits")
    assert not menus.losses(model).entries
    model.go(1)
    assert [type(entry.choice) for entry in menus.losses(model).entries] == [Drop, Drop]
    split = menus.splits(model)
    assert split.pick(0) is None
    assert split.enter().choice == Partition((frozenset({"p1"}), frozenset({"coordinator", "p2"})))
    model.take(Crash("p1"))
    crashes = [entry.text for entry in menus.crashes(model).entries]
    assert crashes[:3] == ["restart p1", "crash p2", "crash coordinator"]
    assert crashes[3:] == ["crash while sending …", "restart with an empty disk …"]


def test_a_message_that_has_just_arrived_can_be_lost_instead() -> None:
    model = story("two-phase-commit/commits")
    model.go(2)
    offer = menus.of_arrow(model, model.slide.scene.arrows[0]).entries[0]
    model.take(offer.choice, offer.back)
    assert (model.at, model.left_at, type(model.session.step.choice)) == (2, 1, Drop)


@pytest.mark.parametrize("move", [BoardModel.end, lambda model: model.follow(1), lambda model: model.go(99)])
def test_a_question_stops_every_move_and_is_answered_by_the_round_that_proves_it(move) -> None:
    model = BoardModel(asking_session())
    move(model)
    assert model.session.cursor == 4
    assert "Who is next?" in shown(model)
    model.asking[1].press("2")
    model.forward()
    while model.session.cursor < 8:
        assert "The answer" not in shown(model)
        model.forward()
    assert "✓ The answer: n2 (votes: 1 of 1)" in shown(model)
    model.go(1)
    model.end()
    assert "Who is next?" in shown(model), "it is asked again"
    model.forward()
    assert model.session.votes[4].counts == [0, 1], "without new votes the earlier ones stay"


@pytest.mark.soak(
    in_ci=[
        "ping/message-twice",
        "copies/partition-available",
        "clocks/by-stamp",
        "transactions/deadlock",
        "two-phase-commit/coordinator-crashes-undecided",
        "three-phase-commit/quorum-partition",
        "voting/stale-report",
        "paxos/highest-wins",
        "multi-paxos/hole",
        "election/leader-lost",
        "zab/commit-survives",
        "raft/figure-7",
        "zookeeper/holder-paused",
    ],
    covering="each protocol whose stories ask questions",
)
@pytest.mark.parametrize(
    "name", [name for name, path in scenario_files().items() if "\nask " in path.read_text("utf-8")]
)
def test_a_question_with_its_votes_and_its_answer_fit_into_a_small_window(name: str) -> None:
    model = BoardModel(open_session(name))
    for _ in model.session.polls:
        model.end()
        for key in ("n", "1", "2", "space", "3", "0"):
            model.asking[1].press(key)
        assert is_whole(page(model, None, 80, 24))
        model.forward()
        while not model.verdicts and model.asking is None:
            model.forward()
        assert is_whole(page(model, None, 80, 24))


def test_a_trace_that_ends_in_a_violation_says_so_from_the_start(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    broken = story("three-phase-commit/partition-splits")
    assert broken.violation is None, "a story does not give its end away"
    model = BoardModel(open_session(str(save(broken.session))))
    assert f"✗ violation by step {model.deck.cursor_of(model.violation)}" in shown(model)
    model.go(model.violation)
    assert model.slide.scene.alarm
    assert not model.deck.slide(model.at - 1).scene.alarm


def test_the_sentences_of_a_counterexample_do_not_run_ahead_of_its_rounds() -> None:
    steps = story("two-phase-commit/commits").deck.steps
    captions = {at: [f"Step {at + 1} will happen."] for at in range(len(steps))} | {len(steps): ["It is refuted."]}
    record = read(WorldTrace(steps).text(Header("two-phase-commit", picker="fuzz seed 1"), captions))
    deck = BoardModel(of_record(record, steps[0].world.cast)).deck
    assert deck.last < len(steps) / 2
    assert [deck.narration(at) for at in range(deck.last + 1)] == [""] * deck.last + ["It is refuted."]


def test_a_live_run_says_whether_it_is_live() -> None:
    model = BoardModel(live())
    assert "● live" in shown(model)
    model.session.grow()
    assert model.at == model.deck.last
    model.go(0)
    model.session.grow()
    assert (model.at, "○ past" in shown(model)) == (0, True)
    model.session.goes_on = lambda: False
    model.end()
    model.forward()
    assert "has ended" in shown(model)
    assert "as soon as it happens" not in shown(model)


def test_two_boards_open_at_the_round_in_which_the_runs_part() -> None:
    model = BoardModel(scenario())
    main = model.session.branch
    model.go(2)
    model.take(Crash("p1"))
    boards = TwoBoards(with_branch(model.session, main), decks=[model.deck, model.deck_of(main)])
    assert boards.at == 3
    assert is_whole(boards.sheet(80, 24))
    assert any(line.count("round 3/") == 2 for line in boards.sheet(160, 40).plain().splitlines())


@pytest.mark.long
def test_the_start_page_shows_every_story_whole_in_a_small_window() -> None:
    contents = StartPage()
    stories = [name for names in chapters().values() for name in names]
    assert contents.stories == [*stories, *lecture_files(), *free_boards()]
    for name in contents.stories:
        assert contents.chosen == name
        sheet = contents.sheet(80, 24)
        text = " ".join(sheet.plain().split())
        assert is_whole(sheet)
        assert all(" ".join(words.split()) in text for words in (*about(name), "q leave")), name
        contents.action_move(1)
