"""Finds the first step of a run in which a student's class behaves differently from the library's class.

The same schedule is played again with the library's classes, which are called the reference here. The difference serves
as an automatic hint: it says what the student's rule did in that step, and what the reference does. A difference need
not be a mistake. Only the checks of an exercise decide whether the exercise passes.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextvars import ContextVar
from dataclasses import dataclass, replace
from typing import NamedTuple

from consensus_lab.kernel import Address, Cast, Process
from consensus_lab.kernel.cast import PACKAGE_PREFIX
from consensus_lab.kernel.notation import render
from consensus_lab.language.sentences import tr, translated
from consensus_lab.narrator.steps import choice_text, in_short
from consensus_lab.narrator.values import written
from consensus_lab.plugins.catalogue import recast
from consensus_lab.plugins.descriptor import TEACHING
from consensus_lab.sim import Impossible, RuleFailed, World, WorldStep

NOTHING = "nothing"
HEADLINE = "The first difference from the library"
OWN_HEADLINE = "The first difference from the base class"
"""The headline for a user's own protocol, in which the library has no class."""

taught: ContextVar[frozenset[str] | None] = ContextVar("taught", default=None)
"""The words of the lesson whose test is running. A field that is not among them is never compared."""


@dataclass(frozen=True)
class Difference:
    """A step in which the student's class acts differently from the library's class, here called the reference."""

    step: int  # counted from 1; 0 is the start of the nodes
    steps: int  # the length of the whole run
    choice: str  # what happens in this step, such as the delivery of a message
    rule: str  # the student's method that ran in this step
    yours: str  # what the student's class does
    reference: str  # what the reference does
    has_users_base: bool  # True if the user wrote the whole protocol, including the base class

    def lines(self) -> Iterator[str]:
        """The difference as lines of a report."""
        headline = tr(OWN_HEADLINE) if self.has_users_base else tr(HEADLINE)
        if self.step:
            where = tr("step {step} of {steps}, '{choice}'", step=self.step, steps=self.steps, choice=self.choice)
        else:
            where = tr("the start")
        in_rule = tr(", in {rule}", rule=self.rule) if self.rule else ""
        yield f"{headline}: {where}{in_rule}."
        yield "  " + tr("here:    {yours}", yours=self.yours)
        template = "base:    {reference}" if self.has_users_base else "library: {reference}"
        yield "  " + tr(template, reference=self.reference)


class _Effects(NamedTuple):
    """Two descriptions of the same step: with the student's class, and with the reference."""

    yours: str
    reference: str


def first_difference(cast: Cast, steps: Sequence[WorldStep], raised: RuleFailed | None = None) -> Difference | None:
    """Replay a run with the library's classes (the reference), and find the first step that goes differently.

    `cast` has the nodes of the student's run. `raised` is the error of a student's rule in one more step after `steps`,
    if there was one. Returns None if nothing differs, or if no node has a class of the student's.
    """
    reference_cast = with_library_classes(cast)
    if reference_cast is None:
        return None
    bases = [library_class(student_class) for student_class in own_classes(cast).values()]
    # If the user has written the whole protocol, the reference is the user's own base class.
    has_users_base = not any(base.__module__.startswith(PACKAGE_PREFIX) for base in bases if base)
    step_count = len(steps)
    if raised and raised.pick:  # `pick` is the step that raised, which is not among the `steps`
        step_count += 1

    reference_world = World.of(reference_cast)
    effects = _difference_at_the_start(World.of(cast), reference_world)
    if effects:
        return Difference(
            step=0, steps=step_count, choice="", rule="", has_users_base=has_users_base, **effects._asdict()
        )
    for number, step in enumerate(steps, 1):
        try:
            reference_step = reference_world.step(step.choice, step.now)
        except Impossible as error:
            impossible = tr("this cannot happen there: {reason}", reason=translated(error.reason))
            effects = _Effects(_outcome(step), impossible)
        except RuleFailed:
            return None  # The reference itself raises, so there is nothing to compare with.
        else:
            effects = _difference_in_step(step, reference_step)
            reference_world = reference_step.world
        if effects:
            choice = choice_text(step.choice)
            return Difference(
                step=number,
                steps=step_count,
                choice=choice,
                rule=step.rule,
                has_users_base=has_users_base,
                **effects._asdict(),
            )
    return _instead_of_raising(reference_world, raised, has_users_base) if raised else None


