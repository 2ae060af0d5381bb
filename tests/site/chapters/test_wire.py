"""The bytes in the chapter on the wire are those of the real client and server."""

import re
import subprocess
from itertools import product

import pytest

from consensus_lab.zookeeper.client import operations
from consensus_lab.zookeeper.teaching.widgets.wire import (
    OPCODES,
    STREAM,
    exchange,
    frames_of_a_session,
    request_bytes,
    special_frames,
)
from tests.conftest import missing, needs
from tests.patience import PATIENCE
from tests.site.chapters.printed_examples import both, check_examples, says
from tests.zookeeper.serve.apache import JAR


def test_the_examples_print_what_the_page_shows(tmp_path):
    check_examples("wire", tmp_path)


def test_the_numbers_on_the_page_are_those_of_real_frames():
    request, reply = exchange("getData", "/a")
    assert says("wire", request.hex(" "), f"4 + 16 + 4 + 2 + 68 = {len(reply)}")
    assert len(exchange("getData", "/jobs")[1]) == 20
    assert says("wire", operations.delete("/jobs/7", 3).frame(1)[:4].hex(" "))
    assert len(STREAM) == 41


def test_the_figures_show_every_byte_of_a_frame():
    def shown(position):
        return b"".join(field.data for field in position.picture.body.fields)

    for call, path, is_reply in product(OPCODES, ("/a", "/é"), (False, True)):
        assert shown(request_bytes.show(call=call, path=path, is_reply=is_reply)) == exchange(call, path)[is_reply]
    for name, frame in frames_of_a_session().items():
        assert shown(special_frames.show(name=name)) == frame


def test_the_sentences_about_special_frames_name_their_real_values():
    def value(frame, name):
        return next(field.value for field in special_frames.show(name=frame).picture.body.fields if field.name == name)

    assert (value("new", "session_id"), value("expired", "timeout")) == ("0x0", "0")
    assert value("again", "session_id") == value("granted", "session_id") != "0x0"
    assert (value("ping", "xid"), value("event", "xid"), value("event", "type")) == ("-2", "-1", "3")


@pytest.mark.long
def test_the_java_example_writes_the_same_bytes_and_reads_them_back(tmp_path):
    if not JAR.exists():
        missing("needs Apache's classes: apt install zookeeper")
    needs("javac")
    (example,) = {re.search(r"```java\n(.*?)```", text, re.DOTALL)[1] for text in both("wire")}
    program = tmp_path / "Example.java"
    program.write_text(
        "import java.io.*; import org.apache.jute.*; import org.apache.zookeeper.proto.*;"
        f"class Example {{ public static void main(String[] args) throws Exception {{ {example}"
        'for (byte each : bytes.toByteArray()) System.out.printf("%02x ", each);'
        "System.out.print(request.getPath()); } }",
        "utf-8",
    )
    command = [needs("java"), "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", str(JAR), str(program)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False)
    written, _, path = done.stdout.rpartition(" ")
    assert path == "/a", done.stderr
    assert says("wire", f"```text\n{written}\n")
