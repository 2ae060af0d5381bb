"""A learner's own ZooKeeper: the parts of a server, and which of their rules the learner has written.

Begin with `parts`, which lists them, and then read `written`.
"""
