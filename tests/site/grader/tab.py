"""The grader in a browser's tab, on a page that has nothing else, in a folder of a server that only sends files."""

import functools
import http.server
import os
import shutil
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

from consensus_lab.site.laboratory import add_laboratory
from consensus_lab.site.sources import SOURCES
from tests.conftest import missing, needs
from tests.site.conftest import FLAGS

SCRIPTS = ("words.js", "python.js", "grader.js")
LONGEST = 1500  # seconds for one script
MOVABLE_CLOCKS = """
    const moduleOf = (text) => URL.createObjectURL(new Blob([text], { type: "text/javascript" }));
    const clocks = moduleOf(`
        let ahead = 0;
        const sinceStart = performance.now.bind(performance), sinceEpoch = Date.now;
        performance.now = () => sinceStart() + ahead;
        Date.now = () => sinceEpoch() + ahead;
        addEventListener("message", ({ data }) => { ahead = data.ahead; });
    `);
    window.ahead = 0;
    window.Worker = class extends Worker {
        constructor(script, options) { super(moduleOf(`import "${clocks}"; import "${script}";`), options); }
        postMessage(message) { super.postMessage({ ...message, ahead: window.ahead }); }
    };
"""
"""Makes each later worker of the page run with clocks that are `window.ahead` milliseconds ahead."""


class Files(http.server.SimpleHTTPRequestHandler):
    def copyfile(self, source, target) -> None:
        self.server.sent.append((self.path, os.fstat(source.fileno()).st_size))
        super().copyfile(source, target)

    def log_message(self, *arguments: object) -> None:
        pass


def bare_site(folder: Path, lessons=None) -> Path:
    site = folder / "course"
    shutil.copytree(SOURCES / "pages" / "player", site / "player", dirs_exist_ok=True)
    head = '<meta charset="utf-8"><link rel="icon" href="data:,">'
    head += "".join(f'<script src="player/{name}"></script>' for name in SCRIPTS)
    for language in ("en", "zh"):
        (site / f"{language}.html").write_text(f'<!doctype html><html lang="{language}">{head}', encoding="utf-8")
    add_python(site, lessons)
    return site


def add_python(site: Path, lessons=None) -> None:
    """These pages open no old links, so they do without the earlier releases, which take seconds to pack."""
    with patch("consensus_lab.site.laboratory._for_old_links", return_value=()):
        if lacking := add_laboratory(site, lessons):
            missing(lacking)


def driver_of(browser: str):
    """chromium, firefox or webkit. The last one needs a display: run it with xvfb-run."""
    from selenium import webdriver

    if browser == "firefox":
        options = webdriver.FirefoxOptions()
        options.binary_location = shutil.which("firefox") or needs("firefox-esr")
        options.add_argument("-headless")
        options.set_preference("network.dns.disabled", True)  # nobody else has a name
        service = webdriver.FirefoxService(needs("geckodriver"))
        # geckodriver refuses this request, and Python 3.14 warns that Selenium leaves the reply open. A signal ends it.
        service.send_remote_shutdown_command = lambda: None
        return webdriver.Firefox(options, service)
    if browser == "webkit":
        return webdriver.WebKitGTK(webdriver.WebKitGTKOptions(), webdriver.WebKitGTKService(needs("WebKitWebDriver")))
    options = webdriver.ChromeOptions()
    options.binary_location = needs("chromium")
    for flag in FLAGS:
        options.add_argument(flag)
    return webdriver.Chrome(options, webdriver.ChromeService(needs("chromedriver")))


class Refused(Exception):
    """A promise was rejected with this text."""


class Tab:
    def __init__(self, driver, server, site: Path) -> None:
        self.driver, self.sent, self.site = driver, server.sent, site
        self.address = f"http://127.0.0.1:{server.server_port}/{site.name}/"
        self.shown = None

    def visit(self, lesson: str, language: str = "en") -> Tab:
        self.driver.get(f"{self.address}{language}.html")
        self.run("window.grader = new ConsensusLab.Grader(lesson)", lesson=lesson)
        self.shown = lesson, language
        return self

    def at(self, lesson: str, language: str = "en") -> Tab:
        """Visit a lesson, unless it is open."""
        return self if self.shown == (lesson, language) else self.visit(lesson, language)

    def run(self, body: str, **values):
        """Run the body of an async function, which knows these values and `grader`."""
        script = f"""(async ({{{", ".join(values)}}}) => {{ {body} }})(arguments[0])
            .then((value) => ({{ value }}), (error) => ({{ refused: `${{error.name}}: ${{error.message}}` }}))
            .then(arguments[1])"""
        found = self.driver.execute_async_script(script, values)
        if "refused" in found:
            raise Refused(found["refused"])
        return found.get("value")

    def install_movable_clocks(self) -> None:
        """Call this before Python starts. It lasts until the next visit."""
        self.run(MOVABLE_CLOCKS)

    def move_clocks(self, hours: float) -> None:
        """Let the workers believe that the tab has been open for this much longer than it has."""
        self.run("window.ahead = milliseconds", milliseconds=hours * 3_600_000)

    def grade(self, files: str | dict[str, str], **options):
        files = {"exercise.py": files} if isinstance(files, str) else files
        return self.run("return grader.grade(files, options)", files=files, options=options)


@contextmanager
def tab_on(site: Path, browser: str = "") -> Iterator[Tab]:
    """By default in the browser that CONSENSUS_LAB_BROWSER names, or else in Chromium."""
    handler = functools.partial(Files, directory=str(site.parent))
    with (
        driver_of(browser or os.environ.get("CONSENSUS_LAB_BROWSER", "chromium")) as driver,
        http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server,
    ):
        driver.set_script_timeout(LONGEST)
        driver.command_executor.client_config.timeout = LONGEST
        server.sent = []
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        try:
            yield Tab(driver, server, site)
        finally:
            server.shutdown()
            thread.join()
