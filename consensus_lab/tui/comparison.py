"""Shows two runs side by side.

They may be two branches, two stories, a user's class and the library's, or two protocols under the same faults.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from itertools import zip_longest

from rich.text import Text
from textual.app import ComposeResult
from textual.binding import Binding, BindingType
from textual.containers import Horizontal, Vertical
from textual.screen import ModalScreen
from textual.widgets import Footer, Static

from consensus_lab.board.deck import Deck, StoryNarration
from consensus_lab.board.terminal import Span, draw_picture
from consensus_lab.grading.difference_from_library import with_library_classes
from consensus_lab.kernel import Cast
from consensus_lab.kernel.display import message_text
from consensus_lab.language.line_breaks import columns
from consensus_lab.language.sentences import counted, tr, translated
from consensus_lab.narrator.steps import sentence
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.plugins.chapters import are_a_pair, listed_stories
from consensus_lab.plugins.descriptor import descriptor, has_name_collision
from consensus_lab.scenarios.contrast import Player, load_contrast, shipped
from consensus_lab.scenarios.contrast.players import players
from consensus_lab.scenarios.contrast.script import ContrastRun
from consensus_lab.scenarios.progress import as_blocked, blocked
from consensus_lab.scenarios.script_runner import Unmet, switched_on
from consensus_lab.sim import Submit, World, WorldStep
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.board.sheet import MARGIN, Line, Sheet, SheetOverlay
from consensus_lab.tui.colours import colours_of
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.screens.dialog import Overlay
from consensus_lab.tui.session import Branch, Session
from consensus_lab.tui.step_view.view_model import ViewModel
from consensus_lab.tui.step_view.widgets.pane import Pane
from consensus_lab.tui.step_view.widgets.space_time import LaneHeads, SpaceTimeView
from consensus_lab.tui.titles import title_of


@dataclass(frozen=True)
class Comparison:
    """Two runs to show side by side."""

    left: Session
    right: Session
    # The number of the first step that is not the same on both sides. None if all are, or if the runs are unrelated.
    first_difference: int | None = None
    fault: str = ""  # the title of the script of faults, if the sides are two protocols that both run under it
    branch: Branch | None = None  # the branch on the right, if both sides come from one session


Partner = Callable[[], Comparison]
"""Makes one comparison. That may have to play another run, so it is called only when the viewer has chosen it."""


def recorded(title: str, start: World, steps: Sequence[WorldStep], template: Session) -> Session:
    """Make a session that shows these steps, with its cursor at the beginning.

    It gets the picker (the scheduler for further steps) of the session `template`.
    """
    session = Session(start, template.picker, script=iter(steps), name=title, title=title)
    session.load(len(steps))
    return session


def compare(session: Session, right: Session) -> Comparison:
    """Compare the current branch with another run of the same nodes, and find the first step at which they differ."""
    left = _session_of_branch(session, session.branch)
    step_pairs = zip_longest(map(_fingerprint, left.steps), map(_fingerprint, right.steps))
    for number, (left_step, right_step) in enumerate(step_pairs, 1):
        if left_step != right_step:
            return Comparison(left, right, first_difference=number)
    return Comparison(left, right)


def _fingerprint(step: WorldStep) -> tuple[str, str]:
    """What must be equal in two steps of different runs for them to count as the same."""
    return str(step.choice), step.outcome


def _session_of_branch(session: Session, branch: Branch) -> Session:
    return recorded(tr("branch {name}", name=branch.name), branch.start, branch.steps, session)


# -- what a session can be compared with -------------------------------------------------------------------------------


def partners(session: Session) -> Iterator[tuple[str, Partner]]:
    """Yield each run that the session can be compared with, as a label and a function that makes the comparison.

    The likeliest choices come first.
    """
    for branch in session.branches:
        if branch is not session.branch:
            yield tr("branch {name}", name=branch.name), partial(with_branch, session, branch)

    # If the run uses a student's classes, it can be compared with the same steps under our reference classes.
    library_cast = with_library_classes(session.start.cast)
    if library_cast is not None:
        yield tr("the library's classes in place of your own"), partial(with_library, session, library_cast)

    # The name of a story is "protocol/story".
    protocol, _, story = session.name.partition("/")
    other_stories = [name for name in scenario_files() if name != session.name]
    for name in other_stories:
        other_protocol = name.partition("/")[0]
        if name.endswith(f"/{story}") and _solve_same_problem(protocol, other_protocol):
            yield tr("the same story in {protocol}", protocol=other_protocol), partial(with_story, session, name)

    # Some stories of a protocol are written as a pair, such as a bug and its fix.
    siblings = [name for name in other_stories if name.startswith(f"{protocol}/")]
    paired = [name for name in siblings if are_a_pair(name, session.name)]
    unpaired = [name for name in listed_stories() if name in siblings and name not in paired]
    yield from _story_partners(session, paired)
    yield from _protocol_partners(session)
    yield from _story_partners(session, unpaired)


def _story_partners(session: Session, names: Sequence[str]) -> Iterator[tuple[str, Partner]]:
    for name in names:
        yield tr("the story “{title}”", title=title_of(name)), partial(with_story, session, name)


def _protocol_partners(session: Session) -> Iterator[tuple[str, Partner]]:
    """Yield a comparison with each other protocol, under each script of faults that the command `contrast` has.

    A `Player` is a protocol that is set up to run such scripts. Protocols that solve the same problem as the session's
    come first.
    """
    cast = session.start.cast
    own_player = next((player for player in players() if player.name == cast.protocol), None)
    # A user's protocol may have the same name as one of ours. Then `own_player` would run our rules, not the user's.
    if own_player is None or has_name_collision(cast):
        return
    script_titles = {script: translated(load_contrast(script).title) for script in shipped()}
    rivals_first = sorted(players(), key=lambda player: not _solve_same_problem(player.name, own_player.name))
    for player in rivals_first:
        if player.name == own_player.name:
            continue
        for script, title in script_titles.items():
            yield f"{player.name}: {title}", partial(with_protocol, session, own_player, player, script)


def _solve_same_problem(one: str, other: str) -> bool:
    """Whether two protocols solve the same problem."""
    return other in descriptor(one).rivals or one in descriptor(other).rivals


def with_branch(session: Session, branch: Branch) -> Comparison:
    """Compare the current branch with another branch of the same session."""
    comparison = compare(session, _session_of_branch(session, branch))
    return replace(comparison, branch=branch)


def with_library(session: Session, cast: Cast) -> Comparison:
    """Compare the current branch with the same steps in `cast`, which has our classes instead of the student's.

    The second run ends early if one of the steps is impossible there.
    """
    other = recorded(tr("the library's classes"), start=switched_on(cast), steps=(), template=session)
    other.repeat(session.steps)
    other.goto(0)
    return compare(session, other)


def with_story(session: Session, name: str) -> Comparison:
    """Put the current branch beside another story."""
    other = open_session(name)
    other.end()  # A story is played only as far as needed, so go to its end and back to get all steps.
    other.goto(0)
    other.title = name
    is_viewers_branch = session.free or session.branch.parent is not None  # A `free` session has no story.
    title = tr("branch {name}", name=session.branch.name) if is_viewers_branch else session.name
    return Comparison(recorded(title, session.start, session.steps, session), other)


def with_protocol(session: Session, own_player: Player, other_player: Player, script: str) -> Comparison:
    """Put two protocols side by side under the same fault script."""
    fault = translated(load_contrast(script).title)
    left = under_faults(own_player, script, session)
    right = under_faults(other_player, script, session)
    return Comparison(left, right, fault=fault)


def under_faults(player: Player, script_name: str, template: Session) -> Session:
    """Run a protocol (`player`) under a script of faults of the command `contrast`, and return the run as a session."""
    performance = ContrastRun(player)
    # In a teacher's own protocol, what the script waits for may never happen. Then the run ends there.
    with suppress(Unmet):
        for _, script_line in load_contrast(script_name).beats:
            performance.play(script_line)
    start = performance.start
    first_choice = performance.steps[0].choice if performance.steps else None
    if isinstance(first_choice, Submit):
        # List the request as pending in the first world. Without one, a commit protocol would seem to have failed.
        start = replace(start, requests=((first_choice.to, first_choice.request),))
    return recorded(player.name, start, performance.steps, template)


# -- in the step view --------------------------------------------------------------------------------------------------

KEYS: list[BindingType] = [
    Binding("escape,q,m", "dismiss(None)", tr("close"), key_display="esc"),
    Binding("right,space,pagedown", "travel(1)", tr("step"), key_display="→"),
    Binding("left,pageup", "travel(-1)", tr("back"), key_display="←"),
    Binding("right_square_bracket", "difference", tr("first difference"), key_display="]"),
    Binding("shift+right", "travel(10)", tr("go forward ten steps"), show=False),
    Binding("shift+left", "travel(-10)", tr("go back ten steps"), show=False),
    Binding("home", "travel(-1000000000)", tr("beginning"), show=False),
    Binding("end", "travel(1000000000)", tr("end"), show=False),
]
"""The keys of both screens below. They only move through the two runs, and change neither."""


class CompareScreen(ModalScreen[None], Overlay):
    """Shows two space-time diagrams side by side. Each key moves both runs, and the first difference is marked."""

    DEFAULT_CLASSES = "compare"
    BINDINGS = KEYS

    def __init__(self, comparison: Comparison) -> None:
        super().__init__()
        self.comparison = comparison
        self.colours = colours_of(self.app.theme)
        self.cursor = 0
        self.models = [ViewModel(side) for side in (comparison.left, comparison.right)]

    def compose(self) -> ComposeResult:
        if self.comparison.fault:
            yield Static(self.comparison.fault, markup=False)
        with Horizontal():
            for side in ("left", "right"):
                with Vertical(id=side):
                    yield Static(classes="title")
                    yield LaneHeads("heads")
                    yield SpaceTimeView()
                    yield Static(classes="last-step")
        yield Footer()

    def on_resize(self) -> None:
        self.call_after_refresh(self.draw)

    def draw(self) -> None:
        """Show both sides at the cursor."""
        for side, model in zip(self.query("#left, #right"), self.models, strict=True):
            session = model.session
            session.goto(self.cursor)
            position = tr("step {cursor}/{known}", cursor=session.cursor, known=len(session.steps))
            title = Text(f" {translated(session.title)}   {position}", self.colours["strong"])
            side.query_one(".title", Static).update(title)
            side.query_one(".last-step", Static).update(self._last_step(session))
            for pane in side.query(Pane):
                pane.show(model, self.colours)

    def _last_step(self, session: Session) -> Text:
        """Return the line below one diagram, which describes its last step and says which nodes are blocked."""
        text = Text()
        if session.cursor == self.comparison.first_difference:
            text.append(f"≠ {tr('the first difference')}  ", self.colours["changed"])
        who_waits = blocked(session.world)
        if who_waits:
            text.append(f"{as_blocked(session.world, who_waits)}  ", self.colours["fault"])
        if session.step:
            text.append(sentence(session.step, message_text), self.colours["text"])
        return text

    def action_travel(self, by: int) -> None:
        longer_run = max(len(model.session.steps) for model in self.models)
        self.cursor = max(0, min(self.cursor + by, longer_run))
        self.draw()

    def action_difference(self) -> None:
        self.cursor = self.comparison.first_difference or self.cursor
        self.draw()


# -- on two boards -----------------------------------------------------------------------------------------------------

SIDE_BY_SIDE = 130
"""From this width on the boards stand side by side. In a narrower window one stands above the other."""
SENTENCE_LINES = 2
"""The lines that are kept free for the sentence below each board."""


class TwoBoards:
    """Draws two runs as pictures (boards), one round at a time. The first round in which they differ is marked."""

    def __init__(self, comparison: Comparison, board: str = "", decks: Sequence[Deck] = ()) -> None:
        """`decks` are the two runs sorted into rounds, if the caller has them. `board` names the kind of picture."""
        self.sessions = (comparison.left, comparison.right)
        self.fault = comparison.fault
        captions: dict[int, list[str]] = {}
        if comparison.first_difference is not None:
            # A caption always ends a round, even an empty one. Add one before the first step that differs, so that
            # both sides begin a new round with that step.
            captions[comparison.first_difference - 1] = []
        narration = StoryNarration(captions=captions, board=board)
        self.decks = decks or [Deck(session.start, session.steps, narration) for session in self.sessions]
        # For each side, the numbers of the rounds to show.
        self.stretches = [range(deck.last + 1) for deck in self.decks]
        self.last = max(deck.last for deck in self.decks)

        self.first_difference: int | None = None  # a round's number, whereas `Comparison` has a step's number
        if comparison.first_difference is not None:
            differing_rounds = (number for number in range(self.last + 1) if self._round_differs(number))
            self.first_difference = next(differing_rounds, None)
        self.at = self.first_difference or 0  # the round on the screen, as an index into each of `stretches`

    def _round_differs(self, round_number: int) -> bool:
        """Whether the two sides have different steps in this round. Their order within the round does not matter."""
        if any(round_number > deck.last for deck in self.decks):
            return True
        sides = []
        for deck in self.decks:
            steps = [deck.steps[index] for index in deck.rounds[round_number].numbers]
            sides.append(sorted(map(_fingerprint, steps)))
        return sides[0] != sides[1]

    def sheet(self, width: int, height: int) -> Sheet:
        """Draw both boards above a footer with the keys."""
        spans = [Span(tr("← → rounds"), "grey"), Span(tr("esc closes"), "grey")]
        if self.at == self.first_difference:
            spans.append(Span(f"≠ {tr('the first difference')}", "amber", bold=True))
        elif self.first_difference is not None:
            spans.append(Span(f"] {tr('first difference')}", "grey"))  # The key "]" jumps there.
        if self.fault:
            spans.insert(0, Span(self.fault, "amber", bold=True))
        footer = Sheet().flow([(span, None) for span in spans], width)  # None: a click on it does nothing.
        return self.above(footer, width, height)

    def above(self, foot: Sheet, width: int, height: int) -> Sheet:
        """Draw both boards above this footer: side by side in a wide window, and otherwise one above the other."""
        rows = height - len(foot.lines)
        if width < SIDE_BY_SIDE:
            upper = self._draw_side(0, width, rows // 2)
            lower = self._draw_side(1, width, rows - rows // 2)
            return upper.add(lower).above(foot, height)

        half_width = width // 2 - 1
        left = self._draw_side(0, half_width, rows)
        right = self._draw_side(1, half_width, rows)
        both = Sheet()
        for left_line, right_line in zip_longest(left.lines, right.lines, fillvalue=Line()):
            padding = " " * (half_width - sum(columns(span.text) for span in left_line))
            both.lines.append([*left_line, Span(f"{padding}│", "faint"), *right_line])
        return both.above(foot, height)

    def _draw_side(self, side: int, width: int, height: int) -> Sheet:
        """Draw the first (0) or the second (1) run: a heading with its costs, its picture, and its sentence."""
        deck = self.decks[side]
        session = self.sessions[side]
        rounds_to_show = self.stretches[side]
        # `self.at` counts the rounds that the viewer has gone forward.
        # The shorter side stays at its last round while the other goes on.
        round_number = min(rounds_to_show[0] + self.at, rounds_to_show[-1])
        slide = deck.slide(round_number)
        session.goto(deck.cursor_of(round_number))

        title = Span(f" {translated(session.title)} ", bold=True, filled=True)
        statistics = [
            tr("round {at}/{last}", at=round_number, last=deck.last),
            counted(session.cost.messages, "message"),
            counted(session.cost.forced, "forced write"),
        ]
        # `flow` puts the parts side by side. Each None means that a click on that part does nothing.
        heading = Sheet().flow([(title, None), (Span(tr(", ").join(statistics), "grey"), None)], width)

        has_ended = round_number == deck.last and self.at >= len(rounds_to_show)
        caption = Sheet().say(tr("This run has ended.") if has_ended else slide.sentence, width, bold=True)
        caption = caption.to(max(len(caption.lines), SENTENCE_LINES))  # `to` pads a sheet with empty lines.

        picture_rows = height - len(heading.lines) - len(caption.lines)
        drawing = draw_picture(slide, width - 2 * MARGIN, picture_rows)
        picture = Sheet(list(drawing.lines)).indented(MARGIN)
        picture = picture.to(max(picture_rows, len(picture.lines)))
        return heading.add(picture).add(caption)


class CompareBoards(SheetOverlay):
    """The screen that shows `TwoBoards`."""

    BINDINGS = [*KEYS, ("down", "scroll(1)"), ("up", "scroll(-1)")]

    def __init__(self, comparison: Comparison, rounds: BoardModel) -> None:
        """`rounds` is the model of the board from which the viewer has come."""
        super().__init__()
        # If the other run is a story or a branch, reuse the rounds in which the board shows it. With no decks,
        # `TwoBoards` sorts both runs into rounds itself.
        is_other_story = bool(comparison.right.source)
        if is_other_story:
            decks = [rounds.deck, BoardModel(comparison.right).deck]
        elif comparison.branch:
            decks = [rounds.deck, rounds.deck_of(comparison.branch)]
        else:
            decks = []
        self.boards = TwoBoards(comparison, rounds.deck.board, decks)

    def sheet(self, width: int, height: int) -> Sheet:
        return self.boards.sheet(width, height)

    def action_travel(self, by: int) -> None:
        self.boards.at = max(0, min(self.boards.at + by, self.boards.last))

    def action_difference(self) -> None:
        self.boards.at = self.boards.first_difference or self.boards.at
