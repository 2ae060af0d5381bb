"""A problem in a user's code, with its place and its correction."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass


@dataclass(frozen=True, order=True)
class Finding:
    """`file` and `line` say where, `what` is wrong, and `remedy` is what to do instead."""

    file: str
    line: int
    what: str
    remedy: str

    def __str__(self) -> str:
        return f"{self.file}:{self.line}: {self.what}\n    {self.remedy}"


def sorted_findings(findings: Iterable[Finding]) -> list[Finding]:
    """Sorted by place, without duplicates."""
    return sorted(set(findings))
