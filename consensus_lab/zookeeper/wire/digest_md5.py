"""SASL DIGEST-MD5 (RFC 2831), as the JDK implements it for ZooKeeper.

Both sides prove that they know a password without sending it:

1. The server sends a challenge with a nonce, which is a random text.
2. The client answers with its own nonce, and a hash of both nonces and the password.
3. The server answers with a second such hash, called ``rspauth``.

Each of these tokens is a list of directives, such as ``realm="zk",qop=auth``. This
module has the format of the tokens and the client's side. The server's side is in
consensus_lab/zookeeper/serve/security/sasl.py. (Apache: ZooKeeperSaslClient.java.)
"""

import re
from collections.abc import Mapping
from hashlib import md5
from hmac import compare_digest

REALM = "zk-sasl-md5"
"""The realm of all ZooKeeper servers, whatever their host names are."""
DIRECTIVE = re.compile(
    r'\s*([A-Za-z-]+)\s*=\s*+(?:"((?:[^"\\]|\\.)*)"|([^,\s"]*))\s*(?:,|$)'
)
"""Matches one ``name=value``. Its groups are the name, a quoted value and a bare value.

The possessive ``*+`` prevents backtracking, which would take quadratic time for a long
run of spaces.
"""
LONGEST_TOKEN = 4096  # bytes


class SaslError(ValueError):
    """Authentication failed: the user or password is wrong, or a token is malformed."""


def directives(token: bytes) -> dict[str, str]:
    """Parse the ``name=value`` pairs of a token. Raises SaslError."""
    if len(token) > LONGEST_TOKEN:
        raise SaslError(
            f"the response has {len(token)} bytes; {LONGEST_TOKEN} are allowed"
        )
    try:
        text = token.decode("utf-8")
    except UnicodeDecodeError as error:
        raise SaslError("the response is not text") from error
    values: dict[str, str] = {}
    position = 0
    while position < len(text):
        match = DIRECTIVE.match(text, position)
        if match is None or match[1].lower() in values:
            raise SaslError("the response is not a list of directives, each given once")
        name, quoted_value, bare_value = match.groups()
        if quoted_value is None:
            values[name.lower()] = bare_value
        else:
            values[name.lower()] = _unescape(quoted_value)
        position = match.end()
    return values


def response(said: Mapping[str, str], password: str, method: str) -> str:
    """Compute the hash that proves knowledge of the password.

    `said` has the client's directives. `method` is "AUTHENTICATE" for the client's
    proof and empty for the server's. The names A1 and A2 come from RFC 2831, 2.1.2.1.
    """
    credentials = (said["username"], said.get("realm", ""), password)
    secret = md5(b":".join(map(encode_credential, credentials))).digest()
    nonce = said["nonce"]
    client_nonce = said["cnonce"]

    a1 = secret + f":{nonce}:{client_nonce}".encode()
    if said.get("authzid"):
        a1 += f":{said['authzid']}".encode()
    a2 = f"{method}:{said['digest-uri']}".encode()

    nonce_count = said["nc"]
    protection = said.get("qop", "auth")
    # A1 has the secret and the nonces, and A2 has the method and the server's URI.
    exchange = f"{nonce}:{nonce_count}:{client_nonce}:{protection}"
    proof = f"{md5(a1).hexdigest()}:{exchange}:{md5(a2).hexdigest()}"
    return md5(proof.encode()).hexdigest()


def encode_credential(text: str) -> bytes:
    """Encode a user, realm or password in ISO 8859-1 if possible, or else in UTF-8."""
    try:
        return text.encode("latin-1")
    except UnicodeEncodeError:
        return text.encode()


class DigestMd5Client:
    """The client's side of one exchange.

    `server` is the server's name in the digest URI, and `nonce` is a new random text.
    `complete` becomes True when the server has proven that it knows the password, too.
    """

    def __init__(
        self, user: str, password: str, service: str, server: str, nonce: str
    ) -> None:
        self._fields = {
            "username": user,
            "digest-uri": f"{service}/{server}",
            "nc": "00000001",  # nonce count: this is the first use of the nonce
            "qop": "auth",  # quality of protection: authentication without encryption
        }
        self._nonce = nonce
        self._password = password
        self.complete = False

    def evaluate(self, token: bytes) -> bytes:
        """Return the answer to the server's next token. Raises SaslError.

        The first token is the challenge, and the second is the server's own proof.
        """
        from_server = directives(token)
        has_answered_challenge = "nonce" in self._fields
        if not has_answered_challenge:
            return self._answer_challenge(from_server)
        proof = from_server.get("rspauth", "")
        expected_proof = response(self._fields, self._password, method="")
        if not compare_digest(proof.encode(), expected_proof.encode()):
            raise SaslError("the server does not know the password itself")
        self.complete = True
        return b""

    def _answer_challenge(self, challenge: Mapping[str, str]) -> bytes:
        if "nonce" not in challenge:
            raise SaslError("the server's challenge has no nonce")
        fields = self._fields
        fields["realm"] = challenge.get("realm", "")
        fields["nonce"] = challenge["nonce"]
        fields["cnonce"] = self._nonce
        fields["response"] = response(fields, self._password, method="AUTHENTICATE")

        parts = ["charset=utf-8"]
        for name, value in fields.items():
            if name in ("username", "realm", "nonce", "cnonce", "digest-uri"):
                value = quote(value)
            parts.append(f"{name}={value}")
        return ",".join(parts).encode()


def quote(text: str) -> str:
    """Put a text in quotation marks, and escape its own quotes and backslashes."""
    escaped = re.sub(r'(["\\])', r"\\\1", text)
    return f'"{escaped}"'


def _unescape(text: str) -> str:
    """Remove the backslash in front of each escaped character."""
    return re.sub(r"\\(.)", r"\1", text)
