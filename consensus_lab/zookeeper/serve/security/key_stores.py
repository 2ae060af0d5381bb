"""Key stores and trust stores, in the three formats that Apache's guides use: PEM, JKS and PKCS12.

`ssl.keyStore.type` sets the format; without it the end of the file's name does. As in Java, a store of type JKS may
contain PKCS12, because today's keytool writes PKCS12 whatever the file's name is. (Apache: KeyStoreFileType.java.)
"""

import ssl
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass
from hashlib import sha1
from hmac import compare_digest
from io import BytesIO
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from consensus_lab.language.decoding import decode
from consensus_lab.user_code.user_files import read_small_file
from consensus_lab.zookeeper.serve.errors import MissingError, StoreError

# -- JKS ---------------------------------------------------------------------------------------------------------------
# Java's keytool wrote this format by default before Java 9.
#
#     file    = magic, version, count, entry ..., SHA-1 of (password, "Mighty Aphrodite", everything before)
#     entry   = 1, alias, time, encrypted key, certificates     a private key with its chain
#             | 2, alias, time, certificate                     a certificate that is trusted
#
# The format is that of sun.security.provider.JavaKeyStore, and the cipher that of KeyProtector: SHA-1 makes a stream of
# bytes from the password, and the key is XORed with it.

MAGIC = 0xFEEDFEED
CHECKSUM_SALT = b"Mighty Aphrodite"
SHA1_SIZE = 20  # bytes
KEY_ENTRY = 1
CERTIFICATE_ENTRY = 2
MAX_ENTRIES = 10_000

# Tags of DER, the binary encoding of keys and certificates.
DER_SEQUENCE = 0x30
DER_OCTET_STRING = 0x04


class JksError(ValueError):
    """The bytes are not a JKS store, or the password is wrong."""


class Contents(NamedTuple):
    """The contents of a store, in DER."""

    key: bytes | None  # the private key
    chain: tuple[bytes, ...]  # the certificates of that key, beginning with its own
    trusted: list[bytes]


def read_jks(data: bytes, password: str) -> Contents:
    """Read a store. If it has several keys, the first one is used. Raises JksError."""
    secret = password.encode("utf-16-be")
    body = data[:-SHA1_SIZE]
    checksum = data[-SHA1_SIZE:]
    reader = _JksReader(body)
    if reader.read_int() != MAGIC:
        raise JksError("it is not a JKS store")
    if not compare_digest(sha1(secret + CHECKSUM_SALT + body).digest(), checksum):
        raise JksError("the password is wrong, or the file is damaged")
    version = reader.read_int()
    entry_count = reader.read_int()
    if version not in (1, 2) or entry_count > MAX_ENTRIES:
        raise JksError(f"version {version} with {entry_count} entries is not supported")

    first_key: bytes | None = None
    first_chain: tuple[bytes, ...] = ()
    trusted: list[bytes] = []
    for _ in range(entry_count):
        tag = reader.read_int()
        reader.read_string()  # skip the alias
        reader.read(8)  # skip the time of creation
        if tag == CERTIFICATE_ENTRY:
            trusted.append(reader.read_certificate(version))
        elif tag == KEY_ENTRY:
            key = _decrypt_key(_encrypted_key_in(reader.read_buffer()), secret)
            chain_length = min(reader.read_int(), MAX_ENTRIES)  # a damaged file may claim any number
            chain = tuple(reader.read_certificate(version) for _ in range(chain_length))
            if first_key is None:
                first_key = key
                first_chain = chain
        else:
            raise JksError(f"an entry of type {tag} is not supported")
    return Contents(first_key, first_chain, trusted)


class _JksReader:
    """Reads the fields of a JKS file, one after another. Raises JksError if the file ends too early."""

    def __init__(self, data: bytes) -> None:
        self._stream = BytesIO(data)

    def read(self, count: int) -> bytes:
        data = self._stream.read(count)
        if len(data) < count:
            raise JksError("the file ends too early")
        return data

    def read_int(self) -> int:
        return int.from_bytes(self.read(4), "big")

    def read_string(self) -> bytes:
        length = int.from_bytes(self.read(2), "big")
        return self.read(length)

    def read_buffer(self) -> bytes:
        length = self.read_int()
        return self.read(length)

    def read_certificate(self, version: int) -> bytes:
        if version == 2:
            self.read_string()  # skip the certificate's type, which is X.509
        return self.read_buffer()


