"""Real and simulated ZooKeeper servers on which a student's answer is tried."""


def has_server() -> bool:
    """Whether our ZooKeeper server can run on this system. It locks its files as Unix does."""
    try:
        import fcntl  # noqa: F401
    except ImportError:
        return False
    return True
