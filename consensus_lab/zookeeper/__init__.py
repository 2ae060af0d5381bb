"""A whole ZooKeeper server and client, after Apache ZooKeeper 3.9, built on the course's leader election and ZAB.

Begin with `core/server.py` for a single server, and with `quorum/peer.py` for a member of an ensemble. README.md in
this folder has the map. Here, the real client and the real server exchange their bytes in memory:

    >>> from consensus_lab.zookeeper.teaching.in_memory import InMemory
    >>> pair = InMemory()
    >>> connect_request, connect_response = pair.greet()
    >>> async def add_two_jobs(zk):
    ...     await zk.create("/jobs")
    ...     print(await zk.create("/jobs/job-", sequence=True))
    ...     print(await zk.create("/jobs/job-", sequence=True))
    >>> pair.finish(add_two_jobs(pair.zk))
    /jobs/job-0000000000
    /jobs/job-0000000001

The rules are pure: they use no sockets, files, clocks or random numbers. `wire` has the formats, `core` a single
server, `quorum` a server in an ensemble, `on_log` one on any replicated log, and `client` and `recipes` the other side.
`serve` and `connect` run the server and the client on a real machine, `shell` reads a person's commands, `testing` has
servers for the tests of users' programs, and `commands` is `consensus-lab zk`. `teaching` has the course material,
including the simulation.
"""
