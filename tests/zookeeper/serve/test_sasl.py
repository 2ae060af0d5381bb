"""SASL DIGEST-MD5 as RFC 2831 says, with the users of a jaas file."""

from pathlib import Path

import pytest

from consensus_lab.zookeeper.serve.errors import KerberosError, StoreError
from consensus_lab.zookeeper.serve.security.sasl import MODULE, DigestMd5, parse_sections, read_users
from consensus_lab.zookeeper.wire.digest_md5 import DIRECTIVE, SaslError, directives, response

JAAS = """
// users of this server
Server {
    org.apache.zookeeper.server.auth.DigestLoginModule required
    user_super="admin secret" user_bob=bobsecret;
};
Client { com.example.OtherModule optional user_eve="x"; };
"""
USERS = {"bob": "bobsecret", "super": "admin secret"}


def answer(challenge: bytes, user: str = "bob", password: str = "bobsecret", **changed: str) -> bytes:
    """What a client says to a challenge."""
    said = {"username": user, "realm": directives(challenge)["realm"], "nonce": directives(challenge)["nonce"]}
    said |= {"nc": "00000001", "cnonce": "c", "digest-uri": "zookeeper/zk-sasl-md5", "qop": "auth"}
    said |= {name.replace("_", "-"): value for name, value in changed.items()}
    said["response"] = response(said, password, "AUTHENTICATE")
    return ",".join(f'{name}="{value}"' for name, value in said.items()).encode()


def test_the_example_of_the_rfc_comes_out() -> None:
    said = {"username": "chris", "realm": "elwood.innosoft.com", "nonce": "OA6MG9tEQGm2hh", "cnonce": "OA6MHXh6VqTrRk"}
    said |= {"nc": "00000001", "digest-uri": "imap/elwood.innosoft.com", "qop": "auth"}
    assert response(said, "secret", "AUTHENTICATE") == "d388dad90d4bbd760a152321f2143af7"
    assert response(said, "secret", "") == "ea40f60335c427b5527b84dbabcdfffd"


def test_the_right_password_is_accepted_and_answered_with_a_proof() -> None:
    server = DigestMd5(USERS)
    challenge = server.evaluate(b"")
    assert directives(challenge)["algorithm"] == "md5-sess"
    assert server.evaluate(answer(challenge)).startswith(b"rspauth=")
    assert server.authorization_id == "bob"


@pytest.mark.parametrize(
    ("changed", "sentence"),
    [
        ({"password": "wrong"}, "wrong password for 'bob'"),
        ({"user": "eve"}, "there is no user 'eve'"),
        ({"nonce": "old"}, "another challenge"),
        ({"nc": "00000002"}, "another challenge"),
        ({"realm": "elsewhere"}, "the response is for the realm 'elsewhere'"),
        ({"qop": "auth-conf"}, "use TLS"),
        ({"authzid": "super"}, "a user may not act as another user"),
    ],
)
def test_a_wrong_password_is_refused(changed: dict[str, str], sentence: str) -> None:
    server = DigestMd5(USERS)
    challenge = server.evaluate(b"")
    with pytest.raises(SaslError, match=sentence):
        server.evaluate(answer(challenge, **changed))
    assert server.authorization_id is None


@pytest.mark.parametrize("token", [b"", b"\xff", b"username", b'username="bob"', b"a=b,a=b"])
def test_an_invalid_answer_is_refused(token: bytes) -> None:
    server = DigestMd5(USERS)
    server.evaluate(b"")
    with pytest.raises(SaslError):
        server.evaluate(token)


def test_a_response_may_have_4096_bytes() -> None:
    """Anybody may send one, and a part of it comes into the log."""
    assert len(directives(b"username=".ljust(4096, b"a"))["username"]) == 4087
    with pytest.raises(SaslError, match="has 4097 bytes; 4096 are allowed"):
        directives(b"username=".ljust(4097, b"a"))


def test_spaces_in_a_response_are_read_once() -> None:
    """To try each way of sharing these between the two sides of an empty value would take hours."""
    assert DIRECTIVE.match("a=" + " " * 1_000_000 + '"') is None


def test_a_proof_that_is_not_ascii_is_refused() -> None:
    server = DigestMd5(USERS)
    said = answer(server.evaluate(b"")).decode()
    with pytest.raises(SaslError, match="wrong password"):
        server.evaluate(f'{said.rpartition("response=")[0]}response="é"'.encode())


def test_a_jaas_file_names_users_by_section() -> None:
    sections = parse_sections(JAAS, "jaas.conf")
    server = {f"user_{name}": password for name, password in USERS.items()}
    assert {title: section.options for title, section in sections.items()} == {"Server": server, "Client": {}}


@pytest.mark.parametrize(
    ("text", "sentence"),
    [
        ("Server [ };", "expected {, found ["),
        ("Server { Module required", "a module's options have no end"),
        ('Server { Module required user_a="b', "jaas.conf, line 1: a closing quotation mark is missing"),
        ("Server { Module required user_a b; };", "expected =, found b"),
        ("Server { Module required;", "the section Server has no end"),
    ],
)
def test_a_syntax_error_is_reported(text: str, sentence: str) -> None:
    with pytest.raises(StoreError) as told:
        parse_sections(text, "jaas.conf")
    assert sentence in str(told.value)


def test_the_super_password_may_be_set_outside_the_file(tmp_path: Path) -> None:
    path = tmp_path / "jaas.conf"
    path.write_text(JAAS.replace("com.example.OtherModule", "DigestLoginModule"))
    assert read_users(path, "Server", "other") == {**USERS, "super": "other"}
    assert read_users(path, "Client", "other") == {"eve": "x"}  # who is no user there does not become one


def test_nobody_can_log_in_with_a_section_for_kerberos(tmp_path: Path) -> None:
    path = tmp_path / "jaas.conf"
    path.write_text('Server { com.sun.security.auth.module.Krb5LoginModule required keyTab="/k" useKeyTab=true; };')
    with pytest.raises(KerberosError, match="the section Server has the module Krb5LoginModule, and only DigestLogin"):
        read_users(path, "Server")


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_jaas_file_is_read_as_editors_save_it(tmp_path: Path, encoding: str) -> None:
    path = tmp_path / "jaas.conf"
    path.write_text(f"Server {{\r\n  {MODULE} required\r\n  user_josé='geheim';\r\n}};\r\n", encoding=encoding)
    assert read_users(path, "Server") == {"josé": "geheim"}


def test_a_jaas_file_in_another_encoding_is_refused_with_its_line(tmp_path: Path) -> None:
    path = tmp_path / "jaas.conf"
    path.write_text(f"Server {{\n  {MODULE} required\n  user_josé='geheim';\n}};\n", encoding="cp1252")
    with pytest.raises(StoreError, match="line 3 is not valid UTF-8; save the file"):
        read_users(path, "Server")


def test_a_missing_section_is_reported_with_the_existing_ones(tmp_path: Path) -> None:
    (tmp_path / "jaas.conf").write_text(JAAS)
    with pytest.raises(StoreError, match="there is no section Main; the sections are: Server, Client"):
        read_users(tmp_path / "jaas.conf", "Main")
    with pytest.raises(StoreError, match=r"nowhere\.conf: the jaas file cannot be read"):
        read_users(tmp_path / "nowhere.conf", "Server")
