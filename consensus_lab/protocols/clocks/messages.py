"""The two commands of an account, and the messages between its replicas."""

from consensus_lab.kernel import Address, message
from consensus_lab.presentation.labels import worded_in


@message
class Deposit:
    """Client to replica: add this amount to the balance."""

    amount: int


@message
class Double:
    """Client to replica: double the balance."""


@message
class Stamped:
    """Replica to replica: a client's command with its timestamp.

    The replica `origin` received the command from a client at the logical time `time`.
    """

    time: int
    origin: Address
    command: Deposit | Double

    @property
    def stamp(self) -> tuple[int, Address]:
        """The key by which commands are ordered. The origin's name breaks a tie."""
        return self.time, self.origin


@message
class Reached:
    """Replica to replica: my clock has reached this time.

    So every command that the sender stamps from here on will have a later time.
    """

    time: int


# -- for screens and checks, not for the rules -----------------------------------------


def in_short(command: Deposit | Double) -> str:
    """Write a command in ASCII: ``+50`` or ``*2``."""
    return f"{command.amount:+}" if isinstance(command, Deposit) else "*2"


def with_stamp(stamped: Stamped) -> str:
    """Write a command with its time and its origin: ``+50 @1.r1``."""
    return f"{in_short(stamped.command)} @{stamped.time}.{stamped.origin}"


worded_in(".teaching.words.messages", __name__)  # how pictures show these messages
