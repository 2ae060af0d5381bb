"""One long case for a rule that works through a backlog: slots, proposals, requests, watches or nodes.

A rule that calls itself for each item is right in every small case, and fails on a real backlog at Python's limit for
recursion. A case of that length would be slow, and hypothesis raises the limit, too. So the limit is lowered for one
shorter case. It leaves room for any rule whose depth does not grow with the backlog.
"""

from __future__ import annotations

from collections.abc import Callable

from consensus_lab.grading.promises.judge import keeps
from consensus_lab.grading.promises.trial import Broken, Trial
from consensus_lab.grading.runner import probes
from consensus_lab.language.sentences import tr

LONG = 300
"""So many items has a backlog."""
THOUSANDS = 3_000
"""So many it has where a handout speaks of thousands."""


def works_off(kind: type, promise: Callable[..., object], /, *, rule: str = "", **values: object) -> None:
    """Judge `promise(trial, **values)` once. It must give the rule a backlog of `LONG` items, or of `count`."""
    __tracebackhide__ = True
    probes.require(probes.RECURSION)

    def with_little_room(trial: Trial) -> None:
        try:
            with probes.little_room():
                promise(trial, **values)
        except Exception as error:
            if isinstance(error, RecursionError) or isinstance(error.__cause__, RecursionError):
                raise _too_deep(Trial(kind, trial.rule, trial.draw), values.get("count", LONG)) from None
            raise

    keeps(kind, with_little_room, rule=rule, cases=1, shrinks=0)


def _too_deep(trial: Trial, count: object) -> Exception:
    """The failure, from a new trial: the hundreds of steps of the case would say nothing."""
    trial.given("with a backlog of {count} items", count=count)
    return trial.failure(Broken(tr("it uses recursion, which Python stops on a long backlog. Use a loop.")))
