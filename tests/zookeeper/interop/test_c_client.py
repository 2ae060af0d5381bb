"""The C client (cli_mt of Debian's zookeeper-bin) cannot tell our server from Apache's."""

from pathlib import Path

import pytest

from tests.conftest import missing
from tests.zookeeper.interop.both import on_both
from tests.zookeeper.interop.commands import Dialogue, dialogue
from tests.zookeeper.interop.server import server_process
from tests.zookeeper.interop.watching import deleted_in_the_end

pytestmark = pytest.mark.long

CLI = Path("/usr/lib/zookeeper/bin/cli_mt")

EVERY_OPERATION = (
    *("create /a", "create +e /ephemeral", "create +s /a/s-", "delete /a/s-0000000000", "create +es /a/s-"),
    *("create +c /container", "create +t=60000 /ttl", "create2 /b", "create /a", "create /no/parent"),
    *("get /a", "set /a new", "get /a", "ls /a", "ls2 /a", "exists /a", "exists /c"),
    *("wexists /later", "create /later", "set /later seen", "set /missing x"),
    *("sync /a", "delete /b", "delete /a", "ls /missing", "addauth digest u:p", "delete /later"),
)


def client_of(port: int) -> tuple[str, str]:
    """The command line of a client."""
    if not CLI.exists():
        missing("needs the C client: apt install zookeeper-bin")
    return str(CLI), f"127.0.0.1:{port}"


def connect(client: Dialogue) -> None:
    """The first time it also says which session it has; what it says afterwards is what it was asked for."""
    client.wait_for("SESSION_EVENT state = CONNECTED_STATE")
    fence(client, "connected")


def fence(client: Dialogue, name: str) -> str:
    """Everything up to the answer to one last request: answers come in order, and events among them."""
    client.say(f"delete /{name}")
    return client.wait_for(f"/{name}: rc = -101")


def test_every_operation_reads_the_same_as_with_apache(tmp_path: Path) -> None:
    def talk(port: int) -> str:
        with dialogue(*client_of(port)) as client:
            connect(client)
            return "".join(answer(client, line, f"fence{number}") for number, line in enumerate(EVERY_OPERATION))

    expected, heard = on_both(tmp_path, talk)
    assert "rc = -110" in expected
    assert "CREATED_EVENT" in expected
    assert heard == expected


def answer(client: Dialogue, line: str, name: str) -> str:
    """What is said to one line: the thread that types it and the one that hears the answer do not mix their words."""
    client.say(line)
    return fence(client, name)


def test_its_watches_are_restored_after_a_restart_of_the_server(tmp_path: Path) -> None:
    with server_process(tmp_path) as server, dialogue(*client_of(server.port)) as client:
        connect(client)
        client.say("create /a", "create +e /mine", "get /a", "wexists /later")
        fence(client, "before")
        server.restart()
        connect(client)
        client.say("set /a new", "create /later", "exists /mine")
        after = fence(client, "after")
        assert "CHANGED_EVENT state = CONNECTED_STATE for path /a" in after
        assert "CREATED_EVENT state = CONNECTED_STATE for path /later" in after
        assert "Error -101 for /mine" not in after


def test_its_ephemeral_nodes_are_deleted_after_it_is_killed(tmp_path: Path) -> None:
    with (
        server_process(tmp_path, "tickTime=200", "maxSessionTimeout=2000") as server,
        deleted_in_the_end(server.port, "/theirs"),
        dialogue(*client_of(server.port)) as killed,
    ):
        connect(killed)
        killed.say("create +e /theirs")
        fence(killed, "held")
