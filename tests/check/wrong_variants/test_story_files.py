"""A file of stories is read as it is written, and the package's own files have no story that nothing uses."""

import re
from pathlib import Path

import pytest

from consensus_lab.check.wrong_variants.story_files import find_story, script_of, stories_in
from consensus_lab.grading.credit.internals import reaches_in
from consensus_lab.plugins.catalogue import NoScenario
from consensus_lab.plugins.descriptor import PACKAGE

TEXT = """
# A remark on the file.
protocol: paxos
cast: acceptors=4

title: two crashes
crash a1    # größer
# A remark on the story.
crash a2

title: a recovery
cast: acceptors=5
choice: one
choice: other
include two crashes up to: crash a1  # not the second
recover a1
"""
FILES = [*sorted(PACKAGE.rglob("teaching/wrong_variants.txt")), *sorted(PACKAGE.rglob("teaching/exercises/*.txt"))]


def test_the_files_of_wrong_variants_and_of_exercises_are_found():
    assert {"teaching", "exercises"} == {file.parent.name for file in FILES}


@pytest.fixture
def file(tmp_path: Path) -> Path:
    (tmp_path / "stories.txt").write_text(TEXT, "utf-8")
    return tmp_path / "stories.txt"


def test_a_story_has_the_header_of_its_file_unless_it_has_the_key_itself(file: Path):
    assert find_story(file, "two crashes").cast.parameters == {"acceptors": 4}
    assert find_story(file, "a recovery").header == {"protocol": "paxos", "cast": "acceptors=5", "choice": "one\nother"}


def test_an_included_story_ends_at_the_named_step_and_keeps_its_remarks(file: Path):
    assert script_of(file, "a recovery") == "crash a1    # größer\nrecover a1"


def test_a_title_may_name_a_story_of_the_wrong_answers_or_of_the_course(file: Path):
    assert script_of(file, "p1 proposes up to: submit p1 Propose") == "pause p2\nsubmit p1 Propose"
    assert find_story(file, "paxos/without-p1").cast.parameters["proposers"] == 1


def test_the_last_step_may_name_its_message_by_the_kind_alone(file: Path):
    assert script_of(file, "zab/normal up to: submit n1 WriteRequest").endswith("cxid=1, operation=Increment(1))")


def test_an_unknown_title_an_unknown_step_and_a_title_that_is_repeated_are_refused(file: Path):
    with pytest.raises(NoScenario, match="three crashes"):
        script_of(file, "three crashes")
    with pytest.raises(ValueError, match="'two crashes' has no step 'crash a3'"):
        script_of(file, "two crashes up to: crash a3")
    file.with_name("twice.txt").write_text(f"{TEXT}title: a recovery", "utf-8")
    with pytest.raises(ValueError, match="two stories called 'a recovery'"):
        stories_in(file.with_name("twice.txt"))


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.relative_to(PACKAGE).as_posix())
def test_each_story_of_the_package_has_only_known_keys_and_is_used(path: Path):
    code = path.with_suffix(".py") if path.with_suffix(".py").exists() else path.with_name("stories.py")
    users = (code, path, Path(__file__).with_name("equivalents.py"))
    text = "".join(each.read_text("utf-8") for each in users if each.exists())
    for title, story in stories_in(path).items():
        assert set(story.header) <= {"protocol", "cast", "summary", "question", "choice", "hint"}, title
        assert "ask" in story.lines or re.search(rf'("|^include ){re.escape(title)}("|$| up to: )', text, re.M), title


def test_a_submission_that_imports_the_reader_of_stories_is_marked_for_the_teacher():
    assert reaches_in("from consensus_lab.check.wrong_variants.story_files import script_of")
