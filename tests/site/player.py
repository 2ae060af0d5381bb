"""A figure of the site in a browser, for the tests that use one."""

from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.ui import Select

from consensus_lab.site.figures import figure
from tests.patience import PATIENCE
from tests.site.waiting import until

STARTS = 4 * PATIENCE  # Python is 14 MB, and begins with nothing in memory
HOST = "reading.html"
"""A light page, whose text the tests replace."""
REPLACE_TEXT = """
  scrollTo(0, 0);
  document.querySelector(".md-content__inner").innerHTML = arguments[0];
"""
SHOWN_PICTURE = """
  const [player, size, details] = arguments, round = player.deck.rounds[player.round], { drawn, field } = player.board;
  return !field.hasAttribute("aria-busy") && drawn === (details ? round.details : round)[size] && drawn;
"""


def wait_for_picture(player, size: str, *, details: bool = False) -> str:
    """Scroll to a <trace-player>, wait until it shows its round in this rendition, and return that picture."""
    script = f"arguments[0].scrollIntoView({{behavior: 'instant'}}); {SHOWN_PICTURE}"
    return until(lambda: player.parent.execute_script(script, player, size, details), STARTS)


def open_figures(browser, address: str, *markers: str, more: str = "") -> None:
    """Show a page with new figures, whichever chapters have them, each followed by a paragraph. `more` is added HTML.

    A marker is a story's name, perhaps with options. The page is loaded only once, so its Python keeps running.
    """
    if browser.current_url != address + HOST:
        browser.get(address + HOST)
    figures = [f"{figure(*marker.split())}<p>This paragraph discusses the run.</p>" for marker in markers]
    browser.execute_script(REPLACE_TEXT, "".join(figures) + more)


class Player:
    """One player on the page, as a reader uses it: at the start of its steps or its board, or untouched.

    Unless it is untouched, it shows all its controls.
    """

    def __init__(self, browser, story: str, view: str = "steps") -> None:
        self.browser = browser
        self.root = browser.find_element(By.CSS_SELECTOR, f"#story-{story} trace-player")
        browser.execute_script("arguments[0].closest('details')?.setAttribute('open', '')", self.root)  # if folded
        seek = "player.closest('figure').scrollIntoView(); return 'position' in player.dataset"
        self.until(lambda: self.run(seek))  # again and again: what comes into sight above it may push it away
        if view != "untouched":
            self.run("player.go(0); player.switchTo(arguments[1]); player.showAllControls(true)", view)

    def run(self, script: str, *arguments):
        return self.browser.execute_script(f"const player = arguments[0]; {script}", self.root, *arguments)

    def find(self, selector: str):
        return self.root.find_element(By.CSS_SELECTOR, selector)

    def press(self, label: str) -> None:
        button = self.find(f'button[aria-label="{label}"]')
        self.browser.execute_script("arguments[0].scrollIntoView({block: 'center'})", button)
        button.click()

    def keys(self, *keys: str) -> None:
        self.find(".tp-board" if self.root.get_dom_attribute("data-view") == "board" else ".tp-field").send_keys(*keys)

    @property
    def position(self) -> int:
        return int(self.root.get_dom_attribute("data-position"))

    @property
    def round(self) -> int:
        return int(self.root.get_dom_attribute("data-round"))

    @property
    def length(self) -> int:
        return int(self.find(".tp-scrub").get_dom_attribute("max"))

    def text(self, selector: str) -> str:
        return self.find(selector).text

    def card(self, node: str) -> str:
        cards = self.root.find_elements(By.CSS_SELECTOR, ".tp-node")
        return next(card.text for card in cards if card.find_element(By.TAG_NAME, "strong").text == node)

    def until(self, condition) -> None:
        until(condition)


class Figure:
    """A figure with its button and its panels, as a reader uses it."""

    def __init__(self, browser, story: str = "") -> None:
        """Without a story it is the playground."""
        self.browser = browser
        self.root = browser.find_element(By.ID, f"story-{story}" if story else "board")
        self.player = self.find("trace-player")
        browser.execute_script("arguments[0].scrollIntoView()", self.root)
        self.until(lambda: self.find(".lab-note"))
        self.do("showAllControls(true)")

    def take_over(self) -> Figure:
        self.find(".lab-take").click()
        return self.started()

    def started(self) -> Figure:
        self.until(lambda: self.find(".lab-network"))
        if self.root.find_elements(By.CSS_SELECTOR, ".lab-text"):  # Only the playground has one.
            self.until(lambda: self.find(".lab-text").get_dom_attribute("data-rule"))
        return self

    def find(self, selector: str):
        return self.root.find_element(By.CSS_SELECTOR, selector)

    def texts(self, selector: str) -> list[str]:
        return [element.text for element in self.root.find_elements(By.CSS_SELECTOR, selector)]

    def until(self, condition) -> None:
        until(condition, STARTS)

    def said(self, selector: str, words: str) -> None:
        self.until(lambda: words in self.find(selector).text)

    def wait_for_leader(self, node: str) -> None:
        """Only a leader's shape is filled."""
        self.until(lambda: self.find(f"[data-node={node}] .solid"))

    def do(self, script: str):
        return self.browser.execute_script(f"return arguments[0].{script}", self.player)

    @property
    def choices(self) -> list[str]:
        """The steps of the run in sight. Heartbeats are empty."""
        return self.do("laboratory.branch.saved.taken.map((each) => each?.[0] ?? '')")

    def choose(self, selector: str, words: str) -> str:
        """Open the menu of a part of the figure, and take the choice that begins so. Returns the run's last step."""
        before = self.choices
        self.until(lambda: self.find(f"{selector}.lab-choice").send_keys(Keys.ENTER) or self.find(".lab-menu"))
        items = self.root.find_elements(By.CSS_SELECTOR, ".lab-menu button")
        next(item for item in items if item.text.startswith(words)).click()
        self.until(lambda: self.choices != before)
        return self.choices[-1]

    def edit(self, rule: str, source: str) -> None:
        Select(self.find(".lab-rule")).select_by_value(rule)
        self.until(lambda: self.find(".lab-text").get_dom_attribute("data-rule") == rule)
        self.browser.execute_script("arguments[0].value = arguments[1]", self.find(".lab-text"), source)
        self.find(".lab-play").click()

    def link(self) -> str:
        return self.do("laboratory.trying(() => ConsensusLab.linkTo(arguments[0].laboratory))")


def in_playground(browser, address: str, story: str) -> Figure:
    """Open a story beside the editor of its rules, as a chapter's link does."""
    browser.get(f"{address}playground.html?board={story}")
    return Figure(browser).started()
