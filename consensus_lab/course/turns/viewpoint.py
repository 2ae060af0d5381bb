"""Draws the board as one node knows it: its own state, what it has heard, and the message that has just arrived."""

from collections.abc import Container
from dataclasses import replace

from consensus_lab.board import scenes
from consensus_lab.board.changes import without_lines_in_diagram
from consensus_lab.board.scenes.arrows import arrows_of
from consensus_lab.board.slide import Arrow, Card, Frame, Scene, Slide
from consensus_lab.board.style import style_of
from consensus_lab.board.topics import Topics
from consensus_lab.course.turns.moments import Moment
from consensus_lab.kernel import CLIENT, Address, Disconnected
from consensus_lab.kernel.node import Node
from consensus_lab.language.sentences import in_paragraphs, tr, translated
from consensus_lab.narrator.events import content_of
from consensus_lab.presentation.facts import called
from consensus_lab.presentation.picture import Board, Chip, Column, Grid, Standing, restored, tone_of
from consensus_lab.sim import Deliver, Fire, Recover, World
from consensus_lab.sim.append_only import Growing

UNKNOWN = Chip("?", "grey")


def slide_of(moment: Moment) -> Slide:
    """The picture on which the learner decides. Its sentence is the turn's question, and it has no other rounds."""
    scene = _scene_of(moment)
    question = in_paragraphs(moment.turn.question)
    return Slide(
        title=tr("You are {node}", node=called(moment.node)),
        scene=scene,
        frame=Frame((scene,), ((question, ""),)),
        sentence=question,
        narration="",
        at=0,
        last=0,
        names=("",),
        headline=question,
    )


def _scene_of(moment: Moment) -> Scene:
    world = _known_world(moment)
    style = style_of(world.cast)
    board_name = moment.story.scenario.board or next(iter(style.boards))
    board = style.board(board_name, world)
    if style.known_board:  # Only the protocol can tell whose knowledge a tree or a diagram shows.
        board = style.known_board(board, world, moment.node, content_of(moment.choice))
    board = _without_others(board, moment.node, moment.turn.heard)
    heard = {node: Chip(translated(text), tone_of(text)) for node, text in moment.turn.heard.items()}
    board = board._replace(badges={**board.badges, **heard})
    scene = scenes.whole_scene(board, world, _incoming(moment))
    cards = tuple(_card_as_known(card, moment) for card in scene.cards)
    topics = Topics(moment.topics[0]) if moment.topics else Topics.of_free_board(board)
    return without_lines_in_diagram(scenes.shown_with(topics, replace(scene, cards=cards)))


def _known_world(moment: Moment) -> World:
    """A world in which only this node has its present state, and all others are as they were at the start.

    A board derives much from several nodes, such as whether a value is chosen. In this world, none of that can give
    away what the others have done.
    """
    node = moment.node
    machine = moment.world.machines[node]
    if not machine.up:  # It is restarting, and has just read its disk.
        machine = replace(machine, node=Node(node, restored(moment.world, node)))
    decisions = Growing(tuple(decision for decision in moment.world.decisions if decision.node == node))
    return replace(
        moment.start,
        machines={**moment.start.machines, node: machine},
        network=replace(moment.start.network, flight=()),
        requests=moment.world.requests,
        decisions=decisions,
        now=moment.world.now,
    )


def _without_others(board: Board, node: Address, heard: Container[Address]) -> Board:
    """Remove all that a board says about other nodes, and about the run as a whole."""
    badges = {other: badge if other == node else Chip() for other, badge in board.badges.items()}
    standings = {other: board.standings.get(other, Standing()) if other == node else Standing() for other in badges}
    body = _grid_as_known(board.body, node, heard) if isinstance(board.body, Grid) else board.body
    return board._replace(badges=badges, body=body, standings=standings, note=Chip(), phases=None, thought=None)


def _grid_as_known(grid: Grid, node: Address, heard: Container[Address]) -> Grid:
    """Keep the node's own row, and fill the other rows with question marks, unless it has `heard` from them."""
    cells = {(row, key): chip for (row, key), chip in grid.cells.items() if row == node}
    # A foot or a tally sums up all rows.
    columns = {key: Column(column.head, topic=column.topic) for key, column in grid.columns.items()}
    if not columns:
        columns = {0: Column()}
    for row in grid.rows:
        if row != node and row not in heard:
            cells |= {(row, key): UNKNOWN for key in columns}
    return Grid(grid.rows, columns, cells, title=grid.title)


def _incoming(moment: Moment) -> tuple[Arrow, ...]:
    """The arrow of the message on which the node must act, if there is one."""
    step = moment.world.step(moment.choice)
    if isinstance(step.choice, Fire | Recover):
        return ()
    sender = step.choice.sender if isinstance(step.choice, Deliver) else CLIENT
    arrows = [arrow for arrow in arrows_of([step], [], moment.world) if arrow.sender == sender]
    # Whether the protocol would reject the message is what the learner must find out.
    return tuple(arrow._replace(fate="arrived") for arrow in arrows)


def _card_as_known(card: Card, moment: Moment) -> Card:
    if card.name != moment.node:
        return card._replace(writing=False)
    if moment.turn.event:
        return card._replace(event=translated(moment.turn.event))
    if isinstance(moment.choice, Fire):
        return card._replace(event=tr("timer ran out"), event_kind="timeout")
    if isinstance(moment.choice, Recover):
        return card._replace(event=tr("just restarted"), event_kind="return")
    if isinstance(moment.choice, Deliver) and isinstance(moment.choice.message, Disconnected):
        return card._replace(event=tr("link to {node} broke", node=moment.choice.sender))
    tally = card.standing.tally
    # A tally that was full before the message came would seem to say that this one is enough. And beside the words of
    # what the node has heard, its green dots would seem to stand for a value.
    if tally and (tally.reached or moment.turn.heard):
        return card._replace(standing=card.standing._replace(tally=None))
    return card
