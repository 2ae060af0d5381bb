"""Shows the states of a process as an SVG diagram and as a table. Both are made from transitions seen in real runs.

The diagram has the states in columns, and its edges are labeled with messages.
"""

import inspect
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from enum import Enum
from functools import cache
from html import escape
from typing import Any, NamedTuple

from consensus_lab.kernel import Cast, Process, Start
from consensus_lab.language.line_breaks import summary_line
from consensus_lab.language.sentences import tr, translated
from consensus_lab.plugins.catalogue import protocol, scenario_files
from consensus_lab.presentation.picture import restored
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.sim import World, WorldStep
from consensus_lab.sim.conditions import STORMY
from consensus_lab.sim.coverage import received_by, state_name
from consensus_lab.sim.pickers import Seeded, steps_of
from consensus_lab.site.figures import performed
from consensus_lab.site.sources import BuildFailed
from consensus_lab.site.tables import markdown_table

# Lengths are in units of the drawing. As always in SVG, y grows downward.
COLUMN_SPACING = 225  # from the middle of one box to the middle of the next
ROW_SPACING = 150
BOX_WIDTH = 96
BOX_HEIGHT = 36
CORNER = 9  # the radius of a box's corners
LINE_HEIGHT = 15  # from one line of an edge's label to the next
BASELINE = 5  # of a state's name, below the middle of its box
MARGIN = 24  # left and right of the outer boxes
BULGE_ROOM = 36  # above or below a box, for a curve that leaves the rows; its label needs more
LOOP_FOOT = 16  # a loop begins and ends this far from the middle of its box
LOOP_REACH = 26  # the control points of a loop lie this far out
AROUND_REACH = 30  # the control points of a curve around the outside lie this far beyond the outer box
AROUND_LANDING = 24  # that curve ends this far from the middle of a box, clear of the edges that begin there
AROUND_LABEL_POSITION = 0.36  # its label stands at this share of the way
SLOPE_SHIFT = 38  # the label of a sloping edge moves this far toward its inner end
# The distance from an edge to the nearest line of its label, as a pair (for a label above, for a label below).
LOOP_GAPS = (2, 9)
FORWARD_GAPS = (10, 20)
AROUND_GAPS = (6, 8)
SCALE = 1.1  # pixels per unit, where there is room
# The two halves of the SVG that defines the arrowhead. {0} stands for its id.
ARROW = "<defs><marker id='{0}' viewBox='0 0 8 8' refX='7.5' refY='4' markerWidth='8' markerHeight='8' orient='auto'>"
TIP = "<path d='M0 0L8 4L0 8z' class='chart-tip'/></marker></defs>"

# The directions in which an edge can leave the rows of boxes. Multiply a length by one to get an offset in y.
UP = -1
STRAIGHT = 0
DOWN = 1


class Place(NamedTuple):
    """The middle of a state's box, and the number of its column. The rows are centered on y = 0."""

    x: float
    y: float
    column: int


State = Any
"""The value of a process's field `state`. That is usually a member of an Enum, but a protocol may use anything."""
Places = dict[State, Place]
Edges = dict[tuple[State, State], list[str]]
"""For each pair (state before, state after), the names of the messages that cause this transition."""


def statechart(name: str, class_name: str) -> str:
    """Return the state diagram of a class of the protocol `name`, with a caption that says what it was drawn from."""
    transitions = behaviour(name, class_named(name, class_name))
    edges = edges_of(transitions)
    places = arrange(edges)
    tip_id = f"tip-{class_name.lower()}"
    shapes = [_edge(places[before], places[after], names, tip_id) for (before, after), names in edges.items()]
    shapes += [_box(state, place) for state, place in places.items()]
    x, y, width, height = _view_box(places, edges)
    size = f'viewBox="{x:g} {y:g} {width:g} {height:g}" width="{width * SCALE:g}"'
    title = tr("State diagram of {process}; the table below has the same information.", process=class_name)
    caption = tr(
        "{process}, drawn from {count:,} messages received in this page's stories and in seeded random runs with "
        "faults.",
        process=class_name,
        count=transitions.total(),
    )
    arrowhead = ARROW.format(tip_id) + TIP  # an SVG definition, to which the edges refer by `tip_id`
    return (
        f'<figure class="chart"><svg {size} role="img" aria-label="{title}">'
        f"{arrowhead}{''.join(shapes)}</svg><figcaption>{caption}</figcaption></figure>"
    )


