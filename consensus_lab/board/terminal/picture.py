"""Draws the picture of a slide: its body, its messages, its speech, and the lines below them.

Each part is drawn only on cells that the parts before it have left free, so nothing is covered. Messages that find no
room become a line of text below the body.
"""

from collections import Counter
from collections.abc import Mapping
from typing import NamedTuple

from consensus_lab.board.focus.news import main_events, news_of_nodes
from consensus_lab.board.slide import Arrow, Frame, Scene, Slide
from consensus_lab.board.terminal.arrows import RouteCache, draw_messages, in_words
from consensus_lab.board.terminal.bands import draw_tears
from consensus_lab.board.terminal.canvas import Area, Canvas, Line, Span, length_of
from consensus_lab.board.terminal.columns import Loss
from consensus_lab.board.terminal.diagram import DiagramPlan
from consensus_lab.board.terminal.fields import BytesPlan
from consensus_lab.board.terminal.fitting import FEWEST_ITEMS, abridged, with_footnotes
from consensus_lab.board.terminal.grid import GridPlan
from consensus_lab.board.terminal.key import explain_signs
from consensus_lab.board.terminal.motion import Moment, moment_between, seconds_between
from consensus_lab.board.terminal.remarks import news_of_network, paragraph, remarks_of
from consensus_lab.board.terminal.rows import Tear, is_torn
from consensus_lab.board.terminal.shapes import draw_label
from consensus_lab.board.terminal.speech import MOST_ROWS, speech_lines
from consensus_lab.board.terminal.tree import TreePlan, draw_outline, outline_width
from consensus_lab.board.terminal.wires import WiringSpace
from consensus_lab.board.text import width_of, wrapped
from consensus_lab.language.sentences import language, tr
from consensus_lab.presentation.picture import Bytes, Diagram, Grid, Tree

Plan = GridPlan | TreePlan | BytesPlan | DiagramPlan
PLANS: dict[type, type[Plan]] = {Grid: GridPlan, Tree: TreePlan, Bytes: BytesPlan, Diagram: DiagramPlan}
FOOTNOTES_FROM = (32, 24, 16, 10, 4)
"""If a picture is too wide, texts from these widths on become footnotes, until it fits."""
WORTH_A_FOOTNOTE = {Loss.SOME_COLUMNS: 16, Loss.A_CHANGE: 10, Loss.EVERYTHING: 0}
"""For each `loss` of a plan, the width of the shortest texts that become footnotes to avoid it."""
MOST_TEXT_LINES = 2
"""The most lines for messages that could not be drawn."""


class Size(NamedTuple):
    """The room for a picture. No node sits in its last `reserve` rows, which a question or an alarm may need."""

    width: int
    height: int
    reserve: int = 1


class Still(NamedTuple):
    """The last frame of a round, and what the frames before it must know to leave its parts in place."""

    canvas: Canvas
    body_height: int
    speech: Mapping[int, Line]  # by row
    remarks: list[Line]  # those that stand in the last rows


class Layout(NamedTuple):
    """What was measured of a frame, for one size of the picture."""

    frame: Frame  # with footnotes in place of long texts
    remarks: list[list[Line]]  # the lines below the body, for each scene
    plans: dict[type, Plan]  # by the kind of body
    body_width: int  # less than the picture's if a tree stands beside the body
    stills: dict[tuple[int, int, bool], Still]  # the latest, by its scene's index, its height, and `has_speech`
    routes: RouteCache

    @property
    def loss(self) -> Loss:
        return max(plan.loss for plan in self.plans.values())


def _index_of(slide: Slide) -> int:
    return next(index for index, scene in enumerate(slide.frame.scenes) if scene is slide.scene)


def motion_seconds(slide: Slide) -> float:
    """How long the motion from the round before to this slide should take. It is 0 if nothing moves."""
    index = _index_of(slide)
    return seconds_between(slide.frame.scenes[index - 1], slide.scene) if index and slide.at else 0


