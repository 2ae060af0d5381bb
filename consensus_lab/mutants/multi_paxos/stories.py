"""Beginnings of stories that several files use."""

from consensus_lab.mutants import up_to

LED_BY_S1 = """
    run until s1.state = LEADING
    run until s2.seen = Ballot(1, s1)
    run until s3.seen = Ballot(1, s1)
"""
RED_IS_PROPOSED = f"""
    {LED_BY_S1}
    submit c1 Call(Put(key=x, value=red))
    sync c1
    deliver c1 -> s1 Request
"""
RED_IN_S3_AND_BLUE_CHOSEN = f"""
    {RED_IS_PROPOSED}
    deliver s1 -> s3 Accept             # s3 votes for red in ballot 1
    drop s1 -> s2 Accept
    sync s3
    crash s1
    drop s3 -> s1 Accepted
    pause s3
    recover s1
    fire s2 LeaderSilent
    sync s2
    deliver s2 -> s2 Promise
    deliver s2 -> s1 Prepare
    sync s1
    deliver s1 -> s2 Promise            # s2 leads, and nobody has reported a vote
    submit c2 Call(Put(key=x, value=blue))
    sync c2
    deliver c2 -> s1 Request
    deliver s1 -> c2 Redirect
    deliver c2 -> s2 Request
    deliver s2 -> s1 Accept
    sync s1
    sync s2
    deliver s2 -> s2 Accepted
    deliver s1 -> s2 Accepted           # s1 and s2 have voted for blue in ballot 2: it is chosen in slot 1
    crash s2
    resume s3
    fire s3 LeaderSilent
    sync s3
    drop s3 -> s2 Prepare
"""
SLOT_2_REACHES_NO_SERVER = f"""
    {RED_IS_PROPOSED}
    deliver s1 -> s2 Accept
    drop s1 -> s3 Accept
    submit c2 Call(Put(key=y, value=green))
    sync c2
    deliver c2 -> s1 Request
    drop s1 -> s2 Accept
    drop s1 -> s3 Accept
    submit c3 Call(Put(key=z, value=blue))
    sync c3
    deliver c3 -> s1 Request
    deliver s1 -> s2 Accept
    drop s1 -> s3 Accept
"""
"""s2 gets the proposals for slots 1 and 3, and no server gets the one for slot 2."""
S2_TAKES_OVER = """
    fire s2 LeaderSilent
    sync s2
    deliver s2 -> s2 Promise
    deliver s2 -> s3 Prepare
    sync s3
    deliver s3 -> s2 Promise
"""
ONE_VOTE_OF_FIVE_BESIDE_ITS_OWN = """
    run until s1.state = LEADING
    run for 0.03 s
    submit c1 Call(Put(key=x, value=red))
    sync c1
    deliver c1 -> s1 Request
    deliver s1 -> s2 Accept
    drop s1 -> s3 Accept
    drop s1 -> s4 Accept
    drop s1 -> s5 Accept
    run for 0.15 s
    expect s2.applied = 0
    run for 1 s
    expect s5.applied = 1
"""
BOTH_PROPOSALS_ARE_LOST = f"""
    {RED_IS_PROPOSED}
    drop s1 -> s2 Accept
    drop s1 -> s3 Accept
    run for 2 s
    expect s3.applied = 1
"""
RED = f"{LED_BY_S1} submit c1 Call(Put(key=x, value=red))"
LOST = up_to(BOTH_PROPOSALS_ARE_LOST, "drop s1 -> s3 Accept")
