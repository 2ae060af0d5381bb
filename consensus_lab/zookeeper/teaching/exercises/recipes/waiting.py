"""The tests of recipes that wait: for new data, for a deletion, for new members, or for the other clients.

Each class draws test cases, and checks the recipe in them. `promise.Requirement` explains the methods they override.
"""

from collections.abc import Callable, Iterable
from functools import partial
from itertools import permutations
from typing import Any

from consensus_lab.grading.promises.due import Demand, does
from consensus_lab.grading.promises.pools import SIZES
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.teaching.exercises.recipes import demands
from consensus_lab.zookeeper.teaching.exercises.recipes.promise import (
    Act,
    CaseRandom,
    Race,
    Requirement,
    brief,
    client_names,
    must_return,
)
from consensus_lab.zookeeper.teaching.exercises.recipes.run import Change, ClientEvent, RecipeCall, RecipeRun, Tree
from consensus_lab.zookeeper.teaching.simulation.called import Caller
from consensus_lab.zookeeper.teaching.simulation.messages import Create, CreateMode, Delete, SetData

CHANGE_COUNTS = (1, 2, 2, 3, 3, 4, 5, 12)
"""The choices for the number of changes that happen while a client waits. A repeated number is more likely."""


class MissesNoChange(Requirement):
    """`newer(known)` waits only while the node has the data `known`, and returns other data that the node has held."""

    usual_path = "/config"
    most_clients = 1

    def draw(self, rng: CaseRandom) -> None:
        """Draw a test case: calls of `newer(known)`, while another client writes data that is new or only looks so."""
        avoids_unusual_data = "data" in rng.plain  # `plain` names the kinds of values that must be ordinary
        long_data = b"old" if avoids_unusual_data else b"x" * SIZES[0]  # 127 bytes
        short_data = rng.data(b"old")
        known = rng.pick([short_data] * 5 + [long_data])
        rewrite_chance = rng.pick((0, 0.3, 0.7))
        self.start = rng.pick((known, known, known, rng.data(), rng.almost(known)))  # the node's initial data

        write_count = rng.pick(CHANGE_COUNTS)
        written_data = [rng.pick((rng.data(b"new"), rng.almost(known))) for _ in range(write_count)]
        for index in range(write_count):
            if rng.random() < rewrite_chance:
                written_data[index] = known  # This write fires the watch, but brings nothing new.
        is_simplest_case = not rng.size
        if not is_simplest_case:
            written_data.append(rng.almost(known))  # The last write differs only slightly from the known data.

        calls = []
        for _ in self.callers(rng):  # c1 is the only client, so this only draws the number of calls
            argument = rng.pick((known, known, known, written_data[0]))
            calls.append(self.calls("c1", "newer", argument))
        writes = [partial(self.other_writes, data=data) for data in written_data]
        self.mix(rng, calls, writes)  # interleaves both lists into `self.acts`

    def edge_cases(self) -> list[list[Act]]:
        """The new data or the known data is empty, or the node is replaced between two calls."""
        write_empty_data = partial(self.other_writes, data=b"")
        restore_data = partial(self.other_writes, data=self.start)
        replace_node = partial(RecipeRun.remake, path=self.path, data=b"again")
        return [
            [self.calls("c1", "newer", self.start), write_empty_data, self.calls("c1", "newer", b""), restore_data],
            [self.calls("c1", "newer", b""), replace_node, self.calls("c1", "newer", self.start)],
        ]

    def begin(self, run: RecipeRun) -> None:
        self.create(run, self.path, self.start, tr("the node has the data {data}", data=brief(self.start)))

    def other_writes(self, run: RecipeRun, data: bytes) -> bool:
        """Let another client write this data into the node."""
        return run.write(tr("another client writes {data}", data=brief(data)), SetData(self.path, data))

    def overtake(self, run: RecipeRun) -> bool:
        """Write the node's initial data again, which fires the recipe's watch."""
        return self.other_writes(run, self.start)

    def returned(self, run: RecipeRun, call: RecipeCall) -> None:
        """Check the result of `newer`: it must differ from the known data, and the node must have held it."""
        must_return(call, bytes)
        known = call.given[0]  # the argument of `newer`
        if call.result == known:
            call.fail(
                "it returned {data}, which is the data that it already knew. Its caller mistakes that for a change.",
                must="{client} waits until the node's data differs from {data}",
                data=brief(call.result),
                plainly=tr("Your client reported old data as new."),
            )
        data_during_call = [tree.data(self.path) for tree in call.trees]
        if call.result not in data_during_call:
            call.fail(
                "it returned {data}, which the node did not have during the call. Its caller is misled.",
                must="{client} returns only data that {path} has held during the call",
                path=self.path,
                data=brief(call.result),
                plainly=tr("Your client returned the wrong data."),
            )

    def waits(self, run: RecipeRun, call: RecipeCall) -> None:
        """When the call waits and nothing more happens, the node must still have the known data."""
        known = call.given[0]  # the argument of `newer`
        data = run.tree.data(self.path)
        if data != known:
            call.fail(
                "it is still waiting, although the node has the data {data}. If nobody writes again, it waits forever.",
                must="{client} notices the new data {data} and returns",
                data=brief(data),
                plainly=tr("Your client missed a change."),
            )


