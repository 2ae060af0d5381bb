"""Decides which of the messages in flight the class has seen by the end of a round.

The board usually draws a message only when it arrives, so most rounds end with messages in flight that nobody knows of.
The sequence diagram leaves those out, and a crash that the viewer causes loses them. A message counts as *drawn* from
the round on in which one of these things happens:

- The board draws it on its way.
- The class sees the same message on its way to another node, or arriving there. A broadcast has all of its recipients.
- The caption names it and its sender, unless a question follows, which its content might answer. A caption names a
  message by its class, or by the verb that is that class's `announced_by`: "Now p1 proposes red."
- A story says that it is "in flight" or "on its way", or uses a phrase in its class's `also_called`. The exception for
  questions holds here, too.
- The board shows its sender as blocked, or its receiver crashes while the board shows its sender as waiting ("in
  doubt"). Such a state already tells the class how the node has voted.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from weakref import WeakKeyDictionary

from consensus_lab.board.deck import Deck, shows_real_servers
from consensus_lab.board.slide import Arrow, is_at_stake
from consensus_lab.kernel import Address, Cast, Disconnected
from consensus_lab.kernel.notation import alike
from consensus_lab.narrator.events import is_heartbeat
from consensus_lab.narrator.stuck import named_in
from consensus_lab.presentation.picture import Board, Chip, Grid
from consensus_lab.sim import Deliver, Drop
from consensus_lab.sim.network import Envelope

Addressed = Envelope | Deliver | Drop
"""Whatever has a message, its sender and its receiver."""
REMEMBERED_ROUNDS = 30
"""A message that no picture has shown for so many rounds is forgotten. This keeps a long run as fast as a short one."""
NOT_ABOUT_SENDING = re.compile(r"\b(writes|will send)\b.*?(\. |$)")
"""The rest of a sentence about a record, which may have the name of a message, or about what is yet to come."""
ON_ITS_WAY = re.compile(r"\b(in flight|on (its|their) way)\b")
_drawn_by_deck: WeakKeyDictionary[Deck, dict[tuple[int, bool], list[Envelope]]] = WeakKeyDictionary()
"""The answers so far, by the round and by whether it has details. A crash asks about each message of its node."""


def was_drawn(deck: Deck, at: int, envelope: Envelope, details: bool = False) -> bool:
    """Whether the class has seen this message, which is in flight at the end of the round `at`.

    With `details`, the class is looking at the fuller pictures, which draw more of the older messages.
    """
    return is_among(envelope, drawn_in_flight(deck, at, details))


def drawn_in_flight(deck: Deck, at: int, details: bool = False) -> list[Envelope]:
    """The messages in flight at the end of a round that the class has seen, in the order in which they were sent."""
    if deck.is_burst(at):
        return []
    if shows_real_servers(deck.start):  # A recording does not say what was lost, so only the present picture counts.
        return _on_the_board(deck, at, details)
    known = _drawn_by_deck.setdefault(deck, {})
    if (at, details) not in known:
        known[at, details] = _seen_so_far(deck, at, details)
    return known[at, details]


def _seen_so_far(deck: Deck, at: int, details: bool) -> list[Envelope]:
    flight = _in_flight(deck, at)
    if not flight:
        return []
    oldest = min(envelope.serial for envelope in flight)
    seen: list[Envelope] = []
    for earlier in range(at, max(at - REMEMBERED_ROUNDS, 0), -1):
        if deck.steps[deck.cursor_of(earlier) - 1].world.serial < oldest:  # None of them had been sent yet.
            break
        for envelope in _shown_in(deck, earlier, details):
            later_rounds = range(at, earlier, -1)
            if not is_among(envelope, seen) and all(_outlasts(deck, later, envelope) for later in later_rounds):
                seen.append(envelope)
    return [envelope for envelope in flight if is_among(envelope, seen)]


def is_among(message: Addressed, others: Iterable[Addressed]) -> bool:
    """Whether one of the others is an equal message on the same link.

    Rounds may take steps in another order than the recorded one, so serial numbers differ between their worlds.
    """
    return any(
        other.to == message.to and other.sender == message.sender and alike(other.message, message.message)
        for other in others
    )


def _in_flight(deck: Deck, at: int) -> list[Envelope]:
    """The messages between two nodes. The notice of a broken connection is none, because nobody has sent it."""
    flight = deck.world(at).network.flight
    return [each for each in flight if each.sender != each.to and not isinstance(each.message, Disconnected)]


def _outlasts(deck: Deck, at: int, envelope: Envelope) -> bool:
    """Whether a message is in flight before and after a round. An equal one that has taken its place does not count."""
    if not is_among(envelope, deck.world(at).network.flight):
        return False
    ended = sum(is_among(envelope, [choice]) for choice in _ends(deck, at))
    return not ended or ended < sum(is_among(envelope, [other]) for other in deck.world(at - 1).network.flight)


def _just_sent(deck: Deck, at: int) -> list[Envelope]:
    """The messages that a round has sent, and that are in flight at its end."""
    sent = []
    for before, step in deck.steps_with_worlds(at):
        if step.world.serial > before.serial:
            sent += [envelope for envelope in step.world.network.flight if envelope.serial > before.serial]
    return [envelope for envelope in _in_flight(deck, at) if is_among(envelope, sent)]


def _ends(deck: Deck, at: int) -> list[Deliver | Drop]:
    """The steps of a round in which a message arrives or is lost."""
    choices = [deck.steps[number].choice for number in deck.rounds[at].numbers]
    return [choice for choice in choices if isinstance(choice, Deliver | Drop)]


def _shown_in(deck: Deck, at: int, details: bool) -> list[Envelope]:
    """The messages in flight that this very round shows."""
    on_the_board = _on_the_board(deck, at, details)
    copies = _other_copies(deck, at, on_the_board)
    named = [*_named_in_caption(deck, at), *_described_by_author(deck, at)]
    return [*on_the_board, *copies, *named, *_of_blocked_nodes(deck, at), *_of_nodes_left_waiting(deck, at)]


def _on_the_board(deck: Deck, at: int, details: bool) -> list[Envelope]:
    """The messages for which the board's arrows in flight stand."""
    arrows = [arrow for arrow in deck.scene(at, details).arrows if arrow.fate in ("flying", "held")]
    if not arrows:
        return []
    cast = deck.start.cast
    flight = _in_flight(deck, at)
    drawn: list[Envelope] = []
    for arrow in arrows:
        fitting = [each for each in flight if _can_stand_for(arrow, each, cast)]
        if arrow.is_earlier:  # It stands for the oldest message on each link.
            drawn += {envelope.link: envelope for envelope in reversed(fitting)}.values()
        else:
            drawn += [each for each in _just_sent(deck, at) if _can_stand_for(arrow, each, cast)] or fitting
    return drawn


