"""What the client does in the recording on the page of the lesson on services."""

from consensus_lab.zookeeper.client import Watcher


async def recipe(zk):
    await zk.create("/payment")
    await zk.create("/payment/instance-", b"10.0.0.7:8080", ephemeral=True, sequence=True)
    for instance in await zk.get_children("/payment", watch=Watcher()):
        await zk.get(f"/payment/{instance}")
