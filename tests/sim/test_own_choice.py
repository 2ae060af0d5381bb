"""A choice of a user's own changes the world by the methods that earlier versions had, too."""

from consensus_lab.kernel import SetTimer
from consensus_lab.protocols.ping import cast
from consensus_lab.sim import World
from consensus_lab.sim.draft import Draft


def test_a_draft_sends_messages_and_sets_timers() -> None:
    company = cast()
    me, other = list(company.processes)[:2]
    draft = Draft(World.of(company), now=7)
    draft.send(me, other, "hello", 3)
    draft.arm(me, "wake up", 1, 2)
    draft.perform(me, (SetTimer("later", 0, 0),), (0,))
    envelope = draft.network.find(me, other, "hello")
    assert envelope is not None
    assert (envelope.sender, envelope.to, envelope.sent, envelope.depth) == (me, other, 7, 3)
    machine = draft.machines[me]
    assert [armed.timer for armed in machine.timers][-2:] == ["wake up", "later"]
