"""Adds to a protocol's board what every protocol has: its nodes, the messages of the round, cut links, and an alarm.

Begin with `scene_of` in this module.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from itertools import permutations, product
from math import ceil

from consensus_lab.board.groups import with_groups
from consensus_lab.board.partition_sides import verdicts_of
from consensus_lab.board.scenes.arrows import AND_OTHERS, dated, is_inside_a_client
from consensus_lab.board.slide import Arrow, Card, Scene
from consensus_lab.board.speech import bubble_of
from consensus_lab.board.style import elected_leaders, role_of
from consensus_lab.board.topics import ALL_TOPICS, Topics, limited_to
from consensus_lab.kernel import CLIENT, Address
from consensus_lab.language.sentences import tr, translated
from consensus_lab.narrator.stuck import split_of
from consensus_lab.presentation.picture import Arrival, Board, Chip, Diagram, Grid, Meaning, Standing, Thought, Tree
from consensus_lab.scenarios.progress import waits
from consensus_lab.sim import World
from consensus_lab.sim.machine import Armed
from consensus_lab.sim.network import Link

Split = tuple[int, tuple[tuple[Address, ...], ...]]
"""A change of the network between real servers: the number of steps before it, and the sides of the new partition.

If there are no sides, the partition has ended.
"""
BAR = 4
"""The width of the bar that shows the time left on a timer, in characters."""
MOST_OLD_CUTS = 2
"""If more links than this stay cut, only the details list them again."""
STARS = ("★", "☆")
"""A badge that begins with one of these marks a node that leads, or believes that it does."""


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
        standing = standings.get(CLIENT, Standing())
        cards.append(Card(CLIENT, tr("client"), board.badges[CLIENT], standing=standing, is_client=True))
    for node in world.cast.addresses:
        if node in board.badges or node in rows:
            card = _card(world, node, board.badges.get(node, Chip()), standings.get(node, Standing()))
            if node in reasons_for_doubt and card.status == "up":
                card = card._replace(badge=Chip(tr("? lost track"), "red", "dashed"), standing=Standing())
            cards.append(card._replace(is_client=role_of(world.cast.processes[node]) == "client"))
    if isinstance(board.body, Diagram):  # The clients stand at the left, as they do beside a tree.
        cards.sort(key=lambda card: not card.is_client)
    if reasons_for_doubt:
        board = board._replace(note=Chip(" ".join(reasons_for_doubt.values()), "red"))
        alarm = ""

    cuts = frozenset(link for link, _ in world.network.cuts)
    sides = split_of(world.cast.addresses, cuts)
    verdicts = () if reasons_for_doubt else verdicts_of(world, sides)
    arrows = _with_extra_answers(_arrows_on_board(arrows, board, world), board)
    arrows = tuple(_dated_if_sender_is_down(arrow, world) for arrow in arrows)
    arrows = tuple(_in_context(arrow, board) for arrow in _without_dispensable(arrows, board))
    scene = Scene(board, tuple(cards), arrows, cuts, sides, alarm, timer, verdicts=verdicts)
    return with_groups(scene, world)


def _dated_if_sender_is_down(arrow: Arrow, world: World) -> Arrow:
    """A node that is down or paused cannot speak, so the words of its message say when they were spoken."""
    sender = world.machines.get(arrow.sender)
    if sender is None or (sender.up and not sender.paused) or arrow.speech in ("", arrow.label):
        return arrow
    return dated(arrow, "before the pause" if sender.up else "before the crash")


def _meaning_of(arrow: Arrow, board: Board) -> Meaning | None:
    if arrow.fate != "arrived":
        return None
    return board.arrivals.get(Arrival(arrow.sender, arrow.to, arrow.label.removesuffix(AND_OTHERS)))


def _in_context(arrow: Arrow, board: Board) -> Arrow:
    """Apply the words that the board has for this very message. They still say when it was sent."""
    meaning = _meaning_of(arrow, board)
    if meaning is None or meaning.is_dispensable:
        return arrow
    arrow = arrow._replace(token=meaning.token._replace(label=arrow.token.label), speech=meaning.speech)
    return arrow if meaning.is_dated else dated(arrow, arrow.sent)


def _without_dispensable(arrows: Sequence[Arrow], board: Board) -> tuple[Arrow, ...]:
    """Leave out a dispensable request that is a mere aside, and its answer. The arrow of a fired watch stays."""
    main_arrows = [arrow for arrow in arrows if not arrow.is_routine and not arrow.is_earlier]
    busy = {end for arrow in main_arrows for end in (arrow.sender, arrow.to)}
    watches = board.body.watches if isinstance(board.body, Tree) else ()
    woken = {watch.node for watch in watches if watch.fires}
    needless_links = set()
    for arrow in arrows:
        meaning = _meaning_of(arrow, board)
        if meaning and meaning.is_dispensable and busy and arrow.sender not in busy:
            needless_links.add((arrow.sender, arrow.to))
            if arrow.sender not in woken:
                needless_links.add((arrow.to, arrow.sender))
    return tuple(arrow for arrow in arrows if (arrow.sender, arrow.to) not in needless_links)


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


def _standings_of_leaders(board: Board, world: World) -> dict[Address, Standing]:
    """The leaders of a board without standings are the nodes that have a star, or else those that say they lead."""
    starred = [node for node, badge in board.badges.items() if badge.text.startswith(STARS)]
    return {node: Standing("leader", board.badges.get(node, Chip()).tone) for node in starred or elected_leaders(world)}


def _arrows_on_board(arrows: tuple[Arrow, ...], board: Board, world: World) -> tuple[Arrow, ...]:
    """Apply the board's own words for messages. An empty label leaves the arrow out."""
    kept = []
    for arrow in arrows:
        label = board.on_arrows.get(arrow.name)  # None if the board has no label of its own for this message
        if label == "" or is_inside_a_client(arrow, world):
            continue
        if (arrow.sender, arrow.name) in board.reworded:
            token, speech = board.reworded[arrow.sender, arrow.name]
            arrow = arrow._replace(token=token, speech=speech)
        if label:
            has_own_speech = arrow.speech != arrow.label
            arrow = arrow._replace(label=label, name=label, speech=arrow.speech if has_own_speech else label)
        kept.append(arrow)
    return tuple(kept)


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
    cuts = scene.listed_cuts
    if not cuts:
        return ""
    if scene.has_old_cuts and len(cuts) > MOST_OLD_CUTS and not scene.details:
        return tr("✂ Some links are still cut.")
    if cuts <= scene.new_cuts:
        return tr("✂ Just cut in the network: {links}", links=links_in_words(cuts))
    if (scene.has_old_cuts or scene.repairs) and not scene.new_cuts:
        return tr("✂ Still cut from before: {links}", links=links_in_words(cuts))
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
