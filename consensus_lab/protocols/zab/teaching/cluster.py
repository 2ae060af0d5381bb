"""A cluster for a page: three ZAB servers that the reader crashes and restarts.

After each click, the servers run until they come to rest, and then a client writes.
The page shows that as a series of pictures, called rounds, which a `Deck` holds.

What happens depends on the clicks alone. So the site's build computes the first few
clicks in advance, and Python in the browser goes on from there with the same function.
"""

from functools import lru_cache
from typing import Any

from consensus_lab.board.branches import next_round
from consensus_lab.board.deck import Deck, StoryNarration
from consensus_lab.board.svg.export import export_round, slides_of
from consensus_lab.kernel import Address, View
from consensus_lab.language.sentences import language, tr
from consensus_lab.narrator.events import is_heartbeat
from consensus_lab.presentation.facts import Names
from consensus_lab.presentation.picture import Board, Chip
from consensus_lab.protocols.zab.application import Increment
from consensus_lab.protocols.zab.cast import cast
from consensus_lab.protocols.zab.messages import WriteRequest, ZabState
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.protocols.zab.teaching.board import board
from consensus_lab.sim import World
from consensus_lab.sim.faults import Crash, Recover
from consensus_lab.sim.moves import Submit

SERVERS = ("n1", "n2", "n3")
Clicks = tuple[Address, ...]
"""The servers that the reader has clicked, in order. A click crashes or restarts."""


def answer(question: dict[str, Any]) -> dict[str, Any]:
    """Answer a request from the page, such as ``{"clicks": ["n3", "n1"]}``."""
    return after_clicks(tuple(question["clicks"]))


def after_clicks(clicks: Clicks) -> dict[str, Any]:
    """Return the pictures of what follows the last of these clicks, as JSON data.

    The page shows the sentence under "meanwhile" while the pictures play, and that
    under "result" afterwards. "up" says which servers are running at the end.
    """
    deck = deck_after(clicks)
    end = deck.world(deck.last)
    up = {address: machine.up for address, machine in end.machines.items()}
    result = _result(end, untouched=not clicks)
    meanwhile = _meanwhile(deck.start, end, clicks[-1]) if clicks else ""
    words = {"up": up, "meanwhile": meanwhile or result, "result": result}
    # The cluster has no button for details, so this draws only the plain pictures.
    slides = slides_of(deck)
    rounds = [export_round(slide, deck.cursor_of(slide.at)) for slide in slides]
    return {"rounds": rounds} | words


# -- the run --


def _board_with_legend(view: View) -> Board:
    """ZAB's board, with a key for a reader who has not met its numbers yet."""
    legend = tr(
        "An epoch is one leader's time in office, "
        "and 1.2 is the second write of epoch 1."
    )
    return board(view)._replace(note=Chip(legend, "grey"))


NARRATION = StoryNarration(boards={"logs": _board_with_legend}).up_to(0)
"""How the rounds are drawn and told. ``up_to(0)`` means that no step is scripted."""


class _UntimedDeck(Deck):
    """A series of pictures that does not say which timer will fire next.

    On the page, time passes only after a click.
    """

    def timer(self, at: int) -> str:
        return ""


def deck_after(clicks: Clicks) -> Deck:
    """The pictures, one for each round of steps, from the last of these clicks on."""
    # A deck keeps its sentences, so each language needs its own in the cache.
    return _deck(clicks, language())


@lru_cache(maxsize=64)
def _deck(clicks: Clicks, _language: str) -> Deck:
    """Play the last click and a write, in the world that the earlier clicks left."""
    if not clicks:
        return _first_writes()
    earlier = deck_after(clicks[:-1])
    start = earlier.world(earlier.last)  # the state after its last round
    server = clicks[-1]
    click = Crash(server) if start.machines[server].up else Recover(server)
    deck = _run_until_at_rest(_UntimedDeck(start, [start.step(click)], NARRATION))
    # The writes 1 and 2 came before the first click.
    return _with_write(deck, number=len(clicks) + 2)


def _first_writes() -> Deck:
    """Before any click, the servers elect a leader, and a client writes twice."""
    first_world = World.of(cast(len(SERVERS)))
    election = _run_until_at_rest(_UntimedDeck(first_world, [], NARRATION))
    # A new deck without steps, so that the pictures begin after the election.
    deck = _UntimedDeck(election.world(election.last), [], NARRATION)
    return _with_write(_with_write(deck, number=1), number=2)


def _with_write(deck: Deck, number: int) -> Deck:
    """Add a client's write to the run, and let the servers come to rest.

    The write goes to the leader, or else to any server that is up. `number` counts the
    client's requests.
    """
    world = deck.world(deck.last)
    running = list(world.processes)
    if running:
        server = _leader(world) or running[0]
        write = WriteRequest(session=1, cxid=number, operation=Increment())
        deck.extend([world.step(Submit(server, write))])
    return _run_until_at_rest(deck)


def _run_until_at_rest(deck: Deck) -> Deck:
    """Add rounds until the servers have come to rest."""
    while not _is_at_rest(deck.world(deck.last)):
        steps = next_round(deck)
        if not steps:
            break
        deck.extend(steps)
    return deck


def _is_at_rest(world: World) -> bool:
    """Whether only timers and heartbeats are left, and they change nothing."""
    if any(move.verb == "sync" for move in world.moves()):
        return False
    if not all(is_heartbeat(envelope.message) for envelope in world.network.flight):
        return False
    running = world.processes.values()
    if len(running) < 2:
        # A server that is alone looks for a leader forever, once it has stepped down.
        return _leader(world) is None
    return all(
        isinstance(server, Peer) and server.zab_state is ZabState.BROADCAST
        for server in running
    )


def _leader(world: World) -> Address | None:
    for address, process in world.processes.items():
        if process.leads:
            return address
    return None


# -- the sentences --


def _meanwhile(start: World, end: World, clicked: Address) -> str:
    """The sentence to show while the servers react to a click.

    `start` and `end` are the states before and after. It is empty if no majority is up.
    """
    if _leader(end) is None:
        return ""
    if _leader(start) is None:
        return tr(
            "A majority is running again. It elects a leader, which first makes the "
            "logs match."
        )
    if clicked == _leader(start):
        return tr(
            "The leader is gone. The other two servers elect a new one, which first "
            "makes their logs match."
        )
    if clicked in end.processes:
        return tr(
            "{server} finds the leader and receives the writes that it missed.",
            server=clicked,
        )
    return tr("A client writes. Two of three servers are enough.")


def _result(world: World, *, untouched: bool) -> str:
    """What has come of a click, and what to try next. `untouched`: no click yet."""
    leader = _leader(world)
    running = Names(world.processes)
    if untouched:
        return tr(
            "Click a server to crash it. Try the leader, {leader}.", leader=leader
        )
    if not running:
        return tr(
            "All servers are down, but their disks keep the log. "
            "Click two of them to restart them."
        )
    if leader is None:
        return tr(
            "{server} alone is not a majority of three, so it commits nothing. "
            "Restart another server.",
            server=running,
        )
    if len(running) < len(SERVERS):
        return tr(
            "{servers} are a majority, so the write is committed. "
            "What if one more crashes?",
            servers=running,
        )
    return tr(
        "All three servers have the same log again, "
        "with every write that was committed."
    )
