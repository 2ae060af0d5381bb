"""Turns the bytes of a user's file into text.

We never guess an encoding. Most files are valid in several old ones, and a wrong guess garbles names without an error.
"""

import json
import re
from pathlib import Path

from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr

LINE_END = re.compile(r"\r\n?|\n")
NOT_UNICODE = "cannot read {path}: line {line} is not valid UTF-8; save the file with the UTF-8 encoding"


def decode(data: bytes, errors: str = "strict") -> str:
    """Decode UTF-8 or UTF-16, without the byte order mark that an editor may have put first."""
    return data.decode(encoding_of(data), errors)


def encoding_of(data: bytes) -> str:
    """The codec with which `decode` reads a file, for whoever writes it back. It is "utf-8" if there is no mark."""
    return json.detect_encoding(data)


def decode_file(data: bytes, path: Path | str) -> str:
    """Decode the contents of the file at `path`. Raises BadInput, with the line at fault and the cure."""
    try:
        return decode(data)
    except UnicodeDecodeError as error:
        raise BadInput(tr(NOT_UNICODE, path=path, line=line_of_error(error))) from None


def line_of_error(error: UnicodeDecodeError) -> int:
    """The number of the line that could not be decoded."""
    # We count in the text, because in UTF-16 the byte of a line end is also part of other characters.
    text_before = error.object[: error.start].decode(error.encoding, "replace")
    return len(LINE_END.findall(text_before)) + 1
