"""Two boards of the replicas.

The board `logs` shows each replica's log and balance. The board `times` shows its
events on the axis of logical time.
"""

from collections.abc import Iterator
from itertools import combinations

from consensus_lab.kernel import Address, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Arrival, Names
from consensus_lab.presentation.picture import (
    Board,
    Chip,
    Column,
    Grid,
    Look,
    Standing,
    remembered,
    tone_number,
)
from consensus_lab.protocols.clocks.messages import (
    Stamped,
)
from consensus_lab.protocols.clocks.replica import OrderedReplica, Replica
from consensus_lab.protocols.clocks.teaching.words import captions
from consensus_lab.protocols.clocks.teaching.words.messages import sign_of
from consensus_lab.protocols.reading import running

LINGERING = frozenset({"Stamped", "Reached"})
"""Every replica writes to all others, so older messages would crowd the picture."""


def logs(view: View) -> Board:
    """Draw each replica's log, followed by the commands that wait for their turn.

    A command is solid if it has run, and hollow if it has reached the replica (`met`)
    and still waits.
    """
    replicas = remembered(view)  # one that is down appears as its disk would restore it
    cells = {}
    standings = {}
    for me, replica in replicas.items():
        waiting = [stamped for _, stamped in replica.met if stamped not in replica.log]
        waiting.sort(key=lambda stamped: stamped.stamp)
        for position, stamped in enumerate((*replica.log, *waiting), 1):
            cells[me, position] = _entry(view, stamped, is_waiting=stamped in waiting)
        standings[me] = Standing(facts=tuple(_balance(view, me)))

    # The cast has two commands, whose columns are there from the start.
    positions = {1, 2, *(position for _, position in cells)}
    columns = {}
    for position in positions:
        long_logs = [
            each.log for each in replicas.values() if len(each.log) >= position
        ]
        commands = {log[position - 1] for log in long_logs}
        foot = Chip(tr("differ"), "red") if len(commands) > 1 else Chip()
        columns[position] = Column(Chip(str(position), "grey"), foot)
    is_ordered = all(map(_runs_by_stamp, replicas.values()))
    title = tr("order: by time, then name") if is_ordered else tr("order")
    grid = Grid(tuple(replicas), columns, cells, title=title)
    badges = {me: _badge(view, me) for me in replicas}
    return Board(badges, grid, standings=standings, lingering=LINGERING)


def _runs_by_stamp(replica: Replica) -> bool:
    stamps = [each.stamp for each in replica.log]
    return isinstance(replica, OrderedReplica) and stamps == sorted(stamps)


def reason_for_decision(step: Arrival) -> str | None:
    """Explain why the first replica to run a command has stopped waiting."""
    replica = step.new
    if step.before.decisions or not _runs_by_stamp(replica) or not replica.log:
        return None
    time = replica.log[0].time
    if any(replica.heard.get(other, 0) < time for other in replica.others):
        return None
    commands = Names(sign_of(each.command) for each in replica.log if each.time == time)
    sentence = "{others} can send nothing older now, so I run {commands}."
    return tr(sentence, others=Names(sorted(replica.others)), commands=commands)


def _balance(view: View, me: Address) -> Iterator[Chip]:
    """A running replica's balance. It is red if the same commands gave another one."""
    replicas = running(view, Replica)
    if me not in replicas:
        return
    own = replicas[me]
    chip = Chip(str(own.balance), label=tr("balance"), topic="balance")
    level = [other for other in replicas.values() if set(other.log) == set(own.log)]
    if any(other.balance != own.balance for other in level):
        chip = chip._replace(tone="red", look="dashed")
    yield chip


def _badge(view: View, me: Address) -> Chip:
    """Name the replicas from which an earlier command could still come, if any."""
    replica = view.processes.get(me)  # None while it is down
    if not isinstance(replica, OrderedReplica) or not replica.waiting():
        return Chip(tr("replica"))
    time = replica.waiting()[0].time
    behind = [other for other in replica.others if replica.heard.get(other, 0) < time]
    if behind:
        return Chip(tr("must hear {who}", who=tr(", ").join(sorted(behind))), "amber")
    return Chip(tr("replica"))


def _entry(view: View, stamped: Stamped, *, is_waiting: bool) -> Chip:
    command = sign_of(stamped.command)
    if is_waiting:
        chip = _chip(view, tr("{command} queued", command=command), stamped, "hollow")
    else:
        chip = _chip(view, tr("ran {command}", command=command), stamped, "solid")
    stamp = tr("{origin}, time {time}", time=stamped.time, origin=stamped.origin)
    return chip._replace(label=stamp, label_topic="stamp")


def times(view: View) -> Board:
    """Draw each command at the logical time at which it reached each replica.

    A command is solid at the replica that sent it, and hollow at the receivers.
    """
    replicas = remembered(view)  # one that is down appears as its disk would restore it
    cells = {}
    standings = {}
    for me, replica in replicas.items():
        # `met` has each command that has reached the replica, with its clock's time.
        for time, stamped in replica.met:
            is_own = stamped.origin == me
            look: Look = "solid" if is_own else "hollow"
            chip = _chip(view, sign_of(stamped.command), stamped, look)
            cells[me, time] = chip._replace(label=tr("sent") if is_own else tr("got"))
        clock = Chip(str(replica.clock), label=tr("clock"))
        standings[me] = Standing(facts=(clock, *_balance(view, me)))

    latest = max((time for _, time in cells), default=1)
    columns = {time: Column(Chip(str(time), "grey")) for time in range(1, latest + 1)}
    grid = Grid(tuple(replicas), columns, cells, title=tr("logical time"))
    badges = {me: _badge(view, me) for me in replicas}
    return Board(badges, grid, standings=standings, lingering=LINGERING)


BOARDS = {"logs": logs, "times": times}


def _chip(view: View, text: str, stamped: Stamped, look: Look) -> Chip:
    """Make the chip of a command, in the color of the replica that stamped it."""
    origin_number = view.cast.addresses.index(stamped.origin) + 1
    # It is `fleeting`, so that a command that changes its column is not shown as lost.
    return Chip(text, tone_number(origin_number), look, fleeting=True)


def plain_witness(view: View, invariant_name: str) -> str:
    """Say without timestamps that two replicas began differently. Empty otherwise."""
    if invariant_name != "ORDER":
        return ""
    replicas = running(view, Replica)
    firsts = {me: each.log[0].command for me, each in replicas.items() if each.log}
    for one, other in combinations(firsts, 2):
        if firsts[one] != firsts[other]:
            return tr(
                "{one} ran {command} first, but {other} ran {other_command} first",
                one=one,
                command=sign_of(firsts[one]),
                other=other,
                other_command=sign_of(firsts[other]),
            )
    return ""


def phase(message: object) -> str | None:
    """Return a label for a message. Messages with one label are shown together.

    Each command gets its own label, so that the board shows one command at a time.
    """
    if isinstance(message, Stamped):
        return f"Stamped {message.time}.{message.origin}"
    return None


WORDING = captions.WORDING
