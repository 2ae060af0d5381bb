"""Problems on Raft.

A log is written as a string with the term of each entry, such as "1124". New leaders
append no no-op, as in the paper's figures.

Each kind of problem draws a situation, and lets the real protocol play it to find the
answer. It also works out the answer to which each common misconception leads. A seed
must always give the same sheet, so keep the order and the number of the random draws.
"""

from collections.abc import Callable, Sequence
from functools import cache
from itertools import product
from typing import Any, Literal

from consensus_lab.kernel.notation import render
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.rounds import joined
from consensus_lab.problems.problem import (
    Problem,
    ProblemRandom,
    Run,
    Table,
    balanced,
    listed,
    ticked,
)
from consensus_lab.protocols.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
)

SERVERS = ("s1", "s2", "s3", "s4", "s5")


def _introduction(situation: str) -> str:
    """The opening of a problem: its situation, and how to read its logs."""
    notation = tr(
        "Each log is written as the terms of its entries, starting at index 1."
    )
    return joined([situation, notation])


def log_text(log: str) -> str:
    """A log as a sheet prints it, such as ``[1 1 2 4]``."""
    return f"[{' '.join(log)}]"


def _later_by(log: str, offset: int) -> str:
    """The same log in later terms: "112" with an offset of 3 is "445"."""
    return "".join(str(int(term) + offset) for term in log)


def _terms_of(entries: Sequence[Entry]) -> str:
    return "".join(str(entry.term) for entry in entries)


def _log_of(run: Run, server: str) -> str:
    return _terms_of(run[server].log)


def _table_of_logs(logs: dict[str, str]) -> list[tuple[str, str]]:
    rows = [(server, log_text(log)) for server, log in logs.items()]
    return [(tr("Server"), tr("Log")), *rows]


def _common_length(log: str, other_log: str) -> int:
    """The length of the common prefix of two logs."""
    length = len(log)
    while not other_log.startswith(log[:length]):
        length -= 1
    return length


def start_run(logs: Sequence[str], more_parameters: str = "") -> Run:
    """Begin a run without clients, in which the servers have these logs."""
    # The cast takes the logs as in "112+11+-", where "-" is an empty log.
    words = "+".join(log or "-" for log in logs)
    parameters = f"servers={len(logs)}, clients=0, commands=0, no_op=no, logs={words}"
    return Run("raft", parameters + more_parameters)


def _exchange(run: Run, server: str, other: str) -> None:
    """Deliver a server's requests to the other server, and then the replies."""
    run.do(*run.arrivals(sender=server, to=other))
    run.do(*run.arrivals(sender=other, to=server))


def _replicate(run: Run, leader: str, follower: str) -> None:
    """Deliver messages until the leader knows that the follower has its whole log."""
    while run[leader].match_index[follower] < run[leader].last_log_index:
        _exchange(run, leader, follower)


# -- who can win the next election? ----------------------------------------------------


def _recency(log: str) -> tuple[str, int]:
    """What voters compare: first the last term of a log, and then its length."""
    return log[-1], len(log)


def _draw_logs(rng: ProblemRandom, terms: int) -> list[str]:
    """Draw five logs that can occur together after the given number of `terms`.

    A log is a string with the term of each entry, such as "1124". In each term, a
    server that could win appends some entries, and copies a part of its log to some
    others.
    """
    logs = ["1"] * 5
    for number in range(1, terms + 1):
        term = str(number)
        # A log gets three votes if it is at least as up to date as the median log.
        median = sorted(_recency(log) for log in logs)[2]
        electable = [server for server in range(5) if _recency(logs[server]) >= median]
        leader = rng.choice(electable)
        leader_log = logs[leader] + term * rng.randint(1, 3)
        logs[leader] = leader_log

        follower_count = rng.randint(0, 2)
        for follower in rng.sample(range(5), follower_count):
            # The copy reaches at least the first entry of this term.
            length = rng.randint(leader_log.index(term) + 1, len(leader_log))
            if not logs[follower].startswith(leader_log[:length]):
                logs[follower] = leader_log[:length]
    return logs


