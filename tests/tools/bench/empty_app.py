"""The least that Textual can do, with which the start of our screen is compared. It must import nothing of ours."""

from typing import ClassVar

from textual.app import App, ComposeResult
from textual.widgets import Static


class EmptyApp(App[None]):
    BINDINGS: ClassVar = [("q", "quit", "leave")]

    def compose(self) -> ComposeResult:
        yield Static("n1 │")  # `Terminal.first_paint` waits for this line.


if __name__ == "__main__":
    EmptyApp().run()
