"""The recipes of the lessons' solutions, each with the library's tests that judge it, and those that do not and why.

A test may be left out only if it needs a feature that the exercise never asked for. If a program can come to harm
without that feature, the exercise's step must say what its recipe assumes.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from consensus_lab.user_code.user_modules import load_module
from consensus_lab.zookeeper.client import ZooKeeper, again
from consensus_lab.zookeeper.recipes import (
    barriers,
    configuration,
    coordination,
    election,
    locks,
    membership,
    naming,
    queues,
    reading,
    services,
)
from tests.zookeeper.recipes import trials_of_data as data
from tests.zookeeper.recipes import trials_of_waiting as waiting
from tests.zookeeper.recipes.searching import Trial, who

LESSONS = Path(__file__).parents[3] / "lessons"

# Features for which a search needs other bounds.
LOST_CONNECTION = "Its task says that no connection breaks."
REPLACED_CLIENT = "It has no rule for a client that replaces a crashed one in the middle of a round."


@dataclass(frozen=True)
class Taught:
    """A lesson's recipe, and how it takes the place of the library's."""

    kind: type
    trials: tuple[type[Trial], ...] = ()
    """The searches that it must pass, within all the bounds that the library's recipe has."""
    replaces: tuple[type, ...] = ()
    """The classes whose methods it replaces in the library's tests on a real server."""
    lacks: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """For each missing feature, the tests that need it, without their prefix `test_`."""
    needs_its_nodes: bool = True
    """Whether its task says that its path exists. The path is then created for it."""

    @property
    def left_out(self) -> set[str]:
        return {f"test_{name}" for names in self.lacks.values() for name in names}


def solution(lesson: str, name: str) -> Any:
    return getattr(load_module(LESSONS / lesson / "solution.py"), name)


class SharedLockAsReader(waiting.SharedLock):
    """The class under test is the reader's, and not the writer's."""

    def make(self, zk: ZooKeeper) -> Any:
        return (locks.WriteLock if who(zk) == "c1" else self.kind)(zk, "/p")


class ElectionOnALock(waiting.Election):
    """The class under test is a lock, on which the library's election runs."""

    def __init__(self, kind: type) -> None:
        super().__init__(type(kind.__name__, (kind, election.Election), {}))


NEW_PATH = "recipes_work_on_a_path_that_does_not_exist"
DELETED_PATH = "a_recipe_makes_its_path_again"
LAST_NUMBER = "a_recipe_uses_the_last_number_and_refuses_those_after_it"
REPEATED_NUMBER = "a_node_that_has_the_repeated_number_is_explained"
WRAPPED_VERSION = "no_update_is_lost_when_the_version_has_wrapped_to_any"
LEAVES_NOTHING = "calls_that_return_at_once"
ENDED_WAITS = "waits_that_are_ended"
NEXT_SESSION = "every_recipe_works_again_in_the_next_session"
FEW_RIGHTS = "recipes_need_no_rights_outside_their_own_nodes"
CANCELED_REQUEST = "no_node_stays_whichever_request_is_cancelled"
CANCELED_HOLDER = "a_cancelled_holder_does_not_wait_for_a_server"
DELETED_WHILE_WAITING = "no_wait_hangs_when_its_path_is_deleted"

NEEDS_ITS_PATH = {
    "Its path must exist.": (
        NEW_PATH,
        DELETED_PATH,
        DELETED_WHILE_WAITING,
        "those_who_wait_at_a_missing_path_hear_of_the_first_write",
    )
}
KEEPS_ITS_WATCH = {"A wait that is canceled leaves its watch until the next event.": (ENDED_WAITS,)}
OVERFLOW = "It does not notice that a 32-bit count has overflowed."
CANCELED = "It does not clean up after a call that is canceled."

COUNTER_LACKS = {
    **NEEDS_ITS_PATH,
    OVERFLOW: (WRAPPED_VERSION,),
    "It has no `default`, and does not check its argument.": (FEW_RIGHTS, "what_cannot_work_says_what_to_write"),
    "It cannot put a receipt below the counter.": ("a_receipt_goes_where_it_may_and_is_never_taken_for_an_element",),
}
EXCLUSIVE_LOCK_LACKS = {
    **KEEPS_ITS_WATCH,
    "It waits for every child, so it has no use for `extra_lock_patterns`.": ("a_lock_takes_kazoos_arguments",),
}
STURDY_LOCK_LACKS = {
    "Its path must exist.": (NEW_PATH, DELETED_PATH),
    CANCELED: (CANCELED_REQUEST, ENDED_WAITS, "a_cancelled_client_does_not_keep_its_place_in_line"),
    OVERFLOW: (LAST_NUMBER, "a_lost_answer_does_not_hide_the_end"),
    "It stores no `identifier`.": ("a_lock_takes_kazoos_arguments", "a_lock_held_by_one_library_blocks_the_other"),
}
EXCLUSIVE_LOCKS = (locks.Lock, locks.WriteLock, election.Election)
ExclusiveLock = solution("12_locks", "ExclusiveLock")
SturdyLock = solution("12_locks", "SturdyLock")

