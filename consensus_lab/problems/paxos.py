"""Problems on Paxos and Multi-Paxos."""

from itertools import combinations
from random import Random
from typing import Any

from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr, translated
from consensus_lab.problems.problem import Problem, Run, listed, ticked
from consensus_lab.protocols.paxos import invariants
from consensus_lab.protocols.paxos.messages import Prepare

ACCEPTORS, VALUES = ("a1", "a2", "a3", "a4", "a5"), ("red", "blue", "green", "yellow")
RULES = {"P1a": "B", "Memory": "A", "ShowsSafeAt": "C"}
"""The letter of each invariant. P1a is first, because a vote that breaks it also takes a promise back."""


def _vote(vote: Any) -> str:
    return f"{vote.value} ({brief(vote.ballot)})" if vote else "—"


def _ballots(dice: Random, values: list[str]) -> Run:
    """Three ballots. Each gets the promises of a majority, and its proposal reaches a few acceptors."""
    run = Run("paxos", f"proposers={len(values)}, acceptors=5, learners=1, values={'+'.join(values)}")
    for proposer in ("p1", "p2", "p3"):
        run.do(f"submit {proposer} Propose")
        run.do(*dice.sample(run.arrivals(proposer), 3))
        run.do(*run.arrivals(to=proposer))
        proposals = [each for each in run.arrivals(proposer) if not isinstance(each.message, Prepare)]
        run.do(*dice.sample(proposals, dice.choice((1, 1, 2) if proposer == "p1" else (1, 2, 2, 3))))
        run.lose_all()
    return run


def may_propose(dice: Random) -> Problem | None:
    """Which values may this proposer propose?"""
    run = _ballots(dice, values := dice.sample(VALUES, 4))
    if len({run[a].accepted.value for a in ACCEPTORS if run[a].accepted}) < 2:
        return None
    table = [(tr("Acceptor"), tr("Latest vote (ballot)")), *((a, _vote(run[a].accepted)) for a in ACCEPTORS)]
    run.skip_to_here()
    run.do("submit p4 Propose", *(f"deliver p4 -> {acceptor} Prepare" for acceptor in ACCEPTORS))
    majorities = {}
    for promises in combinations(run.arrivals(to="p4"), 3):
        world: Any = run.world.take(promises[0]).take(promises[1]).take(promises[2])
        majorities[world.processes["p4"].proposal.value] = listed(promise.sender for promise in promises)
    run.do(*promises)
    given = tr("In Paxos, p4 wants {value}. All five acceptors promise its ballot 1.p4.", value=values[3])
    question = tr("p4 acts on the first three promises that arrive, which may be any. Which values can it propose?")
    found = listed((f"{majority} → {value}" for value, majority in majorities.items()), "; ")
    reason = tr("It takes the value of the highest vote reported, or else its own. For example: {found}.", found=found)
    return Problem(run, given, table, question, reason, *ticked({value: value in majorities for value in VALUES}))


def is_it_chosen(dice: Random) -> Problem | None:
    """Is a value chosen?"""
    run = _ballots(dice, dice.sample(VALUES[:3], 3))
    votes, chosen = invariants.votes_by_acceptor(run.world), invariants.chosen(run.world)
    if sum(map(bool, votes.values())) < (3 if chosen else 4):  # too plainly nothing
        return None
    table = [(tr("Acceptor"), tr("All its votes (ballot)")), *((a, listed(map(_vote, votes[a]))) for a in ACCEPTORS)]
    right, reason = tr("none so far"), tr("No ballot has three votes, and votes of different ballots do not add up.")
    if chosen:
        right, voters = chosen[0].value, listed(a for a in ACCEPTORS if chosen[0] in votes[a])
        reason = tr("A majority has voted for {vote} in one ballot: {voters}.", vote=_vote(chosen[0]), voters=voters)
    given, options = tr("Paxos runs with five acceptors."), [*VALUES[:3], tr("none so far")]
    return Problem(run, given, table, tr("Which value is chosen?"), reason, [right], options)


