"""Chooses the steps with which a report describes a lost game of masters and workers, as a text and as a picture.

Masters and workers read a lot, and a game ends when all of them are idle. So the last steps of a game say little. The
cause of a failure is usually an earlier *action*, which is a write or a call of `choose` or `do`, and which relies on a
read that is out of date by then. So the report follows what the verdict names, and shows each action with its reads.
"""

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.narrator.events import content_of
from consensus_lab.narrator.lines import Line, Weight, without_repetitions
from consensus_lab.presentation.comparison import Item, Section
from consensus_lab.sim import Deliver
from consensus_lab.zookeeper.teaching.exercises.recipes.game import Game
from consensus_lab.zookeeper.teaching.exercises.recipes.replay import Replay
from consensus_lab.zookeeper.teaching.exercises.recipes.run import RecipeRun
from consensus_lab.zookeeper.teaching.exercises.recipes.workers import COUNT, RESULTS
from consensus_lab.zookeeper.teaching.exercises.recipes.workers.promises import (
    LEDGERS,
    Began,
    Chose,
    Finished,
    process_of,
)
from consensus_lab.zookeeper.teaching.exercises.zookeeper_run import (
    READS,
    WRITES,
    at_the_end,
    lines_of,
    with_version_remark,
)
from consensus_lab.zookeeper.teaching.observed.reading import server_of
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER

MOST_LINES = 22
MOST_FAULTS = 6
MOST_READS = 6  # before one action
LAST_LINES = 5
"""If the verdict names neither a task nor the count, the report has this many of the run's last lines."""


class Event(NamedTuple):
    """A line of the run, with what is needed to choose among the lines."""

    line: Line
    client: str  # who has sent the request, or runs the callback
    is_action: bool = False
    read: tuple[type, str] | None = None  # the kind and the path of a read
    overwritten: tuple[str, ...] = ()  # the old data of each node that the step changes or deletes


def retold(game: Game, replay: Replay) -> list[Section]:
    """Describe a failed test run for its report. `replay` is that run in the general simulator."""
    events = [*_events_of_steps(game.run, replay), *_events_of_callbacks(game.run, replay)]
    events.sort(key=lambda event: event.line.place)
    chosen: set[int] = set()
    for group in _groups_by_importance(game, events):
        if len(chosen.union(group)) <= MOST_LINES:
            chosen.update(group)
    lines = without_repetitions(events[index].line for index in sorted(chosen))

    # A check of the tree fails at the last write. Any other check does not single out a step.
    writes = [line.place for line in lines if _changes_the_tree(replay, line.place)]
    wrong_step = writes[-1] if game.check == "change" and writes else None
    steps = tuple(Item(line.text, f"{line.place + 1}.", is_marked=line.place == wrong_step) for line in lines)
    shown = {events[index].line.place for index in chosen}
    share = tr("({shown} of {count} steps)", shown=len(shown), count=len(replay.steps))
    sections = [Section(f"{tr('Selected steps of the run')} {share}", steps)]

    ending = at_the_end(replay.world, most_nodes=0)
    if ending and _nobody_wakes_up(game):
        caption, *watches = ending
        sections.append(Section(caption.rstrip(":："), tuple(Item(text.strip()) for text in watches)))
    return sections


def _is_about_the_count(game: Game) -> bool:
    return str(game.error).startswith("COUNTED")  # the name of the requirement that /count holds the number of results


def _nobody_wakes_up(game: Game) -> bool:
    """Whether a task is left waiting, so that a missing watch may be the cause."""
    is_idle = game.check == "waiting" or str(game.error).startswith("SIDE BY SIDE")
    return is_idle and not _is_about_the_count(game)


# -- which lines matter ------------------------------------------------------------------------------------------------


def _groups_by_importance(game: Game, events: Sequence[Event]) -> Iterator[Sequence[int]]:
    """Yield the indexes of events that are shown together or not at all, the most important first."""
    latest_first = range(len(events) - 1, -1, -1)
    faults = [index for index in latest_first if events[index].line.weight is Weight.DECISIVE]
    yield faults[:MOST_FAULTS]
    actions = [index for index in latest_first if events[index].is_action]
    if game.check == "change" and actions:  # The last write has broken a promise.
        yield _with_its_reads(events, actions[0])

    subjects = [task for task in LEDGERS[game.run].tasks if _mentions(str(game.error), task)]
    if _is_about_the_count(game):
        subjects = [COUNT, RESULTS]
    if not subjects:
        yield latest_first[:LAST_LINES]
    relevant_actions = [index for index in actions if _concerns(events[index], subjects)]
    for index in relevant_actions:
        yield _with_its_reads(events, index)
    if _is_about_the_count(game):
        return

    # A process has also acted on its reads if it ends by waiting, or by raising an error.
    blamed = [game.checked_call.client] if game.checked_call else []
    for client in game.run.clients if _nobody_wakes_up(game) else blamed:
        yield _last_reads(events, client, before=len(events))
    # Any room that is left goes to the other actions, and to the starts and ends of processes and connections.
    for index in latest_first:
        is_notable = events[index].is_action or events[index].line.weight <= Weight.MUST
        if is_notable and index not in relevant_actions:
            yield [index]