def _draw_cluster(rng: ProblemRandom) -> tuple[dict[str, str], list[str]]:
    """Draw the log of each server, and the servers that stay down."""
    logs = _draw_logs(rng, terms=3)
    offset = rng.randint(1, 6)
    logs = [_later_by(log, offset) for log in logs]
    # If all servers ran, the three best logs would always be the answer.
    down = rng.sample(SERVERS, rng.choice((0, 0, 1, 1, 2)))
    return dict(zip(SERVERS, logs, strict=True)), down


@balanced("the last term decides", "the length decides", "logs are equal", cases=3)
def who_can_win(rng: ProblemRandom) -> Problem | None:
    """Who can win the next election?"""
    logs, down = _draw_cluster(rng)
    last_terms = {log[-1] for log in logs.values()}
    fewest_different_logs = 4
    if len(set(logs.values())) < fewest_different_logs or len(last_terms) < 2:
        return None  # The logs are too much alike to make a good problem.
    run = start_run(list(logs.values()))
    run.do(*(f"crash {server}" for server in down))
    running = {server: log for server, log in logs.items() if server not in down}
    voters = {candidate: _collect_votes(run, candidate) for candidate in running}
    can_win = {server: run[server].is_majority(voters[server]) for server in running}

    votes = [f"{server} ← {listed(voters[server])}" for server in running]
    reason = tr(
        "A voter compares the terms of the last entries first, and the lengths of the "
        "logs only if those terms are equal. A candidate needs three votes to win. "
        "Each candidate can get votes from these servers: {votes}.",
        votes=listed(votes, "; "),
    )
    cells = {server: log_text(log) for server, log in logs.items()}
    for server in down:
        cells[server] = listed([cells[server], tr("it stays down")])
    # Each server is an option, and those that can win are the right ones.
    right, options, may_tick_several = ticked(can_win)
    return Problem(
        run,
        given=_introduction(
            tr(
                "Five Raft servers have the logs shown below, and there is currently "
                "no leader."
            )
        ),
        table=[(tr("Server"), tr("Log")), *cells.items()],
        question=tr(
            "Any message may be lost. Which servers could become the next leader?"
        ),
        reason=reason,
        right=right,
        options=options,
        several=may_tick_several,
        mistakes=_election_mistakes(running),
        branches=_branches_of_election(running, winners=right),
    )


def _branches_of_election(logs: dict[str, str], winners: list[str]) -> set[str]:
    """Name the comparisons on which the weakest winner's place depends."""
    weakest = min(winners, key=lambda server: _recency(logs[server]))
    own_log = logs[weakest]
    branches = set()
    for server, log in logs.items():
        if server == weakest:
            continue
        if log == own_log:
            branches.add("logs are equal")
        elif log[-1] == own_log[-1]:
            branches.add("the length decides")
        elif (log[-1] > own_log[-1]) != (len(log) > len(own_log)):
            branches.add("the last term decides")
    return branches


def _collect_votes(run: Run, candidate: str) -> list[str]:
    """Let a server stand for election, and return the servers that vote for it."""
    run.do(f"fire {candidate} ElectionTimeout")
    run.do(*run.arrivals(sender=candidate))
    running = [server for server in SERVERS if server in run.world.processes]
    voters = [server for server in running if run[server].voted_for == candidate]
    # The replies are lost, so that nobody leads and the next candidate can try.
    run.lose_all()
    text = "{node} receives votes from {voters}."
    run.note(tr(text, node=candidate, voters=listed(voters)))
    return voters


def _election_mistakes(logs: dict[str, str]) -> dict[str, list[str]]:
    """For each misconception about elections, the servers that could win by it."""

    def winners(rank_of: Callable[[str], Any], votes_needed: int) -> list[str]:
        """Who can win, if a voter rejects only logs that rank below its own."""
        ranks = [rank_of(log) for log in logs.values()]
        elected = []
        for server, log in logs.items():
            votes = sum(rank_of(log) >= voter_rank for voter_rank in ranks)
            if votes >= votes_needed:
                elected.append(server)
        return elected

    only_the_best = tr("Only the server with the most up-to-date log can win.")
    only_length = tr("The longer log is always the more up-to-date one.")
    only_last_term = tr(
        "Only the term of a log's last entry matters, not the log's length."
    )
    without_own_vote = tr("A candidate's own vote does not count.")
    return {
        only_the_best: winners(_recency, votes_needed=len(logs)),
        only_length: winners(len, votes_needed=3),
        only_last_term: winners(lambda log: log[-1], votes_needed=3),
        without_own_vote: winners(_recency, votes_needed=4),
    }


