"""The lessons' recipes and the chapters' programs work on real ensembles, Apache's and ours, whatever request fails.

Apache's servers matter here, because ours sync for a client that reconnects, which hides a missing `sync`. All tests
are in this one file, so that they share an ensemble.
"""

import asyncio
import inspect
from annotationlib import Format
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache, partial
from pathlib import Path
from typing import Any

import pytest
from kazoo.exceptions import LockTimeout

from consensus_lab.user_code import user_modules
from consensus_lab.zookeeper.client import CreateMode, NoNodeError
from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.recipes.basics import children_of
from consensus_lab.zookeeper.recipes.locks import Lock
from tests.project.released.history import COMMITS, source_of
from tests.site.chapters.recipe_pages import LANGUAGES, assert_says
from tests.zookeeper.ensemble import taught_recipes as uses
from tests.zookeeper.ensemble.client_faults import Case, Fault, Scenario, play, strike_each_request
from tests.zookeeper.ensemble.printed_programs import (
    KazooLock,
    all_programs,
    compile_java,
    in_thread,
    run_java,
    run_python,
    without_comments,
)
from tests.zookeeper.ensemble.quorum_links import RelayedEnsemble, relayed_ensemble
from tests.zookeeper.ensemble.servers import APACHE, OURS

pytestmark = pytest.mark.long

LESSONS = Path(__file__).resolve().parents[3] / "lessons"
USES: dict[str, tuple[str, uses.Use]] = {
    "Increment": ("07_znodes", uses.add_once),
    "CompareAndSet": ("07_znodes", uses.add_at_most_once),
    "NewestFollower": ("08_watches", uses.follow_a_change),
    "ListedWorker": ("09_sessions", uses.join_at_most_once),
    "OrderNumbers": ("11_services", uses.take_numbers),
    "LastingInstance": ("11_services", uses.stay_listed),
    "WholeConfiguration": ("11_services", uses.publish_once),
    "FairBalancer": ("11_services", uses.count_one_load),
    "CarefulReader": ("11_services", uses.read_the_latest),
    "ExclusiveLock": ("12_locks", uses.wait_in_line),
    "SharedLock": ("12_locks", uses.wait_in_line),
    "SturdyLock": ("12_locks", uses.wait_in_line),
    "AttentiveParty": ("13_cluster", uses.notice_members),
    "DiligentWorker": ("13_cluster", uses.obey_each_command_once),
    "RelievedWorker": ("13_cluster", uses.never_note_less),
    "CautiousMaster": ("13_cluster", uses.lead_until_disconnected),
    "FairQueue": ("14_queues_and_barriers", uses.take_each_element_once),
    "SafeQueue": ("14_queues_and_barriers", uses.work_until_it_succeeds),
    "StartLine": ("14_queues_and_barriers", uses.wait_for_the_start),
    "MeetingPoint": ("14_queues_and_barriers", uses.meet_twice),
}


