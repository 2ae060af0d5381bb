"""A member starts on an empty folder with db.autocreate=false. A test plays the others."""

import asyncio
from pathlib import Path

import pytest

from consensus_lab.protocols.election.messages import UNTRUSTED, Notification, State, Vote
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.messages import Zxid
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.quorum.packets import packet
from consensus_lab.zookeeper.quorum.snapshots import SIGNATURE
from consensus_lab.zookeeper.serve.ensemble import files
from consensus_lab.zookeeper.serve.ensemble.snapshots import body_of
from consensus_lab.zookeeper.serve.errors import ServeError
from tests.zookeeper.serve.ensemble.scripted import HungUp, PeerConnection, ScriptedEnsemble, lead, playing

pytestmark = pytest.mark.long

GUARD = "db.autocreate=false"
LAST = Zxid(1, 9)
TREE = packet(15, 1 << 32 | 9) + b"".join(body_of(Database())) + SIGNATURE


async def join(ensemble: ScriptedEnsemble) -> PeerConnection:
    """Tell server 1 that server 3 leads and server 2 follows. Return its connection to the leader."""
    learners = await ensemble.learners(3)
    for sender, state in ("n2", State.FOLLOWING), ("n3", State.LEADING):
        ensemble.member.bus.deliver(sender, Notification(state, Vote(1, LAST, 3), 1))
    return await learners.get()


def vote_at_start(folder: Path, *lines: str) -> Zxid:
    async def start() -> Zxid:
        async with playing(folder, 1, *lines) as ensemble:
            return ensemble.member.process.initial_vote().zxid

    return asyncio.run(start())


def test_it_votes_only_after_it_has_stored_all_of_a_leaders_history(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    """The first time, it stops between the leader's tree and the epoch."""
    write = files.write_number

    def stop_before_the_epoch(path: Path, number: int) -> None:
        if path.name == files.CURRENT:
            raise ServeError("the power fails")
        write(path, number)

    async def fetch(*, fails: bool) -> None:
        async with playing(tmp_path, 1, GUARD) as ensemble:
            assert ensemble.member.process.initial_vote().zxid == UNTRUSTED
            line = await join(ensemble)
            if not fails:
                await lead(line, 1, TREE)
                return
            with monkeypatch.context() as patch, pytest.raises(HungUp):  # noqa: PT012
                patch.setattr(files, "write_number", stop_before_the_epoch)
                await lead(line, 1, TREE)
            await ensemble.member.ended.wait()
            ensemble.member.failure = None

    asyncio.run(fetch(fails=True))
    assert "db.autocreate is false: this server does not vote" in caplog.text
    assert (tmp_path / "data" / "version-2" / "snapshot.100000009").exists()
    asyncio.run(fetch(fails=False))
    assert vote_at_start(tmp_path, GUARD) == LAST


def test_an_operator_can_still_declare_it_new(tmp_path: Path) -> None:
    assert vote_at_start(tmp_path, GUARD) == UNTRUSTED
    (tmp_path / "data" / "initialize").touch()
    assert vote_at_start(tmp_path, GUARD) == m.ZERO
    assert vote_at_start(tmp_path, GUARD) == m.ZERO


def test_our_leader_sends_the_tree_to_a_member_without_data(tmp_path: Path) -> None:
    async def story() -> None:
        async with playing(tmp_path, 3) as ensemble:
            await ensemble.vote(1, 3)
            await ensemble.follow(1)
            emptied = await ensemble.follow(2, last=UNTRUSTED)
            assert isinstance(emptied.heard[1], m.SNAP)

    asyncio.run(story())