def _encrypted_key_in(key_info: bytes) -> bytes:
    """Unwrap an EncryptedPrivateKeyInfo in DER, which is a sequence of an algorithm and an octet string."""
    fields, _ = _split_der_element(key_info, DER_SEQUENCE)
    _algorithm, after_algorithm = _split_der_element(fields, DER_SEQUENCE)
    encrypted_key, _ = _split_der_element(after_algorithm, DER_OCTET_STRING)
    return encrypted_key


def _split_der_element(data: bytes, tag: int) -> tuple[bytes, bytes]:
    """Return the contents of the first element, which must have this tag, and the bytes after that element.

    An element consists of a tag byte, a length and the contents. A length below 128 takes one byte. Otherwise the top
    bit of that byte is set, and its other bits say how many bytes of length follow: 0x82 0x01 0x00 means 256.
    """
    if len(data) < 2 or data[0] != tag:
        raise JksError("the private key is not in JKS format")
    length = data[1]
    start = 2
    if length & 0x80:
        start += length & 0x7F
        length = int.from_bytes(data[2:start], "big")
    end = start + length
    if end > len(data):
        raise JksError("the private key ends too early")
    return data[start:end], data[end:]


def _decrypt_key(encrypted_key: bytes, secret: bytes) -> bytes:
    """Decrypt a private key (PKCS 8), whose ciphertext stands between a salt and a checksum."""
    salt = encrypted_key[:SHA1_SIZE]
    ciphertext = encrypted_key[SHA1_SIZE:-SHA1_SIZE]
    checksum = encrypted_key[-SHA1_SIZE:]

    # Each block of the key stream is the hash of the password and the previous block.
    key_stream = bytearray()
    block = salt
    while len(key_stream) < len(ciphertext):
        block = sha1(secret + block).digest()
        key_stream += block

    key = bytes(byte ^ mask for byte, mask in zip(ciphertext, key_stream, strict=False))
    if not compare_digest(sha1(secret + key).digest(), checksum):
        raise JksError("the private key has a different password than the store")
    return key


# -- a store in any format ---------------------------------------------------------------------------------------------

FIRST_BYTES = {"JKS": MAGIC.to_bytes(4, "big"), "PKCS12": b"\x30\x82"}
"""How a file in each binary format begins."""
FORMATS = {"PEM": "PEM", "JKS": "JKS", "PKCS12": "PKCS12", "P12": "PKCS12", "PFX": "PKCS12"}
"""The format for each value of a store's type, and for each suffix of a file."""


