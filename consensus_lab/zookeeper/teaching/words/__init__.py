"""The words of ZooKeeper's stories: what its messages say, and the captions of its rounds.

Begin with `messages`, and then read `captions`.
"""
