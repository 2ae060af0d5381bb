"""Lint: finds what keeps a process from being searched and replayed, and says what to do instead.

A rule must depend only on its state and its message. Searches, replays and all arguments about a protocol rely on that.
`source` and `rules` read the text of a class without running it. `trial` runs it.
"""

from consensus_lab.check.lint.rules import (
    is_nondeterministic,
    is_not_awaited,
    is_wrong_on_servers,
    lint_recipes,
    lint_source,
)
from consensus_lab.check.lint.source import Finding, Source, sorted_findings
from consensus_lab.check.lint.trial import Trial, TrialStep, differences, try_out

__all__ = [
    "Finding",
    "Source",
    "Trial",
    "TrialStep",
    "differences",
    "is_nondeterministic",
    "is_not_awaited",
    "is_wrong_on_servers",
    "lint_recipes",
    "lint_source",
    "sorted_findings",
    "try_out",
]
