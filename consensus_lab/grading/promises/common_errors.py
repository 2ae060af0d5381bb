"""Describes an error that a student's rule has raised, and names its likely cause, such as a misspelled rule."""

from collections.abc import Iterable
from difflib import get_close_matches
from pathlib import Path

from consensus_lab.grading.findings import plain_reason
from consensus_lab.kernel import Process
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.failure import WrongReturn, is_users_file, last_own_line, stuck_line, where_raised
from consensus_lab.kernel.python_errors import explained
from consensus_lab.language.sentences import tr, translated
from consensus_lab.sim import RuleFailed


def what_raised(failure: RuleFailed, description: str = "") -> str:
    """Describe a rule that has raised an error in a run, and add advice on that error.

    A caller that already has a translated `description` of the failure can pass it, so that only the advice is added.
    """
    error = failure.__cause__ or failure
    process_class = type(failure.process)
    defined_names = vars(process_class)
    if failure.rule == "restore" and hasattr(error, "unreadable_record"):
        if process_class.restore is not Process.restore:
            return plain_reason(_wrote_unreadable(error.unreadable_record), process_class.__name__)
        why = tr("After a crash, a node reads its journal with restore(self, record).")
        return f"{why} {missing_rule(process_class, 'restore', defined_names)}"

    sentence = str(failure)
    frame = where_raised(failure.process, failure.rule, error)
    is_rule_inherited = failure.rule not in defined_names
    if is_rule_inherited and frame and is_users_file(frame.filename) and frame.name in defined_names:
        # An inherited rule has called a method of the student's. Name that method, which the student can change.
        sentence = sentence.replace(f"rule {failure.rule} ", f"rule {frame.name} ", 1)
    return explained(description or translated(sentence), error)


def it_raised(error: BaseException, files: set[str]) -> str:
    """Describe an unexpected error in a property-based test, with its line in the student's `files` if it has one.

    The sentence calls the student's method "it". The caller puts the method's name in its place.
    """
    if stuck := stuck_line(error, files):
        return translated(f"{error} ({Path(stuck.filename).name}, line {stuck.lineno})")
    if isinstance(error, TimeLimit | WrongReturn):
        return translated(str(error))  # these errors are already sentences for the student
    error_text = f"{type(error).__name__}: {error}".removesuffix(": ")
    frame = last_own_line(error, files)
    if frame is None and hasattr(error, "unreadable_record"):
        return _wrote_unreadable(error.unreadable_record)
    if frame is None:
        return tr(
            "the calling code could not continue with what it returned or left behind ({error}).", error=error_text
        )
    place = tr("{file}, line {number}", file=Path(frame.filename).name, number=frame.lineno)
    sentence = tr("it raised {error} ({place}).", error=error_text, place=place)
    return explained(sentence, error)


def _wrote_unreadable(record: object) -> str:
    """Describe a record that `Process.restore` has rejected, such as a message's field in place of the message."""
    return tr(
        "it wrote a value of type {kind} to disk, which restore() cannot read after a crash. "
        "Check what you pass to ctx.force or ctx.append.",
        kind=type(record).__name__,
    )


def missing_rule(student_class: type, rule: str, defined_names: Iterable[str]) -> str:
    """Say that a class lacks a rule. If one of its `defined_names` is similar, suggest renaming that one."""
    names_by_lowercase = {}
    for name in defined_names:
        if name != rule and not name.startswith("__"):
            names_by_lowercase[name.lower()] = name

    matches = get_close_matches(rule, names_by_lowercase, n=1, cutoff=0.7)
    if matches:
        misspelled = "{exercise} has no method {rule}, but it has {found}. If that is your rule, rename it to {rule}."
        return tr(misspelled, exercise=student_class.__name__, rule=rule, found=names_by_lowercase[matches[0]])
    deleted = "{exercise} has no method {rule} of its own. Was it deleted, misspelled, or indented incorrectly?"
    return tr(deleted, exercise=student_class.__name__, rule=rule)
