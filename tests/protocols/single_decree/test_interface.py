"""The promises of single-decree consensus, on servers that announce whatever they are told."""

from dataclasses import dataclass

import pytest

from consensus_lab.kernel import Process, upon
from consensus_lab.protocols.single_decree import Propose, cast
from consensus_lab.protocols.single_decree.teaching import duels
from consensus_lab.sim import Crash, Submit, World

RED = Propose("red")
BLUE = Propose("blue")


@dataclass
class Obedient(Process):
    me: str
    servers: tuple

    @upon(Propose)
    def propose(self, proposal, ctx):
        ctx.decide(proposal.value)


class Quarrelsome(Obedient):
    def propose(self, proposal, ctx):
        ctx.send("s2" if self.me == "s1" else "s1", proposal)
        if ctx.sender == "client":
            for _ in range(20):
                ctx.send("s2", proposal)


def world_after(*choices):
    world = World.of(cast(server=Obedient))
    for choice in choices:
        world = world.take(choice)
    return world


@pytest.mark.parametrize(
    ("choices", "headlines"),
    [
        ([Submit("s1", RED), Submit("s1", RED), Submit("s2", RED)], []),
        (
            [Submit("s1", RED), Crash("s1"), Submit("s3", BLUE)],
            ["Disagreement: s1 has decided red, and s3 has decided blue"],
        ),
        ([Submit("s1", RED), Submit("s1", BLUE)], ["Reversed decision: s1 has decided red, and then blue"]),
        (
            [Submit("s1", Propose("green"))],
            ["Invented value: s1 has decided green, but this run's values are red, blue"],
        ),
    ],
    ids=["agreed", "decider crashed", "reversed", "invented"],
)
def test_the_invariants_read_all_decisions(choices, headlines):
    assert [violation.headline for violation in world_after(*choices).violations()] == headlines


@pytest.mark.parametrize(
    ("choices", "waiting", "repeated_at"),
    [
        ([], ["s1", "s2", "s3"], ["s1"]),
        ([Submit("s1", RED)], ["s2", "s3"], []),
        ([Submit("s1", RED), Crash("s1")], ["s2", "s3"], ["s2"]),
        ([Crash("s1"), Crash("s2")], [], ["s3"]),
    ],
    ids=["undecided", "decided", "decider down", "no majority"],
)
def test_a_client_repeats_its_proposal_while_no_running_server_has_decided(choices, waiting, repeated_at):
    world = world_after(*choices)
    service = world.cast.service
    asked = [("s1", RED)]
    assert [node for node, _ in service.waiting(world, asked)] == waiting
    assert list(service.again(world, asked)) == [(server, RED) for server in repeated_at]
    assert service.waiting(world, []) == ()


def test_a_duel_is_a_run_with_many_messages_and_no_decision():
    assert duels.duel_in(cast(server=Obedient), seed=1) is None
    assert len(duels.duel_in(cast(server=Quarrelsome), seed=1)) > duels.MOST_MESSAGES


@pytest.mark.parametrize(
    ("parameters", "message"),
    [({"servers": 2}, "servers must be 3"), ({"proposers": ("s4",)}, "some of s1"), ({"values": ("x",)}, "one value")],
)
def test_a_cast_refuses_parameters_that_do_not_fit(parameters, message):
    with pytest.raises(ValueError, match=message):
        cast(server=Obedient, **parameters)
