"""The sentences that tell the viewer of a branch what becomes of the story's faults, repairs and requests.

A class takes whatever follows a fault for its consequence. So a caption says when an event is the story's doing, and
also when one that the story has will not come.
"""

import re
from collections.abc import Iterator, Sequence

from consensus_lab.board.branch_rounds import is_fault
from consensus_lab.board.following import LeftOut, StoryStep
from consensus_lab.kernel.display import message_text
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.events import happening
from consensus_lab.narrator.rounds import Caption, joined
from consensus_lab.sim import Drop, Reset, World, WorldStep
from consensus_lab.sim.faults import Heal, HealAll, Recover, Resume

MOST_NAMED = 3
"""A caption names this many events that are left out, and counts the others. A headline names only one."""


def remark_on_repeated(steps: Sequence[tuple[World, WorldStep]]) -> str:
    """A sentence that calls the faults among these steps the story's. Each step comes with the world before it."""
    faults = [step.choice for before, step in steps if is_fault(before, step.choice)]
    if not faults:
        return ""
    if all(isinstance(fault, Recover | Resume | Heal | HealAll) for fault in faults):
        return tr("This repair is part of the story.")
    if all(isinstance(fault, Drop) for fault in faults):
        return tr("This loss is part of the story.")
    return tr("This fault is part of the story.")


def remark_on_left_out(news: LeftOut) -> Caption:
    """What a round says about the events that it has ruled out. Both texts are empty if there are none."""
    return Caption(joined(_sentences(news, MOST_NAMED)), joined(_sentences(news, 1)))


def _sentences(news: LeftOut, most_named: int) -> Iterator[str]:
    if news.for_good:
        what = _listed(news.for_good, most_named)
        yield tr("The run has left the story, so this will not happen: {what}.", what=what)
    if news.until_repair:
        what = _listed(news.until_repair, most_named)
        yield tr("Without a repair, this part of the story will not happen: {what}.", what=what)


def _listed(events: Sequence[StoryStep], most_named: int) -> str:
    """Name a few events in the story's order. The loss of a message is the least remarkable, so it is named last."""
    by_importance = sorted(events, key=lambda event: isinstance(event.step.choice, Drop | Reset))
    named = sorted(by_importance[:most_named], key=lambda event: event.number)
    text, *others = map(_clause, named)
    for other in others:
        text = tr("{earlier}; {later}", earlier=text, later=other)
    unnamed_count = len(events) - len(named)
    return tr("{what} (and {count} more)", what=text, count=unnamed_count) if unnamed_count else text


def _clause(event: StoryStep) -> str:
    """An event in the middle of a sentence. Only an article changes there, because a name keeps its spelling."""
    return re.sub(r"^The ", "the ", happening(event.step.choice, message_text))
