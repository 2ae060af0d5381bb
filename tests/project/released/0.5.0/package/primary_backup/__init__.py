"""Primary-backup replication of one value. It is durable, but one backup that is down stops it."""

from consensus_lab.kernel import Cast, Process
from consensus_lab.kernel.cast import non_defaults, numbered

from . import messages
from .invariants import INVARIANTS, finished
from .roles import Backup, Primary

__all__ = ["INVARIANTS", "cast", "messages"]


def cast(replicas: int = 2, *, primary: type[Primary] | None = None, backup: type[Backup] | None = None) -> Cast:
    """A primary, and so many backups b1 ... as `replicas`. `primary` and `backup` replace the classes."""
    parameters = non_defaults(cast, locals())
    names = numbered("replicas", "b", replicas)
    processes: dict[str, Process] = {"primary": (primary or Primary)(frozenset(names))}
    processes |= {name: (backup or Backup)() for name in names}
    requests = (("primary", messages.Write("red")), ("primary", messages.Write("blue")))
    return Cast("primary-backup", processes, requests, INVARIANTS, parameters=parameters, eventually=(finished,))
