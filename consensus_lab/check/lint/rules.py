"""Finds code that a process or a recipe must not contain, and names the alternative.

Names are resolved as `source` describes, and nothing is run. A hidden use is not found here; `trial` may notice its
effect.
"""

from __future__ import annotations

import ast
from collections import Counter
from collections.abc import Callable, Iterator, Sequence

from consensus_lab.check.lint.source import (
    FUNCTIONS,
    Code,
    Finding,
    Place,
    Source,
    assignments,
    functions_of,
    local_names,
    named,
    sorted_findings,
    without_annotations,
)

CLOCK = "Set a timer with ctx.set_timer(timer, low, high), and write a rule for it."
DICE = "Give a timer a range with ctx.set_timer(timer, low, high): the simulator draws the moment at random."
THREADS = "Send a message or set a timer, and go on in the rule for it: a rule runs alone and to its end."
NETWORK = "Send messages with ctx.send(to, message), ctx.reply(message) or ctx.broadcast(peers, message)."
FILES = "Write to the journal with ctx.force(record), and read it after a crash in restore(self, record)."
BY_RUN = "It differs in every run: compare and sort by values, as sorted(...) does, and keep addresses, not objects."
NAME = "`zk.me` is a name that no other client has; a recipe that draws another one cannot be run again."

FORBIDDEN = {
    "time": ("reads a clock", CLOCK),
    "datetime.datetime.now": ("reads a clock", CLOCK),
    "datetime.datetime.utcnow": ("reads a clock", CLOCK),
    "datetime.datetime.today": ("reads a clock", CLOCK),
    "datetime.date.today": ("reads a clock", CLOCK),
    **dict.fromkeys(("random", "secrets", "uuid", "os.urandom", "numpy.random"), ("uses random numbers", DICE)),
    **dict.fromkeys(
        ("threading", "_thread", "multiprocessing", "concurrent", "asyncio", "subprocess", "queue", "sched", "signal"),
        ("runs code beside the rule", THREADS),
    ),
    **dict.fromkeys(
        ("socket", "ssl", "select", "selectors", "socketserver", "http", "urllib.request"),
        ("uses the network itself", NETWORK),
    ),
    **dict.fromkeys(
        ("open", "input", "io.open", "os", "pathlib", "shutil", "tempfile", "shelve", "sqlite3"),
        ("uses files or the system", FILES),
    ),
    **dict.fromkeys(("hash", "id"), ("depends on the identity of an object", BY_RUN)),
}
"""For the beginning of a full name, its effect and the alternative."""

HARMLESS = ("time.struct_time", "os.path.join")

MUTATORS = frozenset((
    "add", "append", "appendleft", "clear", "difference_update", "discard", "extend", "extendleft", "insert",
    "intersection_update", "pop", "popitem", "popleft", "remove", "reverse", "setdefault", "sort",
    "symmetric_difference_update", "update",
))  # fmt: skip
SHARED = "All nodes share it, and it survives a crash: make it a field of the class, with a default."
FACTS = "Several nodes have the same message: build a new one with dataclasses.replace(message, field=value)."


def lint_source(source: Source, *classes: str) -> list[Finding]:
    """The problems in these classes, or in the whole module. Raises SyntaxError if the text is not Python."""
    return findings_of(RULES, source, classes or source.classes)


def findings_of(rules: Sequence[Rule], source: Source, names: Sequence[str]) -> list[Finding]:
    """What these rules find in these classes or functions, and in all that they use."""
    places = (Place(source, code) for code in source.reachable(*names).values())
    return sorted_findings(finding for place in places for rule in rules for finding in rule(place))


def is_nondeterministic(finding: Finding) -> bool:
    """Whether a rule may do something else the next time: it uses a clock, random numbers, shared variables, or
    the identity of an object.
    """
    return finding.remedy in (CLOCK, DICE, NAME, SHARED, BY_RUN)


def forbidden_names(place: Place) -> Iterator[Finding]:
    """Clocks, random numbers, threads, sockets, files, object identities; also in a variable of the module that is
    used here, such as ``dice = random.Random(1)``.
    """
    for function in functions_of(place.code):
        local = local_names(function)
        if function.name != "__hash__":  # it may call `hash`: sets and dicts need it
            yield from _forbidden(place, function, local)
        used = {node.id for node in ast.walk(function) if isinstance(node, ast.Name)} - local
        for name in sorted(used & place.source.variables.keys()):
            yield from _forbidden(place, place.source.variables[name], frozenset())
    if isinstance(place.code, ast.ClassDef):
        outside = [node for node in place.code.body if not isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)]
        for statement in outside:
            yield from _forbidden(place, statement, frozenset())


