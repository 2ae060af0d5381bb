"""Adds to a protocol's board what every protocol has: its nodes, the messages of the round, cut links, and an alarm."""

from __future__ import annotations

import re
from bisect import bisect_left
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import pairwise, permutations, product
from math import ceil, inf
from typing import Any, NamedTuple

from consensus_lab.board.branch_rounds import TOGETHER, Phase
from consensus_lab.board.groups import with_groups
from consensus_lab.board.slide import Arrow, Card, Fate, Scene
from consensus_lab.board.speech import answer_of, bubble_of, speech_of, token_of
from consensus_lab.board.style import elected_leaders, role_of, style_of
from consensus_lab.board.topics import ALL_TOPICS, Topics, limited_to
from consensus_lab.board.verdicts import verdicts_of
from consensus_lab.kernel import CLIENT, Address, Cast, Disconnected, Send, Violation
from consensus_lab.kernel.display import message_text
from consensus_lab.language.sentences import language, tr, translated
from consensus_lab.narrator.events import content_of, is_heartbeat
from consensus_lab.narrator.rounds import joined
from consensus_lab.narrator.stuck import split_of
from consensus_lab.presentation.facts import with_articles
from consensus_lab.presentation.picture import QUIET, Board, Chip, Grid, Standing, Thought
from consensus_lab.scenarios.costs import left
from consensus_lab.scenarios.descriptor import Alarm, built_in, descriptor_of
from consensus_lab.scenarios.free.offered import experiments_of
from consensus_lab.scenarios.progress import waits
from consensus_lab.sim import Choice, Deliver, Submit, World, WorldStep
from consensus_lab.sim.faults import CrashWhileSending, Delay, Drop, Duplicate, Reset, Wipe
from consensus_lab.sim.machine import Armed
from consensus_lab.sim.network import Link

Split = tuple[int, tuple[tuple[Address, ...], ...]]
"""A change of the network between real servers: the number of steps before it, and the sides of the new partition.

If there are no sides, the partition has ended.
"""
BAR = 4
"""The width of the bar that shows the time left on a timer, in characters."""
MOST_EARLIER = 5
"""If more messages of earlier rounds are in flight than this, they are drawn only with the details."""
MOST_EARLIER_BESIDE_OTHERS = 4
"""The same for a round that has messages of its own, from which the earlier ones must not distract."""
MOST_CLIENTS = 3
"""If more clients than this make requests in a fold, only its last wave is drawn."""
MOST_OLD_CUTS = 2
"""If more links than this stay cut, only the details list them again."""
STARS = ("★", "☆")
"""A badge that begins with one of these marks a node that leads, or believes that it does."""
NUMBERED_LABEL = re.compile(r"[A-Z]+ (?P<entry_id>\d+\.\d+)")
"""The label of a message that names an entry of a log by an epoch and a counter, such as ``PROPOSAL 1.2``."""
MOST_KEPT_ARROWS = 256
_arrows_by_message: dict[tuple[int, str], tuple[Any, Arrow]] = {}
"""The words of recent messages, by the message's id and the language. A message never changes, and is drawn in every
round in which it is in flight. It is kept, too, so that no other object gets its id."""


def scene_of(board: Board, world: World, arrows: tuple[Arrow, ...], alarm: str = "", timer: str = "") -> Scene:
    """The picture of a single state outside of any story. It shows what a free board would show."""
    return shown_with(Topics.of_free_board(board), whole_scene(board, world, arrows, alarm, timer))


def shown_with(topics: Topics, scene: Scene, earlier_thought: Thought | None = None) -> Scene:
    """A whole scene as a reader sees it who knows these topics, with its bubble.

    `earlier_thought` is the thought of the round before, which is not drawn again.
    """
    if topics != ALL_TOPICS:
        scene = limited_to(topics, scene)
    return replace(scene, bubble=bubble_of(scene, topics, earlier_thought))


def whole_scene(board: Board, world: World, arrows: tuple[Arrow, ...], alarm: str = "", timer: str = "") -> Scene:
    """Complete the picture of a round. The protocol has drawn the `board`, and we add what every protocol has.

    That is a card for each node, the arrows for messages, the cut links, the `alarm` about violated invariants, and the
    text about the next `timer`. Nothing is hidden yet, whatever its topic.
    """
    # A process that replays the recording of a real server sets `lost_track` if it no longer matches that server. Its
    # state then means nothing, so we show the reason instead of its badge, and report no violation.
    reasons_for_doubt = {}
    for node, process in world.processes.items():
        reason = getattr(process, "lost_track", "")
        if reason:
            reasons_for_doubt[node] = reason

    rows = board.body.rows if isinstance(board.body, Grid) else ()
    standings = board.standings or _standings_of_leaders(board, world)
    cards = []
    if CLIENT in board.badges and CLIENT not in world.machines:  # the outside world, from which requests come
        cards.append(Card(CLIENT, tr("client"), board.badges[CLIENT], standing=standings.get(CLIENT, Standing())))
    for node in world.cast.addresses:
        if node in board.badges or node in rows:
            card = _card(world, node, board.badges.get(node, Chip()), standings.get(node, Standing()))
            if node in reasons_for_doubt and card.status == "up":
                card = card._replace(badge=Chip(tr("? lost track"), "red", "dashed"), standing=Standing())
            cards.append(card)
    if reasons_for_doubt:
        board = board._replace(note=Chip(" ".join(reasons_for_doubt.values()), "red"))
        alarm = ""

    cuts = frozenset(link for link, _ in world.network.cuts)
    sides = split_of(world.cast.addresses, cuts)
    verdicts = () if reasons_for_doubt else verdicts_of(world, sides)
    arrows = _with_slots(_with_extra_answers(_arrows_on_board(arrows, board, world), board))
    arrows = tuple(_dated_if_sender_is_down(arrow, world) for arrow in arrows)
    cards = [_without_tally_of_other_slot(card, arrows) for card in cards]
    scene = Scene(board, tuple(cards), arrows, cuts, sides, alarm, timer, verdicts=verdicts)
    return with_groups(scene, world)


