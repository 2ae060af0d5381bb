"""The part of the app that every group of keys needs: the view model, and `show`, which draws it."""

from __future__ import annotations

from typing import Any

from textual.app import App

from consensus_lab.tui.colours import Colours
from consensus_lab.tui.screens.stepping import SteppingScreen
from consensus_lab.tui.view_model import ViewModel


class ModelApp(App[None]):
    """An app that shows one view model on the stepping screen."""

    def __init__(self, model: ViewModel, **keywords: Any) -> None:
        super().__init__(**keywords)
        self.model = model
        self.colours = Colours(self.current_theme)
        self.stepping = SteppingScreen()

    def get_default_screen(self) -> SteppingScreen:
        return self.stepping

    def show(self) -> None:
        """Draw the view model as it is now. Before the screen is mounted there is nothing to draw on."""
        if self.stepping.is_mounted:
            self.stepping.show(self.model, self.colours)

    def say(self, sentence: str) -> None:
        """Show a sentence in the "why" pane until the next key."""
        self.model.session.notice = sentence
        self.show()
