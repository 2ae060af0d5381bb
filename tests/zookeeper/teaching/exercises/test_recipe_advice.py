"""The verdict on a recipe names the learner's own mistake, and everyday Python works or gets one clear message."""

import ast
import asyncio
import os
import random
import re
import subprocess
import sys
from pathlib import Path
from textwrap import dedent, indent

import pytest

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.replay import Unrepeatable, replay
from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.lessons import lessons
from consensus_lab.kernel.python_errors import advice_on
from consensus_lab.scenarios.replay import load_trace
from consensus_lab.scenarios.replay import replay as replay_trace
from consensus_lab.user_code.user_modules import load_module
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.teaching.exercises import recipes
from consensus_lab.zookeeper.teaching.exercises.recipes.adversary import withstands
from consensus_lab.zookeeper.teaching.exercises.recipes.joining import JoinsWithItsOwnNode
from consensus_lab.zookeeper.teaching.exercises.recipes.locks import SharesWithReaders, StopsWhenCutOff
from consensus_lab.zookeeper.teaching.exercises.recipes.numbers import CountsOnce

pytestmark = pytest.mark.usefixtures("traces")

IMPORTS = """\
from consensus_lab.zookeeper.client import BadVersionError, NodeExistsError, enter, leave
from consensus_lab.zookeeper.recipes.election import Master
from consensus_lab.zookeeper.recipes.locks import ReadLock
from consensus_lab.zookeeper.recipes.membership import Member
from consensus_lab.zookeeper.recipes.naming import Counter
"""
ASYNCIO = (
    "The simulator cannot run asyncio. To wait for a change, give a `Watcher` to a read and await it. To pause, write "
    "`await self.zk.sleep(seconds)`"
)


@pytest.fixture
def answer(tmp_path):
    """Write a class with one method into a file, as a step does, and load it."""

    def load(base, signature, body, name="Mine"):
        method = f"async def {signature}:\n{indent(dedent(body).strip(), '    ')}"
        file = tmp_path / "mine.py"
        file.write_text(f"{IMPORTS}class {name}({base}):\n{indent(method, '    ')}\n", encoding="utf-8")
        return getattr(load_module(file), name)

    return load


def failure_of(recipe, requirement, *, faults=False):
    with pytest.raises(Refuted) as refuted:
        withstands(recipe, requirement, faults=faults, runs=5)
    return refuted.value.failure


def replay_of_join(folder):
    lesson = next(lesson for lesson in lessons() if lesson.name == "09_sessions")
    return replay(lesson, steps_of(lesson).named("a-session-ends"), folder / "mine.py")


# -- verdicts ----------------------------------------------------------------------------------------------------------


def test_no_verdict_begins_with_values():
    """A check without `plainly` may name only the client, its method and the path in its first sentence."""
    first_sentences = []
    for file in Path(recipes.__file__).parent.glob("*.py"):
        for node in ast.walk(ast.parse(file.read_text(encoding="utf-8"))):
            is_check = isinstance(node, ast.Call) and ast.unparse(node.func) == "call.fail"
            if is_check and not any(keyword.arg == "plainly" for keyword in node.keywords):
                first_sentences.append(node.args[0].value.partition(". ")[0])
    assert first_sentences
    assert [text for text in first_sentences if re.search(r"\{(?!client|method|path|kind|count)", text)] == []


def test_a_reader_that_sorts_nothing_is_not_told_how_to_sort(answer):
    recipe = answer("ReadLock", "before(self)", "return None")
    headline = failure_of(recipe, SharesWithReaders).headline
    assert headline.startswith("Your client took the lock out of turn. c1 took the lock, although")


def test_a_master_that_only_looks_at_its_state_has_missed_a_brief_disconnection(answer):
    body = """
        await enter(self.path)
        while self.zk.state == "CONNECTED":
            await self.zk.state_change()
        await leave(self.path)
    """
    failure = failure_of(answer("Master", "lead(self, lost)", body), StopsWhenCutOff, faults=True)
    assert failure.headline.startswith("Your master missed a brief disconnection.")


