"""Problems on ZAB, and on reads from a follower."""

from collections.abc import Mapping, Sequence
from functools import cache
from itertools import combinations

from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.problems.problem import (
    Problem,
    ProblemRandom,
    Run,
    balanced,
    listed,
    ticked,
)
from consensus_lab.protocols.election.teaching.problems import SERVERS, elect
from consensus_lab.protocols.zab.messages import DIFF, PROPOSAL, SNAP, TRUNC

Log = list[str]
"""The zxids of a log as texts, such as ``["1.1", "1.2", "2.1"]``. All their numbers
have one digit, so comparing the texts orders the zxids correctly.
"""


def _log_of(run: Run, server: str) -> Log:
    return [brief(zxid) for zxid in run[server].log]


# -- how a follower is synchronized ----------------------------------------------------

SYNC_MODES = ("DIFF", "TRUNC", "SNAP")


@balanced(*SYNC_MODES, cases=4)
def diff_trunc_snap(rng: ProblemRandom) -> Problem | None:
    """DIFF, TRUNC or SNAP?"""
    run, window_size = _draw_follower_and_leader(rng)
    follower_log = _log_of(run, "n1")
    leader_log = _log_of(run, "n3")
    # Discard the draws in which Apache's server differs from ours: the window covers
    # the whole log, or the follower's log ends just before the window.
    if window_size >= len(leader_log):
        return None
    if follower_log[-1] == leader_log[-window_size - 1]:
        return None

    elect(run, down=["n2"])  # With n2 down, n3 is elected and synchronizes n1.
    # `changed` has the zxids that n1 was sent, or that it cut off.
    mode, changed = _observed_sync(run, follower_log)
    window = leader_log[-window_size:]
    reason = _why_this_mode(mode, follower_log, window, changed)
    mistakes = _mistaken_modes(mode, follower_log, leader_log)
    return Problem(
        run,
        given=tr(
            "n3 is the leader of a new epoch. A DIFF can include only the last few "
            "entries of its log, which are called its window."
        ),
        table=[
            ("", ""),  # The table has no headings.
            (tr("Log of {node}", node="n3"), listed(leader_log)),
            (tr("Log of {node}", node="n1"), listed(follower_log)),
            (tr("Entries in the window"), str(window_size)),
        ],
        question=tr("How does n3 synchronize n1?"),
        reason=reason,
        right=[mode],
        options=list(SYNC_MODES),
        mistakes={belief: [wrong_mode] for belief, wrong_mode in mistakes.items()},
        branches=[mode],
    )


def _draw_follower_and_leader(rng: ProblemRandom) -> tuple[Run, int]:
    """Draw the logs and the size of the window. Return a new run, and that size.

    The window is the end of the leader's log, which it can send as a DIFF. A log such
    as "1.3/2.2" has 1.1 to 1.3, and then 2.1 and 2.2. n2 and n3 have the same log. The
    log of n1 ends in either epoch, where it may be shorter or longer than theirs.
    """
    old = rng.randint(1, 6)
    new = old + 1
    old_count = rng.randint(3, 5)  # the leader's transactions of the old epoch
    new_count = rng.randint(2, 4)  # and those of the new one
    window_size = rng.randint(3, 5)
    leader_log = f"{old}.{old_count}/{new}.{new_count}"
    ending_in_old = f"{old}.{rng.randint(1, old_count + 1)}"
    ending_in_new = f"{old}.{old_count}/{new}.{rng.randint(1, new_count + 2)}"
    follower_log, follower_epoch = rng.choice(
        [(ending_in_old, old), (ending_in_new, new)]
    )
    # "+" separates the values for n1, n2 and n3. n2 and n3 have entered a third epoch,
    # so one of them will lead. "ticking=no" leaves out the pings.
    parameters = (
        f"ticking=no, window={window_size}, "
        f"logs={follower_log}+{leader_log}+{leader_log}, "
        f"epochs={follower_epoch}+{new + 1}+{new + 1}"
    )
    return Run("zab", parameters), window_size


def _observed_sync(run: Run, old_log: Log) -> tuple[str, set[str]]:
    """How n1 was synchronized in this run, and which zxids it was sent or cut off."""
    received = run.received("n1")
    first_packets = [
        packet for packet in received if isinstance(packet, DIFF | TRUNC | SNAP)
    ]
    mode = type(first_packets[0]).__name__
    changed = {
        brief(packet.txn.zxid) for packet in received if isinstance(packet, PROPOSAL)
    }
    if mode == "TRUNC":
        changed |= set(old_log) - set(_log_of(run, "n1"))
    return mode, changed


