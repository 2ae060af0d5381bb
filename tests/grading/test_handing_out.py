"""A teacher with an untidy folder or clone hands out her lessons, and hands them out again after a correction."""

import json
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

from consensus_lab import __version__
from consensus_lab.course.work import folders  # noqa: F401 - It copies HOMES, so it must be imported before that is patched.
from consensus_lab.grading import lessons as lessons_module
from consensus_lab.grading.authoring import kits, package_files, readiness
from consensus_lab.grading.lessons import Lesson, lessons
from tests.cli.test_commands import invoke
from tests.grading.test_kits import grade as run_autograder
from tests.grading.test_lesson_files import COMPUTED_NAMES, add, lesson  # noqa: F401 - a fixture
from tests.shipped_lessons import copy_lessons

# ruff: noqa: F811 - The tests take the imported fixture.

COMMANDS = {
    "package": ("kit", "package", "out", "01_mine"),
    "github": ("kit", "github", "01_mine", "out"),
    "gradescope": ("kit", "gradescope", "01_mine", "out.zip"),
    "start": ("learn", "start", "01_mine", "out"),
}
PRIVATE = ("hidden.py", "solution copy.py", "#solution.py#", "grades.csv")


def names_handed_out() -> set[str]:
    files = [*Path().glob("out.zip"), *Path("out").rglob("*")]
    names = {file.name for file in files}
    for archive in (file for file in files if file.suffix in (".whl", ".zip")):
        with zipfile.ZipFile(archive) as opened:
            names |= {Path(name).name for name in opened.namelist()}
    return names


@pytest.mark.long
@pytest.mark.parametrize("command", COMMANDS)
def test_private_files_stay_behind_and_are_named(lesson: Lesson, command: str):
    for name in (*PRIVATE, ".DS_Store", "pictures/vote.png"):
        add(lesson, name)
    add(lesson, "README.md", "![](pictures/vote.png)")
    done = invoke(*COMMANDS[command])
    assert done.exit_code == 0, done.output
    assert names_handed_out() & {*PRIVATE, ".DS_Store", "solution.py", "vote.png"} == {"vote.png"}
    assert f"does not use them: {', '.join(sorted(PRIVATE))}\n" in done.stderr


@pytest.mark.long
@pytest.mark.parametrize("command", ["package", "start"])
def test_a_template_with_the_teachers_answers_is_refused(lesson: Lesson, command: str):
    (lesson.folder / "exercise.py").write_text(lesson.read("solution.py"), "utf-8")
    refused = invoke(*COMMANDS[command])
    assert (refused.exit_code, "would get an answer with it: VotingServer" in refused.stderr) == (2, True)
    assert not names_handed_out()


@pytest.mark.long
def test_a_kit_is_refused_until_the_teacher_names_the_files_that_her_tests_need(lesson: Lesson):
    add(lesson, "test_exercise.py", COMPUTED_NAMES)
    add(lesson, "helper.py", "")
    add(lesson, "sizes.json", "[3]")
    add(lesson, "solution.py", "import only_mine\n")
    add(lesson, "only_mine.py", "")
    for refused in (invoke(*COMMANDS["github"]), invoke("lesson", "check", "01_mine", "2")):
        assert refused.exit_code
        assert "No module named 'helper'" in refused.output
        assert "HANDED_OUT = (" in refused.output
    assert not Path("out").exists()

    add(lesson, "test_exercise.py", '\nHANDED_OUT = ("helper.py", "sizes.*")\n')
    assert invoke(*COMMANDS["github"]).exit_code == 0
    assert names_handed_out() & {"helper.py", "sizes.json", "only_mine.py"} == {"helper.py", "sizes.json"}
    (lesson.folder / "sizes.json").unlink()
    assert (
        "names sizes.*, but the lesson's folder has no such file" in invoke("kit", "package", "week1", "01_mine").stderr
    )


HIDDEN = """
from pathlib import Path
import checks

def test_more(exercise):
    assert Path(__file__).with_name("exam.json").read_text() == checks.EXPECTED
"""


@pytest.mark.long
def test_only_the_autograder_has_what_hidden_tests_use(lesson: Lesson):
    add(lesson, "hidden.py", HIDDEN)
    add(lesson, "checks.py", 'EXPECTED = "[7]"\n')
    add(lesson, "exam.json", "[7]")
    assert not {"checks.py", "exam.json"}.intersection(lesson.files)
    built = invoke(*COMMANDS["gradescope"], "--tests", "01_mine/hidden.py")
    assert (built.exit_code, built.stderr) == (0, "")
    home = Path("autograder").absolute()
    shutil.unpack_archive("out.zip", home / "source")
    (home / "submission").mkdir()
    shutil.copy(lesson.template, home / "submission")
    assert run_autograder(home)["score"] == 1