def _dated_if_sender_is_down(arrow: Arrow, world: World) -> Arrow:
    """A node that is down or paused cannot speak, so the words of its message say when they were spoken."""
    sender = world.machines.get(arrow.sender)
    if sender is None or (sender.up and not sender.paused) or arrow.speech in ("", arrow.label):
        return arrow
    if sender.up:
        return arrow._replace(speech=tr("(before the pause) {speech}", speech=arrow.speech))
    return arrow._replace(speech=tr("(before the crash) {speech}", speech=arrow.speech))


def _with_extra_answers(arrows: Sequence[Arrow], board: Board) -> tuple[Arrow, ...]:
    """Mark each answer that a tally lacks although it has arrived, because equal ones have just filled that tally."""
    tallies = {node: standing.tally for node, standing in board.standings.items() if standing.tally}
    arrived = [arrow for arrow in arrows if arrow.fate == "arrived" and arrow.to in tallies]
    counted = {(arrow.to, arrow.label) for arrow in arrived if arrow.sender in tallies[arrow.to].newly_counted}
    extra = []
    for arrow in arrived:
        tally = tallies[arrow.to]
        is_missing = arrow.sender in tally.members and arrow.sender not in (*tally.counted, *tally.against)
        if tally.reached and is_missing and (arrow.to, arrow.label) in counted:
            extra.append(arrow)
    return tuple(arrow._replace(is_surplus=True) if arrow in extra else arrow for arrow in arrows)


def _without_tally_of_other_slot(card: Card, arrows: Sequence[Arrow]) -> Card:
    """Remove a full tally while only answers about other slots arrive, because it would seem to count those."""
    tally = card.standing.tally
    if tally is None or tally.slot is None or not tally.reached:
        return card
    slots = {arrow.slot for arrow in arrows if arrow.to == card.name and arrow.fate == "arrived"} - {None}
    if not slots or tally.slot in slots:
        return card
    return card._replace(standing=card.standing._replace(tally=None))


def _standings_of_leaders(board: Board, world: World) -> dict[Address, Standing]:
    """The leaders of a board without standings are the nodes that have a star, or else those that say they lead."""
    starred = [node for node, badge in board.badges.items() if badge.text.startswith(STARS)]
    return {node: Standing("leader", board.badges.get(node, Chip()).tone) for node in starred or elected_leaders(world)}


def _arrows_on_board(arrows: tuple[Arrow, ...], board: Board, world: World) -> tuple[Arrow, ...]:
    """Apply the board's own words for messages. An empty label leaves the arrow out."""
    kept = []
    for arrow in arrows:
        label = board.on_arrows.get(arrow.name)  # None if the board has no label of its own for this message
        if label == "" or _is_inside_a_client(arrow, world):
            continue
        if (arrow.sender, arrow.name) in board.reworded:
            token, speech = board.reworded[arrow.sender, arrow.name]
            arrow = arrow._replace(token=token, speech=speech)
        if label:
            has_own_speech = arrow.speech != arrow.label
            arrow = arrow._replace(label=label, name=label, speech=arrow.speech if has_own_speech else label)
        kept.append(arrow)
    return tuple(kept)


def _is_inside_a_client(arrow: Arrow, world: World) -> bool:
    """Whether an arrow joins the outside world and a client node. That is a call within one program, not a message."""
    ends = (arrow.sender, arrow.to)
    if CLIENT not in ends:
        return False
    processes = world.cast.processes
    return any(end in processes and processes[end].role == "client" for end in ends)


def with_waits(board: Board, world: World, deadline: Callable[[Address, Armed], int]) -> Board:
    """Write "blocked" beside each blocked node, and draw a countdown bar for a timer, if the grid has columns for
    these.

    The protocol's own drawing code can do neither. Whether a node is blocked depends on links and on messages in
    flight, and only the simulator knows the `deadline` at which a timer fires.
    """
    grid = board.body
    if not isinstance(grid, Grid):
        return board
    cells = dict(grid.cells)
    if grid.blocked_in in grid.columns:
        blocked_cells = {(wait.node, grid.blocked_in) for wait in waits(world) if wait.blocked}
        for node, column in blocked_cells:
            if node in grid.rows:
                cells[node, column] = Chip(tr("blocked"), "red", "dashed")
    if grid.countdown and grid.countdown[0] in grid.columns:
        column, timer = grid.countdown
        for node, machine in world.machines.items():
            # `armed` is the running timer, if there is one.
            armed = machine.armed(timer) if node in grid.rows else None
            if armed:
                due = deadline(node, armed)
                cells[node, column] = _countdown_bar(time_left=due - world.now, timeout=due - armed.since)
    return board._replace(body=grid._replace(cells=cells))


def _countdown_bar(time_left: int, timeout: int) -> Chip:
    """A bar such as ``█▌··`` that shows the time left on a timer.

    A full bar stands for this timer's own `timeout`. So a timer that has just been restarted looks full, and one with a
    short timeout drains faster than the others.
    """
    share = max(0, min(1, time_left / max(timeout, 1)))
    half_cells = ceil(2 * BAR * share)
    full_cells, remaining_half = divmod(half_cells, 2)
    bar = "█" * full_cells + "▌" * remaining_half
    is_nearly_over = half_cells <= 2
    return Chip(bar.ljust(BAR, "·"), "amber" if is_nearly_over else "grey", gauge=round(share, 2))


def _card(world: World, node: Address, badge: Chip, standing: Standing) -> Card:
    """The card of a node. If the node is down or paused, its badge says that instead of the protocol's words."""
    machine = world.machines[node]
    role = translated(role_of(world.cast.processes[node]))
    if not machine.up:
        # A crash ends a node's leadership, and it forgets the answers that it has counted.
        return Card(
            node, role, Chip(tr("✗ down"), "red"), "down", standing=standing._replace(rank="member", tally=None)
        )
    is_writing = bool(machine.unwritten)
    if not machine.paused:
        return Card(node, role, badge, "up", is_writing, standing)
    # A paused leader keeps its badge, because the point of a pause is that the node has not stepped down.
    is_leader = standing.rank == "leader" or badge.text.startswith(STARS)
    paused_badge = badge._replace(text=f"‖ {badge.text}") if is_leader else Chip(tr("‖ paused"), "amber")
    return Card(node, role, paused_badge, "paused", is_writing, standing)


