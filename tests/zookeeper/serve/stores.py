"""A PEM store for whoever speaks TLS."""

import subprocess
from pathlib import Path

from tests.conftest import needs


def make_store(folder: Path, subject: str = "/C=XX/O=Lab, Inc./CN=client one") -> Path:
    """A certificate that vouches for itself, and its key: of this subject, at 127.0.0.1."""
    key, certificate, store = folder / "key.pem", folder / "certificate.pem", folder / "store.pem"
    command = [needs("openssl"), "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
    command += ["-subj", subject, "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate]
    subprocess.run(command, check=True, capture_output=True)
    store.write_bytes(key.read_bytes() + certificate.read_bytes())
    return store