def _forbidden(place: Place, code: ast.AST, local: frozenset[str]) -> Iterator[Finding]:
    inner = {id(node.value) for node in ast.walk(code) if isinstance(node, ast.Attribute)}
    for node in without_annotations(code):
        if isinstance(node, ast.Name | ast.Attribute) and isinstance(node.ctx, ast.Load) and id(node) not in inner:
            meaning = place.source.meaning(node, local)
            begun = next((name for name in FORBIDDEN if meaning == name or meaning.startswith(f"{name}.")), None)
            if begun and meaning not in HARMLESS:
                what, remedy = FORBIDDEN[begun]
                yield place.found(node, f"{what}: {meaning}", remedy)


def reads_now(place: Place) -> Iterator[Finding]:
    """``ctx.now``."""
    for function in functions_of(place.code):
        contexts = context_names(function)
        for node in ast.walk(function):
            if isinstance(node, ast.Attribute) and node.attr == "now" and named(node.value) in contexts:
                yield place.found(node, "reads ctx.now, which differs in every run", CLOCK)


def changes_what_is_shared(place: Place) -> Iterator[Finding]:
    """Changes to variables of the module, to default values, and to attributes of a class that are not fields."""
    for function in functions_of(place.code):
        local = local_names(function)
        aliases, defaults = _aliases(function), _defaults(function)
        for node in ast.walk(function):
            if isinstance(node, ast.Global):
                yield place.found(node, f"changes a variable of the module: {', '.join(node.names)}", SHARED)
            for changed in changed_by(node):
                name = aliases.get(_root(changed), _root(changed))
                is_function = isinstance(place.source.defined.get(name), FUNCTIONS)
                own = (name in place.source.variables or is_function) and name not in local
                if own or (name := place.source.meaning(changed, local)) in place.source.shared:
                    yield place.found(node, f"changes a variable of the module: {name}", SHARED)
                elif (attribute := _of_class(place, changed)) is not None:
                    yield place.found(node, f"changes an attribute of the class, not of the node: {attribute}", SHARED)
                elif (name := _root(changed)) in defaults:
                    yield place.found(node, f"changes a default value of a parameter: {name}", SHARED)


def _stores(function: ast.AST) -> Counter[str]:
    """How often the function assigns each name."""
    names = (node for node in ast.walk(function) if isinstance(node, ast.Name))
    return Counter(node.id for node in names if isinstance(node.ctx, ast.Store))


def _aliases(function: ast.AST) -> dict[str, str]:
    """``{"mine": "seen"}`` after ``mine = seen``, if the function assigns nothing else to that name."""
    stores = _stores(function)
    assigned = assignments([node for node in ast.walk(function) if isinstance(node, ast.stmt)])
    return {name: named(value) for name, value in assigned if named(value) and stores[name] == 1}


def _defaults(function: ast.FunctionDef | ast.AsyncFunctionDef) -> frozenset[str]:
    """The parameters whose default is an object. Python makes it once, so all calls share it."""
    given, stores = function.args, _stores(function)
    last = zip(reversed([*given.posonlyargs, *given.args]), reversed(given.defaults), strict=False)
    pairs = [*last, *zip(given.kwonlyargs, given.kw_defaults, strict=True)]
    made = (name.arg for name, value in pairs if value is not None and not isinstance(value, ast.Constant))
    return frozenset(name for name in made if not stores[name])


def _of_class(place: Place, changed: ast.expr) -> str | None:
    """``self.seen`` if it is a container of the class and no field; or ``Class.seen`` and ``type(self).seen``."""
    if not isinstance(changed, ast.Attribute):
        return None
    owner = changed.value
    if named(owner) == "self" and isinstance(place.code, ast.ClassDef):
        plain = [node for node in place.code.body if isinstance(node, ast.Assign) or _is_class_variable(node)]
        shared = {name for name, value in assignments(list(plain)) if place.is_mutable(value)}
        return f"self.{changed.attr}" if changed.attr in shared else None
    typed = isinstance(owner, ast.Call) and named(owner.func) == "type"
    by_name = isinstance(place.source.defined.get(named(owner)), ast.ClassDef)
    classed = isinstance(owner, ast.Attribute) and owner.attr == "__class__"
    return ast.unparse(changed) if typed or by_name or classed else None


def _is_class_variable(node: ast.stmt) -> bool:
    return isinstance(node, ast.AnnAssign) and "ClassVar" in ast.unparse(node.annotation)


