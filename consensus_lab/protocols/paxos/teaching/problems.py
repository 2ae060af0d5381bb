"""Problems on Paxos, for exercise sheets.

Each kind of problem is a function that plays a random run of the real protocol, and
reads the question and its answer from that run. It returns None if the run makes a poor
problem, and is then called again. A problem also lists `mistakes`: common
misconceptions, each with the answer that it leads to.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from itertools import combinations
from typing import NamedTuple

from consensus_lab.kernel import Address
from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr, translated
from consensus_lab.problems.problem import (
    Problem,
    ProblemRandom,
    Run,
    asks_for_schedule,
    balanced,
    listed,
    step_name,
    ticked,
)
from consensus_lab.problems.schedules import (
    MOST_RIGHT_SCHEDULES,
    outcomes_of,
    play_every_schedule,
    schedules_by_ending,
    table_of_steps,
    with_random_letters,
)
from consensus_lab.protocols.paxos import invariants
from consensus_lab.protocols.paxos.messages import Accept, Ballot, Prepare
from consensus_lab.protocols.paxos.proposer import Proposer
from consensus_lab.sim import Deliver, Drop

PROPOSERS = ("p1", "p2", "p3")
ACCEPTORS = ("a1", "a2", "a3", "a4", "a5")
VALUES = ("red", "blue", "green", "yellow")
MAJORITY = 3  # of the five acceptors
WRONG_VARIANTS = "consensus_lab.protocols.paxos.teaching.wrong_variants"

Mistakes = dict[str, list[str]]
"""Each misconception as a sentence, with the answer that it leads to."""


def _vote_text(vote: Accept | None) -> str:
    """A vote as a sheet writes it: ``red (1.p1)``."""
    return f"{vote.value} ({brief(vote.ballot)})" if vote else "—"


def _draw_ballots(rng: ProblemRandom, highest_number: int = 4) -> list[Ballot]:
    """Draw a ballot for each of p1, p2 and p3, and return the lowest first."""
    lowest = rng.randint(1, highest_number - 1)
    return sorted(Ballot(lowest + rng.randint(0, 1), node) for node in PROPOSERS)


def _begin_ballot(run: Run, ballot: Ballot) -> None:
    """Let a proposer send Prepare for this ballot. Its lower ballots reach nobody."""
    run.do(f"submit {ballot.proposer} Propose")
    for _ in range(ballot.number - 1):
        for move in run.arrivals(sender=ballot.proposer):
            run.do(Drop(move.sender, move.to, move.message))
        timers = [move for move in run.world.moves() if move.verb == "fire"]
        run.do(next(timer for timer in timers if timer.actor == ballot.proposer))


def _play_three_ballots(
    rng: ProblemRandom,
    values: list[str],
    *,
    has_rivals: bool = False,
    vote_counts: Sequence[int] = (),
    highest_number: int = 4,
) -> Run:
    """Let p1, p2 and p3 each run a ballot whose proposal reaches only a few acceptors.

    If the run `has_rivals`, the second ballot reaches only acceptors without a vote.
    So its proposer does not hear of the first value, and proposes another.
    `vote_counts` says how many acceptors each proposal reaches. By default it is drawn.
    """
    cast = (
        f"proposers={len(values)}, acceptors=5, learners=1, values={'+'.join(values)}"
    )
    run = Run("paxos", cast)
    ballots = _draw_ballots(rng, highest_number)
    first, second, _ = ballots
    for index, ballot in enumerate(ballots):
        proposer = ballot.proposer
        _begin_ballot(run, ballot)
        avoided: list[Address] = []
        if has_rivals and ballot == second:
            avoided = [acceptor for acceptor in ACCEPTORS if run[acceptor].accepted]

        # Phase 1: a majority gets Prepare, and all of its promises arrive.
        prepares = [
            move for move in run.arrivals(sender=proposer) if move.to not in avoided
        ]
        run.do(*rng.sample(prepares, MAJORITY))
        run.do(*run.arrivals(to=proposer))

        # Phase 2: some acceptors get Accept. The first ballot never gets a majority.
        accepts = [
            move
            for move in run.arrivals(sender=proposer)
            if not isinstance(move.message, Prepare) and move.to not in avoided
        ]
        possible_counts = [1, 2, 2, 3]  # A count that is listed twice is more likely.
        if vote_counts:
            possible_counts = [vote_counts[index]]
        elif ballot == first:
            possible_counts = [1, 2, 2] if has_rivals else [1, 1, 2]
        run.do(*rng.sample(accepts, rng.choice(possible_counts)))
        run.lose_all()  # All other messages of this ballot are lost.
    return run


# -- which values may a proposer propose? ----------------------------------------------


@balanced("its own value", "one voted value", "several voted values", cases=4)
def may_propose(rng: ProblemRandom) -> Problem | None:
    """Which values may this proposer propose?"""
    values = rng.sample(VALUES, 4)
    own_value = values[3]  # the value that p4 wants
    run = _play_before_p4(rng, values)
    latest_votes = {acceptor: run[acceptor].accepted for acceptor in ACCEPTORS}
    # If p4 could hear from all acceptors, counting the words would give the answer.
    unheard = rng.choice(ACCEPTORS)
    heard = {node: vote for node, vote in latest_votes.items() if node != unheard}
    voted_values = {vote.value for vote in heard.values() if vote}
    if not voted_values:
        return None
    run.skip_to_here()  # A replay shows all steps so far as one picture.
    _begin_ballot(run, Ballot(4, "p4"))
    possible = _possible_proposals(run, list(heard))

    table = [(tr("Acceptor"), tr("Latest vote (ballot)"))]
    table += [(acceptor, _vote_text(vote)) for acceptor, vote in latest_votes.items()]
    table.append((tr("Node that is down"), unheard))
    # A sheet prints several cases under one text, so the table has the value.
    table.append((tr("p4 wants"), own_value))
    question = tr(
        "p4 acts on the first three promises that it receives, and the promises can "
        "arrive in any order. Which values might it propose?"
    )
    # The student ticks the right options. `ticked` makes the fields for that.
    right, options, may_tick_several = ticked(
        {value: value in possible for value in VALUES}
    )
    return Problem(
        run,
        given=_situation_of_p4(),
        table=table,
        question=question,
        reason=_explain_proposals(possible, voted_values),
        right=right,
        options=options,
        several=may_tick_several,
        mistakes=_mistaken_proposals(list(heard.values()), own_value),
        branches=[_branch_of_proposals(right, own_value)],
    )


def _situation_of_p4() -> str:
    return tr(
        "The table shows the latest vote of each of five Paxos acceptors. One "
        "acceptor is down, and the other four promise ballot 4.p4. Ballots are "
        "ordered first by number and then by proposer, so 1.p2 < 1.p3 < 2.p1."
    )


def _play_before_p4(rng: ProblemRandom, values: list[str]) -> Run:
    """Play the three ballots before that of p4."""
    # With few votes, a majority may have none, so that p4 can propose its own value.
    few_votes = rng.choice(((1, 1, 0), (1, 1, 0), (1, 0, 1), (1, 1, 1)))
    vote_counts = few_votes if rng.random() < 0.4 else ()
    return _play_three_ballots(rng, values, has_rivals=True, vote_counts=vote_counts)


def _branch_of_proposals(possible_values: Sequence[str], own_value: str) -> str:
    if own_value in possible_values:
        return "its own value"
    return "one voted value" if len(possible_values) == 1 else "several voted values"


def _possible_proposals(run: Run, acceptors: Sequence[Address]) -> dict[str, str]:
    """Let these acceptors promise p4's ballot, and try each majority of the promises.

    Returns each value that p4 can propose, with a majority that leads to it, such as
    ``{"red": "a1, a2, a4"}``. The run itself goes on with the last majority.
    """
    for acceptor in acceptors:
        run.do(f"deliver p4 -> {acceptor} Prepare")
    majorities = list(combinations(run.arrivals(to="p4"), MAJORITY))
    majority_by_value = {}
    for promises in majorities:
        world = run.world  # A world is immutable, so this trial leaves the run alone.
        for promise in promises:
            world = world.take(promise)
        p4 = world.processes["p4"]
        assert isinstance(p4, Proposer)
        assert p4.proposal is not None
        majority_by_value[p4.proposal.value] = listed(
            promise.sender for promise in promises
        )
    run.do(*majorities[-1])
    return majority_by_value


def _explain_proposals(possible: Mapping[str, str], voted_values: set[str]) -> str:
    """Give an example for each possible value, and rule out the other voted ones."""
    examples = [f"{majority} → {value}" for value, majority in possible.items()]
    reason = tr(
        "p4 proposes the value of the highest-ballot vote that its promises report, "
        "or its own value if they report none. For example: {found}.",
        found=listed(examples, "; "),
    )
    for value in sorted(voted_values.difference(possible)):
        reason += " " + tr(
            "Any set of three promises that reports {value} also reports a vote in a "
            "higher ballot.",
            value=value,
        )
    return reason


def _mistaken_proposals(latest_votes: list[Accept | None], own_value: str) -> Mistakes:
    """The values that each misconception would allow, given the acceptors' votes."""
    votes = [vote for vote in latest_votes if vote]
    votes.sort(key=lambda vote: vote.ballot, reverse=True)
    voted_values = [vote.value for vote in votes]  # that of the highest ballot first
    # What each acceptor reports: a value, or None if it has not voted.
    reports = voted_values + [None] * latest_votes.count(None)
    most_frequent = set()
    for majority in combinations(reports, MAJORITY):
        reported = [value for value in majority if value]
        # In a tie, max takes the first value, which is that of the higher ballot.
        most_frequent.add(max(reported, key=reported.count, default=own_value))

    by_count = tr("A proposer takes the value that most of its promises report.")
    knows_all = tr(
        "A proposer always learns of the highest vote that any acceptor has cast."
    )
    any_reported = tr("A proposer may take any value that a promise reports.")
    keeps_own = tr("A proposer with a majority of promises proposes its own value.")
    return {
        by_count: sorted(most_frequent),
        knows_all: voted_values[:1],
        any_reported: sorted(most_frequent.union(voted_values)),
        keeps_own: [own_value],
    }


