"""The tests of a student's lock, and of a master that is elected with a lock.

Each class draws test cases, and checks the recipe in them. `promise.Requirement` explains the methods they override.
"""

import re
from functools import partial
from typing import Any, ClassVar

from consensus_lab.grading.promises import due
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client import KazooState
from consensus_lab.zookeeper.client.cnxn import SERVING
from consensus_lab.zookeeper.recipes.exactly_once import number
from consensus_lab.zookeeper.recipes.locks import WriteLock
from consensus_lab.zookeeper.teaching.exercises.recipes import demands
from consensus_lab.zookeeper.teaching.exercises.recipes.promise import Act, CaseRandom, Race, Requirement, brief
from consensus_lab.zookeeper.teaching.exercises.recipes.run import Change, ClientEvent, RecipeCall, RecipeRun
from consensus_lab.zookeeper.teaching.simulation.called import Caller
from consensus_lab.zookeeper.teaching.simulation.messages import Call, Create, CreateMode, Delete

# A marker in the name of a lock's node says what its client wants, as in "c1__lock__0000000007".
WRITER = "__lock__"
READER = "__rlock__"

UUID = "(?:[0-9a-fA-F]-?){32}"
"""Matches a UUID, with which kazoo's lock begins its names. Like `zk.me`, it differs after a restart of the client."""

LOOKALIKES = ("c9", "c10", "c1-20", "ac1", "sherlock", "db_1", "c21")
"""Names of other clients that a careless recipe confuses with c1, or with a part of the name of a lock's node."""


class _Locks(Caller):
    """Calls a student's lock or master. Stored traces name this class and its methods."""

    async def acquire(self, lock: Any) -> object:
        return await lock.__aenter__()

    async def release(self, lock: Any) -> None:
        await lock.__aexit__(None, None, None)

    async def stand_in_line(self, lock: Any) -> object:
        """Get in line, with a new session if the old one is over. Returns the name of the client's node."""
        if self.zk.state is KazooState.LOST:
            await self.zk.restart()
        lock.mine = ""  # the name of the client's node; forget that of an earlier call
        lock.mine = await lock.stand_in_line()
        return lock.mine

    async def run(self, master: Any) -> None:
        """Run the student's master, and record in `self.notes` how far it has come.

        When it is elected, we append the number of its connection. When its `lead` has returned, we append None.
        """

        async def lead(lost: object) -> None:
            self.notes.append(self.zk.cnxn.host.connection)  # type: ignore[attr-defined]
            await master.lead(lost)
            self.notes.append(None)

        await master.run(lead)


class _Writes(_Locks):
    """Calls an exclusive lock. Stored traces name this class."""

    async def acquire(self, lock: Any) -> object:
        # In older lessons, the student's class inherits from `Lock` instead of `WriteLock`. The inherited method
        # `must_wait_for` reads `waits_for`, so we give it the value that an exclusive lock needs.
        lock.waits_for = WriteLock.waits_for
        return await super().acquire(lock)


