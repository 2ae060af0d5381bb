"""A value may be written in full, or in a short form that only it fits."""

import pytest

from consensus_lab.kernel.notation import means, render
from consensus_lab.protocols.paxos.messages import Ballot, Promise
from consensus_lab.protocols.two_phase_commit.messages import Abort, Commit, Prepared
from consensus_lab.protocols.two_phase_commit.participant import State

VALUES = (
    Commit("T1"),
    Commit("T2"),
    Abort("T1"),
    Prepared("T1", "old", "new"),
    Promise(Ballot(2, "p1"), None),
    Ballot(2, "p1"),
    State.READY,
    frozenset({"p1", "p2"}),
    ("a", 1),
    None,
    True,
    7,
    "two words",
)


@pytest.mark.parametrize("value", VALUES, ids=render)
def test_the_full_text_of_a_value_means_it_and_no_other(value):
    assert [each for each in VALUES if means(render(value), each)] == [value]


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("Commit", Commit("T1")),
        ("Commit(tx=T1)", Commit("T1")),
        ("Commit( T1 )", Commit("T1")),
        ("Prepared", Prepared("T1", "old", "new")),
        ("Prepared(T1)", Prepared("T1", "old", "new")),
        ("Prepared(redo=new)", Prepared("T1", "old", "new")),
        ("Promise(Ballot(2,p1))", Promise(Ballot(2, "p1"), None)),
        ("Promise(Ballot(number=2))", Promise(Ballot(2, "p1"), None)),
        ("READY", State.READY),
        ("State.READY", State.READY),
        ("{p2,p1}", frozenset({"p1", "p2"})),
        ("nothing", None),
        ("∅", None),
        ("Promise(accepted=∅)", Promise(Ballot(2, "p1"), None)),
        ("'two words'", "two words"),
    ],
)
def test_a_short_form_means_it(text, value):
    assert means(text, value)


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("Commit(T2)", Commit("T1")),
        ("Commit(T1, T1)", Commit("T1")),
        ("Commit(who=T1)", Commit("T1")),
        ("Abort", Commit("T1")),
        ("State.WAIT", State.READY),
        ("{p1}", frozenset({"p1", "p2"})),
        ("{p1, p3}", frozenset({"p1", "p2"})),
        ("READY", None),
        ("", None),
        ("Commit(", Commit("T1")),
        ("1", True),
    ],
)
def test_another_value_is_not_meant(text, value):
    assert not means(text, value)
