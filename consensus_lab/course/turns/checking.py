"""Tests a turn, and stores the runs of its moves. `consensus-lab lesson check` and this project's tests use it."""

from collections.abc import Iterator
from pathlib import Path

from consensus_lab.course.turns.adversary import is_timely
from consensus_lab.course.turns.files import Turn, run_header
from consensus_lab.course.turns.moments import Moment, moment_of
from consensus_lab.course.turns.outcomes import SEARCH_COMMAND, Outcome, outcome_of
from consensus_lab.course.turns.search import Search, is_stall
from consensus_lab.language.bad_input import BadInput
from consensus_lab.whole_files import write_whole


def store_missing_runs(turn: Turn) -> list[Path]:
    """Search for the run of each move that has none, and return the new files. Raises BadInput, and OSError.

    An existing file is never replaced, because its author may have narrated it or found a better run.
    """
    moment = moment_of(turn)
    written = []
    for move in turn.moves:
        file = turn.run_file(move)
        if not file.exists():
            write_whole(file, run_header() + Search(moment, move).text())
            written.append(file)
    return written


def problems_of(turn: Turn, *, searches: bool = True) -> Iterator[str]:
    """Yield a sentence for each way in which a turn would mislead a learner.

    Without `searches`, only the stored runs are checked, so harm after a move that seems harmless is not looked for.
    """
    try:
        moment = moment_of(turn)
        outcomes = [outcome_of(moment, move) for move in turn.moves]
        for outcome in outcomes:
            problem = _problem_of_move(moment, outcome)
            if searches and not problem and not outcome.is_harmful:
                problem = _overlooked_harm(moment, outcome)
            if problem:
                yield f"{turn.run_file(outcome.move)}: {problem}"
    except BadInput as error:
        yield str(error)
        return
    if not any(outcome.is_harmful for outcome in outcomes):
        yield (
            f"{turn.path}: no move does harm, so the turn has nothing to teach. Only {moment.node} makes the move, and "
            "all other nodes follow the protocol. If the story's harm takes two faulty nodes, try a cast in which one "
            "is enough, such as one with an odd number of servers"
        )


def _problem_of_move(moment: Moment, outcome: Outcome) -> str:
    steps = outcome.run.trace
    if moment.turn.synchronous and not is_timely(outcome.run.start, steps):
        return "the turn is synchronous, but in this run a message is late or is lost without a crash"
    if outcome.result == "violation":
        first_violation, _ = outcome.run.violations[0]
        return "an invariant is violated even before the move" if first_violation < outcome.index else ""
    if outcome.result == "stall":
        return "" if is_stall(moment, steps) else "the protocol's own move would not reach the goal in this run either"
    return ""


def _overlooked_harm(moment: Moment, outcome: Outcome) -> str:
    search = Search(moment, outcome.move)
    if outcome.result == "protocol":
        harm = search.violation()
        if harm:
            script = "; ".join(str(step.choice) for step in harm)
            return f"the protocol's own move can do harm, too: {script}"
    elif search.violation() or search.stall():
        return f"this run shows no harm, but the search finds some; delete the file, and run '{SEARCH_COMMAND}' again"
    return ""
