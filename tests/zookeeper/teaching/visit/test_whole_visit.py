"""`zk show --whole`: its experiments on real servers, and the course's last page."""

import re
from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest

from consensus_lab.board.terminal import Span
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.work.folders import Folders
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.line_breaks import columns
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper import commands
from consensus_lab.zookeeper.teaching.own_server.own_lock import lock_in
from consensus_lab.zookeeper.teaching.own_server.parts import LESSONS
from consensus_lab.zookeeper.teaching.own_server.written import OwnRules
from consensus_lab.zookeeper.teaching.visit import servers
from consensus_lab.zookeeper.teaching.visit.whole_page import WholeRun, whole_page
from consensus_lab.zookeeper.teaching.visit.whole_screen import LastScreen
from tests.course.steps.own_lesson import invoke
from tests.patience import PATIENCE
from tests.tui.screens import on_screen
from tests.zookeeper.teaching.own_server.learner import write
from tests.zookeeper.teaching.visit.visitor import Visitor, solutions, visiting, with_verdicts

pytestmark = pytest.mark.long

COMMAND = "consensus-lab zk ensemble --mine"


@pytest.fixture(autouse=True)
def patient_visit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(servers, "PATIENCE", PATIENCE)


# -- the experiments ---------------------------------------------------------------------------------------------------


async def pages_before_the_last(visitor: Visitor) -> str:
    pages = []
    while not isinstance(visitor.app.screen, LastScreen):
        pages.append(visitor.text)
        await visitor.enter()
    return " ".join(pages)


@on_screen
async def test_the_learners_lock_changes_hands_on_the_learners_servers(tmp_path: Path) -> None:
    own = solutions(tmp_path, "05_election", "06_zab", "07_znodes", "08_watches", "09_sessions", "12_locks")
    lock = lock_in([tmp_path])
    with_verdicts(own)
    with_verdicts(lock)
    async with visiting(own, lock=lock, is_whole=True) as visitor:
        pages = await pages_before_the_last(visitor)
        assert re.search(r"Created /pizza.*#0 c1 #1 c2 #2 c3.*✗ n\d is down.*✗ killed", pages)
        assert [client.holds for client in visitor.app.contest.clients[1:]] == [True, False]
        killed, elected = re.search(
            r"leader (n\d) killed → (n\d) elected → holder c1 killed → c2 has the lock", visitor.text
        ).groups()
        assert killed != elected
        calls = visitor.app.screen.run.calls
        assert {"succeeds", "may_commit", "numbered", "close_session", "concerned", "before"} <= set(+calls)
        assert COMMAND in visitor.text

        run = visitor.app.screen.run
        doubtful = with_verdicts(
            replace(run.own, written=dict(run.own.written)), succeeds="untested", may_commit="failed"
        )
        await visitor.app.push_screen(LastScreen(visitor.app.state, run._replace(own=doubtful), suspects=[]))
        await visitor.until(lambda: "Enter: repair rule may_commit" in visitor.text)
        await visitor.app.pop_screen()

        untested = with_verdicts(doubtful, succeeds="untested", may_commit="passed")
        await visitor.app.push_screen(LastScreen(visitor.app.state, run._replace(own=untested), suspects=[]))
        await visitor.until(lambda: "Enter: test rule succeeds" in visitor.text)
        await visitor.app.pop_screen()

        await visitor.pilot.press("enter")
        await visitor.until(lambda: visitor.app.return_code == 0)
    assert visitor.app.state.chosen_lesson == "21_log"


@pytest.mark.soak_only(ci_runs="test_the_learners_lock_changes_hands_on_the_learners_servers")
@on_screen
async def test_a_wrong_lock_gets_no_celebration_and_enter_opens_its_rule(tmp_path: Path) -> None:
    lock = lock_in([write(tmp_path, "before", "async def before(self):\n    return None").exercise])
    async with visiting(OwnRules(), lock=lock, is_whole=True) as visitor:
        await pages_before_the_last(visitor)
        assert "Two holders" in visitor.text
        assert "has the lock" not in visitor.text
        assert COMMAND not in visitor.text
        await visitor.pilot.press("enter")
        await visitor.until(lambda: visitor.app.return_code == 0)
    assert (visitor.app.state.chosen_lesson, visitor.app.state.chosen_exercise) == ("12_locks", "ExclusiveLock")


