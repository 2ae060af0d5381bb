"""The site's cache of npm packages is used again only while it is whole."""

import shutil
from pathlib import Path

import pytest

from consensus_lab.site.fetching.package_cache import CHECKSUM, cached
from tests.project.remembered.damage import damage


def fetch(aside: Path) -> Path:
    (aside / "package").mkdir()
    (aside / "package" / "main.js").write_text("run()")
    return aside / "package"


def offline(aside: Path) -> str:
    return "npm could not fetch it"


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    assert cached(tmp_path / "cache" / "name-1", fetch) == tmp_path / "cache" / "name-1"
    return tmp_path / "cache" / "name-1"


def test_the_second_build_fetches_nothing(folder: Path) -> None:
    assert cached(folder, offline) == folder


@pytest.mark.parametrize("name", ["main.js", CHECKSUM])
@pytest.mark.parametrize("kind", ["empty", "cut off", "zeros", "gone", "a folder", "a file for the folder"])
def test_a_damaged_package_is_fetched_again(kind: str, name: str, folder: Path) -> None:
    if kind == "a file for the folder":
        shutil.rmtree(folder)
        folder.touch()
    elif kind in ("gone", "a folder"):
        (folder / name).unlink()
        if kind == "a folder":
            (folder / name).mkdir()
    else:
        damage(folder / name, kind)
    assert cached(folder, offline) == "npm could not fetch it"
    assert cached(folder, fetch) == folder
    assert (folder / "main.js").read_text() == "run()"
    assert list(folder.parent.iterdir()) == [folder]


def test_a_cache_that_cannot_be_written_is_a_sentence(tmp_path: Path) -> None:
    (tmp_path / "cache").touch()
    assert str(cached(tmp_path / "cache" / "name-1", fetch)).startswith("cannot write ")
