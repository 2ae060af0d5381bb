"""The declared API exists, and has all that users are shown or given to start from."""

import ast
import doctest
import importlib
import inspect
import pydoc
import re
from collections.abc import Iterator

import pytest

import consensus_lab
from consensus_lab import kernel
from consensus_lab.site import reference
from consensus_lab.site.reference import declared, public_names
from consensus_lab.zookeeper.teaching import client_reference
from tests.conftest import REPO
from tests.project.released.record import PUBLIC

READ_BY_USERS = {
    "pages": ("README.md", "site/pages/*.md", "site/zh/*.md", "site/lessons/*.md"),
    "exercises": ("lessons/.originals/*.py", "lessons/*/solution*.py", "lessons/*/conftest.py", "lessons/*/*.md"),
    "templates": ("consensus_lab/cli/templates/**/*.txt",),
}
IMPORT = re.compile(r"^ *(from consensus_lab[\w.]* import (?:\([^)]*\)|[\w, ]*)|import consensus_lab[\w.]*)", re.M)


def private_imports(text: str) -> Iterator[str]:
    """What a text imports that is neither a public name nor a module with public names."""
    for statement in IMPORT.findall(text):
        node = ast.parse(statement).body[0]
        module = getattr(node, "module", None)
        for alias in node.names:
            path = f"{module}.{alias.name}" if module else alias.name
            if alias.name not in PUBLIC.get(module, ()) and path not in PUBLIC:
                yield path


def test_a_private_import_is_noticed():
    text = "from consensus_lab.kernel import upon, helper\n    import consensus_lab.sim.draft\n"
    assert list(private_imports(text)) == ["consensus_lab.kernel.helper", "consensus_lab.sim.draft"]


@pytest.mark.parametrize("kind", READ_BY_USERS)
def test_users_are_shown_only_public_names(kind: str):
    files = [file for pattern in READ_BY_USERS[kind] for file in REPO.glob(pattern)]
    assert files
    found = {str(file.relative_to(REPO)): set(private_imports(file.read_text("utf-8"))) for file in files}
    assert {file: names for file, names in found.items() if names} == {}


def test_all_that_the_other_pages_of_the_reference_explain_is_public():
    explained = {*kernel.__all__, *(name for names in reference.TOPICS.values() for name in names)}
    assert explained <= {*PUBLIC["consensus_lab.kernel"], *PUBLIC["consensus_lab.kernel.client"]}
    for group in client_reference.GROUPS.values():
        for place in group.keys() - client_reference.PREFIXES.keys():
            names = {name.partition(".")[0] for name in group[place].split()}
            assert names <= set(PUBLIC[f"consensus_lab.zookeeper.{place}"])


def test_no_module_is_listed_twice():
    assert sum(map(len, declared().values())) == len(PUBLIC)


@pytest.mark.parametrize("part", declared())
def test_each_name_exists_in_a_present_module_and_stands_on_the_page(part: str):
    assert f"<!-- public: {part} -->" in (REPO / "site" / "pages" / "public-api.md").read_text("utf-8")
    page = public_names(part)
    for module, names in declared()[part].items():
        found = importlib.import_module(module)
        assert [name for name in names if not hasattr(found, name)] == []
        assert set(names) <= set(re.findall(r"`(\w+)", page.partition(f"`{module}`")[2]))


def test_type_checkers_take_each_public_name_for_public():
    """The package is typed, so an editor marks the import of a name that a module only imports without offering it."""
    hidden = []
    for module, names in PUBLIC.items():
        found = importlib.import_module(module)
        imports = [node for node in ast.parse(inspect.getsource(found)).body if isinstance(node, ast.ImportFrom)]
        borrowed = {alias.name for node in imports for alias in node.names if alias.asname is None}
        hidden += [f"{module}.{name}" for name in names if name in borrowed - set(getattr(found, "__all__", ()))]
    assert hidden == []


def test_the_example_in_the_packages_help_runs_uses_public_names_and_stands_in_the_manual():
    assert doctest.testmod(consensus_lab) == (0, 10)
    lines = [example.source for example in doctest.DocTestParser().get_examples(consensus_lab.__doc__)]
    assert list(private_imports("".join(lines))) == []
    assert lines[-1] in pydoc.render_doc(consensus_lab)
    for folder in ("pages", "zh"):
        page = (REPO / "site" / folder / "public-api.md").read_text("utf-8")
        assert all(line.strip() in page for line in lines)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("steps=5", "steps=0"),
        ("steps=5", "steps=15"),
        ("steps=5", "steps=500"),
        ("Seeded(1)", "Seeded(2)"),
        ("Seeded(1)", "Seeded(2027)"),
        ('"a1"', '"a3"'),
        ('world = world.take(Recover("a1"))', ""),
        ('Recover("a1"))', 'Recover("a1")).take(Crash("a1")).take(Recover("a1"))'),
    ],
)
def test_the_example_in_the_packages_help_survives_a_readers_changes(old: str, new: str):
    examples = doctest.DocTestParser().get_examples(consensus_lab.__doc__)
    *statements, outcome = [example.source for example in examples]
    program = "".join(statements)
    assert old in program
    names = {}
    exec(program.replace(old, new), names)
    assert eval(outcome, names) == [("l1", "red"), ("l2", "red")]
