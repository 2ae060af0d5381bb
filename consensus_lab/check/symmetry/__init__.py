"""Symmetry reduction: search one of all states that differ only in which of several equal nodes is which."""
