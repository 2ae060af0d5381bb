"""Runs a trial, which is a test on real servers, in a process of its own. The grader's limits do not apply there.

The grader calls `outcome_of`, which starts the trial's program. That program calls `begin_trial` and `judge_and_end`,
and prints one `TrialOutcome` as JSON. It stops its servers early when its input is closed, which also happens when the
grader is killed.
"""

import json
import logging
import os
import shutil
import subprocess
import sys
import threading
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryFile, mkdtemp
from typing import NamedTuple, NoReturn

from consensus_lab.grading.findings import NotJudged, NotWritten, Refuted
from consensus_lab.grading.judged import tally
from consensus_lab.grading.runner.process_limits import no_limits
from consensus_lab.installation import python_command
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.catalogue import choose as choose_language
from consensus_lab.language.sentences import tr
from consensus_lab.net.platforms.processes import follow_input, start_apart, wait_for
from consensus_lab.zookeeper.serve.faults.child import END_WITHIN, Child

ENSEMBLE_SIZE = 3
TRIAL_TIME_LIMIT = 500.0
"""The most seconds that a trial may take. The grader itself waits a little longer for a result."""
PORT_TAKEN = 3
"""The exit code of a trial if another program has taken one of its ports. The trial is then started again."""
TRIES = 3
"""How often a trial is started at most."""


class TrialOutcome(NamedTuple):
    """The result of a trial."""

    wrong: str  # what went wrong; empty if the student's code has passed
    is_unwritten: bool  # whether it failed because a rule is not written yet
    counts: dict[str, int]  # what the code has survived, for the grader's tally


class Failed(Exception):
    """A requirement is violated, or the servers make no progress. The message says how."""


class PortTaken(Exception):
    """Another program has taken a port of the servers. That is not the student's fault."""


def outcome_of(program: str, arguments: Sequence[str]) -> TrialOutcome:
    """Run the trial in the module named `program`. Raises NotJudged if it ends without an outcome."""
    for _ in range(TRIES):
        code, last_line = _run(python_command("-m", program, *arguments, with_working_folder=True))
        if code != PORT_TAKEN:
            break
    if code == 0:
        return TrialOutcome(*json.loads(last_line))
    raise NotJudged(tr("The test on real servers could not be finished: {reason}", reason=last_line))


def passes(program: str, arguments: Sequence[str]) -> None:
    """Run the test on real servers in the module `program`, and fail unless the student's code passes it.

    After a success, add the survived faults to the grader's summary. Raises Refuted, NotWritten and NotJudged.
    """
    __tracebackhide__ = True
    outcome = outcome_of(program, arguments)  # `outcome.wrong` is the reason for a failure, or empty
    if outcome.wrong and outcome.is_unwritten:
        raise NotWritten(outcome.wrong)
    if outcome.wrong:
        raise Refuted(outcome.wrong)
    tally.update(outcome.counts)


def _run(command: Sequence[str]) -> tuple[int | None, str]:
    """Run a trial's program. Returns its exit code and its last line of output, or None and a reason if it hangs."""
    with TemporaryFile() as output:
        # `start_apart` is a `Popen` that Ctrl-C does not reach. Leaving its block closes the program's input, which
        # makes the program end.
        with start_apart(command, stdin=subprocess.PIPE, stdout=output, stderr=output) as process:
            has_ended = wait_for(process, TRIAL_TIME_LIMIT)
            if not has_ended:
                # First close its input and wait, because only the program itself can stop Apache's servers.
                with suppress(subprocess.TimeoutExpired):
                    process.communicate(timeout=END_WITHIN)
                process.kill()  # It may be stuck in a call that never returns, and so never read its input.
                return None, tr("it had not finished after {seconds:g} seconds", seconds=TRIAL_TIME_LIMIT)
        output.seek(0)
        lines = output.read().decode(errors="replace").splitlines()
        last_line = lines[-1] if lines else ""
        return process.returncode, last_line


def begin_trial() -> Path:
    """Set up the program's process, and return a new folder for its servers."""
    no_limits()  # lifts the limits on memory and CPU time that this process has inherited from the grader
    choose_language()
    logging.disable()
    os.environ["PYTHONBREAKPOINT"] = "0"  # Nobody could answer a debugger's prompt here, or in the servers.
    return Path(mkdtemp(prefix="ensemble-"))


def last_line_of(server: Child) -> str:
    """Return the last output of a server that has stopped by itself. Raises PortTaken if its port was the reason."""
    line = server.last_line()
    if "cannot listen on" in line:
        raise PortTaken(line)
    return line


def judge_and_end(judge: Callable[[], TrialOutcome], kill: Callable[[], None], folder: Path) -> NoReturn:
    """Call `judge` and print its outcome as JSON. Then `kill` the servers, remove their folder and end the process.

    The same cleanup happens early if the input ends, which means that the grader has gone. Clients in other threads may
    wait for the servers forever, so the process ends without waiting for those threads.
    """
    ending = threading.Lock()  # The thread that reads the input may call `end` at the same time.

    def end(code: int) -> NoReturn:
        with ending:
            kill()
            shutil.rmtree(folder, ignore_errors=True)
            os._exit(code)

    follow_input(on_end=lambda: end(1))
    code = 1
    try:
        print(json.dumps(judge()), flush=True)
        code = 0
    except (Exception, TimeLimit) as error:
        print(f"{type(error).__name__}: {error}", file=sys.stderr, flush=True)
        code = PORT_TAKEN if isinstance(error, PortTaken) else 1
    finally:
        end(code)
