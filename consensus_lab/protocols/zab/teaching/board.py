"""The boards of ZAB. The usual one shows the logs side by side, with a color for each
epoch, under a strip with the phases.

``epochs`` lines up the current epochs and any later promises, and ``data`` adds each
server's data. ``clients`` also says what each write contains and what each server last
told a client, and ``replies`` does so without the tallies.

``long`` leaves out the tallies to make room for the logs, and ``votes`` is
the board of the election. The boxes of the logs are in `logs`, what stands beside a
server is in `standings`, and the sentences under a board are in `words`.

A story can introduce the topics ``epoch``, ``accepted``, ``phases``, ``window``,
``looking``, ``rivals``, ``answers``, ``unserved``, ``replaced``, ``stake``
and those in `remarks`.
"""

from collections.abc import Mapping, Sequence
from itertools import islice
from math import inf
from typing import TYPE_CHECKING, cast

from consensus_lab.kernel import Address, View
from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import counted, tr
from consensus_lab.presentation.facts import Names, Wording
from consensus_lab.presentation.picture import (
    Board,
    Brace,
    Chip,
    Column,
    Grid,
    Limit,
    Look,
    Thought,
    remembered,
    unwritten,
)
from consensus_lab.protocols.election.messages import Elected
from consensus_lab.protocols.election.teaching import board as election
from consensus_lab.protocols.reading import running
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.application import (
    Actions,
    Application,
    Counter,
    Entered,
    KeyValueMap,
    Removed,
    Total,
)
from consensus_lab.protocols.zab.invariants import initial_peers
from consensus_lab.protocols.zab.messages import ZabState, Zxid
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.protocols.zab.reconfig import ReconfigPeer
from consensus_lab.protocols.zab.teaching.logs import Row, last_received, rows_of
from consensus_lab.protocols.zab.teaching.positions import EpochStarts, Positions
from consensus_lab.protocols.zab.teaching.remarks import REMARKS
from consensus_lab.protocols.zab.teaching.standings import (
    RIVALS,
    epoch_chip,
    is_only_elected,
    phases_of,
    standing_of,
)
from consensus_lab.protocols.zab.teaching.words import (
    alarms,
    captions,
    synchronization,
    thoughts,
)
from consensus_lab.protocols.zab.teaching.words.captions import RECENT
from consensus_lab.protocols.zab.teaching.words.in_context import Words, words_of

if TYPE_CHECKING:
    from consensus_lab.sim import World

# `consensus_lab.board.style` looks for these names beside `BOARDS`.
phase = captions.phase
say = captions.say
reaction = thoughts.reaction
reason_of_sender = synchronization.reason_of_sender
plain_witness = alarms.plain_witness
WORDING = Wording(
    of_results=captions.results,
    of_record=captions.record_name,
    waiting_clients=captions.waiting_clients,
    of_answer=captions.lost_connection,
)

Peers = Mapping[Address, Peer]
ColumnKey = tuple[float, int]
Cells = dict[tuple[Address, ColumnKey], Chip]

# Columns are sorted by their keys, and those of the logs come from `column_at`.
# The first two of these columns stand left of the logs, and the others right.
EPOCH: ColumnKey = (-1, 0)
ACCEPTED: ColumnKey = (-1, 1)
STATE: ColumnKey = (inf, 0)
ANSWER: ColumnKey = (inf, 1)

UNSERVED = "unserved"
"""The topic of data that a server has rebuilt from writes that may not be committed."""
MOST_LABELED = 2
"""With more transactions than this, there is no room for words such as "stored"."""
MOST_LABELED_ROWS = 3
"""With more servers than this, such words would crowd the picture."""


def column_at(position: int) -> ColumnKey:
    """The key of the column for this position in the logs."""
    return (0, position)


def board(view: View, earlier_starts: EpochStarts | None = None) -> Board:
    """The logs, with the current epoch of each server.

    `earlier_starts` is for a run that forgets old writes; see `Positions`.
    """
    peers = remembered(view)  # A server that is down is rebuilt from its disk.
    return _logs(
        view, peers, headings={}, extra_cells={}, earlier_starts=earlier_starts
    )


def epochs(view: View) -> Board:
    """The logs, with each server's epoch, and the promises of unfinished epochs."""
    peers = remembered(view)
    headings = {EPOCH: tr("now in")}
    unentered = {
        peer.accepted_epoch
        for peer in peers.values()
        if peer.accepted_epoch != peer.current_epoch
    }
    cells: Cells = {}
    for me, peer in peers.items():
        cells[me, EPOCH] = epoch_chip(view, me, peer.current_epoch, m.CurrentEpoch)
        promised = peer.accepted_epoch
        if promised in unentered:
            headings[ACCEPTED] = tr("promised")
            cells[me, ACCEPTED] = epoch_chip(view, me, promised, m.AcceptedEpoch)
    return _logs(view, peers, headings, cells)