class WaitsWhileItExists(Requirement):
    """`wait()` waits only while the node exists, and returns only if the node was gone at some moment of the call."""

    usual_path = "/barrier"
    most_clients = 1

    def draw(self, rng: CaseRandom) -> None:
        """Draw a test case: calls of `wait`, while another client changes the node a few times and then deletes it."""
        self.node = self.path  # the path of the node whose deletion the recipe waits for
        self.start = rng.data()  # its initial data
        is_gone_already = rng.pick((False, False, False, False, True))
        if is_gone_already:
            self.given = [self.other_deletes]  # `given` happens before the first call

        # Other changes come before the final deletion, and may wake the recipe too early.
        write = partial(self.other_writes, data=rng.data(b"soon"))
        sets_of_changes: list[list[Act]] = [
            [write],
            [write, self.other_adds],
            [write, self.other_deletes, self.other_creates],
        ]
        possible_changes = rng.pick(sets_of_changes)
        change_count = rng.pick(CHANGE_COUNTS) - 1  # the final deletion is a change, too
        changes = [rng.choice(possible_changes) for _ in range(change_count)]

        calls = [self.calls("c1", "wait") for _ in self.callers(rng)]
        self.mix(rng, calls, [*changes, self.other_deletes])  # interleaves both lists into `self.acts`

    def edge_cases(self) -> list[list[Act]]:
        """After the first wait has ended, the node is created again, and the same client waits a second time."""
        first_wait = self.calls("c1", "wait")
        second_wait = self.calls("c1", "wait")
        # The adversary looks actions up with `==` to see which have happened. Wrapping the method in `partial` makes
        # the second deletion a different object, so it does not count as done after the first.
        second_deletion = partial(self.other_deletes)
        return [[first_wait, self.other_deletes, self.other_creates, second_wait, second_deletion]]

    def begin(self, run: RecipeRun) -> None:
        self.create(run, self.path, self.start)

    def other_writes(self, run: RecipeRun, data: bytes) -> bool:
        """Let another client write this data into the node."""
        if self.node not in run.tree:
            return False
        return run.write(tr("another client writes {data}", data=brief(data)), SetData(self.node, data))

    def overtake(self, run: RecipeRun) -> bool:
        """Write the node's data, which wakes the waiting recipe although the node still exists."""
        return self.other_writes(run, self.start)

    def other_adds(self, run: RecipeRun) -> bool:
        """Let another client add a child to the node."""
        if self.node not in run.tree:
            return False
        create_child = Create(f"{self.node}/child-", CreateMode.PERSISTENT_SEQUENTIAL)
        return run.write(tr("another client gives the node a child"), create_child)

    def other_creates(self, run: RecipeRun) -> bool:
        """Let another client create the node again."""
        if self.node in run.tree:
            return False
        return run.write(tr("another client creates the node again"), Create(self.node))

    def other_deletes(self, run: RecipeRun) -> bool:
        """Let another client delete the node, together with its children."""
        if self.node not in run.tree:
            return False
        delete_children = [Delete(f"{self.node}/{name}") for name in run.tree.children(self.node)]
        return run.write(tr("another client deletes the node"), *delete_children, Delete(self.node))

    def wrote(self, run: RecipeRun, call: RecipeCall, change: Change) -> None:
        """Check a write of the recipe: it must not delete the node that it waits for."""
        if self.node in change.before and self.node not in change.after:
            call.fail(
                "it deleted {path} itself. It must wait until another client does.",
                demands.stays(self.node),
                path=self.node,
            )

    def returned(self, run: RecipeRun, call: RecipeCall) -> None:
        """Check a call that has returned: the node must have been missing from at least one tree during the call."""
        if all(self.node in tree for tree in call.trees):
            call.fail(
                "it returned while {path} still exists. Its caller continues too early.",
                must="{client} keeps waiting while {path} exists",
                path=self.node,
                plainly=tr("Your client stopped waiting too early."),
            )

    def waits(self, run: RecipeRun, call: RecipeCall) -> None:
        """When the call waits and nothing more happens, the node must still exist."""
        if self.node not in run.tree:
            call.fail(
                "it is still waiting, although {path} does not exist. No event will arrive, so it waits forever.",
                must="{client} returns, because {path} does not exist",
                path=self.node,
                plainly=tr("Your client waits for a deletion that has already happened."),
            )


