"""Pyodide and the fonts are fetched without npm, here from a stand-in for the CDN. No test asks the real one."""

import hashlib
import json
import re
import shutil
import socket
import ssl
from pathlib import Path

import pytest

from consensus_lab.site import laboratory
from consensus_lab.site.fetching import cdn, fonts, pinned, pyodide
from consensus_lab.site.fetching.npm import npm_package
from consensus_lab.site.fetching.pinned import Package, Pin, pinned_files
from consensus_lab.site.sources import SOURCES
from consensus_lab.site.workbench.editor import add_editor
from tests.conftest import missing, needs
from tests.site.fetching.stand_in import Handler, stand_in

CODE = b"0123456789"
FILES = dict.fromkeys(pyodide.PYODIDE.pins, CODE)
SMALL = Package("pyodide", "1.0", dict.fromkeys(FILES, Pin(len(CODE), hashlib.sha256(CODE).hexdigest())))
LAST = "pyodide@1.0/python_stdlib.zip"


def answers_for(package: Package, files: dict[str, bytes]) -> dict[str, bytes]:
    return {f"{package.name}@{package.version}/{path}": data for path, data in files.items()}


@pytest.fixture
def mirror(monkeypatch, tmp_path):
    """The stand-in, with a small Pyodide, on a machine that has no npm, no proxy and an empty cache."""
    monkeypatch.setenv("PATH", str(tmp_path / "no programs"))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setenv("WIN_PD_OVERRIDE_LOCAL_APPDATA", str(tmp_path / "cache"))  # the same for Windows
    monkeypatch.setenv("no_proxy", "*")
    monkeypatch.setattr(pyodide, "PYODIDE", SMALL)
    with stand_in() as server:
        server.answers |= answers_for(SMALL, FILES)
        monkeypatch.setenv(cdn.MIRROR, server.address)
        yield server


@pytest.fixture
def closed_port():
    """It is ours, so no other program can take it, but nothing listens on it."""
    with socket.socket() as ours:
        ours.bind(("127.0.0.1", 0))
        yield ours.getsockname()[1]


def test_the_files_are_downloaded_once(mirror):
    folder = pyodide.pyodide_folder()
    assert (folder / "pyodide.js").read_bytes() == CODE
    assert pyodide.pyodide_folder() == folder
    assert mirror.requests == [f"/npm/pyodide@1.0/{path}" for path in FILES]


def test_without_a_mirror_the_address_is_that_of_the_npm_package_on_the_cdn(monkeypatch):
    monkeypatch.delenv(cdn.MIRROR)
    assert cdn.address_of("pyodide", "1.0", "a.mjs") == "https://cdn.jsdelivr.net/npm/pyodide@1.0/a.mjs"


# -- failures ----------------------------------------------------------------------------------------------------------


def truncated(handler: Handler) -> None:
    handler.begin(len(CODE))
    handler.wfile.write(CODE[:4])


def truncated_chunk(handler: Handler) -> None:
    handler.wfile.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\na\r\n0123")


def endless(handler: Handler) -> None:
    handler.begin(None)
    while True:
        handler.wfile.write(CODE * 1000)


def not_http(handler: Handler) -> None:
    handler.wfile.write(b"Please log in\r\n")


@pytest.mark.parametrize(
    ("answer", "cause"),
    [
        (CODE[::-1], "its SHA-256 checksum is not the pinned one"),
        (truncated, "the answer ended after 4 of 10 bytes"),
        (truncated_chunk, "the connection broke off"),
        (CODE + b"!", "the answer is longer than the expected 10 bytes"),
        (endless, "the answer is longer than the expected 10 bytes"),
        (None, "the server answered with status 404"),
        (not_http, "the server's answer is not valid HTTP"),
    ],
)
def test_a_bad_answer_is_named_and_leaves_nothing_in_the_cache(mirror, tmp_path, answer, cause):
    mirror.answers[LAST] = answer
    sentence = pyodide.pyodide_folder()
    assert sentence.startswith(mirror.address + LAST)
    assert sentence.endswith(f", because {cause}")
    assert list((tmp_path / "cache/consensus-lab").iterdir()) == []
    mirror.answers[LAST] = CODE
    assert isinstance(pyodide.pyodide_folder(), Path)


def stalled_body(handler: Handler) -> None:
    truncated(handler)
    handler.stall()


@pytest.mark.parametrize("answer", [Handler.stall, stalled_body])
def test_a_stalled_download_is_given_up(mirror, monkeypatch, answer):
    monkeypatch.setattr(cdn, "TIMEOUT", 0.05)
    mirror.answers = dict.fromkeys(mirror.answers, answer)
    assert pinned_files(SMALL).endswith("because the server was silent for 0.05 seconds")


def test_a_refused_connection_is_named(mirror, monkeypatch, closed_port):
    monkeypatch.setenv(cdn.MIRROR, f"http://127.0.0.1:{closed_port}")
    assert pinned_files(SMALL).endswith("could not be downloaded, because the connection was refused")


def test_a_missing_network_is_named(mirror, monkeypatch):
    def no_names(*arguments):
        raise socket.gaierror

    monkeypatch.setattr(socket, "getaddrinfo", no_names)
    assert pinned_files(SMALL).endswith("so the network may be down")


@pytest.mark.parametrize("value", ["127.0.0.1/npm", "file:///npm", "http://[", "http://ann:secret@127.0.0.1/"])
def test_a_mirror_that_is_no_web_address_is_refused(mirror, monkeypatch, value):
    monkeypatch.setenv(cdn.MIRROR, value)
    assert pinned_files(SMALL) == "CONSENSUS_LAB_MIRROR must be 'off' or an address such as https://example.org/npm/"


