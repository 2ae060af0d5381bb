"""The local server makes a page on demand, fills in its figures afterwards, and follows an author's edits."""

import hashlib
import json
import re

import pytest
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from consensus_lab.site.publishing.contents import Contents
from consensus_lab.site.publishing.local import Application
from consensus_lab.site.sources import BuildFailed
from tests.site.cache.checkout import PAGE_NAME, PING, Checkout
from tests.site.conftest import drain, look
from tests.site.local_server import fetch, request, running
from tests.site.packed_scripts import data_in
from tests.site.player import Player
from tests.site.waiting import until

pytestmark = pytest.mark.long

SERVE = f"""
import sys
from contextlib import suppress

from consensus_lab.site.publishing.contents import Contents
from consensus_lab.site.publishing.local import Application, SiteServer
from consensus_lab.site.publishing.preview import Preview

sys.stdout.reconfigure(line_buffering=True)
contents = Contents(only=("{PAGE_NAME}",))
with SiteServer(0) as server, suppress(KeyboardInterrupt), Preview(contents, print, lambda *counts: None) as preview:
    server.set_app(Application(preview))
    print(server.address)
    server.serve_forever()
"""
"""What `consensus-lab site` does, but with one page, so that little runs in the background."""
GATE = """    import os

    while not os.path.exists("go"):
        threading.Event().wait(0.05)
    handled = 0
"""
IS_IN_SIGHT = """
  const box = document.querySelector(arguments[0])?.getBoundingClientRect();
  return box && scrollY > 0 && box.top < innerHeight && box.bottom > 0;
"""
STORY = f"{PING}/teaching/stories/02_refused.txt"


@pytest.fixture(scope="module")
def checkout(tmp_path_factory, site):  # The build of `site` has fetched Python and the fonts.
    """A copy in which a page waits only for its first figure, and the background waits for the file `go`."""
    checkout = Checkout(tmp_path_factory.mktemp("checkout"))
    checkout.edit("consensus_lab/site/publishing/on_demand.py", "PATIENCE = 0.5", "PATIENCE = -1.0")
    checkout.edit("consensus_lab/site/cache/backlog.py", "    handled = 0\n", GATE)
    return checkout


@pytest.fixture(scope="module")
def local(checkout):
    with running(checkout.command(SERVE), checkout.environment, checkout.folder, checkout.folder / "log") as address:
        yield address


def shown(browser) -> str:
    return browser.execute_script("return document.body?.textContent ?? ''")


def a_link_in_another_tab_leads_to_a_figure_before_and_after_it_is_drawn(browser, checkout, local):
    """This lets the background begin."""
    first_tab = browser.current_window_handle
    browser.switch_to.new_window("tab")
    try:
        look(browser, height=300)
        browser.get(f"{local}zh/{PAGE_NAME}.html?step=1#story-refused")
        until(lambda: browser.execute_script(IS_IN_SIGHT, "#story-refused.figure-awaited"))
        (checkout.folder / "go").touch()
        until(lambda: browser.execute_script(IS_IN_SIGHT, "#story-refused trace-player[data-position='1']"))
    finally:
        browser.close()
        browser.switch_to.window(first_tab)


