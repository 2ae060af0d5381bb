"""Finds the earlier step in which a student's rule has left a field wrong, if a case fails only because of that.

A coordinator that forgets to change its state looks right in that step. It fails later, in a step that may run none of
the student's code. A report about that later step would point away from the mistake.

A field that differs from the library's proves nothing, because other answers are right, too. So we experiment: the case
is played again, and after each step the field gets the value that the library's rule would have left. The field is
blamed only if the case then passes.
"""

from collections.abc import Callable, Collection, Container, Sequence
from dataclasses import fields, is_dataclass
from inspect import Signature, getattr_static, getmembers_static, isfunction
from typing import Any, NamedTuple

from consensus_lab.grading.difference_from_library import library_class
from consensus_lab.grading.pictures.values import is_collection, is_plain, names_in_code
from consensus_lab.grading.promises import due
from consensus_lab.grading.promises.mistakes import are_brief
from consensus_lab.grading.promises.short_forms import short
from consensus_lab.grading.promises.single_node import SingleNode
from consensus_lab.grading.promises.trial import Broken, Trial
from consensus_lab.kernel import Context, Process
from consensus_lab.kernel.failure import reached
from consensus_lab.kernel.introspection import signature_of
from consensus_lab.kernel.python_errors import followed
from consensus_lab.language.sentences import tr


class WrongField(NamedTuple):
    """A field to which the library's rule gives another value than the student's rule."""

    step: int  # the number of the node's step, counted from 1
    name: str
    is_unchanged: bool  # whether the student's rule has left the field as it was


class OverriddenRule(NamedTuple):
    """The two versions of a method."""

    own: object
    original: object


def earlier_failure(failed: Trial, taught: Container[str]) -> tuple[Trial, Broken] | None:
    """Play a failed case again up to its first wrong field, and let it fail there. None if no such field is to blame.

    Only a field whose name is `taught` can be blamed.
    """
    library_process = library_class(failed.kind) or Process
    rules = _rules_that_change_state(failed.kind, library_process)
    culprit = _first_wrong_field(failed, taught) if rules else None
    if culprit is None:
        return None
    assert failed.played is not None
    requirement, arguments = failed.played

    def shortened_requirement(trial: Trial, **values: Any) -> None:
        trial.after_step = _failing_at(culprit, trial, failed.why or failed.reason, rules, taught)
        requirement(trial, **values)

    trial = failed.repeated()
    trial.played = (shortened_requirement, arguments)
    try:
        shortened_requirement(trial, **arguments)
    except Broken as error:
        return trial, error
    return None


def _rules_that_change_state(student_class: type, library_process: type) -> list[OverriddenRule]:
    """The methods that the student has overridden, and that return nothing.

    A method that returns a value is not meant to change any field, so a report must not say that it should have.
    """
    rules = []
    for name, library_rule in getmembers_static(library_process, isfunction):
        own_rule = getattr_static(student_class, name)
        returns_nothing = signature_of(library_rule).return_annotation in ("None", Signature.empty)
        if own_rule is not library_rule and returns_nothing and not name.startswith("__"):
            rules.append(OverriddenRule(own_rule, library_rule))
    return rules


def _first_wrong_field(failed: Trial, taught: Container[str]) -> WrongField | None:
    unaided = _Replay(failed, corrected=())
    last_step = unaided.step_count
    earlier = [wrong for wrong in unaided.wrong_fields if wrong.step < last_step]
    suspects = [wrong for wrong in earlier if wrong.name in taught]
    if unaided.passes or not suspects:
        return None

    def is_cured_by(names: Collection[str]) -> bool:
        # If only the correction of the failing step itself helps, the report about that step is the right one.
        is_earlier_step_to_blame = _Replay(failed, names, until=last_step).has_passed_check_of(unaided)
        return is_earlier_step_to_blame and _Replay(failed, names).passes

    for name in dict.fromkeys(wrong.name for wrong in suspects):
        if is_cured_by([name]):
            return next(wrong for wrong in suspects if wrong.name == name)
    # One missing call, such as that of `restore`, can leave several fields wrong. Blame the first one that matters.
    all_names = {wrong.name for wrong in earlier}
    if len(all_names) > 1 and is_cured_by(all_names):
        return next((wrong for wrong in suspects if not is_cured_by(all_names - {wrong.name})), None)
    return None


