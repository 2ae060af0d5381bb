"""Lets the model checker try every schedule of a student's protocol, on a few servers and with a few faults.

Random runs can miss a bug that needs its steps in one particular order, and they never wait for a timeout of a week. A
search finds both, because its timers may fire at any time. For the same reason it judges only invariants: a protocol
whose timers always fire too early is allowed to make no progress.
"""

from collections.abc import Sequence
from typing import Any, NoReturn

from consensus_lab.check.claims import Always
from consensus_lab.check.explore import explore
from consensus_lab.check.fuzz.campaign import Campaign, Failure
from consensus_lab.check.fuzz.fault_profile import CALM
from consensus_lab.check.incremental import InvariantViolated
from consensus_lab.check.story import Story
from consensus_lab.check.verdict import Verdict
from consensus_lab.grading.judged import notes, tally
from consensus_lab.grading.projects.runs import judging, refute, refute_exception
from consensus_lab.kernel import Cast
from consensus_lab.language.sentences import in_clauses, tr
from consensus_lab.sim import Pick

STATES = 400_000
"""The budget of one search. It counts states and not seconds, so that a grade is the same on every machine."""
STATES_AFTER_A_LIMIT = 20_000
"""The budget for the remaining casts after a search has used up its own. They would probably do the same, and together
they could exceed the stage's time limit, which would fail a correct protocol."""
COPIES = 8
"""So many equal messages may be in flight. With fewer, a server could not resend a message that is only delayed."""
CUT_DOWN = (
    "The model checker could not finish its usual search of your protocol, so it ran a smaller one, without duplicated "
    "messages and with at most one crash and one timeout. It found no fault there, so this test passes."
)


def survives_every_schedule(casts: Sequence[Cast], *, crashes: int = 0, timeouts: int, states: int = STATES) -> None:
    """Check the invariants of each cast in all runs with at most so many crashes and timeouts. Raises Refuted.

    A message may be lost, or arrive any number of times. That also keeps the search small, because a state need not
    say how many copies are in flight. But a protocol that counts its messages, or writes a record for each, then has
    infinitely many states. So if this search does not end, a smaller one follows, without duplicates and with at most
    one crash and one timeout.

    If that needs more than `states` states too, or if the checker cannot judge the protocol, no fault has been found,
    so the test does not fail. A cast counts among the things that the protocol has survived only if its first search
    was complete. Otherwise the test's remark says what was left out.
    """
    __tracebackhide__ = True
    # The first search is usually far smaller than this, and it is slow if it never ends.
    first_budget = max(states // 3, 1)
    unfinished = _search_each(casts, first_budget, network="set", crashes=crashes, timeouts=timeouts)
    tally.update(searches=len(casts) - len(unfinished))
    remaining_casts = [cast for cast, _ in unfinished]
    fewer_crashes = min(crashes, 1)
    fewer_timeouts = min(timeouts, 1)
    unfinished = _search_each(remaining_casts, states, copies=COPIES, crashes=fewer_crashes, timeouts=fewer_timeouts)
    remarks = [_what_was_left_out(verdict) for _, verdict in unfinished]
    if len(unfinished) < len(remaining_casts):
        remarks.append(tr(CUT_DOWN))
    for remark in remarks:
        if remark not in notes.remarks:
            notes.remarks.append(remark)


def _search_each(casts: Sequence[Cast], states: int, **bound: Any) -> list[tuple[Cast, Verdict]]:
    """Search each cast within a bound of `explore`. Return those whose search is incomplete. Raises Refuted."""
    __tracebackhide__ = True
    unfinished = []
    for cast in casts:
        # Every installation has the plain Python engine. With numpy, the budget would end a search at another state.
        search = explore(cast, states=states, engine="python", **bound)
        with judging():
            verdict = search.judge(Always(cast.invariants))
            if verdict.story:
                _refute_story(verdict.story)
        # On a set network, the limit on copies only keeps a node from queuing the same message twice behind one write.
        # One copy can arrive any number of times there, so the second would add nothing.
        lacks_copies = verdict.progress.met_copies and verdict.bound.network != "set"
        if lacks_copies or not verdict.proved:
            unfinished.append((cast, verdict))
        if verdict.stopped:
            states = min(states, STATES_AFTER_A_LIMIT)
    return unfinished


def _refute_story(story: Story) -> NoReturn:
    """Raise Refuted, with the same report as for a random run."""
    __tracebackhide__ = True
    trail = tuple(Pick(step.choice, step.world.now) for step in story.trace)
    violations = story.trace[-1].world.violations() if story.trace else ()
    if not violations:  # A rule has raised an error in the step after these.
        refute_exception(story)
    failure = Failure(0, CALM, InvariantViolated(violations[0]), trail)
    origin = tr("The model checker found this run. It lets messages be delayed, and timers fire, at any time.")
    refute(Campaign(story.cast, menu=()), failure, remark=origin)


def _what_was_left_out(verdict: Verdict) -> str:
    """The remark on a search that has found no fault, but has not tried every schedule either."""
    if verdict.stopped or verdict.progress.met_copies:
        return tr(
            "Your protocol has too many states for the model checker to try every schedule, so it tried the shortest "
            "ones and found no fault in them. This test therefore passes."
        )
    reasons = " ".join(in_clauses(unjudged.why) for unjudged in verdict.unjudged)
    return tr("This test passes, although the model checker could not judge your protocol: {reason}", reason=reasons)
