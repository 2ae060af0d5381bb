"""The rules that the playground offers for editing, the most relevant first.

Here a rule is any method or function of the protocol, including inherited ones. To learn which of them matter for a
story, we take its steps once more under a profiler, which reports each call. That also finds code outside the process
classes, such as the functions of a ZooKeeper recipe (a client-side algorithm such as a lock).
"""

import gc
import inspect
import sys
import textwrap
from collections.abc import Iterator, Sequence
from types import CodeType, FrameType, FunctionType, ModuleType
from typing import Any, NamedTuple

from consensus_lab.check.vacuity.unused_rules import FOR_SCREENS
from consensus_lab.kernel import Cast
from consensus_lab.kernel.cast import PACKAGE_PREFIX
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.descriptor import Descriptor, descriptor_of
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.sim import World
from consensus_lab.site.browser.completions import members_of
from consensus_lab.site.browser.repair import shows_harm

PROTOCOLS_PACKAGE = f"{PACKAGE_PREFIX}protocols."
"""All rules below this package can be edited. Other subjects list theirs under `browser.editable`."""
RECIPE_SPECIAL_METHODS = {"__aenter__", "__aexit__"}
"""The only special methods that count as rules. A recipe such as a lock does its work in them."""
MODULES_WITHOUT_RULES = (".messages", ".surroundings", ".replicated_log.application")
"""The endings of modules with a protocol's messages, or with what the simulator puts around its servers."""


class Editable(NamedTuple):
    """A function that the reader may edit."""

    owner: type | ModuleType  # the class or the module in which the function is written
    function: FunctionType
    ran: bool  # whether the story calls it
    of_recipe: bool = False  # whether it belongs to a recipe, which is a client-side algorithm such as a lock
    faulty: bool = False  # whether it has the deliberate mistake whose harm the story shows

    @property
    def name(self) -> str:
        """The qualified name, such as ``Acceptor.promise``."""
        return self.function.__qualname__

    @property
    def module(self) -> str:
        return self.function.__module__

    @property
    def line(self) -> int:
        return self.function.__code__.co_firstlineno

    @property
    def source(self) -> str:
        return textwrap.dedent(inspect.getsource(self.function)).rstrip()


def editable_rules(performance: Performance) -> dict[str, Editable]:
    """Return the rules that may be edited in this story by their names, the most relevant first."""
    cast = performance.scenario.cast
    subject = descriptor_of(cast)
    is_third_party = bool(subject.package) and not subject.package.startswith(PACKAGE_PREFIX)
    third_party_packages = (subject.package,) if is_third_party else ()

    # We list the called functions in reverse order, because the beginning of a story only sets the scene.
    called_rules = []
    calls = _trace_calls(performance, (PACKAGE_PREFIX, *third_party_packages))
    for module, qualified_name in reversed(calls):
        if rule := _rule_at(module, qualified_name, ran=True):
            called_rules.append(rule)

    recipe_rules = _rules_of_recipe(called_rules, subject)
    # The subject's descriptor may name further packages. `absolute` turns such a name into a whole import path.
    editable_packages = (PROTOCOLS_PACKAGE, *third_party_packages, *map(subject.absolute, subject.browser.editable))
    other_rules = [
        rule for rule in (*called_rules, *_methods_of_processes(cast)) if rule.module.startswith(editable_packages)
    ]
    # The subject's own rules come before those that it inherits, as ZAB's come before the election's.
    other_rules.sort(key=lambda rule: not _is_subjects_own_rule(rule, subject))
    if not recipe_rules:
        # The story uses no recipe. For this case the subject names further modules, whose public rules are offered.
        public_rules = [rule for rule in called_rules if "._" not in rule.name]  # not `Class._helper`
        for module in map(subject.absolute, subject.browser.editable_without_recipe):
            other_rules += [rule for rule in public_rules if rule.module == module]

    by_name: dict[str, Editable] = {}
    for rule in (*recipe_rules, *other_rules):
        by_name.setdefault(rule.name, rule._replace(faulty=_is_faulty(rule, subject, performance)))
    return by_name


def _is_faulty(rule: Editable, subject: Descriptor, story: Performance) -> bool:
    """Return whether a rule has a deliberate mistake, and the story both calls it and shows some harm."""
    has_mistake = rule.name in subject.faulty_rules or _is_of_wrong_variant(rule, subject)
    return has_mistake and rule.ran and shows_harm(story, has_faulty_rule=True)


def _is_of_wrong_variant(rule: Editable, subject: Descriptor) -> bool:
    return bool(subject.wrong_variants) and rule.module == subject.absolute(subject.wrong_variants)


def _rules_of_recipe(called: Sequence[Editable], subject: Descriptor) -> list[Editable]:
    """Return the called functions that belong to a recipe, which is a client-side algorithm such as a lock.

    They are sorted by module and then by line. The module that the story called first leads, because it has the recipe
    that the story is about. `called` is in reverse order, so that first call is at its end.
    """
    if subject.recipes is None or not subject.recipes.package:
        return []
    package = f"{subject.absolute(subject.recipes.package)}."
    rules = [rule._replace(of_recipe=True) for rule in called if rule.module.startswith(package)]
    main_module = rules[-1].module if rules else ""

    def sort_key(rule: Editable) -> tuple[bool, str, bool, int]:
        """False sorts before True, so the main module comes first, and special methods come last in each module."""
        is_special_method = "__" in rule.name
        return rule.module != main_module, rule.module, is_special_method, rule.line

    return sorted(rules, key=sort_key)


