"""Notices a submission that may have been written for a later release of this package than the one that grades it.

A kit contains its own copy of the package, so it stays behind when the students upgrade. A file that imports something
which that copy lacks can't be loaded, however right its answers are. A misspelled import looks just the same, so the
message names both causes. Either way, no answer has been judged.
"""

from __future__ import annotations

import re
from dataclasses import replace
from itertools import product

from consensus_lab import __version__
from consensus_lab.grading.reports import Report
from consensus_lab.language.sentences import tr

MISSING_IMPORTS = (
    re.compile(r"ImportError: cannot import name '(?P<name>\w+)' from '(?P<module>consensus_lab(?:\.\w+)*)'"),
    re.compile(r"ModuleNotFoundError: No module named '(?P<module>consensus_lab(?:\.\w+)+)'"),
)
NOT_JUDGED = (
    "Not judged: the file imports {name}, but this grader has consensus-lab {release}, which lacks it. If the file "
    "runs on your computer, it was written for a later release, so ask your teacher to upgrade the grader and to grade "
    "the file again. Otherwise, correct the import."
)


def why_release_cannot_judge(report: Report) -> str:
    """Explain that the submission imports something which this release lacks. Empty if that is not what happened."""
    if any(result.status not in ("error", "unjudged") for result in report.results):
        return ""
    # A file that can't be loaded has an error in every test. It is the last line of the message.
    errors = [result.message.rpartition("\n")[2] for result in report.results]
    for error, pattern in product(errors, MISSING_IMPORTS):
        found = pattern.search(error)
        if found:
            path = [found["module"], found.groupdict().get("name")]
            advice = tr(NOT_JUDGED, name=".".join(filter(None, path)), release=__version__)
            return f"{advice}\n{error}"
    return ""


def with_later_release_excused(report: Report) -> Report:
    """The same report, except that no test counts as judged if the file imports something which this release lacks."""
    reason = why_release_cannot_judge(report)
    if not reason:
        return report
    results = tuple(replace(result, status="unjudged", message=reason, parts=None) for result in report.results)
    return replace(report, results=results, errors=())
