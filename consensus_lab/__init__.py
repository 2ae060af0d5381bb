"""Consensus protocols to read, step, break and run: 2PC, 3PC, Paxos, leader election, ZAB, ZooKeeper.

This module holds the version and imports no layer, so each layer can be used without the ones above it.

PYTEST_DONT_REWRITE: the package has a plugin for pytest, which would else warn if it was imported before pytest ran.
"""

from consensus_lab.old_versions.import_paths import install

__version__ = "0.4.0"

install()
