"""A server of ours for a test: in this process, on a loop and a thread of its own, over a folder of the test's."""

from consensus_lab.zookeeper.serve.background import BackgroundServer as Running
from consensus_lab.zookeeper.serve.background import config_in, serving

__all__ = ["Running", "config_in", "serving"]
