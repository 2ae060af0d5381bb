"""The screens of `zk show --whole`: the experiments of `whole_script`, and then the course's last page."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

from consensus_lab.course.steps.path import next_project
from consensus_lab.course.work.folders import Folders
from consensus_lab.language.sentences import tr
from consensus_lab.tui.board.key_row import Offer, key_row
from consensus_lab.tui.board.sheet import Sheet
from consensus_lab.zookeeper.teaching.own_server.written import WrittenRule
from consensus_lab.zookeeper.teaching.visit.lock_contest import Contest
from consensus_lab.zookeeper.teaching.visit.screen import ChoosingScreen, VisitScreen, trouble_of
from consensus_lab.zookeeper.teaching.visit.state import VisitState
from consensus_lab.zookeeper.teaching.visit.whole_page import WholeRun, whole_page
from consensus_lab.zookeeper.teaching.visit.whole_script import Handover, TreeExperiments


class WholeVisitScreen(VisitScreen):
    """It shows the servers' board first, and the picture of the lock afterwards."""

    def __init__(self, state: VisitState, contest: Contest, keep_command: str) -> None:
        super().__init__(state)
        self._coming_contest = contest  # It becomes `contest` when its picture comes into sight.
        self._keep_command = keep_command

    async def _visit(self) -> None:
        servers = self.state.servers
        contest = self._coming_contest
        tree = TreeExperiments(servers, self, self.state.executor)
        handover = Handover(contest, self)
        await tree.run()
        if tree.is_complete:
            self._turn_to_lock(contest)
            await handover.run()
        trouble, suspects = trouble_of(servers, tree.setback or handover.setback, handover.suspects)
        own = replace(
            servers.own,
            written=servers.own.written | contest.own.written,
            broken=[*servers.own.broken, *contest.own.broken],
        )
        run = WholeRun(own, self._rule_calls(), handover.events, trouble, self._keep_command)
        if self._is_in_sight():
            self.app.switch_screen(LastScreen(self.state, run, suspects))

    def _rule_calls(self) -> Counter[str]:
        return super()._rule_calls() + self._coming_contest.rule_calls()

    def _credited(self) -> list[tuple[str, int]]:
        """Some rules run for every request. The rare ones say more about an experiment, so they come first."""
        return sorted(self._new_calls.items(), key=lambda entry: self._calls[entry[0]])

    def _other_keys(self) -> list[Offer]:
        return []


class LastScreen(ChoosingScreen):
    """The course's last page. Its counts are those at the end of the experiments."""

    def __init__(self, state: VisitState, run: WholeRun, suspects: Sequence[WrittenRule]) -> None:
        super().__init__(state, run.own, run.parts)
        self.run = run
        # A project comes only after the rules have passed their tests.
        self._suspects = [*suspects, *run.rules_with("failed")]
        self._untested = run.rules_with("untested")
        self._project = next_project(Folders(self.app.preferences).find)

    def sheet(self, width: int, height: int) -> Sheet:
        others = [(tr("1-{last} parts", last=len(self.parts)), "move(1)")]
        if self.chosen is not None:
            others.append((tr("esc back"), "back"))
        others.append((tr("q leave"), "app.quit"))
        keys = key_row(self._button(), others, width)
        return whole_page(self.run, self.chosen, width, height).above(keys, height)

    def _way_on(self) -> Offer:
        if self._project is None:
            return super()._way_on()
        return tr("Enter: write a whole protocol, in a project"), f"lesson({self._project.name!r}, '')"
