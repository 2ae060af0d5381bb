"""A link of an earlier release keeps its meaning, whatever has happened to today's stories and helpers."""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from consensus_lab import __version__
from consensus_lab.grading.authoring.kits import _package_with
from consensus_lab.language.catalogue import speaking
from consensus_lab.migrations import archived_simulators, archives
from consensus_lab.migrations.archives import SIMULATORS, simulator_in
from consensus_lab.site import laboratory
from consensus_lab.site.browser import links
from consensus_lab.site.browser.live_story import LiveStory
from tests.conftest import REPO
from tests.released.history import LAST_RELEASE, releases_since
from tests.released.simulator_archives import files_of
from tests.site.browser.asking import END, START, ask, searched

pytestmark = pytest.mark.long

RELEASES = releases_since("0.4.0")
COMMITS = "two-phase-commit/commits"
HASTY = {"Coordinator.give_up": "def give_up(self, overdue, ctx):\n    self.conclude(Commit(overdue.tx), ctx)"}
"""It commits when the votes are late. In 0.4.0 and 0.5.0 `conclude` was a helper of the coordinator."""
TIMEOUT = ["submit coordinator Begin(T1)", "fire coordinator VotesOverdue(T1)", "sync coordinator"]


def link(version: int, steps: list[str], edits: dict[str, str] | None = None, story: str = COMMITS) -> dict[str, Any]:
    return {"version": version, "story": story, "edits": edits or {}, "taken": [[step, None] for step in steps]}


def link_from(told: Any, edits: dict[str, str], story: str = COMMITS) -> dict[str, Any]:
    """The link that the page makes of the run in sight."""
    edition = {key: told["edition"][key] for key in ("version", "release", "story_release")}
    return {**edition, "story": story, "edits": edits, **ask("way", run=told["run"], place=END)}


def steps_of(told: Any) -> list[str]:
    assert "wrong" not in told, told["wrong"]
    return [frame["choice"] for frame in told["data"]["frames"]]


def violations_of(told: Any) -> str:
    return " ".join(violation for frame in told["data"]["frames"] for violation in frame["violations"])


@pytest.mark.soak_only(ci_runs="test_an_edited_rule_runs_in_the_release_that_its_link_names", cases=[LAST_RELEASE])
@pytest.mark.parametrize("release", RELEASES)
def test_each_release_with_archived_stories_has_the_simulator_that_git_has_for_it(release: str):
    assert simulator_in(release) == files_of(release)


@pytest.mark.parametrize(("version", "release"), [(1, "0.4.0"), (2, "0.4.0"), (3, "0.5.0")])
def test_an_edited_rule_runs_in_its_release_and_so_does_a_link_that_is_made_from_there(version: int, release: str):
    check = f"\n    import consensus_lab\n    assert consensus_lab.__version__ == {release!r}"
    edits = {rule: text + check for rule, text in HASTY.items()}
    told = ask("open", **link(version, TIMEOUT, edits))
    assert steps_of(told) == TIMEOUT
    assert violations_of(told)

    further = ask("take", run=told["run"], place=END, choice="crash p1")
    again = ask("open", **link_from(told | further, edits))
    assert steps_of(again) == [*TIMEOUT, "crash p1"]
    assert again["edition"]["release"] == release


@pytest.mark.soak(in_ci=["0.6.0", LAST_RELEASE], covering="the first release that links name, and the last")
@pytest.mark.parametrize("release", releases_since("0.6.0"))
def test_an_edited_rule_runs_in_the_release_that_its_link_names(release: str):
    check = f"\n    import consensus_lab\n    assert consensus_lab.__version__ == {release!r}"
    edits = {rule: text + check for rule, text in HASTY.items()}
    told = ask("open", **link(4, TIMEOUT, edits), release=release)
    assert steps_of(told) == TIMEOUT
    assert violations_of(told)


def test_an_old_link_goes_on_as_a_figure_does_and_leaves_the_other_figures_alone():
    modules, path = dict(sys.modules), list(sys.path)
    other = ask("open", figure="other", **link(links.VERSION, TIMEOUT))
    told = ask("open", **link(2, [], HASTY))
    assert "def give_up" in ask("source", rule="Coordinator.give_up")
    assert searched(told, START)["ruling"] == "falsified"

    mistake = ask("open", **link(2, [], {"Coordinator.give_up": "def give_up(self, overdue, ctx):\n    ("}))
    assert mistake["line"] == 2
    assert "wrong" not in ask("offers", run=told["run"], place=START), "the last run that opened continues"
    undone = ask("open", **link(2, TIMEOUT) | told["edition"])
    assert undone["edition"] == told["edition"], "the editor lists the rules of that release"
    assert not violations_of(undone)

    assert not violations_of(ask("follow", figure="other", **ask("way", figure="other", run=other["run"], place=END)))
    assert sys.path == path
    assert [name for name, module in modules.items() if sys.modules[name] is not module] == []


def test_the_files_that_an_archived_simulator_loads_do_not_replace_todays_modules():
    """Each release numbers the modules of its stories and users' files from 1, so their names can be equal."""
    name = "consensus_lab_user_story_1"
    with archived_simulators.archived_simulator("0.4.0")._replacing_todays_package():
        sys.modules[name] = ModuleType(name)
    assert sys.modules.pop(name, None) is None