def test_a_page_comes_before_its_figures_and_follows_each_edit(browser, checkout, local):
    browser.get(f"{local}zh/{PAGE_NAME}.html")
    first = Player(browser, "answered", "board")
    first.keys(Keys.ARROW_RIGHT)
    assert len(browser.find_elements(By.CSS_SELECTOR, ".figure-awaited")) == 2

    a_link_in_another_tab_leads_to_a_figure_before_and_after_it_is_drawn(browser, checkout, local)
    until(lambda: not browser.find_elements(By.CSS_SELECTOR, ".figure-awaited"))
    assert first.round == 1  # The page was not reloaded under the reader.
    late = Player(browser, "refused", "board")
    late.keys(Keys.ARROW_RIGHT)
    assert late.round == 1
    until(lambda: browser.execute_script(ENABLED_WIDGET))

    checkout.edit(f"site/zh/{PAGE_NAME}.md", "The first paragraph.", "A saved paragraph.")
    until(lambda: "A saved paragraph." in shown(browser))

    checkout.edit(STORY, "title: ", "title: Changed: ")
    until(lambda: "Changed: " in shown(browser))
    assert "Changed: " in data_in(fetch(f"{local}figures/ping.refused.js"))["title"]

    checkout.edit(STORY, "submit caller", "submit nobody")
    until(lambda: "nobody" in browser.find_element(By.CSS_SELECTOR, ".figure-failed").get_property("textContent"))
    assert "A saved paragraph." in shown(browser)
    assert f"{PAGE_NAME}.md: trace: ping/refused: " in (checkout.folder / "log").read_text("utf-8")

    checkout.edit(STORY, "submit nobody", "submit caller")
    checkout.edit(f"site/zh/{PAGE_NAME}.md", "<!-- source:", "<!-- film:")
    until(lambda: f"zh/{PAGE_NAME}.md, line 7: a marker is one of" in shown(browser))
    checkout.edit(f"site/zh/{PAGE_NAME}.md", "<!-- film:", "<!-- source:")
    until(lambda: "A saved paragraph." in shown(browser))
    browser.get("about:blank")
    drain(browser)  # The console has reported the page that could not be made.


ENABLED_WIDGET = """
  const control = document.querySelector("board-widget input");
  control.scrollIntoView();
  return !control.disabled;
"""


def test_a_mistake_in_the_code_is_named_without_a_traceback(checkout, local):
    checkout.edit("consensus_lab/board/deck.py", "\nclass Deck", "\nclas Deck")
    status, page = request(f"{local}{PAGE_NAME}.html")
    checkout.edit("consensus_lab/board/deck.py", "\nclas Deck", "\nclass Deck")
    assert status == 500
    assert re.search(rb"deck\.py, line \d+: invalid syntax", page)
    assert "story-answered" in fetch(f"{local}{PAGE_NAME}.html")


@pytest.mark.soak_only(ci_runs="test_the_whole_course_works_without_its_server", in_file="tests/site/test_offline.py")
def test_an_offline_copy_gets_the_files_of_a_complete_build(checkout, local):
    (checkout.folder / "go").touch()
    listed = json.loads(fetch(f"{local}offline.json?for-offline-copy=1"))["files"]
    for name in (f"zh/{PAGE_NAME}.html", "figures/ping.refused.rounds.js", "laboratory/simulator.tgz"):
        checksum = listed[name][0]
        status, data = request(f"{local}{name}?for-offline-copy={checksum}")
        assert (status, hashlib.sha256(data).hexdigest()[: len(checksum)]) == (200, checksum)


@pytest.mark.parametrize(
    ("path", "host", "status"),
    [
        ("player/player.js", "localhost:8210", 200),
        ("zh/assets/screen.svg", "127.0.0.1", 200),
        ("zh", "127.0.0.1", 200),
        ("zh/sitemap.xml", "127.0.0.1", 200),
        ("player/player.js", "example.org", 403),
        ("no-such-page.html", "127.0.0.1", 404),
        ("figures/no-such-figure.js", "127.0.0.1", 404),
        ("paxos.md", "127.0.0.1", 404),
        ("../mkdocs.yml", "127.0.0.1", 404),
        ("preview/..%2f..%2flessons/00_ping/solution.py", "127.0.0.1", 404),
        ("preview/..%5cmkdocs.yml", "127.0.0.1", 404),
        ("%00", "127.0.0.1", 404),
        ("%ff.html", "127.0.0.1", 404),
        ("x" * 5000 + ".js", "127.0.0.1", 404),
    ],
    ids=lambda value: str(value)[:30],
)
def test_the_server_gives_only_the_site_and_only_under_its_own_name(local, path, host, status):
    assert request(local + path, Host=host)[0] == status


def test_a_mistake_that_is_saved_during_a_request_is_not_shown_as_the_version_before_it():
    """The page would stay in the browser when the author takes the mistake back."""

    class EditedMeanwhile:
        contents = Contents(only=(PAGE_NAME,))
        present_version = "right"

        def version(self):
            return self.present_version

        def page(self, language, name):
            self.present_version = "wrong"
            raise BuildFailed("a mistake")

    reply = Application(EditedMeanwhile()).reply_to(f"/{PAGE_NAME}.html")
    assert "a mistake" in reply.body
    assert 'data-version="right"' not in reply.body
