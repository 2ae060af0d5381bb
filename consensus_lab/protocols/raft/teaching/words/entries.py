"""The names of entries, and the colors of terms."""

from collections.abc import Collection

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Tone
from consensus_lab.protocols.raft import messages as m
from consensus_lab.protocols.replicated_log.messages import name_of

TONES: tuple[Tone, ...] = (
    "ink",
    "blue",
    "violet",
    "teal",
    "pink",
    "olive",
    "brown",
    "green",
)
"""The colors of terms. With eight, no two terms of Figure 7 look alike."""
SHORT_NAME = 4
"""A command with at most so many letters fits into a phrase, such as "lacks A"."""


def tone_of_term(term: int) -> Tone:
    return TONES[term % len(TONES)] if term else "grey"


def name_of_entry(entry: m.Entry, index: int) -> str:
    """What an entry holds, in a word.

    The entries with which a run begins have no name. Their commands, such as ``4.6``,
    only repeat the entry's term and index.
    """
    if entry.members:
        return tr("members")
    if entry.command is None:
        return tr("no-op")
    is_initial = entry.command == f"{entry.term}.{index}".encode()
    return "" if is_initial else name_of(entry.command)


def name_of_change(old_members: Collection[str], members: Collection[str]) -> str:
    """A name such as "add s5"."""
    changes = []
    for member in sorted(set(old_members) ^ set(members)):
        text = "add {server}" if member in members else "remove {server}"
        changes.append(tr(text, server=member))
    return " ".join(changes)


def short_name(entry: m.Entry, index: int) -> str:
    """The name of an entry's command. It is "" if there is none, or if it is long."""
    name = "" if entry.command is None else name_of_entry(entry, index)
    return name if len(name) <= SHORT_NAME else ""
