"""Loads a user's Python files as modules, together with the files that they import from their own folder.

A file is run once, and again after it or one of its imports has changed. So a protocol, a class that plays in it and a
story that imports both share the same message classes: a message of one copy of a file would not match the rules of
another copy.
"""

# A list of the subjects or their stories loads none of a user's files.
__lazy_modules__ = [
    "consensus_lab.kernel.cast",
    "consensus_lab.kernel.context",
    "consensus_lab.kernel.failure",
    "consensus_lab.kernel.notation",
    "consensus_lab.kernel.python_errors",
]

import importlib
import importlib.util
import io
import itertools
import linecache
import os
import sys
import traceback
import typing
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import wraps
from importlib.machinery import ModuleSpec, SourceFileLoader
from inspect import getmembers, iscoroutinefunction
from pathlib import Path
from types import CodeType, FunctionType, ModuleType, NoneType, UnionType
from typing import TYPE_CHECKING, Any

from consensus_lab.kernel.cast import PACKAGE_PREFIX, quoted, unquoted
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.failure import WrongReturn
from consensus_lab.kernel.notation import render
from consensus_lab.kernel.python_errors import error_text, explained
from consensus_lab.language.bad_input import BadInput, cited
from consensus_lab.migrations.moved_classes import moved_definition
from consensus_lab.migrations.moved_modules import with_present_imports
from consensus_lab.user_code.user_files import python_source

if TYPE_CHECKING:
    from importlib.abc import Loader
else:
    Loader = object  # importlib.abc would add a tenth to the time that every command takes to start


class CurrentSource(SourceFileLoader):
    """A loader that always compiles the file, and never uses Python's cache of bytecode.

    That cache compares only the file's size and its time in whole seconds, so it may miss a quick edit. The file may
    be older than this release, so its imports are translated to today's paths.
    """

    text: str | None = None  # If this is set, it is compiled in place of what the file contains.

    def get_data(self, path: str) -> bytes:
        if self.text is not None:
            return python_source(self.text.encode(errors="replace"))
        return python_source(super().get_data(path))

    def get_code(self, fullname: str) -> CodeType:
        source = self.get_data(self.path)
        linecache.cache.pop(self.path, None)
        if source != _read(Path(self.path)):
            # Tracebacks and `inspect` would decode the file themselves, and might fail. So give them our text of it.
            lines = io.StringIO(source.decode()).readlines()
            linecache.cache[self.path] = (len(source), None, lines, self.path)
        code: CodeType = self.source_to_code(with_present_imports(source.decode()).encode(), self.path)
        return code


@dataclass
class UserModule:
    """A module of the user's, with what is needed to notice that it has changed."""

    module: ModuleType
    files: dict[Path, bytes] = field(default_factory=dict)  # the text of its file, and of the user's files it imports

    def is_outdated(self) -> bool:
        """Whether one of its files has changed since it was run. A deleted file does not count."""
        for path, old_text in self.files.items():
            text = _read(path)
            if text is not None and text != old_text:
                return True
        return False


