"""`sweep submissions --resume` grades again what its file has lost, and never takes anything out of that file."""

import json
from pathlib import Path

import pytest
from click.testing import Result

from tests.cli.test_commands import invoke
from tests.project.remembered.damage import DAMAGE, ENCODINGS, damage, save_again


def resumed() -> Result:
    return invoke("sweep", "submissions", "ada.py", "--resume", "results", "--workers", "1")


@pytest.fixture
def file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    Path("ada.py").write_text("x = 1\n")  # it names no lesson, so grading it starts no process
    resumed()
    return Path("results")


def is_graded_again_and_stored(file: Path) -> None:
    before = file.read_bytes()
    assert resumed().output.startswith("1 submission: 1 not graded; 1 batch")
    assert resumed().output.startswith("1 submission: 1 not graded; 0 batches")
    assert file.read_bytes().startswith(before)


@pytest.mark.parametrize("kind", DAMAGE)
def test_a_damaged_line_is_graded_again(kind: str, file: Path) -> None:
    header, line = file.read_bytes().splitlines(keepends=True)
    file.write_bytes(header + DAMAGE[kind](line))
    is_graded_again_and_stored(file)


@pytest.mark.parametrize("value", [None, 7, [], {"item": 7}], ids=str)
@pytest.mark.parametrize("name", ["key", "row", "failure", "student", "status", "lesson", "timestamp"])
def test_a_result_of_the_wrong_type_is_graded_again(name: str, value: object, file: Path) -> None:
    header, line = file.read_text().splitlines()
    kept = json.loads(line)
    (kept if name in kept else kept["row"])[name] = "x" if (name, value) == ("failure", None) else value
    file.write_text(f"{header}\n{json.dumps(kept)}\n")
    is_graded_again_and_stored(file)


@pytest.mark.parametrize("size", [0, 20])
def test_a_file_that_was_stopped_in_its_first_line_is_continued(size: int, file: Path) -> None:
    file.write_bytes(file.read_bytes()[:size])
    is_graded_again_and_stored(file)


@pytest.mark.parametrize("encoding", ENCODINGS)
def test_it_may_be_edited_on_windows(encoding: str, file: Path) -> None:
    save_again(file, encoding)
    assert "; 0 batches" in resumed().output
    Path("ada.py").write_text("x = 2\n")
    is_graded_again_and_stored(file)


@pytest.mark.parametrize("kind", ["zeros", "binary", "a list", "deep lists"])
def test_a_file_without_the_first_line_may_be_any_other_file_and_is_refused(kind: str, file: Path) -> None:
    damaged = damage(file, kind)
    refused = resumed()
    assert (refused.exit_code, len(refused.output.splitlines())) == (2, 1)
    assert file.read_bytes() == damaged
