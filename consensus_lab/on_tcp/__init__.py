"""Runs a cast as real processes: one for each node, over TCP on loopback.

`cluster` starts and watches them, and `role_main` is the program of each. `log_server_main` is that of a ZooKeeper
server on a replicated log.
"""
