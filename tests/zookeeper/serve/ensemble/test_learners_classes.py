"""Ordinary Python in a learner's class means the same on a real server and on the live board as in its own tests."""

from abc import ABC
from dataclasses import dataclass, field, fields
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from consensus_lab.kernel import Context, Start, upon
from consensus_lab.kernel.introspection import signature_of
from consensus_lab.kernel.quorum import Majority
from consensus_lab.protocols.election import peer as election
from consensus_lab.protocols.election.messages import Vote, Zxid
from consensus_lab.protocols.zab import peer as zab
from consensus_lab.protocols.zab.reconfig import ReconfigPeer
from consensus_lab.protocols.zab.server import Settings
from consensus_lab.user_code.user_modules import load_class
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.serve.ensemble.user_rules import server_of
from consensus_lab.zookeeper.serve.own_rules.sources import ClassSource
from consensus_lab.zookeeper.serve.own_rules.watching import watched
from consensus_lab.zookeeper.teaching.recordings.forgetting import ForgetfulStandIn
from consensus_lab.zookeeper.teaching.recordings.stand_in_rules import stand_in_with

LEARNERS_FILE = """{first_line}
from dataclasses import dataclass, field
from typing import ClassVar

from consensus_lab.protocols.{protocol}.peer import Peer

@dataclass
class Mine(Peer):
    LIMIT: ClassVar[int] = 3
    seen: list[{hint}] = field(default_factory=list)
    count: int = 0

    def succeeds(self, new: {hint}, old) -> bool:
        self.seen.append(new)
        self.count += 1
        return super().succeeds(new, old)
"""
OLD_VOTE = Vote(1, Zxid(0, 0), 1)
NEW_VOTE = Vote(2, Zxid(0, 0), 1)


def peer_of(server: type) -> Any:
    history = SimpleNamespace(last_processed=Zxid(2, 7))
    return server(1, Majority(frozenset({"n1", "n2"})), frozenset(), settings=Settings(), history=history)


def names_of_fields(kind: type) -> list[str]:
    return [each.name for each in fields(kind)]


@pytest.mark.parametrize("protocol", ["election", "zab"])
@pytest.mark.parametrize("hint", ["object", "Misspelled"])
@pytest.mark.parametrize("first_line", ["", "from __future__ import annotations"], ids=["plain", "future"])
def test_super_and_added_fields_work_whatever_the_annotations_say(tmp_path: Path, first_line, hint, protocol):
    file = tmp_path / "mine.py"
    file.write_text(LEARNERS_FILE.format(first_line=first_line, hint=hint, protocol=protocol))
    kind = load_class(f"{file}:Mine")
    source = ClassSource.of_class(f"{file}:Mine", kind, ["succeeds"])
    stand_in = stand_in_with([kind], pytest.fail)

    with watched([source], None) as (real_server, _):
        for server, library in ((real_server, QuorumPeer), (stand_in, ForgetfulStandIn)):
            peer = peer_of(server)
            assert peer.succeeds(NEW_VOTE, OLD_VOTE)
            assert (peer.seen, peer.count) == ([NEW_VOTE], 1)
            assert peer_of(server).seen == []
            assert names_of_fields(server) == [*names_of_fields(library), "seen", "count"]
            assert "seen" in signature_of(server).parameters
            assert server.RULES == library.RULES
            assert (server.__name__, server.__module__) == ("Mine", kind.__module__)


def test_super_leads_through_the_earlier_classes_to_the_real_server():
    def noting(name: str, base: type) -> type:
        class Noting(base):
            def initial_vote(self) -> Vote:
                calls.append(name)
                return super().initial_vote()

        return Noting

    calls: list[str] = []
    classes = [noting("first", QuorumPeer), noting("second", election.Peer), noting("third", zab.Peer)]
    peer = peer_of(server_of(classes))
    assert peer.initial_vote() == peer_of(QuorumPeer).initial_vote()
    assert calls == ["third", "second", "first"]


def test_a_dataclass_leaves_the_servers_own_fields_as_they_are():
    @dataclass
    class Judging(election.Peer):
        votes_seen: list[Vote] = field(default_factory=list)

    @dataclass
    class Committing(zab.Peer):
        commits: int = 0

    assert fields(server_of([Judging, Committing])) == (
        *fields(QuorumPeer),
        fields(Judging)[-1],
        fields(Committing)[-1],
    )


def test_a_marked_method_comes_first_and_the_servers_rules_keep_their_order():
    class Greeting(election.Peer):
        @upon(Start)
        def greet(self, start: Start, ctx: Context) -> None: ...

    first, *others = server_of([Greeting, type("Later", (zab.Peer,), {})]).RULES
    assert first.method == "greet"
    assert tuple(others) == QuorumPeer.RULES


def test_a_class_may_have_a_metaclass():
    class Abstract(election.Peer, ABC): ...

    assert peer_of(server_of([Abstract])).sid == 1


def test_a_stand_in_gets_no_further_class_of_the_library():
    assert not issubclass(stand_in_with([type("Mine", (ReconfigPeer,), {})], pytest.fail), ReconfigPeer)


def test_a_rule_that_fails_on_the_board_gives_way_to_the_stand_ins_own():
    class Failing(election.Peer):
        def agrees_with(self, account: object) -> bool:
            raise ValueError

    warnings: list[str] = []
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(ForgetfulStandIn, "agrees_with", lambda self, account: "the library's", raising=False)
        assert peer_of(stand_in_with([Failing], warnings.append)).agrees_with(None) == "the library's"
    assert len(warnings) == 1
