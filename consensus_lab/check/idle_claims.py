"""Finds the claims that could not have failed in a search, so that they are not called proved.

A claim is a function of what it reads. So it is asked once more, about the first state, and what it reads is noted. If
none of that ever changed in the search, it read the same in every state, and the search has told nothing about it.
The exception is a claim that says just this, that something never happens; `forbidden_values` recognizes it.
The source of a user's claim gives weaker signs, such as a value that no node ever held. They only add a warning,
because a right claim may well say that this value never occurs.

`watched_claims` looks for more such signs. None finds every wrong conclusion: only a planted bug shows that.
"""

from __future__ import annotations

import ast
import inspect
import io
import os
import re
import textwrap
from collections.abc import Callable, Hashable, Iterator, Sequence
from contextlib import redirect_stdout
from dataclasses import is_dataclass
from enum import EnumType
from functools import cache, cached_property, partial
from pathlib import Path
from typing import Any, NamedTuple

from consensus_lab.check.engine.aspects import is_shipped
from consensus_lab.check.engine.bounds import FAULTS
from consensus_lab.check.engine.freeze import freeze
from consensus_lab.check.engine.local_states import LocalState
from consensus_lab.check.engine.state_space import Space
from consensus_lab.check.forbidden_values import Answer, Changes, Inquiry, Outcome, Read
from consensus_lab.kernel import Address, Cast, Invariant, Process
from consensus_lab.kernel.invariant import CHECK_FAILED, Unseen
from consensus_lab.kernel.process import constants
from consensus_lab.scenarios.user_modules import load_module
from consensus_lab.sim.names_used import REVEALING, names_used

NO_RULE_RAN = "no rule ran after the start: a node needs a rule for a request, or for a timer that may fire"
ONLY_NONE = "its function can only return None"
NEVER = {
    "decisions": "no node ever decided",
    "journal": "no node ever wrote to a journal that it reads",
    "faults": "the bound allows no fault",
    "timeouts": "the bound allows no timeout",
}
GO_ON = "to judge it, let a run get that far: allow more faults or timeouts, or add a request"
AS_CLAIMED = "that is fine if the invariant says that this never happens"
CLASS = re.compile(r"<class '.*?(\w+)'>")
MOST_READS = 100_000
"""A claim that reads more in one imagined state is taken to be in an endless loop, such as along a cycle of nodes."""


class Doubt(NamedTuple):
    """Why a search says nothing about a claim (it `is_idle`), or perhaps less than it seems to."""

    claim: Invariant
    why: str
    is_idle: bool = True

    def __str__(self) -> str:
        return f"{self.claim.name} {'could not fail' if self.is_idle else 'may say little'}: {self.why}"


class FirstView:
    """The first state as a `View` that notes what a claim reads.

    It can also show an imagined state, in which one node is `down`, or some reads have `changes`.
    """

    def __init__(self, space: Space, claim: Invariant, down: Address = "", changes: Changes | None = None) -> None:
        self.cast = space.cast
        self.reads: set[Read] = set()
        self._first = {me: known[0] for me, known in space.locals.known.items()}
        self._down = down
        self._changes = changes or {}
        self._reads_left = MOST_READS
        self._checks_class = bool(REVEALING & names_used(claim.check))  # then it must not see a subclass
        self.violation = claim.refute(self)

    @property
    def outcome(self) -> Outcome:
        """What the claim says about this state. A failed `assert` refutes it, but another exception does not."""
        if self.violation is None:
            return Outcome.HOLDS
        witness = str(self.violation.witness)
        has_raised = CHECK_FAILED in witness and f"{CHECK_FAILED} with AssertionError" not in witness
        return Outcome.RAISES if has_raised else Outcome.REFUTED

    @cached_property
    def processes(self) -> dict[Address, Process]:
        up = {me: local.process for me, local in self._first.items() if local.process and me != self._down}
        return {me: self._recording(me, process) for me, process in up.items()}

    def _recording(self, me: Address, process: Process) -> Process:
        kind, memory = type(process), dict(vars(process))
        memory |= {name: self._changes[f".{name}", me] for name in memory if (f".{name}", me) in self._changes}

        def read(shown: Process, name: str) -> Any:
            self._reads_left -= 1
            if self._changes and self._reads_left < 0:
                raise RuntimeError("the claim does not end in this imagined state")
            self.reads.update((f".{field}", me) for field in (memory if name == "__dict__" else [name]))
            return kind if name == "__class__" else object.__getattribute__(shown, name)

        recorder = kind if self._checks_class else type(kind.__name__, (kind,), {"__getattribute__": read})
        shown: Process = object.__new__(recorder)
        object.__setattr__(shown, "__dict__", memory)
        if self._checks_class:
            read(shown, "__dict__")
        return shown

    def journal(self, address: Address) -> Sequence[Any]:
        self.reads.add(("journal", address))
        records: Sequence[Any] = self._changes.get(("journal", address), self._first[address].machine.disk.records)
        return records

    def chronicle_up_to(self, commute: object) -> Any:
        return self.decisions

    def derive(self, summary: Callable[..., Any], *about: Hashable) -> Any:
        return summary(self, *about)

    def __getattr__(self, name: str) -> Any:
        self.reads.add(({"chronicle": "decisions", "undisturbed": "faults"}.get(name, name), ""))
        decided = self._changes.get(("decisions", ""), ())
        return {"decisions": decided, "chronicle": decided, "undisturbed": True}.get(name, 0)


