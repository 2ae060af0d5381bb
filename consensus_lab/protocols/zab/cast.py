"""The cast of a ZAB ensemble: servers n1, n2 ..., the contents of their disks, and
settings of zoo.cfg.
"""

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple

from consensus_lab.kernel import Address, Cast, Context, Cost, Links, Process
from consensus_lab.kernel.cast import non_defaults, numbered, refuse_unless
from consensus_lab.kernel.quorum import Quorum
from consensus_lab.protocols.election.cast import numbers, per_server, voters_among
from consensus_lab.protocols.zab import application as app
from consensus_lab.protocols.zab.history import History
from consensus_lab.protocols.zab.invariants import (
    EVENTUALLY,
    INVARIANTS,
    delivered_is_kept,
)
from consensus_lab.protocols.zab.messages import (
    SNAP,
    ConnectionLoss,
    Members,
    State,
    Txn,
    WriteRequest,
    ZabState,
    Zxid,
)
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.protocols.zab.reconfig import ChangingPeer, CounterAndMembers
from consensus_lab.protocols.zab.server import COUNTER_LIMIT, Settings

LOAD = (("writes", "3"),)
"""The default parameters for a search or for random runs. They include some writes,
because otherwise nothing would be broadcast.
"""
APPLICATIONS: dict[str, type[app.Counter | app.KeyValueMap | app.Actions]] = {
    "counter": app.Counter,
    "map": app.KeyValueMap,
    "words": app.Actions,
    "members": CounterAndMembers,
}
SEGMENT = re.compile(r"(?P<epoch>[0-9]+)\.(?:(?P<first>[0-9]+)-)?(?P<last>[0-9]+)")
"""The part of a log that belongs to one epoch, written like ``1.5`` or ``1.3-5``."""


class _Disk(NamedTuple):
    """What a server finds on its disk when it is first switched on."""

    history: History
    current_epoch: int
    accepted_epoch: int


def cast(
    servers: int = 3,
    *,
    writes: int = 0,  # the number of requests that clients make
    application: str = "counter",  # a key of APPLICATIONS
    logs: Sequence[str] = (),  # each server's log, such as "1.3/2.1"
    epochs: Sequence[str] = (),  # each server's currentEpoch
    accepted: Sequence[str] = (),  # each server's acceptedEpoch
    observers: Iterable[Address] = (),
    weights: Sequence[str] = (),  # the weight of each server's vote
    groups: Sequence[str] = (),  # each server's group, for hierarchical quorums
    window: int = 500,  # the transactions that a leader keeps in memory for a DIFF
    from_disk: int = 0,  # the older ones that it may read from its disk for a DIFF
    counter_limit: int = COUNTER_LIMIT,  # a zxid's counter stays below this
    tick_time: int = 2000,  # milliseconds
    init_limit: int = 10,  # ticks
    sync_limit: int = 5,  # ticks
    ticking: bool = True,  # whether the servers send pings
    snapshots: Sequence[str] = (),  # the zxid of each server's snapshot, such as "2.0"
    peer: type[Peer] | None = None,  # a class that replaces the usual server
) -> Cast:
    """Servers n1, n2 ..., of which the `observers` have no vote.

    Clients send `writes` requests to the servers in turn. `application` is counter,
    map, words (what was done), or members (a counter, with servers that join and
    leave). Five parameters have one entry per server: `logs`, where ``1.3/2.1`` means
    1.1 to 1.3 and then 2.1, and ``1.3-5`` leaves a gap; `epochs`, its currentEpoch
    (default: its last transaction's epoch); `accepted`, its acceptedEpoch (default: the
    latest currentEpoch); `weights`; and `groups`. `snapshots` gives each server a
    snapshot before its log, such as ``2.0``. `window` is commitLogCount, and up to
    `from_disk` older transactions may replace a snapshot. A zxid's counter stays below
    `counter_limit`. `tick_time` is in ms, and servers ping only with `ticking`. `peer`
    is the servers' class. Raises ValueError.
    """
    # `non_defaults` reads the arguments from `locals()`, so they are normalized first.
    logs, epochs, accepted = tuple(logs), tuple(epochs), tuple(accepted)
    weights, groups, snapshots = tuple(weights), tuple(groups), tuple(snapshots)
    observers = tuple(sorted(set(observers)))
    parameters = non_defaults(cast, locals())
    addresses = numbered("servers", "n", servers)
    requests = _client_requests(application, writes, addresses)
    settings = _settings(
        tick_time, init_limit, sync_limit, window, from_disk, counter_limit, ticking
    )
    disks = _disks(addresses, application, logs, snapshots, epochs, accepted)
    quorum, weightless = voters_among(addresses, observers, weights, groups)
    peer_class = peer or (ChangingPeer if application == "members" else Peer)
    processes = _peers(peer_class, settings, disks, quorum, weightless)
    return _ensemble_of(processes, requests, application, parameters)