def _why_this_mode(mode: str, follower_log: Log, window: Log, changed: set[str]) -> str:
    """Explain the `mode`. `changed` has the zxids that n1 was sent, or cut off."""
    placeholders = {
        "zxid": follower_log[-1],
        "window": listed(window),
        "moved": listed(sorted(changed)),
    }
    if mode == "DIFF":
        return tr(
            "n1's log ends with {zxid}, which is in the window ({window}). Entries "
            "that n3 sends: {moved}.",
            **placeholders,
        )
    if mode == "TRUNC":
        return tr(
            "n1's log ends with {zxid}, which is beyond the end of the window "
            "({window}). Entries that n1 removes: {moved}.",
            **placeholders,
        )
    return tr(
        "n1's log ends with {zxid}, which is neither in the window ({window}) nor "
        "beyond its end.",
        **placeholders,
    )


def _mistaken_modes(mode: str, follower_log: Log, leader_log: Log) -> dict[str, str]:
    """Common misconceptions, each with the answer to which it leads.

    `mode` is the right answer, which a student gives if their belief does not apply.
    """
    answers = {}
    misconception = tr("A follower whose last zxid is below the leader's gets a DIFF.")
    answers[misconception] = "TRUNC" if follower_log[-1] > leader_log[-1] else "DIFF"

    misconception = tr("A follower with entries that the leader lacks gets a TRUNC.")
    has_extra_entries = not set(follower_log) <= set(leader_log)
    answers[misconception] = "TRUNC" if has_extra_entries else mode

    misconception = tr("A follower that has missed an epoch gets a SNAP.")
    has_missed_epoch = follower_log[-1][0] < leader_log[-1][0]
    answers[misconception] = "SNAP" if has_missed_epoch else mode
    return answers


# -- which log survives a crash of all servers -----------------------------------------


def _draw_crashed_servers(rng: ProblemRandom) -> tuple[dict[str, int], list[str]]:
    """Draw the length of each server's log, and the servers that stay down.

    Many logs are equal. Otherwise a student could skip the first two options and select
    the others that aren't marked as down, without ever counting servers.
    """
    shortest = rng.randint(5, 9)
    possible_lengths = [shortest + extra for extra in (0, 0, 0, 1, 2, 3, 3, 3)]
    while True:
        lengths = rng.sample(possible_lengths, 5)
        if len(set(lengths)) < 3:
            continue
        log_lengths = dict(zip(SERVERS, lengths, strict=True))
        # Two servers are rarely down, because that leaves only one quorum to consider.
        down_count = rng.choices((0, 1, 2), weights=(2, 5, 1))[0]
        down = rng.sample(SERVERS, down_count)
        # Prefer draws in which a server that is down has the same log as another one,
        # so that the mark beside a zxid doesn't simply rule that zxid out.
        shares_a_log = any(lengths.count(log_lengths[server]) > 1 for server in down)
        if not down or shares_a_log or rng.random() < 0.3:
            return log_lengths, down


@balanced("the longest log survives", "it may survive", "it is lost", cases=4)
def possible_logs(rng: ProblemRandom) -> Problem:
    """Which of these logs can occur?"""
    log_lengths, down = _draw_crashed_servers(rng)
    lengths = list(log_lengths.values())
    running = [server for server in SERVERS if server not in down]
    run, quorum_by_log = _try_every_quorum(log_lengths, running)
    quorum_by_zxid = {log.split()[-1]: quorum for log, quorum in quorum_by_log.items()}

    table = [(tr("Server"), tr("Last zxid"))]
    for server, length in log_lengths.items():
        remarks = [tr("it stays down")] if server in down else []
        table.append((server, listed([f"1.{length}", *remarks])))
    # The options include the zxids in between, with which no server's log ends.
    zxids = [f"1.{length}" for length in range(min(lengths), max(lengths) + 1)]
    right, options, may_tick_several = ticked(
        {zxid: zxid in quorum_by_zxid for zxid in zxids}
    )
    if zxids[-1] not in right:
        branch = "it is lost"
    else:
        branch = "it may survive" if len(right) > 1 else "the longest log survives"

    mistakes = {}
    running_lengths = [log_lengths[server] for server in running]
    for belief, wrong_lengths in _mistaken_lengths(lengths, running_lengths).items():
        mistakes[belief] = [f"1.{length}" for length in wrong_lengths]
    return Problem(
        run,
        given=tr(
            "All five servers of a ZAB ensemble crash in epoch 1, and those marked in "
            "the table stay down. Any three of the others then restart, elect a "
            "leader, and begin epoch 2."
        ),
        table=table,
        question=tr("What could the new leader's last zxid be when epoch 2 begins?"),
        reason=_explain_logs([f"{quorum_by_zxid[zxid]} → {zxid}" for zxid in right]),
        right=right,
        options=options,
        several=may_tick_several,
        mistakes=mistakes,
        branches=[branch],
    )


