"""After any edit, a build from the cache equals a clean one, and makes again only what the edit can have changed."""

import subprocess
from pathlib import Path

import psutil
import pytest

from consensus_lab.site.cache import backlog
from consensus_lab.site.cache.inputs import read_inputs
from consensus_lab.site.cache.parts import Parts
from consensus_lab.site.cache.store import CacheKey, Made, Product
from consensus_lab.site.publishing.contents import Contents
from tests.patience import until
from tests.site.cache.checkout import PAGE_NAME, PING, Checkout
from tests.site.local_server import is_alive

pytestmark = pytest.mark.long

EXPAND = f"""
import sys
from pathlib import Path

from consensus_lab.language.catalogue import speaking
from consensus_lab.site.build import expand_site
from consensus_lab.site.cache import parts
from consensus_lab.site.edition import Edition, folder_name
from consensus_lab.site.publishing.contents import Contents

folder = Path(sys.argv[1])
contents = Contents(only=("{PAGE_NAME}", *sys.argv[2:]))
make = parts.make
parts.make = lambda part: print("not from the cache:", part) or make(part)
expand_site(contents, ["en", "zh"], folder / "cached", lambda done, total: None)
for language in ("en", "zh"):
    with speaking(language):
        Edition(contents).write(folder / "clean" / folder_name(language), make)
"""
"""Expands some pages twice: as a build does, and without the cache. The later steps of a build cache nothing."""


def files_in(folder: Path) -> dict[str, bytes]:
    files = [file for edition in ("pages", "zh") for file in (folder / edition).rglob("*") if file.is_file()]
    return {file.relative_to(folder).as_posix(): file.read_bytes() for file in files}


class Author:
    """Edits a copy of the repository, and builds it after each edit."""

    def __init__(self, folder: Path, *further_pages: str) -> None:
        self.checkout = Checkout(folder)
        self.further_pages = further_pages
        self.files: dict[str, bytes] = {}
        self.builds = 0

    def build(self) -> tuple[set[str], int]:
        """Compare a cached build with a clean one. Return the files that have changed, and how many parts were made."""
        self.builds += 1
        folder = self.checkout.folder / f"build-{self.builds}"
        entries_before = self.checkout.entries()
        printed = self.checkout.run(EXPAND, folder, *self.further_pages)
        assert printed == ""
        cached = files_in(folder / "cached")
        clean = files_in(folder / "clean")
        assert [name for name in cached | clean if cached.get(name) != clean.get(name)] == []
        changed = {name for name in clean if clean[name] != self.files.get(name)}
        self.files = clean
        return changed, len(self.checkout.entries().items() - entries_before.items())

    def after(self, name: str, old: str, new: str) -> tuple[set[str], int]:
        self.checkout.edit(name, old, new)
        return self.build()


@pytest.mark.soak_only(
    ci_runs="test_a_page_comes_before_its_figures_and_follows_each_edit", in_file="tests/site/test_local_server.py"
)
def test_after_each_kind_of_edit_the_cached_build_equals_a_clean_one(tmp_path):
    author = Author(tmp_path)
    _, all_parts = author.build()
    page = f"pages/{PAGE_NAME}.md"
    rounds = "pages/figures/ping.answered.rounds.js"

    assert author.after(f"site/{page}", "The first paragraph.", "Another paragraph.") == ({page}, 0)

    changed, made = author.after(f"{PING}/teaching/stories/01_answered.txt", "all it can do is wait", "it waits")
    assert {page, rounds} <= changed
    assert made == all_parts - 4  # The other story keeps its text and its files, in both languages.

    changed, _ = author.after(f"{PING}/teaching/stills/answered.toml", "the theater", "the cinema")
    assert "pages/figures/ping.answered.svg" in changed

    title = 'msgid "A request and its reply"\nmsgstr "'
    changed, made = author.after(f"{PING}/teaching/zh.po", title, title + "新的")
    assert f"zh/{PAGE_NAME}.md" in changed
    assert made == all_parts // 2  # The English parts stay.

    reply = "        ctx.reply(Done(request.seat))\n"
    changed, _ = author.after(f"{PING}/server.py", reply, reply + reply)
    assert {page, "pages/figures/ping.answered.txt"} <= changed

    changed, _ = author.after(f"{PING}/teaching/board.py", "box office", "ticket counter")
    assert rounds in changed


