"""What the boards of ZooKeeper show is the state of the real server and the real client."""

from functools import cache

import pytest

from consensus_lab.board.deck import Deck, deck_of
from consensus_lab.board.scenes.folds import last_answers
from consensus_lab.board.terminal import draw
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.zookeeper.client.send_thread import SendThread
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.teaching.board import BOARDS
from consensus_lab.zookeeper.teaching.observed.reading import server_of
from consensus_lab.zookeeper.teaching.simulation import cast
from tests.board.test_several_events import fold_of_two_requests

STORIES = [story for story in scenario_files() if story.startswith("zookeeper/")]


@cache
def performed(story):
    return load_scenario(f"zookeeper/{story}").perform()


def decisive(story):
    deck = deck_of(performed(story))
    return deck.scene(deck.decisive).board


def after(story, step, board):
    return BOARDS[board](performed(story).trace[step - 1].world)


def held(board, station):
    return [occupant.chip.text for occupant in board.body.stations[station].occupants]


def session_of(board, name):
    return [item.detail or item.chip.text for path, item in sorted(board.body.items.items()) if path[0].strip() == name]


def test_each_waiter_of_a_lock_watches_the_node_before_its_own():
    board = decisive("exclusive-lock")
    watched = {watch.node: board.body.items[watch.path].chip.text for watch in board.body.watches}
    assert watched == {"c3": "c1's ticket 0", "c2": "c3's ticket 1"}
    assert [chip.text for chip in board.badges.values()] == ["holds the lock", "waits for c3", "waits for c1"]


def test_the_herd_is_counted_and_can_be_compared_with_the_queue():
    assert decisive("herd-effect").note.text.startswith("4 watches fire")
    totals = [BOARDS["tree"](performed(story).end).note.text for story in ("herd-effect", "exclusive-lock")]
    assert totals == ["Events so far: 10", "Events so far: 2"]


def test_every_holder_is_in_sight_also_without_narration():
    run = performed("exclusive-lock")
    deck = Deck(run.start, run.trace)
    badges = (deck.scene(at).board.badges for at in range(deck.last + 1))
    holders = [name for each in badges for name, chip in each.items() if chip.text == "holds the lock"]
    assert list(dict.fromkeys(holders)) == ["c1", "c3", "c2"]


def test_a_command_to_a_client_is_drawn_as_its_request_to_the_server():
    deck = deck_of(performed("watch-fires-once"))
    requests = [arrow for arrow in deck.scene(2).arrows if arrow.sender != "zk"]
    assert [(arrow.sender, arrow.to, arrow.name) for arrow in requests] == [("c2", "zk", "SetData")]


@pytest.mark.parametrize(("story", "at", "data"), [("versions", 2, "'10'"), ("load-balancing", 2, "'3'")])
def test_a_read_is_drawn_with_its_reply_even_in_a_fold(story, at, data):
    arrows = deck_of(performed(story)).scene(at).arrows
    assert {arrow.to: arrow.token.text for arrow in arrows if arrow.sender == "zk"} == {"c1": data, "c2": data}


def test_a_fold_draws_no_reply_to_a_request_that_it_leaves_out():
    deck = fold_of_two_requests()
    steps = [deck.steps[number] for number in deck.rounds[1].numbers]
    requests = [arrow for arrow in deck.scene(1).arrows if arrow.to == "zk"]
    assert [arrow.sender for arrow in requests] == ["c2", "c1"]
    assert {step.choice.to for step in last_answers(steps, requests)} == {"c1", "c2"}
    assert [step.choice.to for step in last_answers(steps, requests[:1])] == ["c2"]


def test_a_worker_is_not_drawn_as_a_leader():
    cards = deck_of(performed("commands")).scene(4).cards
    assert [(card.badge.text, card.standing.rank) for card in cards[1:]] == [("at work", "member")] * 2


def test_a_crashed_client_shows_what_becomes_of_its_session():
    deck = deck_of(performed("who-is-there"))
    facts = [[fact.text for fact in deck.scene(at).cards[0].standing.facts] for at in (4, 6, 8)]
    assert facts == [[], ["session ends in 4 s"], ["session is over"]]  # round 4 comes before the quiz about that


def test_only_a_node_with_an_access_control_list_is_restricted():
    assert [item.detail for item in decisive("rights").body.items.values()] == ["'mine', restricted"]
    assert {item.detail for item in decisive("exclusive-lock").body.items.values()} == {""}


