"""Types the commands of the README into a student's terminal, and checks their results."""

import re
import shutil
import zipfile
from pathlib import Path

from tests.conftest import REPO
from tests.project.compatibility.test_students_way import run, type_command
from tests.site.local_server import ADDRESS, fetch
from tests.tui.course.terminal_learner import Learner

CODE = re.compile(r"```\w*\n(.*?)```|`(.*?)`", re.DOTALL)
"""A block of code, or code in a sentence."""
COMMAND = re.compile(r"^(?:consensus-lab|pytest|python|make|mkdocs|uv|\.) [^#\n]+", re.MULTILINE)
"""A command without its comment."""
ELSEWHERE = re.compile(r"Your answers are not in .+ To\sgrade\sthem,\srun:\n +([^\n]+)\nexit=1\n", re.DOTALL)
"""The end of pytest's output, which may be wrapped, and the exit code that `run` prints below it."""


class Readme:
    """Hands out the README's commands, and remembers which of them nobody has asked for."""

    def __init__(self) -> None:
        self.text = (REPO / "README.md").read_text("utf-8")
        code = "\n".join(block or inline for block, inline in CODE.findall(self.text))
        self._commands = {command.strip() for command in COMMAND.findall(code)}
        self._asked_for: set[str] = set()

    def command(self, pattern: str) -> str:
        """The only command whose beginning matches."""
        (command,) = (each for each in self._commands if re.match(pattern, each))
        self._asked_for.add(command)
        return command

    def not_run(self) -> set[str]:
        return self._commands - self._asked_for


def points(screen: str) -> tuple[float, float]:
    total = re.search(r"([\d.]+) of (\d+) +in all", screen)
    assert total, screen
    return float(total[1]), float(total[2])


def graded(student: Learner, command: str, exit_code: int) -> tuple[float, float]:
    """Run pytest, and return the points earned and the points in all, even if they have scrolled off the screen."""
    return points(run(student, f"{command} >~/output; code=$?; grep 'in all' ~/output; (exit $code)", exit_code))


def command_for_the_copy(student: Learner, command: str) -> str:
    """Run pytest on a blank lesson. Its last lines say where the steps have saved the answers, and what to run."""
    screen = run(student, command, exit_code=1)
    advice = ELSEWHERE.search(screen)
    assert advice, screen
    return advice[1]


def grade_and_hand_in(student: Learner, readme: Readme, folder: Path) -> None:
    """The student has passed one step of Paxos."""
    command = readme.command("pytest")
    earned, worth = graded(student, command_for_the_copy(student, command), exit_code=1)
    assert 0 < earned < worth

    run(student, readme.command("consensus-lab learn pack").replace("Your Name", "Ada Lovelace"))
    (pack,) = folder.glob("*.zip")
    with zipfile.ZipFile(pack) as archive:
        (answers,) = (name for name in archive.namelist() if name.endswith("03_paxos/exercise.py"))
        assert archive.read(answers) == (folder / "03_paxos/exercise.py").read_bytes()

    in_place = folder / command.split()[-1] / "exercise.py"
    blank = in_place.read_bytes()
    shutil.copy(in_place.with_name("solution.py"), in_place)
    try:
        assert graded(student, command, exit_code=0) == (worth, worth)
    finally:
        in_place.write_bytes(blank)

    run(student, readme.command("consensus-lab new protocol"))


def open_the_screens(student: Learner, readme: Readme) -> None:
    """These commands go on until the student leaves them. The servers get free ports, since other tests run, too."""
    type_command(student, readme.command("consensus-lab play$"))
    student.sees("Enter: continue", "Paxos")
    student.terminal.keys("q")

    type_command(student, readme.command("consensus-lab play paxos"))
    student.sees("Two proposers duel", "l diagram")
    student.press("l", "l board")
    student.terminal.keys("q")

    type_command(student, readme.command("consensus-lab learn$"))
    student.sees("03_paxos/exercise.py", "not written yet")
    student.terminal.keys("q")

    type_command(student, readme.command("consensus-lab zk show") + " --port 0")
    student.sees("ZooKeeper at 127.0.0.1:")
    student.terminal.wait(lambda glass: re.search(r"now: .*leader", glass))
    student.terminal.keys("C-c")

    type_command(student, readme.command("consensus-lab site") + " --port 0")
    address = ADDRESS.search(student.terminal.wait(ADDRESS.search))[0]
    assert "paxos.html" in fetch(address)
    student.terminal.keys("C-c")


def grade_after_uv(student: Learner, readme: Readme, folder: Path) -> None:
    """The shell's `pytest` belongs to another Python. It names the command that the README asks for, which works."""
    prefix = re.search(r"With uv, put `(.+?)` before `pytest`", readme.text)[1]
    command = readme.command("pytest")
    refusal = run(student, command, exit_code=4)
    assert f"  {prefix} {command}\n" in refusal

    shutil.copy(folder / "lessons/03_paxos/solution.py", folder / "03_paxos/exercise.py")
    for_the_copy = command_for_the_copy(student, f"{prefix} {command}")
    assert graded(student, for_the_copy, exit_code=0) == (33, 33)

    handout = (folder / "03_paxos/README.md").read_text("utf-8")
    in_handout = re.search(r"^pytest \. -k [^#]+", handout, re.MULTILINE)[0]
    earned, worth = graded(student, f"cd 03_paxos && {prefix} {in_handout}", exit_code=0)
    assert 0 < earned == worth < 33
    assert "2 passed" in run(student, f"cd ../mine && {prefix} pytest")
