"""What goes on at the end of a project's run that makes no progress, for its picture."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator

from consensus_lab.check.fuzz.shortening import Stall
from consensus_lab.grading.pictures.steps import StepWords
from consensus_lab.kernel import Address, Note, Send
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.events import content_of
from consensus_lab.narrator.origins import Origins
from consensus_lab.narrator.stuck import all_sleep, last_timers, late_timers
from consensus_lab.presentation.comparison import Action
from consensus_lab.sim import Deliver, Fire

MOST_REPEATED = 4
MOST_WITHOUT_TIMER = 2
LEAST_REPETITIONS = 2


def endless_part(stall: Stall, run: Origins) -> Iterator[Action]:
    """Yield which servers have no timer left, and the steps that repeat. `run` has all steps of the stall."""
    end = run.world_after(len(run.steps))
    down = [server for server in run.servers if server not in end.processes]
    if down:
        yield Action("does", tr("Down: {nodes}. All other nodes and all links work.", nodes=", ".join(down)))
    without_timer = list(last_timers(stall.steps, end, stall.violation.witness).values())
    for sentence in without_timer[:MOST_WITHOUT_TIMER]:
        yield Action("does", sentence)
    for sentence in late_timers(stall.steps, stall.violation.witness, stall.missed_deadline)[:MOST_WITHOUT_TIMER]:
        yield Action("does", sentence)
    if end.quiet:
        yield Action("does", tr("Nothing more happens: no messages are in flight, and no timers are running."))
        return
    if not stall.steps or all_sleep(stall.steps):
        return

    named = re.findall(r"\w+", stall.violation.witness, re.ASCII)
    waiting = next((word for word in named if word in end.machines), "")
    repeated = _repeated_steps(stall, run, waiting)
    if repeated:
        yield Action("note", tr("Steps like these repeat until the end:"))
    words = StepWords(run)
    for number in repeated:
        yield Action("does", words.sentence(number, with_sends=True, with_state=True))


def _repeated_steps(stall: Stall, run: Origins, waiting: Address) -> list[int]:
    """The numbers of a few steps that stand for all that repeat."""
    # No fault happens after the step `since`. What still repeats in the second half of that time goes on for good.
    second_half = run.numbers[(stall.since + len(run.steps)) // 2 :]
    alike: defaultdict[Hashable, list[int]] = defaultdict(list)
    for number in second_half:
        step = run.step(number)
        if isinstance(step.choice, Deliver | Fire) and step.choice.actor in run.servers:
            sent_kinds = frozenset(type(effect.message) for effect in step.asked if isinstance(effect, Send))
            alike[type(content_of(step.choice)), sent_kinds, _dullness(run, number, waiting)].append(number)

    examples = []
    for numbers in alike.values():
        examples += _repetitions_among(numbers, run)[:1]
    examples.sort(key=lambda number: _dullness(run, number, waiting))
    return sorted(examples[:MOST_REPEATED])


def _repetitions_among(numbers: list[int], run: Origins) -> list[int]:
    """Those of these similar steps that one server takes again and again, with the same sender and kinds of effects.

    Several servers that each decide once do not repeat anything, and neither does one that counts each vote once.
    """

    def signature(number: int) -> Hashable:
        step = run.step(number)
        sender = step.choice.sender if isinstance(step.choice, Deliver) else None
        return run.actor(number), sender, frozenset(type(effect) for effect in step.asked)

    counts = Counter(signature(number) for number in numbers)
    return [number for number in numbers if counts[signature(number)] >= LEAST_REPETITIONS]


def _dullness(run: Origins, number: int, waiting: Address) -> int:
    """How little a step is likely to say about the wait of this node, from 0 to 3."""
    step = run.step(number)
    me = run.actor(number)
    sender = step.choice.sender if isinstance(step.choice, Deliver) else me
    was_leader = run.leads(me, after=number - 1)
    if sender not in run.servers and not was_leader:
        return 3  # A follower rightly ignores a client's request.
    if waiting in (me, sender):
        return 0
    changes_role = was_leader != run.leads(me, after=number)
    return 1 if changes_role or any(isinstance(effect, Note) for effect in step.asked) else 2
