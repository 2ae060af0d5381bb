"""The words of ZooKeeper's stories: what its messages say, and the captions of its rounds."""

# The words read the world through modules of `board`, which in turn offers the words. So `board` has to load first.
from consensus_lab.zookeeper.teaching import board  # noqa: F401
