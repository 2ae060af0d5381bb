"""An installed package that is broken stops nothing of the other protocols, and says what is wrong when it is named."""

import asyncio
import sys

import pytest
from click.testing import CliRunner

from consensus_lab import __version__
from consensus_lab.check.linearizability import MODELS
from consensus_lab.cli import main
from consensus_lab.grading.lessons import course
from consensus_lab.installation import offered
from consensus_lab.problems.catalogue import kinds_by_chapter
from consensus_lab.scenarios.contrast.players import players
from consensus_lab.site import laboratory
from consensus_lab.site.lectures import published_lectures, slides_links
from consensus_lab.site.pages import expand
from consensus_lab.site.widgets.figures import all_widgets
from consensus_lab.tui.board.start import StartPage
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.titles import about
from tests.protocols import guide
from tests.tui.screens import running, screen_text

pytestmark = pytest.mark.long

CAST = "from consensus_lab.kernel import Cast, Process\n\ndef cast():\n    return Cast('broken', {'n1': Process()})\n"
REFERENCES = """
name = "broken"
order = 1
player = "teaching:thing"
experiments = "teaching:thing"
wrong_variants = "teaching"
widgets = ["teaching:thing"]
log = "teaching:thing"
problems.paxos = ["teaching:thing"]
models.znode = "teaching:thing"
markers.shell = { text = "teaching:thing" }
browser.answers.cluster = { code = "teaching:thing" }
"""
WHOLE = {
    "__init__.py": CAST,
    "protocol.toml": 'name = "broken"\norder = 1',  # It comes before all protocols of the course.
    "stories/01_idle.txt": "title: Idle\nprotocol: broken\n\nrun\n",
    "lectures/en/01_broken.lecture": (
        f"consensus-lab lecture 3\nrelease: {__version__}\ntitle: T\npoint: P\nstory broken/idle\n"
    ),
}
DAMAGES = {
    "missing module": {"protocol.toml": REFERENCES},
    "missing name": {"protocol.toml": REFERENCES, "teaching.py": ""},
    "wrong kind of object": {"protocol.toml": REFERENCES, "teaching.py": "thing = 7"},
    "module that raises": {"protocol.toml": REFERENCES, "teaching.py": "1 / 0"},
    "module that exits": {"protocol.toml": REFERENCES, "teaching.py": "raise SystemExit"},
    "package that raises": {"__init__.py": "1 / 0"},
    "package without a cast": {"__init__.py": ""},
    "cast that raises": {"__init__.py": "def cast():\n    raise RuntimeError"},
    "descriptor that is no TOML": {"protocol.toml": "name ="},
    "board that cannot be imported": {"board.py": "def board(view)"},
    "wrong story": {"stories/01_idle.txt": "nonsense"},
    "wrong lecture": {"lectures/en/01_broken.lecture": "nonsense"},
}


@pytest.fixture(params=DAMAGES)
def damage(request, tmp_path, monkeypatch):
    guide.write(tmp_path / "packages" / "broken", WHOLE | DAMAGES[request.param])
    guide.declare_installed(tmp_path / "packages", "broken", "broken")
    monkeypatch.syspath_prepend(tmp_path / "packages")
    monkeypatch.chdir(tmp_path)
    offered.cache_clear()
    all_widgets.cache_clear()
    yield request.param
    offered.cache_clear()
    all_widgets.cache_clear()
    for name in [name for name in sys.modules if name.partition(".")[0] == "broken"]:
        del sys.modules[name]


def invoke(line: str, code: int = 0) -> str:
    done = CliRunner().invoke(main, line.split(), catch_exceptions=False)
    assert done.exit_code == code, done.output
    return done.output


def test_the_commands_and_the_chapters_of_the_others_work(damage):
    invoke("problems paxos --count 1 --seed 1")
    invoke("problems paxos --list")
    assert all(kind.__module__.startswith("consensus_lab.") for kind in kinds_by_chapter()["paxos"])
    assert "paxos" in [player.name for player in players()]
    assert MODELS["znode"].__name__ == "Znodes"
    assert "two-quorums" in all_widgets()
    assert "<tree-shell" in expand("<!-- shell: tree -->", "page.md")
    assert "Slides" in slides_links("paxos")
    assert laboratory._installed()
    for name in StartPage().stories:
        assert "broken" not in name or about(name)


@pytest.mark.soak(
    in_ci=[
        "module that exits",
        "package that raises",
        "cast that raises",
        "descriptor that is no TOML",
        "wrong story",
        "wrong lecture",
    ],
    covering="damage to a package's code, cast, descriptor, stories and lectures",
)
def test_play_without_a_story_opens_the_start_page(damage):
    async def start_page() -> str:
        async with running(open_session(), (100, 40), view="start") as (app, _):
            return screen_text(app)

    assert "Paxos" in asyncio.run(start_page())


@pytest.mark.parametrize("damage", ["package that raises", "cast that raises"], indirect=True)
def test_the_list_of_all_stories_and_the_site_leave_it_out(damage):
    printed = invoke("scenarios")
    assert "paxos/duel" in printed
    assert "broken/idle is left out" in printed
    assert "lecture/broken" not in published_lectures()


def test_it_is_refused_with_a_sentence_when_it_is_named(damage):
    line = "play lecture/broken --notes" if damage == "wrong lecture" else "scenarios broken"
    assert "broken" in invoke(line, code=2)


@pytest.mark.parametrize("damage", ["board that cannot be imported"], indirect=True)
def test_a_board_that_cannot_be_imported_is_named_with_its_line(damage):
    assert "board.py, line 1" in invoke("run broken/idle --rounds", code=2)


@pytest.mark.parametrize("damage", ["package that raises"], indirect=True)
def test_a_story_of_a_broken_package_without_stories_gets_the_real_cause(damage, tmp_path):
    (tmp_path / "packages/broken/stories/01_idle.txt").unlink()
    assert "division by zero" in invoke("run broken/unknown", code=2)


@pytest.mark.parametrize("damage", ["wrong story"], indirect=True)
def test_a_package_without_stories_or_descriptor_is_told_so(damage, tmp_path):
    (tmp_path / "packages/broken/protocol.toml").unlink()
    assert "protocol.toml" in invoke("scenarios broken")
    assert "broken has no stories" in invoke("run broken/idle", code=2)


def test_lessons_in_a_package_that_raises_stop_no_other_lesson(tmp_path, monkeypatch):
    files = {
        "raising/__init__.py": "1 / 0",
        "raising-1.0.dist-info/METADATA": "Metadata-Version: 2.1\nName: raising\nVersion: 1.0\n",
        "raising-1.0.dist-info/entry_points.txt": "[consensus_lab.lessons]\nraising = raising.lessons\n",
    }
    guide.write(tmp_path, files)
    monkeypatch.syspath_prepend(tmp_path)
    offered.cache_clear()
    try:
        assert "03_paxos" in [lesson.name for lesson in course()]
    finally:
        offered.cache_clear()
