"""The file of a recording, how its events are joined, and what is said of them."""

import json
import os
import re
import shutil
from contextlib import suppress
from importlib import import_module
from pathlib import Path
from unittest.mock import Mock

import pytest
from click.testing import CliRunner

from consensus_lab import zookeeper
from consensus_lab.cli import main
from consensus_lab.grading.lessons import lessons
from consensus_lab.language.bad_input import BadInput
from consensus_lab.site.sources import SOURCES
from consensus_lab.zookeeper.teaching.requests import events, journeys, pieces, telling
from consensus_lab.zookeeper.teaching.requests.events import WAYS, Code, Event, Recorded, Writer
from consensus_lab.zookeeper.teaching.requests.journeys import EXAMPLE, RecordedRequest, RecordedRequests, example
from consensus_lab.zookeeper.teaching.requests.lives import KINDS, Joining, Life
from consensus_lab.zookeeper.wire.opcodes import OpCode

CREATE = int(OpCode.create)


def follow(*places):
    return CliRunner().invoke(main, ["zk", "follow", *map(str, places)])


def joined(*steps, way="zab"):
    timed = [step._replace(at=at) for at, step in enumerate(steps, 1)]
    return Joining([Recorded(sid, way, [step for step in timed if step.server == sid], 0) for sid in (1, 2)]).lives


def write(request, zxid, server=1):
    """The first steps of a create whose xid is always 1."""
    asked = {"session": 7, "xid": 1, "type": CREATE}
    return (
        Event("arrive", server=server, request=request, **asked),
        Event("txn", server=server, zxids=(zxid,), **asked),
        Event("fsync", server=server, zxids=(zxid,), ok=True),
    )


@pytest.fixture
def writer(tmp_path):
    made = Writer(tmp_path / "requests.jsonl")
    yield made
    with suppress(OSError):
        os.close(made._file)


def test_an_ack_is_one_step_even_if_the_leaders_disk_finishes_while_it_is_counted():
    arrival, transaction, fsync = write(request=1, zxid=5)
    of_the_ack = {"server": 1, "zxids": (5,), "others": (2,)}
    (life,) = joined(arrival, transaction, Event("hear", name="ACK", **of_the_ack), fsync, Event("ask", **of_the_ack))
    assert [step.kind for step in life.steps] == ["arrive", "txn", "fsync", "ask"]


def test_two_files_bound_the_disk_and_the_newest_requests_stay(writer, tmp_path, monkeypatch):
    monkeypatch.setattr(events, "FULL", 2000)
    writer.begin(1, "alone")
    for number in range(1, 200):
        writer.write("arrive", follow.__code__, request=number, type=CREATE)
    assert [file.stat().st_size < 2200 for file in tmp_path.iterdir()] == [True, True]
    found = [each.life.origin for each in RecordedRequests(tmp_path).open().all]
    assert [step.request for step in found] == list(range(200 - len(found), 200))
    assert all("def follow" in step.code[0].source for step in found)


def test_each_line_is_parsed_once_although_its_file_grows_and_becomes_the_older_one(writer, tmp_path, monkeypatch):
    monkeypatch.setattr(events, "FULL", 2000)
    writer.begin(1, "alone")
    requests = RecordedRequests(tmp_path).open()
    read_event = Mock(wraps=events._read_event)
    monkeypatch.setattr(events, "_read_event", read_event)
    for number in range(1, 100):
        writer.write("arrive", follow.__code__, request=number, type=CREATE)
        assert requests.read()
    assert read_event.call_count == 99
    assert list(requests.lines()) == list(RecordedRequests(tmp_path).open().lines())
    assert 1 < len(requests.all) < 99


def test_a_live_screen_keeps_the_latest_events_without_a_gap_between_the_two_files(writer, tmp_path, monkeypatch):
    monkeypatch.setattr(events, "FULL", 2000)
    writer.begin(1, "alone")
    requests = RecordedRequests(tmp_path, most_events=5)
    for number in range(1, 100):
        writer.write("arrive", follow.__code__, request=number, type=CREATE)
        requests.read()
        assert [each.life.origin.request for each in requests.all] == list(range(1, number + 1))[-5:]


@pytest.fixture
def two_servers(tmp_path):
    """A function that records a write at server 1, which server 2 logs. The number is also its time in seconds."""
    writers = {server: events.Writer(tmp_path / f"server{server}" / "requests.jsonl") for server in (1, 2)}
    for server, writer in writers.items():
        writer.path.parent.mkdir()
        writer.begin(server, "zab")

    def record(number: int, is_logged: bool = True) -> None:
        at = number * 1_000_000
        facts = {"session": 7, "xid": number, "type": CREATE}
        writers[1].write("arrive", at=at, request=number, **facts)
        if is_logged:
            writers[2].write("txn", at=at + 1, zxids=[number], **facts)
            writers[2].write("fsync", at=at + 2, zxids=[number], **facts)

    yield record
    for writer in writers.values():
        os.close(writer._file)


