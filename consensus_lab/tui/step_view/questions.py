"""Questions that a viewer can ask at the cursor: why something is so, and why something has not happened yet."""

from collections.abc import Iterator
from dataclasses import dataclass

from consensus_lab.kernel import Decision
from consensus_lab.kernel.display import message_text
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.steps import sentence
from consensus_lab.scenarios.causes import Causes
from consensus_lab.scenarios.progress import described, goal_text, open_goals, waits
from consensus_lab.sim import World
from consensus_lab.tui.session import Session
from consensus_lab.tui.step_view.view_model import ViewModel


@dataclass(frozen=True)
class Question:
    """Something that the viewer can ask "why?" about, such as "p1 decided commit"."""

    text: str
    steps: tuple[int, ...] = ()  # the numbers of the steps that made it so; their causes are the answer
    answer: tuple[str, ...] = ()  # the answer in sentences, for something that has not happened and so has no steps


def questions(model: ViewModel) -> Iterator[Question]:
    """Everything that can be asked at the cursor. The last step and the open goals come first."""
    session = model.session
    if session.step is not None:
        yield Question(tr("the last step"), (session.cursor,))
    decisions = list(_decisions_so_far(session))
    yield from _about_open_goals(model.world)
    yield from _about_violations(session, decisions)
    yield from _about_decisions(decisions)
    yield from _about_fields(model)
    yield from _about_messages(session)


def answer(question: Question, session: Session) -> list[tuple[str, int]]:
    """Return the steps that caused what the viewer asks about, in order, each as (description, step number)."""
    causes = Causes(session.start, session.steps)
    numbers: set[int] = set()
    for step_number in question.steps:
        numbers.update(causes.of(step_number))
    entries = []
    for number in sorted(numbers):
        step = session.steps[number - 1]
        entries.append((f"{number:>4}  {sentence(step, message_text)}", number))
    return entries


def _decisions_so_far(session: Session) -> Iterator[tuple[int, Decision]]:
    """Every decision up to the cursor, with the number of the step that made it."""
    for number, step in enumerate(session.steps[: session.cursor], 1):
        count_before = len(session.branch.world_at(number - 1).decisions)
        for decision in step.world.decisions[count_before:]:
            yield number, decision


def _about_open_goals(world: World) -> Iterator[Question]:
    """Yield the question "why not yet?" for each unreached goal. The answer says what is missing, and who waits."""
    waiting = tuple(described(wait) for wait in waits(world))
    for goal in open_goals(world):
        violation = goal.refute(world)
        sentences = (violation.witness, *waiting) if violation else waiting
        yield Question(tr("not yet: {goal}", goal=goal_text(goal)), answer=sentences)


def _about_violations(session: Session, decisions: list[tuple[int, Decision]]) -> Iterator[Question]:
    """Yield the question "why is it violated?" for each violated invariant.

    The answer traces back from the step that violated the invariant. It also traces back from the last decision of each
    node that is named in `violation.witness`, the sentence that describes the violation.
    """
    for violation in session.violations:
        name = violation.invariant.name
        last_decision_steps = {}
        for number, decision in decisions:
            if decision.node in violation.witness:
                last_decision_steps[decision.node] = number
        steps = {_violated_since(session, name), *last_decision_steps.values()}
        yield Question(tr("{name} is violated", name=name), tuple(sorted(steps)))


def _violated_since(session: Session, name: str) -> int:
    """The number of the step since which this invariant has been violated without a break."""
    number = session.cursor
    while number > 1:
        earlier_violations = session.violations_at(number - 1)
        if not any(violation.invariant.name == name for violation in earlier_violations):
            break
        number -= 1
    return number


def _about_decisions(decisions: list[tuple[int, Decision]]) -> Iterator[Question]:
    """Why has a node decided this? The newest decision comes first."""
    for number, decision in reversed(decisions):
        text = tr("{node} decided {value}", node=decision.node, value=message_text(decision.value))
        yield Question(text, (number,))


def _about_fields(model: ViewModel) -> Iterator[Question]:
    """Why does a field have its value? This covers the shown fields of every node that is up, the chosen node first."""
    session = model.session
    causes = Causes(session.start, session.steps)
    chosen_first = sorted(model.nodes, key=lambda node: node != model.node)  # False sorts before True.
    for node in chosen_first:
        if not model.world.machines[node].up:
            continue
        for name, value in model.field_values(node, model.world).items():
            changing_step = causes.last_change(node, name, session.cursor)
            if changing_step:
                yield Question(f"{node}: {name.replace('_', ' ')} {value}", (changing_step,))


def _about_messages(session: Session) -> Iterator[Question]:
    """Why is a message in flight?"""
    for envelope in session.world.network.flight:
        if envelope.serial <= session.start.serial:  # Envelopes are numbered in the order of sending.
            continue  # It was sent at the start, so no step has caused it.
        text = tr(
            "{sender} → {to} {message} is in flight",
            sender=envelope.sender,
            to=envelope.to,
            message=message_text(envelope.message),
        )
        yield Question(text, (envelope.step + 1,))  # An envelope counts the steps from 0.
