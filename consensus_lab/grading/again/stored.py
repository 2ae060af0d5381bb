"""The file in which the grader leaves the failing case of an exercise.

A case consists of closures and generated values, so cloudpickle writes it. The student's classes are written as names,
and mean the code as it is when the case is read. Reading runs code, like loading the exercise beside it, so only
``grade --again`` reads a case, and only one that this installation has written for this very file.
"""

from __future__ import annotations

import io
import json
import pickle
import sys
from contextlib import suppress
from dataclasses import fields
from operator import attrgetter
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any, NamedTuple

from consensus_lab import __version__
from consensus_lab.exit_codes import ExitCode
from consensus_lab.grading.again.cases import Case, case_of
from consensus_lab.grading.findings import NeverEnds, Refuted, command_in
from consensus_lab.kernel import Cast
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.failure import is_users_file
from consensus_lab.kernel.trace import RAISED, Header, header_for
from consensus_lab.language.sentences import language
from consensus_lab.scenarios.catalogue import make_cast
from consensus_lab.scenarios.debugging import unnoticed
from consensus_lab.scenarios.time_limit import time_limit
from consensus_lab.scenarios.user_modules import load_module
from consensus_lab.sim.trace_files import filing, write_whole

FORMAT = f"consensus-lab case 1, {__version__}, {sys.version}"


class Stored(NamedTuple):
    """`test` is pytest's id. Without a `case`, that whole test must run again."""

    test: str
    message: str
    raised: bool  # in the step after the one that the message opens
    classes: dict[str, str]  # see `classes_in`
    case: bytes


def store(path: Path, exercise: Path, test: str, tests: ModuleType, failure: BaseException) -> None:
    """Keep a case only if its copy fails, too. Otherwise it would later seem to be fixed."""
    data, trace, classes = b"", "", {}
    with suppress(Exception, TimeLimit), unnoticed(), time_limit(2):  # a case may hold anything of a student's
        trace = filing.get().path.read_text(encoding="utf-8") if command_in(str(failure)) else ""
        if isinstance(failure, Refuted) and (case := case_of(failure, trace)):
            copy, classes = _pickled(case, tests), classes_in(exercise)
            if isinstance(failure, NeverEnds) or pickle.loads(copy)().verdict.code is ExitCode.FAILED:
                data = copy
    with suppress(OSError):
        path.parent.mkdir(parents=True, exist_ok=True)
        head = [FORMAT + language(), str(exercise.resolve()), test, str(failure), f"failed: {RAISED}" in trace, classes]
        write_whole(path, json.dumps(head).encode() + b"\n" + data)


def stored(path: Path, exercise: Path) -> Stored | None:
    """None if the file is missing, damaged, or of another version, language or exercise."""
    with suppress(OSError, ValueError, TypeError):
        head, _, data = path.read_bytes().partition(b"\n")
        version, file, test, message, raised, classes = json.loads(head)
        if (version, file) == (FORMAT + language(), str(exercise.resolve())):
            return Stored(str(test), str(message), raised, classes, data)
    return None


def classes_in(exercise: Path) -> dict[str, str]:
    """Which class each name means. After ``Server = SecondTry``, a stored case would still play the first try."""
    return {name: kind.__qualname__ for name, kind in vars(load_module(exercise)).items() if isinstance(kind, type)}


def _pickled(case: Case, tests: ModuleType) -> bytes:
    import cloudpickle

    class Pickler(cloudpickle.Pickler):  # type: ignore[misc]
        def reducer_override(self, part: Any) -> Any:
            if isinstance(part, Cast):
                kept = {each.name: getattr(part, each.name) for each in fields(part) if each.name != "processes"}
                return _cast, (header_for(part), kept)
            if isinstance(part, type | FunctionType) and "<" not in part.__qualname__:
                file = getattr(sys.modules.get(part.__module__), "__file__", None)
                if file and is_users_file(file) and Path(file).stem != part.__module__:
                    return _named, (file, part.__qualname__)
            return super().reducer_override(part)

    cloudpickle.register_pickle_by_value(tests)  # their file is a temporary copy
    Pickler(data := io.BytesIO()).dump(case)
    return data.getvalue()


def _named(file: str, name: str) -> Any:
    return attrgetter(name)(load_module(Path(file)))


def _cast(header: Header, kept: dict[str, Any]) -> Cast:
    """The processes are made anew, because their class may have other fields by now."""
    return Cast(processes=make_cast(header.protocol, header.cast).processes, **kept)
