"""The four messages between a replicated log and the application on top of it.

A log is a `Process` with its own messages, records and timers. It is made as
``Server(me, servers)``, and its links are FIFO. `Submit` and `Deliver` are all that it
needs. `Compact` and `Install` are for logs with snapshots.
"""

from consensus_lab.kernel import message
from consensus_lab.kernel.display import brief
from consensus_lab.presentation.labels import worded_in


@message
class Submit:
    """To every server: put this command into the log. The leader does so, and the
    others may ignore it.

    A log may lose a command or order it twice. The application repeats a command until
    it is delivered, and skips one that it has seen.
    """

    command: bytes


@message
class Deliver:
    """For `ctx.decide`, on every server: this command is committed at this index.

    The index runs 1, 2, 3 ... without gaps, and from 1 again after a restart. An index
    has the same command on all servers, forever. `None` stands for an entry that the
    protocol made for itself.
    """

    index: int
    command: bytes | None


@message
class Compact:
    """To one server: its application had this state after the entry at this index,
    which the server has delivered.

    The server may forget the entries up to there, and keep the state in their place. A
    log without snapshots has no rule for this message.
    """

    index: int
    state: bytes


@message
class Install:
    """For `ctx.decide`, in place of the entries up to this index: a state that some
    server was given by `Compact`.

    The next `Deliver` has the index after it. A server announces `Install` after a
    restart, and when it lags so far that another server has already forgotten the
    entries that it needs. The index is never lower than the last one delivered.
    """

    index: int
    state: bytes


# -- for screens and checks, not for the rules -----------------------------------------


def name_of(command: object) -> str:
    """A command as people read it, such as ``a1``. A long one is cut short."""
    if command is None:
        return "None"
    if not isinstance(command, bytes):  # A student's log may deliver anything at all.
        return brief(command)
    beginning = command[:12].rstrip(b".")  # Dots only fill up a large command.
    if not beginning:
        return "b''"
    return repr(beginning)[2:-1]  # That is the literal without b and the quotes.


worded_in(".teaching.words.messages", __name__)  # how pictures show these messages
