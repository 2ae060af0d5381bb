"""`zk show --lock` and `zk run --lock`, with real servers and clients, on right and wrong locks."""

import asyncio
import re
import subprocess
import sys
from pathlib import Path

import pytest

from consensus_lab.zookeeper.teaching.own_server.own_lock import lock_in
from consensus_lab.zookeeper.teaching.own_server.written import OwnRules
from consensus_lab.zookeeper.teaching.visit import servers
from tests.patience import PATIENCE
from tests.tui.screens import on_screen
from tests.zookeeper.teaching.own_server.learner import line_with, write
from tests.zookeeper.teaching.visit.visitor import Visitor, solutions, visiting

pytestmark = pytest.mark.long

RUN_LOCK = [sys.executable, "-m", "consensus_lab", "zk", "run", "--lock"]


@pytest.fixture(autouse=True)
def patient_visit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(servers, "PATIENCE", PATIENCE)


@pytest.mark.soak_only(
    ci_runs="test_a_student_repairs_rules_runs_them_on_real_servers_and_hands_them_in",
    in_file="tests/project/compatibility/test_students_way.py",
)
@on_screen
async def test_the_learners_lock_survives_four_faults_on_the_learners_servers(tmp_path: Path) -> None:
    own = solutions(tmp_path, "07_znodes", "08_watches", "09_sessions", "12_locks")
    async with visiting(own, lock=lock_in([tmp_path])) as visitor:
        ensemble = visitor.app.state.servers.ensemble
        # The step on waiting in line already begins with the solution's `wait_until_gone`.
        assert "stand_in_line, before, takes." in visitor.text
        leader = re.search(r"★ leader n(\d)", visitor.text)[1]
        await visitor.enter("c1 holds the lock", "waits for c1", "waits for c2", "#0 c1 #1 c2 #2 c3")
        text = await visitor.enter("✗ killed", "/lock: #1 c2 #2 c3", tone="green")
        assert "needless" not in text
        assert not visitor.app.contest.clients[0].runs
        await visitor.enter(f"✗ n{leader} is down", "✓ c2 #1 ✓ c2 #1")
        await visitor.enter("your rule stand_in_line()", "waits for c3")
        contest = visitor.app.contest
        assert [contest.owner_of(node).name for node in contest.line] == ["c2", "c3", "c4"]
        assert [client.name for client in contest.clients if client.holds] == ["c2"]
        await visitor.enter("thinks it holds", "c3 holds the lock")
        await visitor.enter("your rule takes() rejected", "✓ c3 #2 ✗ c2 #1 rejected", "session expired")
        await visitor.enter("c4 has it", "have not passed their tests")
        assert all(ensemble.rule_calls()[rule] for rule in ("numbered", "close_session", "concerned", "missed"))
        await visitor.enter("KazooClient", "Your lock at work", "does not vouch", "Enter: stop the servers")
        command = [sys.executable, "-c", visitor.app.screen.page.code]
        token = await asyncio.to_thread(subprocess.check_output, command, timeout=PATIENCE)
        assert token.strip() == b"0"
        await visitor.pilot.press("r")
        await visitor.until(lambda: visitor.app.screen.page)
        assert "is down" not in await visitor.enter("c1 holds the lock", "/lock2: #0 c1 #1 c2 #2 c3")


@pytest.mark.soak_only(ci_runs="test_a_wrong_rule_shows_its_harm_and_enter_opens_it")
@on_screen
async def test_a_clicker_leads_on_and_back_and_blanks_the_screen() -> None:
    async with visiting(OwnRules(), lock=lock_in([])) as visitor:
        present = await visitor.enter("c1 holds the lock", key="pagedown")
        await visitor.pilot.press("pageup", "pageup")
        assert "Tickets in /lock: none" in visitor.text
        assert "an earlier page" in visitor.text
        theme = visitor.app.theme
        await visitor.pilot.press("T", "full_stop")
        assert visitor.app.theme != theme
        assert visitor.text == ""
        await visitor.pilot.press("pagedown", "pagedown")  # The first key only ends the blank screen.
        assert visitor.text == present


