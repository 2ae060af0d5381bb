"""Everything that reads bytes of strangers: each takes any bytes, and refuses them with its own error or not at all."""

import struct
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import cache
from io import BytesIO
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from consensus_lab.board.lectures.reading import read_lecture
from consensus_lab.cli.new import filled
from consensus_lab.course.classroom.class_list import read_class_list
from consensus_lab.course.classroom.gradebook import Gradebook
from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.turns.files import load_turn
from consensus_lab.course.turns.moments import Moment, moment_of
from consensus_lab.course.turns.outcomes import outcome_of
from consensus_lab.grading.lessons import STEPS, Lesson
from consensus_lab.language.bad_input import BadInput
from consensus_lab.protocols.zab.messages import ACK, PING, REQUEST, Zxid
from consensus_lab.user_code.user_files import decoded
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.requests import REQUEST_RECORDS, decode_request
from consensus_lab.zookeeper.core.session_opening import decode_greeting
from consensus_lab.zookeeper.core.snapshot import SnapshotError, load
from consensus_lab.zookeeper.core.txn_log_format import LogError, entries
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.quorum.batches import Missed, txn_of
from consensus_lab.zookeeper.quorum.messages import PeerError
from consensus_lab.zookeeper.quorum.packets import PacketReader, encode_packet
from consensus_lab.zookeeper.serve.configuration.config import read_config
from consensus_lab.zookeeper.serve.configuration.core_settings import core_settings
from consensus_lab.zookeeper.serve.errors import StoreError
from consensus_lab.zookeeper.serve.security.sasl import read_users
from consensus_lab.zookeeper.shell.usage import script_lines, words_of
from consensus_lab.zookeeper.teaching.requests.events import read_events
from consensus_lab.zookeeper.teaching.requests.fields import of_frame
from consensus_lab.zookeeper.teaching.requests.journeys import EXAMPLE, RecordedRequest
from consensus_lab.zookeeper.teaching.requests.lives import Joining
from consensus_lab.zookeeper.wire.framing import FrameError, Frames, framed
from consensus_lab.zookeeper.wire.jute import JuteError, decode, encode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import ConnectRequest, RequestHeader
from tests.zookeeper.real_servers import LOG, SNAPSHOT, TXNS
from tests.zookeeper.service import Client, Service
from tests.zookeeper.snapshots import read_snapshot

GREETING = encode(ConnectRequest(0, 0, 10_000, 0, bytes(16), False))
REQUESTS = [
    encode(RequestHeader(1, op)) + body
    for op in REQUEST_RECORDS
    for body in (b"", struct.pack(">i", 2) + b"/a" + struct.pack(">i", 0), bytes(20), b"\xff" * 8)
]
PACKETS = [
    encode_packet(REQUEST(1, 2, 1, b"data", (("ip", "127.0.0.1"), ("digest", "a:b")))) + encode_packet(ACK(Zxid(1, 2))),
    encode_packet(Missed(tuple(map(txn_of, TXNS[:2])))) + encode_packet(PING(Zxid(1, 2), ((7, 4000),))),
]


SETTINGS = b"""dataDir=HERE
clientPort=2181
initLimit=5
syncLimit=2
server.1=10.0.0.1:2888:3888;2181
server.2=[::1]:2888:3888|10.0.0.2:2889:3889:participant
server.3=c:2888:3888:observer
group.1=1:2
weight.1=2
name=caf\\u00e9
autopurge.purgeInterval=24h
4lw.commands.whitelist=stat, ruok
"""
PASSWORDS = b'Server { /* users */ DigestLoginModule required user_a="b\\"c" user_d=e; };'
IN_DOUBT = load_turn("two-phase-commit/in-doubt")
RECORDED = (EXAMPLE / "server1" / "requests.jsonl").read_bytes()


class Reader(NamedTuple):
    """Something that reads bytes: what whole ones look like, and what is done with any."""

    seeds: list[bytes]
    read: Callable[[bytes], None]


