"""The sequential model of a tree of znodes, with versions, sequential and ephemeral nodes, and sessions that end.

ZooKeeper promises linearizability for its writes, and for a read that follows a sync. A plain read may be stale, so a
history with plain reads is judged more strictly than ZooKeeper promises. An error is an answer, written by its name:
``-> NoNode``. The answers follow Apache ZooKeeper 3.9, PrepRequestProcessor.java and DataTree.java. ACLs, quotas and
watches are left out.
"""

from collections.abc import Hashable
from dataclasses import dataclass
from typing import Any, NamedTuple

from consensus_lab.check.linearizability.history import Operation
from consensus_lab.check.linearizability.models import EVERYTHING, Effect, Model

ROOT = "/"
ANY = -1
"""The version that matches every znode."""

NO_NODE = "NoNode"
NODE_EXISTS = "NodeExists"
BAD_VERSION = "BadVersion"
NOT_EMPTY = "NotEmpty"
NO_CHILDREN_FOR_EPHEMERALS = "NoChildrenForEphemerals"
ERRORS = (NO_NODE, NODE_EXISTS, BAD_VERSION, NOT_EMPTY, NO_CHILDREN_FOR_EPHEMERALS)

# The flags of a create.
EPHEMERAL = "ephemeral"
SEQUENTIAL = "sequential"


class Znode(NamedTuple):
    """One node of the tree."""

    data: Any
    version: int = 0
    owner: str | None = None  # the client whose session owns an ephemeral node
    born: int = 0  # how many children it has ever had, which is the number of its next sequential child


Tree = dict[str, Znode]
FrozenTree = tuple[tuple[str, Znode], ...]
"""The items of a `Tree`, sorted by path. The checker needs states that are hashable."""


@dataclass(frozen=True)
class Znodes(Model):
    """The specification of a tree of znodes for the linearizability checker. At first there is only the root.

    Each operation is a method. It gets the state and the calling client, `by`, and returns the next state together with
    the operation's answer.
    """

    initial: Hashable = ((ROOT, Znode("")),)
    name = "znode"
    part_name = "all below"  # a verdict names a subtree as in "all below /a"
    reads = frozenset({"get", "exists", "children"})

    def observes(self, operation: Operation) -> bool:
        """Whether the operation has left the tree unchanged: it is a read, or it has failed."""
        return super().observes(operation) or operation.answer in ERRORS

    def part(self, operation: Operation) -> Hashable:
        """The top-level subtree that the operation touches, such as "/a" for "/a/b". The checker judges each alone.

        Return EVERYTHING if the operation is not limited to one subtree, as the end of a session is not.
        """
        path = operation.arguments[0] if operation.arguments else ROOT
        top_name = path.split("/")[1] if isinstance(path, str) and path.startswith("/") else ""
        # The number of a sequential child of the root depends on all earlier creates of the root's children.
        is_sequential_create = operation.verb == "create" and SEQUENTIAL in operation.arguments
        takes_number_from_root = is_sequential_create and path == f"/{top_name}"
        if not top_name or takes_number_from_root:
            return EVERYTHING
        return f"/{top_name}"

    def create(self, state: FrozenTree, by: str, path: str, data: Any = "", *flags: str) -> Effect:
        """Create a node, and answer with its path. That includes the number of a sequential node."""
        tree = dict(state)
        parent_path = parent(path)
        if parent_path not in tree:
            return state, NO_NODE
        if SEQUENTIAL in flags:
            path = f"{path}{tree[parent_path].born:010d}"  # `born` counts all children that the parent has ever had
        if path in tree:
            return state, NODE_EXISTS
        if tree[parent_path].owner is not None:
            return state, NO_CHILDREN_FOR_EPHEMERALS
        tree[parent_path] = tree[parent_path]._replace(born=tree[parent_path].born + 1)
        tree[path] = Znode(data, owner=by if EPHEMERAL in flags else None)  # `by` is the calling client
        return _frozen(tree), path

    def set(self, state: FrozenTree, by: str, path: str, data: Any, version: int = ANY) -> Effect:
        """Write a node's data if it has this version, and answer with its new version."""
        tree = dict(state)
        error = _refusal(tree, path, version)
        if error:
            return state, error
        tree[path] = tree[path]._replace(data=data, version=tree[path].version + 1)
        return _frozen(tree), tree[path].version

    def delete(self, state: FrozenTree, by: str, path: str, version: int = ANY) -> Effect:
        """Delete a node if it has this version and no children. A success answers None."""
        tree = dict(state)
        error = _refusal(tree, path, version)
        if error:
            return state, error
        if children_of(tree, path):
            return state, NOT_EMPTY
        del tree[path]
        return _frozen(tree), None

    def get(self, state: FrozenTree, by: str, path: str) -> Effect:
        """Answer with the node's data and version, or with NoNode."""
        node = dict(state).get(path)
        answer = (node.data, node.version) if node else NO_NODE
        return state, answer

    def exists(self, state: FrozenTree, by: str, path: str) -> Effect:
        """Answer with the node's version, or with NoNode."""
        node = dict(state).get(path)
        answer = node.version if node else NO_NODE
        return state, answer

    def children(self, state: FrozenTree, by: str, path: str) -> Effect:
        """Answer with the sorted names of the node's children, or with NoNode."""
        tree = dict(state)
        answer = children_of(tree, path) if path in tree else NO_NODE
        return state, answer

    def end_session(self, state: FrozenTree, by: str) -> Effect:
        """The client's session is closed or has expired: its ephemeral nodes are deleted."""
        remaining_nodes = {path: node for path, node in state if node.owner != by}  # `by` is that client
        return _frozen(remaining_nodes), None


def _frozen(tree: Tree) -> FrozenTree:
    """A tree as a hashable value."""
    return tuple(sorted(tree.items()))


def parent(path: str) -> str:
    return path.rpartition("/")[0] or ROOT


def children_of(tree: Tree, path: str) -> tuple[str, ...]:
    """The sorted names of the children of the node at `path`."""
    child_paths = [other for other in tree if other != ROOT and parent(other) == path]
    names = [child_path.rpartition("/")[2] for child_path in child_paths]
    return tuple(sorted(names))


def _refusal(tree: Tree, path: str, version: int) -> str | None:
    """The error for a write or a delete that expects this version of the node, or None if it may go ahead."""
    if path not in tree:
        return NO_NODE
    return None if version in (ANY, tree[path].version) else BAD_VERSION
