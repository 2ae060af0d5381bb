"""Shares the evaluation of invariants in one search among several cores.

Invariants are Python code, which threads cannot run side by side, so the search forks helper processes. A helper knows
all that the search knew at the fork. It gets a list of *questions* through a pipe, each of which is a state to check.
It writes the answers, yes or no, into shared memory. The search works from the start of the list, and the helpers from
its end, until they meet.

A helper only saves time. The search never waits for an answer: it answers every question itself that is still open when
it gets there. So a helper can simply skip a question that raises an exception, for example because it is about a local
state that is newer than the helper. If the error is real, the search meets it itself, in the right order.

Helpers become less useful as the search finds new local states. When the search has lost as much time by that as new
helpers cost, it forks new ones. A search whose invariants are cheap never gets there, and so runs as on one core.

Helpers may also save less than they cost, for example if other programs keep the cores busy. Each time that happens,
the search waits much longer before the next fork. All times are processor time, so waiting for a core causes no fork.
"""

import mmap
import os
import signal
import time
import warnings
from collections.abc import Callable, Sequence
from contextlib import suppress
from multiprocessing.connection import Connection, Pipe

from consensus_lab.check.engine.memory import memory_in_use

FORK_SECONDS = 0.05
FORK_SECONDS_PER_BYTE = 1e-9
"""Forking helpers costs a fixed time, and more for each byte in use, because the first write to each page is slow."""
LEAST_SAVED_SHARE = 0.1
"""New helpers are forked only if they could have saved this share of all the time since the last fork. If invariants
take only a small part of the time, the slow writes after a fork cost more than helpers save.
"""
BACKOFF = 4
"""After helpers that saved less than they cost, the search must lose this many times as much before it forks again."""
FEWEST_QUESTIONS = 64
"""Fewer questions are not worth a message to a helper."""
MOST_QUESTIONS = 1 << 18
"""How many questions are open at a time. The shared memory has a slot for each."""
HELPER_TIME_LIMIT = 60
"""A busy helper ends by itself after this many seconds, in case the search was killed while an invariant loops."""


def _fork_cost() -> float:
    """Estimate the seconds that this process would lose by forking helpers now."""
    return FORK_SECONDS + FORK_SECONDS_PER_BYTE * memory_in_use()


