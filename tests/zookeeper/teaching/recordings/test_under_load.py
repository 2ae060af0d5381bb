"""Under any load the live board stays true, keeps only the latest rounds, and does not grow."""

import gc
import json
import re
import sys
import tracemalloc
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Event, current_thread
from unittest.mock import Mock

import pytest

from consensus_lab.board.branches import next_round
from consensus_lab.kernel import invariant
from consensus_lab.language.bad_input import BadInput
from consensus_lab.net import right_of_way
from consensus_lab.sim import Crash, Resume
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.board.page import page
from consensus_lab.tui.live.board import LiveBoard
from consensus_lab.tui.saving import save
from consensus_lab.zookeeper.teaching.recordings import feed as feed_module
from consensus_lab.zookeeper.teaching.recordings import merging, znodes
from consensus_lab.zookeeper.teaching.recordings.feed import Feed, Window
from consensus_lab.zookeeper.teaching.recordings.following import Following
from consensus_lab.zookeeper.teaching.recordings.log_following import PAST, follow
from consensus_lab.zookeeper.teaching.recordings.recording import read_recordings
from tests.alone import in_a_new_process
from tests.patience import until
from tests.tui.screens import on_screen, screen_text, settled
from tests.tui.test_live import watching
from tests.zookeeper.teaching.recordings.busy import MILLISECOND, SESSION, BusyEnsemble

pytestmark = pytest.mark.long
SECOND = 1000 * MILLISECOND


@pytest.fixture
def servers(tmp_path: Path) -> BusyEnsemble:
    return BusyEnsemble(tmp_path)


@pytest.fixture
def feed(servers: BusyEnsemble) -> Feed:
    feed = Feed(Following(servers.folder))
    catch_up(feed)
    return feed


def catch_up(feed: Feed) -> None:
    feed.fetch()
    while feed.followed.lags():
        feed.fetch()
    feed.fetch()  # Nothing is new, so a burst ends.


def latest(feed: Feed) -> BoardModel:
    """The board of a new window, at its last round."""
    catch_up(feed)
    model = BoardModel(Window(feed, "Busy"))
    model.show(model.deck.last)
    return model


def sentences(model: BoardModel) -> list[str]:
    return [model.deck.sentence(at) for at in range(model.deck.last + 1)]


def test_a_write_that_is_proposed_late_is_not_said_to_be_unproposed(servers: BusyEnsemble, feed: Feed) -> None:
    servers.record("n1", "ask", SESSION, 1)
    servers.flush()
    catch_up(feed)
    servers.write(1, apart=5000 * MILLISECOND, is_asked=True)
    model = latest(feed)
    told = " ".join(sentences(model))
    assert "no leader has proposed" not in told + repr([step.choice for step in model.deck.steps])
    assert "lost" not in told
    assert told.index("asks for a write") < told.index("writes 1 into /counter")


@pytest.mark.parametrize("unread", [0, 1])
def test_only_whole_recordings_show_that_no_leader_has_proposed_a_write(servers: BusyEnsemble, unread: int) -> None:
    servers.record("n1", "ask", SESSION, 1)
    servers.flush()
    merged = merging.merge(read_recordings(sorted(servers.folder.glob("*/heard.jsonl"))), unread=unread)
    assert ("no leader has proposed" in str(merged.trace[-1].choice)) == (unread == 0)


def test_a_burst_gets_a_round_for_each_second_and_these_count_every_write(servers: BusyEnsemble, feed: Feed) -> None:
    servers.write(450)
    model = latest(feed)
    bursts = re.findall(r"(\d+) writes are committed, from 1\.(\d+) to 1\.(\d+)", " ".join(sentences(model)))
    assert 2 <= len(bursts) <= 3
    counted = []
    for count, first, last in bursts:
        assert int(count) == int(last) - int(first) + 1
        counted += range(int(first), int(last) + 1)
    assert counted == list(range(1, 451))
    picture = page(model, None, 80, 24).plain()
    assert "counter '450' v449" in picture
    assert "snap" not in picture
    assert {chip.look for chip in model.slide.scene.board.body.cells.values()} == {"solid"}
    assert not feed.followed.warnings


def test_servers_on_a_log_get_bursts_too_and_keep_few_writes(tmp_path: Path) -> None:
    def record(server: str, at: int, *facts: object) -> None:
        (tmp_path / f"server{server}").mkdir(exist_ok=True)
        with (tmp_path / f"server{server}" / "heard.jsonl").open("a") as file:
            print(json.dumps([at, *facts]), file=file)

    for server in ("s1", "s2"):
        record(server, 0, "on-log", server, ["s1", "s2"])
    feed = Feed(follow(tmp_path))
    for zxid in range(10, 4001, 10):
        at = zxid * 5 * MILLISECOND
        record("s1", at, "wrote", zxid, zxid, "s1", "writes", [["/counter", f"'{zxid}'", zxid, False]], 1)
        record("s1", at, "is", "leader", zxid)
        record("s2", at, "is", "follower", zxid)
        if zxid % 50 == 0:
            feed.fetch()
    model = latest(feed)
    assert model.deck.last < 40
    assert re.match(r"\d+ writes, up to entry 4000 ", model.deck.sentence(model.deck.last))
    assert "counter '4000'" in page(model, None, 80, 24).plain()
    assert len(model.world.decisions) <= PAST


