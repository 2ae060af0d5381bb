"""The checker's carrier of the message bus: a search that delivers the messages in every order within its bound.

Begin with `search`. The modules, from the bottom up:

- `local_states` stores each state of a single node once, with the outcome of every event. It takes each step once, in a
  `World` with this node alone.
- `packed_state` packs a global state into one integer: the number of each node's local state, the messages in flight,
  and how much of the bound is used.
- `state_space` turns each move into a constant that is added to the integer. It caches these constants by the part of
  the state that the node sees.
- `evaluator` evaluates an invariant only once for all states that look the same to it.
- `aspects` makes a search begin again when an invariant reads something that the search did not track.
- `search` and `numpy_search` are the search loops, which add integers and look them up. `parallel` lets them use more
  cores.
- `partial_order` searches fewer states, if the user asks for that.
- `state_graph` and `quotient` build the graph in which `check.liveness` looks for cycles.
"""
