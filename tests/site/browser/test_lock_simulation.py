"""The simulation of "Run my lock" runs the learner's rules, and says what they lead to."""

import pytest

from consensus_lab.course.steps.methods import with_method
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import Workbook
from consensus_lab.zookeeper.teaching.own_server.site_lock import played, played_on_own_servers
from consensus_lab.zookeeper.teaching.own_server.written import step_with

pytestmark = pytest.mark.long

LESSON = find_lesson("locks")
ACTIONS = ["kill-holder", "kill-leader", "lose-reply", "pause-holder", "resume", "release"]
CREATE = "(await again(self.zk.create, '/lock/a__lock__', ephemeral={}, sequence=True))[6:]"
STAND = "async def stand_in_line(self):\n    return "
AHEAD = "(name for name in await again(self.zk.get_children, self.path) if number(name) < number(self.mine))"
PASSED = {exercise.name: "passed" for exercise in LESSON.exercises}


def outcome_of(text: str, folder, actions=ACTIONS, verdicts=None) -> dict:
    file = folder / "exercise.py"
    file.write_text(text, encoding="utf-8")
    return played(Workbook(LESSON, file), actions, verdicts)


def test_the_solution_survives_all_four_faults(tmp_path):
    outcome = outcome_of(LESSON.read("solution.py"), tmp_path, verdicts=PASSED)
    assert outcome["result"].endswith("a killed holder, a killed leader, a lost reply and a paused holder.")
    assert (outcome["isHarmful"], outcome["next"], outcome["repair"]) == (False, None, None)
    assert outcome["credits"] == ["The lock and the store run your rules: stand_in_line, before, takes."]


@pytest.mark.parametrize("verdict", ["passed", "failed"])
def test_a_lost_reply_shows_who_waits_for_whom_and_thanks_no_failed_rule(tmp_path, verdict):
    outcome = outcome_of(LESSON.read("solution.py"), tmp_path, ACTIONS[:3], PASSED | {"SturdyLock": verdict})
    assert ("Thanks to your rule `stand_in_line()`" in outcome["result"]) == (verdict == "passed")
    _, _, clients, _ = outcome["moments"][-1]["rows"]
    assert [box["state"] for box in clients["boxes"]] == ["✗ killed", "holds the lock", "waits for c2", "waits for c3"]


@pytest.mark.parametrize(
    ("exercise", "method", "harm"),
    [
        ("ExclusiveLock", "async def before(self):\n    return None", "Two holders: c1 and c2"),
        ("ExclusiveLock", "async def before(self):\n    return 1 / 0", "ZeroDivisionError"),
        ("SturdyLock", STAND + CREATE.format(False), "c1's ticket is not ephemeral"),
        ("SturdyLock", STAND + CREATE.format(True), "c4 is in line twice"),
        ("FencedStore", "def takes(self, write):\n    return write.token >= 0", "has accepted c2's late write"),
        ("FencedStore", "def takes(self, write):\n    return write.token > self.newest", "although c2 holds the lock"),
    ],
    ids=["never-waits", "raises", "persistent-node", "repeats-its-create", "no-fencing", "one-write-only"],
)
def test_a_wrong_rule_does_its_harm_among_the_librarys_other_rules(tmp_path, exercise, method, harm):
    outcome = outcome_of(with_method(LESSON.read("exercise.py"), LESSON, exercise, method), tmp_path)
    assert harm in outcome["result"]
    assert outcome["isHarmful"]
    assert "the library supplies" in outcome["credits"][0]
    assert outcome["repair"]["step"] == step_with(LESSON.name, exercise).name


def test_a_rule_that_was_not_called_is_not_blamed(tmp_path):
    stuck = with_method(LESSON.read("solution.py"), LESSON, "SturdyLock", STAND + "await self.zk.sleep(3600)")
    assert outcome_of(stuck, tmp_path)["result"].endswith("have not passed their tests: stand_in_line.")


def test_a_needless_wake_up_reaches_the_end(tmp_path):
    method = f"async def before(self):\n    return min({AHEAD}, key=number, default=None)"
    outcome = outcome_of(with_method(LESSON.read("exercise.py"), LESSON, "ExclusiveLock", method), tmp_path)
    assert outcome["credits"][-1] == "What went wrong: a needless wake-up (see before)."
    assert outcome["repair"]["step"] == "wait-in-line"


def outcome_on_own_servers(folder, close_session: str = "") -> dict:
    """Play the finale on the solutions, of which `close_session` replaces one."""
    lessons = [find_lesson(name) for name in ("locks", "znodes", "sessions", "watches")]
    work = {lesson.name: {"exercise.py": lesson.read("solution.py")} for lesson in lessons}
    verdicts = {exercise.name: "passed" for lesson in lessons for exercise in lesson.exercises}
    if close_session:
        sessions = find_lesson("sessions")
        text = with_method(sessions.read("solution.py"), sessions, "ForgettingTree", close_session)
        work[sessions.name] = {"exercise.py": text}
        verdicts["ForgettingTree"] = "failed"
    return played_on_own_servers(Workbook(LESSON, folder / "exercise.py"), ACTIONS, work, verdicts)


def test_the_finale_credits_only_the_server_rules_that_were_called(tmp_path):
    outcome = outcome_on_own_servers(tmp_path)
    assert not outcome["isHarmful"]
    _, called, idle, _ = outcome["credits"]
    assert called.endswith("numbered, next_version, concerned, missed, first_id, touch, round_up, close_session.")
    assert "not called these rules of yours: grants" in idle


def test_a_server_that_keeps_a_dead_holders_ticket_is_blamed_instead_of_the_lock(tmp_path):
    outcome = outcome_on_own_servers(tmp_path, "def close_session(self, *arguments):\n    return None")
    assert outcome["isHarmful"]
    assert outcome["result"].endswith("have not passed their tests: close_session.")
    assert outcome["repair"]["step"] == step_with("09_sessions", "ForgettingTree").name
