"""Screens that open on top of the main screen, and the common dialogs: boxes that Escape closes and Enter answers."""

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from typing import Any

from rich.console import RenderableType
from rich.text import Text
from textual import events
from textual.app import App, ComposeResult
from textual.await_complete import AwaitComplete
from textual.binding import Binding
from textual.containers import Vertical, VerticalScroll
from textual.screen import ModalScreen, Screen
from textual.widget import Widget
from textual.widgets import Input, OptionList, SelectionList, Static
from textual.widgets.option_list import Option

from consensus_lab.language.sentences import tr

Entries = Sequence[tuple[str | Text, Any]]
"""The lines of a list, each with its answer. One whose answer is None is a heading."""
MOVES = {
    "down": "cursor_down",
    "up": "cursor_up",
    "pagedown": "page_down",
    "pageup": "page_up",
    "ctrl+home": "first",
    "ctrl+end": "last",
}
"""The keys that move through a list, each with the action of Textual's `OptionList`."""


class Prompt(Input):
    """A text input that submits as soon as Enter is pressed.

    Textual inserts letters at once, but runs a key's action later. So in a plain `Input`, a letter that is typed right
    after Enter would still become part of the submitted text.
    """

    async def on_key(self, event: events.Key) -> None:
        if event.key == "enter":
            event.stop()
            await self.action_submit()


class Options(OptionList):
    """A list that ignores a click on an option that it no longer has.

    Textual reads the number of the clicked option from what was last drawn. If the list has become shorter since then,
    as search results do during typing, this number is past its end, and Textual's handler would end the app.
    """

    async def on_event(self, event: events.Event) -> None:
        if isinstance(event, events.Click):
            clicked_index = event.style.meta.get("option", -1)
            if clicked_index >= self.option_count:
                return
        await super().on_event(event)


class Overlay(Screen[Any]):
    """A screen that is pushed above a view, and closes with an answer. It can be dismissed only once.

    A double click, or pressing Enter twice, dismisses a dialog again before it is gone. That would close the screen
    below it, too, and Textual ends the program when no screen is left.
    """

    _answered = False

    def dismiss(self, result: Any = None) -> AwaitComplete:
        if self._answered:
            return AwaitComplete()
        self._answered = True
        close_overlays(self.app, above=self)  # Textual always closes the top screen, so this one must be on top.
        return super().dismiss(result)

    async def on_event(self, event: events.Event) -> None:
        if self._answered and isinstance(event, events.Mount):
            # It was closed before it was mounted. It has no widgets and no screen below, so nothing can be set up.
            return
        await super().on_event(event)


def close_overlays(app: App[Any], above: Overlay | None = None) -> None:
    """Close the overlays in front, or only those above this one.

    Each is marked as answered, so that a pending click on it is ignored.
    """
    while app.screen is not above and isinstance(app.screen, Overlay):
        app.screen._answered = True
        app.pop_screen()


class Dialog(ModalScreen[Any], Overlay):
    """A titled box around some widgets. Its answer goes to `Shell.ask`: a value, or None after Escape."""

    BINDINGS = [Binding("escape,q", "dismiss(None)", "close")]
    DEFAULT_CLASSES = "dialog"

    def __init__(self, title: str, *content: Widget, hint: str = "") -> None:
        super().__init__()
        self.box = Vertical(*content)
        self.box.border_title = Text(title)
        self.box.border_subtitle = Text(hint or tr("esc closes"))

    def compose(self) -> ComposeResult:
        yield self.box


class TextDialog(Dialog):
    """Texts and tables to read, which scroll."""

    def __init__(self, title: str, *parts: RenderableType, hint: str = "") -> None:
        super().__init__(title, VerticalScroll(*map(Static, parts)), hint=hint)


class ChooseDialog(Dialog):
    """A list to choose from. Each entry is a label and the answer with which the dialog closes if it is chosen.

    At first, the entry whose answer is `chosen` is highlighted. The widgets in `above` are placed above the list.
    """

    def __init__(
        self, title: str, entries: Entries, chosen: object = None, hint: str = "", above: Iterable[Widget] = ()
    ) -> None:
        self.entries = entries
        self.listed = entries  # those that the list shows now, which a search may narrow down
        self.options = Options(*_options(entries), markup=False)
        answers = [answer for _, answer in entries]
        self.options.highlighted = answers.index(chosen) if chosen in answers else None
        super().__init__(title, *above, self.options, hint=hint or tr("↑↓ choose · ⏎ selects · esc closes"))

    def on_option_list_option_selected(self, event: OptionList.OptionSelected) -> None:
        """Answer with the selected entry, unless the list has changed since it was selected."""
        if event.option in self.options.options:
            self._answer_with_entry(event.option_index)

    def _answer_with_entry(self, index: int) -> None:
        _, answer = self.listed[index]
        self.dismiss(answer)


