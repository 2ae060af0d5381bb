"""A crash while sending is one fault that the protocol allows for. Both menus offer it, and no digit moves."""

import pytest

from consensus_lab.language.bad_input import BadInput
from consensus_lab.scenarios.free.boards import free_board
from consensus_lab.scenarios.saved_scenario import scenario_text, story
from consensus_lab.sim import Choice, Impossible
from consensus_lab.sim.faults import while_sending
from consensus_lab.sim.pickers import Seeded, steps_of
from consensus_lab.sim.reading import read_choice
from consensus_lab.tui.board import menus, what_if
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.opening import free_session
from tests.board.true_sentences import untruths
from tests.site.browser.asking import END, offered
from tests.site.browser.test_free_boards import Reader, assert_link_and_file_repeat

MOVES = {"→": BoardModel.forward, "←": BoardModel.back, "end": BoardModel.end}
MENUS = {"c": menus.crashes, "x": menus.losses, "s": what_if.requests}
TERMINATION, SKEEN = ("variant", "termination"), ("variant", "skeen")


def pressed(keys: str, board: str, nodes: int | None = None, *parameters: tuple[str, str]) -> BoardModel:
    model, result = BoardModel(free_session(free_board(board, nodes, parameters))), None
    for key in keys.split():
        if key.isdecimal():
            offer = result.entries[int(key) - 1]
            result = offer.choice() if callable(offer.choice) else offer.choice
            if isinstance(result, Choice):
                model.take(result, offer.back)
        else:
            result = (MOVES | MENUS)[key](model)
    return model


def faults(model: BoardModel) -> list[str]:
    return [str(step.choice) for step in model.deck.steps if step.choice.verb in ("crash", "recover")]


def outcomes(model: BoardModel) -> dict[str, str]:
    return {node: type(value).__name__ for node, value in model.world.decisions if node != "coordinator"}


@pytest.mark.parametrize(
    ("keys", "board", "crashes", "decided"),
    [
        ("→ → → c 5 1 → c 1 end", ("two-phase-commit", 3), ["coordinator reaching p1", "p1 reaching nobody"], ["p1"]),
        (
            "→ → → c 4 3 c 3 c 4 1 end",
            ("two-phase-commit", 2),
            ["coordinator reaching nobody", "coordinator", "coordinator reaching p1"],
            ["p1"],
        ),
        ("→ → → → c 5 4 2 end", ("two-phase-commit", 3), ["coordinator reaching p2"], ["p2"]),
        (
            "→ → → c 6 1 end ← ← c 1 end",
            ("three-phase-commit", 4, TERMINATION),
            ["coordinator reaching p1", "p1"],
            ["p2", "p3", "p4"],
        ),
        (
            "→ → → c 5 1 end c 5 2 1 end",
            ("three-phase-commit", 3),
            ["coordinator reaching p1", "p1 reaching p2"],
            ["p2", "p3"],
        ),
    ],
)
def test_a_question_with_two_faults_takes_at_most_twelve_keys(keys, board, crashes, decided):
    model = pressed(keys, *board)
    assert len(keys.split()) <= 12
    assert [fault.partition(" ")[2] for fault in faults(model)] == crashes
    assert outcomes(model) == dict.fromkeys(decided, "Commit")
    saved = story(scenario_text("Saved", model.deck.start, model.deck.steps), "saved.txt").perform()
    assert saved.end.decisions == model.world.decisions


def test_an_earlier_message_is_offered_with_its_round_and_the_crash_takes_the_place_of_that_round():
    listed = menus.crashes(pressed("end", "three-phase-commit")).entries[3].choice.entries
    assert [each.text for each in listed] == [
        "coordinator: Commit (round 6)",
        "coordinator: PreCommit (round 4)",
        "coordinator: CanCommit (round 2)",
    ]
    model, direct = (pressed(keys, "three-phase-commit") for keys in ("end c 4 2 1", "→ → → c 4 1"))
    assert model.at == 4
    assert [step.choice for step in model.deck.steps] == [step.choice for step in direct.deck.steps]


def test_one_entry_restarts_a_node_with_an_empty_disk():
    model = pressed("end s 4 end c 3 c 5 1", "zab")
    assert (model.world.machines["n1"].up, model.world.processes["n1"].current_epoch) == (True, 0)
    assert model.session.notice == "Everything that n1 wrote in this run is lost with its disk."


@pytest.mark.parametrize(("board", "crash", "first"), [("zab", 1, "Increment 1 → n1"), ("multi-paxos", 4, "x+1 → c1")])
def test_the_requests_say_what_they_do_and_keep_their_digits_after_a_crash(board, crash, first):
    before, after = (
        [each.text for each in menus.requests(pressed(keys, board)).entries] for keys in ("end", f"end c {crash}")
    )
    assert (before[0], after[0]) == (first, f"{first} (not possible)")
    assert [text.removesuffix(" (not possible)") for text in after] == before
    with pytest.raises(BadInput, match="is down"):
        pressed(f"end c {crash} s 2", board)


