"""`pip install` is enough: with the wheel and the packages that it requires, one can play, learn and grade.

The wheel is built and installed without a download: the packages that it requires are linked from the environment that
runs these tests, and no others.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import venv
import zipfile
from collections.abc import Callable, Iterator
from importlib.metadata import Distribution, distributions
from pathlib import Path

import pytest
from hatchling.builders.wheel import WheelBuilder
from packaging.requirements import Requirement

from consensus_lab import __version__
from tests.conftest import REPO, needs
from tests.cpu_time import meter
from tests.project.compatibility.environments import built_wheel
from tests.site.local_server import fetch, local_site

pytestmark = pytest.mark.long

Run = Callable[..., subprocess.CompletedProcess[str]]


def pip(*arguments: str | Path) -> None:
    command = [sys.executable, "-m", "pip", *map(str, arguments)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done.stderr


@pytest.fixture(scope="module")
def wheel(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The wheel of this working tree."""
    return built_wheel(tmp_path_factory)


@pytest.fixture(scope="module")
def fresh(wheel: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A new environment that holds the wheel and what it requires."""
    return environment_with(wheel, tmp_path_factory.mktemp("fresh"), "consensus-lab")


def environment_with(wheel: Path, folder: Path, *packages: str) -> Path:
    """Make an environment that holds the wheel, these packages, and what these packages require."""
    venv.create(folder, symlinks=True)
    pip("--python", folder / "bin" / "python", "install", "--quiet", "--no-compile", "--no-deps", "--no-index", wheel)
    site_packages = next(folder.glob("lib/python3.*/site-packages"))
    for package in packages:
        for distribution in required(Requirement(package), path=[str(site_packages), *sys.path]):
            if distribution.metadata["Name"] != "consensus-lab":
                link(distribution, site_packages)
    return folder


def required(requirement: Requirement, path: list[str]) -> Iterator[Distribution]:
    """The package itself and all that it requires, found on `path`."""
    distribution = next(iter(distributions(name=requirement.name, path=path)))
    yield distribution
    for line in distribution.requires or ():
        needed = Requirement(line)
        if needed.marker is None or any(needed.marker.evaluate({"extra": x}) for x in requirement.extras or {""}):
            yield from required(needed, path)


def link(distribution: Distribution, site_packages: Path) -> None:
    """Make the files and folders of an installed package appear in another environment."""
    for name in {file.parts[0] for file in distribution.files or ()} - {"..", "__pycache__"}:
        if not (site_packages / name).exists():
            (site_packages / name).symlink_to(distribution.locate_file(name))


def test_grading_tools_come_with_the_package_and_test_tools_do_not(run: Run):
    """Else the tests below would prove nothing."""
    assert run("python", "-c", "import hypothesis, pytest, textual").returncode == 0
    assert run("python", "-c", "import xdist").returncode == 1


@pytest.fixture
def run(fresh: Path, tmp_path: Path) -> Run:
    """Run a program of the new environment in an empty folder that is also its home."""
    (tmp_path / "empty").mkdir()

    def run(program: str, *arguments: str) -> subprocess.CompletedProcess[str]:
        command = [str(fresh / "bin" / program), *arguments]
        return subprocess.run(
            command, cwd=tmp_path / "empty", env=home(tmp_path), capture_output=True, text=True, timeout=60, check=False
        )

    return run


def home(folder: Path) -> dict[str, str]:
    """The environment of somebody who has nothing but this folder."""
    return {"HOME": str(folder), "PATH": os.environ["PATH"], "TERM": "dumb", "LANG": "C.UTF-8"}


@pytest.fixture
def shown(fresh: Path, tmp_path: Path) -> Iterator[Callable[[str, str], str]]:
    """Open a program of the new environment in a terminal, and wait until it shows a text; what is on the screen."""
    tmux = needs("tmux")
    with tempfile.TemporaryDirectory(prefix="pane") as folder:
        server = [tmux, "-S", f"{folder}/socket", "-f", os.devnull]

        def ask(*command: str) -> str:
            told = subprocess.run(
                [*server, *command], env=home(tmp_path), capture_output=True, text=True, timeout=30, check=False
            )
            return told.stdout + told.stderr

        def shown(command: str, text: str) -> str:
            ask("new-session", "-d", "-x", "120", "-y", "40", "-c", str(tmp_path / "empty"), f"{fresh}/bin/{command}")
            patience = time.monotonic() + 60
            while text not in (screen := ask("capture-pane", "-p")) and time.monotonic() < patience:
                assert "no server" not in screen, f"{command} has ended"
                time.sleep(0.1)
            return screen

        yield shown
        server_pid = ask("display-message", "-p", "#{pid}").strip()
        if server_pid.isdigit():
            meter.charge_daemon(int(server_pid))
        ask("kill-server")


def test_the_wheel_holds_everything_that_the_repository_would_lend(wheel: Path):
    held = set(zipfile.ZipFile(wheel).namelist())
    package = {str(path.relative_to(REPO)) for path in shipped(REPO / "consensus_lab")}
    lessons = {str("consensus_lab/_lessons" / path.relative_to(REPO / "lessons")) for path in shipped(REPO / "lessons")}
    pages = {str("consensus_lab/_site" / path.relative_to(REPO / "site")) for path in shipped(REPO / "site")}
    pages = {name for name in pages if not name.startswith("consensus_lab/_site/site/")}  # what mkdocs has built
    assert package | lessons | pages <= held
    assert any(name.endswith("/exercise.py") for name in lessons)


def test_the_site_needs_no_further_installation(fresh: Path, tmp_path: Path):
    environment = home(tmp_path) | {"CONSENSUS_LAB_MIRROR": "off", "CONSENSUS_LAB_LANG": "zh", "PATH": ""}
    with local_site([fresh / "bin" / "consensus-lab"], environment, tmp_path) as address:
        assert 'id="story-one-acceptor"' in fetch(address + "paxos.html")
        lesson = fetch(address + "zh/lesson-ping.html")
        fetch(address + "laboratory/editor.js")
    assert "实验" in lesson
    assert f'data-program="{fresh}/bin/consensus-lab"' in lesson
    assert re.findall("jieba|plain text area", (tmp_path / "site.log").read_text("utf-8")) == []


WITH_FEW_PACKAGES = """
from importlib.util import find_spec

import pytest
from kazoo.client import KazooClient


def test_the_libraries_of_the_course_are_absent():
    assert not any(map(find_spec, ["click", "hypothesis", "numpy", "platformdirs", "polib", "psutil", "rich"]))


@pytest.mark.parametrize("fixture", ["zookeeper", "zookeeper_ensemble"])
def test_a_session_expires(request, fixture):
    servers = request.getfixturevalue(fixture)
    zk = KazooClient(servers.hosts, timeout=60, command_retry={"max_tries": -1})
    zk.start(120)
    assert "os.memory.max=" in zk.command(b"envi")
    zk.create("/mine", ephemeral=True)
    servers.expire_session(zk)
    assert zk.retry(zk.exists, "/mine") is None
    zk.stop()
    zk.close()
"""


def test_the_fixtures_need_only_pytest_and_kazoo(wheel: Path, tmp_path: Path):
    """The guide installs them with --no-deps. Translations need more libraries, so this project's locale is Chinese."""
    for folder in ("pages", "zh"):
        assert "pip install --no-deps" in (REPO / "site" / folder / "testing.md").read_text("utf-8")
    python = environment_with(wheel, tmp_path / "venv", "pytest", "kazoo") / "bin" / "python"
    (tmp_path / "test_mine.py").write_text(WITH_FEW_PACKAGES, "utf-8")
    command = [python, "-m", "pytest", "-q", "test_mine.py"]
    variables = home(tmp_path) | {"LANG": "zh_CN.UTF-8"}
    done = subprocess.run(command, cwd=tmp_path, env=variables, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "3 passed" in done.stdout


def test_the_output_of_mkdocs_stays_out_of_the_wheel(tmp_path: Path):
    for name in ("pyproject.toml", "README.md", "LICENSE"):
        shutil.copy(REPO / name, tmp_path)
    for name in ("consensus_lab/__init__.py", "site/mkdocs.yml", "site/site/index.html", "consensus_lab/site/build.py"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text('__version__ = "1"', "utf-8")
    held = {file.distribution_path for file in WheelBuilder(str(tmp_path)).recurse_included_files()}
    assert held == {"consensus_lab/__init__.py", "consensus_lab/site/build.py", "consensus_lab/_site/mkdocs.yml"}


def shipped(folder: Path) -> list[Path]:
    left_by_runs = {"__pycache__", ".consensus-lab"}
    return [path for path in folder.rglob("*") if path.is_file() and not left_by_runs & set(path.parts)]


def test_it_is_the_wheel_that_runs(run: Run, fresh: Path):
    said = run("python", "-c", "import consensus_lab; print(consensus_lab.__file__)")
    assert Path(said.stdout.strip()).is_relative_to(fresh)


def test_the_version_is_printed(run: Run):
    said = run("consensus-lab", "--version")
    assert (said.returncode, said.stderr) == (0, "")
    assert __version__ in said.stdout


def test_the_scenarios_are_listed(run: Run):
    listed = run("consensus-lab", "scenarios")
    assert (listed.returncode, listed.stderr) == (0, "")
    assert any(line.startswith("two-phase-commit/commits ") for line in listed.stdout.splitlines())


def test_a_scenario_runs(run: Run):
    ran = run("consensus-lab", "run", "two-phase-commit/commits")
    assert (ran.returncode, ran.stderr) == (0, "")


def test_a_lesson_is_graded_and_its_failure_opens_at_its_step(run: Run, shown: Callable[..., str], tmp_path: Path):
    started = run("consensus-lab", "learn", "start", "two-phase-commit")
    assert (started.returncode, started.stderr) == (0, "")
    assert (tmp_path / "empty" / "01_two_phase_commit" / "exercise.py").is_file()
    graded = run("consensus-lab", "grade", "01_two_phase_commit", "1", "--all")
    assert (graded.returncode, graded.stderr) == (1, "")
    assert "not written yet: CountingCoordinator.count_vote asks: " in graded.stdout
    command = re.search(r"Look at it: (consensus-lab play \S+ --step (\d+))$", graded.stdout, re.MULTILINE)
    assert command is not None
    step = f"step {command[2]}/{command[2]}"
    assert step in shown(f"{command[1]} --view steps", step)


def test_a_lesson_that_was_never_started_is_graded_as_it_was_shipped(run: Run, fresh: Path, tmp_path: Path):
    graded = run("consensus-lab", "grade", "two-phase-commit", "1")
    assert (graded.returncode, graded.stderr) == (1, "")
    assert "For a hint: consensus-lab learn hint 01_two_phase_commit 1" in graded.stdout
    assert "has not been started here" in graded.stdout
    assert "site-packages" not in graded.stdout
    assert list((tmp_path / "empty" / ".consensus-lab").glob("*.trace"))
    assert not list(fresh.glob("lib/python3.*/site-packages/consensus_lab/_lessons/*/.consensus-lab"))
