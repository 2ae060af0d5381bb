"""How long a reader and an author wait for the course site, beside the last release. The release takes ten minutes.

The waits are measured in Chromium, until the text and the first figure are there. `ONLY=today` omits the release.

It also gives the sizes of each site and of its offline copies, and the time that a figure takes to open in Chromium and
Firefox. `BUILT=FOLDER` measures only these, on a site that is built already.

On two shared cores of an AMD EPYC, a figure opened in 30 to 55 ms in both browsers, from a host on the same machine or
from local files.
"""

import json
import os
import re
import resource
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from selenium import webdriver
from selenium.common.exceptions import WebDriverException
from selenium.webdriver.chrome.service import Service

from consensus_lab.site.fetching.package_cache import cache_folder
from tests.conftest import REPO, needs
from tests.project.released.history import COMMITS, source_of
from tests.site.conftest import FLAGS
from tests.site.grader.tab import driver_of
from tests.site.test_offline import Reader, serving

PORT = 8219
CHAPTERS = {"paxos": "voting/teaching/stories/01_one_acceptor.txt", "zab": "zab/teaching/stories/30_one_write.txt"}
"""Each chapter with the story of its first figure."""
SHOWS = """
  const player = document.querySelector("trace-player");
  player?.scrollIntoView();
  return Boolean(player?.dataset.position) && document.body.textContent.includes(arguments[0]);
"""
"""Whether the first figure can be stepped, and the page has a text."""
FIGURES = {"small": "ping/answered", "large": "election/storm"}
VISITS = 7
TIME_OF_OPENING = """
  const [figure, done] = arguments, { prototype } = customElements.get("trace-player"), { open } = prototype;
  prototype.open = async function () {
    const begun = performance.now();
    await open.call(this);
    prototype.open = open;
    done(performance.now() - begun);
  };
  requestIdleCallback(() => { document.querySelector(".md-content__inner").innerHTML = figure; });
"""
"""Puts a figure on the page, and gives the milliseconds from the request for its scripts to its first picture."""


