"""A student reads a class beside its source: each says which paper and section, or what in Apache's code, it is."""

import importlib
import pkgutil
import re
from collections.abc import Iterator

import pytest

from consensus_lab import protocols

OURS = ("ping", "copies", "clocks", "transactions", "voting", "replicated_log", "atomic_commit", "single_decree")
"""Made for the first chapters and for the projects: no paper describes them."""
SOURCE = re.compile(r"\((19|20)\d\d\)[^.;]*\bsections? \d|Apache ZooKeeper 3\.9, [A-Z]\w+")


def public_classes() -> Iterator[type]:
    """Roles, messages, records, enums and helpers: every class that a module of a protocol defines and offers."""
    for module in pkgutil.walk_packages(protocols.__path__, f"{protocols.__name__}."):
        for name, kind in vars(importlib.import_module(module.name)).items():
            if isinstance(kind, type) and kind.__module__ == module.name and not name.startswith("_"):
                yield kind


def has_a_source(kind: type) -> bool:
    """Whether its protocol cites one. Wrong variants in `teaching` are no paper's."""
    folder, module, *_ = named(kind).split(".")
    cites = re.search(r"\((19|20)\d\d\)|Apache", importlib.import_module(f"{protocols.__name__}.{folder}").__doc__)
    return bool(cites) and folder not in OURS and module != "teaching"


def named(kind: type) -> str:
    return f"{kind.__module__.removeprefix(f'{protocols.__name__}.')}.{kind.__name__}"


@pytest.mark.parametrize("kind", list(filter(has_a_source, public_classes())), ids=named)
def test_every_public_class_names_its_source(kind: type):
    docstring = " ".join((vars(kind).get("__doc__") or "").split())
    assert SOURCE.search(docstring), "its paper (year) and section, or Apache ZooKeeper 3.9 and its class there"


def test_the_protocols_from_papers_are_held_to_this():
    held = {named(kind).partition(".")[0] for kind in public_classes() if has_a_source(kind)}
    assert held >= {"two_phase_commit", "three_phase_commit", "paxos", "multi_paxos", "election", "zab"}
