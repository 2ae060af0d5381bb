"""Pins the libraries of a kit, and those that they need, to the versions that the teacher has installed.

That way a kit gives the same marks all term as when she tried it. But it may run on another system or Python than hers,
so each pin has a marker that says where it applies. Elsewhere, pip chooses among the declared versions.

A library's metadata doesn't say for which Pythons it has wheels. So for a compiled library, pyproject.toml must allow
only versions that have wheels for the kit's Python, and a version that it doesn't allow is never pinned.
"""

import re
import tomllib
from collections.abc import Iterator
from contextlib import suppress
from importlib.metadata import Distribution, PackageNotFoundError, distribution, requires

from packaging.markers import Marker
from packaging.requirements import Requirement
from packaging.specifiers import SpecifierSet
from packaging.utils import canonicalize_name

from consensus_lab.grading.lessons import PACKAGE

PYTHONS = range(11, 100)
"""The minor versions of Python 3 on which this package may run."""
ONLY_FOR_THE_SITE = ("certifi", "mkdocs", "mkdocs-material")
"""A kit has no course site, so it does not install the libraries that build it."""
EXTRA = re.compile(r'(?: and )?extra == "([^"]+)"$')
"""Matches the end of a marker that belongs to an extra, as in ``python_version < "3.12" and extra == "fast"``."""

Conditions = frozenset[str]
"""Markers that must all hold."""
Line = tuple[str, Conditions]
"""A requirement without a marker, and where it applies."""


def requirements() -> list[str]:
    """Return all that this package needs, as lines for pip."""
    lines: list[Line] = []
    for declared in map(Requirement, _declared_dependencies()):
        if declared.name not in ONLY_FOR_THE_SITE:
            conditions = frozenset([str(declared.marker)] if declared.marker else [])
            lines += _pins(declared, conditions, needed_by=())
    texts = []
    for requirement, conditions in dict.fromkeys(lines):
        is_implied = any(other == requirement and fewer < conditions for other, fewer in lines)
        if not is_implied:
            marker = " and ".join(f"({condition})" for condition in sorted(conditions))
            texts.append(f"{requirement}; {Marker(marker)}" if marker else requirement)
    return texts


def _pins(wanted: Requirement, conditions: Conditions, needed_by: tuple[str, ...]) -> Iterator[Line]:
    """Yield the lines for a library and for all that it needs. `needed_by` is the way to it from our own needs."""
    name = canonicalize_name(wanted.name)
    is_direct = not needed_by
    installed = _installed_version_of(wanted)
    if installed is None:
        if is_direct:
            yield f"{name}{wanted.specifier}", conditions
        return

    supported, unsupported = _pythons_of(installed)
    yield f"{name}=={installed.version}", conditions | supported
    if is_direct:
        for other_pythons in unsupported:
            yield f"{name}{wanted.specifier}", conditions | {other_pythons}
    for needed in map(Requirement, installed.requires or ()):
        marker = str(needed.marker or "")
        extra = EXTRA.search(marker)
        if extra and extra[1] in wanted.extras:
            marker = marker[: extra.start()]
        if "extra" not in marker and name not in needed_by:
            further_conditions = supported | {marker} if marker else supported
            yield from _pins(needed, conditions | further_conditions, (*needed_by, name))


def _installed_version_of(wanted: Requirement) -> Distribution | None:
    """Return the installed library, unless it is missing or its version is not among the wanted ones.

    The requirement may be meant for another system, or the teacher may have updated our code but not her libraries.
    """
    try:
        installed = distribution(wanted.name)
    except PackageNotFoundError:
        return None
    return installed if wanted.specifier.contains(installed.version, prereleases=True) else None


def _pythons_of(installed: Distribution) -> tuple[Conditions, list[str]]:
    """Return the markers of the Pythons that a library supports, and one for each range that it does not."""
    specifiers = SpecifierSet(",".join(installed.metadata.get_all("Requires-Python", [])))
    # Ask about a late release of each Python, because a library may exclude the first few.
    minors = [minor for minor in PYTHONS if f"3.{minor}.99" in specifiers] or list(PYTHONS)
    supported = []
    unsupported = []
    if minors[0] > PYTHONS[0]:
        supported.append(f'python_version >= "3.{minors[0]}"')
        unsupported.append(f'python_version < "3.{minors[0]}"')
    if minors[-1] < PYTHONS[-1]:
        supported.append(f'python_version <= "3.{minors[-1]}"')
        unsupported.append(f'python_version > "3.{minors[-1]}"')
    return frozenset(supported), unsupported


def _declared_dependencies() -> list[str]:
    """Return the required dependencies with their ranges of versions."""
    # In a checkout, prefer pyproject.toml. A kit gets the current code, but what pip has recorded may be out of date.
    with suppress(OSError, ValueError, KeyError):
        pyproject_text = (PACKAGE.parent / "pyproject.toml").read_text("utf-8")
        project = tomllib.loads(pyproject_text)["project"]
        if project["name"] == "consensus-lab":
            return list(project["dependencies"])
    recorded = requires("consensus-lab") or []
    return [dependency for dependency in recorded if not is_optional(dependency)]


def is_optional(dependency: str) -> bool:
    """Return whether a dependency belongs to an extra, as ``uvloop; extra == "fast"`` does."""
    return "extra ==" in str(Requirement(dependency).marker)
