"""How the casts of earlier releases differ from today's."""

EARLIER_DEFAULTS = {
    "0.4.0": {"three-phase-commit": {"late_lock": "yes"}},
}
"""For each release and protocol, the parameters that make today's protocol behave as it did by default up to that
release. The oldest release is first."""

EARLIER_CLASSES = {
    "consensus_lab.zookeeper.recipes.barriers:DoubleBarrier": "consensus_lab.migrations.recipes:OneRoundBarrier",
    "consensus_lab.zookeeper.recipes.queues:Queue": "consensus_lab.migrations.recipes:OneListingQueue",
}
"""Maps each class whose behavior has changed since a release to a copy of its old version, which replays old traces."""

EARLIER_ATTRIBUTES = {"consensus_lab.protocols.raft.pipelining:PipelinedServer": {"probes": False}}
"""For a class of processes, the attributes with which it and its subclasses behave as they did up to 0.5.0."""
