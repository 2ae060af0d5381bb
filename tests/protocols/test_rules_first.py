"""A reader meets the state and the rules first, and then the hints for screens."""

import ast
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from consensus_lab import protocols
from tests.protocols import guide

HEADING = "# -- for screens and checks, not for the rules --"
RELEASE = re.compile(r"\b(release|version) \d+\.\d+\.\d+")
OF_ROLES = {"role", "key_fields", "board_fields", "waits_for", "displays", "has_data", "takes_votes"}
OF_MESSAGES = {"key_fields", "on_arrow", "name_on_arrow", "on_clock", "heartbeat", "for_one_slot"}
WORDS_AND_PROBES = {"tr", "shown", "worded_in", "Awaited", "message_text", "getattr", "hasattr"}
FOLDER = Path(protocols.__file__).parent


def name_of(member: ast.stmt) -> str | None:
    match member:
        case ast.FunctionDef(name) | ast.Assign([ast.Name(name)]) | ast.AnnAssign(ast.Name(name)):
            return name
    return None


def is_decorated(node: ast.AST, name: str) -> bool:
    return any(ast.unparse(each).partition("(")[0] == name for each in getattr(node, "decorator_list", ()))


def is_field(member: ast.stmt) -> bool:
    return isinstance(member, ast.AnnAssign) and "ClassVar" not in ast.unparse(member.annotation)


def has_rules_or_messages(source: str) -> bool:
    return any(word in source for word in ("ctx: Context", "@upon", "@message"))


def split(body: list[ast.stmt], lines: list[str], indent: str) -> tuple[list[ast.stmt], list[ast.stmt]]:
    """The statements above the heading, and those below it."""
    headings = (number for number, line in enumerate(lines, 1) if line.startswith(indent + HEADING))
    heading = next((number for number in headings if number > body[0].lineno), len(lines) + 1)
    return [each for each in body if each.lineno < heading], [each for each in body if each.lineno > heading]


def in_the_way(statement: ast.stmt, for_screens: set[str | None]) -> Iterator[str]:
    for node in ast.walk(statement):
        match node:
            case ast.Call(ast.Name(name)) if name in WORDS_AND_PROBES:
                yield f"line {node.lineno}: {name}() belongs below the heading, or into board.py"
            case ast.Compare(ast.Attribute(ast.Call(ast.Name("type"))), [ast.Is() | ast.IsNot()]):
                yield f"line {node.lineno}: a rule must not ask whether a method is overridden"
            case ast.Attribute(ast.Name("self"), name) if name in for_screens:
                yield f"line {node.lineno}: a rule uses {name}, which stands below the heading"


def faults_of_class(kind: ast.ClassDef, lines: list[str]) -> Iterator[str]:
    above, below = split(kind.body, lines, "    ")
    for member in above:
        if not is_field(member) and name_of(member) in OF_ROLES | OF_MESSAGES:
            remedy = "into a call of shown() " * is_decorated(kind, "message")
            yield f"line {member.lineno}: {name_of(member)} belongs {remedy}below the heading"
        yield from in_the_way(member, set(map(name_of, below)))
    for member in below:
        if is_field(member) or is_decorated(member, "upon"):
            yield f"line {member.lineno}: {name_of(member)} belongs above the heading"


def faults_about_releases(lines: list[str]) -> Iterator[str]:
    for number, line in enumerate(lines, 1):
        if RELEASE.search(line):
            yield f"line {number}: what concerns an earlier release belongs in migrations/"


def faults(source: str) -> list[str]:
    lines = source.splitlines()
    above, below = split(ast.parse(source).body, lines, "")
    found = [
        f"line {each.lineno}: {each.name} belongs above the heading" for each in below if type(each) is ast.ClassDef
    ]
    for each in above:
        found += faults_of_class(each, lines) if isinstance(each, ast.ClassDef) else in_the_way(each, set())
    return [*found, *faults_about_releases(lines)]


def is_looked_at(name: str, source: str) -> bool:
    """The rules in a folder `teaching` are wrong on purpose."""
    return name.endswith(".py") and "teaching/" not in name and has_rules_or_messages(source)


MODULES = [
    path
    for path in sorted([*FOLDER.glob("*.py"), *FOLDER.glob("*/*.py")])
    if is_looked_at(path.name, path.read_text("utf-8"))
]


@pytest.mark.parametrize("path", MODULES, ids=lambda path: path.relative_to(FOLDER).as_posix())
def test_what_only_screens_use_stands_below_the_rules_and_the_messages(path: Path):
    assert faults(path.read_text("utf-8")) == [], f"the heading is: {HEADING}"


def test_the_example_of_the_guide_keeps_to_this():
    found = {name: faults(source) for name, source in guide.FILES.items() if is_looked_at(name, source)}
    assert found == {"primary_backup/messages.py": [], "primary_backup/roles.py": [], "abd.py": []}


def test_every_protocol_is_looked_at():
    assert {path.parent for path in FOLDER.glob("*/cast.py")} <= {path.parent for path in MODULES}


ROLE = f"""
class Acceptor(Process):
    promised: int = 0

    @upon(Prepare)
    def promise(self, prepare, ctx):
        self.promised = prepare.ballot

    {HEADING}

    key_fields = ("promised",)
"""


@pytest.mark.parametrize(
    ("right", "wrong", "fault"),
    [
        ("promised: int = 0", "def waits_for(self): ...", "waits_for belongs below"),
        ("prepare.ballot", "getattr(prepare, 'ballot', 0)", "getattr() belongs below"),
        ("prepare.ballot", "type(self).promise is not Acceptor.promise", "whether a method is overridden"),
        ("prepare.ballot", "self.key_fields", "a rule uses key_fields"),
        ('key_fields = ("promised",)', "accepted: int = 0", "accepted belongs above"),
        (HEADING, "# -- display --", "key_fields belongs below"),
        ("class Acceptor", "LABEL = tr('promise')\nclass Acceptor", "tr() belongs below"),
        ('("promised",)', '("promised",)  # as in release 0.4.0', "belongs in migrations/"),
    ],
)
def test_each_kind_of_fault_is_found(right: str, wrong: str, fault: str):
    assert faults(ROLE) == []
    (found,) = faults(ROLE.replace(right, wrong))
    assert fault in found
