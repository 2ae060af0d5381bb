"""The screen knows no protocol: not one is imported, and not one of their words is written there."""

import ast
from pathlib import Path

import pytest

import consensus_lab.tui
from consensus_lab import sim
from consensus_lab.kernel.notation import vocabulary
from consensus_lab.plugins.catalogue import protocols, words_of

pytestmark = pytest.mark.long

SOURCES = sorted(Path(consensus_lab.tui.__file__).parent.rglob("*.py"))
BELOW = (
    "language installation whole_files kernel presentation sim scenarios net.platforms board grading "
    "plugins user_code narrator course.turns course.steps course.work tui"
)
ALLOWED = tuple(f"consensus_lab.{floor}" for floor in BELOW.split())
OF_STEPS = {"Lock", "Part", "Report", "Turn"}
"""The classes in `tui/course` that only share their names with messages."""


def imports(path: Path) -> set[str]:
    """The modules of this package that a file imports."""
    found = set()
    for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
        if isinstance(node, ast.ImportFrom) and node.module:
            found.add(node.module)
        elif isinstance(node, ast.Import):
            found |= {name.name for name in node.names}
    return {name for name in found if name.startswith("consensus_lab")}


def names_from_libraries(tree: ast.Module) -> set[str]:
    """The names that a file imports from a terminal library, such as `Input`, which is also a message of a protocol."""
    found = set()
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom) and (node.module or "").partition(".")[0] in ("textual", "prompt_toolkit"):
            found |= {name.asname or name.name for name in node.names}
    return found


def test_it_imports_worlds_and_scenarios_but_no_protocol() -> None:
    assert len(SOURCES) > 20
    strange = {(path.name, name) for path in SOURCES for name in imports(path) if not name.startswith(ALLOWED)}
    assert strange == set()


def test_no_message_of_any_protocol_is_named_in_its_code() -> None:
    words = {word for name in protocols() for word in words_of(name)} - set(vocabulary()) - set(vars(sim))
    assert {"VoteRequest", "Yes", "Commit"} <= words
    named = set()
    for path in SOURCES:
        if path.name == "web.py":
            continue  # the requests in it are those of HTTP
        tree = ast.parse(path.read_text(encoding="utf-8"))
        of_libraries = names_from_libraries(tree)
        for node in ast.walk(tree):
            if isinstance(node, ast.Name) and node.id in of_libraries:
                continue
            if isinstance(node, ast.Attribute) and ast.unparse(node) in (
                "Input.Submitted",
                "events.Event",
                "asyncio.Event",
            ):
                continue  # these belong to libraries, and only share their names with messages
            if isinstance(node, ast.Name | ast.Attribute):
                name = node.id if isinstance(node, ast.Name) else node.attr
                if not (path.parent.name == "course" and name in OF_STEPS):
                    named.add(name)
    assert named & words == set()
