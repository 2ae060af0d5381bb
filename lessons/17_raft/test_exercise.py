"""The tests for this lesson. You can read them, but you don't need to change them.

A script describes a run, with one step per line. `storm` runs many seeds with random
faults, in which servers crash and messages are lost, delayed or duplicated. The
invariants (see the README) must hold after every step of a script or a storm. When a
test fails, it reports the rule, the step and the reason, and it saves a trace that you
can open.

`keeps` checks a rule against its promise in the README, using generated cases that are
the same every time.
"""

import pytest
from consensus_lab.check import explore
from consensus_lab.check.claims import Always
from consensus_lab.grading.exercise_checks import script, storm, trace_of
from consensus_lab.grading.predictions import foretold
from consensus_lab.grading.promises.judge import keeps, works_off
from consensus_lab.grading.schedules import Game, played
from consensus_lab.grading.stories import Predictions
from consensus_lab.protocols.raft import cast
from consensus_lab.protocols.raft.invariants import election_safety, leader_completeness
from consensus_lab.protocols.raft.teaching.exercises import requirements as promises

points = pytest.mark.points

STORIES = Predictions("17_raft")
S1_IS_ELECTED = """
    fire s1 ElectionTimeout
    sync s1
    deliver s1 -> s2 RequestVote
    sync s2
    deliver s2 -> s1 RequestVoteReply
"""
S2_REFUSES_THE_HEARTBEAT = """
    deliver s1 -> s2 AppendEntries
    deliver s2 -> s1 AppendEntriesReply
"""


def servers(logs="", **others):
    """Make servers without clients, and without the no-op of a new leader.

    `logs` has the terms of each server's entries. With "12 - 1", s1 has entries of the
    terms 1 and 2, s2 has no entry, and s3 has one entry of term 1.
    """
    return cast(clients=0, commands=0, no_op=False, logs=tuple(logs.split()), **others)


def game(name, players, beginning, invariant, **bound):
    """Make a game that starts after the script `beginning`.

    You win it by violating the invariant, with no more faults than `bound` allows.
    """
    search = explore(players, **bound).after(trace_of(players, beginning))
    return Game(name, search, Always((invariant,)))


GAMES = (
    game(
        "two leaders by servers that forget their vote",
        servers(variant="forgets-vote"),
        f"""
            {S1_IS_ELECTED}
            drop s1 -> s2 AppendEntries
            drop s1 -> s3 AppendEntries
            drop s1 -> s3 RequestVote
        """,
        election_safety,
        crashes=1,
        timeouts=1,
    ),
    game(
        "a lost entry by leaders that commit old terms",
        servers("1 - 2", variant="commits-old-terms"),
        f"""
            {S1_IS_ELECTED}
            {S2_REFUSES_THE_HEARTBEAT}
            deliver s1 -> s3 RequestVote
            sync s3
            deliver s3 -> s1 RequestVoteReply
            drop s1 -> s3 AppendEntries
        """,
        leader_completeness,
        timeouts=1,
    ),
)


class TestForecast:
    """A message is about to arrive. What does the server do with it?"""

    @points(1, rubric="understanding")
    @pytest.mark.parametrize("name", STORIES)
    def test_you_predict_what_the_server_does(self, exercise, name):
        foretold(exercise.Forecast(), STORIES[name])


