"""A claim is asked again only if something that it reads has changed."""

from collections.abc import Callable
from dataclasses import dataclass

import pytest

from consensus_lab.check.fuzz import Campaign, menu_of
from consensus_lab.check.incremental import InvariantViolated
from consensus_lab.kernel import Cast, Process, View, invariant, message, summary, upon
from consensus_lab.plugins.catalogue import protocol
from consensus_lab.protocols.paxos.acceptor import Acceptor

SEEDS = range(1, 41)


@message
class Mark:
    pass


@dataclass
class Marker(Process):
    @upon(Mark)
    def add(self, mark: Mark, ctx) -> None:
        self.mark = True


def times_asked(check: Callable[[View], None]) -> int:
    """How often a claim about Paxos is asked in so many seeds."""
    asked = 0

    @invariant("Asked", "it counts how often it is asked")
    def claim(view: View) -> None:
        nonlocal asked
        asked += 1
        check(view)

    cast = protocol("paxos").cast().claiming(claim)
    assert Campaign(cast, menu_of(cast)).run(SEEDS) is None
    return asked


@pytest.mark.long
def test_a_claim_about_one_disk_is_checked_less_often_than_one_about_three() -> None:
    def reads_one(view: View) -> None:
        view.journal("a1")

    def reads_three(view: View) -> None:
        assert all(view.journal(me) is not None for me in ("a1", "a2", "a3"))

    assert times_asked(reads_one) < times_asked(reads_three) / 2


@summary
def has_written(view: View, address: str) -> bool:
    """Whether this node has written anything."""
    return bool(view.journal(address))


@pytest.mark.long
def test_a_claim_with_summaries_is_checked_only_for_new_values() -> None:
    def reads_summaries(view: View) -> None:
        assert all(has_written(view, me) in (True, False) for me in ("a1", "a2", "a3"))

    def reads_journals(view: View) -> None:
        assert all(view.journal(me) is not None for me in ("a1", "a2", "a3"))

    few = times_asked(reads_summaries)
    assert few < 30, "each of three nodes has written or not, and the claim is asked some times to learn what it reads"
    assert few < times_asked(reads_journals) / 5


def test_a_claim_that_reads_more_than_before_is_checked_again() -> None:
    @invariant("OneDisk", "it reads a disk")
    def one_disk(view: View) -> None:
        view.journal("a1")

    @invariant("BothDisks", "it reads the same disk and, once that has a record, another one that should have none")
    def both_disks(view: View) -> str | None:
        return "both are" if view.journal("a1") and view.journal("a2") else None

    cast = protocol("paxos").cast().claiming(one_disk, both_disks)
    failure = Campaign(cast, menu_of(cast)).run(SEEDS)
    assert failure is not None
    assert isinstance(failure.error, InvariantViolated)
    assert failure.error.violation.invariant is both_disks


def test_an_incomparable_summary_is_computed_each_time() -> None:
    @summary
    def box(view: View) -> object:
        """A new object each time, which nobody can compare."""
        return [len(view.journal("a1"))]

    @invariant("Full", "a1 writes less than three records")
    def claim(view: View) -> str | None:
        return "three records" if box(view) == [3] else None

    cast = protocol("paxos").cast().claiming(claim)
    failure = Campaign(cast, menu_of(cast)).run(SEEDS)
    assert failure is not None
    assert "three records" in str(failure.error)


def is_acceptor(process: Process) -> bool:
    return type(process) is Acceptor


@pytest.mark.parametrize(
    "has_acceptor",
    [
        lambda view: any(type(process) is Acceptor for process in view.processes.values()),
        lambda view: any(map(is_acceptor, view.processes.values())),
        lambda view: any(process.__class__ is Acceptor for process in view.processes.values()),
        lambda view: view.processes.get("a1") == view.cast.processes["a1"],
    ],
    ids=["type", "type in a function", "__class__", "=="],
)
def test_a_claim_may_compare_classes(has_acceptor: Callable[[View], bool]) -> None:
    @invariant("NoAcceptor", "no process is an acceptor")
    def claim(view: View) -> str | None:
        return "there is one" if has_acceptor(view) else None

    cast = protocol("paxos").cast().claiming(claim)
    failure = Campaign(cast, menu_of(cast)).run(SEEDS)
    assert failure is not None
    assert isinstance(failure.error, InvariantViolated)


@pytest.mark.parametrize(
    "is_marked",
    [lambda process: "mark" in vars(process), lambda process: type(process) is Marker and hasattr(process, "mark")],
    ids=["vars", "type"],
)
def test_a_claim_that_sees_the_real_process_notices_an_attribute_that_a_rule_adds(is_marked) -> None:
    @invariant("Unmarked", "no process is marked")
    def claim(view: View) -> str | None:
        return "one is" if any(map(is_marked, view.processes.values())) else None

    failure = Campaign(Cast("marker", {"a": Marker()}, (("a", Mark()),), (claim,)), ()).run(SEEDS)
    assert failure is not None
    assert isinstance(failure.error, InvariantViolated)
