"""Runs a ZooKeeper server as a member of an ensemble, with its sockets and files.

`member` connects the parts. The messages and the rules of the protocol are in `zookeeper.quorum` and `protocols.zab`.
"""
