"""What must be true of your rules. Read it; you need not change it.

A script is a story, one line for each step. After every step the invariant ONE LEADER must hold. Stories explain, but
try only the cases that their author thought of. So each exercise also has a promise, which `keeps` tries on generated
cases: it plays all other servers, and says what yours must do.
"""

import pytest
from mine import Leader, RequestVote, Stand, Vote, Voted, cast

from consensus_lab.grading.exercise_checks import crash_at_every_point, script
from consensus_lab.grading.promises import pools
from consensus_lab.grading.promises.single_node import SingleNode, pick
from consensus_lab.grading.promises.judge import keeps
from consensus_lab.kernel import CLIENT

points = pytest.mark.points


def votes_for_the_first(trial, others):
    """The promise of exercise 1. Servers ask in any order, and s1 may crash between their questions."""
    s1 = SingleNode(trial, cast(others + 1, server=trial.kind), "s1", slow=True)
    first = None
    for _ in range(5):
        if pick(trial, [False, False, True]):
            s1.restarts()
        asker = pick(trial, s1.others)
        first = first or asker
        turn = s1.hears(asker, RequestVote())
        if asker == first:
            s1.must(turn.receivers(Vote()) == {asker}, "The first server must get the vote, each time that it asks.")
            s1.must(turn.waits(Vote(), Voted(asker)), "The vote must be on disk first, or a crash forgets it.")
        else:
            s1.must(not turn.sent(Vote), f"It has voted for {first}. With a second vote, two servers can lead.")


def leads_with_more_than_half(trial, others):
    """The promise of exercise 2. Votes come in any order, and some come twice."""
    trial.given("with {count} servers", count=others + 1)
    s1 = SingleNode(trial, cast(others + 1, server=trial.kind), "s1")
    s1.hears(CLIENT, Stand())
    voters = {"s1"}
    while 2 * len(voters) <= others + 1:
        early = s1.turn.decided or s1.turn.sent(Leader)
        s1.must(not early, "No more than half have voted for it, so the others could elect another leader.")
        voter = pick(trial, [*(other for other in s1.others if other not in voters), *sorted(voters - {"s1"})[:1]])
        voters.add(voter)
        s1.hears(voter, Vote())
    s1.must(s1.turn.decided == [Leader("s1")], "More than half have voted for it, so it must lead.")
    s1.must(s1.turn.receivers(Leader("s1")) >= set(s1.others), "All other servers must hear who leads.")


class TestVotingServer:
    """When do you give your vote?"""

    @points(1, rubric="progress")
    def test_the_first_server_that_asks_gets_the_vote(self, exercise):
        story = """
            submit s1 Stand
            run until s1 decided Leader(s1)
        """
        script(cast(server=exercise.VotingServer), story)

    @points(2, rubric="safety")
    def test_nobody_votes_twice_not_even_after_a_crash(self, exercise):
        crash_at_every_point(cast(server=exercise.VotingServer))

    @points(1, rubric="safety")
    def test_no_vote_leaves_before_it_is_on_disk(self, exercise):
        story = """
            submit s1 Stand
            sync s1
            deliver s1 -> s3 RequestVote
            crash s3                        # its disk has written nothing yet
            recover s3
            submit s2 Stand
            sync s2
            deliver s2 -> s3 RequestVote    # so it may vote for s2
            run for 1 s
            expect s2 decided Leader(s2)
        """
        script(cast(server=exercise.VotingServer), story)

    @points(1, rubric="safety")
    def test_whoever_asks_only_the_first_gets_the_vote(self, exercise):
        keeps(exercise.VotingServer, votes_for_the_first, others=pools.sizes)


class TestCountingServer:
    """When do you lead?"""

    @points(1, rubric="progress")
    def test_more_than_half_are_enough_and_all_hear_of_it(self, exercise):
        story = """
            submit s1 Stand
            sync s1
            deliver s1 -> s2 RequestVote
            sync s2
            deliver s2 -> s1 Vote           # two votes of three
            expect s1 decided Leader(s1)
            run until s3 decided Leader(s1)
        """
        script(cast(server=exercise.CountingServer), story)

    @points(1, rubric="safety")
    def test_with_any_number_of_servers_it_leads_with_more_than_half(self, exercise):
        keeps(exercise.CountingServer, leads_with_more_than_half, others=pools.sizes)
