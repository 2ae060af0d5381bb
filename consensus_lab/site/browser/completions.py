"""What the editor offers after a dot."""

from __future__ import annotations

import inspect

from consensus_lab.kernel import Context

FOR_HOSTS = ("effects", "now", "refusal")
"""The members of a Context that no rule should use."""


def members_of(kind: type) -> dict[str, str]:
    """The public fields of a class with their types, and its methods with their parameters in brackets.

    Docstrings are left out, because that of a rule often is the answer to an exercise.
    """
    found: dict[str, str] = {}
    for base in reversed(kind.__mro__):
        if base.__module__ == "builtins":
            continue
        for name, value in vars(base).items():
            parameters = list(inspect.signature(value).parameters)[1:] if inspect.isfunction(value) else None
            found[name] = "" if parameters is None else f"({', '.join(parameters)})"
        found |= {name: hint if isinstance(hint, str) else "" for name, hint in inspect.get_annotations(base).items()}
    hidden = FOR_HOSTS if kind is Context else ()
    return {name: detail for name, detail in found.items() if not name.startswith("_") and name not in hidden}
