"""A wrong rule may cause messages without end, so the rest of its script could use up the time of the test."""

import pytest

from consensus_lab.grading.exercise_checks import Refuted, script
from consensus_lab.kernel import invariant
from consensus_lab.protocols import paxos


def test_a_script_ends_at_its_first_violation():
    seen = set()

    @invariant("Up", "no node is down")
    def all_up(view):
        seen.add(down := len(view.cast.addresses) - len(view.processes))
        return "one is down" if down else None

    with pytest.raises(Refuted, match="one is down"):
        script(paxos.cast().claiming(all_up), "crash a1\ncrash a2")
    assert seen == {0, 1}
