"""No work is lost: not by a reload, a second tab, a storage that fails, an import or a link. None needs Python."""

import json
from contextlib import contextmanager

import pytest

from tests.project.released.test_files import FOURTH
from tests.site.workbench.student import RIGHT, SHIPPED, answered

pytestmark = pytest.mark.long

KEY = "consensus-lab:/course/:lesson:00_ping"
NO_PYTHON = """window.ConsensusLab ??= {}; addEventListener("DOMContentLoaded", () => {
    ConsensusLab.Grader = class { start() { return new Promise(() => {}); } offered() { return this.start(); }
    halfWritten() { return this.start(); } }; });"""
"""Python never finishes loading."""
FILL = """localStorage.rest = "";
    for (let n = 2 ** 23; n >= 1; n /= 2) try { localStorage[n > 1024 ? n : "rest"] += "x".repeat(n); } catch {}"""
"""Large pieces get keys of their own, because each write sends the old and the new value to another process."""


@contextmanager
def before_each_page(browser, source: str):
    told = browser.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": source})
    try:
        yield
    finally:
        browser.execute_cdp_cmd("Page.removeScriptToEvaluateOnNewDocument", told)


@pytest.fixture(autouse=True)
def without_python(student):
    with before_each_page(student.browser, NO_PYTHON):
        yield


def stored(student) -> dict:
    return json.loads(student.browser.execute_script("return localStorage[arguments[0]]", KEY))


def store(student, text: str) -> None:
    """The page gets no event for this, like a tab that sleeps while another one writes."""
    student.browser.execute_script("localStorage[arguments[0]] = arguments[1]", KEY, text)


def visit_with(student, text: str) -> None:
    """Open the lesson with this in its storage."""
    with before_each_page(student.browser, f"if (location.hash) localStorage[{KEY!r}] = {json.dumps(text)}"):
        student.visit()


def earlier(student) -> list[str]:
    return [version["files"]["exercise.py"] for version in stored(student)["earlier"]]


def test_each_key_is_saved_while_python_loads_and_two_tabs_in_two_languages_share_the_text(student):
    browser, first = student.browser, student.browser.current_window_handle
    student.visit()
    student.type("x")
    assert student.all(".work-state progress")
    assert student.read(".work-saved") == "Saved in this browser only"
    assert stored(student)["version"] == 1
    browser.switch_to.new_window("tab")
    try:
        with before_each_page(browser, NO_PYTHON):
            student.visit("zh/lesson-ping")
        assert (student.text, student.read(".work-all")) == (answered("x"), "全部评分")
        student.paste("# second")
    finally:
        browser.close()
        browser.switch_to.window(first)
    student.until(lambda: student.text == "# second")
    assert earlier(student) == []


def test_of_two_texts_that_were_written_at_once_both_are_kept(student):
    student.visit()
    theirs = json.dumps(stored(student) | {"files": {"exercise.py": "# theirs"}, "writes": {"other": 1}})
    store(student, theirs)
    student.paste("# mine")
    assert (student.text, earlier(student)) == ("# mine", ["# theirs"])
    assert "two tabs" in student.read(".work-news")
    store(student, theirs)
    student.browser.execute_script("dispatchEvent(new StorageEvent('storage', { key: arguments[0] }))", KEY)
    assert (student.text, earlier(student)) == ("# theirs", ["# mine"])


def test_a_full_storage_is_reported_at_the_first_key_and_the_text_can_be_rescued(student, tmp_path):
    student.visit()
    student.browser.execute_script(FILL)
    student.paste(SHIPPED + "#")
    assert "storage is full" in student.read(".work-warning")
    student.click(".work-warning button")
    assert student.downloaded(tmp_path / "out", lambda: student.click(".work-single")).read_text() == SHIPPED + "#"
    student.browser.execute_script("delete localStorage[2 ** 22]")
    student.paste(SHIPPED + "##")
    assert (student.find(".work-warning").text, stored(student)["files"]) == ("", {"exercise.py": SHIPPED + "##"})


def test_a_forbidden_storage_is_reported_before_the_first_key(student):
    forbid = "Object.defineProperty(window, 'localStorage', { get() { throw new DOMException('', 'SecurityError'); } })"
    with before_each_page(student.browser, forbid):
        student.visit()
    assert "does not let the site store" in student.read(".work-warning")
    assert [each for each in student.browser.get_log("browser") if "/player/" in each["message"]] == []


def test_a_damaged_record_is_kept_and_a_newer_one_is_not_touched(student):
    visit_with(student, '{"version": 1, "files": "my wo')
    assert (student.text, earlier(student)) == (SHIPPED, ['{"version": 1, "files": "my wo'])
    store(student, '{"version": 2}')
    student.type("x")
    assert "newer version" in student.read(".work-warning")
    assert stored(student) == {"version": 2}


def test_all_progress_moves_as_one_file(student, address, tmp_path):
    student.visit()
    student.paste(answered(RIGHT) + "# 座位")
    student.click("#tab-task")
    student.click(".work-more")
    student.visit("lesson-commit")
    student.paste("# my project")
    file = student.downloaded(tmp_path / "out", lambda: student.menu("export"))
    student.browser.execute_script("localStorage.clear()")
    student.browser.get(f"{address}index.html")
    student.click(".work-import")
    (tmp_path / "cut.json").write_bytes(file.read_bytes()[:-9])
    assert "Nothing was imported" in student.upload(tmp_path / "cut.json")
    file.write_text(file.read_text("utf-8"), "utf-16")
    student.find("dialog input").send_keys(str(file))
    assert student.read(".work-imported") == "Lessons imported: 2."
    student.visit()
    assert student.text == answered(RIGHT) + "# 座位"
    assert len(student.all(".work-hint")) == 1
    student.visit("lesson-commit")
    assert student.text == "# my project"


def test_code_in_a_link_is_shown_first_and_never_stored(student):
    student.visit()
    code = "print('<img src=x onerror=alert(1)>')"
    student.paste(code)
    student.menu("share")
    link = student.find("dialog input").get_attribute("value")
    student.paste("# mine")
    for address, answer, text in ((link[:-9], "close", "# mine"), (link, "refuse", "# mine"), (link, "agree", code)):
        student.browser.get(address)
        student.until(lambda: not student.all(".work"))  # and so no grader
        assert (code if address == link else "cannot be read") in student.read("dialog")
        student.click(f".work-{answer}")
        student.find(".work-step[aria-current]")
        assert student.text == text
    student.type("x")
    assert (stored(student)["files"], earlier(student)) == ({"exercise.py": "# mine"}, [])


def test_work_that_was_stored_exported_or_shared_with_a_release_opens(student, address):
    visit_with(student, (FOURTH / "browser_storage.json").read_text("utf-8"))
    assert student.text == "# 座位"
    student.browser.execute_script("localStorage.clear()")
    student.visit()
    student.menu("import")
    assert student.upload(FOURTH / "browser_progress.json") == ""
    assert student.text == "# 座位"
    student.browser.get(address + (FOURTH / "lesson.link").read_text().strip())
    student.until(lambda: not student.all(".work"))
    assert "# 座位" in student.read("dialog")