# -- is a value chosen? ----------------------------------------------------------------


@balanced("not chosen", "chosen in the last ballot", "chosen earlier", cases=4)
def is_it_chosen(rng: ProblemRandom) -> Problem | None:
    """Is a value chosen?"""
    run = _play_before_the_count(rng)
    votes = invariants.votes_by_acceptor(run.world)
    chosen = invariants.chosen(run.world)
    voters = [acceptor for acceptor in ACCEPTORS if votes[acceptor]]
    if len(voters) < 4:
        return None  # The number of voters would give the answer away.

    table = [(tr("Acceptor"), tr("All votes (ballot)"))]
    vote_counts: Counter[Accept] = Counter()
    for acceptor in ACCEPTORS:
        table.append((acceptor, listed(_vote_text(vote) for vote in votes[acceptor])))
        vote_counts.update(votes[acceptor])
    given = tr(
        "A run of Paxos has five acceptors. The table lists every vote that they "
        "have cast, with its ballot in parentheses."
    )
    if chosen:
        right_value = chosen[0].value
        reason = tr(
            "A majority of the acceptors ({voters}) voted for {vote} in the same "
            "ballot.",
            vote=_vote_text(chosen[0]),
            voters=listed(voter for voter in voters if chosen[0] in votes[voter]),
        )
    else:
        right_value = tr("none so far")
        by_ballot = sorted(vote_counts, key=lambda vote: vote.ballot)
        tally = [f"{_vote_text(vote)} × {vote_counts[vote]}" for vote in by_ballot]
        reason = tr("No single ballot has three votes: {found}.", found=listed(tally))
    return Problem(
        run,
        given=given,
        table=table,
        question=tr("Which value, if any, has been chosen?"),
        reason=reason,
        right=[right_value],
        options=[*VALUES[:3], tr("none so far")],
        mistakes=_mistaken_choices([votes[voter] for voter in voters]),
        branches=[_branch_of_choice(chosen, list(vote_counts))],
    )


