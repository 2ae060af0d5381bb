"""Unique names and numbers.

The number of a sequential node is short and follows the order of creation, but it costs
a write. A UUID costs no request, but it is long and has no order. Neither guarantees
that every number is used: if a reply is lost, its number is lost, too.
"""

from contextlib import suppress
from typing import Any, Literal, NoReturn

from consensus_lab.zookeeper.client import (
    BadVersionError,
    ConnectionLoss,
    NodeExistsError,
    NoNodeError,
    ZooKeeper,
    again,
    enter,
    leave,
)
from consensus_lab.zookeeper.client.arguments import whole
from consensus_lab.zookeeper.recipes.basics import (
    NumbersUsedUp,
    Recipe,
    data_of,
    is_past_the_end,
    refuse_if_used_up,
    set_if_unchanged,
)
from consensus_lab.zookeeper.recipes.exactly_once import (
    DIGITS,
    commit_once,
    delete_once,
    number,
)
from consensus_lab.zookeeper.wire.numbers import MAX_INT

NODES = ("/ids", "/counter")
"""The nodes that the recipes of this file need."""


class Numbers(Recipe):
    """``await Numbers(zk, "/ids").next()``."""

    _highest = -1  # The highest number that this object has returned.

    async def next(self) -> int:
        """Return a number that no other client gets. Its node is no longer needed,
        since the parent keeps the count.
        """
        highest = self._highest
        while True:
            try:
                created_path = await self.zk.create(
                    f"{self.path}/id-", ephemeral=True, sequence=True, makepath=True
                )
            except ConnectionLoss:
                continue  # the first number may be lost, but a new one is fine
            except NodeExistsError:
                await refuse_if_used_up(self.zk, self.path)
                raise
            except BaseException:
                # after a timeout, for example, the node may still be created
                self.zk.in_background(self._delete_own_nodes())
                raise
            self.zk.in_background(delete_once(self.zk, created_path))
            return self._checked_number(created_path, highest)

    def _checked_number(self, created_path: str, highest: int) -> int:
        """Return the number of a new node, or raise an error if it may not be unique.

        `highest` is the highest number that this object had returned when the request
        was sent. The new number must be above it.
        """
        if is_past_the_end(created_path, "id-"):
            raise NumbersUsedUp(self.path)
        new_number = number(created_path)
        if new_number <= highest:
            # Reject all later numbers, too, because other clients may have had them.
            self._highest = MAX_INT
            raise NoNodeError(
                f"{self.path}: somebody has deleted this node, so its numbers have "
                "begun again, and are not unique. "
                "If the old ones are no longer in use, make a new Numbers"
            )
        self._highest = max(self._highest, new_number)
        return new_number

    async def _delete_own_nodes(self) -> None:
        """Delete every node that this session has created to get a number."""
        prefix = f"{self.path}/id-"
        for path in await again(self.zk.get_ephemerals, prefix):
            if path[:-DIGITS] == prefix:  # the rest is the sequence number
                await delete_once(self.zk, path)

    @classmethod
    async def play(cls, zk: ZooKeeper) -> None:
        """Take a number: no two clients get the same."""
        unique_id = await cls(zk, "/ids").next()
        # The checker reports it if two enter the same name.
        await enter(f"id {unique_id}")


class Counter(Recipe):
    """A counter that is stored in a node as text, which kazoo's Counter can also read.
    It starts at `default`, which may be a float. With `support_curator=True` it uses
    the four-byte format of Curator's SharedCount and DistributedAtomicInteger, and with
    `"long"` the eight-byte format of DistributedAtomicLong.
    """

    def __init__(
        self,
        zk: ZooKeeper,
        path: str,
        default: float = 0,
        support_curator: bool | Literal["long"] = False,
    ) -> None:
        super().__init__(zk, path)
        self.default = default
        # The counter's value before and after this object's last `add`. A value has the
        # type of `default`, which the user chooses.
        self.pre_value: Any = None
        self.post_value: Any = None
        # The size of the stored number in bytes, or 0 if it is stored as text.
        if support_curator == "long":
            self.width = 8
        elif support_curator:
            self.width = 4
        else:
            self.width = 0
        if self.width and not isinstance(default, int):
            raise TypeError(
                "Curator counts in whole numbers: "
                "write `default=0`, or leave out `support_curator`"
            )

    async def value(self) -> Any:
        """Return the counter's current value."""
        return self._decode(await data_of(self.zk, self.path))

    async def add(self, amount: Any) -> Any:
        """Add to the counter exactly once. If another client gets there first, the
        write is rejected and then retried with the new value.
        """
        if isinstance(amount, str | bytes):
            raise TypeError(
                f"a counter adds numbers, not text: write `int({amount!r})`"
            )
        if not isinstance(amount, int | type(self.default)):
            raise TypeError(
                f"this counter cannot add {amount!r}: "
                "for fractions, make it with `default=0.0`"
            )
        while True:
            try:
                # `again` repeats a call if the connection is lost.
                data, stat = await again(self.zk.get, self.path)
            except NoNodeError:
                await again(self.zk.ensure_path, self.path)
                data, stat = await again(self.zk.get, self.path)
            before = self._decode(data)
            total = before + amount
            new_data = self._encode(total)
            change = set_if_unchanged(self.zk, self.path, new_data, stat.version)
            try:
                # A receipt node is created with the write, and shows after a lost reply
                # whether it was done. It lies beside the counter, or else below it.
                await commit_once(self.zk, change, beside=self.path, or_below=True)
            except BadVersionError:
                continue
            self.pre_value = before
            self.post_value = total
            return total

    def _decode(self, data: bytes | None) -> Any:
        """Return the number that the node's data stands for."""
        if not data:
            return self.default
        if len(data) == self.width:  # Curator's binary format, with 4 or 8 bytes
            return int.from_bytes(data, "big", signed=True)
        if not self.width:  # the number is stored as text
            number_type = type(self.default)
            with suppress(ValueError):
                return number_type(data)
        raise ValueError(
            f"{self.path} holds {data[:20]!r}, which this counter cannot read: "
            "write `support_curator=True` for four bytes of Curator, "
            '`support_curator="long"` for eight, '
            "`default=0.0` for a fraction, and none for digits"
        )

    def _encode(self, total: Any) -> bytes:
        """Return the data that stands for a number."""
        if not self.width:
            return str(total).encode()
        highest = 2 ** (8 * self.width - 1) - 1
        whole(f"Curator's counter {self.path}", total, highest)  # Raises on overflow.
        return int.to_bytes(total, self.width, "big", signed=True)

    def __add__(self, amount: float) -> NoReturn:
        raise TypeError(
            "`+=` and `-=` cannot wait for ZooKeeper: "
            f"write `await counter.add({amount!r})`"
        )

    def __sub__(self, amount: float) -> NoReturn:
        self.__add__(-amount)

    @classmethod
    async def play(cls, zk: ZooKeeper) -> None:
        """Count one more: no two clients get the same total."""
        total = await cls(zk, "/counter").add(1)
        # The checker reports it if two enter the same name.
        await enter(f"total {total}")


# -- to be run, stepped through and checked --------------------------------------------


async def each_has_its_own(zk: ZooKeeper) -> None:
    """Every client takes a number, and a total from a counter: no two have the same."""
    unique_id = await Numbers(zk, "/ids").next()
    total = await Counter(zk, "/counter").add(1)
    for name in (f"id {unique_id}", f"total {total}"):
        await enter(name)
        await leave(name)
