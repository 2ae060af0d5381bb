"""What the client does in the recording on the page of the lesson on sessions."""


async def recipe(zk):
    await zk.create("/here", ephemeral=True)
    await zk.create("/stays")
