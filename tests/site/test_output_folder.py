"""A build replaces the earlier build in its folder, and never harms anything else there."""

import itertools
import json
import shutil
from pathlib import Path

import pytest

from consensus_lab.grading.lessons import Lesson
from consensus_lab.site import build as building
from consensus_lab.site.publishing import output_folder
from consensus_lab.site.publishing.output_folder import MARK, refuse_unfit, replace_build
from consensus_lab.site.sources import BuildFailed

FIRST = {"index.html": "first", "work/mine.solutions.js": "answer", "zh/work/mine.js": "text", "changes": "a file"}
SECOND = {"index.html": "second", "work/other.js": "other", "changes/kind.js": "now in a folder"}
HERS = {"CNAME": "example.org", "slides/week1.pdf": "slides", "work/notes.txt": "notes", ".git/HEAD": "main"}
PAGE = '<meta name="generator" content="mkdocs-1.6.1, mkdocs-material-9.7.7">'


def write(folder: Path, files: dict[str, str]) -> Path:
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(text.encode())
    return folder


def read(folder: Path) -> dict[str, str]:
    files = [file for file in folder.rglob("*") if file.is_file() and file.name != MARK]
    return {file.relative_to(folder).as_posix(): file.read_bytes().decode() for file in files}


def publish(target: Path, files: dict[str, str]) -> str:
    """Do what a build does with its folder, and return what it says."""
    built = target.with_name("built")
    shutil.rmtree(built, ignore_errors=True)
    refuse_unfit(target, [])
    return "\n".join(replace_build(target, write(built, files)))


def link(path: Path, to: Path) -> None:
    try:
        path.symlink_to(to, target_is_directory=to.is_dir())
    except OSError:
        pytest.skip("this user may not make symbolic links")


@pytest.fixture
def public(tmp_path: Path) -> Path:
    """A built site, to which the teacher has added files."""
    publish(tmp_path / "public", FIRST)
    return write(tmp_path / "public", HERS)


def test_a_second_build_removes_the_first_and_keeps_and_names_her_files(public):
    said = publish(public, SECOND)
    assert read(public) == SECOND | HERS
    assert not (public / "zh").exists()
    assert said.endswith("were kept: CNAME, slides/week1.pdf, work/notes.txt")


@pytest.mark.parametrize("name", ["CNAME", "cname", "slides", "CNAME/index.html", "work/notes.txt"])
def test_a_build_that_needs_the_place_of_her_file_changes_nothing(public, name):
    with pytest.raises(BuildFailed, match="that no build has written"):
        publish(public, SECOND | {name: "ours"})
    assert read(public) == FIRST | HERS


def test_a_page_that_she_has_edited_stops_the_build_before_any_work(public):
    write(public, {"index.html": "her own home page"})
    with pytest.raises(BuildFailed, match=r"changed since the last build: index\.html"):
        refuse_unfit(public, [])
    (public / "index.html").unlink()
    publish(public, SECOND)
    assert read(public) == SECOND | HERS


def test_line_ends_that_git_has_changed_are_no_edit(public):
    publish(public, {"index.html": "one\ntwo\n"})
    write(public, {"index.html": "one\r\ntwo\r\n"})
    publish(public, SECOND)
    assert read(public) == SECOND | HERS


def test_no_path_in_the_list_leads_out_of_the_site(public, tmp_path):
    outside = write(tmp_path / "outside", {"mine.js": "text"})
    shutil.rmtree(public / "zh" / "work")
    link(public / "zh" / "work", outside)
    write(public, {".git/mine.js": "text"})
    mark = json.loads((public / MARK).read_bytes())
    for name in ("../outside/mine.js", str(outside / "mine.js"), ".git/mine.js"):
        mark["files"][name] = mark["files"]["zh/work/mine.js"]
    (public / MARK).write_text(json.dumps(mark), "utf-8")

    with pytest.raises(BuildFailed, match="no build has written: zh/work"):
        publish(public, FIRST | {"zh/work/mine.js": "new"})
    publish(public, SECOND)
    assert read(outside) == {"mine.js": "text"}
    assert (public / ".git" / "mine.js").exists()


