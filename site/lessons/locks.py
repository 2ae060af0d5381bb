"""What the client does in the recording on the page of the lesson on locks."""

from consensus_lab.zookeeper.recipes.locks import Lock


async def recipe(zk):
    await zk.create("/lock")
    async with Lock(zk, "/lock"):
        await zk.create("/changed-alone")
