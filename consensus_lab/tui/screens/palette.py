"""The command palette: every key's action, every step that is possible here, every scenario and every theme."""

from collections.abc import Callable, Iterable, Iterator
from functools import partial
from typing import NamedTuple

from rich.text import Text
from textual.events import Click
from textual.fuzzy import FuzzySearch

from consensus_lab.language.sentences import tr
from consensus_lab.narrator.steps import choice_text
from consensus_lab.plugins.chapters import listed_stories
from consensus_lab.sim import Choice
from consensus_lab.tui.keys import BUILT_IN, Groups, every_key
from consensus_lab.tui.screens.dialog import Entries, SearchDialog
from consensus_lab.tui.shell import Shell


class Command(NamedTuple):
    """One entry of the palette."""

    name: str
    help: str
    run: Callable[[], object]
    # Open dialogs are usually closed before a command runs, because it may replace the run that they ask about. This
    # flag is for changing the theme and taking a screenshot, which should include the open dialogs.
    keeps_dialogs_open: bool = False


class Palette(SearchDialog):
    """The command palette, which finds any command by fuzzy search. Its result is the chosen `Command`."""

    def __init__(
        self,
        app: Shell,
        keys: Groups,
        press: Callable[[str], object],
        choices: Iterable[Choice],
        take: Callable[[Choice], object],
    ) -> None:
        """`press` runs the action of one of the `keys`, and `take` lets one of the `choices` happen."""
        key_commands = list(_key_commands(keys, press))
        steps = [Command(choice_text(choice), tr("make this happen now"), partial(take, choice)) for choice in choices]
        super().__init__(tr("palette"), [_entry(command, matched_positions=()) for command in key_commands])
        self.commands = [*key_commands, *steps, *_other_commands(app)]

    def matches(self, typed: str) -> Entries:
        """The commands whose names match the typed letters, the best match first."""
        query = typed.strip()
        if not query:
            return self.entries
        search = FuzzySearch()
        entries_with_scores = []
        for command in self.commands:
            score, matched_positions = search.match(query, command.name)
            if score > 0:
                entries_with_scores.append((_entry(command, matched_positions), score))
        entries_with_scores.sort(key=lambda scored: scored[1], reverse=True)
        return [entry for entry, _ in entries_with_scores]

    def on_click(self, event: Click) -> None:
        if event.widget is self:  # The click was outside the box.
            self.dismiss(None)


def _entry(command: Command, matched_positions: Iterable[int]) -> tuple[Text, Command]:
    """A command's line in the list, with the matching letters of its name underlined."""
    text = Text.assemble(command.name, (f"  · {command.help}", "italic"))
    for position in matched_positions:
        text.stylize("bold underline", position, position + 1)
    return text, command


def _key_commands(keys: Groups, press: Callable[[str], object]) -> Iterator[Command]:
    for key in every_key(keys):
        if key.action in BUILT_IN:  # Textual itself handles these keys.
            continue
        run = partial(press, key.action)
        is_theme_or_screenshot = key.shown in ("T", "S")
        yield Command(tr(key.does), tr("key {shown}", shown=key.shown), run, keeps_dialogs_open=is_theme_or_screenshot)


def _other_commands(app: Shell) -> Iterator[Command]:
    """A command for each story and each theme."""

    def set_theme(theme: str) -> None:
        app.theme = theme

    for story in listed_stories():
        yield Command(tr("open {name}", name=story), tr("open this story"), partial(app.open, story))
    for theme in app.available_themes:
        name = tr("theme {name}", name=theme)
        yield Command(name, tr("change the colors"), partial(set_theme, theme), keeps_dialogs_open=True)
