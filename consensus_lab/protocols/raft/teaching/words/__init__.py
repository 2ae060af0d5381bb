"""The words in which the course speaks of Raft.

Begin with `messages`, and then read `captions`.
"""
