"""What the client does in the recording on the page of the lesson on an ensemble."""

from consensus_lab.zookeeper.client import again

SERVERS = 3


async def recipe(zk):
    await zk.create("/mine", b"old", ephemeral=True)


async def after_the_cut(zk):
    await again(zk.set, "/mine", b"new")