def edges_of(transitions: Seen) -> Edges:
    """Return the edges of the diagram: for each pair (state before, state after), the messages that caused it.

    A message that the process ignored makes no edge. A rule that keeps the state makes a loop.
    """
    messages: dict[tuple[State, State], set[str]] = defaultdict(set)
    for transition in transitions:
        was_handled = transition.rule != ""
        if was_handled:
            messages[transition.state, transition.after].add(transition.kind.__name__)
    ordered_pairs = sorted(messages, key=lambda pair: (rank(pair[0]), rank(pair[1])))
    return {pair: sorted(messages[pair]) for pair in ordered_pairs}


def arrange(edges: Edges) -> Places:
    """Return the position of each state's box. Its column is the length of the longest forward path that leads to it.

    The states are members of an Enum, and `rank` is their order in it. An edge goes forward if it leads to a later
    member. Within a column, the states are in that order, too.
    """
    import networkx as nx  # It is slow to import, and most pages have no state diagram.

    forward_edges = ((before, after) for before, after in edges if rank(before) < rank(after))
    graph = nx.DiGraph(forward_edges)
    for before_and_after in edges:
        graph.add_nodes_from(before_and_after)
    places = {}
    for column, states in enumerate(nx.topological_generations(graph)):
        middle_row = (len(states) - 1) / 2
        for row, state in enumerate(sorted(states, key=rank)):  # in the order of their Enum
            places[state] = Place(column * COLUMN_SPACING, (row - middle_row) * ROW_SPACING, column)
    return places


def _view_box(places: Places, edges: Edges) -> tuple[float, float, float, float]:
    """Return x, y, width and height of an area with every box, and with the curves that bulge out of the rows."""
    tops = []
    bottoms = []
    for (before, after), names in edges.items():
        source = places[before]
        target = places[after]
        direction = _bulge_direction(source, target)
        bulge = BOX_HEIGHT / 2 + BULGE_ROOM + LINE_HEIGHT * len(names)
        tops.append(min(source.y, target.y) - (bulge if direction == UP else BOX_HEIGHT))
        bottoms.append(max(source.y, target.y) + (bulge if direction == DOWN else BOX_HEIGHT))
    left = -BOX_WIDTH / 2 - MARGIN
    right = max(place.x for place in places.values()) + BOX_WIDTH / 2 + MARGIN
    return left, min(tops), right - left, max(bottoms) - min(tops)


def _bulge_direction(source: Place, target: Place) -> int:
    """Return whether an edge curves above the boxes (UP), below them (DOWN), or leads STRAIGHT to the next column."""
    if source == target:
        return DOWN if source.y > 0 else UP  # A loop points away from the middle.
    if target.column == source.column + 1:
        return STRAIGHT
    return DOWN if target.column > source.column else UP


def _edge(source: Place, target: Place, message_names: list[str], tip_id: str) -> str:
    """Draw the arrow from one state to another, labeled with the names of its messages."""
    if source == target:
        curve, label = _loop(source, message_names)
    elif _bulge_direction(source, target) == STRAIGHT:
        curve, label = _forward(source, target, message_names)
    else:
        curve, label = _around(source, target, message_names)
    return f'<path d="{curve}" class="chart-edge" marker-end="url(#{tip_id})"/>{label}'


def _curve(*points: tuple[float, float]) -> str:
    """Return the SVG path of a cubic Bézier curve. The points are its start, its two control points and its end."""
    start, *rest = [f"{x:g} {y:g}" for x, y in points]
    return f"M{start}C{' '.join(rest)}"


