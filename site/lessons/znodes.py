"""What the client does in the recording on the page of the lesson on znodes."""


async def recipe(zk):
    await zk.create("/app", b"red")
    await zk.create("/app/worker-", ephemeral=True, sequence=True)
    _, stat = await zk.get("/app")
    await zk.set("/app", b"blue", version=stat.version)
