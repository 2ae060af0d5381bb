"""Downloads a file of an npm package with Python's standard library, for a machine that has no npm."""

import contextlib
import functools
import http.client
import os
import socket
import ssl
import urllib.error
import urllib.request
from urllib.parse import urlsplit

CDN = "https://cdn.jsdelivr.net/npm/"
"""jsDelivr is the CDN that Pyodide's documentation names. Below this address it serves each file of an npm package
unchanged, as NAME@VERSION/PATH, so one checksum holds for npm and for the CDN. Nothing promises that for Pyodide's
own folder on the same CDN, which is published separately."""
MIRROR = "CONSENSUS_LAB_MIRROR"
"""The environment variable that names an address to use in place of `CDN`."""
OFF = "off"
"""The value of that variable that forbids all downloads of this module."""
TIMEOUT = 30.0
"""Seconds of silence after which a download is given up. A slow download may take as long as it needs."""


class DownloadFailed(Exception):
    """Its message says what could not be downloaded and why, as the end of a sentence."""


def address_of(package: str, version: str, path: str) -> str:
    """Return the address of a package's file, on the user's mirror if there is one. Raises DownloadFailed."""
    base = os.environ.get(MIRROR) or CDN
    if base == OFF:
        raise DownloadFailed(f"{package} was not downloaded, because {MIRROR} is '{OFF}'")
    if not _is_web_folder(base):
        # The value is not repeated, because it may contain a password.
        raise DownloadFailed(f"{MIRROR} must be '{OFF}' or an address such as https://example.org/npm/")
    return f"{base.rstrip('/')}/{package}@{version}/{path}"


def download(address: str, size: int) -> bytes:
    """Return the file at this address, which must have exactly `size` bytes. Raises DownloadFailed."""
    # A new opener reads the user's settings for proxies, from the environment or else from the system.
    opener = urllib.request.build_opener(urllib.request.HTTPSHandler(context=_tls_context()))
    request = urllib.request.Request(address, headers={"User-Agent": "consensus-lab"})
    route = " through your proxy" if _uses_proxy(address) else ""
    failure = f"{address} could not be downloaded{route}"
    try:
        with opener.open(request, timeout=TIMEOUT) as response:
            # One more byte is enough to notice a body that is too long, even one that never ends.
            data: bytes = response.read(size + 1)
    except urllib.error.HTTPError as error:
        error.close()
        raise DownloadFailed(f"{failure}, because the server answered with status {error.code}") from error
    except (OSError, http.client.HTTPException, ValueError) as error:
        raise DownloadFailed(f"{failure}, because {_cause_of(error)}") from error
    if len(data) < size:
        raise DownloadFailed(f"{failure}, because the answer ended after {len(data):,} of {size:,} bytes")
    if len(data) > size:
        raise DownloadFailed(f"{failure}, because the answer is longer than the expected {size:,} bytes")
    return data


def _is_web_folder(address: str) -> bool:
    try:
        parts = urlsplit(address)
    except ValueError:  # for example, for a bracket that is not closed
        return False
    has_extras = bool(parts.username or parts.password or parts.query or parts.fragment)
    return parts.scheme in ("http", "https") and bool(parts.hostname) and not has_extras


def _uses_proxy(address: str) -> bool:
    parts = urlsplit(address)
    return parts.scheme in urllib.request.getproxies() and not urllib.request.proxy_bypass(parts.netloc)


@functools.cache  # Reading the certificates takes longer than downloading a small file.
def _tls_context() -> ssl.SSLContext:
    """Trust the system's root certificates, among which a school's proxy may have its own, and also those of certifi.

    The Python from python.org has none on macOS until the user runs "Install Certificates.command".
    """
    context = ssl.create_default_context()
    with contextlib.suppress(ImportError, OSError):
        import certifi

        context.load_verify_locations(certifi.where())
    return context


def _cause_of(error: BaseException) -> str:
    """Say in plain words why a connection failed."""
    match error:
        case urllib.error.URLError(reason=BaseException() as reason):
            return _cause_of(reason)
        case urllib.error.URLError(reason=reason):
            return str(reason)
        case ssl.SSLCertVerificationError():
            advice = "if your network has a root certificate of its own, name its file in SSL_CERT_FILE"
            return f"the server's certificate is not trusted ({advice})"
        case TimeoutError():
            return f"the server was silent for {TIMEOUT:g} seconds"
        case socket.gaierror():
            return "the server's name could not be resolved, so the network may be down"
        case ConnectionRefusedError():
            return "the connection was refused"
        case ConnectionError() | http.client.IncompleteRead():
            return "the connection broke off"
        case http.client.InvalidURL() | ValueError():  # Its message may contain the proxy's password.
            return "the address of the mirror or of the proxy is not valid"
        case OSError():
            return f"the connection failed ({error.strerror or error})"
        case _:
            return "the server's answer is not valid HTTP"