def test_a_paused_client_believes_in_a_session_that_is_over():
    board = after("holder-paused", 23, "sessions")
    assert (board.badges["c1"].text, session_of(board, "c1")) == ("connected", ["ended", "c1's ticket 0"])


def test_an_ephemeral_node_is_struck_out_when_its_session_ends():
    deck = deck_of(performed("cut-and-expired"))
    rows = [session_of(BOARDS["sessions"](deck.world(at)), "c1") for at in (0, 6, 7)]
    assert rows == [["alive until 10 s"], ["alive until 10 s", "/mine"], ["ended", "/mine"]]
    assert [item.chip.text for item in deck.scene(8).board.body.items.values() if item.chip.look == "gone"] == ["/mine"]


def test_the_sessions_of_one_bucket_expire_together_at_its_tick():
    board = decisive("buckets")
    buckets = {station.title: held(board, key) for key, station in board.body.stations.items() if station.occupants}
    assert buckets == {"14": ["c1", "c2"], "20": ["c3"]}
    lives = {
        step.now // 1_000_000: [on for _, on in server_of(step.world).sessions] for step in performed("buckets").trace
    }
    assert (lives[12], lives[14]) == ([True, True, True], [False, False, True])


def test_a_lost_connection_fails_the_pending_call_and_keeps_the_next_outgoing():
    board = after("client-queues", 13, "client")
    assert (held(board, "outgoing"), held(board, "pending")) == (["create /c"], [])
    assert held(board, "finished") == held(board, "events") == []
    board = after("client-queues", 12, "client")
    assert (held(board, "finished")[-1], held(board, "events")) == ("✗ create /b", ["disconnected"])


def test_a_write_that_waits_in_sync_is_not_in_the_tree():
    board = decisive("processors")
    assert held(board, "Sync") == ["c1 create /a: saving", "error for c2: saving"]
    assert (held(board, "reads"), held(board, "Final")) == (["c1 read /a: waits"], [])
    assert held(after("processors", 6, "processors"), "Final") == ["c3 read /a: not found"]
    assert board.standings["zk"].facts[0].text == "tree: empty"
    assert after("processors", 8, "tree").body.items == {}
    end = after("processors", 15, "processors")
    assert [text.partition(": ")[2] for text in held(end, "Final")] == ["created", "found", "✗ name taken"]
    assert end.standings["zk"].facts[0].text == "tree: /a"


def test_a_restart_replays_only_what_the_board_says(monkeypatch):
    board, replayed, replay = decisive("log-and-snapshot"), [], Database.replay
    assert [station.title for station in board.body.stations.values()][1:] == ["log.2", "snapshot.4", "log.5"]
    assert held(board, "first log") == ["no. 2 create /a", "no. 3 set /a '1'", "no. 4 create /b"]
    assert (held(board, "snapshot"), held(board, "next log")) == (["/a = '1', /b"], ["no. 5 set /a '2'"])
    assert held(board, "memory") == ["tree: /a = '2', /b", "no. 6 delete /a (not on disk)"]
    pipes = deck_of(performed("log-and-snapshot")).scene(7).board.body.pipes
    assert {pipe.source: pipe.label for pipe in pipes if pipe.is_lit} == {"snapshot": "loaded", "next log": "replayed"}
    monkeypatch.setattr(Database, "replay", lambda *given: replayed.append(given[1].zxid) or replay(*given))
    end = load_scenario("zookeeper/log-and-snapshot").perform().end
    assert set(replayed) == {5}
    assert [(node.path, node.data) for node in server_of(end).nodes] == [("/a", b"2"), ("/b", b"")]


def test_the_bytes_are_those_that_the_client_writes_and_reads(monkeypatch):
    real, take, receive, greet = set(), SendThread.take_frames, SendThread.receive, SendThread.greet

    def noted(data):
        real.add(data)
        return data

    monkeypatch.setattr(SendThread, "take_frames", lambda self, now: noted(take(self, now)))
    monkeypatch.setattr(SendThread, "greet", lambda self, now: noted(greet(self, now)))
    monkeypatch.setattr(SendThread, "receive", lambda self, data, now: receive(self, noted(data), now))
    steps = load_scenario("zookeeper/bytes").perform().trace
    shown = {b"".join(field.data for field in BOARDS["bytes"](step.world).body.fields) for step in steps}
    assert shown == real - {b""}