def data(view: View) -> Board:
    """The logs, with each server's data."""
    peers = remembered(view)
    return _logs(view, peers, {STATE: _data_heading(peers)}, _data_cells(view))


def _data_heading(peers: Peers) -> str:
    application = next(iter(peers.values())).history.application
    return tr("its total") if isinstance(application, Counter) else tr("data")


def _data_cells(view: View) -> Cells:
    """The data is in memory, so a server that is down has none."""
    cells: Cells = {}
    for me, peer in running(view, Peer).items():
        is_serving = peer.zab_state is ZabState.BROADCAST
        is_committed = peer.history.last_logged <= peer.last_committed
        chip = Chip(_state_text(peer.history.application))
        if not (is_serving or is_committed):
            # Only the column of a total is wide enough for the label.
            is_total = isinstance(peer.history.application, Counter)
            label = tr("tentative") if is_total else ""
            chip = chip._replace(label=label, topic=UNSERVED)
        cells[me, STATE] = chip
    return cells


def clients(view: View) -> Board:
    """The logs, with each server's data and its last answer to a client."""
    peers = remembered(view)
    cells = _data_cells(view)

    # Only a simulated world remembers the answers to clients.
    answers = getattr(view, "answers", ())
    newest_first = list(islice(reversed(answers), RECENT))  # only the last few
    for answer in reversed(newest_first):  # a later answer replaces an earlier one
        application = peers[answer.sender].history.application
        cells[answer.sender, ANSWER] = Chip(_answer_text(answer.message, application))
    for me, peer in peers.items():
        if peer.unanswered or peer.waiting:  # it still owes a client an answer
            cells[me, ANSWER] = Chip(tr("not yet"), "amber")
    headings = {STATE: _data_heading(peers), ANSWER: tr("answered")}
    return _logs(view, peers, headings, cells)


def long(view: View) -> Board:
    """The board for long logs, which get the room that the tallies would take.

    In place of its epoch, a server that has got a DIFF says how many writes it lacks.
    The arrows show the ways to catch up side by side, so no truncation is singled out.
    """
    logs = _without_tallies(board(view))
    assert isinstance(logs.body, Grid)
    peers = running(view, Peer)
    standings = dict(logs.standings)
    for me, peer in peers.items():
        leader = peers.get(str(peer.leader))
        if leader and peer.sync_mode is m.SyncMode.DIFF:
            count = len(leader.history.after(last_received(peer)))
            text = tr("{count} behind", count=count) if count else tr("has all")
            standings[me] = standings[me]._replace(facts=(Chip(text),))
    brace = _surplus_of_snapshot(view) or logs.body.brace
    grid = logs.body._replace(limit=None, brace=brace)
    thought = thoughts.thought_in(view)
    return logs._replace(body=grid, standings=standings, thought=thought)


def _surplus_of_snapshot(view: View) -> Brace | None:
    """A brace over the uncommitted writes of a snapshot that the leader lacks."""
    peers = running(view, Peer)
    leader = _newest_leader(peers)
    if leader is None:
        return None
    end = leader.history.last_logged
    last = max(peer.history.base.zxid for peer in peers.values())
    if last.epoch != end.epoch or not 0 < last.counter - end.counter <= RECENT:
        return None
    if any(isinstance(txn, m.Txn) and txn.zxid > end for _, txn in view.decisions):
        return None
    at_first = initial_peers(view)
    holders = [me for me, peer in at_first.items() if peer.history.last_logged > end]
    if leader.quorum.reached(holders):  # They may have committed before the run began.
        return None
    positions = Positions(view, None)
    first_key = column_at(positions.length(end) + 1)
    return Brace(first_key, column_at(positions.length(last)), tr("never committed"))


def replies(view: View) -> Board:
    """Like `clients`, for a story in which a count would distract or give a hint."""
    return _without_tallies(clients(view))


def _without_tallies(logs: Board) -> Board:
    standings = {
        me: standing._replace(tally=None) for me, standing in logs.standings.items()
    }
    return logs._replace(standings=standings)


BOARDS = {
    "logs": board,
    "epochs": epochs,
    "clients": clients,
    "data": data,
    "replies": replies,
    "long": long,
    "votes": election.board,
}


