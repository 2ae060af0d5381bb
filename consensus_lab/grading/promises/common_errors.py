"""Names the likely cause of an error that beginners often make: a misspelt name, or a forgotten await."""

from __future__ import annotations

import traceback
from collections.abc import Iterable
from difflib import get_close_matches

from consensus_lab.kernel.failure import is_users_file, where_raised
from consensus_lab.language.sentences import tr, translated
from consensus_lab.sim import RuleFailed


def what_raised(failure: RuleFailed, told: str = "") -> str:
    """The sentence for a rule that has raised an error in a run. `told` is one that lacks only the advice."""
    error, kind = failure.__cause__ or failure, type(failure.process)
    if failure.rule == "restore" and "has no restore()" in str(error):
        why = tr("After a crash, a node reads its journal with restore(self, record).")
        return f"{why} {missing_rule(kind, 'restore', vars(kind))}"
    sentence, line = str(failure), where_raised(failure.process, failure.rule, error)
    if line and is_users_file(line.filename) and failure.rule not in vars(kind) and line.name in vars(kind):
        sentence = sentence.replace(f"rule {failure.rule} ", f"rule {line.name} ", 1)  # the library's rule called it
    return with_advice(told or translated(sentence), error)


def with_advice(sentence: str, error: BaseException) -> str:
    """The sentence about this error, and a question if its cause can be guessed."""
    if isinstance(error, TypeError | AttributeError) and "'coroutine'" in str(error):
        return tr("{sentence} Is an await missing?", sentence=sentence)
    if isinstance(error, AttributeError | NameError) and error.name:
        known = [name for name in _names_at(error) if not name.startswith("_")]
        if error.name not in known and (close := get_close_matches(error.name, known, 1, 0.75)):
            return tr("{sentence} Did you mean {name}?", sentence=sentence, name=close[0])
    return sentence


def missing_rule(kind: type, rule: str, own: Iterable[str]) -> str:
    """The sentence for a class that lacks a rule. `own` are the names that the student has defined in it."""
    names = {name.lower(): name for name in own if name != rule and not name.startswith("__")}
    if close := get_close_matches(rule, names, 1, 0.7):
        misspelt = "{exercise} has no method {rule}, but it has {found}. If that is your rule, rename it to {rule}."
        return tr(misspelt, exercise=kind.__name__, rule=rule, found=names[close[0]])
    deleted = "{exercise} has no method {rule} of its own. Is it deleted, misspelt, or wrongly indented?"
    return tr(deleted, exercise=kind.__name__, rule=rule)


def _names_at(error: AttributeError | NameError) -> list[str]:
    if isinstance(error, AttributeError):
        return dir(error.obj)
    last = list(traceback.walk_tb(error.__traceback__))[-1:]
    return [name for frame, _ in last for name in (*frame.f_locals, *frame.f_globals, *frame.f_builtins)]
