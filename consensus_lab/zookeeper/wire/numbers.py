"""Java's integers, for the places where clients can see their overflow or sign."""

INT_MASK = 0xFFFFFFFF
LONG_MASK = 0xFFFFFFFFFFFFFFFF
MAX_INT = 2**31 - 1
MAX_LONG = 2**63 - 1


def int32(number: int) -> int:
    """Wrap a number around as a Java int does, so that 2**31 becomes -2**31."""
    return (number + 2**31) % 2**32 - 2**31


def int64(number: int) -> int:
    """Convert a number to a Java long, with its overflow."""
    return (number + 2**63) % 2**64 - 2**63


def hexadecimal(number: int) -> str:
    """Format a number as ZooKeeper writes zxids and sessions: ``0x100001``."""
    return f"{number & LONG_MASK:#x}"


def zxid_text(zxid: int) -> str:
    """Format a zxid in the board's notation and ZooKeeper's: ``1.2 = 0x100000002``.

    No board shows epoch 0, so a zxid of that epoch gets only ZooKeeper's notation.
    """
    epoch = zxid >> 32
    counter = zxid & INT_MASK
    if epoch <= 0:
        return hexadecimal(zxid)
    return f"{epoch}.{counter} = {hexadecimal(zxid)}"