# -- what may this leader commit? ------------------------------------------------------


@balanced("an earlier term", "a part of its own term", "the whole log", cases=4)
def what_is_committed(rng: ProblemRandom) -> Problem:
    """What may this leader commit?"""
    leader = rng.choice(SERVERS)
    # A log is a string with the term of each entry. The leader begins with this one.
    inherited_log = "1" * rng.randint(1, 2) + "2" * rng.randint(1, 2)
    run = _replicate_partly(rng, leader, inherited_log)
    logs = {server: _log_of(run, server) for server in SERVERS}
    last_index = len(logs[leader])
    commit_index = run[leader].commit_index

    table = _table_of_logs(logs)
    situation = tr(
        "The table shows the logs of five Raft servers. The leader's commit index "
        "was 0 when it was elected."
    )
    question = tr(
        "The leader has learned which of its entries each follower stores. What "
        "is its commit index now?"
    )
    term = run[leader].current_term
    table.append(("Leader", tr("{node} in term {term}", node=leader, term=term)))
    extremes = {0: "an earlier term", last_index: "the whole log"}
    return Problem(
        run,
        given=_introduction(situation),
        table=table,
        question=question,
        reason=_explain_commit(logs, leader, commit_index),
        right=[str(commit_index)],
        options=[str(index) for index in range(last_index + 1)],
        mistakes=_commit_mistakes(logs, leader, len(inherited_log)),
        branches=[extremes.get(commit_index, "a part of its own term")],
    )


def _explain_commit(logs: dict[str, str], leader: str, commit_index: int) -> str:
    # For each server, the index up to which it has the leader's entries.
    matches = {
        server: _common_length(logs[leader], log) for server, log in logs.items()
    }
    majority_index = _reached_by(3, list(matches.values()))
    holders = [server for server in SERVERS if matches[server] >= majority_index]
    observation = tr(
        "The last of the leader's entries that a majority stores is entry {index}, "
        "which is on {holders}. It was created in term {term}.",
        index=majority_index,
        holders=listed(holders),
        term=logs[leader][majority_index - 1],
    )
    if commit_index > 0:
        verdict = tr(
            "That is {node}'s current term, so the entry is committed, along with all "
            "the entries before it.",
            node=leader,
        )
    else:
        verdict = tr(
            "That is an earlier term, so the leader can't commit anything by counting "
            "the entry's replicas."
        )
    return joined([observation, verdict])


def _replicate_partly(rng: ProblemRandom, leader: str, inherited_log: str) -> Run:
    """Let a server win an election, and copy some new entries to some followers.

    The `inherited_log` of that server has the terms 1 and 2, as in "1122". The run
    moves all logs into later terms.
    """
    new_entry_count = rng.randint(1, 3)
    # One follower has entries of term 3, and one may have more of term 2 than the
    # leader has. The other two have a prefix of the leader's log.
    rival_log = inherited_log[: inherited_log.index("2")] + "3" * rng.randint(1, 4)
    stale_log = inherited_log + "2" * rng.randint(2, 3)
    unshuffled_logs = [
        rival_log,
        rng.choice((stale_log, inherited_log)),
        inherited_log[:-1],
        inherited_log[: rng.randint(1, 2)],
    ]
    followers = [server for server in SERVERS if server != leader]
    logs = dict(zip(followers, rng.sample(unshuffled_logs, 4), strict=True))
    logs[leader] = inherited_log

    offset = rng.randint(0, 5)
    run = start_run([_later_by(logs[server], offset) for server in SERVERS])
    run.do(f"fire {leader} ElectionTimeout")
    voters = [server for server in followers if inherited_log.startswith(logs[server])]
    for voter in voters[:2]:  # with its own vote, the leader has three of five
        _exchange(run, leader, voter)

    # How many of the new entries each follower gets. With -1, its log stays as it is.
    quotas = {follower: rng.randint(-1, new_entry_count) for follower in followers}
    # The leader appends its new entries one by one. A follower is brought up to date at
    # the moment when the leader has exactly that follower's quota of them.
    for count in range(new_entry_count + 1):
        if count > 0:
            run.do(f"submit {leader} Submit(b'x{count}')")
        for follower, quota in quotas.items():
            if quota == count:
                _replicate(run, leader, follower)
        run.lose_all()
    run.skip_to_here()  # a replay of the problem begins with this state
    return run


