"""The tables, commands and examples of the chapter on the tree are what the server does."""

import re

import pytest

from consensus_lab.zookeeper.client import ZnodeStat
from consensus_lab.zookeeper.core.settings import Settings
from consensus_lab.zookeeper.teaching.tree_shell import after_lines
from tests.site.chapters.printed_examples import both, check_examples, says
from tests.zookeeper.service import Service

each_language = pytest.mark.parametrize("text", both("tree"), ids=["en", "zh"])


def typed(text):
    """The two blocks of commands that the reader is asked to type."""
    return [block.splitlines() for block in re.findall(r"```text\n(create .*?)```", text, re.DOTALL)]


def changes(lines, path):
    """The fields of a Stat that the last line changes. Those of a new node are compared with 0."""
    found = after_lines(lines, 0)
    old = found["before"].get(path, {}).get("stat", {})
    return {name: new for name, new in found["nodes"][path]["stat"].items() if new != old.get(name, "0")}


def test_the_examples_print_what_the_page_shows(tmp_path):
    check_examples("tree", tmp_path)


def test_every_field_of_a_stat_has_its_row():
    assert says("tree", *(f"| `{name}` |" for name in ZnodeStat._fields))


@each_language
def test_the_worked_example_has_the_real_values(text):
    rows = re.findall(r"^\| \d \| `(.+?)` \| (.+) \|$", text, re.MULTILINE)
    assert len(rows) == 8
    for count, (_, told) in enumerate(rows, 1):
        changed = changes([line for line, _ in rows[:count]], "/app")
        real = {name: int(value, 0) for name, value in changed.items() if "time" not in name and value != "0x0"}
        assert real == {name: int(value) for name, value in re.findall(r"(\w+)=(\d+)", told)}
    assert after_lines([*(line for line, _ in rows[:5]), "create -s /app/"], 0)["said"] == ["Created /app/0000000002"]


@each_language
def test_the_commands_to_try_answer_and_change_what_the_page_says(text):
    lines, rows = typed(text)[0], re.findall(r"^    \| `(.+?)` \|(.*?)\|(.+)\|$", text, re.MULTILINE)
    assert [row[0] for row in rows] == lines
    for count, (_, answer, fields) in enumerate(rows, 1):
        assert "".join(after_lines(lines[:count], 0)["said"]).partition(":")[0].strip() == answer.strip(" `")
        if count > 1:
            assert set(changes(lines[:count], "/q")) == set(re.findall(r"`(\w+)`", fields))


def test_each_kind_of_node_vanishes_when_the_page_says():
    first, second = typed(both("tree")[0])
    runs = [after_lines(first + second[:count], 0) for count in range(1, len(second) + 1)]
    gone = {line: set(run["before"]) - set(run["nodes"]) for line, run in zip(second, runs, strict=True)}
    expected = {"close": {"/q/me", "/box/lock"}, "wait 60": {"/box"}, "wait 100": {"/note"}}
    assert {line: paths for line, paths in gone.items() if paths} == expected


def test_a_cversion_of_12_with_two_children_gives_the_number_7():
    lines = ["create /p", *(f"create /p/{n}" for n in range(7)), *(f"delete /p/{n}" for n in range(5))]
    assert changes(lines, "/p")["cversion"] == "12"
    assert says("tree", f"`{after_lines([*lines, 'create -s /p/'], 0)['said'][0][-10:]}`")


def test_an_acl_is_not_inherited():
    lines = ["addauth digest alice:secret", "create /app x auth::cdrwa", "create /app/key k", "connect"]
    tried = ("get /app", "get /app/key", "set /app/key b", "delete /app/key")
    assert [after_lines([*lines, line], 0)["refused"] for line in tried] == [True, False, False, True]


def test_a_request_over_the_limit_gets_no_answer():
    limit = Settings().longest_frame
    assert says("tree", f"{limit:,}")
    client = Service().client()
    assert client.create("/fits", bytes(limit - 100)).error == 0
    client.send_raw(bytes(limit + 1))
    assert client.replies() == []
    assert client.connection.closing


@each_language
def test_a_link_to_the_first_shell_skips_only_the_paragraph_that_the_shell_repeats(text: str) -> None:
    above_shell = text.partition("<!-- step: znodes first-znode -->")[0]
    _title, *paragraphs = above_shell.partition("\n# ")[2].strip().split("\n\n")
    assert len(paragraphs) == 1
