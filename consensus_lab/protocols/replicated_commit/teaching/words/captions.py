"""The sentences of a round. They speak of groups, and of a server only if it matters.

A group acts only when an entry is in its log. So `of_step` says just what has arrived,
and `of_results` says what the groups have made of it.
"""

from collections.abc import Iterator
from typing import Any

from consensus_lab.kernel import View
from consensus_lab.kernel.client import Answered, AskAgain, Call
from consensus_lab.narrator.stuck import largest_side_of
from consensus_lab.presentation.facts import (
    DETAIL,
    RESULT,
    USUAL,
    Arrival,
    Fact,
    Wording,
    called,
    fact,
    new_decisions,
)
from consensus_lab.protocols.replicated_commit.manager import TransactionManager
from consensus_lab.protocols.replicated_commit.messages import (
    BETWEEN_GROUPS,
    Applied,
    Audit,
    Balance,
    Due,
    Lock,
    Locked,
    Reply,
    Request,
    Transfer,
)
from consensus_lab.protocols.replicated_commit.shard import Shard
from consensus_lab.protocols.replicated_commit.teaching.reading import (
    leaders_of,
    most_advanced,
)
from consensus_lab.protocols.two_phase_commit.messages import (
    Abort,
    Ack,
    AcksOverdue,
    Commit,
    DecisionOverdue,
    No,
    VotesOverdue,
)
from consensus_lab.sim import World


def of_step(step: Arrival) -> Iterator[Fact]:
    """Describe the arrival of a message, a timer or a request."""
    cast = step.after.cast
    groups = {"senders": cast.group_of(step.sender), "who": cast.group_of(step.to)}
    match step.message:
        case Call():
            yield step.fact("{who} {who:sends|send} a request to the bank.")
        case Request(operation=operation):
            yield _request_fact(operation, groups)
        case Reply():
            yield fact("{senders} {senders:answers|answer} {who}.", **groups)
        case AskAgain():
            yield step.fact("{who} {who:has|have} no reply, and {who:asks|ask} again.")
        case Due(timer):
            yield _timeout_fact(step, timer)
        case sent if isinstance(sent, BETWEEN_GROUPS):
            yield _message_fact(step.message, groups)
        case _ if step.to in cast.servers:
            yield _log_fact(step)


def _log_fact(step: Arrival) -> Fact:
    """Describe a step of a group's own log, which gets nowhere without a majority."""
    group = step.after.cast.group_of(step.to)
    if _lacks_majority(step.before, step.to) and _lacks_majority(step.after, step.to):
        words = "{who} cannot reach a majority of {group}."
    else:
        words = "{who} {who:works|work} on the log of {group}."
    return fact(words, DETAIL, who=step.to, group=called(group))


def _lacks_majority(view: View, server: str) -> bool:
    """Whether too few servers of its group are running and connected to this one."""
    assert isinstance(view, World)
    members = view.cast.groups[view.cast.group_of(server)]
    connected = largest_side_of(view, members)
    return server not in connected or 2 * len(connected) <= len(members)


def _message_fact(sent: Any, groups: dict[str, str]) -> Fact:
    """Describe a message of two-phase commit."""
    values = {**groups, "what": sent.tx}
    match sent:
        case Lock():
            return fact(
                "{senders} {senders:asks|ask} {who} to vote on {what}.", **values
            )
        case Locked():
            return fact("{senders} {senders:votes|vote} yes on {what}.", **values)
        case No():
            return fact("{senders} {senders:votes|vote} no on {what}.", **values)
        case Commit():
            return fact(
                "{senders} {senders:tells|tell} {who} to commit {what}.", **values
            )
        case Abort():
            return fact(
                "{senders} {senders:tells|tell} {who} to abort {what}.", **values
            )
        case Ack():
            return fact(
                "{senders} {senders:acknowledges|acknowledge} the decision on {what}.",
                **values,
            )
    return fact(
        "{senders} {senders:asks|ask} {who} for the decision on {what}.", **values
    )


