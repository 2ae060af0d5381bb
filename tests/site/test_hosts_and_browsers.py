"""The site's scripts on a host that has several courses or unpacks archives, and in a browser whose storage hangs.

Each test serves a few small pages with the real scripts, so none needs the built site.
"""

# ruff: noqa: F811 (the imported fixture is also an argument)

import gzip
import io
import json
import shutil
import tarfile
from pathlib import Path

import pytest

from consensus_lab.language.typed_commands import START_OF_A_COMMAND
from consensus_lab.site.publishing.offline import list_files
from consensus_lab.site.sources import SOURCES
from tests.site.test_offline import Files, publish, reader, serving  # noqa: F401

pytestmark = pytest.mark.long


def page_with(folder: Path, *scripts: str, body: str = "") -> None:
    """Write index.html, and zh/index.html, which shares its scripts."""
    shutil.copytree(SOURCES / "pages" / "player", folder / "player")
    for place, up in ((folder, ""), (folder / "zh", "../")):
        place.mkdir(exist_ok=True)
        tags = "".join(f'<script src="{up}player/{name}"></script>' for name in ("words.js", *scripts))
        (place / "index.html").write_text(f'<!doctype html><meta charset="utf-8">{body}{tags}')


def test_the_local_site_shows_commands_that_the_readers_shell_finds(browser, tmp_path):
    shutil.copy(SOURCES / "preview" / "commands.js", tmp_path)
    (tmp_path / "index.html").write_text(
        "<!doctype html><code>consensus-lab<span> </span>play</code><code>consensus-lab trace 1</code>"
        "<code-editor><code># consensus-lab grade</code></code-editor>"
        f'<script src="commands.js" data-program="~/lab" data-command="{START_OF_A_COMMAND.pattern}"></script>'
    )
    browser.get((tmp_path / "index.html").as_uri())
    added_later = "<code><span>consensus-lab</span> <span>zk</span></code>"
    browser.execute_script("document.body.insertAdjacentHTML('beforeend', arguments[0])", added_later)
    shown = browser.execute_script("return [...document.querySelectorAll('code')].map((code) => code.textContent)")
    assert shown == ["~/lab play", "consensus-lab trace 1", "# consensus-lab grade", "~/lab zk"]


# -- ticks -------------------------------------------------------------------------------------------------------------


@pytest.fixture
def ticks_in(reader, tmp_path: Path):
    """Opens a page of the courses 2026/ and 2027/ on one host, and returns its ticked boxes."""

    def ticked(folder: str) -> list[str]:
        reader.open(server, folder)
        return reader.browser.execute_script("return [...document.querySelectorAll(':checked')].map(box => box.id)")

    boxes = "".join(f'<input type="checkbox" id="{name}" data-page="{name}">' for name in ("paxos", "zab"))
    for year in ("2026", "2027"):
        page_with(tmp_path / year, "storage.js", "lesson/passes.js", "course.js", body=boxes)
    with serving(tmp_path) as server:
        yield ticked


def test_each_course_on_a_host_has_its_own_ticks_in_both_languages(reader, ticks_in):
    assert ticks_in("2026/") == []
    reader.click("#paxos")
    assert (ticks_in("2026/zh/"), ticks_in("2027/")) == (["paxos"], [])


def test_each_course_takes_over_the_ticks_of_older_versions_once(reader, ticks_in):
    store = "localStorage['consensus-lab-done'] = JSON.stringify(arguments[0])"
    ticks_in("")
    reader.browser.execute_script(store, ["paxos"])
    assert ticks_in("2026/") == ["paxos"]
    reader.click("#paxos")
    assert (ticks_in("2026/"), ticks_in("2027/")) == ([], ["paxos"])
    reader.browser.execute_script(store, ["zab"])  # a third course has not been built again
    assert (ticks_in("2026/"), ticks_in("2027/")) == ([], ["paxos"])


# -- archives that arrive unpacked -------------------------------------------------------------------------------------


def tar_of(text: bytes) -> bytes:
    with tarfile.open(fileobj=(made := io.BytesIO()), mode="w") as archive:
        member = tarfile.TarInfo("module.py")
        member.size = len(text)
        archive.addfile(member, io.BytesIO(text))
    return made.getvalue()


@pytest.mark.parametrize(
    ("served", "said"),
    [(tar_of(b"one"), "works offline"), (tar_of(b"another build"), "is being updated")],
    ids=["of this build", "of another"],
)
def test_an_archive_that_the_browser_unpacks_is_kept_offline(reader, tmp_path, monkeypatch, served, said):
    def as_apache_may(handler) -> None:
        if ".tgz" in handler.path:
            handler.send_header("Content-Encoding", "gzip")
        end_headers(handler)

    end_headers = Files.end_headers
    monkeypatch.setattr(Files, "end_headers", as_apache_may)
    publish(tmp_path, "one")
    (tmp_path / "offline.json").unlink()
    (tmp_path / "grader.tgz").write_bytes(gzip.compress(tar_of(b"one")))
    list_files(tmp_path)
    (tmp_path / "grader.tgz").write_bytes(gzip.compress(served, mtime=0))
    with serving(tmp_path) as server:
        reader.open(server, "")
        assert said in reader.keep()
    assert reader.fetch("grader.tgz") == (served.decode() if said == "works offline" else None)


# -- storage that never answers ----------------------------------------------------------------------------------------

START_BEHIND_A_TRANSACTION = """
const opening = indexedDB.open("consensus-lab-python", 1);
opening.onupgradeneeded = () => opening.result.createObjectStore("snapshots");
await new Promise((resolve) => { opening.onsuccess = resolve; });
const store = opening.result.transaction("snapshots", "readwrite").objectStore("snapshots");
(function hold() { store.count().onsuccess = hold; })();
const later = setTimeout;
window.setTimeout = (act) => later(act);
return ConsensusLab.python.ask({});
"""


def test_python_starts_while_another_transaction_holds_the_stored_snapshots(reader, tmp_path: Path):
    page_with(tmp_path, "python.js")
    (tmp_path / "player/worker.js").write_text("onmessage = () => postMessage({ answer: { made: {} } });")
    (tmp_path / "laboratory").mkdir()
    sizes = dict.fromkeys(("python_stdlib.zip", "pyodide.tgz", "simulator.tgz"), 1)
    for name in (*sizes, "manifest.json"):
        (tmp_path / "laboratory" / name).write_text(json.dumps({"build": "one", "sizes": sizes}))
    with serving(tmp_path) as server:
        reader.open(server, "")
        assert reader.browser.execute_script(START_BEHIND_A_TRANSACTION) == {"made": {}}
