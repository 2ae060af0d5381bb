"""``consensus-lab completion``: the script with which a shell completes commands, options and scenario names."""

import click
from click.shell_completion import get_completion_class

from consensus_lab.cli import command_with_examples, main


@command_with_examples(
    'eval "$(consensus-lab completion bash)"', "completion fish > ~/.config/fish/completions/consensus-lab.fish"
)
@click.argument("shell", type=click.Choice(["bash", "zsh", "fish"]))
def command(shell: str) -> None:
    """Print the completion script for SHELL."""
    completion_class = get_completion_class(shell)
    assert completion_class is not None
    completion = completion_class(main, {}, "consensus-lab", "_CONSENSUS_LAB_COMPLETE")
    click.echo(completion.source())
