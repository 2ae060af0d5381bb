"""A search stops before it fills the machine, and no advice names a search that would."""

import shlex
import sys
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import psutil
import pytest
from click.testing import CliRunner, Result

from consensus_lab.check import Budget, NotProved, explore
from consensus_lab.check.engine import bounds, memory, search
from consensus_lab.check.engine.memory import MEGABYTE
from consensus_lab.check.engine.select_engine import available_cores
from consensus_lab.cli import main
from consensus_lab.cli.sweep import search_limits
from consensus_lab.course.sweep import kinds
from consensus_lab.protocols import two_phase_commit

GIGABYTE = 1_000 * MEGABYTE
SMALL_SEARCH = "two-phase-commit --cast participants=1 --crashes 1"


def invoke(line: str) -> Result:
    return CliRunner().invoke(main, shlex.split(line))


def pretend(monkeypatch: pytest.MonkeyPatch, *, machine: int | None, used: int) -> None:
    """Let the machine have this many megabytes, of which each search seems to use this many."""
    monkeypatch.setattr(memory, "machine_memory", lambda: machine and machine * MEGABYTE)
    monkeypatch.setattr(search, "memory_in_use", lambda: used * MEGABYTE)
    monkeypatch.setattr(kinds, "memory_in_use", lambda: 0)
    monkeypatch.setattr("consensus_lab.check.walks.USUAL_TURN", 0.0)  # The walks would only cost time here.
    monkeypatch.setattr("consensus_lab.check.walks.SHARE_OF_TIME", 0.0)


def pretend_groups(monkeypatch: pytest.MonkeyPatch, folder: Path, groups: str, limits: dict[str, object]) -> None:
    """Put this process into control groups that have these files."""
    for name, text in {"groups": groups, **limits}.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(f"{text}\n" if text else "", encoding="utf-8")
    monkeypatch.setattr(memory, "_OWN_CGROUPS", folder / "groups")
    monkeypatch.setattr(memory, "_CGROUP_FOLDER", folder)