def _can_stand_for(arrow: Arrow, sent: Addressed, cast: Cast) -> bool:
    """The ends of an arrow may be groups of nodes."""
    if arrow.kind is not type(sent.message):
        return False
    return arrow.sender in (sent.sender, cast.group_of(sent.sender)) and arrow.to in (sent.to, cast.group_of(sent.to))


def _other_copies(deck: Deck, at: int, on_the_board: Sequence[Envelope]) -> Iterator[Envelope]:
    """The rest of each broadcast of which a round shows a part, except for those that the board sums up as passing."""
    cast = deck.start.cast
    scene = deck.scene(at)
    ended_arrows = [arrow for arrow in scene.arrows if arrow.fate not in ("flying", "held")]
    parts: list[Addressed] = list(on_the_board)
    for choice in _ends(deck, at):
        if any(_can_stand_for(arrow, choice, cast) for arrow in ended_arrows):
            parts.append(choice)
    for part in parts:
        if is_heartbeat(part.message) or type(part.message).__name__ in scene.board.passing:
            continue
        for envelope in _in_flight(deck, at):
            if envelope.sender == part.sender and envelope.to != part.to and alike(part.message, envelope.message):
                yield envelope


def _named_in_caption(deck: Deck, at: int) -> Iterator[Envelope]:
    """The messages that a round has sent, and that its caption names.

    We read an author's sentences in English, so that a crash has the same outcome in each language.
    """
    if deck.cursor_of(at) in deck.telling.polls:
        return
    authors_sentence = deck.rounds[at].sentence
    caption = " ".join([authors_sentence or deck.headline(at), *_english_narration(deck, at)])
    words = set(re.findall(r"\w+", NOT_ABOUT_SENDING.sub("", caption), re.ASCII))
    # If a message of the same class has ended in this round, the caption speaks of that one.
    words -= {type(choice.message).__name__ for choice in _ends(deck, at)}
    for envelope in _just_sent(deck, at):
        kind = type(envelope.message)
        verb = getattr(kind, "announced_by", None)
        is_announced = isinstance(verb, str) and (not authors_sentence or verb in authors_sentence)
        if (is_announced or kind.__name__ in words) and named_in(caption, [envelope.sender]):
            yield envelope