async def leave(visitor: Visitor) -> None:
    await visitor.pilot.press("enter")
    await visitor.until(lambda: visitor.app.return_code == 0)


CREATE = "(await again(self.zk.create, '/lock/a__lock__', ephemeral={}, sequence=True))[6:]"
AHEAD = "(name for name in await again(self.zk.get_children, self.path) if number(name) < number(self.mine))"
WRONG_RULES = {
    "herding": (f"async def before(self):\n    return min({AHEAD}, key=number, default=None)", "wake-up (see before)"),
    "impatient": ("async def before(self):\n    print('first!')", "Two holders: c1 and c2"),
    "looping": ("async def before(self):\n    while True: self = self", "c1 has stopped with TimeLimit"),
    "twice": (f"async def stand_in_line(self):\n    return {CREATE.format(True)}", "waits for itself"),
    "persistent": (f"async def stand_in_line(self):\n    return {CREATE.format(False)}", "ticket is not ephemeral"),
    "strict": ("def takes(self, write):\n    return write.token > self.newest", "although c2 holds the lock"),
    "lenient": ("def takes(self, write):\n    return write.token >= 0", "has accepted c2's late write"),
    "raising": ("def takes(self, write):\n    return write.number", "The store has stopped with AttributeError"),
}


@pytest.mark.soak(in_ci=["impatient"], covering="two holders, and the way back to the rule")
@pytest.mark.parametrize("kind", WRONG_RULES)
@on_screen
async def test_a_wrong_rule_shows_its_harm_and_enter_opens_it(kind: str, tmp_path: Path) -> None:
    method, harm = WRONG_RULES[kind]
    rule = re.search(r"def (\w+)", method)[1]
    lock = lock_in([write(tmp_path, rule, method).exercise])
    async with visiting(OwnRules(), lock=lock) as visitor:
        while not (visitor.app.screen.page.is_setback or visitor.app.screen.page.code):
            assert "have survived" not in await visitor.enter() or kind == "herding"  # That only wastes time.
        assert harm in visitor.text
        await leave(visitor)
    assert (visitor.app.state.chosen_lesson, visitor.app.state.chosen_exercise) == (
        "12_locks",
        lock.written[rule].exercise,
    )


@pytest.mark.soak_only(ci_runs="test_a_wrong_rule_shows_its_harm_and_enter_opens_it")
def test_zk_run_names_the_line_of_an_exception(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHONIOENCODING", "utf-8")  # A pipe on Windows has another encoding.
    book = write(tmp_path, "wait_until_gone", "async def wait_until_gone(self, name):\n    await self.zk.exsts(name)\n")
    result = subprocess.run([*RUN_LOCK, tmp_path], capture_output=True, encoding="utf-8", timeout=PATIENCE)
    assert (result.returncode, result.stderr) == (1, f"Your rules come from {book.exercise}.\n")
    assert "c1: holds the lock | c2: ✗ exception" in result.stdout
    assert f"(12_locks/exercise.py, line {line_with('exsts', book)})" in result.stdout


@pytest.mark.soak_only(ci_runs="test_a_wrong_rule_shows_its_harm_and_enter_opens_it")
@on_screen
async def test_the_visit_outlives_its_own_session_and_blames_only_rules_that_have_run(tmp_path: Path) -> None:
    own = solutions(tmp_path, "08_watches", "12_locks")
    write(tmp_path, "stand_in_line", "async def stand_in_line(self):\n    await self.zk.sleep(3600)")
    async with visiting(own, lock=lock_in([tmp_path])) as visitor:
        contest = visitor.app.contest
        await visitor.lose_sessions(*(client.report.session for client in contest.clients))
        contest.clients[0].tell("acquire")
        await contest.until(contest.rule_calls, "No rule was called.")
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(servers, "PATIENCE", 0)
            await visitor.enter()
        page = visitor.app.screen.page
    assert page.is_setback
    suspects = page.sentence.rpartition(": ")[2]
    assert suspects == "stand_in_line."
