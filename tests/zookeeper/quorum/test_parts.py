"""The parts of `QuorumPeer` keep their own state, and a subclass of an earlier release still has its say."""

import ast
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from consensus_lab.sim import Submit, World
from consensus_lab.zookeeper import quorum
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.serve.ensemble.user_rules import server_of
from consensus_lab.zookeeper.teaching.simulation.whole_servers import Says, whole_ensemble
from tests.protocols.zab.running import settle
from tests.zookeeper.quorum.test_moving_clients import FIRST, NEW, connect, create, heard

FOLDER = Path(quorum.__file__).parent
PARTS = ("batches", "given_up", "handshake", "lost_data", "observer_master", "reconfig", "snapshots")


def assigned_objects(module: str) -> set[str]:
    """The expressions whose attributes a module assigns, such as ``self.handshake`` for ``self.handshake.step = 0``."""
    tree = ast.parse((FOLDER / f"{module}.py").read_text("utf-8"))
    attributes = [node for node in ast.walk(tree) if isinstance(node, ast.Attribute)]
    return {ast.unparse(node.value) for node in attributes if isinstance(node.ctx, ast.Store)}


@pytest.mark.parametrize("part", PARTS)
def test_a_part_assigns_only_its_own_state(part: str) -> None:
    own_state = {"self", "handler"} if part == "observer_master" else {"self"}  # it owns its observers' handlers
    assert assigned_objects(part) <= own_state


def test_the_peer_assigns_no_state_of_a_part() -> None:
    assert assigned_objects("peer") == {"self", "cls"}


HOOKS = (
    *("fault_of_leader", "fault_of_learner", "takes_batches", "one_by_one", "propose_batch", "forward"),
    *("send_to_leader", "take_requests", "take_forwarded", "follow_proposals", "follow_commits", "hear_acks"),
)
"""The public methods that `QuorumPeer` adds to the lesson's `Peer`, and calls for a batch of writes at a follower."""


class Batching(QuorumPeer):
    """All its subclasses batch writes, also the one that the simulation makes."""

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        cls.in_batches = True


def test_the_methods_that_a_released_subclass_overrides_are_called() -> None:
    called = set()

    def override(name: str) -> Callable[..., Any]:
        def method(self: QuorumPeer, *arguments: Any) -> Any:
            called.add(name)
            return getattr(QuorumPeer, name)(self, *arguments)

        return method

    rules = type("Released", (Batching,), {name: override(name) for name in HOOKS})
    world = World.of(whole_ensemble(rules=rules))
    for data in (connect(NEW), create(1, "/a") + create(2, "/b") + create(3, "/c")):
        world = settle(settle(world).step(Submit("n1", Says(FIRST, data))).world)
    assert heard(world, FIRST)[-1].endswith(b"/c")
    assert called == set(HOOKS)


@pytest.mark.parametrize("name", ["continues", "missing_voters", "one_by_one", "takes_batches"])
def test_a_released_subclass_may_override_a_method_that_has_moved_into_a_part(name: str) -> None:
    released = type("Released", (QuorumPeer,), {name: lambda self, *arguments: "its own"})
    assert getattr(server_of([released]), name)(None) == "its own"
