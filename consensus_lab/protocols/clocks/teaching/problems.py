"""Problems on logical clocks."""

from collections import Counter
from collections.abc import Callable
from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.problems.problem import (
    Problem,
    ProblemRandom,
    Run,
    balanced,
    listed,
    numbers_around,
)

_RECEIVE_CHANCE = 0.55


class _Event(NamedTuple):
    """One step of a problem, in which a replica sends or receives a command."""

    node: str
    sent_in_step: int | None  # when the command was sent, if this event receives it
    branch: str = ""  # the branch of the rule for receiving that applies to it


def _send(run: Run, rng: ProblemRandom, step: int) -> _Event:
    """Let a random replica stamp a command and send it to the others."""
    node = rng.choice(run.cast.addresses)
    # The amount is the number of the step, so a receiver can tell when it was sent.
    run.do(f"submit {node} Deposit({step})")
    run.note(
        tr("{node} timestamps a command and sends it to the other replicas.", node=node)
    )
    return _Event(node, sent_in_step=None)


def _receive(run: Run, rng: ProblemRandom) -> _Event:
    """Deliver a random one of the commands that can arrive next."""
    arrival = rng.choice(run.arrivals())
    node = arrival.to
    clock_before = run[node].clock
    run.do(arrival)
    has_jumped = run[node].clock > clock_before + 1
    branch = "the stamp is ahead" if has_jumped else "the receiver is ahead"
    # `_send` has used the number of its step as the amount of the deposit.
    sent_in_step = arrival.message.command.amount
    run.note(
        tr(
            "{node} receives the message sent in step {number}.",
            node=node,
            number=sent_in_step,
        )
    )
    return _Event(node, sent_in_step, branch)


@balanced("the stamp is ahead", "the receiver is ahead")
def logical_clock(rng: ProblemRandom) -> Problem | None:
    """What does the logical clock show?"""
    cast = "variant=on-arrival, requests=none"
    # Only the invariant CLOCK is checked, and a replay shows the board "times".
    run = Run("clocks", cast, board="times", claims="CLOCK")
    last_step = rng.randint(8, 13)
    events = []
    readings = []  # the clock of the acting replica after each step
    for step in range(1, last_step + 1):
        # The last step receives if it can, so that the rule for receiving matters.
        if run.arrivals() and (step == last_step or rng.random() < _RECEIVE_CHANCE):
            event = _receive(run, rng)
        else:
            event = _send(run, rng, step)
        events.append(event)
        readings.append(f"{event.node} = {run[event.node].clock}")

    node = events[-1].node
    replica = run[node]
    event_count = len(replica.met)  # the commands that it has sent or received
    if replica.clock == event_count:
        return None  # too easy: counting the replica's events gives the answer

    given = tr(
        "Each of three replicas has a logical clock that starts at 0. Each step in "
        "the table is one event."
    )
    reason = tr(
        "A replica that receives a message takes the larger of its own clock and the "
        "message's timestamp, and adds 1. Step by step: {all}.",
        all=listed(readings),
    )
    return _ask_for_all_clocks(run, rng, events, given, reason)


def _ask_for_all_clocks(
    run: Run, rng: ProblemRandom, events: list[_Event], given: str, reason: str
) -> Problem:
    """Ask for the clock of each replica. A single small number is too easy to guess."""
    nodes = run.cast.addresses
    clocks = {node: run[node].clock for node in nodes}
    mistaken_clocks = _mistaken_clocks(events)
    options = []
    for node in nodes:
        wrong_times = [mistaken[node] for mistaken in mistaken_clocks.values()]
        times = numbers_around(rng, clocks[node], wrong_times, count=5)
        options += [f"{node} = {time}" for time in times]

    mistakes = {}
    for misconception, mistaken in mistaken_clocks.items():
        mistakes[misconception] = [f"{node} = {mistaken[node]}" for node in nodes]
    return Problem(
        run,
        given=given,
        table=run.table,
        reason=reason,
        question=tr("What is the value of each replica's clock after the last step?"),
        right=[f"{node} = {clocks[node]}" for node in nodes],
        options=options,
        several=True,
        mistakes=mistakes,
        branches={event.branch for event in events if event.branch},
    )


def _mistaken_clocks(events: list[_Event]) -> dict[str, Counter[str]]:
    """Return each misconception about receiving, with the clocks that it leads to."""
    ignores_stamp = tr("A clock counts only the events at its own node.")
    adds_nothing = tr("A receiver takes the larger of the two values without adding 1.")
    ignores_clock = tr("A receiver adds 1 to the timestamp and ignores its own clock.")
    return {
        ignores_stamp: _final_clocks(events, lambda clock, stamp: clock + 1),
        adds_nothing: _final_clocks(events, max),
        ignores_clock: _final_clocks(events, lambda clock, stamp: stamp + 1),
    }


def _final_clocks(
    events: list[_Event], on_receive: Callable[[int, int], int]
) -> Counter[str]:
    """Return each node's clock after these events, if receivers follow another rule.

    ``on_receive(clock, stamp)`` gives the receiver's new clock.
    """
    clocks: Counter[str] = Counter()  # by node, and 0 at first
    time_of_step: dict[int, int] = {}
    for step, event in enumerate(events, 1):
        if event.sent_in_step is None:
            clocks[event.node] += 1
        else:
            stamp = time_of_step[event.sent_in_step]
            clocks[event.node] = on_receive(clocks[event.node], stamp)
        time_of_step[step] = clocks[event.node]
    return clocks
