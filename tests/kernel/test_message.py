"""A message is made, compared and refused as the frozen dataclass that it is, however quickly it is made."""

import copy
import inspect
import pickle
from dataclasses import FrozenInstanceError, dataclass, field, replace
from typing import Any

import pytest

from consensus_lab.kernel import message
from consensus_lab.kernel.message import maker


@message
class Write:
    key: str
    value: Any
    version: int = -1


@message
class Signed(Write):
    by: str = "nobody"


@message
class Ping:
    pass


@message
class Listed:
    items: tuple[int, ...] = field(default_factory=tuple)
    note: str = field(default="", kw_only=True)


@message
class Odd:
    self: int
    fill_self: int


@message
class Doubled:
    number: int

    def __init__(self, half: int) -> None:
        object.__setattr__(self, "number", 2 * half)


@dataclass(frozen=True, slots=True)
class Plain:
    """What `Write` would be without any haste."""

    key: str
    value: Any
    version: int = -1


def refusal(kind: Any, *values: Any, **named: Any) -> str:
    with pytest.raises(TypeError) as refused:
        kind(*values, **named)
    return str(refused.value).replace(kind.__name__, "")


def test_a_message_has_the_values_of_its_arguments():
    made = Write("x", value=1)
    assert (made.key, made.value, made.version) == ("x", 1, -1)
    assert made == Write("x", 1, -1) != Write("x", 1, 2)
    assert Signed("x", 1, by="me") == Signed("x", 1, -1, "me")
    assert Ping() == Ping()
    assert Listed(note="why") == Listed((), note="why")
    assert (Odd(1, 2).self, Odd(1, 2).fill_self) == (1, 2)
    assert Doubled(2).number == 4


def test_it_is_called_as_a_dataclass_is_and_refuses_the_same_in_the_same_words():
    assert inspect.signature(Write) == inspect.signature(Plain)
    for values, named in [
        ((), {}),
        (("x",), {}),
        (("x", 1, 2, 3), {}),
        (("x", 1), {"key": "y"}),
        (("x", 1), {"by": 1}),
    ]:
        assert refusal(Write, *values, **named) == refusal(Plain, *values, **named)


def test_it_cannot_be_changed_and_copies_of_it_are_equal():
    made = Signed("x", (1, 2), 3, "me")
    with pytest.raises(FrozenInstanceError):
        made.key = "y"  # type: ignore[misc]
    assert copy.copy(made) == copy.deepcopy(made) == pickle.loads(pickle.dumps(made)) == replace(made) == made


def test_a_maker_makes_the_same_objects_as_the_class() -> None:
    make = maker(Signed)
    for made, usual in ((make("k", 1), Signed("k", 1)), (make("k", 1, by="p1"), Signed("k", 1, by="p1"))):
        assert type(made) is Signed
        assert made == usual
        with pytest.raises(FrozenInstanceError):
            made.key = "other"  # type: ignore[misc]
    with pytest.raises(TypeError, match="value"):
        make("k")  # type: ignore[call-arg]
