"""Wrong answers: typical mistakes in each protocol, and the run that shows each of them.

A wrong answer, or mutant, is a class of the protocol with one rule changed. The first paragraph of its docstring says
what is wrong, as in a lesson's wrong_answers.py, and reports quote that paragraph as it is. The decorator `@wrong`
names the story that shows the mistake, and the invariant that fails there. It may also give a bound within which the
model checker refutes the class. No lesson may accept one of these classes as an answer.

Each protocol has a module with its classes. Beside it stands a text file with their stories, in the same order (see
`story_files`). A class without the decorator is correct in the usual cast, and fails only with other parameters.
"""

from collections import defaultdict
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from functools import cache, partial
from typing import Any

from consensus_lab.check.wrong_variants.story_files import UP_TO, file_of_wrong_answers, find_story, script_of
from consensus_lab.kernel import Invariant, Process
from consensus_lab.kernel.introspection import signature_of
from consensus_lab.language.bad_input import BadInput
from consensus_lab.plugins.catalogue import protocol as package_of
from consensus_lab.plugins.descriptor import descriptor


@dataclass(frozen=True)
class RefutingSearch:
    """A search in which the model checker refutes a wrong answer, and does not refute the reference.

    By default, all invariants of the cast must hold in every state. Each of the five fields from `invariant` to
    `eventually` replaces that check by another one.
    """

    bound: Mapping[str, Any] = field(default_factory=dict)  # keyword arguments of `consensus_lab.check.explore`
    steps: int = 0  # the length of the shortest run that refutes the wrong answer
    cast: Mapping[str, Any] = field(default_factory=dict)  # parameters of the cast, in addition to those of the story
    invariant: Invariant | str | None = None  # must hold in every state. A text names one of the cast's invariants
    quiescent: Invariant | None = None  # must hold at the end, once all faults are repaired
    at_rest: str = ""  # a condition as text, which must hold whenever only timers can still change anything
    reaches: str = ""  # a condition as text, such as "p1.state = PROPOSING", which must hold in some state
    eventually: bool = False  # whether every fair run must reach a state in which all nodes have decided
    after: str = ""  # a script that is played before the search begins. Its steps do not count in `steps`


# These searches are named after how many timers may fire in them.
CALM = RefutingSearch({"timeouts": 0})
TIMEOUT = RefutingSearch({"timeouts": 1})
TWO_TIMEOUTS = RefutingSearch({"timeouts": 2})


@dataclass(frozen=True)
class Mutant:
    """A protocol class with a deliberate mistake (a *wrong answer*), and a scripted run that exposes the mistake.

    The scripted run is called its *story*. It succeeds with the correct class, and fails with this one.
    """

    name: str
    kind: type[Process]  # the class with the mistake
    wrong: str  # what is wrong with it, in words
    rule: str  # the name of the method that it overrides
    role: str  # the parameter of the protocol's function `cast` that takes the class, such as "acceptor"
    script: str  # the steps of the story
    refutes: str  # what fails in the story: the name of an invariant, or "expect" for one of the story's expectations
    cast: Mapping[str, Any] = field(default_factory=dict)  # the parameters of the story's cast
    search: RefutingSearch | None = None  # how the model checker finds the mistake, if that is known


# Maps the name of a module to one factory for each of its wrong answers. A factory takes the protocol's name and
# returns the `Mutant`. Building one reads a file of stories, so that is put off until `bank` is called.
_MUTANTS: defaultdict[str, list[Callable[[str], Mutant]]] = defaultdict(list)


def wrong[ProcessClass: type[Process]](
    story: str, search: RefutingSearch | None = None, *, refutes: str = "expect", **overrides: Any
) -> Callable[[ProcessClass], ProcessClass]:
    """A class decorator that registers a deliberately wrong class as one of its protocol's wrong answers.

    `story` names the scripted run that exposes the mistake. It is a title in the protocol's wrong_variants.txt, or the
    name of a scenario of the course, such as "zab/normal". `refutes` names the invariant that fails in that run, or is
    "expect" if one of the script's expectations fails.

    `search` says how the model checker finds the mistake, and `overrides` replaces some of its fields, such as `steps`.
    The field `after` names the steps to play before the search: "TITLE" is a whole story, "TITLE up to: crash n1" is
    its beginning, and "up to: crash n1" is the beginning of `story` itself.
    """

    def register(wrong_class: ProcessClass) -> ProcessClass:
        own_search = replace(search, **overrides) if search else None
        _MUTANTS[wrong_class.__module__].append(partial(_make_mutant, wrong_class, story, own_search, refutes))
        return wrong_class

    return register


@cache
def bank(protocol: str) -> tuple[Mutant, ...]:
    """Return the wrong answers in the module that a protocol's descriptor names, or none if it names no module."""
    protocol_descriptor = descriptor(protocol)
    if not protocol_descriptor.wrong_variants:
        return ()
    module = protocol_descriptor.code(protocol_descriptor.wrong_variants)  # imports it, which runs the decorators
    return tuple(make_mutant(protocol) for make_mutant in _MUTANTS[module.__name__])


def _make_mutant(
    wrong_class: type[Process], story: str, search: RefutingSearch | None, refutes: str, protocol: str
) -> Mutant:
    """Build the `Mutant` of a class that `@wrong` has registered. `story` is the title of its scripted run."""
    rule = _overridden_rule(wrong_class)
    role = _role_of(wrong_class, protocol)
    file = file_of_wrong_answers(protocol)
    if file is None:
        raise BadInput(f"the wrong variants of {protocol} need their stories in teaching/wrong_variants.txt")
    if search and search.after:
        # `after` refers to the steps that are played before the search. Without a title, it refers to `story`.
        lacks_title = search.after.startswith(UP_TO)  # as in "up to: crash n1"
        reference = f"{story} {search.after}" if lacks_title else search.after
        search = replace(search, after=script_of(file, reference))  # the steps themselves replace their name
    script = script_of(file, story)
    cast_parameters = find_story(file, story).cast.parameters
    first_paragraph, _, _ = (wrong_class.__doc__ or "").partition("\n\n")
    mistake = " ".join(first_paragraph.split())
    return Mutant(
        name=wrong_class.__name__,
        kind=wrong_class,
        wrong=mistake,
        rule=rule,
        role=role,
        script=script,
        refutes=refutes,
        cast=cast_parameters,
        search=search,
    )


def _overridden_rule(wrong_class: type[Process]) -> str:
    """Return the name of the one method that the class overrides. Raises ValueError unless there is exactly one."""
    base_class = wrong_class.__mro__[1]
    # Every process class has its own table RULES, which is generated and so is no override.
    own_names = [name for name in vars(wrong_class) if name != "RULES" and not name.startswith("__")]
    (rule,) = (name for name in own_names if hasattr(base_class, name))
    return rule


def _role_of(wrong_class: type[Process], protocol: str) -> str:
    """Return the parameter of the protocol's function `cast` that takes this class.

    The parameter is named after a base class: a subclass of `Acceptor` is passed as `acceptor`.
    """
    parameters = signature_of(package_of(protocol).cast).parameters
    base_names = [base.__name__.lower() for base in wrong_class.__mro__]
    return next(name for name in base_names if name in parameters)