def _ensemble_of(
    processes: Mapping[Address, Process],
    requests: tuple[tuple[Address, WriteRequest], ...],
    application: str,
    parameters: Mapping[str, Any],
) -> Cast:
    """Add the links, the invariants and the goal that every ensemble has."""
    invariants = list(INVARIANTS)
    if application == "members":
        # This does not hold across a reconfiguration. A follower that becomes an
        # observer truncates its uncommitted transactions, and later delivers them
        # before they are on its disk again.
        invariants.remove(delivered_is_kept)
    return Cast(
        "zab",
        processes,
        requests,
        tuple(invariants),
        Links.FIFO,
        parameters=parameters,
        eventually=EVENTUALLY,
        stands_for=stands_for,  # which transactions a snapshot contains
        asks_again=asks_again,  # when a client repeats its write
        heartbeats=start_ticking,  # switches pings on in the middle of a run
    )


def start_ticking(peer: Process, ctx: Context) -> None:
    """Let a server send pings, and wait for pings, from now on.

    This also sets `drops_silent`: a leader then hangs up on a learner that has been
    silent for syncLimit, as Apache's leader does. A new cast never has that setting,
    because stored traces still use such connections, and must remain replayable.
    """
    if not isinstance(peer, Peer):
        return
    needs_timer = not peer.settings.ticking and peer.zab_state is ZabState.BROADCAST
    peer.settings = peer.settings._replace(ticking=True, drops_silent=True)
    if not needs_timer:
        return
    if peer.state is State.LEADING:
        peer.await_tick(ctx)
    else:
        peer.await_leader(peer.settings.sync_limit, ctx)


def stands_for(message: object, decision: object) -> bool:
    """Whether the message is a snapshot that contains this delivered transaction.

    A learner that gets a snapshot does not deliver the transactions in it one by one.
    """
    return (
        isinstance(message, SNAP)
        and isinstance(decision, Txn)
        and decision.zxid <= message.zxid
    )


def asks_again(request: object, answer: object, decided: Collection[object]) -> bool:
    """Whether a client must repeat its write after this answer.

    It must if its server has lost the leader, and the write is not among the
    transactions that have been `decided`. ZAB does not recognize repeated requests, so
    repeating a delivered write would carry it out twice.
    """
    if not isinstance(request, WriteRequest):
        return False
    if answer != ConnectionLoss(request.session, request.cxid):
        return False
    was_delivered = any(
        isinstance(txn, Txn)
        and (txn.session, txn.cxid) == (request.session, request.cxid)
        for txn in decided
    )
    return not was_delivered


def _settings(
    tick_time: int,
    init_limit: int,
    sync_limit: int,
    window: int,
    from_disk: int,
    counter_limit: int,
    ticking: bool,
) -> Settings:
    """The settings that all servers share. Raises ValueError if one is out of range."""
    must_be_positive = {
        "tick_time": tick_time,
        "init_limit": init_limit,
        "sync_limit": sync_limit,
        "window": window,
    }
    for name, value in must_be_positive.items():
        refuse_unless(value > 0, f"{name} must be at least 1")
    refuse_unless(counter_limit > 1, "counter_limit must be at least 2")
    refuse_unless(
        counter_limit <= COUNTER_LIMIT, f"counter_limit must be at most {COUNTER_LIMIT}"
    )
    refuse_unless(from_disk >= 0, f"from_disk must be at least 0, not {from_disk}")
    return Settings(
        tick_time=tick_time / 1000,  # from milliseconds to seconds
        init_limit=init_limit,
        sync_limit=sync_limit,
        commit_log_count=window,
        from_disk=from_disk,
        counter_limit=counter_limit,
        ticking=bool(ticking),
    )


def _peers(
    peer_class: type[Peer],
    settings: Settings,
    disks: Mapping[Address, _Disk],
    quorum: Quorum,
    weightless: frozenset[Address],
) -> dict[Address, Process]:
    """Make a server for each disk. Raises ValueError if their epochs are impossible."""
    latest = max(disk.current_epoch for disk in disks.values())
    have_accepted = [
        address for address, disk in disks.items() if disk.accepted_epoch >= latest
    ]
    refuse_unless(
        quorum.reached(have_accepted),
        f"some server is in epoch {latest}, so a quorum must have accepted it",
    )
    servers: dict[Address, Process] = {}
    for sid, (address, disk) in enumerate(disks.items(), start=1):
        server = peer_class(
            sid,
            quorum,
            weightless,
            settings=settings,
            history=disk.history,
            current_epoch=disk.current_epoch,
            accepted_epoch=disk.accepted_epoch,
        )
        if isinstance(server, ChangingPeer):
            voters = tuple(sorted(quorum.members))
            observers = tuple(other for other in disks if other not in voters)
            server.use(active=Members(voters, observers), proposed=None)
        servers[address] = server
    return servers


