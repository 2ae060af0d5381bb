"""What steps.toml and the files of turns have in common. Reading their keys loads no story."""

import re
import unicodedata
from pathlib import Path

from consensus_lab.language.bad_input import BadInput, cited
from consensus_lab.language.sentences import tr
from consensus_lab.language.toml_text import parsed_toml
from consensus_lab.plugins.descriptor import from_toml
from consensus_lab.scenarios.releases import STORY_NAME, current_release, is_archived, read_release
from consensus_lab.user_code.user_files import read_text

FORMAT = 2
"""The format in which turns and their stored runs are written. Format 1 recorded neither its number nor its release."""
NEWEST_FORMAT = 3
"""Steps, turns and runs share their numbers. Format 3 means the same as 2, except in steps.toml."""
RELEASE_OF_FORMAT_1 = "0.7.0"
NAME = re.compile(r"[a-z0-9]+(-[a-z0-9]+)*")
"""The form of the names of moves and steps, which become parts of file names and addresses."""
POSITION = re.compile(r"\(at line (?P<line>[0-9]+), column (?P<column>[0-9]+)\)$")
"""How the parser of TOML ends the message about a syntax error."""


def located_story(name: str, folder: Path, release: str, protocol: str = "") -> str:
    """Complete the name of a story that a file of this folder and release mentions, so that `load_story` finds it."""
    if name.lower().endswith((".txt", ".py")):
        return str(folder / name)
    if protocol and "/" not in name:
        name = f"{protocol}/{name}"
    if STORY_NAME.fullmatch(name) and is_archived(name, release):
        return f"{name}@{release}"
    return name


def check_version(keys: dict[str, object], file: Path) -> None:
    """Raise BadInput unless we can read a file with these values of `format` and `release`."""
    format_number = keys.get("format", 1)
    if not isinstance(format_number, int) or format_number < 1:
        raise BadInput(f"{file}: the format must be a number such as {FORMAT}, not {cited(str(format_number))}")
    if format_number > NEWEST_FORMAT:
        raise BadInput(tr("{file} has a newer format: update consensus-lab", file=file))
    if format_number > 1 and "release" not in keys:
        advice = f'it names the release whose stories the file plays, such as "{current_release()}"'
        raise BadInput(f"{file}: the key release is missing; {advice}")
    try:
        read_release(str(keys.get("release", RELEASE_OF_FORMAT_1)))
    except BadInput as error:
        raise BadInput(f"{file}: {error}") from None


def read_keys[Keys](cls: type[Keys], file: Path) -> Keys:
    """Read a turn or steps.toml into a dataclass. Raises BadInput, which quotes the line of a syntax error."""
    try:
        table = dict(parsed_toml(read_text(file)))
    except ValueError:
        table = {}  # `from_toml` reports the mistake below.
    check_version(table, file)  # This comes first, because a later format may have keys that we don't know.
    try:
        return from_toml(cls, file)
    except BadInput as error:
        position = POSITION.search(str(error))
        if position is None:
            raise
        line = read_text(file).split("\n")[int(position["line"]) - 1]
        character = line[int(position["column"]) - 1 :][:1]
        cause = f"the line reads {cited(line)}"
        if not character.isascii():  # Text from a word processor or a web page has such quotes and spaces.
            name = unicodedata.name(character, "unknown").lower()
            cause += f"; replace its special character ({name}) with a plain one"
        raise BadInput(f"{error}: {cause}") from None
