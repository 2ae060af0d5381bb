"""How long a learner waits for a verdict in the steps: for the first one, and for each rule of the path.

The first verdict is measured in this version and in release 0.8.0. A new browser opens two-phase commit, clicks in the
first story, reads for 30 seconds, and then runs the first rule. The site has been visited before, so that its server
has nothing left to build. The download is from loopback.

All rules are the lessons' solutions. In the browser, the time includes the replay of the step's story. In the terminal
it is that of the tests, in a warm process that does not fork. The times are by the clock, so the machine must be idle.
"""

import os
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from statistics import median

from consensus_lab.course.steps.path import stops
from consensus_lab.course.steps.units import LessonStep, unit_named
from consensus_lab.site.workbench.data import asks_for_a_rule
from tests.project.released.history import COMMITS, REPO, source_of
from tests.site.conftest import look
from tests.site.grader.tab import driver_of
from tests.site.local_server import local_site
from tests.site.steps.learner import LAPTOP, ON_ANOTHER_PAGE, StepOnPage
from tests.tools.bench.verdicts import Answer, Version, by_warm_process

RELEASE = "0.8.0"
PAUSE = 30
"""The seconds for which the learner reads after the first click."""
ROUNDS = 3
WARM_UP = "arguments[0].view.desk.warmUp().then(arguments[1])"
SECONDS_TO_VERDICT = """
  const [card, done] = arguments, began = performance.now();
  const tone = () => card.querySelector(".step-code > .step-bar").dataset.tone;
  card.querySelector(".step-run").click();
  let hasBegun = false;
  const timer = setInterval(() => {
    hasBegun ||= tone() === "busy";
    if (hasBegun && tone() !== "busy") { clearInterval(timer); done((performance.now() - began) / 1000); }
  }, 5);
"""


def rules_of_the_path() -> Iterator[tuple[str, LessonStep]]:
    """Each step of the path in which the learner writes a rule, after the name of its page."""
    for stop in stops():
        for placed in unit_named(stop.unit).all if stop.unit else ():
            if placed.exercise and asks_for_a_rule(*placed):
                yield ON_ANOTHER_PAGE.get(placed.step.name, stop.page), placed


@contextmanager
def served(source: Path) -> Iterator[str]:
    """The address of this version's site."""
    with tempfile.TemporaryDirectory() as folder:
        environment = os.environ | {"PYTHONPATH": str(source)}
        with local_site([sys.executable, "-P", "-m", "consensus_lab"], environment, Path(folder)) as address:
            yield address


@contextmanager
def new_browser():
    with driver_of("chromium") as browser:
        browser.set_script_timeout(300)
        look(browser, **LAPTOP)
        yield browser


def verdict_on_solution(browser, placed: LessonStep) -> float:
    card = StepOnPage(browser, placed.step.name)
    if placed.step.story or placed.step.turn:
        card.open("exercise")
    card.write(placed.lesson.solution(placed.exercise).rule)
    seconds = browser.execute_async_script(SECONDS_TO_VERDICT, card.find("lesson-step"))
    assert card.verdict.startswith("✓"), f"{placed.step.name}: {card.verdict}"
    return seconds


def first_verdict(address: str, pause: float) -> float:
    page, placed = next(rules_of_the_path())
    with new_browser() as browser:
        browser.get(f"{address}{page}.html")
        StepOnPage(browser, unit_named(placed.lesson.name).main[0].step.name).click(".step-story .tp-board svg")
        time.sleep(pause)
        return verdict_on_solution(browser, placed)


def measure_first_verdict() -> None:
    with served(Path(source_of(COMMITS[RELEASE]).name)) as released, served(REPO) as today:
        for address in (released, today):
            first_verdict(address, pause=PAUSE)  # The server builds what the page needs.
        pairs = [(first_verdict(released, PAUSE), first_verdict(today, PAUSE)) for _ in range(ROUNDS)]
        before, now = map(median, zip(*pairs, strict=True))
        print(f"first verdict after {PAUSE} s: {RELEASE} {before:.1f} s, now {now:.1f} s, ratio {now / before:.2f}")
        print(f"first verdict without a pause: {first_verdict(today, pause=0):.1f} s", flush=True)


def print_range(where: str, seconds_by_step: dict[str, float]) -> None:
    times = seconds_by_step.values()
    slowest = max(seconds_by_step, key=seconds_by_step.__getitem__)
    print(
        f"{where}, {len(times)} rules: {min(times):.1f} to {max(times):.1f} s ({slowest}), median {median(times):.1f} s"
    )


def measure_terminal() -> None:
    seconds = {}
    for _, (lesson, step) in rules_of_the_path():
        answer = Answer(lesson.name, step.exercise, lesson.read("solution.py"), is_right=True)
        seconds[f"{lesson.short}/{step.name}"] = by_warm_process(Version("now", REPO), answer).clock
    print_range("terminal", seconds)


def measure_browser() -> None:
    """The time begins when Python has started, as it has if the learner spends a few seconds on the rule."""
    seconds = {}
    with served(REPO) as address, new_browser() as browser:
        for page, placed in rules_of_the_path():
            if f"/{page}.html" not in browser.current_url:
                browser.get(f"{address}{page}.html")
            browser.execute_async_script(WARM_UP, StepOnPage(browser, placed.step.name).find("lesson-step"))
            seconds[f"{placed.lesson.short}/{placed.step.name}"] = verdict_on_solution(browser, placed)
    print_range("browser", seconds)


def main() -> None:
    try:
        measure_first_verdict()
    except LookupError as error:
        print(f"path_verdicts: {error}")
    measure_terminal()
    measure_browser()
