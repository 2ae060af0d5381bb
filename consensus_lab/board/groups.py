"""Draws each group of servers as one node, if the protocol's grid has a row with the name of that group.

Such a node sends and receives all messages between its servers and the outside. Messages within a group get no arrow.
The protocol's cells say what the single servers know, and we add beside the group whether it has a majority.
"""

from collections.abc import Sequence
from dataclasses import replace
from itertools import permutations, product

from consensus_lab.board.slide import Arrow, Card, Scene
from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.failure import leads
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.events import is_heartbeat
from consensus_lab.narrator.stuck import largest_side_of, split_of
from consensus_lab.presentation.facts import Names
from consensus_lab.presentation.picture import Board, Chip, Grid, Standing
from consensus_lab.sim import Fire, World, WorldStep

FATES = ("arrived", "refused", "flying", "held", "lost")
"""If several messages go from one group to another, the arrow has the first of these fates that any of them has."""


def with_groups(scene: Scene, world: World) -> Scene:
    """Replace the servers of a scene by their groups. It stays as it is unless its grid has a row for each group."""
    cast = world.cast
    if not cast.groups:
        return scene
    # One verdict for a whole side would be misleading, because each group needs a majority of its own.
    scene = replace(scene, verdicts=())
    body = scene.board.body
    if not isinstance(body, Grid) or not cast.groups.keys() <= set(body.rows):
        return scene

    cards = [card for card in scene.cards if card.name not in cast.servers]
    cards += [_card_of_group(name, scene.board, world) for name in cast.groups]
    scene = replace(scene, cards=tuple(cards), arrows=arrows_between_groups(scene.arrows, cast))
    return _with_cuts_between_groups(scene, cast)


def with_events_in_groups(scene: Scene, before: World, after: World, steps: Sequence[WorldStep]) -> Scene:
    """Say beside a group which of its servers have crashed, restarted or timed out in the round with these `steps`."""
    cards = []
    for card in scene.cards:
        members = after.cast.groups.get(card.name)
        if members:
            event = _fault_among(members, before, after)
            # A timeout must not take the line that says "no majority".
            if not event and 2 * len(largest_side_of(after, members)) > len(members):
                event = _timeout_among(members, scene, steps)
            card = card._replace(event=event)
        cards.append(card)
    return replace(scene, cards=tuple(cards))


def _fault_among(servers: Sequence[Address], before: World, after: World) -> str:
    changed = [server for server in servers if before.machines[server].up != after.machines[server].up]
    crashed = [server for server in changed if before.machines[server].up]
    # A deposed leader may still believe that it leads.
    leaders = [server for server in servers if before.machines[server].up and leads(before.processes[server])]
    if len(crashed) == 1 and len(servers) > 1 and crashed == leaders:
        return tr("leader died")
    if crashed:
        return tr("{who} crashed", who=" ".join(crashed))
    return tr("{who} restarted", who=" ".join(changed)) if changed else ""


def _timeout_among(servers: Sequence[Address], scene: Scene, steps: Sequence[WorldStep]) -> str:
    """Name the server whose timeout begins a round, unless other timeouts, a thought or messages explain it."""
    timeouts = [step.choice for step in steps if isinstance(step.choice, Fire)]
    if len(timeouts) != 1 or scene.board.thought or any(arrow.fate == "arrived" for arrow in scene.arrows):
        return ""
    (timeout,) = timeouts
    if timeout != steps[0].choice or timeout.node not in servers or is_heartbeat(timeout.timer):
        return ""
    return tr("{who} timed out", who=timeout.node)


def _card_of_group(name: str, board: Board, world: World) -> Card:
    """A group is down if all of its servers are. Otherwise its facts say who is cut off, and who is a majority."""
    members = world.cast.groups[name]
    role = tr("group")
    standing = board.standings.get(name, Standing())
    if not any(world.machines[server].up for server in members):
        return Card(name, role, Chip(tr("✗ down"), "red"), "down", standing=standing._replace(tally=None))

    connected = largest_side_of(world, members)
    cut_off = [server for server in members if world.machines[server].running and server not in connected]
    facts = list(standing.facts)
    if 2 * len(connected) <= len(members):
        facts.insert(0, Chip(tr("no majority"), "red"))
    elif cut_off:
        facts.insert(0, Chip(tr("{who} cut off", who=Names(cut_off)), "red"))
        majority = [server for server in members if server in connected]
        facts.append(Chip(tr("majority: {who}", who=" ".join(majority))))
    return Card(name, role, board.badges.get(name, Chip()), standing=standing._replace(facts=tuple(facts)))


def arrows_between_groups(arrows: Sequence[Arrow], cast: Cast) -> tuple[Arrow, ...]:
    """One arrow for each direction between two groups. A message has reached a group if it has reached any server."""

    def precedence(arrow: Arrow) -> tuple[bool, int]:
        return arrow.is_earlier, FATES.index(arrow.fate)

    by_link: dict[tuple[str, str], Arrow] = {}
    for arrow in sorted(arrows, key=precedence):
        sender = cast.group_of(arrow.sender)
        to = cast.group_of(arrow.to)
        if sender != to:
            by_link.setdefault((sender, to), arrow._replace(sender=sender, to=to))
    return tuple(by_link.values())


def _with_cuts_between_groups(scene: Scene, cast: Cast) -> Scene:
    """Rename the cut links if they separate whole groups. Any other cuts keep the names of their servers."""
    members_by_name: dict[str, tuple[Address, ...]] = {client: (client,) for client in cast.clients}
    members_by_name.update(cast.groups)
    cuts_between_groups = set()
    explained_cuts: set[tuple[Address, Address]] = set()
    for one, other in permutations(members_by_name, 2):
        links = set(product(members_by_name[one], members_by_name[other]))
        if links <= scene.cuts:
            cuts_between_groups.add((one, other))
            explained_cuts |= links
    if explained_cuts != scene.cuts:
        return scene
    cuts = frozenset(cuts_between_groups)
    return replace(scene, cuts=cuts, sides=split_of(tuple(members_by_name), cuts))