def with_goals(scene: Scene, goals: Sequence[tuple[Address, str]]) -> Scene:
    """Write beside each of these nodes what it is trying to achieve, below its other facts."""
    goal_of = dict(goals)
    cards = []
    for card in scene.cards:
        if card.name in goal_of:
            goal = Chip(tr("goal: {goal}", goal=translated(goal_of[card.name])))
            card = card._replace(standing=card.standing._replace(facts=(*card.standing.facts, goal)))
        cards.append(card)
    return replace(scene, cards=tuple(cards))


def with_split(scene: Scene, splits: Sequence[Split], cursor: int, *, is_present: bool) -> Scene:
    """Add the partition of real servers to the picture of the round that ends after `cursor` steps.

    Such a partition is made outside of the simulator, so it has no round of its own. It appears in the round after it.
    Until that round exists, the picture of the present shows it instead of the messages that crossed before it began.

    A server may also read a message late that has crossed in time. The partition is left out of such a round, too.
    """
    sides: tuple[tuple[Address, ...], ...] = ()
    is_after_round = False
    for steps_before, later_sides in splits:
        if steps_before <= 0 or steps_before < cursor or (is_present and steps_before == cursor):
            sides = later_sides
            is_after_round = steps_before == cursor
    cuts: set[Link] = set()
    for one_side, other_side in permutations(sides, 2):
        cuts.update(product(one_side, other_side))
    if not cuts:
        return scene
    arrows = scene.arrows
    has_crossing = any(arrow.fate in ("arrived", "refused") and (arrow.sender, arrow.to) in cuts for arrow in arrows)
    if has_crossing and not is_present:
        return scene
    if is_after_round or has_crossing:
        arrows = tuple(arrow for arrow in arrows if (arrow.sender, arrow.to) not in cuts)
    return replace(scene, cuts=frozenset(cuts), sides=sides, arrows=arrows)


def split_caption(sides: Sequence[Sequence[Address]]) -> str:
    """The narration, in English, for a partition of real servers. Without sides, it is for the partition's end."""
    if not sides:
        return "The network heals."
    names = " | ".join(" ".join(side) for side in sides)
    return f"✂ The network is split: {names}"


def cuts_in_words(scene: Scene) -> str:
    """A line that says which links are cut. Empty if none is."""
    if scene.sides:
        sides = [" ".join(side) for side in scene.sides]
        return tr("✂ The network is split: {sides}", sides="  │  ".join(sides))
    cuts = scene.cuts - scene.idle_cuts
    if not cuts:
        return ""
    if scene.has_old_cuts and len(cuts) > MOST_OLD_CUTS and not scene.details:
        return tr("✂ Some links are still cut.")
    if cuts == scene.new_cuts:
        return tr("✂ Just cut in the network: {links}", links=links_in_words(cuts))
    return tr("✂ Cut in the network: {links}", links=links_in_words(cuts))


def links_in_words(links: frozenset[Link]) -> str:
    """A list of links, such as ``n1 ↔ n2, n1 → n3``. The two directions between a pair of nodes are joined."""
    texts = []
    for sender, to in sorted(links):
        if (to, sender) not in links:
            texts.append(f"{sender} → {to}")
        elif sender < to:
            texts.append(f"{sender} ↔ {to}")
    return tr(", ").join(texts)


def timer_in_words(scene: Scene) -> str:
    """A line about the timer that fires next. Empty if the scene shows none."""
    return tr("◷ next timer: {timer}", timer=scene.timer) if scene.timer else ""


# -- the alarm ---------------------------------------------------------------------------------------------------------


def alarm_of(world: World, past: Sequence[WorldStep], on_branch: bool, is_brief: bool = False) -> str:
    """Say which invariants a world violates, beginning with the most important. Empty if all of them hold.

    `past` are the steps that have led to the world. `on_branch` says whether the viewer has chosen some of them.
    A brief text only says what has gone wrong, but it still blames a fault that the protocol does not allow for.
    """
    unsorted = world.violations()
    if not unsorted:
        return ""
    settings = _alarm_settings(world.cast)
    violations = sorted(unsorted, key=lambda violation: settings.ranks.get(violation.invariant.name, inf))
    # Some invariants look for evidence on the disks. After a disk is wiped, we drop those that cannot be judged any
    # more (`need_disks`), and blame the lost disk for the others (`by_disks`).
    disk_was_lost = _has_lost_records(past)
    if disk_was_lost:
        violations = [violation for violation in violations if violation.invariant.name not in settings.need_disks]
    if not violations:
        return ""

    first, *others = violations
    if disk_was_lost and first.invariant.name in settings.by_disks:
        why = with_articles(translated(first.witness))
        names = tr(", ").join(violation.invariant.name for violation in violations)
        return tr("✗ A disk was lost, which the protocol does not tolerate: {why}. [{names}]", why=why, names=names)
    alarm = joined([f"✗ {with_articles(first.in_words)}", *_also_violated(others, settings, disk_was_lost)])
    if is_brief:
        witness = style_of(world.cast).plain_witness(world, first.invariant.name) or first.witness
        words = tr("{happened}.", happened=first._replace(witness=witness).headline)
        alarm = f"✗ {with_articles(words)}"

    # If the viewer has caused a fault that the protocol never claimed to tolerate, we say so.
    tolerated = world.cast.withstands
    if not on_branch or not _fault_beyond_the_model(tolerated, past):
        return alarm
    # A fault that came after the violation is not its cause, so only the steps up to the violation are blamed.
    # The binary search looks for the step from which on the invariant is violated.
    violating_step = bisect_left(past, True, key=lambda step: _violates(step.world, first.invariant.name))
    excuse = _fault_beyond_the_model(tolerated, past[: violating_step + 1])
    return f"{alarm} {excuse}".rstrip()


