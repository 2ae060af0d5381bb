"""Stores the picture of a failure beside its trace, where the screen finds it."""

import json
import zlib
from contextlib import suppress
from pathlib import Path

from consensus_lab.language.sentences import language
from consensus_lab.presentation.comparison import Comparison, comparison_from_json
from consensus_lab.whole_files import write_whole

SUFFIX = ".picture"


def _stamp(trace: Path) -> str:
    """What ties a picture to its trace. A later grading may replace the trace and make no picture."""
    return f"{zlib.crc32(trace.read_bytes()):08x} {language()}"


def store_picture(trace: Path, picture: Comparison) -> None:
    """Write the picture beside the trace. If that fails, the screen shows only the run."""
    with suppress(OSError):
        write_whole(trace.with_suffix(SUFFIX), json.dumps([_stamp(trace), picture]))


def stored_picture(trace: Path) -> Comparison | None:
    """The picture that was stored for this very trace, in the reader's language, or None."""
    with suppress(OSError, ValueError, TypeError):
        stamp, data = json.loads(trace.with_suffix(SUFFIX).read_bytes())
        if stamp == _stamp(trace):
            return comparison_from_json(data)
    return None