def _reached_by(count: int, indexes: list[int]) -> int:
    """The highest index that at least `count` of these indexes reach.

    For example, three of ``[5, 1, 4, 2, 4]`` reach index 4.
    """
    return sorted(indexes, reverse=True)[count - 1]


def _commit_mistakes(
    logs: dict[str, str], leader: str, inherited_count: int
) -> dict[str, list[str]]:
    """For each misconception about the commit rule, the commit index that it gives.

    The leader's first `inherited_count` entries are of earlier terms.
    """
    leader_log = logs[leader]
    matches = [_common_length(leader_log, log) for log in logs.values()]
    lengths = [min(len(leader_log), len(log)) for log in logs.values()]
    majority_index = _reached_by(3, matches)

    def if_of_own_term(index: int) -> int:
        return index if index > inherited_count else 0

    any_term = tr(
        "An entry is committed once a majority stores it, regardless of its term."
    )
    without_own_copy = tr("The leader's own copy does not count.")
    by_length = tr("A follower whose log is long enough has the entry.")
    whole_log = tr(
        "Committing one entry from the leader's own term commits its entire log."
    )
    commit_indexes = {
        any_term: majority_index,
        without_own_copy: if_of_own_term(_reached_by(4, matches)),
        by_length: if_of_own_term(_reached_by(3, lengths)),
        whole_log: len(leader_log) if majority_index > inherited_count else 0,
    }
    return {mistake: [str(index)] for mistake, index in commit_indexes.items()}


# -- which logs can occur together? ----------------------------------------------------


def _try_to_reach(s1_log: str, s2_log: str) -> Run:
    """Play a run that tries to give s1 and s2 these logs, such as "1124" and "1133".

    In each term, the server that needs more entries of that term is elected with the
    vote of s3, whose log stays empty. It appends its entries, and copies those that the
    other one needs. A term has only one leader, so if this run does not lead to the two
    logs, no run does.
    """
    run = start_run(["", "", ""])
    wanted = {"s1": s1_log, "s2": s2_log}
    for term in sorted(set(s1_log + s2_log)):
        if s1_log.count(term) >= s2_log.count(term):
            leader, follower = "s1", "s2"
        else:
            leader, follower = "s2", "s1"
        if run[leader].leads:
            # A leader has no election timer. After a restart it can stand again.
            run.do(f"crash {leader}", f"recover {leader}")
        while run[leader].current_term < int(term):
            run.lose_all()
            run.do(f"fire {leader} ElectionTimeout")
        _exchange(run, leader, "s3")

        for _ in range(wanted[leader].count(term)):
            index = run[leader].last_log_index + 1
            run.do(f"submit {leader} Submit(b'{term}.{index}')")
            # The slice is empty if the follower's log is to end before this index.
            follower_needs_entry = wanted[follower][index - 1 : index] == term
            if follower_needs_entry:
                _replicate(run, leader, follower)
        run.lose_all()
    return run


@cache  # The runs are slow, and the same few hundred pairs come up again and again.
def _can_occur_together(s1_log: str, s2_log: str) -> bool:
    """Whether the real protocol can give these logs to s1 and s2 at the same time."""
    run = _try_to_reach(s1_log, s2_log)
    return _log_of(run, "s1") == s1_log and _log_of(run, "s2") == s2_log


