"""Whether a node goes in the end, as seen by somebody else: a client of raw frames, who comes only then.

One that came before would have to stay awake, on a server that forgets its clients within seconds.
"""

from collections.abc import Iterator
from contextlib import contextmanager

from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import ExistsRequest
from tests.patience import until
from tests.zookeeper.serve.wire import Wire


@contextmanager
def deleted_in_the_end(port: int, path: str) -> Iterator[None]:
    """Within, somebody makes this node, hears so, and dies; at the end, wait until it has gone."""
    yield
    with Wire(port) as witness:
        witness.connect()
        until(lambda: witness.call(OpCode.exists, ExistsRequest(path, False))[0].err == Code.NONODE)