class InLine(Requirement):
    """Test cases for locks: clients acquire and release a lock, while others join its queue and leave from any place.

    The queue, or "line", is the list of sequential children of the lock's node.
    """

    usual_path = "/lock"
    caller: ClassVar[type[Caller]] = _Locks
    method: ClassVar[str] = "acquire"  # the method with which a client gets in line
    kinds: ClassVar[tuple[str, ...]] = (WRITER,)  # the markers of the other clients' nodes in random cases
    kept_out_by: ClassVar[tuple[str, ...]] = (WRITER,)  # the markers of the nodes that the recipe must wait for

    def draw(self, rng: CaseRandom) -> None:
        """Draw a test case: who is in line at first (`given`), and the calls, arrivals and departures that follow."""
        names = [*LOOKALIKES, *rng.words(3)]
        is_simplest_case = not rng.size  # `size` goes from 0 to 1, and limits how far into its options `pick` reaches.
        markers = self.kinds[:1] if is_simplest_case else self.kinds  # A marker in a name says "writer" or "reader".

        def draw_arrival() -> Act:
            name = rng.pick(names) + rng.choice(markers)
            if is_simplest_case:  # It always picks the first name, but a report should not have a client in line twice.
                names.append(names.pop(0))
            return partial(self.other_queues, name=name)

        initial_length = rng.pick((2, 1, 0, 3, 4))
        self.given = [draw_arrival() for _ in range(initial_length)]

        callers = self.callers(rng, most_more=1)  # each client once, and perhaps one of them again
        other_acts: list[Act] = []
        for _ in range(rng.count(2, 5)):
            # `place` is the position in line of the client that leaves, where -1 is the last.
            other_acts.append(partial(self.other_leaves, place=rng.pick((-1, 0, 0, 1, 2))))
        for _ in range(rng.count(0, 2)):
            other_acts.append(draw_arrival())
        for client in callers:
            other_acts.append(partial(self.releases, client=client))
        if not is_simplest_case:
            other_acts = rng.sample(other_acts, len(other_acts))  # in a random order

        calls = [partial(self.takes, client=client) for client in callers]
        self.mix(rng, calls, other_acts)  # interleaves both lists into `self.acts`

    def edge_cases(self) -> list[list[Act]]:
        """Readers and writers stand in line before c1, in either order. They leave from the end of the line."""
        # These names mislead a recipe that splits a name at "__", or that looks for "rlock" anywhere in it.
        queues = (
            ["a__b" + READER],
            ["a__b" + WRITER, "rlock" + READER],
            ["a__b" + READER, "rlock" + WRITER],
        )
        cases: list[list[Act]] = []
        for queue in queues:
            arrivals = [partial(self.other_queues, name=name) for name in queue]
            departures = [partial(self.other_leaves, place=-1) for _ in queue]
            cases.append([*arrivals, partial(self.takes, client="c1"), *departures])
        return cases

    def races(self) -> list[Race]:
        """Two clients ask for the lock at the same time, and then release it."""
        acts = [
            partial(self.takes, client="c1"),
            partial(self.takes, client="c2"),
            partial(self.releases, client="c1"),
            partial(self.releases, client="c2"),
        ]
        return [Race(given=(), acts=acts)]

    def other_queues(self, run: RecipeRun, name: str) -> bool:
        """Let another client get in line, with a node whose name begins with `name`."""
        full_name = f"{name}{run.next_sequence_number(self.path):010d}"
        clause = tr("{name} gets in line", name=full_name)
        return run.write(clause, Create(f"{self.path}/{name}", CreateMode.EPHEMERAL_SEQUENTIAL))

    def other_leaves(self, run: RecipeRun, place: int) -> bool:
        """Delete one node of another client from the line. Return False if there is none.

        `place` is its index among the other clients' nodes: 0 for the first, -1 for the last. It wraps around.
        """
        nodes_of_recipe = set()
        for client in self.clients:
            nodes_of_recipe.update(run.owned(client, self.path))
        other_nodes = [name for name in run.tree.children(self.path) if name not in nodes_of_recipe]
        if not other_nodes:
            return False
        name = other_nodes[place % len(other_nodes)]
        return run.write(tr("{name} is deleted", name=name), Delete(f"{self.path}/{name}"))

    def has_turn(self, run: RecipeRun, client: str) -> bool:
        """Whether the client has asked for the lock and has not released it since. It may hold it, or still wait."""
        return client in run.latest and run.latest[client].method == self.method

    def takes(self, run: RecipeRun, client: str) -> bool:
        """Let a client ask for the lock, unless it has done so already."""
        if self.has_turn(run, client):
            return False
        start_call = self.calls(client, self.method, said=self.asks(client))
        return start_call(run)

    def asks(self, client: str) -> str:
        """The report's words for a client's request for the lock. They avoid the names of our wrapper methods."""
        return tr("{client} asks for the lock", client=client)

    def releases(self, run: RecipeRun, client: str) -> bool:
        """Let a client release the lock, if it has asked for it."""
        if not self.has_turn(run, client):
            return False
        start_call = self.calls(client, "release", said=tr("{client} releases the lock", client=client))
        return start_call(run)

    def wrote(self, run: RecipeRun, call: RecipeCall, change: Change) -> None:
        """Check a write of the recipe: it must not delete another client's ephemeral node."""
        for name, node in change.before.children(self.path).items():
            was_deleted = f"{self.path}/{name}" not in change.after
            if was_deleted and node.owner and node.owner != run.session(call.client):
                call.fail(
                    "{client} deleted {name}, which is another client's node. That client loses its place or its lock.",
                    demands.stays(f"{self.path}/{name}"),
                    must="{client} does not delete another client's node",
                    name=name,
                    plainly=tr("Your client removed somebody else from the line."),
                )

    def ahead(self, run: RecipeRun, client: str) -> list[str]:
        """Return the nodes that the client must wait for: those before its own that have a conflicting marker."""
        own_nodes = run.owned(client, self.path)
        if not own_nodes:
            return []
        blockers = []
        for name in run.tree.children(self.path):
            conflicts = any(marker in name for marker in self.kept_out_by)
            if conflicts and number(name) < number(own_nodes[0]):
                blockers.append(name)
        return blockers


