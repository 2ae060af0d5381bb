"""A process is an algorithm, written as rules. Its attributes are its whole state.

A rule is a method with the decorator ``@upon(Kind, when=State)``. This is the receiving end of the message bus:
`Node.handle` calls `Process.receive`, which runs the rule for the message's class.

A subclass overrides a rule by the method's name and does not repeat the decorator; exercises replace one rule of a
protocol in this way. A class with several bases plays all their roles and has the rules of all of them. Paxos is
usually run like that, with proposer, acceptor and learner in one process. A field without a default gets its first
value from the cast. Rules may change any attribute, and `kernel.state.layout` says what that includes. The same
process runs in the simulator, in the checker and on a real machine.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import MISSING, dataclass, fields
from functools import cache
from typing import TYPE_CHECKING, Any, ClassVar

from consensus_lab.kernel.context import Context, Rule
from consensus_lab.kernel.display import Awaited, Listing, Outline
from consensus_lab.kernel.state.copying import copy_object
from consensus_lab.kernel.state.layout import UnsupportedState, found_in, is_helper, is_users_class, slots_of


def upon[Handler: Callable[..., None]](
    kind: type | tuple[type, ...], *, when: Any = ()
) -> Callable[[Handler], Handler]:
    """Make a method the rule for messages of `kind` in the state `when`. Either argument may also be a tuple."""
    message_types = kind if isinstance(kind, tuple) else (kind,)
    states = when if isinstance(when, tuple) else (when,)

    def mark(handler: Handler) -> Handler:
        # `Process.__init_subclass__` turns these marks into rules. Python applies stacked decorators from the bottom
        # up, so inserting at the front keeps them in the order in which they are written.
        for message_type in message_types:
            marks = handler.__dict__.setdefault("upon", [])
            marks.insert(0, (message_type, states))
        return handler

    return mark


no_state: Any = None  # the `state` of a process whose class declares no such field


class _HiddenSlot:
    """Takes the place of a slot of a process, so that Python stores the attribute in the `__dict__` instead.

    Every process has a `__dict__` anyway. This way, ``vars(process)`` lists all of its attributes.
    """

    def __init__(self, name: str) -> None:
        self.name = name

    def __get__(self, process: object, cls: type) -> Any:
        raise AttributeError(f"{cls.__name__!r} object has no attribute {self.name!r}", name=self.name, obj=process)


@dataclass
class Process:
    """The base class of every role."""

    RULES: ClassVar[tuple[Rule, ...]] = ()
    role: ClassVar[str] = ""
    """The name that pictures use for this kind of process. If it is empty, they use the class name."""
    key_fields: ClassVar[tuple[str, ...]] = ()
    """The fields or properties that pictures and reports show first, such as ``("state", "term")``."""
    state = no_state  # unannotated, so no field: a process whose rules say `when=` declares a field of this name

    def __init_subclass__(cls, **keywords: Any) -> None:
        """Collect the rules of a new class: first the methods that it marks with `@upon`, then those of its bases."""
        super().__init_subclass__(**keywords)
        for name in slots_of(cls):
            setattr(cls, name, _HiddenSlot(name))

        new_rules = []
        for name, handler in vars(cls).items():
            for message_type, states in getattr(handler, "upon", ()):
                new_rules.append(Rule(message_type, states, name))
        arrange_rules(cls, cls.__bases__, new_rules)

    def rule_for(self, message: Any) -> Rule | None:
        """Return the rule for this message in the current state. A rule that names the state takes precedence."""
        for rule in rules_upon(type(self), type(message)):
            if not rule.when or self.state in rule.when:
                return rule
        return None

    def receive(self, message: Any, ctx: Context) -> bool:
        """Run the rule for `message`. Returns False if there is no such rule, which is not an error."""
        rule = self.rule_for(message)
        if rule is None:
            return False
        ctx._rule = rule
        getattr(self, rule.method)(message, ctx)
        return True

    def restore(self, record: Any) -> None:
        """Apply one record of the journal after a crash. Every process that writes records needs this method."""
        error = TypeError(f"{type(self).__name__} found {record!r} in its journal, but has no restore() for it")
        # The report should point to the class that lacks the method, and not to this line.
        error.place = f"class {type(self).__name__}"  # type: ignore[attr-defined]
        error.unreadable_record = record  # type: ignore[attr-defined]
        raise error

    @classmethod
    def hears(cls, kind: type) -> bool:
        """Whether there is a rule for messages of `kind`, in any state."""
        return bool(rules_upon(cls, kind))

    def facts(self) -> dict[str, Any]:
        """What pictures and reports show: every field that has a default, by name, in the order of declaration."""
        configuration = constants(type(self))
        return {field.name: getattr(self, field.name) for field in fields(self) if field.name not in configuration}

    @property
    def leads(self) -> bool:
        """Whether this process believes that it is the leader. By default, this is true if its state is LEADING."""
        return getattr(self.state, "name", "") == "LEADING"

    def waits_for(self) -> Iterable[Awaited]:
        """The replies that this process is waiting for. This is used only for display; see kernel/display.py."""
        return ()

    def displays(self) -> Mapping[str, Outline | Listing]:
        """The panes that a screen can show for this process, by title; see kernel/display.py."""
        return {}

    def clone(self) -> Process:
        """A copy that shares nothing mutable with this process. Raises TypeError for a field that cannot be copied."""
        try:
            duplicate: Process = copy_object(self, {})
        except UnsupportedState as error:
            raise found_in(type(self).__name__, error) from None
        return duplicate


def arrange_rules(process: type[Process], bases: Iterable[type], *additions: Iterable[Rule]) -> None:
    """Give a new class the rules of these bases, and put each group of additions in front of those so far.

    Nothing else sets `RULES`. Every class gets the rules of all its bases in this way. Code that combines classes
    calls it again with fewer bases, so that one base does not bring back a rule that another one has changed.
    """
    rules_of_bases: list[Rule] = []
    for base in bases:
        rules_of_bases += getattr(base, "RULES", ())  # a base need not be a Process
    rules = list(dict.fromkeys(rules_of_bases))  # two bases may have a rule from the same ancestor

    for addition in additions:
        # A method that is marked again loses its inherited rules. One that is only overridden keeps them.
        new_rules = list(addition)
        marked_methods = {rule.method for rule in new_rules}
        rules = new_rules + [rule for rule in rules if rule.method not in marked_methods]
    process.RULES = tuple(rules)


def added_rules(kind: type) -> list[Rule]:
    """The rules that a class has not inherited, because it marks their methods with `@upon` itself."""
    # A mark that repeats an inherited one gives an equal rule, so only the identity tells them apart.
    inherited = {id(rule) for base in kind.__bases__ for rule in getattr(base, "RULES", ())}
    return [rule for rule in vars(kind).get("RULES", ()) if id(rule) not in inherited]


def name_step_after(method: str, ctx: Context) -> None:
    """Let traces and pictures name another method for this step, if the running rule only prepares a call of it."""
    if ctx._rule is not None:
        ctx._rule = ctx._rule._replace(method=method)


def rules_upon(process: type[Process], kind: type) -> tuple[Rule, ...]:
    """The rules of a class for one kind of message; those that name states come first."""
    rules = [rule for rule in process.RULES if rule.kind is kind]
    for_some_states = [rule for rule in rules if rule.when]
    for_all_states = [rule for rule in rules if not rule.when]
    return (*for_some_states, *for_all_states)


def constants(kind: type[Process]) -> frozenset[str]:
    """The fields of a class of processes that have no default: the cast sets them, and pictures leave them out."""
    return frozenset(
        field.name for field in fields(kind) if field.default is MISSING and field.default_factory is MISSING
    )


if not TYPE_CHECKING:  # with `@cache`, mypy would reject every call, because it takes a dataclass for unhashable
    rules_upon = cache(rules_upon)
    constants = cache(constants)


def fixed_fields(kind: type[Process]) -> frozenset[str]:
    """The fields that no rule changes. We know that only of the library's own classes."""
    return frozenset() if is_users_class(kind) else constants(kind)


