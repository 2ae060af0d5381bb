"""One server for each module's stories."""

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
