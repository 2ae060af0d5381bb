"""The commands of a handout that search and run an exercise find nothing wrong with a right answer."""

import re
import shlex
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.grading.lessons import SOLUTIONS, Lesson, lessons

COMMAND = re.compile(r"^consensus-lab ((?:check|zk run) exercise\.py:.+?) +#", re.MULTILINE)
COMMANDS = [(lesson, command) for lesson in lessons() for command in COMMAND.findall(lesson.read("README.md"))]


def name_of(command: str) -> str:
    """Such as "check ExclusiveLock"."""
    return command.partition(" --")[0].replace("exercise.py:", "")


@pytest.mark.long
@pytest.mark.parametrize(("lesson", "command"), COMMANDS, ids=[name_of(command) for _, command in COMMANDS])
def test_a_right_answer_passes(lesson: Lesson, command: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("exercise.py").write_text(lesson.read(SOLUTIONS), "utf-8")
    result = CliRunner().invoke(main, shlex.split(command))
    assert result.exit_code == 0, result.output


def test_the_handouts_have_such_commands() -> None:
    assert len(COMMANDS) >= 10
