"""Skeen's conditions as a table: each local state, its concurrency set, and whether it may block."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable

from consensus_lab.analysis.concurrency_sets import Local, Structure, structure
from consensus_lab.grading.stories.questions import markdown_table
from consensus_lab.language.sentences import tr


def concurrency_table(name: str) -> str:
    """A row for each local state of a commit protocol."""
    headings = (tr("While one process is"), tr("others may be"), tr("all voted yes"), tr("next states"), "")
    return markdown_table([headings, *map(_row, structure(name))])


def _row(state: Structure) -> tuple[str, ...]:
    return (
        f"**{state.local}**",
        _grouped(state.beside),
        tr("yes") if state.committable else tr("not known"),
        ", ".join(sorted(state.follows)) or tr("nothing"),
        _verdict(state),
    )


def _grouped(locals_: Iterable[Local]) -> str:
    by_role: dict[str, list[str]] = defaultdict(list)
    for local in locals_:
        by_role[local.role].append(local.state)
    return "; ".join(f"{role} {', '.join(sorted(states))}" for role, states in sorted(by_role.items()))


def _verdict(state: Structure) -> str:
    found = []
    if state.sees_both:
        found.append(tr("**others may have committed, others may have aborted**"))
    if state.commits_in_doubt:
        found.append(tr("**others may have committed, and this state does not know that all voted yes**"))
    return "; ".join(found)
