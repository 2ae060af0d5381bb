"""The heuristics with which `narrator.suspects` guesses the faulty step of a run.

A clue is a generator that takes the `Origins` of a run, and yields its suspects with the likeliest first. Steps are
numbered from 1. The number 0 stands for no step, or for the start of a node, whose rule runs before the first step.

| module | what its clues look for |
|---|---|
| `crashes` | state that a crash should not have destroyed |
| `terms` | mistakes with terms, epochs, ballots and votes |
| `entries` | the reason why two different entries were delivered at one index of a log |
| `answers` | an answer that a server was not entitled to give |
| `stalls` | the reason why a run makes no progress |
"""

from collections.abc import Iterator
from typing import NamedTuple

from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr


class Suspect(NamedTuple):
    """A step in which the user's faulty code may have run, with the reason for suspecting it."""

    number: int  # the step's number, from 1; 0 means the start of the node
    reason: str  # a fact of the run, in the reader's language
    node: Address = ""  # whose code is suspected; a clue may leave it empty if that is the node that acts in the step
    other: int = 0  # the number of a second step that the reason names, unless that step is a fault
    is_symptom: bool = False  # whether the reason only shows where the harm appears, and seldom where the bug is
    is_vague: bool = False  # whether the reason says no more than that the run goes on without progress
    is_about_haste: bool = False  # whether the reason says that a message has left before a record was on disk

    @property
    def heading(self) -> str:
        if self.is_symptom and not self.number:
            return tr("A symptom appears when {node} starts, before step 1.", node=self.node)
        if self.is_symptom:
            sentence = "A symptom appears at {node} in step {step}. Its cause may lie elsewhere."
            return tr(sentence, step=self.number, node=self.node)
        if not self.number:
            return tr("Most likely at fault (a guess): the start of {node}, before step 1.", node=self.node)
        return tr("Most likely at fault (a guess): {node} in step {step}.", step=self.number, node=self.node)


Suspects = Iterator[Suspect]


def as_symptoms(suspects: Suspects) -> Suspects:
    """Mark these steps as symptoms. A report tells what happens in them, but does not call them the likely fault."""
    for suspect in suspects:
        yield suspect._replace(is_symptom=True)
