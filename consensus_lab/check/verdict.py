"""The verdict of a search: its result, its bound, and how much was searched.

There are four results:

- proved within this bound;
- falsified;
- not falsified within this budget, which proves nothing;
- not judged, because an invariant reads something that this search cannot track, or could not have failed in it.
"""

from dataclasses import dataclass
from enum import Enum
from typing import NamedTuple

from consensus_lab.check.claims import Always, Claim, Predicate, in_words
from consensus_lab.check.engine.bounds import Bound, count
from consensus_lab.check.engine.memory import MEGABYTE
from consensus_lab.check.engine.search import INTERRUPT, Progress
from consensus_lab.check.engine.unbounded_fields import MEANING, Growth
from consensus_lab.check.liveness import Eventually
from consensus_lab.check.story import Story
from consensus_lab.check.vacuity.idle_claims import Doubt
from consensus_lab.kernel import Cast
from consensus_lab.language.sentences import tr

WITHIN = "within this bound"
TOO_MANY_COPIES = "any step that sends a message while too many equal ones are in flight, unless you raise --copies"
STOPPED_BY_COPIES = "no step was taken, because each would put too many equal messages in flight, so raise --copies"
LOST_DISKS_UNREAD = "{names} read nothing of a lost disk; to read all that a node has ever written, use ever_written"
EVERY_CLAIM = "every claim"
"""The name in an `Unjudged` whose reason applies to all invariants."""


class Ruling(Enum):
    """The result of a search."""

    PROVED = "proved"
    FALSIFIED = "falsified"
    UNDECIDED = "not falsified"
    NOT_JUDGED = "not judged"


class Unjudged(NamedTuple):
    """An invariant that a search has left out. `why` says what it needs, and how it can be judged."""

    name: str
    why: str


def untried_by_search(cast: Cast, bound: Bound, progress: Progress) -> tuple[str, ...]:
    """Name what a story or a viewer can do with this cast, but no search does, although the bound seems to allow it."""
    untried = []
    if progress.met_copies:
        untried.append(TOO_MANY_COPIES)
    if cast.requests:
        untried.append(f"more requests from outside than the {len(cast.requests)} that the cast lists")
    else:
        untried.append("requests from outside, because the cast lists none")
    if bound.crashes and cast.clients:
        untried.append("the crash of a client, because only servers crash in a search")
    if bound.cuts:
        untried.append("a partition that needs more cuts, one for each direction of each link that it breaks")
    if bound.timers == "late" and bound.network != "set":  # there, a timer does overtake messages
        untried.append("a paused node, and a message or a disk that is slower than a timer")
    if bound.steps is not None and (bound.cuts or (bound.crashes and bound.network == "bag")):
        untried.append("a story that fits into these steps only because one step loses several messages or links")
    if cast.heartbeats:
        untried.append("heartbeats, which these nodes do not send")
    return tuple(untried)


def advice_on_smaller_states() -> str:
    """Return the sentence that leads from an unfinished search to the manual."""
    return tr("To need fewer states, see 'Make a search smaller' on the course site's page 'Checking a protocol'.")


