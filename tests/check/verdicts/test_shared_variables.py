"""A search cannot see what rules keep in the variables of their file, so it must not call such a protocol proved."""

from dataclasses import dataclass
from pathlib import Path

import pytest

from consensus_lab.check import NotProved, Ruling, explore
from consensus_lab.kernel import Cast, Process, Start, message, upon
from consensus_lab.protocols import two_phase_commit
from consensus_lab.protocols.two_phase_commit.participant import Participant
from consensus_lab.user_code.user_modules import load_module
from consensus_lab.zookeeper.teaching.simulation.cast import cast

PROTOCOL = """
import abc, array, enum, functools, itertools, logging, pathlib, queue, random, re, sys, types, typing
from dataclasses import dataclass, field
from consensus_lab.kernel import Cast, Process, Start, message, upon
{}

@message
class Tick:
    pass

@dataclass
class Waiter(Process):
    gave_up: bool = False

    @upon(Start)
    @upon(Tick)
    def wait(self, tick, ctx):
        self.gave_up = tries() > 1000
        ctx.set_timer(Tick(), 1)

CAST = Cast("waiting", dict(n1=Waiter()))

async def recipe(zk):
    while tries() < 1000:
        await zk.exists("/")
"""
COUNT = "def count(box):\n    box[0] += 1\n    return box[0]\n"
OBJECT = "\n    def __init__(self): self.n = 0\n    def more(self):\n        self.n += 1\n        return self.n\n"
FROZEN = "@dataclass(frozen=True)\nclass Try:\n    n: int = 0\n"
COUNTERS = {
    "a list behind a helper": f"{COUNT}BOX = [0]\ntries = lambda: count(BOX)",
    "an object": f"class Box:{OBJECT}BOX = Box()\ntries = lambda: BOX.more()",
    "an object with slots": f"class Box:\n    __slots__ = ['n']{OBJECT}BOX = Box()\ntries = lambda: BOX.more()",
    "a bound method": f"class Box:{OBJECT}tries = Box().more",
    "a closure": f"{COUNT}tries = (lambda box: lambda: count(box))([0])",
    "a partial": f"{COUNT}tries = functools.partial(count, [0])",
    "a cached list": f"{COUNT}box = functools.cache(lambda: [0])\ntries = lambda: count(box())",
    "a counter": "IDS = itertools.count()\ntries = lambda: next(IDS)",
    "a generator": "IDS = (n for n in range(9999))\ntries = lambda: next(IDS)",
    "another file": "from counting import tries",
    "a default factory": "@dataclass\nclass Try:\n    n: int = field(default_factory=itertools.count().__next__)\n"
    "tries = lambda: Try().n",
    "a frozen class": f"{FROZEN}    made: typing.ClassVar[int] = 0\n"
    "def tries():\n    Try.made += 1\n    return Try.made",
    "a frozen object": f"{FROZEN}TRY = Try()\ntries = lambda: object.__setattr__(TRY, 'n', TRY.n + 1) or TRY.n",
    "an Enum member": "class Mood(enum.Enum):\n    CALM = 1\nMood.CALM.n = 0\n"
    "def tries():\n    Mood.CALM.n += 1\n    return Mood.CALM.n",
    "an Enum value": f"{COUNT}class Mood(enum.Enum):\n    CALM = [0]\ntries = lambda: count(Mood.CALM.value)",
    "a queue": "class Log:\n    seen = queue.Queue()\ntries = lambda: Log.seen.put(0) or Log.seen.qsize()",
    "a simple queue": "SEEN = queue.SimpleQueue()\ntries = lambda: SEEN.put(0) or SEEN.qsize()",
    "an array": f"{COUNT}BOX = array.array('i', [0])\ntries = lambda: count(BOX)",
    "a cycle": "IDS = itertools.cycle(range(9999))\ntries = lambda: next(IDS)",
    "a read-only mapping": f"{COUNT}BOXES = types.MappingProxyType(dict(a=[0]))\ntries = lambda: count(BOXES['a'])",
    "a member of a set": f"class Box:{OBJECT}BOXES = frozenset([Box()])\ntries = lambda: min(BOXES).more()",
    "a special method": f"{COUNT}class Tries:\n    def __call__(self, box=[0]): return count(box)\ntries = Tries()",
    "a new attribute": "def tries():\n    tries.n = getattr(tries, 'n', 0) + 1\n    return tries.n",
    "a cached property": f"{COUNT}class Box:\n    box = functools.cached_property(lambda self: [0])\nBOX = Box()\n"
    "tries = lambda: count(BOX.box)",
}
HARMLESS = {
    "constants": f"{FROZEN}ALL = dict(a=Try(), b=[re.compile('a'), pathlib.Path('a'), queue.Queue()])\n"
    "tries = lambda: len(str(ALL['b'][1])) + ALL['a'].n",
    "a logger": "LOG = logging.getLogger('waiting')\nOUT = sys.stdout\n"
    "tries = lambda: LOG.debug('again') or print('again', file=OUT) or 0",
    "a small cache": "half = functools.lru_cache(2)(lambda n: n // 2)\ntries = lambda: sum(map(half, range(5)))",
    "a cached property": f"{FROZEN}    @functools.cached_property\n    def half(self): return self.n // 2\n"
    "TRY = Try()\ntries = lambda: TRY.half",
    "flags": "class Mode(enum.Flag):\n    A = 1\n    B = 2\ntries = lambda: (~Mode.A | Mode.A).value",
    "dispatch": "size = functools.singledispatch(lambda value: 0)\nclass Sized(abc.ABC): pass\n"
    "tries = lambda: size(1) + isinstance(1, Sized)",
    "a frozen object's constructor": f"{FROZEN}    def __post_init__(self): object.__setattr__(self, 'n', 1)\n"
    "tries = lambda: vars(Try())['n']",
    "an equal value": "LAST = [1.5]\ndef tries():\n    global LAST\n    LAST = [float('1.5')]\n    return 0",
    "copied objects": "@dataclass\nclass Box:\n    n: int = 0\nimport copy\ntries = lambda: copy.copy(Box()).n",
    "unused state": "DICE, IDS = random.Random(1), (n for n in range(9))\ntries = lambda: 0",
}