class UserModules(Loader):
    """Keeps all modules of the user, and is the import system's finder and loader for the files in their folders.

    Python asks this finder last, so a user's queue.py never replaces the module `queue` of the standard library.
    """

    def __init__(self) -> None:
        self._loaded: dict[Path, UserModule] = {}
        self._running: list[tuple[Path, UserModule]] = []  # the stack of files that are being run and import each other
        self._imported: dict[str, ModuleType] = {}  # by the names under which files import each other
        self._folders: list[Path] = []  # where imports are looked for, the most recent folder first
        self._numbers = itertools.count(1)  # they make the names in `sys.modules` unique

    def load(self, path: Path) -> UserModule:
        """Run this file, unless it was run as it is now. Raises BadInput if it is missing or does not run."""
        file = Path(os.path.abspath(path))
        user_module = self._known_module(file)
        if user_module is None or user_module.is_outdated():
            user_module = self._run(path, file, file.parent)
            self._loaded[file] = user_module
        if self._running:  # another file of the user's imports this one, and must be run again if this one changes
            _, importer = self._running[-1]
            importer.files.update(user_module.files)
        return user_module

    def run_text(self, text: str, path: Path, folder: Path) -> ModuleType:
        """Run a text as a new module, whose errors name `path`. It may import files in `folder`. Raises BadInput."""
        return self._run(path, Path(os.path.abspath(path)), folder.absolute(), text).module

    def _known_module(self, file: Path) -> UserModule | None:
        """The module of a file that has been run, or that is still being run because the imports form a circle."""
        for running_file, user_module in self._running:
            if running_file == file:
                return user_module
        return self._loaded.get(file)

    def _run(self, path: Path, file: Path, folder: Path, text: str | None = None) -> UserModule:
        """Run a file as a new module. `path` is its name as the user wrote it, and `file` is its absolute path."""
        name = f"consensus_lab_user_{path.stem}_{next(self._numbers)}"
        loader = CurrentSource(name, str(path))
        loader.text = text
        spec = importlib.util.spec_from_file_location(name, path, loader=loader)
        if spec is None or spec.loader is None:
            raise BadInput(f"{path} is not a Python file")
        user_module = UserModule(importlib.util.module_from_spec(spec), {file: _read(file) or b""})
        self._prepare(folder)
        sys.modules[name] = user_module.module  # dataclasses look up their own module
        self._running.append((file, user_module))
        try:
            spec.loader.exec_module(user_module.module)
        except (Exception, SystemExit, TimeLimit) as error:
            del sys.modules[name]
            if isinstance(error, BadInput):  # it comes from a file that this one imports, and names that file
                raise
            place = f"{path}{line_of(error, file)}"
            if isinstance(error, SyntaxError) and error.filename and error.lineno and os.path.isfile(error.filename):
                place = f"{error.filename}, line {error.lineno}"  # It may be in a module that Python has imported.
            sentence = f"{place}: {type(error).__name__}: {error_text(error)}"
            raise BadInput(explained(sentence, error)) from error
        finally:
            self._running.pop()
        for cls in classes_in(user_module.module).values():
            check_returned_values(cls)
        return user_module

    def _prepare(self, folder: Path) -> None:
        """Set up the import system before we run a file in this folder.

        The file must find the modules beside it, and not a module of the same name from another folder or from before
        an edit.
        """
        if self not in sys.meta_path:
            sys.meta_path.append(self)
        if not self._running:  # the stack of the user's files that are being run
            # We are not inside an import by another of the user's files, so forget what earlier files have imported.
            for name, module in self._imported.items():
                if sys.modules.get(name) is module:
                    del sys.modules[name]
            self._imported.clear()
        self._folders = [folder, *(other for other in self._folders if other != folder)]

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """The file for an import by this name, if one of the user's folders has it."""
        if path is not None:  # the import of a part of a package
            return None
        for folder in self._folders:
            file = folder / f"{name}.py"
            if file.is_file():
                return ModuleSpec(name, self, origin=str(file))
        return None

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        """Load the file that `find_spec` has found. Every import and every call of `load` get the same module."""
        assert spec.origin is not None
        module = self.load(Path(spec.origin)).module
        self._imported[spec.name] = module
        return module

    def exec_module(self, module: ModuleType) -> None:
        """There is nothing left to do, because `load` has run the module."""


MODULES = UserModules()


def load_module(path: Path) -> ModuleType:
    """The module of a Python file. Raises BadInput when it is missing or does not run."""
    if not os.path.isfile(path):  # Path.is_file raises for a name that is too long
        raise BadInput(f"{path} is a folder" if os.path.isdir(path) else f"there is no file {path}")
    return MODULES.load(path).module


def files_of(path: Path) -> dict[Path, bytes]:
    """The text of a Python file and of the user's files that it imports. Raises BadInput as `load_module` does."""
    load_module(path)
    return dict(MODULES.load(path).files)


def _read(path: Path) -> bytes | None:
    try:
        return path.read_bytes()
    except OSError:
        return None


def line_of(error: BaseException, path: Path) -> str:
    """``, line 7``: where in this file the error arose; empty if it did not arise there."""
    file = os.path.abspath(path)
    if isinstance(error, SyntaxError) and error.lineno and os.path.abspath(error.filename or "") == file:
        return f", line {error.lineno}"
    frames = traceback.extract_tb(error.__traceback__)
    lines = [frame.lineno for frame in frames if os.path.abspath(frame.filename) == file]
    return f", line {lines[-1]}" if lines else ""


def split_reference(reference: str) -> tuple[str, str]:
    """Split ``FILE.py:NAME`` into the file and the name. Any other text is returned whole, with an empty name."""
    if ".py:" not in reference:
        return reference, ""
    file, _, name = reference.rpartition(":")
    return file, name


def located(reference: str, *folders: Path) -> str:
    """Complete ``FILE.py`` or ``FILE.py:CLASS`` with the path of the first of these folders that has the file.

    Anything else stays as it is, and so does a file that is in none of them: it is looked for in the present folder.
    """
    file, _ = split_reference(reference)
    if not file.endswith(".py"):
        return reference
    for folder in folders:
        path = os.path.normpath(folder / unquoted(file))
        if os.path.isfile(path):
            return quoted(path) + reference.removeprefix(file)
    return reference


def load_class(reference: str) -> type:
    """The class that ``path/to/file.py:Class`` names, or ``package.module:Class`` for one of this package.

    Raises BadInput when there is none.
    """
    place, module, value = _look_up(reference)  # `place` is the file or the module before the colon
    if isinstance(value, type):
        return value
    # The error lists the classes that the file does have.
    known = "" if module is None else f"; {place} has {', '.join(classes_in(module)) or 'none'}"
    raise BadInput(f"a class is written FILE.py:CLASS, and {reference!r} names none{known}")


