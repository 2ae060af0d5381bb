"""Decides which of the messages in flight the class has seen by the end of a round.

The board usually draws a message only when it arrives, so most rounds end with messages in flight that nobody knows of.
The sequence diagram leaves those out, and a crash that the viewer causes loses them. A message counts as *drawn* from
the round on in which one of these things happens:

- The board draws it on its way.
- The class sees the same message on its way to another node, or arriving there. A broadcast has all of its recipients.
- The caption names it and its sender, unless a question follows, which its content might answer. A caption names a
  message by its class, or by the verb that is that class's `announced_by`: "Now p1 proposes red."
- The board shows its sender as blocked, which a node can only be after it has sent its vote.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from consensus_lab.board.deck import Deck, shows_real_servers
from consensus_lab.board.slide import Arrow, is_at_stake
from consensus_lab.kernel import Address, Cast, Disconnected
from consensus_lab.kernel.notation import alike
from consensus_lab.narrator.events import is_heartbeat
from consensus_lab.narrator.stuck import named_in
from consensus_lab.presentation.picture import Board, Chip, Grid
from consensus_lab.sim import Deliver, Drop
from consensus_lab.sim.network import Envelope

REMEMBERED_ROUNDS = 30
"""A message that no picture has shown for so many rounds is forgotten. This keeps a long run as fast as a short one."""
NOT_ABOUT_SENDING = re.compile(r"\b(writes|will send)\b.*?(\. |$)")
"""The rest of a sentence about a record, which may have the name of a message, or about what is yet to come."""


def was_drawn(deck: Deck, at: int, envelope: Envelope, details: bool = False) -> bool:
    """Whether the class has seen this message, which is in flight at the end of the round `at`.

    With `details`, the class is looking at the fuller pictures, which draw more of the older messages.
    """
    return any(_is_same(envelope, drawn) for drawn in drawn_in_flight(deck, at, details))


def drawn_in_flight(deck: Deck, at: int, details: bool = False) -> list[Envelope]:
    """The messages in flight at the end of a round that the class has seen, in the order in which they were sent."""
    if deck.is_burst(at):
        return []
    if shows_real_servers(deck.start):  # A recording does not say what was lost, so only the present picture counts.
        return _on_the_board(deck, at, details)
    flight = _in_flight(deck, at)
    unseen = flight
    seen: set[int] = set()
    for earlier in range(at, max(at - REMEMBERED_ROUNDS, 0), -1):
        if not unseen:
            break
        shown = _shown_in(deck, earlier, details)
        seen.update(envelope.serial for envelope in unseen if any(_is_same(envelope, other) for other in shown))
        unseen = [each for each in unseen if each.serial not in seen and _was_sent_before(deck, earlier, each)]
    return [envelope for envelope in flight if envelope.serial in seen]


def _in_flight(deck: Deck, at: int) -> list[Envelope]:
    """The messages between two nodes. The notice of a broken connection is none, because nobody has sent it."""
    flight = deck.world(at).network.flight
    return [each for each in flight if each.sender != each.to and not isinstance(each.message, Disconnected)]


def _is_same(one: Envelope, other: Envelope | Deliver | Drop) -> bool:
    """Rounds may take steps in another order than the recorded one, so serial numbers differ between their worlds."""
    return (one.sender, one.to) == (other.sender, other.to) and alike(one.message, other.message)


def _was_sent_before(deck: Deck, at: int, envelope: Envelope) -> bool:
    """Whether a message was in flight when a round began. An equal one that has ended in the round does not count."""
    copies = sum(_is_same(envelope, other) for other in deck.world(at - 1).network.on(envelope.link))
    ended = sum(_is_same(envelope, choice) for choice in _ends(deck, at))
    return copies > ended


def _ends(deck: Deck, at: int) -> list[Deliver | Drop]:
    """The steps of a round in which a message arrives or is lost."""
    choices = [deck.steps[number].choice for number in deck.rounds[at].numbers]
    return [choice for choice in choices if isinstance(choice, Deliver | Drop)]


def _shown_in(deck: Deck, at: int, details: bool) -> list[Envelope]:
    """The messages in flight that this very round shows."""
    on_the_board = _on_the_board(deck, at, details)
    copies = _other_copies(deck, at, on_the_board)
    return [*on_the_board, *copies, *_named_in_caption(deck, at), *_of_blocked_nodes(deck, at)]


def _on_the_board(deck: Deck, at: int, details: bool) -> list[Envelope]:
    """The messages for which the board's arrows in flight stand."""
    cast = deck.start.cast
    flight = _in_flight(deck, at)
    drawn: list[Envelope] = []
    for arrow in deck.scene(at, details).arrows:
        if arrow.fate not in ("flying", "held"):
            continue
        fitting = [each for each in flight if _can_stand_for(arrow, each.sender, each.to, each.message, cast)]
        if arrow.is_earlier:  # It stands for the oldest message on each link.
            drawn += {envelope.link: envelope for envelope in reversed(fitting)}.values()
        else:
            just_sent = [envelope for envelope in fitting if not _was_sent_before(deck, at, envelope)]
            drawn += just_sent or fitting
    return drawn