def _alarm_settings(cast: Cast) -> Alarm:
    """Collect the alarm's settings from the tables `alarm` in the files protocol.toml.

    A user's cast may reuse any invariant of the course, so the settings of all the course's protocols apply to it.
    """
    combined = Alarm()
    for subject in (*built_in().values(), descriptor_of(cast)):
        combined = Alarm(
            ranks={**combined.ranks, **subject.alarm.ranks},
            lemmas=combined.lemmas + subject.alarm.lemmas,
            by_disks=combined.by_disks + subject.alarm.by_disks,
            need_disks=combined.need_disks + subject.alarm.need_disks,
        )
    return combined


def _has_lost_records(steps: Sequence[WorldStep]) -> bool:
    """Whether one of these steps has wiped a disk that held records."""
    for previous, step in pairwise(steps):
        if isinstance(step.choice, Wipe) and previous.world.journal(step.choice.node):
            return True
    return False


def _violates(world: World, invariant_name: str) -> bool:
    return invariant_name in {violation.invariant.name for violation in world.violations()}


def _also_violated(others: list[Violation], settings: Alarm, disk_was_lost: bool) -> Iterator[str]:
    """Yield the sentences about the violated invariants after the first.

    The second gets a headline of its own, or a reader would assume that it has the same cause as the first. For that we
    skip lemmas, which are only steps in the proof of another invariant. We merely name the rest, because there is no
    room for more.
    """
    not_lemmas = [violation for violation in others if violation.invariant.name not in settings.lemmas]
    second = not_lemmas[0] if not_lemmas else None
    if second is not None:
        name = second.invariant.name
        headline = second.headline
        if disk_was_lost and name in settings.by_disks:  # This invariant looks for votes on the disks.
            headline = tr("Lost disk: {why}", why=translated(second.witness))
        yield tr("{headline} [{name}].", headline=with_articles(headline), name=name)
    remaining = [violation.invariant.name for violation in others if violation is not second]
    if remaining:
        yield tr("Also violated: {names}.", names=tr(", ").join(remaining))


class _Fault(NamedTuple):
    """A kind of fault that a protocol may or may not tolerate."""

    name: str  # as `Cast.withstands` lists it
    description: str


def _faults_by_verb() -> dict[str, _Fault]:
    """The fault that each kind of choice amounts to."""
    slow_message = _Fault("delay", tr("a message that is slower than a timeout"))
    return {
        "crash": _Fault("crash", tr("a crash")),
        "pause": _Fault("pause", tr("a pause")),
        "drop": _Fault("loss", tr("a lost message")),
        "reset": _Fault("reset", tr("a broken connection")),
        "cut": _Fault("cut", tr("a cut link")),
        "partition": _Fault("partition", tr("a cut link")),
        "delay": slow_message,
        "fire": slow_message,  # a timer that is fired by hand makes the clock jump, so messages in flight are late
    }


def _fault_beyond_the_model(tolerated: frozenset[str] | None, past: Sequence[WorldStep]) -> str:
    """Name the first fault in the steps `past` that the protocol never claimed to tolerate. Empty if there is none.

    With this sentence, a reader does not take the violation for a bug. `tolerated` has the names of the faults that the
    protocol tolerates, and None means all of those in `_faults_by_verb`.
    """
    faults = _faults_by_verb()
    for step in past:
        choice = step.choice
        if isinstance(choice, Wipe):
            return tr("The protocol does not tolerate {fault}.", fault=tr("a lost disk"))
        if isinstance(choice, Submit):  # A request may break an assumption of the protocol, too.
            why_unfair = experiments_of(step.world.cast).unfair(choice, step.world)
            if why_unfair:
                return why_unfair
        fault = faults.get(choice.verb)
        if fault is None or tolerated is None or _is_ordinary(step):
            continue
        if fault.name not in tolerated:
            return tr("The protocol does not tolerate {fault}.", fault=fault.description)
    return ""


def _is_ordinary(step: WorldStep) -> bool:
    """Whether a step only looks like a fault: a timeout that makes no message late, or a loss caused by a crash."""
    choice = step.choice
    if choice.verb == "fire":
        # No message is late if all those in flight were sent within the last moment (TOGETHER is 50 ms).
        return all(step.now - envelope.sent <= TOGETHER for envelope in step.world.network.flight)
    return isinstance(choice, Drop) and not step.world.machines[choice.to].up


# -- the arrows --------------------------------------------------------------------------------------------------------


def arrows_of(shown: Sequence[WorldStep], steps: Sequence[WorldStep], after: World) -> tuple[Arrow, ...]:
    """The arrows of a round that has these `steps`, of which some are `shown`, and that ends in the world `after`.

    They stand for the messages that arrived or were lost in the round. If there are none, they stand for the messages
    that the round has sent. The answers to the outside world come last.
    """
    sent: list[tuple[Address, Send]] = []
    for step in steps:
        # `left(step)` has the effects that leave the node in this step, without those that still wait for the disk.
        sent += [(str(step.choice.actor), effect) for effect in left(step) if isinstance(effect, Send)]

    # Each link gets only one arrow, for the first kind of message on it. So we put the heartbeats last.
    heartbeats_last = sorted(shown, key=lambda step: is_heartbeat(content_of(step.choice)))
    arrows = [_arrow_of_step(step) for step in heartbeats_last]
    if all(arrow is None or _is_inside_a_client(arrow, after) for arrow in arrows):
        arrows = [_arrow_in_flight(sender, send, after) for sender, send in sent]
    elif all(arrow is None or arrow.fate == "lost" for arrow in arrows):
        # If we drew only the lost part of a broadcast, nobody else would seem to have been sent anything.
        broadcasts = {(arrow.sender, arrow.kind) for arrow in arrows if arrow is not None}
        taken_links = {(arrow.sender, arrow.to) for arrow in arrows if arrow is not None}
        for sender, send in sent:
            if (sender, type(send.message)) in broadcasts and (sender, send.to) not in taken_links:
                arrows.append(_arrow_in_flight(sender, send, after))
    arrows += [_arrow(sender, CLIENT, send.message, "arrived") for sender, send in sent if send.to == CLIENT]

    merger = _ArrowMerger()
    for arrow in arrows:
        if arrow is not None and arrow.sender != arrow.to:
            merger.add(arrow)
    return merger.result()


