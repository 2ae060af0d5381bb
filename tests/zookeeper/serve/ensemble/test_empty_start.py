"""With default settings, a member without data helps elect no leader that lacks a committed write."""

import shutil
from contextlib import ExitStack, closing
from pathlib import Path

import pytest

from consensus_lab.protocols.election.messages import Notification, State, Vote
from consensus_lab.protocols.zab.messages import ZERO, Zxid
from consensus_lab.zookeeper.quorum.membership import read_text
from consensus_lab.zookeeper.serve.background import BackgroundServer, serving
from consensus_lab.zookeeper.serve.ensemble.empty_start import EmptyStart
from consensus_lab.zookeeper.serve.ensemble.role_log import standing
from consensus_lab.zookeeper.serve.layout import Layout, create_home
from tests.patience import until
from tests.site.chapters.printed_examples import says
from tests.zookeeper.ensemble.clients import client

WAITS = "It does not vote until it has heard from"


def passed_on(size: int, *votes: tuple[int, int]) -> list[str]:
    """Let the empty server 1 hear these servers, each with its number of writes. Return whose votes it may adopt."""
    membership = read_text("\n".join(f"server.{sid}=h{sid}:1:2" for sid in range(1, size + 1)))
    guard = EmptyStart("n1", Path("initialize"))
    senders = []
    for sid, writes in votes:
        vote = Vote(1, Zxid(1, writes), sid) if writes else Vote(0, ZERO, sid)
        senders += [sender for sender, _ in guard.hear(f"n{sid}", Notification(State.LOOKING, vote, 1), membership)]
    return senders


def test_a_new_ensemble_does_not_wait_for_its_last_server() -> None:
    assert passed_on(3, (2, 0)) == ["n2"]


def test_only_the_newest_data_of_all_voters_gets_its_vote() -> None:
    assert passed_on(3, (2, 5)) == []
    assert passed_on(3, (3, 6), (2, 5), (2, 5)) == ["n3"]


def test_a_quorum_of_empty_servers_votes_for_the_data_that_it_hears_of() -> None:
    assert passed_on(5, (2, 5), (3, 0), (4, 0)) == ["n2"]


@pytest.mark.long
@pytest.mark.parametrize("setting", ["", "db.autocreate=true"], ids=["by default", "as Apache's server"])
def test_a_new_disk_beside_a_server_that_is_behind_loses_no_write(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, setting: str
) -> None:
    with closing(Layout(tmp_path, 3)) as layout, ExitStack() as stack:
        layout.choose_members()
        layout.create(lines=())

        def start(*sids: int) -> list[BackgroundServer]:
            lines = ("initLimit=10", "syncLimit=5", setting, *layout.members)
            return [stack.enter_context(serving(layout.home_of(sid), *lines)) for sid in sids]

        def await_service(*servers: BackgroundServer) -> None:
            until(lambda: all(each.server.serving for each in servers))

        second, third = start(2, 3)
        await_service(second, third)
        (first,) = start(1)
        await_service(first)
        second.stop()
        with client(third.port) as zk:
            zk.create("/acknowledged")
        stack.close()
        shutil.rmtree(layout.home_of(1) / "data")
        create_home(layout.home_of(1), 1)

        first, second = start(1, 2)
        until(lambda: first.server.serving or WAITS in caplog.text)
        (third,) = start(3)
        await_service(first, second, third)
        assert ("/acknowledged" in first.server.tree.nodes) == (setting == "")
        assert says("operating", WAITS)


def test_a_waiting_member_names_the_servers_that_it_needs_now() -> None:
    membership = read_text("\n".join(f"server.{sid}=h{sid}:1:2" for sid in (1, 2, 3)))
    guard = EmptyStart("n3", Path("initialize"))

    def warning(*running: int) -> str:
        heard = {sid: votes[sid] for sid in running}
        return standing(3, membership.quorum, heard, waiting=guard.why_it_waits(membership, heard))

    votes = {sid: Notification(State.LOOKING, Vote(1, Zxid(1, writes), sid), 1) for sid, writes in ((1, 6), (2, 5))}
    assert "no data" not in warning()
    guard.hear("n1", votes[1], membership)
    assert warning(1).endswith(f"{WAITS} server 2")
    guard.hear("n2", votes[2], membership)
    assert warning(2).endswith(f"{WAITS} server 1, which has the newest data")
    assert "no data" not in warning(1, 2)
