"""The words of the election: what its messages say, and the captions of its board.

Begin with `messages`, and then read `captions`.
"""