# -- the machine's memory ----------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("groups", "limits", "expected"),
    [
        ("", {}, 8),
        ("0::/", {"memory.max": 2 * GIGABYTE}, 2),
        ("0::/", {"memory.max": 64 * GIGABYTE}, 8),
        ("0::/class/ada", {"class/ada/memory.max": "max", "class/memory.max": 3 * GIGABYTE}, 3),
        ("5:cpu:/other\n4:memory:/docker/f00\n0::/", {"memory/memory.limit_in_bytes": GIGABYTE}, 1),
        ("0::/", {"memory.max": "max", "memory.high": 2 * GIGABYTE}, 2),
    ],
    ids=["no groups", "a container", "a generous container", "an outer group", "version 1", "throttled"],
)
def test_the_lowest_limit_of_a_container_counts(
    groups: str, limits: dict[str, object], expected: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    pretend_groups(monkeypatch, tmp_path, groups, limits)
    monkeypatch.setattr(psutil, "virtual_memory", lambda: SimpleNamespace(total=8 * GIGABYTE))
    assert memory.machine_memory() == expected * GIGABYTE


@pytest.mark.parametrize(
    ("groups", "limits", "expected"),
    [
        ("", {}, 8),
        ("0::/", {"cpu.max": "max 100000"}, 8),
        ("0::/", {"cpu.max": "50000 100000"}, 1),
        ("0::/", {"cpu.max": "6400000 100000"}, 8),
        ("0::/class/ada", {"class/ada/cpu.max": "400000 100000", "class/cpu.max": "250000 100000"}, 3),
        ("5:cpu,cpuacct:/docker/f00", {"cpu/cpu.cfs_quota_us": 200000, "cpu/cpu.cfs_period_us": 100000}, 2),
        ("5:cpu,cpuacct:/", {"cpu/cpu.cfs_quota_us": -1, "cpu/cpu.cfs_period_us": 100000}, 8),
    ],
)
def test_the_lowest_quota_of_a_container_limits_the_cores(
    groups: str, limits: dict[str, object], expected: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    pretend_groups(monkeypatch, tmp_path, groups, limits)
    monkeypatch.setattr("os.sched_getaffinity", lambda _: range(8), raising=False)
    assert available_cores() == expected


def test_this_system_tells_its_memory_and_our_part_of_it() -> None:
    assert MEGABYTE < memory.memory_in_use() < (memory.machine_memory() or 0)


def test_on_macos_the_footprint_counts(monkeypatch: pytest.MonkeyPatch) -> None:
    def get_usage(_pid: int, _version: int, usage: Any) -> int:
        usage[72:80] = (16 * GIGABYTE).to_bytes(8, "little")
        return 0

    monkeypatch.setattr(memory, "sys", type("Sys", (), {"platform": "darwin"}))
    monkeypatch.setattr(memory, "_macos_function", {"proc_pid_rusage": get_usage}.get)
    assert memory.memory_in_use() == 16 * GIGABYTE


def test_a_browser_has_no_known_memory(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(memory, "sys", type("Sys", (), {"platform": "emscripten"}))
    monkeypatch.setitem(sys.modules, "psutil", None)  # Importing it fails there.
    assert memory.usable_megabytes() is None
    assert memory.memory_in_use() == 0


# -- check -------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("arguments", [SMALL_SEARCH, "election"], ids=["options", "a default search with --states"])
def test_check_stops_at_three_quarters_and_names_the_option(arguments: str, monkeypatch: pytest.MonkeyPatch) -> None:
    pretend(monkeypatch, machine=1_000, used=750)
    shown = invoke(f"check {arguments}")
    assert shown.exit_code == 3
    assert "ended by: the limit of 750 MB of memory" in shown.output
    assert "unless you set --memory" in shown.output
    assert "To search further" not in shown.output


@pytest.mark.parametrize(("machine", "option"), [(1_000, "--states 9999"), (1_000, "--memory 900"), (None, "")])
def test_the_users_own_limit_replaces_the_default(
    machine: int | None, option: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    pretend(monkeypatch, machine=machine, used=800)
    assert invoke(f"check {SMALL_SEARCH} {option}").exit_code == 0


def test_explore_has_no_default_limit_but_advises_no_search_that_cannot_fit(monkeypatch: pytest.MonkeyPatch) -> None:
    pretend(monkeypatch, machine=1_000, used=800)
    cast = two_phase_commit.cast(1)
    explore(cast, crashes=1).always()
    with pytest.raises(NotProved) as refused:
        explore(cast, crashes=1, states=10).always()
    assert not any("states=" in note for note in refused.value.__notes__)


@pytest.mark.parametrize("order", ["breadth", "walks"])
def test_check_says_that_a_larger_search_would_not_fit(order: str, monkeypatch: pytest.MonkeyPatch) -> None:
    pretend(monkeypatch, machine=1_000, used=400)
    shown = invoke(f"check {SMALL_SEARCH} --states 10 --order {order}")
    assert "would not fit into this machine's memory" in shown.output
    assert "To search further" not in shown.output


def test_numpy_does_not_copy_a_level_for_which_there_is_no_room(monkeypatch: pytest.MonkeyPatch) -> None:
    pretend(monkeypatch, machine=None, used=0)
    monkeypatch.setattr(bounds, "memory_in_use", lambda: 100 * MEGABYTE - 1)
    with pytest.raises(NotProved, match="the limit of 100 MB of memory"):
        explore(two_phase_commit.cast(1), engine="numpy", memory=100).always()


@pytest.mark.parametrize(
    ("limit", "states", "used", "advice"),
    [
        ("states", 100, 1_000, 500),
        ("states", 100, 1_770, 300),
        ("states", 100, 3_100, None),
        ("seconds", 10, 1_770, 30),
        ("seconds", 10, 3_100, None),
        ("seconds", 80, 3_100, 50),  # The limit of 100 states ends the longer search in time.
        ("memory", 10, 2_000, 4_000),
        ("memory", 10, 4_000, 6_000),
        ("memory", 10, 5_900, None),
    ],
)
def test_the_advised_search_fits_into_eight_gigabytes(
    limit: str, states: int, used: int, advice: int | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    pretend(monkeypatch, machine=8_000, used=used)
    budget = Budget(states=100, seconds=10, memory=used)
    stopped = {"states": budget.state_limit, "seconds": budget.time_limit, "memory": budget.memory_limit}[limit]
    assert budget.higher_limit(stopped, states, used * MEGABYTE) == (advice and (limit, advice))


# -- sweeps ------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(("searches", "megabytes"), [(9, 1_500), (2, 3_000)])
def test_the_workers_of_a_sweep_share_the_memory(
    searches: int, megabytes: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    pretend(monkeypatch, machine=8_000, used=0)
    monkeypatch.setattr("consensus_lab.check.engine.select_engine.available_cores", lambda: 4)
    options = {"workers": 4, "scheduler": "", "states": 100, "seconds": 10, "memory": None}
    assert kinds._budget_of_search(search_limits(options, searches)).memory == megabytes


def test_a_sweep_names_the_option_and_obeys_it(monkeypatch: pytest.MonkeyPatch) -> None:
    pretend(monkeypatch, machine=1_000, used=750)
    shown = invoke(f"sweep bounds {SMALL_SEARCH} --workers 1")
    assert shown.exit_code == 3
    assert "750 MB of memory, which --memory sets" in " ".join(shown.output.split())
    assert invoke(f"sweep bounds {SMALL_SEARCH} --workers 1 --memory 900").exit_code == 0


def test_the_memory_that_an_earlier_search_has_left_does_not_end_the_next(monkeypatch: pytest.MonkeyPatch) -> None:
    pretend(monkeypatch, machine=1_000, used=760)
    monkeypatch.setattr(kinds, "memory_in_use", lambda: 760 * MEGABYTE)
    monkeypatch.setattr(kinds.gc, "collect", lambda: 0)
    assert invoke(f"sweep bounds {SMALL_SEARCH} --workers 1").exit_code == 0
