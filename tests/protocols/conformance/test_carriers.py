"""One protocol runs unchanged on the three carriers of the message bus: the simulator, the checker and TCP."""

from collections.abc import Iterable
from contextlib import closing
from pathlib import Path

import pytest

from consensus_lab.check import explore
from consensus_lab.kernel import Decision
from consensus_lab.protocols import two_phase_commit
from consensus_lab.protocols.two_phase_commit.messages import Abort, Commit
from consensus_lab.sim import World
from consensus_lab.sim.pickers import Seeded, play
from tests.protocols.conformance.conftest import spoken_by
from tests.protocols.conformance.stages import OnTcp


def by_node(decisions: Iterable[Decision]) -> dict[str, object]:
    return {decision.node: decision.value for decision in decisions}


@pytest.mark.parametrize(("unwilling", "verdict"), [((), Commit("T1")), (("p2",), Abort("T1"))], ids=["yes", "no"])
def test_two_phase_commit_ends_alike_on_all_three_carriers(unwilling: tuple[str, ...], verdict: object, tmp_path: Path):
    cast = two_phase_commit.cast(2, unwilling=unwilling)
    expected = {"coordinator": verdict, "p1": verdict, "p2": verdict}

    # In the simulator, a seed picks one order of the messages.
    world = play(World.of(cast), Seeded(1)).world
    assert by_node(world.decisions) == expected

    # The checker tries every order, and raises if one of them ends differently.
    explore(cast, timeouts=0).quiescent(lambda view: by_node(view.decisions) == expected)

    # Over TCP, each node has a real socket and a real journal.
    with closing(OnTcp(cast, words=spoken_by(cast), folder=tmp_path)) as hosts:
        for receiver, request in cast.requests:
            hosts.submit(receiver, request)
        hosts.until(lambda: len(hosts.decisions) == len(expected))
        assert dict(hosts.decisions) == expected
