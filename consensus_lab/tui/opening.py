"""Opens a scenario or a trace as a session."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path

from consensus_lab.board.deck import Telling, telling_of
from consensus_lab.kernel import Cast
from consensus_lab.kernel.cast import cast_words, protocol_reference
from consensus_lab.kernel.display import NOTHING
from consensus_lab.kernel.notation import Vocabulary
from consensus_lab.kernel.trace import Record
from consensus_lab.language.sentences import tr, translated
from consensus_lab.narrator.rounds import joined
from consensus_lab.narrator.steps import effect_texts
from consensus_lab.scenarios.catalogue import make_cast, scenario_files, words_of
from consensus_lab.scenarios.free.boards import free_board, free_boards, without_script
from consensus_lab.scenarios.free.typed import note_on_defaults, picker_after
from consensus_lab.scenarios.released_stories import named_scenario
from consensus_lab.scenarios.replay import load_trace
from consensus_lab.scenarios.scenario import Performance, Scenario, load_scenario
from consensus_lab.scenarios.script_runner import switched_on
from consensus_lab.scenarios.time_limit import rule_limit
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.sim.conditions import CALM
from consensus_lab.sim.pickers import Picker, Replay, Seeded, steps_of
from consensus_lab.tui.session import Branch, Session

AT_ONCE = 100
"""The number of steps of a trace that are read before the screen opens. The rest is read while it is used."""


def open_session(name: str | None = None, *, step: int | None = None) -> Session:
    """The session of a scenario's name, of a scenario file or of a trace file; the first scenario when not said.

    It opens after `step` steps; else at the beginning; else, where script or trace could not be followed, where that
    was. Raises BadInput, with what is allowed, for anything that is not there.
    """
    name = name or next(iter(scenario_files()))
    with rule_limit():  # a rule that never ends would keep the screen from being drawn
        session = _open(name)
        session.source = name
        session.load(AT_ONCE)
    if step is None:
        notice = session.notice
        session.goto(len(session.steps) if session.failure else 0)
        session.notice = notice
        return session
    session.goto(step)
    if step < 0 or (session.cursor < step and session.failure is None):
        session.end()
        raise BadInput(f"{name} has {session.cursor} steps: --step takes 0 to {session.cursor}, not {step}")
    return session


def free_session(board: Scenario) -> Session:
    """The session of a free board. Raises BadInput if a rule fails at the start."""
    session = of_performance(board.perform())
    session.free, session.branch.left = True, 0
    session.load(1)
    return session


def _from_its_files(cast: Cast) -> Cast:
    return make_cast(protocol_reference(cast), cast_words(cast.parameters))


def load_again(session: Session) -> Session:
    """The same session with the files as they are now: the same branches, as far as they still fit, and the same step.

    Raises BadInput, and then the old session can go on.
    """
    first = session.branches[0].start
    if session.free:
        fresh = free_session(without_script(_from_its_files(first.cast)))
    else:
        fresh = open_session(session.source, step=0)
    roots, reasons = {id(first): fresh.branch}, []  # the first branch of each cast
    with rule_limit():
        for branch in session.branches:
            if id(branch.start) not in roots:
                again = switched_on(_from_its_files(branch.start.cast))
                roots[id(branch.start)] = Branch(branch.name, again, parent=fresh.branches[0], left=0)
                fresh.branches.append(roots[id(branch.start)])
            reasons.append(fresh.repeat(branch.steps, roots[id(branch.start)]))
        fresh.repeat(session.steps[: session.cursor], roots[id(session.start)])
    if not any(reasons) and len(fresh.branches) == len(session.branches):
        fresh.branch = fresh.branches[session.branches.index(session.branch)]
    lost = next((reason for reason in reasons if reason), None) or _first_difference(session, fresh)
    fresh.notice = tr("Loaded again, but the run is different now: {lost}", lost=lost) if lost else tr("Loaded again.")
    return fresh


def _first_difference(old: Session, new: Session) -> str | None:
    """The first step of the present branch that now has other effects, and which of them are not the same."""
    for number, steps in enumerate(zip(old.steps, new.steps, strict=False), 1):
        if steps[0].outcome != steps[1].outcome:
            before, now = map(effect_texts, steps)
            gone = "; ".join(effect for effect in before if effect not in now) or NOTHING
            new_ones = "; ".join(effect for effect in now if effect not in before) or NOTHING
            return tr("step {number} did '{before}', and does '{now}'", number=number, before=gone, now=new_ones)
    return None


def _open(name: str) -> Session:
    if (path := Path(name)).suffix == ".trace" and path.is_file():
        return of_record(*load_trace(path), name=path.name)
    if name in free_boards():
        return free_session(free_board(name))
    return of_performance(named_scenario(name).perform(may_guess=True))


def of_performance(performance: Performance) -> Session:
    """A scenario as played: its steps, its narration, and its picker for what comes after."""
    scenario = performance.scenario
    session = Session(
        performance.start,
        picker_after(performance),
        script=iter(performance.trace),
        captions=performance.captions,
        name=scenario.name or scenario.cast.protocol,
        title=scenario.title,
        failure=performance.failure,
    )
    session.polls, session.telling = dict(performance.polls), telling_of(performance)
    session.warning = scenario.warning
    session.notice = scenario.warning or note_on_defaults(performance)
    return session


def of_record(record: Record, cast: Cast, *, words: Vocabulary | None = None, name: str = "") -> Session:
    """A trace as it goes today: read step by step, so that a long one need not be waited for.

    `words` are the messages that its lines may name: those of the cast's protocol unless said otherwise.
    """
    start = switched_on(cast)
    words = words_of(cast) if words is None else words
    session = Session(
        start,
        picker_of(record),
        script=steps_of(start, Replay(record.lines, words), steps=len(record.lines)),
        captions=record.captions,
        name=f"{record.header.protocol}/{name}",
        title=record.header.scenario,
    )
    session.recorded, session.telling = record.lines, Telling(captions=narration_of(record, cast))
    return session


def narration_of(record: Record, cast: Cast) -> Mapping[int, list[str]]:
    """What the board says of a trace.

    A counterexample has a sentence before each step that tells this step. The board has sentences of its own, and
    these would be one step ahead of its picture, and end a round after every step. It also reports a violation itself.
    Any other verdict is only a quotation, because the code may have changed since.
    """
    steps, captions = len(record.lines), dict(record.captions)
    if any(each.is_called(record.failed.claim) for each in cast.invariants):
        captions.pop(steps, None)
    elif record.failed.claim and steps in captions:
        captions[steps] = [tr("As recorded: {sentence}", sentence=joined(map(translated, captions[steps])))]
    if record.header.picker.startswith("seeded") or not all(at in captions for at in range(steps)):
        return captions
    return {at: kept for at, lines in captions.items() if (kept := lines[:-1] if at < steps else lines)}


def picker_of(record: Record) -> Picker:
    """The picker that the header of the trace names, if it does. It leaves out the requests that its story does."""
    header = record.header
    seed = re.search(r"seeded (\d+)", header.picker)
    story = load_scenario(header.scenario) if header.scenario in scenario_files() else None
    picker = Seeded(int(seed[1]) if seed else 1, story.conditions if story else CALM)
    if story and story.cast.requests and isinstance(original := picker_after(story.perform()), Seeded):
        picker.unasked = original.unasked
    return picker