def draw_scene(slide: Slide, size: Size, lent_rows: int = 0, progress: float = 1, *, has_speech: bool = True) -> Canvas:
    """The picture, at the share `progress` of its motion. If it needs more rows than it has, it takes them.

    In this round only, the last `lent_rows` are needed for something else, such as a question. Without
    `has_speech`, the rows of the speech or thought stay empty.
    """
    index, width, room = _index_of(slide), size.width, max(size.height - lent_rows, 1)
    layout = _cached_layout(slide.frame, size)
    still = _cached_still(layout, index, width, room, has_speech)
    if progress >= 1 or not motion_seconds(slide):
        return still.canvas

    moment = moment_between(layout.frame.scenes[index - 1], layout.frame.scenes[index], progress)
    canvas = _draw_body(layout, index, width, still.body_height, moment).canvas
    bubble = moment.scene.bubble
    # Speech travels with its message. A thought is a conclusion, so it waits for the still.
    is_spoken = bubble is not None and not bubble.is_thought and moment.travel is not None
    if is_spoken:
        _write_speech(canvas, still.speech)
    # An alarm that was raised before this round stays in sight.
    if layout.frame.scenes[index - 1].alarm == moment.scene.alarm:
        _add_below(canvas, still.remarks, room)
    canvas.row(len(still.canvas.rows) - 1)
    return canvas


def loses_nothing(frame: Frame, usual: Size, lower: Size) -> bool:
    """Whether every picture of a frame fits a lower size with all the words that it has in the usual one."""
    key = ("terminal loses nothing", usual, lower, language())
    if key not in frame.layouts:
        indexes = range(len(frame.scenes))
        frame.layouts[key] = all(_scene_loses_nothing(frame, index, usual, lower) for index in indexes)
    return bool(frame.layouts[key])


def _scene_loses_nothing(frame: Frame, index: int, usual: Size, lower: Size) -> bool:
    whole = _still(_cached_layout(frame, usual), index, usual.width, usual.height).canvas
    tight = _still(_cached_layout(frame, lower), index, lower.width, lower.height).canvas
    return len(tight.rows) <= lower.height and not tight.overflow and _letters_of(whole) <= _letters_of(tight)


def _letters_of(canvas: Canvas) -> Counter[str]:
    text = "".join(span.text for line in canvas.lines() for span in line)
    return Counter(filter(str.isalnum, text))


def _cached_layout(frame: Frame, size: Size) -> Layout:
    key = ("terminal", size, language())
    if key not in frame.layouts:
        frame.layouts[key] = _seated_layout(frame, size)
    layout: Layout = frame.layouts[key]
    return layout


def _cached_still(layout: Layout, index: int, width: int, height: int, has_speech: bool) -> Still:
    key = (index, height, has_speech)
    if key not in layout.stills:
        layout.stills.clear()
        layout.stills[key] = _still(layout, index, width, height, has_speech)
    return layout.stills[key]


# -- measuring ---------------------------------------------------------------------------------------------------------


def _seated_layout(frame: Frame, size: Size) -> Layout:
    """A branch keeps the seats of its story, unless it has a further node or nothing would fit."""
    if frame.story is None:
        return _layout(frame, size, seats={})
    if not frame.story.scenes:
        return _layout_of_open_run(frame, frame.story, size)
    kept = _layout(frame, size, seats=_cached_layout(frame.story, size).plans)
    return kept if kept.loss < Loss.EVERYTHING else _layout(frame, size, seats={})


def _layout_of_open_run(frame: Frame, story: Frame, size: Size) -> Layout:
    """A run that cannot be measured in advance has an empty `story`, which remembers its seats while they suffice."""
    fresh = _layout(frame, size, seats={})
    key = ("terminal seats", size, fresh.body_width, language())
    if key in story.layouts:
        plans = {kind: _kept_or_fresh(story.layouts[key].get(kind), plan) for kind, plan in fresh.plans.items()}
        if any(plans[kind] is not plan for kind, plan in fresh.plans.items()):
            return fresh._replace(plans=plans)
    story.layouts[key] = fresh.plans
    return fresh


def _kept_or_fresh(earlier: Plan | None, fresh: Plan) -> Plan:
    if isinstance(earlier, GridPlan) and isinstance(fresh, GridPlan):
        grid = earlier.for_branch(fresh.frame)
        return grid if grid and grid.is_as_good_as(fresh) else fresh
    if isinstance(earlier, TreePlan) and isinstance(fresh, TreePlan):
        tree = earlier.for_branch(fresh.frame)
        return tree if tree and tree.is_as_good_as(fresh) else fresh
    return fresh


