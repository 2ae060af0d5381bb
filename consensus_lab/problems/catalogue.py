"""The kinds of problems, the chapters that they serve, and how a seed becomes a sheet."""

from collections.abc import Callable, Iterator, Sequence
from itertools import cycle, islice, repeat, zip_longest
from random import Random

from consensus_lab.kernel.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.problems import commit, foundations, paxos, zab, zookeeper
from consensus_lab.problems.problem import Problem
from consensus_lab.scenarios.did_you_mean import suggest

Kind = Callable[[Random], Problem | None]
"""Draws a problem, or None if the run has turned out dull. Its docstring is the title."""
CHAPTERS: dict[str, tuple[Kind, ...]] = {
    "distribution": (foundations.three_outcomes,),
    "time-and-order": (foundations.logical_clock,),
    "transactions": (foundations.who_waits,),
    "two-phase-commit": (commit.decide_alone, commit.ask_the_peers),
    "three-phase-commit": (commit.after_the_timeout,),
    "paxos": (paxos.may_propose, paxos.is_it_chosen, paxos.broken_rule),
    "multi-paxos": (paxos.fill_the_slots,),
    "election": (zab.who_wins,),
    "zab": (zab.diff_trunc_snap, zab.possible_logs),
    "side-by-side": (paxos.fill_the_slots, zab.possible_logs),
    "consistency": (foundations.is_it_linearizable, foundations.missing_read),
    "finding-a-bug": (paxos.broken_rule,),
    "what-zookeeper-is-for": (zookeeper.who_is_master,),
    "tree": (zookeeper.which_succeed, zookeeper.next_number),
    "sessions": (zookeeper.session_expiry, zookeeper.lost_connection),
    "watches": (zookeeper.which_fire,),
    "guarantees": (zab.stale_read,),
    "services": (zookeeper.next_number, zookeeper.which_fire),
    "locks": (zookeeper.lock_line, zookeeper.who_is_master),
    "queues-and-barriers": (zookeeper.take_an_element,),
    "in-practice": (zookeeper.lost_connection, zookeeper.who_is_master),
    "testing": (zookeeper.lost_connection,),
    "inside-the-client": (zookeeper.lost_connection,),
    "wire": (zookeeper.frame_length,),
    "zookeeper-inside": (zookeeper.expiry_bucket,),
    "disk": (zookeeper.power_failure,),
    "contrast": (commit.ask_the_peers, commit.after_the_timeout, zab.possible_logs),
    "linearizability": (foundations.missing_read, foundations.is_it_linearizable),
    "zab-specification": (zab.possible_logs, zab.diff_trunc_snap),
}
KINDS = {kind.__name__.replace("_", "-"): kind for kinds in CHAPTERS.values() for kind in kinds}
UNEVEN = {foundations.who_waits, foundations.three_outcomes, commit.ask_the_peers, *CHAPTERS["consistency"]}
"""Chance favours one of their answers. So several problems are drawn, and each answer among them is equally likely."""


def kinds_of(names: Sequence[str]) -> list[Kind]:
    """The kinds of these chapters and these kinds, or else all. Chapters take turns, so a short sheet has each."""
    known = CHAPTERS | {name: (kind,) for name, kind in KINDS.items()}
    if wrong := [name for name in names if name not in known]:
        raise BadInput(f"there is no chapter or kind {wrong[0]!r}; {suggest(wrong[0], tuple(known))}")
    turns = zip_longest(*(known[name] for name in names or KINDS))
    return list({kind: None for turn in turns for kind in turn if kind})


def problems_of(kind: Kind, seed: str) -> Iterator[Problem]:
    """Problems without end. Each has at least one right answer, so that an empty sheet earns nothing."""
    dice = Random(f"{seed}/{kind.__name__}")
    drawn = (each for each in map(kind, repeat(dice)) if each and each.right)
    while True:
        by_answer = {tuple(each.right): each for each in islice(drawn, 6 if kind in UNEVEN else 1)}
        yield dice.choice(list(by_answer.values()))._replace(title=tr(kind.__doc__ or ""))


def sheet(kinds: Sequence[Kind], length: int, seed: str, seen: set[int]) -> list[Problem]:
    """The kinds in turn. `seen` collects the hashes of a class's sheets.

    A problem on a sheet, or a sheet in a class, comes twice only if twenty draws have brought no new one.
    """
    sources = [problems_of(kind, seed) for kind in kinds]
    for _ in range(20):
        made: list[Problem] = []
        for source in islice(cycle(sources), length):
            fresh = (new for new in islice(source, 20) if all(new.asked != old.asked for old in made))
            made.append(next(fresh, None) or next(source))
        if (whole := hash(tuple(each.asked for each in made))) not in seen:
            break
    seen.add(whole)
    return made
