"""The pages of a reader who has installed only Python: the editor is a text area, and Pyodide comes late or never."""

# ruff: noqa: F811 (an imported fixture is also an argument)

import json

import pytest
from selenium.webdriver import ActionChains, Keys

from tests.site.conftest import Quiet, drain, look
from tests.site.player import Figure, in_playground, open_figures
from tests.site.test_access import axe  # noqa: F401
from tests.site.test_hosts_and_browsers import page_with
from tests.site.waiting import until
from tests.site.workbench.conftest import student  # noqa: F401
from tests.site.workbench.student import RIGHT, SHIPPED, answered
from tests.site.workbench.test_doing_a_lesson import violations  # noqa: F401

pytestmark = pytest.mark.long

ARRIVING = json.dumps({"arriving": True})
WAIT = "Python is still being downloaded"


def press_with(browser, modifier: str, key: str) -> None:
    ActionChains(browser).key_down(modifier).send_keys(key).key_up(modifier).perform()


# -- the keys of the text area -----------------------------------------------------------------------------------------

SHIFT_TAB = Keys.SHIFT + Keys.TAB
KEYS = [  # The selection is between « and ».
    ("    a«»", Keys.ENTER, "    a\n    «»"),
    ("    if a:«»", Keys.ENTER, "    if a:\n        «»"),
    ("if a:  # why«»", Keys.ENTER, "if a:  # why\n    «»"),
    ("if a == '#':«»", Keys.ENTER, "if a == '#':\n    «»"),
    ("a  # note:«»", Keys.ENTER, "a  # note:\n«»"),
    ("if a:«» b", Keys.ENTER, "if a:\n    «»b"),
    ("def f():\n\tif a:«»", Keys.ENTER, "def f():\n\tif a:\n\t\t«»"),
    ("def f():\n  a\n«»", Keys.TAB, "def f():\n  a\n  «»"),
    ("  «»  a", Keys.ENTER, "  \n  «»  a"),
    ("        «»a", Keys.BACKSPACE, "    «»a"),
    ("      «»a", Keys.BACKSPACE, "    «»a"),
    ("a    «»", Keys.BACKSPACE, "a   «»"),
    ("a\n«»b", Keys.BACKSPACE, "a«»b"),
    ("«»\na", Keys.TAB, "    «»\na"),
    ("a«b\n\nc\n»d", Keys.TAB, "    a«b\n\n    c\n»d"),
    ("x\n  «  a\n  b\nc»", SHIFT_TAB, "x\n«a\nb\nc»"),
    ("    «a\n  »  b", SHIFT_TAB, "«a\n»b"),
]
SHOW = """
  const [editor, marked] = arguments;
  editor.open(marked.replace(/[«»]/g, ""));
  editor.field.select(marked.indexOf("«"), marked.indexOf("»") - 1);
  editor.focus();
"""
SHOWN = """
  const [editor] = arguments, { selectionStart: from, selectionEnd: to } = editor.querySelector("textarea");
  return `${editor.value.slice(0, from)}«${editor.value.slice(from, to)}»${editor.value.slice(to)}`;
"""


def test_without_the_bundle_the_editor_is_a_text_area_that_indents(browser, tmp_path):
    body = "<code-editor></code-editor><button>Next</button>"
    page_with(tmp_path, "code/source.js", "nodes.js", "code.js", body=body)
    browser.get((tmp_path / "index.html").as_uri())
    until(lambda: browser.find_element("tag name", "textarea"))
    complaints, _ = drain(browser)
    assert [each for each in complaints if "laboratory/editor.js" not in each] == []
    editor = browser.find_element("tag name", "code-editor")
    for before, key, after in KEYS:
        browser.execute_script(SHOW, editor, before)
        browser.switch_to.active_element.send_keys(key)
        assert browser.execute_script(SHOWN, editor) == after
        press_with(browser, Keys.CONTROL, "z")
        assert editor.get_property("value") == before.replace("«", "").replace("»", "")

    browser.switch_to.active_element.send_keys("typed")
    browser.execute_script(SHOW, editor, "another «»file")
    press_with(browser, Keys.CONTROL, "z")
    assert editor.get_property("value") == "another file"
    browser.execute_script("arguments[0].value = 'yet ' + arguments[0].value", editor)
    browser.execute_script("arguments[0].field.select(4, 4); arguments[0].value = 'and ' + arguments[0].value", editor)
    assert browser.execute_script(SHOWN, editor) == "and yet «»another file"
    ActionChains(browser).send_keys(Keys.ESCAPE, "a", Keys.TAB).perform()
    assert editor.get_property("value") == "    and yet aanother file"
    ActionChains(browser).send_keys(Keys.ESCAPE, Keys.TAB).perform()
    assert browser.switch_to.active_element.text == "Next"


# -- Python that is missing or late ------------------------------------------------------------------------------------


