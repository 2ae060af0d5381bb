"""One server for each module's stories, and both kinds of task for each test."""

import asyncio
from collections.abc import Iterator

import pytest

from tests.zookeeper.connect.stories import Stage
from tests.zookeeper.serve.serving import Running, serving


@pytest.fixture(scope="module")
def stage_server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Running]:
    with serving(tmp_path_factory.mktemp("stage"), "forceSync=no", "4lw.commands.whitelist=ruok") as running:
        yield running


@pytest.fixture
def stage(stage_server: Running) -> Stage:
    return Stage(stage_server)


TASK_FACTORIES = {"lazy": None, "eager": asyncio.eager_task_factory}


@pytest.fixture(scope="module", params=TASK_FACTORIES)
def kind_of_task(request: pytest.FixtureRequest) -> str:
    """A module's server asks for this if its tests use fixed paths, so that each kind gets an empty tree."""
    return request.param


@pytest.fixture(autouse=True)
def task_factory(kind_of_task: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The client runs on its user's event loop. That loop may start a task inside `create_task`, as Textual's does."""
    usual_loop = asyncio.events.new_event_loop

    def new_loop() -> asyncio.AbstractEventLoop:
        loop = usual_loop()
        loop.set_task_factory(TASK_FACTORIES[kind_of_task])
        return loop

    monkeypatch.setattr(asyncio.events, "new_event_loop", new_loop)  # `asyncio.run` calls this one.
    monkeypatch.setattr(asyncio, "new_event_loop", new_loop)
