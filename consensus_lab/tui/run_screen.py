"""What the board and the step view have in common: the actions on the run as a whole, and on its branches."""

from typing import TYPE_CHECKING, Any

from textual.screen import Screen

from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr, translated
from consensus_lab.sim import Choice
from consensus_lab.tui.screens.dialog import AskNumber, ChooseDialog, SearchDialog
from consensus_lab.tui.session import Branch, Session
from consensus_lab.tui.shell import Shell

if TYPE_CHECKING:
    from consensus_lab.tui.comparison import Comparison


class RunScreen(Screen[Any]):
    """A view of the app's session. Each subclass binds its own keys to these actions."""

    app: Shell

    @property
    def session(self) -> Session:
        return self.app.session

    def draw(self) -> None:
        """Show the session as it is now."""
        raise NotImplementedError

    def take(self, choice: Choice) -> None:
        """Let this happen in the state that is in sight."""
        raise NotImplementedError

    def show_comparison(self, comparison: Comparison) -> None:
        """Open a screen with two runs side by side."""
        raise NotImplementedError

    def action_ask_step(self) -> None:
        question = tr("Step number, from 0 to {known}:", known=len(self.session.steps))
        self.app.ask(AskNumber(tr("go to a step"), question), self.session.jump_to)

    def action_turn(self, direction: int) -> None:
        """Switch to the next (1) or the previous (-1) branch."""
        self.session.turn(direction)

    def action_branches(self) -> None:
        """List the branches of this session, and below them those of each earlier one, under its title."""
        from consensus_lab.tui.step_view.widgets.branches import tree

        entries: list[tuple[str, Branch | None]] = list(tree(self.session))
        for earlier in reversed(self.app.earlier_sessions):
            entries.append((translated(earlier.title), None))
            entries.extend(tree(earlier))
        self.app.ask(ChooseDialog(tr("branches"), entries, self.session.branch), self._switch_branch)

    def _switch_branch(self, branch: Branch) -> None:
        """Go to a branch, which may belong to an earlier session."""
        for earlier in self.app.earlier_sessions:
            if branch in earlier.branches:
                self.app.change_to(earlier)
                break
        self.session.switch(branch)

    def action_compare(self) -> None:
        """Ask which other run to show side by side with the current branch."""
        from consensus_lab.tui.comparison import partners

        entries = list(partners(self.session))  # for each other run, a label and a function that makes the comparison
        if entries:
            dialog = SearchDialog(tr("side by side with"), entries)
            self.app.ask(dialog, lambda make_comparison: self.show_comparison(make_comparison()))
        else:
            advice = "There is nothing to compare this with yet. Step back and choose another step to create a branch."
            self.app.say(tr(advice))

    def action_save(self, form: str) -> None:
        """Save the current branch as a "trace", as a scenario in "text", or as a "test"."""
        from consensus_lab.tui.saving import how_to_open, save, save_as_test, save_as_text, why_not_saved

        try:
            if form == "trace":
                path = save(self.session)
            elif form == "text":
                path = save_as_text(self.session)
            else:
                path = save_as_test(self.session)
        except (OSError, BadInput) as error:
            self.app.say(why_not_saved(error))
        else:
            self.app.say(how_to_open(path))
