"""Reads what the grader needs to know from a collected test, which pytest calls an item."""

import re
import zlib

import pytest

from consensus_lab.grading.runner.events import CollectedTest
from consensus_lab.grading.runner.system import has_server
from consensus_lab.language.command_lines import is_windows
from consensus_lab.language.line_breaks import summary_line
from consensus_lab.language.sentences import tr, translated

NO_SERVER = "Skipped at no cost in points: '{test}'. It needs a real server, which cannot run on this system."
NO_PROGRAM = "Skipped at no cost in points: '{test}'. It needs a program that is not installed."
LONGEST_ON_WINDOWS = 70  # characters of a trace's name: a whole path may have only 260 there


def points_mark(item: pytest.Item) -> pytest.Mark:
    """The test's mark ``@pytest.mark.points(...)``, with its options. The default is a mark for one point."""
    return item.get_closest_marker("points") or pytest.mark.points(1).mark


def why_left_out(item: pytest.Item) -> str:
    """Why the test cannot be run here, as a sentence for the report; empty if it can. Such a test costs no points."""
    options = points_mark(item).kwargs
    if options.get("server") and not has_server():
        return tr(NO_SERVER, test=describe_test(item)["name"])
    if not options.get("available", True):
        return tr(NO_PROGRAM, test=describe_test(item)["name"])
    return ""


def describe_test(item: pytest.Item) -> CollectedTest:
    """Gather what a report shows of a test besides its result, such as its name, its exercise and its points."""
    mark = points_mark(item)
    function = item.function if isinstance(item, pytest.Function) else None
    # A function's name has no values in it. So "Four nodes" must not be translated as if it were "{count} nodes".
    name = translated(first_line(function)) or tr(sentence_of(item.name))
    if hasattr(item, "callspec"):  # The test is parametrized, so the id of its parameters is added to its name.
        name += tr(f": {item.callspec.id}")  # A translation may have another colon.
    return {
        "id": item.nodeid,
        "name": name,
        "exercise": exercise_of(item),
        "title": translated(first_line(_class_of(item))) or item.path.name,  # see `Lesson.heading_of_tests`
        "points": float(mark.args[0]) if mark.args else 1.0,
        "rubric": mark.kwargs.get("rubric", ""),
        "hidden": bool(mark.kwargs.get("hidden", False)),
        "extra": is_extra_stage(item),
        "file": item.location[0],
        "line": line_number(item),
    }


def line_number(item: pytest.Item) -> int:
    """The line on which a test begins, counted from 1. pytest counts from 0."""
    return (item.location[1] or 0) + 1


def _class_of(item: pytest.Item) -> type | None:
    """The class in which a test is defined, or None if it is in no class."""
    test_class: type | None = item.cls if isinstance(item, pytest.Function) else None
    return test_class


def is_stage(item: pytest.Item) -> bool:
    """Whether a test belongs to a stage of a project. Only the decorator `@stage` gives a class this attribute."""
    return bool(getattr(_class_of(item), "is_stage", False))


def is_extra_stage(item: pytest.Item) -> bool:
    """Whether a test belongs to an extra exercise, or to a stage of a project that has ``@stage(extra=True)``."""
    return bool(getattr(_class_of(item), "is_extra", False))


def exercise_of(item: pytest.Item) -> str:
    """The name of the exercise that a test belongs to: ``TestCountingCoordinator`` tests CountingCoordinator."""
    test_class = _class_of(item)
    return test_class.__name__.removeprefix("Test") if test_class else ""


def sentence_of(name: str) -> str:
    """Turn a name such as ``test_it_commits_after_the_last_yes`` into "It commits after the last yes"."""
    return name.partition("[")[0].removeprefix("test_").replace("_", " ").capitalize()


def first_line(documented: object) -> str:
    """The first line of an object's docstring. For None it is "", because Python 3.14 gives even None a docstring."""
    return "" if documented is None else summary_line(documented.__doc__)


def trace_name(item: pytest.Item) -> str:
    """The name of the trace that a test leaves when it fails.

    For ``TestCountingCoordinator::test_the_last_yes_commits`` it is CountingCoordinator-the-last-yes-commits.
    """
    _file, *parts = item.nodeid.split("::")
    words = "-".join(part.removeprefix("Test").removeprefix("test_") for part in parts).replace("_", "-")
    name = re.sub(r"[^\w.]+", "-", words).strip("-")  # Nothing may remain that a shell would need quoted.
    if is_windows() and len(name) > LONGEST_ON_WINDOWS:
        suffix = f"-{zlib.crc32(name.encode()):08x}"  # The checksum keeps the shortened names distinct.
        return name[: LONGEST_ON_WINDOWS - len(suffix)] + suffix
    return name