class SharesWithReaders(InLine):
    """A reader gets the lock as soon as no writer stands before it, and not earlier."""

    kinds: ClassVar[tuple[str, ...]] = (WRITER, READER)  # Both kinds of other clients get in line.

    def returned(self, run: RecipeRun, call: RecipeCall) -> None:
        """When a client gets the lock, no node that it must wait for may be ahead of its own."""
        if call.method != self.method:
            return
        blockers = self.ahead(run, call.client)  # the nodes before its own that it must wait for
        if blockers:
            call.fail(
                "{client} took the lock, although {name} is ahead of its {mine}. Both clients may hold the lock at "
                "the same time.",
                must="{client} waits until {name} is gone",
                name=blockers[0],
                mine=run.owned(call.client, self.path)[0],
                plainly=tr("Your client took the lock out of turn."),
            )

    def waits(self, run: RecipeRun, call: RecipeCall) -> None:
        """When a client waits and nothing more happens, some node that it must wait for has to be ahead of its own."""
        if not self.ahead(run, call.client):
            call.fail(
                "{client} is still waiting, although no node ahead of its own blocks it. It could take the lock.",
                must="{client} takes the lock, because no node ahead of its own blocks it",
                plainly=tr("Your client missed its turn."),
            )


class OneAtATime(SharesWithReaders):
    """A client gets the lock when no node stands before its own. Until then, it watches only its predecessor."""

    caller = _Writes  # It calls the student's class as an exclusive lock.
    kinds = (WRITER,)  # In random cases, the other clients are writers.
    kept_out_by = (WRITER, READER)  # The student's lock must wait for both kinds of nodes.

    def waits(self, run: RecipeRun, call: RecipeCall) -> None:
        """A waiting client must watch the node directly before its own, but no earlier node, and not their parent."""
        super().waits(run, call)
        *further_ahead, predecessor = self.ahead(run, call.client)
        server = run.server.view()
        all_watches = (*server.data_watches, *server.child_watches)
        watched_paths = {path for path, client in all_watches if client == call.client}

        # Other waiting clients would watch these nodes, too, so one change would wake them all: the herd effect.
        herd_paths = {f"{self.path}/{name}" for name in further_ahead}
        herd_paths.add(self.path)
        needless_watches = watched_paths & herd_paths
        if needless_watches:
            call.fail(
                "{client} watches {path}, although {name} is directly ahead of it. One release will wake several "
                "clients.",
                demands.is_not_watched(min(needless_watches), call.client),
                demands.is_watched(f"{self.path}/{predecessor}", call.client),
                path=min(needless_watches),
                name=predecessor,
                plainly=tr("Your lock wakes clients needlessly."),
            )
        if f"{self.path}/{predecessor}" not in watched_paths:
            call.fail(
                "{client} is waiting but does not watch {name}, which is directly ahead of it. It will miss its turn.",
                demands.is_watched(f"{self.path}/{predecessor}", call.client),
                name=predecessor,
                plainly=tr("Your client is not watching for its turn."),
            )