def _why_impossible(s1_log: str, log: str) -> str:
    """Explain why a log cannot occur beside that of s1.

    After their common prefix, both logs have entries of the same term. But one leader
    wrote all entries of that term, so the logs would have to agree up to those entries.
    """
    common = _common_length(s1_log, log)
    shared_terms = [term for term in log[common:] if term in s1_log[common:]]
    term = shared_terms[0]
    first_index = log.index(term) + 1
    first_index_at_s1 = s1_log.index(term) + 1
    if first_index == first_index_at_s1:
        text = (
            "{log} has term {term} at index {here}, as s1 does, but the two logs "
            "differ before that index."
        )
        return tr(text, log=log_text(log), term=term, here=first_index)
    return tr(
        "The entries from term {term} begin at index {here} in {log}, but at index "
        "{there} in s1's log.",
        log=log_text(log),
        term=term,
        here=first_index,
        there=first_index_at_s1,
    )


def _draw_other_logs(rng: ProblemRandom, s1_log: str) -> list[str]:
    """Draw five logs: a prefix of this one, and four that begin as it does."""
    logs = []
    for prefix_length in rng.choices(range(1, 4), k=4):
        prefix = s1_log[:prefix_length]
        # Two entries follow the prefix, with terms that don't fall. A term that s1 also
        # has is more likely, because only such a term can make a log impossible.
        terms_at_s1 = s1_log[prefix_length - 1 :]
        higher_terms = "12345"[int(prefix[-1]) :]
        suffix = rng.choices(terms_at_s1 * 2 + higher_terms, k=2)
        logs.append(prefix + "".join(sorted(suffix)))
    plain_prefix = s1_log[: rng.randint(2, 3)]
    return rng.sample([plain_prefix, *logs], 5)


def _branch_of_log(s1_log: str, log: str) -> str:
    """Name the reason why a log can or cannot occur beside that of s1."""
    common = _common_length(s1_log, log)
    own_rest, rest = s1_log[common:], log[common:]
    if not own_rest or not rest:
        return "a prefix"
    if set(own_rest).isdisjoint(rest):
        return "they diverge"
    agree_again = any(one == other for one, other in zip(own_rest, rest, strict=False))
    return "against Log Matching" if agree_again else "a term begins twice"


@balanced(
    "a prefix", "they diverge", "against Log Matching", "a term begins twice", cases=2
)
def which_logs_can_occur(rng: ProblemRandom) -> Problem | None:
    """Which logs can occur beside this one?"""
    s1_log = "1" + "".join(sorted(rng.choices("1234", k=3)))
    logs = _draw_other_logs(rng, s1_log)
    if len({s1_log, *logs}) < 6 or len(set(s1_log)) < 3:
        return None  # Two logs are equal, or s1 has too few different terms.
    branches = {_branch_of_log(s1_log, log) for log in logs}
    if branches <= {"a prefix", "they diverge"}:
        return None  # All five logs can occur, so there is nothing to find.
    return _ask_which_logs(s1_log, logs)._replace(branches=branches)


def _ask_which_logs(s1_log: str, logs: list[str]) -> Problem:
    letters = dict(zip(logs, "ABCDE", strict=True))
    possible_logs = [log for log in logs if _can_occur_together(s1_log, log)]
    # The problem shows one run. We prefer one in which the two logs really diverge.
    diverging_logs = [log for log in possible_logs if not s1_log.startswith(log)]
    preferred_logs = diverging_logs or possible_logs
    run = _try_to_reach(s1_log, preferred_logs[0])

    situation = tr(
        "A cluster of three Raft servers has been through several elections, crashes "
        "and lost messages."
    )
    table = [("", tr("Log")), ("s1", log_text(s1_log))]
    table += [(letters[log], log_text(log)) for log in logs]
    question = tr(
        "Suppose that s1 has the log in the first row. Which of the logs A to E could "
        "s2 have at the same time?"
    )
    rule = tr(
        "A term has only one leader, and a server that stores one of that leader's "
        "entries also stores everything that precedes the entry in the leader's log."
    )
    reasons = [_why_impossible(s1_log, log) for log in logs if log not in possible_logs]
    is_possible = {letters[log]: log in possible_logs for log in logs}
    # Each letter is an option, and those of the possible logs are the right ones.
    right, options, may_tick_several = ticked(is_possible)
    return Problem(
        run,
        given=_introduction(situation),
        table=table,
        question=question,
        reason=joined([rule, *reasons]),
        right=right,
        options=options,
        several=may_tick_several,
        mistakes=_log_mistakes(s1_log, letters),
    )


