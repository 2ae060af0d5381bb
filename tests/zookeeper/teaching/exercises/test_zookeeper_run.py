"""A failing run of ZooKeeper is told in sentences, not as steps of the simulator."""

import re

import pytest

from consensus_lab.grading.exercise_checks import script
from consensus_lab.grading.findings import Refuted
from consensus_lab.language.catalogue import speaking
from consensus_lab.zookeeper.client import again
from consensus_lab.zookeeper.recipes.locks import Lock
from consensus_lab.zookeeper.teaching.exercises.recipe_checks import clients
from consensus_lab.zookeeper.teaching.exercises.recipes.adversary import withstands
from consensus_lab.zookeeper.teaching.exercises.recipes.locks import StandsInLineOnce


class Twice(Lock):
    async def stand_in_line(self):
        path = await again(self.zk.create, f"{self.path}/{self.zk.me}{self.name}", ephemeral=True, sequence=True)
        return path.rpartition("/")[2]


@pytest.fixture(autouse=True)
def folder_for_traces(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def told(check, *given):
    """The lines of the run, as far as `learn` keeps them, without their numbers."""
    with pytest.raises(Refuted) as refuted:
        check(*given)
    lines = refuted.value.failure.beside_board().message.splitlines()
    heading = next(at for at, line in enumerate(lines) if line.endswith((":", "：")))
    return [re.sub(r"^ *(\d+\. )?", "", line) for line in lines[heading + 1 : -1]]


def told_story(*beats):
    return told(script, clients(None, nodes=("/a",)), "\n".join([*beats, "expect c1.events = 99"]))


def test_a_lost_game_has_the_calls_the_requests_the_fault_and_the_end():
    assert told(withstands, Twice, StandsInLineOnce) == [
        "the grader (c2) writes: /lock is created",
        "c1 calls stand_in_line()",
        "c1 writes: /lock/c1__lock__0000000000 is created",
        "✗ c1 loses its connection, along with the answer to its last request",
        "c1 is connected",
        "c1 writes: /lock/c1__lock__0000000001 is created",
        "c1 finishes with the result 'c1__lock__0000000001'",
        "At the end:",
        "/lock/c1__lock__0000000000 is an ephemeral node owned by c1",
        "/lock/c1__lock__0000000001 is an ephemeral node owned by c1",
    ]


def test_in_chinese_only_names_are_english():
    with speaking("zh"):
        lines = told(withstands, Twice, StandsInLineOnce)
    assert len(lines) == 10
    assert not re.findall(r"[a-z]{2,}", re.sub(r"/lock|__lock__|stand_in_line", "", " ".join(lines)))


def test_a_refusal_has_its_reason_also_in_a_transaction():
    lines = told_story("submit c1 Create('/a')", "submit c1 Multi((Delete('/a', version=7),))", "run for 0.1 s")
    assert lines[:2] == [
        "c1 asks to create the node /a: rejected because the node already exists",
        "c1 at once asks to delete /a if it has version 7: rejected because the version does not match",
    ]


def test_a_read_has_what_it_finds_and_whether_its_watch_is_set():
    reads = ["GetData('/a')", "GetChildren('/')", "GetData('/b', watch=True)", "Exists('/b', watch=True)"]
    assert told_story(*(f"submit c1 {read}" for read in reads), "run for 0.1 s")[:4] == [
        "c1 asks for the data of /a: '', with version 0",
        "c1 asks for the children of /: a, zookeeper",
        "c1 asks for the data of /b and watches it: there is no such node, so no watch is set",
        "c1 asks whether /b exists and watches it: there is no such node",
    ]


def test_a_request_that_never_arrives_is_told_too():
    lines = told_story("submit c1 Delete('/a')", "reset c1 -> zk")
    assert lines[:2] == ["c1 asks to delete /a", "✗ c1's delete is lost in transit"]


def test_a_long_run_keeps_its_early_fault_and_counts_what_it_leaves_out():
    writes = [f"submit c1 SetData('/a', data=b'{number}')\nrun for 0.1 s" for number in range(20)]
    lines = told_story("crash c2", *writes, *["submit c1 Exists('/a')\nrun for 0.1 s"] * 3)
    assert lines[0].startswith("(4 lines omitted")
    assert lines[1:3] == ["✗ c2 crashes", "c1 writes: /a becomes '4'"]
    assert lines[-3:] == [
        "c1 asks whether /a exists: it exists (3 times)",
        "At the end:",
        "/a is a persistent node, and holds '19'",
    ]
