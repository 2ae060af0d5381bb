"""A plugin for pytest that fails a test which leaves a stand-in, a language or an environment behind.

Otherwise some later test would fail instead, and only when it happens to run in the same worker. The plugin also
restores what it finds, so the guilty test is the only one that fails.

A stand-in is whatever a test puts in place of a function, a class or a constant. It can stay behind in two ways:

- The test assigns it and never restores the original. After each test, we look at the modules and classes that its file
  names. Looking at all of our modules takes longer than most tests do, so that happens at the end of each file.
- A module is first imported while the stand-in is in place, and copies it with `from ... import`. `monkeypatch` knows
  nothing of that copy. The remedy is to import the module before patching.
"""

import os
import re
import sys
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache, partial
from pathlib import Path
from types import FunctionType, MethodType, ModuleType
from typing import NamedTuple
from unittest.mock import NonCallableMock

import pytest

from consensus_lab.language.catalogue import ENGLISH, translations
from consensus_lab.language.sentences import language, language_option, speak

ABSENT = object()
NOT_SET_BY_TESTS = {"PYTEST_CURRENT_TEST", "HYPOTHESIS_NO_PLUGINS", "NO_MKDOCS_2_WARNING", "TEXTUAL_DISABLE_KITTY_KEY"}
"""pytest sets the first variable for each test. Importing our grader, the site's theme and our screen sets the rest."""
SET_BY_PYTEST = {"sys.last_type", "sys.unraisablehook", "threading.excepthook"}

Owner = ModuleType | type


class Change(NamedTuple):
    """An attribute of a module or class that has got another value. Either value may be ABSENT."""

    owner: Owner
    name: str
    old: object
    new: object

    def undo(self) -> None:
        if self.old is ABSENT:
            delattr(self.owner, self.name)
        else:
            setattr(self.owner, self.name, self.old)


class Attributes:
    """A copy of the attributes of some modules and classes."""

    def __init__(self, owners: Iterable[Owner]) -> None:
        self.last_import = last_import()
        self.old_modules = set(our_modules())
        self.copies = {owner: vars(owner).copy() for owner in owners}

    def changes(self) -> list[Change]:
        changes = []
        for owner, before in self.copies.items():
            now = owner.__dict__
            if are_equal(before, now):
                continue
            for name in sorted(before.keys() | now.keys()):
                change = Change(owner, name, before.get(name, ABSENT), now.get(name, ABSENT))
                if change.old is not change.new:
                    changes.append(change)
        return changes

    def new_modules(self) -> list[ModuleType]:
        if last_import() == self.last_import:
            return []
        return [module for module in our_modules() if module not in self.old_modules]

    def value_named(self, name: str) -> object:
        """The value of this name in every old module that has it, or ABSENT if there is no such single value."""
        values = [vars(module)[name] for module in self.old_modules if name in vars(module)]
        return values[0] if values and all(value is values[0] for value in values) else ABSENT


def last_import() -> tuple[int, str]:
    return len(sys.modules), next(reversed(sys.modules))


def our_modules() -> list[ModuleType]:
    return our_modules_after(last_import())


@lru_cache(maxsize=1)
def our_modules_after(_last_import: tuple[int, str]) -> list[ModuleType]:
    """There are thousands of modules, so they are searched again only after an import."""
    named_so = [module for name, module in sys.modules.copy().items() if name.partition(".")[0] == "consensus_lab"]
    return [module for module in named_so if isinstance(module, ModuleType)]


def named_in(test_file: ModuleType) -> list[Owner]:
    """What a file imports, and those of our modules that it mentions elsewhere, as in `patch("consensus_lab.x.y")`."""
    imported = [value for value in vars(test_file).values() if is_watched(value)]
    return imported + mentioned_in(test_file, last_import())


@lru_cache(maxsize=1)
def mentioned_in(test_file: ModuleType, _last_import: tuple[int, str]) -> list[ModuleType]:
    words = set(re.findall(r"\w+", Path(test_file.__file__).read_text("utf-8")))
    return [module for module in our_modules() if words.issuperset(module.__name__.split("."))]


def is_watched(value: object) -> bool:
    """A class that a test defines is that test's own business."""
    return issubclass(type(value), Owner) and not is_made_by_a_test(value)


def are_equal(before: Mapping[str, object], now: Mapping[str, object]) -> bool:
    """This is quick enough to run after every test, because Python skips identical values."""
    try:
        return before == now
    except Exception:  # Some values, such as arrays, refuse to be compared.
        return False


def is_made_by_a_test(value: object) -> bool:
    kind = type(value)
    if issubclass(kind, NonCallableMock):
        return True
    if kind is partial:
        return is_made_by_a_test(value.func)
    defined = value if issubclass(kind, FunctionType | MethodType | type) else kind
    return str(defined.__module__).startswith(("tests.", "test_"))


