"""The stills of archived stories select events by the words on the board, and some of these words have changed."""

_SNAPSHOT = ('"n3 log: snap"', '"n3 log: snapshot"')
_MEMBERS = ('facts = "members"', 'facts = "members follower-members"')

REWORDED = {
    "raft/membership-bug": _MEMBERS,
    "raft/membership-fix": _MEMBERS,
    "raft/figure-8-without-rule": (
        '[1]$", "s2 log: [1]$ #2", "s3 log: [1]$ #2", "s1 log: 1 2 x$", "s5 log: 1 3 y$"',
        '[data]$", "s2 log: [data]$ #2", "s3 log: [data]$ #2", "s1 log: data x$", "s5 log: data y"',
    ),
    "raft/figure-8": ("s3 log: 1 2 x$", "s3 log: data x$"),
    "zab/proposal-discarded": _SNAPSHOT,
    "zab/isolated-leader": _SNAPSHOT,
    "zab/too-much-and-too-little": _SNAPSHOT,
    "zookeeper/lock-answer-lost": ("zk nodes: *c1_*", "zk nodes: *ticket*"),
    "zookeeper/consumer-lost": ('when = "★*"', 'when = "at work"'),
}
"""For each story, a piece of its archived still and the text that means the same on today's board."""


def in_todays_words(story_name: str, still: str) -> str:
    """Return the text of an archived story's still, with patterns that match today's board."""
    if story_name not in REWORDED:
        return still
    earlier, today = REWORDED[story_name]
    return still.replace(earlier, today)
