"""Turns: moments of a story at which the learner is one node, and picks its move.

Begin with `files`. In this turn, a participant has voted yes and heard nothing since:

    >>> from consensus_lab.course.turns.files import load_turn
    >>> from consensus_lab.course.turns.moments import moment_of
    >>> from consensus_lab.course.turns.outcomes import outcome_of
    >>> turn = load_turn("two-phase-commit/in-doubt")
    >>> moment = moment_of(turn)
    >>> for move in turn.moves:
    ...     print(f"{move.name}: {outcome_of(moment, move).verdict}")
    commit: This move can do harm.
    abort: This move can do harm.
    ask: This is the protocol's move.

- `files` reads a turn and its moves.
- `moments` replays the story up to the turn, and `viewpoint` draws what the node knows there.
- `outcomes` plays the stored run of a move, and says what that run shows.
- `slides` makes a lecture's slide of a turn.
- `search` finds those runs, starting from the node's `causal_past`, and `checking` tests a turn.

Only an author needs the last three. README.md in the package `steps` explains how to write a turn.
"""
