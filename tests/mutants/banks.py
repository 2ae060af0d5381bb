"""Finds the protocols that have wrong answers."""

from importlib.util import find_spec

from consensus_lab.scenarios.catalogue import protocols


def protocols_with_bank() -> tuple[str, ...]:
    """Their names, in the order of the course."""
    return tuple(name for name in protocols() if find_spec(f"consensus_lab.mutants.{name.replace('-', '_')}"))
