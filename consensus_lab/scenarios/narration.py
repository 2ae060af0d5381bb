"""What a story says besides its steps: questions for the audience, and how its rounds are told.

A question is asked before a step: ``ask What will a2 answer? | Promise | *nothing | Nack``. The right answer has a
star. The stepping screen counts the votes; `consensus-lab run` passes over a question.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

FORM = "ask QUESTION | ANSWER | *RIGHT ANSWER ..."
MOST_ANSWERS = 9
"""A key stands for each answer."""


class BadPoll(ValueError):
    """The text is no question with its answers."""


@dataclass(frozen=True)
class Poll:
    """`right` is the place of the right answer, from 0."""

    question: str
    answers: tuple[str, ...]
    right: int


def read_poll(text: str) -> Poll:
    """Read what follows ``ask``. Raises BadPoll."""
    question, *answers = (part.strip() for part in text.split("|"))
    starred = [place for place, answer in enumerate(answers) if answer.startswith("*")]
    plain = tuple(answer.removeprefix("*").strip() for answer in answers)
    if not question or not all(plain) or not 2 <= len(plain) <= MOST_ANSWERS or len(starred) != 1:
        raise BadPoll(f"a question has 2 to {MOST_ANSWERS} answers, and one of them a star: '{FORM}'")
    return Poll(question, plain, starred[0])


# -- folds -------------------------------------------------------------------------------------------------------------
# What a story says about its rounds: which stretch is told in one sentence, and which in more detail than usual.

AS_A_BRANCH = "waves"
DETAILS = ("phases", "all", "steps", AS_A_BRANCH)
"""What `unfold` takes apart: the phases of the protocol; also its quiet messages; every single step.

With AS_A_BRANCH the rounds are those of a branch.
"""

FORMS = {
    "fold": "fold SENTENCE",
    "unfold": f"unfold [{' | '.join(DETAILS)}]",
    "rounds": "rounds",
    "highlight": "highlight",
}


class Fold(NamedTuple):
    """How the steps from here on become rounds.

    With a `sentence`, all steps up to the story's next narration, question or fold are one round. `detail` is one of
    DETAILS, or empty for the usual rounds; it holds until the next `unfold` or `rounds`.
    """

    sentence: str = ""
    detail: str = ""


def is_well_formed(verb: str, rest: str) -> bool:
    """Whether this is one of the FORMS."""
    if verb == "unfold":
        return rest in ("", *DETAILS)
    return verb in FORMS and bool(rest) == (verb == "fold")
