"""The test of a worker that joins a list, and joins it again after a restart."""

from functools import partial
from itertools import pairwise

from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.teaching.exercises.recipes import demands
from consensus_lab.zookeeper.teaching.exercises.recipes.disturbances import REPETITIONS
from consensus_lab.zookeeper.teaching.exercises.recipes.promise import CaseRandom, Requirement
from consensus_lab.zookeeper.teaching.exercises.recipes.run import Change, ClientEvent, RecipeCall, RecipeRun
from consensus_lab.zookeeper.teaching.simulation.messages import Create, CreateMode
from consensus_lab.zookeeper.teaching.simulation.wire import TIMEOUT

SESSION_SECONDS = TIMEOUT / 1000


class JoinsWithItsOwnNode(Requirement):
    """After `join()`, a child of the path belongs to the caller's session. Other workers' nodes are left alone.

    Each client is the same worker after one more restart. The sessions of the earlier ones expire some time later.
    """

    usual_path = "/workers"

    def draw(self, rng: CaseRandom) -> None:
        """Draw the worker's name, and whether it restarts once or twice."""
        worker = rng.pick(("w1", "web", "db-7"))
        self.made_with = (self.path, worker)
        self.other_node = f"{self.path}/other"
        restarts = rng.count(1, 2)
        self.clients = ["c1", "c2", "c3"][: restarts + 1]
        self.given = [self.other_joins]
        self.acts = [self.calls("c1", "join")]
        self.acts += [partial(self.restarts, old=old, new=new) for old, new in pairwise(self.clients)]
        self.acts += [partial(self.expires, old=old, new=new) for old, new in pairwise(self.clients)]

    def other_joins(self, run: RecipeRun) -> bool:
        return run.write(tr("another worker joins"), Create(self.other_node, CreateMode.EPHEMERAL))

    def restarts(self, run: RecipeRun, old: str, new: str) -> bool:
        """Let the worker start again as the client `new`, once it has joined as `old`."""
        if old not in run.latest or not run.latest[old].returned:
            return False
        clause = tr("the same worker restarts as {client} and calls join()", client=new)
        return self.calls(new, "join", said=clause)(run)

    def expires(self, run: RecipeRun, old: str, new: str) -> bool:
        """End the session of `old`, once `new` has taken its place."""
        return new in run.latest and run.take(ClientEvent.EXPIRE, old)

    def time_passes(self, run: RecipeRun, call: RecipeCall) -> bool:
        """The earlier sessions expire once the worker has slept for a whole timeout, or very often."""
        earlier_clients = self.clients[: self.clients.index(call.client)]
        survivors = [client for client in earlier_clients if run.session(client)]
        if sum(call.sleeps) >= SESSION_SECONDS or len(call.sleeps) >= REPETITIONS:
            for client in survivors:
                run.take(ClientEvent.EXPIRE, client)
        return bool(survivors)

    def wrote(self, run: RecipeRun, call: RecipeCall, change: Change) -> None:
        """Check that a write leaves no persistent node in the list, and spares the other worker."""
        for name, node in change.after.children(self.path).items():
            if not node.owner:
                call.fail(
                    "{client} created a persistent node. After a crash, the worker would be listed forever.",
                    demands.is_ephemeral(f"{self.path}/{name}"),
                    plainly=tr("Your worker's node would outlive the worker."),
                )
        if self.other_node in change.before and self.other_node not in change.after:
            call.fail(
                "{client} deleted another worker's node. That worker gets no more jobs.", demands.stays(self.other_node)
            )

    def returned(self, run: RecipeRun, call: RecipeCall) -> None:
        """Check that the caller's session owns a node in the list."""
        if not run.owned(call.client, self.path):
            call.fail(
                "{client} returned, but its current session owns no child of {path}.",
                must="{client} creates an ephemeral child of {path}",
                plainly=tr("Your worker has no node of its own in the list."),
                path=self.path,
            )

    def waits(self, run: RecipeRun, call: RecipeCall) -> None:
        """A worker may wait for the node of an earlier session to disappear."""
        if not any(run.owned(client, self.path) for client in self.clients if client != call.client):
            super().waits(run, call)
