"""The adversary's general moves find bugs in logs and in stores, and no limit hides a long log or a slow design."""

from pathlib import Path

import pytest

from consensus_lab.check.fuzz import Campaign, Stalled
from consensus_lab.check.fuzz.adversary import GuidedSearch
from consensus_lab.check.fuzz.features import Family
from consensus_lab.check.fuzz.moves import MoveSearch
from consensus_lab.check.fuzz.relay import Relay
from consensus_lab.check.fuzz.search import TURN, time_for_a_turn
from consensus_lab.check.fuzz.strategies import repeating
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.projects.bank import Answer, hand_in
from consensus_lab.kernel.client import Call
from consensus_lab.kernel.trace import SECOND
from consensus_lab.protocols import replicated_log
from consensus_lab.protocols.replicated_log.client import Burst
from consensus_lab.protocols.replicated_log.store import Add, Get
from consensus_lab.protocols.replicated_log.teaching import store_cast
from consensus_lab.sim import World
from consensus_lab.user_code.user_modules import load_module

LOG = find_lesson("log")
VIEWSTAMPED = load_module(LOG.folder / "wrong_answers_viewstamped.py")


def commands(server, number, below):
    return [("c1", Burst(server, 1 + below(2)))]


def operations(server, number, below):
    return [(f"c{1 + number % 3}", Call(Add("x", number) if below(2) else Get("x")))]


def log_of(server, **options):
    return replicated_log.cast(3, 1, commands=0, server=server, **options)


def store_of(name: str, folder: Path):
    answer = Answer("wrong_answers_rounds", name, replaces="Store", solution="solution")
    store = load_module(hand_in(find_lesson("store"), answer, folder).exercise).Store
    return store_cast.cast(3, 3, calls=0, server=store, log=load_module(LOG.folder / "solution.py").Server)


def violated_by(played, suspect) -> list[str]:
    """The invariants that do not hold when a `World` has repeated the run."""
    world = World.of(played)
    for choice, time in suspect.picks:
        assert choice.earliest(world) <= time, "no timer fires early"
        world = world.step(choice, time).world
    return [invariant.name for invariant in played.invariants if invariant.refute(world)]


@pytest.mark.long
def test_a_lost_message_without_a_further_command_stalls_a_log_that_never_repeats_it():
    played = log_of(VIEWSTAMPED.NeverRepeatsAnAcknowledgment)
    suspect = next(MoveSearch(played, commands, 1).suspects(60_000))
    failure = Campaign(played, (), schedule=repeating(suspect.picks, suspect.down)).run([1])
    assert isinstance(failure.error, Stalled)
    assert failure.error.violation.invariant.name == "CaughtUp"


@pytest.mark.long
def test_a_late_question_brings_an_old_snapshot():
    played = log_of(VIEWSTAMPED.InstallsAnOldSnapshot, compact_every=3)
    assert violated_by(played, next(MoveSearch(played, commands, 1).suspects(75_000))) == ["InOrder"]


@pytest.mark.long
def test_a_held_link_brings_a_store_the_confirmations_of_its_earlier_turn(tmp_path: Path):
    played = store_of("CountsARoundOfAnEarlierTurn", tmp_path)
    assert violated_by(played, next(MoveSearch(played, operations, 1).suspects(70_000))) == ["LINEARIZABLE"]


@pytest.mark.long
def test_right_answers_are_never_even_suspected(tmp_path: Path, first_seed: int, amount):
    steps = amount(5_000, soak=500_000)
    log = log_of(VIEWSTAMPED.Viewstamped, compact_every=2)
    assert list(MoveSearch(log, commands, first_seed).suspects(steps)) == []
    assert list(MoveSearch(store_of("RoundsStore", tmp_path), operations, first_seed).suspects(steps)) == []


@pytest.mark.long
def test_a_dropped_command_is_a_sign_in_a_long_log_too():
    class DropsItsLastEntry(VIEWSTAMPED.Viewstamped):
        def enter(self, view, ctx):
            super().enter(view, ctx)
            if self.op > 20 and self.commit == self.op:
                self.save(VIEWSTAMPED.Cut(self.op - 1), ctx)

    search = GuidedSearch(log_of(DropsItsLastEntry), lambda server, *_: [("c1", Burst(server, 25))], 1)
    has_sign = False
    for _ in search.suspects(4_000):
        has_sign = has_sign or search.scout.archive.has_sign(mildest=Family.DROP)
    assert has_sign


@pytest.mark.long
def test_long_timeouts_do_not_save_a_log_from_a_change_of_its_leader(monkeypatch):
    class ElectsAnyLog(VIEWSTAMPED.Viewstamped):
        def ask(self, whom, ctx):
            if self.source:
                self.lead(ctx)  # without fetching the best log
            else:
                super().ask(whom, ctx)

    played = log_of(ElectsAnyLog)
    assert time_for_a_turn(played) == TURN
    monkeypatch.setattr(VIEWSTAMPED, "PATIENCE", 70)  # ticks of 0.1 s
    assert time_for_a_turn(played) > 14 * SECOND
    assert any(not suspect.is_stall for suspect in Relay(played, commands, 1).suspects(40_000))