def _english_narration(deck: Deck, at: int) -> Sequence[str]:
    return deck.telling.captions.get(deck.cursor_of(at), []) if deck.narration(at) else []


def _described_by_author(deck: Deck, at: int) -> Iterator[Envelope]:
    """The messages of which a story speaks in everyday words: "p2's yes is on its way", for example."""
    text = " ".join([deck.rounds[at].sentence or "", *_english_narration(deck, at)]).strip()
    if not text or deck.cursor_of(at) in deck.telling.polls:
        return
    ended = {type(choice.message) for choice in _ends(deck, at)}
    for envelope in _just_sent(deck, at):
        phrases = getattr(type(envelope.message), "also_called", ())
        if type(envelope.message) not in ended and any(phrase in text.lower() for phrase in phrases):
            yield envelope
    for sentence in filter(ON_ITS_WAY.search, text.split(". ")):
        fitting = [envelope for envelope in _in_flight(deck, at) if _has_word_for(type(envelope.message), sentence)]
        yield from [envelope for envelope in fitting if named_in(sentence, [envelope.sender])] or fitting


def _has_word_for(kind: type, sentence: str) -> bool:
    """A class's name may be short for the word, as SNAP is for "snapshot". "No" is too common to count."""
    name = kind.__name__
    return len(name) > len("No") and bool(re.search(rf"\b{name}", sentence, re.IGNORECASE))


def _of_nodes_left_waiting(deck: Deck, at: int) -> list[Envelope]:
    """The messages that waiting nodes have sent to a node that crashes in this round."""
    crashed = deck.world(at - 1).processes.keys() - deck.world(at).processes.keys()
    unanswered = [each for each in _in_flight(deck, at) if each.to in crashed and not is_heartbeat(each.message)]
    return [each for each in unanswered if waiting_state(deck, at, each.sender)]


def waiting_state(deck: Deck, at: int, node: Address) -> str:
    """The board's word for a running node that awaits a decision but is not blocked, such as "in doubt". Else empty."""
    grid = deck.scene(at).board.body
    if not isinstance(grid, Grid) or node not in deck.world(at).processes:
        return ""
    state = grid.cells.get((node, grid.blocked_in), Chip())
    return state.text if state.look == "dashed" and not is_at_stake(state) else ""


def _of_blocked_nodes(deck: Deck, at: int) -> list[Envelope]:
    """The messages of the nodes that the board begins to show as blocked in this round."""
    blocked = _blocked_on(deck.scene(at).board)
    if not blocked:
        return []
    blocked -= _blocked_on(deck.scene(at - 1).board)
    return [each for each in _in_flight(deck, at) if each.sender in blocked and not is_heartbeat(each.message)]


def _blocked_on(board: Board) -> set[Address]:
    grid = board.body
    if not isinstance(grid, Grid):
        return set()
    return {row for row in grid.rows if is_at_stake(grid.cells.get((row, grid.blocked_in), Chip()))}
