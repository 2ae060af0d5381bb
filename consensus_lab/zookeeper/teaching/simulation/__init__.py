"""ZooKeeper in a simulated world: the real server and the real client, with recipes that run on top of the client.

A simulated node has three layers:

- `server_process` and `client_process` are the processes of the world. They send messages, set timers and write logs.
- `object_state` lets a process keep a mutable object in a field, although a run may go back to an earlier state.
- `live_server` and `live_client` are those objects. They run the real code, and `wire` converts between its bytes and
  the short `messages` of the simulation. They also report `events`, from which the board makes its sentences.

`cast` puts one server and its clients together, and `ensemble` does the same for several servers. The story of a
step adds one of the `workloads`, which gives the clients their jobs and looks for `harms`.
"""

from consensus_lab.zookeeper.teaching.simulation import messages
from consensus_lab.zookeeper.teaching.simulation.cast import LOAD, SEARCH, cast
from consensus_lab.zookeeper.teaching.simulation.invariants import INVARIANTS

__all__ = ["INVARIANTS", "LOAD", "SEARCH", "cast", "messages"]
