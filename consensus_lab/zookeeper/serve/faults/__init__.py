"""What can be done on purpose to running servers. The test fixtures, `zk ensemble` and the graders use it.

    the parent                               each server, in a process of its own
    Control ── Child ═══ standard input ═══> Orders ── clients, sessions, partition
                     <══ standard output ═══

`Control` decides and waits. A server only does what it is told, at once, and reports its state. No port leads to these
orders, and a server that is started in any other way does not even import them.
"""