def _options(entries: Entries) -> list[Option]:
    return [Option(label, disabled=answer is None) for label, answer in entries]


class SearchDialog(ChooseDialog):
    """A list that is filtered by the typed text. An entry matches if it contains every typed word.

    With `free`, free text is allowed: if no entry is highlighted, Enter answers with the typed text itself.
    """

    BINDINGS = [
        Binding("escape", "dismiss(None)", "close", priority=True),
        *(Binding(key, f"move('{action}')", priority=True) for key, action in MOVES.items()),
    ]

    def __init__(
        self, title: str, entries: Entries, chosen: object = None, *, free: bool = False, placeholder: str = ""
    ) -> None:
        prompt = Prompt(placeholder=placeholder or tr("type to search"))
        hint = tr("type · ↑↓ choose · ⏎ selects · esc closes")
        super().__init__(title, entries, chosen, hint, above=[prompt])
        self.free = free  # whether any typed text is an answer, even if no entry matches it
        if self.options.highlighted is None and not free:
            self.options.action_first()

    def matches(self, typed: str) -> Entries:
        """The entries to list for this text. A subclass may search in another way."""
        words = typed.casefold().split()
        matching = []
        for label, answer in self.entries:
            text = str(label).casefold()
            if all(word in text for word in words):
                matching.append((label, answer))
        return matching

    def on_input_changed(self, event: Input.Changed) -> None:
        self.listed = self.matches(event.value)
        # An entry whose answer is None is only a note, and cannot be chosen.
        if self.listed:
            shown = self.listed
        elif self.free:
            shown = [(tr("⏎ uses what you typed"), None)]
        else:
            shown = [(tr("nothing contains these words"), None)]
        self.options.clear_options()
        self.options.add_options(_options(shown))
        if not self.free:
            self.options.action_first()

    def on_input_submitted(self, event: Input.Submitted) -> None:
        highlighted = self.options.highlighted
        if highlighted is not None:
            self._answer_with_entry(highlighted)
        elif self.free and event.value.strip():
            self.dismiss(event.value.strip())

    async def action_move(self, to: str) -> None:
        """Pass a movement on to the list, which gets no keys itself because the prompt keeps the focus."""
        # Textual raises KeyError when it turns the page of a list that has just changed, and is not laid out yet.
        with suppress(KeyError):
            await self.options.run_action(to)


class Checklist(Dialog):
    """A list of check boxes. Each entry is a label, a value, and whether it is checked at first.

    When the dialog closes, `read` turns the checked values into its answer.
    """

    BINDINGS = [Binding("escape,slash,f", "done", "done")]  # the keys that open such lists close them, too

    def __init__(self, title: str, entries: Iterable[tuple[str, Any, bool]], read: Callable[[list[Any]], Any]) -> None:
        boxes = [(Text(label), value, is_checked) for label, value, is_checked in entries]
        super().__init__(title, SelectionList(*boxes), hint=tr("space shows or hides · esc closes"))
        self.read = read

    def action_done(self) -> None:
        checked_values = self.query_one(SelectionList).selected
        self.dismiss(self.read(checked_values))


class LeaveDialog(ChooseDialog):
    """Answers whether to save before leaving, or None to stay."""

    BINDINGS = [Binding("q", "dismiss(False)"), Binding("s,S", "dismiss(True)")]

    def __init__(self, count: int) -> None:
        entries = [
            (tr("s  save as scenario files in this folder, and leave"), True),
            (tr("q  leave without saving"), False),
        ]
        title = tr("Unsaved branches: {count}", count=count)
        super().__init__(title, entries, chosen=True, hint=tr("esc stays"))


class AskNumber(Dialog):
    """Asks for a whole number."""

    def __init__(self, title: str, question: str) -> None:
        super().__init__(title, Static(question), Prompt(type="integer"), hint=tr("⏎ goes · esc closes"))

    def on_input_submitted(self, event: Input.Submitted) -> None:
        is_number = event.value.lstrip("-").isdigit()
        self.dismiss(int(event.value) if is_number else None)
