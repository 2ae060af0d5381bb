"""Finds the paths that Python code puts together from parts, as in ``HERE / "data" / "cases.json"``.

The code is not run. A path that begins with something unknown, such as ``Path(__file__).parent``, is taken to begin in
the code's own folder. A path with an unknown part in any other place is not found.
"""

import ast
import posixpath
from collections import defaultdict

JOINERS = frozenset({"join", "Path", "PurePath"})
CONVERTERS = frozenset({"str", "fspath", "abspath", "realpath", "normpath", "with_name"})
"""These functions and methods give a path that ends in their only argument."""


class PathsInCode:
    """`joined` has the paths. `inside_folders` has the parts that follow a folder, and so name no file on their own."""

    def __init__(self, module: ast.Module) -> None:
        self._assigned: defaultdict[str, list[ast.expr]] = defaultdict(list)
        for node in ast.walk(module):
            if isinstance(node, ast.Assign):
                self._assigned[_name_of(node.targets[0])].append(node.value)
            elif isinstance(node, ast.AnnAssign) and node.value is not None:
                self._assigned[_name_of(node.target)].append(node.value)
        self._assigned.pop("", None)
        self.inside_folders: set[ast.expr] = set()
        self.joined: set[str] = set()
        for node in ast.walk(module):
            if isinstance(node, ast.expr) and len(_parts_of(node)) > 1:
                self.joined |= self._values(node, followed=frozenset())

    def _values(self, node: ast.expr, followed: frozenset[str]) -> set[str]:
        """The paths that an expression may stand for. `followed` has the variables that have led to it."""
        if isinstance(node, ast.Constant):
            return {node.value} if isinstance(node.value, str) and "\0" not in node.value else set()
        name = _name_of(node)
        if name in self._assigned and name not in followed:
            return {path for value in self._assigned[name] for path in self._values(value, followed | {name})}
        parts = _parts_of(node)
        if not parts:
            return set()
        first, *others = parts
        paths = self._values(first, followed)
        if not paths and others and len(_parts_of(first)) < 2:
            paths = {""}
        for part in others:
            if paths - {"", "."}:
                self.inside_folders.add(part)
            paths = {posixpath.join(path, end) for path in paths for end in self._values(part, followed)}
        return paths


def _name_of(node: ast.expr) -> str:
    """The name of a variable or an attribute, and "" for any other expression."""
    match node:
        case ast.Name(id=name) | ast.Attribute(attr=name):
            return name
    return ""


def _parts_of(node: ast.expr) -> list[ast.expr]:
    """The expressions that this one joins into a path, if it does."""
    match node:
        case ast.BinOp(op=ast.Div(), left=left, right=right):
            return [left, right]
        case ast.Call(func=ast.Attribute(attr="joinpath" | "resolve" | "absolute", value=folder), args=arguments):
            return [folder, *arguments]
        case ast.Call(func=function, args=arguments) if _name_of(function) in JOINERS:
            return arguments
        case ast.Call(func=function, args=[argument]) if _name_of(function) in CONVERTERS:
            return [argument]
    return []