class StandsInLineOnce(InLine):
    """After `stand_in_line()`, the client has exactly one ephemeral sequential node, and has returned its name."""

    method = "stand_in_line"

    def draw(self, rng: CaseRandom) -> None:
        """Draw an ordinary test case for a lock. Sometimes c1's session expires before its first call."""
        super().draw(rng)
        is_simplest_case = not rng.size  # `size` goes from 0 for the simplest case to 1.
        if is_simplest_case:
            # Add nodes whose names contain "c1", but which are not c1's. Larger cases draw such names at random.
            self.given.append(partial(self.other_queues, name="c10" + WRITER))
            self.given.append(partial(self.other_queues, name="ac1" + WRITER))
        begins_with_expiry = rng.pick((False, False, False, True))
        if begins_with_expiry:
            self.acts.insert(0, partial(RecipeRun.take, step=ClientEvent.EXPIRE, client="c1"))

    def takes(self, run: RecipeRun, client: str) -> bool:
        """Let a client get in line. If its session is over, it may do so again, with a new session and a new name."""
        if self.has_turn(run, client) and not run.is_lost(client):  # It is in line already, and still has its session.
            return False
        # `made_with` has the arguments of the recipe's constructor. `restarts` allows the call without a session.
        return run.call(client, Call(self.method, (), self.made_with), restarts=True)

    def wrote(self, run: RecipeRun, call: RecipeCall, change: Change) -> None:
        """Check a write of the recipe: a node that it creates for the line must end in the server's sequence number."""
        super().wrote(run, call, change)
        children = change.after.children(self.path)
        created = [name for name in children if f"{self.path}/{name}" not in change.before]
        last_number = run.next_sequence_number(self.path) - 1
        if len(created) != 1:
            return  # Only if the write has created exactly one node do we know which number it must have.
        name = created[0]
        if WRITER in name and not name.endswith(f"{last_number:010d}"):
            call.fail(
                "{client}'s node {name} is not sequential. Only the server's numbers determine the order of the line.",
                must="{client} creates a sequential node, whose name ends in the server's number",
                name=name,
                plainly=tr("Your client did not get its place in line from the server."),
            )

    def returned(self, run: RecipeRun, call: RecipeCall) -> None:
        """When `stand_in_line` returns, its result must be the name of the client's only ephemeral node."""
        # Without a session, the client has no node to check.
        if call.method != self.method or not run.session(call.client):
            return
        own_nodes = run.owned(call.client, self.path)
        all_nodes = run.tree.children(self.path)
        if len(own_nodes) > 1:
            call.fail(
                "{client} has the nodes {names}. It deletes only one, so everybody behind the other node waits "
                "forever.",
                due.blames("writes", Create),
                must="{client} has exactly one node in line",
                names=tr(", ").join(own_nodes),
                plainly=tr("Your client stands in line more than once."),
            )
        if not isinstance(call.result, str) or call.result not in all_nodes:
            call.fail(
                "{client} returned {result}, which is not the name of a child of {path}.",
                must="{client} returns the name of its own node below {path}",
                path=self.path,
                result=brief(call.result),
                plainly=tr("Your client did not return the name of its node."),
            )
        if not all_nodes[call.result].owner:
            call.fail(
                "{client}'s node is not ephemeral. If the client crashes, the lock is never released.",
                demands.is_ephemeral(f"{self.path}/{call.result}"),
            )
        if call.result not in own_nodes:
            call.fail(
                "{client} returned {result}, which is another client's node. Both clients can hold the lock at the "
                "same time.",
                must="{client} returns the name of its own node below {path}",
                path=self.path,
                result=brief(call.result),
                plainly=tr("Your lock can have two holders."),
            )
        self._check_name(call, me=run.clients[call.client].me)

    def _check_name(self, call: RecipeCall, me: str) -> None:
        """The node's name must be unique, and other clients must recognize it as a lock's."""
        name_pattern = rf"({re.escape(me)}|.*{UUID}).*{WRITER}\d{{10}}"  # as in c1__lock__0000000007
        if not re.fullmatch(name_pattern, call.result):
            if re.fullmatch(rf".*{WRITER}\d{{10}}", call.result):
                mistake = tr("Your client gave its node a name that may not be unique.")
            else:
                mistake = tr("Your client gave its node a name that others do not recognize.")
            call.fail(
                "{client} named its node {result}. The name must begin with self.zk.new_name() or a UUID, and have "
                "__lock__ directly before the number that the server appends.",
                must="{client} gives its node a unique name that has __lock__ before the number",
                result=brief(call.result),
                plainly=mistake,
            )


