"""Wrong answers: typical mistakes in each protocol, and the run that shows each of them.

A wrong answer, or mutant, is a class of the protocol with one rule changed. The decorator `@wrong` above it says what
is wrong, which claim refutes it, and in which story; `search` is a bound within which the model checker refutes it,
too. The scripts of the stories stand above the classes that use them. No lesson may accept one of these classes as an
answer.
"""

from __future__ import annotations

import importlib
import inspect
import textwrap
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from types import ModuleType
from typing import Any, TypeVar

from consensus_lab.kernel import Invariant, Links, Process
from consensus_lab.scenarios.catalogue import protocol as package_of
from consensus_lab.scenarios.catalogue import scenario_path
from consensus_lab.scenarios.script import TextScript, read_script

Kind = TypeVar("Kind", bound=type[Process])


@dataclass(frozen=True)
class Search:
    """A bound within which the model checker refutes a wrong answer, and does not refute the reference.

    `steps` is the length of the shortest run that refutes it. `bound` are arguments of `consensus_lab.check.explore`.
    `cast` are parameters of the cast beyond those of the story. `after` is a script that is played before the search
    begins; its steps are not counted. All invariants of the cast must hold in every state, unless one of these replaces
    this check:

    - `claim`: this invariant must hold in every state. Text names one of the cast's own.
    - `quiescent`: this invariant must hold at the end, once all faults are repaired.
    - `at_rest`: this must be so whenever only timers can still change anything. It is written as in a scenario.
    - `reaches`: it must be possible to reach a state in which this is so.
    - `eventually`: every fair run must reach a state in which all have decided.
    """

    steps: int
    bound: Mapping[str, Any] = field(default_factory=dict)
    cast: Mapping[str, Any] = field(default_factory=dict)
    claim: Invariant | str | None = None
    quiescent: Invariant | None = None
    at_rest: str = ""
    reaches: str = ""
    eventually: bool = False
    after: str = ""


@dataclass(frozen=True)
class Mutant:
    """A wrong answer: `wrong` says what is wrong with `rule`, a method of `kind`.

    `script` is a story that succeeds with the reference. With `kind` as `role`, `refutes` fails: the name of an
    invariant, or "expect" for an expectation of the story. `cast` are the parameters of the story's cast.
    """

    name: str
    kind: type[Process]
    wrong: str
    rule: str
    role: str
    script: str
    refutes: str
    cast: Mapping[str, Any] = field(default_factory=dict)
    search: Search | None = None


@dataclass(frozen=True)
class Equivalent:
    """A class that violates no claim in the cast `parameters`, but violates one in the cast `killed_in`, as `script`
    shows. `why` explains this. `links` are the links on which the script is played, if not the protocol's own. `steps`
    is the length of the shortest run that refutes it in `killed_in`, where a search can find it.
    """

    name: str
    parameters: Mapping[str, Any]
    why: str
    killed_in: Mapping[str, Any]
    script: str
    links: Links | None = None
    steps: int | None = None


_MUTANTS: list[Mutant] = []
_EQUIVALENT: list[Equivalent] = []


def wrong(
    what: str, *, refutes: str, story: str, cast: Mapping[str, Any] | None = None, search: Search | None = None
) -> Callable[[Kind], Kind]:
    """Add the class below to the wrong answers of its protocol. See `Mutant` for the arguments.

    `story` is a script, or the name of a scenario of the course, such as "zab/normal", which brings its own cast.
    """

    def register(kind: Kind) -> Kind:
        script, parameters = story, cast or {}
        if "\n" not in story:
            script, parameters = scenario(story), _course_scenario(story).cast.parameters
        mutant = Mutant(kind.__name__, kind, what, _rule(kind), _role(kind), script, refutes, parameters, search)
        _MUTANTS.append(mutant)
        return kind

    return register


def equivalent(
    why: str,
    *,
    story: str,
    cast: Mapping[str, Any] | None = None,
    killed_in: Mapping[str, Any] | None = None,
    name: str = "",
    links: Links | None = None,
    steps: int | None = None,
) -> Callable[[Kind], Kind]:
    """Say that the class below breaks nothing in one cast, and why. See `Equivalent` for the arguments."""

    def register(kind: Kind) -> Kind:
        here, elsewhere = ({_role(kind): kind, **(parameters or {})} for parameters in (cast, killed_in))
        _EQUIVALENT.append(Equivalent(name or kind.__name__, here, why, elsewhere, story, links, steps))
        return kind

    return register


def _rule(kind: type[Process]) -> str:
    """The one method of the reference that a wrong answer overrides."""
    reference = kind.__mro__[1]
    (rule,) = (name for name in vars(kind) if hasattr(reference, name) and name != "RULES" and name[:2] != "__")
    return rule


def _role(kind: type[Process]) -> str:
    """The parameter of the protocol's cast that takes this class: it is called like the role's own class."""
    protocol = kind.__mro__[1].__module__.split(".")[2].replace("_", "-")
    parameters = inspect.signature(package_of(protocol).cast).parameters
    return next(base.__name__.lower() for base in kind.__mro__ if base.__name__.lower() in parameters)


# -- scripts -----------------------------------------------------------------------------------------------------------


def scenario(name: str) -> str:
    """The script of a scenario of the course."""
    return "\n".join(beat.text for beat in _course_scenario(name).beats)


def _course_scenario(name: str) -> TextScript:
    return read_script(scenario_path(name).read_text("utf-8"), name)


def up_to(script: str, last: str) -> str:
    """The beginning of a script, up to and including the first line that reads `last`."""
    lines = textwrap.dedent(script).strip().splitlines()
    return "\n".join(lines[: [line.strip() for line in lines].index(last) + 1])


# -- finding them ------------------------------------------------------------------------------------------------------


def bank(protocol: str) -> tuple[Mutant, ...]:
    """The wrong answers to a protocol, such as two-phase-commit. Raises ModuleNotFoundError if it has none."""
    found: tuple[Mutant, ...] = importlib.import_module(f"{__name__}.{protocol.replace('-', '_')}").MUTANTS
    return found


def mutants_in(*modules: ModuleType) -> tuple[Mutant, ...]:
    """The wrong answers that these modules define."""
    return tuple(mutant for mutant in _MUTANTS if mutant.kind.__module__ in {module.__name__ for module in modules})


def equivalent_in(*modules: ModuleType) -> tuple[Equivalent, ...]:
    """The classes that these modules list as equivalent to the reference."""
    names = {module.__name__ for module in modules}
    return tuple(
        each for each in _EQUIVALENT if any(getattr(k, "__module__", "") in names for k in each.parameters.values())
    )


def names_in(*modules: ModuleType) -> Callable[[str], Any]:
    """The `__getattr__` of a package: a scenario may name a class without its module, `mutants.paxos:ForgetPromise`."""

    def find(name: str) -> Any:
        for module in modules:
            if name in vars(module):
                return vars(module)[name]
        raise AttributeError(f"no wrong answer is called {name!r}")

    return find