# -- the last page -----------------------------------------------------------------------------------------------------


@pytest.fixture
def own(tmp_path: Path) -> OwnRules:
    """Every rule of the server and of the lock is the learner's, and has passed."""
    server = solutions(tmp_path, *LESSONS, "12_locks")
    return with_verdicts(replace(server, written=server.written | lock_in([tmp_path]).written))


def run_of(own: OwnRules, calls: dict[str, int], trouble: str = "") -> WholeRun:
    events = [
        tr("leader {node} killed", node="n3"),
        tr("{node} elected", node="n2"),
        tr("holder {client} killed", client="c1"),
        tr("{client} has the lock", client="c2"),
    ]
    return WholeRun(own, Counter(calls), [Span(event) for event in events], trouble, COMMAND)


def words_of(run: WholeRun) -> str:
    return " ".join(whole_page(run, None, 80, 24).plain().split())


def test_only_the_rules_that_have_run_are_credited(own: OwnRules):
    words = words_of(run_of(own, {"may_commit": 40, "before": 2}))
    assert "42 calls to 2 of your rules" in words
    assert words.count("✓") == 3, "one for each of the two, and one in the legend"
    assert words.count("○") == len(own.written) - 2 + 1


def test_the_calls_to_a_rule_of_the_library_are_not_the_learners(own: OwnRules):
    del own.written["may_commit"]
    words = words_of(run_of(own, {"may_commit": 40}))
    assert "Only the library's rules have run." in words
    assert "✓" not in words


def test_a_rule_that_has_failed_gets_no_tick_for_running(own: OwnRules):
    with_verdicts(own, may_commit="failed")
    words = words_of(run_of(own, {"may_commit": 40}))
    assert "Still to pass their tests: may_commit." in words
    assert "✓" not in words


def test_untested_rules_are_named_whole_and_not_called_wrong(own: OwnRules):
    with_verdicts(own, **dict.fromkeys(own.written, "untested"))
    words = words_of(run_of(own, dict.fromkeys(own.written, 3)))
    listed, others = re.search(r"Not tested yet: (.*), and (\d+) more\.", words).groups()
    assert listed.split(", ") == list(own.written)[: -int(others)]
    assert not re.search("[?…✓]|Still to pass", words)


@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("work", ["sound", "doubtful", "harmful"])
def test_the_page_fits_a_small_window_with_any_part_chosen(own: OwnRules, work: str, language: str):
    if work != "sound":
        with_verdicts(own, may_commit="failed", succeeds="untested")
    trouble = "Two holders: c1 and c2. " * 6 if work == "harmful" else ""
    with speaking(language):
        run = run_of(own, dict.fromkeys(list(own.written)[::2], 1234), trouble)
        for chosen in (None, *run.parts):
            page = whole_page(run, chosen, 80, 24).plain()
            assert len(page.splitlines()) < 24, f"the keys need a row:\n{page}"
            assert max(map(columns, page.splitlines())) <= 80, page


# -- --mine ------------------------------------------------------------------------------------------------------------


def test_mine_stands_for_the_lessons_wherever_they_are(tmp_path: Path):
    refusal = invoke("zk", "ensemble", "--mine")
    assert (refusal.exit_code, "has found no lesson" in refusal.output) == (2, True)

    book = write(tmp_path / "last term", "may_commit")
    folders = Folders(Preferences.of_user())
    folders.choose(book)
    folders.open(find_lesson("zab"))
    files = commands._with_own_work(())
    assert files == (str(book.exercise),)
    assert commands._ensemble_command(files) == COMMAND
    assert commands._ensemble_command(("progress.json",)) == "consensus-lab zk ensemble --peer progress.json"
