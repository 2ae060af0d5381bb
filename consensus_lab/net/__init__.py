"""The real network: messages over TCP, journals on disk, and the host that runs a node with them.

It contains no protocol. The kernel decides what a node may send, and when. `tests/protocols/conformance` runs the same
tests on this network and on the simulated one.
"""