class StopsWhenCutOff(InLine):
    """An elected master leads for as long as its connection lasts. Then it stops at once, and returns."""

    usual_path = "/election"
    method = "run"

    def draw(self, rng: CaseRandom) -> None:
        """Draw a test case in which each client runs as a candidate for master."""
        # `said` is the text with which the report describes the call.
        self.acts = [self.calls(client, "run", said=self.asks(client)) for client in self.callers(rng)]

    def edge_cases(self) -> list[list[Act]]:
        """The edge cases of locks are about readers, and an election has none."""
        return []

    def races(self) -> list[Race]:
        """Two clients stand for election at the same time."""
        acts = [partial(self.takes, client="c1"), partial(self.takes, client="c2")]
        return [Race(given=(), acts=acts)]

    def asks(self, client: str) -> str:
        return tr("{client} enters the election", client=client)

    def goes_on(self, run: RecipeRun, call: RecipeCall) -> None:
        """Check after every move that an elected master stops leading when its connection is lost, and no earlier."""
        # Our wrapper `_Locks.run` appends to `call.notes`: the number of the client's connection when it is elected,
        # and a second entry when `lead` returns.
        is_elected = len(call.notes) > 0
        lead_has_returned = len(call.notes) > 1
        if not is_elected or run.is_entering(call.client):  # While it waits in `enter`, it cannot react to anything.
            return
        client = run.clients[call.client]
        connection_when_elected = call.notes[0]
        is_cut_off = client.connection != connection_when_elected
        is_leading = bool(client.holds)  # It has called `enter`, but not `leave`.

        if is_leading and lead_has_returned:
            call.fail(
                "{client} has returned, but is still inside enter(self.path). The next master starts while this "
                "client still counts as the leader.",
                must="{client} calls leave before it returns",
                plainly=tr("Your master returned without stepping down."),
            )
        if is_leading and is_cut_off and client.cnxn.state in SERVING:
            call.fail(
                "{client} lost its connection and got it back, and has remained the leader all the time. After a "
                "longer break, its session may have expired, and then there are two masters.",
                must="{client} calls leave as soon as its connection is lost",
                plainly=tr("Your master missed a brief disconnection."),
            )
        if is_leading and is_cut_off and client.view().pending:  # `pending` has its requests that await an answer.
            call.fail(
                "{client} sends a request before it calls leave, and remains the leader until the reply arrives. By "
                "then its session may have expired, and there are two masters.",
                must="{client} calls leave as soon as its connection is lost",
                plainly=tr("Your master kept leading without a connection."),
            )
        if is_leading and is_cut_off:
            call.fail(
                "{client} waits for something else instead of calling leave immediately. Its session may expire "
                "unnoticed, and then there are two masters.",
                must="{client} calls leave as soon as its connection is lost",
                plainly=tr("Your master kept leading without a connection."),
            )
        if lead_has_returned and not is_cut_off:
            call.fail(
                "{client} stopped although it is connected. The cluster has no master.",
                must="{client} remains the leader for as long as it is connected",
            )

    def waits(self, run: RecipeRun, call: RecipeCall) -> None:
        """When nothing more happens, an elected master that has not returned must be connected and leading."""
        is_elected = bool(call.notes)  # the first note is the number of the connection on which it was elected
        if not is_elected:
            return
        client = run.clients[call.client]
        connection_when_elected = call.notes[0]
        if client.connection != connection_when_elected:
            call.fail(
                "{client} does not return after losing its connection. Its node blocks the next master.",
                must="{client} returns after it has lost its connection",
            )
        if list(client.holds) != [self.path]:  # `holds` has the names that it has entered and not left.
            call.fail(
                "{client} is elected and connected, but is not in enter(self.path). The cluster has no master.",
                must="{client} calls enter(self.path) and remains the leader for as long as it is connected",
            )
