"""Makes a failing case smaller, if all its values come from `pick`.

Hypothesis shrinks one flat list of choices. But in a protocol's case the first choice, the number of nodes, decides
how many follow, so with fewer nodes all later choices change their meaning and the failure is lost: nine acceptors stay
nine. Here each choice belongs to the place in the promise that asked for it, so it keeps its meaning when others go.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from consensus_lab.grading.promises.trial import Picked, Trial

Plan = tuple[Picked, ...]
Failed = tuple[Trial, BaseException]


def smallest(failed: Failed, play: Callable[[Plan], Failed | None], tries: int) -> Failed:
    """The smallest failure that so many `tries` find. It goes round the choices until none of them can be changed."""
    tried: set[Plan] = set()
    at = unchanged = 0
    while unchanged < len(plan := tuple(failed[0].picked)):
        for smaller in _changes(plan, at % len(plan)):
            if len(tried) >= tries:
                return failed
            found = None if smaller in tried else play(smaller)
            tried.add(smaller)
            if found and _size(found[0]) < _size(failed[0]):
                failed, unchanged = found, 0
                break
        else:
            at, unchanged = (at + 1) % len(plan), unchanged + 1
    return failed


def _size(trial: Trial) -> tuple[int, ...]:
    """The first choice sets the scene, so it counts most: three nodes are plainer than one, though they take more
    steps. The last term moves the choices that matter to the front, where they survive the removal of nodes.
    """
    options = [each.option for each in trial.picked]
    return options[0], trial.length, sum(options), len(options), sum(at for at, option in enumerate(options) if option)


def _changes(plan: Plan, at: int) -> Iterator[Plan]:
    """Without some turns of the loop that makes this choice, without the choice alone, or with a plainer option."""
    this = plan[at]
    later = [index for index in range(at + 1, len(plan)) if plan[index].place == this.place]
    if later and any(each.option for each in plan[at:]):
        yield from (plan[:at] + plan[end:] for end in (later[-1], *later[:2]))
        if any(plan[index].option for index in later):
            yield plan[:at] + plan[at + 1 :]
    for option in sorted({0, 1, 2, this.option - 1} & {*range(this.option)}):
        plainer = this._replace(option=option)
        yield tuple(plainer if each == this else each for each in plan)  # the failure may need them to stay equal
        yield (*plan[:at], plainer, *plan[at + 1 :])
