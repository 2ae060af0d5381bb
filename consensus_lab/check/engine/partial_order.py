"""A partial-order reduction: a message that its receiver will ignore for ever is delivered at once.

If no rule handles a message, now or in any later state of its receiver, it makes no difference when the message
arrives. So the search needs no state in which it is still in flight (an ample set of one step: Peled, 1993).

For two-phase commit with three participants, 77,599 of 313,796 states are left. For Paxos with two proposers, three
acceptors and a learner, 164,364 of 1,009,277 are left. So the reduction saves states, but it does not save time (5.2 s
instead of 3.6 s, and 10.3 s instead of 5.1 s), because the search must first know the future of each node.

That future is predicted from the local states that are known so far. At the end, the predictions are compared with all
local states that were found meanwhile. If one was wrong, the search begins again with better knowledge, so a proof is
still a proof. To refute a claim, the whole space is searched, which gives the shortest run.

Sleep sets were tried and left out. They save no states, and only 17 % of the steps of Paxos and half of TwoPhase's, and
take five times as long.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import partial

from consensus_lab.check.engine.bounds import Budget
from consensus_lab.check.engine.evaluator import StateEvaluator
from consensus_lab.check.engine.local_states import LocalState, Packet, RuleRaised
from consensus_lab.check.engine.packed_state import AT_REST_BIT, CachedByPart
from consensus_lab.check.engine.search import BreadthFirstSearch, FoundRun, Progress, ProgressCallback, RandomWalks
from consensus_lab.check.engine.select_engine import StateSearch, run_search, run_to_its_end
from consensus_lab.check.engine.state_space import Space

FIRST_WALKS = RandomWalks(seed=1, count=300)
"""Random walks reach the ends of runs sooner than a search does, so they reveal the future of most local states."""
REDUCED = "; messages that no rule will ever handle are delivered immediately"
"""The clause with which a verdict says that it rests on this reduction."""
NOT_REDUCED = "; no message is delivered early, because a claim reads the number of faults"
PacketSets = dict[LocalState, int]
"""A set of packets for each local state. Each set is an integer with one bit for each packet."""


class Futures:
    """Predicts which messages a node will ignore for ever, from the states of that node that are known so far.

    A set of packets is stored as an integer with one bit for each packet.
    """

    def __init__(self, space: Space) -> None:
        self._locals = space.locals
        self._bits: dict[Packet, int] = {}
        self._handled: PacketSets = {}  # the packets that make a difference in this local state or in a later one
        self._predicted_ignored: PacketSets = {}  # the packets for which `ignores_for_ever` has said yes
        self.learn()

    def learn(self) -> None:
        """Forget all predictions, and base the next ones on the local states that are known now."""
        local_states = self._locals.of_all_nodes()
        self._handled = {}
        for local in local_states:
            packets = [packet for packet in local.received if _makes_a_difference(local, packet)]
            self._handled[local] = sum(self._bit(packet) for packet in packets)

        # If a packet matters in some state, it also matters in every state from which the node can get there.
        predecessors: dict[LocalState, list[LocalState]] = {local: [] for local in local_states}
        for local in local_states:
            for successor in _successors_of(local):
                predecessors[successor].append(local)
        _propagate(self._handled, predecessors)
        self._predicted_ignored = {}

    def ignores_for_ever(self, local: LocalState, packet: Packet) -> bool:
        """Predict whether a packet will never make a difference to a node in this state."""
        bit = self._bit(packet)
        if local not in self._handled or local.process is None:
            return False  # nothing is known about this state yet, or the node is down
        if self._handled[local] & bit:
            return False
        # Remember the prediction, so that `predictions_hold` can verify it at the end.
        self._predicted_ignored[local] = self._predicted_ignored.get(local, 0) | bit
        return True

    def predictions_hold(self) -> bool:
        """Return whether every packet that was predicted to be ignored really is, in all later states known now."""
        must_ignore = {local: self._predicted_ignored.get(local, 0) for local in self._locals.of_all_nodes()}
        successors = {local: _successors_of(local) for local in must_ignore}
        _propagate(must_ignore, successors)  # what a state ignores for ever, all its successors must ignore, too

        all_hold = True
        for local, packet_set in must_ignore.items():
            if not packet_set or not local.process:  # nothing was predicted here, or the node is down
                continue
            for packet, bit in self._bits.items():
                # Do not stop at the first wrong prediction. Each test here caches the outcome of a delivery, and the
                # more outcomes are known, the better the next predictions are.
                if packet_set & bit and _makes_a_difference(local, packet):
                    all_hold = False
        return all_hold

    def _bit(self, packet: Packet) -> int:
        """Return the bit that stands for this packet. A new packet gets the next free one."""
        return self._bits.setdefault(packet, 1 << len(self._bits))


def _makes_a_difference(local: LocalState, packet: Packet) -> bool:
    """Return whether the arrival of this packet changes the node, or makes it send, decide or raise."""
    try:
        outcome = local.receive(packet)
    except RuleRaised:
        return True
    return outcome.local is not local or bool(outcome.sent or outcome.decided)


def _successors_of(local: LocalState) -> list[LocalState]:
    """Return the other local states to which one event is known to lead, each once."""
    distinct = dict.fromkeys(outcome.local for outcome in local.outcomes)
    return [successor for successor in distinct if successor is not local]


def _propagate(packet_sets: PacketSets, edges: dict[LocalState, list[LocalState]]) -> None:
    """Add the set of each local state to the sets of all local states that it reaches along these edges.

    The sets are integers with one bit for each packet, and are updated in `packet_sets`.
    """
    pending = list(packet_sets)
    while pending:
        source = pending.pop()
        for target in edges[source]:
            new_members = packet_sets[source] & ~packet_sets[target]
            if new_members:
                packet_sets[target] |= new_members
                pending.append(target)


class ReducedSearch(BreadthFirstSearch):
    """A breadth-first search that removes from each new state the messages that no rule will ever handle.

    It finds out whether some state violates an invariant or reaches the goal, but not how that state is reached.
    """

    def __init__(
        self, futures: Futures, space: Space, evaluator: StateEvaluator, budget: Budget, on_progress: ProgressCallback
    ) -> None:
        super().__init__(space, evaluator, budget, on_progress)
        self._futures = futures
        self._reduced_states = set(self._seen)  # `_seen` has the states before their ignored messages are removed
        # For each node, a cache of `_keep_mask`, by that node's bits of a state.
        self._keep_masks = [CachedByPart(partial(self._keep_mask, node)) for node in range(len(space.masks))]

    @property
    def progress(self) -> Progress:
        # `_left_out` counts the states that were dropped because too many equal messages are in flight.
        return replace(super().progress, distinct=len(self._reduced_states) - self._left_out)

    def _keep_mask(self, node: int, masked_state: int) -> int:
        """Return a mask that clears, in a state's integer, the messages that this node will never handle.

        `masked_state` has only those bits of the state on which this node's moves depend.
        """
        network = self.space.network
        local = self.space.local(self.space.cast.addresses[node], masked_state)
        ignored_mask = 0
        for packet in network.arriving(node, masked_state):
            if not packet.is_request and self._futures.ignores_for_ever(local, packet):
                ignored_mask |= network.counter(packet).mask
        return ~ignored_mask

    def _successors(self, states: Sequence[int]) -> list[int]:
        """Return the successors of these states without their ignored messages, as far as they are new."""
        new_states = []
        masks = list(zip(self.space.masks, self._keep_masks, strict=True))
        for state in super()._successors(states):
            reduced = state
            for node_mask, keep_masks in masks:
                reduced &= keep_masks[state & node_mask]  # clears the messages that this node ignores
            if reduced not in self._reduced_states:
                self._reduced_states.add(reduced)
                new_states.append(reduced)
        return new_states

    def _settles_claim(self, states: list[int]) -> bool:
        """Return whether one of these states violates an invariant or reaches the goal. If so, set `found`."""
        decisive_state = self.evaluator.first_decisive(states)
        if decisive_state is None and (self.evaluator.shows_rest or self.evaluator.claim.when_quiescent):
            decisive_state = next(filter(self._may_settle_with_ignored_messages, states), None)
        if decisive_state is None:
            return False
        self.found = FoundRun(decisive_state, trail=())  # no steps: the full search that follows finds them
        return True

    def _may_settle_with_ignored_messages(self, state: int) -> bool:
        """Return whether this state might settle the claim if the ignored messages were still in flight.

        With them, the state would not be at rest. It might also be quiescent, because a node that sends one of them
        again and again would make no progress. A wrong yes does no harm, since the full search has the last word.
        """
        not_at_rest = self.evaluator.visible(state) & ~AT_REST_BIT
        if not self.evaluator.settles(not_at_rest):
            return False
        return not self.evaluator.claim.when_quiescent or self.space.quiescent(state, ignores_sending=True)

    def _record_rule_error(self, states: Iterable[int]) -> None:
        """Note that a rule has raised. Any state will do, because the full search that follows finds the run."""
        any_state = next(iter(states))
        self.found = FoundRun(any_state, trail=())


def search_without_ignored_messages(
    space: Space, new_evaluator: Callable[[], StateEvaluator], budget: Budget, on_progress: ProgressCallback
) -> tuple[StateSearch, str]:
    """Search while dropping the messages that no rule will handle. Return the search, and a clause for its verdict.

    If that finds a counterexample or reaches the goal, a full search follows, because only that gives the shortest run.
    """
    if space.most_outage_losses:
        # A crash can lose even an ignored message, which a claim that counts the faults would notice.
        return run_search("auto", space, new_evaluator(), budget, on_progress), NOT_REDUCED
    # Random walks come first. They reveal many states of each node, from which `Futures` predicts what it will ignore.
    walks = run_to_its_end(FIRST_WALKS.search(space, new_evaluator(), budget, on_progress, roots=None))
    has_found_a_state = walks.found is not None
    futures = Futures(space)
    while not has_found_a_state:
        search = run_to_its_end(ReducedSearch(futures, space, new_evaluator(), budget, on_progress))
        if search.stopped:
            return search, REDUCED
        if not futures.predictions_hold():
            futures.learn()  # a dropped message would have been handled after all, so search again
        elif search.found:
            has_found_a_state = True
        else:
            return search, REDUCED
    # A counterexample or the goal was found. Only a full search gives the shortest run, and it needs no clause.
    return run_search("auto", space, new_evaluator(), budget, on_progress), ""
