"""The site is made of the laboratory as it is now, stands on its own, and says in a sentence what it cannot make."""

import html
import re
import runpy
import shutil
import subprocess
import sys
from pathlib import Path

import click
import pytest

from consensus_lab import cli as command_line
from consensus_lab.course.steps.path import stops
from consensus_lab.grading.lessons import lessons
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.site.build import SOURCES, build, unindent_menus
from consensus_lab.site.cache.parts import make
from consensus_lab.site.edition import Edition
from consensus_lab.site.page_frame import lessons_in_steps
from consensus_lab.site.pages import expand
from consensus_lab.site.publishing.contents import Contents
from consensus_lab.site.publishing.output_folder import MARK
from consensus_lab.site.sources import BuildFailed, metadata_of
from tests.conftest import REPO

pytestmark = pytest.mark.long


@pytest.mark.parametrize("lesson", [lesson.short for lesson in lessons()])
def test_a_lesson_has_its_handout_on_the_site_and_a_page_that_leads_there(site, lesson):
    handout = re.sub(r"<[^>]+>", "", (site / f"lesson-{lesson}.html").read_text("utf-8"))
    assert f"consensus-lab learn start {lesson} " in handout
    pages = [page.name for page in site.glob("*.html") if page.name[:7] != "lesson-"]
    assert [page for page in pages if f'<a href="lesson-{lesson}.html">' in (site / page).read_text("utf-8")]


@pytest.mark.parametrize(("protocol", "least"), [("two-phase-commit", 14), ("election", 17), ("zab", 22)])
def test_every_scenario_is_a_figure_of_its_protocols_page_with_the_command_that_opens_it(site, protocol, least):
    page = (site / f"{protocol}.html").read_text("utf-8")
    names = [name for name in scenario_files() if name.startswith(f"{protocol}/")]
    assert len(names) >= least
    assert [name for name in names if f'id="story-{name.partition("/")[2]}"' not in page] == []
    assert [name for name in names if f"<code>consensus-lab play {name}</code>" not in page] == []


def test_every_command_on_a_page_is_one_that_the_command_line_has(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "requests.jsonl").touch()  # the page's previous command writes it
    pages = "\n".join(page.read_text("utf-8") for page in [*SOURCES.glob("*.md"), *SOURCES.glob("*/*.md")])
    pages = pages.replace("\\\n", " ")  # A backslash continues a command on the next line.
    lines = re.findall(r"^(?:\| `)?consensus-lab ([^`#\n]+)", pages, re.MULTILINE)
    first_line_of_a_file = re.compile(r"(history|lecture) \d+")
    shown = [line.split() for line in lines if not first_line_of_a_file.fullmatch(line)]
    assert len(shown) >= 6
    for arguments in shown:
        understand(command_line.main, arguments)


def understand(command: click.Command, arguments: list[str]) -> None:
    """Parse as the command line does, without doing anything. Raises click's error for what it does not know."""
    while isinstance(command, click.Group) and (arguments or not command.invoke_without_command):
        name, command, arguments = command.resolve_command(click.Context(command), arguments)
        assert command is not None, f"there is no command {name}"
    command.make_context("consensus-lab", arguments)


FORWARDING_PAGES = {"using-zookeeper.md", "zab-specification.md"}


def test_the_first_page_leads_to_every_other(site):
    first = (site / "index.html").read_text("utf-8").replace(".html", ".md")
    others = {page.name for page in (SOURCES / "pages").glob("*.md")} - {"index.md", *FORWARDING_PAGES}
    assert others <= set(re.findall(r'href="([\w-]+\.md)"', first))


def test_every_command_has_its_help_in_the_reference(site):
    page = re.sub(r"<[^>]+>", "", (site / "commands.html").read_text("utf-8"))
    assert [verb for verb in command_line.all_commands() if f"Usage: consensus-lab {verb} " not in page] == []


FRAME = {
    "en": ("course-opening", "<strong>Time</strong>", "I have worked through this page", "md-footer__link"),
    "zh": ("course-opening", "<strong>时间</strong>", "我已经学完这一页", "md-footer__link"),
}
SUMMARY = {"en": "In short", "zh": "小结"}
EXERCISES = {"en": "</a>, has these exercises:", "zh": "</a>有这些练习："}
WHOLE_LESSON = {"en": "you can see your whole file", "zh": "可以查看你的整个文件"}


