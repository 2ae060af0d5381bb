"""The three tiers of tests, and how much random work each of them does.

- A test without a mark is quick, and needs no program but Python. `make test` runs it with all its cases.
- A test that is marked `long` runs in `make test-all`, and therefore in CI, with all its cases.
- A test that is marked `soak(in_ci=[...], covering="...")` has more cases than CI has time for. The cases that it names
  run as long tests, and the soak runs them all. `covering` says why these cases were chosen.
  A test that is marked `soak_only(ci_runs="test_...")` has moved to the soak as a whole. It names the test of its kind
  that remains in CI, and with `in_file` that test's file, if it is another one. `--moved` runs exactly these tests.
  If such a test has many cases, `cases=[...]` names those that `--moved` runs.

The first two tiers always play the same seeds, so the same code gets the same result. So does `--all-cases`, which adds
the cases of the third tier.

`--soak` looks for new bugs instead. It runs the third tier, the property tests, and the tests that take the fixture
`first_seed` or `amount`, from a new seed and with the larger amount.
"""

import ast
import gc
import shlex
from collections.abc import Callable, Collection, Iterator
from pathlib import Path
from typing import Any

import hypothesis.core
import pytest
from hypothesis import is_hypothesis_test, settings
from hypothesis.internal.conjecture import providers
from hypothesis.internal.constants_ast import Constants

SOAKED = {"first_seed", "amount"}
BUILT_SITE = ("tests/site/test_", "tests/site/workbench/")
"""On a small machine one worker runs all of these files. They share the built site, a browser, and the snapshots of
Python in that browser."""
STEPS_OF_THE_SITE = "tests/site/steps/"
"""A second worker shares its browser among these files in the same way."""
WITH_THEIR_OWN_SERVER = ("tests/site/test_local_server.py", "tests/site/test_plain_mkdocs.py")
"""These take minutes and need no Python in the browser, so another worker runs them, after the site has been built."""
OFTEN_WAITING = ("tests/zookeeper/ensemble/", "tests/zookeeper/interop/", "tests/zookeeper/")
"""Their real servers leave a core unused, which the worker of the built site can take. At the end nobody could."""
FIRST = (*BUILT_SITE, "tests/site/", *OFTEN_WAITING, "tests/project/released/", "tests/grading/")
"""A run begins with these, in this order. They take longest, so no worker is left alone with them at the end."""

running_a_quick_test = False


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--first-seed", type=int, default=1, help="where the tests with random seeds begin")
    parser.addoption("--soak", action="store_true", help="run only the tests that repeat random work, and much of it")
    parser.addoption("--all-cases", action="store_true", help="also run the cases that CI leaves to the soak")
    parser.addoption("--moved", action="store_true", help="run only the tests that have moved to the soak as a whole")


def pytest_configure(config: pytest.Config) -> None:
    """Give hypothesis its seeds. It has no deadline and no database: no test measures time or leaves a file behind.

    Hypothesis also draws from the constants in all of our modules that the process has imported so far. These depend on
    the tests that a worker of xdist got before, so the same seed would give other examples in each run.
    With a fixed seed, it reads all modules that the test imports instead. Then an edit would change the examples.
    """
    gc.set_threshold(10_000, 10, 100)  # a full collection takes seconds in a worker that has run many tests
    soaks = config.getoption("--soak")
    unhurried = {"deadline": None, "suppress_health_check": [hypothesis.HealthCheck.too_slow]}
    settings.register_profile("suite", database=None, derandomize=not soaks, print_blob=True, **unhurried)
    settings.load_profile("suite")
    hypothesis.core.global_force_seed = config.getoption("--first-seed") if soaks else None
    assert callable(providers._get_local_constants), "hypothesis has renamed it"
    providers._get_local_constants = Constants
    assert callable(providers._get_imported_constants), "hypothesis has renamed it"
    providers._get_imported_constants = lambda modules: Constants()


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


