"""An edition of the problem sheets never changes once it has been released."""

import json

import pytest

from consensus_lab.problems.problem import EDITION
from tests.project.released.sheet_digests import FILE_NAME, digests_of
from tests.project.released.withdrawn import LATEST

pytestmark = pytest.mark.long

RELEASED = json.loads((LATEST / FILE_NAME).read_bytes())
ADVICE = (
    f"Edition {EDITION} has been released, so its sheets and keys must stay as they are. If your change is intended, "
    f'replace it with edition {EDITION + 1}. See "Editions" in consensus_lab/problems/README.md.'
)


@pytest.mark.parametrize("language", RELEASED["digests"])
def test_a_released_edition_keeps_the_problem_and_the_key_of_every_kind(language: str):
    if RELEASED["edition"] + 1 == EDITION:
        pytest.skip(f"edition {EDITION} has not been released yet")
    assert RELEASED["edition"] == EDITION
    assert digests_of(language) == RELEASED["digests"][language], ADVICE