def is_a_stand_in(change: Change) -> bool:
    """Caches, counters and newly imported submodules change a module too, but they replace no function or constant."""
    if f"{change.owner.__name__}.{change.name}" in SET_BY_PYTEST:
        return False
    is_lazy_import = type(change.old).__name__ == "lazy_import"  # Python 3.15 replaces it at its first use.
    if change.old is ABSENT or change.old is None or is_lazy_import:
        return is_made_by_a_test(change.new)
    is_code = callable(change.old) or isinstance(change.old, ModuleType | property | classmethod)
    return is_code or change.name.isupper()


class Guard:
    """Remembers how things stood before a test, or before a whole file with its shared fixtures."""

    def __init__(self, attributes: Attributes) -> None:
        self.attributes = attributes
        self.before_teardown: Attributes | None = None
        self.environment = dict(os.environ)
        self.folder = os.getcwd()
        self.language = language()
        self.language_option = language_option()

    def note_the_stand_ins(self) -> None:
        """Call this before the teardown. Whatever the teardown then replaces was a stand-in, even a plain number."""
        if self.attributes.new_modules():
            self.before_teardown = Attributes(our_modules())

    def check(self, suspect: str) -> None:
        """Restore whatever was left behind, and fail if there was anything."""
        left = [*self.restore_attributes(), *self.restore_copies(), *self.restore_surroundings()]
        if left:
            pytest.fail("\n  ".join([f"{suspect} left this behind (see tests/leaks.py):", *left]), pytrace=False)

    def restore_attributes(self) -> Iterator[str]:
        changes = self.attributes.changes()
        if changes or last_import() != self.attributes.last_import:
            current_attributes.cache_clear()
        for change in filter(is_a_stand_in, changes):
            change.undo()
            yield f"a stand-in for {change.owner.__name__}.{change.name}"

    def restore_copies(self) -> Iterator[str]:
        torn_down = self.before_teardown.changes() if self.before_teardown else []
        originals = {(change.name, id(change.old)): change.new for change in filter(is_a_stand_in, torn_down)}
        for module in self.attributes.new_modules():
            for name, value in vars(module).copy().items():
                if (name, id(value)) in originals:
                    original = originals[name, id(value)]
                elif is_made_by_a_test(value):
                    original = self.attributes.value_named(name)
                else:
                    continue
                if original is not ABSENT:
                    setattr(module, name, original)
                yield f"a stand-in for {name} in {module.__name__}: import that module before you patch anything"

    def restore_surroundings(self) -> Iterator[str]:
        environment = dict(os.environ)
        changed = {name for name, _ in environment.items() ^ self.environment.items()}
        for name in sorted(changed - NOT_SET_BY_TESTS):
            if name in self.environment:
                os.environ[name] = self.environment[name]
            else:
                del os.environ[name]
            yield f"the environment variable {name}"
        if language() != self.language:
            yield f"the language {language()}"
            speak({} if self.language == ENGLISH else translations(self.language), self.language, self.language_option)
        if not os.path.samefile(os.curdir, self.folder):
            os.chdir(self.folder)
            yield "another working folder"


GUARD = pytest.StashKey[Guard]()


@lru_cache(maxsize=1)
def current_attributes(test_file: ModuleType) -> Attributes:
    """Copying takes longer than most tests, so one copy serves until something changes."""
    return Attributes(named_in(test_file))


@pytest.fixture(autouse=True, scope="module")
def nothing_left_by_the_file(request: pytest.FixtureRequest) -> Iterator[None]:
    guard = Guard(Attributes([*our_modules(), *named_in(request.module)]))
    yield
    guard.check(f"A shared fixture or a helper of {request.node.nodeid}")


@pytest.fixture(autouse=True)
def nothing_left_by_the_test(request: pytest.FixtureRequest) -> Iterator[None]:
    """A plugin's fixture is set up before the test's own fixtures, and torn down after them."""
    guard = Guard(current_attributes(request.module))
    request.node.stash[GUARD] = guard
    yield
    del request.node.stash[GUARD]
    guard.check("This test")


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_teardown(item: pytest.Item) -> None:
    if GUARD in item.stash:
        item.stash[GUARD].note_the_stand_ins()


@pytest.hookimpl(tryfirst=True)
def pytest_fixture_setup(fixturedef: pytest.FixtureDef) -> None:  # pytest 8.0 lacks the name
    """A shared fixture may keep a stand-in for as long as it lasts, and the next test must not be blamed for that."""
    if fixturedef.scope != "function":
        current_attributes.cache_clear()
        fixturedef.addfinalizer(current_attributes.cache_clear)
