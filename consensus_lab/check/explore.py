"""Search all runs of a cast within a bound: ``explore(cast, crashes=1).always(*INVARIANTS)``.

`explore` makes an `Exploration`: a cast, a bound, and settings of the search. Each question (`always`, `sometimes`,
`quiescent`, `eventually`) is a search of its own, and its answer is a `Verdict`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import chain
from typing import Any

from consensus_lab.check.claims import (
    PREDICATE,
    Always,
    Claim,
    Predicate,
    Quiescent,
    Sometimes,
    as_invariant,
    in_words,
)
from consensus_lab.check.engine.aspects import AspectNotTracked, Aspects, is_shipped, repeats_left_out
from consensus_lab.check.engine.bounds import FAULTS, Bound, Budget, NetworkKind, Timers
from consensus_lab.check.engine.evaluator import Sees, StateEvaluator
from consensus_lab.check.engine.packed_state import LimitReached
from consensus_lab.check.engine.partial_order import search_without_ignored_messages
from consensus_lab.check.engine.search import INTERRUPT, DepthFirst, Order, Progress, RandomWalks, Tell
from consensus_lab.check.engine.select_engine import (
    Engine,
    Searching,
    refuse_unless_there,
    run,
    run_to_its_end,
    usable_cores,
)
from consensus_lab.check.engine.state_space import Space
from consensus_lab.check.engine.unbounded_fields import suspects
from consensus_lab.check.idle_claims import NEVER, NO_RULE_RAN, ONLY_NONE, Doubt, Searched, only_returns_none
from consensus_lab.check.liveness import Eventually, Fairness, LivenessSearch, extra_bounds, tell_run
from consensus_lab.check.shared_state import SharedChanges, watching
from consensus_lab.check.stages import Beginning, EarlierStages, Stage, StageFailed, extended
from consensus_lab.check.story import Story, tell_failure, tell_story
from consensus_lab.check.symmetry import freeze_by_destination, search_up_to_symmetry
from consensus_lab.check.verdict import EVERY_CLAIM, Falsified, NotProved, Ruling, Unjudged, Verdict
from consensus_lab.check.watched_claims import watched
from consensus_lab.kernel import Cast, Invariant, Links
from consensus_lab.kernel.invariant import Commute, Unseen
from consensus_lab.sim import RuleFailed, World, WorldStep

Reduction = Callable[[Space, Callable[[], StateEvaluator], Budget, Tell], tuple[Searching, str]]
"""A search that leaves out states which make no difference. Returns it with what the verdict must say about that."""


def explore(
    cast: Cast,
    *,
    crashes: int = 0,
    losses: int = 0,
    duplicates: int = 0,
    cuts: int = 0,
    resets: int = 0,
    wipes: int = 0,
    timeouts: int | None = None,
    timers: Timers = "any",
    recover: bool = True,
    steps: int | None = None,
    network: NetworkKind | None = None,
    copies: int = 1,
    skip_ignored: bool | None = None,
    states: int | None = 2_000_000,
    seconds: float | None = None,
    memory: float | None = None,
    prune: Predicate | None = None,
    commute: Commute | None = None,
    sees: Sees | None = None,
    engine: Engine = "auto",
    workers: int | None = 1,
) -> Exploration:
    """All runs of `cast` with at most this many faults of each kind, which may happen at any moment.

    - `wipes`: disks that are lost while their node is down. `recover`: whether a crashed node may restart.
    - `timeouts`: how many timers may fire in all; None: any number. `timers`: they fire at "any" time, or "late", only
      when nothing else can happen.
    - `steps`: the longest run. `network`: "bag", "set" or "fifo" instead of the cast's own links. `copies` and
      `skip_ignored`: see `bounds.Bound`.
    - `states`, `seconds`, `memory` (megabytes of this process): limits. If one is reached, nothing is proved.
    - `prune`: a predicate; the search does not go on from states where it holds.
    - `commute`: whether two decisions of different nodes may be seen in either order. By default the search tracks
      as much of their order as the invariants read.
    - `sees`: the fields of a process that the invariants read, as a value, so that they are asked less often. The
      search learns by itself which processes, journals and decisions they read.
    - `engine`: "python", "numpy", or "auto": see `engine.select_engine`. `workers`: the cores for numpy; None: all.

    Nothing is searched until you ask a question such as `.always(...)`. Raises ValueError for an invalid bound.
    """
    kind: NetworkKind = network or cast.links.value
    skips = kind == "set" if skip_ignored is None else skip_ignored
    most = (crashes, losses, duplicates, cuts, resets, wipes, timeouts)
    bound = Bound(*most, kind, copies, skips, timers, recover, steps)
    played = replace(cast, links=Links.FIFO if kind == "fifo" else Links.BAG)
    refuse_unless_there(engine)
    own_links, budget = played.links is cast.links, Budget(states, seconds, memory)
    return Exploration(played, bound, budget, prune, commute, own_links, sees, engine, workers=usable_cores(workers))


@dataclass(frozen=True)
class Exploration:
    """A cast, a bound and the settings of a search. `REFUSED` has the settings that do not go together."""

    cast: Cast
    bound: Bound = field(default_factory=Bound)
    budget: Budget = field(default_factory=Budget)
    prune: Predicate | None = None
    commute: Commute | None = None
    native: bool = True  # whether these are the links of the protocol, so that its traces replay
    sees: Sees | None = None
    engine: Engine = "auto"
    beginning: Beginning = Beginning()  # noqa: RUF009 - a frozen value
    stages: tuple[Stage, ...] = ()
    order: Order | None = None  # None: breadth first
    reduction: Reduction | None = None
    workers: int = 1

    def __post_init__(self) -> None:
        refuse_conflicts(self._settings)

    @property
    def _settings(self) -> set[str]:
        """The settings in use, by their names in `REFUSED`."""
        used = {
            "prune": self.prune,
            "commute": self.commute,
            "until": self.stages,
            "after": self.beginning,
            "depth first": isinstance(self.order, DepthFirst),
            "random walks": isinstance(self.order, RandomWalks),
            "symmetry": self.reduction is search_up_to_symmetry,
            "partial order": self.reduction is search_without_ignored_messages,
            "steps": self.bound.steps is not None,
            f"engine {self.engine}": True,
            f"network {self.bound.network}": True,
            **{name: getattr(self.bound, name) for name in FAULTS},
        }
        return {name for name, is_used in used.items() if is_used}

    # -- settings ------------------------------------------------------------------------------------------------------

    def symmetric(self) -> Exploration:
        """Search one of all states that differ only in which of several equal nodes, or values, is which.

        The search finds the equal nodes, checks them for every step, and names them in the verdict. This takes far less
        memory, and less time if many nodes are equal.
        """
        return self._reduced(search_up_to_symmetry)

    def partially_ordered(self) -> Exploration:
        """Deliver messages at once that no rule will ever handle: fewer states, and the same verdict.

        It does not take less time, because the search must first learn which messages these are.
        """
        return self._reduced(search_without_ignored_messages)

    def _reduced(self, reduction: Reduction) -> Exploration:
        if self.reduction and self.reduction is not reduction:
            refuse_conflicts(REDUCTIONS)
        return replace(self, reduction=reduction)

    def depth_first(self) -> Exploration:
        """Search each run to its end before the next.

        This finds distant states sooner, but not the shortest run to them.
        """
        return replace(self, order=DepthFirst())

    def walking(self, seed: int = 1, walks: int | None = 1_000) -> Exploration:
        """Try random runs only, for spaces that are too large to search. It proves nothing. None: until a limit."""
        return replace(self, order=RandomWalks(seed, walks))

    def after(self, trace: Iterable[WorldStep]) -> Exploration:
        """Begin the search where these steps end. A run that is found begins with them, and the bound ignores them.

        So a mistake that shows only after two elections is found in a second. The trace can come from a scenario or a
        script. Each step is taken again, so another class can play in it. Raises Impossible for a step that cannot be
        taken, RuleFailed if a rule raises, and ValueError if a node is paused at the end.
        """
        refuse_conflicts(self._settings | {"after"})
        return replace(self, beginning=Beginning.of(self.cast, [step.choice for step in trace]))

    def until(self, goal: Predicate, **bound: Any) -> Exploration:
        """Search until the goal holds, and ask the question only in states that follow.

        `bound`: faults that are allowed only after the goal, such as ``crashes=1``, counted over the whole run. Raises
        ValueError for a bound that allows less than before. If the goal is never reached, the question says so.
        """
        stages = (*self.stages, Stage(goal, self.bound))
        return replace(self, stages=stages, bound=extended(self.bound, **bound))

    # -- questions -----------------------------------------------------------------------------------------------------

    def always(self, *invariants: Invariant | Predicate) -> Verdict:
        """Check that these hold in every state. Without arguments: the cast's own invariants.

        Raises Falsified with the shortest run that violates one. Raises NotProved if a limit ended the search, or if an
        invariant was not judged because it reads something that this search cannot track, or could not have failed.
        So do the other questions.
        """
        __tracebackhide__ = True
        return self._hold(Always(tuple(map(as_invariant, invariants)) or self.cast.invariants))

    def quiescent(self, *invariants: Invariant | Predicate) -> Verdict:
        """Check that these hold whenever no node can make progress without a fault or its repair. So no node is
        blocked.

        Raises Falsified with the shortest run that violates one, or NotProved if a limit ended the search.
        """
        __tracebackhide__ = True
        return self._hold(Quiescent(tuple(map(as_invariant, invariants))))

    def sometimes(self, goal: Predicate) -> Verdict:
        """Check that the goal holds in some state. The verdict's story leads there.

        Raises Falsified if there is no such state, or NotProved if a limit ended the search.
        """
        __tracebackhide__ = True
        return self._hold(Sometimes(goal))

    def eventually(self, goal: Invariant | Predicate, *, fairness: Fairness = "message", apart: int = 2) -> Verdict:
        """Check that every fair run reaches the goal. `fairness`, `apart`: see `liveness.Eventually`.

        Raises Falsified with a run that gets stuck or repeats a cycle for ever, or NotProved if a limit ended the
        search.
        """
        __tracebackhide__ = True
        return self._hold(Eventually(as_invariant(goal), fairness, apart))

    def _hold(self, claim: Claim | Eventually) -> Verdict:
        __tracebackhide__ = True
        verdict = self.judge(claim)
        if verdict.ruling is Ruling.FALSIFIED:
            raise Falsified(verdict, verdict.told()) from None
        if verdict.stopped and verdict.stopped.startswith(INTERRUPT):
            raise KeyboardInterrupt(str(verdict))
        if not verdict.proved:
            raise NotProved(verdict, verdict.told()) from None
        return verdict

    def judge(self, claim: Claim | Eventually, tell: Tell = None) -> Verdict:
        """Search until the claim is settled, and return the verdict instead of raising.

        `tell` is called now and then with the progress. A KeyboardInterrupt, from it or from the user, ends the search
        like a limit. Raises Unfreezable for a process whose state cannot be compared, and ValueError for a claim that
        the settings do not allow.
        """
        if isinstance(claim, Eventually):
            refuse_conflicts(self._settings | {"eventually"})
        timed = replace(self, budget=self.budget.started())
        token = watching.set(shared := SharedChanges(self.cast))
        try:
            verdict = judged(claim, self.bound, partial(timed._tracking, tell))
        finally:
            watching.reset(token)
        if not shared.found or verdict.story or verdict.stopped:
            return verdict
        left_out = Unjudged(EVERY_CLAIM, shared.found)
        return Verdict(Ruling.NOT_JUDGED, claim, self.bound, Progress(), unjudged=(left_out,))

    def _tracking(self, tell: Tell, claim: Claim | Eventually, aspects: Aspects) -> Verdict:
        stages = tuple(replace(stage, bound=delivering_all(stage.bound, aspects)) for stage in self.stages)
        tracking = replace(self, bound=delivering_all(self.bound, aspects), stages=stages)
        if isinstance(claim, Eventually):
            return tracking._search_runs(claim, aspects, tell)
        return tracking._search(claim, aspects, tell)

    def _search(self, claim: Claim, aspects: Aspects, tell: Tell) -> Verdict:
        earlier = EarlierStages(partial(self._space, aspects), self.budget, aspects, tell, self.beginning)
        try:
            space, roots = earlier.roots(self.stages, self.bound)
        except (RuleFailed, LimitReached) as error:
            return self._not_begun(claim, error)
        except StageFailed as missed:
            within = replace(self, bound=missed.stage.bound, stages=())
            return within._told(Sometimes(missed.stage.goal), missed.search, earlier)
        judge = partial(StateEvaluator, space, claim, aspects, self.prune, self.sees, learns=not self.reduction)
        doubtable = claim.invariants if isinstance(claim, Always) else ()
        goals = doubtable if claim.when_quiescent else ()
        with watched(doubtable, unites=self.reduction is not search_up_to_symmetry, goals=goals) as weak:
            search, found_out = self._run(space, judge, tell, roots)
        verdict = self._told(claim, search, earlier)
        growing = suspects(space.locals) if verdict.stopped else ()
        checks = [claim.goal] if isinstance(claim, Sometimes) else [each.check for each in claim.invariants]
        found_out += "" if verdict.story else repeats_left_out(checks, space.locals.dropped_repeats)
        verdict = replace(verdict, growing=growing, besides=verdict.besides + found_out)
        return doubted(verdict, doubtable, space, weak()) if verdict.proved and isinstance(claim, Always) else verdict

    def _run(
        self, space: Space, judge: Callable[[], StateEvaluator], tell: Tell, roots: list[int]
    ) -> tuple[Searching, str]:
        """Run the search. Returns it with what it adds to the bound, as a clause."""
        if self.reduction:
            return self.reduction(space, judge, self.budget, tell)
        if self.order is None:
            return run(self.engine, space, judge(), self.budget, tell, roots, self.workers), ""
        return run_to_its_end(self.order.search(space, judge(), self.budget, tell, roots)), ""

    def _space(self, aspects: Aspects, bound: Bound) -> Space:
        freeze = freeze_by_destination if self.reduction is search_up_to_symmetry else None
        return Space(self.cast, bound, aspects=aspects, commute=self.commute, freeze=freeze)

    def _besides(self, claim: Claim | Eventually) -> str:
        seen = [f"the claims read only {in_words(self.sees)} of a process"] if self.sees else []
        seen += ["the order of decisions is kept only as far as commute says"] if self.commute else []
        begun = [str(self.beginning)] if self.beginning else []
        if self.beginning.down and not self.bound.crashes:
            begun.append(f"without crashes nothing restarts {', '.join(self.beginning.down)}")
        ordered = [str(self.order)] if self.order else []
        clauses = "".join(f"; {clause}" for clause in (*begun, *map(str, self.stages), *ordered, *seen))
        return extra_bounds(self.cast, claim) if isinstance(claim, Eventually) else clauses

    def _search_runs(self, claim: Eventually, aspects: Aspects, tell: Tell) -> Verdict:
        try:
            search = LivenessSearch(self.cast, self.bound, claim, aspects, self.budget, tell)
        except (RuleFailed, LimitReached) as error:
            return self._not_begun(claim, error)
        if found := run_to_its_end(search).found:
            story = tell_run(self.cast, claim, found, self.bound, native=self.native)
            return self._verdict(claim, search.progress, None, story, found.broken.failure if found.broken else None)
        verdict = self._verdict(claim, search.progress, search.stopped)
        if search.stopped:
            return replace(verdict, growing=suspects(search.space.locals))
        if claim.goal.name != "DECIDED" and claim.missed_by(World.of(self.cast)) is None:  # a Start rule may decide
            why = ONLY_NONE if only_returns_none(claim.goal) else "it holds before the first step"
            idle = Unjudged(claim.goal.name, str(Doubt(claim.goal, why)))
            return replace(verdict, ruling=Ruling.NOT_JUDGED, unjudged=(idle,))
        once = repeats_left_out([claim.goal.check], search.space.locals.dropped_repeats)
        return replace(verdict, besides=verdict.besides + once)

    def _not_begun(self, claim: Claim | Eventually, error: RuleFailed | LimitReached) -> Verdict:
        if isinstance(error, LimitReached):
            return self._verdict(claim, Progress(), str(error))
        return replace(self._verdict(claim, Progress(), None, tell_failure(self.cast, error)), ruling=Ruling.FALSIFIED)

    def _told(self, claim: Claim, search: Searching, earlier: EarlierStages) -> Verdict:
        found = search.found and earlier.whole(search.found)
        story = tell_story(self.cast, claim, found, self.bound, native=self.native) if found else None
        if story and (self.stages or self.beginning or self.order):
            story = replace(story, way="A run")  # the shortest one only from where the last stage begins
        return self._verdict(claim, search.progress, search.stopped, story, found.failure if found else None)

    def _verdict(
        self,
        claim: Claim | Eventually,
        progress: Progress,
        stopped: str | None,
        story: Story | None = None,
        failure: RuleFailed | None = None,
    ) -> Verdict:
        """`story`: the run that settles the claim, or that leads to the `failure` of a rule."""
        if failure and is_interrupt(failure):
            ruling, stopped = Ruling.UNDECIDED, f"{INTERRUPT}: {failure}"
        elif stopped and not story:
            ruling = Ruling.UNDECIDED
        else:
            ruling = Ruling.PROVED if bool(story) == claim.wanted and not failure else Ruling.FALSIFIED
        return Verdict(ruling, claim, self.bound, progress, story, stopped, self.prune, self._besides(claim))


def doubted(verdict: Verdict, claims: tuple[Invariant, ...], space: Space, weak: list[Doubt]) -> Verdict:
    """The verdict of a search that found nothing. It is no proof of a claim that could not have failed.

    Some claims of the library are rightly idle in a small bound, such as those about a crash. They are only named,
    unless most of a cast's claims are idle, or nobody decided. A plain predicate often says just that something never
    happens, so it is doubted only if no rule ran.
    """
    searched = Searched(space)
    named = (claim for claim in claims if claim.name != PREDICATE or claim in space.cast.invariants)
    signs = (chain(searched.doubts(claim), (each for each in weak if each.claim is claim)) for claim in named)
    doubts = [doubt for own in signs if (doubt := next(own, None))]
    idle = [doubt for doubt in doubts if doubt.is_idle]
    own = [claim for claim in claims if not is_shipped(claim.check)]
    whole = bool(space.cast.invariants) and all(claim in claims for claim in space.cast.invariants)
    if (whole or own) and searched.no_rule_ran:
        return replace(verdict, ruling=Ruling.NOT_JUDGED, unjudged=(Unjudged(EVERY_CLAIM, NO_RULE_RAN),))
    in_vain = whole and (2 * len(idle) > len(claims) or any(NEVER["decisions"] in doubt.why for doubt in idle))
    grave = [doubt for doubt in idle if in_vain or doubt.claim in own]
    unjudged = tuple(Unjudged(doubt.claim.name, str(doubt)) for doubt in grave)
    ruling = Ruling.NOT_JUDGED if grave else Ruling.PROVED
    return replace(verdict, ruling=ruling, unjudged=unjudged, doubts=tuple(d for d in doubts if d not in grave))


def is_interrupt(failure: RuleFailed) -> bool:
    """Whether the user interrupted a rule, which did not fail."""
    return isinstance(failure.__cause__, KeyboardInterrupt)


def judged(
    claim: Claim | Eventually, bound: Bound, search: Callable[[Claim | Eventually, Aspects], Verdict]
) -> Verdict:
    """Repeat a search until it tracks all that its invariants read. It is no proof if one had to be left out."""
    aspects: Aspects = frozenset()
    unjudged: tuple[Unjudged, ...] = ()
    while True:
        try:
            verdict = search(claim, aspects)
        except AspectNotTracked as asked:
            aspects |= {asked.aspect}
        except Unseen as unseen:
            invariants = claim.invariants if isinstance(claim, Always) else ()
            others = tuple(each for each in invariants if each is not unseen.invariant)
            unjudged += (Unjudged(unseen.name, unseen.sentence),)
            if not isinstance(claim, Always) or len(others) in (0, len(invariants)):
                return Verdict(Ruling.NOT_JUDGED, claim, bound, Progress(), unjudged=unjudged)
            claim = replace(claim, invariants=others)
        else:
            ruling = Ruling.NOT_JUDGED if unjudged and verdict.proved else verdict.ruling
            return replace(verdict, ruling=ruling, unjudged=unjudged + verdict.unjudged)


def delivering_all(bound: Bound, aspects: Aspects) -> Bound:
    """The bound without `skip_ignored`, if an invariant would notice messages and timers that stay where they are."""
    noticed = bound.network != "set" and aspects & {"at_rest", "timeouts"}
    return replace(bound, skip_ignored=False) if noticed else bound


# -- settings that do not go together ----------------------------------------------------------------------------------

REDUCTIONS = ("symmetry", "partial order")
ORDERS = ("depth first", "random walks")
PARTLY = ("prune", "commute", "until", "after", *ORDERS)
"""Settings with which a search is not one breadth-first search of all states, from the first step on."""

REFUSED = (
    (("eventually",), (*PARTLY, *REDUCTIONS, "steps"), "it looks for cycles among all states, from the first step on"),
    (REDUCTIONS, (*PARTLY, "engine numpy"), "it needs a breadth-first search in Python, from the first step on"),
    (("symmetry",), ("partial order",), "a search can use one reduction"),
    (
        ("partial order",),
        ("losses", "duplicates", "cuts", "resets"),
        "it delivers messages earlier than they would arrive",
    ),
    (("partial order",), ("network set", "network fifo"), "it works on a bag network only"),
    (ORDERS, ("engine numpy",), "numpy searches whole levels"),
    (("depth first",), ("steps",), "it would miss the states behind one that it first reaches late"),
    (("after",), ("network set",), "all messages sent before would still have to be in flight"),
)
"""Each of the first settings is refused with any of the second, for this reason."""


def refuse_conflicts(used: Collection[str]) -> None:
    """Raise ValueError, with a sentence, if two of these settings do not go together."""
    for ones, others, reason in REFUSED:
        one = next((name for name in ones if name in used), None)
        clashing = [name for name in others if name in used]
        if one and clashing:
            raise ValueError(f"{one} does not go with {', '.join(clashing)}: {reason}")
