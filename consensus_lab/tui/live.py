"""A session that follows a run which still goes on elsewhere. Its main branch grows; the viewer's own steps fork."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from consensus_lab.board.deck import Telling
from consensus_lab.language.sentences import tr
from consensus_lab.sim import Choice, World, WorldStep
from consensus_lab.sim.pickers import Seeded
from consensus_lab.sim.world import Pick
from consensus_lab.tui.describe import branch_name
from consensus_lab.tui.session import Session


class LiveSession(Session):
    """`news` returns the steps that have come since it was last asked, and `goes_on` whether more may come."""

    def __init__(
        self,
        start: World,
        news: Callable[[], Sequence[WorldStep]],
        captions: Mapping[int, list[str]],
        title: str,
        goes_on: Callable[[], bool] = lambda: True,
    ) -> None:
        super().__init__(start, Seeded(1), name=f"{start.cast.protocol}/live", title=title)
        self.captions, self.telling = captions, Telling(captions=captions)  # there will be more
        self._news, self.goes_on = news, goes_on
        self.grow()

    def grow(self) -> bool:
        """Add what is new. A viewer who is at the end stays there. Returns whether there was anything."""
        at_the_end, splits = self._is_at_the_end, len(self.telling.splits)
        news = self._news()
        self.branches[0].steps.extend(news)
        if at_the_end and news:
            self.goto(len(self.steps))
        return bool(news) or len(self.telling.splits) > splits  # a partition of real servers is no step

    @property
    def sign(self) -> str:
        """Whether what is in sight is live. Empty on a branch of the viewer's own."""
        if self.branch is not self.branches[0]:
            return ""
        if not self.goes_on():
            return tr("has ended")
        return tr("● live") if self._is_at_the_end else tr("○ the past · end: live")

    @property
    def present(self) -> str:
        """Why there is no next step."""
        if self.goes_on():
            return tr("This is the present: the next step is shown as soon as it happens.")
        return tr("This is the end: no server runs any more.")

    @property
    def _is_at_the_end(self) -> bool:
        return self.branch is self.branches[0] and self.cursor == len(self.steps)

    def _step_after(self, cursor: int, world: World) -> WorldStep | None:
        if self.branch is self.branches[0] and cursor == len(self.steps):
            self.notice = self.present
            return None
        return super()._step_after(cursor, world)

    def take(self, choice: Choice, at: int | None = None) -> bool:
        if self._is_at_the_end:
            return self._append(self.branch.fork(self.cursor, branch_name(choice)), Pick(choice, at))
        return super().take(choice, at)
