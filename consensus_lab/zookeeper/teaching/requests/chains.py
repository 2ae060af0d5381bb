"""The picture of a recorded write on its way through the request processors of three servers."""

from collections.abc import Mapping
from itertools import pairwise

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip, Diagram, Occupant, Pipe, Station
from consensus_lab.zookeeper.teaching.requests.events import Event
from consensus_lab.zookeeper.teaching.requests.lives import Life
from consensus_lab.zookeeper.teaching.requests.pieces import piece_of
from consensus_lab.zookeeper.teaching.requests.telling import outcome

ORDINARY_STEPS = {
    *("arrive", "session", "forward", "owner", "acl", "version", "operation", "fast", "txn"),
    *("send", "log", "fsync", "hear", "ask", "apply", "change", "fire", "reply"),
}


def fits_three_chains(life: Life) -> bool:
    """Whether a request is a successful write to the tree, which a leader and two followers handled as usual."""
    if life.way != "zab" or len(life.servers) != 3 or life.commit is None:
        return False
    if life.origin.kind != "arrive" or outcome(life) != "OK":
        return False
    for step in life.steps:
        is_about_session = step.kind == "apply" and step.ok
        is_for_observer = step.name == "INFORM"
        if step.kind not in ORDINARY_STEPS or step.server not in life.servers or is_about_session or is_for_observer:
            return False
    leader = life.commit.server
    stations = _empty_chains(life, leader).stations
    for step in life.steps:
        processor, _words = _work_in(life, step, is_leader=step.server == leader)
        if f"{step.server} {processor}" not in stations:
            return False
    return True


def with_occupants(stations: Mapping[str, Station], occupants: Mapping[str, Occupant]) -> dict[str, Station]:
    filled = {key: stations[key]._replace(occupants=(occupant,)) for key, occupant in occupants.items()}
    return {**stations, **filled}


def three_chains(life: Life, at: int) -> Diagram:
    """Draw a write that `fits_three_chains`, up to the step with the index `at`."""
    assert life.commit is not None
    leader = life.commit.server
    diagram = _empty_chains(life, leader)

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
    return diagram._replace(stations=with_occupants(diagram.stations, occupants), pipes=pipes)


def _empty_chains(life: Life, leader: int) -> Diagram:
    """A row for each server, with the leader in the middle. A key is a server's number and a processor's name."""
    of_leader = {"Prep": 0, "Proposal": 1, "Sync": 2, "Commit": 3, "Final": 5}
    of_follower = {"Sync": 1, "SendAck": 3, "Commit": 4, "Final": 5}
    origin = life.origin.server
    upper, lower = sorted(set(life.servers) - {leader}, key=lambda server: (server != origin, server))
    stations = {}
    pipes = []
    if origin != leader:
        stations[f"{origin} Forward"] = Station("Forward", 0, 0)
        pipes.append(Pipe(f"{origin} Forward", f"{leader} Prep", "REQUEST"))
    for name, column in of_leader.items():
        stations[f"{leader} {name}"] = Station(name, column, 1, columns=2 if name == "Commit" else 1)
    pipes += [Pipe(f"{leader} {source}", f"{leader} {target}") for source, target in pairwise(of_leader)]
    for row, server in ((0, upper), (2, lower)):
        stations |= {f"{server} {name}": Station(name, column, row) for name, column in of_follower.items()}
        pipes += [
            Pipe(f"{leader} Proposal", f"{server} Sync", "PROPOSAL"),
            Pipe(f"{server} Sync", f"{server} SendAck"),
            Pipe(f"{server} SendAck", f"{leader} Commit", "ACK"),
            Pipe(f"{leader} Commit", f"{server} Commit", "COMMIT"),
            Pipe(f"{server} Commit", f"{server} Final"),
        ]
    bands = {row: tr("server {number}", number=server) for row, server in enumerate((upper, leader, lower))}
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
        "port": ("Prep" if is_leader else "Forward", tr("arrived")),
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
