"""What the board's keys did in earlier releases, and the rounds of a lecture in which they must still do so.

A lecture stores a what-if as keys, such as ``x 1 end``, and its teacher may have printed them. They keep their meaning
only in the rounds in which they leave the story, so that an old lecture gets today's board everywhere else.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable
from typing import NamedTuple

from consensus_lab.scenarios.releases import release_number

BRANCHING_KEYS = ("c", "p", "x", "P", "h", "H", "t", "s", "w", "n", ":")
FORWARD_KEYS = ("→", "->", "right", "␣", "space", "pgdn", "pagedown", "⏎", "enter")
BACKWARD_KEYS = ("←", "<-", "left", "pgup", "pageup", "u")
KEY = re.compile(r'"[^"]*"|->|<-|[A-Za-z]+|\S')
"""Typed text in quotation marks, or the name of a key. Teachers may leave out spaces, as in ``→→x1``."""


class Keys(NamedTuple):
    """The ways in which the keys of a release differ from today's, which has none of them."""

    forget_story: bool = False  # the picker alone continues a branch
    count_older_arrows: bool = False  # `x` sorts by the arrows of a diagram that drew more messages in flight
    ignore_arrows: bool = False  # `x` lists what is in flight, whatever the picture shows
    cut_between_clients: bool = False  # the menu of links also has those between two clients
    lack_variants: Collection[tuple[str, str]] = ()  # those that came later, each with its protocol
    list_as_sent: bool = False  # menus list messages as they were sent, and not by sender and receiver
    omit_impossible: bool = False  # `x` and `s` close the gap that an impossible entry leaves


def keys_of(release: str) -> Keys:
    number = release_number(release)
    return Keys(
        forget_story=number < (0, 12),
        count_older_arrows=number < (0, 12),
        ignore_arrows=number < (0, 11),
        cut_between_clients=number < (0, 9),
        lack_variants=[("three-phase-commit", "variant=quorum")] if number < (0, 6) else (),
        list_as_sent=number < (0, 5),
        omit_impossible=number < (0, 5),
    )


class StoredKeys(NamedTuple):
    """The keys of a lecture's release, and the rounds of one slide in which they hold. None stands for all rounds."""

    keys: Keys = Keys()
    rounds: Collection[int] | None = None

    def in_round(self, at: int) -> Keys:
        """The keys for a viewer who sees this round of the story, or who has left the story while it was in sight."""
        return self.keys if self.rounds is None or at in self.rounds else Keys()


def rounds_of_branching(keys: str, at: int, last: int, questions: Collection[int]) -> set[int]:
    """The rounds in which a what-if's keys can leave a story, if the first of them is pressed in round `at`.

    `last` is the story's last round, and `questions` has the rounds in which it asks one. A question takes a key of its
    own unless it is open already, so keys that pass one may lead to either of two rounds.
    """
    in_sight = {at}
    branching: set[int] = set()
    is_in_story = True
    for key in KEY.findall(keys):
        name = key.lower()
        if name in ("esc", "escape"):
            is_in_story = True
        elif is_in_story and key in BRANCHING_KEYS:
            branching |= in_sight
            is_in_story = False
        elif is_in_story:
            if name in ("⏎", "enter"):  # In the last round, this key lets the run go on.
                branching |= in_sight & {last}
            in_sight = {to for start in in_sight for to in _rounds_after(name, start, last, questions)}
    # The keys are free text. If they describe a click, for example, then we know only the round that they have reached.
    return branching or in_sight


def _rounds_after(key: str, at: int, last: int, questions: Collection[int]) -> Iterable[int]:
    """The rounds to which a key can lead from round `at` of a story."""
    if key in FORWARD_KEYS or key in BACKWARD_KEYS:
        neighbor = min(at + 1, last) if key in FORWARD_KEYS else max(at - 1, 0)
        return [at, neighbor] if at in questions else [neighbor]
    if key == "end":
        return [last, *(asked for asked in questions if asked >= at)]
    if key == "home":
        return [0]
    return [at]
