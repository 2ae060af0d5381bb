"""A command that make has installed finds the Python beside it, however it is started."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from consensus_lab.editable_install import make_relocatable

pytestmark = pytest.mark.long

STARTS = {
    "pip": "#!/gone/.venv/bin/python3.14\n",
    "pip with a space": """#!/bin/sh\n'''exec' "/My Courses/.venv/bin/python" "$0" "$@"\n' '''\n""",
    "0.10.0": """#!/bin/sh
'''exec' "$(dirname -- "$(readlink -f -- "$0" 2>/dev/null || echo "$0")")/python" "$0" "$@"
' '''
""",
}


def installed(folder: Path, start: str = STARTS["pip"]) -> Path:
    script = folder / "My Courses" / "bin" / "greet"
    script.parent.mkdir(parents=True)
    script.with_name("python").symlink_to(sys.executable)
    script.write_text(f"{start}import sys\nprint('hello', sys.argv[1])\n", "utf-8")
    script.chmod(0o755)
    make_relocatable(script)
    return script


def greeting(*command: str | Path, path: str, cwd: Path | None = None) -> str:
    done = subprocess.run([*command, "Ada L"], env={"PATH": path}, cwd=cwd, capture_output=True, text=True, check=False)
    return done.stdout + done.stderr


@pytest.mark.parametrize("start", STARTS)
def test_it_needs_no_other_program_on_the_path(tmp_path: Path, start: str):
    script = installed(tmp_path, STARTS[start])
    assert greeting(script.name, path=str(script.parent)) == "hello Ada L\n"


def test_it_starts_by_its_bare_name_in_its_own_folder(tmp_path: Path):
    script = installed(tmp_path)
    assert greeting("/bin/sh", script.name, path=str(tmp_path), cwd=script.parent) == "hello Ada L\n"


def test_it_starts_through_a_link(tmp_path: Path):
    link = tmp_path / "greet"
    link.symlink_to(installed(tmp_path))
    assert greeting(link, path=os.defpath) == "hello Ada L\n"


def test_a_second_make_changes_nothing(tmp_path: Path):
    script = installed(tmp_path)
    before = script.read_bytes()
    make_relocatable(script)
    assert script.read_bytes() == before
