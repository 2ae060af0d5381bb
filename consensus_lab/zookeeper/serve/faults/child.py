"""Starts, pauses and ends the process of one server: for `zk ensemble`, the test fixtures and the graders alike.

All of this goes through two pipes, and needs no signal. Each order and each answer is a line of JSON:

    [7, "drop", []]         an order: its number, its name and its arguments
    [7, 2]                  the answer: the same number, and the result

An order with the number 0 gets no answer. A server ends when its standard input is closed, so none outlives its parent,
even if the parent is killed. Threads read the pipes at both ends, because Windows cannot wait for a pipe with a
timeout.
"""

import subprocess
import threading
from collections.abc import Sequence
from contextlib import suppress
from itertools import count
from json import dumps, loads  # bound now: this runs inside a user's test, which may mock `json.loads`
from pathlib import Path
from queue import Empty, SimpleQueue
from typing import IO, Any

from consensus_lab.net.platforms.disk import open_to_append
from consensus_lab.net.platforms.processes import lower_priority, start_apart, wait_for
from consensus_lab.zookeeper.serve.faults.reports import Switches

PATIENCE = 60.0  # seconds for an answer; a server answers only when it has started
END_WITHIN = 10.0  # seconds that a server has for a clean shutdown


NO_ANSWER_NEEDED = 0  # in place of an order's number
END_OF_OUTPUT = b""  # in the queue of answers, after the server's last line


class Down(RuntimeError):
    """A server does not answer, because it has ended or hangs."""


class Child:
    """The process of one server, which takes *orders* such as "pause" or "state" on its standard input.

    `command` must run a program that reads them with the class `Orders`. What the program prints goes to `log`.
    """

    takes_orders = True  # False for a program that can only be started and killed
    has_low_priority = False  # True if the parent shows a screen, whose keys must not wait for a busy server

    def __init__(self, command: Sequence[str], log: Path) -> None:
        self.command = command
        self.log = log
        self.process: subprocess.Popen[bytes] | None = None
        self.paused = False
        self.killed = False  # whether `kill` has ended the last process
        self.switches = Switches()  # the lasting faults, such as a partition, which also hold after a restart
        self._answers: SimpleQueue[bytes] = SimpleQueue()  # the lines that the current process has written
        self._order_numbers = count(1)
        self._ask_lock = threading.Lock()  # only one thread at a time may wait for an answer
        self._write_lock = threading.RLock()

    @property
    def runs(self) -> bool:
        """Whether the process exists. It may be paused."""
        return self.process is not None and self.process.poll() is None

    def start(self) -> None:
        """Start the process, or resume it if it is paused. This does not wait for the server."""
        if self.runs:
            self.resume()
            return
        self.kill()  # clean up after the previous process
        # The server's first order must be "switch", with the lasting faults. So keep other threads from writing.
        with self._write_lock, open_to_append(self.log) as log:
            self._answers = SimpleQueue()
            output = subprocess.PIPE if self.takes_orders else log
            self.process = start_apart(self.command, stdin=subprocess.PIPE, stdout=output, stderr=log)
            if self.has_low_priority:
                lower_priority(self.process)
            self.killed = False
            if self.takes_orders:
                reader = threading.Thread(target=_read_answers, args=(self.process.stdout, self._answers), daemon=True)
                reader.start()
                self.tell("switch", *self.switches)  # the lasting faults, such as a partition

    def tell(self, order: str, *arguments: Any) -> None:
        """Send an order without waiting for its result. The order is lost if the server is down."""
        self._write(NO_ANSWER_NEEDED, order, arguments)

    def ask(self, order: str, *arguments: Any) -> Any:
        """Send an order, and return its result. Raises Down."""
        with self._ask_lock:
            with self._write_lock:
                number = next(self._order_numbers)
                answers = self._answers  # another thread may restart the server, and so replace the queue
                self._write(number, order, arguments)
            with suppress(Empty):  # the server hangs
                while self.runs:
                    line = answers.get(timeout=PATIENCE)
                    if line == END_OF_OUTPUT:
                        break
                    answered_number, result = loads(line)
                    if answered_number == number:  # an earlier answer belongs to a call that Ctrl-C has interrupted
                        return result
                answers.put(END_OF_OUTPUT)  # so that the next caller does not wait either
        raise Down(f"the server does not answer; the last line of {self.log} is: {self.last_line() or 'missing'}")

    def last_line(self) -> str:
        """The last line of the log. If the server has stopped by itself, that says why."""
        lines = self.log.read_text(errors="replace").splitlines() if self.log.exists() else []
        return lines[-1] if lines else ""

    def _write(self, number: int, order: str, arguments: Sequence[Any]) -> None:
        """Write an order to the server's standard input, as one line of JSON."""
        with self._write_lock, suppress(OSError, ValueError):  # the server may have just ended
            if self.process is not None and self.process.stdin is not None:
                line = dumps([number, order, arguments]) + "\n"
                self.process.stdin.write(line.encode())
                self.process.stdin.flush()

    def pause(self) -> None:
        """Freeze the server. It keeps running until it has read this order, and this call does not wait for that."""
        if self.runs and not self.paused:
            self.tell("pause")
            self.paused = True

    def resume(self) -> None:
        if self.paused:
            self.tell("resume")
            self.paused = False

    def begin_stop(self) -> None:
        """Begin a clean shutdown, and do not wait."""
        self.resume()
        self.tell("stop")

    def stop(self) -> None:
        """Shut the server down cleanly; kill it if that takes too long."""
        if self.process is not None:
            self.begin_stop()
            wait_for(self.process, END_WITHIN)
        self.kill()

    def kill(self) -> None:
        """End the server at once, like a power failure."""
        self.paused = False
        if self.process is not None:
            if self.runs:
                self.killed = True  # as opposed to a server that has ended by itself
            self.process.kill()
            self.process.wait()
            with suppress(OSError):  # closing fails if it cannot flush an order
                if self.process.stdin is not None:
                    self.process.stdin.close()


def _read_answers(pipe: IO[bytes], answers: SimpleQueue[bytes]) -> None:
    """Put each line that a server writes into the queue, until the pipe closes. This runs in a thread."""
    with pipe:
        for line in pipe:
            if line.endswith(b"\n"):  # a killed server may leave half a line
                answers.put(line)
    answers.put(END_OF_OUTPUT)
