"""Files that people stored with a released version open whole: traces, scenarios, journals, data folders, packs."""

import shutil
from pathlib import Path

import pytest

from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.kernel.notation import render, same_values
from consensus_lab.net.codec import Codec
from consensus_lab.net.journal import Journal
from consensus_lab.plugins.catalogue import words_of
from consensus_lab.scenarios.replay import load_trace, replay
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir
from consensus_lab.zookeeper.serve.storage.recovery import recover
from consensus_lab.zookeeper.teaching.recordings.merging import merge
from consensus_lab.zookeeper.teaching.recordings.recording import read_recordings
from tests.cli.test_commands import invoke
from tests.course.work.students import found_in

STORED = Path(__file__).parent / "0.1.0"
SECOND = STORED.with_name("0.2.0")
THIRD = STORED.with_name("0.3.0")
FOURTH = STORED.with_name("0.4.0")
TRACES = sorted([*STORED.parent.glob("*/traces/*.trace"), *STORED.glob("lesson/.consensus-lab/*.trace")])


def named(path: Path) -> str:
    return path.stem


@pytest.mark.parametrize("path", TRACES, ids=named)
def test_a_trace_is_followed_to_its_end(path: Path):
    record, cast = load_trace(path)
    replayed = replay(record, cast)
    assert (replayed.diverged, replayed.changed) == (None, None)
    assert len(replayed.trace) == len(record.lines) > 0


@pytest.mark.parametrize("name", ["my_story.txt", "my_story.py", "../0.4.0/problem.txt"])
def test_a_scenario_goes_as_it_says(name: str):
    performance = load_scenario(str(STORED / name)).perform()
    assert (performance.failure, performance.violations) == (None, ())


def test_a_lecture_is_played_for_its_notes():
    shown = invoke("play", str(FOURTH / "my.lecture"), "--notes")
    assert shown.exit_code == 0
    assert "Let the hall choose the faults." in shown.output


@pytest.mark.parametrize("path", sorted(STORED.parent.glob("*/journals/*.journal")), ids=named)
def test_a_journal_holds_what_was_written(tmp_path: Path, path: Path):
    protocol = path.stem.partition("-")[0].replace("_", "-")
    journal = Journal(Path(shutil.copy(path, tmp_path)), Codec(words_of(protocol)))
    journal.close()
    for line, record in zip(path.with_suffix(".txt").read_text("utf-8").splitlines(), journal.records, strict=True):
        assert same_values(line, render(record), [record]), record
    assert journal.cut == 0


def test_a_zookeeper_server_takes_over_its_data_folder(tmp_path: Path):
    shutil.copytree(STORED / "zookeeper" / "version-2", tmp_path / "version-2")
    folder = DataDir(tmp_path / "version-2", tmp_path / "version-2")
    folder.open()
    warnings: list[str] = []
    tree = recover(folder, DataTree(), warnings.append).database.tree
    assert warnings == []
    counted = [f"/app/n{number:010}" for number in range(8) if number != 3]
    assert {path for path in tree.nodes if not path.startswith("/zookeeper")} - {"", "/"} == {
        *("/app", "/secret", "/multi", *counted)
    }
    assert (tree.nodes["/app"].data, tree.nodes["/multi"].data) == (b"last", b"2")


def test_the_recordings_of_an_ensemble_become_the_run_that_they_were():
    merged = merge(read_recordings(SECOND.glob("ensemble/server*/heard.jsonl")))
    stored = replay(*load_trace(SECOND / "traces" / "ensemble.trace")).trace
    assert merged.left_out == 0
    for node in merged.cast.addresses:  # the stored trace also delivers votes that no server had heard
        now, then = ([it.value for it in run[-1].world.decisions if it.node == node] for run in (merged.trace, stored))
        assert now == then != []


@pytest.mark.parametrize(("release", "lesson"), [(SECOND, "15_server"), (THIRD, "20_commit")], ids=["0.2.0", "0.3.0"])
def test_a_pack_holds_its_student_and_her_answers(release: Path, lesson: str):
    (row,) = found_in(release / f"ada-{lesson}.zip").rows
    assert (row["student"], row["lesson"]) == ("ada", lesson)


def test_the_settings_of_the_screen_are_read():
    assert Preferences(SECOND / "screen.json").get("theme") == "textual-light"