class WaitsUntilGone(WaitsWhileItExists):
    """A lock's `wait_until_gone(name)` waits until another client's node is gone.

    Unlike a barrier, that node is never written or created again.
    """

    usual_path = "/lock"
    rule = "wait_until_gone"

    def draw(self, rng: CaseRandom) -> None:
        """Draw a test case: one call waits for a lock's node. Others join the line, and then that node is deleted."""
        (owner,) = rng.words(1)
        name = f"{owner}__lock__{self.age:010d}"  # `age` is the parent's initial version, and so its next number
        self.node = f"{self.path}/{name}"
        is_gone_already = rng.pick((False, False, False, True))
        if is_gone_already:
            self.given = [self.other_deletes]  # `given` happens before the first call
        arrivals = [self.other_queues] * rng.count(0, 2)
        call = self.calls("c1", self.rule, name)  # `rule` is the name of the method under test
        self.mix(rng, [call], [*arrivals, self.other_deletes])  # interleaves both lists into `self.acts`

    def edge_cases(self) -> list[list[Act]]:
        """The inherited case creates the node again, which never happens to a lock's node."""
        return []

    def begin(self, run: RecipeRun) -> None:
        self.create(run, self.path)
        run.write("", Create(self.node, CreateMode.EPHEMERAL))  # The empty text keeps this write out of the report.

    def other_queues(self, run: RecipeRun) -> bool:
        """Let another client get in line for the lock, which should not concern the recipe."""
        create_node = Create(f"{self.path}/late__lock__", CreateMode.EPHEMERAL_SEQUENTIAL)
        return run.write(tr("another client gets in line"), create_node)

    def overtake(self, run: RecipeRun) -> bool:
        """Nobody writes a lock's node, so the recipe cannot be woken without a reason."""
        return False


# -- the members of a group --------------------------------------------------------------------------------------------


def _listed(names: Iterable[object]) -> str:
    return tr(", ").join(sorted(map(brief, names)))


def _is_pair_of_frozensets(value: object) -> bool:
    if not isinstance(value, tuple | list) or len(value) != 2:
        return False
    return all(type(part) is frozenset for part in value)


class _Asks(Caller):
    """Passes the known members on to the student's party as a frozenset. Stored traces name this class."""

    async def changes(self, party: Any, known: tuple[str, ...]) -> object:
        return await party.changes(frozenset(known))


