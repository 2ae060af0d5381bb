"""The course's own Paxos and 2PC, mapped to the variables of Lamport's Paxos.tla and TwoPhase.tla.

The page "Beside TLA+" explains both mappings. `LocalStates` runs each rule once for each state of its node.
"""

from functools import cache
from itertools import product

import pytest

from consensus_lab.check.engine.local_states import LocalStates
from consensus_lab.kernel import CLIENT
from consensus_lab.protocols import paxos, two_phase_commit
from consensus_lab.protocols.paxos.teaching.wrong_variants import OwnValue
from consensus_lab.protocols.two_phase_commit.teaching.wrong_variants import SaysYesBeforeItWrites
from consensus_lab.sim import World

pytestmark = pytest.mark.long


def kind(value):
    return type(value).__name__


def beginning(cast):
    known, world = LocalStates(cast, remembers=False), World.of(cast)
    nodes = tuple(known.find(me, machine, ()) for me, machine in world.machines.items())
    return nodes, frozenset(known.packet(CLIENT, to, request) for to, request in cast.requests)


def steps_between(first, following, mapped):
    """All steps of the search that change the state of the specification."""
    seen, waiting, steps = {first: mapped(first)}, [first], set()
    for state in waiting:
        assert len(seen) < 100_000, "the search has no end"
        for after in following(state):
            if after not in seen:
                seen[after] = mapped(after)
                waiting.append(after)
            steps.add((seen[state], seen[after]))
    return {(old, new) for old, new in steps if old != new}


def after_in_paxos(state):
    """As in Paxos.tla, a message stays for ever, and a node writes and sends in one step."""
    nodes, sent = state
    for place, node in enumerate(nodes):
        for packet in (each for each in sent if each.to == node.me and node.me[0] != "l"):
            outcome = node.receive(packet)
            new = outcome.sent
            for _, outcome in outcome.local.syncs:  # noqa: B020
                new += outcome.sent
            if not sent.issuperset(new) or outcome.local.process != node.process:  # else it only repeats a record
                yield (*nodes[:place], outcome.local, *nodes[place + 1 :]), sent.union(new)


def counts_of_paxos(**roles):
    numbers, spelled = {}, {}

    def mapped(state):
        nodes, sent = state
        for node in (node for node in nodes if node.me[0] == "a" and node not in spelled):
            disk = list(node.machine.disk.records)
            votes = [record for record in disk if kind(record) == "Accept"]
            spelled[node] = repr((disk[-1].ballot if disk else None, votes[-1:]))
        spelled.update({each: f"{each.sender} {each.message!r}" for each in sent if each not in spelled})
        msgs = frozenset(spelled[each] for each in sent if not each.is_request)
        return numbers.setdefault((tuple(spelled[node] for node in nodes if node.me[0] == "a"), msgs), len(numbers))

    steps = set()
    for values in product(("red", "blue"), repeat=2):
        steps |= steps_between(beginning(paxos.cast(2, 3, 1, values=values, **roles)), after_in_paxos, mapped)
    return len(numbers), len(steps)


def test_paxos_has_the_states_and_steps_of_its_specification():
    assert counts_of_paxos() == (3_921, 9_442)


def test_a_wrong_proposer_has_others():
    assert counts_of_paxos(proposer=OwnValue) != (3_921, 9_442)


def on_disk(node, otherwise):
    records = map(kind, node.machine.disk.records)
    return [otherwise, *(record for record in records if record in ("Prepared", "Commit", "Abort"))][-1]


