"""The whole window of the board: the slide, and below its picture the keys, a notice, a question or a menu."""

from collections.abc import Callable, Iterable

from consensus_lab.board.terminal import Foot, Span, draw, draw_diagram, margin_of
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.free.typed import receivers
from consensus_lab.tui.board.menus import Menu, Pressed
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.board.sheet import GAP, MARGIN, Sheet
from consensus_lab.tui.board.what_if import Line
from consensus_lab.tui.describe import change_text
from consensus_lab.tui.quiz import Votes
from consensus_lab.tui.session import LiveSession

TALL = 28
"""From this height on, each answer to a question has a line of its own."""
Listed = tuple[int, str, str]
"""A key in the last line: a rank that is high if it may be left out, its words, and its action."""


def page(
    model: BoardModel,
    menu: Menu | None,
    width: int,
    height: int,
    speed: float = 0,
    status: str = "",
    below: Callable[[int], Sheet] | None = None,
    progress: float = 1,
    title: str = "",
) -> Sheet:
    """The slide. A question or a menu takes the place of its words, and in a story a notice takes that of its keys.

    `speed` is in rounds per second, if the board runs by itself. `below` makes, for a width, what stands in the place
    of the notices and the keys. `progress` says how far the motion of the picture has come. `title` replaces the
    usual title.
    """
    slide = model.slide
    slide = slide._replace(title=title or _title(model, slide.title))
    if speed:
        status = tr("▶ {seconds:g} s a round   + − speed   a stops", seconds=1 / speed)
    indent = margin_of(width) - MARGIN
    inner_width = width - 2 * indent

    usual_foot = below(inner_width) if below else _notices_and_keys(model, inner_width)
    usual_rows = len(usual_foot.lines) if below else 1
    if menu is not None:
        foot = _menu(menu, inner_width)
    elif model.asking is not None:
        # The narration may hold a premise that no picture can show, such as a fault that is about to happen.
        foot = Sheet().say(slide.narration, inner_width)
        foot.add(_question(model.asking[1], inner_width, has_line_for_each=height >= TALL))
    else:
        foot = usual_foot.to(max(len(usual_foot.lines), usual_rows))
    room = Foot(len(foot.lines), usual_rows, replaces_words=menu is not None or model.asking is not None)
    status = status or _status(model)
    if model.shows_diagram:
        drawing = draw_diagram(slide, model.diagram, width, height, status=status, count=_count(model), foot=room)
    else:
        drawing = draw(slide, width, height, status=status, count=_count(model), progress=progress, foot=room)

    sheet = Sheet(drawing.lines, drawing.spots).to(len(drawing.lines) - room.rows).add(foot.indented(indent))
    sheet.pinned = len(sheet.lines) - drawing.words
    if sheet.pinned > height // 2:  # the words would leave no room for the picture, so they scroll with it
        sheet.pinned = room.rows
    return sheet


def _notices_and_keys(model: BoardModel, width: int) -> Sheet:
    notices = notices_of(model, width)
    if notices.lines and model.in_the_story:
        return notices
    return notices.add(_keys(model, width))


def _question(votes: Votes, width: int, has_line_for_each: bool) -> Sheet:
    """A question, with its answers below each other or side by side."""
    sheet = Sheet().say(translated(votes.poll.question), width, "amber", bold=True)
    answers = votes.answers(width - 2 * MARGIN) if has_line_for_each else votes.answers()
    gap = width if has_line_for_each else GAP + 1  # a gap as wide as the sheet begins a new line
    sheet.flow(_numbered(map(Span, answers)), width, gap)
    return sheet.say(votes.hint, width, "grey")


def _numbered(entries: Iterable[Span]) -> list[tuple[Span, Pressed]]:
    """A click on an entry does what its digit does."""
    return [(entry, Pressed(f"offer('{digit}', '')")) for digit, entry in enumerate(entries, 1)]


def _menu(menu: Menu, width: int) -> Sheet:
    if isinstance(menu, Line):
        return _line(menu, width)
    entries = []
    for digit, place in enumerate(menu.page, 1):
        text = f"{digit} {menu.text(place)}".rstrip()
        entries.append(Span(f" {text} ", filled=place == menu.pointed))
    sheet = Sheet().say(menu.title, width, "amber", bold=True)
    sheet.flow(_numbered(entries), width, gap=1)
    return sheet.say(menu.hint, width, "grey")


def _line(line: Line, width: int) -> Sheet:
    """A line to type in, below the nodes to which its text can go."""
    nodes = _numbered(Span(f" {line.text(place)} ", filled=place == line.pointed) for place in line.page)
    title = Span(line.title, "amber", bold=True)
    sheet = Sheet().flow([(title, None), *nodes], width, gap=1)  # None means that a click does nothing
    sheet.flow([(Span(f"› {line.typed}█", bold=True), None)], width)
    if line.mistake:
        sheet.say(line.mistake, width, "red")
    elif line.examples:
        sheet.say(tr("e.g. {examples}", examples=" · ".join(line.examples)), width, "grey")
    return sheet.say(line.hint, width, "grey")


def _count(model: BoardModel) -> str:
    """A trace is counted by steps, as in its report and in the debugger. Anything else is counted by rounds."""
    if not (model.session.recorded and model.in_the_story):
        return ""
    return tr("step {step}/{steps}", step=model.deck.cursor_of(model.at), steps=len(model.session.recorded))


