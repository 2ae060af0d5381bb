"""A student at the page of a lesson."""

from pathlib import Path

from selenium.webdriver import ActionChains
from selenium.webdriver.common.by import By

from consensus_lab.grading.lessons import find_lesson
from tests.site.waiting import until

PING = find_lesson("ping")
SHIPPED = PING.read("exercise.py")
RIGHT = "ctx.send(self.server, Request(seat))"
FIELD = """
  const { editor } = ConsensusLab.lesson.bench, { view } = editor.field, area = editor.querySelector("textarea");
"""
PASTE = """
  if (area) Object.assign(area, { value: arguments[0] }).dispatchEvent(new InputEvent("input"));
  else view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: arguments[0] } });
"""


def answered(rule: str) -> str:
    """Lesson 00 with this as its first rule."""
    return SHIPPED.replace('raise NotImplementedError("Which message goes to self.server?")', rule)


class Student:
    def __init__(self, browser, address: str):
        self.browser, self.address = browser, address

    def visit(self, page: str = "lesson-ping") -> None:
        self.browser.get("about:blank")
        self.browser.get(f"{self.address}{page}.html#do")
        self.find(".work-step[aria-current]")

    def until(self, condition):
        return until(condition, 180)

    def all(self, selector: str) -> list:
        return self.browser.find_elements(By.CSS_SELECTOR, selector)

    def find(self, selector: str):
        return self.until(lambda: self.all(selector))[0]

    def read(self, selector: str) -> str:
        return self.until(lambda: self.find(selector).text)

    def sees(self, selector: str) -> bool:
        """Whether the middle of this element is in the window, with nothing on top of it."""
        middle = (
            "const box = arguments[0].getBoundingClientRect(), x = box.x + box.width / 2, y = box.y + box.height / 2;"
        )
        script = f"{middle} return arguments[0].contains(document.elementFromPoint(x, y))"
        return self.browser.execute_script(script, self.find(selector))

    def click(self, selector: str) -> None:
        self.find(selector).click()

    def menu(self, item: str) -> None:
        self.click(".work-menu summary")
        self.click(f".work-{item}")

    def press(self, *keys: str) -> None:
        ActionChains(self.browser).send_keys(*keys).perform()

    def type(self, *keys: str) -> None:
        self.browser.execute_script("document.querySelector('.work code-editor').focus()")
        self.press(*keys)

    @property
    def text(self) -> str:
        """What the field shows, whether it is CodeMirror or a text area."""
        return self.browser.execute_script(f"{FIELD} return area ? area.value : view.state.doc.toString()")

    def paste(self, text: str) -> None:
        """In place of the whole file."""
        self.browser.execute_script(FIELD + PASTE, text)

    def run(self, button: str = "run") -> str:
        self.click(f".work-{button}")
        return self.read(".work-verdict")

    def choose(self, selector: str) -> None:
        """Click in a prediction or a game, and wait for the answer."""
        self.click(f".work-clicks:not([aria-busy]) {selector}")
        self.find(".work-clicks:not([aria-busy])")

    def downloaded(self, folder: Path, act) -> Path:
        folder.mkdir()
        self.browser.execute_cdp_cmd("Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(folder)})
        act()
        files = lambda: (file for file in folder.iterdir() if file.suffix in (".zip", ".json", ".py"))  # noqa: E731
        return self.until(lambda: next((file for file in files() if file.stat().st_size), None))

    def upload(self, path: Path) -> str:
        """Give a file or a folder to the open dialog. Returns its complaint, if it has one."""
        inputs = self.until(lambda: self.all("dialog input"))  # The home page loads the dialog's script on a click.
        inputs[path.is_dir()].send_keys(str(path))
        self.until(lambda: not self.all("dialog") or self.all("dialog .work-bad"))
        return "".join(each.text for each in self.all("dialog .work-bad"))
