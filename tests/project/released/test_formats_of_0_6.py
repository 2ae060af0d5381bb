"""A file of each format that 0.6.0 offered anew opens whole. That release's own code has written them all.

test_folders.py starts the ensembles from their snapshots.
"""

import json
from pathlib import Path

import pytest

from consensus_lab.board.lectures.reading import load_lecture
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.site.browser.questions import answer
from tests.cli.test_commands import invoke
from tests.project.released.test_formats_of_0_5 import run_in

RELEASE = "0.6.0"
STORED = Path(__file__).parent / RELEASE


@pytest.mark.long
def test_a_lecture_of_format_3_is_played_with_the_stories_of_its_release():
    file = str(STORED / "my.lecture")
    lecture = load_lecture(file)
    assert (lecture.format, lecture.release) == (3, RELEASE)
    shown = invoke("play", file, "--notes")
    assert shown.exit_code == 0
    for title in ("The whole run", "What a commit costs", "What silence can mean"):
        assert title in shown.output


@pytest.mark.long
@pytest.mark.parametrize(("name", "differs_at"), [("branch.link", None), ("edited_rule.link", 8)])
def test_a_link_of_version_4_takes_all_its_steps(name: str, differs_at: int | None):
    run = run_in((STORED / name).read_text("utf-8"))
    assert (run["version"], run["release"]) == (4, RELEASE)
    opened = json.loads(answer(json.dumps({"ask": "open", "figure": "figure", **run}), lambda progress: None))
    assert (opened["stopped"], opened["data"]["total"]) == (None, len(run["taken"]))
    assert (opened["differs"] or {}).get("step") == differs_at
    assert opened["edition"]["story_release"] == RELEASE


@pytest.mark.parametrize("name", ["saved_story.txt", "saved_story.py"])
def test_a_story_file_that_names_its_release_needs_no_guess(name: str):
    performance = load_scenario(str(STORED / name)).perform(may_guess=True)
    assert (performance.scenario.release, performance.scenario.warning) == (RELEASE, "")
    assert (performance.failure, performance.violations, len(performance.trace)) == (None, (), 22)


@pytest.mark.long
def test_the_runs_in_an_answer_key_go_as_they_say():
    files = sorted(STORED.glob("sheets/key/runs/*.txt"))
    assert files
    assert [file.name for file in files if load_scenario(str(file)).perform().failure] == []
