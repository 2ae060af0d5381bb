"""The files that a user asks a command to write. **A command never destroys what it didn't write.**

Before a command begins its work, it refuses an output

- that is one of its inputs or another of its outputs, by whatever path;
- that exists already, unless it is an earlier output of the same kind.

The second rule protects files that the command knows nothing about. If the report's name is forgotten in
``--csv class/*.zip``, the shell makes a student's pack the output, and that pack is not among the inputs.

Give an option the type `OutputFile`, and the class `cli.Command` applies these rules.
"""

import os
import re
import unicodedata
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

import click

from consensus_lab.cli import CHECK_KEY
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.escaping import escaped
from consensus_lab.language.sentences import tr
from consensus_lab.language.typed_text import newer, version_in
from consensus_lab.user_code.user_files import decoded

SAME_FILE = "{option} would write to {path}, but so would {other}. Give each a name of its own"
IS_AN_INPUT = "{option} would replace {path}, which this command reads. Give the output another name"
IS_WORK = "{option} would write to {path}, which looks like a student's work. Have you left out the name of the output?"
IS_FOREIGN = (
    "{option} would replace {path}, which is not an earlier output of the same kind, or has been changed since. Give "
    "the output another name, or delete that file first"
)
OUTPUTS_KEY = f"{__name__}.outputs"
"""The key in `click.Context.meta` for the outputs that the command line names."""
HEAD = 20_000
"""The bytes at the beginning of a file that tell its kind. They hold the headings of any table of ours."""


# -- the kinds of outputs ----------------------------------------------------------------------------------------------

Kind = Callable[[Path], bool]
"""Tells whether an existing file is an earlier output of one kind. Raises OSError."""


def _beginning_of(path: Path) -> str:
    with path.open("rb") as file:
        return decoded(file.read(HEAD), errors="replace")


def text_that_begins(pattern: str) -> Kind:
    return lambda path: re.match(pattern, _beginning_of(path)) is not None


def zip_that_has(member: str) -> Kind:
    def has_member(path: Path) -> bool:
        import zipfile  # Few commands write a zip.

        with suppress(zipfile.BadZipFile, ValueError, NotImplementedError), zipfile.ZipFile(path) as archive:
            return member in archive.namelist()
        return False

    return has_member


def json_in_format(name: str) -> Kind:
    return text_that_begins(rf'\{{\s*"format":\s*"{name}"')


def is_trace(path: Path) -> bool:
    """Raises BadInput for a trace from a newer release, which must not be replaced by one in an older format."""
    from consensus_lab.kernel.trace import VERSION  # Few commands write a trace.

    version = version_in(_beginning_of(path), "trace")
    if version is not None and version > VERSION:
        raise BadInput(f"{path}: {newer('trace', version, VERSION)}")
    return version is not None


# -- declaring an output -----------------------------------------------------------------------------------------------


class Output(NamedTuple):
    path: Path
    kind: Kind
    parameter: click.Parameter

    @property
    def option(self) -> str:
        """Its name in the command's help, such as --csv or FILE."""
        return self.parameter.opts[0] if isinstance(self.parameter, click.Option) else self.parameter.opts[0].upper()


class OutputFile(click.Path):
    """The type of an option that names a file to write. It may replace only a file of this `kind`."""

    def __init__(self, kind: Kind, *, allow_dash: bool = False, dir_okay: bool = False) -> None:
        super().__init__(dir_okay=dir_okay, allow_dash=allow_dash, path_type=Path)
        self.kind = kind

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        name = os.fsdecode(value)
        path = Path(name)
        if name == "-" and self.allow_dash:
            return path  # The dash stands for standard output.
        if name in ("", "-"):
            self.fail(f"{name!r} is not a valid file name.", param, ctx)
        if re.match("--?[A-Za-z]", name):
            self.fail(f"{name!r} looks like an option. Have you left out the name of the output?", param, ctx)
        if not self.dir_okay:
            refuse_unwritable(path)
        if ctx is not None and param is not None:
            ctx.meta.setdefault(OUTPUTS_KEY, []).append(Output(path, self.kind, param))
            ctx.meta[CHECK_KEY] = refuse_destructive_outputs
        return path


