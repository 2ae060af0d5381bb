"""The board: a row for each group, with a box for each of its servers.

A box says how far that server's copy of the state machine has come with the latest
transaction. The messages of the logs get neither arrows nor rounds of their own.
"""

from typing import Any

from consensus_lab.kernel import Address, View
from consensus_lab.kernel.client import Answered, AskAgain, Call, Called
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import (
    QUIET,
    Board,
    Chip,
    Column,
    Grid,
    Standing,
    Thought,
    Tone,
)
from consensus_lab.protocols.replicated_commit.invariants import TOTAL
from consensus_lab.protocols.replicated_commit.manager import TransactionManager
from consensus_lab.protocols.replicated_commit.messages import (
    BETWEEN_GROUPS,
    COORDINATOR,
    OPENING_BALANCE,
    SHARDS,
    Applied,
    Audit,
    Balance,
    Due,
    Lock,
    Locked,
    Reply,
    number_of,
)
from consensus_lab.protocols.replicated_commit.replica import Replica
from consensus_lab.protocols.replicated_commit.shard import Shard
from consensus_lab.protocols.replicated_commit.teaching.reading import (
    is_candidate,
    leaders_of,
    most_advanced,
    replicas_of,
)
from consensus_lab.protocols.replicated_commit.teaching.words.captions import WORDING
from consensus_lab.protocols.two_phase_commit.messages import Abort, Commit, State

__all__ = ["WORDING", "board", "phase"]

FORGOTTEN = "forgotten"
"""The topic of a committed transaction for which a shard has never locked."""
OPENING = "opening"
"""The topic of the balance with which an account began."""
SERVERS = "servers"
"""The topic of the boxes of all servers."""
LOCKS = "locks"
"""The topic of the word "locked" beside a shard, for stories that hide its servers.

The boxes of a shard's servers have the name of that shard as their topic.
"""


def phase(message: Any) -> str | None:
    """All that a log sends or waits for is quiet, whichever log it is."""
    is_of_the_bank = isinstance(message, (*BETWEEN_GROUPS, Call, Reply, AskAgain, Due))
    return None if is_of_the_bank else QUIET


def board(view: View) -> Board:
    """Draw the groups below each other. The clients face them."""
    groups = view.cast.groups
    size = len(groups[COORDINATOR])
    cells = {}
    for group, servers in groups.items():
        topic = "" if group == COORDINATOR else group
        for place, server in enumerate(servers):
            chip = _server_chip(view, group, server)
            cells[group, place] = chip._replace(topic=topic)
    columns = {place: Column(topic=SERVERS) for place in range(size)}
    title = tr("{count} servers act as one node", count=size) if size > 1 else ""
    grid = Grid(tuple(groups), columns, cells, title=title)

    badges = {COORDINATOR: _leadership_chip(view)}
    for account, group in SHARDS.items():
        badges[group] = _account_chip(view, account, group)
    standings = {group: Standing(facts=_facts_of(view, group)) for group in groups}
    for client in view.cast.clients:
        badges[client] = _client_chip(view, client)
    legend = (Chip(tr("★ leads its group")),)
    # These wait in flight while another round is shown, and would distract from it.
    lingering = frozenset({"Reply", "Commit", "Ack"})
    if any(server not in view.processes for server in groups[COORDINATOR]):
        lingering |= {"Locked"}
    return Board(
        badges,
        grid,
        legend=legend,
        standings=standings,
        thought=_reason_for_waiting(view) or _news_of_election(view),
        details=frozenset({"names", FORGOTTEN, LOCKS, OPENING}),
        lingering=lingering,
    )


def _reason_for_waiting(view: View) -> Thought | None:
    """Explain why the last running server of the coordinator cannot lead it."""
    replicas = replicas_of(view, COORDINATOR)
    if len(replicas) != 1 or len(view.cast.groups[COORDINATOR]) == 1:
        return None
    [(server, replica)] = replicas.items()
    if not is_candidate(replica):
        return None
    sentence = "{server} needs a majority to lead, but nobody answers."
    return Thought(COORDINATOR, tr(sentence, server=server))


def _news_of_election(view: View) -> Thought | None:
    """Announce the first leader, or one with an empty log. Elections have no arrows."""
    for group, servers in view.cast.groups.items():
        replicas = replicas_of(view, group)
        leaders = leaders_of(view, group)
        if len(leaders) != 1 or len(servers) == 1:
            continue
        (leader,) = leaders
        machine = replicas[leader].machine
        if isinstance(machine, TransactionManager) and not machine.begun:
            sentence = "Our group has elected {server} as its leader (★)."
            return Thought(group, tr(sentence, server=leader))
        is_blank = isinstance(machine, Shard) and not machine.participants
        if is_blank and _has_forgotten_vote(view, group):
            sentence = "Our server {server} leads now. It knows of no transfer."
            return Thought(group, tr(sentence, server=leader), topic=FORGOTTEN)
    return None


def _leadership_chip(view: View) -> Chip:
    """Say who leads the coordinator, which also explains the star."""
    leaders = leaders_of(view, COORDINATOR)
    if not leaders:
        return Chip(tr("no leader"), "amber")
    if len(leaders) > 1 or len(view.cast.groups[COORDINATOR]) == 1:
        return Chip()
    return Chip(tr("led by {server}", server=leaders[0]), topic=SERVERS)


