"""Apache's own command line (zkCli.sh runs this class) cannot tell our server from Apache's."""

import re
from pathlib import Path

import pytest

from tests.conftest import missing, needs
from tests.zookeeper.interop.both import on_both
from tests.zookeeper.interop.commands import Dialogue, dialogue
from tests.zookeeper.interop.server import server_process
from tests.zookeeper.interop.watching import deleted_in_the_end
from tests.zookeeper.serve.apache import JAR, JARS, QUICK, reserved_port
from tests.zookeeper.serve.stores import make_store

pytestmark = pytest.mark.long

EVERY_OPERATION = (
    *("create /p data", "create -s /p/s- x", "create -e /p/e x", "create -s -e /p/es- x", "create -c /c"),
    *("create -t 60000 /ttl x", "create /p data", "create /no/parent", "stat /p", "get -s /p"),
    *("set -v 0 /p new", "set -v 0 /p newer", "get -w /p", "set /p newest", "ls -s /p", "ls -R /p"),
    *("addWatch -m PERSISTENT /p", "set /p 4", "create /p/child 1", "removewatches /p"),
    *("addWatch -m PERSISTENT_RECURSIVE /p", "set /p/child 2", "delete /p/child", "removewatches /p"),
    *("ls -w /p", "create /p/child 1", "sync /p", "whoami", "addauth digest alice:secret"),
    *("create /hers x auth:alice:secret:cdrwa", "getAcl /hers", "setAcl /hers world:anyone:r", "getAcl -s /hers"),
    *("set /hers mine", "setquota -n 5 /p", "listquota /p", "delquota /p", "getEphemerals", "getAllChildrenNumber /p"),
    *("delete -v 9 /p/child", "delete /p", "deleteall /p", "get /p", "config"),
)
OF_THE_EVENT_THREAD = re.compile(r"\n(WATCHER::|WatchedEvent .*)\n")
"""It prints each of its lines with a line break on both sides, even while `ls` is in the middle of a line."""


def client_of(port: int, *properties: str, jars: str = JARS) -> tuple[str, ...]:
    """The command line of a client."""
    jvm = needs("java")
    if not JAR.exists():
        missing("needs Apache ZooKeeper: apt install zookeeper")
    quick = ("-Xmx128m", *QUICK)
    told = [f"-D{told}" for told in properties]
    return jvm, *quick, *told, "-cp", jars, "org.apache.zookeeper.ZooKeeperMain", "-server", f"127.0.0.1:{port}"


def connect(client: Dialogue) -> None:
    client.wait_for("state:SyncConnected type:None")


def test_every_operation_reads_the_same_as_with_apache(tmp_path: Path) -> None:
    errors = tmp_path / "errors"

    def talk(port: int) -> str:
        apart = ("sh", "-c", 'exec "$@" 2>"$0"', str(errors))
        with dialogue(*apart, *client_of(port)) as client:
            connect(client)
            client.say(*EVERY_OPERATION, "close")  # after "quit" its event thread may be cut off amid a line
            return client.wait_for("state:Closed type:None") + errors.read_text()

    expected, heard = on_both(tmp_path, talk)
    assert "Insufficient permission : /hers" in expected
    assert "type:NodeChildrenChanged path:/p" in expected
    assert by_thread(heard) == by_thread(expected)


def by_thread(text: str) -> tuple[list[str], list[str]]:
    """What the thread of commands printed, on one output and then on the other, and what the thread of events did."""
    events = [printed for printed in OF_THE_EVENT_THREAD.findall(text) if printed != "WATCHER::"]
    of_commands = OF_THE_EVENT_THREAD.sub("", text)
    return [line for line in of_commands.splitlines() if line], events


def test_an_event_in_the_middle_of_a_listing_reads_like_one_after_it() -> None:
    event = "\nWATCHER::\n\nWatchedEvent state:SyncConnected type:NodeDataChanged path:/p\n"
    expected = (["[e, s]"], ["WatchedEvent state:SyncConnected type:NodeDataChanged path:/p"])
    assert by_thread(f"[{event}e, s]\n") == by_thread(f"[e, s]\n{event}") == expected


def test_its_watches_are_restored_after_a_restart_of_the_server(tmp_path: Path) -> None:
    with server_process(tmp_path) as server, dialogue(*client_of(server.port)) as client:
        connect(client)
        client.say("create /p 1", "create -e /mine", "get -w /p", "addWatch /p", "stat -w /later", "create /ready")
        client.wait_for("Created /ready")
        server.restart()
        connect(client)
        client.say("set /p 2", "create /p/child", "create /later")
        client.wait_for("type:NodeDataChanged path:/p")
        client.wait_for("type:NodeCreated path:/p/child")
        client.wait_for("type:NodeCreated path:/later")
        client.say("ls /")  # Another thread prints the events, so an earlier listing could overtake them.
        client.wait_for("[later, mine, p, ready, zookeeper]")


def test_its_ephemeral_nodes_are_deleted_after_it_is_killed(tmp_path: Path) -> None:
    with (
        server_process(tmp_path, "tickTime=200", "maxSessionTimeout=2000") as server,
        deleted_in_the_end(server.port, "/theirs"),
        dialogue(*client_of(server.port)) as killed,
    ):
        connect(killed)
        killed.say("create -e /theirs")
        killed.wait_for("Created /theirs")


JAAS = """
Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob="secret"; };
Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="bob" password="secret"; };
"""


def test_it_authenticates_by_sasl_as_with_apache(tmp_path: Path) -> None:
    (tmp_path / "jaas.conf").write_text(JAAS)
    login = f"java.security.auth.login.config={tmp_path / 'jaas.conf'}"

    def talk(port: int) -> str:
        with dialogue(*client_of(port, login)) as client:
            client.wait_for("state:SaslAuthenticated type:None")
            client.say("create /mine x sasl:bob:cdrwa", "getAcl /mine", "get /mine", "close")
            return client.wait_for("state:Closed type:None")

    scheme = "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider"
    expected, heard = on_both(tmp_path, talk, scheme, properties=(login,))
    assert "'sasl,'bob" in expected
    assert by_thread(heard) == by_thread(expected)


def test_it_uses_tls_and_is_identified_by_its_certificate(tmp_path: Path) -> None:
    store = make_store(tmp_path)
    stores = (f"ssl.keyStore.location={store}", f"ssl.trustStore.location={store}")
    socket = ("client.secure=true", "clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty")
    with (
        reserved_port() as port,
        server_process(tmp_path, f"secureClientPort={port}", *stores),
        dialogue(*client_of(port, *(f"zookeeper.{told}" for told in (*socket, *stores)))) as client,
    ):
        connect(client)
        client.say("whoami", "close")
        assert "x509: CN=client one,O=Lab\\, Inc.,C=XX" in client.wait_for("state:Closed type:None")
