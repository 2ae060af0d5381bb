"""The board on the screen: a run by rounds, with its questions and the faults that a teacher adds.

Begin with `model`, which knows the round in sight and needs no terminal. `screen` binds the keys to it, and `page` lays
out the window. This is what the right arrow does:

    >>> from consensus_lab.tui.board.model import BoardModel
    >>> from consensus_lab.tui.opening import open_session
    >>> model = BoardModel(open_session("two-phase-commit/commits"))
    >>> model.forward()
    >>> print(model.slide.sentence)
    A client asks the coordinator to commit the transaction T1.
"""
