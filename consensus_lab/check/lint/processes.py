"""What the source of a process must not contain: hidden inputs, shared variables, and messages that can change."""

import ast
from collections.abc import Iterator

from consensus_lab.check.lint.source import (
    Definition,
    Finding,
    Function,
    Place,
    Source,
    assignment_counts,
    assignments,
    findings_of,
    functions_of,
    local_names,
    name_of,
    root_name,
    without_annotations,
)

# A *remedy* is the advice that is printed below a finding. Other modules tell the kinds of findings apart by it.
CLOCK = "Set a timer with ctx.set_timer(timer, low, high), and write a rule for it."
RANDOMNESS = (
    "Give a timer a range with ctx.set_timer(timer, low, high), and the simulator will pick the moment at random. To "
    "choose a value, set one timer for each value: see 'Tossing a coin' on the course site's page 'The kernel'."
)
THREADS = (
    "Send a message or set a timer, and continue in the rule that handles it. A rule always runs alone and to "
    "completion."
)
NETWORK = "Send messages with ctx.send(to, message), ctx.reply(message) or ctx.broadcast(peers, message)."
FILES = "Write to the journal with ctx.force(record), and read it after a crash in restore(self, record)."
BY_RUN = (
    "Identity differs from run to run. Compare and sort by value, as sorted(...) does, and store addresses instead of "
    "objects."
)

FORBIDDEN = {
    "time": ("reads a clock", CLOCK),
    "datetime.datetime.now": ("reads a clock", CLOCK),
    "datetime.datetime.utcnow": ("reads a clock", CLOCK),
    "datetime.datetime.today": ("reads a clock", CLOCK),
    "datetime.date.today": ("reads a clock", CLOCK),
    **dict.fromkeys(("random", "secrets", "uuid", "os.urandom", "numpy.random"), ("uses random numbers", RANDOMNESS)),
    **dict.fromkeys(
        ("threading", "_thread", "multiprocessing", "concurrent", "asyncio", "subprocess", "queue", "sched", "signal"),
        ("runs code concurrently with the rule", THREADS),
    ),
    **dict.fromkeys(
        ("socket", "ssl", "select", "selectors", "socketserver", "http", "urllib.request"),
        ("uses the network directly", NETWORK),
    ),
    **dict.fromkeys(
        ("open", "input", "io.open", "os", "pathlib", "shutil", "tempfile", "shelve", "sqlite3"),
        ("uses files or the system", FILES),
    ),
    **dict.fromkeys(("hash", "id"), ("depends on the identity of an object", BY_RUN)),
}
"""Each forbidden module or function, with what its use does and the remedy.

A name also covers everything inside of it, so "time" covers "time.monotonic". The first entry that fits is reported.
"""

HARMLESS = ("time.struct_time", "os.path.join")
"""These are allowed, although their modules are forbidden."""

MUTATORS = frozenset((
    "add", "append", "appendleft", "clear", "difference_update", "discard", "extend", "extendleft", "insert",
    "intersection_update", "pop", "popitem", "popleft", "remove", "reverse", "setdefault", "sort",
    "symmetric_difference_update", "update",
))  # fmt: skip
"""The methods that change a container in place."""

# These are the remedies for changing a shared variable, and for changing a message.
SHARED = "All nodes share it, and it survives a crash. Make it a field of the class, with a default."
FACTS = "Several nodes can hold the same message, so build a new one with dataclasses.replace(message, field=value)."


def lint_source(source: Source, *classes: str) -> list[Finding]:
    """The problems in these classes, or in the whole module. Raises SyntaxError if the text is not Python."""
    return findings_of(RULES, source, classes or source.classes)


def is_nondeterministic(finding: Finding) -> bool:
    """Whether a rule with this finding may do something else the next time.

    That is so if it uses a clock, random numbers, shared variables, or the identity of an object.
    """
    # A finding's remedy (its advice) shows its kind. The checks of other packages set the flag `is_random` instead.
    return finding.is_random or finding.remedy in (CLOCK, RANDOMNESS, SHARED, BY_RUN)


# -- hidden inputs -----------------------------------------------------------------------------------------------------