def _concerns(action: Event, subjects: Sequence[str]) -> bool:
    # A write that frees a worker does not name the task. Only the data that it overwrites does.
    texts = (action.line.text, *action.overwritten)
    return any(_mentions(text, subject) for text in texts for subject in subjects)


def _with_its_reads(events: Sequence[Event], action: int) -> list[int]:
    return [action, *_last_reads(events, events[action].client, before=action)]


def _last_reads(events: Sequence[Event], client: str, before: int) -> list[int]:
    """The indexes of the reads that a client has made since its previous action. A repeated read counts only once."""
    latest: dict[tuple[type, str], int] = {}
    for index in reversed(range(before)):
        event = events[index]
        if event.client != client:
            continue
        if event.is_action:
            break
        if event.read:
            latest.setdefault(event.read, index)
    return list(latest.values())[:MOST_READS]


def _mentions(text: str, name: str) -> bool:
    return re.search(rf"(?<!\w){re.escape(name)}(?!\w)", text) is not None


# -- the events of a run -----------------------------------------------------------------------------------------------


def _events_of_steps(run: RecipeRun, replay: Replay) -> Iterator[Event]:
    """Yield an event for each step that has a line, except those that only prepare the tree."""
    for line in lines_of(replay.start, replay.steps, grader=run.other):
        choice = replay.steps[line.place].choice
        request = content_of(choice)
        if not isinstance(choice, Deliver) or choice.to != SERVER:
            yield Event(line, str(choice.actor))
        elif isinstance(request, READS):
            yield Event(line, choice.sender, read=(type(request), request.path))
        elif choice.sender != run.other or not _creates_a_folder(request):
            line = line._replace(text=with_version_remark(line.text, choice, grader=run.other))
            yield Event(line, choice.sender, isinstance(request, WRITES), overwritten=_overwritten(replay, line.place))


def _creates_a_folder(request: object) -> bool:
    return isinstance(request, m.Create) and request.path.count("/") == 1


def _data_after(replay: Replay, step_count: int) -> dict[str, bytes]:
    world = replay.steps[step_count - 1].world if step_count else replay.start
    return {node.path: node.data for node in server_of(world).nodes}


def _changes_the_tree(replay: Replay, place: int) -> bool:
    return _data_after(replay, place) != _data_after(replay, place + 1)


def _overwritten(replay: Replay, place: int) -> tuple[str, ...]:
    after = _data_after(replay, place + 1)
    return tuple(repr(data) for path, data in _data_after(replay, place).items() if after.get(path) != data)


def _events_of_callbacks(run: RecipeRun, replay: Replay) -> Iterator[Event]:
    """Yield an event for each call of `choose` and `do`, and for each return of `do`.

    These are not steps of the simulator, so each line gets the number of the client's last step before it.
    """
    # The run's ledger has a note for each callback. `log_length` says when it ran: after that many entries of the run's
    # log. `steps_after_entry` converts that into a number of steps of the replay.
    for log_length, client, note in LEDGERS[run].notes:
        if log_length > len(replay.steps_after_entry):
            return  # The replay has ended before this note.
        steps_so_far = replay.steps[: replay.steps_after_entry[log_length - 1]]
        steps_of_client = [index for index, step in enumerate(steps_so_far) if step.choice.actor == client]
        line = Line(max(steps_of_client, default=0), Weight.TURN, _describe_note(client, note))
        yield Event(line, client, is_action=True)


def _describe_note(client: str, note: Chose | Began | Finished) -> str:
    if isinstance(note, Chose):
        worker = process_of(note.worker)
        return tr("{client} calls choose for {task}, and gets {worker}", client=client, task=note.task, worker=worker)
    if isinstance(note, Began):
        return tr("{client} calls do for {task}", client=client, task=note.task)
    return tr("{client}'s do for {task} returns", client=client, task=note.task)
