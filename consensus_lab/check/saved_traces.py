"""Replays the trace that a command has just saved, so that the command never recommends one that cannot be opened.

A replay builds the cast again from the user's file. So this is for commands, which have loaded that file already. It is
not for a search that the file itself has started.
"""

from pathlib import Path

from consensus_lab.check.story import Story
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr, translated
from consensus_lab.plugins.catalogue import words_of
from consensus_lab.scenarios.replay import Replayed, load_trace, replay
from consensus_lab.scenarios.script_runner import CannotStart
from consensus_lab.sim.pickers import Diverged, Replay
from consensus_lab.sim.trace_files import filing


def tried_out(story: Story, last_line: str) -> str:
    """Check that the saved trace of a run replays, and return the line with which the run's report should end.

    That is `last_line`, unless it tells the user to play a trace that does not replay. Then it is a warning.
    """
    path = filing.get().path  # a context variable names the file in which the running command saves its trace
    recommends_playing = "consensus-lab play " in last_line
    if not recommends_playing:
        return last_line  # the trace was not saved, or the line has its own warning
    obstacle = _obstacle(story, path)
    if obstacle is None:
        return last_line
    return tr("Saved as {path}, but it cannot be replayed: {why}", path=path, why=translated(obstacle))


def _obstacle(story: Story, path: Path) -> str | None:
    """Return why the trace in this file does not repeat the story, or None if it does."""
    try:
        replayed = replay(*load_trace(path))
    except (BadInput, CannotStart) as error:
        return str(error).removeprefix(f"{path}, ")
    # `change` describes a step that had another result in the replay, and `diverged` one that could not be taken.
    difference = replayed.change or replayed.diverged
    if difference:
        return difference
    ends_in_violation = story.trace and story.trace[-1].world.violations()
    if ends_in_violation and not replayed.trace[-1].world.violations():
        return tr("the same steps violate no invariant when they are read from the file")
    return _obstacle_in_next_step(replayed)


def _obstacle_in_next_step(replayed: Replayed) -> str | None:
    """Return why the step after the end of a saved trace cannot be read back from the file, or None if it can.

    If a rule raised, the trace ends before that step, and the file names it separately (`failed.then`). The step is
    only picked here and not taken, because its rule may never end.
    """
    record = replayed.record
    last_world = replayed.trace[-1].world if replayed.trace else replayed.start
    # A `Replay` picks the line that follows the world's last step, so it needs all lines of the file.
    picker_lines = record.lines + record.failed.then
    try:
        Replay(picker_lines, words_of(last_world.cast)).pick(last_world)
    except Diverged as error:
        return str(error)
    return None
