"""The site has the course's solutions, and nothing of a teacher's lesson that she has not handed out."""

import gzip
import json
import re
from pathlib import Path

import pytest
from bs4 import BeautifulSoup

from consensus_lab.grading.course_solutions import COURSE_SOLUTIONS
from consensus_lab.grading.lessons import Lesson, find_lesson, lessons
from consensus_lab.site import laboratory
from consensus_lab.site.__main__ import main
from consensus_lab.site.book.steps import unfold_steps
from consensus_lab.site.edition import Edition
from consensus_lab.site.publishing.contents import Contents
from consensus_lab.site.sources import BuildFailed
from consensus_lab.site.workbench.own_solutions import (
    checksum_of_solution,
    lessons_to_publish,
    solved_exercises,
    withholds_solution,
)
from tests.shipped_lessons import copy_lesson
from tests.site.cache.checkout import Checkout
from tests.site.packed_scripts import with_data_unpacked
from tests.site.workbench.test_doing_a_lesson import command

EXTRA_EXERCISE = '''

class Quorum:
    """Exercise 9: How many are enough?"""

    def size(self, nodes: int) -> int:
        raise NotImplementedError("How many?")
'''
EXTRA_SOLUTION = '''

class Quorum:
    """Any two majorities overlap, says private_added."""

    def size(self, nodes: int) -> int:
        return nodes // 2 + 1  # private_added
'''
UNTIDY_FILES = ("hidden.py", "solution copy.py", "#solution.py#", "grades.csv", "notes.md", "pictures/exam.png")
PICTURE = b"\x89PNG\r\n\xff"
BUILD = """
import sys
from consensus_lab.site.__main__ import main
sys.stderr = sys.stdout
code = main(sys.argv[1:])
assert code == 0, code
"""


def append(file: Path, text: str) -> None:
    file.write_text(file.read_text("utf-8") + text, "utf-8")


def replace(file: Path, old: str, new: str) -> None:
    text = file.read_text("utf-8")
    assert old in text
    file.write_text(text.replace(old, new), "utf-8")


def files_with(marker: str, site: Path) -> set[str]:
    """Search all bytes of a site, also inside its archives and its packed scripts."""
    found = set()
    for file in filter(Path.is_file, site.rglob("*")):
        data = file.read_bytes()
        if data.startswith(b"\x1f\x8b"):
            data = gzip.decompress(data)
        if marker.encode() in with_data_unpacked(data):
            found.add(file.relative_to(site).as_posix())
    return found


@pytest.mark.parametrize("lesson", lessons(), ids=lambda lesson: lesson.name)
def test_the_solutions_of_the_course_are_listed_as_public(lesson):
    checksums = {exercise.name: checksum_of_solution(lesson, exercise) for exercise in solved_exercises(lesson)}
    advice = f'If everybody may read these, put this into course_solutions.py: "{lesson.name}": {json.dumps(checksums)}'
    assert COURSE_SOLUTIONS.get(lesson.name) == checksums, advice
    assert not any(withholds_solution(lesson, exercise) for exercise in lesson.exercises)


def test_a_solution_of_the_course_becomes_hers_when_she_changes_its_code(tmp_path):
    ping = Lesson(copy_lesson(find_lesson("ping"), tmp_path / "00_ping"))
    replace(
        ping.folder / "solution.py", "ctx.send(self.server, Request(seat))", "ctx.send(self.server, Request(-seat))"
    )
    assert [withholds_solution(ping, exercise) for exercise in ping.exercises[:2]] == [True, False]
    assert not withholds_solution(ping, ping.exercises[0], is_published=True)

    project = Lesson(copy_lesson(find_lesson("20"), tmp_path / "20_commit"))
    assert not withholds_solution(project, project.exercises[0])
    append(project.folder / "solution.py", EXTRA_SOLUTION)
    assert all(withholds_solution(project, stage) for stage in project.exercises)


def test_the_option_and_the_configuration_name_lessons_of_the_site(tmp_path):
    own = [Lesson(tmp_path / "30_my_lesson", own=True)]
    (tmp_path / "mkdocs.yml").write_text("extra:\n  publish_solutions: [paxos]\n", "utf-8")
    assert lessons_to_publish([], own, tmp_path) == ("03_paxos",)
    for name in ("30_my_lesson", "my-lesson", "../30_my_lesson/"):
        assert lessons_to_publish([name], own, tmp_path) == ("03_paxos", "30_my_lesson")
    with pytest.raises(BuildFailed, match="--publish-solutions names 31_other, but the site has no such lesson"):
        lessons_to_publish(["31_other"], own, tmp_path)


@pytest.mark.parametrize("has_solution", [True, False])
def test_the_book_lists_only_a_solution_that_the_site_has(has_solution):
    exercise = {"name": find_lesson("ping").exercises[0].name, "isRule": True, "hasSolution": has_solution}
    facts = json.dumps({"lesson": "00_ping", "exercise": exercise})
    chapter = BeautifulSoup(f"<lesson-step data-facts='{facts}'></lesson-step><h2 id='in-short'></h2>", "html.parser")
    unfold_steps(chapter)
    assert ("Request(seat)" in chapter.text) == has_solution


def test_a_lesson_inside_an_installed_protocol_gives_away_no_more_than_its_own_files(tmp_path, monkeypatch):
    package = tmp_path / "votes"
    copy_lesson(find_lesson("ping"), package / "lessons" / "40_votes")
    for name in ("__init__.py", "roles.py", "solution_2.py", "lessons/40_votes/hidden.py"):
        (package / name).touch()
    monkeypatch.setattr(laboratory, "file_of", lambda _: str(package / "__init__.py"))
    names = {Path(path).name for path in laboratory._files_of_installed("votes", has_descriptor=True)}
    assert {"roles.py", "exercise.py"} <= names
    assert not names & {"solution.py", "solution_2.py", "hidden.py", "wrong_answers.py"}


