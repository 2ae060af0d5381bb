"""What the app changes in Textual: the order of keys, when it draws, suspending, control characters, and wide text."""

import asyncio
import os
import re
import signal
import unicodedata
from collections.abc import Iterator, Sequence
from contextlib import AbstractAsyncContextManager, contextmanager, suppress
from html import unescape
from typing import TYPE_CHECKING, Any

from rich.cells import cell_len
from rich.segment import Segment
from textual import events
from textual.app import App, SuspendNotSupported
from textual.binding import Binding
from textual.color import Color
from textual.dom import DOMNode
from textual.filter import LineFilter
from textual.screen import Screen
from textual.widgets import Input

from consensus_lab.language.escaping import CONTROL_OR_BLANK
from consensus_lab.language.line_breaks import columns, is_wide
from consensus_lab.language.sentences import tr
from consensus_lab.tui.screens.dialog import TextDialog

if TYPE_CHECKING:
    from textual.pilot import Pilot

# -- keys that are typed ahead -----------------------------------------------------------------------------------------
# Keys that are typed quickly must take effect in their order. For example, in ``g15⏎`` the key ``g`` opens a dialog,
# and that dialog must get the other three keys.
#
# Textual alone would lose them. It sends a key to the focused widget, the key bubbles up to the app, and only then is
# its action run. By then the later keys have gone to the same old widget. So we run a key's action at once, and let the
# next key wait until a dialog has opened or has handled its key.

TURNS = 40
"""The turns of the event loop that a dialog gets to handle a key. It needs several to pass it on and to close."""
CHINESE_SIGNS = {
    "？": "question_mark",
    "。": "full_stop",
    "，": "comma",
    "、": "slash",
    "：": "colon",
    "《": "less_than_sign",
    "》": "greater_than_sign",
}
"""What a Chinese input method writes for these keys."""
KEYPAD = {"add": "+", "subtract": "-", "multiply": "*", "divide": "/", "decimal": ".", "equal": "=", "separator": ","}
"""The characters of the keys that the kitty keyboard protocol reports only by name."""

OF_TEXTUAL = ("app.focus_next", "app.focus_previous", "screen.copy_text", "copy_text")
"""The actions that Textual gives to each screen. They change no model."""

TERMINAL_CHECK_EVERY = 2.0  # seconds
STDIN = 0


def plain_key(event: events.Key) -> events.Key:
    """A key of the kitty keyboard protocol, as other terminals would send it."""
    if event.key in ("shift+enter", "shift+backspace"):
        return events.Key(event.key.removeprefix("shift+"), None)
    if event.key == "shift+space":
        return events.Key("space", " ")
    if event.key in KEYPAD and not event.character:
        return events.Key(event.key, KEYPAD[event.key])
    return event


def leave_with_the_terminal() -> None:
    """End at once when the terminal is gone: its window was closed, and the hang-up signal did not reach us.

    Reading from a terminal that is gone returns nothing at once, so the screen would keep a core busy for ever.
    """
    if not os.isatty(STDIN):
        os._exit(1)


@contextmanager
def default_job_control() -> Iterator[None]:
    """Remove the handlers for stopping, continuing and terminating during this block.

    Textual's would stop the process even if no shell is there to continue it, whereas the system then ignores the
    signal. A live board's handler for SIGTERM needs the terminal, so `kill %1` would leave its servers running.
    """
    numbers = (signal.SIGTSTP, signal.SIGCONT, signal.SIGTERM) if hasattr(signal, "SIGTSTP") else ()
    handlers = {number: signal.signal(number, signal.SIG_DFL) for number in numbers}
    try:
        yield
    finally:
        for number, handler in handlers.items():
            signal.signal(number, handler)


