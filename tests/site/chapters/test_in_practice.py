"""The programs of the chapter "In practice" run against our server, and its figure shows what its text says."""

import asyncio
import re
import subprocess
import textwrap
import zipfile
from pathlib import Path

import pytest
from kazoo.client import KazooClient

from consensus_lab.zookeeper.client import ConnectionLoss
from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.recipes.locks import Lock
from consensus_lab.zookeeper.teaching.widgets.sessions import listing_run
from tests.conftest import missing, needs
from tests.patience import PATIENCE
from tests.site.chapters.printed_examples import both, says, without_comments
from tests.zookeeper.serve.serving import serving

PAGE = "in-practice"
TWINS = re.compile(
    r'```java title="(\S+)"\n(.*?)    ```\n.*?```python\n(.*?)    ```\n\n```text\n(.*?)```',
    re.DOTALL,
)
PROGRAMS = {name: rest for name, *rest in TWINS.findall(both(PAGE)[0])}
JARS = Path("/usr/share/java")
CURATOR = JARS / "curator-recipes.jar"


def test_both_editions_have_the_same_three_programs():
    english, chinese = (TWINS.findall(without_comments(text)) for text in both(PAGE))
    assert english == chinese
    assert len(english) == both(PAGE)[0].count("```java") == both(PAGE)[0].count("```python") == 3


@pytest.mark.parametrize("name", PROGRAMS)
def test_the_python_program_prints_what_the_page_shows(name, tmp_path, capsys):
    _, program, output = PROGRAMS[name]
    with serving(tmp_path) as server:
        exec(textwrap.dedent(program).replace(":2181", f":{server.port}"), {})
    assert capsys.readouterr().out == output


def need_curator():
    if not CURATOR.exists():
        missing("needs Curator's recipes: apt install libcurator-recipes-java")


def class_path(program):
    """The class path that the page gives for a Java program."""
    jars = re.search(r"^java -cp (\S+)", both(PAGE)[0], re.MULTILINE)[1].replace("$J", str(JARS))
    jars += f":{CURATOR}" if "curator" in program else ""
    return jars


@pytest.mark.soak(in_ci=["Locked.java"], covering="Curator on top of Apache's client, with the longest class path")
@pytest.mark.parametrize("name", PROGRAMS)
def test_the_java_program_prints_the_same(name, tmp_path):
    need_curator()
    needs("javac")
    program, _, output = PROGRAMS[name]
    jars = class_path(program)
    with serving(tmp_path) as server:
        (tmp_path / name).write_text(program.replace(":2181", f":{server.port}"), "utf-8")
        command = [needs("java"), "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", jars, str(tmp_path / name)]
        done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False)
    assert (done.returncode, done.stdout) == (0, output), done.stderr


@pytest.mark.long
def test_curator_has_the_recipes_of_the_table():
    need_curator()
    table = both(PAGE)[0].partition("| to do this |")[2].partition("\n\n")[0]
    named = {name for row in table.splitlines()[2:] for name in re.findall(r"`(\w+)`", row.split("|")[2])}
    with zipfile.ZipFile(CURATOR) as jar:
        assert named
        assert named <= {Path(name).stem for name in jar.namelist()}


@pytest.mark.parametrize(("program", "fatal"), [("once", [12]), ("hasty", [8]), ("patient", [])])
def test_each_mistake_has_its_own_fatal_outage(program, fatal):
    assert [seconds for seconds in (4, 8, 12) if not listing_run(program, seconds)[-1].node_exists] == fatal


def test_a_large_write_loses_the_connection_and_kazoos_lock_overlooks_curators(tmp_path):
    async def story(port):
        async with asyncio.timeout(PATIENCE), connect(f"127.0.0.1:{port}") as zk:
            await zk.create("/lock/_c_1-lock-", sequence=True, makepath=True)
            assert not await Lock(zk, "/lock").acquire(blocking=False)
            kazoo = KazooClient(f"127.0.0.1:{port}")
            kazoo.start(PATIENCE)
            try:
                assert not kazoo.Lock("/lock", extra_lock_patterns=["-lock-"]).acquire(blocking=False)
                assert kazoo.Lock("/lock").acquire(blocking=False)
            finally:
                kazoo.stop()
                kazoo.close()
            with pytest.raises(ConnectionLoss):
                await zk.create("/large", bytes(2_000_000))

    with serving(tmp_path) as server:
        asyncio.run(story(server.port))
    assert says(PAGE, "2 MB", "`-lock-`")
