"""The list of what the latest release offered, and we have removed on purpose."""

from pathlib import Path

LATEST = Path(__file__).with_name("latest")
ADVICE = "Restore these. If users gain by their removal, list them in tests/project/released/latest/withdrawn.txt."


def lines_of(record: str) -> list[str]:
    """The lines of a file in `latest/`, without its comments."""
    lines = (LATEST / record).read_text("utf-8").splitlines()
    return [line for line in lines if line and not line.startswith("#")]


def withdrawn() -> set[str]:
    """Each entry is written ``PLACE: WHAT``, where the place is a module or a command."""
    return set(lines_of("withdrawn.txt"))
