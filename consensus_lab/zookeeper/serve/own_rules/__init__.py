"""Runs real servers on the rules that a user has written, for ``--peer``.

Begin with `watching`, which builds a server's classes from the user's.
"""
