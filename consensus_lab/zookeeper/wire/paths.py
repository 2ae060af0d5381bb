"""Validates the paths of nodes, and finds their parents. (Apache: PathUtils.java.)"""

import re
from collections.abc import Iterator

# The characters that a name must not contain. Java sees every character from U+10000 on
# as a pair of surrogates, so those are forbidden, too.
_FORBIDDEN = "/\0-\x1f\x7f-\x9f\ud800-\uf8ff\ufff0-\U0010ffff"
# A component is a slash and a name. The lookahead excludes the names "." and "..".
_COMPONENT = rf"/(?!\.\.?(?:/|\Z))[^{_FORBIDDEN}]+"
_VALID = re.compile(rf"/|(?:{_COMPONENT})+")

INVALID_NAMES = frozenset({"", ".", ".."})
ROOT = "/"
PROC = "/zookeeper"
QUOTA = "/zookeeper/quota"
CONFIG = "/zookeeper/config"
SPECIAL = frozenset({ROOT, PROC, QUOTA, CONFIG})
"""The nodes that exist in every tree and cannot be deleted."""

NO_PATH = ""
"""Stands in for a null path when paths are checked. Both are invalid."""


def is_valid(path: str) -> bool:
    """Return whether a path is valid.

    It must be absolute, without empty or relative parts and without a slash at the end,
    and all characters must be allowed.
    """
    return _VALID.fullmatch(path) is not None


def is_plain_name(name: str) -> bool:
    """Return whether an ASCII name gives a valid path below a valid parent.

    This check is faster than `is_valid`.
    """
    return name.isprintable() and name not in INVALID_NAMES


def parent_of(path: str) -> str:
    """Return the path of a node's parent: "/a" for "/a/b", and "" for "/a".

    The root is "" here, as in snapshots. Raises ValueError for a path without a slash.
    """
    return path[: path.rindex("/")]


def ancestors(path: str) -> Iterator[str]:
    """Yield every path above this one, from the parent up to the root."""
    while path != ROOT:
        path = parent_of(path) or ROOT
        yield path
