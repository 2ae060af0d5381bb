"""ZooKeeper as a state machine on any replicated log (`protocols.replicated_log`).

In Apache's design the leader checks each write, and ZAB replicates the result. Here the
log replicates the requests themselves, and every server checks and applies them. So the
log needs to know nothing about ZooKeeper, and ZooKeeper need not know who leads. Begin
with `server`.

This package has no sockets, disk or clock. `serve.on_log` gives such a server its ports
and its journal.
"""
