"""The board's menus of messages as earlier releases had them. `lecture_keys` says where they are still needed."""

from __future__ import annotations

from collections.abc import Iterable

from consensus_lab.sim import World
from consensus_lab.sim.network import Envelope
from consensus_lab.tui.board import menus
from consensus_lab.tui.board.menus import Menu, Offer
from consensus_lab.tui.board.model import BoardModel


def losses(model: BoardModel) -> Menu:
    """The menu of `x` up to 0.10.0. It offers the messages that have just arrived only if no other can be lost."""
    world = model.world
    offers = menus.losable(model, world) if model.keys.omit_impossible else menus.losses_on_the_way(model)
    if not offers and model.at > 0:
        world = model.deck.world(model.at - 1)
        offers = _losses_of_arrived(model, world)
    if model.keys.list_as_sent:
        offers = as_sent(world, offers)
    return menus.menu_of_losses(model.world, [offer for _, offer in offers])


def losses_on_the_diagram(model: BoardModel) -> Menu:
    """The menu of `x` in 0.11.0, while the sequence diagram is in sight."""
    # The board opens sooner without the diagram's modules.
    from consensus_lab.old_versions.earlier_diagram import StillWithOlderMessages

    return menus.losses(model, StillWithOlderMessages.like(model.diagram.still).in_flight(model.at))


def _losses_of_arrived(model: BoardModel, before: World) -> list[tuple[Envelope, Offer]]:
    """The messages that were in flight one round ago and are no more, each with the offer to go back and lose it."""
    still_in_flight = {envelope.serial for envelope in model.world.network.flight}
    offers = []
    for envelope in menus.on_their_way(before):
        loss = menus.loss_of(envelope, before)
        if envelope.serial not in still_in_flight and loss.refusal(before) is None:
            offers.append((envelope, Offer(menus.named_as_arrived(envelope), loss, back=1)))
    return offers


def as_sent(world: World, offers: Iterable[tuple[Envelope, Offer]]) -> list[tuple[Envelope, Offer]]:
    """The order of 0.4.0: the messages in flight as they were sent, and then those that wait for each node's disk."""
    flight = world.network.flight
    nodes = list(world.machines)

    def place(entry: tuple[Envelope, Offer]) -> tuple[int, int]:
        envelope, _ = entry
        if envelope in flight:
            return flight.index(envelope), 0
        return len(flight) + nodes.index(envelope.sender), envelope.serial

    return sorted(offers, key=place)
