"""Turns: moments of a story at which the learner is one node, and picks its move.

- `files` reads a turn and its moves.
- `moments` replays the story up to the turn, and `viewpoint` draws what the node knows there.
- `outcomes` plays the stored run of a move, and says what that run shows.
- `slides` makes a lecture's slide of a turn.
- `search` finds those runs, starting from the node's `causal_past`, and `checking` tests a turn.

Only an author needs the last three. README.md in the package `steps` explains how to write a turn.
"""