def _play_before_the_count(rng: ProblemRandom) -> Run:
    values = rng.sample(VALUES[:3], 3)
    # There are five or six votes in all, whether or not one ballot has three of them.
    without_majority = [(1, 2, 2), (2, 2, 1), (2, 2, 2), (2, 2, 2)]
    with_majority = [(1, 3, 1), (1, 1, 3), (2, 3, 1), (2, 1, 3), (1, 3, 2), (1, 2, 3)]
    vote_counts = rng.choice(without_majority + with_majority)
    return _play_three_ballots(rng, values, vote_counts=vote_counts, highest_number=9)


def _branch_of_choice(chosen: Sequence[Accept], votes: Sequence[Accept]) -> str:
    if not chosen:
        return "not chosen"
    is_last_ballot = chosen[-1].ballot == max(vote.ballot for vote in votes)
    return "chosen in the last ballot" if is_last_ballot else "chosen earlier"


def _mistaken_choices(histories: Sequence[Sequence[Accept]]) -> Mistakes:
    """Return each misconception, with the value that it takes to be chosen.

    `histories` has the votes of each acceptor that has voted, the oldest first.
    """
    voters_by_value: Counter[str] = Counter()
    for votes in histories:
        voters_by_value.update({vote.value for vote in votes})
    latest_votes = Counter(votes[-1] for votes in histories)
    across_ballots = [
        value for value, count in voters_by_value.items() if count >= MAJORITY
    ]
    among_latest = [
        vote.value for vote, count in latest_votes.items() if count >= MAJORITY
    ]
    highest_vote = max(latest_votes, key=lambda vote: vote.ballot)

    adds_up = tr("Votes for the same value add up across ballots.")
    only_latest = tr("Only the latest vote of each acceptor counts.")
    highest_wins = tr("The value of the highest ballot is chosen.")
    nothing = [tr("none so far")]
    return {
        adds_up: across_ballots[:1] or nothing,
        only_latest: among_latest or nothing,
        highest_wins: [highest_vote.value],
    }


