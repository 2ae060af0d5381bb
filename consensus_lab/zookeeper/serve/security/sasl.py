"""The server's side of SASL DIGEST-MD5, and the jaas file that has its users.

The server answers the first token with a challenge, and then checks the client's response. One object serves one
attempt. It does not depend on the connection or on the rights of the user. (Apache: ZooKeeperSaslServer.java,
SaslServerCallbackHandler.java.)
"""

import re
from collections.abc import Iterator, Mapping
from hmac import compare_digest
from pathlib import Path
from secrets import token_hex
from typing import NamedTuple

from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.decoding import decode_file
from consensus_lab.user_code.user_files import read_small_file
from consensus_lab.zookeeper.serve.errors import KerberosError, StoreError
from consensus_lab.zookeeper.wire.digest_md5 import REALM, SaslError, directives, response

REQUIRED_FIELDS = ("username", "nonce", "cnonce", "nc", "digest-uri", "response")


class DigestMd5:
    """One authentication attempt of one client."""

    def __init__(self, users: Mapping[str, str], realm: str = REALM) -> None:
        self._users = users
        self._realm = realm
        self._nonce = token_hex(30)
        self._challenged = False
        self.authorization_id: str | None = None

    def evaluate(self, token: bytes) -> bytes:
        """Return the server's next token. Raises SaslError. After success `authorization_id` is set to the user."""
        if not self._challenged:
            self._challenged = True
            return f'realm="{self._realm}",nonce="{self._nonce}",charset=utf-8,algorithm=md5-sess'.encode()
        if self.authorization_id is not None:
            raise SaslError("the client is already authenticated")
        fields = directives(token)  # the client's name=value pairs
        self._check_fields(fields)
        username = fields["username"]
        password = self._users.get(username)
        if password is None:
            raise SaslError(f"there is no user {username!r}")
        expected_response = response(fields, password, "AUTHENTICATE")  # the hash that proves the password
        if not compare_digest(fields["response"].encode(), expected_response.encode()):
            raise SaslError(f"wrong password for {username!r}")
        self.authorization_id = fields.get("authzid") or username  # authzid is the user as whom it wants to act
        # The same hash without a method proves to the client that the server knows the password, too.
        server_proof = response(fields, password, "")
        return f"rspauth={server_proof}".encode()

    def _check_fields(self, fields: Mapping[str, str]) -> None:
        """Raise SaslError unless the response is complete, answers our challenge, and asks for nothing unsupported."""
        missing = [name for name in REQUIRED_FIELDS if name not in fields]
        if missing:
            raise SaslError(f"the response has no {', '.join(missing)}")
        if fields["nonce"] != self._nonce or fields["nc"] != "00000001":  # nc counts the uses of the nonce
            raise SaslError("the response belongs to another challenge")
        if fields.get("realm", "") not in ("", self._realm):
            raise SaslError(f"the response is for the realm {fields['realm']!r}, not {self._realm!r}")
        if fields.get("qop", "auth") != "auth":  # qop is the quality of protection
            raise SaslError("the client asks for message protection, which is not supported; use TLS")
        if fields.get("authzid", fields["username"]) != fields["username"]:
            raise SaslError("a user may not act as another user")


# -- the jaas file -----------------------------------------------------------------------------------------------------
# A section of the file gives users and passwords to DigestLoginModule.
#
#     Server {
#         org.apache.zookeeper.server.auth.DigestLoginModule required
#         user_super="adminsecret" user_bob="bobsecret";
#     };
#
# (Apache: SaslServerCallbackHandler.java; the syntax: javax.security.auth.login.Configuration.)

QUOTED = r""""(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'"""
"""A string in double or single quotation marks, in which a backslash escapes the next character."""
SKIPPED = r"\s+|//[^\n]*|/\*.*?\*/|#[^\n]*"
"""Blanks, and comments in any of their three forms."""
PUNCTUATION = r"[{};=]"
BARE_WORD = r"""[^\s{};="']+"""
TOKEN = re.compile(f"{SKIPPED}|(?P<token>{QUOTED}|{PUNCTUATION}|{BARE_WORD})", re.DOTALL)

MODULE = "DigestLoginModule"
USER_PREFIX = "user_"
SUPER_USER = "super"


class Section(NamedTuple):
    """One section of a jaas file."""

    options: dict[str, str]  # those of its DigestLoginModule
    others: tuple[str, ...] = ()  # the names of its other modules, which cannot be used here


