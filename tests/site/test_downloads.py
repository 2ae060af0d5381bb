"""What a browser downloads: each file by its role, all that its code imports, and not much more than before."""

import ast
import re
from functools import cache

import grimp
import pytest

from consensus_lab.grading.lessons import lessons
from consensus_lab.plugins.descriptor import PACKAGE, built_in
from consensus_lab.site import laboratory
from consensus_lab.site.browser.worker import read_sentences
from consensus_lab.site.downloads import Role, own_files, role_of, roles_of_course, without_prose
from tests.conftest import REPO

NEVER_IN_A_BROWSER = {
    ("check.engine.select_engine", "check.engine.numpy_search"),  # It has no numpy.
    # Only a real server that records takes these three imports.
    ("zookeeper.serve.ensemble.member", "zookeeper.teaching.recordings.recording"),
    ("zookeeper.serve.on_log.member", "zookeeper.teaching.recordings.log_recording"),
    ("zookeeper.serve.foreground", "zookeeper.teaching.requests.rule_taps"),
}
"""The imports inside of functions that a browser never reaches, each with its importer."""
SIZES_IN_0_5 = {"simulator": 1_232_000, "grader": 547_000, "simulator-zh": 278_000}
MOST_GROWTH = 1.5
"""This is to catch an accident, such as a package that goes into the wrong archive, and not the growth of a release.

The browser tests limit the whole first visit as well.
"""
LOADED_WITH = {Role.SIMULATOR: {Role.SIMULATOR}, Role.GRADER: {Role.SIMULATOR, Role.GRADER}}


def role_of_module(module: str) -> Role:
    path = module.replace(".", "/")
    return role_of(f"{path}/__init__.py" if (REPO / path).is_dir() else f"{path}.py")


@cache
def graph() -> grimp.ImportGraph:
    return grimp.build_graph("consensus_lab", exclude_type_checking_imports=True, cache_dir=None)


@pytest.mark.parametrize(
    ("path", "role"),
    [
        ("protocols/paxos/acceptor.py", Role.SIMULATOR),
        ("protocols/paxos/protocol.toml", Role.SIMULATOR),
        ("protocols/paxos/teaching/stories/01_one_proposer.txt", Role.SIMULATOR),
        ("protocols/paxos/teaching/exercises/requirements.py", Role.GRADER),
        ("protocols/paxos/teaching/exercises/03_paxos.txt", Role.GRADER),
        ("protocols/paxos/teaching/widgets.py", Role.LEFT_OUT),
        ("zookeeper/teaching/exercises/recipes/game.py", Role.GRADER),
        ("zookeeper/teaching/widgets/wire.py", Role.LEFT_OUT),
        ("zookeeper/teaching/recordings/recording.py", Role.LEFT_OUT),
        ("zookeeper/teaching/client_reference.py", Role.LEFT_OUT),
        ("zookeeper/commands.py", Role.LEFT_OUT),
        ("tui/app.py", Role.LEFT_OUT),
    ],
)
def test_a_file_has_its_role(path: str, role: Role):
    assert role_of(f"consensus_lab/{path}") is role


def test_each_entry_names_something():
    """After a move, a stale entry would silently give a module the role of its package."""
    by_convention = (".teaching.exercises", ".teaching.turns", ".teaching.widgets")
    paths = [REPO / name.replace(".", "/") for name in roles_of_course() if not name.endswith(by_convention)]
    assert [path for path in paths if not path.is_dir() and not path.with_suffix(".py").is_file()] == []


@pytest.mark.long
def test_each_archive_has_all_that_its_code_imports_also_inside_of_functions():
    missing = set()
    for module in graph().modules:
        available = LOADED_WITH.get(role_of_module(module), set(Role))
        package = module.rpartition(".")[0] or module
        for imported in {package, *graph().find_modules_directly_imported_by(module)}:
            if role_of_module(imported) not in available:
                missing.add((module.removeprefix("consensus_lab."), imported.removeprefix("consensus_lab.")))
    assert missing == NEVER_IN_A_BROWSER


