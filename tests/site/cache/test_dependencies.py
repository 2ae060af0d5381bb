"""The key of a cached part covers every file that making the part opens, and nothing that a build writes."""

import json
import os
import shutil
import subprocess
import sys
from dataclasses import replace

import pytest

from consensus_lab.site.cache.inputs import Group, input_files, read_inputs
from consensus_lab.site.cache.parts import Parts, groups_of, is_cacheable, own_files_of
from consensus_lab.site.cache.store import CacheKey, Product
from consensus_lab.site.edition import Edition
from consensus_lab.site.publishing.contents import Contents
from consensus_lab.site.sources import SOURCES
from tests.conftest import REPO

pytestmark = pytest.mark.long

STORY = CacheKey("en", Product.FILES, ("ping/answered",), "trace")
WATCHED = """
import json, os, sys

opened = set()
sys.addaudithook(lambda event, values: event == "open" and isinstance(values[0], str) and opened.add(values[0]))

from consensus_lab.site.cache.parts import make
from consensus_lab.site.cache.store import CacheKey, Product

results = []
for product, arguments, kind in json.load(sys.stdin):
    make(CacheKey("en", Product[product], tuple(arguments), kind))
    results.append(sorted(map(os.path.abspath, opened)))
    opened.clear()
print(json.dumps(results))
"""
"""Makes parts, and lists the files that each of them opens. A file that Python keeps in memory is opened only once, so
all the parts of one process must be allowed the same groups of files."""


def some_parts(product: Product, *, of_stories: bool, all_of_them: bool) -> list[CacheKey]:
    """All of the course's parts, or one of each kind, since the kind decides which code makes a part."""
    candidates = [part for part in Edition(Contents()).parts if part.product is product and is_cacheable(part)]
    parts = [part for part in candidates if bool(own_files_of(part)) == of_stories]
    first_of_kind = {part.kind: part for part in reversed(parts)}
    return parts if all_of_them else list(first_of_kind.values())


KINDS_OF_PARTS = {
    "text of stories": (Product.TEXT, True),
    "files of stories": (Product.FILES, True),
    "other text": (Product.TEXT, False),
    "other files": (Product.FILES, False),
    "lectures": (Product.LECTURE, False),
    "lessons": (Product.LESSON, False),
}


@pytest.mark.soak(in_ci=["lessons-some", "files of stories-some"], covering="the two kinds that most parts have")
@pytest.mark.parametrize("extent", ["some", "all"])
@pytest.mark.parametrize(("product", "of_stories"), KINDS_OF_PARTS.values(), ids=list(KINDS_OF_PARTS))
def test_a_part_opens_only_the_files_that_its_key_covers(product, of_stories, extent):
    parts = some_parts(product, of_stories=of_stories, all_of_them=extent == "all")
    listed = json.dumps([(part.product.name, part.arguments, part.kind) for part in parts])
    command = [sys.executable, "-c", WATCHED]
    done = subprocess.run(command, input=listed, cwd=REPO, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr

    group_of = {file.path: file.group for file in input_files(Contents())}
    ours = tuple(f"{REPO / name}{os.sep}" for name in ("consensus_lab", "lessons", "site"))
    read = []
    uncovered = []
    for part, opened in zip(parts, json.loads(done.stdout), strict=True):
        for path in opened:
            if path.startswith(ours) and "__pycache__" not in path and os.path.isfile(path):
                read.append(path)
                if group_of.get(path) not in groups_of(part) and path not in map(str, own_files_of(part)):
                    uncovered.append((part, path))
    assert read
    assert uncovered == []


def test_a_marker_that_names_a_users_file_is_never_cached(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "mine.py").touch()
    names = ("ping/answered", "mine.py", "mine.py:Voter", "../elsewhere.txt")
    assert [name for name in names if is_cacheable(STORY._replace(arguments=(name,)))] == ["ping/answered"]


def test_the_output_of_mkdocs_is_no_input(tmp_path):
    sources = shutil.copytree(SOURCES, tmp_path / "site", ignore=shutil.ignore_patterns("site"))
    before = read_inputs(Contents(sources))
    for name in ("site/paxos.html", "public/player/player.js", "pages/.paxos.md.swp", "pages/paxos.md~"):
        (sources / name).parent.mkdir(parents=True, exist_ok=True)
        (sources / name).write_text("output", "utf-8")
    assert read_inputs(Contents(sources)) == before
    (sources / "pages" / "paxos.md").write_text("# Paxos", "utf-8")
    assert read_inputs(Contents(sources)).version != before.version


def test_git_ignores_the_output_of_mkdocs():
    assert "/site/site/" in (REPO / ".gitignore").read_text("utf-8").split()


def test_an_installed_protocol_is_an_input(tmp_path, monkeypatch):
    (tmp_path / "their_package" / "voting").mkdir(parents=True)
    for name in ("__init__.py", "helpers.py", "voting/__init__.py"):
        (tmp_path / "their_package" / name).touch()
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr("consensus_lab.site.cache.inputs.offered", lambda _: {"theirs": "their_package.voting"})
    before = read_inputs(Contents())
    (tmp_path / "their_package" / "helpers.py").write_text("QUORUM = 1", "utf-8")
    after = read_inputs(Contents())
    assert any(after.checksums[group] != before.checksums[group] for group in groups_of(STORY))


def test_a_subjects_marker_is_cached_only_if_its_descriptor_allows_that():
    """All parts of a recorded run must come from one recording, or they would show different session ids."""
    assert not is_cacheable(CacheKey("en", Product.TEXT, ("znodes", "answers"), "recorded"))
    assert is_cacheable(CacheKey("en", Product.FILES, (), "cluster"))


def test_a_story_counts_even_if_a_symbolic_link_leads_to_it(tmp_path, monkeypatch):
    """On macOS, the temporary folder is such a link, and on Fedora an environment's `lib64` is."""
    story = own_files_of(STORY)[0]
    (tmp_path / "link").symlink_to(story.parent)
    monkeypatch.setattr("consensus_lab.site.cache.parts.scenario_path", lambda _: tmp_path / "link" / story.name)
    inputs = read_inputs(Contents())
    edited = replace(inputs, story_checksums={**inputs.story_checksums, str(story.resolve()): "edited"})
    assert Parts(edited).key_of(STORY) != Parts(inputs).key_of(STORY)


def test_a_story_that_has_no_checksum_of_its_own_depends_on_all_stories():
    inputs = replace(read_inputs(Contents()), story_checksums={})
    edited = replace(inputs, checksums={**inputs.checksums, Group.STORIES: "edited"})
    assert Parts(edited).key_of(STORY) != Parts(inputs).key_of(STORY)


def test_a_log_in_a_teachers_folder_is_no_input(tmp_path):
    """The server would start anew whenever it has printed something."""
    (tmp_path / "exercise.py").touch()
    before = read_inputs(Contents(lessons=(tmp_path,)))
    (tmp_path / "site.log").write_text("The course is at ...", "utf-8")
    assert read_inputs(Contents(lessons=(tmp_path,))) == before