class Searched:
    """What has ever changed in a search that came to its end."""

    def __init__(self, space: Space) -> None:
        self.space = space
        self.changed = cache(self._changed)
        self.locals = {me: _entered(known, space) for me, known in space.locals.known.items()}
        self.all = [local for known in self.locals.values() for local in known]

    @property
    def no_rule_ran(self) -> bool:
        """Whether no message, timer or restart was handled."""
        kinds = ("recoveries",) if self.space.bound.timeouts == 0 else ("recoveries", "firings")
        handled = (outcome.handled for local in self.all for outcome in local.received.values())
        return not (any(handled) or any(local.asked(kind) for local in self.all for kind in kinds))

    @cached_property
    def fields(self) -> set[str]:
        """The names of all fields that rules may change."""
        processes = (local.process for local in self.all if local.process)
        return {name for process in processes for name in vars(process).keys() - constants(type(process))}

    def _changed(self, what: str, me: Address) -> bool:
        bound, order = self.space.bound, self.space.decision_order
        match what:
            case "decisions":
                return any(order.changes) if order else any(local.decided for local in self.all)
            case "journal":
                return any(local.machine.disk.records for local in self.locals[me])
            case "faults":
                return bool(self.space.past_faults) or any(getattr(bound, fault) for fault in FAULTS)
            case "timeouts":
                return bool(self.space.past_timeouts) or bound.timeouts != 0
            case _ if what.startswith("."):
                values = (freeze(vars(local.process).get(what[1:])) for local in self.locals[me] if local.process)
                first = next(values, None)
                return any(value != first for value in values)
        return True

    def doubts(self, claim: Invariant) -> Iterator[Doubt]:
        """The reasons to doubt this claim, the gravest first."""
        if only_returns_none(claim):
            yield Doubt(claim, ONLY_NONE)
        if (reads := self._unchanged_reads(claim)) is not None:
            whys = {NEVER.get(what, f"{what[1:]} never changed") for what, _ in reads if self._can_change(what)}
            why = "; ".join(sorted(whys)) or "it reads nothing that a rule changes"
            is_own = not is_shipped(claim.check)
            if not (self._forbids_a_flag(claim, reads) or (is_own and self._forbids_a_value(claim))):
                yield Doubt(claim, f"{why}; {GO_ON}" if is_own and whys else why)
            elif is_own:  # "never" may be just what it claims
                yield Doubt(claim, f"{why}; {AS_CLAIMED}", is_idle=False)
        yield from self._signs_in_source(claim)

    @cached_property
    def _first_values(self) -> dict[Read, Any]:
        """The fields of all nodes in the first state."""
        first = {me: known[0].process for me, known in self.space.locals.known.items()}
        memories = {me: vars(process) for me, process in first.items() if process}
        return {(f".{name}", me): value for me, memory in memories.items() for name, value in memory.items()}

    @property
    def _down_in_turn(self) -> list[Address]:
        """No node, and then each node that was ever down."""
        return ["", *(me for me, known in self.locals.items() if not all(local.process for local in known))]

    def _forbids_a_flag(self, claim: Invariant, reads: set[Read]) -> bool:
        """Whether the claim fails as soon as one field is switched on or off. A user's may also forbid any event."""
        for read in reads:
            other: object
            if read in self._first_values:
                value = self._first_values[read]
                other = False if value is True else value or True
            elif is_shipped(claim.check):
                continue
            else:
                other = (object(),)  # a blank decision or record: a claim that looks into it raises
            if FirstView(self.space, claim, changes={read: other}).outcome is Outcome.REFUTED:
                return True
        return False

    def _forbids_a_value(self, claim: Invariant) -> bool:
        """Whether the claim says that a field, a decision or a record never has a certain value."""

        def ask(down: Address, changes: Changes) -> Answer:
            try:
                view = FirstView(self.space, claim, down, changes)
            except Unseen:
                return Answer(Outcome.RAISES, set())
            return Answer(view.outcome, {read for read in view.reads if self._can_change(read[0])})

        state = {read: value for read, value in self._first_values.items() if self._can_change(read[0])}
        inquiries = (
            Inquiry(claim, self.space.cast, partial(ask, down), state, self.changed) for down in self._down_in_turn
        )
        with redirect_stdout(io.StringIO()):  # what a claim prints about imagined states would only confuse
            return any(inquiry.finds_a_forbidden_change() for inquiry in inquiries)

    def _signs_in_source(self, claim: Invariant) -> Iterator[Doubt]:
        for name in dict.fromkeys(node.attr for node in _code_of(claim.check) if isinstance(node, ast.Attribute)):
            what = f".{name}" if name in self.fields else name
            if (name in self.fields or name == "decisions") and not any(self.changed(what, me) for me in self.locals):
                yield Doubt(claim, NEVER.get(what, f"{name} never changed"), is_idle=False)
        for node in _code_of(claim.check):
            if isinstance(node, ast.For) and ast.unparse(node.body[-1]) in ("return", "return None"):
                yield Doubt(claim, "a `return` at the end of a loop's body cuts the loop short", is_idle=False)
            if isinstance(node, ast.For) and (name := _emptied_in(node)):
                yield Doubt(claim, f"`{name}` is emptied in each turn of a loop, so it never counts two", is_idle=False)
        for value in _compared_values(claim):
            texts = (CLASS.sub(r"class \1", repr(held)) for held in self._held(names_used(claim.check)))
            if not any(value in text for text in texts):
                yield Doubt(claim, f"it compares with {value}, which no node ever held", is_idle=False)

    def _held(self, names: set[str]) -> Iterator[object]:
        """All values of the search that a claim with these names can have seen."""
        order = self.space.decision_order
        yield from (self.space.cast.requests, self.space.cast.parameters)
        if any(name in names for name in ("decisions", "chronicle", "chronicle_up_to")):
            yield from order.met if order else (each.decided for each in self.all)
        for each in self.all:
            yield each.me, each.process and vars(each.process)
            yield from each.machine.disk.records if "journal" in names else ()

    def _can_change(self, what: str) -> bool:
        return what in NEVER or what[1:] in self.fields

    def _unchanged_reads(self, claim: Invariant) -> set[Read] | None:
        """All that the claim reads, if none of it ever changed. It may read more while a node is down."""
        reads: set[Read] = set()
        for down in self._down_in_turn:
            view = FirstView(self.space, claim, down)
            if view.violation or any(self.changed(*read) for read in view.reads):
                return None
            if self.space.bound.crashes and "processes" in vars(view) and not view.reads:
                return None  # it asks only who is up
            reads |= view.reads
        return reads