def test_an_untouched_course_is_not_run_and_its_whole_package_is_copied(tmp_path: Path, monkeypatch):
    monkeypatch.setattr(lessons_module, "HOMES", (copy_lessons(tmp_path / "lessons"),))
    monkeypatch.setattr(package_files, "_untracked", set)
    for grader in ("grade", "grade_text"):
        monkeypatch.delattr(readiness, grader)
    readiness.require_ready(lessons())
    assert package_files.package_files(lessons()).left_out == []


def test_a_draft_in_lessons_is_left_out_unless_it_is_named(tmp_path: Path, monkeypatch):
    monkeypatch.setattr(lessons_module, "HOMES", (copy_lessons(tmp_path / "lessons"),))
    monkeypatch.chdir(tmp_path / "lessons")
    assert invoke("new", "lesson", "exam").exit_code == 0
    (draft,) = package_files.drafts()
    built = invoke("kit", "package", "out")
    assert f"neither named nor adopted: {draft.name}" in built.stderr
    assert "exam.py" not in names_handed_out()
    assert draft in kits.lessons_in_wheel(draft)


@pytest.mark.long
def test_of_a_clones_untracked_files_only_those_in_use_are_copied(tmp_path: Path, monkeypatch):
    package = tmp_path / "consensus_lab"
    used = {
        "__init__.py": "",
        "protocols/mine/__init__.py": "from .rules import cast",
        "protocols/mine/protocol.toml": 'board = "teaching.board:draw"',
        "protocols/mine/rules.py": "from consensus_lab.protocols.mine import (\n    messages,\n)",
        "protocols/mine/messages.py": "",
        "protocols/mine/teaching/__init__.py": "",
        "protocols/mine/teaching/board.py": "",
        "protocols/mine/teaching/stories/01_first.txt": "",
    }
    private = ["grades.csv", "hidden.py", "notes.md", "protocols/mine/exam.txt", "protocols/mine/rules copy.py"]
    for name, text in (used | dict.fromkeys([*private, ".env"], "private")).items():
        (package / name).parent.mkdir(parents=True, exist_ok=True)
        (package / name).write_text(text, "utf-8")
    for arguments in (["init"], ["add", "consensus_lab/__init__.py"]):
        subprocess.run(["git", *arguments], cwd=tmp_path, capture_output=True, check=True)
    monkeypatch.setattr(package_files, "PACKAGE", package)
    copied, left_out = package_files.package_files([])
    assert (set(copied), left_out) == (set(used), private)


def test_an_interrupted_repository_leaves_nothing_behind(tmp_path: Path, monkeypatch):
    write_bytes = Path.write_bytes

    def interrupted(file: Path, content: bytes) -> int:
        if file.name == "hints.md":
            raise KeyboardInterrupt
        return write_bytes(file, content)

    monkeypatch.setattr(Path, "write_bytes", interrupted)
    with pytest.raises(KeyboardInterrupt):
        kits.github_repository(lessons()[0], tmp_path / "new" / "out", package="consensus-lab")
    assert list(tmp_path.iterdir()) == []


@pytest.mark.long
def test_the_printed_command_installs_a_correction_which_keeps_its_release(tmp_path: Path, monkeypatch):
    monkeypatch.setattr(lessons_module, "HOMES", (copy_lessons(tmp_path / "lessons"),))
    monkeypatch.chdir(tmp_path)
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", "student"], check=True)
    pip = [sys.executable, "-m", "pip", "--python", "student", "install", "--no-deps", "--no-index", "--no-compile"]
    for correction in ("On Monday.", "On Tuesday."):
        add(lessons()[0], "README.md", correction)
        wheel = invoke("kit", "package", "week1").stdout.split()[-1]
        subprocess.run([*pip, str(Path("week1", wheel))], capture_output=True, check=True)
        (readme,) = Path("student").rglob("00_ping/README.md")
        assert readme.read_text("utf-8").endswith(correction)
    assert len(list(Path("week1").iterdir())) == 2

    program = """if True:
        import json
        from consensus_lab.cli import main
        from consensus_lab.scenarios.releases import current_release
        print(json.dumps(current_release()))
        main(["--version"])"""
    printed = subprocess.check_output([sys.executable, "-c", program], cwd=readme.parents[3], text=True).splitlines()
    assert json.loads(printed[0]) == __version__
    assert printed[1] == f"consensus-lab, version {wheel.split('-')[1]}"
    assert f"{__version__}+week1." in wheel