def load_recipe(reference: str, *, plays: bool = False) -> Any:
    """Load the recipe that ``path/to/file.py:recipe`` names. A recipe is a program for ZooKeeper's clients.

    It is an ``async def recipe(zk)``, or a class with such a method `play`. Pass `plays` if the clients are to run the
    recipe by itself. Otherwise any class with an ``async def`` method will do, because a cast can supply the code that
    calls its methods. Raises BadInput when there is none.
    """
    place, module, value = _look_up(reference)
    has_coroutines = isinstance(value, type) and bool(getmembers(value, iscoroutinefunction))
    needs_no_play_method = not plays  # the cast will call the methods of the class
    if is_recipe(value) or (has_coroutines and needs_no_play_method):
        return value
    # The error lists the recipes that the file does have.
    known = f"; {place} has {', '.join(recipes_in(module)) or 'none'}" if module else ""
    raise BadInput(f"a recipe is named FILE.py:RECIPE, an 'async def recipe(zk)'; {cited(reference)} names none{known}")


def is_recipe(value: object) -> bool:
    """Whether ZooKeeper's clients can run this: it is a coroutine function, or a class whose `play` is one."""
    if isinstance(value, type):
        return iscoroutinefunction(getattr(value, "play", None))
    return iscoroutinefunction(value)


def recipes_in(module: ModuleType) -> list[str]:
    """The names of the recipes that a file defines."""
    return [name for name, value in vars(module).items() if is_recipe(value) and value.__module__ == module.__name__]


def classes_in(module: ModuleType) -> dict[str, type]:
    """The classes that a file defines, by name. Those that it only imports are left out."""
    classes = {name: value for name, value in vars(module).items() if isinstance(value, type)}
    return {name: cls for name, cls in classes.items() if cls.__module__ == module.__name__}


def _look_up(reference: str) -> tuple[str, ModuleType | None, object]:
    """Resolve ``PLACE:NAME``. Returns PLACE, its module, and the object NAME in it. What is not found is None."""
    place, _, name = unquoted(reference).rpartition(":")
    if place.endswith(".py"):
        users_module = load_module(Path(place))
        return place, users_module, getattr(users_module, name, None)
    if not place.startswith(PACKAGE_PREFIX):
        return place, None, None
    module = None
    with suppress(ModuleNotFoundError):  # A stored run may name a module that has moved since.
        module = importlib.import_module(place)
    return place, module, getattr(module, name, None) or moved_definition(place, name)


# -- returned values ---------------------------------------------------------------------------------------------------
# A user's method that overrides one of ours must return the same type. We check that as soon as the method returns.
# Otherwise one of our rules or invariants would fail later, with an error that is far from the mistake.


def check_returned_values(cls: type) -> None:
    """Wrap each overriding method of a class, so that it checks the type of the value that it returns."""
    for name, method in list(vars(cls).items()):
        if isinstance(method, FunctionType):
            allowed_types = _required_return_types(cls, name)
            if allowed_types:
                setattr(cls, name, _with_checked_result(method, allowed_types))


def _required_return_types(cls: type, name: str) -> tuple[type, ...]:
    """The types that a method may return, by the annotation of the method that it overrides. Empty if any will do."""
    inherited = [vars(base)[name] for base in cls.__mro__[1:] if name in vars(base)]
    if not inherited or not isinstance(inherited[0], FunctionType):
        return ()
    try:
        hint = typing.get_type_hints(inherited[0]).get("return")
    except Exception:  # the annotation uses a name that is imported for type checkers only
        return ()
    if hint in (None, NoneType, bool, Any):  # we skip bool, because a missing `return` works as False
        return ()
    is_union = typing.get_origin(hint) in (typing.Union, UnionType)
    alternatives = typing.get_args(hint) if is_union else (hint,)
    # Of ``list[int]`` only the list can be checked.
    classes = tuple(typing.get_origin(alternative) or alternative for alternative in alternatives)
    return classes if all(isinstance(candidate, type) for candidate in classes) else ()


def _with_checked_result(method: FunctionType, allowed_types: tuple[type, ...]) -> Callable[..., object]:
    """The same method, but it raises WrongReturn for a value of another type."""

    def require_type(returned: object) -> object:
        if not isinstance(returned, allowed_types):
            names = " or ".join(map(_with_article, allowed_types))
            where = f"({method.__code__.co_filename}, line {method.__code__.co_firstlineno})"
            raise WrongReturn(f"{method.__name__} returned {render(returned)}; it must return {names} {where}")
        return returned

    def checked(*arguments: Any, **named: Any) -> Any:
        return require_type(method(*arguments, **named))

    async def checked_later(*arguments: Any, **named: Any) -> Any:
        return require_type(await method(*arguments, **named))

    wrapper = checked_later if iscoroutinefunction(method) else checked
    return wraps(method)(wrapper)


def _with_article(cls: type) -> str:
    """The name of a class for a sentence: ``a Snapshot``, ``an int``, or ``None``."""
    if cls is NoneType:
        return "None"
    article = "an" if cls.__name__[0].lower() in "aeiou" else "a"
    return f"{article} {cls.__name__}"
