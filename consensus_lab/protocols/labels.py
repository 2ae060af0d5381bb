"""Says how screens show a message, from outside of its class, so that the class holds only what the paper has."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypedDict, Unpack


class _Looks(TypedDict, total=False):
    key_fields: tuple[str, ...]  # the fields that stand beside its name
    on_arrow: Callable[[Any], str]  # its label, if the key fields would be cryptic
    on_clock: Callable[[Any, Any], str]  # the words for a timer; it also gets the timer's process
    heartbeat: bool  # a branch folds rounds that have only such messages and timers
    for_one_slot: bool  # it does not replace an earlier message for another `slot`


def shown(*kinds: type, **looks: Unpack[_Looks]) -> None:
    """Give these classes of messages the attributes that screens read. A class may also define them itself."""
    for kind in kinds:
        for name, value in looks.items():
            setattr(kind, name, value)