def forbidden_names(place: Place) -> Iterator[Finding]:
    """Find uses of clocks, random numbers, threads, sockets, files and the identities of objects.

    `place.code` is the class or function to check. If it uses a variable of its module, the value of that variable is
    checked as well. That finds ``dice = random.Random(1)`` at the top of the file.
    """
    variables = place.source.variables
    for function in functions_of(place.code):
        local = local_names(function)
        if function.name != "__hash__":  # That method may call `hash`, because sets and dicts need it.
            yield from _forbidden_in(place, function, local)
        used = {node.id for node in ast.walk(function) if isinstance(node, ast.Name)} - local
        for name in sorted(used & variables.keys()):
            yield from _forbidden_in(place, variables[name], local=frozenset())
    if isinstance(place.code, ast.ClassDef):  # the rest of a class's body, such as the defaults of its fields
        for statement in place.code.body:
            if not isinstance(statement, Function):
                yield from _forbidden_in(place, statement, local=frozenset())


def _forbidden_in(place: Place, code: ast.AST, local: frozenset[str]) -> Iterator[Finding]:
    """Report each name in this code that FORBIDDEN covers. The `local` names hide imports of the same name."""
    # Of ``time.monotonic`` only the whole name is reported, and not its prefix ``time`` as well.
    prefix_ids = {id(node.value) for node in ast.walk(code) if isinstance(node, ast.Attribute)}
    for node in without_annotations(code):
        is_read = isinstance(node, ast.Name | ast.Attribute) and isinstance(node.ctx, ast.Load)
        if not is_read or id(node) in prefix_ids:
            continue
        meaning = place.source.meaning(node, local)  # the full name after resolving imports, such as "time.monotonic"
        if meaning in HARMLESS:
            continue
        for forbidden, (what, remedy) in FORBIDDEN.items():
            if meaning == forbidden or meaning.startswith(f"{forbidden}."):
                yield place.found(node, f"{what}: {meaning}", remedy)
                break


def reads_now(place: Place) -> Iterator[Finding]:
    """Find uses of ``ctx.now``."""
    for function in functions_of(place.code):
        contexts = context_names(function)
        for node in ast.walk(function):
            if isinstance(node, ast.Attribute) and node.attr == "now" and name_of(node.value) in contexts:
                yield place.found(node, "reads ctx.now, which differs in every run", CLOCK)


def context_names(function: Function) -> frozenset[str]:
    """The parameters that are a `Context`, by their annotation or by the usual name."""
    names = set()
    for parameter in function.args.args:
        annotation = ast.unparse(parameter.annotation) if parameter.annotation else ""
        if parameter.arg == "ctx" or "Context" in annotation:
            names.add(parameter.arg)
    return frozenset(names)


# -- state that all nodes share ----------------------------------------------------------------------------------------


def changes_what_is_shared(place: Place) -> Iterator[Finding]:
    """Find changes to state that all nodes share, because they run in one interpreter.

    That is a variable of the module, an attribute of a class, or the default value of a parameter.
    """
    for function in functions_of(place.code):
        local = local_names(function)
        aliases = _aliases(function)
        shared_defaults = _shared_defaults(function)
        for node in ast.walk(function):
            if isinstance(node, ast.Global):
                yield place.found(node, f"changes a module-level variable: {', '.join(node.names)}", SHARED)
            # `place.found` makes a finding at the line of a node, with the advice SHARED.
            for changed in changed_by(node):
                if name := _module_variable(place.source, changed, local, aliases):
                    yield place.found(node, f"changes a module-level variable: {name}", SHARED)
                elif attribute := _class_attribute(place, changed):
                    yield place.found(
                        node, f"changes a class attribute instead of the node's own field: {attribute}", SHARED
                    )
                elif (name := root_name(changed)) in shared_defaults:
                    yield place.found(node, f"changes a parameter's default value: {name}", SHARED)


def changed_by(node: ast.AST) -> Iterator[ast.expr]:
    """The expressions whose values this node changes in place.

    That is ``seen`` in ``seen.add(x)``, in ``seen[x] = y`` and in ``next(seen)``, and ``other.count`` in
    ``other.count += 1``. An assignment to a field of `self` does not count.
    """
    if isinstance(node, ast.Call):
        if isinstance(node.func, ast.Attribute) and node.func.attr in MUTATORS:
            yield node.func.value
        if name_of(node.func) == "next" and node.args:
            yield node.args[0]
    for target in _targets_of(node):
        if isinstance(target, ast.Subscript):
            yield target.value
        elif isinstance(target, ast.Attribute) and name_of(target.value) != "self":
            yield target