def _loop(box: Place, message_names: list[str]) -> tuple[str, str]:
    """Return the path and the label of an edge from a state to itself."""
    direction = _bulge_direction(box, box)
    border_y = box.y + direction * BOX_HEIGHT / 2
    outer_y = border_y + direction * LOOP_REACH
    curve = _curve(
        (box.x - LOOP_FOOT, border_y),
        (box.x - LOOP_REACH, outer_y),
        (box.x + LOOP_REACH, outer_y),
        (box.x + LOOP_FOOT, border_y),
    )
    return curve, _label(message_names, box.x, outer_y, below=direction == DOWN, gaps=LOOP_GAPS)


def _forward(source: Place, target: Place, message_names: list[str]) -> tuple[str, str]:
    """Return the path and the label of an edge to the next column. The label is on the side away from the middle."""
    start_x = source.x + BOX_WIDTH / 2
    end_x = target.x - BOX_WIDTH / 2
    middle_x = (start_x + end_x) / 2
    middle_y = (source.y + target.y) / 2
    curve = _curve((start_x, source.y), (middle_x, source.y), (middle_x, target.y), (end_x, target.y))
    # Move the label of a sloping edge sideways, so that the curve does not cross it.
    if source.y == target.y:
        shift = 0
    elif abs(source.y) > abs(target.y):
        shift = SLOPE_SHIFT
    else:
        shift = -SLOPE_SHIFT
    return curve, _label(message_names, middle_x + shift, middle_y, below=middle_y > 0, gaps=FORWARD_GAPS)


def _around(source: Place, target: Place, message_names: list[str]) -> tuple[str, str]:
    """Return the path and the label of an edge that skips a column or goes back. It passes outside the boxes."""
    direction = _bulge_direction(source, target)
    # `direction` is -1 for a curve above the boxes, and 1 for one below. It reaches beyond the outer of the two boxes.
    outer_row_y = max(source.y, target.y) if direction == DOWN else min(source.y, target.y)
    outer_y = outer_row_y + direction * (BOX_HEIGHT / 2 + AROUND_REACH)
    start_y = source.y + direction * BOX_HEIGHT / 2
    end_x = target.x - direction * AROUND_LANDING  # off the middle, where the target's own edges begin
    end_y = target.y
    if target.y == outer_row_y:  # The curve reaches this box from outside, so it ends at its top or bottom border.
        end_y += direction * BOX_HEIGHT / 2
    middle_x = (source.x + end_x) / 2
    curve = _curve((source.x, start_y), (source.x, outer_y), (middle_x, outer_y), (end_x, end_y))
    label_x = source.x + (end_x - source.x) * AROUND_LABEL_POSITION
    return curve, _label(message_names, label_x, outer_y, below=direction == DOWN, gaps=AROUND_GAPS)


def _label(names: list[str], x: float, y: float, *, below: bool, gaps: tuple[int, int]) -> str:
    """Return the SVG text of an edge's label, with one name on each line, above or below the height `y`."""
    gap_above, gap_below = gaps
    first_y = y + gap_below if below else y - gap_above - LINE_HEIGHT * (len(names) - 1)
    lines = ""
    for index, name in enumerate(names):
        lines += f'<tspan x="{x:g}" y="{first_y + LINE_HEIGHT * index:g}">{escape(name)}</tspan>'
    return f'<text class="chart-name">{lines}</text>'


def _box(state: State, place: Place) -> str:
    """Return the SVG of a state: a rounded rectangle with the state's name in it."""
    left = place.x - BOX_WIDTH / 2
    top = place.y - BOX_HEIGHT / 2
    rectangle = (
        f'<rect class="chart-box" x="{left:g}" y="{top:g}" width="{BOX_WIDTH}" height="{BOX_HEIGHT}" rx="{CORNER}"/>'
    )
    name = escape(state_name(state))
    label = f'<text class="chart-state" x="{place.x:g}" y="{place.y + BASELINE:g}">{name}</text>'
    return f"<g>{rectangle}{label}</g>"