def _explain_logs(examples: list[str]) -> str:
    return tr(
        "The new epoch begins with the longest log among the three servers, and "
        "keeps all of its entries. For example: {found}.",
        found=listed(examples, "; "),
    )


def _try_every_quorum(
    log_lengths: Mapping[str, int], running: Sequence[str]
) -> tuple[Run, dict[str, str]]:
    """Let every three of the `running` servers elect a leader, and see its log.

    Returns the last run, and for each resulting log three servers that lead to it.
    """
    # Quorums with the same logs have the same result, so one run for them is enough.
    quorum_by_lengths = {}
    for quorum in combinations(running, 3):
        lengths = tuple(sorted(log_lengths[server] for server in quorum))
        quorum_by_lengths[lengths] = quorum

    # Only the last run goes into the answer key. The others' results are remembered.
    _, last_quorum = quorum_by_lengths.popitem()
    quorum_by_log = {}
    for lengths, quorum in quorum_by_lengths.items():
        quorum_by_log[_surviving_log(lengths)] = listed(quorum)
    run, last_log = _hold_election(list(log_lengths.values()), last_quorum)
    quorum_by_log[last_log] = listed(last_quorum)
    return run, quorum_by_log


@cache
def _surviving_log(quorum_lengths: tuple[int, ...]) -> str:
    """The log of the leader whom three servers with logs of these lengths elect."""
    # The other two servers stay down, so their logs make no difference.
    _, log = _hold_election([*quorum_lengths, 1, 1], quorum=SERVERS[:3])
    return log


def _hold_election(lengths: Sequence[int], quorum: Sequence[str]) -> tuple[Run, str]:
    """Let a quorum of the five servers vote. Return the run and the leader's log."""
    logs = "+".join(f"1.{length}" for length in lengths)
    run = Run("zab", f"servers=5, ticking=no, logs={logs}")
    leader = elect(run, down=[server for server in SERVERS if server not in quorum])
    return run, " ".join(_log_of(run, leader))


def _mistaken_lengths(
    all_lengths: list[int], running_lengths: list[int]
) -> dict[str, list[int]]:
    """Common misconceptions, each with the lengths of the logs that it allows."""
    # `on_three` is the length of the longest prefix that three servers have, and
    # `on_two` likewise. With the lengths 1, 2, 3, 4 and 5, these are 3 and 4.
    _, _, on_three, on_two, longest = sorted(all_lengths)
    electable = sorted(running_lengths)[2:]
    without_single_copies = {min(length, on_two) for length in electable}
    single_copies_are_lost = tr("An entry that only one server has logged is lost.")
    return {
        tr("The longest of the five logs always survives."): [longest],
        tr("Only what a majority has logged survives."): [on_three],
        single_copies_are_lost: sorted(without_single_copies),
        tr("Any server can be elected, and its log then survives."): sorted(
            set(running_lengths)
        ),
    }


# -- how old a read at a follower may be -----------------------------------------------
# Client A has session 1 at the follower n1. Client B has session 3 at the leader n3.


