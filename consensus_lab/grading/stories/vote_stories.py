"""The longer stories in the tests of lessons 03 to 05, in which a node must tell an old vote from a new one."""

from consensus_lab.grading.stories.prediction_stories import SLOTS_1_AND_3_ARE_CHOSEN

TWO_OLD_VOTES_AND_A_NEW_ONE = """
    pause p2
    submit p1 Propose
    run until p1.state = PROPOSING
    drop p1 -> a3 Accept
    drop p1 -> a4 Accept
    drop p1 -> a5 Accept
    crash p1
    run for 0.1 s                       # a1 and a2 vote for red in ballot 1.p1
    pause a1
    pause a2
    resume p2
    run until l1 decided blue           # a3, a4 and a5 vote for blue in ballot 1.p2
    drop p2 -> a1 Accept
    drop p2 -> a2 Accept
    resume a1
    resume a2
    pause a4
    pause a5
    recover p1
    submit p1 Propose(green)            # p1 hears of red twice, and of blue once
    run for 30 s
    expect p1.chosen = blue
"""
"""For Paxos with five acceptors."""

TWO_BALLOTS_OF_ONE_NUMBER = """
    cut s1 -> s3                        # s3 never hears of ballot 1.s1
    cut s1 -> s5
    run until s1.state = LEADING
    cut s1 -> s4
    submit c1 Call(Put(key=x, value=red))
    run for 0.1 s                       # s1 and s2 vote for red
    pause c1
    pause s1
    pause s2
    cut s3 -> s1
    cut s3 -> s2
    fire s3 LeaderSilent
    submit c2 Call(Put(key=x, value=blue))
    run until s3.applied = 1            # s3, s4 and s5 vote for blue in ballot 1.s3
    expect s3.ballot = Ballot(1, s3)
    pause c2
"""
"""For Multi-Paxos with five servers, like the next two."""

THE_NEXT_LEADER_HEARS_OF_BOTH = f"""
    {TWO_BALLOTS_OF_ONE_NUMBER}
    cut s3 -> s4
    crash s3
    pause s5
    resume s2
    fire s2 LeaderSilent
    run for 0.1 s                       # s2 hears of red from itself, and of blue from s4
    resume s1                           # and of red from s1
    run until s2.applied = 1
    expect s2.store = {{x: blue}}
"""
A_VOTER_FOR_RED_HEARS_OF_THE_COMMIT = f"""
    {TWO_BALLOTS_OF_ONE_NUMBER}
    heal s3 -> s2
    drop s3 -> s2 Accept                # s2 never gets the proposal of blue
    resume s2
    run until s2.applied = 1
    expect s2.store = {{x: blue}}
"""

A_NO_OP_IS_CHOSEN_OVER_A_COMMAND = f"""
    {SLOTS_1_AND_3_ARE_CHOSEN}
    sync s1                             # only s1 has a vote in slot 2
    pause c2
    crash s1
    fire s2 LeaderSilent
    run until s2.applied = 3            # a no-op is chosen there
    cut s2 -> s3
    crash s2
    recover s1
    fire s3 LeaderSilent                # s3 hears of both
    run until s3.applied = 3
    expect s3.store = {{x: red, z: blue}}
"""
"""For Multi-Paxos with three servers and three clients."""

THE_OLD_LEADER_FOLLOWS_ANOTHER = """
    run
    crash n5
    deliver n5 -> n4 Disconnected
    deliver n4 -> n1 Notification
    deliver n4 -> n2 Notification
    deliver n4 -> n3 Notification       # all three answer that they follow n5
    pause n4
    run for 1 s                         # then they elect another leader
    recover n5
    run until n5.state = FOLLOWING
    cut n1 -> n4
    cut n2 -> n4
    cut n3 -> n4
    resume n4
    run for 2 s                         # n5 tells n4 that it follows
    heal all
    deliver n1 -> n4 Notification       # the three old answers arrive
    deliver n2 -> n4 Notification
    deliver n3 -> n4 Notification
    expect n4.state = LOOKING
"""
"""For an election among five servers."""
