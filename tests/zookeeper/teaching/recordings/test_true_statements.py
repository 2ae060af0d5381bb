"""The live board claims no more than the recordings show."""

import re
from pathlib import Path
from unittest.mock import Mock

import pytest

from consensus_lab.tui.board.page import page
from consensus_lab.zookeeper.teaching.recordings import feed as feed_module
from consensus_lab.zookeeper.teaching.recordings.feed import Feed, Window
from consensus_lab.zookeeper.teaching.recordings.following import Following
from tests.tui.screens import on_screen, screen_text, settled
from tests.tui.test_live import watching
from tests.zookeeper.teaching.recordings.busy import SESSION, BusyEnsemble
from tests.zookeeper.teaching.recordings.test_under_load import SECOND, catch_up, latest, sentences

pytestmark = pytest.mark.long


@pytest.fixture
def servers(tmp_path: Path) -> BusyEnsemble:
    return BusyEnsemble(tmp_path)


@pytest.fixture
def feed(servers: BusyEnsemble) -> Feed:
    return Feed(Following(servers.folder))


@pytest.mark.parametrize(("writes", "is_counted"), [(15, True), (60, False)])
def test_hidden_entries_are_counted_only_if_the_board_has_them_all(servers, feed, writes, is_counted) -> None:
    servers.write(writes)
    latest(feed)
    servers.now += SECOND
    servers.write(1)  # Its sentence names no early write, which would stay in sight.
    picture = page(latest(feed), None, 80, 24).plain()
    assert re.search(r"‹ \d+ more" if is_counted else "‹ more", picture)


@on_screen
async def test_the_top_line_says_how_old_the_picture_is_while_bursts_wait(servers, feed: Feed, monkeypatch) -> None:
    nineteen_seconds_later = servers.now / SECOND + 19
    monkeypatch.setattr(feed_module, "time", Mock(time=lambda: nineteen_seconds_later))
    title = "ZooKeeper at 127.0.0.1:2181,127.0.0.1:2182,127.0.0.1:2183"
    async with watching(Window(feed, title)) as (app, pilot):
        catch_up(feed)
        app.look()
        await settled(app, pilot)
        assert re.search(r"▶ \d+ to go  ", screen_text(app))
        servers.write(30)
        catch_up(feed)
        app.look()
        await settled(app, pilot)
        assert re.search(r"ZooKeeper.*▶ 19 s ago +\d+/\d+", screen_text(app))


def test_a_write_without_a_quorum_is_not_said_to_have_happened(servers: BusyEnsemble, feed: Feed) -> None:
    action = "writes 'cold' to /pizza, now version 1"
    servers.record("n3", "write", SESSION, 1, action, [["set", "/pizza", "'cold'", 1]])
    servers.record("n3", "hear", "n3", "ACK", [1, 1])
    servers.flush()
    model = latest(feed)
    about = [sentence for sentence in sentences(model) if "cold" in sentence]
    assert about[0].startswith("Not committed yet: Session")
    assert all("Proposal 1.1" in sentence for sentence in about[1:])
    assert "now version" not in " ".join(about)
    headlines = [model.deck.headline(at) for at in range(model.deck.last + 1)]
    assert any(re.match("Not committed yet: .*cold", headline) for headline in headlines)


def test_the_commit_of_a_refusal_says_that_it_changes_nothing(servers: BusyEnsemble, feed: Feed) -> None:
    servers.record("n3", "write", SESSION, 1, "asks for a write", [["rejected", "", "NODEEXISTS", 0]])
    servers.record("n3", "hear", "n3", "ACK", [1, 1])
    servers.record("n1", "hear", "n3", "PROPOSAL", [1, 1])
    servers.record("n3", "hear", "n1", "ACK", [1, 1])
    servers.record("n1", "hear", "n3", "COMMIT", [1, 1])
    servers.flush()
    deck = latest(feed).deck
    assert "1.1 is a rejected write, so it changes nothing." in deck.headline(deck.last)


def test_a_round_that_only_forgets_old_writes_says_so(servers: BusyEnsemble, feed: Feed) -> None:
    servers.write(155, apart=SECOND // 2)
    told = sentences(latest(feed))
    assert any(sentence.startswith("The board forgets old writes") for sentence in told)


def test_what_a_partition_has_swallowed_is_not_in_flight_after_it(servers: BusyEnsemble, feed: Feed) -> None:
    servers.record("n3", "sides", [[1, 3], [2]])
    servers.followers.remove("n2")
    servers.write(1)
    servers.record("n3", "sides", [])
    servers.write(1, apart=SECOND)
    deck = latest(feed).deck
    assert any(deck.world(deck.last).network.on(("n3", "n2")))
    assert not [arrow for arrow in deck.scene(deck.last, details=True).arrows if arrow.is_earlier]


def test_no_message_crosses_a_partition_that_began_after_it_arrived(servers: BusyEnsemble, feed: Feed) -> None:
    servers.write(1)
    servers.record("n3", "sides", [[3], [1, 2]])
    servers.flush()
    model = latest(feed)
    deck = model.deck
    commit_round = deck.last
    present = deck.scene(commit_round)
    assert present.sides
    assert not [arrow for arrow in present.arrows if (arrow.sender, arrow.to) in present.cuts]

    servers.record("n3", "write", SESSION, 2, "writes 'cold' to /pizza", [])
    servers.flush()
    catch_up(feed)
    model.session.grow(jumps=False)
    deck = model.deck
    past = deck.scene(commit_round)
    assert not past.sides
    assert {arrow.to for arrow in past.arrows} >= {"n1", "n2"}
    assert deck.scene(deck.last).sides