@pytest.hookimpl(wrapper=True)
def pytest_generate_tests(metafunc: pytest.Metafunc) -> Iterator[None]:
    """Drop the parameters of other tiers, before pytest makes a test of each of them only to deselect it.

    pytest has no public way to do that. We keep one case of every test, so that its marks are checked as usual.
    """
    yield
    config = metafunc.config
    is_usual_run = not any(map(config.getoption, ("--soak", "--all-cases", "--moved")))
    names_a_case = any("::" in argument for argument in config.args)
    cases = metafunc._calls
    if is_usual_run and not names_a_case and not any(case.marks for case in cases):
        needed = needed_cases(metafunc.definition, [case.id for case in cases])
        metafunc._calls = [case for case in cases if case.id in needed] or cases[:1]


def needed_cases(test: pytest.Function, known: list[str]) -> set[str]:
    """The IDs of those cases that may run, or that the test's mark names. If it names a wrong one, these are all."""
    mark = test.get_closest_marker("soak") or test.get_closest_marker("soak_only")
    if mark is not None:
        named = {*mark.kwargs.get("in_ci", ()), *mark.kwargs.get("cases", ())}
        return named if named.issubset(known) else set(known)
    other_tier = "not long" if test.get_closest_marker("long") else "long"
    return set() if test.config.option.markexpr == other_tier else set(known)


@pytest.hookimpl(wrapper=True)
def pytest_pycollect_makeitem(collector: pytest.Collector, name: str) -> Iterator[None]:
    """Check a `soak` mark here, where the cases that it names are known, whichever of them the command line selects."""
    collected = yield
    cases = collected if isinstance(collected, list) else []
    for mark, mistake_in in {"soak": mistake_in_the_mark, "soak_only": mistake_in_the_move}.items():
        if any(case.get_closest_marker(mark) for case in cases):
            if mistake := mistake_in(cases):
                raise collector.CollectError(f"{name}: {mistake}")
            for case in cases:
                case.add_marker(pytest.mark.long)
    return collected


def mistake_in_the_move(cases: list[pytest.Function]) -> str:
    """Why the `soak_only` mark of this test is invalid, if it is. A valid one names a test that CI runs."""
    test = cases[0]
    marks = [mark for mark in getattr(test.function, "pytestmark", ()) if mark.name.startswith("soak")]
    if len(marks) != 1 or marks[0].kwargs.keys() - {"in_file", "cases"} != {"ci_runs"}:
        return 'give the function one mark that names a test of its kind, as in soak_only(ci_runs="test_other")'
    known = [case.callspec.id for case in cases if hasattr(case, "callspec")]
    if unknown := sorted(set(marks[0].kwargs.get("cases", ())) - set(known)):
        return f"`cases` names {unknown}, but the cases are {known}"
    other = marks[0].kwargs["ci_runs"]
    file = test.config.rootpath / marks[0].kwargs.get("in_file", test.path)
    # The file is only parsed, because this run may not collect it.
    statements = ast.parse(file.read_bytes()).body if file.is_file() else []
    for statement in statements:
        if other.startswith("test_") and getattr(statement, "name", "") == other:
            has_left = any("soak_only" in ast.unparse(decorator) for decorator in statement.decorator_list)
            return f"{other} has left CI, too" if has_left else ""
    return f"{file.name} has no test {other}"


def mistake_in_the_mark(cases: list[pytest.Function]) -> str:
    """Why the `soak` mark of this test is invalid, if it is. A valid one leaves at least one case in CI."""
    marks = [mark for mark in getattr(cases[0].function, "pytestmark", ()) if mark.name == "soak"]
    if len(marks) != 1 or not hasattr(cases[0], "callspec"):
        return "put one `soak` mark on a function with several cases, so that CI can run some of them"
    options = marks[0].kwargs
    if options.keys() != {"in_ci", "covering"} or not all(options.values()) or isinstance(options["in_ci"], str):
        return 'name the cases that CI runs, as in soak(in_ci=["paxos", "zab"], covering="one value, and a log")'
    known = [case.callspec.id for case in cases]
    if unknown := sorted(set(options["in_ci"]) - set(known)):
        return f"`in_ci` names {unknown}, but the cases are {known}"
    return ""


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if config.getoption("--soak"):
        wanted = {item for item in items if is_soaked(item)}
    elif config.getoption("--all-cases"):
        wanted = set(items)
    elif config.getoption("--moved"):
        wanted = {item for item in items if runs_with_the_moved(item)}
    else:
        wanted = {item for item in items if runs_in_ci(item) or is_asked_for(item, config.args)}
    config.hook.pytest_deselected(items=[item for item in items if item not in wanted])
    items[:] = sorted((item for item in items if item in wanted), key=place_in_the_run)
    if not config.getoption("--soak"):
        for test in {item.function for item in items if hasattr(item.function, "hypothesis")}:
            play_a_sample(test)


