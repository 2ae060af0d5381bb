"""What the client does in the recording on the page of the lesson on server."""


async def recipe(zk):
    both = zk.transaction()
    both.create("/stock", b"9")
    both.create("/orders/1", b"a book")
    await both.commit()  # /orders does not exist, so nothing happens
    await zk.create("/stock", b"10")
    await zk.set("/stock", b"9")
