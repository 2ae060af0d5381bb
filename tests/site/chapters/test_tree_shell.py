"""The shell in the page runs the commands of `zk shell` on the real server."""

import json

import pytest

from consensus_lab.site.browser.questions import answer
from consensus_lab.zookeeper.shell.commands import COMMANDS
from consensus_lab.zookeeper.teaching.tree_shell import LEFT_OUT, after_lines


def after(*lines):
    return after_lines(lines, 1_800_000_000_000)


def changed(*lines):
    found = after(*lines)
    stats = {path: (node["stat"], found["before"].get(path, {}).get("stat")) for path, node in found["nodes"].items()}
    return {
        path: {key for key in new if new[key] != old[key]} for path, (new, old) in stats.items() if old and new != old
    }


@pytest.mark.parametrize(
    ("line", "fields"),
    [
        ("set /a longer", {"mzxid", "mtime", "version", "dataLength"}),
        ("create /a/b", {"pzxid", "cversion", "numChildren"}),
        ("setAcl /a world:anyone:r", {"aversion"}),
    ],
)
def test_a_command_changes_its_fields_of_stat_and_no_others(line, fields):
    assert changed("create /a x", line) == {"/a": fields}


def test_a_refused_command_changes_nothing_and_says_why():
    found = after("create /a x", "set -v 3 /a y")
    assert (found["said"], found["refused"]) == (["version No is not valid : /a"], True)
    assert found["nodes"] == found["before"]


@pytest.mark.parametrize(
    ("line", "beginnings"),
    [
        ("create /app hello world", ["Data with spaces needs quotes"]),
        ("create -e /app one two three", ["Data with spaces needs quotes"]),
        ("set -v 0 /app hello world", ["Data with spaces needs quotes"]),
        ("create /app “hello world”", ["'“hello world”' is in curly quotes"]),
        ("create /app x world:anyone", ["'world:anyone' does not have the form", "Data with spaces needs quotes"]),
        ("create /app x world:anyone:x", ["'world:anyone:x' has an unknown permission"]),
        ("set /app", ["set [-s]"]),
        ("set -v", ["-v needs its version"]),
    ],
)
def test_a_learner_who_forgets_quotes_is_told_so(line, beginnings):
    found = after(line)
    assert found["refused"]
    for said, beginning in zip(found["said"], beginnings, strict=True):
        assert said.startswith(beginning)


def test_each_kind_of_node_goes_in_its_own_way():
    made = ("create -e /e", "create -c /c", "create /c/x", "delete /c/x", "create -t 5000 /t", "create /p")
    assert [node["kind"] for node in after(*made)["nodes"].values()] == ["", "container", "ephemeral", "", "TTL"]
    assert list(after(*made, "wait 70")["nodes"]) == ["/", "/e", "/p"]
    assert list(after(*made, "connect")["nodes"]) == ["/", "/c", "/p", "/t"]


def test_a_watch_fires_and_a_closed_session_takes_no_command():
    assert "type:NodeDataChanged path:/a" in after("create /a", "get -w /a", "set /a 1")["said"][0]
    assert after("close", "ls /")["refused"]
    assert after("close", "connect", "ls /")["said"] == ["[zookeeper]"]


@pytest.mark.parametrize("name", sorted({*COMMANDS, "wait", "close", "connect", "help", "nonsense", "'"} - {*LEFT_OUT}))
def test_no_command_stops_the_shell(name):
    lines = [f"{name} {words}" for words in ("", "/", "a", "/a b c d e", "/a x", "-1", "digest x")]
    found = json.loads(answer(json.dumps({"ask": "shell", "lines": [*lines, "connect", "stat /"], "wall": 0}), print))
    assert found["said"][0] == "cZxid = 0x0"


@pytest.mark.parametrize(
    ("lines", "followed"),
    [
        (["create /app hello world"], 0),
        (["close", "create /app hello"], 0),
        (["create /other hello"], 0),
        (["create  /app 'hello world'"], 1),
        (["create '/app'", "create /app hello"], 1),
        (["create /app", "set -v 7 /app two words"], 1),
        (["create /app", "set -v 7 /app mine"], 2),
        (["create /app", "delete /app", "set -v 7 /app bye"], 1),
        (["create /app", "set -v 7 /app bye", "delete /app", "ls /"], 3),
        (["create /app", "set -v 7 /app bye", "deleteall /app", "delete /app"], 3),
    ],
)
def test_a_refused_command_counts_only_if_the_next_suggestions_can_build_on_it(lines, followed):
    suggestions = ["create /app hello", "set -v 7 /app bye", "delete /app"]  # The second is meant to be refused.
    question = {"ask": "shell", "lines": lines, "wall": 0, "suggestions": suggestions}
    assert json.loads(answer(json.dumps(question), print))["followed"] == followed
