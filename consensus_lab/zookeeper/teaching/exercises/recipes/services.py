"""The tests of a server that stays registered, and of a configuration that readers must always find complete.

Each class draws test cases, and checks the recipe in them. `promise.Requirement` explains the methods they override.
"""

import json
from typing import Any

from consensus_lab.grading.promises import due
from consensus_lab.grading.promises.judge import keeps_in_each
from consensus_lab.grading.promises.trial import Trial
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.teaching.exercises.recipes import demands
from consensus_lab.zookeeper.teaching.exercises.recipes.promise import Act, CaseRandom, Race, Requirement, brief
from consensus_lab.zookeeper.teaching.exercises.recipes.run import (
    Change,
    ClientEvent,
    RecipeCall,
    RecipeRun,
    Tree,
    broken,
)
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.called import Caller


class StaysRegistered(Requirement):
    """`stay_registered()` never ends. Whenever it waits, the server has one ephemeral node, which it never deletes."""

    usual_path = "/services"
    most_clients = 1
    is_endless = True

    def draw(self, rng: CaseRandom) -> None:
        """Draw a test case: one call of `stay_registered`, followed by up to three expiries of its session."""
        # `pick` takes its first value in the simplest case, and a repeated value is more likely.
        (unusual_name,) = rng.words(1)
        service_name = rng.pick(("web", unusual_name))
        self.service = f"{self.path}/{service_name}"  # the parent of the server's node
        # A case with an unusual path also gets another address, so that a recipe cannot hard-code the handout's.
        self.address = ("10.0.0.1", 80) if self.path == self.usual_path else ("192.0.2.7", 8443)
        self.made_with = (self.path, service_name, *self.address)  # the arguments of the recipe's constructor

        expiry_count = rng.pick((1, 0, 0, 1, 2, 3))
        expiries = [self.overtake] * expiry_count  # in this class, `overtake` lets the session expire
        self.acts = [self.calls("c1", "stay_registered"), *expiries]

    def overtake(self, run: RecipeRun) -> bool:
        """Let the session expire, which removes the server's node."""
        return run.take(ClientEvent.EXPIRE, "c1")

    def may_expire(self, run: RecipeRun, client: str) -> bool:
        """The session may expire only after the call has begun."""
        return bool(run.calls)

    def may_raise(self, run: RecipeRun, call: RecipeCall) -> bool:
        """The call must never raise an error, not even when its session expires."""
        return False

    def wrote(self, run: RecipeRun, call: RecipeCall, change: Change) -> None:
        """Check a write of the recipe: it must not delete the server's node."""
        deleted = change.before.children(self.service).keys() - change.after.children(self.service).keys()
        if deleted:
            call.fail(
                "it gave up its node although its session was still alive. Until the node is back, nobody can find "
                "the server.",
                *[demands.stays(f"{self.service}/{name}") for name in sorted(deleted)],
                must="{client} keeps its node while its session is alive",
            )

    def returned(self, run: RecipeRun, call: RecipeCall) -> None:
        call.fail(
            "it returned. When the session expires, nobody registers the server again.",
            must="{client} never returns, so that it can register again after its session has expired",
        )

    def waits(self, run: RecipeRun, call: RecipeCall) -> None:
        """When the call waits and nothing more happens, the server must have exactly one correct ephemeral node."""
        nodes = list(run.tree.children(self.service).values())
        if not nodes:
            call.fail(
                "it is waiting, but the server is not registered. The server is running, but no client can find it.",
                must="{client} has a node below {service} whenever it waits",
                service=self.service,
            )
        if len(nodes) > 1:
            call.fail(
                "the server is registered {count} times. It gets more than its share.",
                must="{client} has exactly one node below {service}",
                service=self.service,
                count=len(nodes),
            )
        if not run.owned(call.client, self.service):
            call.fail(
                "the server's node is not ephemeral. After a crash, clients would still find the server.",
                must="{client} registers with an ephemeral node",
            )
        if _registered_address(nodes[0].data) != self.address:
            call.fail(
                "the server's node does not have the data that register writes. No client can reach it.",
                must="{client}'s node holds its address and its port, as register writes them",
            )