def test_the_build_and_the_manifest_say_what_is_missing(mirror, monkeypatch, tmp_path):
    monkeypatch.setenv(cdn.MIRROR, "off")
    assert laboratory.add_laboratory(tmp_path).endswith("because CONSENSUS_LAB_MIRROR is 'off'")
    assert json.loads((tmp_path / "laboratory/manifest.json").read_bytes())["missing"] == "pyodide"
    assert fonts.add_fonts(tmp_path / "fonts").startswith("the pages use the reader's own fonts")
    assert "the full editor is optional" in add_editor(tmp_path)
    assert mirror.requests == []


def test_the_manifest_says_that_only_the_libraries_are_missing(mirror, monkeypatch, tmp_path):
    monkeypatch.setattr(laboratory, "libraries_folder", lambda: "pip has failed")
    for slow_part in ("_own_parts", "_for_old_links"):
        monkeypatch.setattr(laboratory, slow_part, lambda *arguments: ())
    assert laboratory.add_laboratory(tmp_path, []) == "lessons are not graded in the browser: pip has failed"
    manifest = json.loads((tmp_path / "laboratory/manifest.json").read_bytes())
    assert (manifest["missing"], manifest["sizes"]["pyodide.js"]) == ("libraries", len(CODE))


# -- with npm ----------------------------------------------------------------------------------------------------------


@pytest.fixture
def npm_folder(mirror, monkeypatch, tmp_path) -> Path:
    """What a stand-in for npm has fetched. If the folder does not exist, npm has failed."""
    folder = tmp_path / "from npm"
    folder.mkdir()
    for path, data in FILES.items():
        (folder / path).write_bytes(data)
    monkeypatch.setattr(shutil, "which", lambda name: name)
    monkeypatch.setattr(pinned, "npm_package", lambda name, version: folder if folder.exists() else "npm has failed")
    return folder


def test_npm_comes_first(mirror, npm_folder):
    assert (pinned_files(SMALL), mirror.requests) == (FILES, [])


def test_the_cdn_takes_over_if_npm_brings_other_files_or_fails(mirror, npm_folder):
    (npm_folder / "pyodide.mjs").write_bytes(CODE[::-1])
    assert pinned_files(SMALL) == FILES
    shutil.rmtree(npm_folder)
    assert pinned_files(SMALL) == FILES
    del mirror.answers[LAST]
    assert pinned_files(SMALL).startswith("npm could not fetch the pinned files of pyodide@1.0, and http://127.0.0.1")


@pytest.fixture
def real_packages() -> dict[str, bytes]:
    """The files that we pin, as npm fetches them."""
    needs("npm")
    answers = {}
    for package in (pyodide.PYODIDE, *fonts.FONT_PACKAGES):
        folder = npm_package(package.name, package.version)
        if isinstance(folder, str):
            missing(folder)
        files = {path: (folder / path).read_bytes() for path in package.pins}
        assert {path: Pin(len(data), hashlib.sha256(data).hexdigest()) for path, data in files.items()} == package.pins
        answers |= answers_for(package, files)
    return answers


REAL_PYODIDE = pyodide.PYODIDE


@pytest.mark.long
def test_the_pins_are_those_of_the_npm_packages_and_a_mirror_of_them_is_accepted(real_packages, mirror, tmp_path):
    mirror.answers = real_packages
    assert pinned_files(REAL_PYODIDE).keys() == REAL_PYODIDE.pins.keys()
    assert fonts.add_fonts(tmp_path / "fonts") is None
    style = (SOURCES / "pages/player/look.css").read_text("utf-8")
    licenses = {"source-serif-4-licence.txt", "source-sans-3-licence.txt"}
    wanted = {*re.findall(r"url\(\.\./fonts/(.+?)\)", style), *licenses}
    assert {file.name for file in (tmp_path / "fonts").iterdir()} == wanted


# -- proxies and certificates ------------------------------------------------------------------------------------------


def test_the_users_proxy_is_used_and_named_without_its_password(mirror, monkeypatch, closed_port):
    monkeypatch.setenv(cdn.MIRROR, f"http://127.0.0.1:{closed_port}/npm/")
    monkeypatch.setenv("no_proxy", "")
    monkeypatch.setenv("http_proxy", f"http://127.0.0.1:{mirror.server_port}")
    assert pinned_files(SMALL) == FILES
    monkeypatch.setenv("http_proxy", f"http://ann:secret@127.0.0.1:{closed_port}")
    sentence = pinned_files(SMALL)
    assert sentence.endswith("could not be downloaded through your proxy, because the connection was refused")
    assert "secret" not in sentence


@pytest.mark.long
def test_a_python_without_root_certificates_uses_those_of_certifi(mirror, monkeypatch, tmp_path):
    import certifi

    from tests.zookeeper.serve.authority import Authority

    monkeypatch.setattr(cdn, "_tls_context", cdn._tls_context.__wrapped__)  # Read the certificates for each download.
    authority = Authority(tmp_path)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(authority.issue("mirror"))
    for variable in ("SSL_CERT_FILE", "SSL_CERT_DIR"):
        monkeypatch.setenv(variable, str(tmp_path / "nothing"))
    with stand_in(tls) as secure:
        secure.answers = mirror.answers
        address = secure.address + LAST
        with pytest.raises(cdn.DownloadFailed, match=r"certificate is not trusted .* SSL_CERT_FILE"):
            cdn.download(address, len(CODE))
        with monkeypatch.context() as as_advised:
            as_advised.setenv("SSL_CERT_FILE", str(authority.certificate))
            assert cdn.download(address, len(CODE)) == CODE
        monkeypatch.setattr(certifi, "where", lambda: str(authority.certificate))
        assert cdn.download(address, len(CODE)) == CODE
