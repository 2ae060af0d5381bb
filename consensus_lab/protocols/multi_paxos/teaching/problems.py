"""Problems on Multi-Paxos, for exercise sheets.

A problem plays a random run in which three servers lead in turn, and most proposals are
lost. The student sees the promises that the third gets, and must say what it proposes.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence

from consensus_lab.kernel import Address
from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.problems.problem import Problem, ProblemRandom, Run, balanced
from consensus_lab.protocols.multi_paxos.key_value import Put
from consensus_lab.protocols.multi_paxos.messages import (
    Accept,
    Accepted,
    Ballot,
    Request,
)
from consensus_lab.protocols.paxos.teaching.problems import VALUES
from consensus_lab.sim import Deliver

CAST = "servers=5, clients=1, wishes="
"""The nodes of a run. With no `wishes`, the client makes no requests of its own."""
NO_OP = "no-op"
SERVERS = ("s1", "s2", "s3", "s4", "s5")

Reports = Mapping[Address, Mapping[int, Accept]]
"""For each server that has promised, the vote that it reports in each slot."""
Entry = tuple[int, str]
"""A slot and the name of a command, such as ``(2, "red")``."""


@balanced("a hole", "one command", "the highest is outnumbered", "the highest is not")
def fill_the_slots(rng: ProblemRandom) -> Problem | None:
    """What does the new leader propose?"""
    run = Run("multi-paxos", CAST)
    leaders = sorted(rng.sample(SERVERS, 3))
    new_leader = leaders[-1]
    promises = _take_over_from_rivals(run, rng, leaders)
    slots = range(1, 8)
    most_proposals = len(slots) - 1
    if not promises:
        return None  # A server failed to become leader, so another run is drawn.
    reports = {}
    for promise in promises:
        reports[promise.sender] = {vote.slot: vote for vote in promise.message.votes}
    reported = set(_reported_entries(reports))
    proposals = run[new_leader].proposals
    proposed = {slot: _command_name(accept) for slot, accept in proposals.items()}
    if not 3 <= len(proposed) <= most_proposals:
        return None
    if reported == set(proposed.items()):
        return None  # Without a hole or a conflict, the problem is too easy.

    given = tr(
        "{node} takes over as the leader of five Multi-Paxos servers. It has not "
        "applied any commands yet. The table shows the votes reported in the promises "
        "that it receives.",
        node=new_leader,
    )
    no_ops = {(slot, NO_OP) for slot in slots}
    return Problem(
        run,
        given=given,
        table=_table(reports, slots),
        question=tr(
            "What does {node} propose before it handles any new requests?",
            node=new_leader,
        ),
        reason=" ".join(_explain_slot(slot, reports) for slot in proposed),
        right=_answer(proposed.items()),
        options=_answer(reported | no_ops),
        several=True,
        mistakes=_mistakes(reports, proposed, slots),
        branches={_branch_of(entry, reports) for entry in proposed.items()},
    )


# -- the run ---------------------------------------------------------------------------


def _take_over_from_rivals(
    run: Run, rng: ProblemRandom, leaders: Sequence[Address]
) -> list[Deliver]:
    """Let three servers lead in turn, and return the promises that the third gets.

    The first leader and one other server, `stale`, miss the second one's Prepare, and
    the third hears from both. So two old votes can outnumber a higher one, which
    catches a student who counts votes.
    """
    first, second, third = leaders
    bystanders = [server for server in SERVERS if server not in (first, second)]
    words = [*VALUES, "pink", "white", "black", "brown", "gray", "gold"]
    values = rng.sample(words, 10)
    stale, *others = rng.sample(bystanders, 3)
    first_values, second_values = values[:4], values[4:]
    # The second leader's proposals may reach anyone. Otherwise the higher vote
    # would always be the rarer one, and never stand in the first row.
    second_receivers = [first, stale, *others]

    # s1 starts phase 1 by itself. Its Prepares leave once its disk has written.
    run.do("sync s1")
    if first != "s1":
        run.lose_all()
        run.do(f"fire {first} LeaderSilent")
    _collect_promises(run, first, _prepares(first, [second, stale]))
    _submit(run, first, first_values)
    _deliver_some_proposals(run, rng, first, receivers=[stale], chance=0.8)

    run.do(f"fire {second} LeaderSilent")
    _collect_promises(run, second, _prepares(second, others))
    _submit(run, second, second_values)
    _deliver_some_proposals(run, rng, second, second_receivers, chance=0.33)

    run.do(f"fire {third} LeaderSilent")
    run.skip_to_here()  # A replay shows all steps so far as one picture.
    # It hears from itself, `first` and `stale`. If it is `stale`, it needs another.
    last_voter = others[0] if stale == third else stale
    return _collect_promises(run, third, _prepares(third, [first, last_voter]))


def _prepares(candidate: Address, receivers: list[Address]) -> list[str]:
    return [f"deliver {candidate} -> {receiver} Prepare" for receiver in receivers]


def _collect_promises(
    run: Run, candidate: Address, prepares: Sequence[Deliver | str]
) -> list[Deliver]:
    """Deliver these Prepares, and then the promises, which are also returned."""
    run.do(*prepares)
    promises = run.arrivals(to=candidate)
    run.do(*promises)
    return promises


def _submit(run: Run, leader: Address, values: list[str]) -> None:
    """Request a write of each value. The value is also the name of its client."""
    for value in values:
        run.do(f"submit {leader} Request({value}, 1, Put(x, {value}))")


def _phase_2_messages(run: Run, leader: Address) -> list[Deliver]:
    """The leader's proposals that are in flight, and its votes to itself."""
    moves = run.arrivals(sender=leader)
    return [move for move in moves if isinstance(move.message, Accept | Accepted)]


