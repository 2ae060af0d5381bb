"""A message about a missing library gives a command that works without consensus-lab being on PyPI."""

import shlex
import tomllib
from pathlib import Path

import pytest

from consensus_lab.installation import NEEDED, install_command

ROOT = Path(__file__).parents[2]


@pytest.mark.parametrize("python", ["/opt/lab/bin/python", "/home/ada/my lab/bin/python"])
@pytest.mark.parametrize("extra", NEEDED)
def test_the_command_installs_what_the_extra_requires(extra: str, python: str, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("sys.executable", python)
    extras = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]["optional-dependencies"]
    monkeypatch.setattr("consensus_lab.installation.find_spec", lambda _: True)
    words = shlex.split(install_command(extra))
    assert words[:4] == [python, "-m", "pip", "install"]
    assert set() < set(words[4:]) <= set(extras[extra])


def test_an_environment_without_pip_gets_the_command_of_uv(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("consensus_lab.installation.find_spec", lambda _: None)
    assert install_command("site").startswith("uv pip install --python ")


def test_no_message_names_an_extra_of_consensus_lab():
    sources = (ROOT / "consensus_lab").rglob("*.py")
    assert [path.name for path in sources if b"consensus-lab[" in path.read_bytes()] == []
