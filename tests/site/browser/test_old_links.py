"""A link of an earlier release plays that release's story on today's rules, and says what it cannot do on them."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from consensus_lab import __version__
from consensus_lab.migrations import archives
from consensus_lab.site import laboratory
from consensus_lab.site.browser import links
from consensus_lab.user_code.time_limit import rule_limit
from tests.conftest import REPO
from tests.project.released.history import LAST_RELEASE, releases_since
from tests.site.browser.asking import END, START, ask, searched

pytestmark = pytest.mark.long

RELEASES = releases_since("0.4.0")
COMMITS = "two-phase-commit/commits"
GIVE_UP = "def give_up(self, overdue, ctx):\n    "
HASTY = {"Coordinator.give_up": GIVE_UP + "self.conclude(Commit(overdue.tx), ctx)"}
"""It commits when the votes are late."""
TIMEOUT = ["submit coordinator Begin(T1)", "fire coordinator VotesOverdue(T1)", "sync coordinator"]


def link(version: int, steps: list[str], edits: dict[str, str] | None = None, story: str = COMMITS) -> dict[str, Any]:
    return {"version": version, "story": story, "edits": edits or {}, "taken": [[step, None] for step in steps]}


def link_from(told: Any, edits: dict[str, str], story: str = COMMITS) -> dict[str, Any]:
    """The link that the page makes of the run in sight."""
    return {"version": 4, **told["edition"], "story": story, "edits": edits, **ask("way", run=told["run"], place=END)}


def steps_of(told: Any) -> list[str]:
    assert "wrong" not in told, told["wrong"]
    return [frame["choice"] for frame in told["data"]["frames"]]


def violations_of(told: Any) -> str:
    return " ".join(violation for frame in told["data"]["frames"] for violation in frame["violations"])


@pytest.mark.parametrize(("version", "release"), [(1, "0.4.0"), (2, "0.4.0"), (3, "0.5.0"), (4, LAST_RELEASE)])
def test_an_edited_rule_runs_on_todays_rules_and_so_does_a_link_that_is_made_from_there(version: int, release: str):
    check = f"\n    import consensus_lab\n    assert consensus_lab.__version__ == {__version__!r}"
    edits = {rule: text + check for rule, text in HASTY.items()}
    named_release = {"release": release} if version == 4 else {}
    told = ask("open", **link(version, TIMEOUT, edits), **named_release)
    assert steps_of(told) == TIMEOUT
    assert violations_of(told)
    assert told["made_with"] == release

    further = ask("take", run=told["run"], place=END, choice="crash p1")
    again = ask("open", **link_from(told | further, edits))
    assert steps_of(again) == [*TIMEOUT, "crash p1"]
    assert again["edition"] == {"release": __version__, "story_release": release}
    assert again["made_with"] is None


def test_an_old_link_goes_on_as_a_figure_does_and_leaves_the_other_figures_alone():
    other = ask("open", figure="other", **link(4, TIMEOUT))
    told = ask("open", **link(2, [], HASTY))
    assert "Abort(" in ask("source", rule="Coordinator.give_up")
    assert searched(told, START)["ruling"] == "falsified"
    assert not violations_of(ask("open", **link(2, TIMEOUT)))
    assert not violations_of(ask("follow", figure="other", **ask("way", figure="other", run=other["run"], place=END)))


def test_an_edited_rule_may_import_a_module_that_has_moved():
    old_import = "from consensus_lab.zookeeper.errors import Code\n    "
    edits = {rule: text.replace(GIVE_UP, GIVE_UP + old_import) for rule, text in HASTY.items()}
    told = ask("open", **link(2, TIMEOUT, edits))
    assert steps_of(told) == TIMEOUT
    assert violations_of(ask("open", **link_from(told, edits))), "a new link still has the old text"


def test_the_editor_gets_a_rule_of_a_renamed_class_under_its_present_name():
    text = "def request_votes(self, begin, ctx):\n    pass"
    told = ask("open", **link(2, TIMEOUT[:1], {"Manager.request_votes": text}))
    assert told["edits"] == {"Coordinator.request_votes": text}


@pytest.mark.parametrize("second", ["Chair.request_votes", "Coordinator.request_votes"])
def test_two_rules_that_have_become_one_do_not_replace_each_other(second: str):
    text = "def request_votes(self, begin, ctx):\n    pass"
    told = ask("open", **link(2, [], {"Manager.request_votes": text, second: text}))
    assert "this figure has no rule" in told["wrong"]


@pytest.mark.parametrize(
    ("edits", "reason", "line"),
    [
        ({"Coordinator.hurry": "def hurry(self):\n    pass"}, "this figure has no rule Coordinator.hurry", None),
        ({"Coordinator.give_up": GIVE_UP + "("}, "SyntaxError", 2),
        ({"Coordinator.give_up": f"@upon(Lateness)\n{GIVE_UP}pass"}, "'Lateness' is not defined", 1),
        (HASTY | {"Participant.vote": "def vote(self):\n    ("}, "Participant.vote: SyntaxError", 2),
    ],
    ids=["gone", "syntax", "lost-message", "one-of-two"],
)
def test_a_rule_that_cannot_be_compiled_is_refused_with_its_reason(
    edits: dict[str, str], reason: str, line: int | None
):
    before = ask("open", **link(2, TIMEOUT))
    told = ask("open", **link(2, TIMEOUT, edits))
    assert reason in told["wrong"]
    assert told["line"] == line
    assert ask("way", run=before["run"], place=END)["taken"], "the figure keeps the run that it had"


def test_a_rule_that_calls_a_lost_helper_before_the_first_step_is_refused_with_its_reason():
    edits = {"Elector.look_for_leader": "def look_for_leader(self, *arguments):\n    self.lost_helper()"}
    told = ask("open", **link(3, [], edits, story="election/three-servers-start"))
    assert told["wrong"].startswith("before the first step")
    assert "lost_helper" in told["wrong"]
    assert told["line"] == 2


@pytest.mark.parametrize(
    ("statement", "reason"),
    [
        ("self.lost_helper()", "lost_helper"),
        ("from consensus_lab.lost_module import helper", "lost_module"),
        ("while True: pass", "a loop that never ends"),
    ],
    ids=["helper", "module", "loop"],
)
def test_a_rule_that_fails_in_a_step_of_the_link_ends_the_run_there(statement: str, reason: str):
    with rule_limit():  # as in the page's worker
        told = ask("open", **link(3, TIMEOUT, {"Coordinator.give_up": GIVE_UP + statement}))
    assert steps_of(told) == TIMEOUT[:1]
    assert (told["made_with"], told["stopped"]["choice"], told["stopped"]["line"]) == ("0.5.0", TIMEOUT[1], 2)
    assert reason in told["stopped"]["why"]


@pytest.mark.parametrize("edits", [{}, HASTY], ids=["plain", "edited"])
def test_a_step_that_todays_rules_refuse_ends_the_run_there(edits: dict[str, str]):
    lost_step = "fire coordinator LostTimer(T1)"
    told = ask("open", **link(3, [TIMEOUT[0], lost_step, "crash p1"], edits))
    assert steps_of(told) == TIMEOUT[:1]
    assert (told["made_with"], told["stopped"]["choice"]) == ("0.5.0", lost_step)


def test_a_link_without_an_edit_plays_its_old_story_on_todays_rules_and_a_new_link_from_it_does_too():
    story = "paxos/promise-forgotten"
    told = ask("open", version=2, story=story)
    assert "P2 " in violations_of(told)
    assert told["edition"] == {"release": __version__, "story_release": "0.4.0"}
    assert violations_of(ask("open", **link_from(told, {}, story))) == violations_of(told)


def test_a_rule_that_is_edited_after_an_old_link_has_opened_is_todays_and_can_be_checked():
    edition = ask("open", **link(2, []))["edition"]
    source = ask("source", rule="Coordinator.give_up")
    assert "Abort(" in source
    told = ask("open", **link(4, [], {"Coordinator.give_up": source.replace("Abort(", "Commit(")}) | edition)
    assert told["edition"] == edition
    assert searched(told, START)["ruling"] == "falsified"


@pytest.mark.soak_only(
    ci_runs="test_a_link_without_an_edit_plays_its_old_story_on_todays_rules_and_a_new_link_from_it_does_too"
)
def test_editing_a_story_leaves_old_links_as_they_are(tmp_path: Path):
    package = tmp_path / "consensus_lab"
    shutil.copytree(REPO / "consensus_lab", package, ignore=shutil.ignore_patterns("__pycache__"))
    (story,) = package.glob("**/two_phase_commit/**/*_commits.txt")
    story.write_text("title: Alone\nprotocol: two-phase-commit\ncast: participants=1\n\ncrash p1\n", "utf-8")

    with_p2 = [*TIMEOUT, "crash p2"]
    asked = [link(version, with_p2, edits) for version in (2, 3) for edits in ({}, HASTY)]
    *old, todays = opened_in(tmp_path, [*asked, link(4, with_p2)])
    assert [steps_of(told) for told in old] == [with_p2] * 4
    assert [bool(violations_of(told)) for told in old] == [False, True, False, True]
    # The same link fails if it claims to be of today, so the change has taken effect.
    assert todays["stopped"]["choice"] == "crash p2"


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
        ("0.0.7", "cannot open links of release 0.0.7", "stories-0.0.7"),
    ],
)
def test_a_release_without_an_archive_is_refused(release: str, sentence: str, needs: str | None):
    told = ask("open", **link(4, [], HASTY), release=release)
    assert sentence in told["wrong"]
    assert told.get("needs") == needs


def test_the_archives_are_no_part_of_the_usual_download():
    for_old_links = dict(laboratory._for_old_links())
    assert set(for_old_links) == {f"stories-{release}" for release in RELEASES}
    usual = {path for _, files in laboratory._own_parts([]) for path in files}
    assert not usual & {path for files in for_old_links.values() for path in files}


def test_a_download_needs_no_other_archive(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    expected = archives.stories_in(LAST_RELEASE)
    for path, content in dict(laboratory._for_old_links())[links.stories_of(LAST_RELEASE).name].items():
        (tmp_path / Path(path).name).write_bytes(content)
    monkeypatch.setattr(archives, "ARCHIVES", tmp_path)
    assert archives.stories_in(LAST_RELEASE) == expected