# -- which step breaks which rule? -----------------------------------------------------

RULES = {"P1a": "B", "Memory": "A", "ShowsSafeAt": "C"}
"""The letter by which the sheet calls each invariant.

P1a comes first, because a vote that violates it violates Memory in the same step.
"""
MESSAGES_OF_TWO_BALLOTS = 18
"""Each ballot has a Prepare, a Promise and an Accept for each of three acceptors."""


STEPS_OF_A_CASE = 10
"""All runs are cut to one length, so that the length gives nothing away."""


class _BrokenRule(NamedTuple):
    step: int  # its number on the sheet, from 1
    letter: str
    witness: str  # what the checker says about it


@balanced(*RULES.values(), cases=4)
def broken_rule(rng: ProblemRandom) -> Problem | None:
    """Which step breaks which rule?"""
    # Choose a buggy class. OwnValue is listed twice, so that half of the draws have a
    # wrong proposer.
    variant = rng.choice(("NoPromiseCheck", "PromiseEveryone", "OwnValue", "OwnValue"))
    role = "proposer" if variant == "OwnValue" else "acceptor"
    cast = f"learners=1, {role}={WRONG_VARIANTS}:{variant}"
    cast += f", values={'+'.join(rng.sample(VALUES, 2))}"
    # Only the invariants in RULES are checked.
    run = Run("paxos", cast, claims=", ".join(RULES))
    run.do("submit p1 Propose", "submit p2 Propose")
    listed_steps: list[Deliver] = []  # the deliveries that the sheet lists
    broken: _BrokenRule | None = None
    for _ in range(MESSAGES_OF_TWO_BALLOTS):
        delivery = _pick_delivery(run, rng)
        is_long_enough = len(listed_steps) == STEPS_OF_A_CASE
        if delivery is None or is_long_enough:
            break
        reaction = _deliver(run, delivery)
        if reaction:
            run.note(reaction)  # adds a row to the sheet's table
            listed_steps.append(delivery)
        broken = broken or _first_broken_rule(run)
    if broken is None or broken.step < 4:
        return None  # The bug did not show, or so early that it is too easy to find.
    problem = _ask_for_broken_rule(run, broken, listed_steps)
    # Each case must show a proposal of p2 and a late step for p1, whether or not they
    # are wrong. Otherwise their mere presence would point to the bug.
    proposers = [step.message.ballot.proposer for step in listed_steps]
    has_late_step = "p2" in proposers and "p1" in proposers[proposers.index("p2") :]
    if not run["p2"].proposal or not has_late_step:
        return None
    return _with_steps_to_tick(problem)


def _with_steps_to_tick(problem: Problem) -> Problem:
    """Offer each step as an option, without the letter of the rule that it breaks."""

    def as_options(answers: Sequence[str]) -> list[str]:
        return [step_name(int(answer[:-1])) for answer in answers]

    return problem._replace(
        question=tr("Which step is the first to break a rule?"),
        right=as_options(problem.right),
        options=[step_name(number) for number in range(1, len(problem.table))],
        mistakes={idea: as_options(steps) for idea, steps in problem.mistakes.items()},
    )


