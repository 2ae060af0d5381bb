"""Plays the stored run of a move. The verdict is computed from that run each time, so it cannot contradict the run."""

from dataclasses import dataclass, replace
from typing import Literal

from consensus_lab.board.deck import Deck, story_narration_of
from consensus_lab.course.turns.files import Move, Turn, read_run
from consensus_lab.course.turns.moments import Moment
from consensus_lab.course.turns.stalls import misses_goal
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import in_paragraphs, tr
from consensus_lab.plugins.descriptor import descriptor_of
from consensus_lab.presentation.facts import called
from consensus_lab.scenarios.narration import Fold
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.scenarios.script import TextScript
from consensus_lab.sim import Sync

Result = Literal["protocol", "violation", "stall", "no harm found"]
SEARCH_COMMAND = "consensus-lab lesson turns"


@dataclass(frozen=True)
class Outcome:
    """What follows from a move. Show the rounds of `deck` from `first` to the last, and then `verdict` and `why`."""

    move: Move
    result: Result
    run: Performance
    index: int  # of the step in which the node moves
    deck: Deck

    @property
    def first(self) -> int:
        """The round in which the node moves."""
        return self.deck.round_of(self.index + 1)

    @property
    def is_harmful(self) -> bool:
        return self.result in ("violation", "stall")

    @property
    def verdict(self) -> str:
        """One or two sentences in the reader's language. They never call a move safe, because nothing was proved."""
        if self.result == "protocol":
            return tr("This is the protocol's move.")
        if self.result == "violation":
            return tr("This move can do harm.")
        if self.result == "no harm found":
            return tr("This is not the protocol's move. A search found no harm, which does not prove that it is safe.")
        if descriptor_of(self.run.start.cast).inner_roles:  # The servers keep working, but a program gets no further.
            return tr("This move can leave a client stuck.")
        return tr("This move can stall the protocol.")

    @property
    def why(self) -> str:
        """The author's explanation, in the reader's language."""
        return in_paragraphs(self.move.why)


def outcome_of(moment: Moment, move: Move) -> Outcome:
    """Play the stored run of a move. Raises BadInput if it is missing, or does not fit the turn."""
    file = moment.turn.run_file(move)
    if not file.is_file():
        raise BadInput(f"{file} is missing; '{SEARCH_COMMAND} {moment.turn.path}' searches for this run")
    story = moment.story.scenario
    # The requests that the story submits must not be waiting in the cast, or a line `run` would submit them too early.
    cast = replace(moment.cast_for(move), requests=story.cast.requests)
    script = TextScript(str(file), story.title, cast, beats=read_run(file))
    # The story's title and variant speak of its own faulty rule, which this run does not have.
    run = replace(story, title=move.text, cast=cast, script=script.perform, path=file, variant="").perform()
    if run.failure:
        raise BadInput(run.failure)
    index = moment.index_in(run.start, run.trace)
    if index is None:
        demand = f"it must look exactly like the story to {moment.node}"
        raise BadInput(f"{file}: this run must reach the move, '{moment.choice}', and until then {demand}")
    result = _result_of(moment.turn, move, run)
    return Outcome(move, result, run, index, _deck_of(moment, result, run, index))


def _result_of(turn: Turn, move: Move, run: Performance) -> Result:
    if move.is_protocols:
        if run.violations:
            _, violation = run.violations[0]
            raise BadInput(f"{turn.run_file(move)}: the protocol's own move violates {violation.invariant.name}")
        return "protocol"
    if run.violations:
        return "violation"
    return "stall" if misses_goal(run.end, turn.goal) else "no harm found"


def _deck_of(moment: Moment, result: Result, run: Performance, index: int) -> Deck:
    """The slides of a move's run, in which the move has a round of its own."""
    narration = story_narration_of(run)
    topics = dict(narration.topics)
    for cursor, introduced in moment.topics.items():
        topics[cursor] = topics.get(cursor, frozenset()) | introduced
    end = index + 1
    if end < len(run.trace) and run.trace[end].choice == Sync(moment.node):
        end += 1  # The write belongs to the move.
    is_folded_by_author = index in narration.folds
    # A round usually hides a message that changes nothing, but here ignoring it is the move.
    own_round = Fold() if run.trace[index].asked else Fold(detail="all")
    folds = narration.folds if is_folded_by_author else {index: own_round, end: Fold(), **narration.folds}
    variant = ""
    if result != "protocol":  # An alarm repeats the words before the colon.
        variant = tr("with your move: {node} departs from the protocol", node=called(moment.node))
    return Deck(run.start, run.trace, narration._replace(topics=topics, folds=folds, variant=variant))
