"""The words with which screens describe a vote.

Begin with `messages`, and then read `captions`.
"""
