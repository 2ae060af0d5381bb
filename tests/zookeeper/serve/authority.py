"""A certificate authority for a test: it issues certificates, and lists those that it has revoked."""

from datetime import UTC, datetime, timedelta
from ipaddress import ip_address
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

DAY = timedelta(days=1)
USAGE_OF_AN_AUTHORITY = x509.KeyUsage(
    key_cert_sign=True,
    crl_sign=True,
    digital_signature=False,
    content_commitment=False,
    key_encipherment=False,
    data_encipherment=False,
    key_agreement=False,
    encipher_only=False,
    decipher_only=False,
)
"""Since Python 3.13, a default context rejects an authority that does not state this."""


def named(name: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])


class Authority:
    """`certificate` is a PEM file that makes a server trust what the authority issues."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._key = ec.generate_private_key(ec.SECP256R1())
        self._now = datetime.now(UTC)
        self._serials: dict[str, int] = {}
        own = self._made("authority", self._key)
        self.certificate = folder / "authority.pem"
        self.certificate.write_bytes(own.public_bytes(Encoding.PEM))

    def _made(self, name: str, key: ec.EllipticCurvePrivateKey) -> x509.Certificate:
        self._serials[name] = x509.random_serial_number()
        builder = x509.CertificateBuilder(named("authority"), named(name), key.public_key(), self._serials[name])
        builder = builder.not_valid_before(self._now - DAY).not_valid_after(self._now + DAY)
        address = x509.SubjectAlternativeName([x509.IPAddress(ip_address("127.0.0.1"))])
        issuer = self._key.public_key()
        for extension in (
            address,
            x509.SubjectKeyIdentifier.from_public_key(key.public_key()),
            x509.AuthorityKeyIdentifier.from_issuer_public_key(issuer),
        ):
            builder = builder.add_extension(extension, critical=False)
        builder = builder.add_extension(x509.BasicConstraints(ca=key is self._key, path_length=None), critical=True)
        if key is self._key:
            builder = builder.add_extension(USAGE_OF_AN_AUTHORITY, critical=True)
        return builder.sign(self._key, SHA256())

    def issue(self, name: str) -> Path:
        """Return a PEM file with a new key, its certificate, and that of the authority."""
        key = ec.generate_private_key(ec.SECP256R1())
        store = self._folder / f"{name}.pem"
        private = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
        certificate = self._made(name, key).public_bytes(Encoding.PEM)
        store.write_bytes(private + certificate + self.certificate.read_bytes())
        return store

    def revoked(self, *names: str) -> bytes:
        """Return a list, in PEM, that revokes the certificates of these names."""
        builder = x509.CertificateRevocationListBuilder(named("authority"), self._now - DAY, self._now + DAY)
        for name in names:
            entry = x509.RevokedCertificateBuilder(self._serials[name], self._now - DAY).build()
            builder = builder.add_revoked_certificate(entry)
        return builder.sign(self._key, SHA256()).public_bytes(Encoding.PEM)