def _is_device_or_pipe(path: Path) -> bool:
    return os.path.exists(path) and not os.path.isfile(path) and not os.path.isdir(path)


def refuse_unwritable(path: Path) -> None:
    """Raise BadInput if this file cannot be written. An existing file stays as it is, and no new one is left behind."""
    if _is_device_or_pipe(path):
        return  # We cannot try it, because just opening it may have an effect.
    is_new = not os.path.lexists(path)
    try:
        path.open("ab").close()
        if is_new:
            path.unlink()
    except OSError as error:
        raise BadInput(f"cannot write {path}: {error.strerror}") from None


# -- the rules ---------------------------------------------------------------------------------------------------------


def refuse_destructive_outputs(ctx: click.Context) -> None:
    """Raise BadInput if an output of this command line would destroy a file."""
    declared: list[Output] = ctx.meta.pop(OUTPUTS_KEY, [])
    outputs = [output for output in declared if not _is_device_or_pipe(output.path)]
    inputs = list(_inputs_of(ctx, outputs))
    for index, output in enumerate(outputs):
        names = {"option": output.option, "path": output.path}
        for other in outputs[:index]:
            if _are_the_same(output.path, other.path):
                raise BadInput(tr(SAME_FILE, other=other.option, **names))
        if any(_are_the_same(output.path, path) for path in inputs):
            raise BadInput(tr(IS_AN_INPUT, **names))
        if os.path.isdir(output.path):
            if not output.kind(output.path) and _is_a_students_folder(output.path, inputs):
                raise BadInput(tr(IS_WORK, **names))
        elif os.path.isfile(output.path) and output.path.stat().st_size and not output.kind(output.path):
            raise BadInput(tr(IS_WORK if _reads_as_work(output.path) else IS_FOREIGN, **names))


def _inputs_of(ctx: click.Context, outputs: list[Output]) -> Iterator[Path]:
    """Yield the paths in all other parameters. A plain argument may be either a name or a path."""
    for parameter in ctx.command.params:
        if any(output.parameter is parameter for output in outputs):
            continue
        given = ctx.params.get(parameter.name or "")
        for value in given if isinstance(given, tuple) else [given]:
            if isinstance(value, Path) or (isinstance(value, str) and os.path.exists(value)):
                yield Path(value)


def _are_the_same(first: Path, second: Path) -> bool:
    if os.path.exists(first) and os.path.exists(second):
        return first.samefile(second)
    return _as_any_system_compares(first) == _as_any_system_compares(second)


def _as_any_system_compares(path: Path) -> str:
    """On macOS and Windows, names that differ only in case, or in how an accent is stored, are the same file."""
    return unicodedata.normalize("NFC", os.path.realpath(path)).casefold()


def _is_a_students_folder(folder: Path, inputs: list[Path]) -> bool:
    """The teacher's own folder has students' work, too. It is the one that has her inputs, or in which she works."""
    real_folder = Path(os.path.realpath(folder))
    if any(Path(os.path.realpath(path)).is_relative_to(real_folder) for path in (Path(), *inputs)):
        return False
    return _reads_as_work(folder)


def _reads_as_work(path: Path) -> bool:
    from consensus_lab.course.work.reader import opened  # This is slow to import, and is rarely needed.

    with suppress(BadInput), opened(path) as work:
        return any(work.lessons)  # The empty name stands for files of no lesson.
    return False


def write(path: Path, text: str) -> None:
    """Write a file that the user asked for. Raises BadInput if that fails, and then an earlier file stays whole."""
    from consensus_lab.whole_files import write_whole

    # Escape control characters, because some reports are XML, which forbids them. A trace must keep them, because a
    # replay compares its text exactly. There we escape only what UTF-8 cannot encode.
    keeps_control_characters = version_in(text, "trace") is not None
    text = text.encode(errors="backslashreplace").decode() if keeps_control_characters else escaped(text)
    try:
        write_whole(path, text)
    except OSError as error:
        raise BadInput(f"cannot write {path}: {error.strerror}") from None