@pytest.mark.soak_only(
    ci_runs="test_a_page_comes_before_its_figures_and_follows_each_edit", in_file="tests/site/test_local_server.py"
)
def test_after_an_edit_to_a_lesson_or_a_lecture_the_cached_build_equals_a_clean_one(tmp_path):
    author = Author(tmp_path, "lesson-ping", "lecture-why-it-is-hard")
    author.build()
    data = "pages/work/00_ping.js"

    author.checkout.edit("lessons/00_ping/hints.md", "\n### ", "\nA new hint.\n\n### ")
    changed, made = author.after(f"{PING}/teaching/lectures/en/01_why-it-is-hard.lecture", "title: ", "title: On ")
    assert {data, "pages/lesson-ping.md", "pages/lecture-why-it-is-hard.md"} <= changed
    assert made == 4  # the lesson's data and the lecture, in both languages

    changed, _ = author.after("lessons/00_ping/exercise.py", "\nclass ", "\n# A new comment.\nclass ")
    assert data in changed


def test_a_build_that_is_killed_leaves_no_worker_and_a_usable_cache(tmp_path):
    author = Author(tmp_path)
    checkout = author.checkout
    # Each worker stores one part, and then hangs in the middle of its next batch.
    module = "consensus_lab/site/cache/backlog.py"
    checkout.edit(module, "BATCH_SECONDS = 1.0", "BATCH_SECONDS = -1.0")
    hang = 'if os.environ.get("HANG") and any(parts.store.folder.glob("*")): threading.Event().wait()'
    checkout.edit(module, "    handled = 0\n", f"    handled = 0\n    import os\n    {hang}\n")
    command = checkout.command(EXPAND, tmp_path / "killed")
    with subprocess.Popen(command, cwd=checkout.folder, env=checkout.environment | {"HANG": "yes"}) as build:
        try:
            until(checkout.entries)
            workers = psutil.Process(build.pid).children()
        finally:
            build.kill()
    assert workers
    until(lambda: not any(map(is_alive, workers)))

    stored = checkout.entries()
    author.build()
    assert stored.items() < checkout.entries().items()


# -- the store ---------------------------------------------------------------------------------------------------------

PART = CacheKey("en", Product.TEXT, ("ping",), "invariants")


@pytest.fixture
def parts(tmp_path, monkeypatch) -> Parts:
    (tmp_path / "lesson").mkdir()
    (tmp_path / "lesson" / "exercise.py").write_text("one = 1", "utf-8")
    parts = Parts(read_inputs(Contents(lessons=(tmp_path / "lesson",))))
    parts.store.folder = tmp_path / "cache"
    return parts


def test_nothing_is_stored_if_a_file_was_saved_while_it_was_made(parts, tmp_path):
    contents = Contents(lessons=(tmp_path / "lesson",))
    assert backlog.store_if_current(contents, parts, {PART: Made("before")})
    (tmp_path / "lesson" / "exercise.py").write_text("one = 22", "utf-8")
    assert not backlog.store_if_current(contents, parts, {PART: Made("from a mix of two versions")})
    assert parts.cached(PART).text == "before"


@pytest.mark.parametrize("kept", [0, 10, 40, -1])
def test_a_part_that_was_cut_short_is_made_again(parts, kept):
    parts.store.put(PART, parts.key_of(PART), Made("a long text " * 100))
    [file] = parts.store.folder.iterdir()
    file.write_bytes(file.read_bytes()[:kept])
    assert parts.cached(PART) is None
    assert parts.is_missing(PART)
    assert "no seat is booked twice" in parts.get(PART).text


def test_the_site_can_be_made_without_a_place_for_the_cache(parts, tmp_path):
    parts.store.folder = tmp_path / "lesson" / "exercise.py" / "cache"
    assert not backlog.store_if_current(Contents(lessons=(tmp_path / "lesson",)), parts, {PART: Made("a text")})
    assert "no seat is booked twice" in parts.get(PART).text