# -- the logs --------------------------------------------------------------------------


def _logs(
    view: View,
    peers: Peers,
    headings: Mapping[ColumnKey, str],
    extra_cells: Cells,
    earlier_starts: EpochStarts | None = None,
) -> Board:
    """Draw the end of each server's log, with a column for each position.

    `headings` names further columns, such as the epoch, and `extra_cells` fills them.
    """
    rows = rows_of(view, peers, Positions(view, earlier_starts))
    has_room = EPOCH not in headings and len(peers) <= MOST_LABELED_ROWS
    cells = _log_cells(rows, may_label=has_room)
    if has_room and ANSWER in headings:
        cells |= _cells_with_contents(rows, peers)
    cells |= _reconfigurations(rows, peers)
    columns, title = _columns_and_title(rows, cells, headings)

    leader = _newest_leader(peers)
    # The window marks what the leader can send as a DIFF. A board with extra columns
    # is about something else, so it leaves the window out.
    window = None
    if leader and not headings:
        window = _window(view, leader, rows[m.address_of(leader.sid)])
    grid = Grid(tuple(peers), columns, cells | extra_cells, window, title=title)
    standings = {
        me: standing_of(view, me, peer, with_epochs=EPOCH not in headings)
        for me, peer in peers.items()
    }
    labels = _arrow_labels(peers)
    # Real servers have no messages with these names, which belong to the simulator.
    simulated_names = {"WriteRequest", "Response"} & labels.keys()
    logs = Board(
        badges={me: _badge(peer, peers) for me, peer in peers.items()},
        body=grid,
        note=_leader_note(leader) or _caution(view),
        legend=_legend(cells),
        on_arrows=labels,
        standings=standings,
        phases=phases_of(view),
        thought=thoughts.thought_in(view),
        details=frozenset({"window", RIVALS, *REMARKS, *simulated_names}),
        lingering=election.OLD_VOTES | {m.Closed.__name__},
        reworded=_reworded(view, peers),
        passing=_passing(),
    )
    truncation = _truncation(view)
    return _with_truncation(logs, grid, rows, *truncation) if truncation else logs


def _passing() -> dict[str, str]:
    """A diagram of ZAB sums up an election in one line, and omits the connections."""
    kinds = (*captions.ELECTION, m.Activated, Elected)
    of_election = [kind.__name__ for kind in kinds]
    of_connections = [kind.__name__ for kind in (m.Connect, m.Connected, m.Closed)]
    votes = dict.fromkeys(of_election, tr("The servers exchange votes."))
    return votes | dict.fromkeys(of_connections, "")


def _newest_leader(peers: Peers) -> Peer | None:
    leaders = [peer for peer in peers.values() if peer.leads]
    return max(leaders, key=lambda peer: peer.epoch, default=None)


def _columns_and_title(
    rows: Mapping[Address, Row], cells: Cells, headings: Mapping[ColumnKey, str]
) -> tuple[dict[ColumnKey, Column], str]:
    zxids = sorted({box.zxid for row in rows.values() for box in row.values()})
    log_keys = sorted({key for _, key in cells})
    columns = {key: Column(Chip(heading)) for key, heading in headings.items()}
    if ANSWER in columns:
        columns[ANSWER] = columns[ANSWER]._replace(topic="answers")
    columns |= dict.fromkeys(log_keys, Column())
    title = _title(zxids)
    if headings:  # The title stands at the left of all columns, so it can't name these.
        title = f"[{_example(zxids)}]" if zxids else ""
        for key in log_keys[:1]:
            columns[key] = Column(Chip(tr("log")))
    return columns, title


def _reworded(view: View, peers: Peers) -> dict[tuple[Address, str], Words]:
    reworded = election.reworded(view)
    for me, peer in peers.items():
        reworded |= words_of(view, me, peer)
    return reworded


def _look_words() -> dict[Look, str]:
    return {"dashed": tr("in memory"), "hollow": tr("stored"), "solid": tr("committed")}


def _legend(cells: Cells) -> tuple[Chip, ...]:
    """The box of a missing or deleted write must not be taken for "in memory"."""
    words = _look_words()
    if any(chip.tone == "red" or chip.look == "gone" for chip in cells.values()):
        del words["dashed"]
    return tuple(Chip(word, look=look) for look, word in words.items())