@pytest.mark.long
def test_the_browser_has_all_that_stories_descriptors_and_lessons_name():
    def absent(texts: list[str], role: Role) -> set[str]:
        named = {module for text in texts for module in re.findall(r"consensus_lab(?:\.\w+)+", text)}
        return {module for module in named if role_of_module(module) not in LOADED_WITH[role]}

    stories = [file.read_text("utf-8") for file in PACKAGE.glob("**/teaching/stories/*.*")]
    assert len(stories) > 200
    assert absent(stories, Role.SIMULATOR) == set()
    of_lessons = [lesson.read(name) for lesson in lessons() for name in ("exercise.py", "test_exercise.py")]
    assert absent(of_lessons, Role.GRADER) == set()
    for subject in built_in().values():
        of_figures = [subject.module, subject.experiments, subject.read_command, subject.wrong_variants, subject.log]
        of_figures += [subject.schedules.claims, *subject.models.values()]
        of_figures += [answer.code for answer in subject.browser.answers.values()]
        of_figures += [reference for references in subject.problems.values() for reference in references]
        of_lessons = [subject.failure_report, subject.judged, subject.recipes.lint if subject.recipes else ""]
        for references, role in ((of_figures, Role.SIMULATOR), (of_lessons, Role.GRADER)):
            assert absent([subject.absolute(reference) for reference in references if reference], role) == set()


@pytest.mark.long
def test_no_download_is_much_larger_than_in_0_5():
    parts = dict(laboratory._own_parts([]))
    growth = {name: len(laboratory.archive(parts[name])) / size for name, size in SIZES_IN_0_5.items()}
    assert max(growth.values()) <= MOST_GROWTH, growth


@pytest.mark.long
def test_the_simulators_catalogue_has_no_sentence_of_exercises_or_widgets():
    sentences = laboratory.sentences_in("zh")
    assert "{node} starts a new ballot" in sentences
    assert "Can a chosen value stay hidden from p3?" not in sentences
    assert "Our recipe calls {call} in this case, but yours does not." not in sentences


def test_code_loses_its_prose_and_nothing_else():
    source = b'''"""A module.

Its second paragraph."""
TEXT = "# no comment"  # a comment's text
def goal(view: View):
    """all have decided"""
def rule(self):  # another one
    """It goes."""
    return f"{TEXT} \\" #"
'''
    assert without_prose(source).decode().splitlines() == [
        *('"-"', "", ""),
        'TEXT = "# no comment"  ',
        *("def goal(view: View):", ' """all have decided"""'),
        *("def rule(self):  ", ' "-"', ' return f"{TEXT} \\" #"'),
    ]


def statements(source: bytes) -> list[tuple[int, str]]:
    """The line and the tree of each top-level statement, with all texts that stand alone made equal."""
    tree = ast.parse(source)
    for node in ast.walk(tree):
        match node:
            case ast.Expr(ast.Constant(str()) as text):
                text.value = ""
    return [(statement.lineno, ast.dump(statement)) for statement in tree.body]


@pytest.mark.soak_only(ci_runs="test_code_loses_its_prose_and_nothing_else")
def test_every_shortened_file_is_the_same_program():
    for files in own_files().values():
        for path, content in files.items():
            original = (REPO / path).read_bytes()
            if content != original:
                assert statements(content) == statements(original), path


def shown_prose(source: bytes) -> list[object]:
    """The lines of each function and the docstring of each class."""
    lines = source.splitlines()
    shown: list[object] = []
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            shown.append(lines[node.lineno - 1 : node.end_lineno])
        elif isinstance(node, ast.ClassDef):
            shown.append(ast.get_docstring(node))
    return shown


@pytest.mark.long
def test_the_rules_that_a_reader_edits_keep_their_comments():
    simulator = own_files()[Role.SIMULATOR]
    for path in ("protocols/paxos/acceptor.py", "zookeeper/recipes/locks.py", "kernel/context.py"):
        assert shown_prose(simulator[f"consensus_lab/{path}"]) == shown_prose((PACKAGE / path).read_bytes())


@pytest.mark.long
def test_the_worker_reads_the_downloaded_sentences_in_their_order():
    (content,) = dict(laboratory._own_parts([]))["simulator-zh"].values()
    assert list(read_sentences(content).items()) == list(laboratory.sentences_in("zh").items())
