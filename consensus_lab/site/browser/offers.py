"""The menus of a live figure. An offer is one menu entry: a choice that is possible now, such as "crash it"."""

from collections.abc import Iterator, Sequence
from typing import Any

from consensus_lab.board.scenes.arrows import joins_two_clients
from consensus_lab.kernel import Cast, Links
from consensus_lab.kernel.cast import cast_words
from consensus_lab.kernel.display import message_text
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.events import happening, reach
from consensus_lab.plugins.catalogue import settings_of
from consensus_lab.plugins.descriptor import nearest_descriptor
from consensus_lab.presentation.facts import Names
from consensus_lab.presentation.labels import label_of
from consensus_lab.scenarios.free.boards import anew, size_of, titles_of_values, variants
from consensus_lab.scenarios.free.experiments import experiments, newcomer
from consensus_lab.scenarios.free.typed import examples_in, receivers, sole_receiver
from consensus_lab.sim import Choice, World, WorldStep
from consensus_lab.sim.faults import (
    MOST_SPLIT,
    Crash,
    Cut,
    Heal,
    HealAll,
    Partition,
    Reset,
    Wipe,
    receivers_of,
    while_sending,
    why_never_fails,
)
from consensus_lab.sim.moves import Fire, OfEnvelope, Submit, distinct
from consensus_lab.sim.network import Envelope

Json = dict[str, Any]
VERBS_LISTED_FIRST = ("crash", "recover", "pause", "resume", "drop")
"""The verbs of the choices that a menu lists before all others."""


def offers_in(world: World, requests: Sequence[Submit]) -> Json:
    """Return the menu entries (offers) for all choices that are possible in `world`, and the messages in flight.

    `requests` are offered in addition to the cast's own. Each entry says where the page shows it: at a "node", at a
    "message", or at the whole "network". An entry with the key "fine" set is a fine detail, such as finishing a disk
    write, which menus show only on request.
    """
    extra_choices: list[Choice] = [*requests, *_single_node_partitions(world), *map(Wipe, world.cast.servers)]
    choices = [choice for choice in world.choices() if not _is_between_clients(choice, world)]
    choices += [choice for choice in extra_choices if world.refusal(choice) is None]
    choices.sort(key=lambda choice: choice.verb not in VERBS_LISTED_FIRST)
    offers = [_offer(choice, world) for choice in dict.fromkeys(choices)]  # without duplicates

    in_flight = [envelope for envelope in distinct(world.network.flight) if envelope.sender != envelope.to]
    if world.network.links is Links.FIFO:
        # A connection cannot lose a single message, so offer to reset the whole connection instead.
        for envelope in in_flight:
            reset = Reset(*sorted(envelope.link))
            if world.refusal(reset) is None:
                offers.append(_entry(reset, tr("lose it, with its connection")) | {"message": envelope.serial})
    offers += _crashes_while_sending(world, in_flight)
    return {"offers": offers, "flight": [_message_entry(envelope) for envelope in in_flight]}


def _is_between_clients(choice: Choice, world: World) -> bool:
    return isinstance(choice, Cut | Heal | Reset) and joins_two_clients((choice.sender, choice.to), world)


def _single_node_partitions(world: World) -> list[Partition]:
    """Return the partitions that cut off one node, if the world has too many nodes to list every partition itself."""
    nodes = frozenset(world.machines)
    if len(nodes) <= MOST_SPLIT:
        return []
    return [Partition((frozenset({node}), nodes - {node})) for node in world.machines]


def _crashes_while_sending(world: World, in_flight: Sequence[Envelope]) -> Iterator[Json]:
    """Yield the menu entries that crash a node after only some of its messages have left.

    Each entry is shown at the node. If exactly one message gets out, the entry is also shown at that message's arrow,
    whose menu can go back to the time before the message arrived.
    """
    for node in world.cast.servers:
        if why_never_fails(world.cast, node):
            continue
        for crash in while_sending(world, node):
            words = tr("crash while sending: {reach}", reach=reach(crash))
            # A crash after several but not all messages have left is a "fine" detail, which is shown only on request.
            is_fine = 1 < len(crash.reached) < len(receivers_of(world, node))
            yield _entry(crash, words) | {"node": crash.node, "fine": is_fine}
            for envelope in in_flight:
                if envelope.sender == crash.node and crash.reached == (envelope.to,):
                    yield _entry(crash, happening(crash, message_text)) | {"message": envelope.serial}


def experiments_in(start: World, steps: Sequence[WorldStep]) -> Json:
    """Return the experiments that are possible after `steps`, and the nodes that accept a typed request.

    An experiment is a ready-made series of choices in the menu "What if", such as adding a proposer.
    """
    world = steps[-1].world if steps else start
    # `refusal` says why an experiment cannot begin here. It is still offered if it can branch off after `keep` steps.
    possible = [
        experiment for experiment in experiments(start, steps) if not experiment.refusal or experiment.keep is not None
    ]
    receiver_labels = {node: node for node in receivers(world)}
    new_node = newcomer(world.cast)
    if new_node:
        receiver_labels[new_node] = tr("{node} (new)", node=new_node)
    # If no request is waiting, the experiment "add" asks the reader for the value that the new node will propose.
    can_add_node = any(experiment.name == "add" and not experiment.refusal for experiment in possible)
    asks_for_value = can_add_node and not world.requests
    return {
        "newcomer": new_node if asks_for_value else None,
        "experiments": {experiment.name: experiment.text for experiment in possible},
        "receivers": receiver_labels,
        "leader": sole_receiver(world),
        "examples": examples_in(world),
    }


