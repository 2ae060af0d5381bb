"""Relays that let only a certain number of bytes reach one server, so that a transfer stops in its middle."""

import socket
import threading
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from math import inf

from consensus_lab.net.ports import HOST

READ_SIZE = 1 << 16


class Valves:
    """One relay in front of each other server. The receiver calls the relays, and they share one allowance of bytes."""

    def __init__(self, ports: dict[int, int]) -> None:
        self.passed = Counter[int]()  # the bytes from each server since `close_after`
        self._allowance = inf
        self._changed = threading.Condition()
        self._sockets: list[socket.socket] = []
        self._threads: list[threading.Thread] = []
        self._has_ended = False
        self.ports = {}
        for sid, port in ports.items():
            listener = socket.create_server((HOST, 0))
            self.ports[sid] = listener.getsockname()[1]
            self._sockets.append(listener)
            self._start(self._accept, listener, sid, port)

    def close_after(self, size: float) -> None:
        """Let this many more bytes pass to the receiver, and hold back the rest."""
        with self._changed:
            self.passed.clear()
            self._allowance = size
            self._changed.notify_all()

    def open(self) -> None:
        self.close_after(inf)

    @property
    def are_closed(self) -> bool:
        with self._changed:
            return self.passed.total() >= self._allowance

    def end(self) -> None:
        """Close all sockets, and wait for all threads."""
        with self._changed:
            self._has_ended = True
        self.open()
        _hang_up(*self._sockets)
        for thread in self._threads:
            thread.join()
        for each in self._sockets:
            each.close()

    def _start(self, work: Callable[..., None], *arguments: object) -> None:
        thread = threading.Thread(target=work, args=arguments, daemon=True)
        thread.start()
        self._threads.append(thread)

    def _accept(self, listener: socket.socket, sid: int, port: int) -> None:
        while True:
            try:
                receiver, _ = listener.accept()
            except OSError:  # the test is over
                return
            try:
                sender = socket.create_connection((HOST, port))
            except OSError:  # that server is down
                receiver.close()
                continue
            with self._changed:
                if self._has_ended:
                    receiver.close()
                    sender.close()
                    return
                self._sockets += (receiver, sender)
                self._start(self._copy, receiver, sender, None)
                self._start(self._copy, sender, receiver, sid)

    def _copy(self, source: socket.socket, target: socket.socket, counted_for: int | None) -> None:
        """Pass one direction of a connection on. Only the direction towards the receiver is counted."""
        with suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(READ_SIZE):
                if counted_for is not None:
                    with self._changed:
                        self._changed.wait_for(lambda: not self.are_closed)
                        self.passed[counted_for] += len(data)
                target.sendall(data)
        _hang_up(source, target)


def _hang_up(*sockets: socket.socket) -> None:
    for each in sockets:
        with suppress(OSError):
            each.shutdown(socket.SHUT_RDWR)
