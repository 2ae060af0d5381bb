"""The commands that the course's subjects declare in their descriptors, under ``[subcommands.NAME]``.

They are read here without `plugins.descriptor`, which imports the kernel. That would slow down `--help`.
"""

from functools import cache
from typing import NamedTuple

from consensus_lab.installation import subject_folders


class SubjectCommand(NamedTuple):
    """Where the `click.Command` is, and how `--help` lists it."""

    module: str
    attribute: str
    heading: str
    summary: str


@cache
def subject_commands() -> dict[str, SubjectCommand]:
    """Return the subjects' commands, by the names that users type."""
    import tomllib  # This import is delayed, because the other commands start faster without it.

    commands = {}
    for package, folder in subject_folders().items():
        descriptor_text = (folder / "protocol.toml").read_text("utf-8")
        if "subcommands" not in descriptor_text:
            continue  # Parsing takes much longer than this search.
        declarations = tomllib.loads(descriptor_text).get("subcommands", {})
        for name, entry in declarations.items():
            module, _, attribute = entry["code"].partition(":")  # such as "commands:command"
            commands[name] = SubjectCommand(f"{package}.{module}", attribute, entry["heading"], entry["summary"])
    return commands
