"""Checks for the lessons about using ZooKeeper: simulated clients for tests, and a search of all their schedules.

A recipe is a class with a coroutine `play(zk)`. Two or more simulated clients run it against the real server's code.
"""

from collections.abc import Callable
from typing import Any

from consensus_lab.check import Falsified, NotProved, explore
from consensus_lab.grading.exercise_checks import script
from consensus_lab.grading.findings import Finding, NotJudged, overridden_by
from consensus_lab.grading.judged import tally
from consensus_lab.kernel import Cast, Invariant, View
from consensus_lab.language.sentences import tr, translated
from consensus_lab.sim.pickers import Seeded
from consensus_lab.zookeeper.teaching.simulation import cast
from consensus_lab.zookeeper.teaching.simulation.invariants import clients_of

CALM = "run for 60 s"  # the script of a run without faults
MOST_WATCHERS = 8  # a client with more watchers is taken to set them in an endless loop


def clients(recipe: Callable[..., Any] | None, number: int = 2, **parameters: Any) -> Cast:
    """Return the processes of a simulated run: a server, and `number` clients that run this recipe.

    The run has clocks and allows all faults, as the scripted and random tests `script` and `storm` need.

    Clients with a recipe begin without a connection. The recipe then starts in a step that the screen can show, even if
    it fails at once.
    """
    parameters = {"connected": recipe is None, **parameters}
    return cast(number, recipe=recipe, **parameters)


def every_schedule(recipe: Callable[..., Any], number: int = 2, *, expiries: int = 0, **parameters: Any) -> None:
    """Search all schedules of `number` clients, in which up to `expiries` sessions may expire at any moment.

    The student's class is either the recipe or one of the other `parameters`.

    Raises Refuted with the shortest run in which two clients are in the same critical section at once, a client waits
    forever, a client sets watch after watch, or a recipe fails. Raises NotJudged if the search reaches its limit,
    or if the student's code keeps state that the search cannot see.
    """
    __tracebackhide__ = True
    # One quick run comes first, which reports any method that is not written yet.
    script(clients(recipe, number, **parameters), CALM)

    # A `bare` cast has no clocks and no disk, which keeps the number of states small enough to search.
    searched_cast = cast(number, recipe=recipe, expiries=expiries, bare=True, **parameters)
    try:
        explore(searched_cast).always(*searched_cast.invariants, _waits_for_its_watches())
    except Falsified as falsified:
        counterexample = falsified.verdict.story
        assert counterexample is not None
        steps = tuple(counterexample.trace)
        violations = steps[-1].world.violations() if steps else ()
        violated_names = [violation.invariant.name for violation in violations]
        heading = tr("The shortest schedule that fails:")
        rule = _rule_to_blame(recipe, parameters)
        # The finding holds the failing run for the report. Its steps are all given, so the picker's seed is arbitrary.
        finding = Finding(claim="", how=heading, cast=searched_cast, picker=Seeded(1), steps=steps, rule=rule)
        # Fail the test with the checker's reason, and with the name of the violated invariant if there is one.
        reason = translated(str(counterexample.ending))
        finding.because(reason, *violated_names[:1]).refute()
    except NotProved as undecided:
        raise NotJudged(str(undecided)) from None
    tally.update(searches=1)  # The grader's summary counts what the answer has survived.


def _rule_to_blame(recipe: Callable[..., Any], parameters: dict[str, Any]) -> str:
    """Name the student's code for a report: the first class among the parameters, or else the recipe."""
    for value in parameters.values():
        if isinstance(value, type):
            return overridden_by(value)
    return overridden_by(recipe) if isinstance(recipe, type) else recipe.__name__


def _waits_for_its_watches() -> Invariant:
    """Return an invariant that stops a loop which sets a watch and does not await it.

    Each turn of such a loop adds a watcher and so reaches a new state. The search would never end.
    """

    def check(view: View) -> str | None:
        for address, client in clients_of(view).items():
            if client.view.watchers > MOST_WATCHERS:
                return tr(
                    "{client} has set {count} watches at {place}, as if an await were missing",
                    client=address,
                    count=client.view.watchers,
                    place=client.view.place,
                )
        return None

    return Invariant("WAITS", tr("a recipe waits for the watches that it sets"), check)
