"""A session: the histories of one world as a tree of branches, and a cursor in one of them.

A choice in the past begins a branch; at the end of a branch it makes that branch longer. No step is ever deleted. Rules
that never end are stopped.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import islice

from consensus_lab.board.branches import next_pick, why_nothing
from consensus_lab.board.deck import Telling
from consensus_lab.kernel import Cost, Violation
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.trace import StepLine
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.catalogue import words_of
from consensus_lab.scenarios.costs import deepest, forced_by_node, messages_by_name, with_the_start
from consensus_lab.scenarios.narration import Poll
from consensus_lab.scenarios.replay import change_in
from consensus_lab.scenarios.time_limit import PATIENCE, time_limit
from consensus_lab.sim import Choice, Impossible, Pick, RuleFailed, World, WorldStep
from consensus_lab.sim.pickers import Diverged, Picker, Seeded
from consensus_lab.sim.reading import BadChoice, read_choice
from consensus_lab.tui.describe import branch_name, describe_error
from consensus_lab.tui.quiz import Votes
from consensus_lab.tui.stops import MOST_RECORDED, MOST_STEPS, OF_INTEREST, Stop


class Session:
    """The branches, and the cursor: a number of steps in the present branch."""

    def __init__(
        self,
        start: World,
        picker: Picker,
        *,
        script: Iterator[WorldStep] = iter(()),  # noqa: B008 - an empty iterator has no state to share
        captions: Mapping[int, list[str]] | None = None,
        name: str = "",
        title: str = "",
        failure: str | None = None,
    ) -> None:
        self.free = False  # a free board has no story: its main branch is the viewer's own, too
        self.picker = picker
        self.captions = captions or {}  # sentences, by the number of steps that stand before them
        self.name = name
        self.title = title
        self.branches = [Branch("main", start)]
        self.branch = self.branches[0]
        self.cursor = 0
        self.notice = ""  # the reason why something could not be done, or the last change of the history
        self.warning = ""  # about the story's file; both views open with it as their notice
        self.polls: dict[int, Poll] = {}  # the questions, by the number of steps before them
        self.votes: dict[int, Votes] = {}  # on those that were asked
        self.telling = Telling(captions=self.captions)  # what the board knows of the story
        self.source = ""  # the opened scenario or file
        self.recorded: Sequence[StepLine] = ()  # the lines of a trace, to which its steps are compared
        self.change: tuple[int, str] | None = None  # the first step that is not as recorded, and how it differs
        self.failure = failure  # why the script, or the trace, could not be followed to its end
        self._script = in_time(script)
        self._ended: int | None = None  # the number of steps of the script; known when it has been read
        self._checked: dict[int, tuple[World, tuple[Violation, ...]]] = {}  # by id: the entry keeps its world alive

    # -- what there is to see ----------------------------------------------------------------------------------------

    @property
    def start(self) -> World:
        return self.branch.start

    @property
    def steps(self) -> list[WorldStep]:
        """The steps of this branch, as far as they are known."""
        return self.branch.steps

    @property
    def world(self) -> World:
        return self.branch.world_at(self.cursor)

    @property
    def before(self) -> World:
        """The world before the last step."""
        return self.branch.world_at(max(self.cursor - 1, 0))

    @property
    def step(self) -> WorldStep | None:
        """The step that led to where the cursor stands."""
        return self.steps[self.cursor - 1] if self.cursor else None

    @property
    def upcoming(self) -> WorldStep | None:
        """The step after the cursor, if this history has one."""
        self._load_up_to(self.cursor + 1)
        return self.steps[self.cursor] if self.cursor < len(self.steps) else None

    @property
    def suggestion(self) -> Choice | None:
        """The step that comes next unless the viewer chooses another: the recorded one, else the picker's."""
        if self.upcoming is not None:
            return self.upcoming.choice
        pick = self._pick(self.world)
        return pick.choice if pick else None

    def narration(self, cursor: int | None = None, branch: Branch | None = None) -> list[str]:
        """The sentences of the script after so many steps of a branch: by default, where the cursor is."""
        at = self.cursor if cursor is None else cursor
        return self.captions.get(at, []) if (branch or self.branch).is_the_story(at) else []

    @property
    def last_narration(self) -> tuple[int, list[str]]:
        """The last sentences up to the cursor, and the number of steps before them."""
        at = max((at for at in self.captions if at <= self.cursor and self.branch.is_the_story(at)), default=0)
        return at, self.narration(at)

    def telling_of(self, branch: Branch) -> Telling:
        """As much of the story as fits this branch."""
        return self.telling.up_to(0 if self.free else branch.narrated, branch.left)

    @property
    def violations(self) -> tuple[Violation, ...]:
        """The invariants that the world at the cursor violates."""
        return self.violations_at(self.cursor)

    @property
    def cost(self) -> Cost:
        """The cost of the steps up to the cursor."""
        known = self.branch.costs
        for step in self.steps[len(known) - 1 : self.cursor]:
            messages, forced = known[-1]
            known.append((messages + messages_by_name((step,)).total(), forced + forced_by_node((step,)).total()))
        messages, forced = known[self.cursor]
        depth = deepest(self.world)
        cost = Cost(messages=messages, forced=forced, delays=depth, round_trips=depth // 2)
        return with_the_start(cost, self.start)

    def violations_at(self, cursor: int) -> tuple[Violation, ...]:
        """The invariants that are violated after this number of steps."""
        return self.violations_in(self.branch.world_at(cursor))

    def violations_in(self, world: World) -> tuple[Violation, ...]:
        if id(world) not in self._checked:
            self._checked[id(world)] = world, world.violations()
        return self._checked[id(world)][1]

    def falls(self, cursor: int) -> bool:
        """Whether an invariant that held before is violated by the step that led here."""
        fallen = {violation.invariant.name for violation in self.violations_at(cursor)}
        return bool(fallen) and not fallen <= {v.invariant.name for v in self.violations_at(max(cursor - 1, 0))}

    @property
    def failed_here(self) -> bool:
        """Whether the cursor is where the script or the trace could not be followed any further."""
        return self.failure is not None and self.cursor == self._ended and self.branch.is_the_story(self.cursor)

    # -- questions ---------------------------------------------------------------------------------------------------
    # A question is asked whenever one comes to the step that it stands before. Its answer is shown with the first
    # narration after it, because that is where a story proves it.

    @property
    def open_questions(self) -> list[int]:
        """The questions that this branch comes to, by the number of steps before them."""
        return sorted(at for at in self.polls if self.branch.is_the_story(at + 1))

    def take_votes(self, at: int, votes: Votes) -> None:
        """The question after so many steps has been asked. Passing it again without a vote keeps the earlier votes."""
        if any(votes.counts) or at not in self.votes:
            self.votes[at] = votes

    @property
    def proofs(self) -> list[tuple[int, Votes]]:
        """The questions that were asked and that this branch answers, each with the number of steps that it takes."""
        end = len(self.branches[0].steps)
        found = [(min((k for k in self.captions if k > at), default=end), votes) for at, votes in self.votes.items()]
        return [(steps, votes) for steps, votes in found if self.branch.is_the_story(steps)]

    @property
    def score(self) -> tuple[int, int]:
        """The right votes and all votes, of the questions whose answers have been shown."""
        shown = [votes for votes in self.votes.values() if votes.revealed]
        return sum(votes.counts[votes.poll.right] for votes in shown), sum(sum(votes.counts) for votes in shown)

    # -- loading -----------------------------------------------------------------------------------------------------

    def load(self, most: int = sys.maxsize) -> int:
        """Read more steps of the script into the main branch, up to this number. Returns the number of steps read."""
        if not self.loading:
            return 0
        main = self.branches[0].steps
        before = len(main)
        try:
            main.extend(islice(self._script, min(most, sys.maxsize)))
        except (Diverged, RuleFailed, Impossible, TimeLimit) as error:
            self.failure = describe_error(error)
        count = len(main) - before
        if self.change is None and self.recorded:
            lines = zip(self.recorded[before:], main[before:], strict=False)
            found = ((number, change_in(line, step)) for number, (line, step) in enumerate(lines, before + 1))
            self.change = next(((number, change) for number, change in found if change), None)
        if count < most:
            self._ended = len(main)
        return count

    def _load_up_to(self, steps: int) -> None:
        if steps > len(self.steps) and self.branch is self.branches[0]:
            self.load(steps - len(self.steps))

    @property
    def loading(self) -> bool:
        """Whether the script may have more steps."""
        return self._ended is None

    # -- moving ------------------------------------------------------------------------------------------------------

    def goto(self, cursor: int) -> None:
        """Move the cursor to the state after this number of steps, or to the nearest end of the branch."""
        self.notice = ""
        self._load_up_to(cursor)
        if cursor <= 0 < self.cursor:
            self.votes.clear()  # those of a rehearsal are not the votes of the class
        self.cursor = max(0, min(cursor, len(self.steps)))
        self.branch.seen = max(self.branch.seen, self.cursor)

    def back(self) -> None:
        self.goto(self.cursor - 1)

    def end(self) -> None:
        self.load()
        self.goto(len(self.steps))

    def forward(self) -> bool:
        """One step forward: the recorded step, or else the picker's choice. False if nothing can happen."""
        step = self._step_after(self.cursor, self.world)
        if step is None:
            self.notice = self.notice or why_nothing(self.world)
            return False
        self._arrive([step])
        return True

    def _step_after(self, cursor: int, world: World) -> WorldStep | None:
        """The step after this number of steps, which led to this world. The branch stays as it is."""
        if cursor == len(self.steps):
            self._load_up_to(cursor + 1)
        if cursor < len(self.steps):
            return self.steps[cursor]
        pick = self._pick(world)
        return self._perform(world, pick) if pick else None

    def _arrive(self, passed: Sequence[WorldStep]) -> None:
        """Go past these steps from the cursor on; those that the branch does not have yet make it longer."""
        self.steps.extend(passed[len(self.steps) - self.cursor :])
        self.goto(self.cursor + len(passed))

    def run_until(self, *stops: Stop, at_narration: bool = False) -> bool:
        """Go on to the first step after which one of these holds; `at_narration`: narration stops it, too.

        False if that does not happen in the recorded steps, nor in MOST_STEPS after them. Then nothing has changed, and
        a notice says what was expected.
        """
        self.notice, passed = "", list[WorldStep]()
        most = min(len(self.steps) - self.cursor, MOST_RECORDED) + MOST_STEPS
        while len(passed) < most:
            before = passed[-1].world if passed else self.world
            step = self._step_after(self.cursor + len(passed), before)
            if step is None:
                break
            passed.append(step)
            is_narrated = at_narration and self.narration(self.cursor + len(passed))
            if is_narrated or any(stop.holds(before, step) for stop in stops):
                self._arrive(passed)
                return True
        missed = tr(" or ").join(stop.text for stop in stops)
        if len(passed) == most:
            self.notice = tr("That does not happen in the next {most:,} steps: {missed}.", most=most, missed=missed)
        else:
            self.notice = self.notice or tr("The run ends before this happens: {missed}.", missed=missed)
        return False

    def seek(self, direction: int) -> None:
        """Go to the next (1) or previous (-1) place where a reader would stop."""
        if direction > 0:
            named = replace(OF_INTEREST, text=tr("a fault, a decision, a new leader or narration"))
            self.run_until(named, at_narration=True)
            return
        at, world_at = self.cursor - 1, self.branch.world_at
        while at > 0 and not (self.narration(at) or OF_INTEREST.holds(world_at(at - 1), self.steps[at - 1])):
            at -= 1
        self.goto(at)

    def follow(self, direction: int) -> None:
        """Go to the next (1) or previous (-1) sentences of the story, however many steps that takes."""
        captioned = [at for at in self.captions if self.narration(at)]
        if direction < 0:
            self.goto(max((at for at in captioned if at < self.cursor), default=0))
        elif after := [at for at in captioned if at > self.cursor]:
            self.goto(min(after))
        else:
            self.end()
            self.notice = tr("The story has no further narration. This is its end.")

    # -- choosing ----------------------------------------------------------------------------------------------------

    def take(self, choice: Choice, at: int | None = None) -> bool:
        """Take this step now, at this virtual time. In the past it begins a branch, unless one has this step."""
        if self.upcoming is None:
            if step := self._perform(self.world, Pick(choice, at)):
                self._arrive([step])
            return step is not None
        for branch in sorted(self.branches, key=lambda branch: branch is not self.branch):
            is_alike = len(branch.steps) > self.cursor and branch.world_at(self.cursor) is self.world
            if is_alike and branch.steps[self.cursor].choice == choice:
                self.branch = branch
                self.goto(self.cursor + 1)
                return True
        return self._fork(Pick(choice, at))

    def _fork(self, pick: Pick) -> bool:
        parent, name = self.branch.name, branch_name(pick.choice)
        is_done = self.branch_off(self.cursor, [pick], name)
        if is_done:
            news = "A new branch from here: {name}. What happened before is kept in '{parent}'."
            self.notice = tr(news, name=name, parent=parent)
        return is_done

    def branch_off(self, keep: int, picks: Sequence[Pick], name: str) -> bool:
        """Go to the end of a new branch: so many steps of this one, and then these choices. False if one fails."""
        branch = self.branch.fork(keep, name)
        for pick in picks:
            step = self._perform(branch.world_at(len(branch.steps)), pick)
            if step is None:
                return False
            branch.steps.append(step)
        self.branches.append(branch)
        self.branch = branch
        self.goto(len(branch.steps))
        return True

    def repeat(self, steps: Sequence[WorldStep], root: Branch | None = None) -> str | None:
        """Take these steps from the beginning, as far as they are still possible. Return why the rest is not."""
        self.branch = root or self.branches[0]
        self.goto(0)
        words = words_of(self.start.cast)
        for step in steps:
            try:
                choice = read_choice(str(step.choice), self.world, words, by_name=True)
            except (Impossible, BadChoice) as error:
                return tr("after step {cursor}, {error}", cursor=self.cursor, error=error)
            if not self.take(choice, step.now):
                return tr("after step {cursor}, {notice}", cursor=self.cursor, notice=self.notice)
        return None

    def _perform(self, world: World, pick: Pick) -> WorldStep | None:
        """The step that this choice makes of a world. If it cannot, a notice says why."""
        try:
            with time_limit(PATIENCE):
                return world.step(pick.choice, pick.at)
        except (Impossible, RuleFailed, TimeLimit) as error:
            self.notice = describe_error(error)
            return None

    def _pick(self, world: World) -> Pick | None:
        try:
            return next_pick(world, self.picker)
        except Diverged as error:
            self.notice = describe_error(error)
            return None

    def switch(self, branch: Branch) -> None:
        """Go to another branch, as far as it was seen."""
        self.branch = branch
        self.goto(branch.seen)
        self.notice = tr("Now in branch '{name}'.", name=branch.name)

    def turn(self, direction: int) -> None:
        """Go to the next or the previous branch."""
        if len(self.branches) == 1:
            self.notice = tr("There is only one branch. Step back and choose another step to create a new one.")
            return
        self.switch(self.branches[(self.branches.index(self.branch) + direction) % len(self.branches)])


def in_time(steps: Iterator[WorldStep]) -> Iterator[WorldStep]:
    """The same steps, with a time limit for each."""
    while True:
        with time_limit(PATIENCE):
            step = next(steps, None)
        if step is None:
            return
        yield step


@dataclass(eq=False)
class Branch:
    """One history. Its first `shared` steps are those of its parent, the branch in which it began."""

    name: str
    start: World  # that of its parent, unless an experiment has changed the cast
    steps: list[WorldStep] = field(default_factory=list)
    parent: Branch | None = None
    shared: int = 0
    seen: int = 0  # the number of its steps that the viewer has seen
    costs: list[tuple[int, int]] = field(default_factory=lambda: [(0, 0)])  # messages and forced writes so far
    left: int | None = None  # the number of steps after which it is no longer the story, in any order
    saved: int = 0  # the number of its steps that are in a file

    @property
    def narrated(self) -> int | None:
        """Up to which step the narration of the script fits this history; None: to its end."""
        if self.parent is None:
            return None
        above = self.parent.narrated
        return self.shared if above is None else min(self.shared, above)

    def is_the_story(self, steps: int) -> bool:
        """Whether it has so many steps in common with the story."""
        return self.parent is None or (steps <= self.shared and self.parent.is_the_story(steps))

    def world_at(self, steps: int) -> World:
        """The world after this number of steps."""
        return self.steps[steps - 1].world if steps else self.start

    def fork(self, at: int, name: str) -> Branch:
        """Another history that begins with the first `at` steps of this one."""
        left = at if self.left is None else min(at, self.left)
        return Branch(name, self.start, self.steps[:at], self, at, at, self.costs[: at + 1], left)


class LiveSession(Session):
    """Follows a run that still goes on elsewhere. Its main branch grows; the viewer's own steps fork.

    `news` returns the steps that have come since it was last asked, and `goes_on` whether more may come.
    """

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
        self.lags: Callable[[], bool] = lambda: False  # whether `news` has held some steps back
        self.grow()

    def grow(self, jumps: bool = True) -> bool:
        """Add what is new, and return whether there was anything. With `jumps`, a viewer at the end stays there."""
        at_the_end, splits = self._is_at_the_end, len(self.telling.splits)
        news = self._news()
        self.branches[0].steps.extend(news)
        if at_the_end and news and jumps:
            self.goto(len(self.steps))
        return bool(news) or len(self.telling.splits) > splits  # a partition of real servers is no step

    @property
    def sign(self) -> str:
        """Whether what is in sight is live. Empty on a branch of the viewer's own."""
        if self.branch is not self.branches[0]:
            return ""
        if not self.goes_on():
            return tr("has ended")
        if not self._is_at_the_end:
            return tr("○ past · end: live")
        return tr("○ catching up") if self.lags() else tr("● live")

    @property
    def present(self) -> str:
        """Why there is no next step."""
        if self.goes_on():
            return tr("This is the present: the next step is shown as soon as it happens.")
        return tr("This is the end: no more steps will come.")

    @property
    def _is_at_the_end(self) -> bool:
        return self.branch is self.branches[0] and self.cursor == len(self.steps)

    def _step_after(self, cursor: int, world: World) -> WorldStep | None:
        if self.branch is self.branches[0] and cursor == len(self.steps):
            self.notice = self.present
            return None
        return super()._step_after(cursor, world)

    def take(self, choice: Choice, at: int | None = None) -> bool:
        return self._fork(Pick(choice, at)) if self._is_at_the_end else super().take(choice, at)
