"""Beginnings of stories that several files use."""

P1_PROPOSES = """
    pause p2
    submit p1 Propose
    run until p1.state = PROPOSING
"""
ONE_VOTE_FOR_THE_FIRST = f"""
    {P1_PROPOSES}
    deliver p1 -> a1 Accept         # a1 votes in ballot 1.p1
    drop p1 -> a2 Accept
    drop p1 -> a3 Accept
    crash p1
    run for 0.1 s
    pause a1
    resume p2
"""
RED_IS_CHOSEN = """
    pause p2
    submit p1 Propose
    run until l1 decided red
    resume p2
    run for 30 s
    expect l2 decided red
    expect p2.chosen = red
"""