def _log_mistakes(s1_log: str, letters: dict[str, str]) -> dict[str, list[str]]:
    """For each misconception, the letters of the logs that it allows beside s1's."""

    def one_is_prefix(log: str) -> bool:
        return s1_log.startswith(log) or log.startswith(s1_log)

    def satisfies_log_matching(log: str) -> bool:
        """Whether the two logs never agree again after their first difference."""
        common = _common_length(s1_log, log)
        later_pairs = zip(s1_log[common:], log[common:], strict=False)
        return all(s1_term != term for s1_term, term in later_pairs)

    only_prefixes = tr("Given any two logs, one is always a prefix of the other.")
    any_log = tr("Any log can occur as long as its terms never decrease.")
    matching = tr("Two logs can occur together whenever they satisfy Log Matching.")
    return {
        only_prefixes: [letters[log] for log in letters if one_is_prefix(log)],
        any_log: list(letters.values()),
        matching: [letters[log] for log in letters if satisfies_log_matching(log)],
    }


# -- what does a follower do? ----------------------------------------------------------

KeptSuffix = Literal["all", "none", "unless conflict"]
"""Which of its entries after the new ones a follower keeps. The last is Raft's rule."""


def _predict(
    log: str,
    request: AppendEntries,
    *,
    checks_term: bool = True,
    keeps: KeptSuffix = "unless conflict",
    limits_commit: bool = True,
) -> str:
    """The answer of a student who believes in a follower with these rules.

    The defaults are Raft's rules. With `checks_term`, the follower compares the term of
    the previous entry. With `limits_commit`, it commits only as far as the request
    reaches, and otherwise as far as its log does.
    """
    previous_index = request.prev_log_index
    if checks_term and log[previous_index - 1] != str(request.prev_log_term):
        return tr("it rejects the request")
    new_entries = _terms_of(request.entries)
    last_new_index = previous_index + len(new_entries)
    has_conflict = not log[previous_index:].startswith(new_entries)

    new_log = log[:previous_index] + new_entries
    if keeps == "all" or (keeps == "unless conflict" and not has_conflict):
        new_log += log[last_new_index:]
    commit_limit = last_new_index if limits_commit else len(new_log)
    return _follower_state(new_log, min(request.leader_commit, commit_limit))


def _follower_state(log: str, commit_index: int) -> str:
    return tr("log {log}, commit index {index}", log=log_text(log), index=commit_index)


@balanced("it refuses", "an entry conflicts", "nothing conflicts", cases=4)
def what_the_follower_does(rng: ProblemRandom) -> Problem:
    """What does a follower do with this AppendEntries?"""
    log, leader_log, request = _draw_logs_and_request(rng)
    situation = tr(
        "Follower s2 has commit index 0. It receives the following AppendEntries "
        "request from the leader of a new term."
    )

    # Only s2 runs Raft. s1 is a stand-in, which sends whatever is submitted to it.
    run = start_run([leader_log, log, leader_log], ", alone=s2")
    run.do(
        f"submit s1 {render(request)}",
        "deliver s1 -> s2 AppendEntries",
        "deliver s2 -> s1 AppendEntriesReply",
    )
    new_log = _log_of(run, "s2")
    reply = run.received("s1")[-1]
    if reply.success:
        answer = _follower_state(new_log, run["s2"].commit_index)
        branch = "nothing conflicts" if new_log == log else "an entry conflicts"
    else:
        answer = tr("it rejects the request")
        branch = "it refuses"

    options = _follower_options(log, request)
    return Problem(
        run,
        given=_introduction(situation),
        table=_table_of_request(log, request),
        question=tr(
            "Does s2 reject the request? If not, what are its log and commit index "
            "afterward?"
        ),
        reason=_explain_reply(log, new_log, request, reply),
        right=[answer],
        options=rng.sample(options, len(options)),
        mistakes=_follower_mistakes(log, request),
        branches=[branch],
    )


