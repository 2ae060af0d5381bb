"""The page of the client's API names all that the client has, and its examples run."""

import ast
import inspect
import re

import pytest

from consensus_lab.site.pages import expand
from consensus_lab.site.sources import BuildFailed
from consensus_lab.zookeeper.client import Transaction, ZooKeeper
from consensus_lab.zookeeper.client.errors import EXCEPTIONS
from consensus_lab.zookeeper.connect import Client, connect
from consensus_lab.zookeeper.connect.options import Options
from consensus_lab.zookeeper.teaching.client_reference import GROUPS, _must_be_awaited, _signature, entries
from tests.site.chapters.printed_examples import both, check_examples

PAGE = "client-api"
ENGLISH = both(PAGE)[0]


def test_every_public_call_and_every_error_is_on_the_page():
    assert sorted(re.findall(r"<!-- api: ([\w-]+) -->", ENGLISH)) == sorted([*GROUPS, "errors"])
    listed = {name.removeprefix("await ") for group in GROUPS for name, _ in entries(group)}
    for prefix, kind in ("zk", ZooKeeper), ("Transaction", Transaction):
        assert {f"{prefix}.{name}" for name in dir(kind) if not name.startswith("_")} <= listed
    added = {name for name in vars(Client) if not name.startswith("_") and f"zk.{name}" not in listed}
    assert [name for name in added if not name.endswith("_async") and not re.search(rf"[`.]{name}\b", ENGLISH)] == []
    whole = expand(ENGLISH, PAGE)
    rows = dict(re.findall(r"\| `(\w+)`[^|]*\| (-?\d+) \|", whole))
    assert all(rows[kind.__name__] == str(int(code)) for code, kind in EXCEPTIONS.items())
    assert re.search(r"`NoNodeError`[^|]*`NoNodeException`", whole)
    assert "`await zk.set(path, value, version=-1)`\n:   Set a node's data" in whole


def test_a_call_is_described_although_its_hints_name_something_undefined():
    def sleep(self, seconds: Misspelled = 1) -> Awaitable[Misspelled]: ...  # noqa: F821
    def close(self) -> Misspelled: ...  # noqa: F821

    assert _signature(sleep) == "(seconds=1)"
    assert _must_be_awaited(sleep)
    assert not _must_be_awaited(close)


def test_a_group_that_there_is_not_fails_the_build():
    with pytest.raises(BuildFailed, match=r"page.md, line 1: .* one of errors, connect, .*; not 'knots'"):
        expand("<!-- api: knots -->\n", "page.md")


def test_the_table_of_connect_has_its_arguments_and_defaults():
    given = [*inspect.signature(connect).parameters.values(), *inspect.signature(Options).parameters.values()]
    defaults = {each.name: each.default for each in given if each.default is not each.empty and each.name != "hosts"}
    for text in both(PAGE):
        rows = re.findall(r"^\| `([a-z_]+)` \| `([^`]+)` \|", text, re.MULTILINE)
        assert {name: ast.literal_eval(value) for name, value in rows} == defaults


@pytest.mark.parametrize("page", [PAGE, "from-kazoo"])
def test_the_examples_print_what_the_page_shows(tmp_path, page):
    check_examples(page, tmp_path)
