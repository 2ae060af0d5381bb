"""The fixtures `zookeeper` and `zookeeper_ensemble`, beside kazoo.testing with Apache's server.

Run: ``make bench ARGS=fixture``; it takes two minutes. $PARTS chooses, as in PARTS=unused.

    beside      from nothing to a connected kazoo client, and each further test with its own client    needs java
    alone       the same without a client, in real runs of pytest
    unused      what a run of pytest that uses no fixture pays for the installed wheel

All are medians, in ms by the clock, with compiled modules. With ``--markdown`` the tables are printed for the site.
"""

import importlib.util
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from statistics import median

from tests.conftest import REPO
from tests.tools.bench.zookeeper import markdown_line, plain_line
from tests.zookeeper.serve.apache import JAR

STARTS, RUNS = 5, 41
SIZES = {1: "one server", 3: "three servers"}
PYTEST = ("pytest", "_pytest", "pluggy", "iniconfig", "packaging", "pygments", "py")
TIMED = """
import json, pytest

TIMES = []

class Timer:
    def pytest_runtest_logreport(self, report):
        if report.when == "setup":
            TIMES.append(0.0)
        TIMES[-1] += report.duration

assert pytest.main(["-q", "-p", "no:cacheprovider", "test_it.py"], [Timer()]) == 0
print(json.dumps(TIMES))
"""


def main() -> None:
    chosen = tuple(os.environ.get("PARTS", "").split(","))
    for part in (beside, alone, unused):
        if part.__name__.startswith(chosen):
            with tempfile.TemporaryDirectory(prefix="fixture-bench-") as folder:
                part(Path(folder))
            print(flush=True)


def beside(folder: Path) -> None:
    if shutil.which("java") is None or not JAR.exists():
        print("beside: needs java and Apache ZooKeeper: apt install default-jre-headless zookeeper")
        return
    rows = {}
    for size, name in SIZES.items():
        (their_start, their_next), (start, next) = (
            first_and_further(["-m", "tests.tools.bench.fixture_runs", whose, str(size)], REPO)
            for whose in ("kazoo", "ours")
        )
        rows[f"{name}: first test"] = [f"{their_start:.0f}", f"{start:.0f}", f"{their_start / start:.1f}"]
        rows[f"{name}: further test"] = [f"{their_next:.1f}", f"{next:.1f}", f"{their_next / next:.1f}"]
    table("a test with a kazoo client, ms", ["kazoo", "ours", "ratio"], rows)
    print("kazoo.testing sleeps for 2,000 ms when it starts. It gives each test a chroot, and not an empty tree.")


def alone(folder: Path) -> None:
    rows = {}
    for fixture in ("zookeeper", "zookeeper_ensemble"):
        test = f"import pytest\n@pytest.mark.parametrize('n', range(100))\ndef test_it({fixture}, n): pass\n"
        (folder / "test_it.py").write_text(test)
        rows[fixture] = [f"{ms:.1f}" for ms in first_and_further(["-c", TIMED], folder)]
    table("a test with only the fixture, ms", ["first", "further"], rows)


def first_and_further(arguments: list[str], folder: Path) -> tuple[float, float]:
    """Run a program that prints the seconds of each of its tests. One more run before compiles the modules."""
    runs = [json.loads(python(arguments, folder).splitlines()[-1]) for _ in range(1 + STARTS)][1:]
    return 1000 * median(run[0] for run in runs), 1000 * median(each for run in runs for each in run[1:])


def unused(folder: Path) -> None:
    """Run one empty test in a Python that has only pytest, and in one that has our wheel, too."""
    only_pytest, ours, project = (folder / name for name in ("only_pytest", "ours", "project"))
    only_pytest.mkdir()
    for name in PYTEST:
        spec = importlib.util.find_spec(name)
        place = Path(spec.origin).parent if spec.submodule_search_locations else Path(spec.origin)
        (only_pytest / place.name).symlink_to(place)
    python(["-m", "hatchling", "build", "-t", "wheel", "-d", str(folder)], REPO)
    wheel = str(next(folder.glob("*.whl")))
    python(["-m", "pip", "install", "-q", "--no-deps", "--no-index", "--target", str(ours), wheel], folder)
    project.mkdir()
    (project / "test_it.py").write_text("def test_it(): pass\n")
    times: dict[str, list[float]] = {str(only_pytest): [], f"{only_pytest}{os.pathsep}{ours}": []}
    for _ in range(RUNS):
        for path, taken in times.items():
            began = time.perf_counter()
            python(["-S", "-m", "pytest", "-q"], project, PYTHONPATH=path)
            taken.append(1000 * (time.perf_counter() - began))
    without, with_ours = (median(taken) for taken in times.values())
    row = [f"{ms:.0f}" for ms in (without, with_ours, with_ours - without)]
    table("the wheel, unused, ms", ["without", "with it", "longer"], {"a run of pytest": row})


def python(arguments: list[str], folder: Path, **variables: str) -> str:
    environment = {key: value for key, value in os.environ.items() if key != "PYTHONDONTWRITEBYTECODE"} | variables
    done = subprocess.run([sys.executable, *arguments], cwd=folder, env=environment, capture_output=True, text=True)
    if done.returncode:
        sys.exit(done.stdout + done.stderr)
    return done.stdout


def table(heading: str, columns: list[str], rows: dict[str, list[str]]) -> None:
    line = markdown_line if "--markdown" in sys.argv else plain_line
    width = max(map(len, [heading, *rows]))
    print(line(heading.ljust(width), columns))
    if line is markdown_line:
        print(line("---", ["--:"] * len(columns)))
    for name, row in rows.items():
        print(line(name.ljust(width), row))


if __name__ == "__main__":
    main()
