"""The usual mistakes of a recipe are told in a sentence, with the line."""

from pathlib import Path
from types import SimpleNamespace

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.language.catalogue import CHOSEN, speaking
from consensus_lab.zookeeper.teaching.simulation.client_process import ZooKeeperClient

MISTAKES = {
    "a forgotten await": (
        "zk.create('/lock/a')\n    await zk.sync('/')",
        "2: does not wait for the answer: zk.create(...)",
    ),
    "a forgotten await in a condition": (
        "if zk.exists('/lock/a'):\n        await zk.sync('/')",
        "a call to ZooKeeper was used without its answer: write `await` before it",
    ),
    "asyncio.sleep": (
        "import asyncio\n    await zk.sync('/')\n    await asyncio.sleep(1)",
        "To pause, write `await zk.sleep(seconds)` (line 4)",
    ),
    "a UUID": (
        "import uuid\n    await zk.sync('/')\n    await zk.create(f'/lock/{uuid.uuid4().hex}')\n    await zk.sync('/')",
        "must always do the same for the same state and message, but mine.py:4 uses random numbers: uuid.uuid4",
    ),
    "a caught SessionExpiredError": (
        "while True:\n        try:\n            return await never(zk)\n        except Exception:\n            pass",
        "does it catch SessionExpiredError and try again?",
    ),
    "a watcher awaited twice": (
        "seen = Watcher()\n    await zk.exists('/lock/a', watch=seen)\n    await zk.create(f'/lock/{zk.me}')\n"
        "    await zk.create('/lock/a') if zk.me == 'c1' else None\n    await seen\n    await seen",
        "A watch fires once",
    ),
}
BEGINNING = "from consensus_lab.zookeeper.client import Watcher\n"
NEVER = (
    "\nasync def never(zk):\n    changed = Watcher()\n    await zk.get('/lock', watch=changed)\n    await changed\n"
    "NODES = ('/lock',)\n"
)


@pytest.mark.long
@pytest.mark.parametrize("mistake", MISTAKES)
def test_the_message_says_what_to_write_instead(mistake: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    body, told = MISTAKES[mistake]
    Path("mine.py").write_text(f"async def recipe(zk):\n    {body}\n{BEGINNING}{NEVER}")
    result = CliRunner().invoke(main, ["check", "mine.py:recipe"])
    assert result.exit_code in (1, 2) or "does not wait" in told
    assert told in result.output
    assert "Traceback" not in result.output


@pytest.mark.long
@pytest.mark.parametrize("command", [["check"], ["fuzz", "--seeds", "1"], ["lint"]], ids=["check", "fuzz", "lint"])
def test_a_forgotten_await_is_told_once(command: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("mine.py").write_text(
        "from consensus_lab.zookeeper.client import enter\n\nasync def recipe(zk):\n    enter('lock')\n"
    )
    result = CliRunner().invoke(main, [*command, "mine.py:recipe"])
    assert result.output.count("mine.py:4: does not wait for the answer: enter(...)") == 1
    assert "never awaited" not in result.output


@pytest.mark.parametrize(
    ("target", "told"), [("mine.py:nobody", "its recipes are lock, queue"), ("mine.py", "mine.py:lock")]
)
def test_recipes_of_a_file_are_named_in_refusals(
    target: str, told: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("mine.py").write_text("async def lock(zk): ...\nasync def queue(zk): ...\n")
    result = CliRunner().invoke(main, ["check", target])
    assert result.exit_code == 2
    assert told in result.output


WRONG_LOCK = """
from consensus_lab.zookeeper.client import Watcher, enter, leave

NODES = ("/lock",)

async def lock(zk):
    if not await zk.exists("/lock/held"):
        await zk.ensure_path("/lock/held")
        await enter("/lock")
        await leave("/lock")
"""


@pytest.mark.long
@pytest.mark.parametrize("command", [["check"], ["fuzz", "--seeds", "100", "--faults", "none"]])
def test_two_clients_in_one_critical_section_are_found(
    command: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("mine.py").write_text(WRONG_LOCK)
    result = CliRunner().invoke(main, [*command, "mine.py:lock"])
    assert result.exit_code == 1
    assert "c1 and c2 both hold /lock" in result.output


@pytest.mark.long
def test_a_mistake_is_explained_in_chinese(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    body, _ = MISTAKES["asyncio.sleep"]
    Path("mine.py").write_text(f"async def recipe(zk):\n    {body}\n{BEGINNING}{NEVER}")
    with speaking("zh"):
        monkeypatch.setenv(CHOSEN, "zh")
        result = CliRunner().invoke(main, ["check", "mine.py:recipe"])
    assert "要暂停，请写 `await zk.sleep(seconds)` (第 4 行)" in result.output
    assert "c1 请 zk 追上它的 Leader" in result.output


@pytest.mark.parametrize(
    ("ended", "told"),
    [
        ("done", "its recipe is done"),
        ("returned 5", "its recipe returned 5"),
        ("raised NoNodeError()", "its recipe raised NoNodeError()"),
    ],
)
def test_a_counterexample_says_how_a_recipe_ended(ended: str, told: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ZooKeeperClient, "view", SimpleNamespace(ended=ended))
    assert object.__new__(ZooKeeperClient).place == told
