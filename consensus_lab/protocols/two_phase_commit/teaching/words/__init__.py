"""The words for the messages and steps of two-phase commit.

Begin with `messages`, and then read `captions`.
"""
