"""The errors of a server. The type says where the cause lies; the text is a message for the operator."""

from consensus_lab.installation import install_command
from consensus_lab.net.platforms.event_loop import error_text


class ServeError(Exception):
    """The base class of all errors in `consensus_lab.zookeeper.serve`."""


class DataDirError(ServeError):
    """A folder of the data directory is missing, is not writable, or holds the wrong kind of file."""


class DamagedError(ServeError):
    """A log is damaged, or all snapshots are. A server that continued would lose durable data."""


class DiskError(ServeError):
    """A write or an fsync failed. It is unknown how much of it is on the disk, so the server does not try again."""


class ListenError(ServeError):
    """Listening on a port failed. `key` is the port's name in zoo.cfg, also if the default was used."""

    def __init__(self, key: str, address: str | None, port: int, error: OSError) -> None:
        reason = error.strerror or str(error)
        if error.errno and error.errno > 0:  # a negative number is an error code of the resolver
            reason = error_text(error.errno)
        super().__init__(f"{key}: cannot listen on port {port} of {address or 'every address'}: {reason}")


class StoreError(ServeError):
    """A certificate store or a file of users cannot be used."""


class KerberosError(StoreError):
    """A section of a jaas file has no module that this server supports."""


class MissingError(ServeError):
    """A package is not installed. `extra` is the extra that installs it."""

    def __init__(self, what: str, package: str, extra: str) -> None:
        super().__init__(f"{what} needs the package {package}: {install_command(extra)}")


class BrokenError(ServeError):
    """A bug in this server: a rule raised. The server stops, because a change may be only half done."""
