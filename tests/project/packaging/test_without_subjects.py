"""The engines know no subject: an outside protocol gets all of them from a copy of the package that has none."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from consensus_lab.installation import subject_folders
from tests.conftest import REPO
from tests.protocols import guide

pytestmark = pytest.mark.long

THROUGH_ALL_ENGINES = """
import asyncio, importlib.util, json
from click.testing import CliRunner
from consensus_lab.cli import main

STORY = "primary-backup/primary-crashes"
assert importlib.util.find_spec("consensus_lab.protocols.paxos") is None
assert importlib.util.find_spec("consensus_lab.zookeeper") is None

def says(line, words, code=0):
    done = CliRunner().invoke(main, line.split(), catch_exceptions=False)
    assert done.exit_code == code and words in done.output, (line, done.exit_code, done.output)

# The simulator, the board and the checker.
says(f"run {STORY}", "Now red is on every disk.")
says(f"run {STORY} --rounds", "on disk")
says("check primary-backup --crashes 1", "proved")
says("check primary_backup/teaching/wrong_variants.py:Forgetful", "DURABLE", code=1)
says("fuzz primary-backup --seeds 3 --workers 1", "FINISHED")
says("contrast nothing-fails", "primary-backup")

# The problem generator, and the grader on a lesson with a protocol of its own.
says("problems primary-backup --seed 1", "Seed: 1")
says("new lesson mine", "01_mine")
says("grade 01_mine/solution.py", "passed")
says("grade 01_mine/exercise.py", "not written yet", code=1)

# Turns, of the installed protocol and of that lesson.
says("lesson turns primary-backup", "This move can do harm.")
says("lesson turns 01_mine", "You are s3")

# The screen.
from consensus_lab.tui.app import SteppingApp
from consensus_lab.tui.opening import open_session

async def step_on_the_screen():
    session = open_session(STORY)
    async with SteppingApp(session).run_test(size=(80, 24)) as pilot:
        await pilot.press("right")
    assert session.cursor > 0

asyncio.run(step_on_the_screen())

# The site's builder, and the Python behind its figures.
from consensus_lab.site import laboratory
from consensus_lab.site.browser.questions import answer
from consensus_lab.site.pages import expand, marker_files, story_files

page = f"<!-- trace: {STORY} -->\\n<!-- playground: primary-backup -->\\n<!-- invariants: primary-backup -->\\n"
assert "DURABLE" in expand(page, "page.md")
assert "figures/primary-backup.primary-crashes.svg" in marker_files(story_files(STORY)).files
assert "primary_backup/roles.py" in dict(laboratory._own_parts([]))["simulator"]
problem = {"chapter": "primary-backup", "number": 0, "seed": "1", "script": ""}
for question in ({"ask": "open", "story": STORY, "taken": None}, {"ask": "practise", "about": problem}):
    answered = json.loads(answer(json.dumps({"figure": "f", **question}), print))
    assert "wrong" not in answered, answered
"""


def test_an_outside_protocol_runs_through_every_engine(tmp_path: Path):
    subjects = set(subject_folders().values())

    def left_out(folder: str, names: list[str]) -> list[str]:
        return [name for name in names if Path(folder, name) in subjects]

    shutil.copytree(REPO / "consensus_lab", tmp_path / "consensus_lab", ignore=left_out)
    guide.write(tmp_path)
    guide.declare_installed(tmp_path, "primary-backup", "primary_backup")
    environment = os.environ | {"PYTHONPATH": str(tmp_path)}
    command = [sys.executable, "-c", THROUGH_ALL_ENGINES]
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, encoding="utf-8", check=False)
    assert done.returncode == 0, done.stderr