def _ask_for_broken_rule(
    run: Run, broken: _BrokenRule, listed_steps: list[Deliver]
) -> Problem:
    given = tr(
        "This implementation of Paxos has three acceptors and contains a bug. It "
        "should follow three rules. Rule A: an acceptor never promises a ballot lower "
        "than one that it has already promised or voted in. Rule B: an acceptor never "
        "accepts a proposal in such a lower ballot. Rule C: if a proposer's promises "
        "report any votes, it proposes the value of the vote with the highest ballot. "
        "Ballot 1.p1 is lower than 1.p2."
    )
    question = tr(
        "Which step is the first to break a rule, and which rule does it break? Write "
        "the step's number followed by the rule's letter, as in 2C."
    )
    right_answer = f"{broken.step}{broken.letter}"
    reason = _explain_broken_rule(broken, listed_steps)
    mistakes = _false_alarms(listed_steps[: broken.step - 1], right_answer)
    return Problem(
        run,
        given=given,
        table=run.table,
        question=question,
        reason=reason,
        right=[right_answer],
        mistakes=mistakes,
        branches=[broken.letter],
    )


def _pick_delivery(run: Run, rng: ProblemRandom) -> Deliver | None:
    """Pick a message for an acceptor or a proposer, preferably of the lower ballot."""
    # l1 is the learner, whose steps the sheet leaves out. p1 has the lower ballot.
    candidates = [move for move in run.arrivals() if move.to != "l1"]
    if not candidates:
        return None
    weights = [3 if move.message.ballot.proposer == "p1" else 1 for move in candidates]
    return rng.choices(candidates, weights)[0]


def _deliver(run: Run, delivery: Deliver) -> str:
    """Deliver a message and say what its receiver does. Empty if it sends nothing."""
    node = delivery.to
    process_before = run[node]
    in_flight_before = len(run.arrivals(sender=node))
    run.do(delivery)
    has_sent_nothing = len(run.arrivals(sender=node)) == in_flight_before
    if has_sent_nothing:
        return ""
    is_proposer = node not in ACCEPTORS
    if is_proposer:
        return tr(
            "{node} has promises from {senders} and proposes {vote}.",
            node=node,
            senders=listed(run[node].promises),
            vote=_vote_text(run[node].proposal),
        )
    if not isinstance(delivery.message, Prepare):
        proposal = _vote_text(delivery.message)
        return tr("{node} accepts {vote}.", node=node, vote=proposal)
    ballot = brief(delivery.message.ballot)
    if not process_before.accepted:
        return tr("{node} promises {ballot}.", node=node, ballot=ballot)
    return tr(
        "{node} promises {ballot} and reports {vote}.",
        node=node,
        ballot=ballot,
        vote=_vote_text(process_before.accepted),
    )


def _first_broken_rule(run: Run) -> _BrokenRule | None:
    """Return the first of the sheet's `RULES` that the run violates, or None.

    This is called after every step, so the latest step is the one that has broken it.
    """
    witnesses = {}
    for _, violation in run.violations:
        witnesses[violation.invariant.name] = violation.witness
    for name, letter in RULES.items():
        if name in witnesses:
            latest_step = len(run.events)  # the number of rows in the sheet's table
            return _BrokenRule(latest_step, letter, translated(witnesses[name]))
    return None


def _explain_broken_rule(broken: _BrokenRule, steps: list[Deliver]) -> str:
    """Explain the right answer. Rule C is the proposer's; A and B the acceptors'."""
    if broken.letter == "C":
        return tr(
            "Step {number} breaks rule C: {witness}.",
            number=broken.step,
            witness=broken.witness,
        )
    # For rules A and B, the invariant's own sentence would be confusing: it calls a
    # vote a promise, too, whereas the sheet tells the two apart.
    acceptor = steps[broken.step - 1].to
    # There are only two ballots, so the higher one that it has seen must be p2's.
    steps_for_p2 = [
        number
        for number, step in enumerate(steps, 1)
        if step.to == acceptor and step.sender == "p2"
    ]
    return tr(
        "In step {number}, {node} acts on ballot 1.p1, although it already promised "
        "or voted in the higher ballot 1.p2 in step {earlier}.",
        number=broken.step,
        node=acceptor,
        earlier=steps_for_p2[0],
    )