def read_frames(data: bytes) -> None:
    """In two pieces, as they may come."""
    frames = Frames()
    with suppress(FrameError):
        for piece in (data[: len(data) // 2], data[len(data) // 2 :]):
            for payload in frames.feed(piece):
                assert len(payload) <= len(data)


def read_greeting(data: bytes) -> None:
    with suppress(JuteError):
        decode_greeting(data)


def read_request(data: bytes) -> None:
    with suppress(JuteError):
        header = decode(RequestHeader, data)
        if header.type in REQUEST_RECORDS:
            decode_request(header.type, data, 8)


def read_txn(data: bytes) -> None:
    with suppress(JuteError):
        decode_txn(data)


def read_log(data: bytes) -> None:
    with suppress(LogError):
        for found in entries(data):
            assert found.body


def read_image(data: bytes) -> None:
    with suppress(SnapshotError):
        read_snapshot(data)
    with suppress(SnapshotError):
        load([data[: len(data) // 2], data[len(data) // 2 :]], 0, DataTree())


def read_packets(data: bytes) -> None:
    """In two pieces: nothing may stay behind that the same bytes in one piece would have completed."""
    whole, in_pieces = PacketReader(1 << 20), PacketReader(1 << 20)
    with suppress(PeerError):
        list(whole.feed(data))
        for piece in (data[: len(data) // 2], data[len(data) // 2 :]):
            list(in_pieces.feed(piece))
        assert in_pieces.rest == whole.rest


def read_settings(data: bytes) -> None:
    """As zoo.cfg of a member of an ensemble, and as the file that names its number and the others."""
    with TemporaryDirectory() as folder:
        path, myid = Path(folder, "zoo.cfg"), Path(folder, "myid")
        for content, number in ((data, b"1\n"), (SETTINGS, data)):
            path.write_bytes(content.replace(b"HERE", folder.encode()))
            myid.write_bytes(number)
            with suppress(BadInput):
                core_settings(read_config(path))


def read_passwords(data: bytes) -> None:
    with TemporaryDirectory() as folder:
        path = Path(folder, "jaas.conf")
        path.write_bytes(data)
        with suppress(StoreError):
            read_users(path, "Server")


def read_script(data: bytes) -> None:
    with suppress(BadInput):
        for line in script_lines(BytesIO(data)):
            assert "\n" not in line
            words_of(line)


def read_class(data: bytes) -> None:
    with TemporaryDirectory() as folder, suppress(BadInput):
        Path(folder, "class.csv").write_bytes(data)
        assert all(student.name for student in read_class_list(Path(folder, "class.csv")))
        form = Gradebook.of(Path(folder, "class.csv"))
        graded = {"student": "ada", "lesson": "00_ping", "score": 1.0, "max_score": 3.0, "status": "fail"}
        assert form.filled([graded | {"account": account} for account in form.cells], "00_ping").text


def read_slides(data: bytes) -> None:
    with suppress(BadInput):
        lecture = read_lecture(decoded(data, "replace"), Path("any.lecture"))
        assert all(part.heading or len(part.stretches) == 1 + (part.kind == "beside") for part in lecture.parts)


def read_steps(data: bytes) -> None:
    with TemporaryDirectory() as folder:
        Path(folder, "exercise.py").write_text(filled("lesson/exercise.py.txt", {}), "utf-8")
        Path(folder, STEPS).write_bytes(data)
        lesson = Lesson(Path(folder))
        assert STEPS in lesson.files
        with suppress(BadInput):
            assert all(step.name and step.title for step in steps_of(lesson).all)


def read_turn(data: bytes) -> None:
    with TemporaryDirectory() as folder, suppress(BadInput):
        Path(folder, "turn.toml").write_bytes(data)
        turn = load_turn(str(Path(folder, "turn.toml")))
        assert turn.run_file(turn.protocols_move).parent == Path(folder)


def read_stored_run(data: bytes) -> None:
    with TemporaryDirectory() as folder, suppress(BadInput):
        moment = moment_in_doubt()
        turn = replace(moment.turn, file=Path(folder, "turn.toml"))
        turn.run_file(turn.protocols_move).write_bytes(data)
        assert outcome_of(replace(moment, turn=turn), turn.protocols_move).verdict


@cache
def moment_in_doubt() -> Moment:
    return moment_of(IN_DOUBT)


def read_requests(data: bytes) -> None:
    with suppress(BadInput):
        for life in Joining([read_events(data, "any.jsonl")]).lives:
            request = RecordedRequest(life, {})
            assert all((request.listed(), request.heading(), request.summary()))
            for at in range(len(life.steps)):
                _ = request.told(at), request.picture(at), request.diagram(at), request.packet(at), request.source(at)


def record_frame(data: bytes) -> None:
    """The recorder takes apart whatever a client sends, before the server has judged it."""
    frame = framed(data.ljust(8))
    for type in (int.from_bytes(frame[8:12], signed=True), OpCode.create_session, OpCode.multi):
        assert of_frame(frame, type)


def serve(data: bytes) -> None:
    """A client that has a session says these bytes; the server answers, or closes, and serves the next client."""
    service = Service()
    stranger = service.client()
    service.receive(stranger, data)
    stranger.frames()
    friend = Client(service)
    friend.greet()
    assert friend.session_id


GARBLED_FOLDER = "\ndataLogDir=HERE/数据\n".encode("gbk")
SCRIPT = "create /a 'grüß 上'\r\nls /\n"

READERS = {
    "frames": Reader([framed(GREETING) + framed(b"x" * 10)], read_frames),
    "greeting": Reader([GREETING, GREETING[:-1]], read_greeting),
    "request": Reader(REQUESTS, read_request),
    "txn": Reader(list(TXNS), read_txn),
    "log": Reader([LOG, LOG + bytes(64)], read_log),
    "snapshot": Reader([SNAPSHOT], read_image),
    "packets": Reader(PACKETS, read_packets),
    "zoo.cfg": Reader([SETTINGS, SETTINGS.decode().encode("utf-16"), SETTINGS + GARBLED_FOLDER], read_settings),
    "jaas.conf": Reader([PASSWORDS, PASSWORDS.decode().encode("utf-16")], read_passwords),
    "shell-script": Reader([SCRIPT.encode(), SCRIPT.encode("utf-16")], read_script),
    "class-list": Reader(
        [
            b'Student,ID,Section,Ping (5)\r\nPoints Possible,,,10.00\r\n"Lovelace, Ada",17,A,\r\n',
            b"Identifier,Full name,Grade,Maximum grade,Last modified (grade)\nParticipant 7,Ada,,100.00,-\n",
        ],
        read_class,
    ),
    "lecture": Reader([filled("lecture.txt", {}).encode()], read_slides),
    "steps.toml": Reader([filled("lesson/steps.toml.txt", {}).encode()], read_steps),
    "turn": Reader([IN_DOUBT.path.read_bytes()], read_turn),
    "stored-run": Reader([IN_DOUBT.run_file(IN_DOUBT.protocols_move).read_bytes()], read_stored_run),
    "requests.jsonl": Reader([RECORDED], read_requests),
    "recorded-frame": Reader([GREETING, *REQUESTS[::4]], record_frame),
    "server": Reader([framed(request) for request in REQUESTS], serve),
}