@pytest.mark.parametrize("language", ["en", "zh"])
def test_every_page_says_what_it_is_for_and_leads_on(site, language):
    """Goals, time, a summary, a box to tick, the pages before and after it, and the exercises of a lesson."""
    pages = {page.stem: page.read_text("utf-8") for page in (site / language.replace("en", "")).glob("*.html")}
    del pages["404"], pages["index"], pages["playground"]  # nobody works through these
    pages = {name: text for name, text in pages.items() if f"{name}.md" not in FORWARDING_PAGES}
    pages = {name: text for name, text in pages.items() if not name.startswith("lecture-")}
    assert len(pages) > 30
    for name, text in pages.items():
        wanted = [*FRAME[language], f'data-page="{name}"']
        if name != stops()[-1].page:  # The last chapter ends with the finale.
            wanted.append(SUMMARY[language])
        source = "" if name.startswith("lesson-") else (SOURCES / "pages" / f"{name}.md").read_text("utf-8")
        if lessons_in_steps(source):
            wanted.append(WHOLE_LESSON[language])
        elif source and "lesson" in metadata_of(source):
            wanted.append(EXERCISES[language])
        assert [part for part in wanted if part not in text] == [], name


@pytest.mark.parametrize("lesson", lessons(), ids=lambda lesson: lesson.short)
def test_a_lesson_begins_with_its_questions_and_says_what_to_know_before(site, lesson):
    page = (site / f"lesson-{lesson.short}.html").read_text("utf-8")
    opening = html.unescape(re.sub(r"<[^>]+>", "", page.partition('class="course-opening"')[2].partition("</div>")[0]))
    assert [each.question for each in lesson.exercises if each.question not in opening] == []
    assert "Read before" in opening


def test_a_word_of_the_glossary_has_its_meaning_at_hand(site):
    assert '<abbr title="A set of servers that is large enough' in (site / "paxos.html").read_text("utf-8")
    chinese = (site / "zh" / "paxos.html").read_text("utf-8")
    assert re.search(r'<abbr title="quorum：[^"]+">多数派</abbr>', chinese)


def test_whoever_asks_for_a_page_that_is_none_is_told_where_to_begin(site):
    page = (site / "404.html").read_text("utf-8")
    assert "There is no such page" in page
    assert re.search(r'<a href="[^"]*index.html">Go to the first page', page)


def test_no_page_is_empty_and_none_keeps_a_marker(site):
    pages = {page.name: page.read_text("utf-8") for page in site.glob("*.html")}
    assert {"index.html", "two-phase-commit.html"} <= set(pages)
    assert [name for name, text in pages.items() if "<!-- trace:" in text or "<h1" not in text] == []


@pytest.mark.parametrize(
    ("marker", "sentence"),
    [
        ("trace: two-phase-commit/comits", "there is no story 'two-phase-commit/comits'.*two-phase-commit/commits"),
        ("trace: two-phase-commit/commits key", "no node of two-phase-commit/commits has a field 'key'"),
        ("states: a b c d", "the marker 'states' cannot take 'a b c d'"),
        ("film: two-phase-commit/commits", "a marker is one of trace, .*; not 'film'"),
        ("costs: four-phase-commit", "there is no protocol 'four-phase-commit'"),
        ("states: two-phase-commit Chairman", "nobody plays Chairman in two-phase-commit; there are .*Coordinator"),
        ("source: two-phase-commit coordinator.Coordinator.shout", "there is no coordinator.Coordinator.shout"),
        ("source: two-phase-commit chairman.Chairman", "there is no chairman.Chairman"),
    ],
)
def test_a_marker_that_cannot_be_made_fails_the_build_naming_page_and_line(marker, sentence):
    with pytest.raises(BuildFailed, match=f"^page.md, line 3: .*{sentence}"):
        expand(f"# A page\n\n<!-- {marker} -->\n", "page.md")


def test_a_warning_of_mkdocs_fails_the_build(tmp_path, monkeypatch):
    (tmp_path / "docs").mkdir()
    (tmp_path / "docs" / "index.md").write_text("# A page\n\n[A link](to-nowhere.md)\n", "utf-8")
    (tmp_path / "mkdocs.yml").write_text("site_name: A site\n", "utf-8")
    monkeypatch.setattr("consensus_lab.site.build.expand_site", lambda *_: {"en": tmp_path / "mkdocs.yml"})
    with pytest.raises(BuildFailed, match=r"to-nowhere\.md"):
        build(tmp_path / "out")