def test_slow_writes_keep_their_rounds_and_are_forgotten_too(servers: BusyEnsemble, feed: Feed) -> None:
    servers.write(200, apart=500 * MILLISECOND)
    model = latest(feed)
    assert model.deck.sentence(0) == "Earlier rounds were not kept."
    assert "that 1.200 is committed" in model.deck.sentence(model.deck.last)
    assert len(model.world.processes["n3"].log) < 150
    assert "counter '200' v199" in page(model, None, 80, 24).plain()


@pytest.mark.parametrize("catches_up_by", ["DIFF", "SNAP", "backlog"])
def test_a_server_that_has_missed_forgotten_writes_is_followed(servers, feed: Feed, catches_up_by: str) -> None:
    servers.write(110)
    servers.miss(320, catches_up_by)
    servers.write(60)
    model = latest(feed)
    assert not feed.followed._merging.ever_lost
    assert not feed.followed.warnings
    assert {peer.last_committed for peer in model.world.processes.values()} == {(1, 490)}


def test_a_branch_from_a_forgotten_backlog_blames_nobody(servers: BusyEnsemble, feed: Feed) -> None:
    servers.record("n2", "paused")
    servers.followers.remove("n2")
    servers.write(350)
    model = latest(feed)
    assert len(model.world.network.flight) < 500
    model.take(Resume("n2"))
    for _ in range(12):
        model.deck.extend(next_round(model.deck))
        assert not model.deck.scene(model.deck.last).alarm


def test_a_violation_inside_a_burst_is_reported_for_good(servers: BusyEnsemble, feed: Feed) -> None:
    @invariant("Small", "no write has the number 60", failure="Too many")
    def small(view) -> str | None:
        return "n1 has 1.60" if (1, 60) in view.processes["n1"].log else None

    follower = feed.followed._merging
    follower.world = replace(follower.world, cast=follower.world.cast.claiming(small))
    servers.write(250)
    assert not latest(feed).world.violations()
    (warning,) = feed.followed.warnings
    assert "n1 has 1.60" in warning


