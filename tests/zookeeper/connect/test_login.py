"""The client proves who it is by SASL, on our server and on Apache's."""

import asyncio
from collections.abc import Iterator
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from consensus_lab.cli import main
from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.client import ACL, AuthFailedError, Id, NoAuthError, Perms, again
from consensus_lab.zookeeper.connect import connect
from tests.patience import PATIENCE
from tests.zookeeper.serve.apache import reserved_port
from tests.zookeeper.serve.serving import serving
from tests.zookeeper.serve.stores import make_store

CLIENT = 'Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="bob" password="%s"; };'
JAAS = 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob="sécret"; };'
SCHEME = "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider"
BOB = {"mechanism": "DIGEST-MD5", "username": "bob", "password": "sécret"}


@pytest.fixture(scope="module")
def port(tmp_path_factory: pytest.TempPathFactory, kind_of_task: str) -> Iterator[int]:
    folder = tmp_path_factory.mktemp("sasl")
    (folder / "jaas.conf").write_text(JAAS)
    login = f"java.security.auth.login.config={folder / 'jaas.conf'}"
    with serving(folder, SCHEME, login) as server:
        yield server.port


async def use_own_node(port: int) -> None:
    """Bob has a node that only he can read, also after he has lost his connection."""
    async with asyncio.timeout(PATIENCE), connect(f"127.0.0.1:{port}", sasl_options=BOB) as zk:
        await zk.create("/his", b"text", acl=(ACL(Perms.ALL, Id("sasl", "bob")),))
        zk.cnxn.host.hang_up()
        assert (await again(zk.get, "/his"))[0] == b"text"
        async with connect(f"127.0.0.1:{port}") as other:
            with pytest.raises(NoAuthError):
                await other.get("/his")


def test_a_user_is_known_on_every_connection(port: int) -> None:
    asyncio.run(use_own_node(port))


def test_a_wrong_password_ends_the_session(port: int) -> None:
    async def story() -> None:
        async with connect(f"127.0.0.1:{port}", sasl_options={**BOB, "password": "wrong"}):
            pass

    with pytest.raises(AuthFailedError, match="refuses the user or the password"):
        asyncio.run(story())


def test_a_server_without_users_is_named_as_the_reason(tmp_path: Path) -> None:
    async def story(port: int) -> None:
        async with connect(f"127.0.0.1:{port}", sasl_options=BOB):
            pass

    with serving(tmp_path) as server, pytest.raises(AuthFailedError, match="has no users for SASL"):
        asyncio.run(story(server.port))


@pytest.mark.parametrize(
    ("options", "sentence"),
    [
        ({"mechanism": "GSSAPI"}, "the mechanism 'GSSAPI' is not supported, only DIGEST-MD5"),
        ({"username": "bob"}, "password is missing"),
        ({**BOB, "principal": "x"}, "there is no option 'principal'"),
    ],
)
def test_an_option_that_cannot_be_used_is_named(options: dict[str, str], sentence: str) -> None:
    async def story() -> None:
        async with connect("127.0.0.1:1", sasl_options=options):
            pass

    with pytest.raises(BadInput, match=sentence):
        asyncio.run(story())


def test_the_shell_logs_in_with_the_jaas_file_of_zkcli(port: int, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)  # JVMFLAGS is split at spaces, which the whole path may have.

    def say(password: str) -> Result:
        (tmp_path / "jaas.conf").write_text(CLIENT % password)
        flags = "-Djava.security.auth.login.config=jaas.conf"
        arguments = ["zk", "shell", f"127.0.0.1:{port}", "-c", "whoami"]
        return CliRunner().invoke(main, arguments, env={"JVMFLAGS": flags, "CLIENT_JVMFLAGS": ""})

    assert "sasl: bob" in say("sécret").output
    refused = say("wrong")
    assert refused.exit_code == 1
    assert "the server refuses the user or the password" in refused.output


@pytest.mark.long
def test_the_shell_uses_tls_with_the_settings_of_zkcli(tmp_path: Path) -> None:
    store = make_store(tmp_path)
    stores = [f"ssl.keyStore.location={store}", f"ssl.trustStore.location={store}"]
    configuration = tmp_path / "client.properties"
    configuration.write_text("".join(f"zookeeper.{line}\n" for line in ("client.secure=true", *stores)))
    with reserved_port() as port, serving(tmp_path / "server", f"secureClientPort={port}", *stores):
        command = ["zk", "shell", f"127.0.0.1:{port}", "-c", "whoami"]
        by_file = CliRunner().invoke(main, [*command, "--client-configuration", str(configuration)])
        given = " ".join(f"-Dzookeeper.{line}" for line in ("client.secure=true", *stores))
        by_flags = CliRunner().invoke(main, command, env={"JVMFLAGS": given, "CLIENT_JVMFLAGS": ""})
    assert by_file.output == by_flags.output
    assert "x509: CN=client one" in by_file.output


def test_a_store_that_is_missing_is_named() -> None:
    flags = "-Dzookeeper.client.secure=true -Dzookeeper.ssl.trustStore.location=none.pem"
    refused = CliRunner().invoke(main, ["zk", "shell"], env={"JVMFLAGS": flags, "CLIENT_JVMFLAGS": ""})
    assert refused.exit_code == 1
    assert "ssl.trustStore.location" in refused.output
    assert "No such file" in refused.output
