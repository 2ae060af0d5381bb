"""Up to release 0.7.0, the file of a failing case named its trace only inside the failure's message."""

import re

from consensus_lab.grading.failure import LOOK
from consensus_lab.language.sentences import tr


def command_in(message: str) -> str:
    """Find the command in a failure's message that opens the failing run. Empty if the message has none.

    From the line "Look at it: consensus-lab play a.trace --step 8 --lang zh", this returns "play a.trace --step 8".
    """
    opening = re.escape(tr(LOOK, command="consensus-lab "))
    match = re.search(rf"^\s*{opening}(play .*?)( --lang \w+)?$", message, re.MULTILINE)
    return match[1] if match else ""
