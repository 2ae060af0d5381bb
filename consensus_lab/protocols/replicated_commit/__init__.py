"""Two-phase commit in which the coordinator and each participant is a group of servers.

A bank keeps Ann's account in the shard p1, and Bob's in the shard p2. Begin with
`manager` and `shard`, which are written as if each ran on one machine that never
crashes. They use the `Coordinator` and the `Participant` of two-phase commit unchanged.
`replica` runs either of them on every server of a group, on top of any replicated log.

The function `cast` is in `teaching.cast`, because it imports the checker.
"""
