"""The desk: every key's meaning, without a screen."""

import pytest

from consensus_lab.kernel import Links
from consensus_lab.sim import Crash, Cut, Deliver, Fire, Partition, Pause
from consensus_lab.tui.step_view.next_steps import CLIENT, DISKS, FLIGHT, REPAIRS, SCRIPT, TIMERS
from consensus_lab.tui.step_view.view_model import ViewModel
from tests.tui.screens import scenario, session_of
from tests.tui.toy import Lonely, toy


def bag() -> ViewModel:
    """Three players on datagrams, after the serve: two balls are in the air."""
    model = ViewModel(session_of(toy(3, Links.BAG)))
    model.forward()
    return model


def point_at(model: ViewModel, group: str) -> None:
    model.choose(next(next_step for next_step in model.next_steps if next_step.group == group))


def last(model: ViewModel) -> str:
    assert model.session.step is not None
    return str(model.session.step.choice)


def test_the_next_step_of_the_run_is_chosen_at_first() -> None:
    model = ViewModel(scenario())
    assert model.chosen is not None
    assert model.chosen.choice == model.session.suggestion


def test_every_possible_move_is_offered_in_its_group() -> None:
    model = ViewModel(scenario())
    model.session.goto(2)
    assert {next_step.choice for next_step in model.next_steps if next_step.refusal is None} >= set(model.world.moves())
    assert {next_step.group for next_step in model.next_steps} == {FLIGHT, TIMERS, DISKS}
    assert {next_step.group for next_step in ViewModel(scenario()).next_steps} == {TIMERS, CLIENT}


def test_any_offer_can_be_taken_before_the_others() -> None:
    model = bag()
    second = [next_step for next_step in model.next_steps if next_step.group == FLIGHT][1]
    model.choose(second)
    assert model.take()
    assert last(model) == str(second.choice)


def test_the_selection_wraps_around() -> None:
    model = bag()
    first = model.chosen
    for _ in model.next_steps:
        model.move(1)
    assert model.chosen == first


def test_drop_duplicate_and_delay_act_on_the_chosen_message() -> None:
    for verb in ("drop", "duplicate", "delay"):
        model = bag()
        point_at(model, FLIGHT)
        assert model.of_message(verb)
        assert last(model) == f"{verb} n1 -> n2 Ping(1)"


@pytest.mark.parametrize("verb", ["drop", "duplicate", "delay"])
def test_without_a_chosen_message_a_notice_says_what_to_do(verb: str) -> None:
    model = bag()
    point_at(model, TIMERS)
    assert not model.of_message(verb)
    assert "first choose one that is in flight" in model.session.notice


def test_why_not_is_the_worlds_own_sentence() -> None:
    model = bag()
    model.take(Cut("n1", "n2"))
    refused = next(next_step for next_step in model.next_steps if next_step.refusal)
    assert refused.refusal == "the link n1 -> n2 is cut"
    model.choose(refused)
    assert not model.take()
    assert model.session.notice == "Cannot deliver n1 -> n2 Ping(1): the link n1 -> n2 is cut."


def test_on_fifo_links_a_younger_message_must_wait() -> None:
    model = ViewModel(session_of(toy(2), 3))
    model.session.end()
    model.take(model.world.moves()[0])
    for envelope in model.world.network.flight:
        next_step = next(
            o for o in model.next_steps if o.choice == Deliver(envelope.sender, envelope.to, envelope.message)
        )
        assert (next_step.refusal is None) == model.world.network.is_next(envelope)


def test_crash_and_pause_undo_themselves() -> None:
    model = bag()
    model.node = "n2"
    for verb, undone in (("crash", "recover"), ("pause", "resume")):
        getattr(model, verb)()
        assert last(model) == f"{verb} n2"
        getattr(model, verb)()
        assert last(model) == f"{undone} n2"


def test_crashed_or_paused_nodes_and_cut_links_can_be_repaired_from_the_list() -> None:
    model = bag()
    for fault in (Crash("n1"), Pause("n2"), Cut("n1", "n3")):
        model.take(fault)
    mends = [str(next_step.choice) for next_step in model.next_steps if next_step.group == REPAIRS]
    assert mends == ["recover n1", "resume n2", "heal n1 -> n3"]


def test_fire_takes_the_chosen_timer_or_the_chosen_nodes() -> None:
    model = bag()
    model.node = "n3"
    point_at(model, FLIGHT)
    model.fire()
    assert last(model) == "fire n3 Lonely()"
    point_at(model, TIMERS)
    model.fire()
    assert last(model) == "fire n1 Lonely()"
    model.node = "n3"
    point_at(model, FLIGHT)
    assert not model.fire()
    assert model.session.notice == "No timer is running at n3."


def test_submit_shows_a_notice_if_the_client_has_no_request() -> None:
    model = ViewModel(session_of(toy(3)))
    assert model.submit()
    assert not model.submit()
    assert "no more requests" in model.session.notice


def test_cut_and_heal_follow_the_chosen_message() -> None:
    model = bag()
    point_at(model, FLIGHT)
    assert model.cut()
    assert last(model) == "cut n1 -> n2"
    assert model.heal()
    assert last(model) == "heal n1 -> n2"
    point_at(model, TIMERS)
    assert not model.cut()


def test_heal_all_ends_a_partition() -> None:
    model = bag()
    model.take(Partition((frozenset({"n1"}), frozenset({"n2", "n3"}))))
    assert len(model.world.network.cuts) == 4
    assert model.heal_all()
    assert model.world.network.cuts == ()


def test_the_next_step_of_the_script_is_listed_even_if_it_is_a_fault() -> None:
    model = ViewModel(scenario("commit-lost-by-partition"))
    while model.session.upcoming is not None and not model.session.upcoming.choice.fault:
        model.forward()
    assert model.chosen is not None
    assert model.chosen.group == SCRIPT
    assert model.chosen.text.startswith("partition")


def test_future_steps_are_hidden_by_default() -> None:
    model = ViewModel(scenario())
    model.session.load(100)
    model.forward()
    model.forward()
    model.back()
    assert model.horizon == 2
    model.ahead = True
    assert model.horizon == len(model.session.steps) == 15


def test_speeds_stay_in_their_range() -> None:
    model = bag()
    for _ in range(20):
        model.faster(1)
    fastest = model.speed
    for _ in range(20):
        model.faster(-1)
    assert (fastest, model.speed) == (32.0, 0.5)


def test_a_chosen_timer_is_a_choice_like_any_other() -> None:
    model = bag()
    assert Fire("n2", Lonely()) in {next_step.choice for next_step in model.next_steps}


def test_each_world_is_judged_by_itself_even_at_the_address_of_one_that_is_gone() -> None:
    """The board makes worlds of its own and drops them, and Python gives their addresses to new objects."""
    session = scenario()

    class Stub:
        def __init__(self, number: int) -> None:
            self.violations = lambda: (number,)

    assert [session.violations_in(Stub(number)) for number in range(5)] == [(number,) for number in range(5)]
