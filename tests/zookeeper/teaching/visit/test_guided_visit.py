"""The guided visit of `zk show`, on real servers with right, wrong and unwritten rules.

`pytest tests/zookeeper/teaching/visit -k right --record` takes the manual's picture again. The servers may
elect another leader in each run, so without --record only the words of that picture are compared.
"""

import asyncio
import re
from pathlib import Path
from typing import TextIO

import pytest

from consensus_lab.zookeeper.shell import show
from consensus_lab.zookeeper.shell.shell import Shell
from consensus_lab.zookeeper.teaching.own_server.parts import LESSONS
from consensus_lab.zookeeper.teaching.own_server.written import OwnRules, rules_in
from consensus_lab.zookeeper.teaching.visit import servers
from consensus_lab.zookeeper.teaching.visit.parts_page import SEATED_PARTS, parts_page
from consensus_lab.zookeeper.teaching.visit.screen import VISITED
from tests.conftest import REPO
from tests.patience import PATIENCE
from tests.tui.screens import on_screen
from tests.tui.test_picture import self_contained
from tests.zookeeper.teaching.own_server.learner import write
from tests.zookeeper.teaching.visit.visitor import Visitor, commit_rule, solutions, visiting, with_verdicts

pytestmark = pytest.mark.long

PICTURE = REPO / "site/pages/assets/visit.svg"
PICTURE_SIZE = (110, 28)
WITHHELD = "on its own disk, but it withholds the confirmation, because"


@pytest.fixture(autouse=True)
def patient_visit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(servers, "PATIENCE", PATIENCE)
    monkeypatch.delenv("NO_COLOR", raising=False)


TREE_RULES = ("next_version", "all_or_nothing", "numbered", "concerned", "missed")
SOUND_TREE = (*(f"your rule {rule}()" for rule in TREE_RULES), "/pizza/cook", "your rule close_session()")


async def until_leader_is_dead(visitor: Visitor, tree_pages: tuple[str, ...] = (), *, is_new: bool = False) -> str:
    """Return the name of the killed server."""
    leader = re.search(r"have elected n(\d)", await visitor.enter(key="pagedown"))[1]
    if is_new:
        await visitor.enter("while it has no leader", "BROADCAST")
    text = await visitor.enter("Created /pizza", "pizza 'hot'", f"★ n{leader}")
    assert ("two of the three servers" in text) == is_new
    for words in tree_pages:
        await visitor.enter(words, tone="ink" if tree_pages is SOUND_TREE else "")
    await visitor.enter(f"n{leader}'s process is gone", "✗ down")
    assert not visitor.app.state.servers.ensemble.servers[int(leader)].runs
    await visitor.enter("get /pizza → 'hot'", tone="green")
    return f"n{leader}"


async def write_survives_its_leader(
    visitor: Visitor, tree_pages: tuple[str, ...] = (), *, is_new: bool = False
) -> None:
    killed = await until_leader_is_dead(visitor, tree_pages, is_new=is_new)
    await visitor.enter("Created /rice", "rice 'hot'", f"{killed} is still down", "✗ down")
    await visitor.enter(f"{killed} is back")


async def picture_waits_for_a_slow_reader(visitor: Visitor) -> None:
    feed = visitor.app.state.servers.feed
    text = visitor.text

    def epochs() -> set[int]:
        return {peer.current_epoch for peer in feed.latest().stretches[-1].end.processes.values()}

    await visitor.until(lambda: len(epochs()) > 1)  # The others have a new leader.
    assert visitor.text == text


async def prompt_leads_back(visitor: Visitor) -> None:
    await visitor.pilot.press("escape")
    for words in ("esc y: back to your rules", "opens a session", "data is temporary"):
        await visitor.sees(words)
    await visitor.pilot.press("escape", "y")
    await visitor.sees("Enter: stop the servers, and go on")
    await visitor.pilot.press("pagedown")  # One click too many must not end a demonstration.
    assert visitor.app.return_code is None


