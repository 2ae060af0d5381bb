"""Tries out the trace that a command has just saved, so that it never recommends one that cannot be opened.

This makes the cast again from the user's file. So it is for commands, which have loaded that file already, and not for
a search that the file itself has started.
"""

from __future__ import annotations

from pathlib import Path

from consensus_lab.check.story import Story
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.catalogue import words_of
from consensus_lab.scenarios.replay import Replayed, load_trace, replay
from consensus_lab.scenarios.script_runner import CannotStart
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.sim.pickers import Diverged, Replay
from consensus_lab.sim.trace_files import filing


def tried_out(story: Story, last_line: str) -> str:
    """The last line of the story's report. If it recommends a trace that does not replay, the reason replaces it."""
    path = filing.get().path
    if "consensus-lab play " not in last_line:
        return last_line  # the trace was not saved, or the line has its own warning
    obstacle = _obstacle(story, path)
    if obstacle is None:
        return last_line
    return tr("Saved as {path}, but it cannot be replayed: {why}", path=path, why=translated(obstacle))


def _obstacle(story: Story, path: Path) -> str | None:
    """Why the trace in this file does not repeat the story. None if it does."""
    try:
        replayed = replay(*load_trace(path))
    except (BadInput, CannotStart) as error:
        return str(error).removeprefix(f"{path}, ")
    if difference := replayed.change or replayed.diverged:
        return difference
    if story.trace and story.trace[-1].world.violations() and not replayed.trace[-1].world.violations():
        return tr("the same steps violate no invariant when they are read from the file")
    return _obstacle_in_next_step(replayed)


def _obstacle_in_next_step(replayed: Replayed) -> str | None:
    """A step whose rule has raised follows the end of a trace. It is read but not taken: the rule may never end."""
    record = replayed.record
    end = replayed.trace[-1].world if replayed.trace else replayed.start
    try:
        Replay(record.lines + record.failed.then, words_of(end.cast)).pick(end)
    except Diverged as error:
        return str(error)
    return None
