"""Injects faults into running servers. The test fixtures, `zk ensemble` and the graders use it.

Begin with `control` for the parent's side, and with `orders` for the server's.

    the parent                               each server, in a process of its own
    Control ── Child ═══ standard input ═══> Orders ── clients, sessions, partition
                     <══ standard output ═══

The parent sends each server orders, such as "pause" or "drop". `Control` decides which ones, and does all the waiting.
A server only carries out each order at once, and reports its state. No port accepts these orders, and a server that is
started in any other way does not even import this package.
"""
