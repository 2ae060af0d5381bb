"""`consensus-lab site`, and the address of the repository in the install lines."""

import json
import shutil
import subprocess
from types import SimpleNamespace

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.site.build import Addresses
from consensus_lab.site.fetching.archives import archive
from consensus_lab.site.home import with_own_lessons
from consensus_lab.site.publishing import complete, local, repository
from consensus_lab.site.publishing.contents import Contents
from consensus_lab.site.publishing.offline import list_files
from consensus_lab.site.sources import SOURCES, BuildFailed
from tests.conftest import needs

ADDRESS = "https://example.org/class/lab.git"


@pytest.mark.parametrize(
    "remote",
    [
        ADDRESS + "/\n",
        "https://teacher:to@ken@example.org/class/lab.git",
        "git@example.org:class/lab.git",
        "ssh://git@example.org:2222/class/lab.git",
    ],
)
def test_an_address_is_shown_without_its_user_and_token(remote):
    assert Addresses(repository=remote).repository == ADDRESS


@pytest.mark.parametrize("remote", ["/home/me/lab", r"C:\lab", "file:///lab", "git@work:lab", f'{ADDRESS}"$(id)<b>'])
def test_what_no_reader_can_clone_is_no_address(remote):
    with pytest.raises(BuildFailed, match="is written like"):
        Addresses(repository=remote)


@pytest.mark.long
def test_a_checkout_knows_its_address(tmp_path):
    for command in (["init", "-q"], ["remote", "add", "origin", "git@example.org:class/lab.git"]):
        subprocess.run([needs("git"), "-C", tmp_path, *command], check=True)
    assert repository.known_address(tmp_path) == ADDRESS


def test_a_package_that_pip_has_cloned_knows_its_address(tmp_path, monkeypatch):
    origin = json.dumps({"url": ADDRESS, "vcs_info": {"vcs": "git"}})
    monkeypatch.setattr(repository, "distribution", lambda _: SimpleNamespace(read_text=lambda _: origin))
    assert repository.known_address(tmp_path) == ADDRESS


def test_no_page_shows_the_placeholder_when_the_address_is_known():
    pages = {page: repository.with_address(page.read_text("utf-8"), ADDRESS) for page in SOURCES.glob("*/*.md")}
    assert [page for page, text in pages.items() if "YOUR-HOST" in text] == []
    for folder in ("pages", "zh"):
        home = pages[SOURCES / folder / "install.md"]
        assert f'uv tool install "consensus-lab @ git+{ADDRESS}"' in home
        assert "PyPI" in home


def test_the_line_that_explains_the_placeholder_is_a_whole_sentence():
    """The build removes this line when it knows the address, so no sentence may begin or end on another line."""
    pages = [page.read_text(encoding="utf-8") for page in SOURCES.glob("*/*.md")]
    lines = [line.strip() for page in pages for line in repository.EXPLANATION.findall(page)]
    assert lines
    assert [line for line in lines if line[0].islower() or not line.endswith((".", "。"))] == []


@pytest.mark.parametrize("folder", ["pages", "zh"])
def test_a_teachers_lesson_is_on_the_map_after_the_projects(folder):
    home = (SOURCES / folder / "index.md").read_text(encoding="utf-8")
    text = with_own_lessons(home, [SimpleNamespace(short="my-vote", title="<b>Votes")])
    assert text.index("{#projects}") < text.index('"lesson-my-vote.html">&lt;b&gt;') < text.index("home-more")


@pytest.fixture
def builder(tmp_path, monkeypatch):
    """Stands in for the complete build. `builds(version)` says whether asking for that version has built the site."""
    made = SimpleNamespace(missing=None, has_editor=True, count=0, folder=tmp_path / "site")

    def build(folder, *_, **__):
        made.count += 1
        (folder / "index.html").write_text("a page")
        (folder / "simulator.tgz").write_bytes(archive({}))  # An archive has a longer entry in the list of files.
        (folder / "laboratory").mkdir(exist_ok=True)
        (folder / "laboratory" / "manifest.json").write_text(json.dumps({"missing": made.missing}))
        if made.has_editor:
            (folder / "laboratory" / "editor.js").touch()
        list_files(folder)

    def builds(version):
        count_before = made.count
        assert complete.complete_site(Contents(), version) == made.folder
        return made.count > count_before

    made.builds = builds
    monkeypatch.setattr(complete, "build", build)
    monkeypatch.setattr(complete, "folder_in_cache", lambda *_: made.folder)
    return made


def test_the_site_for_offline_copies_is_built_again_only_if_a_source_has_changed_or_a_file_is_gone(builder):
    assert [builder.builds("one"), builder.builds("one")] == [True, False]
    assert [builder.builds("two"), builder.builds("two")] == [True, False]
    (builder.folder / "index.html").unlink()
    assert [builder.builds("two"), builder.builds("two")] == [True, False]


def test_a_site_without_python_is_built_again_until_python_has_come(builder):
    builder.missing = "pyodide"
    assert builder.builds("one")
    builder.missing = None
    assert [builder.builds("one"), builder.builds("one")] == [True, False]


def test_a_site_without_the_full_editor_is_built_again_only_when_node_has_come(builder, monkeypatch):
    """Each build has new recordings, so the browser would announce a new version after every start."""
    builder.has_editor = False
    monkeypatch.setattr(shutil, "which", lambda _: None)
    assert [builder.builds("one"), builder.builds("one")] == [True, False]
    monkeypatch.setattr(shutil, "which", str)
    assert builder.builds("one")


def test_a_taken_port_is_reported_before_anything_is_made():
    with local.SiteServer(0) as server:
        done = CliRunner().invoke(main, ["site", "--port", str(server.server_port)])
    assert done.exit_code == 2
    assert "--port" in done.output
    assert "Making" not in done.output
