"""Makes a method of the library report each time that it runs.

A tripwire is one more statement at the start of a method. The method's source is compiled again with that statement::

    def count_vote(self, vote, ctx):
        "the tripwire of this method".__call__(self)
        ...

In the compiled code, the string constant is then replaced by the function to call, and the method gets this code.

A wrapper would not do: it can be unwrapped, it misses references that were taken earlier, and the checker reads from a
rule's code what the rule uses. A tracing function would slow down every call in every test.
"""

import ast
import copy
import inspect
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path
from types import CodeType, FunctionType

from consensus_lab.grading.exercise_text import Function, first_line_of, parse

PLACEHOLDER = "the tripwire of this method"


def methods_named(kind: type, name: str) -> Iterator[FunctionType]:
    """Yield the plain function behind this name in a class, and in each of its bases that defines the name."""
    for owner in kind.__mro__:
        member = vars(owner).get(name)
        # These attributes hold the function of a property, of a cached property, and of a static or class method.
        for attribute in ("fget", "func", "__func__"):
            member = getattr(member, attribute, member)
        if callable(member):
            function = inspect.unwrap(member)
            if isinstance(function, FunctionType):
                yield function


def add_tripwire(method: FunctionType, ran: Callable[[object], None]) -> None:
    """Make a method call `ran(self)` whenever it begins. A method whose source cannot be found is left as it is.

    The source is compiled again with one more statement, which calls a placeholder string. In the compiled code that
    constant is then replaced by `ran`.
    """
    old_code = method.__code__
    definition = _methods_in(old_code.co_filename).get((old_code.co_name, old_code.co_firstlineno))
    if definition is None:
        return
    new_code = _compile_as_method(_with_tripwire(definition, old_code), old_code)
    # A function can only be given code that uses the same variables of enclosing scopes.
    if new_code is None or new_code.co_freevars != old_code.co_freevars:
        return
    constants: list[object] = []
    for constant in new_code.co_consts:
        is_placeholder = isinstance(constant, str) and constant == PLACEHOLDER
        constants.append(ran if is_placeholder else constant)
    method.__code__ = new_code.replace(co_consts=tuple(constants))


def parse_ahead(method: FunctionType) -> None:
    """Do the slow part of `add_tripwire` now, without changing the method."""
    _methods_in(method.__code__.co_filename)


def _with_tripwire(definition: Function, code: CodeType) -> Function:
    """A copy of a method's syntax tree that begins by calling the placeholder."""
    first_argument = code.co_varnames[0] if code.co_argcount else "None"
    # With ``.__call__`` the compiler does not warn that a string cannot be called.
    statement = parse(f"{PLACEHOLDER!r}.__call__({first_argument})").body[0]
    for node in ast.walk(statement):
        ast.copy_location(node, definition)
    changed = copy.copy(definition)  # The original is cached, and must stay as it is.
    changed.body = [statement, *definition.body]
    return changed


def _compile_as_method(definition: Function, old_code: CodeType) -> CodeType | None:
    """Compile a method inside a class of its old name, so that super() and private names keep their meaning."""
    qualified_class_name = old_code.co_qualname.rpartition(".")[0]
    class_name = qualified_class_name.rpartition(".")[2] or "Owner"
    module = parse(f"class {class_name}: pass")
    class_node = module.body[0]
    assert isinstance(class_node, ast.ClassDef)
    class_node.body = [definition]
    # Nothing is executed. The module's code has the class's code among its constants, and that has the method's.
    (class_code,) = _nested_code(compile(module, old_code.co_filename, "exec"))
    for code in _nested_code(class_code):
        if code.co_name == old_code.co_name:
            return code
    return None


def _nested_code(code: CodeType) -> list[CodeType]:
    """The code of the classes and functions that are defined directly in this code."""
    return [constant for constant in code.co_consts if isinstance(constant, CodeType)]


@cache
def _methods_in(file: str) -> dict[tuple[str, int], Function]:
    """The syntax trees of the methods in a file, by their name and first line, as a code object records them."""
    try:
        module = parse(Path(file).read_text(encoding="utf-8"))
    except OSError, SyntaxError, ValueError:
        return {}
    methods = {}
    for node in module.body:
        if isinstance(node, ast.ClassDef):
            for member in node.body:
                if isinstance(member, Function):
                    methods[member.name, first_line_of(member)] = member
    return methods