def _table_of_request(log: str, request: AppendEntries) -> Table:
    return [
        ("", ""),
        (tr("Log of {node}", node="s2"), log_text(log)),
        ("prevLogIndex", request.prev_log_index),
        ("prevLogTerm", request.prev_log_term),
        ("entries", log_text(_terms_of(request.entries))),
        ("leaderCommit", request.leader_commit),
    ]


def _draw_logs_and_request(rng: ProblemRandom) -> tuple[str, str, AppendEntries]:
    """Draw the logs of a follower and a leader, and a request from the leader's log.

    After a common prefix, the logs go on in different terms. Either may be the later.
    """
    # The lengths are drawn first, so that they do not tell where the logs diverge.
    previous_index = rng.randint(3, 5)
    length = previous_index + rng.randint(3, 4)
    common_length = previous_index + rng.choice((-1, -1, 0, 1, 2, 2))

    first_term, *later_terms = sorted(rng.sample("12345678", 4))
    first_count = rng.randint(1, common_length - 1)
    prefix = (first_term * first_count).ljust(common_length, later_terms[0])
    follower_term, leader_term = rng.sample(later_terms, 2)
    log = prefix.ljust(length, follower_term)
    leader_log = prefix.ljust(length, leader_term)

    entries = _entries_after(leader_log, previous_index, rng.randint(1, 2))
    request = AppendEntries(
        int(later_terms[-1]) + 1,
        previous_index,
        int(leader_log[previous_index - 1]),
        entries,
        rng.randint(previous_index + 1, length),
    )
    return log, leader_log, request


def _entries_after(log: str, previous_index: int, count: int) -> tuple[Entry, ...]:
    terms = log[previous_index : previous_index + count]
    return tuple(
        Entry(int(term), f"{term}.{index}".encode())
        for index, term in enumerate(terms, previous_index + 1)
    )


def _explain_reply(
    log: str, new_log: str, request: AppendEntries, reply: AppendEntriesReply
) -> str:
    """Explain why s2, which had `log`, has given this reply and now has `new_log`.

    A log is a string with the term of each entry, such as "1124".
    """
    if not reply.success:
        return tr(
            "s2's entry at index {index} has term {own}, not {term}, so s2 rejects "
            "the request and leaves its log unchanged.",
            index=request.prev_log_index,
            own=log[request.prev_log_index - 1],
            term=request.prev_log_term,
        )
    if new_log.startswith(log):
        about_log = tr(
            "None of s2's entries conflicts with a new entry, so s2 deletes nothing."
        )
    else:
        about_log = tr(
            "s2's entry at index {index} conflicts with a new entry, so s2 deletes it "
            "and all the entries that follow it.",
            index=_common_length(log, new_log) + 1,
        )
    about_commit = tr(
        "The request covers the log up to index {last}, so the commit index becomes "
        "min({commit}, {last}).",
        last=reply.index,
        commit=request.leader_commit,
    )
    return joined([about_log, about_commit])


def _follower_options(log: str, request: AppendEntries) -> list[str]:
    """The answers to choose from: a rejection, and each way to accept the request."""
    options = [tr("it rejects the request")]
    # Each option assumes that the follower accepts. It keeps all or none of its entries
    # behind the new ones, and commits only as far as the request reaches, or further.
    suffixes: tuple[KeptSuffix, ...] = ("all", "none")
    for keeps, limits_commit in product(suffixes, (True, False)):
        option = _predict(
            log, request, checks_term=False, keeps=keeps, limits_commit=limits_commit
        )
        if option not in options:
            options.append(option)
    return options


def _follower_mistakes(log: str, request: AppendEntries) -> dict[str, list[str]]:
    """For each misconception about AppendEntries, the answer that it leads to."""
    no_check = tr("A follower accepts a request whenever its log is long enough.")
    always_truncates = tr("A follower always truncates its log after the new entries.")
    never_truncates = tr("A follower overwrites only the entries that conflict.")
    no_limit = tr(
        "A follower commits up to leaderCommit or the end of its log, whichever comes "
        "first."
    )
    return {
        no_check: [_predict(log, request, checks_term=False)],
        always_truncates: [_predict(log, request, keeps="none")],
        never_truncates: [_predict(log, request, keeps="all")],
        no_limit: [_predict(log, request, limits_commit=False)],
    }
