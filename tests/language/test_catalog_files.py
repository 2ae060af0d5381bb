"""A catalog is parsed once, and its stored copy never changes what the user reads."""

import os

import polib
import pytest

from consensus_lab.language import catalog_files
from consensus_lab.language.catalog_files import entries_of

HELLO = (["Hello"], ["你好"], ["not-in-simulator"])


@pytest.fixture
def copies(tmp_path, monkeypatch):
    folder = tmp_path / "cache"
    monkeypatch.setattr(catalog_files, "folder_of_copies", lambda: folder)
    return folder


@pytest.fixture
def catalog(tmp_path, copies):
    file = tmp_path / "zh.po"
    file.write_text('#, not-in-simulator\nmsgid "Hello"\nmsgstr "你好"\n\nmsgid "Bye"\nmsgstr ""\n', encoding="utf-8")
    return file


def test_the_second_reading_needs_no_parser(catalog, monkeypatch):
    assert entries_of(catalog) == HELLO
    monkeypatch.delattr(polib, "pofile")
    assert entries_of(catalog) == HELLO


def test_entries_with_a_flag_can_be_left_out(catalog):
    assert entries_of(catalog).as_catalog(without="not-in-simulator") == {}
    assert entries_of(catalog).as_catalog(without="simulator") == {"Hello": "你好"}


def test_an_edit_shows_even_if_the_size_and_the_time_of_the_file_stay(catalog, copies):
    entries_of(catalog)
    before = catalog.stat()
    catalog.write_text(catalog.read_text("utf-8").replace("你好", "您好"), encoding="utf-8")
    os.utime(catalog, ns=(before.st_atime_ns, before.st_mtime_ns))
    assert entries_of(catalog).as_catalog() == {"Hello": "您好"}
    assert len(list(copies.iterdir())) == 1


@pytest.mark.parametrize("kept", [0, 5, -1, -12])
def test_a_copy_that_was_cut_short_is_replaced(catalog, copies, kept):
    entries_of(catalog)
    (copy,) = copies.iterdir()
    whole = copy.read_bytes()
    copy.write_bytes(whole[:kept])
    assert entries_of(catalog) == HELLO
    assert copy.read_bytes() == whole


def test_a_cache_folder_that_cannot_be_written_only_costs_time(catalog, copies, capsys):
    copies.write_text("This file is in the way.", encoding="utf-8")
    assert entries_of(catalog) == HELLO
    assert capsys.readouterr().err == ""


def test_a_broken_catalog_is_reported_every_time(catalog, capsys):
    catalog.write_text("msgid Hello\nnonsense\n", encoding="utf-8")
    for _ in range(2):
        assert entries_of(catalog).as_catalog() == {}
        assert "zh.po cannot be read" in capsys.readouterr().err
