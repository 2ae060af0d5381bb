"""Who a client is: by its certificate on the secure port, by SASL, and by what zoo.cfg says of the schemes."""

import ssl
from pathlib import Path

import pytest

from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.serve.configuration.core_settings import core_settings, unknown_providers
from consensus_lab.zookeeper.serve.errors import StoreError
from consensus_lab.zookeeper.serve.security.tls import openssl_name, subject_of
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.jute import decode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import (
    ACL,
    CreateRequest,
    GetDataRequest,
    GetSASLRequest,
    Id,
    SetSASLResponse,
    WhoAmIResponse,
)
from tests.patience import until
from tests.zookeeper.serve.serving import config_in, serving
from tests.zookeeper.serve.stores import make_store
from tests.zookeeper.serve.test_sasl import JAAS, answer
from tests.zookeeper.serve.wire import OPEN, Closed, SecureWire, Wire, four_letters

SASL = "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider"


@pytest.fixture(scope="module")
def store(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return make_store(tmp_path_factory.mktemp("store"))


SECURE = ("secureClientPort=0", "secureClientPortAddress=127.0.0.1")


def secure(store: Path) -> tuple[str, ...]:
    return (
        *SECURE,
        f"ssl.keyStore.location={store}",
        f"ssl.trustStore.location={store}",
    )


def who(client: Wire) -> list[tuple[str, str]]:
    body = client.call(OpCode.who_am_i)[1]
    return [(info.auth_scheme, info.user) for info in decode(WhoAmIResponse, body).client_info]


@pytest.mark.long
def test_a_client_on_tls_is_known_by_the_subject_of_its_certificate(tmp_path: Path, store: Path) -> None:
    with serving(tmp_path, *secure(store)) as server, SecureWire(server.server.secure_port, store) as client:
        client.connect()
        assert who(client) == [("ip", "127.0.0.1"), ("x509", "CN=client one,O=Lab\\, Inc.,C=XX")]
        with Wire(server.server.secure_port):
            until(lambda: "zk_outstanding_tls_handshake\t1\n" in four_letters(server.port, "mntr"))
        assert "zk_unsuccessful_handshake\t0\n" in four_letters(server.port, "mntr")


@pytest.mark.long
def test_a_part_of_a_subject_may_have_several_attributes(tmp_path: Path) -> None:
    store = make_store(tmp_path, "/C=XX/UID=alice7+CN=alice+OU=b")
    with serving(tmp_path, *secure(store)) as server, SecureWire(server.server.secure_port, store) as client:
        client.connect()
        # Java's X500Principal keeps the certificate's order within a part, in which the shortest attribute comes first.
        assert who(client) == [("ip", "127.0.0.1"), ("x509", "OU=b+CN=alice+UID=alice7,C=XX")]


@pytest.mark.long
def test_one_subject_may_be_super(tmp_path: Path, store: Path) -> None:
    line = r"X509AuthenticationProvider.superUser=CN=client one,O=Lab\\, Inc.,C=XX"  # \\ is one backslash in a zoo.cfg
    with serving(tmp_path, *secure(store), line) as server, SecureWire(server.server.secure_port, store) as client:
        client.connect()
        assert ("super", "") in who(client)


@pytest.mark.long
def test_a_client_without_a_certificate_is_turned_away_unless_it_may(tmp_path: Path, store: Path) -> None:
    with (
        serving(tmp_path / "need", *secure(store)) as server,
        SecureWire(server.server.secure_port, store, shows_itself=False) as client,
        pytest.raises((ssl.SSLError, Closed)),
    ):
        client.connect()
    with (
        serving(tmp_path / "none", *secure(store), "ssl.clientAuth=none") as server,
        SecureWire(server.server.secure_port, store, shows_itself=False) as client,
    ):
        client.connect()
        assert who(client) == [("ip", "127.0.0.1")]


@pytest.mark.long
def test_plain_data_on_the_secure_port_closes_the_connection(tmp_path: Path, store: Path) -> None:
    with serving(tmp_path, *secure(store)) as server, Wire(server.server.secure_port) as client:
        client.socket.sendall(b"\0\0\0\x2d" + bytes(45))
        assert not client.read_all().startswith(b"\0\0\0%")
        assert "zk_unsuccessful_handshake\t1\n" in four_letters(server.port, "mntr")


@pytest.mark.parametrize(
    ("lines", "sentence"),
    [
        ((), r"zoo\.cfg, line 6: .* ssl\.keyStore\.location is not set; it names"),
        (("ssl.keyStore.location=/k.bcfks",), r"line 8: .*/k\.bcfks is BCFKS; allowed: PEM, JKS or PKCS12"),
        (("ssl.keyStore.location=/nowhere.pem",), r"/nowhere\.pem: the store cannot be used: No such file"),
    ],
)
def test_an_unusable_store_is_reported(tmp_path: Path, lines: tuple[str, ...], sentence: str) -> None:
    with pytest.raises(StoreError, match=sentence), serving(tmp_path, *SECURE, *lines):
        pass


@pytest.mark.parametrize(
    ("java", "openssl"),
    [
        ("TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "ECDHE-RSA-AES128-GCM-SHA256"),
        ("TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-ECDSA-CHACHA20-POLY1305"),
        ("TLS_AES_128_GCM_SHA256", "TLS_AES_128_GCM_SHA256"),
    ],
)
def test_a_cipher_suite_is_known_by_its_java_name(java: str, openssl: str) -> None:
    assert openssl_name(java) == openssl


def test_a_subject_is_written_as_java_writes_it() -> None:
    subject = ((("countryName", "XX"),), (("organizationName", "a+b"),), (("commonName", "#one"),))
    assert subject_of({"subject": subject}) == "CN=\\#one,O=a\\+b,C=XX"


def test_a_bit_string_in_a_subject_is_written_in_hexadecimal() -> None:
    subject = ((("x500UniqueIdentifier", b"\x01\xff"),), (("commonName", "one"),))
    assert subject_of({"subject": subject}) == "CN=one,x500UniqueIdentifier=#01ff"


# -- SASL --------------------------------------------------------------------------------------------------------------


def jaas_in(folder: Path) -> str:
    path = folder / "jaas.conf"
    path.write_text(JAAS)
    return f"java.security.auth.login.config={path}"


def exchange(client: Wire, password: str) -> Code:
    """Both steps of DIGEST-MD5. Returns how the second was answered."""
    header, body = client.call(OpCode.sasl, GetSASLRequest(b""))
    assert header.err == Code.OK
    challenge = decode(SetSASLResponse, body).token
    assert challenge is not None
    header, _ = client.call(OpCode.sasl, GetSASLRequest(answer(challenge, password=password)))
    return Code(header.err)


def test_a_client_is_known_by_the_name_it_proves_over_sasl(tmp_path: Path) -> None:
    with serving(tmp_path, jaas_in(tmp_path), SASL) as server, Wire(server.port) as bob, Wire(server.port) as other:
        bob.connect()
        other.connect()
        assert exchange(bob, "bobsecret") == Code.OK
        assert who(bob) == [("ip", "127.0.0.1"), ("sasl", "bob")]
        mine = (ACL(31, Id("sasl", "bob")),)
        assert bob.call(OpCode.create, CreateRequest("/mine", b"", mine, 0))[0].err == Code.OK
        assert other.call(OpCode.get_data, GetDataRequest("/mine", False))[0].err == Code.NOAUTH


def test_a_sasl_user_may_be_super_also_without_an_auth_provider(tmp_path: Path) -> None:
    closed = (ACL(31, Id("digest", "eve:x")),)
    with serving(tmp_path, jaas_in(tmp_path), "superUser=bob") as server, Wire(server.port) as bob:
        bob.connect()
        assert bob.call(OpCode.create, CreateRequest("/hers", b"", closed, 0))[0].err == Code.OK
        assert bob.call(OpCode.get_data, GetDataRequest("/hers", False))[0].err == Code.NOAUTH
        assert exchange(bob, "bobsecret") == Code.OK
        assert bob.call(OpCode.get_data, GetDataRequest("/hers", False))[0].err == Code.OK


def test_a_wrong_password_ends_the_connection(tmp_path: Path) -> None:
    with serving(tmp_path, jaas_in(tmp_path)) as server, Wire(server.port) as client:
        client.connect()
        assert exchange(client, "guessed") == Code.AUTHFAILED
        assert client.read_all() == b""


def test_clients_without_sasl_are_served_beside_a_section_for_kerberos(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    """Earlier versions did so, too. `exchange` shows that nobody can log in."""
    jaas = jaas_in(tmp_path)
    (tmp_path / "jaas.conf").write_text("Server { com.sun.security.auth.module.Krb5LoginModule required; };")
    with serving(tmp_path, jaas) as server, Wire(server.port) as client:
        client.connect()
        assert client.call(OpCode.create, CreateRequest("/a", b"", OPEN, 0))[0].err == Code.OK
        assert exchange(client, "bobsecret") == Code.AUTHFAILED
    assert "nobody can log in" in caplog.text


def test_sasl_may_be_demanded_before_anything_else(tmp_path: Path) -> None:
    lines = (jaas_in(tmp_path), SASL, "sessionRequireClientSASLAuth=true")
    with serving(tmp_path, *lines) as server, Wire(server.port) as client, Wire(server.port) as bob:
        client.connect()
        refused = client.call(OpCode.create, CreateRequest("/a", b"", OPEN, 0))[0]
        assert refused.err == Code.SESSIONCLOSEDREQUIRESASLAUTH
        bob.connect()
        assert exchange(bob, "bobsecret") == Code.OK
        assert bob.call(OpCode.create, CreateRequest("/a", b"", OPEN, 0))[0].err == Code.OK


# -- schemes -----------------------------------------------------------------------------------------------------------


def test_the_schemes_are_those_that_the_configuration_names(tmp_path: Path) -> None:
    assert set(core_settings(config_in(tmp_path)).providers) == {"ip", "digest"}
    lines = (SASL, *SECURE, "DigestAuthenticationProvider.enabled=false")
    assert set(core_settings(config_in(tmp_path, *lines)).providers) == {"ip", "sasl", "x509"}


def test_an_unknown_scheme_is_ignored_and_logged(tmp_path: Path) -> None:
    config = config_in(tmp_path, "authProvider.1=com.example.Mine")
    assert set(core_settings(config).providers) == {"ip", "digest"}
    (sentence,) = unknown_providers(config)
    assert "line 6: authProvider.1 is 'com.example.Mine', which is unknown and ignored" in sentence


def test_where_sasl_is_required_no_other_scheme_will_do(tmp_path: Path) -> None:
    lines = ("sessionRequireClientSASLAuth=true", "enforce.auth.enabled=true", "enforce.auth.schemes=digest")
    assert core_settings(config_in(tmp_path, SASL, *lines)).enforced_schemes == {"sasl"}


@pytest.mark.parametrize(
    ("lines", "sentence"),
    [
        (("sessionRequireClientSASLAuth=true",), "needs the scheme sasl, which is not configured"),
        (("enforce.auth.enabled=true",), "enforce.auth.schemes names no scheme"),
        (
            ("enforce.auth.enabled=true", "enforce.auth.schemes=ip,x509"),
            "needs the scheme x509, which is not configured",
        ),
    ],
)
def test_a_scheme_is_enforced_only_where_it_is_there(tmp_path: Path, lines: tuple[str, ...], sentence: str) -> None:
    with pytest.raises(BadInput, match=sentence):
        core_settings(config_in(tmp_path, *lines))
