"""The words of ZAB: what its messages say, and the captions of its board.

Begin with `messages`, and then read `captions`.
"""
