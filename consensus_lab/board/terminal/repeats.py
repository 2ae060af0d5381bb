"""Finds the words that would only repeat what stands below a picture, so that the screen says each thing once."""

from __future__ import annotations

import re
from collections.abc import Sequence

from consensus_lab.board.slide import Scene, Slide
from consensus_lab.language.sentences import tr

END_OF_SENTENCE = re.compile(r"[.!?](?: |$)|[。！？]")
END_OF_CLAUSE = re.compile(r"[.!?,:;](?: |$)|[。！？，：；]")
TERM = re.compile(r"[a-z0-9.]*[0-9]|[a-z]+|[⺀-鿿]")
"""A name or a number such as "p1" or "4.p1", an English word, or a Chinese character."""
FILLERS = frozenset(
    {
        *("a", "an", "the", "and", "so", "because", "but", "for", "of", "to", "in", "on", "from", "with"),
        *("i", "my", "it", "its", "am", "is", "are", "was", "have", "has", "had", "may", "must"),
        *"我的了是所以因为但就在把已经",
    }
)
"""The words that carry no news."""
STEM = 4
"""Words that begin with this many equal letters count as forms of one word, such as "propose" and "proposes"."""


def repeats_thought(texts: Sequence[str], scene: Scene) -> bool:
    """Whether these texts below a picture say all that its thought says. In doubt they don't, and the thought stays.

    Each clause of the thought must come up in one of their sentences. If a node has just timed out, a sentence that
    says so also covers its reason, as in "I have waited too long, so ...".
    """
    thought = scene.bubble
    if thought is None or not thought.is_thought or scene.details:
        return False
    sentences = [_terms_of(sentence) for text in texts for sentence in END_OF_SENTENCE.split(text)]
    clauses = [terms for terms in map(_terms_of, END_OF_CLAUSE.split(thought.text)) if terms]
    numbers = {term for clause in clauses for term in clause if term[-1].isdigit()}
    if not clauses or not numbers <= set().union(*sentences):
        return False
    has_timed_out = any(card.name == thought.speaker and card.has_event("timeout") for card in scene.cards)
    if has_timed_out and len(clauses) == 2:
        reason, _ = clauses
        timeout = _terms_of(tr("timeout"))
        sentences += [reason for sentence in sentences if timeout <= sentence]
    return all(any(_has_most_of(clause, sentence) for sentence in sentences) for clause in clauses)


def _terms_of(text: str) -> set[str]:
    terms = [term for term in TERM.findall(text.lower()) if term not in FILLERS]
    return {term[:STEM] if term.isalpha() else term for term in terms}


def _has_most_of(clause: set[str], sentence: set[str]) -> bool:
    """Whether a sentence has at least two thirds of the terms of a clause."""
    return 3 * len(clause & sentence) >= 2 * len(clause)


def stuck_below_narration(slide: Slide) -> str:
    """Why the run is stuck, for a window that shows the narration. A story that ends blocked says so by itself."""
    stuck = slide.scene.stuck
    label, _, _ = tr("Blocked: {stuck}.").partition("{")
    is_narrated = slide.frame.is_whole_story and bool(slide.narration) and stuck.startswith(label)
    return "" if is_narrated and not slide.scene.details else stuck
