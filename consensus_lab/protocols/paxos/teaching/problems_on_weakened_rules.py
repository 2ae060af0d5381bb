"""A problem that asks for a run in which a weakened Paxos chooses two values.

The sheet offers more steps than the run needs. The simulator plays every schedule that
a student may write, and the key lists those that violate agreement.
"""

from collections.abc import Mapping, Sequence
from functools import cache
from typing import NamedTuple

from consensus_lab.kernel import Address, Context, Recovered, upon
from consensus_lab.language.sentences import tr
from consensus_lab.problems.problem import (
    Problem,
    ProblemRandom,
    Run,
    asks_for_schedule,
    balanced,
)
from consensus_lab.problems.schedules import (
    play_every_schedule,
    table_of_steps,
    with_random_letters,
)
from consensus_lab.protocols.paxos import invariants
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.protocols.paxos.teaching.problems import (
    VALUES,
    WRONG_VARIANTS,
    Phase,
    play_phase,
)

ACCEPTORS = ("a1", "a2", "a3")
SCHEDULE_LENGTH = 5  # two phases of each of two proposers, and one restart


class ForgetsItsVote(Acceptor):
    """After a crash it keeps its promise, but no longer reports its vote."""

    @upon(Recovered)
    def forget(self, recovered: Recovered, ctx: Context) -> None:
        """Forget the vote that the journal has restored."""
        self.accepted = None


ACCEPTOR_BY_LOSS = {
    "promise": f"{WRONG_VARIANTS}:ForgetPromise",
    "vote": f"{__name__}:ForgetsItsVote",
}
"""The weakened acceptors, by what they lose in a crash."""


class Restart(NamedTuple):
    acceptor: Address

    def __str__(self) -> str:
        return tr("{node} crashes and restarts.", node=self.acceptor)


Step = Phase | Restart


def _role_of(step: Step) -> tuple[str, ...]:
    """A schedule has one step of each role, although the sheet may offer several."""
    return (step.proposer, step.message) if isinstance(step, Phase) else ("restart",)


def _may_follow(step: Step, earlier_steps: list[Step]) -> bool:
    earlier_roles = [_role_of(earlier) for earlier in earlier_steps]
    if _role_of(step) in earlier_roles:
        return False
    if isinstance(step, Restart):
        return 0 < len(earlier_steps) < SCHEDULE_LENGTH - 1
    return step.message == "Prepare" or (step.proposer, "Prepare") in earlier_roles


def _play(run: Run, step: Step) -> None:
    if isinstance(step, Restart):
        run.do(f"crash {step.acceptor}", f"recover {step.acceptor}")
    else:
        play_phase(run, step)


@cache  # There are only a few dozen different sets of steps.
def _count_chosen(loss: str, steps: tuple[Step, ...]) -> dict[tuple[Step, ...], int]:
    """Play every schedule, and return how many different values each has chosen."""
    start = Run("paxos", f"learners=1, acceptor={ACCEPTOR_BY_LOSS[loss]}")
    step_by_digit = {str(index): step for index, step in enumerate(steps)}
    counts = {}
    runs = play_every_schedule(start, step_by_digit, _play, _may_follow)
    for digits, run in runs.items():
        if len(digits) == SCHEDULE_LENGTH:
            schedule = tuple(step_by_digit[digit] for digit in digits)
            values = {proposal.value for proposal in invariants.chosen(run.world)}
            counts[schedule] = len(values)
    return counts


def _draw_steps(rng: ProblemRandom) -> tuple[Step, ...]:
    """Draw the steps to choose from.

    One Accept of p1 shares only one acceptor with the majority of p2, so a single
    restart can hide the two ballots from each other. Another Accept shares two.
    """
    shared, only_second, only_first = rng.sample(ACCEPTORS, 3)
    second_majority = tuple(sorted((shared, only_second)))
    steps: list[Step] = [
        Phase("p1", "Prepare", tuple(sorted(rng.sample(ACCEPTORS, 2)))),
        Phase("p1", "Accept", tuple(sorted((shared, only_first)))),
        Phase("p2", "Prepare", second_majority),
        Phase("p2", "Accept", second_majority),
    ]
    if not rng.is_warm_up:
        steps.append(Phase("p1", "Accept", second_majority))
    return (*steps, *(Restart(acceptor) for acceptor in ACCEPTORS))