def _registered_address(data: bytes) -> tuple[object, object] | None:
    """Return the host and the port in the JSON of a server's node, or None if the data has another form."""
    try:
        instance = json.loads(data)
        return instance["address"], instance["port"]
    except ValueError, TypeError, KeyError:
        return None


Parts = tuple[tuple[str, bytes], ...]
"""The name and the data of each part of a configuration. These are pairs because a `Call` cannot hold a dict."""


class _Publishes(Caller):
    """Passes the parts on to the student's configuration as a dict. Stored traces name this class."""

    async def publish(self, configuration: Any, parts: Parts) -> None:
        await configuration.publish(dict(parts))


def stops_with_its_client(kind: type) -> None:
    """Check that `stay_registered()` ends when the program closes its client."""
    __tracebackhide__ = True
    keeps_in_each(kind, _ends_when_closed)


def _ends_when_closed(trial: Trial) -> None:
    path = StaysRegistered.usual_path
    run = RecipeRun(trial.kind, Caller, client_count=1, path=path)
    trial.step("{client} calls {call}", client="c1", call="stay_registered()")
    run.call("c1", m.Call("stay_registered", given=(), made_with=(path, "web", "10.0.0.1", 80)))
    run.go_on_until("c1")
    trial.step("the program closes its client")
    run.close("c1")
    run.go_on_until("c1")
    trial.require(
        run.latest["c1"].ended,
        'it goes on, so a server that has shut down may be listed again. Return if self.zk.client_state is "CLOSED".',
        must="returns when its client is closed",
    )


