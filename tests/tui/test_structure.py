"""The screen's source has no import cycle, and Textual can find its actions and read their signatures."""

import ast
from collections.abc import Iterator
from functools import cache
from graphlib import TopologicalSorter
from itertools import chain

from textual.app import App

from tests.alone import REPO

FOLDERS = ("tui", "zookeeper/teaching/visit")
CALLED_BY_NAME = ("action_", "on_", "_on_", "watch_", "validate_", "key_")
"""Textual finds the methods with these prefixes by itself."""
Function = ast.FunctionDef | ast.AsyncFunctionDef


@cache
def modules() -> dict[str, list[ast.AST]]:
    """All nodes of each module's syntax tree, by the module's name."""
    found = {}
    for folder in FOLDERS:
        for path in sorted((REPO / "consensus_lab" / folder).rglob("*.py")):
            name = ".".join(path.relative_to(REPO).with_suffix("").parts)
            found[name] = list(ast.walk(ast.parse(path.read_text("utf-8"))))
    return found


def imported_modules(nodes: list[ast.AST]) -> set[str]:
    """This includes the imports inside functions, and those that are only for types."""
    names = set()
    for node in nodes:
        if isinstance(node, ast.ImportFrom):
            names |= {node.module, *(f"{node.module}.{alias.name}" for alias in node.names)}
    return names & modules().keys()


def test_the_modules_of_the_screen_import_each_other_in_no_cycle():
    graph = {name: imported_modules(nodes) for name, nodes in modules().items()}
    TopologicalSorter(graph).prepare()  # This raises an error that names the cycle.


def test_only_the_entry_points_and_other_apps_import_an_app():
    apps = {name for name in modules() if name.endswith(".app")}
    importers = {name for name, nodes in modules().items() if apps & imported_modules(nodes)}
    assert importers - apps == {"consensus_lab.tui.__init__", "consensus_lab.zookeeper.teaching.visit.opening"}


def test_no_screen_names_the_class_of_an_app():
    """An app in the same module would need no import."""
    naming_modules = set()
    for module, nodes in modules().items():
        for node in nodes:
            if isinstance(node, ast.Name) and node.id.endswith("App") and node.id != "App":
                naming_modules.add(module.rpartition(".")[2])
    assert naming_modules == {"app", "__init__", "opening"}


def test_each_action_that_a_key_or_a_click_asks_of_the_app_is_defined_by_an_app():
    """Textual silently ignores an action that does not exist."""
    asked = set()
    methods = set(dir(App))
    for node in chain(*modules().values()):
        match node:
            case ast.Constant(str(text)) if text.startswith("app."):
                name = text.removeprefix("app.").partition("(")[0]
                asked.add(f"action_{name}")
            case ast.ClassDef(name="KeysInOrder" | "SteppingApp" | "VisitApp", body=members):
                methods |= {member.name for member in members if isinstance(member, Function)}
    assert asked - methods == set()


def names_only_for_types(nodes: list[ast.AST]) -> Iterator[str]:
    for node in nodes:
        match node:
            case ast.If(ast.Name("TYPE_CHECKING"), statements):
                for statement in statements:
                    yield from (alias.asname or alias.name for alias in statement.names)


def arguments_in(nodes: list[ast.AST]) -> Iterator[ast.expr]:
    """All that is passed to a call, and might therefore be a callback."""
    for node in nodes:
        if isinstance(node, ast.Call):
            yield from node.args
            yield from (keyword.value for keyword in node.keywords)


def names_in_signature(function: Function) -> set[str]:
    annotations = [node.annotation for node in ast.walk(function.args) if isinstance(node, ast.arg)]
    names = set()
    for annotation in filter(None, [*annotations, function.returns]):
        names |= {node.id for node in ast.walk(annotation) if isinstance(node, ast.Name)}
    return names


def is_property(function: Function) -> bool:
    return any(ast.unparse(decorator).endswith("property") for decorator in function.decorator_list)


def test_no_action_handler_or_callback_names_a_type_that_is_missing_at_run_time():
    """Textual calls `inspect.signature` on each of them, which evaluates the annotations."""
    arguments = {module: list(arguments_in(nodes)) for module, nodes in modules().items()}
    passed_methods = {each.attr for each in chain(*arguments.values()) if isinstance(each, ast.Attribute)}
    unreadable = []
    for module, nodes in modules().items():
        if module.endswith(".single_keys"):
            continue  # It reads keys without Textual.
        missing = set(names_only_for_types(nodes))
        passed_functions = {each.id for each in arguments[module] if isinstance(each, ast.Name)}
        for node in nodes:
            if not isinstance(node, Function) or is_property(node):
                continue
            is_method = any(parameter.arg == "self" for parameter in node.args.args)
            callbacks = passed_methods if is_method else passed_functions
            is_inspected = node.name.startswith(CALLED_BY_NAME) or node.name in callbacks
            if is_inspected and names_in_signature(node) & missing:
                unreadable.append(f"{module}: {node.name}")
    assert not unreadable, "\n".join(unreadable)