def _log_cells(rows: Mapping[Address, Row], may_label: bool) -> Cells:
    """The last entry of a short log says in a word what its look means."""
    are_short = all(len(row) <= MOST_LABELED for row in rows.values())
    cells: Cells = {}
    for me, row in rows.items():
        for position, box in row.items():
            chip = box.chip
            if may_label and are_short and box.is_entry and position == max(row):
                chip = chip._replace(label=_look_words()[chip.look])
            if chip.joins and chip.look == "dashed":
                chip = chip._replace(label=tr("in memory"))
            if may_label and are_short and chip.look == "gone":
                chip = chip._replace(label=tr("deleted"))
            cells[me, column_at(position)] = chip
    return cells


def _cells_with_contents(rows: Mapping[Address, Row], peers: Peers) -> Cells:
    """The committed entries of short logs, labeled with what they do to the data."""
    if any(len(row) > MOST_LABELED for row in rows.values()):
        return {}
    cells: Cells = {}
    for me, row in rows.items():
        txns = peers[me].history.log[-RECENT:]
        labels = {txn.zxid: _content(txn) for txn in txns}
        for position, box in row.items():
            label = labels.get(box.zxid)
            if box.is_entry and label and box.chip.look == "solid":
                cells[me, column_at(position)] = box.chip._replace(label=label)
    return cells


def _reconfigurations(rows: Mapping[Address, Row], peers: Peers) -> Cells:
    """The entries that change the voters, labeled as such."""
    cells: Cells = {}
    for me, row in rows.items():
        txns = peers[me].history.log[-RECENT:]
        zxids = {txn.zxid for txn in txns if isinstance(txn.body, m.Members)}
        for position, box in row.items():
            if box.is_entry and box.zxid in zxids:
                chip = box.chip._replace(label=tr("voter list"))
                cells[me, column_at(position)] = chip
    return cells


def _content(txn: m.Txn) -> str:
    match txn.body:
        case Total(total):
            return tr("total {total}", total=total)
        case Entered(key, owner=owner) if owner:
            return tr("{session} owns {key}", session=owner, key=key)
        case Entered(key):
            return tr("set {key}", key=key)
        case Removed(closed=True):
            return tr("end session {session}", session=txn.session)
    return ""


def _title(zxids: Sequence[Zxid]) -> str:
    """The heading of the logs, which explains one of the zxids in them."""
    return tr("log ({example})", example=_example(zxids)) if zxids else tr("log")


def _example(zxids: Sequence[Zxid]) -> str:
    """Explain the two numbers of one of these sorted zxids. Empty if there is none."""
    if not zxids:
        return ""
    # The best example is from the latest epoch, and has two different numbers.
    latest = [zxid for zxid in zxids if zxid.epoch == zxids[-1].epoch]
    example = next((zxid for zxid in latest if zxid.epoch != zxid.counter), latest[0])
    return tr(
        "{zxid} = epoch {epoch}, write {counter}",
        zxid=brief(example),
        epoch=example.epoch,
        counter=example.counter,
    )


def _truncation(view: View) -> tuple[Address, Zxid] | None:
    """A learner that has truncated its log and is not up to date yet, and where."""
    for me, peer in running(view, Peer).items():
        if peer.sync_mode is not m.SyncMode.TRUNC:
            continue
        for record in reversed([*view.journal(me), *unwritten(view, me)]):
            if isinstance(record, m.Truncated):
                return me, record.zxid
    return None


def _with_truncation(
    logs: Board, grid: Grid, rows: Mapping[Address, Row], learner: Address, end: Zxid
) -> Board:
    """Draw a line through all logs where a learner has truncated its own."""
    limit = None
    for position, box in rows[learner].items():
        if box.zxid == end:
            label = tr("{node} truncated here", node=learner)
            limit = Limit(column_at(position), label)
    if end.counter == 0:  # the start of an epoch, which no box of a log shows
        return logs
    text = tr(
        "I truncate my log as told: I delete all writes after {zxid}.", zxid=brief(end)
    )
    thought = Thought(learner, text)
    return logs._replace(body=grid._replace(limit=limit), thought=thought)


def _arrow_labels(peers: Peers) -> dict[str, str]:
    """Short labels for a recording of real servers, whose writes are long texts."""
    applications = [peer.history.application for peer in peers.values()]
    # We recognize such a recording by its application, which lists writes in words.
    if not any(isinstance(application, Actions) for application in applications):
        return {}
    return {"WriteRequest": tr("write"), "REQUEST": "REQUEST", "Response": tr("answer")}