def last_wave(steps: Sequence[WorldStep], after: World, kind: str = "") -> list[WorldStep]:
    """The steps that get arrows in a fold, which is a round into which an author has merged many steps.

    All of its messages together would be unreadable. So we take the last one that has arrived and is not routine, or
    else the last that a cut link has lost, or else the last from a node that has crashed, or else the last request.
    With a `kind`, only that class of messages counts.
    """
    if kind:
        candidates = [step for step in steps if type(content_of(step.choice)).__name__ == kind]
    else:
        candidates = [step for step in steps if not is_heartbeat(content_of(step.choice))]
    arrived = [step for step in candidates if _is_still_plausible(step.choice, after)]
    lost = [step for step in candidates if _is_lost_at_cut(step.choice, after)]
    from_crashed = [step for step in candidates if _has_outlived_its_sender(step.choice, after)]
    if arrived or lost or from_crashed:
        return _fan_of_last(arrived or lost or from_crashed)
    requests = [step for step in candidates if isinstance(step.choice, Submit)]
    return requests[-1:]


def _fan_of_last(steps: Sequence[WorldStep]) -> list[WorldStep]:
    """The last of these messages, with those of its class that have the same sender, or else the same receiver."""
    last = steps[-1].choice
    assert isinstance(last, Deliver | Drop)
    from_same_sender: dict[Address, WorldStep] = {}
    to_same_receiver: dict[Address, WorldStep] = {}
    # Of the messages about slots of a log, the one with the highest slot counts as the last on its link.
    for step in sorted(steps, key=lambda step: _slot_of(content_of(step.choice)) or 0):
        choice = step.choice
        if not isinstance(choice, Deliver | Drop) or type(choice.message) is not type(last.message):
            continue
        if choice.sender == last.sender:
            from_same_sender[choice.to] = step
        if choice.to == last.to:
            to_same_receiver[choice.sender] = step
    return list(max(from_same_sender, to_same_receiver, key=len).values())


def _is_lost_at_cut(choice: Choice, after: World) -> bool:
    return isinstance(choice, Drop) and after.network.is_cut((choice.sender, choice.to))


def _is_still_plausible(choice: Choice, after: World) -> bool:
    """Whether this is a delivery whose arrow fits the picture of a later world, and so leads through no cut link."""
    if not isinstance(choice, Deliver) or choice.sender == choice.to or isinstance(choice.message, Disconnected):
        return False
    are_up = all(after.machines[node].up for node in (choice.sender, choice.to) if node in after.machines)
    return are_up and not after.network.is_cut((choice.sender, choice.to))


def _has_outlived_its_sender(choice: Choice, after: World) -> bool:
    """Whether this delivers a message whose sender is down in a later world, while its receiver and its link are up."""
    if not isinstance(choice, Deliver) or isinstance(choice.message, Disconnected):
        return False
    down = {node for node, machine in after.machines.items() if not machine.up}
    return choice.sender in down and choice.to not in down and not after.network.is_cut((choice.sender, choice.to))


def questions_before(wave: Sequence[WorldStep], steps: Sequence[WorldStep], after: World) -> tuple[Arrow, ...]:
    """If the `wave` of a fold is a single message, the arrow for the message that it answers.

    We leave out one of a broadcast, or one of several replies, because it would seem to be the only one.
    """
    if len(wave) != 1 or not isinstance(wave[0].choice, Deliver):
        return ()
    answer = wave[0].choice
    if is_heartbeat(answer.message):  # Its cause would take the bubble from it.
        return ()
    for step in reversed(steps):
        question = step.choice
        if not isinstance(question, Deliver) or (question.to, question.sender) != (answer.sender, answer.to):
            continue
        sent = [(effect.to, effect.message) for effect in step.asked if isinstance(effect, Send)]
        if (answer.to, answer.message) in sent:
            is_worth_drawing = _is_still_plausible(question, after) and not is_heartbeat(question.message)
            return _asides([step]) if is_worth_drawing and not _is_in_fan(question, steps) else ()
    return ()


def _is_in_fan(delivery: Deliver, steps: Sequence[WorldStep]) -> bool:
    """Whether these steps deliver another message of its class that shares only its sender, or only its receiver."""
    for step in steps:
        other = step.choice
        if not isinstance(other, Deliver) or type(other.message) is not type(delivery.message):
            continue
        shares_one_end = (other.sender == delivery.sender) != (other.to == delivery.to)
        if shares_one_end and other.sender != other.to:
            return True
    return False


def losses_after(wave: Sequence[WorldStep], steps: Sequence[WorldStep], after: World) -> tuple[Arrow, ...]:
    """The arrows for the lost messages with which the receiver of a fold's `wave` has reacted to it.

    A message to a node that is down, or on a cut link, is left out: the picture shows anyway that it cannot arrive.
    So is one to a member of a group, because it would seem to be lost for the whole group.
    """
    reactions = []
    for step in wave:
        reactions += [(step.choice.actor, send.to, send.message) for send in step.asked if isinstance(send, Send)]
    losses = {}
    for step in steps:
        choice = step.choice
        if not isinstance(choice, Drop) or (choice.sender, choice.to, choice.message) not in reactions:
            continue
        could_arrive = after.machines[choice.to].up and not _is_lost_at_cut(choice, after)
        is_to_a_group = after.cast.group_of(choice.to) != choice.to
        if could_arrive and not is_to_a_group and not is_heartbeat(choice.message):
            losses[choice.sender, choice.to] = step
    return _asides(list(losses.values()))


