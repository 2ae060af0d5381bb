"""A saved run

    consensus-lab run saved_story.py
    pytest saved_story.py
"""

from consensus_lab.scenarios.saved_scenario import story

saved = story(
    r"""
title: A saved run
release: 0.6.0
protocol: three-phase-commit
invariants: AC1, AC2, AC3, AC4, LOCKS, NONBLOCKING

submit coordinator Begin(T1)
deliver coordinator -> p1 CanCommit(T1)
sync p1
deliver coordinator -> p2 CanCommit(T1)
sync p2
deliver p1 -> coordinator Yes(T1)
deliver p2 -> coordinator Yes(T1)
sync coordinator
deliver coordinator -> p1 PreCommit(T1)
sync p1
deliver coordinator -> p2 PreCommit(T1)
sync p2
deliver p1 -> coordinator PreAck(T1)
deliver p2 -> coordinator PreAck(T1)
sync coordinator
deliver coordinator -> p1 Commit(T1)
deliver coordinator -> p2 Commit(T1)
sync p1
sync p2
deliver p1 -> coordinator Ack(T1)
deliver p2 -> coordinator Ack(T1)
sync coordinator
expect coordinator decided Commit(T1)
expect p1 decided Commit(T1)
expect p2 decided Commit(T1)
""",
    __file__,
)


def saved_story() -> None:
    performance = saved.perform()
    assert performance.succeeded, performance.failure or performance.unexpected
