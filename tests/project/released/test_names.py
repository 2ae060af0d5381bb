"""The public names of the latest release are still there and take the same arguments, unless they are withdrawn."""

import importlib
import inspect
import re
from annotationlib import Format
from collections.abc import Iterator
from inspect import Parameter, Signature
from typing import Any

import pytest

from tests.project.released.history import LAST_RELEASE, REPO
from tests.project.released.record import members_of
from tests.project.released.withdrawn import ADVICE, lines_of, withdrawn

BY_POSITION = (Parameter.POSITIONAL_ONLY, Parameter.POSITIONAL_OR_KEYWORD)
COLLECTING = (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD)


def imported(module: str, name: str) -> Any:
    """The module, or this name in it. None if it is gone."""
    try:
        found = importlib.import_module(module)
    except ModuleNotFoundError:
        return None
    return getattr(found, name, None) if name else found


def lost_names(lines: list[str]) -> Iterator[str]:
    """The lines are those of names.txt."""
    for line in lines:
        module, name, parameters = re.fullmatch(r"(\S+) ?(\w*)(.*)", line).groups()
        found = imported(module, name)
        if found is None:
            yield f"{module}: {name or module}"
        elif parameters:
            for parameter in broken_parameters(
                signature_from(parameters), inspect.signature(found, annotation_format=Format.STRING)
            ):
                yield f"{module}: {name}({parameter}=)"


def lost_members(lines: list[str]) -> Iterator[str]:
    """The lines are those of members.txt. A class that is gone as a whole is one of the lost names."""
    for module, name, *members in map(str.split, lines):
        found = imported(module, name)
        if found is not None:
            for member in set(members) - members_of(found):
                yield f"{module}: {name}.{member}"


def signature_from(parameters: str) -> Signature:
    names: dict[str, Any] = {}
    exec(f"def recorded{parameters}: pass", names)
    return inspect.signature(names["recorded"])


def broken_parameters(before: Signature, now: Signature) -> set[str]:
    """Those that a caller can no longer pass by position, pass by name, or leave out. `_names` are private."""
    old = {name: each for name, each in before.parameters.items() if not name.startswith("_")}
    new = {name: each for name, each in now.parameters.items() if not name.startswith("_")}
    positional = [name for name in old if old[name].kind in BY_POSITION]
    broken = {name for name in positional if name not in new}

    old_order = [name for name in positional if name in new]  # Withdrawing one of them moves the later ones up.
    new_order = [name for name in new if new[name].kind in BY_POSITION]
    for position, name in enumerate(old_order):
        if new_order[position : position + 1] != [name]:
            broken.add(name)

    takes_any_keyword = any(each.kind is Parameter.VAR_KEYWORD for each in new.values())
    if not takes_any_keyword:
        broken |= old.keys() - new.keys()

    for name, parameter in new.items():
        was_required = name in old and _is_required(old[name])
        if _is_required(parameter) and not was_required:
            broken.add(name)
    return broken


def _is_required(parameter: Parameter) -> bool:
    return parameter.default is Parameter.empty and parameter.kind not in COLLECTING


def test_exactly_the_withdrawn_names_are_gone():
    lost = {*lost_names(lines_of("names.txt")), *lost_members(lines_of("members.txt"))}
    listed = {entry for entry in withdrawn() if not entry.startswith("consensus-lab")}
    assert lost == listed, ADVICE


def test_the_upgrade_notes_name_all_that_is_withdrawn():
    since_the_release = (REPO / "CHANGELOG.md").read_text("utf-8").partition(f"\n## {LAST_RELEASE}\n")[0]
    notes = since_the_release.partition("\n### Upgrade notes\n")[2].partition("\n### ")[0]
    names = {entry.partition(": ")[2] for entry in withdrawn()}
    assert sorted(name for name in names if f"`{name}`" not in notes) == []


def test_a_lost_module_name_or_member_is_noticed():
    names = ["consensus_lab.gone", "consensus_lab.kernel Gone", "consensus_lab.kernel.quorum Weighted(weights, gone)"]
    assert list(lost_names(names)) == [
        "consensus_lab.gone: consensus_lab.gone",
        "consensus_lab.kernel: Gone",
        "consensus_lab.kernel.quorum: Weighted(gone=)",
    ]
    assert list(lost_members(["consensus_lab.kernel Append gone record"])) == ["consensus_lab.kernel: Append.gone"]


@pytest.mark.parametrize(
    ("now", "broken"),
    [
        ("(a, b=..., new=..., *, c=..., _private)", set()),
        ("(a, b=..., **keywords)", set()),
        ("(a, b=...)", {"c"}),
        ("(b=..., **keywords)", {"a"}),
        ("(a, b, *, c=...)", {"b"}),
        ("(a, *, b=..., c=...)", {"b"}),
        ("(a, b=..., *, c=..., new)", {"new"}),
    ],
)
def test_a_parameter_that_breaks_a_caller_is_noticed(now: str, broken: set[str]):
    assert broken_parameters(signature_from("(a, b=..., *, c=...)"), signature_from(now)) == broken