def _deliver_some_proposals(
    run: Run,
    rng: ProblemRandom,
    leader: Address,
    receivers: list[Address],
    chance: float,
) -> None:
    """Deliver each proposal to these receivers with this chance, and lose the rest."""
    for move in _phase_2_messages(run, leader):
        # Draw a number even for other receivers. A seed must keep giving the same
        # problem, and skipping a draw would change all the numbers after it.
        is_lucky = rng.random() < chance
        if is_lucky and move.to in receivers:
            run.do(move)
    run.lose_all()


# -- the sheet -------------------------------------------------------------------------


def _command_name(proposal: Accept) -> str:
    """A sheet calls a request by the value that it writes."""
    command = proposal.command
    if isinstance(command, Request) and isinstance(command.operation, Put):
        return str(command.operation.value)
    return NO_OP


def _reported_entries(reports: Reports) -> list[Entry]:
    """One entry for each reported vote, so the same entry may come several times."""
    entries = []
    for votes in reports.values():
        for slot, vote in votes.items():
            entries.append((slot, _command_name(vote)))
    return entries


def _table(reports: Reports, slots: range) -> list[list[str]]:
    """A row for each promise, and a column for each slot."""
    headings = [tr("slot {slot}", slot=slot) for slot in slots]
    table = [[tr("Promise from"), *headings]]
    for server in sorted(reports):
        row = [server]
        for slot in slots:
            vote = reports[server].get(slot)
            row.append(f"{_command_name(vote)} ({brief(vote.ballot)})" if vote else "—")
        table.append(row)
    return table


def _answer(entries: Iterable[Entry]) -> list[str]:
    """These entries as options to tick, such as "red in slot 2"."""
    return [
        tr("{command} in slot {slot}", command=command, slot=slot)
        for slot, command in sorted(entries)
    ]


def _mistakes(
    reports: Reports, proposed: dict[int, str], slots: range
) -> dict[str, list[str]]:
    """Each common misconception as a sentence, with the answer that it leads to.

    `reports` has each promise's votes by slot, and `proposed` is the right answer.
    """

    def ballots_from_highest(votes: Mapping[int, Accept]) -> list[Ballot]:
        return sorted((vote.ballot for vote in votes.values()), reverse=True)

    newest_report = max(reports.values(), key=ballots_from_highest)
    from_newest = []
    for slot in proposed:
        vote = newest_report.get(slot)
        from_newest.append((slot, _command_name(vote) if vote else NO_OP))

    report_counts = Counter(_reported_entries(reports))
    most_frequent = dict(proposed)
    for (slot, command), count in report_counts.items():
        if count > 1:  # That is a majority of the three promises.
            most_frequent[slot] = command

    # An entry that no promise reports is a no-op which fills a hole.
    without_no_ops = [entry for entry in proposed.items() if entry in report_counts]
    all_filled = [(slot, proposed.get(slot, NO_OP)) for slot in slots]

    copies_one = tr(
        "The new leader copies every slot from the single promise that reports the "
        "highest ballot."
    )
    counts_votes = tr("A slot gets the command that most promises report.")
    leaves_holes = tr("A slot without votes stays empty.")
    fills_too_many = tr("Every slot without votes gets a no-op.")
    return {
        copies_one: _answer(from_newest),
        counts_votes: _answer(most_frequent.items()),
        leaves_holes: _answer(without_no_ops),
        fills_too_many: _answer(all_filled),
    }


def _branch_of(proposal: Entry, reports: Reports) -> str:
    """Name the branch of the rule that has led to this proposal."""
    slot, _ = proposal
    reported = [entry for entry in _reported_entries(reports) if entry[0] == slot]
    if not reported:
        return "a hole"
    if len(set(reported)) == 1:
        return "one command"
    is_outnumbered = 2 * reported.count(proposal) < len(reported)
    return "the highest is outnumbered" if is_outnumbered else "the highest is not"


def _explain_slot(slot: int, reports: Reports) -> str:
    """Say why the new leader proposes what it does for this slot."""
    votes = [report[slot] for report in reports.values() if slot in report]
    if not votes:
        return tr(
            "Slot {slot} has no reported vote but a later slot does, so the leader "
            "fills this gap with a no-op.",
            slot=slot,
        )
    highest = max(votes, key=lambda vote: vote.ballot)
    return tr(
        "In slot {slot}, the vote with the highest ballot ({ballot}) is for {command}.",
        slot=slot,
        command=_command_name(highest),
        ballot=brief(highest.ballot),
    )
