"""What cannot be part of a node's state is refused by name, and the rest survives copying, renaming and printing."""

import builtins
import threading
from collections import defaultdict
from dataclasses import dataclass, field
from functools import cache, lru_cache
from itertools import chain, cycle, repeat
from random import Random
from types import MappingProxyType
from typing import Any

import pytest

from consensus_lab.check import explore
from consensus_lab.check.engine.freeze import freeze_process
from consensus_lab.check.fuzz import Campaign
from consensus_lab.check.fuzz.search_state import bytes_in, opened_fields
from consensus_lab.check.lint.trial import try_out
from consensus_lab.check.symmetry import renamed
from consensus_lab.kernel import Cast, Process, invariant, message, upon
from consensus_lab.kernel.display import brief
from consensus_lab.kernel.notation import render
from consensus_lab.kernel.state.copying import own
from consensus_lab.kernel.state.freezing import freeze_state
from consensus_lab.kernel.state.layout import UnsupportedState
from consensus_lab.narrator.values import written
from consensus_lab.sim import Submit, World


class Box:
    def __init__(self, content: Any = None) -> None:
        self.content = content


@message
class Pay:
    receipt: Any = None


@dataclass
class Bank(Process):
    balance: int
    ledger: Any = field(default_factory=list)

    @upon(Pay)
    def pay(self, request, ctx):
        self.balance -= 60
        self.ledger.append(60)
        if request.receipt:
            request.receipt.content = "paid"


@invariant("COVERED", "no account is overdrawn")
def covered(view):
    return "overdrawn" if any(bank.balance < 0 for bank in view.processes.values()) else None


def banks(**processes: Bank) -> Cast:
    return Cast("toy", processes, (("a", Pay()), ("a", Pay())), invariants=(covered,))


def test_the_fuzzer_sees_a_change_of_a_field_without_a_default():
    assert Campaign(banks(a=Bank(100)), menu=()).run([1]) is not None


@pytest.mark.parametrize(
    "run",
    [
        lambda cast: World.of(cast).take(Submit("a", Pay())).take(Submit("a", Pay())),
        lambda cast: explore(cast).always(covered),
        lambda cast: Campaign(cast, menu=()).run([1]),
    ],
)
def test_an_object_that_the_cast_gives_to_two_nodes_must_not_change(run):
    ledger: list[int] = []
    with pytest.raises(UnsupportedState, match=r"^Bank.ledger holds a list that several nodes share .* Instead, give"):
        run(banks(a=Bank(200, ledger), b=Bank(200, ledger)))


def test_nodes_may_share_what_none_of_them_changes():
    ledger: list[int] = []
    assert explore(banks(a=Bank(200), b=Bank(0, ledger), c=Bank(0, ledger))).always(covered).proved


def test_the_lint_names_an_unsupported_value_from_the_cast():
    (finding,) = try_out(banks(a=Bank(0, Box(threading.Lock()))), seeds=1).findings
    assert finding.what.startswith("Bank.ledger.content holds a lock")
    assert "leave out the lock" in finding.remedy


def test_a_very_long_chain_is_refused_by_name():
    chain = None
    for _ in range(2_000):
        chain = Box(chain)
    with pytest.raises(UnsupportedState, match=r"^Bank.ledger\S* holds a chain of objects"):
        Bank(0, chain).clone()


def test_a_receiver_changes_only_its_own_copy_of_a_message():
    request = Pay(Box("open"))
    World.of(banks(a=Bank(100))).take(Submit("a", request))
    assert request.receipt.content == "open"


def test_the_form_of_sets_of_objects_does_not_depend_on_their_addresses():
    boxes = [Box(number % 2) for number in range(12)]
    state = [set(boxes), set(boxes[3:8]), boxes[:4]]
    copies = [own(state) for _ in range(20)]
    assert len(set(map(freeze_state, copies))) == 1
    assert freeze_state([set(boxes), set(boxes[1:6]), boxes[:4]]) != freeze_state(state)


def test_renaming_keeps_classes_and_second_names():
    votes = defaultdict(set, p1={"p2"})
    first, second = renamed([Box(votes), votes], {"p1": "p2", "p2": "p1"})
    assert first.content is second
    assert (second, second.default_factory) == ({"p2": {"p1"}}, set)