def _client_requests(
    application: str, writes: int, addresses: Sequence[Address]
) -> tuple[tuple[Address, WriteRequest], ...]:
    """The writes that clients submit, each with its server. Raises ValueError.

    Each server has one client, whose session has the number of that server. The clients
    take turns.
    """
    refuse_unless(
        application in APPLICATIONS,
        f"application must be {', '.join(APPLICATIONS)}, not {application}",
    )
    refuse_unless(0 <= writes <= 1000, f"writes must be 0 to 1000, not {writes}")
    requests = []
    for number in range(writes):
        earlier_turns, index = divmod(number, len(addresses))
        session = index + 1
        cxid = earlier_turns + 1  # the number of the request within its session
        operation = _operation(application, session, cxid)
        requests.append((addresses[index], WriteRequest(session, cxid, operation)))
    return tuple(requests)


def _operation(
    application: str, session: int, cxid: int
) -> app.Put | app.Ask | app.Increment:
    """A write that this application understands."""
    if application == "map":
        return app.Put(f"k{session}", f"v{cxid}")
    if application == "words":
        return app.Ask(f"write {cxid}")
    return app.Increment()


# -- the initial contents of the disks -------------------------------------------------


def _disks(
    addresses: Sequence[Address],
    application: str,
    logs: Sequence[str],
    snapshots: Sequence[str],
    epochs: Sequence[str],
    accepted: Sequence[str],
) -> dict[Address, _Disk]:
    """Parse the parameters of `cast` that describe the disks. Raises ValueError."""
    logs = per_server("logs", logs, len(addresses), default="")
    snapshots = per_server("snapshots", snapshots, len(addresses), default="")
    histories = [
        _history(application, log, snapshot, has_snapshots=any(snapshots))
        for log, snapshot in zip(logs, snapshots, strict=True)
    ]
    logged_epochs = [history.last_logged.epoch for history in histories]
    current_epochs = numbers("epochs", epochs, defaults=logged_epochs)
    latest_epoch = max(current_epochs)
    default_accepted = [latest_epoch] * len(addresses)
    accepted_epochs = numbers("accepted", accepted, defaults=default_accepted)

    disks = {}
    for index, address in enumerate(addresses):
        disk = _Disk(histories[index], current_epochs[index], accepted_epochs[index])
        refuse_unless(
            logged_epochs[index] <= disk.current_epoch <= disk.accepted_epoch,
            f"{address}: from its last transaction's epoch to currentEpoch "
            "to acceptedEpoch none may be smaller",
        )
        disks[address] = disk
    return disks


def _history(
    application: str, log: str, snapshot: str, *, has_snapshots: bool
) -> History:
    """Parse one server's log and snapshot, and apply all transactions to its state.

    `has_snapshots` says whether any server of the ensemble has a snapshot.
    """
    history = History(APPLICATIONS[application]())
    if snapshot:
        if not re.fullmatch(r"[0-9]+\.[0-9]+", snapshot):
            raise ValueError(f"snapshots are zxids, as 2.0, not {snapshot!r}")
        epoch, counter = snapshot.split(".")
        zxid = Zxid(int(epoch), int(counter))
        # To get a snapshot with this zxid, log a made-up transaction, apply it, and
        # replace the log by a snapshot of the result.
        history.append(Txn(zxid, session=0, cxid=0, body=_body(application, zxid)))
        history.fast_forward()
        history.install(history.snapshot())
    for position, zxid in enumerate(_zxids(log), start=1):
        refuse_unless(zxid > history.last_logged, f"logs must rise, and {log} does not")
        # A transaction must have the same request number (cxid) in all logs. Its
        # position will do, unless a snapshot has replaced the beginning of some log.
        cxid = zxid.counter if has_snapshots else position
        history.append(Txn(zxid, session=0, cxid=cxid, body=_body(application, zxid)))
    history.fast_forward()  # Apply the whole log.
    return history


