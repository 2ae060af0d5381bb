"""A note such as "not ready for real use" stays with its pass, wherever the work goes and whoever shows it."""

import json
import zipfile
from base64 import b64decode
from io import BytesIO
from pathlib import Path

import pytest

from consensus_lab.course.steps.methods import with_method
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.steps.units import unit_named
from consensus_lab.course.work.folders import Folders
from consensus_lab.course.work.reader import opened
from consensus_lab.course.work.unpacking import unpack
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import Workbook
from consensus_lab.site.browser.grading.folders import folder
from consensus_lab.tui.course.ending import Ending
from consensus_lab.tui.course.progress import ENDING, Place, Progress
from consensus_lab.tui.course.walk import Walk
from consensus_lab.zookeeper.teaching.own_server import site_lock
from consensus_lab.zookeeper.teaching.own_server.blame import caveats, disclaimer
from consensus_lab.zookeeper.teaching.own_server.own_lock import lock_in
from tests.course.steps.own_lesson import invoke
from tests.zookeeper.teaching.own_server.learner import exported, write

LOOKS_BEFORE_IT_SYNCS = """\
async def stand_in_line(self):
    prefix = f"{self.zk.new_name()}__lock__"
    while True:
        try:
            path = await self.zk.create(f"{self.path}/{prefix}", ephemeral=True, sequence=True)
            return path.split("/")[-1]
        except ConnectionLoss:
            for name in await again(self.zk.get_children, self.path):
                if name.startswith(prefix):
                    return name
            await again(self.zk.sync, self.path)
"""
NOTE = "It may wait behind its own node."
NOTES = {"SturdyLock": (NOTE,)}


def noted_lock(lessons: Path) -> Workbook:
    book = write(lessons, "stand_in_line", LOOKS_BEFORE_IT_SYNCS)
    book.remember(passed=["SturdyLock"], versions=book.versions, shortcomings={"SturdyLock": [NOTE]})
    return book


@pytest.mark.long
def test_grading_stores_a_note_which_lasts_only_as_long_as_the_code():
    book = write(Path.cwd(), "stand_in_line", LOOKS_BEFORE_IT_SYNCS)
    assert invoke("grade", "12_locks", "SturdyLock").exit_code == 0
    assert list(book.shortcomings) == ["SturdyLock"]
    write(Path.cwd(), "stand_in_line")
    assert book.shortcomings == {}
    assert invoke("grade", "12_locks", "SturdyLock").exit_code == 0
    assert (book.shortcomings, book.passed) == ({}, {"SturdyLock"})


def test_the_ending_shows_the_note_instead_of_a_tick_and_offers_the_repair():
    noted_lock(Path.cwd())
    ending = Ending(Walk(Place.of_unit(unit_named("locks"), ENDING), Progress(Preferences())))
    (line,) = [line.text for line in ending.rule_lines() if "stand_in_line" in line.text]
    assert line.startswith("! ")
    assert line.endswith(NOTE)
    assert any(choice.text.endswith("the rule stand_in_line") for choice in ending.choices)


def test_a_visit_repeats_the_note():
    lock = lock_in([noted_lock(Path.cwd()).exercise])
    assert NOTE in " ".join(caveats("stand_in_line", lock))
    assert disclaimer(lock.written.values()) == "Not ready for real use: stand_in_line."


@pytest.mark.long
def test_the_sites_simulation_does_not_praise_the_rule():
    book = write(Path.cwd(), "stand_in_line", LOOKS_BEFORE_IT_SYNCS)

    def words_of_all_experiments(notes: dict) -> str:
        actions, outcomes = [], []
        while not outcomes or outcomes[-1]["next"]:
            actions += [outcome["next"]["action"] for outcome in outcomes[-1:]]
            outcomes.append(site_lock.played(book, actions, {"SturdyLock": "passed"}, notes))
        return " ".join(sentence for outcome in outcomes for sentence in (outcome["result"], *outcome["credits"]))

    assert "Thanks to your rule `stand_in_line()`" in words_of_all_experiments({})
    words = words_of_all_experiments(NOTES)
    assert "Thanks to your rule `stand_in_line()`" not in words
    assert NOTE in words


def test_the_note_travels_from_the_site_to_the_terminal(tmp_path: Path):
    book = write(tmp_path / "site", "stand_in_line", LOOKS_BEFORE_IT_SYNCS)
    mark = {"passed": True, "version": book.versions["SturdyLock"], "shortcomings": [NOTE]}
    export = tmp_path / "progress.json"
    export.write_text(exported(book, {"SturdyLock": mark}), "utf-8")
    assert lock_in([export]).written["stand_in_line"].shortcomings == (NOTE,)

    folders = Folders(Preferences())
    ours = folders.open(find_lesson("locks"))
    ours.write(with_method(ours.text, ours.lesson, "FencedStore", "def takes(self, write):\n    return True"))
    with opened(export) as work:
        unpack(work, folders)
    assert ours.shortcomings == NOTES


def test_the_folder_that_the_site_offers_has_the_note():
    book = write(Path.cwd(), "stand_in_line", LOOKS_BEFORE_IT_SYNCS)
    download = folder(book, ["SturdyLock"], {}, {}, {"SturdyLock": [NOTE]})
    with zipfile.ZipFile(BytesIO(b64decode(download["bytes"]))) as archive:
        (state,) = [name for name in archive.namelist() if name.endswith("state.json")]
        assert json.loads(archive.read(state))["shortcomings"] == {"SturdyLock": [NOTE]}
