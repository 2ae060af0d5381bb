"""The board of every commit protocol: what each participant has voted, holds and knows."""

from __future__ import annotations

from typing import Any

from consensus_lab.kernel import Address, View
from consensus_lab.kernel.picture import Board, Chip, Column, Event, Grid, Names, remembered
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.commitment import Abort, Begin, Commit, Prepared

VOTE, DATA, OUTCOME = range(3)


def board(view: View, promise: type = Prepared) -> Board:
    """`promise` is the record of a vote yes. A participant that is down is shown as its disk has it."""
    processes, cells = remembered(view), {}
    rows = tuple(me for me, process in processes.items() if process.role == "participant")
    for me in rows:
        process, state = processes[me], processes[me].state.name
        if state in ("READY", "PRECOMMIT") or any(isinstance(record, promise) for record in view.journal(me)):
            cells[me, VOTE] = Chip(tr("yes"), "green", "hollow")
        elif state == "ABORT" and not process.willing:
            cells[me, VOTE] = Chip(tr("no"), "red", "hollow")
        cells[me, DATA] = Chip(tr("locked"), "amber", "hollow") if process.lock else Chip(tr("free"), "grey")
        if state != "INIT":
            cells[me, OUTCOME] = _outcome(state)
    badges = {
        me: _of_participant(process) if me in rows else _of_coordinator(view, me, process)
        for me, process in processes.items()
    }
    columns = {key: Column(Chip(head, "grey")) for key, head in enumerate((tr("vote"), tr("data"), tr("outcome")))}
    return Board(badges, Grid(rows, columns, cells, blocked_in=OUTCOME), _on_disk(view, processes, rows))


def _outcome(state: str) -> Chip:
    if state == "PRECOMMIT":
        return Chip("precommit", "green", "hollow", fleeting=True)
    if state in ("COMMIT", "ABORT"):
        return Chip("commit", "green", "solid") if state == "COMMIT" else Chip("abort", "red", "solid")
    return Chip(tr("in doubt"), "grey", "dashed")


def _of_participant(process: Any) -> Chip:
    return Chip(tr("★ backup")) if process.leads else Chip()


def _of_coordinator(view: View, me: Address, process: Any) -> Chip:
    """A coordinator that has ended a transaction may forget its decision; the board does not."""
    state = process.state.name
    verdict = process.verdict or (dict(view.decisions).get(me) if state == "DONE" else None)
    if verdict:
        return Chip("commit", "green") if isinstance(verdict, Commit) else Chip("abort", "red")
    if (state == "WAIT" and not getattr(process, "promises", None)) or (state == "INIT" and _votes(process)):
        return Chip(tr("{count} of {all} yes", count=len(_votes(process)), all=len(process.participants)))
    words = {"WAIT": tr("★ leads"), "PRECOMMIT": "precommit", "RECOVERING": tr("in doubt")}
    return Chip(words.get(state, tr("idle")), "ink" if state in words else "grey")


def _votes(coordinator: Any) -> frozenset[Address]:
    """In Paxos Commit a coordinator keeps the votes as an acceptor does."""
    accepted = getattr(coordinator, "accepted", None)
    return frozenset(accepted.value if accepted else coordinator.votes)


def _on_disk(view: View, processes: dict[Address, Any], rows: tuple[Address, ...]) -> Chip:
    """What only the disk of a crashed coordinator knows."""
    down = [me for me in processes if me not in rows and me not in view.processes]
    if not down:
        return Chip()
    verdict = processes[down[0]].verdict
    if verdict is None:
        return Chip(tr("The disk of {node} holds no decision.", node=down[0]), "grey")
    return Chip(
        tr("The disk of {node} holds the decision: {verdict}.", node=down[0], verdict=word_for(verdict)), "grey"
    )


def word_for(verdict: Any) -> str:
    """The decision as the board writes it."""
    return "commit" if isinstance(verdict, Commit) else "abort"


def say(event: Event, happened: str | None) -> str | None:
    """What has happened, and who has decided in that round. The messages of all commit protocols are described here."""
    who = event.receivers
    match event.message:
        case Begin(tx):
            happened = event.tr("A client asks {who} to commit the transaction {tx}", tx=tx)
        case Commit() | Abort():
            text = event.tr("{senders} {senders:tells|tell} {who} the decision")
            happened = text if _deciders(event) else tr("{text}: {verdict}", text=text, verdict=word_for(event.message))
    if happened is None:
        return None
    deciders = _deciders(event)
    if not deciders:
        return tr("{happened}.", happened=happened)
    results = (
        tr("{who} {who:commits|commit}" if verdict == "commit" else "{who} {who:aborts|abort}", who=nodes)
        for verdict, nodes in deciders.items()
    )
    if list(deciders.values()) == [who] and who[0] in happened:
        if "commit" in deciders:
            return event.tr("{happened}, and {who:it commits|they commit}.", happened=happened)
        return event.tr("{happened}, and {who:it aborts|they abort}.", happened=happened)
    return tr("{happened}. {results}.", happened=happened, results=Names(results))


def _deciders(event: Event) -> dict[str, Names]:
    """The nodes that decide for the first time in this round, by their decision."""
    earlier, fresh = dict(event.before.decisions), dict(event.after.decisions)
    nodes = [node for node in event.after.cast.addresses if node in fresh and node not in earlier]
    verdicts = dict.fromkeys(word_for(fresh[node]) for node in nodes)
    return {verdict: Names(node for node in nodes if word_for(fresh[node]) == verdict) for verdict in verdicts}


def of_both(event: Event, m: Any) -> str | None:
    """The messages and timers that have the same names in two and in three phases. `m` is the module with them."""
    senders, who = event.senders, event.receivers
    match event.message:
        case m.Yes() | m.No():
            return _votes_in(event, m.Yes, m.No)
        case m.Ack():
            return event.tr("{senders} {senders:acknowledges|acknowledge} the decision")
        case m.DecisionRequest() if set(senders) == set(who):
            return event.tr("{senders} ask each other for the decision")
        case m.DecisionRequest():
            return event.tr("{senders} {senders:asks|ask} {who} for the decision")
    waits = {
        m.VotesOverdue: event.tr("{who} {who:has|have} waited too long for a vote"),
        m.AcksOverdue: event.tr("{who} misses an acknowledgement, and sends the decision again"),
        m.RequestOverdue: event.tr("{who} {who:has|have} waited too long to be asked"),
        m.DecisionOverdue: event.tr("{who} {who:has|have} waited too long, and {who:asks|ask} for the decision"),
    }
    return waits.get(type(event.message))


def _votes_in(event: Event, yes: type, no: type) -> str:
    """Who votes how, for the messages `yes` and `no` of a protocol."""
    agree, refuse = (
        Names(sorted({each.sender for each in event.deliveries if isinstance(each.message, kind)}))
        for kind in (yes, no)
    )
    if agree and refuse:
        return tr("{agree} {agree:votes|vote} yes, but {refuse} {refuse:votes|vote} no", agree=agree, refuse=refuse)
    return tr("{who} {who:votes|vote} yes", who=agree) if agree else tr("{who} {who:votes|vote} no", who=refuse)
