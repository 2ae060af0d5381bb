"""All of ZooKeeper, after Apache ZooKeeper 3.9.

The folders named by nouns are pure: they use no sockets, files, clocks or random numbers. `wire` has the formats,
`core` a single server, `quorum` a server in an ensemble, `client` and `recipes` the other side, and `simulation` puts
them into a simulated world. `serve` and `connect` run the server and the client on a real machine, `shell` reads
a person's commands, and `testing` has servers for the tests of users' programs.
"""
