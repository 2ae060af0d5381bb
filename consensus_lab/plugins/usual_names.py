"""Reads a protocol's name as people type it: in any case, or as the abbreviation that its descriptor lists."""

import os
import re

from consensus_lab.plugins.descriptor import built_in, descriptors

NAME = re.compile(r"(?P<before>lecture/)?(?P<protocol>[\w-]+?)(?P<after>(?(before)(-\d+)?|([/:][^.]*(@[\d.]+)?)?))")
"""A name that begins with a protocol: ``2PC``, ``2pc/commits``, ``3pc:first-attempt`` or ``lecture/Paxos-1``."""


def protocol_called(word: str) -> str:
    """The name of the protocol that this word means. Any other word is returned as it is."""
    if word in built_in():  # first, because it takes a while to ask the installed packages
        return word
    subjects = descriptors()
    if any(subject.name == word for subject in subjects):
        return word
    # A protocol's own name wins over another one's abbreviation.
    names = {short.casefold(): subject.name for subject in reversed(subjects) for short in subject.abbreviations}
    names |= {subject.name.casefold(): subject.name for subject in subjects}
    return names.get(word.casefold(), word)


def spelled_out(typed: str) -> str:
    """The name of a protocol, story, free board or lecture as the catalog has it. A user's file keeps its name."""
    parts = NAME.fullmatch(typed)
    if parts is None or os.path.isfile(typed):
        return typed
    return (parts["before"] or "") + protocol_called(parts["protocol"]) + parts["after"]