def settings_for(cast: Cast) -> Json:
    """Return the settings that the reader can choose for a new run: the number of nodes, and the protocol's variants.

    Under "variants", each parameter has a list of its values, with the current one first. Under "titles", it has the
    words for those values that stand for a variant of their own.
    """
    free_cast = anew(cast).cast  # the cast of a new run of the same protocol, without a script
    size = size_of(free_cast)
    current_values = dict(cast_words(settings_of(free_cast)))
    values_by_parameter: dict[str, list[str]] = {}
    for variant in variants(free_cast):
        parameter, _, value = variant.partition("=")
        values_by_parameter.setdefault(parameter, [current_values[parameter]]).append(value)
    titles = {parameter: titles_of_values(free_cast, parameter) for parameter in values_by_parameter}
    return {"size": size._asdict() if size else None, "variants": values_by_parameter, "titles": titles}


def _message_entry(envelope: Envelope) -> Json:
    return {
        "id": envelope.serial,
        "from": envelope.sender,
        "to": envelope.to,
        "name": type(envelope.message).__name__,
        "label": message_text(envelope.message),
    }


def _offer(choice: Choice, world: World) -> Json:
    """Return the menu entry for a choice, together with the place at which the page shows it.

    The place is a "message", a "node" or the "network". An entry that is "fine" is a detail, which a menu shows only on
    request. "alone" lists the nodes that a partition cuts off from all others.
    """
    entry = _entry(choice, in_words(choice, world))
    if isinstance(choice, OfEnvelope):
        return entry | {"message": choice.envelope(world).serial}
    if isinstance(choice, Cut | Heal | Reset):
        return entry | {"node": choice.sender, "fine": not isinstance(choice, Heal)}
    if isinstance(choice, Partition):
        isolated_nodes: list[str] = []
        for side in choice.sides:
            if len(side) == 1:
                isolated_nodes += side
        return entry | {"network": True, "fine": not isolated_nodes, "alone": isolated_nodes}
    if choice.actor is None:
        return entry | {"network": True}
    is_about_disk = choice.verb == "sync" or (isinstance(choice, Crash) and choice.torn)  # torn: in mid-write
    return entry | {"node": choice.actor, "fine": is_about_disk}


def _entry(choice: Choice, words: str) -> Json:
    """Return the part of a menu entry that every choice has. `words` is its label."""
    return {"choice": str(choice), "verb": choice.verb, "fault": choice.fault, "words": words}


def in_words(choice: Choice, world: World) -> str:
    """Describe a choice for a menu. The menu's heading already names the node or the message."""
    match choice:
        case Crash():
            return _crash_in_words(choice, len(world.machines[choice.node].unwritten))
        case Fire():
            return tr("let the timer {timer} expire", timer=message_text(choice.timer))
        case Submit():
            # A request of any class may have the method `deed`, which says in words what the client does.
            if hasattr(choice.request, "deed"):
                service = nearest_descriptor(world.cast).title
                return f"{choice.to} {choice.request.deed(service)}"
            return tr("a client asks: {request}", request=label_of(choice.request))
        case Cut():
            return tr("cut the link to {node}", node=choice.to)
        case Heal():
            return tr("repair the link to {node}", node=choice.to)
        case Reset():
            return tr("break the connection with {node}", node=choice.to)
        case HealAll():
            return tr("repair the whole network")
        case Partition():
            smaller_side, larger_side = sorted(choice.sides, key=len)
            return tr("cut {few} off from {many}", few=Names(sorted(smaller_side)), many=Names(sorted(larger_side)))
    words_by_verb = {
        "deliver": tr("let it arrive now"),
        "drop": tr("lose it"),
        "duplicate": tr("let it arrive twice"),
        "delay": tr("delay it for a second"),
        "sync": tr("finish writing to disk"),
        "recover": tr("restart it"),
        "wipe": tr("lose its disk"),
        "pause": tr("pause it"),
        "resume": tr("resume it"),
    }
    return words_by_verb.get(choice.verb, str(choice))


def _crash_in_words(crash: Crash, unwritten_count: int) -> str:
    """Describe a crash of a node that has `unwritten_count` records waiting to be written to its disk.

    `crash.kept` of these records reach the disk. If `crash.torn` is set, the next one is half written.
    """
    if not unwritten_count:
        return tr("crash it")
    if crash.torn:
        if unwritten_count == 1:
            return tr("crash it while its new record is half written")
        return tr(
            "crash it while record {number} of {count} is half written", number=crash.kept + 1, count=unwritten_count
        )
    if not crash.kept:
        return tr("crash it before it has written to disk")
    if crash.kept == unwritten_count:
        return tr("crash it just after it has written to disk")
    return tr("crash it when {kept} of {count} new records are on disk", kept=crash.kept, count=unwritten_count)