TAUGHT = {
    "CompareAndSet": Taught(
        solution("07_znodes", "CompareAndSet"),
        trials=(data.Counter,),
        replaces=(naming.Counter,),
        lacks={**COUNTER_LACKS, LOST_CONNECTION: ()},
    ),
    "Increment": Taught(
        solution("07_znodes", "Increment"), trials=(data.Counter,), replaces=(naming.Counter,), lacks=COUNTER_LACKS
    ),
    "NewestFollower": Taught(
        solution("08_watches", "NewestFollower"),
        trials=(data.Follower,),
        replaces=(configuration.Follower,),
        lacks={**NEEDS_ITS_PATH, "A call that returns or is canceled leaves its watch.": (LEAVES_NOTHING, ENDED_WAITS)},
    ),
    # The tests of `Party` on a real server all need `leave` or the members' data, which a `Member` does not have.
    "ListedWorker": Taught(solution("09_sessions", "ListedWorker"), trials=(data.Member,), lacks={LOST_CONNECTION: ()}),
    "OrderNumbers": Taught(
        solution("11_services", "OrderNumbers"),
        trials=(data.Numbers,),
        replaces=(naming.Numbers,),
        lacks={
            **NEEDS_ITS_PATH,
            OVERFLOW: (LAST_NUMBER, REPEATED_NUMBER),
            "It may send only one request, so its nodes stay until the session ends.": (
                LEAVES_NOTHING,
                "numbers_leave_no_nodes",
                "a_cancelled_call_for_a_number_leaves_no_node",
            ),
        },
    ),
    "LastingInstance": Taught(
        solution("11_services", "LastingInstance"),
        trials=(data.Instance,),
        replaces=(services.Instance,),
        lacks={**KEEPS_ITS_WATCH, "It does not watch its own node.": ("an_instance_stays_registered",)},
        needs_its_nodes=False,
    ),
    "WholeConfiguration": Taught(
        solution("11_services", "WholeConfiguration"),
        trials=(data.Configuration,),
        replaces=(configuration.Configuration,),
        lacks={
            **NEEDS_ITS_PATH,
            OVERFLOW: (LAST_NUMBER, REPEATED_NUMBER),
            "It never deletes an old version.": (
                LEAVES_NOTHING,
                "clients_that_publish_at_once_keep_the_current_configuration",
                "a_slow_publisher_begins_again_if_its_version_is_deleted",
            ),
        },
    ),
    "FairBalancer": Taught(
        solution("11_services", "FairBalancer"),
        trials=(data.LoadBalancer,),
        replaces=(services.LoadBalancer,),
        lacks={
            OVERFLOW: (WRAPPED_VERSION,),
            "Its set of servers is fixed.": ("a_recipe_says_so_if_its_nodes_are_deleted",),
        },
        needs_its_nodes=False,
    ),
    "CarefulReader": Taught(
        solution("11_services", "CarefulReader"),
        trials=(data.Reader,),
        replaces=(reading.Reader,),
        lacks=NEEDS_ITS_PATH,
    ),
    "ExclusiveLock": Taught(
        ExclusiveLock,
        trials=(waiting.Lock, waiting.SharedLock, ElectionOnALock),
        replaces=EXCLUSIVE_LOCKS,
        lacks=EXCLUSIVE_LOCK_LACKS,
        needs_its_nodes=False,
    ),
    "SharedLock": Taught(
        solution("12_locks", "SharedLock"),
        trials=(SharedLockAsReader,),
        replaces=(locks.ReadLock,),
        needs_its_nodes=False,
    ),
    "SturdyLock": Taught(
        SturdyLock, trials=(waiting.Lock, ElectionOnALock), replaces=EXCLUSIVE_LOCKS, lacks=STURDY_LOCK_LACKS
    ),
    # The lock that has all the rules of lesson 12.
    "WholeLock": Taught(
        type("WholeLock", (SturdyLock, ExclusiveLock), {}),
        trials=(waiting.Lock, waiting.SharedLock, ElectionOnALock),
        replaces=EXCLUSIVE_LOCKS,
        lacks=EXCLUSIVE_LOCK_LACKS | STURDY_LOCK_LACKS,
    ),
    "AttentiveParty": Taught(
        solution("13_cluster", "AttentiveParty"),
        trials=(data.Party,),
        replaces=(membership.Party,),
        lacks=NEEDS_ITS_PATH | KEEPS_ITS_WATCH,
    ),
    "DiligentWorker": Taught(
        solution("13_cluster", "DiligentWorker"),
        trials=(data.Worker,),
        replaces=(coordination.Worker,),
        lacks={
            **NEEDS_ITS_PATH,
            **KEEPS_ITS_WATCH,
            "The numbers of its commands never begin again.": (
                "a_worker_skips_no_commands_whose_numbers_have_begun_again",
            ),
        },
    ),
    "RelievedWorker": Taught(
        solution("13_cluster", "RelievedWorker"),
        trials=(data.Worker, data.ReplacedWorker),
        replaces=(coordination.Worker,),
        lacks=NEEDS_ITS_PATH,
    ),
    # None of the library's tests on a real server calls `Master.lead`. The lesson's own tests do.
    "CautiousMaster": Taught(solution("13_cluster", "CautiousMaster"), trials=(waiting.Master,)),
    "FairQueue": Taught(
        solution("14_queues_and_barriers", "FairQueue"),
        trials=(data.Queue,),
        replaces=(queues.Queue,),
        lacks={
            **NEEDS_ITS_PATH,
            **KEEPS_ITS_WATCH,
            CANCELED: (
                "an_element_is_put_back_before_its_client_is_closed",
                "an_element_is_not_lost_with_a_cancelled_consumer",
            ),
        },
    ),
    "SafeQueue": Taught(
        solution("14_queues_and_barriers", "SafeQueue"),
        trials=(data.LockingQueue,),
        replaces=(queues.LockingQueue,),
        lacks={CANCELED: (CANCELED_REQUEST, CANCELED_HOLDER)},
        needs_its_nodes=False,
    ),
    "StartLine": Taught(
        solution("14_queues_and_barriers", "StartLine"),
        trials=(waiting.Barrier,),
        replaces=(barriers.Barrier,),
        lacks={
            **KEEPS_ITS_WATCH,
            "It has no timeout.": (
                "waiting_ends_after_a_timeout",
                "a_wait_that_ends_without_a_server_sets_no_watch_later",
            ),
            "It returns nothing, because it cannot time out.": (
                NEW_PATH,
                DELETED_PATH,
                LAST_NUMBER,
                NEXT_SESSION,
                LEAVES_NOTHING,
            ),
        },
        needs_its_nodes=False,
    ),
    "MeetingPoint": Taught(
        solution("14_queues_and_barriers", "MeetingPoint"),
        trials=(waiting.DoubleBarrier, waiting.DoubleBarrierOfThree, waiting.DoubleBarrierAfterACrash),
        replaces=(barriers.DoubleBarrier,),
        lacks={
            **NEEDS_ITS_PATH,
            REPLACED_CLIENT: (),
            "All its clients run the same recipe, and none is kazoo's.": ("two_clients_meet_round_after_round",),
            "Nobody deletes its nodes.": ("a_double_barrier_is_left_when_its_path_is_deleted",),
            CANCELED: (
                CANCELED_REQUEST,
                CANCELED_HOLDER,
                ENDED_WAITS,
                "a_client_can_try_again_to_enter_a_barrier",
                "a_client_that_gives_up_at_a_barrier_does_not_count",
            ),
        },
    ),
}

WITHOUT_TESTS = {
    "StatReader": "It sends no request, and the library's only test of it is about a count that has overflowed.",
    "Program": "The library has no such recipe. The stages of project 24 judge it, also on real servers.",
}
"""The recipes that no test of the library can judge."""


class OverlooksItsDeletedNode(ExclusiveLock):
    """It lists the line itself, so it takes the lock even if its own node is missing."""

    async def before(self) -> str | None:
        names = await again(self.zk.get_children, self.path)
        return max((name for name in names if name[-10:] < self.mine[-10:]), key=lambda name: name[-10:], default=None)


WRONG = {"OverlooksItsDeletedNode": replace(TAUGHT["ExclusiveLock"], kind=OverlooksItsDeletedNode)}
"""An answer that the library's tests must refute, although the same tests are left out as for the solution."""
