"""Runs a cast as real processes, one for each node, which talk over TCP on loopback.

`cluster` starts and watches the processes, and `role_main` is the program that each of them runs.
"""
