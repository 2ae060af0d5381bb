"""Keeps the passes in a browser when a lesson has changed only in ways that cannot affect a verdict.

A page stores its passes with the lesson's *edition*, a checksum of the template and the tests, and drops them when the
edition changes. An entry here lapses by itself with the next change to its lesson.
"""

SAME_AS = {
    # After 0.12.0, these templates changed only their import lines, and two tests of 16 name their case earlier.
    "79c47876afb9": "009ccb938547",  # 02_three_phase_commit
    "2501c5f5d01b": "e668e15d6b6c",  # 09_sessions
    "109b7f7dfa46": "40cd2a1f8320",  # 12_locks
    "1d8837e2d935": "48343ceb7fd1",  # 16_ensemble
}


def edition_for(checksum: str) -> str:
    return SAME_AS.get(checksum, checksum)
