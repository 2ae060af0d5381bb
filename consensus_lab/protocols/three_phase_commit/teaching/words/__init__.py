"""The words for the messages and steps of three-phase commit.

Begin with `messages`, and then read `captions`.
"""