def _action(run: Run, dice: Random) -> str:
    """Deliver a message, more often one of a lower ballot. Returns what its receiver has done, if anything."""
    arrivals = [each for each in run.arrivals() if each.to != "l1"]
    if not arrivals:
        return ""
    [arrival] = dice.choices(arrivals, [3 if each.message.ballot.proposer == "p1" else 1 for each in arrivals])
    node, before, sent = arrival.to, run[arrival.to], len(run.arrivals(arrival.to))
    run.do(arrival)
    if len(run.arrivals(node)) == sent:
        return ""
    if node not in ACCEPTORS:
        said = "{node} has the promises of {senders}, and proposes {vote}."
        return tr(said, node=node, senders=listed(run[node].promises), vote=_vote(run[node].proposal))
    if isinstance(arrival.message, Prepare):
        said = "{node} promises {ballot}, and reports {vote}." if before.accepted else "{node} promises {ballot}."
        return tr(said, node=node, ballot=brief(arrival.message.ballot), vote=_vote(before.accepted))
    return tr("{node} accepts {vote}.", node=node, vote=_vote(arrival.message))


def broken_rule(dice: Random) -> Problem | None:
    """Which step breaks which rule?"""
    wrong = dice.choice(("NoPromiseCheck", "PromiseEveryone", "OwnValue", "OwnValue"))
    role = "proposer" if wrong == "OwnValue" else "acceptor"
    run = Run("paxos", f"learners=1, {role}=consensus_lab.mutants.paxos:{wrong}", claims=", ".join(RULES))
    run.do("submit p1 Propose", "submit p2 Propose")
    broken = list[tuple[int, str, str]]()
    for _ in range(18):  # as many messages as two ballots have
        if action := _action(run, dice):
            run.note(action)
        seen = {each.invariant.name: each.witness for _, each in run.violations}
        broken += [(len(run.events), RULES[name], translated(seen[name])) for name in RULES if name in seen]
    if not broken or broken[0][0] < 4:
        return None
    given = tr(
        "This Paxos with three acceptors has a bug. Rule A: an acceptor promises no ballot below one that it has "
        "promised or voted in. Rule B: it accepts no proposal below such a ballot. Rule C: a proposer proposes the "
        "value of the highest vote that its promises report, if they report any. Ballot 1.p1 is below 1.p2."
    )
    question = tr("Which step is the first to break a rule, and which rule? Write number and letter, as in 2C.")
    number, letter, witness = broken[0]
    reason = tr("After step {number} the checker finds: {witness}.", number=number, witness=witness)
    return Problem(run, given, run.table, question, reason, [f"{number}{letter}"])


def _command(vote: Any) -> str:
    return str(vote.command.operation.value) if hasattr(vote.command, "operation") else "no-op"


def fill_the_slots(dice: Random) -> Problem | None:
    """What does the new leader propose?"""
    run, values = Run("multi-paxos", "servers=5, clients=1, wishes="), dice.sample([*VALUES, "pink"], 5)
    for leader, wishes in (("s1", values[:3]), ("s2", values[3:]), ("s3", [])):
        run.do("sync s1" if leader == "s1" else f"fire {leader} LeaderSilent")
        if not wishes:
            run.skip_to_here()
        run.do(*dice.sample([each for each in run.arrivals(leader) if each.to != leader], 2))
        run.do(*(promises := run.arrivals(to=leader)))
        if run[leader].state.name != "LEADING":
            return None
        if wishes:
            run.do(*(f"submit {leader} Request({value}, 1, Put(x, {value}))" for value in wishes))
            run.do(*(each for each in run.arrivals(leader) if hasattr(each.message, "slot") and dice.random() < 0.2))
            run.lose_all()
            run.do(*["crash s1"] * (leader == "s1"))
    told, slots = {each.sender: {v.slot: v for v in each.message.votes} for each in promises}, range(1, 5)
    votes = [(slot, _command(vote)) for each in told.values() for slot, vote in each.items()]
    proposed = [(slot, _command(each)) for slot, each in run["s3"].proposals.items()]
    if len(proposed) not in (3, 4) or {*votes} == {*proposed}:  # neither a hole nor a conflict
        return None
    table = [[tr("Promise of"), *(tr("slot {slot}", slot=slot) for slot in slots)]]
    for node, own in sorted(told.items()):
        table.append([node, *(f"{_command(own[s])} ({brief(own[s].ballot)})" if s in own else "—" for s in slots)])
    options = sorted({*votes, *((slot, "no-op") for slot in slots)})
    claims = {tr("{command} in slot {slot}", command=c, slot=slot): (slot, c) in proposed for slot, c in options}
    given = tr("s3 takes over in Multi-Paxos with five servers, and has applied nothing. It hears of these votes.")
    reason = tr("Each slot gets the command of its highest ballot. Only a hole before the last vote gets a no-op.")
    return Problem(run, given, table, tr("What does s3 propose before any new request?"), reason, *ticked(claims))
