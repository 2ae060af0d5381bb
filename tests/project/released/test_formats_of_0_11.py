"""A file of each format that 0.11.0 offered anew opens whole. That release's own code has written them all."""

import json
import shutil
import zipfile
from pathlib import Path

import pytest

from consensus_lab.cli.learn import unpack_archive
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.grading.lessons import find_lesson
from tests.cli.test_commands import invoke
from tests.conftest import REPO
from tests.course.classroom.test_uploads import PING, mock_grader  # noqa: F401 - a fixture
from tests.shipped_lessons import copy_lesson

STORED = Path(__file__).parent / "0.11.0"
IN_LESSONS = "01_two_phase_commit"
"""Its first exercise was answered in lessons/, and has passed under pytest."""
IN_A_COPY = "00_ping"
"""Its first exercise has passed. The later pack continues the earlier one, and has the second exercise, too."""


@pytest.fixture(autouse=True)
def elsewhere(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "here").mkdir()
    monkeypatch.chdir(tmp_path / "here")


def output_of(*words: str) -> str:
    return " ".join(invoke(*words).output.split())


def answers_in(pack: Path, lesson: str) -> bytes:
    with zipfile.ZipFile(pack) as archive:
        return archive.read(f"{lesson}/exercise.py")


# -- packs with ancestors ----------------------------------------------------------------------------------------------


def test_a_pack_that_continues_an_earlier_one_is_taken_whole(capsys: pytest.CaptureFixture[str]):
    unpack_archive(STORED / "earlier.zip")
    assert f"{IN_A_COPY} 1/3 passed" in output_of("learn", "list")
    unpack_archive(STORED / "later.zip")
    assert "continues" in capsys.readouterr().out
    assert Path(IN_A_COPY, "exercise.py").read_bytes() == answers_in(STORED / "later.zip", IN_A_COPY)
    assert f"{IN_A_COPY} 2/3 passed" in output_of("learn", "list")


def test_an_earlier_pack_does_not_replace_its_continuation():
    unpack_archive(STORED / "later.zip")
    unpack_archive(STORED / "earlier.zip")
    assert Path(IN_A_COPY, "exercise.py").read_bytes() == answers_in(STORED / "later.zip", IN_A_COPY)


@pytest.mark.long
def test_a_pack_keeps_its_points():
    graded = output_of("grade", str(STORED / "later.zip"))
    assert "5 of 9 points" in graded
    assert "5 of 35 points" in graded


# -- answers in lessons/ -----------------------------------------------------------------------------------------------


@pytest.fixture
def repository(tmp_path: Path) -> Path:
    """A student's repository outside the working folder, so that only the stored settings lead to it."""
    folder = tmp_path / "ada"
    copy_lesson(find_lesson(IN_LESSONS), folder / "lessons" / IN_LESSONS)
    shutil.copy(REPO / "lessons" / "path.toml", folder / "lessons")
    shutil.copytree(STORED / "repository", folder, dirs_exist_ok=True)
    settings = json.loads((STORED / "screen.json").read_bytes())
    for table in ("templates", "work"):
        files = {name: str(folder / file.removeprefix("/tmp/ada/")) for name, file in settings[table].items()}
        Preferences.of_user().remember(table, files)
    return folder


@pytest.mark.usefixtures("repository")
def test_remembered_answers_are_listed_with_their_progress():
    listed = output_of("learn", "list")
    assert f"{IN_A_COPY} 1/3 passed" in listed
    assert f"{IN_LESSONS} 1/7 passed" in listed


def test_remembered_answers_are_packed(repository: Path):
    assert invoke("learn", "pack", "--all", "Ada").exit_code == 0
    for folder in (repository / "lessons" / IN_LESSONS, repository / IN_A_COPY):
        assert answers_in(Path("Ada-consensus-lab.zip"), folder.name) == (folder / "exercise.py").read_bytes()


# -- a folder of reports -----------------------------------------------------------------------------------------------


@pytest.mark.usefixtures("mock_grader")
def test_the_next_sweep_replaces_the_reports_except_for_an_edited_one():
    folder = Path(shutil.copytree(STORED / "feedback", "feedback"))
    edited = folder / "002-bob.txt"
    edited.write_bytes(edited.read_bytes() + b"Come and see me.\n")
    Path("cy.py").write_text(PING, "utf-8")
    invoke("sweep", "submissions", "cy.py", "--workers", "1", "--feedback", "feedback")
    assert sorted(file.name for file in folder.glob("*.txt")) == ["001-cy.txt", edited.name]
