"""The first frame of `play` waits only for what it shows, and the rest is loaded while the user reads.

Some of these tests look at the modules of a new process, so this module imports nothing of the package at its top.
"""

import asyncio
import gc
import subprocess
import sys
from contextlib import nullcontext
from pathlib import Path
from unittest.mock import patch

import pytest
from textual.app import App

from tests.alone import REPO

NEVER_IN_FIRST_FRAME = (
    "check",
    "board.stills",  # the sequence diagram
    "protocols.raft",  # the tour's protocol
    "protocols.multi_paxos",
    "tui.board.lecture",
    "tui.board.tour",
    "tui.comparison",
    "tui.screens.catalogue",
    "tui.screens.palette",
    "tui.step_view.panes",
    "tui.step_view.screen",
    "tui.course.screen",
)
NOT_FOR_START_PAGE = (
    "sim",
    "narrator",
    "protocols",
    "board.deck",
    "board.terminal",
    "tui.session",
    "tui.board.screen",
)
if sys.version_info >= (3, 15):  # Only then are imports lazy.
    NOT_FOR_START_PAGE += ("kernel",)


def loaded() -> set[str]:
    return {name.removeprefix("consensus_lab.") for name in sys.modules if name.startswith("consensus_lab.")}


def watching_scripts():
    from consensus_lab.scenarios import scenario

    return patch.object(scenario, "read_script", wraps=scenario.read_script)


def check_start(story: str, last_story: str, protocol: str, settings: str) -> None:
    """Run `play` in this process, which must be new, and look at it after its first frame and after the preloading.

    `last_story` is the one that the settings remember. `protocol` is the package that the first key will need.
    """
    from consensus_lab.cli import main
    from consensus_lab.course.steps.preferences import Preferences

    preferences = Preferences(Path(settings))
    preferences.remember("story", last_story)

    async def look(app) -> None:
        async with app.run_test(size=(120, 40)) as pilot:
            await pilot.pause()
            assert "q leave" in app.screen.canvas.sheet.plain()
            needless = loaded().intersection(NEVER_IN_FIRST_FRAME + (() if story else NOT_FOR_START_PAGE))
            assert not needless, needless
            assert gc.isenabled()
            if story:
                read_stories = {call.args[1] for call in read_script.call_args_list}
                assert len(read_stories) <= 1, read_stories

            while app.preloader.has_jobs:
                await app.preloader.run_next_job()
            assert app.stepping.is_mounted == bool(story), "only from a board is the step view one key away"
            before_key = loaded()
            await pilot.press("e" if story else "enter")
            assert not {name for name in loaded() - before_key if name.startswith("tui.")}
            assert f"protocols.{protocol}" in before_key

    with (
        watching_scripts() if story else nullcontext() as read_script,  # Without the simulator, no story can be read.
        patch.object(Preferences, "of_user", lambda: preferences),
        patch.object(App, "run", lambda app: asyncio.run(look(app))),
        patch("consensus_lab.cli.play.require_screen"),
    ):
        main(["play", story] if story else ["play"], standalone_mode=False)


@pytest.mark.long
@pytest.mark.parametrize(
    ("story", "last_story", "protocol"),
    [("", "", "raft"), ("", "three-phase-commit/commits", "three_phase_commit"), ("paxos/duel", "", "paxos")],
    ids=["the path", "a chapter of stories", "a story"],
)
def test_the_checker_and_unopened_stories_are_left_out_and_the_next_screen_follows(
    story, last_story, protocol, tmp_path
):
    program = f"import sys; from {__name__} import check_start; check_start(*sys.argv[1:])"
    command = [sys.executable, "-c", program, story, last_story, protocol, str(tmp_path / "screen.json")]
    done = subprocess.run(command, cwd=REPO, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("name", ["tour", "two-phase-commit/commits", "paxos/duel"])
def test_a_list_has_the_title_and_the_summary_of_the_story_itself(name):
    from consensus_lab.board.tour import tour_scenario
    from consensus_lab.scenarios.scenario import load_scenario
    from consensus_lab.tui.titles import about

    story = tour_scenario() if name == "tour" else load_scenario(name)
    assert about(name) == (story.title, story.summary)