def test_an_error_of_a_wrong_request_is_named_once_and_not_called_legitimate(answer):
    failure = failure_of(answer("Counter", "add(self, amount)", "await self.zk.get('/typo')"), CountsOnce)
    assert failure.headline == (
        "Your client gave up when a node was missing. The error was NoNodeError: /typo (mine.py, line 8)."
    )


def test_a_name_of_the_client_that_is_not_imported_gets_its_import(answer):
    failure = failure_of(answer("Counter", "add(self, amount)", "Watcher()"), CountsOnce)
    assert failure.headline.endswith("Add the line `from consensus_lab.zookeeper.client import Watcher`.")


@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("uuid.uuid4()", "If you meant Python's module, add the line `import uuid`."),
        ("frobnicate(1)", ""),
        ("raise Frobnicated", ""),
    ],
)
def test_only_a_name_that_is_used_as_a_module_is_to_be_imported(answer, line, advice):
    with pytest.raises(NameError) as raised:
        answer("Counter", "add(self)", line).add(None).send(None)
    assert advice_on(raised.value) == advice


# -- waiting for the old session ---------------------------------------------------------------------------------------

RETRIES = """
    for _ in range({attempts}):
        try:
            return await self.zk.create(f"{{self.path}}/{{self.identifier}}", ephemeral=True)
        except NodeExistsError:
            await self.zk.sleep({seconds})
"""


@pytest.mark.parametrize("seconds", [0.01, 1, 30])
@pytest.mark.soak(in_ci=["1"], covering="the old session expires after a timeout of sleeping")
def test_a_worker_may_sleep_and_retry_until_its_old_node_has_expired(answer, seconds):
    recipe = answer("Member", "join(self)", RETRIES.format(attempts=10_000, seconds=seconds))
    withstands(recipe, JoinsWithItsOwnNode, faults=False, runs=3)


def test_a_worker_that_gives_up_before_the_timeout_fails(answer):
    recipe = answer("Member", "join(self)", RETRIES.format(attempts=5, seconds=1))
    assert failure_of(recipe, JoinsWithItsOwnNode).headline.startswith("Your worker has no node of its own")


def test_deleting_a_node_does_not_bring_its_session_back():
    tree = DataTree()
    tree.create("/mine", b"", None, 7, -1, 1, 0)
    for path in tree.ephemerals.pop(7):
        tree.delete(path, 2)
    assert tree.ephemerals == {}


# -- the names that a learner expects ----------------------------------------------------------------------------------

COMPARE_AND_SET = """
    {imports}
    while True:
        data, stat = await self.zk.get(self.path)
        total = int(data or b"0") + amount
        try:
            await self.zk.set(path=self.path, data=b"%d" % total, version=stat.version)
            return total
        except BadVersionError:
            pass
"""


def test_the_parameters_may_have_the_names_that_the_task_writes(answer):
    withstands(
        answer("Counter", "add(self, amount)", COMPARE_AND_SET.format(imports="")), CountsOnce, faults=False, runs=1
    )


