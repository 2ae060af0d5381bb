"""What the client does in the recording on the page of the lesson on queues and barriers."""


async def recipe(zk):
    await zk.create("/queue")
    await zk.create("/queue/picture-", b"cat.png", sequence=True)
    await zk.create("/queue/picture-", b"dog.png", sequence=True)
    first = min(await zk.get_children("/queue"))
    await zk.get(f"/queue/{first}")
    await zk.delete(f"/queue/{first}")
