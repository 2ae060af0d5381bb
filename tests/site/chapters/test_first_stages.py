"""A project opens with what its first stage needs, and each passed stage leads to the next one's section."""

import re
from pathlib import Path

import pytest
from click import unstyle
from click.testing import CliRunner

from consensus_lab.board.text import width_of
from consensus_lab.cli import learn_session, main
from consensus_lab.cli.grade_report import rows_of, shortened_pass
from consensus_lab.cli.learn_reading import FORWARD, Reading
from consensus_lab.cli.learn_session import LearnSession
from consensus_lab.grading.failure import Failure
from consensus_lab.grading.lessons import Lesson, find_lesson, lessons, recognized
from consensus_lab.grading.tasks import parts_of
from consensus_lab.grading.workbook import start
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.command_lines import words_of
from consensus_lab.site.handouts import page
from tests.shipped_lessons import copy_lesson
from tests.tools.bench.projects_audit import Attempt

PROJECTS = [lesson for lesson in lessons() if lesson.is_project]
FIRST_COMMIT = """\
from dataclasses import dataclass

from consensus_lab.kernel import Address, Process, message, upon
from consensus_lab.protocols.atomic_commit import Abort, Begin, Commit


@message
class Ask:
    pass


@message
class Yes:
    pass


@dataclass
class Server(Process):
    me: Address
    servers: tuple[Address, ...]
    willing: bool
    votes: frozenset = frozenset()

    @upon(Begin)
    def begin(self, begin, ctx):
        ctx.broadcast(self.servers[1:], Ask())

    @upon(Ask)
    def vote(self, ask, ctx):
        ctx.reply(Yes() if self.willing else Abort())

    @upon(Yes)
    def count(self, yes, ctx):
        self.votes |= {ctx.sender}
        if len(self.votes) == len(self.servers) - 1:
            outcome = Commit() if self.willing else Abort()
            ctx.decide(outcome)
            ctx.broadcast(self.servers[1:], outcome)

    @upon(Commit)
    def commit(self, commit, ctx):
        ctx.decide(Commit())

    @upon(Abort)
    def abort(self, abort, ctx):
        ctx.decide(Abort())
        if self.me == self.servers[0]:
            ctx.broadcast(self.servers[1:], Abort())
"""
"""An answer to stage 1 of project 20 that uses nothing but what its first screen shows."""


