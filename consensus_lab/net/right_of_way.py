"""Makes background threads stand back while a screen answers a key.

Only one thread runs Python at a time. A screen gives up the interpreter lock dozens of times between a key and its
picture, and each time it must wait until a busy thread has had its turn. On a busy machine those waits add up to
seconds. So the screen *claims* the right of way, and a thread with long work calls `give_way` between its small steps.

The state belongs to the module, because the interpreter lock belongs to the process.
"""

from threading import Event, get_ident

LONGEST_WAIT = 0.25
"""The seconds after which a claim ends by itself, so that one which is never released stops no thread for good."""

_is_free = Event()
_is_free.set()
_claimant = 0  # the thread that has made the last claim


def claim() -> None:
    """Stop the other threads at their next `give_way`."""
    global _claimant
    _claimant = get_ident()
    _is_free.clear()


def release() -> None:
    """Let the other threads go on."""
    _is_free.set()


def give_way() -> None:
    """Wait while another thread has the right of way."""
    if _is_free.is_set() or get_ident() == _claimant:
        return
    if not _is_free.wait(LONGEST_WAIT):
        release()