class TellsWhoCameAndWent(Requirement):
    """`changes(known)` waits only while the members are the known ones. What it returns was true during the call.

    Each member has an ephemeral sequential node below `path`, whose data is the member's name.
    """

    usual_path = "/party"
    caller = _Asks
    most_clients = 1

    def draw(self, rng: CaseRandom) -> None:
        """Draw a test case: the initial members, calls of `changes`, and members that join, leave or restart."""
        is_simplest_case = not rng.size
        names = ["ann", "bob", "eve"] if is_simplest_case else rng.words(rng.count(2, 5), "ann", "bob")
        # `pick` takes the first value in the simplest case, and later values only in larger cases.
        initial_members = names[: rng.pick((2, 1, 0, 3, 4))]
        self.given = [partial(self.joins, name=name) for name in initial_members]  # before the first call

        # A caller usually knows the initial members, but sometimes believes in a random subset of all names.
        possible_calls = []
        for _ in range(3):
            random_subset = [name for name in names if rng.random() < 0.5]
            known = rng.pick((initial_members, initial_members, initial_members, random_subset))
            possible_calls.append(self.asks(*known))
        calls = possible_calls[: rng.count(1, 3)]

        # Most cases mix all kinds of change. In some, members only leave, or only restart.
        any_change: list[Callable[..., bool]] = [self.joins, self.leaves, self.restarts]
        sets_of_changes: list[list[Callable[..., bool]]] = [[self.leaves], *([any_change] * 4), [self.restarts]]
        possible_changes = rng.pick(sets_of_changes)
        changes: list[Act] = []
        for _ in range(rng.pick(CHANGE_COUNTS)):
            change = rng.choice(possible_changes)
            changes.append(partial(change, name=rng.pick(names)))
        changes.append(partial(self.joins, name=names[-1]))
        self.mix(rng, calls, changes)  # interleaves both lists into `self.acts`

    def asks(self, *known: str) -> Act:
        """Return an action in which c1 calls `changes(known)`, claiming that these are the members that it knows."""
        argument = brief(set(known)) if known else "{}"
        return self.calls("c1", "changes", known, shown=f"changes({argument})")

    def edge_cases(self) -> list[list[Act]]:
        """A single member joins and leaves, also with unusual names. Or ann's node is created again, for bob."""
        cases: list[list[Act]] = []
        for name in ("ann", "", " Ann ", "web_1__party__a-1"):
            join = partial(self.joins, name=name)
            leave = partial(self.leaves, name=name)
            cases.append([self.asks(), join, self.asks(name), leave])

        # The first sequential child gets the number `age`. `remake` deletes a node and creates it again.
        node_of_ann = f"{self.path}/member-{self.age:010d}"
        give_node_to_bob = partial(RecipeRun.remake, path=node_of_ann, data=b"bob")
        cases.append([partial(self.joins, name="ann"), self.asks(), give_node_to_bob, self.asks("ann")])
        return cases

    def bursts(self) -> list[Race]:
        """Return calls of `changes`, each with the changes that the adversary may make between two of its requests."""
        given = [partial(self.joins, name="ann"), partial(self.joins, name="bob")]
        changes = [
            partial(self.joins, name="eve"),
            partial(self.leaves, name="bob"),
            partial(self.restarts, name="ann"),
        ]
        return [
            Race(given, [self.asks("ann", "bob"), *changes]),
            Race(given, [self.asks("ann"), *changes]),
        ]

    def _create_node_of(self, member: str) -> Create:
        return Create(f"{self.path}/member-", CreateMode.EPHEMERAL_SEQUENTIAL, member.encode())

    def _oldest_node_of(self, run: RecipeRun, member: str) -> str | None:
        """Return the path of the member's oldest node, or None if it has no node."""
        for child, node in run.tree.children(self.path).items():
            if node.data == member.encode():
                return f"{self.path}/{child}"
        return None

    def joins(self, run: RecipeRun, name: str) -> bool:
        """Let a member join. It may have a node already, as a member does for a while after a restart."""
        return run.write(tr("{name} joins", name=repr(name)), self._create_node_of(name))

    def leaves(self, run: RecipeRun, name: str) -> bool:
        """Delete the oldest node of a member."""
        path = self._oldest_node_of(run, name)
        if path is None:
            return False
        return run.write(tr("{name} leaves", name=repr(name)), Delete(path))

    def restarts(self, run: RecipeRun, name: str) -> bool:
        """Replace the node of a member. That fires the watch, although the members stay the same."""
        path = self._oldest_node_of(run, name)
        if path is None:
            return False
        clause = tr("{name} replaces its node with a new one", name=repr(name))
        return run.write(clause, Delete(path), self._create_node_of(name))

    def overtake(self, run: RecipeRun) -> bool:
        """Replace ann's node, which wakes the waiting recipe although the members stay the same."""
        return self.restarts(run, "ann")

    def members(self, tree: Tree) -> set[str]:
        """Return the names of the members in this tree."""
        return {node.data.decode() for node in tree.children(self.path).values()}

    def _members_throughout(self, run: RecipeRun, call: RecipeCall) -> set[str]:
        """Return the members that had a node when the call began, and still have that node."""
        members = set()
        for child, node in call.trees[0].children(self.path).items():
            if f"{self.path}/{child}" in run.tree:
                members.add(node.data.decode())
        return members

    def returned(self, run: RecipeRun, call: RecipeCall) -> None:
        """Check the pair (joined, left) that `changes(known)` has returned against the members during the call."""
        if not _is_pair_of_frozensets(call.result):
            call.fail(
                "it returned {result}, but its caller needs two frozensets: who has joined, and who has left.",
                must="{client} returns two frozensets: who has joined, and who has left",
                result=brief(call.result),
                plainly=tr("Your client returned a value of the wrong type."),
            )
        joined, left = call.result
        if not joined and not left:
            call.fail(
                "it returned two empty sets. Its caller is woken although the list is the same.",
                must="{client} keeps waiting until the members differ from the known ones",
                plainly=tr("Your client reported a change in which nobody joined or left."),
            )
        self._check_reported_changes(run, call)

    def _check_reported_changes(self, run: RecipeRun, call: RecipeCall) -> None:
        """A change during the call may be reported or not. A change before the call must be reported."""
        joined, left = call.result
        known = set(call.given[0])  # the argument of `changes`
        always_present = self._members_throughout(run, call)
        ever_present: set[str] = set()
        for tree in call.trees:
            ever_present |= self.members(tree)
        may_have_joined = ever_present - known
        may_have_left = known - always_present
        must_have_joined = always_present - known
        must_have_left = known - ever_present

        if not joined <= may_have_joined:
            call.fail(
                "it says that {names} joined, which is not true. Its caller's list of members is wrong from now on.",
                must="{client} does not report that {names} joined",
                names=_listed(joined - may_have_joined),
                plainly=tr("Your client reported a change that did not happen."),
            )
        if not left <= may_have_left:
            call.fail(
                "it says that {names} left, which is not true. Its caller's list of members is wrong from now on.",
                must="{client} does not report that {names} left",
                names=_listed(left - may_have_left),
                plainly=tr("Your client reported a change that did not happen."),
            )
        if not must_have_joined <= joined:
            call.fail(
                "it does not say that {names} joined before the call. Its caller's list stays wrong.",
                must="{client} returns and reports that {names} joined",
                names=_listed(must_have_joined - joined),
                plainly=tr("Your client left a change out of its result."),
            )
        if not must_have_left <= left:
            call.fail(
                "it does not say that {names} left before the call. Its caller's list stays wrong.",
                must="{client} returns and reports that {names} left",
                names=_listed(must_have_left - left),
                plainly=tr("Your client left a change out of its result."),
            )

    def waits(self, run: RecipeRun, call: RecipeCall) -> None:
        """When the call waits and nothing more happens, the members must be exactly those that it knows."""
        members = self.members(run.tree)
        known = set(call.given[0])  # the argument of `changes`
        joined = members - known
        left = known - members
        if joined:
            call.fail(
                "it is still waiting, although {names} joined. If nothing else changes, it waits forever.",
                must="{client} returns and reports that {names} joined",
                names=_listed(joined),
                plainly=tr("Your client missed a change."),
            )
        if left:
            call.fail(
                "it is still waiting, although no node has the name {names}. If nothing else changes, it waits "
                "forever.",
                must="{client} returns and reports that {names} left",
                names=_listed(left),
                plainly=tr("Your client missed a change."),
            )


