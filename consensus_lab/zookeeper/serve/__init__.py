"""A ZooKeeper server on real sockets and files: configuration, data directory, client ports and admin interfaces.

All code with sockets, files, clocks and threads is in this package. `zookeeper.core` decides what a request does.
"""
