"""The names that the code editor suggests after a dot, such as the methods of `ctx`."""

import inspect
from annotationlib import Format, get_annotations
from dataclasses import is_dataclass

from consensus_lab.kernel import Context, Process
from consensus_lab.kernel.introspection import signature_of
from consensus_lab.presentation.labels import Looks

FOR_HOSTS = ("effects", "now", "refusal")
"""The members of a Context that only the code which runs the rules needs. The editor does not suggest them."""
FOR_SCREENS = tuple(Looks.__annotations__)
"""What `shown` attaches to a class of messages. No rule needs these, and some are missing until a board is imported."""


def members_of(owner: type) -> dict[str, str]:
    """Return the public members of a class, each with a detail: the type of a field, or the parameters of a method.

    Docstrings are left out, because a rule's docstring is often the answer to an exercise.
    """
    is_message = is_dataclass(owner) and not issubclass(owner, Process)
    details: dict[str, str] = {}
    for base in reversed(owner.__mro__):  # A subclass comes later, so its members replace those of its bases.
        if base.__module__ == "builtins":
            continue
        for name, value in vars(base).items():
            if not (is_message and name in FOR_SCREENS):
                details[name] = _parameters_in_brackets(value)
        for name, annotation in get_annotations(base, format=Format.STRING).items():
            details[name] = annotation
    hidden = FOR_HOSTS if owner is Context else ()
    # The order of the bases' members depends on what has been imported, because an import may add a base to a class.
    return {name: details[name] for name in sorted(details) if not name.startswith("_") and name not in hidden}


def _parameters_in_brackets(member: object) -> str:
    """Return a text such as "(ctx, message)" for a method, without `self`, and "" for any other member."""
    if not inspect.isfunction(member):
        return ""
    parameters = list(signature_of(member).parameters)[1:]
    return f"({', '.join(parameters)})"