def _targets_of(node: ast.AST) -> list[ast.expr]:
    """What a statement assigns or deletes."""
    if isinstance(node, ast.AugAssign):
        return [node.target]
    return node.targets if isinstance(node, ast.Assign | ast.Delete) else []


def _module_variable(source: Source, changed: ast.expr, local: frozenset[str], aliases: dict[str, str]) -> str:
    """Return the name of the module-level variable that contains the expression `changed`, or "" if there is none.

    The variable may belong to this module or to another file of the user's. `local` has the function's local names, and
    `aliases` says which of them merely stand for another name.
    """
    root = root_name(changed)
    name = aliases.get(root, root)
    is_function = isinstance(source.defined.get(name), Function)  # A function can hold state in its attributes.
    if (name in source.variables or is_function) and name not in local:
        return name
    full_name = source.meaning(changed, local)  # with imports resolved, such as "helpers.COUNTER"
    return full_name if full_name in source.shared else ""  # `shared` has the variables of the user's other files


def _aliases(function: ast.AST) -> dict[str, str]:
    """Map each name that the function assigns only once, from another plain name, to that other name.

    After ``mine = seen``, the result is ``{"mine": "seen"}``.
    """
    counts = assignment_counts(function)
    statements = (node for node in ast.walk(function) if isinstance(node, ast.stmt))
    return {name: name_of(value) for name, value in assignments(statements) if name_of(value) and counts[name] == 1}


def _shared_defaults(function: Function) -> frozenset[str]:
    """Return the parameters whose default is not a constant, such as ``seen=[]``, and that are never reassigned.

    Python creates a default value only once, so all calls share it.
    """
    signature = function.args
    # The defaults belong to the last positional parameters, so the two lists are paired from their ends.
    positional = zip(reversed([*signature.posonlyargs, *signature.args]), reversed(signature.defaults), strict=False)
    keyword_only = zip(signature.kwonlyargs, signature.kw_defaults, strict=True)
    reassigned = assignment_counts(function)
    names = set()
    for parameter, default in (*positional, *keyword_only):
        is_object = default is not None and not isinstance(default, ast.Constant)
        if is_object and parameter.arg not in reassigned:
            names.add(parameter.arg)
    return frozenset(names)


def _class_attribute(place: Place, changed: ast.expr) -> str:
    """Return the text of the expression `changed` if it belongs to a class and not to one node, and "" otherwise.

    That is so for ``Class.seen`` and ``type(self).seen``. It is also so for ``self.seen`` if `seen` is a class variable
    that holds a mutable container.
    """
    if not isinstance(changed, ast.Attribute):
        return ""
    owner = changed.value
    if name_of(owner) == "self" and isinstance(place.code, ast.ClassDef):
        class_variables = assignments(filter(_is_class_variable, place.code.body))
        containers = {name for name, value in class_variables if place.is_mutable(value)}
        return f"self.{changed.attr}" if changed.attr in containers else ""
    is_type_call = isinstance(owner, ast.Call) and name_of(owner.func) == "type"
    is_class_name = isinstance(place.source.defined.get(name_of(owner)), ast.ClassDef)
    is_dunder_class = isinstance(owner, ast.Attribute) and owner.attr == "__class__"
    return ast.unparse(changed) if is_type_call or is_class_name or is_dunder_class else ""


def _is_class_variable(statement: ast.stmt) -> bool:
    """Whether a statement in a dataclass's body defines a class variable, as opposed to a field of each object.

    An assignment with an annotation defines a field, unless that annotation is `ClassVar`.
    """
    if isinstance(statement, ast.AnnAssign):
        return "ClassVar" in ast.unparse(statement.annotation)
    return isinstance(statement, ast.Assign)


# -- messages that change, or that compare wrongly ---------------------------------------------------------------------

MESSAGE = "Declare it as a message: put @message from consensus_lab.kernel above the class, and nothing else."
MESSAGE_POSITIONS = {"send": 1, "reply": 0, "broadcast": 1, "force": 0, "append": 0, "set_timer": 0, "decide": 0}
"""The methods of `ctx` that take a message, with its position among the arguments: 1 for ``ctx.send(to, message)``."""


