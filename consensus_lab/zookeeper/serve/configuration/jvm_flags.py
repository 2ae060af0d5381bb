"""Collects the JVM flags that Apache's start script would use, as one string of `-Dname=value` words.

`zkServer.sh` takes them from $SERVER_JVMFLAGS and $JVMFLAGS, and first runs the files `zookeeper-env.sh` and `java.env`
beside zoo.cfg, which may set both. This module reads these files but does not run them: only assignments are used. Any
other line with flags is an error, because ignoring a flag could make the server less secure. Debian's package uses
$JAVA_OPTS from the file `environment` instead. (Apache: bin/zkServer.sh, bin/zkEnv.sh.)
"""

import re
import shlex
from collections.abc import Iterator, Mapping
from pathlib import Path

from consensus_lab.language.bad_input import BadInput
from consensus_lab.user_code.user_files import read_small_file
from consensus_lab.zookeeper.serve.configuration.properties import decode_keeping_bytes

APACHE_FILES = ("zookeeper-env.sh", "java.env")
FLAG_VARIABLES = ("SERVER_JVMFLAGS", "JVMFLAGS")
NO_AUTOCREATE = "ZOO_DATADIR_AUTOCREATE_DISABLE"
DEBIAN_FILE = "environment"
DEBIAN_VARIABLE = "JAVA_OPTS"

ASSIGNMENT = re.compile(r"(?:export\s+)?(?P<name>[A-Za-z_][A-Za-z0-9_]*)=(?P<value>.*)", re.DOTALL)
"""Matches NAME=value and export NAME=value."""

VARIABLE = re.compile(
    r"\$(?:(?P<bare>[A-Za-z_][A-Za-z0-9_]*)"  # $NAME
    r"|\{(?P<braced>[A-Za-z_][A-Za-z0-9_]*)(?::?-(?P<default>[^}]*))?\})"  # ${NAME} or ${NAME:-default}
)


def jvm_flags(environment: Mapping[str, str], config: Path | None) -> str:
    """Return all flags; later ones override earlier ones. Raises BadInput if the flags in a file cannot be read."""
    # The shell scripts that may set flags are in the folder of zoo.cfg, unless this variable names another one.
    folder = environment.get("ZOOCFGDIR")
    if not folder and config is not None:
        folder = str(config.parent)

    variables = dict(environment)
    debian_variables: dict[str, str] = {}
    if folder:
        for file_name in APACHE_FILES:
            read_assignments(Path(folder, file_name), variables)
        read_assignments(Path(folder, DEBIAN_FILE), debian_variables)

    flag_groups = []
    if variables.get(NO_AUTOCREATE):
        flag_groups.append("-Dzookeeper.datadir.autocreate=false")
    flag_groups.append(debian_variables.get(DEBIAN_VARIABLE, ""))
    for name in FLAG_VARIABLES:
        flag_groups.append(variables.get(name, ""))
    return " ".join(group for group in flag_groups if group)


def read_assignments(path: Path, variables: dict[str, str]) -> None:
    """Apply the assignments of a shell script to `variables`. The file may be missing. Raises BadInput."""
    try:
        text = decode_keeping_bytes(read_small_file(path), path)
    except FileNotFoundError, NotADirectoryError:
        return
    except OSError as error:
        raise BadInput(f"{path}: the flags for the server cannot be read: {error.strerror}") from error
    if "\0" in text:
        raise BadInput(f"{path}: the flags for the server cannot be read: it is not a UTF-8 text file")

    flag_variables = [DEBIAN_VARIABLE] if path.name == DEBIAN_FILE else [*FLAG_VARIABLES, NO_AUTOCREATE]
    for number, line in _logical_lines(text):
        was_applied = _apply_assignment(line, variables)
        # A line that we don't understand is harmless, unless it might have changed the flags.
        if not was_applied and any(name in line for name in flag_variables):
            raise BadInput(
                f'{path}, line {number}: only assignments are read, such as JVMFLAGS="-Dname=value $JVMFLAGS"; '
                f"put these flags into $JVMFLAGS, or into such a line"
            )


def _apply_assignment(line: str, variables: dict[str, str]) -> bool:
    """Set the variable that this line assigns. Return False if the line is not a plain assignment."""
    assignment = ASSIGNMENT.fullmatch(line)
    if assignment is None:
        return False
    value = _expand(assignment["value"], variables)
    if value is None:
        return False
    variables[assignment["name"]] = value
    return True


def _logical_lines(text: str) -> Iterator[tuple[int, str]]:
    """Yield each line that is neither blank nor a comment, with the number of the line on which it begins.

    A backslash at the end of a line joins it to the next one.
    """
    joined = ""
    first_number = 1
    for number, line in enumerate(text.splitlines(), start=1):
        if not joined:
            first_number = number
        joined += line
        if joined.endswith("\\"):
            joined = joined[:-1]
            continue
        content = joined.strip()
        if content and not content.startswith("#"):
            yield first_number, content
        joined = ""


def _expand(value: str, variables: Mapping[str, str]) -> str | None:
    """Resolve the quotes and variables in an assigned value, as a shell would.

    Return None if the value runs a command, has an unclosed quote, or is more than one word.
    """

    def substitute(reference: re.Match[str]) -> str:
        name = reference["bare"] or reference["braced"]
        return variables.get(name) or reference["default"] or ""

    if "`" in value or "$(" in value:
        return None
    if not value.startswith("'"):  # a shell expands nothing between single quotes
        value = VARIABLE.sub(substitute, value)
    try:
        words = shlex.split(value, comments=True)
    except ValueError:
        return None
    if len(words) > 1:
        return None
    return words[0] if words else ""