@dataclass(frozen=True)
class Verdict:
    """A result with its reasons. `story` is the shortest run to the state that settled the claim, if there is one."""

    ruling: Ruling
    claim: Claim | Eventually
    bound: Bound
    progress: Progress
    story: Story | None = None
    stopped: str | None = None  # the limit that ended the search
    prune: Predicate | None = None  # the search has not gone on from the states in which this holds
    besides: str = ""  # further bounds of the search, as clauses that each begin with a semicolon
    growing: tuple[Growth, ...] = ()  # the fields that were still growing when a limit ended the search
    unjudged: tuple[Unjudged, ...] = ()  # the invariants that this search could not judge
    doubts: tuple[Doubt, ...] = ()  # warnings about single invariants, which leave the ruling as it is
    untried: tuple[str, ...] = ()  # what a complete search has left out, although its bound does not say so
    unseen_change: str = ""  # the reason if nothing is judged because a rule has changed what is part of no state
    walks: str = ""  # what came of the random walks after a search that could not finish
    todays_disks: tuple[str, ...] = ()  # the claims that have read nothing of the disks that the search has lost

    @property
    def proved(self) -> bool:
        return self.ruling is Ruling.PROVED

    @property
    def was_interrupted(self) -> bool:
        """Whether Ctrl-C has ended the search."""
        return self.stopped is not None and self.stopped.startswith(INTERRUPT)

    @property
    def has_cut_runs_short(self) -> bool:
        """Whether a search that has found no run has left states unexpanded, only because of its bound on steps."""
        is_complete = not self.story and not self.stopped
        return is_complete and self.bound.steps is not None and self.progress.frontier > 0

    @property
    def headline(self) -> str:
        """The first line of the verdict: the finding, and whether it is limited to short runs or to today's disks."""
        clauses = [self.finding]
        if self.todays_disks and not self.stopped:
            clauses.append(f"for {', '.join(self.todays_disks)}, this covers only today's disks")
        if self.bound.steps is not None and self.has_cut_runs_short:
            clauses.append(f"runs of more than {count(self.bound.steps, 'step')} were not searched")
        return "; ".join(clauses)

    @property
    def finding(self) -> str:
        """The result as one sentence."""
        if self.ruling is Ruling.NOT_JUDGED:
            return self._finding_if_not_judged()
        # `claim.wanted` is true if the search has looked for an example of a goal, and false for a counterexample.
        if self.ruling is Ruling.UNDECIDED:
            outcome = "not reached" if self.claim.wanted else "not falsified"
            return f"{outcome} within this budget, and not proved"
        if self.story:
            return self.story.ending
        return f"never reached {WITHIN}" if self.claim.wanted else f"proved {WITHIN}"

    def _finding_if_not_judged(self) -> str:
        """Name the invariants that were left out, and say whether others were proved."""
        names = [unjudged.name for unjudged in self.unjudged]
        finding = f"not judged: {', '.join(names)}"
        invariants = self.claim.invariants if isinstance(self.claim, Always) else ()
        # The name EVERY_CLAIM means that no invariant at all was judged.
        has_others = EVERY_CLAIM not in names and any(invariant.name not in names for invariant in invariants)
        has_searched = self.progress.distinct > 0
        if has_others and has_searched:
            return f"{finding}; the other claims hold {WITHIN}"
        return finding

    @property
    def details(self) -> tuple[str, ...]:
        """The claims, the bound, the size of the search, and the reason for its end."""
        lines = [f"claim:    {sentence}" for sentence in self.claim.sentences]
        lines += [f"left out: {unjudged.why}" for unjudged in self.unjudged]
        for doubt in self.doubts:
            # An idle invariant could not have failed in this search. A weak one may test less than it seems to.
            label = "idle:" if doubt.is_idle else "weak:"
            lines.append(f"{label:<10}{doubt}")
        if self.todays_disks:
            lines.append(f"disks:    {LOST_DISKS_UNREAD.format(names=', '.join(self.todays_disks))}")
        lines.append(f"bound:    {self.bounded_by}")
        lines += [f"untried:  {omission}" for omission in self.untried]
        lines.append(f"searched: {self.figures}")
        if self.progress.by_fingerprint:
            lines.append(f"at risk:  {self.risk}")
        if self.stopped:
            lines.append(f"ended by: {self.stopped}")
        if self.walks:
            lines.append(f"walks:    {self.walks}")
        if self.growing:
            lines += [f"growing:  {growth}" for growth in self.growing]
            lines.append(f"growing:  {MEANING}")  # explains what a growing field means for a search
        return tuple(lines)

    @property
    def warnings(self) -> list[str]:
        """Why a proof may say less than it seems to."""
        return [str(doubt) for doubt in self.doubts if not doubt.is_idle]

    @property
    def figures(self) -> str:
        """How much was searched."""
        progress = self.progress
        states = f"{progress.distinct:,} distinct states, {progress.generated:,} generated, depth {progress.depth}"
        steps = f"{progress.steps:,} steps of processes"
        cost = f"{progress.seconds:.1f} s, {progress.speed:,.0f} states/s"
        if progress.memory:
            cost += f", {progress.memory / MEGABYTE:,.0f} MB"
        return f"{states}; {steps}; {cost}"

    @property
    def risk(self) -> str:
        """The probability that a search by fingerprints has missed a state."""
        return (
            "two different states may have been mistaken for one, with a probability of at most "
            f"{self.progress.risk:.0e}"
        )

    @property
    def bounded_by(self) -> str:
        """The bound, and which of its limits mattered."""
        text = str(self.bound)
        if self.progress.met_copies:  # a step was left out because too many equal messages were in flight
            copies = "1 copy" if self.bound.copies == 1 else f"{self.bound.copies} copies"
            text += f"; at most {copies} of one message in flight"
        if self.prune:  # the user's predicate for the states at which the search does not go on
            text += f"; not searched after {in_words(self.prune)}"
        return text + self.besides  # any further bounds, each after a semicolon

    def __str__(self) -> str:
        lines = [self.headline]
        if self.story and self.story.advice:
            lines.append(self.story.advice)
        lines += [f"  {detail}" for detail in self.details]
        return "\n".join(lines)

    def told(self) -> str:
        """Return the verdict as text, followed by the run that was found, if any. This also saves that run."""
        return f"{self}\n{self.story.told()}" if self.story else str(self)


class Refusal(AssertionError):
    """A search did not prove its claim. `verdict` has the reasons."""

    def __init__(self, verdict: Verdict, told: str) -> None:
        super().__init__(told)
        self.verdict = verdict


class Falsified(Refusal):
    """The claim does not hold: see the story."""


class NotProved(Refusal):
    """A limit ended the search, or an invariant was not judged."""
