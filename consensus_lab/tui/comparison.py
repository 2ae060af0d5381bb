"""Two runs side by side: two branches, an own class and the library's, or two protocols under the same faults."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

from consensus_lab.grading.difference_from_library import with_library_classes
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.catalogue import scenario_files
from consensus_lab.scenarios.chapters import are_a_pair
from consensus_lab.scenarios.contrast import Player, load_contrast, shipped
from consensus_lab.scenarios.contrast.players import players
from consensus_lab.scenarios.contrast.script import Performance
from consensus_lab.scenarios.descriptor import descriptor
from consensus_lab.scenarios.script_runner import Unmet, switched_on
from consensus_lab.sim import Submit, World, WorldStep
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.screens.catalogue import title_of
from consensus_lab.tui.session import Session


@dataclass(frozen=True)
class Comparison:
    """`first_difference` is the first step that is not the same on both sides; None if there is none to look for."""

    left: Session
    right: Session
    first_difference: int | None = None
    fault: str = ""  # what happens to both sides, if they are two protocols under one fault script


def recorded(title: str, start: World, steps: Sequence[WorldStep], like: Session) -> Session:
    """A session of these steps, which stands at its beginning."""
    session = Session(start, like.picker, script=iter(steps), name=title, title=title)
    session.load(len(steps))
    return session


def compare(left: Session, right: Session) -> Comparison:
    """Two runs of the same nodes, with the first step at which they part."""
    pairs = zip(left.steps, right.steps, strict=False)
    parted = (number for number, pair in enumerate(pairs, 1) if not alike(*pair))
    shorter = min(len(left.steps), len(right.steps))
    ended = shorter + 1 if len(left.steps) != len(right.steps) else None
    return Comparison(left, right, next(parted, ended))


def alike(one: WorldStep, other: WorldStep) -> bool:
    """Whether the same happened, and with the same result."""
    return str(one.choice) == str(other.choice) and one.outcome == other.outcome


# -- what a session can be compared with -------------------------------------------------------------------------------


def partners(session: Session) -> Iterator[tuple[str, object]]:
    """What this session can be compared with: a text and what `beside` needs for it."""
    for branch in session.branches:
        if branch is not session.branch:
            yield tr("branch {name}", name=branch.name), branch
    if with_library_classes(session.start.cast) is not None:
        yield tr("the library's classes in place of your own"), "library"
    twins, siblings = _stories_like(session)
    yield from twins
    if any(player.name == session.start.cast.protocol for player in players()):
        mine, titles = session.start.cast.protocol, {name: load_contrast(name).title for name in shipped()}
        for player in sorted(players(), key=lambda player: not _are_rivals(player.name, mine)):
            if player.name != mine:
                yield from ((f"{player.name}: {translated(title)}", (player, name)) for name, title in titles.items())
    yield from siblings


def _are_rivals(one: str, other: str) -> bool:
    """Whether two protocols solve the same problem."""
    return other in descriptor(one).rivals or one in descriptor(other).rivals


def _stories_like(session: Session) -> tuple[list[tuple[str, object]], list[tuple[str, object]]]:
    """The stories with the same fault as this one, and the other stories of its protocol."""
    protocol, _, story = session.name.partition("/")
    others = [name for name in scenario_files() if name != session.name]
    twins = [name for name in others if name.endswith(f"/{story}") and _are_rivals(protocol, name.partition("/")[0])]
    first: list[tuple[str, object]] = [
        (tr("the same story in {protocol}", protocol=name.partition("/")[0]), name) for name in twins
    ]
    rest: list[tuple[str, object]] = []
    for name in others:
        if name.startswith(f"{protocol}/"):
            (first if are_a_pair(name, session.name) else rest).append(
                (tr("the story “{title}”", title=title_of(name)), name)
            )
    return first, rest


def beside(session: Session, partner: object) -> Comparison:
    """The comparison with one of `partners`."""
    if partner == "library":
        return compare(_main(session), with_library(session))
    if isinstance(partner, tuple):
        player, name = partner
        mine = next(player for player in players() if player.name == session.start.cast.protocol)
        fault = translated(load_contrast(name).title)
        return Comparison(under_faults(mine, name, session), under_faults(player, name, session), fault=fault)
    if isinstance(partner, str):
        other = open_session(partner)
        other.end()
        other.goto(0)
        is_own = session.free or session.branch.parent is not None
        other.title = partner
        return Comparison(
            _main(session) if is_own else recorded(session.name, session.start, session.steps, session), other
        )
    steps = getattr(partner, "steps", [])
    title = tr("branch {name}", name=getattr(partner, "name", ""))
    return compare(_main(session), recorded(title, getattr(partner, "start", None) or session.first, steps, session))


def _main(session: Session) -> Session:
    return recorded(tr("branch {name}", name=session.branch.name), session.start, session.steps, session)


def with_library(session: Session) -> Session:
    """The same steps with the library's classes, as far as they are possible there."""
    cast = with_library_classes(session.start.cast)
    assert cast is not None
    title = tr("the library's classes")
    other = Session(switched_on(cast), session.picker, name=title, title=title)
    other.repeat(session.steps)
    other.goto(0)
    return other


def under_faults(player: Player, name: str, like: Session) -> Session:
    """A protocol under a fault script of `contrast`."""
    performance = Performance(player)
    with suppress(Unmet):  # in a teacher's protocol, what the script waits for may never happen: the run ends there
        for _, beat in load_contrast(name).beats:
            performance.play(beat)
    start, first = performance.start, next((step.choice for step in performance.steps), None)
    if isinstance(first, Submit):  # it is open until then: without it, a commit protocol would seem to have failed
        start = replace(start, requests=((first.to, first.request),))
    return recorded(player.name, start, performance.steps, like)
