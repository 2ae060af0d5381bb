"""A ZooKeeper server as a member of an ensemble, without sockets, files or clocks.

The rules for electing a leader and for broadcasting come from `protocols.election` and
`protocols.zab`. This package adds the bytes of their messages (`packets`,
`notifications`), ZooKeeper's tree as the replicated state (`replica`), and the servers
that clients connect to: one for a leader, one for a learner, and a read-only one for
the time without a quorum.

Begin with `QuorumPeer` in `peer`, which is a subclass of ZAB's `Peer`.
"""
