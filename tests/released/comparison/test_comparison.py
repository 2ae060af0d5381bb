"""All that users keep from the releases since 0.4.0 means the same to today's code, except as intended.toml says.

Each release is taken from git history, and its own code makes the files. kinds.py lists the cases. For those that CI
runs, records.py has stored these files and what they meant to the release.
"""

from collections.abc import Iterator
from fnmatch import fnmatchcase
from pathlib import Path

import pytest

from consensus_lab import __version__
from consensus_lab.migrations.archives import stories_in
from tests.conftest import missing
from tests.released.comparison.cases_in_ci import IN_CI, LAST
from tests.released.comparison.differences import Difference, differences, intended_differences, objections
from tests.released.comparison.kinds import COMPARED, KINDS, cases
from tests.released.comparison.records import RECORDED_CASES, real_answers, recorded_answers
from tests.released.comparison.release import Release
from tests.released.comparison.runs import story_files
from tests.released.comparison.versions import TODAY, Version, Versions, started_on_demand

pytestmark = pytest.mark.long

MOST_SHOWN = 40
INTENDED = intended_differences()

try:
    CASES = cases()
except (LookupError, FileNotFoundError):  # the tests that need the history say what is missing
    CASES = IN_CI


def first_case_of(pattern: str) -> str | None:
    return next((case for case in CASES if fnmatchcase(case, pattern)), None)


@pytest.fixture(scope="module")
def versions(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Versions]:
    with started_on_demand(tmp_path_factory.mktemp("homes")) as started:

        def version(name: str) -> Version:
            try:
                return started(name)
            except (LookupError, FileNotFoundError) as error:
                missing(f"needs git and the repository's history: {error}")

        yield version


def compared(case: str, versions: Versions, later: str, folder: Path) -> list[Difference]:
    kind, release, name = case.split(":")
    old = Release(release, versions, recorded_answers(case))
    versions(later).forget_settings()
    then, now = KINDS[kind].compare(old, versions(later), name, folder)
    return list(differences(then, now))


@pytest.mark.soak(in_ci=IN_CI, covering="every kind, release, subject and intended difference; see cases_in_ci.py")
@pytest.mark.parametrize("case", CASES)
def test_it_means_today_what_it_meant_then(case: str, versions: Versions, tmp_path: Path):
    found = objections(case, compared(case, versions, TODAY, tmp_path), INTENDED)
    if found:
        pytest.fail("\n".join([f"Objections: {len(found)}", *found[:MOST_SHOWN]]), pytrace=False)


@pytest.mark.soak(
    in_ci=[f"story:{LAST}:ping/answered", f"link:{LAST}:ping/answered"],
    covering="an answer with the files that a release wrote, and one without",
)
@pytest.mark.parametrize("case", RECORDED_CASES)
def test_the_record_has_what_the_real_release_answers(case: str, versions: Versions):
    assert recorded_answers(case) == real_answers(case, versions)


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
def test_the_cases_have_every_story_that_the_release_lists(release: str, versions: Versions):
    versions(release)  # without the history there are no cases
    assert set(story_files(release)) == set(stories_in(release)["stories"])


def test_every_pattern_of_an_intended_difference_names_a_case(versions: Versions):
    versions(COMPARED[0])  # without the history there are no cases
    assert [pattern for each in INTENDED for pattern in each.cases if not first_case_of(pattern)] == []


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


def test_it_finds_what_0_11_0_broke(versions: Versions, tmp_path: Path):
    """The keys of the course's own what-if lost a vote in 0.10.0, and a request for a vote in 0.11.0."""
    found = compared("what-ifs:0.10.0:two-phase-commit", versions, "0.11.0", tmp_path)
    assert [each.part for each in found if "/faults/" in each.part] == ["What if a vote is lost?/faults/0"]
