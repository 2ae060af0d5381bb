"""The page of a teacher's own lesson gets its steps, and never has a solution that the teacher has withheld."""

import re
import threading
from collections.abc import Iterator
from functools import partial
from http.server import ThreadingHTTPServer
from pathlib import Path

import pytest
from bs4 import BeautifulSoup
from selenium.webdriver import Keys

from consensus_lab.course.steps.methods import method_in
from consensus_lab.site.build import build
from consensus_lab.site.cache.parts import is_cacheable, make
from consensus_lab.site.cache.store import Product
from consensus_lab.site.edition import Edition
from consensus_lab.site.handouts import own_lessons
from consensus_lab.site.pages import expand
from consensus_lab.site.publishing.contents import Contents
from consensus_lab.site.publishing.renderer import renderer_for
from consensus_lab.site.sources import BuildFailed
from consensus_lab.site.workbench.escaping import without_html
from tests.site.conftest import Quiet
from tests.site.packed_scripts import with_data_unpacked
from tests.site.steps.learner import Place, StepOnPage
from tests.site.workbench.student import Student
from tests.site.workbench.test_doing_a_lesson import command

pytestmark = pytest.mark.long

PAGE = "lesson-ballots"


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    command(tmp_path, "new", "lesson", "ballots")
    return tmp_path / "01_ballots"


def files_of(folder: Path, published: tuple[str, ...] = ()) -> dict[str, str]:
    """The lesson's page, and all the files that are made for it."""
    contents = Contents(lessons=(folder,), published=published)
    edition = Edition(contents)
    files = {f"{PAGE}.html": renderer_for(contents, "en").html_of(PAGE, edition.markdown(PAGE, make))}
    for part in edition.parts_of(PAGE):
        assert not is_cacheable(part)
        if part.product is not Product.TEXT:
            files |= make(part).files
    return files


def test_a_withheld_solution_is_neither_shown_nor_shipped(folder, tmp_path):
    published = files_of(folder, published=(folder.name,))
    assert "figures/step.01_ballots.one-vote.rule.js" in published
    assert "vote_for" in published["work/01_ballots.solutions.js"]
    assert not [path for path, text in published.items() if bytes(tmp_path) in with_data_unpacked(text.encode())]

    files = files_of(folder)
    (folder / "solution.py").unlink()
    assert files_of(folder, published=(folder.name,)) == files  # The protocol's method does not stand in for it.
    assert set(published) - set(files) == {"figures/step.01_ballots.one-vote.rule.js"}
    assert files["work/01_ballots.solutions.js"].endswith(",{});\n")


@pytest.fixture
def own_address(folder: Path, tmp_path: Path) -> Iterator[str]:
    """The address of a site that has the lesson's page. The lesson has a picture in a subfolder."""
    (folder / "pictures").mkdir()
    picture = '<svg xmlns="http://www.w3.org/2000/svg" width="80" height="20"><circle cx="10" cy="10" r="9"/></svg>'
    (folder / "pictures" / "a vote.svg").write_text(picture, "utf-8")
    with (folder / "README.md").open("a", encoding="utf-8") as readme:
        readme.write("\n![A vote](pictures/a%20vote.svg)\n")
    build(tmp_path / "web" / "course", own=own_lessons([folder]), only=[PAGE])
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(Quiet, directory=str(tmp_path / "web"))) as server:
        server.is_gone = False
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        yield f"http://127.0.0.1:{server.server_port}/course/"
        server.shutdown()
        thread.join()


def test_without_its_solution_a_lesson_is_learned_graded_and_handed_in(own_address, folder, tmp_path, browser):
    solved = (folder / "solution.py").read_text("utf-8")
    browser.get(f"{own_address}{PAGE}.html")
    assert browser.execute_script("return document.querySelector('img[alt=\"A vote\"]').naturalWidth") == 80
    card = StepOnPage(browser, "one-vote")
    assert "Three servers need a leader" in Place(browser, "#about-one-vote").read("+ p")
    card.find(".tp-broken")
    assert "so both lead" in card.read(".step-harm")
    card.open("exercise")
    assert "vote_for" in card.text
    assert card.all(".step-hint")
    assert not card.all(".step-show")
    card.write(method_in(solved, "VotingServer"))
    card.run()
    card.find(".step-bar[data-tone=good]")
    assert not card.all(".step-show")

    student = Student(browser, own_address)
    student.visit(PAGE)
    student.paste(solved)
    assert "Passed" in student.run()
    assert not student.all(".work-solve")
    student.run("all")
    student.click(".work-download")
    student.find("dialog input").send_keys("student 7")
    pack = student.downloaded(tmp_path / "packs", lambda: student.press(Keys.ENTER))
    assert re.search(r"\b([1-9]\d*) of \1 points", command(tmp_path, "grade", str(pack)))
    browser.execute_script("localStorage.clear()")


def test_the_texts_of_steps_and_turns_stay_text(folder):
    keys = {"title", "situation", "harm", "rule", "ending", "question", "text", "why"}
    for file in folder.glob("*.toml"):
        # A move's `rule` names a class.
        beginning = rf'^({"|".join(keys)}) = ("""\n|"""|")(?!\S+\.py:)'
        file.write_text(re.sub(beginning, r"\g<0>Set<\1> ", file.read_text("utf-8"), flags=re.MULTILINE), "utf-8")
    contents = Contents(lessons=(folder,))
    html = renderer_for(contents, "en").html_of(PAGE, Edition(contents).markdown(PAGE, make))
    assert "Set<" not in html
    assert set(re.findall(r"Set<(\w+)>", BeautifulSoup(html, "html.parser").article.text)) == keys


@pytest.mark.parametrize("code", ["`a<b>`", "``a`<b>``", "```\na<b>\n```", "So:\n\n    a<b>", "<https://example.org>"])
def test_code_and_links_are_not_escaped_twice(code):
    assert without_html(f"{code}\n\n**a<b>**") == f"{code}\n\n**a&#60;b>**"


@pytest.mark.parametrize(
    ("marker", "complaint"),
    [
        ("step: two-phase-commit in-dout", "there is no step 'in-dout'"),
        ("step: two-phase-comit in-doubt", "there is no lesson"),
        ("step: two-phase-commit", "cannot take"),
        ("steps-end:", "cannot take"),
    ],
)
def test_a_mistake_in_a_marker_names_its_line(marker, complaint):
    with pytest.raises(BuildFailed, match=f"page.md, line 3: .*{complaint}"):
        expand(f"# Title\n\n<!-- {marker} -->\n", "page.md")