class TestModestServer:
    """Every message carries a term. What do you do with it before anything else?"""

    @points(1, rubric="progress")
    def test_a_server_can_vote_again_in_the_next_term(self, exercise):
        story = """
            fire s1 ElectionTimeout
            sync s1
            deliver s1 -> s2 RequestVote
            fire s3 ElectionTimeout
            sync s3
            drop s3 -> s2 RequestVote
            fire s3 ElectionTimeout
            sync s3
            deliver s3 -> s2 RequestVote
            expect s2.current_term = 2
            expect s2.voted_for = s3
        """
        script(servers(server=exercise.ModestServer), story)

    @points(2, rubric="safety")
    def test_a_leader_that_was_cut_off_steps_down(self, exercise):
        story = f"""
            {S1_IS_ELECTED}
            partition s1 | s2 s3
            run for 3 s
            heal all
            run until s1.state = FOLLOWER
        """
        script(servers(server=exercise.ModestServer), story)

    @points(2, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """In any state it follows a higher term, and no other"""
        keeps(exercise.ModestServer, promises.follows_the_highest_term)


class TestVoter:
    """A candidate asks for your vote. When do you grant it?"""

    @points(1, rubric="progress")
    def test_the_first_candidate_is_elected(self, exercise):
        story = f"{S1_IS_ELECTED}expect s1.state = LEADER"
        script(servers(server=exercise.Voter), story)

    @points(1, rubric="safety")
    def test_a_vote_survives_a_crash(self, exercise):
        story = f"""
            {S1_IS_ELECTED}
            crash s2
            recover s2
            fire s3 ElectionTimeout
            sync s3
            deliver s3 -> s2 RequestVote
            expect s2.voted_for = s1
        """
        script(servers(server=exercise.Voter), story)

    @points(1, rubric="safety")
    def test_a_long_log_of_an_old_term_does_not_win(self, exercise):
        """A long log from an old term does not win"""
        story = f"{S1_IS_ELECTED}expect s1.state = CANDIDATE"
        script(servers("1111 12 12", server=exercise.Voter), story)

    @points(3, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """For any candidates and logs it votes exactly when it may"""
        keeps(exercise.Voter, promises.votes_once_for_an_up_to_date_log)


class TestCandidate:
    """You have not heard from a leader for a while. How do you become one?"""

    @points(1, rubric="progress")
    def test_after_a_split_vote_a_leader_is_elected(self, exercise):
        story = """
            fire s1 ElectionTimeout
            fire s2 ElectionTimeout
            fire s3 ElectionTimeout
            run for 5 s
            expect s1.commit_index = 1
        """
        script(cast(clients=0, commands=0, server=exercise.Candidate), story)

    @points(2, rubric="safety")
    def test_a_vote_of_an_earlier_term_does_not_count(self, exercise):
        """A vote from an earlier term does not count"""
        story = """
            fire s1 ElectionTimeout
            sync s1
            deliver s1 -> s2 RequestVote
            sync s2
            fire s1 ElectionTimeout
            deliver s2 -> s1 RequestVoteReply
            expect s1.state = CANDIDATE
        """
        script(servers(server=exercise.Candidate), story)

    @points(3, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """In any cluster, it becomes the leader exactly when a majority has voted for
        it in its term
        """
        keeps(exercise.Candidate, promises.wins_by_a_majority)


class TestFollower:
    """A leader sends you entries. Which do you accept, and which of yours do you
    delete?
    """

    @points(1, rubric="progress")
    def test_short_and_wrong_logs_are_repaired(self, exercise):
        story = f"""
            {S1_IS_ELECTED}
            submit s1 Submit(b"a")
            run for 1 s
            expect s2.commit_index = 4
            expect s3.commit_index = 4
            expect s3.last_log_index = 4
        """
        script(servers("133 1 12222", server=exercise.Follower), story)

    @points(1, rubric="safety")
    def test_a_heartbeat_is_checked_like_any_request(self, exercise):
        nothing_matches = "expect s1.match_index = {s2: 0, s3: 0}"
        story = S1_IS_ELECTED + S2_REFUSES_THE_HEARTBEAT + nothing_matches
        script(servers("12 11 12", server=exercise.Follower), story)

    @points(1, rubric="safety")
    def test_a_late_request_deletes_nothing(self, exercise):
        story = f"""
            {S1_IS_ELECTED}
            drop s1 -> s2 AppendEntries
            submit s1 Submit(b"a")
            submit s1 Submit(b"b")
            sync s1
            deliver s1 -> s2 AppendEntries(1, 0, 0, (Entry(1, b"a"), Entry(1, b"b")), 0)
            deliver s1 -> s2 AppendEntries
            expect s2.last_log_index = 2
        """
        script(servers(server=exercise.Follower), story)

    @points(4, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """It keeps its promise for any logs, and for requests in any order"""
        keeps(exercise.Follower, promises.takes_the_leaders_entries, cases=200)
        works_off(exercise.Follower, promises.takes_a_backlog)
        storm(cast(commands=3, server=exercise.Follower), seeds=4, steps=300)


class TestCountingLeader:
    """A follower replies to your entries. What do you know about its log now?"""

    @points(1, rubric="progress")
    def test_it_goes_back_until_the_logs_match(self, exercise):
        story = f"""
            {S1_IS_ELECTED}
            submit s1 Submit(b"a")
            run for 1 s
            expect s1.match_index = {{s2: 4, s3: 4}}
            expect s1.commit_index = 4
        """
        script(servers("133 1 12222", server=exercise.CountingLeader), story)

    @points(2, rubric="safety")
    def test_a_reply_does_not_vouch_for_a_later_entry(self, exercise):
        story = f"""
            {S1_IS_ELECTED}
            deliver s1 -> s2 AppendEntries
            submit s1 Submit(b"a")
            deliver s2 -> s1 AppendEntriesReply
            expect s1.commit_index = 0
        """
        script(servers(server=exercise.CountingLeader), story)

    @points(3, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """After any replies it counts only what followers have acknowledged"""
        keeps(exercise.CountingLeader, promises.knows_what_followers_have)


class TestCommittingLeader:
    """You know how far each follower's log matches yours. Is this entry committed?"""

    @points(1, rubric="progress")
    def test_two_of_three_servers_are_enough(self, exercise):
        story = f"""
            {S1_IS_ELECTED}
            crash s3
            submit s1 Submit(b"a")
            run for 1 s
            expect s2.commit_index = 2
        """
        script(servers("1 1 1", server=exercise.CommittingLeader), story)

    @points(2, rubric="safety")
    def test_copies_of_an_old_entry_do_not_commit_it(self, exercise):
        """copies of an entry from an earlier term do not commit it (Figure 8 of the
        paper)
        """
        story = f"""
            {S1_IS_ELECTED}
            {S2_REFUSES_THE_HEARTBEAT}
            deliver s1 -> s2 AppendEntries
            sync s2
            deliver s2 -> s1 AppendEntriesReply
            expect s1.commit_index = 0
        """
        script(servers("1 - 2", server=exercise.CommittingLeader), story)

    @points(2, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """In any cluster it commits exactly what the commit rule allows"""
        keeps(exercise.CommittingLeader, promises.commits_by_the_rule)


class TestSaboteur:
    """You pick what happens next. How do you make servers with one wrong rule fail?"""

    @points(2, rubric="adversary", seconds=120)
    @pytest.mark.parametrize("game", GAMES, ids=lambda game: game.name)
    def test_your_schedule_wins_the_game(self, exercise, game, record_property):
        """The game"""
        played(exercise.Saboteur(), game).award(record_property, 2)