def _window(view: View, leader: Peer, row: Row) -> Brace | None:
    """A brace over the leader's window, the latest transactions that DIFF can send.

    A follower that lacks older ones gets a snapshot instead. The brace is drawn only
    while some server may still have to be brought up to date.
    """
    length = min(RECENT, leader.settings.commit_log_count)
    window = {txn.zxid for txn in leader.history.committed_log(length)}
    keys = [column_at(position) for position, box in row.items() if box.zxid in window]
    phases = {peer.zab_state for peer in running(view, Peer).values()}
    if not keys or phases <= {ZabState.BROADCAST}:
        return None
    # Another log may have other writes in these columns, so we name the first one.
    node = m.address_of(leader.sid)
    text = tr(
        "{node} can resend from {zxid} on (its window)",
        node=node,
        zxid=str(min(window)),
    )
    return Brace(keys[0], keys[-1], text, topic="window")


# -- what stands beside the logs -------------------------------------------------------


def _badge(peer: Peer, peers: Peers) -> Chip:
    """The role of a server. A leader that has been replaced unawares is marked."""
    if is_only_elected(peer):
        return Chip(tr("would-be leader"), "amber")
    if peer.leads and peer.epoch_chosen:
        latest_epoch = max(other.current_epoch for other in peers.values())
        if latest_epoch > peer.epoch:
            return Chip(tr("old leader"), "red")
    return election.badge(m.address_of(peer.sid), peer)


def _state_text(application: Application) -> str:
    """A server's replicated state in a few characters."""
    if isinstance(application, KeyValueMap):
        keys = sorted(application.entries)
        if len(keys) > 2:
            keys = [*keys[:2], "…"]
        return " ".join(keys) or tr("empty")
    if isinstance(application, Actions):
        return counted(len(application.done), "write")
    if isinstance(application, Counter):
        return str(application.value)
    return ""


def _answer_text(
    answer: m.Response | m.ConnectionLoss, application: Application
) -> str:
    """What a client was told, in a word or two."""
    if isinstance(answer, m.ConnectionLoss):
        return tr("unknown")
    if isinstance(application, Actions):
        return tr("answered")
    if answer.cxid == 0:  # the answer to a ConnectRequest
        return tr("session open") if answer.result else tr("session closed")
    if isinstance(answer.result, m.Refused):
        return tr("rejected")
    # Show the result only if it is a stored value: a counter's number, or a map's text.
    # A map answers with a number too, but that is a version or a count of keys.
    if isinstance(application, Counter) and isinstance(answer.result, int):
        return tr("total {total}", total=answer.result)
    return answer.result if isinstance(answer.result, str) else tr("done")


# -- the note under the logs -----------------------------------------------------------


def _leader_note(leader: Peer | None) -> Chip | None:
    """Name the ACKs for the oldest uncommitted proposal, if there is one.

    Otherwise, in an ensemble whose members can change, name the voters.
    """
    if leader and leader.outstanding:
        oldest = next(iter(leader.outstanding))
        acks = leader.outstanding[oldest]
        if acks:
            text = tr(
                "ACKs for {zxid}: {who}. That is not enough.",
                zxid=brief(oldest),
                who=Names(sorted(acks)),
            )
        else:
            node = m.address_of(leader.sid)
            text = tr("{node} has no ACK for {zxid}.", node=node, zxid=brief(oldest))
        return Chip(text, "amber")
    if isinstance(leader, ReconfigPeer):
        voters = Names(sorted(leader.quorum.members))
        return Chip(tr("The voters are {who}.", who=voters))
    return None


def _caution(view: View) -> Chip:
    """Explain what a reader could misunderstand on this board, if anything.

    That is a leader without a quorum, or a vote whose zxid is in no log.
    """
    peers = running(view, Peer)
    for me, peer in peers.items():
        serves = peer.leads and peer.zab_state is ZabState.BROADCAST
        # A paused leader is not cut off from the others, so this note would mislead.
        if not serves or _is_paused(view, me):
            continue
        # `following` returns the servers that follow it and can still answer it.
        if not peer.quorum.reached(election.following(view, me)):
            text = tr(
                "{me} cannot reach a quorum, but has not stepped down yet.", me=me
            )
            return Chip(text, "amber")
    for me, peer in peers.items():
        is_voting = peer.state is m.State.LOOKING and me in peer.quorum.members
        epoch, counter = peer.proposal.zxid
        if is_voting and epoch > 0 and counter == 0:
            text = tr(
                "{me}'s vote has zxid {n}.0: the start of epoch {n}, not a write.",
                me=me,
                n=epoch,
            )
            return Chip(text)
    return Chip()


def _is_paused(view: View, server: Address) -> bool:
    if not hasattr(view, "machines"):
        return False  # Only a simulated world has machines that can be paused.
    world = cast("World", view)
    return bool(world.machines[server].paused)