@pytest.fixture
def laboratory(browser, monkeypatch):
    """What the server sends in place of the files in `laboratory/`. At first that is an empty bundle of CodeMirror."""
    replaced = {"editor.js": ""}
    send_file = Quiet.do_GET

    def answer(handler: Quiet) -> None:
        text = replaced.get(handler.path.partition("/laboratory/")[2])
        if text is None:
            send_file(handler)
            return
        handler.send_response(200)
        handler.send_header("Content-Length", str(len(text)))
        handler.send_header("Cache-Control", "no-store")
        handler.end_headers()
        handler.wfile.write(text.encode())

    monkeypatch.setattr(Quiet, "do_GET", answer)
    browser.execute_cdp_cmd("Network.setCacheDisabled", {"cacheDisabled": True})  # It may have the real bundle.
    yield replaced
    browser.execute_cdp_cmd("Network.setCacheDisabled", {"cacheDisabled": False})
    browser.get("about:blank")  # Other tests go on with a chapter that is open.


@pytest.mark.soak_only(ci_runs="test_without_the_bundle_the_editor_is_a_text_area_that_indents")
def test_a_figure_waits_for_python_and_then_runs_an_edited_rule(browser, address, laboratory):
    laboratory["manifest.json"] = json.dumps({"build": "", "sizes": {}, "missing": "pyodide"})
    browser.get("about:blank")  # An earlier test may have left a page whose Python is running.
    open_figures(browser, address, "ping/answered", "ping/refused", "two-phase-commit/commits")
    figure = Figure(browser, "commits")
    figure.find(".lab-take").click()
    figure.said(".lab-note", "(Pyodide) could not be downloaded")

    laboratory["manifest.json"] = ARRIVING
    figure.do("go(0)")
    figure.find(".lab-take").click()
    figure.said(".lab-note", WAIT)
    figure.find(".tp-do-step").click()
    assert figure.do("round") == 1
    browser.execute_script("scrollTo(0, 0)")
    del laboratory["manifest.json"]
    figure.started()
    assert figure.find(".lab-note").text == ""
    assert (figure.do("round"), browser.execute_script("return scrollY")) == (1, 0), "the reader is not sent back"

    figure = in_playground(browser, address, "two-phase-commit/commits")
    figure.edit("Participant.vote", "def vote(self, request, ctx):\n    pass\n    oops(")
    figure.until(lambda: figure.find(".code-wrong").get_attribute("textContent") == "    oops(")
    ActionChains(browser).send_keys(Keys.BACKSPACE * 5, "self.refuse(request.tx, ctx)").perform()
    press_with(browser, Keys.CONTROL, Keys.ENTER)
    figure.until(lambda: "self.refuse" in figure.do("laboratory.edits").get("Participant.vote", ""))


@pytest.mark.soak_only(ci_runs="test_without_the_bundle_the_editor_is_a_text_area_that_indents")
def test_a_lesson_is_begun_before_python_arrives_and_done_in_the_text_area(student, laboratory, violations):
    laboratory["manifest.json"] = json.dumps({"build": "", "sizes": {}, "missing": "libraries"})
    student.visit()
    assert "The grader's libraries could not be downloaded" in student.read(".work-news")
    student.type("ctx.send(self.server, Requets(seat))")  # in place of the exercise's `raise`

    laboratory["manifest.json"] = ARRIVING
    student.visit()
    student.until(lambda: WAIT in student.read(".work-state"))
    assert student.text == answered(RIGHT.replace("Request", "Requets"))
    student.click(".work-run")
    del laboratory["manifest.json"]
    assert "Did you mean Request?" in student.read(".work-verdict")
    assert WAIT not in student.find(".work-state").text
    assert "Requets" in student.find(".code-wrong").get_attribute("textContent")
    a_pasted_character_is_marked_and_replaced(student, violations)
    the_exercise_and_the_cursor_are_scrolled_into_sight(student)


def a_pasted_character_is_marked_and_replaced(student, violations):
    student.paste(answered(RIGHT.replace("(self", "（self")))
    assert student.find(".code-pasted").get_attribute("textContent") == "（"
    assert "line 26" in student.read(".code-pasted-offer")
    assert violations() == []
    student.click(".code-pasted-offer button")
    assert student.text == answered(RIGHT)
    assert not student.all(".code-pasted, .code-pasted-offer")


def the_exercise_and_the_cursor_are_scrolled_into_sight(student):
    student.paste(SHIPPED)
    student.all(".work-step")[-1].click()
    marked = student.all(".code-current")
    assert marked[0].get_attribute("textContent").startswith("class ")
    editor = student.find(".work code-editor").rect
    assert editor["y"] < marked[0].rect["y"] < editor["y"] + editor["height"]
    look(student.browser, width=390, height=750)
    scrolled = lambda: student.find(".code-scroller").get_property("scrollLeft")  # noqa: E731
    student.type("名字" * 12)
    assert scrolled() > 0
    student.press(Keys.ENTER)
    assert scrolled() == 0, "the new line's indentation is in sight"
    assert student.browser.execute_script("return document.documentElement.scrollWidth") <= 390
