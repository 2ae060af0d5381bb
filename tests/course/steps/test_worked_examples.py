"""A late step without a story has a worked example, which is true and reads the same everywhere."""

import re
from types import SimpleNamespace

import pytest

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.methods import editor_text, main_rule, with_method
from consensus_lab.course.steps.units import listed_units
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.sentences import in_paragraphs
from consensus_lab.tui.course.prose import prose
from consensus_lab.user_code.user_modules import load_module
from consensus_lab.zookeeper.core.acl import Perms
from consensus_lab.zookeeper.core.settings import Settings
from consensus_lab.zookeeper.wire.records import ACL, Id
from tests.conftest import REPO

UNITS = [unit for unit in listed_units() if unit.name in ("tree-server", "sessions-server", "watches-server")]
WITHOUT_STORY = {step.name: (unit, lesson, step) for unit in UNITS for lesson, step in unit.main if not step.story}
ANSWERS = {"yes": True, "no": False}


def tables_in(text: str) -> list[str]:
    return [block.strip() for block in text.split("\n\n") if block.startswith("|")]


def rows_of(name: str) -> list[list[str]]:
    """The cells of a step's table, without its head."""
    _, _, step = WITHOUT_STORY[name]
    _header, _ruler, *rows = tables_in(step.situation)[0].replace("`", "").splitlines()
    return [[cell.strip() for cell in row.strip("|").split("|")] for row in rows]


def solution_of(name: str) -> type:
    _, lesson, step = WITHOUT_STORY[name]
    return getattr(load_module(lesson.folder / "solution.py"), step.exercise)


def milliseconds(cell: str) -> int | None:
    seconds = re.search(r"(\d+) s", cell)
    return int(seconds[1]) * 1000 if seconds else None


@pytest.mark.parametrize("name", WITHOUT_STORY)
def test_the_terminal_and_the_chapter_have_the_same_example_in_both_languages(name):
    unit, lesson, step = WITHOUT_STORY[name]
    values = []
    for language, folder in (("en", "pages"), ("zh", "zh")):
        with speaking(language):
            tables = tables_in(in_paragraphs(step.situation))
        chapter = (REPO / "site" / folder / f"{unit.file.page}.md").read_text("utf-8")
        above_marker = chapter.partition(f"<!-- step: {lesson.short} {name} -->")[0].rpartition("\n#")[2]
        assert tables
        assert tables == tables_in(above_marker)
        assert all("•" not in prose(table, 80).plain() for table in tables), "the columns fit a small terminal"
        text = "".join(tables).replace("| 是 |", "| yes |").replace("| 否 |", "| no |")
        values.append(re.findall(r"`[^`]+`|\d+|Ann|Bob|\byes\b|\bno\b", text))
    assert values[0] == values[1]


@pytest.mark.parametrize("name", WITHOUT_STORY)
def test_a_saved_blank_gets_the_starting_rule_and_saved_work_stays(name):
    _, lesson, step = WITHOUT_STORY[name]
    blank = lesson.read("exercise.py")
    assert editor_text(blank, lesson, step) == step.start
    own_work = f"def {step.exercise_in(lesson).rule}(self):\n    return 7\n"
    assert editor_text(with_method(blank, lesson, step.exercise, own_work), lesson, step) == own_work


def test_the_numbers_of_sequential_nodes():
    numbered = solution_of("number-a-node").numbered
    children = []
    created_count = 0
    for request, expected in rows_of("number-a-node"):
        command, *_, path = request.split()
        if command == "create":
            parent = SimpleNamespace(cversion=created_count, child_count=len(children))
            children.append(numbered(None, path, parent))
            created_count += 1
        else:
            children.remove(path)
        assert ", ".join(child.removeprefix("/line/") for child in children) == expected


def test_the_permissions():
    guard = solution_of("check-permissions")(Settings())
    for entries, client, needed, is_allowed in rows_of("check-permissions"):
        acl = []
        for entry in entries.split("; "):
            user, granted = entry.split(": ")
            acl.append(ACL(sum(Perms[name] for name in granted.split(", ")), Id("digest", f"{user}:secret")))
        ids = (Id("digest", f"{client}:secret"),)
        assert guard.grants(tuple(acl), Perms[needed], ids) == ANSWERS[is_allowed], (entries, client)


def test_the_nodes_that_are_removed():
    is_abandoned = solution_of("sweep").is_abandoned
    for kind, children_now, children_ever, age, is_removed in rows_of("sweep"):
        node = SimpleNamespace(child_count=int(children_now), cversion=int(children_ever), mtime=0)
        assert is_abandoned(None, node, milliseconds(kind), milliseconds(age)) == ANSWERS[is_removed], (kind, node)


def test_the_renewals_of_a_session():
    tick = 2000
    timeout = 10_000
    assert "a timeout of 10 seconds" in " ".join(WITHOUT_STORY["track-sessions"][2].situation.split())
    tracker = solution_of("track-sessions")(tick, 1, 0)
    session = tracker.create(timeout, 0)
    for time, state, is_renewed, until in rows_of("track-sessions"):
        session.closing = state == "being closed"
        assert tracker.touch(session.id, timeout, milliseconds(time)) == ANSWERS[is_renewed]
        if ANSWERS[is_renewed]:
            assert 0 <= session.expiry - milliseconds(until) <= tick


def test_a_table_that_is_too_wide_becomes_a_list():
    table = "| Call | What it does |\n|---|---|\n| `a \\| b` | joins two sets of permissions |"
    assert prose(table, 80).plain().split("\n") == [
        "    Call    What it does",
        "    a | b   joins two sets of permissions",
    ]
    assert prose(table, 30).plain().startswith(" • a | b: joins")


@pytest.mark.parametrize(
    ("name", "rule"), [("09_sessions/track-sessions", "touch"), ("12_locks/wait-in-line", "before")]
)
def test_a_step_with_two_methods_is_about_the_faulty_one(name, rule):
    lesson_name, step_name = name.split("/")
    lesson = find_lesson(lesson_name)
    exercise = steps_of(lesson).named(step_name).exercise_in(lesson)
    assert main_rule(lesson, exercise) == rule
    assert rule in lesson.hints(exercise)[0].splitlines()[0]