def changed_by(node: ast.AST) -> Iterator[ast.expr]:
    """What this node of the syntax tree changes in place: the value before ``.append(`` or ``[...] =``, or an
    attribute.
    """
    if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr in MUTATORS:
        yield node.func.value
    if isinstance(node, ast.Call) and named(node.func) == "next" and node.args:  # of an iterator, such as a counter
        yield node.args[0]
    for target in targets_of(node):
        if isinstance(target, ast.Subscript):
            yield target.value
        elif isinstance(target, ast.Attribute) and named(target.value) != "self":
            yield target


def targets_of(node: ast.AST) -> list[ast.expr]:
    if isinstance(node, ast.Assign | ast.Delete):
        return node.targets
    return [node.target] if isinstance(node, ast.AugAssign) else []


def changes_a_message(place: Place) -> Iterator[Finding]:
    """Changes to a received message, or to any frozen value."""
    for function in functions_of(place.code) if isinstance(place.code, ast.ClassDef) else ():
        received = message_name(function)
        for node in ast.walk(function):
            if isinstance(node, ast.Call) and ast.unparse(node.func) == "object.__setattr__":
                yield place.found(node, "changes a frozen value with object.__setattr__", FACTS)
            if any(received and _root(changed) == received for changed in changed_by(node)):
                yield place.found(node, f"changes the message that it received: {received}", FACTS)


def message_name(function: ast.FunctionDef | ast.AsyncFunctionDef) -> str:
    """The parameter of a rule that is the message, between self and the context; empty if this is not a rule."""
    arguments = [argument.arg for argument in function.args.args]
    is_rule = len(arguments) == 3 and arguments[2] in context_names(function)
    return arguments[1] if is_rule else ""


def context_names(function: ast.FunctionDef | ast.AsyncFunctionDef) -> frozenset[str]:
    """The parameters that are a context, by their annotation or by the usual name."""
    arguments = function.args.args
    return frozenset(
        a.arg for a in arguments if a.arg == "ctx" or (a.annotation and "Context" in ast.unparse(a.annotation))
    )


def _root(node: ast.AST) -> str:
    """The name at the beginning of ``yes.votes[0]``."""
    while isinstance(node, ast.Attribute | ast.Subscript):
        node = node.value
    return named(node)


# -- messages that compare wrongly, or that could still change after they were sent ------------------------------------

MESSAGE = "Write it as a message: @message above the class, from consensus_lab.kernel, and nothing else."
SAYING = {"send": 1, "reply": 0, "broadcast": 1, "force": 0, "append": 0, "set_timer": 0, "decide": 0}
"""The methods of a context that take a message, with its position among the arguments."""


def wrong_messages(place: Place) -> Iterator[Finding]:
    """Messages that are equal although they should not be, or that could still change."""
    for name in sorted(sent_by(place.code)):
        kind = place.source.defined.get(name)
        if isinstance(kind, ast.ClassDef):
            yield from _problems_of(place, kind)
        made = place.source.variables.get(name)
        if isinstance(made, ast.Call) and place.source.meaning(made.func).endswith("namedtuple"):
            yield place.found(made, *_named_tuple(name))


def _problems_of(place: Place, kind: ast.ClassDef) -> Iterator[Finding]:
    if any(place.source.meaning(base) in ("typing.NamedTuple", "tuple") for base in kind.bases):
        yield place.found(kind, *_named_tuple(kind.name))
    words = dataclass_words(place.source, kind)
    if words is not None and words.get("frozen") != "True":
        yield place.found(kind, f"{kind.name} is sent, and could still change afterwards", MESSAGE)
    if words is not None and words.get("eq") == "False":
        yield place.found(
            kind, f"{kind.name} is equal only to itself, so a search never meets the same state twice", MESSAGE
        )
    if any(isinstance(node, ast.FunctionDef) and node.name == "__eq__" for node in kind.body):
        yield place.found(kind, f"{kind.name} has its own __eq__, and a search would rely on it", MESSAGE)


def dataclass_words(source: Source, kind: ast.ClassDef) -> dict[str, str] | None:
    """The arguments of ``@dataclass(frozen=True)``; None for a class without it."""
    for decorator in kind.decorator_list:
        words: list[ast.keyword] = []
        named = decorator
        if isinstance(decorator, ast.Call):
            words, named = decorator.keywords, decorator.func
        if source.meaning(named) == "dataclasses.dataclass":
            return {word.arg: ast.unparse(word.value) for word in words if word.arg}
    return None


def _named_tuple(name: str) -> tuple[str, str]:
    return f"{name} is a tuple, so it equals every other message with the same values: {name}(1) == Other(1)", MESSAGE