def test_an_archived_simulator_speaks_the_language_of_the_page():
    with speaking("zh"):
        told = ask("open", **link(2, TIMEOUT, HASTY))
    assert re.search("[一-鿿]", told["deck"]["rounds"][-1]["sentence"])


def test_a_link_without_an_edit_plays_its_old_story_on_todays_rules_and_a_new_link_from_it_does_too():
    story = "paxos/promise-forgotten"
    told = ask("open", version=2, story=story)
    assert "P2 " in violations_of(told)
    assert told["edition"] == {"version": 4, "release": __version__, "story_release": "0.4.0", "archived": False}
    assert violations_of(ask("open", **link_from(told, {}, story))) == violations_of(told)


def test_a_rule_that_is_edited_after_an_old_link_has_opened_is_todays_and_can_be_checked():
    edition = ask("open", **link(2, []))["edition"]
    source = ask("source", rule="Coordinator.give_up")
    assert "Abort(" in source
    told = ask("open", **link(2, [], {"Coordinator.give_up": source.replace("Abort(", "Commit(")}) | edition)
    assert told["edition"] == edition
    assert searched(told, START)["ruling"] == "falsified"


def test_steps_that_todays_rules_refuse_are_taken_by_the_release_of_the_link(monkeypatch: pytest.MonkeyPatch):
    follow = LiveStory.follow

    def follow_with_a_renamed_timer(story, saved, tell):
        renamed = json.loads(json.dumps(saved).replace("VotesOverdue", "NoSuchTimer"))
        return follow(story, renamed, tell)

    monkeypatch.setattr(LiveStory, "follow", follow_with_a_renamed_timer)
    assert ask("open", **link(links.VERSION, TIMEOUT))["stopped"]
    assert steps_of(ask("open", **link(3, TIMEOUT))) == TIMEOUT


@pytest.mark.soak_only(ci_runs="test_an_edited_rule_runs_in_the_release_that_its_link_names")
def test_renaming_a_helper_and_editing_a_story_leaves_old_links_as_they_are(tmp_path: Path):
    package = tmp_path / "consensus_lab"
    shutil.copytree(REPO / "consensus_lab", package, ignore=shutil.ignore_patterns("__pycache__"))
    shutil.copytree(SIMULATORS, tmp_path / "site" / SIMULATORS.name)
    for file in package.rglob("*.py"):
        file.write_text(re.sub(r"\bconclude\b", "wind_up", file.read_text("utf-8")), "utf-8")
    (story,) = package.glob("**/two_phase_commit/**/*_commits.txt")
    story.write_text("title: Alone\nprotocol: two-phase-commit\ncast: participants=1\n\ncrash p1\n", "utf-8")

    with_p2 = [*TIMEOUT, "crash p2"]
    asked = [link(version, with_p2, edits) for version in (2, 3, links.VERSION) for edits in ({}, HASTY)]
    *old, plain, edited = opened_in(tmp_path, asked)
    assert [steps_of(told) for told in old] == [with_p2] * 4
    assert [bool(violations_of(told)) for told in old] == [False, True, False, True]
    assert [told["edition"]["archived"] for told in old] == [False, True, False, True]
    # The same links fail if they claim to be of today, so both changes have taken effect.
    assert plain["stopped"]["choice"] == "crash p2"
    assert "conclude" in edited["stopped"]["why"]


def opened_in(folder: Path, asked: list[dict[str, Any]]) -> list[Any]:
    """The answers of the package in this folder."""
    script = (
        "import sys\n"
        "from consensus_lab.site.browser.questions import answer\n"
        "for line in sys.stdin:\n"
        "    print(answer(line, lambda progress: None))"
    )
    questions = "\n".join(json.dumps({"ask": "open", "figure": "story", **each}) for each in asked)
    command, environment = [sys.executable, "-c", script], os.environ | {"PYTHONPATH": str(folder)}
    done = subprocess.run(command, input=questions, cwd=folder, env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


@pytest.mark.parametrize(
    ("release", "sentence", "needs"),
    [
        ("999.0.0", "newer version", None),
        ("../../mine", "names no release", None),
        ("0.0.7", "cannot open links of release 0.0.7", "old-simulators"),
    ],
)
def test_a_release_without_an_archive_is_refused(release: str, sentence: str, needs: str | None):
    told = ask("open", **link(links.VERSION, [], HASTY), release=release)
    assert sentence in told["wrong"]
    assert told.get("needs") == needs


def test_the_archives_are_no_part_of_the_usual_download_or_of_a_kit():
    for_old_links = dict(laboratory._for_old_links())
    assert set(for_old_links) == {"old-simulators", *(f"stories-{release}" for release in RELEASES)}
    usual = {path for _, files in laboratory._own_parts([]) for path in files}
    assert not usual & {path for files in for_old_links.values() for path in files}
    assert not [path for path in _package_with([]) if path.endswith(".tar.xz")]


@pytest.mark.parametrize(
    ("download", "read"),
    [(links.stories_of, archives.stories_in), (links.simulator_of, simulator_in)],
    ids=["stories", "simulator"],
)
def test_a_download_needs_no_other_archive(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, download, read):
    release = LAST_RELEASE
    expected = read(release)
    for path, content in dict(laboratory._for_old_links())[download(release).name].items():
        (tmp_path / Path(path).name).write_bytes(content)
    monkeypatch.setattr(archives, "ARCHIVES", tmp_path)
    monkeypatch.setattr(archives, "SIMULATORS", tmp_path)
    assert read(release) == expected
