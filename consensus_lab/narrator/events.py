"""Describes the simulator's choices in words: a message that arrives, a timer, a request, and every fault and repair.

A description is a `Fact`, which is a template with its values. Equal facts about several nodes are merged into one
sentence, such as "p1 and p2 crash." So ``{who:crashes|crash}`` gives a verb for one node and for several.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

from consensus_lab.kernel import Address, Disconnected, Send
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.values import Write, written
from consensus_lab.presentation.facts import DETAIL, RESULT, Fact, Names, called, fact, told
from consensus_lab.presentation.labels import is_heartbeat as is_heartbeat
from consensus_lab.sim import Choice, Deliver, Fire, Submit, Sync, World, WorldStep, faults
from consensus_lab.sim.moves import OfEnvelope, StartHeartbeats

ANY_ROOM = 10**6
"""A width so large that `told`, which joins facts into sentences, never drops one for lack of room."""
RECEIVES = "{who} {who:receives|receive} {what} from {senders}."
CONNECTION_ENDS = (
    "{who} {who:notices|notice} that the {senders:connection|connections} to {senders} {senders:is|are} gone."
)
SIMPLE: dict[type, Callable[[Address], Fact]] = {
    faults.HealAll: lambda _: fact("The network heals."),
    StartHeartbeats: lambda _: fact("The heartbeats or timeouts that have been omitted so far now begin."),
    Sync: lambda who: fact("{node}'s disk has caught up.", node=called(who)),
    faults.Stop: lambda who: fact("{who} {who:shuts|shut} down.", who=who),
    faults.Crash: lambda who: fact("{who} {who:crashes|crash}.", who=who),
    faults.Recover: lambda who: fact("{who} {who:restarts|restart}.", who=who),
    faults.Wipe: lambda who: fact("{who} {who:loses its disk|lose their disks}.", who=who),
    faults.Pause: lambda who: fact("{who} {who:pauses|pause}, as in a long garbage collection.", who=who),
    faults.Resume: lambda who: fact("{who} {who:wakes|wake} up.", who=who),
}
"""For each class of choices whose fact needs nothing but the node, a function that makes the fact."""


def content_of(choice: Choice) -> Any:
    """The message, timer or request that arrives or is lost; None for all other choices."""
    if isinstance(choice, Deliver | faults.Drop):
        return choice.message
    if isinstance(choice, Fire):
        return choice.timer
    if isinstance(choice, Submit):
        return choice.request
    return None


def sends(step: WorldStep) -> list[Send]:
    """The messages that the rule of this step sends, including those that wait for the disk."""
    return [effect for effect in step.asked if isinstance(effect, Send)]  # `asked` has all effects of the rule


def happening(choice: Choice, write: Write = written) -> str:
    """A choice as a sentence without its full stop: ``p1 receives VoteRequest(T1) from the coordinator``."""
    return clause([event(choice, write)])


def clause(facts: Iterable[Fact]) -> str:
    """Write all of these facts as sentences, but without the last period, so that the caller can continue the text."""
    return told(facts, ANY_ROOM)[:-1]


def event(choice: Choice, write: Write = written, beside: Sequence[Choice] = ()) -> Fact:
    """Describe a choice, such as a delivery or a crash, as a `Fact`: a sentence that can be merged with similar ones.

    `write` turns a message into text. `beside` are the other choices that the same text reports, such as the cut of the
    same link in the other direction.
    """
    content = content_of(choice)
    if isinstance(choice, Deliver | Fire) and hasattr(content, "arrival"):  # the message has words of its own
        sender = choice.sender if isinstance(choice, Deliver) else choice.actor
        return fact("{happened}.", happened=content.arrival(sender, choice.actor))
    match choice:
        case OfEnvelope():
            return _message_fact(choice, write(choice.message))
        case Fire():
            return fact("{node}'s timer {timer} fires.", node=called(choice.node), timer=write(content))
        case Submit():
            return fact("{who} {who:receives|receive} {what} from a client.", who=choice.to, what=write(content))
        case faults.Cut() | faults.Heal() | faults.Reset():
            return _link_fact(choice, beside)  # `beside` has the other choices that the same text reports
        case faults.Partition():
            return _partition_fact(choice.sides)
        case faults.CrashWhileSending():
            return fact("{who} crashes while sending: {reach}.", RESULT, who=choice.node, reach=reach(choice))
        case faults.CrashLosing() if any(to != choice.node for to, _ in choice.lost):
            return fact("{who} {who:crashes|crash} while sending.", RESULT, who=choice.node)
        case faults.Crash(torn=True):  # the crash interrupts a write to disk
            return fact("{who} {who:crashes|crash} in the middle of a write.", who=choice.node)
    return _simple_fact(choice)


def _simple_fact(choice: Choice) -> Fact:
    """Look up the sentence for a choice in SIMPLE, by its class or nearest base class. If there is none, use `str`."""
    for cls in type(choice).__mro__:
        if cls in SIMPLE:
            return SIMPLE[cls](str(choice.actor))
    return fact("{happened}.", happened=choice)


def reach(crash: faults.CrashWhileSending) -> str:
    """Say which nodes get the last messages of a crashing node: ``its remaining messages reach only p1``."""
    if not crash.reached:
        return tr("its remaining messages reach nobody")
    return tr("its remaining messages reach only {nodes}", nodes=Names(map(called, crash.reached)))


def _message_fact(choice: OfEnvelope, what: str) -> Fact:
    """Describe the delivery of a message, or a fault that hits it. `what` is the text of the message.

    Equal sentences are merged, so ``{what:is|are}`` gives a verb for one message and for several.
    """
    values = {"senders": choice.sender, "who": choice.to, "what": what}
    match choice:
        case faults.Drop() if choice.sender == choice.to:
            # When `told` merges equal sentences about a broadcast, it omits the sender's message to itself. So this
            # loss needs a different sentence, or it would not be mentioned.
            return fact("{what} from {senders} to {senders:itself|themselves} {what:is|are} lost.", **values)
        case faults.Drop():
            return fact("{what} from {senders} to {who} {what:is|are} lost.", **values)
        case faults.Delay():
            return fact("{what} from {senders} to {who} {what:is|are} delayed.", **values)
        case faults.Duplicate():
            return fact("{what} from {senders} to {who} {what:is|are} duplicated.", **values)
        case Deliver(message=Disconnected()):
            return fact(CONNECTION_ENDS, **values)
        case Deliver() if choice.sender == choice.to:
            return fact("{who} {who:receives its|receive their} own {what}.", **values)
    return fact(RECEIVES, **values)


def _link_fact(fault: faults.Cut | faults.Heal | faults.Reset, beside: Sequence[Choice]) -> Fact:
    """Describe a link that fails or is repaired. `beside` are all faults and repairs that the same text reports.

    If they include the same change in the other direction, one sentence covers both directions.
    """
    ends = {"senders": fault.sender, "who": fault.to}
    if isinstance(fault, faults.Reset):
        return fact("{senders} {senders:loses|lose} the connection to {who}.", **ends)
    is_cut = isinstance(fault, faults.Cut)
    other_direction = type(fault)(fault.to, fault.sender)
    if other_direction not in beside:
        if is_cut:
            return fact("Messages from {senders} no longer reach {who}.", **ends)
        return fact("The link from {senders} to {who} works again.", **ends)
    # Both directions return the same fact, that of whichever comes first. Equal facts are then written only once.
    if beside.index(other_direction) < beside.index(fault):
        return _link_fact(other_direction, beside)
    if is_cut:
        return fact("{senders} {senders:is|are} cut off from {who}.", **ends)
    return fact("{senders} can reach {who} again.", **ends)


def _partition_fact(sides: Sequence[frozenset[Address]]) -> Fact:
    """Describe a partition. Of two sides, we call the smaller one cut off, or the first if they are equal in size."""
    by_size = sorted((side for side in sides if side), key=len)
    groups = [Names(map(called, sorted(side))) for side in by_size]
    if not groups:
        return fact("The network splits.")
    if len(groups) == 1:
        return fact("The network splits, and cuts off {side}.", side=groups[0])
    if len(groups) == 2:
        return fact("The network splits, and cuts {side} off from {others}.", side=groups[0], others=groups[1])
    return fact("The network splits: {sides}.", sides=" | ".join(map(str, groups)))


def of_disk(before: World, step: WorldStep, name: Write) -> Iterator[Fact]:
    """Say which records reach the disk in a sync or just before a crash, and which the crash loses.

    `name` writes one record.
    """
    if not isinstance(step.choice, faults.Crash | Sync):
        return
    who = step.choice.node
    unwritten = before.machines[who].unwritten
    saved_count = len(step.world.machines[who].disk.records) - len(before.machines[who].disk.records)
    saved = records(unwritten[:saved_count], name)
    lost = records(unwritten[saved_count:], name)
    if isinstance(step.choice, Sync):
        yield fact("{who} now {who:has|have} {records} on disk.", who=who, records=saved)
        return
    if lost:
        yield fact("{who} {who:loses|lose} what was not yet on disk: {records}.", RESULT, who=who, records=lost)
    if saved:
        yield fact("Just before, {who} saved {records} to disk.", who=who, records=saved)
    if not unwritten and not isinstance(step.choice, faults.Stop) and not starts_afresh(before, who):
        yield fact("{who} {who:keeps|keep} only what is on disk.", DETAIL, who=who)


def starts_afresh(world: World, node: Address) -> bool:
    """Whether a node remembers nothing after a crash. Its class says so with the optional attribute of this name."""
    return getattr(world.cast.processes[node], "starts_afresh", False)


def records(some: Iterable[object], name: Write) -> str:
    """List some records for a sentence. `name` writes one record, and equal texts are listed once.

    One or two are written out. More become ``Voted(T1) (and 2 more records)``.
    """
    texts = list(dict.fromkeys(map(name, some)))
    if len(texts) > 2:
        return tr("{first} (and {count} more records)", first=texts[0], count=len(texts) - 1)
    return str(Names(texts))


def lost_in(before: World, step: WorldStep) -> list[faults.Drop]:
    """The messages between nodes that this crash or connection reset destroys, each as if a `Drop` had lost it."""
    still_in_flight = {envelope.serial for envelope in step.world.network.flight}
    losses = []
    for envelope in before.network.flight:
        is_between_nodes = envelope.sender != envelope.to and not isinstance(envelope.message, Disconnected)
        if is_between_nodes and envelope.serial not in still_in_flight:
            losses.append(faults.Drop(envelope.sender, envelope.to, envelope.message))
    return losses
