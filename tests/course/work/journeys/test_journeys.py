"""Random journeys of a student through the real commands keep the promise about what is handed in.

If an answer has earned points on a computer and is still on its disk, `learn pack --all` hands it in with all that it
needs, or names the file that it leaves out. A file of the course that merely lies in a submitted folder earns nothing.

Unlike test_whole_class.py, these tests never tell the product where the work is. Each journey ends with a pack and with
a folder, and a teacher grades both.
"""

import shutil
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from random import Random
from typing import NamedTuple

import pytest

from tests.course.work.journeys.computers import Course
from tests.course.work.journeys.student import Student

pytestmark = pytest.mark.long

OPENINGS = (Student.answer_in_lessons, Student.answer_in_copy)
ACTIONS = (
    Student.answer_in_named_copy,
    Student.write_project,
    Student.take_step,
    Student.grade_unit,
    Student.use_helper_beside_file,
    Student.use_helper_at_top,
    Student.move_folder,
    Student.rename_folder,
    Student.move_repository,
    Student.copy_folder,
    Student.unpack_second_zip,
    Student.reset,
    Student.import_pack,
    Student.import_export,
    Student.grade_friend,
    Student.take_step_after_friend,
)
FOLDERS = (
    ("lesson", "unzipped"),
    ("lessons", "zipped"),
    ("repository", "zipped"),
    ("lessons", "packed"),
    ("lesson", "zipped"),
    ("repository", "unzipped"),
    ("lessons", "unzipped"),
    ("lesson", "packed"),
    ("repository", "packed"),
)
"""The seeds take turns with these, so the first ones are those of CI."""
HANDS = 5
"""So many journeys in a row share one shuffled deck of the actions, so that together they take each one."""
SEEDS_IN_CI = range(HANDS)
COVERED_IN_CI = {
    *("make", "install the wheel", "unpack another ZIP"),
    *("points: in lessons/", "points: in a copy", "points: in a copy of another name", "points: project"),
    *("points: pytest", "points: grade", "points: grade --unit", "points: step"),
    *("points: helper beside the file", "points: helper at the top"),
    *("points: imported pack", "points: imported export", "points: a friend's folder"),
    *("cd", "move", "rename", "move the repository", "copy", "reset"),
    *("hand in: lesson", "hand in: lessons", "hand in: repository"),
    *("hand in: zipped", "hand in: unzipped", "hand in: packed"),
    *("handed in", "named", "warned of a helper", "owed in a folder"),
}


class Journey(NamedTuple):
    complaint: str  # with the seed and the story, or empty if the promise was kept
    covered: set[str]


@pytest.fixture(scope="module")
def course() -> Iterator[Course]:
    """If root runs a sweep, the user nobody grades, who may not enter pytest's own folders."""
    with tempfile.TemporaryDirectory(prefix="journeys-") as folder:
        Path(folder).chmod(0o755)
        yield Course(Path(folder).resolve())


def actions_of(seed: int, chance: Random, extra_actions: int) -> list[Callable[[Student], None]]:
    deck = Random(seed // HANDS).sample(ACTIONS, len(ACTIONS))
    hand = deck[seed % HANDS :: HANDS] + chance.choices(OPENINGS * 2 + ACTIONS, k=extra_actions)
    chance.shuffle(hand)
    actions = []
    for action in (chance.choice(OPENINGS), *hand):
        actions.append(action)
        if chance.random() < 0.4:
            actions.append(Student.change_folder)
    return actions


def travel(course: Course, folder: Path, seed: int, extra_actions: int = 0) -> Journey:
    chance = Random(seed)
    student = Student(course, folder, chance, is_editable=seed % 2 == 0)
    try:
        for action in actions_of(seed, chance, extra_actions):
            action(student)
        faults = [*student.hand_in_pack(), *student.hand_in_folder(*FOLDERS[seed % len(FOLDERS)])]
    except Exception as error:
        error.add_note(account_of(seed, student))
        raise
    finally:
        course.pythons.end()
        shutil.rmtree(folder)  # It has several copies of the repository.
    complaint = "\n".join([account_of(seed, student), *dict.fromkeys(faults)]) if faults else ""
    return Journey(complaint, student.deeds | student.ledger.outcomes)


def account_of(seed: int, student: Student) -> str:
    return "\n  ".join([f"The journey with seed {seed}:", *student.story])


def test_a_few_journeys_with_every_kind_of_action_keep_the_promise(course, tmp_path):
    journeys = [travel(course, tmp_path / str(seed), seed) for seed in SEEDS_IN_CI]
    complaints = [journey.complaint for journey in journeys if journey.complaint]
    if complaints:
        pytest.fail("\n\n".join(complaints), pytrace=False)
    covered = set().union(*(journey.covered for journey in journeys))
    assert not COVERED_IN_CI - covered, "choose seeds whose journeys do all of this"


@pytest.mark.soak_only(ci_runs="test_a_few_journeys_with_every_kind_of_action_keep_the_promise", cases=["0", "1"])
@pytest.mark.parametrize("number", range(60))
def test_a_longer_journey_keeps_the_promise(course, tmp_path, first_seed, number):
    journey = travel(course, tmp_path / "journey", first_seed + number, extra_actions=3)
    if journey.complaint:
        pytest.fail(journey.complaint, pytrace=False)