def test_an_object_is_written_with_its_present_contents():
    box = Box(1)
    assert render(box) == "Box(content=1)"
    box.content = [box]
    assert render(box) == "Box(content=[...])"


def test_a_dataclass_that_refers_to_itself_can_be_shown():
    bank = Bank(1)
    bank.ledger.append(bank)
    assert brief(bank) == written(bank) == "Bank(balance=1, ledger=[...])"


def test_the_adversary_finds_a_log_inside_of_helpers():
    entry = Box(b"a1")
    log = Box([entry])
    log.content.append(log)
    assert bytes_in([opened_fields(Bank(0, log))["ledger.content"]]) == [b"a1"]


class Rejected(Exception):
    def __init__(self, term: int, reason: Any) -> None:
        super().__init__(f"rejected in term {term}")
        self.reason = reason


READ_ONLY_MAPPINGS = [MappingProxyType, *filter(None, [getattr(builtins, "frozendict", None)])]


@pytest.mark.parametrize("mapping", READ_ONLY_MAPPINGS)
def test_the_values_of_a_read_only_mapping_are_copied_and_compared(mapping):
    bank = Bank(0, mapping({"T1": Box(0)}))
    copy = bank.clone()
    assert type(copy.ledger) is mapping
    assert freeze_state(copy) == freeze_state(bank)
    copy.ledger["T1"].content += 1
    assert bank.ledger["T1"].content == 0
    assert freeze_state(copy) != freeze_state(bank)


def test_a_view_of_a_dict_follows_the_copy_of_that_dict():
    votes: dict[str, int] = {}
    copied_votes, view = own([votes, MappingProxyType(votes)])
    copied_votes["p1"] = 1
    assert (dict(view), votes) == ({"p1": 1}, {})


def test_an_exception_is_copied_without_calling_its_constructor():
    errors = [Rejected(3, Box(0)), FileNotFoundError(2, "gone", "log.1"), KeyError("term")]
    copies = own(errors)
    assert list(map(str, copies)) == list(map(str, errors))
    assert freeze_state(copies) == freeze_state(errors)
    copies[0].reason.content += 1
    assert errors[0].reason.content == 0


def test_a_way_into_the_old_copy_is_refused_by_name():
    for use in (Bank.clone, freeze_process):
        with pytest.raises(UnsupportedState, match=r"^Bank.ledger holds a .* Instead, "):
            use(Bank(0, memoryview(bytearray(1))))


class Tickets:
    """Its results reveal which calls the cache has answered."""

    def __init__(self, decorator) -> None:
        self.count = 0
        self.ticket = decorator(self.draw)

    def draw(self, *arguments, **keywords):
        self.count += 1
        return [self.count]


@pytest.mark.parametrize("decorator", [cache, lru_cache(3), lru_cache(3, typed=True), lru_cache(0)])
def test_a_cached_method_acts_in_each_copy_as_it_would_without_copying(decorator):
    calls = [((), {}), ((1,), {}), ((1.0,), {}), (((1, 2),), {}), ((1, 2), {}), ((1,), {"a": 2, "b": 3})]
    never_copied, copied = Tickets(decorator), Tickets(decorator)
    for arguments, keywords in Random(1).choices(calls, k=60):
        original, copied = copied, own(copied)
        form = freeze_state(original)
        assert freeze_state(copied) == form
        results = [tickets.ticket(*arguments, **keywords) for tickets in (never_copied, copied)]
        assert results[0] == results[1]
        for result in results:
            result.append("used")
        assert freeze_state(original) == form != freeze_state(copied)


@pytest.mark.parametrize("value", [memoryview(b"log"), cache(brief), cache(lambda: 1), range(3), 1j, ...])
def test_a_built_in_value_that_cannot_change_is_shared(value):
    assert Bank(0, value).clone().ledger is value
    assert freeze_process(Bank(0, value)) in {freeze_process(Bank(0, value))}


@pytest.mark.parametrize("make", [lambda: cycle("ab"), lambda: chain("a", "b"), lambda: repeat("a", 2)])
def test_an_iterator_of_itertools_is_refused_by_name(make):
    bank = Bank(0, make())
    with pytest.raises(UnsupportedState, match=r"^Bank.ledger holds a (cycle|chain|repeat),"):
        bank.clone()