def requests_beside(wave: Sequence[WorldStep], steps: Sequence[WorldStep], after: World) -> tuple[Arrow, ...]:
    """If the `wave` of a fold is a client's request, the arrows for the last requests of the other clients.

    Otherwise, the changes that they have made would seem to be the work of the one client that has an arrow.
    """
    requests = [step.choice for step in wave if isinstance(step.choice, Deliver)]
    if not requests or not _is_client(requests[0].sender, after):
        return ()
    drawn_senders = {request.sender for request in requests}
    last_steps: dict[Address, WorldStep] = {}
    for step in steps:
        choice = step.choice
        if not isinstance(choice, Deliver) or choice.to != requests[0].to or choice.sender in drawn_senders:
            continue
        if _is_client(choice.sender, after) and _is_still_plausible(choice, after) and not is_heartbeat(choice.message):
            last_steps[choice.sender] = step
    if len(drawn_senders) + len(last_steps) > MOST_CLIENTS:
        return ()
    return _asides(list(last_steps.values()))


def _is_client(node: Address, world: World) -> bool:
    processes = world.cast.processes
    return node == CLIENT or (node in processes and processes[node].role == "client")


def _asides(steps: Sequence[WorldStep]) -> tuple[Arrow, ...]:
    """The arrows of these steps, marked so that the bubble stays with what the round is about."""
    arrows = [_arrow_of_step(step) for step in steps]
    return tuple(arrow._replace(is_routine=True) for arrow in arrows if arrow is not None)


def with_counts(arrows: Sequence[Arrow], steps: Sequence[WorldStep], after: World) -> tuple[Arrow, ...]:
    """If one arrow stands for several requests of a client that look alike, write their number on its token."""
    arrivals = [_arrow_of_step(step) for step in steps if isinstance(step.choice, Deliver | Submit)]
    counts = Counter((arrow.sender, arrow.to, arrow.token) for arrow in arrivals if arrow is not None)
    counted = []
    for arrow in arrows:
        count = counts[arrow.sender, arrow.to, arrow.token]
        if count > 1 and _is_client(arrow.sender, after) and arrow.fate == "arrived" and not arrow.token.label:
            arrow = arrow._replace(token=arrow.token._replace(label=tr("{count} times", count=count), label_topic=""))
        counted.append(arrow)
    return tuple(counted)


def _with_slots(arrows: Sequence[Arrow]) -> tuple[Arrow, ...]:
    """Name the slot on each token if equal tokens are about different slots, because the bubble speaks of only one."""
    slots_by_token: dict[Chip, set[int]] = {}
    for arrow in arrows:
        if arrow.slot is not None and not arrow.is_earlier:
            slots_by_token.setdefault(arrow.token, set()).add(arrow.slot)
    named = []
    for arrow in arrows:
        if arrow.slot is not None and len(slots_by_token.get(arrow.token, ())) > 1:
            label = tr("slot {slot}", slot=arrow.slot)
            arrow = arrow._replace(token=arrow.token._replace(label=label, label_topic=""))
        named.append(arrow)
    return tuple(named)


def telling_arrivals(hidden: Sequence[WorldStep], board: Board, drawn: Sequence[Arrow]) -> tuple[Arrow, ...]:
    """The arrows for those `hidden` steps of a round without which its picture would have an effect without a cause.

    These deliver an answer that a tally has just counted, or a message whose class says `is_always_drawn`.
    """
    taken_links = {(arrow.sender, arrow.to) for arrow in drawn}
    arrows = []
    for step in reversed(hidden):
        arrow = _arrow_of_step(step) if isinstance(step.choice, Deliver) else None
        if arrow is None or arrow.sender == arrow.to or (arrow.sender, arrow.to) in taken_links:
            continue
        tally = board.standings.get(arrow.to, Standing()).tally
        is_counted = tally is not None and arrow.sender in tally.newly_counted
        if is_counted or arrow.is_always_drawn:
            arrows.append(arrow._replace(is_routine=True))  # so the bubble stays with what the round is about
            taken_links.add((arrow.sender, arrow.to))
    return tuple(reversed(arrows))


def _is_always_drawn(step: WorldStep) -> bool:
    return bool(getattr(content_of(step.choice), "is_always_drawn", False))


def last_answers(steps: Sequence[WorldStep], drawn: Sequence[Arrow]) -> list[WorldStep]:
    """The steps of a fold that deliver a message with `is_always_drawn`, as far as they fit the `drawn` arrows.

    Such a message must be the last between its two nodes. We also leave it out if it follows a request that is not
    drawn, because it would seem to answer another one.
    """
    drawn_kinds = {(arrow.sender, arrow.to): arrow.kind for arrow in drawn}
    last_requests: dict[Link, type] = {}
    answers: dict[Link, WorldStep] = {}  # by the link of their requests
    for step in steps:
        choice = step.choice
        if not isinstance(choice, Deliver) or is_heartbeat(choice.message):
            continue
        if _is_always_drawn(step):
            answers[choice.to, choice.sender] = step
        else:
            last_requests[choice.sender, choice.to] = type(choice.message)
            answers.pop((choice.sender, choice.to), None)
    return [step for link, step in answers.items() if last_requests.get(link) is drawn_kinds.get(link)]


def still_in_flight(before: World, after: World, drawn: Sequence[Arrow], phase: Phase) -> tuple[Arrow, ...]:
    """The arrows for the messages that were sent before a round, and have not arrived by its end.

    A link gets an arrow for its oldest message, unless one is `drawn` on it already. We leave out routine messages, and
    those whose receiver is down.
    """
    taken_links = {(arrow.sender, arrow.to) for arrow in drawn}
    arrows = []
    for envelope in after.network.flight:
        message = envelope.message
        if envelope.link in taken_links or envelope.sender == envelope.to or not after.machines[envelope.to].up:
            continue
        if isinstance(message, Disconnected) or is_heartbeat(message) or phase(message) == QUIET:
            continue
        # Rounds may take steps in another order than the recorded one, so serial numbers differ between their worlds.
        earlier = before.network.find(envelope.sender, envelope.to, message)
        if earlier is not None:
            fate: Fate = "held" if after.network.is_cut(envelope.link) else "flying"
            arrow = _arrow(envelope.sender, envelope.to, message, fate)._replace(is_earlier=True)
            arrows.append(_labeled(arrow, tr("delayed")) if envelope.delays else arrow)
            taken_links.add(envelope.link)
    return tuple(arrows)


