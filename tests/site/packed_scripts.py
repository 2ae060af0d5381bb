"""Reads the scripts of figures and lectures, whose data is packed. A search of their text would find nothing."""

import base64
import gzip
import json
import re
from typing import Any

PACKED = re.compile(rb'atob\("([\w+/=]+)"\)')


def _unpacked(found: re.Match[bytes]) -> bytes:
    return gzip.decompress(base64.b64decode(found[1]))


def data_in(script: str) -> Any:
    """What the page receives from a script."""
    [found] = PACKED.finditer(script.encode())
    return json.loads(_unpacked(found))


def with_data_unpacked(contents: bytes) -> bytes:
    """The contents of any file of the site, in a form that can be searched."""
    return PACKED.sub(_unpacked, contents)
