"""A command on a screen works in a shell that has activated nothing."""

import io
import sys
import sysconfig
from pathlib import Path

import click
import pytest

from consensus_lab.cli import all_commands
from consensus_lab.language import command_lines
from consensus_lab.language.escaping import guard_streams
from consensus_lab.language.typed_commands import program_to_type, runnable
from consensus_lab.tui.board.sheet import Sheet
from consensus_lab.tui.course.prose import prose

NEARBY = ".venv/bin/consensus-lab"


def install(folder: Path) -> Path:
    folder.mkdir(parents=True)
    for name in ("consensus-lab", "pytest"):
        (folder / name).touch(0o755)
    return folder


@pytest.fixture(autouse=True)
def after_make_lab(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    scripts = install(tmp_path / "My Course/.venv/bin")
    monkeypatch.setattr(sysconfig, "get_path", lambda name: str(scripts))
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.chdir(tmp_path / "My Course")


def test_every_command_gets_the_path():
    for command in all_commands():
        assert runnable(f"Run 'consensus-lab {command}'.") == f"Run '{NEARBY} {command}'."


@pytest.mark.parametrize("text", ["运行{} play", click.style("{} grade .", fg="red"), "{} --lang zh play"])
def test_a_command_is_found_in_chinese_and_in_color(text):
    assert runnable(text.format("consensus-lab")) == text.format(NEARBY)


@pytest.mark.parametrize(
    "text",
    [
        "consensus-lab trace 1",
        "update consensus-lab to read it",
        "Ada-consensus-lab.zip",
        "saved in my consensus-lab lesson/exercise.py",
        f"{NEARBY} play",
    ],
)
def test_other_uses_of_the_name_stay(text):
    assert runnable(text) == text


def test_in_another_folder_the_path_begins_at_home(tmp_path, monkeypatch):
    whole = f"~/'My Course/{NEARBY}'"
    assert program_to_type(from_any_folder=True) == whole
    monkeypatch.chdir(install(tmp_path / "elsewhere"))
    assert program_to_type() == whole


def test_our_command_on_the_path_will_do_but_another_pytest_will_not(tmp_path):
    install(tmp_path / "bin")
    assert program_to_type() == "consensus-lab"
    assert program_to_type("pytest") == ".venv/bin/pytest"


@pytest.mark.parametrize("has_another_pytest", [False, True])
def test_after_uv_our_command_starts_pytest(tmp_path, has_another_pytest):
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin" / "consensus-lab").symlink_to(Path(NEARBY).absolute())
    if has_another_pytest:
        (tmp_path / "bin" / "pytest").touch(0o755)
    assert program_to_type("pytest") == "consensus-lab pytest"


def test_in_an_activated_environment_pytest_needs_no_prefix(monkeypatch):
    monkeypatch.setenv("PATH", sysconfig.get_path("scripts"))
    assert program_to_type("pytest") == "pytest"


def test_the_texts_of_the_screen_have_the_path_before_they_are_wrapped():
    assert Sheet().say("Run consensus-lab play", 30).plain() == f" Run {NEARBY}\n play"
    assert prose("Run `consensus-lab play`.\n\n```\nconsensus-lab site\n```", 80).plain().count(NEARBY) == 2


@pytest.mark.parametrize(("is_terminal", "program"), [(True, NEARBY), (False, "consensus-lab")])
def test_a_terminal_gets_the_path_and_a_file_does_not(monkeypatch, is_terminal, program):
    output = io.StringIO()
    output.isatty = lambda: is_terminal
    with monkeypatch.context() as patched:
        patched.setattr(sys, "stdout", output)
        patched.setattr(sys, "stderr", output)
        guard_streams(for_terminal=runnable)
        print("consensus-lab play")
    assert output.getvalue() == f"{program} play\n"


def test_on_windows_a_command_does_not_begin_with_a_quote(monkeypatch):
    monkeypatch.setattr(command_lines, "is_windows", lambda: True)
    assert command_lines.shell_program(r"C:\Users\Ada L\python.exe") == r'C:\Users\"Ada L"\python.exe'
