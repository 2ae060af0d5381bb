"""A learner at the screen of `zk show --guided`, without a terminal but with real servers."""

import asyncio
from collections.abc import AsyncIterator, Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, closing, nullcontext
from dataclasses import dataclass
from pathlib import Path

import psutil
from textual.pilot import Pilot

from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.zookeeper.teaching.own_server.lock_words import CLIENTS
from consensus_lab.zookeeper.teaching.own_server.own_lock import OwnLock
from consensus_lab.zookeeper.teaching.own_server.written import OwnRules, Verdict, rules_in
from consensus_lab.zookeeper.teaching.visit.app import VisitApp, WholeApp
from consensus_lab.zookeeper.teaching.visit.lock_contest import Contest
from consensus_lab.zookeeper.teaching.visit.screen import ChoosingScreen, PartsScreen
from consensus_lab.zookeeper.teaching.visit.servers import temporary_servers
from consensus_lab.zookeeper.teaching.visit.whole_script import CONTENDERS
from tests.conftest import REPO
from tests.patience import PATIENCE
from tests.tui.screens import screen_text

COMMIT_RULE = """from consensus_lab.protocols.zab.peer import Peer

class Mine(Peer):
    def may_commit(self, zxid):
        {body}
"""


def solutions(folder: Path, *lessons: str) -> OwnRules:
    for lesson in lessons:
        (folder / lesson).mkdir()
        (folder / lesson / "exercise.py").write_bytes((REPO / "lessons" / lesson / "solution.py").read_bytes())
    return rules_in([folder])


def commit_rule(folder: Path, body: str) -> OwnRules:
    """The body is in line 5 of mine.py."""
    file = folder / "mine.py"
    file.write_text(COMMIT_RULE.format(body=body), encoding="utf-8")
    return rules_in([file])


def with_verdicts(own: OwnRules, **verdicts: Verdict) -> OwnRules:
    """These rules get these verdicts, and all others have passed."""
    for name, rule in own.written.items():
        own.written[name] = rule._replace(verdict=verdicts.get(name, "passed"))
    return own


@dataclass
class Visitor:
    app: VisitApp
    pilot: Pilot[None]

    @property
    def text(self) -> str:
        return " ".join(screen_text(self.app).split())

    async def until(self, happened: Callable[[], object]) -> None:
        try:
            async with asyncio.timeout(PATIENCE):
                while not happened():  # noqa: ASYNC110 - other processes give no event
                    await asyncio.sleep(0.1)
        except TimeoutError:
            raise AssertionError(f"it never happened:\n{screen_text(self.app)}") from None
        await self.pilot.pause()

    async def sees(self, words: str) -> None:
        await self.until(lambda: words in " ".join(self.app.screen.canvas.sheet.plain().split()))

    async def lose_sessions(self, *spared: int) -> None:
        """Do to the screen's own clients what a long Ctrl-Z does."""
        control = self.app.state.servers.ensemble.control
        for session in await asyncio.to_thread(control.sessions):
            if session.id not in spared:
                await asyncio.to_thread(control.expire_session, session.id)

    async def enter(self, *expected: str, tone: str = "", key: str = "enter") -> str:
        """Press the key, wait for the next page, and return its text, which must have these words and this tone."""
        await self.pilot.press(key)
        await self.until(lambda: isinstance(self.app.screen, ChoosingScreen) or self.app.screen.page)
        text = self.text
        assert all(words in text for words in expected), screen_text(self.app)
        assert not any(words in text for words in ("0x", "too small", "lost track")), screen_text(self.app)
        assert len(self.app.screen.canvas.sheet.lines) <= self.app.size.height, screen_text(self.app)
        assert not tone or self.app.screen.page.tone == tone, screen_text(self.app)
        return text


@asynccontextmanager
async def visiting(
    own: OwnRules, size: tuple[int, int] = (80, 24), lock: OwnLock | None = None, *, is_whole: bool = False
) -> AsyncIterator[Visitor]:
    """Leaving the block checks that no process is left."""
    children_before = set(psutil.Process().children())
    with (
        temporary_servers(own) as servers,
        ThreadPoolExecutor(max_workers=1) as executor,
        closing(Contest(servers, lock, CONTENDERS if is_whole else CLIENTS)) if lock else nullcontext() as contest,
    ):
        if is_whole:
            app = WholeApp(contest, executor, Preferences(), "consensus-lab zk ensemble --mine")
        else:
            app = VisitApp(servers, executor, Preferences(), contest)
        async with app.run_test(size=size) as pilot:
            visitor = Visitor(app, pilot)
            await visitor.until(lambda: isinstance(app.screen, PartsScreen) or getattr(app.screen, "page", None))
            yield visitor
    assert set(psutil.Process().children()) <= children_before
