"""Runs real servers on the rules that a user has written, for ``--peer``."""
