"""The cases that CI compares, and what they cover.

After a change, run `python -m tests.released.comparison.records`.
"""

from collections.abc import Iterable

from consensus_lab.migrations.archives import stories_in
from consensus_lab.migrations.problem_editions import RELEASES_OF_EDITION
from tests.released.comparison.differences import intended_differences
from tests.released.comparison.kinds import COMPARED
from tests.released.comparison.runs import TEMPLATE

LAST = COMPARED[-1]
THOROUGHLY_COMPARED = ["0.4.0", "0.5.0", "0.6.0", "0.7.0", *COMPARED[-2:]]
"""The releases that introduced a format of lectures or links, and the last two.

Any other release gets only a few cheap cases, so that a new release adds little to CI's time.
"""
LAST_OF_EACH_EDITION = [*(releases[-1] for releases in RELEASES_OF_EDITION.values()), LAST]
ONCE_BROKEN_STORIES = ("three-phase-commit/commits", "paxos/promise-forgotten", "zab/four-ways")
ONE_OF_EACH_SUBJECT = (
    *ONCE_BROKEN_STORIES,
    *("ping/answered", "clocks/by-stamp", "copies/two-writers", "transactions/deadlock", "two-phase-commit/storm"),
    *("voting/one-acceptor", "multi-paxos/normal", "election/observer", "raft/figure-8", "zookeeper/double-barrier"),
)


def _cases(kind: str, releases: Iterable[str], *names: str) -> list[str]:
    return [f"{kind}:{release}:{name}" for release in releases for name in names]


def _stories_of_three_phase_commit(release: str) -> list[str]:
    names = [name for name in stories_in(release)["stories"] if name.startswith("three-phase-commit/")]
    return _cases("story", [release], *names)


EVERY_RELEASE = [
    *_cases("story", COMPARED, "three-phase-commit/commits"),
    *_cases("lecture", COMPARED, "paxos-1"),
    *_cases("link", COMPARED, "paxos/promise-forgotten"),
]
EVERY_FORMAT = [
    *_cases("story", THOROUGHLY_COMPARED, *ONCE_BROKEN_STORIES),
    *_cases("lecture", THOROUGHLY_COMPARED, TEMPLATE, "multi-paxos", "three-phase-commit"),
    *_cases("link", THOROUGHLY_COMPARED, *ONCE_BROKEN_STORIES),
    # An edited rule runs in its release's archive, so today's code does the same for it in every story.
    *_cases("edited-rule", THOROUGHLY_COMPARED, "three-phase-commit/commits"),
    *_cases("edited-rule", [COMPARED[0], LAST], "paxos/promise-forgotten"),
    *_cases("sheets", LAST_OF_EACH_EDITION, "paxos"),
    *_cases("starting-files", THOROUGHLY_COMPARED[1:], "all"),
    *_cases("anchors", COMPARED[-2:], "some-pages"),
]
EVERY_SUBJECT = [
    *_cases("story", THOROUGHLY_COMPARED[1:], *ONE_OF_EACH_SUBJECT),  # 0.4.0 had no Raft.
    *_cases("link", [LAST], *ONE_OF_EACH_SUBJECT),
    *_cases("playground", [COMPARED[0], LAST], "boards"),
]
OTHER_WORK_WITH_THE_LAST_RELEASE = [
    f"edited-rule:{LAST}:zookeeper/double-barrier",  # a recipe instead of a rule
    f"sheets:{LAST}:class",
    f"ensemble:{LAST}:requests",  # the data folders of ZAB, and both kinds of recordings
    f"solution:{LAST}:02_three_phase_commit/solution",
    *_cases("commands", [LAST], "lists", "grades", "own-protocol"),
]
ONCE_BROKEN = [
    # These files name no release, so today's code has to guess which lock they mean.
    *_stories_of_three_phase_commit("0.4.0"),
    *_stories_of_three_phase_commit("0.5.0"),
    # The last release with each order of the menu of `x`, and the last one whose branches forgot their story.
    *_cases("what-ifs", ["0.4.0", "0.10.0", "0.11.0"], "own"),
    "what-ifs:0.10.0:two-phase-commit",
    "handout:0.5.0:24_workers",
    "kit:0.5.0:02_three_phase_commit",
]
EACH_INTENDED_DIFFERENCE = [difference.cases[0] for difference in intended_differences()]

IN_CI = sorted(
    {
        *EVERY_RELEASE,
        *EVERY_FORMAT,
        *EVERY_SUBJECT,
        *OTHER_WORK_WITH_THE_LAST_RELEASE,
        *ONCE_BROKEN,
        *EACH_INTENDED_DIFFERENCE,
    }
)