def read_users(path: Path, section: str, super_password: str | None = None) -> Mapping[str, str]:
    """Return each user's password. If the file has the user ``super``, `super_password` overrides its password.

    Raises StoreError if the file cannot be read or has no such section.
    """
    passwords = {}
    for option, value in read_section(path, section).items():
        if option.startswith(USER_PREFIX):
            passwords[option.removeprefix(USER_PREFIX)] = value
    if super_password is not None and SUPER_USER in passwords:
        passwords[SUPER_USER] = super_password
    return passwords


def read_login(path: Path, section: str) -> tuple[str, str]:
    """Return the user and the password with which this server logs in elsewhere. Raises StoreError."""
    options = read_section(path, section)
    if "username" not in options or "password" not in options:
        raise StoreError(f"{path}: the section {section} needs username=... and password=... for a {MODULE}")
    return options["username"], options["password"]


def read_section(path: Path, section: str) -> dict[str, str]:
    """Return the options of a section. Raises StoreError if there is none, KerberosError if it is for Kerberos only."""
    sections = read_sections(path)
    if section not in sections:
        raise StoreError(f"{path}: there is no section {section}; the sections are: {', '.join(sections) or 'none'}")
    options, other_modules = sections[section]
    if other_modules and not options:
        class_name = other_modules[0].rpartition(".")[2]
        raise KerberosError(
            f"{path}: the section {section} has the module {class_name}, and only {MODULE} is "
            "supported, with users and passwords; so nobody can log in"
        )
    return options


def read_sections(path: Path) -> dict[str, Section]:
    """Return all sections. Raises StoreError if the file cannot be read."""
    try:
        text = decode_file(read_small_file(path), path)
    except OSError as error:
        raise StoreError(f"{path}: the jaas file cannot be read: {error.strerror}") from error
    except BadInput as error:
        raise StoreError(str(error)) from error
    return parse_sections(text, str(path))


def parse_sections(text: str, name: str) -> dict[str, Section]:
    """Parse a jaas file, whose sections have the form ``TITLE { MODULE FLAG OPTION=VALUE ...; ... };``.

    Error messages call the text `name`. Raises StoreError.
    """
    tokens = _tokenize(text, name)
    sections: dict[str, Section] = {}
    for title in tokens:  # the body of the loop consumes the rest of the section from the same iterator
        _expect("{", tokens, name)
        sections[title] = _parse_modules(tokens, title, name)
        _expect(";", tokens, name)
    return sections


def _parse_modules(tokens: Iterator[str], title: str, name: str) -> Section:
    """Parse the modules of the section `title`, up to and including its closing brace. `name` is the file's name."""
    digest_options: dict[str, str] = {}
    other_modules: list[str] = []
    for module in tokens:
        if module == "}":
            return Section(digest_options, tuple(other_modules))
        options = _parse_options(tokens, name)
        if module.endswith(MODULE):
            digest_options |= options
        else:
            other_modules.append(module)
    raise StoreError(f"{name}: the section {title} has no end; write }}; after its last line")


def _parse_options(tokens: Iterator[str], name: str) -> dict[str, str]:
    """Parse what follows the name of a module: a flag, the options, and a semicolon."""
    next(tokens, "")  # skip the flag, such as "required": with a single module all flags mean the same
    options: dict[str, str] = {}
    for option in tokens:
        if option == ";":
            return options
        _expect("=", tokens, name)
        options[option] = _unquote(next(tokens, ""))
    raise StoreError(f"{name}: a module's options have no end; write a semicolon after the last one")


def _unquote(token: str) -> str:
    """Remove the quotation marks around a token, if it has any, and the backslashes that escape its characters."""
    if not token.startswith(('"', "'")):
        return token
    return re.sub(r"\\(.)", r"\1", token[1:-1], flags=re.DOTALL)


def _tokenize(text: str, name: str) -> Iterator[str]:
    """Yield words, quoted strings and punctuation marks. Blanks and comments are skipped."""
    position = 0
    while position < len(text):
        match = TOKEN.match(text, position)
        if match is None:
            line = text.count("\n", 0, position) + 1
            raise StoreError(f"{name}, line {line}: a closing quotation mark is missing")
        if match["token"]:
            yield match["token"]
        position = match.end()


def _expect(expected: str, tokens: Iterator[str], name: str) -> None:
    """Consume the next token, and raise StoreError unless it is the expected one."""
    token = next(tokens, "")
    if token != expected:
        raise StoreError(f"{name}: expected {expected}, found {token or 'the end of the file'}")
