"""TLS with the stores that people have: PEM, JKS and PKCS12; replaced at run time; on one port with plain."""

import shutil
import ssl
import subprocess
from contextlib import ExitStack, nullcontext
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.zookeeper.serve.errors import StoreError
from consensus_lab.zookeeper.serve.security.key_stores import JksError, read_jks
from consensus_lab.zookeeper.serve.security.tls import server_context
from tests.conftest import needs
from tests.zookeeper.serve.apache import QUICK
from tests.zookeeper.serve.authority import Authority
from tests.zookeeper.serve.serving import config_in, serving
from tests.zookeeper.serve.stores import make_store
from tests.zookeeper.serve.wire import Closed, SecureWire, Wire

STORES = Path(__file__).parent / "recorded_stores"  # of one key, written by keytool with the password changeit
PEM = STORES / "key.pem"
SECURE = ("secureClientPort=0", "secureClientPortAddress=127.0.0.1")
PASSWORDS = ("ssl.keyStore.password=changeit", "ssl.trustStore.password=changeit")


@pytest.mark.parametrize(
    ("key", "trust"), [("key.jks", "trust.jks"), ("key.p12", "trust.p12"), ("key.p12", "trust.jks")]
)
def test_a_store_of_java_serves_as_it_is(tmp_path: Path, key: str, trust: str) -> None:
    lines = (*SECURE, *PASSWORDS, f"ssl.keyStore.location={STORES / key}", f"ssl.trustStore.location={STORES / trust}")
    with serving(tmp_path, *lines) as server, SecureWire(server.server.secure_port, PEM) as client:
        assert client.connect().session_id


def test_a_jks_store_may_really_be_a_pkcs12_one_as_keytool_writes_them_today(tmp_path: Path) -> None:
    shutil.copy(STORES / "key.p12", tmp_path / "key.jks")
    lines = (*SECURE, *PASSWORDS, f"ssl.keyStore.location={tmp_path / 'key.jks'}", "ssl.clientAuth=none")
    with serving(tmp_path, *lines) as server, SecureWire(server.server.secure_port, PEM) as client:
        assert client.connect().session_id


