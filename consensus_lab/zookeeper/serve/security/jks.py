"""Reads JKS, the format of key stores and trust stores that Java's keytool wrote by default before Java 9.

    file    = magic, version, count, entry ..., SHA-1 of (password, "Mighty Aphrodite", everything before)
    entry   = 1, alias, time, encrypted key, certificates     a private key with its chain
            | 2, alias, time, certificate                     a certificate that is trusted

The format is that of sun.security.provider.JavaKeyStore, and the cipher that of KeyProtector: SHA-1 makes a stream of
bytes from the password, and the key is XORed with it.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from hashlib import sha1
from hmac import compare_digest
from io import BytesIO

MAGIC = 0xFEEDFEED
WHITENER = b"Mighty Aphrodite"
HASH = 20  # bytes of a SHA-1 hash
KEY, CERTIFICATE = 1, 2
MOST_ENTRIES = 10_000


class JksError(ValueError):
    """The bytes are not a JKS store, or the password is wrong."""


@dataclass(frozen=True, slots=True)
class Jks:
    """The contents of a store, in DER. `chain` belongs to `key` and begins with its own certificate."""

    key: bytes | None = None
    chain: tuple[bytes, ...] = ()
    trusted: list[bytes] = field(default_factory=list)


def read_jks(data: bytes, password: str) -> Jks:
    """Read a store. If it has several keys, the first one is used. Raises JksError."""
    secret = password.encode("utf-16-be")
    reader = Reader(data[:-HASH])
    if reader.number() != MAGIC:
        raise JksError("it is not a JKS store")
    if not compare_digest(sha1(secret + WHITENER + data[:-HASH]).digest(), data[-HASH:]):
        raise JksError("the password is wrong, or the file is damaged")
    version, count = reader.number(), reader.number()
    if version not in (1, 2) or count > MOST_ENTRIES:
        raise JksError(f"version {version} with {count} entries is not supported")
    key: bytes | None = None
    chain: tuple[bytes, ...] = ()
    trusted: list[bytes] = []
    for _ in range(count):
        tag = reader.number()
        reader.text()  # the alias
        reader.take(8)  # when it was made
        if tag == CERTIFICATE:
            trusted.append(reader.certificate(version))
        elif tag == KEY:
            found = decrypt(octets_of(reader.take(reader.number())), secret)
            its_chain = tuple(reader.certificate(version) for _ in range(min(reader.number(), MOST_ENTRIES)))
            if key is None:
                key, chain = found, its_chain
        else:
            raise JksError(f"an entry of type {tag} is not supported")
    return Jks(key, chain, trusted)


class Reader:
    """Reads one field after another. Raises JksError at the end of the bytes."""

    def __init__(self, data: bytes) -> None:
        self._stream = BytesIO(data)

    def take(self, count: int) -> bytes:
        found = self._stream.read(count)
        if len(found) < count:
            raise JksError("the file ends too early")
        return found

    def number(self) -> int:
        return int.from_bytes(self.take(4), "big")

    def text(self) -> bytes:
        return self.take(int.from_bytes(self.take(2), "big"))

    def certificate(self, version: int) -> bytes:
        if version == 2:
            self.text()  # the certificate's type: X.509
        return self.take(self.number())


def octets_of(info: bytes) -> bytes:
    """Return the octets of an EncryptedPrivateKeyInfo in DER: a sequence of an algorithm and an octet string."""
    whole, _ = element(info, 0x30)
    _, rest = element(whole, 0x30)
    octets, _ = element(rest, 0x04)
    return octets


def element(data: bytes, tag: int) -> tuple[bytes, bytes]:
    """Return the contents of the first element, which must have this tag, and the bytes after it."""
    if len(data) < 2 or data[0] != tag:
        raise JksError("the private key is not in JKS format")
    length, at = data[1], 2
    if length & 0x80:
        at += length & 0x7F
        length = int.from_bytes(data[2:at], "big")
    if at + length > len(data):
        raise JksError("the private key ends too early")
    return data[at : at + length], data[at + length :]


def decrypt(protected: bytes, secret: bytes) -> bytes:
    """Decrypt the private key (PKCS 8), which stands between a salt and a checksum."""
    salt, cipher, check = protected[:HASH], protected[HASH:-HASH], protected[-HASH:]
    stream = bytearray()
    block = salt
    while len(stream) < len(cipher):
        block = sha1(secret + block).digest()
        stream += block
    key = bytes(one ^ other for one, other in zip(cipher, stream, strict=False))
    if not compare_digest(sha1(secret + key).digest(), check):
        raise JksError("the private key has a different password than the store")
    return key
