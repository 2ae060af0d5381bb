"""From the rules that a learner types into ZAB's chapter to a write on real servers that run them."""

import re
import shlex
import sys
from contextlib import closing
from pathlib import Path

import psutil
import pytest

from consensus_lab.grading.lessons import find_lesson
from tests.conftest import needs
from tests.site.steps.learner import Place, StepOnPage
from tests.site.steps.test_step import editor_of
from tests.site.waiting import until
from tests.site.workbench.student import Student
from tests.tui.terminal import Terminal

pytestmark = pytest.mark.long

MAY_COMMIT = "def may_commit(self, zxid):\n"
STORE_WATCHES = """
  const { record } = new ConsensusLab.lesson.Work({ edition: "", exercises: [], shipped: arguments[0] });
  ConsensusLab.storage.write("08_watches", record);
"""


def simulate(card: Place) -> str:
    card.click(".system-simulate")
    card.find(".tp-board svg")
    return card.read(".step-words")


def write_rules(browser, card: Place) -> None:
    untouched = editor_of(browser, "truncate")
    untouched.write(untouched.text + "\n")  # The faulty rule is in the file now, but it is not the learner's.
    commit = editor_of(browser, "when-to-commit")
    commit.write(f"{MAY_COMMIT}    return True")
    assert re.findall("may_commit|truncate", simulate(card)) == ["may_commit"]
    card.find(".tp-broken")
    card.find(".system-part [data-state=untested]")

    browser.execute_script(STORE_WATCHES, find_lesson("watches").read("solution.py"))
    zab = find_lesson("zab")
    commit.write(zab.solution(zab.exercise_named("CommittingLeader")).rule)
    assert commit.run().startswith("✓")
    assert simulate(card).startswith("Simulation: ")
    assert not card.all(".tp-broken")


def predict_with_a_key(browser) -> None:
    quiz = StepOnPage(browser, "which-packet")
    quiz.click(".step-anyway")
    quiz.find(".work-clicks:not([aria-busy]) .work-choice")
    assert "|" not in quiz.read(".step-task"), "the handout's table of stories is for those who type their answers"
    assert not quiz.out_of_sight(".tp-board svg", ".work-choice")
    quiz.press("2")
    quiz.find(".work-choice:nth-child(2)[aria-pressed=true]")


def write_to_real_servers(command: str, folder: Path) -> None:
    """Type the page's command in the folder of the download, and follow the visit up to its first write."""
    program = f"env -u COLUMNS -u LINES {shlex.quote(sys.executable)} -m consensus_lab"
    line = f"cd {shlex.quote(str(folder))}; {command.replace('consensus-lab', program, 1)}; cat"
    with closing(Terminal(needs("tmux"), folder, 80, 24, line)) as terminal:
        picture = terminal.wait(lambda text: "Enter: visit" in text)
        assert re.search(r"\b4 of\D+32\b", picture)
        for words in ("Enter: write to them", "Created /"):
            terminal.keys("Enter")
            terminal.wait(lambda text, words=words: words in text)
        processes = psutil.Process(terminal.server_pid).children(recursive=True)
    until(lambda: not any(map(is_alive, processes)))


def is_alive(process: psutil.Process) -> bool:
    try:
        return process.status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False


@pytest.mark.soak_only(
    ci_runs="test_a_student_repairs_rules_runs_them_on_real_servers_and_hands_them_in",
    in_file="tests/project/compatibility/test_students_way.py",
)
def test_one_download_and_one_command_start_real_servers_on_the_rules_of_a_browser(newcomer, address, tmp_path):
    newcomer.get(f"{address}zab.html#run-my-zookeeper")
    card = Place(newcomer, "#run-my-zookeeper")
    assert card.numbers(".system-count") == [0, 11, 21]
    assert card.all(".system-part[href^='build-the-server.html#step-']")
    predict_with_a_key(newcomer)
    write_rules(newcomer, card)
    until(lambda: card.numbers(".system-count") == [1, 11, 3, 21])
    assert len(card.all(".system-part [data-state=passed]")) == 1
    assert card.find(".step-next").get_dom_attribute("href") == "tree.html"

    export = Student(newcomer, address).downloaded(tmp_path / "d", lambda: card.click(".system-download"))
    write_to_real_servers(card.read(".system-real pre code"), export.parent)