class KeysInOrder(App[None], inherit_bindings=False):
    """An app that loses no key, draws no control character, and ends with its terminal."""

    TITLE = "consensus lab"
    BINDINGS = [Binding("ctrl+q", "quit", show=False, priority=True)]  # Each screen says what Ctrl-C does.
    _caps_lock = False

    def on_mount(self) -> None:
        if not (self.is_headless or self.is_web):
            self.set_interval(TERMINAL_CHECK_EVERY, leave_with_the_terminal)

    def run_test(self, **options: Any) -> AbstractAsyncContextManager[Pilot[None]]:  # type: ignore[override]
        """Start tasks eagerly under a test's pilot, too. Textual does that only in a real run, which hides bugs."""
        asyncio.get_running_loop().set_task_factory(asyncio.eager_task_factory)
        return super().run_test(**options)

    @contextmanager
    def suspend(self) -> Iterator[None]:
        """Give the terminal back for this block, in which Ctrl-Z and `fg` affect us as they do any other program."""
        with super().suspend(), default_job_control():
            yield

    def action_suspend_process(self) -> None:
        """Stop the whole process group, as a terminal does for Ctrl-Z.

        Textual would stop only this process. A parent such as `make`, or the screen that has started a visit, would go
        on waiting in the foreground, and the shell would never show its prompt.
        """
        if hasattr(signal, "SIGTSTP"):  # Windows has no job control.
            with suppress(SuspendNotSupported), self.suspend():
                os.kill(0, signal.SIGTSTP)

    def action_explain_undo(self) -> None:
        """Whoever presses Ctrl-Z outside a step's editor may expect a shell, and must not lose code instead."""
        self._warn(tr("Within the steps, Ctrl-Z only undoes changes in the editor. To leave, press q."))

    async def mount_unseen(self, screen: Screen[Any]) -> None:
        """Mount an installed screen without showing it, so that it opens faster. Textual has no public way to do so."""
        _, mounting = self._get_screen(screen)
        await mounting

    def get_line_filters(self) -> Sequence[LineFilter]:
        return [*super().get_line_filters(), WITHOUT_CONTROLS]

    def show(self) -> None:
        """Draw everything as it is now. Each subclass defines this."""

    async def run_action(self, action: Any, default_namespace: DOMNode | None = None, namespaces: Any = None) -> bool:
        """Run an action, and then draw. So the actions of the app and of its views only need to change their models.

        Drawing scrolls the panes back to the cursor. So we don't draw after the action of a widget, such as a
        scrollbar, nor after one that moves the focus, nor after one that opens or closes a text to read.
        """
        screens_before = self.screen_stack
        was_handled = await super().run_action(action, default_namespace, namespaces)
        is_of_app_or_view = isinstance(default_namespace, App | Screen | None) and action not in OF_TEXTUAL
        is_reading = any(isinstance(screen, TextDialog) for screen in (*screens_before, *self.screen_stack))
        if is_of_app_or_view and not is_reading:
            self.show()
        return was_handled

    def is_ready_for_key(self) -> bool:
        """Whether the screen in front is done with a key as soon as its action has returned."""
        return False

    def takes_text(self, event: events.Key | events.Paste) -> bool:
        """Give the event to a line that is being typed outside an `Input`. Return False if there is no such line."""
        return False

    async def edits_text(self, event: events.Key | events.Paste) -> bool:
        """Give the event to an editor on the screen in front, which is mounted. Return False if none takes it."""
        return False

    async def on_event(self, event: events.Event) -> None:
        """Intercept each key and each pasted text when it first arrives, before Textual forwards it to a widget."""
        if isinstance(event, events.InputEvent) and not self.screen_stack:
            return  # The app is ending, and Textual would raise.
        if isinstance(event, events.Key):
            event = plain_key(event)
        if not isinstance(event, events.Key | events.Paste) or event.is_forwarded:
            await super().on_event(event)
        elif self.takes_text(event):
            self.show()
        else:
            await self._wait_for_screen()
            if await self.edits_text(event):
                return
            if isinstance(event, events.Key):
                await self._handle_key_in_order(event)
            else:
                await super().on_event(event)

    async def _wait_for_screen(self) -> None:
        """The previous key may have opened the screen in front, which cannot take a key until it is mounted."""
        screen = self.screen
        while not screen.is_mounted and screen.is_running:  # noqa: ASYNC110 - Textual's event for this is private
            await asyncio.sleep(0)

    async def _handle_key_in_order(self, event: events.Key) -> None:
        """Run a key's action at once, and return only when the next key can safely follow."""
        screen = self.screen
        is_typing = isinstance(self.focused, Input)
        if not is_typing:
            event = self._intended_key(event)

        ends_zoom = event.key == "escape" and screen.maximized is not None
        is_left_to_textual = is_typing or ends_zoom or not self.app_focus
        bound = None if is_left_to_textual else self.active_bindings.get(event.key)
        was_handled = bound is not None and await self.run_action(bound.binding.action, bound.node)
        if not was_handled:
            await super().on_event(event)

        if self.screen is not screen or not self.is_ready_for_key():
            # Let the event loop run for a while, so that a screen or a dialog can open, handle the key, or close.
            for _ in range(TURNS):
                await asyncio.sleep(0)

    def _intended_key(self, event: events.Key) -> events.Key:
        """Work out which key was pressed, even if Caps Lock or an input method has changed its character.

        A terminal does not report Caps Lock, and we cannot simply ignore case, because `p` and `P` have different
        actions. So we guess. A capital that has no action, although its small letter has one, means that Caps Lock is
        on. The next small letter means that it is off.
        """
        typed = event.character or ""
        if typed in CHINESE_SIGNS:
            return events.Key(CHINESE_SIGNS[typed], character=None)
        letter = unicodedata.normalize("NFKC", typed)  # This turns a full-width letter into a plain one.
        bindings = self.active_bindings
        if not letter.isascii():
            advice = "Your keyboard typed “{typed}”. Switch its layout or input method to English."
            self._warn(tr(advice, typed=typed))
        elif letter.islower():
            self._caps_lock = False
        elif letter.isupper() and letter.lower() in bindings:
            if not self._caps_lock and letter not in bindings:
                self._warn(
                    tr("Caps Lock seems to be on. Capitals count as lowercase until you type a lowercase letter.")
                )
                self._caps_lock = True
            if self._caps_lock:
                letter = letter.lower()
        return event if letter == typed else events.Key(letter, letter)

    def _warn(self, sentence: str) -> None:
        self.clear_notifications()
        self.notify(sentence, severity="warning", markup=False)