def still_to_arrive(after: World, drawn: Sequence[Arrow]) -> tuple[Arrow, ...]:
    """The arrows for the messages in flight that have the class and the receiver of one that has arrived.

    A fold may send three answers and deliver two. Without the third, a tally would seem to overlook a node.
    """
    taken_links = {(arrow.sender, arrow.to) for arrow in drawn}
    waves = {(arrow.kind, arrow.to) for arrow in drawn if arrow.fate == "arrived" and not arrow.is_routine}
    arrows = []
    for envelope in after.network.flight:
        is_in_wave = (type(envelope.message), envelope.to) in waves and envelope.sender != envelope.to
        if is_in_wave and envelope.link not in taken_links and not after.network.is_cut(envelope.link):
            arrows.append(_arrow(envelope.sender, envelope.to, envelope.message, "flying")._replace(is_earlier=True))
            taken_links.add(envelope.link)
    return tuple(arrows)


def without_backlog(arrows: Sequence[Arrow], lingering: frozenset[str] = frozenset()) -> tuple[Arrow, ...]:
    """Leave out the earlier messages that would hide what a round is about.

    These are the messages that pile up at a cut link. If too many others remain, we leave them all out, because a
    selection would suggest that the rest have arrived. The names in `lingering` are not counted, because the topics
    remove those messages later.
    """
    of_this_round = [arrow for arrow in arrows if not arrow.is_earlier]
    flying = [arrow for arrow in arrows if arrow.is_earlier and arrow.fate == "flying"]
    count = sum(arrow.name not in lingering for arrow in flying)
    if count > (MOST_EARLIER_BESIDE_OTHERS if of_this_round else MOST_EARLIER):
        return tuple(of_this_round)
    return (*of_this_round, *flying)


class _Route(NamedTuple):
    """The place of an arrow in a picture. Lost messages have a place of their own, so that a loss is always drawn."""

    sender: Address
    to: Address
    is_lost: bool


class _ArrowMerger:
    """Reduces the messages of a round to one arrow on each route between two nodes.

    We draw the first kind of message on the route, and add "…" to its label if other kinds followed. Of several
    messages of that kind we draw the last, because the picture shows the state after it. If they are about slots of a
    log, the one with the highest slot speaks for them.
    """

    def __init__(self) -> None:
        self._arrows: dict[_Route, Arrow] = {}
        self._routes_with_other_kinds: set[_Route] = set()
        self._slots: dict[tuple[Address, Address, Fate], set[int]] = {}
        self._first_tokens: dict[tuple[Address, Address, Fate], str] = {}
        self._entry_ids: dict[tuple[Address, Address, Fate], list[str]] = {}

    def add(self, arrow: Arrow) -> None:
        route = _Route(arrow.sender, arrow.to, is_lost=arrow.fate == "lost")
        earlier = self._arrows.get(route)
        if earlier is not None and earlier.name != arrow.name:
            self._routes_with_other_kinds.add(route)
        elif earlier is not None or route.is_lost or not self._opposes_another_kind(arrow):
            # The arrow replaces an earlier one of its kind, or takes a free route.
            merged = self._covering_earlier(arrow)
            if earlier is not None and (earlier.slot or 0) > (arrow.slot or 0):
                merged = merged._replace(slot=earlier.slot, speech=earlier.speech)
            self._arrows[route] = merged

    def _opposes_another_kind(self, arrow: Arrow) -> bool:
        """Whether a message of another kind is already drawn in the opposite direction.

        A picture has arrows in both directions between two nodes only if they are for the same kind of message, or
        if one answers the client.
        """
        if arrow.to == CLIENT:
            return False
        opposite = self._arrows.get(_Route(arrow.to, arrow.sender, is_lost=False))
        return opposite is not None and opposite.kind is not arrow.kind and opposite.name != arrow.name

    def _covering_earlier(self, arrow: Arrow) -> Arrow:
        """Let an arrow also stand for earlier messages about other entries of a log, with a token like ``A…C``."""
        label = self._label_with_earlier(arrow)
        token = arrow.token
        first_text = self._first_tokens.setdefault((arrow.sender, arrow.to, arrow.fate), token.text)
        if label != arrow.label and first_text != token.text:
            token = token._replace(text=f"{first_text}…{token.text}")
        return arrow._replace(label=label, token=token)

    def _label_with_earlier(self, arrow: Arrow) -> str:
        """Record the slot or the entry id of an arrow, and return a label that also covers those recorded before.

        Messages about different entries of a log do not replace each other. So the label counts their slots, as in
        ``Accept (3 slots)``, or lists their ids, as in ``PROPOSAL 1.1, 1.2``.
        """
        key = (arrow.sender, arrow.to, arrow.fate)
        if arrow.slot is not None:
            slots = self._slots.setdefault(key, set())
            slots.add(arrow.slot)
            if len(slots) == 1:
                return arrow.label
            return tr("{kind} ({count} slots)", kind=arrow.name, count=len(slots))

        match = NUMBERED_LABEL.fullmatch(arrow.label)
        if match is None:
            return arrow.label
        entry_ids = self._entry_ids.setdefault(key, [])
        if match["entry_id"] not in entry_ids:
            entry_ids.append(match["entry_id"])
        listed = ", ".join(entry_ids) if len(entry_ids) <= 2 else f"{entry_ids[0]} … {entry_ids[-1]}"
        return f"{arrow.name} {listed}"

    def result(self) -> tuple[Arrow, ...]:
        arrows = []
        for route, arrow in self._arrows.items():
            has_other_kinds = route in self._routes_with_other_kinds
            arrows.append(arrow._replace(label=f"{arrow.label} …") if has_other_kinds else arrow)
        return tuple(arrows)


