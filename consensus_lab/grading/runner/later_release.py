"""Notices a submission that may have been written for a later release of this package than the one that grades it.

A kit contains its own copy of the package, so it stays behind when the students upgrade. An exercise that needs a name
which that copy lacks can't be loaded, however right it is. **Such an exercise is not judged, and the others are
graded.** A misspelled import looks just the same, so the message names both causes.
"""

import re
from dataclasses import replace

from consensus_lab import __version__
from consensus_lab.grading.reports import Report
from consensus_lab.language.sentences import tr

MISSING_IMPORTS = (
    re.compile(r"ImportError: cannot import name '(?P<name>\w+)' from '(?P<module>consensus_lab(?:\.\w+)*)'"),
    re.compile(r"ModuleNotFoundError: No module named '(?P<module>consensus_lab(?:\.\w+)+)'"),
    re.compile(r"AttributeError: module '(?P<module>consensus_lab(?:\.\w+)*)' has no attribute '(?P<name>\w+)'"),
)
NOT_JUDGED = (
    "Not judged: the file imports {name}, but this grader has consensus-lab {release}, which lacks it. Either the "
    "import is a mistake, or it names something private of an earlier release, or the file needs a later release, to "
    "which the teacher must upgrade the grader."
)


def missing_import(error: str) -> str:
    """The module or name of ours that an error on loading has missed. Empty if the error is of another kind."""
    for pattern in MISSING_IMPORTS:
        found = pattern.search(error)
        if found:
            path = [found["module"], found.groupdict().get("name")]
            return ".".join(filter(None, path))
    return ""


def _why_release_cannot_judge(error: str) -> str:
    """Explain an error on loading by a name that this release lacks. Empty if that is not what happened."""
    name = missing_import(error)
    return f"{tr(NOT_JUDGED, name=name, release=__version__)}\n{error}" if name else ""


def with_later_release_excused(report: Report) -> Report:
    """The same report, except that a test does not count as judged if it needs something which this release lacks."""
    results = []
    for result in report.results:
        reason = _why_release_cannot_judge(result.message) if result.status == "error" else ""
        results.append(replace(result, status="unjudged", message=reason, parts=None) if reason else result)
    errors = [error for error in report.errors if not _why_release_cannot_judge(error)]
    return replace(report, results=tuple(results), errors=tuple(errors))
