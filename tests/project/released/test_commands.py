"""Each command and option of the latest release is still there and takes the same values, unless it is withdrawn."""

from collections.abc import Iterable

import pytest

from tests.project.released.record import commands
from tests.project.released.withdrawn import ADVICE, lines_of, withdrawn


def choices_of_options(lines: Iterable[str]) -> dict[tuple[str, str, str], set[str]]:
    """`run --on 1 sim|tcp` becomes {("consensus-lab run", "--on", "1"): {"sim", "tcp"}}."""
    found: dict[tuple[str, str, str], set[str]] = {}
    for line in lines:
        words = ["consensus-lab", *line.split()]
        has_choices = words[-2].removeprefix("-").isdigit()
        choices = words.pop().split("|") if has_choices else []
        *command, option, count = words
        found.setdefault((" ".join(command), option, count), set()).update(choices)
    return found


def lost_options(released: Iterable[str], present: Iterable[str]) -> set[str]:
    now = choices_of_options(present)
    lost = set()
    for (command, option, count), choices in choices_of_options(released).items():
        # An argument may have learned to take any number of values, which is recorded as -1.
        choices_now = now.get((command, option, count), now.get((command, option, "-1")))
        if choices_now is None:
            lost.add(f"{command}: {option}")
        elif choices_now:
            lost.update(f"{command}: {option} {choice}" for choice in choices - choices_now)
    return lost


def test_exactly_the_withdrawn_options_are_gone():
    listed = {entry for entry in withdrawn() if entry.startswith("consensus-lab")}
    assert lost_options(lines_of("commands.txt"), commands()) == listed, ADVICE


@pytest.mark.parametrize(
    ("present", "lost"),
    [
        (["zk run --on 1 sim|tcp|udp", "zk run --new 0"], set()),
        (["zk run --on -1 sim|tcp"], set()),
        (["zk run --on 1 sim"], {"consensus-lab zk run: --on tcp"}),
        (["zk run --on 0"], {"consensus-lab zk run: --on"}),
        (["run --on 1 sim|tcp"], {"consensus-lab zk run: --on"}),
    ],
)
def test_a_lost_option_or_choice_is_noticed(present: list[str], lost: set[str]):
    assert lost_options(["zk run --on 1 sim|tcp"], present) == lost