# -- the double barrier ------------------------------------------------------------------------------------------------


class MeetsTheOthers(Requirement):
    """A double barrier lets its clients begin together and end together.

    Nobody returns from `enter()` before all have called it. Nobody returns from `leave()` before all others have called
    it or lost their session. Nobody waits longer than that, and in the end the barrier is empty, so it can be used
    again. One such use is a *turn*, in which each client makes two calls. Turns are counted from 0.
    """

    usual_path = "/barrier"

    def draw(self, rng: CaseRandom) -> None:
        """Draw a test case: all clients call `enter` and then `leave`, in random orders. Sometimes they do so twice."""
        client_count = rng.pick((2, 2, 3, 3, 1, 2, 3, 4, 3, 6))
        self.clients = client_names(client_count)
        self.made_with = (self.path, client_count)  # the arguments of the barrier's constructor
        turn_count = rng.pick((1, 1, 1, 2)) if client_count < 4 else 1
        is_simplest_case = not rng.size
        for turn in range(turn_count):  # A turn is one use of the barrier.
            for method in ("enter", "leave"):
                order = self.clients if is_simplest_case else rng.sample(self.clients, client_count)
                self.acts += self.all_call(method, order, turn)

    def all_call(self, method: str, order: list[str], turn: int) -> list[Act]:
        """Return one action for each client in `order`, in which it calls this method: "enter" or "leave".

        `turn` is 0 for the first use of the barrier, and 1 for the second.
        """
        acts: list[Act] = []
        for client in order:
            call = self.calls(client, method)
            acts.append(partial(self.takes_part, call=call, client=client, method=method, turn=turn))
        return acts

    def second_use(self) -> list[Act]:
        """All clients enter and leave the barrier a second time."""
        return self.all_call("enter", self.clients, turn=1) + self.all_call("leave", self.clients, turn=1)

    def edge_cases(self) -> list[list[Act]]:
        """One of two clients never calls leave, because its session expires: while the other one waits, or earlier."""
        all_enter = self.all_call("enter", self.clients, turn=0)
        cases: list[list[Act]] = []
        # Edge cases use the clients of the simplest case, and there are exactly two of those.
        for survivor, victim in permutations(self.clients):
            (survivor_leaves,) = self.all_call("leave", [survivor], turn=0)
            victim_expires = partial(self.expires, client=victim)
            cases.append([*all_enter, survivor_leaves, victim_expires])
            cases.append([*all_enter, victim_expires, survivor_leaves])
        return cases

    def races(self) -> list[Race]:
        """The clients compete while they enter, or while they leave."""
        all_enter = self.all_call("enter", self.clients, turn=0)
        all_leave = self.all_call("leave", self.clients, turn=0)
        return [Race(given=(), acts=all_enter + all_leave), Race(given=all_enter, acts=all_leave)]

    def expires(self, run: RecipeRun, client: str) -> bool:
        """Let the client's session expire, if a correct barrier can cope with that now."""
        return self.may_expire(run, client) and run.take(ClientEvent.EXPIRE, client)

    def begin(self, run: RecipeRun) -> None:
        run.clauses.append(tr("the barrier is for {count} clients", count=len(self.clients)))
        self.create(run, self.path)

    def takes_part(self, run: RecipeRun, call: Act, client: str, method: str, turn: int) -> bool:
        """Start a client's `call` of "enter" or "leave", if its time has come. Otherwise return False.

        `turn` counts the uses of the barrier from 0, and each use is two calls. The call must be the client's next one,
        and all clients must have left the barrier in the previous use.
        """
        calls_before = 2 * turn
        if method == "leave":
            calls_before += 1
        if self.begun(run, client) != calls_before:
            return False

        finished_leaves = [earlier for earlier in run.calls if earlier.method == "leave" and earlier.returned]
        if len(finished_leaves) < turn * len(self.clients):
            return False
        if turn > 0 and run.expired:
            return False  # A client is missing, so the barrier could never open again.
        return call(run)

    def begun(self, run: RecipeRun, client: str) -> int:
        """Return the number of calls that this client has begun."""
        return sum(call.client == client for call in run.calls)

    def behind(self, run: RecipeRun, call: RecipeCall) -> list[str]:
        """Return the clients that this call must wait for: those that have a session, and have begun fewer calls."""
        call_count_of_caller = self.begun(run, call.client)
        living_clients = [client for client in self.clients if client not in run.expired]
        return [client for client in living_clients if self.begun(run, client) < call_count_of_caller]

    def may_expire(self, run: RecipeRun, client: str) -> bool:
        """A session may expire only while its client is inside the barrier, and all clients are in the same use of it.

        If a client were lost before it has entered, the others would wait forever, whatever the recipe does.
        """
        call = run.latest.get(client)
        if call is None:
            return False
        has_entered = call.method == "enter" and call.ended
        is_leaving = call.method == "leave" and not call.ended
        # Each use of the barrier is two calls, so a client with 1 or 2 calls is in its first use.
        uses_begun = {(self.begun(run, other) + 1) // 2 for other in self.clients}
        all_are_in_same_use = len(uses_begun) == 1
        return (has_entered or is_leaving) and all_are_in_same_use

    def returned(self, run: RecipeRun, call: RecipeCall) -> None:
        """Check a call that has returned: all others must have come as far, and the last to leave must clean up."""
        missing_clients = self.behind(run, call)
        if missing_clients:
            call.fail(
                "{client} returned from {method} before {others} called it.",
                must="{client} waits in {method} until {others} has also called it",
                method=call.method,
                others=tr(", ").join(missing_clients),
                plainly=tr("Your client passed the barrier too early."),
            )
        if call.method == "enter":
            self._check_entered(run, call)
            return
        all_have_left = all(latest.ended or latest.client in run.expired for latest in run.latest.values())
        leftovers = run.tree.children(self.path)
        if all_have_left and leftovers:
            call.fail(
                "the last client has left, but {names} is still there. The next clients would not wait for each other.",
                *[demands.is_gone(f"{self.path}/{name}") for name in leftovers],
                must="the last client to leave finds or leaves {path} empty",
                path=self.path,
                names=tr(", ").join(leftovers),
                plainly=tr("Your clients left something behind in the barrier."),
            )

    def _check_entered(self, run: RecipeRun, call: RecipeCall) -> None:
        """Require the nodes that the other clients rely on once this client has entered."""
        ready = run.tree.get(f"{self.path}/ready")
        if ready is None or ready.owner:  # Only an ephemeral node has an owner.
            call.fail(
                "{client} has started, but there is no persistent node named ready. A slow client may wait forever.",
                demands.is_persistent(f"{self.path}/ready"),
                must="{client} returns from enter only when the node ready exists",
                plainly=tr("Your client left no lasting sign that everyone had arrived."),
            )
        if not run.owned(call.client, self.path):
            call.fail(
                "{client} has started but has no ephemeral node. The other clients cannot tell whether it is still "
                "working.",
                must="{client} has an ephemeral node below {path} when it returns from enter",
                path=self.path,
            )

    def waits(self, run: RecipeRun, call: RecipeCall) -> None:
        """When a call waits and nothing more happens, some other client must still be missing."""
        if not self.behind(run, call):  # the living clients that have not come as far as this one
            call.fail(
                "{client} is still waiting in {method}, although no client is missing. It waits forever.",
                *self._demands_of_own_node(run, call),
                must="{client} returns from {method}, because every live client has called it",
                method=call.method,
                plainly=tr("Your client is stuck at the barrier."),
            )

    def _demands_of_own_node(self, run: RecipeRun, call: RecipeCall) -> list[Demand]:
        """What must still happen to the node of a client that waits in vain."""
        own_nodes = run.owned(call.client, self.path)
        if call.method == "enter":
            must = tr("{client} creates an ephemeral node below {path}", client=call.client, path=self.path)
            return [] if own_nodes else [does(must)]
        # If no client has gone on to the next use of the barrier, the last one to leave must find no node.
        living = [client for client in self.clients if client not in run.expired]
        are_in_step = len({self.begun(run, client) for client in living}) == 1
        return [demands.is_gone(f"{self.path}/{name}") for name in own_nodes if are_in_step]
