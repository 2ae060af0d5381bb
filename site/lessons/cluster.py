"""What the client does in the recording on the page of the lesson on cluster."""

from consensus_lab.zookeeper.client import NodeExistsError, Watcher


async def recipe(zk):
    await zk.create("/master", b"worker 1", ephemeral=True)
    try:
        await zk.create("/master", b"worker 2", ephemeral=True)
    except NodeExistsError:
        await zk.get("/master", watch=Watcher())
