"""Runs a cast as real processes, one for each node, which talk over TCP on loopback.

Begin with `cluster`, which starts and watches the processes. `role_main` is the program that each of them runs. Here,
an account holds 100, and each of its three replicas applies a deposit of 50:

    >>> from consensus_lab.net.on_tcp.cluster import run_on_tcp
    >>> from consensus_lab.protocols import clocks
    >>> cast = clocks.cast()
    >>> events = []
    >>> aftermath = run_on_tcp(cast, cast.requests[:1], report=events.append)
    >>> for node, decision in sorted(aftermath.decisions):
    ...     print(node, decision)
    r1 150
    r2 150
    r3 150
"""
