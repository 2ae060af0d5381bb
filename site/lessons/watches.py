"""What the client does in the recording on the page of the lesson on watches."""

from consensus_lab.zookeeper.client import Watcher


async def recipe(zk):
    await zk.create("/config", b"old")
    changed = Watcher()
    await zk.get("/config", watch=changed)
    await zk.set("/config", b"new")
    await changed
    await zk.set("/config", b"newer")  # nobody watches any more