def sent_by(code: Code) -> set[str]:
    """The names of all that is received, sent, written, set or decided here."""
    names = set()
    for node in ast.walk(code):
        if not isinstance(node, ast.Call):
            continue
        if named(node.func) == "upon" and node.args:
            names.add(named(node.args[0]))
        place = SAYING.get(node.func.attr) if isinstance(node.func, ast.Attribute) else None
        argument = node.args[place] if place is not None and len(node.args) > place else None
        if isinstance(argument, ast.Call):
            names.add(named(argument.func))
    return names - {""}


Rule = Callable[[Place], Iterator[Finding]]
RULES = (forbidden_names, reads_now, changes_what_is_shared, changes_a_message, wrong_messages)


# -- recipes: code that does not work in a simulated world -------------------------------------------------------------
# A recipe is an ``async def`` that ZooKeeper's clients run. It has calls that must be awaited, and a clock of its own.

SLEEP = "Write `await zk.sleep(seconds)`: it waits on a real server, and in a simulated run."
AWAIT = "Write `await` before it. Without it, the program does not wait for the answer and does not see an error."
NARROW = "Name the errors that you expect: after SessionExpiredError every call fails, until `await zk.restart()`."

FORBIDDEN_IN_RECIPES = {
    "asyncio": ("uses asyncio", SLEEP),
    "time": ("reads a clock", SLEEP),
    **dict.fromkeys(("random", "secrets", "uuid", "os.urandom"), ("uses random numbers", NAME)),
}
AWAITED = frozenset({"enter", "leave", "again"})
"""Functions of `consensus_lab.zookeeper.client` that have to be awaited, like every call of a client."""


def lint_recipes(source: Source, *names: str) -> list[Finding]:
    """The problems in these recipes and the functions that they use, or in all of the module. Raises SyntaxError."""
    return findings_of(RECIPE_RULES, source, names or source.recipes)


def is_wrong_on_servers(finding: Finding) -> bool:
    """Whether this is a mistake on a real server, too, and not only in a simulated run."""
    return finding.remedy in (AWAIT, NARROW)


def is_not_awaited(finding: Finding) -> bool:
    """Whether Python warns about the same line when it runs."""
    return finding.remedy == AWAIT


def _clocks_and_dice(place: Place) -> Iterator[Finding]:
    """Clocks and dice of the machine."""
    for function in functions_of(place.code):
        local = local_names(function)
        for node in ast.walk(function):
            meaning = place.source.meaning(node, local) if isinstance(node, ast.Attribute | ast.Name) else ""
            begun = next((name for name in FORBIDDEN_IN_RECIPES if meaning.startswith((f"{name}.", name))), None)
            if begun and "." in meaning:
                what, remedy = FORBIDDEN_IN_RECIPES[begun]
                yield place.found(node, f"{what}: {meaning}", remedy)


def _not_awaited(place: Place) -> Iterator[Finding]:
    """A call to ZooKeeper that stands alone on its line, or in a condition."""
    for node in ast.walk(place.code):
        call = node.value if isinstance(node, ast.Expr) else getattr(node, "test", None)
        if isinstance(call, ast.Call) and _asks(call.func):
            yield place.found(call, f"does not wait for the answer: {ast.unparse(call.func)}(...)", AWAIT)


def _asks(function: ast.expr) -> bool:
    """``zk.create``, ``self.zk.get``, ``enter``: whether a call of this has an answer."""
    if isinstance(function, ast.Name):
        return function.id in AWAITED
    if not isinstance(function, ast.Attribute) or function.attr == "transaction":
        return False
    return "zk" in (getattr(function.value, "id", ""), getattr(function.value, "attr", ""))


def _catches_all(place: Place) -> Iterator[Finding]:
    """A loop that catches every error, and so never ends."""
    for loop in ast.walk(place.code):
        for node in ast.walk(loop) if isinstance(loop, ast.While) else ():
            if isinstance(node, ast.ExceptHandler) and _is_broad(node.type) and not _leaves(node):
                yield place.found(node, "catches every error and tries again", NARROW)


def _is_broad(caught: ast.expr | None) -> bool:
    return caught is None or getattr(caught, "id", "") in ("Exception", "BaseException", "ZookeeperError")


def _leaves(handler: ast.ExceptHandler) -> bool:
    return any(isinstance(node, ast.Raise | ast.Return | ast.Break) for node in ast.walk(handler))


RECIPE_RULES = (_clocks_and_dice, _not_awaited, _catches_all, changes_what_is_shared)
