"""What any release's `new` has written still works. generated.tar.xz has a folder of it for each release."""

import subprocess
import sys
import tarfile

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.plugins import descriptor
from tests.migrations.lists import HERE, unpacked

with tarfile.open(HERE / "generated.tar.xz") as archive:
    NAMES = [name for name in archive.getnames() if name.count("/") == 1]
LESSONS = [name for name in NAMES if name.endswith(("01_mine", "02_own"))]
PROTOCOLS = [name for name in NAMES if name.endswith("my_proto")]


def plain_pytest(folder):
    done = subprocess.run([sys.executable, "-m", "pytest", "-q"], cwd=folder, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout
    return done.stdout


@pytest.mark.soak(
    in_ci=["0.1.0/01_mine", "0.3.0/01_mine", "0.5.0/01_mine", "0.3.0/02_own"],
    covering="the oldest lesson, both old paths of the requirements, and the oldest project",
)
@pytest.mark.parametrize("name", LESSONS)
def test_a_students_copy_of_a_generated_lesson_gets_all_points(name, tmp_path, monkeypatch):
    lesson = unpacked("generated.tar.xz", name, tmp_path)
    monkeypatch.chdir(lesson.parent)
    assert CliRunner().invoke(main, ["learn", "start", lesson.name, "student"]).exit_code == 0
    copy = lesson.parent / "student"
    (copy / "exercise.py").write_bytes((lesson / "solution.py").read_bytes())
    files = {file: file.read_bytes() for file in copy.glob("*.py")}

    graded = CliRunner().invoke(main, ["grade", "student"])
    assert graded.exit_code == 0, graded.output
    assert "is done." in plain_pytest(copy)
    assert {file: file.read_bytes() for file in files} == files


@pytest.mark.soak(in_ci=["0.3.0/01_mine"], covering="tests with old imports")
@pytest.mark.parametrize("name", LESSONS)
def test_a_generated_lesson_passes_its_authors_check(name, tmp_path):
    lesson = unpacked("generated.tar.xz", name, tmp_path)
    checked = CliRunner().invoke(main, ["lesson", "check", str(lesson)])
    assert checked.exit_code == 0, checked.output


@pytest.mark.soak(in_ci=["0.1.0/my_proto"], covering="the oldest")
@pytest.mark.parametrize("name", PROTOCOLS)
def test_a_generated_protocol_passes_its_tests(name, tmp_path):
    assert " passed" in plain_pytest(unpacked("generated.tar.xz", name, tmp_path))


def test_a_descriptor_with_a_retired_key_still_opens(tmp_path):
    file = tmp_path / "protocol.toml"
    file.write_text(
        'name = "mine"\nproblems_of_edition_1.paxos = ["teaching:thing"]\nalarm.by_disks = ["A"]\n', "utf-8"
    )
    assert descriptor.read(file).name == "mine"
