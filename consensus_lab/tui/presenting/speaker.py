"""The speaker's terminal: the notes of the slide in sight, and below them the next click and the clock."""

from textual import events
from textual.binding import Binding

from consensus_lab.board.spans import Span
from consensus_lab.language.command_lines import shell_word
from consensus_lab.language.line_breaks import columns, padded
from consensus_lab.language.sentences import language_option, tr
from consensus_lab.tui.board.sheet import MARGIN, STAGE, Sheet, SheetScreen
from consensus_lab.tui.keys import SPEAKER_GROUPS, every_key
from consensus_lab.tui.presenting.link import POLL_SECONDS
from consensus_lab.tui.presenting.messages import Cues, Plan
from consensus_lab.tui.presenting.remote import Remote
from consensus_lab.tui.textual_fixes import KeysInOrder

NEXT_ROWS = 3
"""The next click has at least so many rows, so that the page seldom jumps."""


def speaker_page(remote: Remote, lecture: str, width: int, height: int) -> Sheet:
    """The whole window. `lecture` is the name by which the user has opened it."""
    cues = remote.cues
    notes = Sheet()
    if remote.shows_help:
        notes = _help(width)
    elif cues is not None:
        notes.say(cues.heading, width, "blue", bold=True)
        for paragraph in cues.notes:
            notes.write(paragraph, width, label=Span("• ", "grey"))

    if cues is not None and remote.is_connected and not remote.link.trouble:
        foot = _next_click(cues, width, most_rows=height // 2)
    else:
        foot = _no_projector(remote, lecture, width)
    foot.add(_rule(cues.status if cues else "", width))
    foot.write(_clock(remote.seconds, cues.plan if cues else Plan()), width)
    foot.say(tr("← → go on   ↑ ↓ scroll   ^r restart the clock   ? help   q leave"), width, "grey")
    return notes.above(foot, height)


def _rule(title: str, width: int) -> Sheet:
    """A line across the window, with a title in it."""
    start = [Span("── ", "faint"), Span(f"{title} ", "blue")] if title else []
    rest = width - 2 * MARGIN - sum(columns(span.text) for span in start)
    return Sheet([[Span(" " * MARGIN), *start, Span("─" * rest, "faint")]])


def _next_click(cues: Cues, width: int, most_rows: int) -> Sheet:
    words = Sheet()
    for paragraph in cues.next:
        words.write(paragraph, width)
    if len(words.lines) > most_rows:
        words = words.to(most_rows - 1).say("…", width, "grey")
    return _rule(cues.next_title, width).add(words.to(max(len(words.lines), NEXT_ROWS)))


def _no_projector(remote: Remote, lecture: str, width: int) -> Sheet:
    sheet = _rule(tr("No projector"), width)
    if remote.link.trouble:
        return sheet.say(tr("No key can reach the projector: {reason}", reason=remote.link.trouble), width, "red")
    sheet.say(tr("These notes follow the lecture as soon as it is open in another terminal:"), width, "amber")
    return sheet.say(f"consensus-lab play {shell_word(lecture)}{language_option()}", width, bold=True)


def _clock(seconds: int, plan: Plan) -> list[Span]:
    """The time, and how it compares with the minutes that are planned for the slide."""
    time = Span(f"{seconds // 60}:{seconds % 60:02}   ", bold=True)
    if not plan.total:
        return [time]
    late = seconds // 60 - plan.last
    early = (plan.first * 60 - seconds) // 60
    if late > 0:
        verdict = Span(tr("{minutes} min behind", minutes=late), "red", bold=True)
    elif early > 0:
        verdict = Span(tr("{minutes} min ahead", minutes=early), "green")
    else:
        verdict = Span(tr("on time"), "green")
    planned = tr("Planned: minutes {first}-{last} of {total}", first=plan.first, last=plan.last, total=plan.total)
    return [time, Span(f"{planned} · ", "grey"), verdict]


def _help(width: int) -> Sheet:
    keys = list(every_key(SPEAKER_GROUPS))
    key_width = max(len(key.shown) for key in keys) + 2
    sheet = Sheet().say(tr("help"), width, "blue", bold=True)
    for key in keys:
        sheet.write([Span(tr(key.does))], width, label=Span(padded(key.shown, key_width), bold=True))
    sheet.lines.append([])
    return sheet.say(tr("Every other key acts on the projector, as if you had typed it there."), width)


class SpeakerScreen(SheetScreen):
    BINDINGS = [Binding("ctrl+z", "app.suspend_process")]

    def __init__(self, remote: Remote, lecture: str) -> None:
        super().__init__()
        self.remote = remote
        self.lecture = lecture
        self._drawn: object = None

    def sheet(self, width: int, height: int) -> Sheet:
        return speaker_page(self.remote, self.lecture, width, height)

    def largest_stage(self) -> tuple[int, int]:
        """Long lines are hard to read, but the notes may use the whole height."""
        return STAGE[0], self.app.size.height

    def on_mount(self) -> None:
        self.set_interval(POLL_SECONDS, self.poll)

    def poll(self) -> None:
        """Exchange news with the projector, and draw the page if anything on it has changed."""
        remote = self.remote
        remote.poll()
        if remote.wants_to_leave:
            self.app.exit()
            return
        state = (remote.cues, remote.is_connected, remote.link.trouble, remote.seconds, remote.shows_help)
        if state != self._drawn or remote.scrolled != self.canvas.scrolled:
            self._drawn = state
            self.canvas.scrolled = remote.scrolled
            self.draw()
            remote.scrolled = self.canvas.scrolled  # The canvas stops at the ends of the notes.

    async def take_key(self, event: events.Key | events.Paste) -> bool:
        """The keys that end or suspend a program never reach the projector."""
        if isinstance(event, events.Paste):
            self.remote.press("", event.text)
        elif event.key == "ctrl+z":
            return False
        elif event.key in ("ctrl+c", "ctrl+q"):
            self.remote.wants_to_leave = True
        elif event.key == "ctrl+r":
            self.remote.restart_clock()
        else:
            self.remote.press(event.key, event.character)
        self.poll()
        return True

    def on_mouse_scroll_down(self) -> None:
        self.remote.scrolled += 1

    def on_mouse_scroll_up(self) -> None:
        self.remote.scrolled -= 1


class SpeakerApp(KeysInOrder):
    def __init__(self, remote: Remote, lecture: str, theme: object = None) -> None:
        super().__init__()
        self.page = SpeakerScreen(remote, lecture)
        if isinstance(theme, str) and theme in self.available_themes:
            self.theme = theme

    def on_mount(self) -> None:
        self.app_resume_signal.subscribe(self, lambda _: self.refresh(layout=True))  # after Ctrl-Z and `fg`
        self.push_screen(self.page)

    async def edits_text(self, event: events.Key | events.Paste) -> bool:
        return await self.page.take_key(event)