@dataclass(frozen=True, slots=True)
class Store:
    """A file of keys and certificates. `place` is the beginning of every error message about it."""

    path: Path
    type: str | None
    password: str
    place: str = ""

    def add_key_to(self, context: ssl.SSLContext) -> None:
        """Make the context identify itself with this store's key and certificate. Raises StoreError."""
        with self._as_store_error(needs_key=True):
            if self._format() == "PEM":
                with self._pem_file() as path:
                    context.load_cert_chain(path, password=self.password)
                return
            key, chain, _ = self._contents()
            if key is None or not chain:
                raise StoreError(f"{self.place}: the store has no private key with its certificate")
            # ssl can convert only certificates to PEM, but a key's block differs only in its label.
            pem_text = ssl.DER_cert_to_PEM_cert(key).replace("CERTIFICATE", "PRIVATE KEY")
            for certificate in chain:
                pem_text += ssl.DER_cert_to_PEM_cert(certificate)
            with _temporary_file(pem_text.encode()) as path:
                context.load_cert_chain(path)

    def add_trust_to(self, context: ssl.SSLContext) -> None:
        """Make the context accept peers whose certificates are signed by one in this store. Raises StoreError."""
        with self._as_store_error(needs_key=False):
            if self._format() == "PEM":
                with self._pem_file() as path:
                    context.load_verify_locations(path)
                return
            trusted = self._contents().trusted
            if not trusted:
                # `place` tells the user which setting names this store.
                raise StoreError(f"{self.place}: the store has no trusted certificate")
            context.load_verify_locations(cadata=b"".join(trusted))

    def _format(self) -> str:
        """Return "PEM", "JKS" or "PKCS12", according to the configured type or else to the file's suffix."""
        name = (self.type or self.path.suffix.lstrip(".")).upper()
        if name not in FORMATS:
            raise StoreError(f"{self.place} is {name or 'of unknown type'}; allowed: PEM, JKS or PKCS12")
        return FORMATS[name]

    def _pem_file(self) -> AbstractContextManager[Path]:
        """Provide the file, or a copy if it is not in plain UTF-8. Windows' shell writes UTF-16, for example."""
        data = read_small_file(self.path)
        in_utf8 = decode(data, "replace").encode()  # Only the comments of a PEM file can have other than ASCII.
        return nullcontext(self.path) if in_utf8 == data else _temporary_file(in_utf8)

    def _contents(self) -> Contents:
        """Read a binary store. One that is called JKS may really be PKCS12, so its first bytes decide."""
        data = read_small_file(self.path)
        if self._format() == "JKS" and data.startswith(FIRST_BYTES["JKS"]):
            return read_jks(data, self.password)
        return read_pkcs12(data, self.password)

    @contextmanager
    def _as_store_error(self, *, needs_key: bool) -> Iterator[None]:
        """Turn the errors of reading the file, and those of OpenSSL, into a StoreError."""
        try:
            yield
        except (OSError, ValueError) as error:
            reason = None
            if isinstance(error, ssl.SSLError | ValueError):  # the file can be read, but its contents are wrong
                reason = self._diagnose(needs_key=needs_key)
            if not reason and isinstance(error, OSError):
                reason = error.strerror
            raise StoreError(f"{self.place}: the store cannot be used: {reason or error}") from error

    def _diagnose(self, *, needs_key: bool) -> str | None:
        """Say what is wrong with the file, because OpenSSL's messages do not. Return None if nothing stands out."""
        data = read_small_file(self.path)
        if not data:
            return "it is empty"
        if self._format() != "PEM":
            return "it is a PEM file; set its type to PEM" if b"-----BEGIN" in data else None

        text = decode(data, "replace")
        if "BEGIN" not in text:
            for actual_format, first_bytes in FIRST_BYTES.items():
                if data.startswith(first_bytes):
                    return f"it is a {actual_format} store; set its type to {actual_format}"
            return "it is not a PEM file: no line has BEGIN"
        if needs_key and "PRIVATE KEY-----" not in text:
            return "it has no private key"
        if "BEGIN CERTIFICATE" not in text:
            return "it has no certificate"
        return "the password is wrong, or the file is damaged"


@contextmanager
def _temporary_file(data: bytes) -> Iterator[Path]:
    """Put the data into a file in a private folder, because ssl loads keys only from files.

    The file is closed before it is used, or Windows would not let OpenSSL open it.
    """
    with TemporaryDirectory() as folder:
        path = Path(folder, "store.pem")
        path.write_bytes(data)
        yield path


def read_pkcs12(data: bytes, password: str) -> Contents:
    """Read a store. Certificates other than its key's are trusted. Raises ValueError for a wrong password or file."""
    try:
        from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, pkcs12
    except ImportError as error:
        raise MissingError("a PKCS12 store", package="cryptography", extra="tls") from error
    store = pkcs12.load_pkcs12(data, password.encode())
    key = store.key.private_bytes(Encoding.DER, PrivateFormat.PKCS8, NoEncryption()) if store.key else None
    additional_certificates = [extra.certificate.public_bytes(Encoding.DER) for extra in store.additional_certs]
    all_certificates = list(additional_certificates)
    if store.cert:
        all_certificates.insert(0, store.cert.certificate.public_bytes(Encoding.DER))
    trusted = additional_certificates if key else all_certificates
    return Contents(key, tuple(all_certificates), trusted)
