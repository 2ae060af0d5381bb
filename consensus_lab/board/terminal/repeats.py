"""Finds the words that would only repeat what stands below a picture, so that the screen says each thing once."""

import re
from collections.abc import Sequence

from consensus_lab.board.overlap import has_most_of, terms_of
from consensus_lab.board.slide import Scene, Slide
from consensus_lab.language.sentences import tr

END_OF_SENTENCE = re.compile(r"[.!?](?: |$)|[。！？]")
END_OF_CLAUSE = re.compile(r"[.!?,:;](?: |$)|[。！？，：；]")


def repeats_thought(texts: Sequence[str], scene: Scene) -> bool:
    """Whether these texts below a picture say all that its thought says. In doubt they don't, and the thought stays.

    Each clause of the thought must come up in one of their sentences. If a node has just timed out, a sentence that
    says so also covers its reason, as in "I have waited too long, so ...".
    """
    thought = scene.bubble
    if thought is None or not thought.is_thought or scene.details:
        return False
    sentences = [terms_of(sentence) for text in texts for sentence in END_OF_SENTENCE.split(text)]
    clauses = [terms for terms in map(terms_of, END_OF_CLAUSE.split(thought.text)) if terms]
    numbers = {term for clause in clauses for term in clause if term[-1].isdigit()}
    if not clauses or not numbers <= set().union(*sentences):
        return False
    has_timed_out = any(card.name == thought.speaker and card.has_event("timeout") for card in scene.cards)
    if has_timed_out and len(clauses) == 2:
        reason, _ = clauses
        timeout = terms_of(tr("timeout"))
        sentences += [reason for sentence in sentences if timeout <= sentence]
    return all(any(has_most_of(clause, sentence) for sentence in sentences) for clause in clauses)


def stuck_below_narration(slide: Slide) -> str:
    """Why the run is stuck, for a window that shows the narration. A story that ends blocked says so by itself."""
    stuck = slide.scene.stuck
    label, _, _ = tr("Blocked: {stuck}.").partition("{")
    is_narrated = slide.frame.is_whole_story and bool(slide.narration) and stuck.startswith(label)
    return "" if is_narrated and not slide.scene.details else stuck
