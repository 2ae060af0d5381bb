"""Copies and compares the state of a node, so that a run can step back and a search can recognize a state.

The bus works without any of this. Begin with `layout`, which says what belongs to a node's state. `copying` copies it,
and `freezing` turns it into a value that can be compared. `sharing` and `cached_calls` handle two special cases:

    >>> from consensus_lab.kernel.state.freezing import freeze
    >>> freeze([1]) == freeze([1]), freeze([1]) == freeze([True])
    (True, False)
"""