def _instead_of_raising(reference_world: World, raised: RuleFailed, has_users_base: bool) -> Difference | None:
    """Describe what the reference does in the step in which the student's rule raised an error."""
    if raised.pick is None:  # the error did not come from a step, so there is none to repeat
        return None
    try:
        step = reference_world.step(*raised.pick)
    except Impossible, RuleFailed:
        return None
    yours = tr("does not terminate") if raised.never_ends else tr("raises {kind}", kind=type(raised.__cause__).__name__)

    # This compares the reference before and after the step, so `changed.reference` has the new values of its fields.
    changed = _differing_fields(reference_world, step.world, raised.node)
    has_effects = step.outcome != step.rule  # Without effects, the outcome is only the name of the rule.
    reference = changed.reference if changed and not has_effects else _outcome(step)

    is_students_rule = raised.rule in vars(type(raised.process))
    rule = raised.rule if is_students_rule else ""  # The name of an inherited method would mean nothing to the student.
    number = step.world.steps
    choice = choice_text(step.choice)
    return Difference(
        step=number,
        steps=number,
        choice=choice,
        rule=rule,
        yours=yours,
        reference=reference,
        has_users_base=has_users_base,
    )


def with_library_classes(cast: Cast) -> Cast | None:
    """The same nodes, with the library's class in place of each student's class. None if there is no such class."""
    replacements = {name: library_class(student_class) for name, student_class in own_classes(cast).items()}
    if not replacements:
        return None
    parameters = {**cast.parameters, **replacements}
    return recast(replace(cast, parameters=parameters), changes={})  # builds the nodes anew from the parameters


def own_classes(cast: Cast) -> dict[str, type]:
    """The student's node classes among the parameters of a cast, such as {"coordinator": CountingCoordinator}."""
    student_classes: dict[str, type] = {}
    for name, value in cast.parameters.items():
        if not isinstance(value, type):
            continue
        base = library_class(value)
        is_subclass_of_library = base is not None and base is not value
        if is_subclass_of_library:
            student_classes[name] = value
    return student_classes


def library_class(kind: type) -> type[Process] | None:
    """The library's process class that `kind` is or derives from, or None if `kind` is not a process.

    A user's own protocol has no class in the library. There the result is the most basic subclass of `Process`.
    """
    process_classes = [base for base in kind.__mro__ if issubclass(base, Process) and base is not Process]
    for base in process_classes:
        is_shipped = base.__module__.startswith(f"{PACKAGE_PREFIX}protocols.")
        is_wrong_variant = f".{TEACHING}." in base.__module__  # a deliberately buggy class in the course material
        if is_shipped and not is_wrong_variant:
            return base
    return process_classes[-1] if process_classes else None


def _difference_at_the_start(student: World, reference: World) -> _Effects | None:
    """Compare what the nodes of both runs have stored and sent when they start. None if it is the same."""
    for address in reference.processes:
        fields = _differing_fields(student, reference, address)
        if fields:
            return _Effects(f"{address} {fields.yours}", f"{address} {fields.reference}")
    sent_by_student = set(map(str, student.network.flight))
    sent_by_reference = set(map(str, reference.network.flight))
    if sent_by_student == sent_by_reference:
        return None
    only_student = "; ".join(sorted(sent_by_student - sent_by_reference)) or NOTHING
    only_reference = "; ".join(sorted(sent_by_reference - sent_by_student)) or NOTHING
    return _Effects(tr("sends {messages}", messages=only_student), tr("sends {messages}", messages=only_reference))


def _difference_in_step(student: WorldStep, reference: WorldStep) -> _Effects | None:
    """Compare one step of the student's run with the same step of the reference. None if they have the same effects."""
    if student.outcome == reference.outcome:
        return _differing_fields(student.world, reference.world, student.choice.actor or "")
    short = _Effects(_outcome(student), _outcome(reference))
    if short.yours != short.reference:
        return short
    return _Effects(student.outcome, reference.outcome)  # The short form hides the difference.


def _outcome(step: WorldStep) -> str:
    """The effects of a step in their short form."""
    # The rule has `asked` for some effects. Others had waited for the disk, and are `freed` in this step.
    return in_short(step.outcome, *step.asked, *step.freed) or NOTHING


def _differing_fields(student: World, reference: World, address: Address) -> _Effects | None:
    """The fields of a node that have different values in the two worlds, or None if there are none."""
    if address not in student.processes or address not in reference.processes:
        return None
    student_fields = student.processes[address].facts()  # the values of its fields, by name
    reference_fields = reference.processes[address].facts()
    names = [name for name in reference_fields if render(student_fields.get(name)) != render(reference_fields[name])]
    known_names = taught.get()
    if known_names is not None:
        names = [name for name in names if name in known_names]
    # The readable form of a value is tried first. It may hide the difference, which the exact form never does.
    for format_value in (written, render):
        yours = _assignments(names, student_fields, format_value)
        expected = _assignments(names, reference_fields, format_value)
        if yours != expected:
            return _Effects(tr("leaves {fields}", fields=yours), tr("leaves {fields}", fields=expected))
    return None


def _assignments(names: list[str], values: Mapping[str, object], format_value: Callable[[object], str]) -> str:
    """List these fields with their values, as in ``term = 2, voted_for = s1``."""
    return ", ".join(f"{name} = {format_value(values.get(name))}" for name in names)
