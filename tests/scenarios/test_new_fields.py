"""What was stored before a message gained a field with a default still opens, and a real difference still shows."""

import pickle
from dataclasses import field
from pathlib import Path
from typing import NamedTuple

import pytest

from consensus_lab.kernel import message
from consensus_lab.kernel.display import message_text
from consensus_lab.kernel.notation import means
from consensus_lab.net.codec import Codec
from consensus_lab.net.errors import MalformedError
from consensus_lab.scenarios.replay import Replayed, load_trace, replay
from tests.conftest import check_golden

PROTOCOL = """
from dataclasses import dataclass
from typing import NamedTuple
from consensus_lab.kernel import Cast, Process, message, upon

class Term(NamedTuple):
    number: int
    epoch: int = 0

@message
class Go:
    fast: bool = False

@message
class Entry:
    text: str
    size: int = 0

@message
class Offer:
    term: Term
    entries: frozenset
    lease: int = 0

@dataclass
class Member(Process):
    @upon(Go)
    def go(self, go, ctx):
        ctx.force(Entry("a, b)"))
        ctx.note("it's (almost")
        for offer in [{offers}]:
            ctx.send("b", offer)
        ctx.set_timer(Go(), 1)

def cast():
    return Cast("offers", dict(a=Member(), b=Member()), requests=(("a", Go()),))
"""
OFFER = "Offer(Term(1), frozenset([Entry('x')]))"
WRITTEN = "Offer(term=Term(1), entries={Entry(x)})"
TRACE = f"""consensus-lab trace 1
protocol: offers.py

0.001000  submit a Go()  | go: force Entry('a, b)'); note it's (almost; hold {WRITTEN} -> b; timer Go() in 1 s
0.002000  sync a  | send {WRITTEN} -> b
0.003000  deliver a -> b {WRITTEN}
"""


def replayed(folder: Path, offers: str, trace: str = TRACE) -> Replayed:
    (folder / "offers.py").write_text(PROTOCOL.format(offers=offers), encoding="utf-8")
    (folder / "old.trace").write_text(trace, encoding="utf-8")
    return replay(*load_trace(folder / "old.trace"))


def test_a_trace_fits_when_requests_records_timers_and_nested_values_have_gained_a_field(tmp_path: Path):
    again = replayed(tmp_path, OFFER)
    assert (again.diverged, again.change, len(again.trace)) == (None, None, 3)


@pytest.mark.parametrize(
    ("part", "other"), [("]))", "]), lease=5)"), ("]))", "]), lease=False)"), ("(1)", "(1, 2)"), ("'x'", "'x', 3")]
)
def test_a_new_field_with_another_value_than_its_default_is_a_difference(tmp_path: Path, part: str, other: str):
    again = replayed(tmp_path, OFFER.replace(part, other))
    assert again.changed == again.record.lines[0]


def test_of_two_messages_a_line_without_the_field_means_the_one_with_the_default(tmp_path: Path):
    without_effects = "\n".join(line.partition("  | ")[0] for line in TRACE.splitlines())
    again = replayed(tmp_path, f"{OFFER[:-1]}, lease=5), {OFFER}", without_effects)
    assert (again.diverged, again.change) == (None, None)
    assert str(again.trace[-1].choice).endswith("lease=0)")


class Round(NamedTuple):
    number: int
    epoch: int = 0


@message
class Pledge:
    round: Round
    lease: int = 0
    seen: frozenset[str] = field(default_factory=frozenset)


def test_a_scenario_may_expect_a_mapping_of_messages_without_their_new_fields():
    assert means("{a1: Pledge(Round(1))}", {"a1": Pledge(Round(1))})
    assert not means("{a1: Pledge(Round(1))}", {"a1": Pledge(Round(2))})


def test_a_label_leaves_out_the_last_fields_while_they_have_their_defaults():
    assert message_text(Pledge(Round(1, 2))) == "Pledge 1.2"
    assert message_text(Pledge(Round(1, 2), lease=5)) == "Pledge 1.2 5"
    assert message_text(Pledge(Round(1, 2), seen=frozenset("a"))) == "Pledge 1.2 0 a"


def test_a_journal_may_lack_the_last_fields_if_they_have_defaults():
    codec = Codec({"Pledge": Pledge, "Round": Round})
    assert codec.decode(b'["Pledge",["Round",1]]') == Pledge(Round(1))
    assert codec.decode(b'["Pledge",["Round",1,2],5]') == Pledge(Round(1, 2), 5)
    for wrong in (b'["Pledge"]', b'["Round",1,2,3]'):
        with pytest.raises(MalformedError, match="is written"):
            codec.decode(wrong)


def test_a_failing_case_may_hold_a_message_without_its_new_fields():
    class Earlier:
        def __reduce__(self):
            return object.__new__, (Pledge,), [Round(1), 5]

    assert pickle.loads(pickle.dumps(Earlier())) == Pledge(Round(1), 5)


NOW = "send Pledge(round=Round(1, 0), lease=0, seen={}) -> a\n"


def test_a_golden_file_may_lack_a_field_that_has_its_default(tmp_path: Path):
    (tmp_path / "golden").write_bytes(b"send Pledge(Round(1)) -> a\n")
    check_golden(tmp_path / "golden", NOW, record=False)


@pytest.mark.parametrize(
    ("part", "other"),
    [("lease=0", "lease=1"), ("1, 0", "1, 1"), ("(1", "(2"), ("> a", "> b"), ("\n", "\n\n"), ("\n", "")],
)
def test_a_golden_file_fails_for_any_other_change(tmp_path: Path, part: str, other: str):
    (tmp_path / "golden").write_bytes(b"send Pledge(Round(1)) -> a\n")
    with pytest.raises(AssertionError, match="holds something else"):
        check_golden(tmp_path / "golden", NOW.replace(part, other), record=False)
