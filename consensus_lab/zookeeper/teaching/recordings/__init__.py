"""Records what the servers of an ensemble do, and makes one run of the simulator from it.

Begin with `recording`, and then read `merging`. `following` does the same job while the servers run.
"""