class PublishesWhole(Requirement):
    """`publish(parts)` switches readers to a complete new version of the configuration.

    For example, /config holds "v2", and the children /config/v2/host and /config/v2/port are the parts of one call.
    A published version never changes, except that it may be deleted as a whole. Each call makes its own version the
    current one, and a version that was replaced never comes back.

    The checks use the list `call.seen` to remember the names of the versions that a call has published.
    """

    usual_path = "/config"
    caller = _Publishes

    def draw(self, rng: CaseRandom) -> None:
        """Draw a test case in which several clients each publish a configuration with a few random parts."""
        is_simplest_case = not rng.size  # `size` goes from 0 to 1, and says how varied the random values are.
        names = ["host", "port"] if is_simplest_case else rng.words(4, "host", "port")  # four different names
        self.clients = ["c1", "c2", *self.clients[2:]]  # There are always at least two publishers.
        for call_number, client in enumerate(self.callers(rng)):
            if is_simplest_case:
                part_names = names[call_number:]  # The first version has host and port, and the second only port.
            else:
                part_count = rng.pick((2, 1, 2, 0, 3, 4))  # Earlier and repeated values are more likely.
                part_names = rng.sample(names, part_count)
            parts = tuple((name, rng.data(b"%d" % call_number)) for name in part_names)
            self.acts.append(self.publishes(client, parts))

    def publishes(self, client: str, parts: Parts) -> Act:
        """Return the act in which a client publishes these parts."""
        return self.calls(client, "publish", parts, shown=f"publish({dict(parts)})")

    def edge_cases(self) -> list[list[Act]]:
        """A version has no parts at all, or a part without data."""
        no_parts: Parts = ()
        empty_part: Parts = (("host", b""),)
        return [[self.publishes("c1", parts) for parts in (no_parts, empty_part, no_parts)]]

    def races(self) -> list[Race]:
        """c1 and its rival c2 publish at the same time, either the same parts or different ones."""
        call_of_c1 = self.publishes("c1", (("host", b"0"),))
        races = []
        for rival_data in (b"0", b"1"):
            call_of_rival = self.publishes("c2", (("host", rival_data),))
            races.append(Race(given=(), acts=[call_of_c1, call_of_rival]))
        return races

    def current(self, tree: Tree) -> str:
        """Return the name of the current version."""
        data = tree.data(self.path) or b""
        return data.decode(errors="replace")

    def parts(self, tree: Tree, version: str) -> dict[str, bytes] | None:
        """Return the parts that a reader finds in this version, or None if there is no such version."""
        if version not in tree.children(self.path):
            return None
        return {name: node.data for name, node in tree.children(f"{self.path}/{version}").items()}

    def changed(self, run: RecipeRun, change: Change) -> None:
        """Check any change of the tree: a published version must keep its parts, unless it is deleted as a whole."""
        super().changed(run, change)
        current_version = self.current(change.after)
        for publish_call in run.calls:
            published_parts = dict(publish_call.given[0])  # the argument of `publish`
            for version in publish_call.seen:  # the names of the versions that this call has made current
                actual_parts = self.parts(change.after, version)
                is_cleaned_up = actual_parts is None and version != current_version
                if actual_parts != published_parts and not is_cleaned_up:
                    reason = (
                        "{name} was published with {parts} but now has {found}. A reader may be in the middle of "
                        "reading it."
                    )
                    raise broken(
                        tr("Your client changed a version after it was published."),
                        tr(reason, name=version, parts=published_parts, found=actual_parts or {}),
                        due.does(tr("{name} keeps the parts {parts}", name=version, parts=published_parts)),
                    )

    def wrote(self, run: RecipeRun, call: RecipeCall, change: Change) -> None:
        """Check a write of the recipe: if it switches readers to another version, that must be complete and new.

        `call.seen` records the names of the versions that a call has made current.
        """
        old_version = self.current(change.before)
        new_version = self.current(change.after)
        if new_version == old_version:
            return
        self._check_complete(call, change.after, new_version)
        # This call has published before, and the version that it now replaces is another call's.
        was_replaced_since = call.seen and old_version not in call.seen
        if was_replaced_since:
            call.fail(
                "{client} published its version again after a newer version had replaced it. The newer version is "
                "lost.",
                demands.holds(self.path, old_version.encode()),
                must="{client} publishes its version only once",
            )
        other_calls = [other for other in run.calls if other is not call]
        if any(new_version in other.seen for other in other_calls):
            call.fail(
                "{client} made {name} the current version, although it had already been replaced. Each call needs a "
                "new version.",
                must="{client} publishes its parts in a new version",
                name=new_version,
                plainly=tr("Your client brought back an old version."),
            )
        call.seen.append(new_version)

    def _check_complete(self, call: RecipeCall, tree: Tree, version: str) -> None:
        """Require that this version has exactly the parts of the call, in persistent nodes."""
        expected_parts = dict(call.given[0])  # the argument of `publish`
        actual_parts = self.parts(tree, version)
        if actual_parts is None:
            call.fail(
                "{client} wrote {name} to {path}, which has no child with that name. Readers find nothing.",
                must="{client} writes the name of an existing child to {path}",
                name=brief(version),
                path=self.path,
                plainly=tr("Your client sent readers to a version that does not exist."),
            )
        if actual_parts != expected_parts:
            mistake = tr("Your client published a configuration with the wrong parts.")
            if any(name not in actual_parts for name in expected_parts):
                mistake = tr("Your client published an incomplete configuration.")
            call.fail(
                "{client} made {name} the current version, but readers find {found} in it instead of its {parts}.",
                must="{name} has exactly the parts {parts} before it becomes the current version",
                name=version,
                found=actual_parts,
                parts=expected_parts,
                plainly=mistake,
            )
        version_path = f"{self.path}/{version}"
        nodes = [tree[version_path], *tree.children(version_path).values()]
        if any(node.owner for node in nodes):
            call.fail(
                "{name} has ephemeral nodes, which disappear when their writer's session ends.",
                must="{name} and all its parts are persistent nodes",
                name=version,
                plainly=tr("Your client published a version that will not last."),
            )

    def returned(self, run: RecipeRun, call: RecipeCall) -> None:
        """Check a call of `publish` that has returned: readers must have been able to see its parts at some moment."""
        # `call.trees` has every state of the tree during the call.
        seen_by_readers = [self.parts(tree, self.current(tree)) for tree in call.trees]
        published_parts = dict(call.given[0])  # the argument of `publish`
        if published_parts not in seen_by_readers:
            call.fail(
                "{client} returned, but its version was never the current one. No reader will see it.",
                must="{client} returns only after {path} has named a version with its parts",
                path=self.path,
            )
