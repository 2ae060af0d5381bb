"""Finds the invariants that hold only vacuously, so that a search does not report them as proved.

Begin with `idle_claims`. The invariant below reads the seats that exist instead of those that are booked. No rule
changes that field, so the invariant could not have failed:

    >>> from consensus_lab.check import NotProved, explore
    >>> from consensus_lab.kernel import invariant
    >>> from consensus_lab.protocols import ping
    >>> @invariant("FEW", "at most two seats are booked")
    ... def few(view):
    ...     if len(view.processes["server"].seats) > 2:
    ...         return "too many seats are booked"
    >>> try:
    ...     explore(ping.cast()).always(few)
    ... except NotProved as error:
    ...     print(error.verdict.headline)
    ...     print(error.verdict.unjudged[0].why)
    not judged: FEW
    FEW could not fail: it reads nothing that a rule changes

- `forbidden_values` recognizes an exception: an invariant which says just that something never happens.
- `watched_claims` and `watched_comparisons` warn if a user's invariant never came near to failing.
- `unused_rules` warns of a user's rules that never ran, because the verdict says nothing about them.
"""