def kinds_of_steps(requests: RecordedRequests) -> dict[int, list[str]]:
    return {each.life.origin.xid: [step.kind for step in each.steps] for each in requests.all}


def test_a_live_screen_lists_no_request_of_which_one_server_has_lost_its_steps(two_servers, tmp_path):
    for number in range(1, 10):
        two_servers(number)
    requests = RecordedRequests(tmp_path, most_events=5).open()
    assert kinds_of_steps(requests) == {8: ["arrive", "txn", "fsync"], 9: ["arrive", "txn", "fsync"]}


def test_all_servers_are_read_before_the_first_is_parsed(two_servers, tmp_path, monkeypatch):
    two_servers(1)
    later_writes = [2]
    monkeypatch.setattr(events, "give_way", lambda: later_writes and two_servers(later_writes.pop()))
    assert kinds_of_steps(RecordedRequests(tmp_path).open()) == {1: ["arrive", "txn", "fsync"]}


def test_a_live_screen_lists_a_request_once_the_servers_have_had_time_for_it(two_servers, tmp_path, monkeypatch):
    two_servers(1)
    two_servers(2, is_logged=False)
    requests = RecordedRequests(tmp_path, least_age=0.5)
    monkeypatch.setattr(journeys, "now", lambda: 2_100_000)
    assert requests.read()
    assert list(kinds_of_steps(requests)) == [1]
    monkeypatch.setattr(journeys, "now", lambda: 2_600_000)
    assert requests.read(), "a request that nobody answers must appear, although no file has changed"
    assert list(kinds_of_steps(requests)) == [1, 2]
    assert not requests.read()


def test_a_live_screen_lists_some_requests_even_if_all_that_it_keeps_are_young(two_servers, tmp_path, monkeypatch):
    for number in range(1, 10):
        two_servers(number)
    monkeypatch.setattr(journeys, "now", lambda: 9_500_000)
    requests = RecordedRequests(tmp_path, most_events=9, least_age=60).open()
    assert list(kinds_of_steps(requests)) == [6, 7]


def test_a_live_screen_does_not_parse_the_events_that_it_would_drop(writer, tmp_path, monkeypatch):
    writer.begin(1, "alone")
    for number in range(1, 100):
        writer.write("arrive", follow.__code__, request=number, type=CREATE)
    read_event = Mock(wraps=events._read_event)
    monkeypatch.setattr(events, "_read_event", read_event)
    requests = RecordedRequests(tmp_path, most_events=5).open()
    assert read_event.call_count == 5
    assert "def follow" in requests.all[-1].life.origin.code[0].source


def test_a_disk_that_refuses_ends_the_recording_and_not_the_server(writer, caplog):
    writer.begin(1, "alone")
    os.close(writer._file)
    writer._file = os.open(writer.path, os.O_RDONLY)
    for _ in range(2):
        writer.write("arrive")
    assert caplog.text.count("requests are no longer recorded") == 1


@pytest.mark.parametrize("held", [b"my thesis", (EXAMPLE / "server2" / "requests.jsonl").read_bytes()], ids=len)
def test_a_file_that_is_not_this_servers_stays_as_it_is(writer, held):
    writer.path.write_bytes(held)
    with pytest.raises(BadInput, match="name another file"):
        writer.begin(1, "zab")
    assert writer.path.read_bytes() == held


def test_what_cannot_be_read_is_named(tmp_path):
    assert "start the servers with --requests" in " ".join(follow(tmp_path).output.split())
    file, data = tmp_path / "requests.jsonl", (EXAMPLE / "server1" / "requests.jsonl").read_bytes()
    for words, changed in {
        "newer format": data.replace(b'"version":1', b'"version":2'),
        "not a recording": b"ZKLG\n",
        "Damaged lines skipped: 2": data + b'{"kind":"reply","at":"noon"}\n[\n{"kind":"still being wri',
    }.items():
        file.write_bytes(changed)
        assert words in " ".join(follow(file).output.split())


def test_a_recording_from_a_windows_editor_reads_like_a_clean_one(tmp_path):
    shutil.copytree(EXAMPLE, tmp_path, dirs_exist_ok=True)
    for file in tmp_path.glob("*/*"):
        file.write_bytes(b"\xef\xbb\xbf" + file.read_bytes().replace(b"\n", b"\r\n\r\n"))
    assert follow(tmp_path).output == follow(EXAMPLE).output