def _layout(frame: Frame, size: Size, seats: Mapping[type, Plan]) -> Layout:
    """A column that is out of sight may be the one that the round is about, such as a hole in a log.

    So a footnote is the lesser evil, but only if it helps: of the layouts that hide the least, the first counts.
    """
    width, height, _ = size
    best = _measured(frame, [(scene, "") for scene in frame.scenes], size, seats)
    for widest in FOOTNOTES_FROM:
        if best.loss == Loss.NOTHING or widest < WORTH_A_FOOTNOTE[best.loss]:
            break
        noted = [with_footnotes(scene, widest) for scene in frame.scenes]
        most_lines = max(len(wrapped(footnotes, width - 2)) for _, footnotes in noted)
        if most_lines == 0:
            continue
        if height - most_lines < max(_least_height(frame) + 3, height // 2):
            noted = [with_footnotes(scene, widest, shorten=True) for scene in frame.scenes]
        layout = _measured(frame, noted, size, seats)
        if layout.loss < best.loss:
            best = layout
    return best


def _least_height(frame: Frame) -> int:
    """The rows that the body needs if each node gets only one."""
    has_feet = any(column.foot.text for grid in frame.grids for column in grid.columns.values())
    is_split = any(scene.sides for scene in frame.scenes)
    lanes = 1 + len(frame.rows) + has_feet + is_split
    return max(lanes, len({*frame.nodes} - {*frame.rows}), FEWEST_ITEMS + 1)


def _measured(whole: Frame, noted: list[tuple[Scene, str]], size: Size, seats: Mapping[type, Plan]) -> Layout:
    """The layout of scenes with their footnotes. It keeps the `seats` of other plans where it can."""
    width, height, reserve = size
    room = height - _least_height(whole) - 1  # one row is for speech
    remarks = [remarks_of(scene, footnotes, width, room, is_torn(scene, whole)) for scene, footnotes in noted]
    speeches = [speech_lines(scene, width) for scene in whole.scenes]
    heights = [max(height - len(lines) - len(speech), 1) for lines, speech in zip(remarks, speeches, strict=True)]
    frame = Frame(tuple(scene for scene, _ in noted), whole.texts)
    body_width = width - outline_width(frame, width)
    kinds = {type(scene.board.body) for scene in frame.scenes}
    plans: dict[type, Plan] = {}
    for kind in kinds:
        story = seats.get(kind)
        kept = story.for_branch(frame) if isinstance(story, GridPlan | TreePlan) else None
        plans[kind] = kept or PLANS[kind](frame, body_width, max(height - reserve, 1), heights)
    return Layout(frame, remarks, plans, body_width, stills={}, routes=RouteCache())


# -- drawing -----------------------------------------------------------------------------------------------------------


class Body(NamedTuple):
    """A body with its messages."""

    canvas: Canvas
    unplaced: str = ""  # the messages that have found no room, in words
    stage: WiringSpace = WiringSpace({}, range(0), body=Area(0, 0, 0, 0))
    lines: Mapping[Arrow, Area] = {}  # the level stretch of each message's line


def _draw_body(layout: Layout, index: int, width: int, height: int, moment: Moment) -> Body:
    scene = moment.scene
    canvas = Canvas(layout.body_width)
    canvas.failure = layout.frame.failure
    plan = layout.plans[type(scene.board.body)]
    if plan.loss == Loss.EVERYTHING:
        for y, line in enumerate(wrapped(tr("The window is too narrow for this picture."), canvas.width)):
            canvas.write(0, y, Span(line, "grey"))
        canvas.widen(width)
        return Body(canvas)

    stage = plan.draw(canvas, index, height, moment)
    unplaced = ""
    tokens = {}
    if moment.travel is not None:
        traffic = draw_messages(canvas, stage, scene, moment.travel, layout.routes)
        tokens = traffic.tokens
        unplaced = in_words(traffic.unplaced)
        if unplaced and not scene.details:
            unplaced = tr("(messages not drawn: {count})", count=len(traffic.unplaced))
    for label in stage.labels:
        draw_label(canvas, label)
    was_split = bool(index) and layout.frame.scenes[index - 1].sides == scene.sides
    if moment.split > 0 or was_split:
        draw_tears(canvas, scene, stage, 1 if was_split else moment.split, is_new=not was_split)
    canvas.widen(width)
    if scene.board.beside:
        rows = max(height, 3)
        area = Area(layout.body_width, 0, width - layout.body_width, rows)
        draw_outline(canvas, scene.board.beside, area)
    return Body(canvas, unplaced, stage, tokens)


def _still(layout: Layout, index: int, width: int, height: int, has_speech: bool = True) -> Still:
    """The last frame of a round. What stands below the nodes gets the rows that they leave."""
    scene, remarks = layout.frame.scenes[index], layout.remarks[index]
    room = body_height = max(height - len(remarks), 1)
    body = _draw_body(layout, index, width, room, Moment(scene))
    tear = _tear_below_speaker(scene, body.stage)
    texts = paragraph(abridged(body.unplaced, width - 2, MOST_TEXT_LINES), width, "grey")
    needed = len(texts) + (0 if tear else len(speech_lines(scene, width)))
    if needed and len(body.canvas.rows) + needed > room:
        lower = _draw_body(layout, index, width, max(room - needed, 1), Moment(scene))
        if lower.stage.seats == body.stage.seats:
            body, body_height = lower, max(room - needed, 1)

    canvas = body.canvas
    speech = _speech_of(scene, body, tear, width, room) if has_speech else {}
    _write_speech(canvas, speech)
    texts = texts[: max(room - len(canvas.rows), 0)]
    # News of the network is the event of its round, so it stands close to the nodes, as speech does.
    news = news_of_network(scene, width, is_torn(scene, layout.frame))
    if news:
        remarks = [line for line in remarks if line not in news]
        top = min(max(len(canvas.rows), body.stage.body.bottom) + 1, room - len(texts) - 1)
        _add_below(canvas, news, max(top, 0) + len(news))
        room += len(news)
    _write_headline(canvas, scene, body.stage, room - len(texts))
    plan = layout.plans[type(scene.board.body)]
    in_sight = plan.in_sight(index) if isinstance(plan, GridPlan) and plan.loss < Loss.EVERYTHING else scene
    explain_signs(canvas, in_sight, body.lines, room - len(texts))
    _add_below(canvas, [*texts, *remarks], height)
    return Still(canvas, body_height, speech, remarks)


def _write_headline(canvas: Canvas, scene: Scene, stage: WiringSpace, height: int) -> None:
    """Say what has happened to the nodes in the row of speech on their side, if that row is free."""
    tops = [stage.seats[node].box.top for node in main_events(scene) if node in stage.seats]
    tears = {next((tear for tear in stage.tears if tear.y > top), None) for top in tops} or {None}
    text = "  ·  ".join(news_of_nodes(scene))
    if scene.bubble or not text or len(tears) > 1 or width_of(text) > canvas.width - 4:
        return
    tear = tears.pop()
    used = len(canvas.rows)
    y = tear.speech.start if tear else max(used, min(used + 1, height - 2))
    if y < height:
        headline = Span(f" {text} ", bold=True, filled=True)
        canvas.write_if_unused((canvas.width - width_of(headline.text)) // 2, y, headline)


def _tear_below_speaker(scene: Scene, stage: WiringSpace) -> Tear | None:
    """The tear at which the speaker's side ends. A speaker from outside the picture is on its listener's side."""
    if scene.bubble is None:
        return None
    seat = stage.seats.get(scene.bubble.speaker) or stage.seats.get(scene.bubble.to)
    return next((tear for tear in stage.tears if seat and tear.y > seat.box.top), None)


def _speech_of(scene: Scene, body: Body, tear: Tear | None, width: int, room: int) -> dict[int, Line]:
    """The speech by its rows: those of a tear, or else below the body.

    If there is room below the body, an empty row stands above the speech, and the row of the key below it.
    """
    if tear:
        return dict(enumerate(speech_lines(scene, width, len(tear.speech)), tear.speech.start))
    used = len(body.canvas.rows)
    lines = speech_lines(scene, body.canvas.width, min(room - used, MOST_ROWS))
    usual = min(body.stage.body.bottom + 1, room - len(lines) - 1)
    return dict(enumerate(lines, max(usual, used)))


def _write_speech(canvas: Canvas, speech: Mapping[int, Line]) -> None:
    """Center the lines, or move them aside for trunks that cross their rows. As a last resort, those pass behind."""
    for y, line in speech.items():
        length = length_of(line)
        center = (canvas.width - length) // 2
        lefts = sorted(range(1, canvas.width - length), key=lambda left: abs(left - center))
        x = next((left for left in lefts if canvas.is_unused(left - 1, y, length + 2)), center) - 1
        canvas.spots = [spot for spot in canvas.spots if spot.y != y or not x <= spot.x < x + length + 2]
        for span in (Span(" "), *line, Span(" ")):
            x = canvas.put(x, y, *span)


def _add_below(canvas: Canvas, lines: list[Line], height: int) -> None:
    """Write these lines into the last rows of the picture, or below a body that is too tall."""
    for y, line in enumerate(lines, max(height - len(lines), len(canvas.rows))):
        canvas.write(0, y, *line)
    canvas.row(height - 1)