# -- what was seen -----------------------------------------------------------------------------------------------------
# This part plays a protocol's stories and some seeded random runs, and records every rule that runs.
#
# So the diagram shows what the code really does, and cannot go out of date. This works for any protocol whose rules
# name their states, as in ``@upon(Vote, when=State.WAITING)``.

RANDOM_RUNS = 220  # the number of random runs, which are shared evenly among the casts of a protocol's stories
STEPS_PER_RANDOM_RUN = 300  # the length of each random run
MOST_NODES_IN_RANDOM_RUNS = 6  # casts with more nodes get no random runs, because they take long and show nothing new


class Transition(NamedTuple):
    """In `state`, a message of the class `kind` made the method `rule` run, which left the process in `after`.

    If `rule` is empty, the process ignored the message.
    """

    state: State
    kind: type
    rule: str
    after: State


Seen = Counter[Transition]
"""How often each transition of one class occurred in the runs."""
SeenByClass = defaultdict[type[Process], Seen]


def behaviour(name: str, process: type[Process]) -> Seen:
    """Return the transitions of one class of the protocol `name`, and how often each was seen."""
    transitions = _seen_in_stories(name)[process].copy()
    for cast_name, cast in _casts_of(name).items():
        # Many stories show a variant of the protocol. Random runs on their casts would say nothing about this class.
        has_class = process in _classes_in(cast)
        if has_class and len(cast.addresses) <= MOST_NODES_IN_RANDOM_RUNS:
            transitions.update(_seen_in_random_runs(name, cast_name)[process])
    return transitions


def _stories_of(name: str) -> list[Performance]:
    """Return the run of each story of the protocol `name`."""
    protocol(name)  # This raises an error for an unknown protocol.
    return [performed(story) for story in scenario_files() if story.startswith(f"{name}/")]


@cache
def _casts_of(name: str) -> dict[str, Cast]:
    """Return the different casts of a protocol's stories, by their descriptions in the headers of the traces."""
    return {str(story.header.cast): story.start.cast for story in _stories_of(name)}


def _classes_in(cast: Cast) -> list[type[Process]]:
    return [type(process) for process in cast.processes.values()]


@cache
def _seen_in_stories(name: str) -> SeenByClass:
    """Count the transitions in a protocol's stories, once for all classes and languages."""
    return _count_transitions((story.start, story.trace) for story in _stories_of(name))


