"""What programs imported from a released version is still there, and takes the same arguments."""

import importlib
import inspect
import re
from collections import defaultdict
from typing import Any
from unittest.mock import patch

import pytest

from consensus_lab.check.linearizability import MODELS
from consensus_lab.zookeeper.wire.opcodes import OpCode
from tests.released.conftest import RELEASES
from tests.released.record import members_of

RESULTS = {"Failure", "Finding"}
"""Only the package makes these: their fields can be read by the old names, which is enough."""


def recorded() -> dict[str, list[str]]:
    """The lines of all releases, by the package that they are about."""
    files = (file for release in RELEASES for file in release.glob("*.txt") if file.stem in ("names", "modules"))
    found = defaultdict(list)
    for line in sorted({line for file in files for line in file.read_text("utf-8").splitlines()}):
        found[".".join(line.split()[0].split(".")[:2])].append(line)
    return found


RECORDED = recorded()


@pytest.mark.parametrize("package", RECORDED)
def test_each_name_can_be_imported_and_takes_the_same_arguments(package: str):
    for line in RECORDED[package]:
        try:
            is_kept(line)
        except (AssertionError, ImportError) as error:
            error.add_note(f"released as: {line}")
            raise


def is_kept(line: str) -> None:
    module, name, signature = re.fullmatch(r"(\S+)(?: (\w+)(.*))?", line).groups()
    found: dict[str, Any] = {}
    exec(f"from {module} import {name}" if name else f"import {module}", found)
    if name in RESULTS:
        assert set(re.findall(r"\w+", signature)) <= set(dir(found[name])) | set(found[name].__dataclass_fields__)
    elif signature:
        exec(f"def recorded{signature}: pass", found)
        accepts(inspect.signature(found[name]), inspect.signature(found["recorded"]))


def accepts(now: inspect.Signature, before: inspect.Signature) -> None:
    """Whatever could be passed can be passed still: by position, by name, or not at all. `_names` are private."""
    now, before = (
        each.replace(parameters=[one for name, one in each.parameters.items() if not name.startswith("_")])
        for each in (now, before)
    )
    required = {
        name for name, one in now.parameters.items() if one.default is one.empty and one.kind.value in (0, 1, 3)
    }
    optional = {name for name, one in before.parameters.items() if one.default is not one.empty}
    assert not required & optional, "it had a default"
    assert required <= set(before.parameters), "it was not needed"
    positional = [name for name, one in before.parameters.items() if one.kind.value < 2]
    assert [name for name, one in now.parameters.items() if one.kind.value < 2][: len(positional)] == positional
    if not any(one.kind is one.VAR_KEYWORD for one in now.parameters.values()):
        assert set(before.parameters) <= set(now.parameters)


def test_each_public_class_still_has_its_methods_and_fields():
    files = [file for release in RELEASES for file in release.glob("members.txt")]
    lines = [line for file in files for line in file.read_text("utf-8").splitlines()]
    assert lines
    lost = {
        f"{module}.{name}": set(members) - members_of(getattr(importlib.import_module(module), name))
        for module, name, *members in map(str.split, lines)
    }
    assert {name: members for name, members in lost.items() if members} == {}


def test_importing_an_old_submodule_does_not_hide_the_function_of_the_same_name():
    is_kept("consensus_lab.zookeeper.simulation.cast")
    is_kept("consensus_lab.zookeeper.simulation cast(clients=...)")


def test_a_star_imports_everything_from_an_old_path():
    found: dict[str, Any] = {}
    exec("from consensus_lab.zookeeper.opcodes import *", found)
    assert found["OpCode"] is OpCode


def test_the_table_of_models_can_be_changed_like_the_dictionary_that_it_was():
    before = MODELS.copy()
    with patch.dict(MODELS, mine=MODELS["kv"]):
        del MODELS["znode"]
        assert set(MODELS) ^ set(before) == {"mine", "znode"}
        assert "znode" not in MODELS
        assert (MODELS | {"more": None})["mine"] is before["kv"]
    assert dict(MODELS) == before
