"""A claim that something never happens is proved, however it is written. A vacuous claim is still refused."""

from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from consensus_lab.cli import main

MODEL = """
import enum
from dataclasses import dataclass, field
from typing import NamedTuple
from consensus_lab.kernel import Cast, Process, invariant, message, upon

ILL = ("split", "lost")
LIMIT = 7

class Health(enum.Enum):
    SOUND = 1
    SPLIT = 2

class Pair(NamedTuple):
    term: int
    name: str

@message
class Report:
    kind: str = "calm"
    pair: Pair = Pair(0, "")

@message
class Poke: pass

@dataclass
class Node(Process):
    limit: int
    x: object = field(default_factory=lambda: {first})
    y: int = 0
    pokes: int = 0

    def is_split(self):
        return self.x == "torn"

    @upon(Poke)
    def poke(self, poke, ctx):
        self.pokes += 1

class Buggy(Node):
    @upon(Poke)
    def poke(self, poke, ctx):
        {bug}

@invariant("NEVER", "it never happens")
def never(view):
    for me, p in view.processes.items():
        {test}

def cast(node: type[Node] | None = None):
    nodes = {{me: (node or Node)(20) for me in "ab"}}
    return Cast("pokes", nodes, requests=(("a", Poke()),), invariants=(never,))
"""
FORBIDDEN = [  # the first value of x, the test, and the value that the planted bug gives to x
    ("frozenset()", "len(p.x) > 0", "frozenset('b')"),
    ("frozenset()", "len(p.x) >= 5", "frozenset('bcdef')"),
    ("frozenset()", "me in p.x", "frozenset('a')"),
    ("frozenset()", "p.x & {'b'}", "frozenset('b')"),
    ("frozenset()", "any(name == 'z' for name in p.x)", "frozenset('z')"),
    ("set()", "sorted(p.x) != []", "{'b'}"),
    ("frozenset('ab')", "'b' not in p.x", "frozenset('a')"),
    ("'sound'", "p.x == 'split'", "'split'"),
    ("'sound'", "p.x != 'sound'", "'split'"),
    ("'sound'", "p.x in ILL", "'lost'"),
    ("'sound'", "p.x.startswith('spl')", "'split'"),
    ("'sound'", "p.is_split()", "'torn'"),
    ("''", "len(p.x) > 0", "'split'"),
    ("b''", "p.x == b'bad'", "b'bad'"),
    ("Health.SOUND", "p.x is Health.SPLIT", "Health.SPLIT"),
    ("Health.SOUND", "p.x.name == 'SPLIT'", "Health.SPLIT"),
    ("Poke", "p.x is Report", "Report"),
    ("0", "p.x > LIMIT", "8"),
    ("0", "p.x > p.limit", "21"),
    ("0", "p.x < 0", "-1"),
    ("5", "p.x != 5", "4"),
    ("1.0", "p.x < 0.5", "0.25"),
    ("'a'", "p.x is None", "None"),
    ("None", "p.x == 'split'", "'split'"),
    ("None", "p.x is Health.SPLIT", "Health.SPLIT"),
    ("None", "isinstance(p.x, Report)", "Report()"),
    ("None", "p.x is not None and p.x.kind == 'split'", "Report('split')"),
    ("()", "len(p.x) > 0", "(1,)"),
    ("()", "any(report.kind == 'split' for report in p.x)", "(Report('split'),)"),
    ("()", "any(term > 3 for term, name in p.x)", "(Pair(4, 'b'),)"),
    ("(0, 0)", "p.x[1] > 0", "(0, 1)"),
    ("[]", "[each for each in p.x if isinstance(each, Report)]", "[Report()]"),
    ("{}", "len(p.x) > 0", "{1: 2}"),
    ("{}", "'rival' in p.x", "{'rival': 2}"),
    ("{}", "p.x.get('health') == 'split'", "{'health': 'split'}"),
    ("{}", "any(len(names) > 1 for names in p.x.values())", "{1: ('a', 'b')}"),
    ("{'alarms': 0}", "p.x['alarms'] > 2", "{'alarms': 3}"),
    ("Report()", "p.x.kind == 'split'", "Report('split')"),
    ("Report()", "p.x.pair.term > 0", "Report(pair=Pair(1, ''))"),
    ("'sound'", "p.x == 'split' and p.y > 1", "'split'; self.y = 2"),
    ("0", "any(each.value == 'abort' for each in view.decisions)", "0; ctx.decide('abort')"),
    ("0", "[each.node for each in view.decisions]", "0; ctx.decide('abort')"),
    ("0", "any(isinstance(record, Report) for record in view.journal(me))", "0; ctx.force(Report())"),
]
VACUOUS = {
    "two nodes must change": ("'follower'", "sum(q.x == 'leader' for q in view.processes.values()) > 1"),
    "all nodes agree": ("'follower'", "len({q.x for q in view.processes.values()}) > 1"),
    "a condition that never comes true": ("'follower'", "p.x == 'leader' and p.pokes < 1"),
    "the same, and the rest never changes either": ("'follower'", "p.x == 'leader' and p.y < 2"),
    "a leader has written": ("'follower'", "p.x == 'leader' and not view.journal(me)"),
    "every vote comes from a member": ("frozenset()", "any(name not in view.cast.addresses for name in p.x)"),
    "no entry is newer than its node": ("()", "any(entry.term > p.pokes for entry in p.x)"),
    "a log is in order": ("()", "any(old > new for old, new in zip(p.x, p.x[1:]))"),
    "every decision is valid": ("0", "any(each.value not in ('yes', 'no') for each in view.decisions)"),
    "a decision is on disk": ("0", "any(each.value == 'yes' and not view.journal(me) for each in view.decisions)"),
    "no value fits": ("0", "p.x > 3 and p.x < 2"),
}


def checked(folder: Path, first: str, test: str, wrong: str | None = None, role: str = "") -> Result:
    statement = (
        test if test.startswith("assert") else f"if {test}: return f'{{me}} has {{p.x}}, poked {{p.pokes}} times'"
    )
    if "view.decisions" in test or "view.journal" in test:
        statement = f"if {test}: return 'it has happened'"
    file = folder / "pokes.py"
    file.write_text(MODEL.format(first=first, test=statement, bug=f"self.x = {wrong}"), encoding="utf-8")
    return CliRunner().invoke(main, ["check", f"{file}{role}"], catch_exceptions=False)


@pytest.mark.long
@pytest.mark.parametrize(("first", "test", "wrong"), [*FORBIDDEN, ("()", "assert len(p.x) == 0", "(1,)")])
def test_a_claim_that_a_planted_bug_refutes_is_proved(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, first: str, test: str, wrong: str
) -> None:
    monkeypatch.chdir(tmp_path)
    refuted = checked(tmp_path, first, test, wrong, ":Buggy")
    assert (refuted.exit_code, "This violates NEVER" in refuted.output) == (1, True), refuted.output
    proved = checked(tmp_path, first, test, wrong)
    assert proved.exit_code == 0, proved.output
    assert "that is fine if the invariant says that this never happens" in proved.output


@pytest.mark.long
@pytest.mark.parametrize("claim", VACUOUS)
def test_a_vacuous_claim_is_refused(tmp_path: Path, claim: str) -> None:
    result = checked(tmp_path, *VACUOUS[claim])
    assert (result.exit_code, "NEVER could not fail" in result.output) == (3, True), result.output
