# An old import path, which a starting file uses. Only editors and type checkers read this: see old_versions/README.md.
from consensus_lab.zookeeper.teaching.exercises.servers.real_ensemble import Ensemble as Ensemble
