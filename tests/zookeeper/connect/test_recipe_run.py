"""A recipe runs in many clients at once, and two that hold one thing at a time are seen."""

import asyncio
from collections.abc import Iterator
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.zookeeper.client import NodeExistsError, Watcher, ZooKeeper, enter, leave
from consensus_lab.zookeeper.connect.recipe_run import Recipe, RecipeRun, run_recipe
from tests.patience import PATIENCE
from tests.zookeeper.serve.serving import Running, serving


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory, kind_of_task: str) -> Iterator[Running]:
    with serving(tmp_path_factory.mktemp("recipes")) as running:
        yield running


def play(server: Running, recipe: Recipe, seconds: float = PATIENCE) -> RecipeRun:
    return asyncio.run(run_recipe(recipe, f"127.0.0.1:{server.port}", 3, seconds))


async def one_at_a_time(zk: ZooKeeper) -> None:
    while True:
        gone = Watcher()
        try:
            await zk.create("/busy", ephemeral=True)
            break
        except NodeExistsError:
            if await zk.exists("/busy", watch=gone):
                await gone
    await enter("busy")
    await zk.sleep(0)
    await leave("busy")
    await zk.delete("/busy")


async def all_at_once(zk: ZooKeeper) -> None:
    await enter("busy")
    await zk.sync("/")
    await leave("busy")


async def never_done(zk: ZooKeeper) -> None:
    await zk.state_change()


def test_turns_events_and_requests_are_counted(server: Running) -> None:
    done = play(server, one_at_a_time)
    assert done.succeeded
    assert done.turns == {"busy": 3}
    assert done.events >= 2
    assert done.requests >= 8
    assert "busy was held 3 times, never by two at once" in done.summary()


def test_two_inside_at_once_are_named(server: Running) -> None:
    done = play(server, all_at_once)
    assert not done.succeeded
    assert done.overlaps == {"busy": "c1 and c2 hold busy at the same time"}


def test_a_recipe_without_an_end_is_ended(server: Running) -> None:
    done = play(server, never_done, seconds=0.01)
    assert done.late == ["c1", "c2", "c3"]


def test_the_command_starts_a_server_and_names_the_failing_line(tmp_path: Path) -> None:
    file = tmp_path / "mine.py"
    file.write_text("async def recipe(zk):\n    await zk.get('/missing')\n")
    result = CliRunner().invoke(main, ["zk", "run", f"{file}:recipe", "--clients", "1", "--quiet"])
    assert result.exit_code == 1
    assert f"c1: raised NoNodeError: /missing ({file}, line 2)" in result.output
    result = CliRunner().invoke(main, ["zk", "run", f"{file}:other"])
    assert result.exit_code == 2
    assert "has recipe" in result.output


@pytest.mark.long
@pytest.mark.parametrize(
    ("line", "told"),
    [
        ("enter('lock')", "mine.py:5: does not wait for the answer: enter(...)"),
        ("zk.create('/zookeeper')", "no recipe has waited for this error: NodeExistsError: /zookeeper"),
        ("len(zk.get_children('/'))", "a call to ZooKeeper was used without its answer: write `await` before it"),
    ],
)
@pytest.mark.usefixtures("few_objects")
def test_a_forgotten_await_is_told_without_words_of_asyncio(
    line: str, told: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("mine.py").write_text(
        f"import gc\nfrom consensus_lab.zookeeper.client import enter\n\nasync def recipe(zk):\n    {line}\n"
        "    await zk.sync('/')\n    gc.collect()\n"
    )
    result = CliRunner().invoke(main, ["zk", "run", "mine.py:recipe", "--clients", "1"])
    assert told in result.output
    assert "never awaited" not in result.output
    assert "never retrieved" not in result.output