class Helpers:
    """Computes ``question(state)`` for lists of states, in at most `workers` processes, including this one.

    The result of `version()` changes when an invariant reads a field that it has never read before. The main process
    must learn of that read, and would not if a helper answered. So such a helper ends, and leaves the question open.

    Each list is one round. In round r, a slot of the shared memory holds 2r for no and 2r + 1 for yes. A lower number
    is from an earlier round and means that there is no answer yet. So a late answer is never taken for a new one.
    """

    def __init__(self, question: Callable[[int], bool], version: Callable[[], int], workers: int) -> None:
        self._question = question
        self._version = version
        self._workers = workers if hasattr(os, "fork") else 1
        self._pipes: dict[int, Connection] = {}  # to each helper, by its process id
        self._lost_seconds = 0.0  # the time that up-to-date helpers would have saved since the last fork
        self._saved_seconds = 0.0  # the time that the present helpers have saved
        self._failed_forks = 0  # how many forks in a row, before the last one, have saved less than they cost
        self._last_fork_cost = 0.0  # in seconds
        self._last_fork_time = time.process_time()
        self._round = 0
        self._slots = memoryview(mmap.mmap(-1, 8 * MOST_QUESTIONS)).cast("q")  # integers of 8 bytes

    def answers(self, states: Sequence[int]) -> list[bool]:
        """Return ``question(state)`` for each of these states."""
        if self._workers == 1 or len(states) < FEWEST_QUESTIONS:
            return list(map(self._question, states))
        answers = []
        for start in range(0, len(states), MOST_QUESTIONS):
            answers += self._run_round(states[start : start + MOST_QUESTIONS])
        return answers

    def _run_round(self, states: Sequence[int]) -> list[bool]:
        """Compute the yes or no for each of these states, while the helper processes work on them from the other end.

        Each state has a slot in shared memory. It holds `code_for_no`, one more for yes, or less while it is open.
        """
        if self._is_worth_forking():
            self._fork()
        self._round += 1
        code_for_no = 2 * self._round
        self._send_questions(states, code_for_no)

        start_time = time.process_time()
        answered_here = 0
        slots = self._slots
        for position, state in enumerate(states):
            if slots[position] < code_for_no:  # no helper has answered it
                slots[position] = code_for_no + self._question(state)  # True adds 1, which gives the code for yes
                answered_here += 1

        self._account_for_round(len(states), answered_here, time.process_time() - start_time)
        return self._read_answers(states, code_for_no)

    def _account_for_round(self, asked: int, answered_here: int, seconds: float) -> None:
        """Add up the time that the helpers have saved, and the time that up-to-date ones would have saved beyond it."""
        seconds_per_answer = seconds / max(answered_here, 1)
        self._saved_seconds += (asked - answered_here) * seconds_per_answer
        fair_share = asked / self._workers
        if answered_here > fair_share:  # helpers skip the states that are newer than their fork
            self._lost_seconds += (answered_here - fair_share) * seconds_per_answer

    def _is_worth_forking(self) -> bool:
        """Return whether outdated or missing helpers have cost more time by now than it takes to fork new ones."""
        least_loss: float = _fork_cost() * BACKOFF ** self._count_failed_forks()
        seconds_since_fork = time.process_time() - self._last_fork_time
        return self._lost_seconds >= max(least_loss, LEAST_SAVED_SHARE * seconds_since_fork)

    def _count_failed_forks(self) -> int:
        """Return how many forks in a row, up to the last one, have so far saved less than they cost."""
        if self._saved_seconds >= self._last_fork_cost:
            return 0
        return self._failed_forks + 1

    def _send_questions(self, states: Sequence[int], code_for_no: int) -> None:
        """Deal the states out to the helpers in turn, from the last one backwards, each with its slot's position."""
        helper_count = len(self._pipes)
        for turn, pipe in enumerate(self._pipes.values()):
            positions = range(len(states) - 1 - turn, -1, -helper_count)
            its_states = [states[position] for position in positions]
            with suppress(OSError):  # the helper has ended
                pipe.send((code_for_no, positions, its_states))

    def _read_answers(self, states: Sequence[int], code_for_no: int) -> list[bool]:
        """Read the yes or no for each state from shared memory. `code_for_no` means no, and one more means yes.

        A lower code comes from a slow helper that was still working on an earlier list, so that state is checked again.
        """
        codes = self._slots[: len(states)].tolist()
        answers = []
        for state, code in zip(states, codes, strict=True):
            if code >= code_for_no:
                answers.append(code > code_for_no)
            else:
                answers.append(self._question(state))
        return answers

    def _fork(self) -> None:
        """Replace the helpers with new ones, or with as many as the system allows."""
        self.close()
        self._failed_forks = self._count_failed_forks()
        self._lost_seconds = 0.0
        self._saved_seconds = 0.0
        self._last_fork_cost = _fork_cost()
        self._last_fork_time = time.process_time()
        search_pid = os.getpid()
        try:
            with suppress(OSError), warnings.catch_warnings():
                # Python warns that a forked process loses all other threads, but a helper needs none of them.
                warnings.simplefilter("ignore", DeprecationWarning)
                for _ in range(self._workers - 1):
                    reading_end, writing_end = Pipe(duplex=False)
                    with reading_end:
                        helper_pid = os.fork()
                        if helper_pid == 0:  # this is the helper
                            writing_end.close()
                            self._serve(reading_end)
                            return
                    self._pipes[helper_pid] = writing_end
        finally:
            if os.getpid() != search_pid:
                os._exit(0)  # whatever has happened, a helper must not go on as if it were the search

    def _serve(self, questions: Connection) -> None:
        """The main loop of a helper process: receive states, check them, and write the answers into shared memory.

        It ends when the pipe is closed, so also if the search is killed. It also ends when `version` changes, which
        means that an invariant has read something that the search does not know about.
        """
        for pipe in self._pipes.values():
            pipe.close()  # the inherited copies would keep the other helpers' pipes open
        signal.signal(signal.SIGALRM, signal.SIG_DFL)  # an alarm ends this process
        version = self._version()  # it changes when an invariant reads something new; the helper then ends
        while version == self._version():
            signal.alarm(0)  # cancels the alarm, because waiting for questions has no time limit
            code_for_no, positions, states = questions.recv()
            signal.alarm(HELPER_TIME_LIMIT)  # ends this process if an invariant loops forever
            for position, state in zip(positions, states, strict=True):
                with suppress(Exception):  # the search will check this state itself
                    answer = self._question(state)
                    search_was_faster = self._slots[position] >= code_for_no
                    if search_was_faster or version != self._version():
                        break
                    self._slots[position] = code_for_no + answer  # True adds 1, which gives the code for yes

    def close(self) -> None:
        """End the helpers."""
        while self._pipes:
            helper_pid, pipe = self._pipes.popitem()
            pipe.close()
            with suppress(ProcessLookupError, ChildProcessError):
                os.kill(helper_pid, signal.SIGKILL)
                os.waitpid(helper_pid, 0)