def _false_alarms(correct_steps: list[Deliver], right: str) -> Mistakes:
    """Return each misconception, with the first correct step that it wrongly blames.

    An answer such as "2A" means that step 2 breaks rule A. A misconception that blames
    none of the `correct_steps` leads to the `right` answer.
    """
    below_any_ballot = []
    after_another_ballot = []
    earlier_steps: list[Deliver] = []
    for number, step in enumerate(correct_steps, 1):
        if step.to not in ACCEPTORS:
            continue
        letter = "A" if isinstance(step.message, Prepare) else "B"
        ballot = step.message.ballot
        for earlier in earlier_steps:
            if ballot < earlier.message.ballot:
                below_any_ballot.append(f"{number}{letter}")
            if step.to == earlier.to and ballot != earlier.message.ballot:
                after_another_ballot.append(f"{number}{letter}")
        earlier_steps.append(step)

    binds_all = tr("One acceptor's promise binds all acceptors.")
    rules_out_higher = tr("A promise also rules out higher ballots.")
    # Each misconception blames the first step in its list. If it finds none, a student
    # who holds it gives the right answer.
    return {
        binds_all: below_any_ballot[:1] or [right],
        rules_out_higher: after_another_ballot[:1] or [right],
    }


# -- which schedule leads to these votes? ----------------------------------------------
# The sheet shuffles the six phases of three ballots, and gives each a letter. A
# schedule is an order of these letters, such as "CAFBDE".


class Phase(NamedTuple):
    """One step of a schedule: a proposer's message reaches some of the acceptors."""

    proposer: Address
    message: str  # "Prepare" or "Accept"
    reached: tuple[Address, ...]
    ballot_number: int = 1

    def __str__(self) -> str:
        return tr(
            "{node}'s {message} reaches {reached}.",
            node=self.proposer,
            message=self.message,
            reached=listed(self.reached, " and "),
        )


@balanced("keeps its value", "adopts a value")  # what the second proposer does
@asks_for_schedule
def order_the_phases(rng: ProblemRandom) -> Problem | None:
    """Which schedule leads to these votes?"""
    values = rng.sample(VALUES, 3)
    ballots = _draw_ballots(rng)
    phases = _draw_phases(rng, ballots)
    cast = f"proposers=3, learners=1, values={'+'.join(values)}"
    runs = _play_all_schedules(cast, phases)
    ending_of = _endings(runs)
    endings = schedules_by_ending(ending_of)
    mistakes_by_ending = _mistaken_schedules(cast, phases, list(endings))

    if_forbidden = tr(
        "Use each step exactly once. No Prepare may be rejected, and each Accept must "
        "come after its Prepare."
    )

    # An ending is a text with each acceptor's last vote, and `right` has the schedules
    # that lead to it. Try the endings in a random order until one makes a good problem.
    for ending, right in rng.sample(list(endings.items()), len(endings)):
        question = tr(
            "Write all six letters in an order in which no Prepare is rejected and "
            "the acceptors end up with these latest votes: {votes}.",
            votes=ending,
        )
        run = runs[right[0]]
        second = ballots[1].proposer
        keeps_value = run[second].proposal.value == values[PROPOSERS.index(second)]
        problem = Problem(
            run,
            given=_situation_of_phases(values, ballots),
            table=table_of_steps(phases),
            question=question,
            reason=_explain_schedule(run, right[0], phases),
            right=right,
            mistakes=mistakes_by_ending[ending],
            outcomes=outcomes_of(ending_of, if_forbidden),
            branches=["keeps its value" if keeps_value else "adopts a value"],
        )
        # A problem is easy if a misconception gives a right answer, too.
        is_hard_enough = rng.is_warm_up or not problem.is_easy
        if is_hard_enough and len(right) <= MOST_RIGHT_SCHEDULES:
            return problem
    return None


def _situation_of_phases(values: list[str], ballots: list[Ballot]) -> str:
    requests = [
        tr("{node} wants {value}", node=proposer, value=value)
        for proposer, value in zip(PROPOSERS, values, strict=True)
    ]
    return tr(
        "In a run of Paxos with three acceptors, the proposers want different values: "
        "{wishes}. Their ballots are ordered {order}. Replies arrive immediately.",
        wishes=listed(requests),
        order=" < ".join(brief(ballot) for ballot in ballots),
    )