def written(folder: Path, tries: str):
    (folder / "counting.py").write_text(COUNTERS["an object"])
    (folder / "waiting.py").write_text(PROTOCOL.format(tries))
    return load_module(folder / "waiting.py")


def waits(view) -> bool:
    return not view.processes["n1"].gave_up


@pytest.mark.parametrize("counter", COUNTERS)
def test_a_rule_that_counts_outside_its_fields_is_not_judged(tmp_path: Path, counter: str):
    with pytest.raises(NotProved, match=r"n1 changes \S+, which is shared by all nodes") as refused:
        explore(written(tmp_path, COUNTERS[counter]).CAST).always(waits)
    assert refused.value.verdict.ruling is Ruling.NOT_JUDGED


def test_a_goal_is_not_called_unreachable_either(tmp_path: Path):
    with pytest.raises(NotProved, match=r"BOX\.n"):
        explore(written(tmp_path, COUNTERS["an object"]).CAST).sometimes(lambda view: not waits(view))


def test_a_recipe_that_counts_outside_its_frames_is_not_judged(tmp_path: Path):
    recipe = written(tmp_path, COUNTERS["an object"]).recipe
    with pytest.raises(NotProved, match=r"c1 changes BOX\.n"):
        explore(cast(1, recipe=recipe, bare=True, expiries=0)).always()


def test_tables_a_cache_of_values_and_what_a_claim_notes_leave_a_proof_alone(tmp_path: Path):
    module = written(tmp_path, "TABLE, SEEN = [1], []\ntries = functools.cache(lambda: TABLE[0])")
    assert explore(module.CAST).always(lambda view: module.SEEN.append(1) or waits(view)).proved


@pytest.mark.parametrize("design", HARMLESS)
def test_what_changes_no_later_step_leaves_a_proof_alone(tmp_path: Path, design: str):
    assert explore(written(tmp_path, HARMLESS[design]).CAST).always(waits).proved


@message
class Retry:
    number: int = 0


@dataclass
class Forcing(Process):
    gave_up: bool = False
    last: Retry | None = None

    @upon(Start)
    def start(self, start, ctx):
        self.last = Retry()
        ctx.set_timer(Retry(), 1)

    @upon(Retry)
    def wait(self, retry, ctx):
        object.__setattr__(self.last, "number", self.last.number + 1)
        self.gave_up = self.last.number > 1000
        ctx.set_timer(retry, 1)


def test_a_rule_that_changes_a_frozen_object_in_its_field_is_not_judged():
    with pytest.raises(NotProved, match=r"n1 changes Retry\.number although its class is frozen"):
        explore(Cast("forcing", {"n1": Forcing()})).always(waits)


def test_a_class_inside_a_function_is_watched_too():
    @dataclass
    class Counting(Forcing):
        tries = 0

        def wait(self, retry, ctx):
            Counting.tries += 1
            ctx.set_timer(retry, 1)

    with pytest.raises(NotProved, match=r"n1 changes Counting\.tries"):
        explore(Cast("counting", {"n1": Counting()})).always(waits)


def test_a_search_that_a_limit_has_ended_names_the_change_too(tmp_path: Path):
    module = written(tmp_path, COUNTERS["a counter"])
    endless = cast(2, recipe=module.recipe, bare=True)
    with pytest.raises(NotProved, match=r"left out: c\d changes IDS") as refused:
        explore(endless, states=10).always()
    assert refused.value.verdict.stopped


def test_a_rule_that_a_reader_has_put_into_a_class_of_the_library_is_watched(monkeypatch):
    def receive(self, message, ctx, seen=[]):  # noqa: B006
        seen.append(message)
        return Process.receive(self, message, ctx)

    monkeypatch.setattr(Participant, "receive", receive, raising=False)
    with pytest.raises(NotProved, match="p1 changes seen,"):
        explore(two_phase_commit.cast(1), timeouts=0).always()