@balanced("A writes", "A syncs", "A reads", cases=4)
def stale_read(rng: ProblemRandom) -> Problem:
    """How old may a read be?"""
    run = Run("zab", "ticking=no", board="clients")
    run.wait(1)
    run.skip_to_here()  # A replay shows the election as one picture.

    # B writes four times. After B's first write, A does one thing at some point.
    action_of_a = rng.choice(("A writes", "A syncs", "A reads"))
    later_actions = ["B writes"] * 3 + [action_of_a]
    # These look like the actions of A, but do not help A.
    later_actions.append(rng.choice(("B syncs", "B reads")))
    actions = ["B writes", *rng.sample(later_actions, len(later_actions))]
    totals = [0]  # every value that the counter has had
    for number, action in enumerate(actions, start=1):
        event = _submit(run, rng, action, number, totals)  # a write extends `totals`
        _complete_with_n1_lagging(run)
        run.note(event)  # adds a row to the sheet's table
    readable = _values_as_n1_catches_up(run)

    given = tr(
        "A counter starts at 0. Client A is connected to the follower n1, and client "
        "B is connected to the leader. There are no failures, and no calls overlap."
    )
    question = tr("A now reads the counter. Which values could the read return?")
    reason = tr(
        "By the end of step {number}, n1 has applied the writes up to the value "
        "{value}, and it never goes back to an older state. It may or may not have "
        "applied any later writes.",
        number=actions.index(action_of_a) + 1,
        value=min(readable),
    )
    can_be_read = {str(total): total in readable for total in totals}
    right, options, may_tick_several = ticked(can_be_read)
    return Problem(
        run,
        given=given,
        table=run.table,
        question=question,
        reason=reason,
        right=right,
        options=options,
        several=may_tick_several,
        mistakes=_mistaken_reads(totals, oldest_readable=min(readable)),
        branches=[action_of_a],
    )


def _mistaken_reads(totals: list[int], oldest_readable: int) -> dict[str, list[str]]:
    """Common misconceptions, each with the values that it lets A read."""
    any_value = tr(
        "A follower may return any earlier value, regardless of what the client has "
        "done."
    )
    return {
        tr("A read returns the latest write."): [str(totals[-1])],
        any_value: [str(total) for total in totals],
        tr("A client doesn't see any later writes until it calls sync."): [
            str(oldest_readable)
        ],
    }


def _submit(
    run: Run, rng: ProblemRandom, action: str, step_number: int, totals: list[int]
) -> str:
    """Submit the request of step `step_number`, and return its row of the table.

    A write appends the new value of the counter to `totals`.
    """
    if action == "A reads":
        # First n1 learns of some of the writes so far, each by a proposal and a commit.
        known_writes = rng.randrange(step_number)
        for _ in range(2 * known_writes):
            run.do(*run.arrivals(to="n1"))
        # A request begins with its session, which is 1 for A, and its running number.
        run.do(f"submit n1 ReadRequest(1, {step_number}, Total)")
        return tr("A reads {value}.", value=run["n1"].replica)  # n1's counter
    if action == "A syncs":
        run.do(f"submit n1 SyncRequest(1, {step_number})")
        return tr("A calls sync.")
    if action == "B reads":
        run.do(f"submit n3 ReadRequest(3, {step_number}, Total)")
        return tr("B reads {value}.", value=run["n3"].replica)
    if action == "B syncs":
        run.do(f"submit n3 SyncRequest(3, {step_number})")
        return tr("B calls sync.")
    # A client's session has the same number as its server.
    client, sid = ("A", 1) if action == "A writes" else ("B", 3)
    amount = rng.randint(1, 9)
    run.do(f"submit n{sid} WriteRequest({sid}, {step_number}, Increment({amount}))")
    totals.append(totals[-1] + amount)
    return tr("{who} raises the counter to {value}.", who=client, value=totals[-1])


def _complete_with_n1_lagging(run: Run) -> None:
    """Deliver all messages, but those to n1 only while it owes its client an answer."""
    while True:
        deliveries = run.arrivals()
        if not run["n1"].unanswered:
            deliveries = [delivery for delivery in deliveries if delivery.to != "n1"]
        if not deliveries:
            return
        run.do(deliveries[0])


def _values_as_n1_catches_up(run: Run) -> set[int]:
    """Deliver the messages that n1 still lacks, and let A read each new value."""
    values: set[int] = set()
    # Ten turns are enough for a proposal and a commit of each of B's four writes.
    # The reads are numbered from 10 on, above the requests that A has made so far.
    for cxid in range(10, 20):
        if run["n1"].replica not in values:  # `replica` is the counter's value at n1
            run.do(f"submit n1 ReadRequest(1, {cxid}, Total)")
        values.add(run["n1"].replica)
        run.do(*run.arrivals(to="n1"))
    return values