def unlisted(cast: Cast) -> list[str]:
    """A warning for each invariant of the cast's file that the cast does not list, and that no listed one uses."""
    listed = (*cast.invariants, *cast.eventually)
    used = names_used(*(claim.check for claim in listed))
    checks = {claim.name for claim in listed}  # by name, because the file of an installed protocol is loaded anew
    defined = vars(load_module(Path(cast.source))) if cast.source and os.path.isfile(cast.source) else {}
    claims = [each for name, each in defined.items() if isinstance(each, Invariant) and name not in used]
    names = (each.name for each in claims if each.name not in checks and not is_shipped(each.check))
    return [f"{name} is not checked: add it to the cast's invariants or eventually" for name in dict.fromkeys(names)]


def _entered(known: list[LocalState], space: Space) -> list[LocalState]:
    """Without the states behind timers that may not fire, which a search works out all the same."""
    behind = {outcome.local for local in known for _, outcome in local.asked("firings") if space.bound.timeouts == 0}
    behind -= {outcome.local for local in known for outcome in local.received.values()}
    return [local for local in known if local not in behind or "firings" in vars(local) or not local.index]


def _code_of(check: object) -> list[ast.AST]:
    """All nodes of a user's function. There are none for a lambda, or if its source cannot be read."""
    if is_shipped(check) or not inspect.isfunction(check) or check.__name__ == "<lambda>":
        return []
    try:
        return list(ast.walk(ast.parse(textwrap.dedent(inspect.getsource(check.__code__)))))
    except (OSError, SyntaxError):
        return []


