"""The opening tour: a real run with one sentence per click, in which the visitor makes the requests and the faults.

A subject's descriptor names the tour's story under the key `tour`. The home page and the terminal show the same stops.
"""

import re
from dataclasses import replace
from typing import NamedTuple

from consensus_lab.board.deck import Deck, deck_of
from consensus_lab.board.slide import Frame, Scene, Slide
from consensus_lab.board.tour_story import existing_tour_file
from consensus_lab.kernel import CLIENT
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import translated
from consensus_lab.scenarios.releases import current_release
from consensus_lab.scenarios.scenario import Performance, Scenario, from_text
from consensus_lab.sim import Choice
from consensus_lab.user_code.user_files import read_text

VISITORS_VERBS = ("submit", "crash", "recover", "partition", "heal")
"""A round that begins with one of these steps waits until the visitor asks for it."""
SENTENCE_END = re.compile(r"(?<=[.?!]) |(?<=[。？！])")


class Action(NamedTuple):
    """What the visitor must do to see the next round."""

    label: str  # such as "Crash the leader"
    choice: Choice


class Stop(NamedTuple):
    """One click of the tour. The slide has one sentence, and no narration."""

    slide: Slide
    action: Action | None  # None if the run goes on by itself, or ends here


def tour_scenario() -> Scenario:
    """The tour's story. Raises BadInput if there is none."""
    file = existing_tour_file()
    return from_text(read_text(file), str(file), current_release())


def tour_stops() -> list[Stop]:
    """Play the tour, and return its stops in the reader's language. Raises BadInput if there is no tour that works."""
    performance = tour_scenario().perform()
    if not performance.succeeded:
        raise BadInput(f"the tour does not do what it says: {performance.failure or performance.unexpected[0][1]}")

    deck = deck_of(performance)
    round_numbers = range(deck.last + 1)
    sentences = [deck.narration(at) or _fold_sentence(performance, deck, at) for at in round_numbers]
    scenes = [_with_few_words(_with_count_behind_answer(deck.scene(at))) for at in round_numbers]
    frame = Frame(tuple(scenes), tuple((sentence, "") for sentence in sentences))

    stops = []
    for at in round_numbers:
        slide = deck.slide(at)._replace(scene=scenes[at], frame=frame)
        slide = slide._replace(sentence=sentences[at], headline=sentences[at], narration="")
        stops.append(Stop(slide, _action_after(performance, deck, at)))
    return stops


def _with_count_behind_answer(scene: Scene) -> Scene:
    """A node that answers the client shows the count that allows it to, even if a fold hides the replies."""
    bubble = scene.bubble
    if bubble is None or bubble.to != CLIENT:
        return scene
    cards = []
    for card in scene.cards:
        if card.name == bubble.speaker:
            tally = scene.board.standings.get(card.name, card.standing).tally
            card = card._replace(standing=card.standing._replace(tally=tally))
        cards.append(card)
    return replace(scene, cards=tuple(cards))


def _with_few_words(scene: Scene) -> Scene:
    """A scene without its notes on timers and progress, whose bubble says only its first sentence."""
    bubble = scene.bubble
    if bubble is not None:
        first_sentence = SENTENCE_END.split(bubble.text)[0]
        bubble = bubble._replace(text=first_sentence)
    return replace(scene, timer="", stuck="", bubble=bubble)


def _action_after(performance: Performance, deck: Deck, at: int) -> Action | None:
    """What the visitor does after the round `at`. The line `fold` of the next round is its label."""
    if at == deck.last:
        return None
    next_choice = deck.steps[deck.cursor_of(at)].choice
    if next_choice.verb not in VISITORS_VERBS:
        return None
    label = _fold_sentence(performance, deck, at + 1) or str(next_choice)
    return Action(label, next_choice)


def _fold_sentence(performance: Performance, deck: Deck, at: int) -> str:
    """The text of the line `fold` with which the round `at` begins. Empty if it has none."""
    fold = performance.folds.get(deck.cursor_of(at - 1)) if at > 0 else None
    return translated(fold.sentence) if fold else ""
