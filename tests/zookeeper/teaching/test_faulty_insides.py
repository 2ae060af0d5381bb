"""The boards say what a faulty client library or server has done, and not what a correct one would have done."""

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.replay import replay
from consensus_lab.grading.lessons import find_lesson
from tests.zookeeper.teaching.test_insides import deck, texts_in


def boards_of(run):
    return [run.slide(at).scene.board for at in range(run.last + 1)]


def test_a_call_that_is_sent_again_is_not_said_to_have_failed():
    run = deck("order-sent-twice")
    finished = [text for board in boards_of(run) for text in texts_in(board.body.stations["finished"])]
    assert finished == ["✓ create /order"]
    assert not any("ConnectionLoss" in run.sentence(at) for at in range(run.last + 1))


def test_a_reply_that_overtakes_belongs_to_the_read_and_costs_the_connection():
    run = deck("read-overtakes")
    stations = boards_of(run)[-1].body.stations
    assert texts_in(stations["Sync"]) == ["c1 create /a: saving"]
    assert texts_in(stations["Final"]) == ["c1 read /a: not found"]
    assert "c1 gets ConnectionLoss" in run.sentence(run.last)


def test_on_the_right_rule_the_crash_loses_only_the_unconfirmed_write():
    lesson = find_lesson("server")
    (step,) = [step for step in steps_of(lesson).all if step.name == "group-commit"]
    run = replay(lesson, step, lesson.folder / "solution.py")
    assert not run.harm
    assert "tree: /a" in [board.badges["zk"].text for board in boards_of(run.deck)]