class _Replay:
    """One more play of a failed case, in which the `corrected` fields get the library's values after each step.

    With `until`, that step and the later ones are left as they are.
    """

    def __init__(self, failed: Trial, corrected: Collection[str], until: int | None = None) -> None:
        self.step_count = 0
        self.wrong_fields: list[WrongField] = []
        self.passes = False
        self._corrected = corrected
        self._until = until
        self._library_class = library_class(failed.kind) or Process

        assert failed.played is not None
        requirement, arguments = failed.played
        self._trial = failed.repeated()
        self._trial.on_step = self._take_step
        try:
            requirement(self._trial, **arguments)
            self.passes = True
        except StopIteration:  # The case has come so far that it wants more random values than were drawn.
            self.passes = True
        except Exception, Broken:
            pass

    def has_passed_check_of(self, other: _Replay) -> bool:
        """Whether this replay has gone beyond the step in which the other one has failed."""
        return self.passes or self.step_count > other.step_count

    def _take_step(self, node: SingleNode, message: Any, ctx: Context) -> None:
        self.step_count += 1
        before = node.process.clone()
        reference = node.process.clone()
        reference.__class__ = self._library_class
        reference.receive(message, Context(ctx.me, ctx.sender))
        node.process.receive(message, ctx)

        may_correct = self._until is None or self.step_count < self._until
        for name in _comparable_fields(reference):
            found = getattr(node.process, name)
            expected = getattr(reference, name)
            if found == expected:
                continue
            is_unchanged = found == getattr(before, name)
            self.wrong_fields.append(WrongField(self.step_count, name, is_unchanged))
            if may_correct and name in self._corrected:
                setattr(node.process, name, expected)


def _comparable_fields(process: Any) -> Sequence[str]:
    """The fields that hold plain values and collections. Two copies of any other object may never be equal."""
    names = [field.name for field in fields(process)] if is_dataclass(process) else []
    return [name for name in names if is_plain(getattr(process, name)) or is_collection(getattr(process, name))]


def _unused_helper(process: Process, field: str, rules: Sequence[OverriddenRule], taught: Container[str]) -> str:
    """A method that deals with this field, and that the library's rule calls but the student's does not, or ""."""
    for rule in rules:
        for name in names_in_code(rule.original):
            is_unused = name in taught and name not in names_in_code(rule.own)
            if is_unused and any(field in code.co_names for code in reached(process, name)):
                return name
    return ""


def _failing_at(
    culprit: WrongField, trial: Trial, consequence: str, rules: Sequence[OverriddenRule], taught: Container[str]
) -> Callable[[SingleNode], None]:
    """Return a function for `Trial.after_step` that fails the case in the step of this field."""
    step_count = 0

    def after_step(node: SingleNode) -> None:
        nonlocal step_count
        step_count += 1
        if step_count != culprit.step:
            return
        name = culprit.name
        found = short(getattr(node.process, name))
        why = tr("Because of that, a later step breaks this requirement: {why}", why=consequence)
        # The library's value is not demanded, because another right answer may keep this field differently.
        demands = (due.blames_field(name), due.does(tr("leaves self.{name} as the later steps need it", name=name)))
        if not culprit.is_unchanged and not are_brief(getattr(node.process, name)):
            trial.fail("it set self.{name} to a wrong value. {why}", *demands, name=name, why=why)
        if not culprit.is_unchanged:
            trial.fail(
                "it set self.{name} to the wrong value {found}. {why}", *demands, name=name, found=found, why=why
            )
        helper = _unused_helper(node.process, name, rules, taught)
        if helper:
            why = followed(why, tr("Is a call to self.{method} missing?", method=helper))
        trial.fail(
            "it did not update self.{name}, which is still {found}. {why}", *demands, name=name, found=found, why=why
        )

    return after_step
