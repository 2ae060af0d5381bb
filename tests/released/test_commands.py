"""Each command and option of a released version is still there, and takes the same values."""

from collections import defaultdict
from pathlib import Path

import pytest

from tests.released.conftest import RELEASES
from tests.released.record import commands


def choices(lines: list[str]) -> dict[str, set[str]]:
    """`run --on 1 sim|tcp` as {"run --on 1": {"sim", "tcp"}}."""
    found: dict[str, set[str]] = defaultdict(set)
    for line in lines:
        option, _, values = line.partition(" 1 ")
        found[f"{option} 1" if values else line].update(filter(None, values.split("|")))
    return found


@pytest.mark.parametrize("release", RELEASES, ids=lambda release: release.name)
def test_each_option_is_still_there_with_its_choices(release: Path):
    now, before = choices(list(commands())), choices((release / "commands.txt").read_text("utf-8").splitlines())
    lost = {option: sorted(values - now.get(option, set())) for option, values in before.items()}
    assert [option for option in before if option not in now and option.replace(" 1", " -1") not in now] == []
    assert {option: values for option, values in lost.items() if values} == {}