class Version:
    """A copy of one version, with a cache of its own."""

    def __init__(self, source: Path, folder: Path) -> None:
        self.folder = folder
        self.built = folder.with_suffix(".built")
        for name in ("consensus_lab", "lessons", "site"):
            shutil.copytree(source / name, folder / name)
        subprocess.run([sys.executable, "-m", "compileall", "-q", "consensus_lab"], cwd=folder, check=True)
        self.cache = folder.with_suffix(".cache") / "consensus-lab"
        self.environment = os.environ | {"XDG_CACHE_HOME": str(self.cache.parent)}

    def empty_cache(self, *, keep_downloads: bool = False) -> None:
        shutil.rmtree(self.cache, ignore_errors=True)
        self.cache.mkdir(parents=True)
        for fetched in cache_folder().glob("*") if keep_downloads else ():
            if not fetched.name.startswith("site"):
                (self.cache / fetched.name).symlink_to(fetched)

    def build(self) -> tuple[float, float]:
        """The CPU time and the duration of a complete build."""
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        begun = time.monotonic()
        command = [sys.executable, "-m", "consensus_lab.site", self.built]
        subprocess.run(command, cwd=self.folder, env=self.environment, stdout=subprocess.DEVNULL, check=True)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime, time.monotonic() - begun

    @contextmanager
    def serving(self) -> Iterator[None]:
        command = [sys.executable, "-m", "consensus_lab", "site", "--no-open", "--port", str(PORT)]
        quiet = {"stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL, "text": True}
        with subprocess.Popen(command, cwd=self.folder, env=self.environment, **quiet) as server:
            try:
                next(line for line in server.stdout if "The course is at" in line)
                yield
            finally:
                server.send_signal(signal.SIGINT)

    def edit_paragraph(self, chapter: str) -> str:
        with (self.folder / "site" / "pages" / f"{chapter}.md").open("a", encoding="utf-8") as page:
            page.write("\nA saved paragraph.\n")
        return "A saved paragraph."

    def edit_story(self, chapter: str) -> str:
        story = self.folder / "consensus_lab" / "protocols" / CHAPTERS[chapter]
        story.write_text(story.read_text("utf-8").replace("title: ", "title: A changed story. "), "utf-8")
        return "A changed story."


def seconds_until(browser, text: str, begun: float) -> float:
    while True:
        try:
            if browser.execute_script(SHOWS, text):
                return time.monotonic() - begun
        except WebDriverException:
            pass  # The page is being reloaded.
        time.sleep(0.1)


def waits(browser, version: Version, chapter: str, *, follows_edits: bool) -> dict[str, float]:
    """Start the server with an empty cache, and then make two edits. A release has to be started again for an edit."""
    address = f"http://127.0.0.1:{PORT}/{chapter}.html"
    edits: dict[str, Callable[[str], str]] = {"a paragraph": version.edit_paragraph, "a story": version.edit_story}
    version.empty_cache()
    begun = time.monotonic()
    with version.serving():
        browser.get(address)
        results = {f"first start, {chapter}": seconds_until(browser, "", begun)}
        for name, edit in edits.items() if follows_edits else ():
            time.sleep(15)  # An author does not save in the first seconds. The background is still busy, though.
            results[f"{name}, {chapter}"] = seconds_until(browser, edit(chapter), time.monotonic())
    if not follows_edits:
        begun = time.monotonic()
        text = version.edit_paragraph(chapter)
        with version.serving():
            browser.get(address)
            results[f"a paragraph, {chapter}"] = seconds_until(browser, text, begun)
    browser.get("about:blank")
    return results


def figure_in(site: Path, story: str) -> str:
    """The HTML of a story's figure, from whichever page has it."""
    for page in sorted(site.glob("*.html")):
        for figure in re.findall(r'<figure class="story.*?</figure>', page.read_text("utf-8"), re.DOTALL):
            if f'data-story="{story}"' in figure:
                return figure
    raise LookupError(f"no page shows {story}")


def times_of_opening(browser, address: str, figures: dict[str, str]) -> dict[str, float]:
    """The milliseconds that each figure takes in one visit."""
    browser.get(f"{address}reading.html")
    return {size: browser.execute_async_script(TIME_OF_OPENING, figure) for size, figure in figures.items()}


def measure_figures(name: str, site: Path) -> None:
    figures = {size: figure_in(site, story) for size, story in FIGURES.items()}
    for browser_name in ("chromium", "firefox"):
        with driver_of(browser_name) as browser, serving(site) as server:
            for origin, address in (("a host", server.address), ("files", f"{site.as_uri()}/")):
                visits = [times_of_opening(browser, address, figures) for _ in range(VISITS)]
                for size in figures:
                    median = statistics.median(visit[size] for visit in visits)
                    print(f"{name}: a {size} figure from {origin}, {browser_name}: {median:.0f} ms", flush=True)


def measure_sizes(name: str, site: Path) -> None:
    """The host compresses nothing. The stored size is what the browser itself reports."""
    total = sum(file.stat().st_size for file in site.rglob("*") if file.is_file())
    print(f"{name}: the site has {total / 1e6:.1f} MB", flush=True)
    listed = json.loads((site / "offline.json").read_bytes())
    for language, home, other_language in (("English", "", "zh"), ("Chinese", "zh/", "en")):
        files = listed["files"].keys() - listed["languages"][other_language]
        downloaded = sum(listed["files"][file][1] for file in files)
        print(f"{name}: the {language} offline copy downloads {downloaded / 1e6:.1f} MB", flush=True)
        for browser_name in ("chromium", "firefox"):
            with driver_of(browser_name) as browser, serving(site) as server:
                reader = Reader(browser)
                reader.open(server, f"{home}install.html")
                reader.keep()
                reader.state("kept")
                stored = reader.until("navigator.storage.estimate().then(({ usage }) => usage)")
            print(f"{name}: the {language} offline copy takes {stored / 1e6:.1f} MB in {browser_name}", flush=True)


def measure(browser, name: str, source: Path) -> None:
    is_today = source == REPO
    with tempfile.TemporaryDirectory() as folder:
        version = Version(source, Path(folder, "copy"))
        version.empty_cache(keep_downloads=True)
        for kind in ("clean", "cached") if is_today else ("clean",):
            cpu_time, duration = version.build()
            print(f"{name}: a {kind} build takes {duration:.0f} s, and {cpu_time:.0f} s of CPU time", flush=True)
        measure_sizes(name, version.built)
        measure_figures(name, version.built)
        # A release builds everything before it shows anything, so all chapters and all edits take it equally long.
        for chapter in list(CHAPTERS)[: None if is_today else 1]:
            for what, seconds in waits(browser, version, chapter, follows_edits=is_today).items():
                print(f"{name}: {what}: {seconds:.1f} s", flush=True)


def main() -> None:
    if built := os.environ.get("BUILT"):
        measure_sizes(built, Path(built).resolve())
        measure_figures(built, Path(built).resolve())
        return
    options = webdriver.ChromeOptions()
    options.binary_location = needs("chromium")
    for flag in (*FLAGS, "--window-size=1280,900"):
        options.add_argument(flag)
    with webdriver.Chrome(options=options, service=Service(needs("chromedriver"))) as browser:
        measure(browser, "today", REPO)
        if os.environ.get("ONLY") != "today":
            release, commit = list(COMMITS.items())[-1]
            measure(browser, release, Path(source_of(commit).name))