@pytest.mark.parametrize("mark", ['{"format": 2, "files": {}}', '{"format": 1, "files": [', "[]", '{"format": 1}'])
def test_a_list_that_cannot_be_read_is_refused(public, mark):
    write(public, {MARK: mark})
    with pytest.raises(BuildFailed, match="is damaged, or from a newer release"):
        refuse_unfit(public, [])


@pytest.mark.parametrize("error", [KeyboardInterrupt, PermissionError])
def test_wherever_a_build_stops_the_earlier_site_stays_and_a_kill_loses_no_file(public, tmp_path, monkeypatch, error):
    """Each round fails at a later rename. A copy of the folder at that moment is what a kill would have left."""
    replace = Path.replace
    mark = (public / MARK).read_bytes()
    for failing_call in itertools.count():
        calls = itertools.count()
        killed = tmp_path / f"killed-{failing_call}"

        def fail_once(source, destination, calls=calls, failing_call=failing_call, killed=killed):
            if next(calls) == failing_call:
                shutil.copytree(public, killed, ignore=shutil.ignore_patterns(f".{MARK}.*"))
                raise error
            return replace(source, destination)

        with monkeypatch.context() as patch:
            patch.setattr(Path, "replace", fail_once)
            try:
                publish(public, SECOND)
                break
            except error:
                pass
        assert read(public) == FIRST | HERS
        assert (public / MARK).read_bytes() == mark
        publish(killed, {"index.html": "third"})
        assert read(killed) == {"index.html": "third"} | HERS
    assert failing_call > len(FIRST) + len(SECOND)


@pytest.mark.parametrize("has_book", [True, False])
def test_a_build_of_an_earlier_release_loses_its_pages_and_subfolders_and_keeps_the_rest(tmp_path, has_book):
    home_page = PAGE + ('<a href="book.pdf">' if has_book else "")
    old = {MARK: "", "index.html": home_page, "lesson-mine.html": PAGE, "offline.json": "{}"}
    for name in ("work/01_mine.solutions.js", "zh/figures/step.rule.js", "laboratory/lesson-01_mine.tgz"):
        old[name] = "private"
    hers = {"CNAME": "example.org", "exam.html": "<p>Hers</p>", "slides/week1.pdf": "slides"}
    book = {"book.pdf": "a book"}
    public = write(tmp_path / "public", old | hers | book)

    said = publish(public, SECOND)
    assert read(public) == SECOND | hers | ({} if has_book else book)
    assert "its folders laboratory, work, zh were replaced" in said
    assert all(name in said for name in hers)


def test_an_output_folder_with_an_input_in_it_is_refused_before_any_work(public, tmp_path, monkeypatch):
    monkeypatch.setattr(building, "expand_site", lambda *_: pytest.fail("the build has begun"))
    write(public, {"work/01_mine/exercise.py": "", "week1.lecture": "", "sources/mkdocs.yml": ""})
    link(tmp_path / "shortcut", public)
    for inputs in (
        {"own": [Lesson(public, own=True)]},
        {"own": [Lesson(tmp_path / "shortcut" / "work" / "01_mine", own=True)]},
        {"lectures": [str(public / "week1.lecture")]},
        {"sources": public / "sources"},
    ):
        with pytest.raises(BuildFailed, match="the site is made from"):
            building.build(public, **inputs)


def test_a_build_that_must_be_whole_and_is_not_leaves_the_earlier_site(public, monkeypatch):
    monkeypatch.setattr(building, "expand_site", lambda *_: {"en": None})
    monkeypatch.setattr(building, "mkdocs", lambda _, built, **__: write(built, SECOND))
    monkeypatch.setattr(building, "finish", lambda *_, **__: ["Python is missing"])
    with pytest.raises(BuildFailed, match="Python is missing"):
        building.build(public, whole=True)
    assert read(public) == FIRST | HERS
    assert building.build(public) == ["Python is missing"]
    assert read(public) == SECOND | HERS
    assert not (public / output_folder.WORKSPACE).exists()
