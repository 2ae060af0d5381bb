"""The adversary of recipes: the library keeps the promises, each of its powers refutes a recipe, and it tells how."""

import re
from pathlib import Path

import pytest

from consensus_lab.grading.findings import NeverEnds, Refuted
from consensus_lab.language.catalogue import speaking
from consensus_lab.migrations.recipes import OneListingQueue
from consensus_lab.scenarios.replay import load_trace, replay
from consensus_lab.sim.trace_files import filing
from consensus_lab.user_code.user_modules import load_module
from consensus_lab.zookeeper.recipes.barriers import Barrier, DoubleBarrier
from consensus_lab.zookeeper.recipes.configuration import Configuration, Follower
from consensus_lab.zookeeper.recipes.coordination import Worker
from consensus_lab.zookeeper.recipes.election import Master
from consensus_lab.zookeeper.recipes.locks import Lock, ReadLock
from consensus_lab.zookeeper.recipes.membership import Party
from consensus_lab.zookeeper.recipes.naming import Counter, Numbers
from consensus_lab.zookeeper.recipes.queues import LockingQueue, Queue
from consensus_lab.zookeeper.recipes.services import Instance, LoadBalancer
from consensus_lab.zookeeper.teaching.exercises.recipes import locks, numbers, services, waiting, work
from consensus_lab.zookeeper.teaching.exercises.recipes.adversary import withstands

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("traces")]

LIBRARY = {
    numbers.CountsOnce: Counter,
    numbers.UniqueNumbers: Numbers,
    numbers.TakesTheLowest: LoadBalancer,
    numbers.NeverGoesBack: Worker,
    waiting.MissesNoChange: Follower,
    waiting.WaitsWhileItExists: Barrier,
    waiting.WaitsUntilGone: Lock,
    waiting.TellsWhoCameAndWent: Party,
    waiting.MeetsTheOthers: DoubleBarrier,
    services.StaysRegistered: Instance,
    services.PublishesWhole: Configuration,
    locks.OneAtATime: Lock,
    locks.SharesWithReaders: ReadLock,
    locks.StandsInLineOnce: Lock,
    locks.StopsWhenCutOff: Master,
    work.DoesEachCommand: Worker,
    work.TakesTheFirst: Queue,
    work.LosesNoWork: LockingQueue,
}


@pytest.mark.soak(
    in_ci=["CountsOnce", "MissesNoChange", "StaysRegistered", "SharesWithReaders", "TakesTheFirst"],
    covering="one promise of each module: numbers, waiting, services, locks and work",
)
@pytest.mark.parametrize("promise", LIBRARY, ids=lambda promise: promise.__name__)
def test_the_recipes_of_the_library_keep_the_promises(promise: type, amount):
    """test_lessons.py holds the solutions of the lessons to the same promises."""
    withstands(LIBRARY[promise], promise, runs=amount(10, soak=1_000))


# -- answers ---------------------------------------------------------------------------------------------------------

ANSWERS = Path(__file__).with_name("recipe_answers.py")


def refutation(name: str, promise: type, *, faults: bool = True) -> str:
    with pytest.raises(Refuted) as refuted:
        withstands(getattr(load_module(ANSWERS), name), promise, faults=faults)
    return str(refuted.value)


def replayed(message: str):
    """The last world of the run that the message has kept."""
    record, cast = load_trace(filing.get().path)
    played = replay(record, cast)
    assert (played.diverged, played.changed) == (None, None)
    assert message.endswith(f"--step {len(played.trace)}")
    return played.trace[-1].world


def test_a_student_can_watch_the_counter_go_from_10_to_20():
    message = refutation("WritesAgain", numbers.CountsOnce)
    assert message.splitlines()[:2] == [
        "c1 wrote twice, changing the counter from 10 to 20. One call must count only once.",
        "  WritesAgain.add fails when the counter is 10, c1 calls add(5) and the answer to c1's set is lost.",
    ]
    assert [node.data for node in replayed(message).processes["zk"].view.nodes] == [b"20"]
    assert refutation("WritesAgain", numbers.CountsOnce) == message
    with speaking("zh"):
        assert "把计数器从 10 变成了 20" in refutation("WritesAgain", numbers.CountsOnce)


@pytest.mark.parametrize(
    ("name", "promise", "beginning"),
    [
        ("WatchesLater", waiting.MissesNoChange, "Your client missed a change. c1 is still waiting, although"),
        ("Overwrites", numbers.CountsOnce, "Your client overwrote another client's update. c1 wrote 15 when"),
        ("Subtracts", numbers.CountsOnce, "Your client wrote a wrong total. c1 changed the counter from 10 to 5"),
    ],
)
def test_a_screen_begins_with_the_harm_but_only_with_one_that_has_happened(name: str, promise: type, beginning: str):
    with pytest.raises(Refuted) as refuted:
        withstands(getattr(load_module(ANSWERS), name), promise, faults=False)
    assert refuted.value.failure.headline.startswith(beginning)


WRONG = {
    "WatchesLater": (waiting.MissesNoChange, False, "still waiting.* writes b'new' before c1's exists arrives"),
    "Polls": (waiting.MissesNoChange, False, "c1 sends request after request"),
    "TriesFiftyTimes": (numbers.CountsOnce, False, r"\(50 times\)"),
    "ReadsOnce": (waiting.MissesNoChange, True, r"gave up with ConnectionLoss \(recipe_answers.py, line "),
    "RegistersOutside": (services.StaysRegistered, True, "gave up with SessionExpired.* while it waits"),
    "KeepsItsMark": (work.LosesNoWork, False, "with a do that raises an error of its own"),
    "TrustsTheOrder": (locks.OneAtATime, False, "TrustsTheOrder.before fails when "),
    "FiveDigits": (numbers.UniqueNumbers, False, "numbers and c"),
    "RaisesACopy": (work.LosesNoWork, False, "c1 raised a new error of the same class"),
    "RemembersInItsClass": (numbers.CountsOnce, False, "It stores first_path in its class"),
}


@pytest.mark.parametrize("name", WRONG)
def test_each_power_of_the_adversary_refutes_an_answer_with_a_run_that_can_be_played(name: str):
    promise, faults, said = WRONG[name]
    message = refutation(name, promise, faults=faults)
    assert re.search(said, " ".join(message.splitlines()[:2]))
    replayed(message)


@pytest.mark.parametrize(
    ("name", "promise"), [("LooksFirst", locks.StandsInLineOnce), ("NapsWithoutRequests", services.StaysRegistered)]
)
def test_a_right_answer_may_be_unlike_the_solution(name: str, promise: type):
    withstands(getattr(load_module(ANSWERS), name), promise, runs=40)


def test_a_loop_without_an_await_is_stopped():
    with pytest.raises(NeverEnds, match=r"^Spins\.add ran for.*\n.* when the counter is 10 and c1 calls add\(5\)"):
        withstands(load_module(ANSWERS).Spins, numbers.CountsOnce)


def test_an_element_that_was_never_the_first_during_the_call_is_not_taken():
    with pytest.raises(Refuted, match=r"took entry-999-\d+, although entry-100-\d+ was ahead of it"):
        withstands(OneListingQueue, work.TakesTheFirst, faults=False)


def test_a_listing_whose_every_element_was_replaced_between_two_requests_is_found_out():
    message = refutation("TrustsTheLength", work.TakesTheFirst, faults=False)
    assert "still waiting, although the queue has an element" in message
    replayed(message)
