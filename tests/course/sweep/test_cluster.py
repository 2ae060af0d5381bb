"""A sweep on dask.distributed: a real scheduler and real workers on loopback, of which one is killed midway."""

import importlib.util
import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

import pytest

from consensus_lab.course.sweep import Sweep, Work
from consensus_lab.course.sweep.cluster import Certificates, Cluster, is_loopback
from consensus_lab.course.sweep.kinds import common_row
from consensus_lab.language.bad_input import BadInput
from tests.conftest import missing, needs

pytestmark = pytest.mark.long

SEEDS = Work("seeds", common_row("two-phase-commit", "participants=2"))


@pytest.fixture(autouse=True)
def distributed() -> None:
    if importlib.util.find_spec("distributed") is None:
        missing("needs dask.distributed: pip install -e '.[test]'")


@contextmanager
def started(*words: str, saying: str, cwd: Path) -> Iterator[tuple[subprocess.Popen[str], str]]:
    """A program of dask, once it has said this, with what that matched; ended when the test is."""
    program = [sys.executable, "-m", "distributed.cli.dask_" + words[0], *words[1:]]
    with subprocess.Popen(
        program, cwd=cwd, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True
    ) as running:
        try:
            assert running.stderr is not None
            found = next((match for line in running.stderr if (match := re.search(saying, line))), None)
            assert found, f"dask {words[0]} ended before it said {saying}"
            yield running, found[1]
        finally:
            running.kill()


@contextmanager
def scheduler(cwd: Path, *security: str) -> Iterator[str]:
    local = ("--host", "127.0.0.1", "--port", "0", "--no-dashboard", "--no-show", *security)
    with started("scheduler", *local, saying=r"Scheduler at:\s+(t\w+://\S+)", cwd=cwd) as (_, address):
        yield address


@contextmanager
def worker(address: str, cwd: Path, *security: str) -> Iterator[subprocess.Popen[str]]:
    words = (address, "--host", "127.0.0.1", "--no-nanny", "--nthreads", "1", "--no-dashboard", *security)
    with started("worker", *words, saying=r"Registered to:\s+(\S+)", cwd=cwd) as (running, _):
        yield running


def self_signed(folder: Path) -> tuple[str, str]:
    """A key and its certificate."""
    key, certificate = str(folder / "key.pem"), str(folder / "certificate.pem")
    make = [needs("openssl"), "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
    make += ["-subj", "/CN=lab", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate]
    subprocess.run(make, check=True, capture_output=True)
    return key, certificate


@pytest.mark.soak_only(ci_runs="test_a_cluster_started_by_the_sweep_ends_with_it", cases=["tls"])
@pytest.mark.parametrize("protocol", ["tls", "tcp"])
def test_a_worker_that_is_killed_midway_loses_nothing(tmp_path: Path, protocol: str) -> None:
    security, certificates = (), None
    if protocol == "tls":
        key, certificate = self_signed(tmp_path)
        security = ("--tls-ca-file", certificate, "--tls-cert", certificate, "--tls-key", key)
        certificates = Certificates(certificate, certificate, key)
    with (
        scheduler(tmp_path, "--protocol", protocol, *security) as address,
        worker(address, tmp_path, *security) as first,
        worker(address, tmp_path, *security),
    ):
        assert address.startswith(f"{protocol}://")
        finished = []

        def kill_the_first(sweep: Sweep) -> None:
            finished.append(sweep.batches)
            if len(finished) == 3:
                os.kill(first.pid, signal.SIGKILL)

        cluster = Cluster(address, certificates=certificates)
        sweep = Sweep(SEEDS, cluster).run(range(1, 61), batch=2, tell=kill_the_first)
        assert first.wait(timeout=30) == -signal.SIGKILL
    assert sweep.complete
    assert (sweep.tally.done, sweep.batches) == (60, 30)
    assert sweep.tally.counters["survived"] == 60


@patch.dict(os.environ)  # dask sets variables for its workers in the process that starts them
def test_a_cluster_started_by_the_sweep_ends_with_it() -> None:
    sweep = Sweep(SEEDS, Cluster(workers=1)).run(range(1, 5))
    assert sweep.tally.counters["survived"] == 4


def test_an_unreachable_scheduler_is_reported_in_a_sentence(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("consensus_lab.course.sweep.cluster.PATIENCE", 1)
    with pytest.raises(BadInput, match=r"the scheduler tcp://127\.0\.0\.1:9 cannot be used"):
        Sweep(SEEDS, Cluster("tcp://127.0.0.1:9")).run([1])


def test_another_machine_is_spoken_to_over_tls_or_not_at_all() -> None:
    with pytest.raises(BadInput, match="a scheduler runs any code that reaches it: use TLS"):
        Cluster("tcp://192.0.2.1:8786")
    with pytest.raises(BadInput, match="certificates need a scheduler at tls:"):
        Cluster("tcp://192.0.2.1:8786", certificates=Certificates("ca.pem", "cert.pem", "key.pem"))
    assert str(Cluster("tls://192.0.2.1:8786", certificates=Certificates("ca.pem", "cert.pem", "key.pem")))


@pytest.mark.parametrize(
    ("address", "here"),
    [
        ("tcp://127.0.0.1:8786", True),
        ("tcp://[::1]:8786", True),
        ("localhost:8786", True),
        ("tcp://localhost.example.org:8786", False),
        ("tcp://192.0.2.1:8786", False),
        ("tls://scheduler:8786", False),
    ],
)
def test_which_addresses_are_this_machine(address: str, here: bool) -> None:
    assert is_loopback(address) is here