def _zxids(log: str) -> Iterator[Zxid]:
    """Expand a log: ``1.2/2.3-4`` stands for 1.1, 1.2, 2.3 and 2.4."""
    for segment in log.split("/"):
        if not segment:
            continue
        match = SEGMENT.fullmatch(segment)
        if not match:
            raise ValueError(
                "logs are written EPOCH.LAST or EPOCH.FIRST-LAST, with / between, "
                f"not {log!r}"
            )
        first = int(match["first"] or 1)
        last = int(match["last"])
        refuse_unless(
            1 <= first <= last <= 10_000,
            f"a log's counters rise from 1 to at most 10000, not as in {log!r}",
        )
        for counter in range(first, last + 1):
            yield Zxid(int(match["epoch"]), counter)


def _body(application: str, zxid: Zxid) -> app.Total | app.Entered | app.Done:
    """Make up the body of a transaction that is on a disk from the start.

    The body depends only on the zxid, so it is the same on all servers.
    """
    number = zxid.epoch * 1000 + zxid.counter
    if application == "words":
        return app.Done(f"old {number}")
    if application == "map":
        return app.Entered(key="old", value=str(number), version=number)
    return app.Total(number)


# -- costs without failures ------------------------------------------------------------
# These are counted from Junqueira, Reed and Serafini (2011), section 4. A write costs
# three messages for each follower and one forced record for each disk. A new epoch
# costs two records for each disk, and six message delays: CEPOCH, NEWEPOCH, ACK-E,
# NEWLEADER, ACK-LD, COMMIT-LD. Two more are for the connection, which the paper
# assumes. Bringing the followers up to date costs nothing here, because the logs are
# equal.

BROADCAST = 3
"""The messages of a write for each follower: PROPOSAL, ACK and COMMIT."""
RECOVERY = 10
"""The messages of a new epoch for each follower: Connect, Connected, FOLLOWERINFO,
LEADERINFO, ACKEPOCH, DIFF, NEWLEADER, ACK, UPTODATE and ACK.
"""
UNTIL_UPTODATE = 8
"""The message delays of a new epoch. They are fewer than its messages, because DIFF and
NEWLEADER travel together, and nothing waits for the last ACK.
"""


def write_cost(servers: int, observers: int = 0, *, at_leader: bool = True) -> Cost:
    """The cost of one write. `servers` counts only the voters.

    Each follower costs three messages, and each observer one. A write that is not made
    `at_leader` takes one more message, which forwards it to the leader.
    """
    followers = servers - 1
    if followers == 0:
        # A single voter sends its ACK to itself. That takes one delay, but is no
        # message between nodes. Informing the observers takes another delay.
        delays = 2 if observers else 1
        return Cost(messages=observers, forced=1, delays=delays, round_trips=1)
    forwarding = 0 if at_leader else 1
    delays = BROADCAST + forwarding  # BROADCAST is 3: PROPOSAL, ACK and COMMIT
    return Cost(
        messages=BROADCAST * followers + observers + forwarding,
        forced=servers,
        delays=delays,
        round_trips=delays // 2,
    )


def epoch_cost(servers: int) -> Cost:
    """The cost from the end of an election until all servers serve clients.

    This assumes that all servers have the same log.
    """
    followers = servers - 1
    return Cost(
        messages=RECOVERY * followers,  # RECOVERY is the messages for one follower
        forced=2 * servers,  # acceptedEpoch and currentEpoch
        delays=UNTIL_UPTODATE,
        round_trips=(UNTIL_UPTODATE + 1) // 2,
    )


REQUESTS: dict[str, Callable[[int], Cost]] = {
    "a write at the leader": write_cost,
    "a write at the leader, of which an observer is told": partial(
        write_cost, observers=1
    ),
    "a write at a follower": partial(write_cost, at_leader=False),
}
"""For each request that can be measured, its cost for a given number of voters."""


def one_request(variant: str, voters: int) -> Cast:
    """A cast with one write, whose cost can be measured after the election.

    `variant` is a key of `REQUESTS`.
    """
    if "observer" in variant:
        ensemble = cast(voters + 1, observers=("n1",))  # one server besides the voters
    else:
        ensemble = cast(voters)
    # All logs are empty, so the server with the highest number will lead.
    server = "n1" if "follower" in variant else ensemble.addresses[-1]
    request = WriteRequest(session=1, cxid=1, operation=app.Increment())
    return replace(ensemble, requests=((server, request),))


def one_epoch(voters: int) -> Cast:
    """A cast in which the cost of a new epoch can be measured.

    Every log holds just the transaction 1.1, so nobody needs a snapshot.
    """
    return cast(voters, logs=("1.1",) * voters, ticking=False)


def has_elected(peer: Process) -> bool:
    """Whether the election is over for this server, so that its messages belong to the
    new epoch.
    """
    return isinstance(peer, Peer) and peer.state is not State.LOOKING
