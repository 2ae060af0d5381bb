"""The pictures of a write on its way through the request processors of an ensemble."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import pairwise
from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip, Diagram, Occupant, Pipe, Station
from consensus_lab.zookeeper.teaching.requests.events import Event
from consensus_lab.zookeeper.teaching.requests.lives import Life
from consensus_lab.zookeeper.teaching.requests.pieces import piece_of

PASSED = Chip("✓", "grey")


def _station(processor: str, column: int, row: int, columns: int = 1) -> Station:
    """An empty processor. Its name is Apache's, and the same in every language."""
    purposes = {
        "Forward": tr("passes on"),
        "Prep": tr("checks"),
        "Proposal": tr("sends out"),
        "Sync": tr("logs it"),
        "Ack": tr("confirms"),
        "SendAck": tr("confirms"),
        "Commit": tr("waiting room"),
        "Final": tr("applies"),
    }
    return Station(processor, column, row, purpose=purposes[processor], columns=columns)


def _filled(stations: Mapping[str, Station], occupants: Mapping[str, Occupant]) -> dict[str, Station]:
    filled = {key: stations[key]._replace(occupants=(occupant,)) for key, occupant in occupants.items()}
    return {**stations, **filled}


# -- a simulated write at a follower -----------------------------------------------------------------------------------


class Progress(NamedTuple):
    """How far a write has come in one server."""

    has_request: bool
    is_logged: bool
    is_on_disk: bool
    is_applied: bool


def two_chains(follower: Progress, leader: Progress, acks: int, needed: int) -> Diagram:
    """Draw the chains of a follower and its leader, which has counted so many ACKs."""
    stations = {
        "Forward": _station("Forward", 0, 0),
        "follower Commit": _station("Commit", 3, 0),
        "follower Final": _station("Final", 4, 0),
        "follower Sync": _station("Sync", 1, 1),
        "SendAck": _station("SendAck", 2, 1),
        "Prep": _station("Prep", 0, 2),
        "Proposal": _station("Proposal", 1, 2),
        "leader Commit": _station("Commit", 2, 2, columns=2),
        "leader Final": _station("Final", 4, 2),
        "leader Sync": _station("Sync", 1, 3),
        "Ack": _station("Ack", 2, 3),
    }
    # Here a pipe is lit if the write has ever passed it. `since` keeps only the latest ones lit.
    pipes = (
        Pipe("Forward", "follower Commit", is_lit=follower.has_request),
        Pipe("Forward", "Prep", "REQUEST", leader.has_request),
        Pipe("Prep", "Proposal", is_lit=leader.is_logged),
        Pipe("Proposal", "leader Commit", is_lit=leader.is_logged),
        Pipe("Proposal", "leader Sync", is_lit=leader.is_logged),
        Pipe("Proposal", "follower Sync", "PROPOSAL", follower.is_logged),
        Pipe("leader Sync", "Ack", is_lit=leader.is_on_disk),
        Pipe("Ack", "leader Commit", "ACK", leader.is_on_disk),
        Pipe("follower Sync", "SendAck", is_lit=follower.is_on_disk),
        Pipe("SendAck", "leader Commit", "ACK", follower.is_on_disk),
        Pipe("leader Commit", "leader Final", is_lit=leader.is_applied),
        Pipe("leader Commit", "follower Commit", "COMMIT", follower.is_applied),
        Pipe("follower Commit", "follower Final", is_lit=follower.is_applied),
    )
    occupants = {pipe.source: Occupant(PASSED) for pipe in pipes if pipe.is_lit}
    count = tr("ACKs: {count}, needs {needed}", count=acks, needed=needed)
    for role, progress in (("follower", follower), ("leader", leader)):
        if progress.is_on_disk:
            occupants[f"{role} Sync"] = Occupant(Chip(tr("on disk"), "green"))
        elif progress.is_logged:
            occupants[f"{role} Sync"] = Occupant(Chip(tr("saving"), "amber", "hollow"))
        if progress.is_applied:
            occupants[f"{role} Final"] = Occupant(Chip(tr("the write"), "green", "solid"), role)
        elif progress.has_request:
            occupants[f"{role} Commit"] = Occupant(Chip(tr("the write"), "amber", "hollow"), role)
    stations = _filled(stations, occupants)
    if leader.has_request:
        waiting = () if leader.is_applied else stations["leader Commit"].occupants
        tally = Occupant(Chip(count, "green" if leader.is_applied else "ink"))
        stations["leader Commit"] = stations["leader Commit"]._replace(occupants=(tally, *waiting))
    return Diagram(stations, pipes, bands={0: tr("follower"), 2: tr("leader")})


