"""``consensus-lab pytest``: the pytest that was installed with this package."""

from consensus_lab.cli import command_with_examples, replace_process
from consensus_lab.cli.passing_on import PassingOn
from consensus_lab.installation import python_command


@command_with_examples("pytest lessons/03_paxos", "pytest test_exercise.py -k Promising", cls=PassingOn)
def command(arguments: list[str]) -> None:
    """Run the pytest that was installed with consensus-lab.

    Use this if your shell has no pytest, or has one that belongs to another Python. All arguments go to pytest, so -h
    lists pytest's options. The exit code is pytest's.
    """
    replace_process(python_command("-m", "pytest", *arguments))
