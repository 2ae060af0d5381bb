"""Dialogs to read: the help, the invariants of a world, and the coverage of a session."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from rich.console import Console, ConsoleOptions
from rich.table import Table
from rich.text import Text

from consensus_lab.board.legend import WORDS
from consensus_lab.language.sentences import tr, translated
from consensus_lab.sim import World
from consensus_lab.sim.coverage import LEGEND, Coverage
from consensus_lab.sim.failures import FailedInvariant, history_in_words
from consensus_lab.tui.colours import Colours
from consensus_lab.tui.screens.dialog import TextDialog
from consensus_lab.tui.session import Session
from consensus_lab.tui.step_view.widgets.pane import wrapped

SIGNS = (
    ("●", "sends a message (its name is on the line)"),
    ("○", "receives one"),
    ("◆", "a timer fires"),
    ("◇", "a disk write completes, releasing whatever waited for it"),
    ("★", "decides"),
    ("⊘", "rejects a message; the why pane gives the reason"),
    ("✗", "crashes; on a track: a message is lost"),
    ("▲ ▼", "restarts or resumes; pauses"),
    ("┆", "a message in flight; it arrives at ▶ or ◀"),
    ("╎", "a paused node; a lane without a line is down"),
    ("¶ !", "narration before the next step; an invariant is violated"),
    ("◉ ≠", "a breakpoint; the first step that differs"),
    ("▸ →", "chosen, taken by ⏎; happens next if nobody chooses"),
    ("•", "changed by the last step"),
    ("■ □", "a record on disk; one that a crash would still lose"),
    *WORDS.items(),
)
"""The signs of the step view, each with its meaning."""


def invariants_dialog(world: World, failures: Sequence[FailedInvariant], colours: Colours) -> TextDialog:
    """List each invariant with whether it holds in this world, and has held in the run that has these `failures`."""
    violations = {violation.invariant.name: violation for violation in world.violations()}
    failures_by_name = {failure.name: failure for failure in failures}
    table = Table.grid(padding=(0, 1))
    table.add_column()
    table.add_column()
    table.add_column(overflow="fold")  # For rich, a Chinese sentence is one long word, which it would cut short.
    for invariant in world.cast.invariants:
        name = Text(invariant.name, "bold")
        claim = Text(translated(invariant.sentence))
        present = violations.get(invariant.name)
        failure = failures_by_name.get(invariant.name)
        violation = present or (failure.violation if failure else None)
        if violation is None:
            table.add_row(Text("✓", colours["holds"]), name, claim)
            continue
        table.add_row(Text("✗" if present else "!", colours["violated"]), name, claim)
        table.add_row("", "", Text(tr("violated: {witness}", witness=violation.headline), colours["violated"]))
        if failure:
            table.add_row("", "", Text(history_in_words(failure.step, holds_now=not present), colours["violated"]))
    return TextDialog(tr("invariants, up to here"), table)


def coverage_dialog(session: Session) -> TextDialog:
    """Which messages arrived in which states, which rules ran, and which faults struck, in all steps that were seen."""
    coverage = Coverage()
    coverage.expect(session.start.cast)
    for branch in session.branches:
        # The steps that a branch shares with its parent count only for the parent.
        for index in range(branch.shared, branch.seen):  # up to the last step that the viewer has seen
            step = branch.steps[index]
            actor_before_step = branch.world_at(index).processes.get(step.choice.actor or "")
            coverage.note(actor_before_step, step)
    report = Lines(list(coverage.lines()))
    return TextDialog(tr("reached so far, on every branch"), report, Text(f"\n{LEGEND}"))


@dataclass
class Lines:
    """Lines that rich can render. A line that is too long is wrapped with a hanging indent."""

    lines: list[str]

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> Iterator[Text]:
        for line in self.lines:
            yield from wrapped(Text(line), options.max_width, indent=4)