def test_memory_stays_flat(servers: BusyEnsemble, feed: Feed, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(feed_module, "KEPT_SIZE", 20)
    monkeypatch.setattr(merging, "MOST_REMEMBERED", 50)
    monkeypatch.setattr(znodes, "MOST_FOUND", 20)
    blocks = []
    for count in (600, 900):
        for _ in range(count // 300):
            servers.write(300, "/item-{}")
            catch_up(feed)
        gc.collect()
        blocks.append(sys.getallocatedblocks())
    assert blocks[1] - blocks[0] < 900  # less than one object for each write
    tree = latest(feed).slide.scene.board.beside
    assert tree.items["/",].detail == "part of 1500 znodes"
    assert not [item for item in tree.items.values() if item.chip.look == "gone"]


@pytest.mark.soak_only(ci_runs="test_memory_stays_flat")
def test_a_large_batch_needs_memory_only_in_proportion_to_its_writes(servers: BusyEnsemble, feed: Feed) -> None:
    servers.write(1)
    servers.write_batch(300)
    tracemalloc.start()
    try:
        catch_up(feed)
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak < 300 * 15_000
    picture = page(latest(feed), None, 80, 24).plain()
    assert "counter '301'" in picture
    assert "timer" not in picture
    assert not feed.followed._merging.ever_lost


def test_the_feed_stands_back_while_the_screen_has_the_right_of_way(servers, feed: Feed, monkeypatch) -> None:
    is_waiting = Event()
    is_free = Event()

    def wait(seconds: float) -> bool:
        is_waiting.set()
        return is_free.wait()

    monkeypatch.setattr(right_of_way, "_is_free", Mock(wraps=is_free, wait=wait))
    servers.write(1)
    world = feed.followed._merging.world
    right_of_way.claim()
    with feed:
        try:
            until(is_waiting.is_set)
            assert feed.followed._merging.world is world
        finally:
            right_of_way.release()
        until(lambda: feed.followed._merging.world.steps > world.steps)


def test_the_node_that_was_written_last_can_be_read_at_80_columns(servers: BusyEnsemble, feed: Feed) -> None:
    servers.write(40, "/workers/a-worker-with-a-long-name-{:010}")
    picture = page(latest(feed), None, 80, 24).plain()
    outline = "".join(line[58:] for line in picture.splitlines()).replace(" ", "")
    assert "a-worker-with-a-long-name-0000000040'40'" in outline


def test_a_run_with_a_burst_is_not_saved_as_a_trace(servers: BusyEnsemble, feed: Feed) -> None:
    assert latest(feed).session.is_whole
    servers.write(20)
    with pytest.raises(BadInput, match="has not kept every step"):
        save(latest(feed).session)


def test_the_feed_works_on_its_own_thread_and_hands_its_failure_to_the_screen(feed: Feed) -> None:
    threads = []

    def fail() -> None:
        threads.append(current_thread())
        raise KeyError("a bug")

    window = Window(feed, "Busy")
    feed.followed.news = Mock(side_effect=fail)
    with feed:
        until(lambda: threads)
    assert threads != [current_thread()]
    with pytest.raises(KeyError, match="a bug"):
        window.grow()


def test_a_board_that_lags_says_how_many_seconds_it_lacks(servers: BusyEnsemble, feed: Feed, monkeypatch) -> None:
    writes = 80
    servers.write(writes, apart=SECOND)
    monkeypatch.setattr(feed_module, "time", Mock(time=lambda: servers.now / SECOND))
    feed.fetch()  # One call reads only a part of so many writes.
    model = BoardModel(Window(feed, "Busy"))
    model.show(model.deck.last)
    board = page(model, None, 80, 24).plain()
    writes_shown = int(re.search(r"counter '(\d+)'", board)[1])
    seconds_behind = int(re.search(r"(\d+) s behind", board)[1])
    assert seconds_behind > 10
    assert seconds_behind == pytest.approx(writes - writes_shown, abs=1)  # The next write may be under way.
    assert "● live" in page(latest(feed), None, 80, 24).plain()


@on_screen
async def test_the_window_moves_on_but_not_under_a_viewer_of_the_past(servers, feed: Feed, monkeypatch) -> None:
    monkeypatch.setattr(feed_module, "KEPT_SIZE", 2 * feed_module.BURST_SIZE)
    monkeypatch.setattr(feed_module, "FULL_SIZE", 5 * feed_module.BURST_SIZE)

    def bursts(count: int) -> None:
        for _ in range(count):
            servers.write(20)
            catch_up(feed)
            for _ in range(8):
                app.look()

    async with watching(Window(feed, "Busy")) as (app, pilot):
        bursts(9)
        await settled(app, pilot)
        assert "counter '180'" in screen_text(app)
        assert len(app.session.steps) <= 6
        await pilot.press("left")
        bursts(9)
        await settled(app, pilot)
        assert "counter '160'" in screen_text(app)
        await pilot.press("end")
        bursts(1)
        await settled(app, pilot)
        assert "counter '380'" in screen_text(app)
        assert app.session.take(Crash("n3"))
        await pilot.press("e", "right", "right")
        await settled(app, pilot)
        assert "Burst" in screen_text(app)
        await pilot.press("y")
        await settled(app, pilot)
        assert "why?" in screen_text(app)


@on_screen
async def test_the_board_is_drawn_only_once_when_the_window_moves(servers, feed: Feed, monkeypatch) -> None:
    monkeypatch.setattr(feed_module, "KEPT_SIZE", 2 * feed_module.BURST_SIZE)
    monkeypatch.setattr(feed_module, "FULL_SIZE", 5 * feed_module.BURST_SIZE)
    draw = Mock()
    monkeypatch.setattr(LiveBoard, "draw", draw)
    async with watching(Window(feed, "Busy")) as (app, _):
        first_window = app.live.session
        while app.live.session is first_window:
            servers.write(20)
            catch_up(feed)
            draw.reset_mock()
            app.look()
        assert draw.call_count == 1


@pytest.mark.soak_only(ci_runs="test_memory_stays_flat")
def test_a_busy_board_leaves_no_garbage_that_needs_a_full_collection() -> None:
    in_a_new_process(count_the_garbage_of_a_busy_board)


@on_screen
async def count_the_garbage_of_a_busy_board() -> None:
    feed_module.KEPT_SIZE = 2 * feed_module.BURST_SIZE
    feed_module.FULL_SIZE = 5 * feed_module.BURST_SIZE

    async def bursts(count: int) -> None:
        for _ in range(count):
            servers.write(20)
            catch_up(feed)
            for _ in range(4):
                app.look()
            await settled(app, pilot)
            gc.collect(generation=1)

    with TemporaryDirectory() as folder:
        servers = BusyEnsemble(Path(folder))
        feed = Feed(Following(servers.folder))
        catch_up(feed)
        async with watching(Window(feed, "Busy")) as (app, pilot):
            await bursts(6)
            gc.collect()
            await bursts(10)
            garbage = gc.collect()
            assert garbage < 200, f"{garbage} objects in cycles"  # A single line of a picture has about 25 objects.
            assert "counter '320'" in screen_text(app)