def test_a_users_path_cannot_forge_a_line_or_move_the_cursor(tmp_path):
    forged = json.dumps("/{zxid}\x1b[2J\nDurable on: the moon")
    (tmp_path / "requests.jsonl").write_text(
        (EXAMPLE / "server1" / "requests.jsonl").read_text().replace('"/pizza"', forged)
    )
    output = follow(tmp_path).output
    assert "/{zxid}" in output
    assert "\x1b" not in output
    assert "\nDurable on: the moon" not in output


def test_an_xid_that_is_used_again_means_the_latest_request():
    lives = joined(*write(1, 5), *write(2, 6))
    assert [(life.origin.request, life.zxid, len(life.steps)) for life in lives] == [(1, 5, 3), (2, 6, 3)]


def test_a_replay_after_a_restart_belongs_to_the_old_request():
    replayed = Event("fast", server=2, session=7, xid=1), write(1, 5, server=2)[1]
    old, new = joined(*write(1, 5), write(2, 6)[0], *replayed, way="log")
    assert (len(old.steps), len(new.steps), new.zxid) == (5, 1, 0)


def test_a_new_epoch_commits_only_what_its_leader_still_has():
    establish = Event("establish", server=1, number=2)
    (kept,) = joined(*write(1, 5), establish._replace(server=2), establish)
    assert kept.commit.server == 1
    cutting = Event("cut", server=1, number=6)
    kept, cut = joined(*write(1, 5), *write(2, 7), cutting, establish)
    (replaced,) = joined(*write(1, 5), cutting._replace(ok=True), establish)  # by a snapshot
    assert kept.commit
    for life in (cut, replaced):
        assert telling.summary(life) == ["Durable on: no recorded disk.", "No commit of it is recorded."]


def test_a_write_without_an_fsync_is_not_called_durable():
    *first, written = write(1, 5)
    (life,) = joined(*first, written._replace(ok=False), way="alone")
    assert telling.summary(life)[0] == "Durable on: no recorded disk."
    assert "not durable" in telling.sentence(life, life.steps[-1])


def test_a_record_that_has_left_its_file_is_not_shown():
    assert "no longer has this record" in example().record(0)[0].text


@pytest.mark.parametrize(("way", "protocol"), [*((way, "") for way in WAYS), ("log", "raft"), ("log", "multi_paxos")])
def test_every_step_has_a_sentence_and_a_piece_with_a_real_lesson_and_chapter(way, protocol):
    steps = [Event(kind, server=1, ok=ok) for kind in KINDS for ok in (False, True)]
    request = RecordedRequest(Life((1,), way, steps, protocol=protocol), {})
    assert all(request.told(at).sentence and request.picture(at) for at in range(len(steps)))
    pages = [page.read_text("utf-8") for page in (SOURCES / "pages").glob("*.md")]
    headings = [line for page in pages for line in page.splitlines() if line.startswith("# ")]
    titles = {heading.removeprefix("# ").partition(" {#")[0] for heading in headings}  # without their anchors
    for piece in {pieces.where_taught(request.life, step) for step in steps}:
        assert piece.lesson in {lesson.name[:2] for lesson in lessons()}
        assert piece.chapter in titles


@pytest.mark.parametrize(
    ("protocol", "lesson"), [("raft", "17_raft"), ("multi_paxos", "04_multi_paxos"), ("", "21_log")]
)
def test_a_replicated_log_cites_the_lesson_of_the_rules_that_ran(protocol, lesson):
    rule = Code("Server.rule", f"consensus_lab/protocols/{protocol}/server.py", own=not protocol)
    (life,) = joined(*write(1, 5), Event("decide", server=1, zxids=(5,), code=(rule,)), way="log")
    assert f"lesson {lesson[:2]}," in telling.taught(life, life.commit)
    assert lesson in {each.name for each in lessons()}


def test_every_error_that_a_server_sends_has_a_reason():
    folder = Path(zookeeper.__file__).parent
    sources = [
        file.read_text("utf-8") for part in ("core", "quorum", "on_log") for file in (folder / part).rglob("*.py")
    ]
    errors = set(re.findall(r"(?<!Op)Code\.([A-Z]+)\b", "".join(sources)))
    # RUNTIMEINCONSISTENCY only marks the untried operations of a multi, whose failed one has the reason.
    assert errors - {"OK", "RUNTIMEINCONSISTENCY"} == set(telling.reasons())


def test_the_recorders_replace_no_method_and_read_no_stack():
    """So a method can be renamed, or get a helper, without breaking a recording."""
    sources = "".join(file.read_text("utf-8") for file in EXAMPLE.parent.glob("*.py"))
    assert not re.findall(r"setattr|_getframe|currentframe|inspect\.stack", sources)


def test_every_function_of_the_example_exists():
    for code in {code for step in example().steps for code in step.code}:
        found = import_module(code.file.removesuffix(".py").replace("/", "."))
        for name in code.name.split("."):
            found = vars(found)[name]