@pytest.mark.soak_only(
    ci_runs="test_a_student_repairs_rules_runs_them_on_real_servers_and_hands_them_in",
    in_file="tests/project/compatibility/test_students_way.py",
    cases=["right"],
)
@pytest.mark.parametrize("rules", ["right", "unwritten"])
@on_screen
async def test_a_sound_rule_prevents_the_loss_that_the_faulty_one_causes(rules: str, tmp_path: Path, request) -> None:
    own = solutions(tmp_path, *LESSONS) if rules == "right" else OwnRules()
    rule = "your may_commit" if own.written else "the library's may_commit"
    takes_picture = request.config.getoption("--record") and rules == "right"
    async with visiting(own, PICTURE_SIZE if takes_picture else (80, 24)) as visitor:
        await write_survives_its_leader(visitor, SOUND_TREE if own.written else ())
        text = await visitor.enter(f"{WITHHELD} {rule}", "no answer", "NETWORK SPLIT")
        assert ("Your rules ran" in text) == bool(own.written)
        if takes_picture:
            screenshot = visitor.app.export_screenshot(title="Run my ZooKeeper", simplify=True)
            PICTURE.write_bytes(self_contained(screenshot).encode())
        await picture_waits_for_a_slow_reader(visitor)
        await visitor.enter(rule, "Node does not exist: /soup", tone="green")

        await visitor.enter("three spare servers")
        text = await visitor.enter("Created /soup", "soup 'hot'", "the faulty may_commit said yes")
        assert text.count("Not durable") == 1
        await visitor.enter("soup LOST", "faulty may_commit", tone="red")

        await visitor.enter("run your truncate" if own.written else "adopted the new leader's log")
        await visitor.enter("zk shell 127.0.0.1:", "zkCli.sh -server 127.0.0.1:", "pizza 'hot'")
        await visitor.enter("kazoo")
        program = visitor.app.screen.page.code
        await asyncio.to_thread(exec, f"{program}; zk.stop(); zk.close()", {})
        await visitor.sees("tea 'hot'")
        text = await visitor.enter("What ran in your ZooKeeper", "You wrote" if own.written else "You have not")
        assert ("does not vouch" in text) == bool(own.written)  # Nobody has tested these solutions.
        await prompt_leads_back(visitor)
        await visitor.pilot.press("5")
        assert ("truncate ×1" in visitor.text) == bool(own.written)  # The old leader has dropped /soup.
        assert (visitor.app.live.warnings, visitor.app.preferences.get(VISITED)) == ([], True)
        await visitor.pilot.press("3", "enter")
    assert visitor.app.state.chosen_lesson == "08_watches"


def test_the_picture_in_the_manual_has_the_words_of_the_visit() -> None:
    assert WITHHELD.replace(" ", "") in PICTURE.read_text("utf-8")


async def loses_a_write(visitor: Visitor) -> None:
    await write_survives_its_leader(visitor)
    await visitor.enter("Created /soup", "your may_commit said yes")
    await visitor.enter("soup LOST", "your may_commit", "Enter: heal", tone="red")
    await visitor.pilot.press("escape")
    await visitor.sees("A committed write is lost")
    assert visitor.text.count("Not durable") == 1
    await visitor.pilot.press("escape", "y")
    await visitor.sees("What went wrong: a confirmed write was lost (see may_commit).")


async def stops_its_server(visitor: Visitor) -> None:
    await visitor.enter("have elected")
    text = await visitor.enter("has stopped: rule may_commit")
    assert "mine.py,line5" in text.replace(" ", "")
    await visitor.pilot.press("escape")
    await visitor.sees("has stopped: rule may_commit")
    await visitor.pilot.press("escape", "y")
    await visitor.sees("What ran in your ZooKeeper")


async def never_commits(visitor: Visitor) -> None:
    await visitor.enter("have elected")
    await visitor.enter("all three servers, but your may_commit does not commit", tone="red")
    await visitor.enter("was never committed (see may_commit)")


