"""A problem that asks for the order of the steps of three Raft elections."""

from collections.abc import Mapping
from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.narrator.rounds import joined
from consensus_lab.problems.problem import (
    Problem,
    ProblemRandom,
    Run,
    asks_for_schedule,
    balanced,
    listed,
)
from consensus_lab.problems.schedules import (
    MOST_RIGHT_SCHEDULES,
    outcomes_of,
    play_every_schedule,
    schedules_by_ending,
    table_of_steps,
    with_random_letters,
)
from consensus_lab.protocols.raft.messages import RequestVote
from consensus_lab.protocols.raft.teaching.problems import log_text, start_run

SERVERS = ("s1", "s2", "s3")


class ElectionEvent(NamedTuple):
    """A candidate's request reaches a voter. Without a voter, its timer fires."""

    candidate: str
    voter: str = ""

    def __str__(self) -> str:
        if not self.voter:
            return tr("{node}'s election timer fires.", node=self.candidate)
        sentence = "{node}'s RequestVote reaches {voter}."
        return tr(sentence, node=self.candidate, voter=self.voter)


def _play(run: Run, step: ElectionEvent) -> None:
    candidate, voter = step
    if not voter:
        run.do(f"fire {candidate} ElectionTimeout")
        return
    run.do(f"deliver {candidate} -> {voter} RequestVote")
    run.do(f"deliver {voter} -> {candidate} RequestVoteReply")


def _ending(run: Run) -> str:
    """Describe each server's term and vote, as in "s1 in term 3, voted for s2"."""
    states = []
    for node in SERVERS:
        server = run[node]
        if server.voted_for:
            sentence = tr("{node} in term {term} with a vote for {candidate}")
        else:
            sentence = tr("{node} in term {term} without a vote")
        term = server.current_term
        states.append(sentence.format(node=node, term=term, candidate=server.voted_for))
    return listed(states)


def _start(logs: list[str], first_candidate: str) -> Run:
    run = start_run(logs)
    _play(run, ElectionEvent(first_candidate))
    return run


def _endings(start: Run, steps: Mapping[str, ElectionEvent]) -> dict[str, str]:
    """Return the ending of each schedule that takes all steps."""

    def may_follow(step: ElectionEvent, earlier_steps: list[ElectionEvent]) -> bool:
        timer = ElectionEvent(step.candidate)
        must_wait = step != timer and timer in steps.values()
        return not must_wait or timer in earlier_steps

    runs = play_every_schedule(start, steps, _play, may_follow)
    return {
        schedule: _ending(run)
        for schedule, run in runs.items()
        if len(schedule) == len(steps)
    }


def _draw_logs(rng: ProblemRandom) -> list[str]:
    """Draw three logs that can occur together, with a digit for each entry's term."""
    term = rng.randint(1, 6)
    old, new = str(term), str(term + 1)
    possible_logs = [old, old * 2, old * 3, old + new, old + new * 2]
    return rng.choices(possible_logs, k=3)


def _draw_steps(rng: ProblemRandom) -> list[ElectionEvent]:
    """Each server stands for election, and one of its requests arrives.

    The result lists one election after the other, without the first timer.
    """
    steps = []
    for candidate in rng.sample(SERVERS, 3):
        voter = rng.choice([server for server in SERVERS if server != candidate])
        steps += [ElectionEvent(candidate), ElectionEvent(candidate, voter)]
    return steps[1:]


@balanced("granted", "has voted", "log is behind", "term is over")
@asks_for_schedule
def order_the_election(rng: ProblemRandom) -> Problem | None:
    """Which schedule leads to these terms and votes?"""
    logs = _draw_logs(rng)
    in_order = _draw_steps(rng)
    first_candidate = in_order[0].candidate
    steps = with_random_letters(rng, in_order)
    run = _start(logs, first_candidate)
    ending_of = _endings(run, steps)
    mistakes = _mistakes(steps)
    [one_at_a_time] = mistakes.values()
    endings = []  # The runs are costly, so look among all their endings for good ones.
    for ending, schedules in schedules_by_ending(ending_of).items():
        is_hard = set(schedules).isdisjoint(one_at_a_time)
        if len(schedules) <= MOST_RIGHT_SCHEDULES and (is_hard or rng.is_warm_up):
            endings.append((ending, schedules))
    if not endings:
        return None

    ending, right = rng.choice(endings)
    reason, branches = _play_and_explain(run, right[0], steps)
    return Problem(
        run,
        given=_situation(logs, first_candidate),
        table=table_of_steps(steps),
        question=tr(
            "Write all five letters in an order that leads to this final state: "
            "{ending}.",
            ending=ending,
        ),
        reason=reason,
        right=right,
        mistakes=mistakes,
        outcomes=outcomes_of(
            ending_of,
            tr(
                "Use each step exactly once. A server's timer must fire before its "
                "RequestVote can arrive."
            ),
        ),
        branches=branches,
    )


def _situation(logs: list[str], first_candidate: str) -> str:
    named_logs = [
        f"{node} {log_text(log)}" for node, log in zip(SERVERS, logs, strict=True)
    ]
    return tr(
        "Three Raft followers are in term {term}, and none of them has voted in that "
        "term. Their logs, written as the terms of their entries, are {logs}. "
        "{node}'s election timer fires first, before any of the steps below. Replies "
        "arrive immediately, and no other messages are delivered.",
        term=max("".join(logs)),
        logs=listed(named_logs),
        node=first_candidate,
    )


def _mistakes(steps: Mapping[str, ElectionEvent]) -> dict[str, list[str]]:
    """Return each misconception, with the schedules that it would write."""
    letters = "".join(steps)  # in the order of `_draw_steps`
    first, second, third = letters[:1], letters[1:3], letters[3:]
    one_at_a_time = [first + second + third, first + third + second]
    return {tr("One election ends before the next one begins."): one_at_a_time}


def _play_and_explain(
    run: Run, schedule: str, steps: Mapping[str, ElectionEvent]
) -> tuple[str, set[str]]:
    """Play a schedule. Return what each step does, and the branches of the vote."""
    sentences = []
    branches = set()
    for letter in schedule:
        step = steps[letter]
        _play(run, step)
        run.note(str(step))
        if step.voter:
            branch, sentence = _explain_vote(run, step)
            branches.add(branch)
        else:
            term = run[step.candidate].current_term
            sentence = tr(
                "{node} starts an election for term {term}.",
                node=step.candidate,
                term=term,
            )
        sentences.append(f"{letter}: {sentence}")
    return joined(sentences), branches


def _explain_vote(run: Run, step: ElectionEvent) -> tuple[str, str]:
    """Say how the voter has just answered. Return the rule's branch, and a sentence."""
    voter = run[step.voter]
    request: RequestVote = run.received(step.voter)[-1]
    if request.term < voter.current_term:
        branch = "term is over"
        sentence = tr(
            "{voter} is already in a later term, so it rejects {node}'s request."
        )
    elif voter.voted_for == step.candidate:
        branch = "granted"
        sentence = tr("{voter} votes for {node} in term {term}.")
    elif voter.voted_for:
        branch = "has voted"
        sentence = tr(
            "{voter} has already voted in term {term}, so it rejects {node}'s request."
        )
    else:
        branch = "log is behind"
        sentence = tr(
            "{voter} is now in term {term}, but it rejects the request because "
            "{node}'s log is less up to date than its own."
        )
    names = {"voter": step.voter, "node": step.candidate, "term": request.term}
    return branch, sentence.format(**names)
