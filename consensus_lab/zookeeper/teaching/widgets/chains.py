"""The pictures of a write on its way through the request processors of an ensemble."""

from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip, Diagram, Occupant, Pipe, Station
from consensus_lab.zookeeper.teaching.requests.chains import with_occupants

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
    stations = with_occupants(stations, occupants)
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
