"""A script or a style sheet does the same in a bundle as in a file of its own."""

import re
import subprocess

import pytest

from consensus_lab.site.bundles import bundles_of, joined
from consensus_lab.site.sources import SOURCES, read_page
from tests.conftest import needs

BUNDLES = bundles_of(SOURCES)


def test_a_file_that_depends_on_its_own_address_is_in_the_folder_of_its_bundle():
    """The key of a reader's saved work is derived from such an address."""
    for bundle, files in BUNDLES.items():
        folders = {file.parent for file in files if re.search(r"currentScript|\burl\((?!#)", read_page(file))}
        assert folders <= {(SOURCES / "pages" / bundle).parent}


def test_no_file_is_in_two_bundles():
    files = [file for bundled in BUNDLES.values() for file in bundled]
    assert len(files) == len(set(files)) > 0


@pytest.mark.long
def test_a_script_that_fails_is_reported_and_the_next_one_runs(tmp_path):
    scripts = {"first.js": "throw 'failed' // and no line break", "second.js": "console.log('ran')"}
    for name, text in scripts.items():
        (tmp_path / name).write_text(text, "utf-8")
    program = "globalThis.reportError = console.log;" + joined(tmp_path / name for name in scripts)
    assert subprocess.check_output([needs("node"), "-e", program], text=True).split() == ["failed", "ran"]