@pytest.mark.long
def test_a_recipe_may_catch_kazoos_errors(answer, tmp_path):
    """This takes a new process, because any test that has loaded the real client has made it work in this one."""
    imports = "from kazoo.exceptions import BadVersionError"
    answer("Counter", "add(self, amount)", COMPARE_AND_SET.format(imports=imports))
    program = (
        f"from {recipes.__name__} import adversary, numbers; import mine; "
        "adversary.withstands(mine.Mine, numbers.CountsOnce, faults=False, runs=1)"
    )
    done = subprocess.run([sys.executable, "-c", program], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (0, "")


# -- asyncio -----------------------------------------------------------------------------------------------------------

USES_OF_ASYNCIO = [
    "await asyncio.sleep(1)",
    "await asyncio.sleep(0)",
    "await asyncio.Event().wait()",
    "await asyncio.Queue().get()",
    "lock = asyncio.Lock(); await lock.acquire(); await lock.acquire()",
    "await asyncio.wait_for(self.zk.get(self.path), 1)",
    "await asyncio.gather(self.zk.get(self.path))",
    "asyncio.ensure_future(self.zk.get(self.path))",
    "asyncio.create_task(self.zk.get(self.path))",
    "await asyncio.Future()",
    "asyncio.get_event_loop().call_later(1, print)",
]


@pytest.mark.parametrize("inside_a_loop", [False, True], ids=["as in the grader", "as in a browser"])
@pytest.mark.parametrize("use", USES_OF_ASYNCIO)
def test_every_failing_use_of_asyncio_gets_the_same_message(answer, use, inside_a_loop):
    recipe = answer("Counter", "add(self, amount)", f"import asyncio\n{use}")

    async def in_loop():
        failure = failure_of(recipe, CountsOnce)
        assert asyncio.all_tasks() == {asyncio.current_task()}
        return failure

    failure = asyncio.run(in_loop()) if inside_a_loop else failure_of(recipe, CountsOnce)
    assert failure.headline == f"{ASYNCIO} (mine.py, line 9)."


def test_asyncio_gets_that_message_without_its_import_too_and_in_a_replay(answer, tmp_path):
    recipe = answer("Member", "join(self)", "await asyncio.sleep(1)", name="ListedWorker")
    assert failure_of(recipe, JoinsWithItsOwnNode).headline.startswith(ASYNCIO)
    assert ASYNCIO in replay_of_join(tmp_path).error


# -- chance and clocks -------------------------------------------------------------------------------------------------

DRAWS = {
    "uuid": "import uuid; name = uuid.uuid4().hex",
    "random": "from random import random; name = random()",
    "secrets": "import secrets; name = secrets.token_hex()",
}
JOINS = '{draw}\nawait self.zk.create(f"{{self.path}}/{{self.identifier}}-{{name}}", ephemeral={ephemeral})'


@pytest.mark.parametrize("draw", DRAWS)
def test_a_random_name_passes_and_can_be_replayed(answer, tmp_path, draw):
    outside = (random.getstate(), os.urandom)
    recipe = answer("Member", "join(self)", JOINS.format(draw=DRAWS[draw], ephemeral=True), name="ListedWorker")
    withstands(recipe, JoinsWithItsOwnNode, faults=False, runs=3)
    run = replay_of_join(tmp_path)
    assert (run.harm, run.error) == ("", "")
    assert (random.getstate(), os.urandom) == outside


def test_the_saved_run_of_a_failure_has_the_random_name_of_its_verdict(answer):
    body = f"{DRAWS['uuid']}\nawait self.zk.create(f'/{{name}}')\nawait self.zk.get(f'/{{name}}/missing')"
    failure = failure_of(answer("Counter", "add(self, amount)", body), CountsOnce)
    played = replay_trace(*load_trace(Path(failure.run.trace)))
    assert played.diverged is None
    name = re.search(r"/\w{32}", failure.headline)[0]
    assert name in [node.path for node in played.trace[-1].world.processes["zk"].view.nodes]


@pytest.mark.parametrize("write", ["create(f'/at-{now}')", "create('/at-', b'%d' % now, sequence=True)"])
def test_a_recipe_with_a_clock_gets_no_replay(answer, tmp_path, write):
    """The clock is a counter in the class, so that it differs each time."""
    body = f"""
        await self.zk.exists("/")
        now = type(self).clock = getattr(self, "clock", 0) + 1
        await self.zk.{write}
        await super().join()
    """
    answer("Member", "join(self)", body, name="ListedWorker")
    with pytest.raises(Unrepeatable):
        replay_of_join(tmp_path)


def test_a_failure_that_depends_on_a_clock_shows_no_other_run_in_its_place(answer):
    body = 'import time\nawait self.zk.create(f"{self.path}/{time.perf_counter_ns()}")'
    with pytest.raises(Refuted) as refuted:
        withstands(answer("Member", "join(self)", body), JoinsWithItsOwnNode, faults=False, runs=5)
    failure = refuted.value.failure
    assert failure.headline.startswith("Your worker's node would outlive the worker.")
    assert "acts differently each time" in failure.headline
    assert (failure.run, refuted.value.finding) == (None, None)