def _is_subjects_own_rule(rule: Editable, subject: Descriptor) -> bool:
    """Return whether the subject itself defines this rule, and not as one of its deliberately wrong variants."""
    return rule.module.startswith(f"{subject.package}.") and not _is_of_wrong_variant(rule, subject)


def listed(rules: dict[str, Editable]) -> list[dict[str, Any]]:
    """Return the entries of the editor's menu of rules. Each rule appears once, in the first group that has it."""
    groups = {
        tr("The faulty rule"): [rule for rule in rules.values() if rule.faulty],
        tr("The recipe"): [rule for rule in rules.values() if rule.of_recipe],
    }
    public_rules = [rule for rule in rules.values() if not rule.function.__name__.startswith("_")]
    for rule in sorted(public_rules, key=lambda rule: not rule.ran):  # The rules that ran come first.
        owner = rule.owner.__name__.rpartition(".")[2]
        title = tr("{owner}: used here", owner=owner) if rule.ran else tr("{owner}: other rules", owner=owner)
        groups.setdefault(title, []).append(rule)
    groups[tr("Helpers")] = list(rules.values())

    group_of: dict[str, str] = {}
    for group, members in groups.items():
        for rule in members:
            group_of.setdefault(rule.name, group)

    # For autocompletion, the editor also gets the members of each rule's class.
    owners = {rule.owner for rule in rules.values()}
    completions: dict[object, dict[str, str]] = {
        owner: members_of(owner) for owner in owners if isinstance(owner, type)
    }
    return [
        {"rule": name, "group": group, "members": completions.get(rules[name].owner, {})}
        for name, group in group_of.items()
    ]


def _trace_calls(performance: Performance, packages: tuple[str, ...]) -> list[tuple[str, str]]:
    """Take the story's steps again under a profiler, and return the functions of these packages that they call.

    Each function is given by its module and qualified name, in the order of the first calls.
    """
    module_of: dict[CodeType, str] = {}

    def record_call(frame: FrameType, event: str, _: object) -> None:
        if event == "call" and frame.f_code not in module_of:
            module_of[frame.f_code] = frame.f_globals.get("__name__", "")

    previous_profiler = sys.getprofile()
    gc_was_enabled = gc.isenabled()
    # The garbage collector would close the coroutines that other stories have left waiting, which counts as a call.
    gc.disable()
    sys.setprofile(record_call)
    try:
        world = World.of(performance.scenario.cast)
        for step in performance.trace:
            world = world.take(step.choice, step.now)
    finally:
        sys.setprofile(previous_profiler)
        if gc_was_enabled:
            gc.enable()
    called = [(module, code.co_qualname) for code, module in module_of.items() if module.startswith(packages)]
    return list(dict.fromkeys(called))


def _methods_of_processes(cast: Cast) -> Iterator[Editable]:
    """Yield the methods of the cast's processes, including those that they inherit."""
    process_classes = dict.fromkeys(type(process) for process in cast.processes.values())
    for process_class in process_classes:
        # As in Python's own lookup, a name belongs to the first class in the resolution order that defines it.
        owners: dict[str, type] = {}
        for base in process_class.__mro__:
            for name in vars(base):
                owners.setdefault(name, base)
        for name, owner in owners.items():
            if rule := _rule_at(owner.__module__, f"{owner.__qualname__}.{name}", ran=False):
                yield rule


def _rule_at(module: str, qualified_name: str, *, ran: bool) -> Editable | None:
    """Look up a rule such as ``Acceptor.promise`` in a module.

    Return None for what is not a rule: a property, a nested function, a special method, or a method for the screen.
    """
    *class_names, name = qualified_name.split(".")
    is_nested = "<" in qualified_name  # Python names it like "outer.<locals>.inner".
    is_special = name.startswith("__") and name not in RECIPE_SPECIAL_METHODS
    if is_nested or is_special or name in FOR_SCREENS:  # FOR_SCREENS names the methods that only describe a process
        return None
    owner: Any = sys.modules.get(module)  # This becomes a class if the name has one, or None if the lookup fails.
    for class_name in class_names:
        owner = getattr(owner, class_name, None)
    function = function_in(getattr(owner, "__dict__", {}).get(name))
    # If the qualified name differs, this member is only an alias of a function that is defined elsewhere.
    if function is None or function.__qualname__ != qualified_name or module.endswith(MODULES_WITHOUT_RULES):
        return None
    return Editable(owner, function, ran)


def function_in(member: object) -> FunctionType | None:
    """Return the plain function of a member, unwrapping a class method or a static method. None for other members."""
    function = getattr(member, "__func__", member)
    return function if isinstance(function, FunctionType) else None
