"""The cases that are played for every recipe, because chance may leave them out: the corners of its promise, clients
with odd names, a second object of the recipe, a rival that acts between a lost write and the next try, and several
changes between two requests.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from copy import copy
from functools import partial
from itertools import product

from consensus_lab.grading.promises.recipes.game import ClientMove, Game
from consensus_lab.grading.promises.recipes.promise import Act, Promise, Race
from consensus_lab.grading.promises.recipes.run import WRITES, Run, Step

NAMES = (("web_1", "web_10"), ("a__b", "already-up"), ("lock-1", "ready"))
"""For c1 and c2. They have the separators and words of the recipes' nodes, and in the first pair one begins the other.
"""
FIRST_WRITES, FIRST_REQUESTS = 2, 5
"""So many writes of a corner are lost, and so many requests followed by a burst, each in a game of its own."""


def corners(kind: type, promise: Promise, faults: bool) -> Iterator[Game]:
    """`promise` is the plainest case."""
    usual = [*promise.given, *promise.acts]
    first, *rest = promise.second_use()
    with_new_object: list[Act] = [*usual, partial(_with_new_object, call=first), *rest]
    with_odd_names = [[*_named(promise, names), *usual] for names in NAMES]
    for acts in [*promise.corners(), with_new_object, *with_odd_names]:
        calm = Game(kind, promise).play((), acts)
        yield calm
        for before, client in _writes(calm) if faults else ():
            later = [act for act in acts if act not in before]
            yield Game(kind, promise).play([*before, ClientMove(Step.LOSE_ANSWER, client)], later)
    for_two = copy(promise)
    for_two.clients = ["c1", "c2"]
    for race in promise.races() if faults else ():
        yield from _raced(kind, for_two, race)
    for burst in () if faults else promise.bursts():
        yield from _outdated(kind, promise, burst)


def _outdated(kind: type, promise: Promise, burst: Race) -> Iterator[Game]:
    """Two or four changes happen at each point of a call. Then the recipe is called again.

    One change alters the length of a listing and fires a watch, so a careless recipe notices it, too. Several can
    leave the length as it was, remove all that was listed, or hide behind the one event of the first.
    """
    call, *changes = burst.acts
    calm = Game(kind, promise).play((), burst.given)
    since = len(calm.moves)
    yield calm.play([call])
    for end in range(since + 2, len(calm.moves) + 1)[:FIRST_REQUESTS]:
        for times, one, other in product((1, 2), changes, changes):
            yield Game(kind, promise).play([*calm.moves[:end], *[one] * times, *[other] * times], [call])


def _with_new_object(run: Run, call: Act) -> bool:
    run.is_fresh = True
    try:
        return call(run)
    finally:
        run.is_fresh = False


def _named(promise: Promise, names: Sequence[str]) -> list[Act]:
    return [partial(Run.name, client=client, me=me) for client, me in zip(promise.clients, names, strict=False)]


def _writes(game: Game, since: int = 0) -> Iterator[tuple[list[ClientMove | Act], str]]:
    """For each of the first writes, the moves before it and its client."""
    for place in sorted(place for place in game.writes if place >= since)[:FIRST_WRITES]:
        if place < len(game.moves) and isinstance(move := game.moves[place], ClientMove):
            yield game.moves[:place], move.client


def _raced(kind: type, promise: Promise, race: Race) -> Iterator[Game]:
    """A write of c1 or its answer is lost. Then the rival runs to its end, or only until it has written once, so that
    c1 finds what it has not cleared away yet. Then c1 goes on first.
    """
    own, rival, *later = race.acts
    calm = Game(kind, promise).play((), [*_named(promise, NAMES[0]), *race.given])
    since = len(calm.moves)
    yield calm.play([own])
    for before, client in _writes(calm, since):
        for step in (Step.LOSE_REQUEST, Step.LOSE_ANSWER):
            for pauses in (True, False):
                game = Game(kind, promise).make([*before, ClientMove(step, client), rival])
                has_paused = _rival_goes_on(game, pauses)
                game.calm(without="c2")
                yield game.play((), later)
                if not has_paused:
                    break


def _rival_goes_on(game: Game, pauses: bool) -> bool:
    """Let c2 go on alone. True if it `pauses` after its first write, and has more to do."""
    while game.error is None and "c2" in game.run.busy():
        writes = isinstance(game.run.next_request("c2"), WRITES)
        game.move(ClientMove(Step.GO_ON, "c2"))
        if pauses and writes:
            return "c2" in game.run.busy()
    return False