@cache
def _seen_in_random_runs(name: str, cast_name: str) -> SeenByClass:
    """Play one cast's share of the random runs, once for all classes and languages."""
    casts = _casts_of(name)
    start = World.of(casts[cast_name])
    pickers = [Seeded(seed, STORMY) for seed in range(RANDOM_RUNS // len(casts))]
    return _count_transitions((start, steps_of(start, picker, steps=STEPS_PER_RANDOM_RUN)) for picker in pickers)


def _count_transitions(runs: Iterable[tuple[World, Iterable[WorldStep]]]) -> SeenByClass:
    """Count the transitions of each class in these runs. A run is its first world and its steps."""
    transitions_by_class: SeenByClass = defaultdict(Counter)
    for start, steps in runs:
        for before, message, after in _received_messages(start, steps):
            rule = before.rule_for(message)
            transition = Transition(before.state, type(message), rule.method if rule else "", after.state)
            transitions_by_class[type(before)][transition] += 1
    return transitions_by_class


def _received_messages(world: World, steps: Iterable[WorldStep]) -> Iterator[tuple[Process, object, Process]]:
    """Yield (process before, message, process after) for each message that a process receives in one run."""
    # In the first world, the processes have already handled `Start`.
    for address, process in world.processes.items():
        if process.hears(Start):
            yield world.cast.fresh(address), Start(), process
    for step in steps:
        choice = step.choice
        if choice.verb in ("deliver", "fire", "submit", "recover"):
            address = choice.actor or ""
            # This runs for every step, so it avoids `World.processes`, which builds a new dict each time.
            node_before = world.machines[address].node
            node_after = step.world.machines[address].node
            if node_after is not None:
                # A crashed node has no process, so its state before is the one that its journal restores.
                before = restored(world, address) if node_before is None else node_before.process
                yield before, received_by(choice), node_after.process
        world = step.world


def class_named(name: str, class_name: str) -> type[Process]:
    """Return the class of this name in the casts of a protocol's stories. Raises BuildFailed."""
    classes = {process.__name__: process for cast in _casts_of(name).values() for process in _classes_in(cast)}
    if class_name not in classes:
        raise BuildFailed(f"nobody plays {class_name} in {name}; there are {', '.join(sorted(classes))}")
    if not behaviour(name, classes[class_name]):
        raise BuildFailed(f"no {class_name} receives a message in the runs of {name}")
    return classes[class_name]


# -- the table ---------------------------------------------------------------------------------------------------------
# The transitions of one class as a table: state × message → rule → next state.

HEADINGS = ("In state", "upon", "it runs", "and is then", "The rule's own description")


def transition_table(name: str, class_name: str) -> str:
    """Return a Markdown table of a class's transitions, followed by the ignored messages and the unreached rules."""
    process = class_named(name, class_name)
    transitions = behaviour(name, process)  # what this class has done in the stories and in random runs
    header = markdown_table([[tr(heading) for heading in HEADINGS]])
    lines = [header, *_rows(process, transitions)]
    if ignored := _ignored_messages(transitions):
        lines += [
            "",
            tr(
                "Received but ignored, because that state has no rule for them: {messages}.",
                messages="; ".join(ignored),
            ),
        ]
    if missing := unreached(process, transitions):
        lines += ["", tr("Rules that no run reached: {rules}.", rules="; ".join(missing))]
    return "\n".join(lines)


def _ignored_messages(transitions: Seen) -> list[str]:
    """Return a text such as "Commit in INIT, ABORTED" for each message that was ignored in some states."""
    ignored = set()
    for transition in transitions:
        was_ignored = transition.rule == ""
        if was_ignored:
            ignored.add((transition.kind.__name__, rank(transition.state), state_name(transition.state)))
    states_by_message: dict[str, list[str]] = defaultdict(list)
    for message, _, state in sorted(ignored):  # the rank only puts the states in the order of their Enum
        states_by_message[message].append(state)
    return [f"{message} in {', '.join(states)}" for message, states in states_by_message.items()]


def unreached(process: type[Process], transitions: Seen) -> list[str]:
    """Describe each pair of a state and a message that has a rule, but never occurred."""
    occurred = {(transition.state, transition.kind) for transition in transitions}
    descriptions = []
    for rule in process.RULES:
        for state in rule.when:
            if (state, rule.kind) not in occurred:
                descriptions.append(f"{rule.kind.__name__} in {state_name(state)} ({rule.method})")
    return descriptions


def _rows(process: type[Process], transitions: Seen) -> Iterator[str]:
    """Yield a row for each state, message and rule, with all the states that were seen to follow."""
    handled = [transition for transition in transitions if transition.rule]
    handled.sort(key=lambda transition: (rank(transition.state), transition.kind.__name__, rank(transition.after)))
    next_states: dict[tuple[State, type, str], list[State]] = defaultdict(list)
    for transition in handled:
        next_states[transition.state, transition.kind, transition.rule].append(transition.after)

    previous_state = None
    for (state, message_class, rule), states_after in next_states.items():
        state_cell = f"**{state_name(state)}**" if state != previous_state else ""  # Name each state only once.
        after_cell = tr(" or ").join(map(state_name, states_after))
        summary = translated(summary_line(inspect.getdoc(getattr(process, rule))))
        yield f"| {state_cell} | {message_class.__name__} | `{rule}` | {after_cell} | {summary} |"
        previous_state = state


def rank(state: State) -> int:
    """Return the position of a state in its Enum, or 0 for a state that is not a member of an Enum."""
    return list(type(state)).index(state) if isinstance(state, Enum) else 0
