"""Which tests `make test`, `make test-all` and `make soak` run, and how much random work they do.

A test without a mark is quick and needs no program but Python. One marked `long` is left to `make test-all`, which CI
runs. Both commands always play the same seeds, so the same code gets the same result. A plain `make test` also
leaves the costliest quick tests to CI (see costly.py).

`make soak` looks for new bugs instead. It runs the property tests and those that take the fixture `first_seed` or
`amount`, from a new seed and with the larger amount. It also runs all cases of the tests marked `sample`, of which the
other commands run a fixed few, and the cases marked `soak`. CI runs at least one case of every test.
"""

import gc
import shlex
import time
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import hypothesis.core
import pytest
from hypothesis import is_hypothesis_test, settings
from hypothesis.internal.conjecture import providers
from hypothesis.internal.constants_ast import Constants

QUICK = 1.0
"""Seconds of processor time above which a test is reported as too slow for `make test`."""
SOAKED = {"first_seed", "amount"}
BUILT_SITE = ("tests/site/test_", "tests/site/workbench/")
"""On a small machine one worker runs all of these files. They share the built site, a browser, and the snapshots of
Python in that browser."""
OFTEN_WAITING = ("tests/ensemble/", "tests/interop/", "tests/zookeeper/")
"""Their real servers leave a core unused, which the worker of the built site can take. At the end nobody could."""
FIRST = (*BUILT_SITE, "tests/site/", *OFTEN_WAITING, "tests/released/", "tests/grading/")
"""A run begins with these, in this order. They take longest, so no worker is left alone with them at the end."""

running_a_quick_test = False


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--first-seed", type=int, default=1, help="where the tests with random seeds begin")
    parser.addoption("--soak", action="store_true", help="run only the tests that repeat random work, and much of it")


def pytest_configure(config: pytest.Config) -> None:
    """Give hypothesis its seeds. It has no deadline and no database: no test measures time or leaves a file behind.

    Hypothesis also draws from the constants in all of our modules that the process has imported so far. These depend on
    the tests that a worker of xdist got before, so the same seed would give other examples in each run.
    """
    gc.set_threshold(10_000, 10, 100)  # a full collection takes seconds in a worker that has run many tests
    soaks = config.getoption("--soak")
    unhurried = {"deadline": None, "suppress_health_check": [hypothesis.HealthCheck.too_slow]}
    settings.register_profile("suite", database=None, derandomize=not soaks, print_blob=True, **unhurried)
    settings.load_profile("suite")
    hypothesis.core.global_force_seed = config.getoption("--first-seed") if soaks else None
    assert callable(providers._get_local_constants), "hypothesis has renamed it"
    providers._get_local_constants = Constants


@pytest.fixture
def first_seed(request: pytest.FixtureRequest) -> int:
    """Where a test with random seeds begins: at 1, but at a new number in each run of `make soak`."""
    return request.config.getoption("--first-seed")


@pytest.fixture
def amount(request: pytest.FixtureRequest) -> Callable[..., int]:
    """`amount(10, soak=100)`: how often a test repeats its work."""
    return lambda sample, *, soak: soak if request.config.getoption("--soak") else sample


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """`make test` does not even import the long modules, which are a quarter of all."""
    if config.option.markexpr != "not long" or collection_path.suffix != ".py":
        return None
    return "\npytestmark = pytest.mark.long\n" in collection_path.read_text("utf-8") or None


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if config.getoption("--soak"):
        wanted = {item for item in items if is_soaked(item)}
    else:
        wanted = {item for item in items if not item.get_closest_marker("soak")} - set(outside_the_samples(items))
    config.hook.pytest_deselected(items=[item for item in items if item not in wanted])
    items[:] = sorted((item for item in items if item in wanted), key=place_in_the_run)
    if not config.getoption("--soak"):
        for test in {item.function for item in items if hasattr(item.function, "hypothesis")}:
            play_a_sample(test)


def place_in_the_run(item: pytest.Item) -> int:
    return next((place for place, path in enumerate(FIRST) if item.nodeid.startswith(path)), len(FIRST))


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> object:
    """`--dist loadfile`, for which `BUILT_SITE` counts as one file. With many workers that one would end last."""
    from xdist.scheduler import LoadFileScheduling

    class SharingTheSite(LoadFileScheduling):
        def _split_scope(self, nodeid: str) -> str:
            return "the built site" if nodeid.startswith(BUILT_SITE) else super()._split_scope(nodeid)

    return SharingTheSite(config, log) if config.option.dist == "loadfile" and len(config.option.tx) < 5 else None


def is_soaked(item: pytest.Item) -> bool:
    marked = item.get_closest_marker("soak") or item.get_closest_marker("sample")
    return bool(marked) or is_hypothesis_test(item.function) or not SOAKED.isdisjoint(item.fixturenames)


def outside_the_samples(items: list[pytest.Item]) -> Iterator[pytest.Item]:
    """`sample(every=3)` keeps the first, fourth ... case of a test; `sample("01", "12")` those whose ids begin so."""
    seen: Counter[object] = Counter()
    for item in items:
        if mark := item.get_closest_marker("sample"):
            place = seen[item.function]
            seen[item.function] += 1
            if not item.callspec.id.startswith(mark.args) if mark.args else place % mark.kwargs["every"]:
                yield item


def play_a_sample(test: Any) -> None:
    """The number of examples that a property test names is for `make soak`. Other runs play a third, but at least 3."""
    whole = test._hypothesis_internal_use_settings
    test._hypothesis_internal_use_settings = settings(whole, max_examples=max(whole.max_examples // 3, 3))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    global running_a_quick_test
    running_a_quick_test = not (item.get_closest_marker("long") or item.get_closest_marker("soak"))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Iterator[None]:
    """Note the processor time in the report, which xdist carries to the process that prints the summary."""
    begun = time.process_time()
    try:
        return (yield)
    finally:
        item.user_properties.append(("processor time", time.process_time() - begun))


def pytest_sessionfinish(session: pytest.Session) -> None:
    """Spare a worker of xdist the two full collections with which pytest ends, each of which takes it many seconds.

    They look for late warnings, but the worker has handed in its result by then.
    """
    if hasattr(session.config, "workerinput"):
        gc.freeze()


def pytest_terminal_summary(terminalreporter: "pytest.TerminalReporter") -> None:  # pytest 8.0 lacks the name
    """Say how to repeat what a soak found, and name the tests that should be marked long. None fails for its time."""
    stats, config = terminalreporter.stats, terminalreporter.config
    failed = [report.nodeid for report in (*stats.get("failed", ()), *stats.get("error", ()))]
    if config.getoption("--soak") and failed:
        terminalreporter.section("to repeat a failure; then keep it as a fixed test (see CONTRIBUTING.md)")
        for test in failed:
            terminalreporter.line(repeating(test, config.getoption("--first-seed")))
    quick = (report for report in stats.get("passed", ()) if not {"long", "soak"} & set(report.keywords))
    seconds = {report.nodeid: dict(report.user_properties).get("processor time", 0) for report in quick}
    slow = sorted(((took, test) for test, took in seconds.items() if took > QUICK), reverse=True)
    if slow and not config.getoption("--soak"):
        terminalreporter.section(f"over {QUICK:g} s of processor time: make them quicker, or mark them long")
        for took, test in slow:
            terminalreporter.line(f"{took:6.1f} s  {test}")


def repeating(test: str, seed: int) -> str:
    """The command that runs one test of a soak again."""
    return shlex.join([".venv/bin/pytest", "--soak", f"--first-seed={seed}", test])
