"""Clients whose recipe is called method by method, as a program would call it: ``submit c1 Call(add, (5,), ('/n',))``.

That command makes c1 run ``await Recipe(zk, '/n').add(5)``. An ordinary client runs the recipe's fixed demonstration,
`play`. Here a scripted run or the grader decides who calls which method, with which values, and when. The server of
such a run lists a node's children in no particular order, as a real one does.
"""

import zlib
from collections.abc import Callable, Hashable
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, ClassVar

from consensus_lab.kernel import Address, Context, Disconnected, upon
from consensus_lab.zookeeper.client.api import ZooKeeper
from consensus_lab.zookeeper.teaching.simulation.client_process import ZooKeeperClient
from consensus_lab.zookeeper.teaching.simulation.live_client import ClientView, LiveClient
from consensus_lab.zookeeper.teaching.simulation.live_server import NOBODY, LiveServer, Received, ServerOutcome
from consensus_lab.zookeeper.teaching.simulation.messages import Age, Call, Described, HungUp, Reply
from consensus_lab.zookeeper.teaching.simulation.server_process import ZooKeeperServer
from consensus_lab.zookeeper.wire.opcodes import OpCode


class Caller:
    """The program that uses a recipe in one client. It makes an object of the recipe's class, and calls its methods.

    A `Call` can hold only plain values. If a method of the recipe needs others, such as a callback, a subclass of
    `Caller` defines a method of the same name. That method gets the recipe's object and the values of the `Call`.
    """

    def __init__(self, kind: Any, zk: ZooKeeper) -> None:
        self.kind = kind  # the recipe's class
        self.zk = zk
        self.notes: list[Any] = []  # a subclass's callbacks record here what they see during the latest call
        self._objects: dict[tuple[Any, ...], Any] = {}  # the objects of that class, by their constructor's arguments

    def first_call(self) -> Call | None:
        """The call with which the client begins by itself. Usually it waits for a command."""
        return None

    async def make(self, call: Call) -> object:
        """Run ``await Recipe(zk, *call.made_with).method(*call.given)``, and return its result.

        The recipe's object is reused by later calls with the same `made_with`, unless they ask for a `fresh` one.
        """
        self.notes = []
        if call.fresh or call.made_with not in self._objects:
            self._objects[call.made_with] = self.kind(self.zk, *call.made_with)  # `kind` is the recipe's class
        recipe = self._objects[call.made_with]
        has_adapter = hasattr(self, call.method)  # a subclass wraps this method, for example to add a callback
        if has_adapter:
            return await getattr(self, call.method)(recipe, *call.given)
        return await getattr(recipe, call.method)(*call.given)


class CalledClient(LiveClient):
    """A client that runs one call of a recipe at a time, and stays connected between the calls."""

    def __init__(self, name: str, recipe: Any, session: int, caller: type[Caller], crashes: int = 0) -> None:
        super().__init__(name, recipe, session, crashes=crashes)
        self.caller = caller(recipe, self.zk)
        self.result: object = None  # what the latest call has returned
        self.error: Exception | None = None  # what it has raised instead
        self._names_given = 0

    def new_name(self) -> str:
        """Return a new unique name for a znode of this client: c1.1, then c1.2, and so on."""
        self._names_given += 1
        return f"{self.me}.{self._names_given}"

    def _start_recipe(self) -> None:
        """Nothing runs before the first `Call` arrives, unless the caller has one of its own."""
        call = self.caller.first_call()
        if call is not None:
            self._begin_call(call)

    def _act_on(self, message: Any) -> None:
        if isinstance(message, Call):
            self._begin_call(message)
        elif isinstance(message, HungUp | Disconnected):
            # Unlike an ordinary client, this one connects again even if its last call has ended.
            self.cnxn.disconnected()
            self.hang_up()
        else:
            super()._act_on(message)

    def _begin_call(self, call: Call) -> None:
        if self._coroutine is not None:
            raise ValueError(f"{self.name} has not finished its last call")
        self.ended = ""  # will say how the call has ended, such as "returned 5"
        self.result = None
        self.error = None
        if call.me:  # the call gives this client another name
            self.me = call.me
        self._coroutine = self._make_call(call)

    async def _make_call(self, call: Call) -> object:
        """Make the call, and keep its result or its exception for the grader. `self.ended` gets only their text."""
        try:
            self.result = await self.caller.make(call)
        except Exception as error:
            self.error = error
            raise
        return _with_sorted_sets(self.result)

    def state(self) -> tuple[ClientView, Hashable]:
        """Return the visible state, and all messages that the client has received as its hidden state.

        The recipe's objects keep their attributes between calls, when no coroutine refers to them. So we treat two
        clients as equal only if they have received the same messages.
        """
        return self.view(), tuple(self.heard)


def _with_sorted_sets(result: object) -> object:
    """Replace the sets in a result by sorted lists, because the text of a set can differ from one run to the next."""
    if isinstance(result, set | frozenset):
        return sorted(result, key=repr)
    if type(result) is tuple:  # but no NamedTuple, which would lose its names
        return tuple(map(_with_sorted_sets, result))
    return result


class UnorderedServer(LiveServer):
    """A server that lists a node's children in an order that is unrelated to their names and to their creation.

    It also obeys the command `Age`, which raises the versions of a node as if it had had many writes.
    """

    def tell(self, received: Received) -> ServerOutcome:
        """Handle one message, and return the records and messages that the server produces for it."""
        if isinstance(received.message, Age):
            self._raise_versions(received.message)
            return ServerOutcome(records=(), sent=())
        return super().tell(received)

    def _raise_versions(self, age: Age) -> None:
        node = self.database.tree.nodes.get(age.path)
        if node is None:
            return
        node.version += age.by
        node.cversion += age.by
        # The server has two caches that still hold the old versions: the encoded answer to getData, and the copy of
        # the node against which the Prep processor checks writes.
        node.reply = None
        self.server._chain.prep.changes.newest.pop(age.path, None)

    def _decode(self, client: Address, frame: bytes) -> Described | None:
        """Turn a frame from the real server into a message, and shuffle it if it is a list of children."""
        # We must look at the request before decoding its answer, because decoding removes the request from the codec.
        lists_children = self.codecs[client].next_answer_is_for(OpCode.get_children)
        message = super()._decode(client, frame)
        if lists_children and isinstance(message, Reply):
            # Sorting by a checksum looks random, but gives the same order in every replay.
            children = sorted(message.value, key=lambda name: zlib.crc32(name.encode()))
            return replace(message, value=tuple(children))
        return message


@dataclass(kw_only=True)
class CalledZooKeeperClient(ZooKeeperClient):
    """The simulator's process for a `CalledClient`, whose recipe is called method by method through `Call` commands."""

    caller: type[Caller]

    def _maker(self, name: str, session: int) -> Callable[[], LiveClient]:
        return partial(CalledClient, name, self.recipe, session, self.caller, crashes=self.lives)

    @upon(Call)
    def call(self, call: Call, ctx: Context) -> None:
        """Call a method of the recipe."""
        self.hear(call, ctx)


@dataclass(kw_only=True)
class UnorderedZooKeeperServer(ZooKeeperServer):
    """The simulator's process for an `UnorderedServer`, which lists children in no particular order."""

    live: ClassVar[type[LiveServer]] = UnorderedServer  # the class that runs the real server's code

    @upon(Age)
    def age(self, age: Age, ctx: Context) -> None:
        """Give a node a past."""
        # `Age` raises a node's versions, as if it had had many writes. It comes from the test, and from no client.
        self._pass_to_server(NOBODY, age, ctx)
