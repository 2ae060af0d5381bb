"""The guards of a stage name what a rule must not do, with its line, and refuse no right protocol."""

import re
import textwrap
from dataclasses import replace
from pathlib import Path

import pytest

from consensus_lab.check.fuzz.schedules import SCHEDULES
from consensus_lab.grading.findings import NotJudged, Refuted
from consensus_lab.grading.lessons import SOLUTIONS, find_lesson
from consensus_lab.grading.projects.guards import guarding
from consensus_lab.grading.projects.runs import survives
from consensus_lab.migrations.failure_messages import command_in
from consensus_lab.protocols.atomic_commit import cast
from consensus_lab.sim.trace_files import Filing, filing
from consensus_lab.user_code import time_limit
from consensus_lab.user_code.user_modules import load_module

RIGHT = find_lesson("commit").read(SOLUTIONS)
IMPORTS = "\nimport datetime, functools, itertools, logging, random, time\nfrom dataclasses import field\n"


@pytest.fixture
def judge(tmp_path: Path):
    """Plays a class Mine, which is written below the solution of 20_commit. Returns the failure, or an empty text."""

    def judged(text: str, schedule: str = "calm") -> str:
        file = tmp_path / "exercise.py"
        file.write_text(RIGHT + IMPORTS + textwrap.dedent(text), "utf-8")
        module, token = load_module(file), filing.set(Filing(tmp_path))
        try:
            with guarding(module), time_limit.rule_limit():
                survives(cast(3, server=module.Mine), replace(SCHEDULES[schedule], most_events=1_500), 6)
        except Refuted as refuted:
            return str(refuted)
        finally:
            filing.reset(token)
        return ""

    return judged


def line_named(message: str, folder: Path) -> str:
    number = re.search(r"\(exercise\.py, line (\d+)\)", message.partition("\n")[0])
    assert number, message
    return (folder / "exercise.py").read_text("utf-8").splitlines()[int(number[1]) - 1]


def voting(line: str, above: str = "", inside: str = "") -> str:
    """A server that runs this line, marked `here`, before it counts a vote."""
    rule = f"    def count(self, yes, ctx):\n        {line}  # here\n        super().count(yes, ctx)\n"
    return f"{above}\n@dataclass\nclass Mine(Server):\n    {inside}\n{rule}"


def noting(change: str, read: str, above: str = "", inside: str = "") -> str:
    """A server that changes a variable for each vote, and says what it holds."""
    return voting(f"{change}; ctx.note(str({read}))", above, inside)


BLOB = "@message\nclass Blob:\n    data: object\n"
WRONG = {
    "time": ("reads a clock: time.monotonic", voting("time.monotonic()")),
    "datetime": ("reads a clock: datetime.datetime.now", voting("datetime.datetime.now()")),
    "renamed": ("reads a clock: time.time", voting("clock()", "from time import time as clock")),
    "ctx.now": ("reads a clock: ctx.now", voting("ctx.now")),
    "random": ("uses random numbers: random.uniform", voting("ctx.set_timer(Overdue(), random.uniform(1, 2))")),
    "own dice": ("uses random numbers: random.Random", voting("DICE.random()", "DICE = random.Random()")),
    "global set": ("depends on SEEN", noting("SEEN.add(ctx.sender)", "len(SEEN)", "SEEN = set()")),
    "global number": ("depends on COUNT", noting("global COUNT; COUNT += 1", "COUNT", "COUNT = 0")),
    "class set": ("depends on Mine.seen", noting("self.seen.add(ctx.sender)", "len(self.seen)", "", "seen = set()")),
    "class number": ("depends on Mine.seen", noting("Mine.seen += 1", "Mine.seen", "", "seen = 0")),
    "nested": ("depends on ALL", noting("ALL['x'].append(1)", "ALL", "ALL = {'x': []}")),
    "object": ("depends on BOX.seen", noting("BOX.seen += 1", "BOX.seen", "class Box: seen = 0\nBOX = Box()")),
    "messages": ("floods the system: it asks for 30,000", voting("[ctx.reply(Question()) for _ in range(30_000)]")),
    "records": ("floods the system: it asks for 30,000", voting("[ctx.append(Prepared()) for _ in range(30_000)]")),
    "large message": ("a Blob of more than 16 MB", voting("ctx.reply(Blob((bytes(1 << 20),) * 17))", BLOB)),
    "memory": ("fills the memory: the field kept", voting("self.kept = (0,) * 300_000", "", "kept: tuple = ()")),
}


@pytest.mark.parametrize("name", WRONG)
def test_a_rule_that_breaks_a_guard_is_named_with_its_line(judge, tmp_path: Path, name: str):
    said, text = WRONG[name]
    message = judge(text)
    assert message.startswith("Mine.count ")
    assert said in message.partition("\n")[0]
    assert line_named(message, tmp_path).endswith("# here") or "random.Random()" in line_named(message, tmp_path)


