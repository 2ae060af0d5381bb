"""Keeps the passes of a student who answers in lessons/, and whose file gets our new import lines from a git merge.

The checksum of a pass covers the imports that its code uses, so it is also computed with the lines of 0.12.0.
"""

from typing import NamedTuple


class Change(NamedTuple):
    today: str
    former: str


_3PC = "from consensus_lab.protocols.three_phase_commit"
_ZOOKEEPER = "from consensus_lab.zookeeper"
_PREDICTIONS = "from consensus_lab.grading.predictions import Prediction, Story\n"


def _in_try(imports: list[str], fallback: str) -> Change:
    """These imports stood in a `try` above the first exercise."""
    body = "".join(f"    {line}\n" for line in imports)
    first_exercise = "\nclass Forecast("
    return Change(first_exercise, f"\ntry:\n{body}except ImportError:\n    {fallback} = object\n{first_exercise}")


CHANGES = {
    "02_three_phase_commit": (
        Change("    PreAbort,\n", ""),
        Change(f"{_3PC}.quorum import QuorumParticipant\n", ""),
        _in_try([f"{_3PC}.messages import PreAbort", f"{_3PC}.quorum import QuorumParticipant"], "QuorumParticipant"),
    ),
    "09_sessions": (
        Change(f"{_ZOOKEEPER}.recipes.membership import Member\n", ""),
        _in_try([f"{_ZOOKEEPER}.recipes.membership import Member"], "Member"),
    ),
    "12_locks": (
        Change(f"{_ZOOKEEPER}.teaching.simulation.messages", f"{_ZOOKEEPER}.simulation.messages"),
        Change(f"{_ZOOKEEPER}.teaching.simulation.store_process", f"{_ZOOKEEPER}.simulation.store_process"),
    ),
    "16_ensemble": (
        Change(f"{_ZOOKEEPER}.teaching.exercises.servers.real_ensemble import Ensemble\n", ""),
        Change(_PREDICTIONS, f"{_PREDICTIONS}from consensus_lab.grading.servers.real_ensemble import Ensemble\n"),
    ),
}


def with_former_imports(text: str, lesson: str) -> str:
    """Undo our changes to a lesson's import lines. A text that lacks any of them stays as it is."""
    changes = CHANGES.get(lesson, ())
    if all(change.today in text for change in changes):
        for change in changes:
            text = text.replace(change.today, change.former, 1)
    return text
