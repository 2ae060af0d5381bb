"""All that users keep from the releases since 0.4.0 means the same to today's code, except as intended.toml says.

Each release is taken from git history, and its own code makes the files. kinds.py lists the cases.
"""

from collections.abc import Callable, Iterator
from contextlib import ExitStack
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path

import pytest

from consensus_lab import __version__
from tests.conftest import missing
from tests.released.comparison.differences import Difference, differences, intended_differences, objections
from tests.released.comparison.kinds import COMPARED, FURTHER_SAMPLE, KINDS, cases, sampled_cases
from tests.released.comparison.runs import story_files
from tests.released.comparison.versions import Version, started
from tests.released.history import COMMITS, REPO, source_of

pytestmark = pytest.mark.long

TODAY = "today"
MOST_SHOWN = 40
INTENDED = intended_differences()
Versions = Callable[[str], Version]

try:
    CASES = cases()
except (LookupError, FileNotFoundError):  # the tests that need no list of cases say what is missing
    CASES = []


def first_case_of(pattern: str) -> str | None:
    return next((case for case in CASES if fnmatchcase(case, pattern)), None)


FIRST_OF_EACH_INTENDED = [case for each in INTENDED if (case := first_case_of(each.cases[0]))]


@pytest.fixture(scope="module")
def versions(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Versions]:
    """Gives a release by its number, or today's code. Each is started when it is first needed."""
    with ExitStack() as stack:

        @cache
        def version(name: str) -> Version:
            try:
                root = REPO if name == TODAY else Path(source_of(COMMITS[name]).name)
            except (LookupError, FileNotFoundError) as error:
                missing(f"needs git and the repository's history: {error}")
            return stack.enter_context(started(name, root, tmp_path_factory.mktemp("home")))

        yield version


def compared(case: str, versions: Versions, later: str, folder: Path) -> list[Difference]:
    kind, release, name = case.split(":")
    then, now = KINDS[kind].compare(versions(release), versions(later), name, folder)
    return list(differences(then, now))


@pytest.mark.sample(*sampled_cases(), *FIRST_OF_EACH_INTENDED)
@pytest.mark.parametrize("case", CASES)
def test_it_means_today_what_it_meant_then(case: str, versions: Versions, tmp_path: Path):
    found = objections(case, compared(case, versions, TODAY, tmp_path), INTENDED)
    if found:
        pytest.fail("\n".join([f"Objections: {len(found)}", *found[:MOST_SHOWN]]), pytrace=False)


@pytest.mark.parametrize("name", [*COMPARED, TODAY])
def test_each_version_runs_its_own_code_with_its_own_lessons_and_site(name: str, versions: Versions, tmp_path: Path):
    version = versions(name)
    origin = version.call(tmp_path, "product.origin")
    number = __version__ if name == TODAY else name
    assert origin["version"] == number
    assert version.command(tmp_path, "--version").stdout.split()[-1] == number
    assert origin["modules"]
    assert origin["lessons"]
    places = [Path(place).resolve() for place in (*origin["modules"], *origin["lessons"], origin["site"])]
    assert [place for place in places if not place.is_relative_to(version.root.resolve())] == []


@pytest.mark.parametrize("release", COMPARED)
def test_the_cases_have_every_story_that_the_release_lists(release: str, versions: Versions, tmp_path: Path):
    _, listed = versions(release).quick_command(tmp_path, "scenarios")
    names = {line.split()[0] for line in listed.splitlines() if line.strip()}
    assert set(story_files(release)) == {name for name in names if "/" in name}


def test_every_pattern_and_every_sample_names_a_case(versions: Versions):
    versions(COMPARED[0])  # without the history there are no cases
    assert [pattern for each in INTENDED for pattern in each.cases if not first_case_of(pattern)] == []
    unused = [
        f"{kind}:{name}"
        for kind in KINDS
        for name in KINDS[kind].sample
        if not any(first_case_of(f"{kind}:{release}:{name}*") for release in COMPARED)
    ]
    assert unused == []
    assert [beginning for beginning in FURTHER_SAMPLE if not first_case_of(f"{beginning}*")] == []


@pytest.mark.parametrize(
    ("case", "part"),
    [
        ("story:0.4.0:three-phase-commit/commits", "exit code"),
        ("lecture:0.4.0:paxos-1", "refused"),
        ("lecture:0.4.0:multi-paxos", "slides/*/what ifs/*/after/*"),
        ("link:0.4.0:zab/four-ways", "branch/stopped at"),
        ("link:0.4.0:paxos/promise-forgotten", "branch/violations/*"),
        ("edited-rule:0.4.0:three-phase-commit/commits", "commented/*"),
    ],
)
def test_it_finds_what_0_5_0_broke(case: str, part: str, versions: Versions, tmp_path: Path):
    """With 0.5.0 in the place of today's code, the comparison fails."""
    found = compared(case, versions, "0.5.0", tmp_path)
    assert [each for each in found if fnmatchcase(each.part, part)], "\n".join(map(str, found))


@pytest.mark.parametrize(
    ("case", "part"), [("handout:0.5.0:24_workers", "python -m *"), ("starting-files:0.5.0:all", "02_*")]
)
def test_it_finds_what_0_6_0_broke(case: str, part: str, versions: Versions, tmp_path: Path):
    found = compared(case, versions, "0.6.0", tmp_path)
    assert [each for each in found if fnmatchcase(each.part, part)], "\n".join(map(str, found))
