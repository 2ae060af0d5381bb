"""Lets hypothesis draw cases, with settings under which the same file gets the same cases everywhere."""

import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from importlib import import_module
from typing import Any

import hypothesis
from hypothesis import HealthCheck, Phase, Verbosity, configuration
from hypothesis import strategies as st
from hypothesis.errors import Flaky

from consensus_lab.grading.findings import NotJudged
from consensus_lab.grading.promises import HYPOTHESIS
from consensus_lab.installation import command_to_install
from consensus_lab.language.sentences import tr

OTHER_HYPOTHESIS = (
    "not judged: the grader cannot generate its cases with hypothesis {version}. Install the version that it needs: "
    "{command}"
)

# `_without_local_constants` needs two internals of hypothesis. Strict grading imports this module before it loads a
# submission, which could otherwise remove them to avoid being judged.
try:
    _providers: Any = import_module("hypothesis.internal.conjecture.providers")
    _CONSTANTS: Any = (_providers._get_local_constants, _providers.Constants)
except ImportError, AttributeError:
    _CONSTANTS = None

Draw = Callable[[st.SearchStrategy[Any]], Any]
"""Draws one value from a pool."""


class _CaseFailed(Exception):
    """Tells hypothesis that a case has failed. All failures look alike, so it may shrink from one reason to another."""


def draw_cases(fails: Callable[[Draw], bool], seed: int, cases: int) -> None:
    """Let hypothesis draw cases, and shrink the first one that fails. `fails` draws and plays one case."""

    @hypothesis.seed(seed)
    @_settings(cases)
    @hypothesis.given(st.data())
    def judge(data: st.DataObject) -> None:
        # The inner object draws the same values as `data.draw`, but skips the slow notes for hypothesis's own reports.
        # It is private to hypothesis, so another version may lack it.
        draw = getattr(data, "conjecture_data", data).draw
        if fails(draw):
            raise _CaseFailed  # It is raised only here, because hypothesis tells failures apart by their lines.

    # Hypothesis raises Flaky if the rule fails on a case and later passes it, because it keeps something between calls.
    with _without_local_constants(), suppress(_CaseFailed, Flaky):
        judge()


def _settings(cases: int) -> hypothesis.settings:
    """Return explicit settings for hypothesis, so that no profile and no environment variable can change a mark."""
    return hypothesis.settings(
        max_examples=cases,
        database=None,
        deadline=None,
        derandomize=False,
        phases=(Phase.generate, Phase.shrink),
        print_blob=False,
        report_multiple_bugs=False,
        suppress_health_check=list(HealthCheck),
        verbosity=Verbosity.quiet,
    )


@contextmanager
def _without_local_constants() -> Iterator[None]:
    """Keep hypothesis from reading constants out of the loaded modules, and from writing its folder.

    It would mix the numbers and texts of every loaded file into its values, the student's file among them. Then a
    harmless edit could change a mark. There is no setting for this, so its function is replaced during the search.
    """
    if _CONSTANTS is None:
        command = command_to_install(f"hypothesis=={HYPOTHESIS}")
        raise NotJudged(tr(OTHER_HYPOTHESIS, version=hypothesis.__version__, command=command))
    get_local_constants, make_empty_constants = _CONSTANTS
    previous_home = vars(configuration).get("__hypothesis_home_directory")
    _providers._get_local_constants = make_empty_constants
    configuration.set_hypothesis_home_dir(os.devnull)
    try:
        yield
    finally:
        _providers._get_local_constants = get_local_constants
        configuration.set_hypothesis_home_dir(previous_home)
