"""The messages, records and timers of a value with two copies."""

from consensus_lab.kernel import Address, message
from consensus_lab.presentation.labels import worded_in


@message
class Version:
    """A value, with its version number and the node at which it was written.

    The version with the higher number is newer. The node's name breaks a tie.
    """

    number: int
    node: Address
    value: str

    @property
    def order(self) -> tuple[int, Address]:
        """The key by which versions are compared."""
        return self.number, self.node


# -- clients ---------------------------------------------------------------------------


@message
class Write:
    """Client to copy: set the value."""

    value: str


@message
class Read:
    """Client to copy: what is the value?"""


@message
class Written:
    """The answer to Write."""

    version: Version


@message
class Found:
    """The answer to Read."""

    version: Version


@message
class Unavailable:
    """The answer if the other copy cannot be reached.

    A write that gets this answer may still have reached the other copy.
    """


# -- between the copies ----------------------------------------------------------------


@message
class Put:
    """Copy to copy: store this newer version."""

    version: Version


@message
class Kept:
    """Copy to copy: your version, or a newer one, is on my disk."""

    version: Version


@message
class Get:
    """Copy to copy: which version do you have?"""


@message
class Have:
    """Copy to copy, in answer to Get: I have this version."""

    version: Version


# -- timers ----------------------------------------------------------------------------


@message
class OtherOverdue:
    """Timer of a copy: the other one has not answered."""


# -- for screens and checks, not for the rules -----------------------------------------

worded_in(".teaching.words.messages", __name__)  # how pictures show these messages
