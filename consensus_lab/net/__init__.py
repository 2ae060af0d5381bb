"""The real network: messages over TCP, journals on disk, and the host that runs a node with them.

Begin with `host.py`, which drives a kernel `Node`. It sends through `tcp_bus` and writes to a `journal`, and `on_tcp`
starts one such host for each node. A message crosses the network as JSON in a frame, which may arrive in pieces:

    >>> from consensus_lab.net.codec import Codec
    >>> from consensus_lab.net.framing import Frames, framed
    >>> from consensus_lab.protocols.ping.messages import Request
    >>> codec = Codec({"Request": Request})
    >>> sent = framed(codec.encode(Request("A1")))
    >>> sent
    b'\\x00\\x00\\x00\\x10["Request","A1"]'
    >>> receiver = Frames()
    >>> list(receiver.feed(sent[:10]))
    []
    >>> [codec.decode(frame) for frame in receiver.feed(sent[10:])]
    [Request(seat='A1')]

This package contains no protocol. The kernel decides what a node may send, and when. `tests/protocols/conformance` runs
the same tests on this network and on the simulated one.
"""