def _draw_phases(rng: ProblemRandom, ballots: list[Ballot]) -> dict[str, Phase]:
    """Draw the two phases of each ballot, and give each a random letter.

    The result begins with the Prepare and the Accept of the lowest ballot, and so on.
    """
    # Each entry has a ballot, its message, and how many acceptors that reaches. A
    # Prepare always reaches a majority, which is two of the three acceptors here.
    sizes = []
    for ballot in ballots:
        sizes.append((ballot, "Prepare", 2))
        sizes.append((ballot, "Accept", rng.randint(1, 2)))
    phases = []
    for ballot, message, size in sizes:
        reached = sorted(rng.sample(ACCEPTORS[:3], size))
        phases.append(Phase(ballot.proposer, message, tuple(reached), ballot.number))
    return with_random_letters(rng, phases)


def _play_all_schedules(cast: str, phases: Mapping[str, Phase]) -> dict[str, Run]:
    """Play every allowed order of all these phases, and return the run of each.

    Any two majorities share an acceptor, which refuses a Prepare that follows a higher
    one. So the Prepares must come in the order of their ballots, as in `phases`.
    """
    prepares = [phase for phase in phases.values() if phase.message == "Prepare"]

    def may_follow(phase: Phase, earlier_phases: list[Phase]) -> bool:
        prepared = [each.proposer for each in earlier_phases if each in prepares]
        if phase in prepares:
            return phase == prepares[len(prepared)]
        return phase.proposer in prepared

    runs = play_every_schedule(Run("paxos", cast), phases, play_phase, may_follow)
    return {order: run for order, run in runs.items() if len(order) == len(phases)}


def play_phase(run: Run, phase: Phase) -> None:
    """Deliver the message of this phase, and then the replies to it."""
    if phase.message == "Prepare":
        _begin_ballot(run, Ballot(phase.ballot_number, phase.proposer))
    for move in run.arrivals(sender=phase.proposer):
        if move.to in phase.reached and type(move.message).__name__ == phase.message:
            run.do(move)
    run.do(*run.arrivals(to=phase.proposer))


def _endings(runs: Mapping[str, Run]) -> dict[str, str]:
    """Return the ending of each schedule, which lists each acceptor's latest vote."""
    endings = {}
    for schedule, run in runs.items():
        endings[schedule] = listed(
            f"{acceptor} {_vote_text(run[acceptor].accepted)}"
            for acceptor in ACCEPTORS[:3]
        )
    return endings


def _mistaken_schedules(
    cast: str, phases: Mapping[str, Phase], endings: list[str]
) -> dict[str, Mistakes]:
    """For each ending, the schedules that each misconception expects to lead to it.

    An *ending* is a text that lists the latest vote of each acceptor after a schedule.
    Two of the misconceptions are wrong variants of Paxos, so those are simply played.
    """

    def endings_with(role: str, variant: str) -> dict[str, list[str]]:
        wrong_cast = f"{cast}, {role}={WRONG_VARIANTS}:{variant}"
        return schedules_by_ending(_endings(_play_all_schedules(wrong_cast, phases)))

    ignoring_promises = endings_with("acceptor", "NoPromiseCheck")
    ignoring_votes = endings_with("proposer", "OwnValue")
    one_at_a_time = tr("A ballot ends before the next one begins.")
    accepts_all = tr("An acceptor accepts every proposal that reaches it.")
    keeps_own = tr("A proposer with a majority of promises proposes its own value.")
    mistakes = {}
    for ending in endings:
        mistakes[ending] = {
            one_at_a_time: ["".join(phases)],  # the letters in the order of the ballots
            accepts_all: ignoring_promises.get(ending, []),
            keeps_own: ignoring_votes.get(ending, []),
        }
    return mistakes


def _explain_schedule(run: Run, schedule: str, phases: Mapping[str, Phase]) -> str:
    """Say what each step of a schedule has done in its run."""
    votes = invariants.votes_by_acceptor(run.world)
    sentences = []
    for letter in schedule:
        phase = phases[letter]
        proposer = run[phase.proposer]
        clauses = []
        if phase.message == "Prepare":
            reported = {_vote_text(vote) for vote in proposer.promises.values() if vote}
            clause = tr(
                "{node} learns of {votes} and proposes {value}",
                node=phase.proposer,
                votes=listed(sorted(reported), " and ")
                if reported
                else tr("no earlier vote"),
                value=proposer.proposal.value,
            )
            clauses.append(clause)
        else:
            for acceptor in phase.reached:
                if proposer.proposal in votes[acceptor]:
                    clauses.append(tr("{node} accepts the proposal", node=acceptor))
                else:
                    clauses.append(tr("{node} rejects the proposal", node=acceptor))
        sentences.append(f"{letter}: {listed(clauses)}.")
    return " ".join(sentences)