def changes_a_message(place: Place) -> Iterator[Finding]:
    """Find changes to a received message, or to any frozen value."""
    if not isinstance(place.code, ast.ClassDef):
        return
    for method in functions_of(place.code):
        received = message_name(method)  # the name of the parameter that holds the message; empty if there is none
        for node in ast.walk(method):
            # FACTS is the advice for both findings: build a new message instead.
            if isinstance(node, ast.Call) and ast.unparse(node.func) == "object.__setattr__":
                yield place.found(node, "changes a frozen value with object.__setattr__", FACTS)
            changed_variables = map(root_name, changed_by(node))  # "vote" for ``vote.items.append(x)``
            if received and received in changed_variables:
                yield place.found(node, f"changes the message that it received: {received}", FACTS)


def message_name(method: Function) -> str:
    """Return "vote" for a message handler such as ``def on_vote(self, vote, ctx)``, and "" for any other method."""
    parameters = [parameter.arg for parameter in method.args.args]
    is_rule = len(parameters) == 3 and parameters[2] in context_names(method)
    return parameters[1] if is_rule else ""


def wrong_messages(place: Place) -> Iterator[Finding]:
    """Find message classes that are mutable, or whose `==` does not compare the class and the fields.

    The model checker compares messages to recognize a state that it has seen before, so it relies on both.
    """
    source = place.source
    for name in sorted(messages_used_by(place.code)):
        as_tuple = f"{name} is a tuple, so it equals every other message with the same values: {name}(1) == Other(1)"
        assigned = source.variables.get(name)
        # `meaning` resolves imports, and gives a full name such as "collections.namedtuple".
        if isinstance(assigned, ast.Call) and source.meaning(assigned.func).endswith("namedtuple"):
            yield place.found(assigned, as_tuple, MESSAGE)

        message_class = source.defined.get(name)
        if not isinstance(message_class, ast.ClassDef):
            continue
        if any(source.meaning(base) in ("typing.NamedTuple", "tuple") for base in message_class.bases):
            yield place.found(message_class, as_tuple, MESSAGE)
        options = dataclass_options(source, message_class)  # the arguments of @dataclass, as source text
        if options is not None and options.get("frozen") != "True":
            yield place.found(message_class, f"{name} could still change after it is sent", MESSAGE)
        if options is not None and options.get("eq") == "False":
            what = f"{name} is equal only to itself, so a search never meets the same state twice"
            yield place.found(message_class, what, MESSAGE)
        if any(isinstance(node, ast.FunctionDef) and node.name == "__eq__" for node in message_class.body):
            yield place.found(message_class, f"{name} has its own __eq__, and a search would rely on it", MESSAGE)


def dataclass_options(source: Source, definition: ast.ClassDef) -> dict[str, str] | None:
    """``{"frozen": "True"}`` for ``@dataclass(frozen=True)``. None for a class that is no dataclass."""
    for decorator in definition.decorator_list:
        if not isinstance(decorator, ast.Call):
            if source.meaning(decorator) == "dataclasses.dataclass":
                return {}
        elif source.meaning(decorator.func) == "dataclasses.dataclass":
            return {option.arg: ast.unparse(option.value) for option in decorator.keywords if option.arg}
    return None


def messages_used_by(definition: Definition) -> set[str]:
    """The names of the classes of all that this code receives, sends, writes, sets as a timer, or decides."""
    names = set()
    for call in ast.walk(definition):
        if not isinstance(call, ast.Call):
            continue
        if name_of(call.func) == "upon" and call.args:  # ``@upon(Vote)`` marks the handler that receives Vote
            names.add(name_of(call.args[0]))
        # For a call such as ``ctx.send(to, message)``, find out which argument is the message.
        position = MESSAGE_POSITIONS.get(call.func.attr) if isinstance(call.func, ast.Attribute) else None
        if position is not None and position < len(call.args):
            argument = call.args[position]
            if isinstance(argument, ast.Call):  # as in ``ctx.reply(Yes(tx))``
                names.add(name_of(argument.func))
    return names - {""}


RULES = (forbidden_names, reads_now, changes_what_is_shared, changes_a_message, wrong_messages)
"""The checks that the lint runs on each class or function."""
