"""The board shows a run in rounds, each with a picture of the state and one sentence.

Begin with `deck.py`. A `Deck` has a slide for each round, which `terminal` and `svg` draw. README.md in this folder
explains how steps become pictures. These are the sentences of a story's first rounds:

    >>> from consensus_lab.board.deck import deck_of
    >>> from consensus_lab.scenarios.scenario import load_scenario
    >>> deck = deck_of(load_scenario("two-phase-commit/commits").perform())
    >>> for number in (1, 2, 3):
    ...     print(deck.slide(number).sentence)
    A client asks the coordinator to commit the transaction T1.
    The coordinator asks p1 and p2 to vote.
    p1 and p2 vote yes. The coordinator is still writing the decision "commit" to disk.
"""
