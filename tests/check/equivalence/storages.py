"""Writes one small protocol in many ways, which differ only in how a node stores a counter.

A way has three parts: what kind of object the counter is, which containers enclose it, and how the process gets them.
"""

from random import Random
from typing import NamedTuple

ATTRIBUTE = ("c.n += 1", "c.n")
COUNTERS = {
    # The new counter, a statement that increments the counter `c`, and its value.
    "list": ("[]", "c.append(0)", "len(c)"),
    "defaultdict": ("defaultdict(lambda: 0, n=0)", "c['n'] += 1", "c['n']"),
    "Counter": ("Counter()", "c.update('n')", "c['n']"),
    "deque": ("deque(range(9), maxlen=9)", "c.append(c[0])", "c[0]"),
    "OrderedDict": ("OrderedDict.fromkeys(range(9))", "c.move_to_end(next(iter(c)))", "next(iter(c))"),
    "order of keys": ("dict.fromkeys(range(9))", "k = next(iter(c)); c[k] = c.pop(k)", "next(iter(c))"),
    "True for 1": ("[1] * 9", "c[read(c)] = True", "sum(item is True for item in c)"),
    "identity": ("[[] for _ in range(9)]", "c[read(c) + 1] = c[0]", "sum(item is c[0] for item in c) - 1"),
    "array": ("array('i', [0])", "c[0] += 1", "c[0]"),
    "bytearray": ("bytearray(1)", "c[0] += 1", "c[0]"),
    "count": ("itertools.count()", "next(c)", "int(repr(c)[6:-1])"),
    "iterator": ("iter(range(9))", "next(c)", "9 - c.__length_hint__()"),
    "closure": ("closure()", "c(1)", "c(0)"),
    "bound method": ("Ordinary().add", "c(1)", "c(0)"),
    "partial": ("partial(Ordinary.add, Ordinary())", "c(1)", "c(0)"),
    "set of objects": ("set()", "c.add(Ordinary())", "len(c)"),
    "global objects": ("[Worker.levels()[0]]", "c[0] = LEVELS[read(c) + 1]", "LEVELS.index(c[0])"),
    "namespace": ("SimpleNamespace(n=0)", *ATTRIBUTE),
    **{
        name: (f"{name}()", *ATTRIBUTE)
        for name in ("Ordinary", "Slots", "Unannotated", "Uncompared", "AlwaysEqual", "ListPlus", "TextPlus", "Cyclic")
    },
}
CONTAINERS = [
    # How to enclose a value, and how to get it back for writing and for reading.
    ("[{}]", "{}[0]", "{}[0]"),
    ("(0, {})", "{}[1]", "{}[1]"),
    ("dict(k={})", "{}['k']", "{}['k']"),
    ("deque([{}])", "{}[0]", "{}[0]"),
    ("ChainMap(dict(k={}))", "{}['k']", "{}['k']"),
    ("Frozen({})", "{}.inner", "{}.inner"),
    ("Slots({})", "{}.n", "{}.n"),
    ("[{}] * 2", "{}[0]", "{}[1]"),
    ("frozenset([AlwaysEqual({})])", "next(iter({})).n", "next(iter({})).n"),
    ("dict.fromkeys([Ordinary({})])", "next(iter({})).n", "next(iter({})).n"),
]


class Place(NamedTuple):
    """How the process gets its attribute `kept`."""

    declaration: str = ""
    at_start: str = "pass"
    argument: str = ""
    options: str = ""
    read_from: str = "self.kept"


PLACES = [
    Place(declaration="kept: object = field(default_factory=make)"),
    Place(declaration="kept: object = field(default_factory=make)", options="slots=True"),
    Place(declaration="kept: object", argument="make()"),
    Place(declaration="def __post_init__(self): self.kept = make()"),
    Place(at_start="self.kept = make()"),
    Place(at_start="self.kept = make(); self.log = [self.kept]", read_from="self.log[0]"),
    Place(at_start="self.kept = make(); self.helper = Ordinary(self)", read_from="self.helper.n.kept"),
]

SOURCE = """
import itertools
from array import array
from collections import ChainMap, Counter, OrderedDict, defaultdict, deque
from dataclasses import dataclass, field
from functools import partial
from types import SimpleNamespace

from consensus_lab.kernel import Cast, Process, Start, invariant, message, upon

class Ordinary:
    def __init__(self, n=0): self.n = n
    def add(self, amount):
        self.n += amount
        return self.n

class Slots:
    __slots__ = ("n", "unused")
    def __init__(self, n=0): self.n = n

class AlwaysEqual(Ordinary):
    def __eq__(self, other): return True
    def __hash__(self): return 0
    def __deepcopy__(self, memo): return self

class ListPlus(list): n = 0
class TextPlus(str): n = 0

@dataclass
class Unannotated: n = 0

@dataclass(unsafe_hash=True)
class Uncompared: n: int = field(default=0, compare=False)

@dataclass
class Cyclic:
    me: object = None
    n: int = 0
    def __post_init__(self): self.me = self

@dataclass(frozen=True)
class Frozen: inner: object

LEVELS = [Ordinary() for _ in range(9)]

def closure():
    n = 0
    def add(amount):
        nonlocal n
        n += amount
        return n
    return add

def make(): return {make}
def increment(c): {increment}
def read(c): return {read}

@message
class Retry: pass

@message
class Nudge: pass

@dataclass({place.options})
class Worker(Process):
    limit: int
    {place.declaration}

    @staticmethod
    def levels(): return LEVELS

    @property
    def tries(self): return read({for_reading})

    @upon(Start)
    def start(self, start, ctx):
        {place.at_start}
        ctx.set_timer(Retry(), 0.01)

    @upon((Retry, Nudge))
    def try_again(self, event, ctx):
        before = self.tries
        if before < self.limit:
            increment({for_writing})
            if self.tries != before + 1 or self.tries == 4:
                ctx.decide("gives up")
            else:
                ctx.set_timer(Retry(), 0.01)

@dataclass
class Boss(Process):
    @upon(Start)
    def start(self, start, ctx): ctx.send("worker", Nudge())

@invariant("FEW", "the worker tries at most three times")
def few(view):
    if "worker" in view.processes and view.processes["worker"].tries > 3:
        return "it has tried too often"

@invariant("PATIENT", "the worker never gives up")
def patient(view):
    if view.decisions:
        return "it has given up"

def processes(limit): return dict(worker=Worker(limit, {place.argument}), boss=Boss())
"""


def source_of(counter: str, seed: int) -> str:
    """Return the protocol with this kind of counter. The seed chooses its containers and its place."""
    chance = Random(f"{counter} {seed}")
    make, increment, read = COUNTERS[counter]
    place = PLACES[(list(COUNTERS).index(counter) + seed) % len(PLACES)]
    containers = chance.choices(CONTAINERS, k=chance.randrange(3))
    for enclose, _, _ in reversed(containers):
        make = enclose.format(make)
    for_writing = "self.kept"
    for_reading = place.read_from
    for _, to_write, to_read in containers:
        for_writing = to_write.format(for_writing)
        for_reading = to_read.format(for_reading)
    return SOURCE.format(
        make=make, increment=increment, read=read, place=place, for_writing=for_writing, for_reading=for_reading
    )
