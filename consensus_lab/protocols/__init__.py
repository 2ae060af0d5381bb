"""The protocols of the course.

Each protocol is a folder with its messages, one file for each role, and its cast. It
talks only to the message bus (`consensus_lab.kernel`), and uses no sockets, clocks,
disks or random numbers. So the same code runs in the simulator, in the checker and on
real machines. README.md in this folder lists the classes in reading order.

Begin with `ping`, which is the smallest, and then read `two_phase_commit`. A protocol's
function `cast` makes the nodes of one run. Here, both participants vote yes, so every
node commits:

    >>> from consensus_lab.protocols import two_phase_commit
    >>> from consensus_lab.sim import World
    >>> from consensus_lab.sim.pickers import Seeded, play
    >>> cast = two_phase_commit.cast(participants=2)
    >>> world = play(World.of(cast), Seeded(1)).world
    >>> for node, decision in world.decisions:
    ...     print(node, decision)
    coordinator Commit(tx='T1')
    p1 Commit(tx='T1')
    p2 Commit(tx='T1')
"""
