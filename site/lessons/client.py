"""What the client does in the recording on the page of the lesson on client."""

from consensus_lab.zookeeper.client import Watcher, again


async def recipe(zk):
    await zk.create("/config", b"old")
    await zk.exists("/config", watch=Watcher())


async def after_the_cut(zk):
    await again(zk.set, "/config", b"new")