def variable_fields(process: Process) -> dict[str, Any]:
    """All attributes that a rule may have changed, by name, including those that no field declares."""
    fixed = fixed_fields(type(process))
    return {name: value for name, value in vars(process).items() if name not in fixed}


def fields_designed_by_user(process: Process, names: Iterable[str], *, has_users_claims: bool) -> list[str]:
    """Return those of these fields in which an invariant may see something that `==` overlooks.

    That leaves out only the plain data in the library's fields, where either the rules or the invariants are ours.
    """
    process_class: Any = type(process)
    if has_users_claims and is_users_class(process_class):
        return list(names)
    declared = _fields_of_library(process_class)
    attributes = vars(process)
    return [name for name in names if name not in declared or is_helper(attributes.get(name))]


@cache
def _fields_of_library(process_class: Any) -> set[str]:
    names: set[str] = set()
    for base in process_class.__mro__:
        if not is_users_class(base):
            names.update(getattr(base, "__dataclass_fields__", ()))
    return names


def runs_users_code(process: Process) -> bool:
    """Whether a user has written the class of this process, or of an object in one of its fields."""
    return is_users_class(type(process)) or any(map(is_helper, vars(process).values()))


def can_lead(process: Process) -> bool:
    """Whether `leads` can ever be true: the class defines it, or its state can be called LEADING."""
    overrides_leads = type(process).leads is not Process.leads
    return overrides_leads or hasattr(type(process.state), "LEADING")