def _facts_of(view: View, group: str) -> tuple[Chip, ...]:
    """Say that a group's servers disagree, have lost a vote, or hold a lock."""
    servers = view.cast.groups[group]
    verdicts = {
        event
        for node, event in view.decisions
        if node in servers and isinstance(event, Commit | Abort)
    }
    decided = {verdict.tx for verdict in verdicts}
    if len(decided) < len(verdicts):
        return (Chip(tr("copies disagree"), "red", "dashed"),)

    replica = most_advanced(view, group)
    if replica is None or not isinstance(replica.machine, Shard):
        return ()
    if _has_forgotten_vote(view, group):
        return (Chip(tr("forgot its yes"), "red", "dashed", topic=FORGOTTEN),)
    lock = replica.machine.lock
    if lock is not None and lock.change and lock.tx in _committed(view):
        balance = replica.machine.balance + lock.change
        return (Chip(tr("will be {balance}", balance=balance), "amber"),)
    if lock is not None:
        return (Chip(tr("locked"), "amber", topic=LOCKS),)
    if replica.machine.balance != OPENING_BALANCE:
        text = tr("was {balance}", balance=OPENING_BALANCE)
        return (Chip(text, "grey", topic=OPENING),)
    return ()


def _committed(view: View) -> set[str]:
    return {event.tx for _, event in view.decisions if isinstance(event, Commit)}


def _has_forgotten_vote(view: View, group: str) -> bool:
    """Whether a shard with a leader knows nothing of a committed transaction."""
    unknown = _committed(view)
    applied = max(
        (each.applied for each in replicas_of(view, group).values()), default=0
    )
    for node, event in view.decisions:
        if node in view.cast.groups[group] and isinstance(event, Commit | Abort):
            unknown.discard(event.tx)
        if (
            node in view.cast.groups[group]
            and isinstance(event, Applied)
            and event.index > applied
        ):
            return False  # The vote may be in an entry that is yet to be applied again.
    for replica in replicas_of(view, group).values():
        assert isinstance(replica.machine, Shard)
        unknown.difference_update(replica.machine.participants)
        for entry in replica.heard:
            if isinstance(entry.content, Lock):
                unknown.discard(entry.content.tx)
    return bool(unknown and leaders_of(view, group))


def _account_chip(view: View, account: str, group: str) -> Chip:
    """The balance at the server that has applied the most entries."""
    replica = most_advanced(view, group)
    if replica is None or not isinstance(replica.machine, Shard):
        return Chip(account)
    return Chip(f"{account}: {replica.machine.balance}")


def _client_chip(view: View, client: Address) -> Chip:
    """Say that a client waits, or what its last request has brought."""
    events = [event for node, event in view.decisions if node == client]
    match events[-1:]:
        case [Called()]:
            return Chip(tr("client waits"), "amber")
        case [Answered(operation=Audit(), result=balances)]:
            total = sum(balances)
            tone: Tone = "green" if total == TOTAL else "red"
            return Chip(tr("total: {total}", total=total), tone)
        case [Answered(operation=Balance(account), result=balance)]:
            return Chip(f"{account}: {balance}", "green")
        case [Answered()]:
            return Chip(tr("paid"), "green")
    return Chip(tr("client"))


def _server_chip(view: View, group: str, server: Address) -> Chip:
    """A server's box has its name as the label, with a star if it leads."""
    replica = replicas_of(view, group).get(server)
    if replica is None:
        return Chip(tr("✗ down"), "red", "dashed", label=server)
    if isinstance(replica.machine, TransactionManager):
        chip = _manager_chip(view, replica, replica.machine)
    else:
        assert isinstance(replica.machine, Shard)
        chip = _shard_chip(replica, replica.machine)
    is_leader = server in leaders_of(view, group)
    name = f"★ {server}" if is_leader else server
    return chip._replace(label=f"{name} {chip.label}".rstrip())


def _manager_chip(view: View, replica: Replica, manager: TransactionManager) -> Chip:
    """What a server of the coordinator knows about the latest transaction."""
    if not manager.begun:
        return Chip(tr("idle"), "grey", "hollow")
    tx = f"T{manager.begun}"
    attempt = manager.attempts.get(tx)
    if attempt is None:
        # The state machine has forgotten it, but the server has announced its decision.
        has_committed = (replica.me, Commit(tx)) in view.decisions
        return _outcome_chip(Commit(tx) if has_committed else Abort(tx))
    if attempt.coordinator.verdict is not None:
        return _outcome_chip(attempt.coordinator.verdict)

    voters = set(attempt.coordinator.votes)
    for entry in replica.heard:
        if isinstance(entry.content, Locked) and entry.content.tx == tx:
            voters.add(entry.sender)
    if voters:
        text = tr("both yes") if len(voters) > 1 else tr("one yes")
        return _about(tx, Chip(text, "amber", "hollow"))
    return _about(tx, Chip(tr("waits"), "ink", "hollow"))


def _shard_chip(replica: Replica, shard: Shard) -> Chip:
    """Who holds a shard's lock, or else what became of the latest transaction."""
    if shard.lock is not None:
        return _about(shard.lock.tx, Chip(tr("locked"), "amber", "hollow"))
    for entry in replica.heard:
        if isinstance(entry.content, Lock) and shard.is_new(entry.content.tx):
            return _about(entry.content.tx, Chip(tr("saving…"), "amber", "hollow"))
    latest = max(shard.participants, key=number_of, default="")
    if latest and shard.participants[latest].state is State.COMMIT:
        return _outcome_chip(Commit(latest))
    if latest and shard.participants[latest].state is State.ABORT:
        return _outcome_chip(Abort(latest))
    return Chip(tr("no lock"), "grey", "hollow")


def _outcome_chip(verdict: Commit | Abort) -> Chip:
    if isinstance(verdict, Commit):
        return _about(verdict.tx, Chip(tr("commit"), "green", "solid"))
    return _about(verdict.tx, Chip(tr("abort"), "red", "solid"))


def _about(tx: str, chip: Chip) -> Chip:
    """Name the transaction, unless it is the first. Most stories have no other."""
    if number_of(tx) == 1:
        return chip
    return chip._replace(label=tx)
