"""An edition of the problem sheets never changes once it has been released."""

import json
from pathlib import Path

import pytest

from consensus_lab.migrations.problem_editions import RELEASES_OF_EDITION, releases_of
from consensus_lab.problems.problem import EDITION
from tests.released.history import LAST_RELEASE, releases_since
from tests.released.sheet_digests import FILE_NAME, digests_of

RECORDS = {
    release: json.loads((Path(__file__).parent / release / FILE_NAME).read_bytes())
    for release in releases_since("0.10.0")  # tests/problems/test_sheets.py has the digests of earlier editions.
}
CASES = [(release, language) for release in RECORDS for language in RECORDS[release]["digests"]]


def releases_with(edition: int) -> list[str]:
    return [release for release in RECORDS if RECORDS[release]["edition"] == edition]


def advice_on(edition: int) -> str:
    if edition in RELEASES_OF_EDITION:
        return f"An archive draws edition {edition}, so you have changed code that all editions share. Undo that."
    return (
        f"Edition {edition} has been released, so its sheets and keys must stay as they are. If your change is "
        f"intended, freeze it and start the next one: add `{edition}: {json.dumps(releases_with(edition))},` to "
        "RELEASES_OF_EDITION in consensus_lab/migrations/problem_editions.py, and set "
        f"`EDITION = {edition + 1}` in consensus_lab/problems/problem.py. "
        'See "Editions" in consensus_lab/problems/README.md.'
    )


@pytest.mark.soak(
    in_ci=[f"{release}-{language}" for release, language in CASES if release == LAST_RELEASE],
    covering="the only released edition that today's generators may still draw",
)
@pytest.mark.parametrize(("release", "language"), CASES)
def test_a_released_edition_keeps_the_problem_and_the_key_of_every_kind(release: str, language: str):
    edition = RECORDS[release]["edition"]
    assert digests_of(edition, language) == RECORDS[release]["digests"][language], advice_on(edition)


def test_every_edition_but_the_latest_is_frozen_on_the_releases_that_had_it():
    assert list(RELEASES_OF_EDITION) == list(range(1, EDITION))
    recorded_editions = {record["edition"] for record in RECORDS.values()}
    for edition in recorded_editions - {EDITION}:
        assert RELEASES_OF_EDITION[edition] == releases_with(edition)


def test_an_edition_is_named_by_its_first_and_last_release(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setitem(RELEASES_OF_EDITION, 99, ["9.1.0", "9.2.0", "9.3.0"])
    assert (releases_of(6), releases_of(99)) == ("0.9.0", "9.1.0-9.3.0")
