"""What the commands `pytest` and `python` share. Each of them hands its arguments to a program of this installation.

`uv tool install` puts only `consensus-lab` on the PATH. It could add `pytest`, but that would collide with a pytest
that the user already has.
"""

import click


class PassingOn(click.Command):
    """A command that has no options of its own. Its callback gets the `arguments` exactly as they were typed."""

    takes_arguments_verbatim = True

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Answer a lone `--help`, as every command does. Click must not parse anything else, or it would drop `--`."""
        if args == ["--help"]:
            return super().parse_args(ctx, args)
        ctx.params["arguments"] = args
        return []

    def collect_usage_pieces(self, ctx: click.Context) -> list[str]:
        return ["[ARGUMENT]..."]

    def get_help_option_names(self, ctx: click.Context) -> list[str]:
        """Leave `-h` to the other program."""
        return ["--help"]
