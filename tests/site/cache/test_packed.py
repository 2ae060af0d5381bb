"""What the cache keeps for the browser's Python is used again only while it is whole and current."""

import pytest

from consensus_lab.site.cache import packed


class Packer:
    def __init__(self, folder):
        self.source = folder / "source.py"
        self.source.write_bytes(b"one")
        self.calls = 0

    def pack(self):
        self.calls += 1
        return {"file": self.source.read_bytes().upper()}

    def result(self):
        return packed.packed_once("code", [self.source], self.pack)["file"], self.calls


@pytest.fixture
def packer(tmp_path, monkeypatch):
    monkeypatch.setattr(packed, "folder_in_cache", lambda purpose: tmp_path / "cache")
    return Packer(tmp_path)


def test_it_is_packed_again_only_after_an_edit(packer):
    assert packer.result() == (b"ONE", 1)
    assert packer.result() == (b"ONE", 1)
    packer.source.write_bytes(b"two")
    assert packer.result() == (b"TWO", 2)


@pytest.mark.parametrize("kept", [0, 32, -1])
def test_a_file_that_was_cut_short_is_packed_again(packer, tmp_path, kept):
    packer.result()
    file = tmp_path / "cache" / "code"
    file.write_bytes(file.read_bytes()[:kept])
    assert packer.result() == (b"ONE", 2)


def test_nothing_is_kept_if_a_source_was_saved_during_the_packing(packer):
    def save_and_pack():
        packer.source.write_bytes(b"two")
        return packer.pack()

    packed.packed_once("code", [packer.source], save_and_pack)
    packer.source.write_bytes(b"one")
    assert packer.result() == (b"ONE", 2)


def test_it_works_without_a_place_for_the_cache(packer, tmp_path):
    (tmp_path / "cache").touch()
    assert packer.result() == (b"ONE", 1)
