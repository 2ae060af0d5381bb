"""Finds the protocols that have wrong answers."""

from consensus_lab.plugins.descriptor import built_in


def protocols_with_bank() -> tuple[str, ...]:
    """Their names, in the order of the course."""
    return tuple(name for name, own in built_in().items() if own.wrong_variants)