def _title(model: BoardModel, title: str) -> str:
    if model.session.free:
        return tr("Free board: {title}", title=title)
    if model.in_the_story:
        return title
    if model.session.recorded:
        step = model.deck_of(model.session.branches[0]).cursor_of(model.left_at)
        return tr("Your own branch, from step {step}", step=step)
    return tr("Your own branch, from round {round}", round=model.left_at)


def _status(model: BoardModel) -> str:
    """What stands at the right of the title."""
    session = model.session
    if session.free:
        return tr("a: run by itself   n: start over")
    if not model.in_the_story:
        is_live = isinstance(session, LiveSession)
        return tr("simulated · esc: back to the ensemble") if is_live else tr("esc: back to the story")
    if isinstance(session, LiveSession):
        # An earlier round may have the last step, so we compare rounds and not the cursor.
        is_in_the_past = session.goes_on() and model.at < model.deck.last
        return tr("○ past · end: live") if is_in_the_past else session.sign
    violation = model.violation
    if violation is None:
        return ""
    return tr("✗ violation by step {step}: press v", step=model.deck.cursor_of(violation))


def notices_of(model: BoardModel, width: int) -> Sheet:
    """What needs saying in this round, in the place of the keys."""
    session = model.session
    sheet = Sheet()
    for votes in model.verdicts:
        sheet.say(translated(votes.poll.question), width, "amber")
        sheet.flow([(Span(f" {votes.verdict} ", "green", bold=True, filled=True), None)], width)
    end = model.deck.cursor_of(model.at)
    if session.cursor < end:
        step = session.cursor
        note = tr("You were at step {step}. The board shows its whole round, up to step {end}.", step=step, end=end)
        sheet.say(note, width, "amber")
    if session.change is not None and model.in_the_story:
        # The code has changed since the run was recorded. We say so at the start, and where the runs first differ.
        round_of_change = model.deck.round_of(session.change[0])
        if model.at in (0, round_of_change):
            sheet.say(change_text(*session.change), width, "red")
    if session.failed_here and model.at == model.deck.last:
        sheet.say(f"✗ {session.failure}", width, "red", bold=True)
    return sheet.say(_of_live(model) or session.notice or _invitation(model), width, "amber")


def _invitation(model: BoardModel) -> str:
    """A free board that brings no request of its own would only idle, however often the viewer goes on."""
    deck = model.deck
    if not model.session.free or deck.rounds[model.at].opener != "idle" or not receivers(model.world):
        return ""
    if any(round_.opener == "request" for round_ in deck.rounds) or model.world.requests:
        return ""
    return tr("Nobody has sent a request yet. Press s to submit one, such as a write.")


def _of_live(model: BoardModel) -> str:
    """What a picture of real servers does not show by itself: no key reaches them, and it follows no new ones."""
    session = model.session
    if not isinstance(session, LiveSession):
        return ""
    if not model.in_the_story:
        first_own_round = model.deck.round_of((session.branch.narrated or 0) + 1)
        return tr("Only this picture changes. The real servers keep running.") if model.at <= first_own_round else ""
    has_other_notice = session.notice not in ("", session.present)
    if session.goes_on() or has_other_notice or model.at < model.deck.last:
        return ""
    return tr(
        "No more steps will come. For a new board, restart the servers: zk show, or zk ensemble and play --attach."
    )


def _keys(model: BoardModel, width: int) -> Sheet:
    """The keys that a class needs. The page of help lists all others."""
    # A story brings its own requests, but most free boards wait for the viewer's.
    needs_requests = model.session.free and bool(receivers(model.world))
    keys: list[Listed] = [(0, tr("← → rounds"), "forward"), diagram_key(model, rank=1)]
    if model.reports_only_undelivered:
        keys.insert(1, (0, tr("f skip undelivered"), "move('pass_undelivered')"))
    if model.session.recorded and model.in_the_story:
        keys += [
            (1, tr("A run again"), "app.again(False)"),
            (1, tr("G debug"), "app.again(True)"),
            (1, tr("e steps"), "app.change_view"),
        ]
    keys += [
        (4 if needs_requests else 1, tr("d less") if model.details else tr("d details"), "details"),
        (1, tr("c crash"), "menu('crashes')"),
        (1, tr("x lose"), "menu('losses')"),
        (1, tr("h heal"), "heal") if model.world.network.cuts else (3, tr("P split"), "menu('splits')"),
        (2 if needs_requests else 6, tr("s submit"), "menu('requests')"),
        (2, tr("w what if"), "menu('what_if')"),
    ]
    if len(model.deck.boards) > 1 and not model.shows_diagram:
        keys.append((6, tr("tab view"), "next_board"))
    keys += [(0, tr("? help"), "help"), (4, tr("q leave"), "app.quit")]
    return key_line(keys, width)


def diagram_key(model: BoardModel, rank: int) -> Listed:
    return (rank, tr("l board") if model.shows_diagram else tr("l diagram"), "diagram")


def key_line(keys: list[Listed], width: int) -> Sheet:
    """The keys for which one line has no room are left out, those with the highest rank first."""
    while True:
        parts = [(Span(text, "grey"), Pressed(action)) for _, text, action in keys]
        sheet = Sheet().flow(parts, width, gap=2)
        if len(keys) == 1 or len(sheet.lines) <= 1:
            return sheet
        keys.remove(max(reversed(keys), key=lambda key: key[0]))