def test_the_local_server_has_only_those_files_of_a_lesson_that_a_handout_may_link_to(tmp_path):
    folder = copy_lesson(find_lesson("ping"), tmp_path / "30_mine")
    for name in ("votes.png", "exam.png"):
        (folder / name).write_bytes(PICTURE)
    append(folder / "README.md", "\n![Votes](votes.png) [The answer](solution.py) `![An example](exam.png)`\n")
    edition = Edition(Contents(lessons=(folder,)))
    assert edition.paths_of_linked_files("lesson-mine") == ["work/30_mine/votes.png"]
    found = [edition.linked_file(f"work/30_mine/{name}") for name in ("votes.png", "exam.png", "solution.py")]
    assert found == [PICTURE, None, None]


@pytest.mark.long
def test_no_site_is_built_while_her_answers_are_in_the_template(tmp_path, capsys):
    command(tmp_path, "new", "lesson", "mine")
    folder = tmp_path / "01_mine"
    (folder / "exercise.py").write_bytes((folder / "solution.py").read_bytes())
    assert main([str(tmp_path / "public"), "--lesson", str(folder), "--only", "lesson-mine"]) == 2
    assert "students would get an answer with it" in capsys.readouterr().err
    assert not (tmp_path / "public").exists()


@pytest.fixture
def clone(tmp_path: Path) -> Checkout:
    """A teacher's clone with work of her own in three places: beside it, in lessons/, and in one of our lessons."""
    clone = Checkout(tmp_path)
    for name in ("beside", "inside"):
        command(tmp_path, "new", "lesson", name)
        [folder] = tmp_path.glob(f"*_{name}")
        replace(folder / "solution.py", "ctx.reply(Vote())", f"ctx.reply(Vote())  # private_{name}")
        (folder / "pictures").mkdir()
        for file in UNTIDY_FILES:
            (folder / file).write_text("# private_file\n", "utf-8")
        (folder / "pictures" / "two votes.png").write_bytes(PICTURE)
        (folder / "reading.md").write_text("# Further reading\n", "utf-8")
        append(folder / "README.md", "\n![Votes](pictures/two%20votes.png), and see [the hints](hints.md).\n")
        append(folder / "hints.md", "\nSee [this text](reading.md).\n")
    inside = folder.rename(clone.folder / "lessons" / "40_inside")
    replace(inside / "exercise.py", folder.name, inside.name)

    ping = clone.folder / "lessons" / "00_ping"
    append(ping / "exercise.py", EXTRA_EXERCISE)
    append(ping / "solution.py", EXTRA_SOLUTION)
    append(ping / "test_exercise.py", "\n\nclass TestQuorum:\n    pass\n")
    translation = '\nmsgid "Any two majorities overlap, says private_added."\nmsgstr "private_added 多数派相交。"\n'
    append(clone.folder / "consensus_lab" / "protocols" / "ping" / "teaching" / "zh.po", translation)
    for lesson in (ping, inside):  # as `lesson adopt` does
        (lesson.parent / ".originals" / f"{lesson.name}.py").write_bytes((lesson / "exercise.py").read_bytes())
    return clone


@pytest.mark.long
def test_no_byte_of_the_site_has_her_solutions_except_while_she_publishes_them(clone, tmp_path):
    public = tmp_path / "public"
    beside = tmp_path / "01_beside"
    arguments = [public, "--lesson", beside, "--only", "lesson-beside", "lesson-inside", "lesson-ping"]

    said = clone.run(BUILD, *arguments, *(f"--publish-solutions={name}" for name in (beside, "inside", "ping")))
    assert "Your solutions to 00_ping (Quorum) are on the site" in said
    for marker, lesson in (
        ("private_beside", "01_beside"),
        ("private_inside", "40_inside"),
        ("private_added", "00_ping"),
    ):
        assert files_with(marker, public) == {f"work/{lesson}.solutions.js", f"zh/work/{lesson}.solutions.js"}
    assert list(public.rglob("step.01_beside.*.rule.js"))

    said = clone.run(BUILD, *arguments)  # The cache and the folder still have the first build.
    for lesson in ("00_ping", "01_beside", "40_inside"):
        assert f"are withheld. To publish them, add --publish-solutions {lesson}" in said
    assert not files_with("private_beside", public) | files_with("private_inside", public)
    assert not files_with("private_added", public) | files_with("private_file", public)
    assert not files_with("hidden.py", public)
    for lesson in ("01_beside", "40_inside"):
        assert re.search(rf"{lesson}.*grades\.csv", said)
        for edition in (public, public / "zh"):
            picture = f"work/{lesson}/pictures/two_20_votes.png"
            assert (edition / picture).read_bytes() == PICTURE
            assert f'src="{picture}"' in (edition / f"lesson-{lesson[3:]}.html").read_text("utf-8")
            assert f"work/{lesson}/reading.md.txt" in (edition / "work" / f"{lesson}.js").read_text("utf-8")
    assert not list(public.rglob("step.01_beside.*.rule.js"))
    assert "send_request" in (public / "work" / "00_ping.solutions.js").read_text("utf-8")
    assert "laboratory/lesson-01_beside.tgz" in files_with("class VotingServer", public)