def test_long_fields_are_shortened_only_in_a_small_window_which_says_so():
    deck = deck_of(performed("configuration")).showing("bytes")
    length, *fields = deck.scene(2).board.body.fields
    assert sum(len(field.data) for field in fields) == int.from_bytes(length.data, "big")
    assert not any(draw(deck.slide(at), 80, 24, keys="q").overflow for at in range(deck.last + 1))
    assert "and 66 more" in draw(deck.slide(2), 80, 24, keys="q").plain()
    assert " more" not in draw(deck.slide(2), 120, 70, keys="q").plain()
    assert "Fields that need a larger window" in draw(deck.slide(2), 40, 24, keys="q").plain()


@pytest.mark.parametrize("detail", [{"buckets": True}, {"slow_sync": True}, {"snap_count": 2}])
def test_a_bare_cast_refuses_what_needs_a_clock_or_a_disk(detail):
    with pytest.raises(ValueError, match="bare=no"):
        cast(bare=True, **detail)


def test_each_board_is_that_of_a_story():
    assert {load_scenario(story).board or "tree" for story in STORIES} == set(BOARDS)


@pytest.mark.soak(
    in_ci=[
        "zookeeper/four-kinds-of-znode",
        "zookeeper/cut-and-expired",
        "zookeeper/watch-fires-once",
        "zookeeper/all-or-nothing",
        "zookeeper/lost-answer",
        "zookeeper/rights",
        "zookeeper/server-restarts",
        "zookeeper/log-and-snapshot",
        "zookeeper/exclusive-lock",
    ],
    covering="each kind of znode, an expiry, a watch, a multi, a loss, ACLs, a restart, a snapshot and a recipe",
)
@pytest.mark.parametrize("story", STORIES)
def test_every_board_can_be_drawn_of_every_story(story):
    deck = deck_of(performed(story.partition("/")[2]))
    for other in map(deck.showing, BOARDS):
        assert not [at for at in range(deck.last + 1) if "board failed" in other.scene(at).board.note.text]


def test_the_cover_of_fencing_shows_the_refusal():
    assert decisive("fencing").badges["store"].text == "rejects the write"


def test_the_cover_of_the_lost_request_shows_it_lost_with_its_connection():
    deck = deck_of(performed("lost-request"))
    assert [(arrow.name, arrow.fate) for arrow in deck.scene(deck.decisive).arrows] == [("Create", "lost")]


def test_the_bytes_of_the_answer_to_a_sync_can_be_drawn(tmp_path):
    story = tmp_path / "sync.txt"
    story.write_text("title: A sync\nprotocol: zookeeper\n\nsubmit c1 Sync('/')\nrun for 1s\n", encoding="utf-8")
    last = load_scenario(str(story)).perform().trace[-1]
    assert BOARDS["bytes"](last.world).body.title.endswith("the reply to sync")


@pytest.mark.parametrize(("request_", "said"), [("Create('a')", "rejects c1"), ("GetData('a')", "does not find a")])
def test_a_path_without_a_slash_is_told(tmp_path, request_, said):
    story = tmp_path / "slash.txt"
    story.write_text(f"title: No slash\nprotocol: zookeeper\n\nsubmit c1 {request_}\nrun for 1s\n", encoding="utf-8")
    deck = deck_of(load_scenario(str(story)).perform())
    assert any(said in deck.sentence(at) for at in range(deck.last + 1))


@pytest.mark.parametrize("story", ["first-create-wins", "master-lost"])
def test_a_master_is_never_called_a_leader(story):
    deck = deck_of(performed(story))
    badges = {card.badge.text for at in range(deck.last + 1) for card in deck.scene(at).cards}
    sentences = {deck.sentence(at) for at in range(deck.last + 1)}
    assert "master" in badges
    assert [words for words in badges | sentences if "lead" in words] == []


@pytest.mark.parametrize(("story", "written_at"), [("configuration", 3), ("commands", 2)])
def test_a_story_hides_receipts_even_before_they_are_on_disk(story, written_at):
    deck = deck_of(performed(story))
    assert any("receipt" in item.chip.text for item in BOARDS["tree"](deck.world(written_at)).body.items.values())
    assert not [at for at in range(deck.last + 1) if "receipt" in draw(deck.slide(at), 80, 24, keys="q").plain()]