async def keeps_a_lone_write(visitor: Visitor) -> None:
    await write_survives_its_leader(visitor)
    await visitor.enter("Created /soup")
    await visitor.enter("soup LOST", tone="red")
    await visitor.enter("get /soup → 'hot'", "that the others lack.", tone="red")  # The learner has no `truncate`.
    await visitor.enter("zk shell")
    await visitor.enter("kazoo")
    await visitor.enter("a confirmed write was lost (see may_commit); one server kept a write")


WRONG_RULES = {
    "hasty": ("return True", loses_a_write),
    "keeping": ("return True", keeps_a_lone_write),
    "raising": ("return self.outstandng", stops_its_server),
    "looping": ("while True: zxid = zxid", stops_its_server),
    "refusing": ("return False", never_commits),
}


@pytest.mark.soak(in_ci=["hasty"], covering="a rule that loses a write")
@pytest.mark.parametrize("kind", WRONG_RULES)
@on_screen
async def test_the_visit_tells_what_a_wrong_rule_really_does(kind: str, tmp_path: Path) -> None:
    body, check = WRONG_RULES[kind]
    own = commit_rule(tmp_path, body)
    if check is keeps_a_lone_write:
        own = own.with_starting_rule("truncate")
    async with visiting(own) as visitor:
        await check(visitor)
        assert not visitor.app.preferences.get(VISITED)


class Impatient(Shell):
    """A shell that doesn't wait half a minute for its session."""

    def __init__(self, servers: str, output: TextIO) -> None:
        super().__init__(servers, output, patience=2)


def zab_with(folder: Path, rule: str, method: str) -> OwnRules:
    solutions(folder, "06_zab")
    return rules_in([write(folder, rule, method).exercise])


async def needs_every_server(visitor: Visitor) -> None:
    await until_leader_is_dead(visitor)
    await visitor.enter("your may_commit does not commit", "a single crash stops every write", tone="red")
    await visitor.enter("with one server down (see may_commit)", "Enter: repair rule may_commit")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(show, "Shell", Impatient)
        await visitor.pilot.press("escape")
        visitor.app.board.enter("create /after 1")
        await visitor.until(lambda: "have not passed their tests: may_commit." in visitor.text)
    assert "TLS" not in visitor.text


async def gets_no_thanks(visitor: Visitor) -> None:
    pages = [await visitor.enter()]
    while "What ran in" not in pages[-1]:
        pages.append(await visitor.enter())
    assert not any("thanks" in page for page in pages)
    assert sum("did no harm here, but it has failed its tests" in page for page in pages) == 2
    assert "does not vouch for your rules that have not passed their tests: may_commit." in pages[-1]


async def never_acknowledges(visitor: Visitor) -> None:
    with_verdicts(visitor.app.state.servers.own, log_proposal="failed", truncate="failed")
    await visitor.enter("have elected")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(servers, "PATIENCE", 5)
        await visitor.enter("have not passed their tests: log_proposal.")  # `truncate` has not been called.
    await visitor.enter("broke off", "Enter: repair rule log_proposal")


FAILED_RULES = {
    "unanimous": ("may_commit", "return len(self.outstanding[arguments[0]]) == 3", needs_every_server),
    "harmless-here": ("may_commit", "return len(self.outstanding[arguments[0]]) >= 2", gets_no_thanks),
    "silent": ("log_proposal", "return", never_acknowledges),
}


@pytest.mark.soak_only(ci_runs="test_the_visit_tells_what_a_wrong_rule_really_does", cases=["unanimous"])
@pytest.mark.parametrize("kind", FAILED_RULES)
@on_screen
async def test_the_last_page_is_true_to_a_rule_that_has_failed_its_tests(kind: str, tmp_path: Path) -> None:
    name, body, check = FAILED_RULES[kind]
    own = zab_with(tmp_path, name, f"def {name}(self, *arguments):\n    {body}")
    async with visiting(with_verdicts(own, **{name: "failed"})) as visitor:
        await check(visitor)