def test_without_a_trust_store_no_certificate_is_good_enough(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Not even one of an authority that this machine trusts."""
    monkeypatch.setenv("SSL_CERT_FILE", str(STORES / "certificate.pem"))
    with (
        serving(tmp_path, *SECURE, f"ssl.keyStore.location={PEM}") as server,
        SecureWire(server.server.secure_port, PEM) as client,
        pytest.raises((ssl.SSLError, Closed, ConnectionError)),
    ):
        client.connect()


def context_of(folder: Path, *lines: str) -> ssl.SSLContext:
    return server_context(config_in(folder, *SECURE, f"ssl.trustStore.location={PEM}", *lines))


@pytest.mark.parametrize(
    ("name", "content", "sentence"),
    [
        ("a.pem", b"", "it is empty"),
        ("a.pem", (STORES / "key.jks").read_bytes(), "it is a JKS store; set its type to JKS"),
        ("a.pem", (STORES / "certificate.pem").read_bytes(), "it has no private key"),
        ("a.pem", PEM.read_bytes()[:150], "it has no certificate"),
        ("a.p12", PEM.read_bytes(), "it is a PEM file; set its type to PEM"),
    ],
)
def test_the_cause_is_told_why_a_store_cannot_be_used(tmp_path: Path, name: str, content: bytes, sentence: str) -> None:
    (tmp_path / name).write_bytes(content)
    with pytest.raises(StoreError, match=f"{name}: the store cannot be used: {sentence}"):
        context_of(tmp_path, f"ssl.keyStore.location={tmp_path / name}")


def test_a_damaged_trust_store_does_not_lack_a_key(tmp_path: Path) -> None:
    (tmp_path / "trust.pem").write_bytes((STORES / "certificate.pem").read_bytes()[:150])
    with pytest.raises(StoreError, match="the password is wrong, or the file is damaged"):
        context_of(tmp_path, f"ssl.keyStore.location={PEM}", f"ssl.trustStore.location={tmp_path / 'trust.pem'}")


def test_a_store_in_pem_may_be_in_utf_16(tmp_path: Path) -> None:
    (tmp_path / "a.pem").write_text(PEM.read_text().replace("\n", "\r\n"), encoding="utf-16")
    assert context_of(tmp_path, f"ssl.keyStore.location={tmp_path / 'a.pem'}")


def test_a_password_file_in_another_encoding_is_refused_with_its_line(tmp_path: Path) -> None:
    (tmp_path / "password").write_text("grüß", encoding="cp1252")
    lines = (f"ssl.keyStore.location={STORES / 'key.jks'}", f"ssl.keyStore.passwordPath={tmp_path / 'password'}")
    with pytest.raises(StoreError, match="line 1 is not valid UTF-8; save the file"):
        context_of(tmp_path, *lines)


@pytest.mark.parametrize(("end", "works"), [("\n", True), ("\r\n", True), ("", True), (" \n", False), ("\n\n", False)])
def test_one_line_end_behind_a_password_is_no_part_of_it(tmp_path: Path, end: str, works: bool) -> None:
    (tmp_path / "password").write_text(f"changeit{end}", newline="")
    lines = (f"ssl.keyStore.location={STORES / 'key.jks'}", f"ssl.keyStore.passwordPath={tmp_path / 'password'}")
    with nullcontext() if works else pytest.raises(StoreError, match="password is wrong"):
        context_of(tmp_path, *lines)


def test_a_version_of_tls_without_a_cipher_suite_is_off(tmp_path: Path) -> None:
    new, old = "TLS_AES_256_GCM_SHA384", "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"
    key = f"ssl.keyStore.location={PEM}"
    assert context_of(tmp_path, key, f"ssl.ciphersuites={new}").minimum_version == ssl.TLSVersion.TLSv1_3
    assert context_of(tmp_path, key, f"ssl.ciphersuites={old}").maximum_version == ssl.TLSVersion.TLSv1_2
    assert context_of(tmp_path, key, f"ssl.ciphersuites={old},{new}").maximum_version == ssl.TLSVersion.TLSv1_3
    with pytest.raises(StoreError, match="no suite for the enabled versions of TLS"):
        context_of(tmp_path, key, f"ssl.ciphersuites={old}", "ssl.enabledProtocols=TLSv1.3")


@pytest.mark.long
def test_a_store_that_is_replaced_is_used_from_the_next_client_on(tmp_path: Path) -> None:
    first, second = (tmp_path / name for name in ("first", "second"))
    for folder in (first, second):
        folder.mkdir()
        make_store(folder)
    used = tmp_path / "used.pem"
    shutil.copy(first / "store.pem", used)
    lines = (f"ssl.keyStore.location={used}", f"ssl.trustStore.location={used}", "client.certReload=true")
    with serving(tmp_path, *SECURE, *lines) as server:
        port = server.server.secure_port
        with SecureWire(port, first / "store.pem") as client:
            assert client.connect().session_id
        (tmp_path / "new").write_text("half of a sto")
        (tmp_path / "new").replace(used)
        with SecureWire(port, first / "store.pem") as client:
            assert client.connect().session_id
        shutil.copy(second / "store.pem", tmp_path / "new")
        (tmp_path / "new").replace(used)
        with SecureWire(port, second / "store.pem") as client:
            assert client.connect().session_id
        with pytest.raises(ssl.SSLError):
            SecureWire(port, first / "store.pem")


def test_a_revoked_certificate_is_refused(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    authority = Authority(tmp_path)
    store, trust = authority.issue("one"), tmp_path / "trust.pem"
    trust.write_bytes(authority.certificate.read_bytes() + authority.revoked())
    lines = (f"ssl.keyStore.location={store}", f"ssl.trustStore.location={trust}", "ssl.crl=true")
    with serving(tmp_path, *SECURE, *lines, "client.certReload=true") as server:
        with SecureWire(server.server.secure_port, store) as client:
            assert client.connect().session_id
        trust.write_bytes(authority.certificate.read_bytes() + authority.revoked("one"))
        refused = pytest.raises((ssl.SSLError, Closed, ConnectionError))
        with refused, SecureWire(server.server.secure_port, store) as client:
            client.connect()
    assert "TLS: a client is refused: certificate revoked" in caplog.text


@pytest.mark.parametrize(
    ("line", "sentence"),
    [
        ("ssl.crl=true", "ssl.crl is true, but ssl.trustStore.location has no revocation list; append the list"),
        ("ssl.ocsp=true", "ssl.ocsp is not supported: this server cannot ask an OCSP server; ssl.crl=true checks"),
        ("ssl.authProvider=mine", "ssl.authProvider is not supported: only x509 can identify the clients here"),
        ("ssl.context.supplier.class=com.example.Mine", "this server cannot load a Java class"),
        ("ssl.clientHostnameVerification=true", "clients are not compared with their certificates"),
    ],
)
def test_a_check_that_is_not_made_is_not_left_out_in_silence(tmp_path: Path, line: str, sentence: str) -> None:
    lines = (f"ssl.keyStore.location={PEM}", f"ssl.trustStore.location={PEM}", line)
    with pytest.raises(StoreError) as told, serving(tmp_path, *SECURE, *lines):
        pass
    assert "zoo.cfg, line 10: " in str(told.value)
    assert sentence in str(told.value)
    with serving(tmp_path, line) as server:
        assert server.port, "without TLS the setting has no effect"


def test_one_port_takes_clients_with_tls_and_without(tmp_path: Path) -> None:
    lines = (f"ssl.keyStore.location={PEM}", f"ssl.trustStore.location={PEM}", "client.portUnification=true")
    with ExitStack() as until_the_end:
        with serving(tmp_path, *lines) as server:
            silent = until_the_end.enter_context(Wire(server.port))
            with Wire(server.port) as plain, SecureWire(server.port, PEM) as secure:
                assert plain.connect().session_id != secure.connect().session_id
        assert silent.read_all() == b""


# -- the reader of JKS stores ------------------------------------------------------------------------------------------


def test_a_jks_store_from_keytool_is_read() -> None:
    store = read_jks((STORES / "key.jks").read_bytes(), "changeit")
    certificate = ssl.PEM_cert_to_DER_cert((STORES / "certificate.pem").read_text())
    assert (store.chain, store.trusted) == ((certificate,), [])
    assert ssl.DER_cert_to_PEM_cert(store.key or b"").splitlines()[1:-1] == PEM.read_text().splitlines()[1:3]
    assert read_jks((STORES / "trust.jks").read_bytes(), "changeit").trusted == [certificate]


@given(st.data())
def test_any_bytes_are_read_or_refused_as_a_store(data: st.DataObject) -> None:
    whole = (STORES / "key.jks").read_bytes()
    at = data.draw(st.integers(0, len(whole)))
    damaged = whole[:at] + data.draw(st.binary(max_size=8)) + whole[data.draw(st.integers(at, len(whole))) :]
    if damaged != whole:
        with pytest.raises(JksError):
            read_jks(damaged, "changeit")
    with pytest.raises(JksError):
        read_jks(whole, data.draw(st.text().filter(lambda word: word != "changeit")))


@pytest.mark.long
def test_stores_that_this_machines_keytool_writes_are_read(tmp_path: Path) -> None:
    for kind in ("JKS", "PKCS12"):
        path = tmp_path / f"store.{kind.lower()}"
        command = [
            needs("keytool"),
            *(f"-J{option}" for option in QUICK),
            "-genkeypair",
            "-alias",
            "a",
            "-keyalg",
            "RSA",
            "-dname",
            "CN=a",
            "-storetype",
            kind,
        ]
        subprocess.run([*command, "-keystore", path, "-storepass", "secret"], check=True, capture_output=True)
        lines = (f"ssl.keyStore.location={path}", f"ssl.keyStore.type={kind}", "ssl.keyStore.password=secret")
        with serving(tmp_path / kind, *SECURE, *lines, "ssl.clientAuth=none") as server:
            assert server.server.secure_port