def test_a_request_that_got_a_second_slot_is_not_said_to_be_applied_there():
    deck = pressed("end s 2 → c 6 2 end", "multi-paxos").deck
    assert "s2 and s3 skip slot 4, a repeated request." in deck.sentence(deck.last)
    assert not any("applies slot 4" in deck.sentence(at) or untruths(deck, at) for at in range(deck.last + 1))


def test_a_backup_that_has_decided_is_not_said_to_compete_for_the_lead():
    deck = pressed("→ → → → → c 5 3 end", "three-phase-commit", 3).deck
    assert deck.sentence(deck.last).endswith("to step back. The Standing message was sent before p1 decided.")


def test_the_network_is_not_blamed_where_such_a_crash_splits_the_decision():
    model = pressed("→ → → c 5 1 end", "three-phase-commit", 3, SKEEN)
    assert outcomes(model) == {"p1": "Commit", "p2": "Abort", "p3": "Abort"}
    assert model.slide.scene.alarm
    assert "tolerate" not in model.slide.scene.alarm
    assert {arrow.to: arrow.fate for arrow in model.deck.scene(4).arrows} == {
        "p1": "flying",
        "p2": "lost",
        "p3": "lost",
    }
    assert "crashes while sending. The PreCommit to p1 is still in flight." in model.deck.sentence(4)


@pytest.mark.long
def test_termination_survives_two_such_crashes_at_any_moments(amount):
    def moments(world):
        return [world, *(step.world for step in steps_of(world, Seeded(1), steps=200))]

    def after_a_crash(world):
        crashes = (
            (each, crash) for each in moments(world) for node in each.machines for crash in while_sending(each, node)
        )
        return [each.take(crash) for each, crash in crashes]

    once = after_a_crash(pressed("", "three-phase-commit", 3, TERMINATION).world)
    twice = [world for each in once[:: 7 // amount(1, soak=7)] for world in after_a_crash(each)]
    assert len(twice) > 50
    for world in twice:
        end = moments(world)[-1]
        assert not end.violations()
        assert end.processes.keys() <= dict(end.decisions).keys()


def test_on_a_connection_the_message_arrives_before_the_notice_of_its_end():
    model = pressed("end s 4 c 4 1", "zab")
    assert faults(model) == ["crash n3 keeping 1 reaching n1"]
    flight = {to: [type(each.message).__name__ for each in model.world.network.on(("n3", to))] for to in ("n1", "n2")}
    assert flight == {"n1": ["PROPOSAL", "Disconnected"], "n2": ["Disconnected"]}


def test_it_is_refused_for_a_node_to_which_nothing_is_on_its_way():
    with pytest.raises(Impossible, match="no message of it can reach p2"):
        read_choice("crash p1 reaching p2", pressed("→ →", "two-phase-commit").world)


def test_the_entry_has_its_place_when_nobody_is_sending():
    assert menus.crashes(pressed("", "two-phase-commit")).text(3) == "crash while sending … (not possible)"


@pytest.mark.parametrize(("keys", "board"), [("→ →", "two-phase-commit"), ("→ →", "paxos"), ("end s 5", "zab")])
def test_the_messages_to_lose_are_sorted_and_keep_their_digits(keys, board):
    def listed(keys):
        return [entry.text.partition(" (")[0] for entry in menus.losses(pressed(keys, board, 4)).entries]

    broadcast = listed(keys)[:3]
    assert listed(f"{keys} x 1 x 3")[:3] == broadcast == sorted(broadcast)
    with pytest.raises(BadInput, match="already lost"):
        pressed(f"{keys} x 1 x 1", board, 4)


def test_on_the_site_a_node_that_is_down_can_lose_its_disk():
    def wipes(reader):
        return [(each["node"], each["words"]) for each in offered(reader.told, END) if each["verb"] == "wipe"]

    reader = Reader("two-phase-commit").wait(3)
    assert wipes(reader) == []
    assert wipes(reader.take("crash coordinator")) == [("coordinator", "lose its disk")]
    assert not reader.take("wipe coordinator").take("recover coordinator").world.journal("coordinator")
    assert_link_and_file_repeat(reader)


def test_the_site_offers_it_at_the_node_and_at_the_message_and_a_link_repeats_it():
    reader, choice = Reader("two-phase-commit").wait(3), "crash coordinator reaching p2"
    offers = offered(reader.told, END)
    at_node, at_message = (each for each in offers if each["choice"] == choice)
    assert (at_node["node"], at_node["words"]) == (
        "coordinator",
        "crash while sending: its remaining messages reach only p2",
    )
    assert "message" in at_message
    assert next(each for each in offers if each.get("node") == "coordinator")["choice"] == "crash coordinator"
    reader.take(choice).wait(3)
    assert ("Commit" in reader.decided("p1"), "Commit" in reader.decided("p2")) == (False, True)
    assert_link_and_file_repeat(reader)