def _request_fact(
    operation: Transfer | Audit | Balance, groups: dict[str, str]
) -> Fact:
    match operation:
        case Transfer(source, target, amount):
            return fact(
                "{senders} {senders:asks|ask} {who} to move {amount} from {source} to "
                "{target}.",
                **groups,
                amount=amount,
                source=source,
                target=target,
            )
        case Balance():
            return fact("{senders} {senders:asks|ask} {who} for a balance.", **groups)
    return fact("{senders} {senders:asks|ask} {who} for an audit.", **groups)


def _timeout_fact(
    step: Arrival, timer: VotesOverdue | AcksOverdue | DecisionOverdue
) -> Fact:
    """Each server has its own timer, so these sentences name the servers."""
    tx = timer.tx
    if isinstance(timer, VotesOverdue):
        return step.fact(
            "{who} {who:times|time} out waiting for the votes on {what}.", what=tx
        )
    if isinstance(timer, AcksOverdue):
        return step.fact(
            "{who} {who:times|time} out waiting for an acknowledgment of {what}.",
            what=tx,
        )
    return step.fact(
        "{who} {who:times|time} out waiting for the decision on {what}.", what=tx
    )


def of_results(before: View, after: View) -> Iterator[Fact]:
    """Say who has begun to lead, what each group has done, and who has an answer."""
    for group in after.cast.groups:
        for leader in leaders_of(after, group):
            if leader not in leaders_of(before, group):
                words = "{who} {who:becomes|become} the leader of {group}."
                yield fact(words, RESULT, who=leader, group=called(group))
        yield from _progress_facts(before, after, group)
    yield from _decision_facts(before, after)


def _progress_facts(before: View, after: View, group: str) -> Iterator[Fact]:
    """Describe what a group does with entries that none of its servers had applied."""
    if _last_index(after, group) == _last_index(before, group):
        return
    old = most_advanced(before, group)
    new = most_advanced(after, group)
    # After a restart, the running servers may only be repeating old entries.
    if old is None or new is None or old.applied < _last_index(before, group):
        return
    match old.machine, new.machine:
        case TransactionManager(begun=earlier), TransactionManager(begun=latest):
            for number in range(earlier + 1, latest + 1):
                words = "The coordinator logs the request, and begins {what}."
                yield fact(words, RESULT, what=f"T{number}")
        case Shard(lock=old_lock), Shard(lock=Lock() as lock) if lock != old_lock:
            words = (
                "{who} {who:logs|log} the question, and "
                "{who:locks its account|lock their accounts}."
            )
            yield fact(words, RESULT, who=group)


def _last_index(view: View, group: str) -> int:
    """The index of the last entry that any server of the group has ever applied."""
    servers = view.cast.groups[group]
    indexes = [
        event.index
        for node, event in view.decisions
        if node in servers and isinstance(event, Applied)
    ]
    return max(indexes, default=0)


def _decision_facts(before: View, after: View) -> Iterator[Fact]:
    """A group decides when its first server does. The others only follow."""
    group_of = after.cast.group_of
    known = {(group_of(node), event) for node, event in before.decisions}
    for node, event in new_decisions(before, after):
        group = group_of(node)
        if (group, event) in known:
            continue
        if isinstance(event, Commit):
            words = "{who} {who:commits|commit} {what}."
            yield fact(words, RESULT, who=group, what=event.tx)
        elif isinstance(event, Abort):
            words = "{who} {who:aborts|abort} {what}."
            yield fact(words, RESULT, who=group, what=event.tx)
        elif isinstance(event, Answered):
            yield _answer_fact(node, event)


def _answer_fact(client: str, answer: Answered) -> Fact:
    if isinstance(answer.operation, Balance):
        words = "{who} {who:learns|learn} that {account} has {balance}."
        account = answer.operation.account
        return fact(words, USUAL, who=client, account=account, balance=answer.result)
    ann, bob = answer.result
    words = "{who} {who:learns|learn} that Ann has {ann} and Bob has {bob}."
    return fact(words, USUAL, who=client, ann=ann, bob=bob)


WORDING = Wording(of_step, of_results)
