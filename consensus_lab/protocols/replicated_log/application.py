"""The application that the simulator puts on top of each server of a log, as ZooKeeper
is put there on real machines.

An application lives in its server's process: it hears every `Deliver`, and loses its
memory in the same crash. So it is a subclass of the server's class that looks at the
announcements of each rule. It never reads the server's fields, and its own have names
that no protocol would choose. It does three things: it confirms commands to clients, it
announces a restart, so that invariants know where the indexes begin again, and it
offers its state for snapshots.

Its state is simply the commands so far, as in ``b"a1 - b1"``, so an invariant can tell
whether a snapshot is right.
"""

import re
from collections.abc import Iterable
from functools import cache
from typing import Any

from consensus_lab.kernel import (
    Address,
    Context,
    Decide,
    Process,
    Recovered,
    message,
    upon,
)
from consensus_lab.kernel.process import arrange_rules
from consensus_lab.protocols.replicated_log.client import Confirmation
from consensus_lab.protocols.replicated_log.messages import (
    Compact,
    Deliver,
    Install,
    Submit,
)

OWN_ENTRY = b"-"
"""How a state shows an entry that the protocol made for itself."""
ESCAPED = re.compile(rb"%((?:[0-9a-f]{2})*)")
"""How a state shows a command that would be misread, such as one with a space."""


@message
class Restarted:
    """A server's application announces that it begins again with an empty state."""


def state_of(commands: Iterable[bytes | None]) -> bytes:
    """The application's state after these commands."""
    return b" ".join(map(_as_word, commands))


def commands_in(state: bytes) -> tuple[bytes | None, ...]:
    """The inverse of `state_of`."""
    return tuple(map(_from_word, state.split()))


def _as_word(command: bytes | None) -> bytes:
    if command is None:
        return OWN_ENTRY
    is_one_word = command.split() == [command]
    if is_one_word and command != OWN_ENTRY and not command.startswith(b"%"):
        return command
    return b"%" + command.hex().encode()


def _from_word(word: bytes) -> bytes | None:
    if word == OWN_ENTRY:
        return None
    escaped = ESCAPED.fullmatch(word)
    return bytes.fromhex(escaped[1].decode()) if escaped else word


def with_bytes(request: Any) -> Any:
    """Convert the command of a `Submit` to bytes. Any other message stays as it is.

    A script may say ``Submit(x)``. A log is only asked to handle bytes, and would be
    blamed for delivering anything else.
    """
    if type(request) is Submit and type(request.command) is not bytes:
        return Submit(str(request.command).encode())
    return request


def is_well_formed(entry: Any) -> bool:
    """Whether this is a `Deliver` or an `Install` with fields of the right types.

    A student's log may announce anything at all.
    """
    if type(entry) is Deliver:
        is_command = entry.command is None or type(entry.command) is bytes
        return type(entry.index) is int and is_command
    if type(entry) is Install:
        return type(entry.index) is int and type(entry.state) is bytes
    return False


class Application(Process):
    """The part of a server that is not the log. `with_application` joins the two.

    It shares one object with the log, so its names have a prefix that no log would use.
    """

    # The commands that it has applied, which are its whole state.
    _application_log: tuple[bytes | None, ...] = ()
    # The commands that it has yet to confirm, each with the client that waits.
    _application_asked: tuple[tuple[bytes, Address], ...] = ()
    # It offers its state for a snapshot after every so many entries. 0 means never.
    _application_compacts = 0
    # Whether it pads that state with spaces, to expose mixed-up snapshots.
    _application_pads = False

    def receive(self, message: Any, ctx: Context) -> bool:
        """Run the log's rule, and apply the entries that it announces.

        A command that is applied already is only confirmed, and never reaches the log.
        """
        message_class = type(message)
        if message_class is Submit:
            message = with_bytes(message)
            if message.command in self._application_log:
                ctx.reply(Confirmation(message.command))
                return True
            request = (message.command, ctx.sender)
            if request not in self._application_asked:
                self._application_asked += (request,)
        elif message_class is Recovered:
            ctx.decide(Restarted())  # tells the invariants that the indexes begin again
        has_rule = super().receive(message, ctx)  # the log's own rule
        for effect in ctx.effects:
            if type(effect) is Decide and is_well_formed(effect.value):
                self._application_applies(effect.value, ctx)
        return has_rule

    def _application_applies(self, entry: Deliver | Install, ctx: Context) -> None:
        """Apply an entry or a snapshot, confirm its commands, and offer a snapshot."""
        compact_every = self._application_compacts
        if isinstance(entry, Deliver):
            commands: tuple[bytes | None, ...] = (entry.command,)
            self._application_log += commands
        else:
            if compact_every and self._application_log:
                # Act as if a snapshot of the old state had been begun before and were
                # ready only now. The log must cope with such an outdated Compact.
                ctx.send(ctx.me, self._application_offer(self._application_log))
            commands = commands_in(entry.state)
            self._application_log = commands

        unconfirmed = []
        for command, client in self._application_asked:
            if command in commands:
                ctx.send(client, Confirmation(command))
            else:
                unconfirmed.append((command, client))
        self._application_asked = tuple(unconfirmed)

        log = self._application_log
        is_snapshot_due = compact_every and len(log) % compact_every == 0
        if is_snapshot_due and isinstance(entry, Deliver):
            ctx.send(ctx.me, self._application_offer(log))

    def _application_offer(self, log: tuple[bytes | None, ...]) -> Compact:
        """The message that offers the state after these commands for a snapshot.

        Without padding, a state is a prefix of all later ones. Then nobody would notice
        if a log joined the pieces of two different snapshots. Padding puts a space for
        each entry in front, so that no state is a prefix of another.
        """
        padding = b" " * len(log) if self._application_pads else b""
        return Compact(len(log), padding + state_of(log))


class _RestartingApplication(Application):
    """Adds a rule for `Recovered` to a log that has none.

    A node without such a rule is not told of its restart, and so the application could
    not announce it.
    """

    @upon(Recovered)
    def _application_begins(self, recovered: Recovered, ctx: Context) -> None:
        """Do nothing."""


@cache
def with_application(log: Any) -> Any:
    """Make a subclass of a log's class that has the application on top.

    It keeps the name of the log's class, so that reports and traces show that name.
    """
    namespace = {
        "__module__": log.__module__,
        "__qualname__": log.__qualname__,
        "__doc__": log.__doc__,
    }
    application = Application if log.hears(Recovered) else _RestartingApplication
    server_class = type(log.__name__, (application, log), namespace)
    arrange_rules(server_class, [log, application])  # Reports list the log's first.
    return server_class


def server_of(
    log: Any,
    me: Address,
    servers: tuple[Address, ...],
    compact_every: int,
    padded: bool = False,
) -> Process:
    """Make one server from the class of a log.

    Its application offers its state for a snapshot after every `compact_every` entries.
    With `padded`, each state begins with as many spaces as it has entries. That exposes
    a log that joins the pieces of different snapshots.
    """
    server: Application = with_application(log)(me, servers)
    server._application_compacts = compact_every
    server._application_pads = padded
    return server