def test_a_loop_is_named_with_its_line_and_the_run_before_it(judge, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(time_limit, "PATIENCE", 0.3)
    message = judge(voting("while self.willing: self.votes |= {ctx.sender}"))
    assert message.startswith("Mine.count does not return")
    assert line_named(message, tmp_path).endswith("# here")
    assert command_in(message)


ENDLESS = {
    "Echo": "ctx.broadcast(self.servers, Echo(0))",
    "Echo timer": "ctx.set_timer(Echo(0), 0)",
    "Echo timers": "[ctx.set_timer(Echo(2 * echo.number + bit), 0.01) for bit in (0, 1)]",
}


@pytest.mark.long
@pytest.mark.parametrize("name", ENDLESS)
def test_a_message_or_timer_that_causes_itself_is_named(judge, tmp_path: Path, name: str):
    message = judge(f"""
        @message
        class Echo:
            number: int

        class Mine(Server):
            def start(self, start, ctx):
                ctx.send(self.me, Echo(1))

            def begin(self, begin, ctx):
                pass

            @upon(Echo)
            def echo(self, echo, ctx):
                {ENDLESS[name]}  # here
    """)
    assert message.startswith("Mine.echo floods the system: ")
    assert line_named(message, tmp_path).endswith("# here")
    assert command_in(message)


@pytest.mark.long
def test_a_flood_is_refused_although_all_have_decided(judge, tmp_path: Path):
    message = judge("""
        class Mine(Server):
            def conclude(self, verdict, ctx):
                super().conclude(verdict, ctx)
                ctx.broadcast(self.others, Commit())  # here
    """)
    assert message.startswith("Mine.conclude floods the system: ")
    assert line_named(message, tmp_path).endswith("# here")


@pytest.mark.parametrize(
    ("text", "says"),
    [
        (voting("self.rest = (name for name in 'ab')"), "Mine.rest holds a generator"),
        (noting("SEEN.add(ctx.sender)", "len(SEEN)", "SEEN = set()"), "Mine.count depends on SEEN"),
    ],
    ids=["generator", "shared"],
)
def test_state_that_cannot_be_simulated_is_not_judged(tmp_path: Path, monkeypatch, text: str, says: str):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "exercise.py").write_text(RIGHT + text, "utf-8")
    module = load_module(tmp_path / "exercise.py")
    with pytest.raises(NotJudged, match=says), guarding(module):
        survives(cast(3, server=module.Mine), "calm", 2)


def test_a_global_variable_is_no_disk(judge):
    message = judge(
        """
        DISK = {}

        class Mine(Server):
            def write(self, record, ctx):
                DISK[self.me] = record
                super().write(record, ctx)

            def resume(self, recovered, ctx):
                if self.me in DISK:
                    ctx.note("it has a second disk")
                super().resume(recovered, ctx)
        """,
        "crashes",
    )
    assert message.startswith("Mine.resume depends on DISK")


def test_a_field_without_a_default_is_explained(judge):
    assert "Every field that you add needs a default." in judge(
        "@dataclass(kw_only=True)\nclass Mine(Server):\n    log: list"
    )


def test_a_default_value_is_shared(judge):
    rule = "    def count(self, yes, ctx, seen=[]):\n        seen.append(yes)\n        ctx.note(str(len(seen)))\n"
    assert judge(f"class Mine(Server):\n{rule}").startswith("Mine.count depends on seen")


MEMO = "CACHE = {}\ndef half(n):\n    if n not in CACHE:\n        CACHE[n] = n // 2\n    return CACHE[n]"
HARMLESS = {
    "constants": noting("x = WAITS['vote'][0]", "x + len(self.NAMES)", "WAITS = {'vote': [1]}", "NAMES = ['a']"),
    "sentinel": noting("CALLS.append(1)", "TABLE[0] is NONE", "CALLS = []; NONE = object(); TABLE = [NONE]"),
    "cache": noting("x = half(len(self.votes))", "x", MEMO),
    "functools": noting("x = half(5)", "x", "@functools.cache\ndef half(n): return [n // 2]"),
    "cached method": "class Mine(Server):\n    def half(self, n): return n // 2\n"
    "    def count(self, yes, ctx):\n        vars(self).setdefault('f', functools.cache(self.half))\n"
    "        ctx.note(str(self.f(5)))\n        super().count(yes, ctx)",
    "logging": voting("LOG.warning('%s at %s', yes, time.time())", "LOG = logging.getLogger('mine')"),
    "print": voting("print(time.time() - BEGAN, self)", "BEGAN = time.time()"),
    "counter": voting("global CALLS; CALLS += 1; print(CALLS)", "CALLS = 0"),
    "unused dice": voting("pass", "def demo(): return random.random()\nif __name__ == '__main__': demo()"),
    "long message": voting("ctx.reply(Blob((b'',) * 1000 + (bytes(1 << 20),)))", BLOB),
    "mixins": "class A(Process): pass\nclass Mine(A, Server): pass",
}


@pytest.mark.parametrize("name", HARMLESS)
def test_no_right_protocol_is_refused(judge, name: str):
    assert judge(HARMLESS[name], "crashes") == ""


def test_a_clock_that_is_read_only_after_a_crash_costs_only_the_runs_with_crashes(judge):
    text = "class Mine(Server):\n    def resume(self, recovered, ctx):\n        time.time()"
    assert judge(text, "calm") == ""
    assert judge(text, "crashes").startswith("Mine.resume reads a clock")


def test_a_failing_run_shows_what_its_rules_printed(judge):
    message = judge(voting("print('heard', ctx.sender); ctx.decide(Abort())"))
    assert re.search(r"It printed:\n +\d+  s1: heard s[23]\n", message)


@pytest.mark.parametrize(("use", "is_refused"), [("return DONE", True), ("print(DONE)", False)])
def test_coroutines_must_not_learn_from_a_shared_variable(tmp_path: Path, use: str, is_refused: bool):
    (tmp_path / "exercise.py").write_text(f"DONE = []\nasync def work():\n    DONE.append(1)\n    {use}\n", "utf-8")
    module, message = load_module(tmp_path / "exercise.py"), ""
    try:
        with guarding(module), pytest.raises(StopIteration):
            module.work().send(None)
    except Refuted as refuted:
        message = str(refuted)
    assert message.startswith("work depends on DONE") is is_refused
    assert module.DONE == [], "the next stage finds the file as it was"