@pytest.fixture(scope="module", params=[APACHE, OURS], ids=["apache", "ours"])
def servers(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[RelayedEnsemble]:
    with relayed_ensemble(tmp_path_factory.mktemp("ensemble"), request.param) as made:
        yield made


@cache
def classes_in(file: Path) -> dict[str, type]:
    """The file may be that of an earlier release, so our loader must read it."""
    return user_modules.classes_in(user_modules.load_module(file))


def solution(lesson: str, name: str) -> type:
    return classes_in(LESSONS / lesson / "solution.py")[name]


def whole_lock() -> type:
    return type("WholeLock", (solution("12_locks", "SturdyLock"), solution("12_locks", "ExclusiveLock")), {})


RECIPES: dict[str, tuple[Callable[[], Any], uses.Use]] = {
    **{name: (partial(solution, lesson, name), use) for name, (lesson, use) in USES.items()},
    "whole lock": (whole_lock, uses.wait_in_line),
    "FencedStore": (lambda: (whole_lock(), solution("12_locks", "FencedStore")), uses.fence_off_old_holders),
    "master": (partial(solution, "24_workers", "Program"), uses.be_the_master),
    "worker": (partial(solution, "24_workers", "Program"), uses.be_the_worker),
}


def scenario_of(kind: Any, use: uses.Use) -> Scenario:
    async def scenario(case: Case) -> None:
        async with connect(case.hosts, timeout=600) as zk:
            await use(kind, zk, case)
            # A client that is left with nothing to do might close before it has reconnected.
            await uses.outcome(zk, case)
        assert case.has_returned or not case.struck, "the servers had recovered before the client came back"

    return scenario


def test_every_recipe_of_the_lessons_is_listed() -> None:
    recipes = set()
    for file in LESSONS.glob("*/solution.py"):
        if "zookeeper.recipes" in file.read_text("utf-8"):
            for name, kind in classes_in(file).items():
                is_derived = any(".zookeeper.recipes." in base.__module__ for base in kind.__mro__)
                if is_derived or "zk" in inspect.signature(kind.__init__, annotation_format=Format.STRING).parameters:
                    recipes.add((file.parent.name, name))
    listed = {(lesson, name) for name, (lesson, _) in USES.items()}
    listed.add(("24_workers", "Program"))  # as "master" and "worker"
    listed.add(("07_znodes", "StatReader"))  # It sends no request.
    assert recipes == listed, "write a scenario for each recipe in taught_recipes.py, and list it in USES"


@pytest.mark.soak(in_ci=["apache-whole lock"], covering="the recipe with the most requests")
@pytest.mark.parametrize("name", RECIPES)
def test_a_recipe_survives_each_fault_at_each_request(servers: RelayedEnsemble, name: str) -> None:
    load, use = RECIPES[name]
    counts = {fault: len(strike_each_request(servers, fault, scenario_of(load(), use))) for fault in Fault}
    only_reads = name in ("NewestFollower", "AttentiveParty", "StartLine")
    assert {fault for fault in Fault if not counts[fault]} == {f for f in Fault if only_reads and f.needs_a_write}


@pytest.mark.soak(
    in_ci=["apache-SturdyLock-MOVE_BEFORE_COMMIT", "apache-Increment-LAGGING_FOLLOWER"],
    covering="each recipe, and each way in which a server can lack a write",
)
@pytest.mark.parametrize("fault", ["MOVE_BEFORE_COMMIT", "LAGGING_FOLLOWER"])
@pytest.mark.parametrize(
    ("name", "harm"), [("SturdyLock", "in line twice"), ("Increment", "is wrong")], ids=["SturdyLock", "Increment"]
)
def test_only_apaches_servers_expose_a_missing_sync(servers: RelayedEnsemble, name: str, harm: str, fault: str) -> None:
    """The solutions of release 0.8.0 had this mistake."""
    lesson, use = USES[name]
    kind = classes_in(Path(source_of(COMMITS["0.8.0"]).name) / "lessons" / lesson / "solution.py")[name]
    strike = partial(strike_each_request, servers, Fault[fault], scenario_of(kind, use))
    if servers.kind == APACHE:
        with pytest.raises(AssertionError, match=harm):
            strike()
    else:
        assert strike()


# -- the programs of the chapters --------------------------------------------------------------------------------------

PROGRAMS = {name: program for name, program in all_programs().items() if not program.uses_kazoo}
STATED_IN_WORDS = {
    "locks 2": "".join(f"UPDATE stock SET amount = 9, token = {token} WHERE token <= {token}\n" for token in (0, 1)),
    "queues-and-barriers 1": "2 30\n",
    "services 1": "['10.0.0.1']\n[]\n",
}
"""The output of the programs whose page gives it in a comment or a sentence."""


def test_both_editions_print_the_same_programs() -> None:
    english, chinese = (
        {name: without_comments(each) for name, each in all_programs(edition).items()} for edition in LANGUAGES
    )
    assert english == chinese
    assert STATED_IN_WORDS.keys() == {name for name, program in PROGRAMS.items() if program.shown_output is None}
    assert [name for name in english if name not in PROGRAMS] == ["locks 1"]  # kazoo's lock has its own tests


@pytest.mark.soak(in_ci=["apache-services 1"], covering="two clients, one of which reads what the other has written")
@pytest.mark.parametrize("name", PROGRAMS)
def test_a_program_prints_its_result_or_stops_as_its_page_says(
    servers: RelayedEnsemble, name: str, tmp_path: Path
) -> None:
    program = PROGRAMS[name]
    expected = program.shown_output or STATED_IN_WORDS[name]
    run = (
        partial(run_java, compile_java(program, tmp_path))
        if program.language == "java"
        else partial(run_python, program)
    )

    async def scenario(case: Case) -> None:
        printed, error = await run(case)
        if error is None:
            assert printed == expected
            return
        assert case.struck
        assert expected.startswith(printed)
        if error == "Timeout":  # Curator has waited for itself.
            assert servers.kind == APACHE
            assert_says(program.page, "waits behind its own", "排在自己后面等待")
            assert await children_of(case.bystander, "/locks/stock") == []
        else:
            assert error == "ConnectionLoss"
            assert_says(program.page, "t handle `ConnectionLoss`", "不处理 `ConnectionLoss`")

    counts = [len(strike_each_request(servers, fault, scenario)) for fault in Fault]
    assert all(counts)


# -- the lock in kazoo -------------------------------------------------------------------------------------------------


def kazoo_listing(edition: str = "pages") -> str:
    return all_programs(edition)["locks 1"].code


def writes_with(token: int) -> list[tuple[int, int]]:
    return [(item, token) for item in range(3)]


async def token_of_a_whole_run(program: KazooLock) -> int:
    assert await program.ending is None
    writes = program.remaining_reports()
    _, token = writes[0]
    assert writes == writes_with(token)
    return token


async def kazoo_works_twice_in_one_process(code: str, case: Case) -> None:
    program = KazooLock(code, case)
    first_token = await token_of_a_whole_run(program)
    program.start()
    assert await token_of_a_whole_run(program) > first_token
    assert await case.bystander.get_children("/stock-lock") == []


async def kazoo_tokens_rise_under_a_container(code: str, case: Case) -> None:
    await case.bystander.create_node("/stock-lock", b"", None, CreateMode.CONTAINER)
    first_token = await token_of_a_whole_run(KazooLock(code, case))
    with suppress(NoNodeError):  # The server does this at its next check, for which we don't wait.
        await case.bystander.delete("/stock-lock")
    assert await token_of_a_whole_run(KazooLock(code, case)) > first_token


async def suspended_in_its_first_write(code: str, case: Case) -> tuple[KazooLock, int]:
    """Return the program and its token."""
    program = KazooLock(code, case, stops_at_first_write=True)
    try:
        item, token = await program.reports.get()
        assert item == 0
        case.is_reachable = False
        case.hang_up()
        await in_thread(program.is_suspended.wait)
    finally:
        program.may_go_on.set()
    assert await program.reports.get() == "pauses"
    return program, token


async def kazoo_pauses_while_suspended(code: str, case: Case) -> None:
    program, token = await suspended_in_its_first_write(code, case)
    assert not await Lock(case.bystander, "/stock-lock").acquire(blocking=False)
    assert program.remaining_reports() == []
    case.is_reachable = True
    assert await program.ending is None
    assert program.remaining_reports() == writes_with(token)[1:]
    assert await case.bystander.get_children("/stock-lock") == []


async def kazoo_stops_when_lost(code: str, case: Case) -> None:
    program, _ = await suspended_in_its_first_write(code, case)
    (session,) = {(each.session, each.password) for each in case.connections if each.has_sent_requests}
    async with connect(case.servers.leader, timeout=600, client_id=session):
        pass  # Closing the session ends it, as its timeout would.
    async with Lock(case.bystander, "/stock-lock") as token:
        assert token > 0
        case.is_reachable = True
        assert await program.ending == "The session has expired."
    assert program.remaining_reports() == []


async def kazoo_gives_up_waiting(code: str, case: Case) -> None:
    async with Lock(case.bystander, "/stock-lock"):
        program = KazooLock(code.replace("timeout=60", "timeout=0.01"), case)
        with pytest.raises(LockTimeout):
            await program.ending
        assert program.remaining_reports() == []
        assert len(await case.bystander.get_children("/stock-lock")) == 1


@pytest.mark.soak(in_ci=["apache-pages", "ours-zh"], covering="each kind of server, and each edition")
@pytest.mark.parametrize("edition", LANGUAGES)
def test_the_kazoo_lock_does_what_its_page_says(servers: RelayedEnsemble, edition: str) -> None:
    for scenario in (
        kazoo_works_twice_in_one_process,
        kazoo_tokens_rise_under_a_container,
        kazoo_pauses_while_suspended,
        kazoo_stops_when_lost,
        kazoo_gives_up_waiting,
    ):
        play(Case(servers, fault=None), partial(scenario, kazoo_listing(edition)))


@pytest.mark.soak(in_ci=["apache-MOVE_BEFORE_COMMIT"], covering="the limit that the page states")
@pytest.mark.parametrize("fault", Fault.__members__)
def test_the_kazoo_lock_survives_a_fault_or_waits_for_itself(servers: RelayedEnsemble, fault: str) -> None:
    """kazoo looks for its node without `sync`. If this test finds that it no longer does, correct the page."""
    waited = []

    async def scenario(case: Case) -> None:
        program = KazooLock(kazoo_listing(), case)
        async with uses.in_background(case.until(lambda: case.watched)) as watching:
            await asyncio.wait([program.ending, watching], return_when=asyncio.FIRST_COMPLETED)
        if case.watched:  # Nobody else is in line. Don't wait for the program's timeout.
            waited.append(case)
            await case.bystander.delete(case.watched[0])
        await token_of_a_whole_run(program)
        assert await case.bystander.get_children("/stock-lock") == []

    cases = strike_each_request(servers, Fault[fault], scenario)
    assert cases
    is_misled = servers.kind == APACHE and fault in ("LAGGING_FOLLOWER", "MOVE_BEFORE_COMMIT")
    assert len(waited) == int(is_misled)
