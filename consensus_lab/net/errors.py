"""The errors of the real network and the journals."""

from pathlib import Path


class NetError(Exception):
    """The base class of every error in `consensus_lab.net`. Its text is a sentence that can be shown to a user."""


class UnencodableError(NetError):
    """A value cannot be encoded, for example because its class is unknown. The process that made it has a bug."""


class TooLongError(UnencodableError):
    """A message is too long to be sent."""


class MalformedError(NetError):
    """Some bytes cannot be decoded with this vocabulary. Whoever wrote them is at fault."""


class FrameError(MalformedError):
    """A peer has broken the rules of a connection, for example with an oversized frame or an unsuitable hello."""


class JournalError(NetError):
    """The journal at `path` is in use by another process or is damaged, or its disk has failed."""

    def __init__(self, path: Path, sentence: str) -> None:
        super().__init__(f"{path}: {sentence}")


class ListenError(NetError):
    """The node cannot listen on its port."""


class NodeFailedError(NetError):
    """The node has stopped because a rule has raised an exception or its disk has failed."""