def not_overtaken(steps: Sequence[tuple[World, WorldStep]]) -> Iterator[WorldStep]:
    """Yield the steps, except those that deliver a message after a newer one of its class has arrived on the same link.

    Only the last message of a class gets an arrow, so the older message would seem to have caused the effect of the
    newer one. We always keep a message that is refused, or that is about a single slot of a log. Each step is given
    with the world before it.
    """
    newest_serials: dict[tuple[Link, type], int] = {}
    for before, step in steps:
        choice = step.choice
        # Messages that are about a single slot have the attribute `for_one_slot`.
        if isinstance(choice, Deliver) and not step.refusal and not hasattr(choice.message, "for_one_slot"):
            envelope = choice.envelope(before)
            key = (envelope.link, type(envelope.message))
            if envelope.serial < newest_serials.get(key, 0):
                continue
            newest_serials[key] = envelope.serial
        yield step


def lost_with_connection(before: World, step: WorldStep) -> Iterator[Arrow]:
    """The arrows for the messages that a fault interrupts. Most steps have none.

    If a node crashes while sending, its last message to each receiver is drawn, whether that message is lost or not.
    If a connection breaks, the first message that was in flight in each direction is drawn.
    """
    fault = step.choice
    if isinstance(fault, CrashWhileSending):
        last_message_to = {}
        for envelope in before.network.flight:
            is_outgoing = envelope.sender == fault.node and envelope.to != fault.node
            if is_outgoing and not isinstance(envelope.message, Disconnected):
                last_message_to[envelope.to] = envelope.message
        for to, message in last_message_to.items():
            yield _arrow(fault.node, to, message, "flying" if to in fault.reached else "lost")
    if isinstance(fault, Reset):
        for sender, to in ((fault.sender, fault.to), (fault.to, fault.sender)):
            first = next(before.network.on((sender, to)), None)
            if first is not None and not isinstance(first.message, Disconnected):
                yield _arrow(sender, to, first.message, "lost")


def _arrow_of_step(step: WorldStep) -> Arrow | None:
    """The arrow for the message or request that arrives, or meets a fault, in a step. None for any other step."""
    choice = step.choice
    if isinstance(choice, Delay | Duplicate):
        mishap = tr("delayed") if isinstance(choice, Delay) else tr("duplicated")
        return _labeled(_arrow(choice.sender, choice.to, choice.message, "flying"), mishap)
    if not isinstance(choice, Deliver | Drop | Submit):
        return None
    content = content_of(choice)
    if isinstance(content, Disconnected):
        return None  # a node notices by itself that a connection has ended: nobody sends that
    if isinstance(choice, Drop):
        return _arrow(choice.sender, choice.to, content, "lost")
    sender = CLIENT if isinstance(choice, Submit) else choice.sender
    return _arrow(sender, choice.to, content, "refused" if step.refusal else "arrived")


def _labeled(arrow: Arrow, mishap: str) -> Arrow:
    """Write on a token what has become of its message, such as a delay."""
    return arrow._replace(token=arrow.token._replace(label=f"{mishap}:", label_topic=""))


def with_mishaps(arrows: Sequence[Arrow], steps: Sequence[tuple[World, WorldStep]]) -> tuple[Arrow, ...]:
    """Mark the messages that arrive after a delay, or as duplicates. Each step is given with the world before it."""
    mishaps = {}
    for before, step in steps:
        if isinstance(step.choice, Deliver):
            envelope = step.choice.envelope(before)
            mishap = tr("again") if envelope.copy else tr("delayed") if envelope.delays else ""
            mishaps[envelope.sender, envelope.to, type(envelope.message)] = mishap
    marked = []
    for arrow in arrows:
        mishap = mishaps.get((arrow.sender, arrow.to, arrow.kind or object), "")
        if mishap and arrow.fate != "lost":
            arrow = _labeled(arrow, mishap)
            if arrow.speech not in ("", arrow.label):  # Its words may no longer be true of its sender.
                arrow = arrow._replace(speech=tr("(earlier) {speech}", speech=arrow.speech))
        marked.append(arrow)
    return tuple(marked)


def _arrow_in_flight(sender: Address, send: Send, after: World) -> Arrow | None:
    """The arrow for a message to a node that is still in flight in the world `after`, or that could not leave."""
    if send.to == CLIENT or send.to not in after.machines:
        return None
    is_cut = after.network.is_cut((sender, send.to))
    is_in_flight = after.network.find(sender, send.to, send.message)
    if is_in_flight:
        return _arrow(sender, send.to, send.message, "held" if is_cut else "flying")
    if is_cut or not after.machines[send.to].up:
        return _arrow(sender, send.to, send.message, "lost")
    return None


def _slot_of(message: Any) -> int | None:
    """The slot of a log, if the message is about that slot alone."""
    return message.slot if hasattr(message, "for_one_slot") else None


def _arrow(sender: Address, to: Address, message: Any, fate: Fate) -> Arrow:
    """Make the arrow for a message of any protocol."""
    key = (id(message), language())
    if key not in _arrows_by_message:
        if len(_arrows_by_message) >= MOST_KEPT_ARROWS:
            _arrows_by_message.clear()
        _arrows_by_message[key] = (message, _arrow_without_ends(message))
    return _arrows_by_message[key][1]._replace(sender=sender, to=to, fate=fate)


def _arrow_without_ends(message: Any) -> Arrow:
    """What an arrow has from its message alone. The message's class may choose its words with optional methods.

    `on_arrow` returns the label, for a message whose key fields would be cryptic. `name_on_arrow` returns a word that
    replaces the name, too, for a message whose name would mislead. `board.speech` explains `token` and `speech`.
    """
    text = str(answer_of(message, "name_on_arrow") or message_text(message))
    own_label = answer_of(message, "on_arrow")
    label = text if own_label is None else str(own_label)
    name = text.partition(" ")[0]
    slot = _slot_of(message)
    token = token_of(message, name, label)
    speech = speech_of(message, label)
    arrow = Arrow("", "", label, name, "flying", slot, type(message), token, speech, is_routine=is_heartbeat(message))
    return arrow._replace(is_always_drawn=bool(getattr(message, "is_always_drawn", False)))