# -- users' text -------------------------------------------------------------------------------------------------------
# To show a user's text, give Textual a `Text` and never a `str`: it reads ``[red]`` in a `str` as markup.


class WithoutControls(LineFilter):
    """Takes control characters out of every line that any widget draws, and leaves the line as wide as it was."""

    def apply(self, segments: list[Segment], background: Color) -> list[Segment]:
        # The pattern matches control characters, including tabs and line breaks. They could move the terminal's cursor.
        return [_cleaned(segment) if CONTROL_OR_BLANK.search(segment.text) else segment for segment in segments]


WITHOUT_CONTROLS = WithoutControls()


def _cleaned(segment: Segment) -> Segment:
    """Replace each control character with a question mark for each cell that it was given."""
    text = CONTROL_OR_BLANK.sub(lambda control: "?" * cell_len(control[0]), segment.text)
    return segment._replace(text=text)


# -- screenshot --------------------------------------------------------------------------------------------------------
# A picture of the screen as SVG, in which Chinese text has its true width.

WORDS_IN_SVG = re.compile(r'textLength="([\d.]+)"([^>]*>)([^<]+)<')
"""Matches the width of a text element, the rest of its opening tag, and its text."""


def with_wide_characters(picture: str) -> str:
    """Correct an SVG from rich, which gives each character one column although Chinese characters take two."""
    return WORDS_IN_SVG.sub(_with_true_width, picture) if is_wide(picture) else picture


def _with_true_width(element: re.Match[str]) -> str:
    width, rest_of_tag, escaped_text = element.groups()
    text = unescape(escaped_text)
    column_width = float(width) / len(text)
    return f'textLength="{column_width * columns(text):g}"{rest_of_tag}{escaped_text}<'
