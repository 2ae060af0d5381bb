"""The error for invalid data from another server."""


class PeerError(Exception):
    """Another server broke the protocol. The connection is closed, and this message is logged."""
