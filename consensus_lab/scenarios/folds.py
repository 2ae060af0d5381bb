"""What a story says about its rounds: which stretch is told in one sentence, and which in more detail than usual."""

from __future__ import annotations

from typing import NamedTuple

WAVES = "waves"
DETAILS = ("phases", "all", "steps", WAVES)
"""What `unfold` takes apart: the phases of the protocol; also its quiet messages; every single step.

With WAVES the rounds are those of a branch.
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
