"""Finds the rejected writes in recordings up to release 0.6.0, which kept a write's error only in its sentence."""

import re

REJECTION = re.compile(
    r"(?:asks for a (?:write|multi) that is (?:refused|rejected)|请求(?:写入|一个 multi)，但被拒绝)[^A-Z]*([A-Z_]+)"
)
"""The beginning of that sentence, up to the error. A server recorded it in its user's language."""


def error_in_sentence(action: str) -> str:
    """Return the name of the error, such as BADVERSION, or "" if the sentence describes an accepted write."""
    rejection = REJECTION.match(action)
    return rejection[1] if rejection else ""