def since(old: Diagram, new: Diagram) -> Diagram:
    """The `new` picture of `two_chains`, in which only what has happened since the `old` one is lit."""
    pipes = tuple(pipe._replace(is_lit=pipe not in old.pipes) for pipe in new.pipes)
    stations = {}
    for key, station in new.stations.items():
        occupants = []
        for occupant in station.occupants:
            is_new = occupant not in old.stations[key].occupants and occupant.chip != PASSED
            occupants.append(occupant._replace(chip=occupant.chip._replace(new=is_new)))
        stations[key] = station._replace(occupants=tuple(occupants))
    return new._replace(stations=stations, pipes=pipes)


# -- a write that three real servers have recorded ---------------------------------------------------------------------


def three_chains(life: Life, at: int) -> Diagram:
    """Draw a committed write of a follower's client, up to the step with the index `at`."""
    assert life.commit is not None
    leader = life.commit.server
    origin = life.origin.server
    (other,) = set(life.servers) - {leader, origin}
    diagram = _empty_chains(origin, leader, other)

    occupants: dict[str, Occupant] = {}
    earlier: dict[str, Occupant] = {}
    place = ""
    for step in life.steps[: at + 1]:
        earlier = dict(occupants)
        processor, words = _work_in(life, step, is_leader=step.server == leader)
        place = f"{step.server} {processor}"
        occupants[place] = Occupant(Chip(words, "green" if step.kind == "fsync" else "grey"))
    occupants[place] = Occupant(Chip(occupants[place].chip.text, "amber", "solid", new=True), "step")

    step = life.steps[at]
    if step.kind == "ask":  # its `others` are the servers whose ACKs the leader has counted
        asked_before = [each for each in life.steps[:at] if each.kind == "ask"]
        senders = set(step.others).difference(*(each.others for each in asked_before))
    elif step.kind == "hear":
        senders = set(step.others)
    else:
        senders = set() if place in earlier else set(life.servers)
    sources = {key for key in earlier if int(key.split()[0]) in senders}
    pipes = tuple(pipe._replace(is_lit=pipe.target == place and pipe.source in sources) for pipe in diagram.pipes)
    return diagram._replace(stations=_filled(diagram.stations, occupants), pipes=pipes)


def _empty_chains(origin: int, leader: int, other: int) -> Diagram:
    """A row for each server, with the leader in the middle. A key is a server's number and a processor's name."""
    of_leader = {"Prep": 0, "Proposal": 1, "Sync": 2, "Commit": 3, "Final": 5}
    of_follower = {"Sync": 1, "SendAck": 3, "Commit": 4, "Final": 5}
    stations = {f"{origin} Forward": Station("Forward", 0, 0)}
    pipes = [Pipe(f"{origin} Forward", f"{leader} Prep", "REQUEST")]
    for name, column in of_leader.items():
        stations[f"{leader} {name}"] = Station(name, column, 1, columns=2 if name == "Commit" else 1)
    pipes += [Pipe(f"{leader} {source}", f"{leader} {target}") for source, target in pairwise(of_leader)]
    for row, server in ((0, origin), (2, other)):
        stations |= {f"{server} {name}": Station(name, column, row) for name, column in of_follower.items()}
        pipes += [
            Pipe(f"{leader} Proposal", f"{server} Sync", "PROPOSAL"),
            Pipe(f"{server} Sync", f"{server} SendAck"),
            Pipe(f"{server} SendAck", f"{leader} Commit", "ACK"),
            Pipe(f"{leader} Commit", f"{server} Commit", "COMMIT"),
            Pipe(f"{server} Commit", f"{server} Final"),
        ]
    bands = {row: tr("server {number}", number=server) for row, server in enumerate((origin, leader, other))}
    bands[1] += f" · {tr('leader')}"
    return Diagram(stations, tuple(pipes), bands)


def _work_in(life: Life, step: Event, *, is_leader: bool) -> tuple[str, str]:
    """The processor to which a step belongs, and a word or two for what it has done."""
    piece = piece_of(life, step)
    if step.kind == "log":
        return "Sync", tr("saving")
    if step.kind == "ask":
        return "Commit", tr("enough ACKs") if step.ok else tr("too few ACKs")
    if step.kind == "send" and step.name == "ACK":
        return "SendAck", tr("sent")
    if piece == "commit" and is_leader:
        return "Commit", tr("COMMIT sent") if step.kind == "send" else tr("a late ACK")
    work = {
        "port": ("Forward", tr("arrived")),
        "session": ("Prep" if is_leader else "Forward", tr("session ✓")),
        "forward": ("Forward", tr("sent")),
        "prep": ("Prep", tr("has zxid") if step.kind == "txn" else tr("allowed")),
        "propose": ("Proposal", tr("sent")),
        "disk": ("Sync", tr("on disk")),
        "commit": ("Commit", tr("committed")),
        "tree": ("Final", tr("applied")),
        "watch": ("Final", tr("notified")),
        "reply": ("Final", tr("answered")),
    }
    return work[piece]
