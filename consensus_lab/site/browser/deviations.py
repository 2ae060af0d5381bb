"""Finds a step in which a reader's rules deviate from the original ones, by taking each step again with both.

A chapter promises more than its claims state, and a timeout or a retry often makes up for a lost answer or record. The
reader's rules may send and force more. Any other difference may be a mistake, so the verdict is neither green nor red.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from consensus_lab.kernel import CLIENT, Cast, Force, Node, Note, Process, Send, Start
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.notation import render
from consensus_lab.kernel.trace import describe
from consensus_lab.language.sentences import tr
from consensus_lab.sim import Submit, WorldStep
from consensus_lab.sim.coverage import Coverage, received_by
from consensus_lab.site.browser.edited_rules import Edits


class StepsTaken(Coverage):
    """Watches one trial. An event is a node, its process or else its journal, a sender, and a message."""

    def __init__(self, cast: Cast) -> None:
        super().__init__()
        self.cast = cast
        self.events: list[tuple[str, Any, str, Any]] = [(me, (), me, Start()) for me in cast.addresses]

    def note(self, before: Process | None, step: WorldStep) -> None:
        if (me := step.choice.actor) and (message := received_by(step.choice)) is not None:
            sender = CLIENT if isinstance(step.choice, Submit) else getattr(step.choice, "sender", me)
            self.events.append((me, before or step.world.journal(me), sender, message))

    def deviation(self, edits: Edits) -> str:
        with edits.suspended():
            originals = list(self._reactions(self.cast))
        for (me, *_, got), old, new in zip(self.events, originals, self._reactions(edits.cast(self.cast)), strict=True):
            if what := _difference(old, new):
                return tr("In some run {node} gets {message}: {what}.", node=me, message=render(got), what=what)
        return ""

    def _reactions(self, cast: Cast) -> Iterator[list[Any]]:
        for me, before, sender, message in self.events:
            node = Node(me, before.clone() if isinstance(before, Process) else cast.fresh(me))
            node.process.__class__ = type(cast.processes[me])
            try:
                node.recover(() if isinstance(before, Process) else before)
                effects = [each for each in node.handle(sender, message)[0] if not isinstance(each, Note)]
                yield [*effects, *vars(node.process).items()]
            except (Exception, TimeLimit) as error:  # the original rules may not know the reader's record or state
                yield [("exception", type(error).__name__)]


def _difference(old: list[Any], new: list[Any]) -> str:
    for lost in (each for each in old if new.count(each) < old.count(each)):
        text = f"{lost[0]} = {render(lost[1])}" if isinstance(lost, tuple) else describe(lost)
        return tr("the original rules then lead to '{result}', and yours do not", result=text)
    if added := [e for e in new if new.count(e) > old.count(e) and not isinstance(e, Send | Force | tuple)]:
        return tr("your rules then lead to '{result}', and the original rules do not", result=describe(added[-1]))
    rest = iter(new)  # `in` uses it up as far as the match
    return "" if all(each in rest for each in old) else tr("your rules then act in another order than the original")