def place_in_the_run(item: pytest.Item) -> int:
    if item.nodeid.startswith(WITH_THEIR_OWN_SERVER):
        return FIRST.index("tests/project/released/")
    return next((place for place, path in enumerate(FIRST) if item.nodeid.startswith(path)), len(FIRST))


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> object:
    """`--dist loadfile`, for which `BUILT_SITE` counts as one file. With many workers that one would end last."""
    from xdist.scheduler import LoadFileScheduling

    class SharingTheSite(LoadFileScheduling):
        def _split_scope(self, nodeid: str) -> str:
            if nodeid.startswith(STEPS_OF_THE_SITE):
                return STEPS_OF_THE_SITE
            is_shared = nodeid.startswith(BUILT_SITE) and not nodeid.startswith(WITH_THEIR_OWN_SERVER)
            return "the built site" if is_shared else super()._split_scope(nodeid)

    return SharingTheSite(config, log) if config.option.dist == "loadfile" and len(config.option.tx) < 5 else None


def is_soaked(item: pytest.Item) -> bool:
    is_random = is_hypothesis_test(item.function) or not SOAKED.isdisjoint(item.fixturenames)
    return is_random or has_moved(item) or item.get_closest_marker("soak") is not None


def has_moved(item: pytest.Item) -> bool:
    return item.get_closest_marker("soak_only") is not None


def runs_with_the_moved(item: pytest.Item) -> bool:
    if not has_moved(item):
        return False
    chosen = item.get_closest_marker("soak_only").kwargs.get("cases")
    return not chosen or item.callspec.id in chosen


def runs_in_ci(item: pytest.Item) -> bool:
    if has_moved(item):
        return False
    mark = item.get_closest_marker("soak")
    return mark is None or item.callspec.id in mark.kwargs["in_ci"]


def is_asked_for(item: pytest.Item, arguments: Collection[str]) -> bool:
    """Whether the command line names this very case, as someone does who repeats a failure."""
    return any(argument.endswith(f"::{item.name}") for argument in arguments)


def play_a_sample(test: Any) -> None:
    """The number of examples that a property test names is for `make soak`. Other runs play a third, but at least 3."""
    whole = test._hypothesis_internal_use_settings
    test._hypothesis_internal_use_settings = settings(whole, max_examples=max(whole.max_examples // 3, 3))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    global running_a_quick_test
    running_a_quick_test = not item.get_closest_marker("long")


def pytest_sessionfinish(session: pytest.Session) -> None:
    """Spare a worker of xdist the two full collections with which pytest ends, each of which takes it many seconds.

    They look for late warnings, but the worker has handed in its result by then.
    """
    if hasattr(session.config, "workerinput"):
        gc.freeze()


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:  # pytest 8.0 lacks the name
    """Say how to repeat what a soak found."""
    stats, config = terminalreporter.stats, terminalreporter.config
    failed = [report.nodeid for report in (*stats.get("failed", ()), *stats.get("error", ()))]
    if config.getoption("--soak") and failed:
        terminalreporter.section("to repeat a failure; then keep it as a fixed test (see CONTRIBUTING.md)")
        for test in failed:
            terminalreporter.line(repeating(test, config.getoption("--first-seed")))


def repeating(test: str, seed: int) -> str:
    """The command that runs one test of a soak again."""
    return shlex.join([".venv/bin/pytest", "--soak", f"--first-seed={seed}", test])
