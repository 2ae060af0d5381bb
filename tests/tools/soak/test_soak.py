"""The parts of the soak cover every test, a run resumes where it stopped, and the weekly workflow runs each part."""

import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from tests.conftest import REPO
from tests.tools.soak import __main__ as soak
from tests.tools.soak.parts import PARTS, TESTS, folders_of, left_to_others
from tests.tools.soak.progress import read_results

EXAMPLE = """
import os
from pathlib import Path

import pytest

@pytest.fixture(autouse=True)
def note_the_run(request, first_seed):
    with open("ran.txt", "a") as ran:
        print(request.node.name, file=ran)

@pytest.fixture
def cleaning():
    yield
    assert not Path("the teardown fails").exists()

def test_first():
    pass

def test_second(cleaning):
    assert not Path("the test fails").exists()
    if Path("the test skips").exists():
        pytest.skip()
    if Path("the run is killed").exists():
        os._exit(1)

def test_third():
    pass
"""
ALL = ["test_first", "test_second", "test_third"]


class Example:
    """A soak of three tests. A file of the right name makes the second one go wrong."""

    def __init__(self, folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self.folder = folder
        self.monkeypatch = monkeypatch
        (folder / "test_example.py").write_text(EXAMPLE, "utf-8")
        (folder / "pytest.ini").write_text("[pytest]\n", "utf-8")
        monkeypatch.chdir(folder)
        monkeypatch.setenv("PYTHONPATH", str(REPO))
        monkeypatch.setattr(soak, "folders_of", lambda part: [folder])

    def run(self, *options: str, seed: int = 7) -> tuple[int, list[str]]:
        """The exit code, and the tests that ran."""
        ran = self.folder / "ran.txt"
        ran.write_text("", "utf-8")
        ours = ["--part=boards", f"--seed={seed}", f"--folder={self.folder / 'results'}"]
        for_pytest = ["--disable-plugin-autoload", "-p", "tests.kinds_of_tests"]
        self.monkeypatch.setattr(sys, "argv", ["soak", *ours, *for_pytest, *options])
        return soak.main(), ran.read_text("utf-8").split()


@pytest.fixture
def example(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Example:
    return Example(tmp_path, monkeypatch)


def test_every_test_file_is_in_exactly_one_part():
    in_parts = []
    for part in PARTS:
        files = [file for folder in folders_of(part) for file in folder.rglob("test_*.py")]
        ignored = set(left_to_others(part))
        in_parts += [file for file in files if ignored.isdisjoint(file.parents)]
    assert sorted(in_parts) == sorted(TESTS.rglob("test_*.py"))


def test_every_folder_that_a_part_names_exists():
    assert [folder for part in PARTS for folder in folders_of(part) if not folder.is_dir()] == []


def test_the_weekly_workflow_runs_every_part():
    workflow = yaml.safe_load((REPO / ".github" / "workflows" / "soak.yml").read_text("utf-8"))
    assert workflow["jobs"]["soak"]["strategy"]["matrix"]["part"] == list(PARTS)


@pytest.mark.soak(in_ci=["xdist"], covering="the way in which `make soak` runs")
@pytest.mark.parametrize("workers", [(), ("-p", "xdist.plugin", "-n", "1")], ids=["one process", "xdist"])
def test_a_second_run_repeats_only_what_has_failed(example: Example, workers: tuple[str, ...]):
    trouble = example.folder / "the test fails"
    trouble.touch()
    assert example.run(*workers) == (1, ALL)
    trouble.unlink()
    assert example.run(*workers) == (0, ["test_second"])
    assert example.run(*workers) == (0, [])


@pytest.mark.soak(in_ci=["the run is killed-left2"], covering="an interrupted run")
@pytest.mark.parametrize(
    ("trouble", "left"),
    [
        ("the teardown fails", ["test_second"]),
        ("the test skips", ["test_second"]),
        ("the run is killed", ["test_second", "test_third"]),
    ],
)
def test_only_a_test_that_has_passed_whole_counts_as_done(example: Example, trouble: str, left: list[str]):
    (example.folder / trouble).touch()
    example.run()
    (example.folder / trouble).unlink()
    assert example.run() == (0, left)


@pytest.mark.soak_only(ci_runs="test_a_second_run_repeats_only_what_has_failed")
def test_another_seed_and_the_option_again_start_from_the_beginning(example: Example):
    assert example.run() == (0, ALL)
    assert example.run(seed=8) == (0, ALL)
    assert example.run("--again") == (0, ALL)


@pytest.mark.long
def test_a_part_does_not_pass_while_a_failure_has_not_been_repeated(example: Example):
    (example.folder / "the test fails").touch()
    example.run()
    assert example.run("-k", "first") == (1, [])


@pytest.mark.long
def test_the_summary_says_which_results_are_of_other_code(example: Example, monkeypatch, capsys):
    example.run()
    monkeypatch.setattr(soak, "current_commit", lambda: "1234abcd")
    example.run()
    first, second = (line for line in capsys.readouterr().out.splitlines() if line.startswith("boards"))
    assert "3 passed, 0 failed, 0 skipped" in first
    assert "another commit" not in first
    assert "3 ran at another commit" in second


@pytest.mark.long
def test_an_unknown_part_is_refused_with_the_names_of_the_parts():
    command = [sys.executable, "-m", "tests.tools.soak", "--part=nothing"]
    refused = subprocess.run(command, cwd=REPO, capture_output=True, text=True, check=False)
    assert refused.returncode == 2
    assert all(part in refused.stderr for part in PARTS)


@pytest.mark.long
def test_the_report_of_a_failure_is_kept_with_its_result(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    example = Example(tmp_path, monkeypatch)
    (tmp_path / "the test fails").touch()
    example.run()
    (file,) = tmp_path.rglob("*.jsonl")
    reports = {test.rpartition("::")[2]: result.report for test, result in read_results(file).items()}
    assert 'assert not Path("the test fails").exists()' in reports["test_second"]
    assert reports["test_first"] == ""


def test_a_line_that_was_cut_off_is_left_out(tmp_path: Path):
    file = tmp_path / "boards.jsonl"
    file.write_text('{"test": "a", "outcome": "passed", "seconds": 1, "commit": ""}\n{"test": "b", "outc', "utf-8")
    assert list(read_results(file)) == ["a"]