def test_a_build_writes_nothing_among_its_sources(site):
    known = {".md", ".yml", ".js", ".css", ".svg", ".txt", ".mjs", ".py", ".pyc"}  # histories are text
    others = {path for path in SOURCES.rglob("*") if path.is_file() and path.suffix not in known}
    # These folders hold templates and pins. `mkdocs build` fills "site".
    assert {path.relative_to(SOURCES).parts[0] for path in others} - {"site"} == {"theme", "editor"}
    assert "<!-- trace: two-phase-commit/commits" in (SOURCES / "pages" / "two-phase-commit.md").read_text("utf-8")


def test_only_a_folder_that_a_build_has_filled_is_emptied_again(tmp_path):
    precious = tmp_path / "thesis.txt"
    precious.write_text("three years", "utf-8")
    with pytest.raises(BuildFailed, match="contains files that are not from a build"):
        build(tmp_path)
    assert precious.read_text("utf-8") == "three years"


def test_a_build_leaves_its_mark(site):
    assert (site / MARK).is_file()


@pytest.mark.parametrize(
    ("arguments", "sentence"),
    [
        (
            ("out", "--url", "example.org/course"),
            "'example.org/course' is not the address of a folder; write it like https://",
        ),
        (("out", "--edit", "ftp://example.org/"), "'ftp://example.org/' is not the address of a folder"),
        (("--fast",), "usage: python -m consensus_lab.site OUTDIR"),
        ((str(REPO / "site" / "out"),), "is inside the repository"),
        ((str(REPO / "README.md"),), "is inside the repository"),
        ((sys.executable,), "is a file; name a folder"),
    ],
)
def test_the_command_refuses_with_a_sentence_and_exit_code_2(arguments, sentence, monkeypatch, capsys):
    monkeypatch.delitem(sys.modules, "consensus_lab.site.__main__", raising=False)  # or runpy would warn
    monkeypatch.setattr(sys, "argv", ["site", *arguments])
    with pytest.raises(SystemExit) as ended:
        runpy.run_module("consensus_lab.site", run_name="__main__")
    said = capsys.readouterr().err
    assert ended.value.code == 2
    assert sentence in said
    assert "Traceback" not in said


def test_the_command_starts_in_a_new_process_and_asks_for_a_folder():
    line = [sys.executable, "-m", "consensus_lab.site"]
    done = subprocess.run(line, cwd=REPO, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 2
    assert done.stderr.startswith("usage: python -m consensus_lab.site OUTDIR")


def test_without_its_sources_the_command_says_where_they_are(tmp_path):
    with pytest.raises(BuildFailed, match="built from a checkout of the repository"):
        build(tmp_path / "out", Path("nowhere"))


def test_the_menu_loses_its_indentation_and_a_listing_keeps_its_own(tmp_path):
    page = tmp_path / "page.html"
    page.write_bytes(b"<nav>\n\n    <a>ZAB</a>\n</nav><article><pre>if x:\n    pass</pre>")
    unindent_menus(tmp_path)
    assert page.read_bytes() == b"<nav>\n<a>ZAB</a>\n</nav><article><pre>if x:\n    pass</pre>"


@pytest.fixture
def with_page(tmp_path):
    """Expands the chapter on Paxos after replacing its file."""
    shutil.copytree(SOURCES / "pages", tmp_path / "pages")

    def with_page(data: bytes) -> str:
        (tmp_path / "pages" / "paxos.md").write_bytes(data)
        return Edition(Contents(tmp_path)).markdown("paxos", make)

    return with_page


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_page_that_notepad_has_saved_reads_like_a_clean_one(with_page, encoding):
    page = "---\ndescription: Päxos\n---\n\n# Paxos\n\n<!-- invariants: ping -->\n"
    assert "no seat is booked twice" in with_page(page.encode())
    assert with_page(page.replace("\n", "\r\n").encode(encoding)) == with_page(page.encode())


@pytest.mark.parametrize(
    ("page", "sentence"),
    [
        (b"---\nminutes: 5\ngoals: a: b\n---\n# Paxos\n", "pages/paxos.md: its YAML has a mistake in line 3"),
        (b"---\nonly words\n---\n# Paxos\n", "pages/paxos.md: its front matter must consist of lines"),
        (b"---\nminutes: 5\n\n# Paxos\n", "pages/paxos.md: its front matter does not end"),
        (b"# Paxos\n\nCaf\xe9\n", "paxos.md: line 3 is not valid UTF-8"),
        (
            b"---\nminutes: 5\ngoals: []\nsummary: []\n---\n# Paxos\n<!-- film: x -->\n",
            "paxos.md, line 7: a marker",
        ),
    ],
)
def test_a_mistake_in_a_page_is_named_with_its_line_in_the_file(with_page, page, sentence):
    with pytest.raises(BuildFailed, match=sentence):
        with_page(page)
