"""Write traces to files, and say which command opens them."""

import os
from collections.abc import Mapping
from contextvars import ContextVar
from dataclasses import dataclass, replace
from pathlib import Path

from consensus_lab.kernel import Cast
from consensus_lab.kernel.cast import quoted, unquoted
from consensus_lab.kernel.trace import NOT_FAILED, Failed, Header, header_for
from consensus_lab.language.command_lines import shell_word
from consensus_lab.language.sentences import language_option
from consensus_lab.sim import WorldTrace
from consensus_lab.whole_files import write_whole


@dataclass(frozen=True)
class Filing:
    """The folder and the name of the file in which the trace of a failure is saved."""

    folder: Path = Path(".consensus-lab")
    name: str = "refuted"

    @property
    def path(self) -> Path:
        return self.folder / f"{self.name}.trace"


# A command or a test sets this, so that a check deep inside it knows where to save a trace.
filing: ContextVar[Filing] = ContextVar("filing", default=Filing())  # noqa: B039 - a frozen value


def keep(
    trace: WorldTrace, cast: Cast, picker: object, captions: Mapping[int, list[str]], failed: Failed = NOT_FAILED
) -> Path:
    """Write a trace to the file that `filing` names, and return its path. Raises OSError if that fails.

    The header names the `picker` that chose the steps. `captions` has the lines to show before each step, by its index,
    and `failed` says how the run has failed.
    """
    path = filing.get().path
    path.parent.mkdir(parents=True, exist_ok=True)
    header = portable(header_for(cast, picker=picker), path.parent)
    write_whole(path, trace.text(header, dict(captions)) + failed.text())
    return path


def portable(header: Header, folder: Path) -> Header:
    """Shorten the paths of a user's files in the header of a trace that will be saved in `folder`.

    A file in that folder or in its parent is named without its path, so that a protocol and its traces can be moved
    together. When we load a trace, we look in its own folder first. So a file in the parent gets the prefix ``../`` if
    the trace's folder has another file of the same name.
    """
    trace_folder = folder.absolute()
    folder_prefix = _as_prefix(trace_folder)
    parent_prefix = _as_prefix(trace_folder.parent)

    def without_path(reference: str) -> str:
        """Shorten a reference such as ``/home/me/mine.py:Server``. Any other text stays as it is."""
        if reference.startswith(folder_prefix):
            return reference.removeprefix(folder_prefix)
        if not reference.startswith(parent_prefix):
            return reference
        relative = reference.removeprefix(parent_prefix)
        file = relative.rpartition(":")[0] if ".py:" in relative else relative
        is_shadowed = (trace_folder / unquoted(file)).exists()
        return f"../{relative}" if is_shadowed else relative

    cast = tuple((name, without_path(text)) for name, text in header.cast)
    return replace(header, protocol=without_path(header.protocol), cast=cast)


def _as_prefix(folder: Path) -> str:
    """How the path of a file in this folder begins in a header."""
    return quoted(str(folder).rstrip(os.sep) + os.sep)


def not_kept(error: Exception) -> str:
    """The text in place of the command if the trace could not be written."""
    reason = f"{error.filename}: {error.strerror}" if isinstance(error, OSError) else f"{error}"
    return f"(Its trace could not be saved: {reason})"


def command(path: Path, step: int) -> str:
    """The command that opens the screen at a step of a trace."""
    is_in_current_folder = path.resolve().is_relative_to(Path.cwd())
    shown_path = os.path.relpath(path) if is_in_current_folder else str(path)
    return f"consensus-lab play {shell_word(shown_path)} --step {step}{language_option()}"