@pytest.fixture(autouse=True)
def small_terminal(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setenv("LINES", "24")


def opened(lesson: Lesson) -> LearnSession:
    session = LearnSession.of(start(lesson, Path(lesson.name)))
    session.open_reading(Reading.to_begin(session.book))
    return session


def shown(session: LearnSession) -> str:
    """The words on the screen, which must fit the terminal."""
    rows = rows_of(list(session.lines()), 80)
    assert len(rows) < 24
    return " ".join(unstyle(" ".join(rows)).split())


def press(session: LearnSession, key: str) -> bool:
    return session.press(key, lambda question: True)


@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("name", ["commit", "consensus", "log"])
def test_the_first_stage_is_one_screen_with_all_that_a_protocol_is_made_of(name: str, language: str):
    with speaking(language):
        screen = shown(opened(find_lesson(name)))
    needed = ("@message", "@upon", "ctx.reply", "ctx.broadcast", "ctx.decide", "ctx.sender", "exercise.py")
    assert [word for word in needed if word not in screen] == []
    assert "←→" not in screen


def test_the_whole_handout_is_one_key_away_and_can_be_read_to_its_end():
    session = opened(find_lesson("commit"))
    assert not press(session, "w")
    assert "page 1 of" in shown(session)
    for _ in range(40):
        press(session, FORWARD[0])
    assert "How much extra time does that take?" in shown(session)
    press(session, "t")
    assert "@message" in shown(session)
    assert press(session, "\r")


@pytest.mark.long
def test_a_passed_stage_leads_to_the_next_section():
    session = opened(find_lesson("commit"))
    assert not session.is_saved
    session.book.write(FIRST_COMMIT)
    assert session.is_saved
    session.grade()
    assert "Press n for stage 2" in shown(session)
    assert "press z" not in shown(session)
    assert not press(session, "n")
    assert "Give each of these waits a timer" in shown(session)
    assert not session.is_saved
    assert "Give each of these waits a timer" in " ".join(Reading.to_begin(session.book).text.split())
    session.grade()
    assert Reading.to_begin(session.book) is None


def save(session: LearnSession, text: str) -> str:
    session.book.write(text)
    session.grade()
    return shown(session)


@pytest.mark.long
def test_a_stage_shows_its_first_open_part_and_ticks_the_earlier_ones(monkeypatch: pytest.MonkeyPatch):
    session = opened(find_lesson("log"))
    assert "press z" in save(session, Attempt("21", "1").text())
    assert press(session, "n")
    session.grade()
    assert "[· 2.1 One server is elected] · 2.2 · 2.3 · 2.4 ✗ Your code: No leader: " in shown(session)
    assert "Ping" not in shown(session)
    assert session.book.verdicts["Leader"] == "untested", "a grading that stops early leaves no mark"
    press(session, "h")
    press(session, "t")
    assert "✗ Your code: No leader: " in shown(session)

    screen = save(session, Attempt("21", "2.1").text())
    assert "✓ 2.1 [· 2.2 A majority continues on its own] · 2.3" in screen
    assert "Ping(epoch, last)" in screen
    assert "FollowMe" not in screen
    assert "has leads set to True. b watch it When the leader stops" in screen

    commands = []
    monkeypatch.setattr(learn_session, "open_screen", lambda command: commands.append(command) or [])
    assert not press(session, "b")
    assert words_of(*commands) == ["play", session.report.results[1].failure.run.trace, "--step", "0"]
    assert shown(session) == screen

    # A half-written part breaks the one before it. The report is about that one, but the task stays.
    screen = save(session, Attempt("21", "2.1").text().replace("FOLLOWING, ctx.sender", "FOLLOWING, 1 + None"))
    assert "· 2.1 [· 2.2" in screen
    assert "+ 8 ? passed earlier" in screen
    assert "2.1 One server is elected s" in screen
    assert "raises an exception" in screen
    press(session, "v")
    assert "raises an exception in step" not in shown(session)
    press(session, "t")
    assert "Ping(epoch, last)" in shown(session)
    assert "Your code:" not in shown(session), "that failure is not this part's"


@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("stage", [2, 3])
def test_each_part_has_its_own_hint_whatever_an_earlier_release_has_counted(stage: int, language: str):
    session = opened(find_lesson("log"))
    book = session.book
    session.exercise = book.lesson.exercise(stage)
    book.remember(hints={session.exercise.name: 3})
    numbers = [part.number for part in parts_of(session.exercise, book.lesson.read("README.md"))]
    for reached, number in enumerate(numbers):
        book.remember(reached={session.exercise.name: reached})
        with speaking(language):
            press(session, "h")
        printed = CliRunner().invoke(main, ["learn", "hint", book.typed, str(stage)]).output
        for text in ("\n".join(session.below), printed):
            assert [other for other in numbers if other in text] == [number]
    assert book.progress["hints"] == {session.exercise.name: 3} | dict.fromkeys(numbers, 1)


def test_the_line_of_a_failure_leaves_out_the_rule_and_the_details_of_an_exception():
    assert Failure("Logs differ: s1 has a1. This violates SameLog.").summary == "Logs differ: s1 has a1."
    raised = Failure("s1's rule learn raised IndexError: out of range (exercise.py, line 7).", has_raised=True)
    assert raised.summary == "s1's rule learn raised IndexError"


@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("stage", [2, 3])
def test_each_test_of_a_stage_with_parts_has_a_text_of_one_screen(stage: int, language: str):
    session = opened(find_lesson("log"))
    lesson = session.book.lesson
    session.exercise = lesson.exercise(stage)
    tests = lesson.read("test_exercise.py").split("\n@stage")[stage].count("def test_")
    with speaking(language):
        parts = parts_of(session.exercise, Reading.of_handout(lesson).text)
        assert [part.number for part in parts] == [f"{stage}.{number}" for number in range(1, tests + 1)]
        for reached, part in enumerate(parts):
            session.book.remember(reached={session.exercise.name: reached})
            press(session, "t")
            assert f"[· {part.number} {part.title}]" in shown(session)
            assert "←→" not in shown(session)


@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("project", PROJECTS, ids=lambda lesson: lesson.name)
def test_each_stage_has_a_section_and_an_anchor(project: Lesson, language: str):
    with speaking(language):
        text = page(project)
        for stage in project.exercises:
            assert Reading.of_stage(project, stage) is not None
            assert text.count(f'id="stage-{stage.number}"') == 1


@pytest.mark.parametrize(
    ("file", "main_word", "further_word"), [("README.md", "main", "further"), ("README.zh.md", "主要", "深入")]
)
@pytest.mark.parametrize("project", PROJECTS, ids=lambda lesson: lesson.name)
def test_a_handout_numbers_and_marks_the_stages_as_the_tests_do(
    project: Lesson, file: str, main_word: str, further_word: str
):
    handout = project.read(file)
    rows = re.findall(r"^\| (\d) \| `(\w+)` \| (\w+) \|", handout, re.MULTILINE)
    assert rows == [
        (str(stage.number), stage.name, further_word if stage.extra else main_word) for stage in project.exercises
    ]
    assert re.search(r"\*\*(Begin with stage 1|请从第 1 阶段开始)", handout.partition("\n### 1. ")[0])


@pytest.mark.parametrize("stage", [2, 3])
def test_the_parts_of_a_stage_have_the_titles_of_its_tests_in_their_order(stage: int):
    lesson = find_lesson("log")
    source = lesson.read("test_exercise.py").split("\n@stage")[stage]
    tests = re.findall(r'def test_(\w+)\(.*\n(?: +"""(.*)""")?', source)
    titles = [docstring or name.replace("_", " ").capitalize() for name, docstring in tests]
    assert [part.title for part in parts_of(lesson.exercise(stage), lesson.read("README.md"))] == titles


@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("project", PROJECTS, ids=lambda lesson: lesson.name)
def test_no_listing_in_a_stages_section_wraps_in_80_columns(project: Lesson, language: str):
    with speaking(language):
        sections = [Reading.of_stage(project, stage).text for stage in project.exercises]
    listings = [listing for text in sections for listing in text.split("```")[1::2]]
    assert [line for listing in listings for line in listing.splitlines() if width_of(line) > 76] == []


def test_a_teachers_project_without_sections_grades_its_next_stage_at_once(tmp_path: Path):
    folder = copy_lesson(find_lesson("commit"), tmp_path / "teacher" / "40_mine")
    (folder / "README.md").write_text("# Project: mine\n\nWrite it.\n", "utf-8")
    session = opened(Lesson(folder, own=True))
    assert session.reading is None
    assert press(session, "n")
    press(session, "t")
    assert "t task" not in shown(session)
    press(session, "w")
    assert "Write it." in shown(session)


@pytest.mark.parametrize(
    ("name", "project"), [("two-phase-commit", "20_commit"), ("paxos", "25_consensus"), ("zab", "21_log")]
)
def test_a_finished_lesson_leads_to_the_first_stage(name: str, project: str, monkeypatch: pytest.MonkeyPatch):
    session = opened(find_lesson(name))
    press(session, "y")
    assert not Path(project).exists()
    session.book.write(session.book.lesson.read("solution.py"))
    session.book.remember(passed=[exercise.name for exercise in session.book.lesson.exercises])
    with monkeypatch.context() as patch:
        patch.setattr(LearnSession, "has_passed", True)
        assert ": press y." in shown(session)
    assert not press(session, "y")
    assert session.book.lesson.name == project
    assert "@message" in shown(session)


def test_a_lessons_name_continues_that_lesson():
    assert "learn start 20_commit" in CliRunner().invoke(main, ["learn", "commit"]).output


def test_a_long_result_of_a_pass_keeps_its_verdict():
    rows = shortened_pass(["passed", "", *["a note"] * 9], 80, 5)
    assert (rows[0], len(rows)) == ("passed", 5)
    assert "shows the rest" in rows[-1]


def test_a_copy_with_the_earlier_title_of_project_23_is_recognized(tmp_path):
    book = start(find_lesson("own-zookeeper"), tmp_path)
    book.exercise.write_text("", "utf-8")
    (tmp_path / "README.md").write_text("# Project: your own ZooKeeper\n", "utf-8")
    assert recognized(book.exercise) == "23_own_zookeeper"