def _can_stand_for(arrow: Arrow, sender: Address, to: Address, message: object, cast: Cast) -> bool:
    """The ends of an arrow may be groups of nodes."""
    has_ends = arrow.sender in (sender, cast.group_of(sender)) and arrow.to in (to, cast.group_of(to))
    return has_ends and arrow.kind is type(message)


def _other_copies(deck: Deck, at: int, on_the_board: Sequence[Envelope]) -> Iterator[Envelope]:
    """The rest of each broadcast of which a round shows a part, except for those that the board sums up as passing."""
    cast = deck.start.cast
    scene = deck.scene(at)
    ended_arrows = [arrow for arrow in scene.arrows if arrow.fate not in ("flying", "held")]
    parts: list[Envelope | Deliver | Drop] = list(on_the_board)
    for choice in _ends(deck, at):
        if any(_can_stand_for(arrow, choice.sender, choice.to, choice.message, cast) for arrow in ended_arrows):
            parts.append(choice)
    for envelope in _in_flight(deck, at):
        if is_heartbeat(envelope.message) or type(envelope.message).__name__ in scene.board.passing:
            continue
        others = [part for part in parts if part.sender == envelope.sender and part.to != envelope.to]
        if any(alike(part.message, envelope.message) for part in others):
            yield envelope


def _named_in_caption(deck: Deck, at: int) -> Iterator[Envelope]:
    """The messages that a round has sent, and that its caption names.

    We read an author's sentences in English, so that a crash has the same outcome in each language.
    """
    if deck.cursor_of(at) in deck.telling.polls:
        return
    authors_sentence = deck.rounds[at].sentence
    narration = deck.telling.captions.get(deck.cursor_of(at), []) if deck.narration(at) else []
    caption = " ".join([authors_sentence or deck.headline(at), *narration])
    words = set(re.findall(r"\w+", NOT_ABOUT_SENDING.sub("", caption), re.ASCII))
    # If a message of the same class has ended in this round, the caption speaks of that one.
    words -= {type(choice.message).__name__ for choice in _ends(deck, at)}
    for envelope in _in_flight(deck, at):
        kind = type(envelope.message)
        verb = getattr(kind, "announced_by", None)
        is_announced = isinstance(verb, str) and (not authors_sentence or verb in authors_sentence)
        is_named = (is_announced or kind.__name__ in words) and named_in(caption, [envelope.sender])
        if is_named and not _was_sent_before(deck, at, envelope):
            yield envelope


def _of_blocked_nodes(deck: Deck, at: int) -> list[Envelope]:
    """The messages of the nodes that the board begins to show as blocked in this round."""
    blocked = _blocked_on(deck.scene(at).board)
    if blocked:
        blocked -= _blocked_on(deck.scene(at - 1).board)
    return [each for each in _in_flight(deck, at) if each.sender in blocked and not is_heartbeat(each.message)]


def _blocked_on(board: Board) -> set[Address]:
    grid = board.body
    if not isinstance(grid, Grid):
        return set()
    return {row for row in grid.rows if is_at_stake(grid.cells.get((row, grid.blocked_in), Chip()))}