@pytest.mark.soak_only(ci_runs="test_the_visit_tells_what_a_wrong_rule_really_does")
@on_screen
async def test_a_typo_breaks_off_the_visit_and_enter_leads_to_its_repair(tmp_path: Path) -> None:
    typo = "def may_commit(self, zxid):\n    return self.outstandng"
    async with visiting(zab_with(tmp_path, "may_commit", typo)) as visitor:
        await visitor.enter("have elected")
        await visitor.enter("'CommittingLeader' object has no attribute")
        await visitor.enter("The visit broke off", "Enter: repair rule may_commit", "esc commands", "q leave")
        await visitor.pilot.press("enter")
    assert (visitor.app.state.chosen_lesson, visitor.app.state.chosen_exercise) == ("06_zab", "CommittingLeader")


@pytest.mark.soak_only(ci_runs="test_a_learner_leaves_the_script_and_is_told_of_a_tree_that_differs")
@on_screen
async def test_a_learner_who_knows_no_protocol_sees_the_harms_of_the_tree_watches_and_sessions(tmp_path: Path) -> None:
    write(tmp_path, "next_version", "def next_version(self, *versions):\n    return 1\n")
    write(tmp_path, "numbered", "def numbered(self, path, parent):\n    return path + str(parent.child_count)\n")
    write(tmp_path, "concerned", "def concerned(self, path):\n    return []\n")
    write(tmp_path, "missed", "def missed(self, path, seen):\n    pass\n")
    write(tmp_path, "close_session", "def close_session(self, session_id, paths, zxid):\n    return\n")
    harms = (
        "A lost update",
        "library's rule all_or_nothing",
        "chose a name that was taken",
        "never fired",
        "told it nothing",
        "cook",
        "left /pizza/cook",
    )
    async with visiting(rules_in([tmp_path])) as visitor:
        await write_survives_its_leader(visitor, harms, is_new=True)
        await visitor.enter("zk shell 127.0.0.1:")
        await visitor.enter("kazoo")
        blamed = [f"(see {rule})" for rule in ("next_version", "numbered", "concerned", "missed", "close_session")]
        await visitor.enter("a lost update", *blamed, "Enter: repair rule next_version")


FORGETFUL_TREE = """from consensus_lab.zookeeper.core.data_tree import DataTree

class KeepsEphemerals(DataTree):
    def close_session(self, *arguments):
        pass
"""


@on_screen
async def test_a_learner_leaves_the_script_and_is_told_of_a_tree_that_differs(tmp_path: Path) -> None:
    (tmp_path / "mine.py").write_text(FORGETFUL_TREE, encoding="utf-8")
    async with visiting(rules_in([tmp_path / "mine.py"])) as visitor:
        await visitor.pilot.press("enter", "escape")
        await visitor.until(lambda: visitor.app.state.servers.ensemble.leader)
        for line in ("connect leader", "create -e /mine", "close"):
            visitor.app.board.enter(line)
        await visitor.sees("real tree differed from this picture at /mine")
        visitor.app.board.action_parts()
        await visitor.sees("What ran in your ZooKeeper")
        await visitor.sees("real tree differed from this picture at /mine")


def test_the_parts_show_each_verdict_and_fit_a_small_window(tmp_path: Path) -> None:
    own = solutions(tmp_path, "06_zab")
    for name, verdict in {"log_proposal": "passed", "may_commit": "failed"}.items():
        own.written[name] = own.written[name]._replace(verdict=verdict)
    assert "✓✗●●●●● yours" in parts_page(own, None, None, 80, 24).plain()
    for part in SEATED_PARTS:
        page = parts_page(own, {"may_commit": 3, "truncate": 1}, part, 80, 24)
        assert "✓✗●●●●● 4 calls" in page.plain()
        assert all(rule.name in page.plain() for rule in part.rules)
        assert len(page.lines) < 24


@pytest.mark.soak_only(ci_runs="test_a_learner_leaves_the_script_and_is_told_of_a_tree_that_differs")
@on_screen
async def test_the_experiments_on_the_tree_go_on_after_their_sessions_have_expired(tmp_path: Path) -> None:
    async with visiting(solutions(tmp_path, "07_znodes")) as visitor:
        while "next_version()" not in await visitor.enter():
            assert not visitor.app.screen.page.is_setback
        await visitor.lose_sessions()
        await visitor.enter("all_or_nothing()", tone="ink")
