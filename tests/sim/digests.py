"""A short digest of a run, for tests that pin what a seed plays."""

import hashlib
import re
from collections.abc import Iterable

from consensus_lab.kernel.notation import without_defaults
from consensus_lab.plugins.catalogue import words_of


def digest_of(lines: Iterable[str], protocol: str) -> str:
    """It leaves out the names of fields, and the fields that have their defaults, so a new field changes no digest."""
    words = words_of(protocol)
    values = "\n".join(re.sub(r"\w+=", "", without_defaults(line, words)) for line in lines)
    return hashlib.sha256(values.encode()).hexdigest()[:16]
