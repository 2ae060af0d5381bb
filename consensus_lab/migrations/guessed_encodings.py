"""Lets a stored pass count although its checksum was computed from a text that we no longer read in that way.

Up to release 0.12.0, a Python file that was not in UTF-8 was decoded in one of the encodings below. A pass still holds
if any of these readings gives its checksum. They are never graded or shown.
"""

from functools import partial

from consensus_lab.user_code.user_files import line_with_stray_byte, python_text

ENCODINGS = ("gb18030", "cp1252", "mac_roman", "utf-8")


def _read_as(encoding: str, data: bytes) -> str:
    if line_with_stray_byte(data):
        data = data.decode(encoding, "replace").encode()
    return python_text(data)


FORMER_READERS = tuple(partial(_read_as, encoding) for encoding in ENCODINGS)
