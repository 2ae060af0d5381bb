"""Runs a test in a network namespace, where it may listen on every address without opening a port to any network."""

import functools
import os
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

INSIDE = "TEST_HAS_OWN_NETWORK"
HOSTS = ("10.0.0.1", "10.0.0.2", "10.0.0.3")
"""The addresses that the namespace has besides loopback."""
SETUP = " && ".join(["ip link set lo up", *(f"ip address add {host}/32 dev lo" for host in HOSTS), 'exec "$@"'])
ENTER = ("unshare", "--map-root-user", "--net", "sh", "-c", SETUP, "sh")


def in_own_network[**Arguments](test: Callable[Arguments, None]) -> Callable[Arguments, None]:
    """Let another pytest, in a new namespace, run this test."""

    @functools.wraps(test)
    def run(*args: Arguments.args, **kwargs: Arguments.kwargs) -> None:
        if INSIDE in os.environ:
            test(*args, **kwargs)
            return
        if not shutil.which("unshare") or subprocess.run([*ENTER, "true"], capture_output=True, check=False).returncode:
            pytest.skip("needs a network namespace, which this machine does not allow")
        name = os.environ["PYTEST_CURRENT_TEST"].removesuffix(" (call)")
        environment = {key: value for key, value in os.environ.items() if not key.startswith("PYTEST_")}
        done = subprocess.run(
            [*ENTER, sys.executable, "-m", "pytest", "-n0", "-q", "-p", "no:cacheprovider", name],
            env=environment | {INSIDE: "1"},
            cwd=Path(__file__).parents[1],
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr
        if "1 passed" not in done.stdout:
            pytest.skip(done.stdout)

    return run
