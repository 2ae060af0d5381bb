"""Problems on three-phase commit."""

from collections.abc import Sequence

from consensus_lab.language.sentences import tr
from consensus_lab.problems.problem import Problem, ProblemRandom, balanced, ticked
from consensus_lab.protocols.two_phase_commit.teaching.problems import (
    PARTICIPANTS,
    play_race,
)


@balanced("has not voted", "has voted Yes", "has PreCommit", cases=3)
def after_the_timeout(rng: ProblemRandom) -> Problem:
    """What do the timeouts of three-phase commit decide?"""
    is_unanimous = rng.random() < 0.8
    race = play_race(rng, "three-phase-commit", "skeen", is_unanimous=is_unanimous)
    has_aborted = {node: race.run[node].state.name == "ABORT" for node in PARTICIPANTS}
    right, options, may_tick_several = ticked(has_aborted)

    # A participant whose timer has not fired has aborted before that.
    states = {node: race.state_at_timeout.get(node, "ABORT") for node in PARTICIPANTS}
    mistakes = _mistakes(states)
    mistakes[tr("A PreCommit that arrives after the timeout still counts.")] = [
        node for node in PARTICIPANTS if "PreCommit" not in race.events[node]
    ]
    branch_by_state = {
        "INIT": "has not voted",
        "READY": "has voted Yes",
        "PRECOMMIT": "has PreCommit",
    }
    return Problem(
        race.run,
        given=tr(
            "Four participants are running three-phase commit. For each participant, "
            "the table lists every message that it receives and its timeout, in the "
            "order in which they occur. A participant decides on its own when it "
            "times out. It is able to commit unless the table says otherwise."
        ),
        table=race.table,
        question=tr(
            "No further messages arrive. Which participants end up in the aborted "
            "state?"
        ),
        reason=race.reason,
        right=right,
        options=options,
        several=may_tick_several,
        mistakes=mistakes,
        branches={branch_by_state[state] for state in race.state_at_timeout.values()},
    )


def _mistakes(states: dict[str, str]) -> dict[str, Sequence[str]]:
    """Return each misconception, with the participants that it expects to abort.

    `states` are the participants' states before their timers fire.
    """
    without_yes = [node for node, state in states.items() if state in ("INIT", "ABORT")]
    has_any_precommit = "PRECOMMIT" in states.values()
    all_or_none = () if has_any_precommit else PARTICIPANTS
    return {
        tr("A participant always aborts when it times out."): PARTICIPANTS,
        tr("A participant that has voted Yes never aborts on its own."): without_yes,
        tr("If one participant has received PreCommit, they all commit."): all_or_none,
    }
