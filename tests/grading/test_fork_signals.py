"""The grader signals only the group of its own fork, whatever arrives on the pipe. These tests send no signal."""

import os
import subprocess

import pytest

from consensus_lab.grading.runner.warm_process import KILLED, Fork, can_fork

pytestmark = pytest.mark.skipif(not can_fork(), reason="only Linux forks for a grading")
OWN_GROUP = 4321


@pytest.fixture(autouse=True)
def signaled(monkeypatch):
    targets = []
    for name in ("kill", "killpg"):
        monkeypatch.setattr(os, name, lambda target, _: targets.append(target))
    monkeypatch.setattr(os, "getpgrp", lambda: OWN_GROUP)
    return targets


@pytest.fixture
def pipe():
    reading, writing = os.pipe()
    with open(reading, "rb", buffering=0) as answers, open(writing, "wb", buffering=0) as warm_process:
        yield answers, warm_process


@pytest.mark.parametrize(
    ("printed", "targets", "code"),
    [
        (b"<forked 14298>\n<ended 1>\n", [14298], 1),
        (b"environment loaded\n1\n<forked 14298>\n0\n<ended -9>\n", [14298], -9),
        (b"no line end<forked 14298>\n<ended 0>\n", [14298], 0),
        (b"1", [], KILLED),
        (b"1\n", [], KILLED),
        (b"<forked 14", [], KILLED),
        (b"<forked 14<ended 0>\n", [], 0),
        (b"<ended 1>\n", [], 1),
        (b"<forked 1>\n<ended 0>\n", [], 0),
        (b"<forked 0>\n<ended 0>\n", [], 0),
        (b"<forked -7>\n<ended 0>\n", [], 0),
        (b"<forked %d>\n<ended 0>\n" % OWN_GROUP, [], 0),
        (b"<forked 99999999999999999999>\n<ended 0>\n", [], 0),
    ],
)
def test_only_a_whole_id_of_another_group_is_signaled(printed, targets, code, pipe, signaled):
    answers, warm_process = pipe
    warm_process.write(printed)
    warm_process.close()
    fork = Fork(answers)
    fork.end()
    assert (signaled, fork.returncode) == (targets, code)


def test_other_output_is_no_exit_code_and_does_not_outlast_the_timeout(pipe):
    answers, warm_process = pipe
    warm_process.write(b"<forked 14298>\n1\nhalf a line")
    fork = Fork(answers)
    with pytest.raises(subprocess.TimeoutExpired):
        fork.wait(timeout=0)
    warm_process.write(b"<ended 0>\n")
    assert fork.wait(timeout=0) == 0
