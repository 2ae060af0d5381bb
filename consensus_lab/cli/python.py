"""``consensus-lab python``: the Python in which this package is installed."""

import sys

from consensus_lab.cli import command_with_examples, replace_process
from consensus_lab.cli.passing_on import PassingOn


@command_with_examples("python my_client.py", "python -m consensus_lab.site ../public", cls=PassingOn)
def command(arguments: list[str]) -> None:
    """Run the Python in which consensus-lab is installed, so that your program can import consensus_lab and kazoo.

    All arguments go to Python, so -h lists Python's options. The exit code is Python's.
    """
    # Unlike our own child processes, a user's script must find the modules beside it. So there is no option -P.
    replace_process([sys.executable, *arguments])