@cache
def steps_of_two_phase(*, late_answers, **parameters):
    """With two participants, a crash and a timeout. `late_answers`: whether verdicts to a decided node count."""

    def following(state):
        nodes, flight, past, crashes, timeouts = state
        for place, node in enumerate(nodes):
            events = [(node.receive(p), flight - {p}, 0, 0) for p in flight if p.to == node.me and node.process]
            events += [(outcome, flight, 0, 0) for _, outcome in (*node.syncs, *node.recoveries)]
            events += [(outcome, flight, 1, 0) for _, outcome in node.crashes if crashes]
            events += [(outcome, flight, 0, 1) for _, outcome in node.firings if timeouts]
            for outcome, left, crashed, fired in events:
                after = (*nodes[:place], outcome.local, *nodes[place + 1 :])
                yield after, left.union(outcome.sent), past | news(after, outcome), crashes - crashed, timeouts - fired

    def news(nodes, outcome):
        node, decided = outcome.local, {each.me for each in nodes if on_disk(each, "") in ("Commit", "Abort")}
        if node.me != "coordinator":
            shown = map(kind, [*node.machine.disk.records, *(each.message for each in outcome.sent)])
            return {("Prepared", node.me)} if {"Prepared", "Yes"}.intersection(shown) else set()
        told = [kind(each.message) for each in outcome.sent if late_answers or each.to not in decided]
        verdicts = {(word, "") for word in (*told, on_disk(node, "")) if word in ("Commit", "Abort")}
        return verdicts | {("counted", voter) for voter in (node.process.votes if node.process else ())}

    def mapped(state):
        nodes, _, past, *_ = state
        presumed = {"coordinator": "Abort"} if ("Abort", "") in past else {}  # presumed abort writes no abort
        states = {(node.me, on_disk(node, presumed.get(node.me, "working"))) for node in nodes}
        return frozenset(states), past

    first = (*beginning(two_phase_commit.cast(2, **parameters)), frozenset(), 1, 1)
    return steps_between(first, following, mapped)


def actions_of_two_phase(state):
    """The states that TPNext allows after this one. `past` holds both msgs and tmPrepared."""
    states, past = dict(state[0]), state[1]
    managers = states.keys() - {"coordinator"}

    def then(me, word, *more):
        return frozenset((states | {me: word}).items()), past.union(more)

    if states["coordinator"] == "working":
        yield then("coordinator", "Abort", ("Abort", ""))
        if all(("counted", me) in past for me in managers):
            yield then("coordinator", "Commit", ("Commit", ""))
        yield from (then("coordinator", "working", ("counted", me)) for me in managers if ("Prepared", me) in past)
    for me in managers:
        if states[me] == "working":
            yield from (then(me, "Prepared", ("Prepared", me)), then(me, "Abort"))
        yield from (then(me, verdict) for verdict in ("Commit", "Abort") if (verdict, "") in past)


def forbidden(steps):
    """A disk may write `Prepared` and `Abort` at once, which is two actions."""
    left = [(old, new) for old, new in steps if new not in actions_of_two_phase(old)]
    return [
        (old, new)
        for old, new in left
        if not any(
            new in actions_of_two_phase(between) and {word for _, word in between[0] - old[0]} == {"Prepared"}
            for between in actions_of_two_phase(old)
        )
    ]


@pytest.mark.soak(in_ci=["presumed-nothing-57-True"], covering="the default variant")
@pytest.mark.parametrize(
    ("variant", "states", "conforms"),  # what TLC counts, and whether it accepts all steps but late answers
    [
        ("presumed-nothing", 57, True),
        ("presumed-abort", 56, True),
        ("presumed-commit", 56, True),
        ("cooperative", 61, False),
    ],
)
def test_two_phase_commit_takes_only_steps_of_its_specification_but_for_late_answers(variant, states, conforms):
    steps = steps_of_two_phase(late_answers=True, variant=variant)
    assert len({state for step in steps for state in step}) == states
    assert (not forbidden(steps)) == (variant == "presumed-commit")
    assert (not forbidden(steps_of_two_phase(late_answers=False, variant=variant))) == conforms


def test_the_coordinator_answers_abort_for_a_commit_that_it_has_forgotten():
    others = forbidden(steps_of_two_phase(late_answers=True, variant="presumed-nothing"))
    assert others
    for old, new in others:
        assert new[1] - old[1] == {("Abort", "")}
        assert {word for _, word in old[0]} == {"Commit"}  # so it does no harm


def test_a_participant_that_votes_before_it_writes_takes_other_steps():
    assert forbidden(steps_of_two_phase(late_answers=False, participant=SaysYesBeforeItWrites))
