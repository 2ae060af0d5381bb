"""The requirements of lesson 17: randomized tests of a student's rules.

Raft's rules all work on one state, so a mistake in one of them often shows only in the
next step of another. Hence all exercises are judged in the same way. An `Environment`
puts one server through elections, entries and crashes, and `JudgedServer` compares each
of its steps with a correct server's. An exercise only chooses the number of events and
its `favorites`: the more often it lists an event, the more likely that event is.
"""

from consensus_lab.grading.promises import due
from consensus_lab.grading.promises.judge import LONG
from consensus_lab.grading.promises.short_forms import Short
from consensus_lab.grading.promises.trial import Trial
from consensus_lab.protocols.raft import messages as m
from consensus_lab.protocols.raft.teaching.exercises.environment import (
    Environment,
    fresh_int,
)
from consensus_lab.protocols.raft.teaching.exercises.judged_server import JudgedServer
from consensus_lab.protocols.raft.teaching.words.reports import (
    describe_state,
    explain_commit_rule,
)


def follows_the_highest_term(trial: Trial) -> None:
    """The server adopts a higher term in any role, from any of the four messages."""
    favorites = [Environment.request_votes, Environment.send_votes]
    Environment(trial).play(7, *favorites)


def votes_once_for_an_up_to_date_log(trial: Trial) -> None:
    """The server votes correctly, whoever asks and whatever has happened to its log."""
    favorites = [Environment.request_votes] * 3
    Environment(trial).play(9, *favorites)


def wins_by_a_majority(trial: Trial) -> None:
    """The server counts its votes correctly in one election after another."""
    # `play` runs 7 random events. The more often one is listed, the likelier it is.
    favorites = [
        Environment.send_votes,
        Environment.send_votes,
        Environment.fire_election_timer,
    ]
    Environment(trial).play(7, *favorites)


def takes_the_leaders_entries(trial: Trial) -> None:
    """The server merges the entries of one leader after another into its log."""
    favorites = [
        Environment.send_entries,
        Environment.send_entries,
        Environment.send_entries,
        Environment.fire_election_timer,
    ]
    cluster_sizes = (3, 2, 5)
    Environment(trial, sizes=cluster_sizes).play(7, *favorites)


def takes_a_backlog(trial: Trial) -> None:
    """The server takes a long log, the same again, and then one with another end."""
    node = JudgedServer(trial, size=3, me="s1", no_op=True)
    # A log of LONG (several hundred) entries, all of term 1.
    log = tuple(m.Entry(1, b"x%d" % index) for index in range(LONG))
    committed = LONG - 2
    diverging_log = (*log[:committed], m.Entry(2, None))  # a no-op of term 2
    # Each request has its term, no previous entry (index 0, term 0), and a whole log.
    node.judge_step("s2", m.AppendEntries(1, 0, 0, log, committed))
    node.judge_step("s2", m.AppendEntries(1, 0, 0, log, committed))
    node.judge_step("s3", m.AppendEntries(2, 0, 0, diverging_log, committed))


def knows_what_followers_have(trial: Trial) -> None:
    """As the leader, the server keeps the right indexes after any replies."""
    favorites = [Environment.let_server_lead] * 3
    Environment(trial).play(4, *favorites)


def commits_by_the_rule(trial: Trial) -> None:
    """As the leader, the server commits exactly the entries that the rule allows.

    In a run, a leader asks `may_commit` about few entries, and commits at the first
    yes. So after the run we ask about every entry of its log.
    """
    environment = Environment(trial)
    favorites = [Environment.let_server_lead] * 3
    environment.play(3, *favorites)

    leader = environment.server
    leader.commit_index = 0  # so that every entry is in question again
    # An equal number in a new object catches a rule that compares terms with `is`.
    leader.current_term = fresh_int(leader.current_term)
    # A next index is only a guess. Make it too high, to catch a rule that trusts it.
    leader.next_index = dict.fromkeys(leader.next_index, leader.last_log_index + 1)
    # No real run leads to this edited state, so a failure offers none to replay.
    trial.show(lambda: None)
    if not leader.leads:
        return
    for index in range(1, leader.last_log_index + 1):
        state = Short(leader, describe_state)  # becomes text only after a failure
        trial.given("for index {index}, when {state}", index=index, state=state)
        # Call the student's rule, which must not change any field.
        answer = environment.node.asked("may_commit", index)
        is_on_majority = leader.is_majority(leader.holders_of(index))
        is_safe = is_on_majority and leader.term_at(index) == leader.current_term
        if bool(answer) != is_safe:
            why = explain_commit_rule(leader, index)
            trial.fail(
                "it returned {answer}. {why}",
                due.returns(is_safe),
                answer=Short(answer),
                why=why,
            )
