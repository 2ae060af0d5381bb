"""A command that writes a file leaves the old one whole if it fails, and does not replace a newer version's."""

import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.course.work.packs import pack_lessons
from consensus_lab.grading.lessons import find_lesson

ON_A_FULL_DISK = """
import resource, signal
from consensus_lab.cli import main
signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
resource.setrlimit(resource.RLIMIT_FSIZE, (1000, 1000))
main()
"""
LESSON = "01_two_phase_commit"


@pytest.mark.long
@pytest.mark.parametrize(
    ("arguments", "file"),
    [(["learn", "pack", LESSON, "ada"], f"ada-{LESSON}.zip"), (["kit", "gradescope", LESSON, "kit.zip"], "kit.zip")],
)
def test_a_failed_write_leaves_an_old_zip_file_whole(
    arguments: list[str], file: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    assert CliRunner().invoke(main, ["learn", "start", LESSON]).exit_code == 0
    assert CliRunner().invoke(main, arguments).exit_code == 0
    old = Path(file).read_bytes()
    done = subprocess.run([sys.executable, "-c", ON_A_FULL_DISK, *arguments], capture_output=True, text=True)
    assert (done.returncode, "File too large" in done.stderr) == (2, True), done.stderr
    assert Path(file).read_bytes() == old
    assert sorted(path.name for path in tmp_path.iterdir() if path.is_file()) == [file]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
@pytest.mark.parametrize(("version", "exit_code"), [(1, 0), (2, 2)])
def test_a_trace_of_a_newer_version_is_not_replaced(version: int, exit_code: int, encoding: str, tmp_path: Path):
    old = f"consensus-lab trace {version}\nprotocol: ping\n".encode(encoding)
    (tmp_path / "a.trace").write_bytes(old)
    shown = CliRunner().invoke(main, ["run", "two-phase-commit/commits", "--trace", str(tmp_path / "a.trace")])
    assert shown.exit_code == exit_code, shown.output
    assert ("which comes from a newer consensus-lab" in shown.output) == (version == 2)
    assert ((tmp_path / "a.trace").read_bytes() == old) == (version == 2)


@pytest.mark.long
def test_a_pack_is_kept_if_the_new_one_does_not_continue_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """It may have come from the site or from another computer, under the same name."""
    monkeypatch.chdir(tmp_path)
    solution = find_lesson("00_ping").read("solution.py")
    from_elsewhere = pack_lessons({"00_ping": {"exercise.py": f"{solution}\nELSEWHERE = 1\n".encode()}}, "Ada")
    Path("Ada-consensus-lab.zip").write_bytes(from_elsewhere)
    CliRunner().invoke(main, ["learn", "start", "00_ping"])
    messages = []
    for version in range(2):
        Path("00_ping/exercise.py").write_text(f"{solution}\nVERSION = {version}\n", "utf-8")
        messages.append(CliRunner().invoke(main, ["learn", "pack", "--all", "Ada"]).output)
    (kept,) = Path(".consensus-lab/backups").iterdir()
    assert kept.read_bytes() == from_elsewhere
    assert [str(kept) in message for message in messages] == [True, False]
