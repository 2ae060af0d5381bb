"""The invariants of two-phase commit: AC1 to AC4 of atomic commitment. It may block, so none is about waiting."""

from consensus_lab.protocols.commitment import INVARIANTS

__all__ = ["INVARIANTS"]
