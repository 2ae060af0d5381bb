"""The clients of a replicated log in the simulator. They submit commands to all servers
until one is confirmed.
"""

from dataclasses import dataclass
from functools import lru_cache

from consensus_lab.kernel import Address, Context, Process, message, upon
from consensus_lab.presentation.labels import worded_in
from consensus_lab.protocols.replicated_log.messages import Submit

RETRY = (0.3, 1.2)  # the range of seconds after which a client submits again
ODD = (
    b"",
    b"\xff\x00",
    b" a,b;c|d:e\n",
    b"None",
    b"noop",
    b"\x00",
    b"0",
    b"-",
    b"x" * 300,
)
"""Unusual commands. A client whose `letter` is empty submits these before any others.

They expose a log that parses its commands, or uses some command as a marker.
"""


@message
class NewCommand:
    """The request to a client: get one more command into the log."""


@message
class Burst:
    """The request to a client: submit so many new commands to one server, and never try
    them again.
    """

    server: Address
    commands: int
    size: int = 0  # dots fill each command up to so many bytes


@message
class Submitted:
    """A client's announcement that it has made this command."""

    command: bytes


@message
class Confirmation:
    """From a server's application to a client: this command was delivered here. The
    client announces it, too.
    """

    command: bytes


@message
class Unconfirmed:
    """A client's timer: it is time to try again."""


@lru_cache(maxsize=128)
def _filled(command: bytes, size: int) -> bytes:
    """The command, filled up with dots to this size.

    It is cached, because making and hashing a large command takes longer than a run.
    """
    return command.ljust(size, b".")


@dataclass
class Client(Process):
    """A client that waits for one command at a time.

    Its commands are its letter and a number: ``a1``, ``a2`` ...

    A client that `repeats` submits the same bytes again, as a real application does.
    The others try again with a new command. That makes mistakes visible: if two leaders
    put the same repeated command at an index, their logs agree by luck.
    """

    servers: tuple[Address, ...]
    letter: str
    repeats: bool
    number: int = 0  # how many commands it has made
    wanted: int = 0  # requests that are not served yet
    tried: tuple[bytes, ...] = ()  # the commands that it has made for the first of them

    @upon(NewCommand)
    def take_request(self, request: NewCommand, ctx: Context) -> None:
        """Begin immediately, or once the earlier requests have been served."""
        self.wanted += 1
        is_idle = not self.tried
        if is_idle:
            self.submit(Unconfirmed(), ctx)  # as if its retry timer had fired

    @upon(Unconfirmed)
    def submit(self, timer: Unconfirmed, ctx: Context) -> None:
        """Submit to all servers, because a client does not know who the leader is."""
        # Make a new command, unless this is a retry by a client that repeats its bytes.
        if not (self.tried and self.repeats):
            self.tried += (self._new_command(),)
            ctx.decide(Submitted(self.tried[-1]))
        ctx.broadcast(self.servers, Submit(self.tried[-1]))
        ctx.set_timer(timer, *RETRY)

    @upon(Burst)
    def offer(self, burst: Burst, ctx: Context) -> None:
        """It announces each `Submit` itself, because `Submitted` would mean that it
        waits for the command.
        """
        # Send a burst of commands to one server. `ctx.decide` announces each of them,
        # so that the invariants know that a client has made it.
        for _ in range(burst.commands):
            submit = Submit(_filled(self._new_command(), burst.size))
            ctx.decide(submit)
            ctx.send(burst.server, submit)

    def _new_command(self) -> bytes:
        """Make the next command, such as ``a3``: the client's letter and a number."""
        self.number += 1
        # A client without a letter begins with the unusual commands of ODD.
        if not self.letter and self.number <= len(ODD):
            return ODD[self.number - 1]
        return f"{self.letter}{self.number}".encode()

    @upon(Confirmation)
    def finish(self, confirmation: Confirmation, ctx: Context) -> None:
        """The first confirmation serves the request."""
        # `tried` has the commands that it has submitted for the present request.
        if confirmation.command in self.tried:
            ctx.decide(confirmation)
            ctx.cancel_timer(Unconfirmed())
            self.wanted -= 1  # the number of requests that are not served yet
            self.tried = ()
            if self.wanted:
                self.submit(Unconfirmed(), ctx)  # begins the next request

    # -- for screens and checks, not for the rules -------------------------------------

    role = "client"
    key_fields = ("tried",)


# -- for screens and checks, not for the rules -----------------------------------------

worded_in(".teaching.words.messages", __name__)  # how pictures show these messages