def _emptied_in(loop: ast.For) -> str:
    """A collection or a count that each turn of this loop makes anew, gives one item, and compares with more."""
    text = ast.unparse(loop)
    for name in re.findall(r"^    (\w+)(?:: .*)? = (?:set\(\)|\[\]|0)$", text, re.MULTILINE):
        changes = re.findall(rf"\b{name}(\.\w+| \S?= .*)", text)[1:]
        is_counted = re.search(rf"\b{name}\)? (> 1|>= 2)\b", text)
        if (
            is_counted
            and changes in ([".add"], [".append"], [" += 1"])
            and len(re.findall(r"\b(for|while) ", text)) == 1
        ):
            return str(name)
    return ""


def only_returns_none(claim: Invariant) -> bool:
    """Whether the function returns no value, and neither it nor a helper that it names can fail by raising."""
    code, known = _code_of(claim.check), getattr(claim.check, "__globals__", {})
    helpers = [part for node in code if isinstance(node, ast.Name) for part in _code_of(known.get(node.id))]
    return not any(isinstance(node, ast.Assert | ast.Raise) for node in code + helpers) and _gives_none(claim.check)


def _gives_none(function: Any, callers: tuple[object, ...] = ()) -> bool:
    """Whether each `return` of a user's function has no value, or that of a helper which gives none."""
    code = _code_of(function)
    inner = {part for node in code[2:] if isinstance(node, ast.FunctionDef) for part in ast.walk(node)}
    for value in (node.value for node in code if isinstance(node, ast.Return) and node not in inner):
        match value:
            case ast.Call(ast.Name(name)) if function not in callers:
                if not _gives_none(function.__globals__.get(name), (*callers, function)):
                    return False
            case _ if value and ast.unparse(value) != "None":
                return False
    return bool(code)


def _compared_values(claim: Invariant) -> Iterator[str]:
    """What a user's claim looks for, as in ``p.office == "leader"`` or ``isinstance(record, Voted)``, as text."""
    known = getattr(claim.check, "__globals__", {})
    messages = {name for name, kind in known.items() if _is_plain_message(kind)}
    for node in _code_of(claim.check):
        match node:
            case ast.Call(ast.Name("isinstance"), [_, ast.Name(kind)]) if kind in messages:
                yield known[kind].__name__
            case ast.Compare(ast.Attribute(attr=field), [ast.Eq() | ast.Is()], [other]) if field[0] != "_":
                match other:
                    case ast.Constant(str(text)) if field not in ("role", "name"):
                        yield repr(text)
                    case ast.Name(kind) if kind in messages:
                        yield f"class {known[kind].__name__}"
                    case ast.Attribute(ast.Name(kind), name) if isinstance(known.get(kind), EnumType):
                        yield repr(getattr(known[kind], name, name))


def _is_plain_message(kind: object) -> bool:
    """Whether this is a user's class of messages whose objects all show its name."""
    is_leaf = isinstance(kind, type) and not issubclass(kind, Process) and not type.__subclasses__(kind)
    return is_leaf and is_dataclass(kind) and not is_shipped(kind)