@balanced(*ACCEPTOR_BY_LOSS)
@asks_for_schedule
def break_the_rule(rng: ProblemRandom) -> Problem:
    """Which run breaks this weakened Paxos?"""
    loss = rng.choice(list(ACCEPTOR_BY_LOSS))
    values = rng.sample(VALUES, 2)
    offered_steps = _draw_steps(rng)
    steps = with_random_letters(rng, offered_steps)
    letter_of = {step: letter for letter, step in steps.items()}
    chosen_counts = {}
    for schedule, count in _count_chosen(loss, offered_steps).items():
        chosen_counts["".join(letter_of[step] for step in schedule)] = count
    right = sorted(schedule for schedule, count in chosen_counts.items() if count == 2)

    cast = f"learners=1, values={'+'.join(values)}, acceptor={ACCEPTOR_BY_LOSS[loss]}"
    run = Run("paxos", cast, claims="Agreement")
    example = [steps[letter] for letter in right[0]]
    for step in example:
        _play(run, step)
        run.note(str(step))
    return Problem(
        run,
        given=_situation(loss, values),
        table=table_of_steps(steps),
        question=tr(
            "Write a sequence of five letters that causes two different values to be "
            "chosen. For each proposer, use one Prepare and, later, one Accept. Also "
            "use one restart, which must be neither the first step nor the last."
        ),
        reason=_explain(loss, example, values),
        right=right,
        mistakes=_mistakes(right[0], steps),
        outcomes=_outcomes(chosen_counts),
        branches=[loss],
    )


def _situation(loss: str, values: Sequence[str]) -> str:
    weaknesses = {
        "promise": tr("writes its votes to disk, but not its promises"),
        "vote": tr("remembers its promises after a crash, but forgets its vote"),
    }
    return tr(
        "In this weakened version of Paxos, each of the three acceptors {weakness}. "
        "Proposer p1 wants {first} and p2 wants {second}, and their ballots are "
        "ordered 1.p1 < 1.p2. Replies arrive immediately. A proposer sends its Accept "
        "only if it has received two promises.",
        weakness=weaknesses[loss],
        first=values[0],
        second=values[1],
    )


def _explain(loss: str, schedule: Sequence[Step], values: Sequence[str]) -> str:
    """Say why this right schedule chooses two values."""
    [node] = [step.acceptor for step in schedule if isinstance(step, Restart)]
    explanations = {
        "promise": tr(
            "{node} promises 1.p2, forgets that promise when it restarts, and then "
            "accepts {first} from p1. As a result, {first} is chosen after p2 has "
            "been told that there are no votes, and p2 gets {second} chosen as well."
        ),
        "vote": tr(
            "{first} is chosen with the help of {node}, which then forgets its vote "
            "when it restarts. No other acceptor that p2 asks has voted, so p2 gets "
            "{second} chosen as well."
        ),
    }
    return explanations[loss].format(node=node, first=values[0], second=values[1])


def _mistakes(right_schedule: str, steps: Mapping[str, Step]) -> dict[str, list[str]]:
    """Return each misconception, with the schedules that only it takes to be right."""

    def with_another_step(*role: str) -> list[str]:
        letters = [letter for letter in steps if _role_of(steps[letter]) == role]
        [used] = [letter for letter in letters if letter in right_schedule]
        others = [letter for letter in letters if letter != used]
        # If the sheet offers no other step, the misconception does no harm.
        return [right_schedule.replace(used, other) for other in others or [used]]

    any_acceptor = tr("It does not matter which acceptor restarts.")
    any_majority = tr(
        "One forgetful acceptor is enough, no matter how the majorities overlap."
    )
    return {
        any_acceptor: with_another_step("restart"),
        any_majority: with_another_step("p1", "Accept"),
    }


def _outcomes(chosen_counts: Mapping[str, int]) -> dict[str, str]:
    """What a student is told about each schedule. "" stands for any forbidden one."""
    sentences = (
        tr("In your run, no value is chosen."),
        tr("In your run, only one value is chosen."),
        tr("In your run, two values are chosen."),
    )
    outcomes = {schedule: sentences[count] for schedule, count in chosen_counts.items()}
    outcomes[""] = tr(
        "Your answer doesn't follow the question's rules about which steps to use and "
        "in what order."
    )
    return outcomes
