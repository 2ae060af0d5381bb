"""What the screen says about rules that could not be saved: a question before leaving, and their text afterwards."""

from collections.abc import Sequence

from rich.text import Text
from textual.binding import Binding
from textual.containers import VerticalScroll
from textual.widgets import Static

from consensus_lab.language.sentences import tr
from consensus_lab.tui.course.draft import Draft
from consensus_lab.tui.screens.dialog import ChooseDialog


def unsaved_text(drafts: Sequence[Draft]) -> str:
    """Each rule, below a sentence that says where it belongs."""
    parts = []
    for draft in drafts:
        heading = tr(
            "This rule of {exercise} could not be saved in {file}. Copy it to a safe place:",
            exercise=draft.step.exercise,
            file=draft.book.exercise,
        )
        parts += [heading, draft.text.rstrip()]
    return "\n\n".join(parts)


class UnsavedDialog(ChooseDialog):
    """Answers whether to leave all the same. Neither Enter nor a second q does so, because they come by habit."""

    BINDINGS = [Binding("y,Y", "dismiss(True)")]
    AUTO_FOCUS = "Options"

    def __init__(self, drafts: Sequence[Draft], *, ends_program: bool) -> None:
        if ends_program:
            leave = tr("y  leave, and print this text in the terminal")
        else:
            leave = tr("y  leave this page, and keep the text until the program ends")
        entries = [(tr("stay"), False), (leave, True)]
        text = VerticalScroll(Static(Text(unsaved_text(drafts))))
        text.set_styles("max-height: 12; margin-bottom: 1;")  # The answers must stay in sight below a long rule.
        super().__init__(tr("Your work is not saved"), entries, chosen=False, hint=tr("esc stays"), above=[text])
