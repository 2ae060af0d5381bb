"""Real and simulated ZooKeeper servers on which a student's answer is tried.

Begin with `real_ensemble`, which runs a student's rules on three real servers.
"""
