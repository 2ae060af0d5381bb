"""The grader, the boards, the site, the servers, the lock and `learn fill` agree on which of a learner's code runs."""

import json
import subprocess
from collections.abc import Callable
from inspect import getfile, unwrap
from pathlib import Path

import pytest

from consensus_lab.course.steps.earlier_work import fill_in
from consensus_lab.course.steps.exercise_code import ExerciseCode
from consensus_lab.course.steps.methods import is_unwritten, method_in, with_method
from consensus_lab.course.steps.own_rules import PART, own_board
from consensus_lab.course.steps.replay import replay
from consensus_lab.grading.admission import fields_of, remedies_for
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import SOLUTIONS, find_lesson, lessons
from consensus_lab.language.bad_input import BadInput
from consensus_lab.site.browser.grading.step_replay import simulated
from consensus_lab.user_code.user_modules import load_class, load_module
from consensus_lab.zookeeper.core.sessions import SessionTracker
from consensus_lab.zookeeper.own_parts import OwnParts
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.serve.ensemble.user_rules import server_of
from consensus_lab.zookeeper.teaching.own_server.admission import OF_RECORDED_SERVERS
from consensus_lab.zookeeper.teaching.own_server.lock_classes import lock_and_store
from consensus_lab.zookeeper.teaching.own_server.own_lock import lock_in
from consensus_lab.zookeeper.teaching.own_server.parts import LOCK_RULES, REPEATED, RULES, ServerRule
from consensus_lab.zookeeper.teaching.own_server.written import rules_in, step_with
from consensus_lab.zookeeper.teaching.recordings.forgetting import ForgetfulStandIn
from consensus_lab.zookeeper.teaching.requests.rule_taps import LessonPoints, OuterPoints
from tests.conftest import REPO, needs
from tests.zookeeper.teaching.own_server.learner import solution_of, solved, write

ZAB = find_lesson("06_zab")


def named(name: str) -> ServerRule:
    return next(rule for rule in (*RULES, *LOCK_RULES) if rule.name == name)


def answer_of(ask: Callable[[], object]) -> object:
    """What an asker returns, or the sentence with which it refuses."""
    try:
        return ask()
    except BadInput as error:
        return str(error)


def own_rules_in(server: type) -> set[str]:
    methods = {rule.name: getattr(server, rule.name, None) for rule in RULES}
    return {name for name, method in methods.items() if method and "exercise.py" in getfile(unwrap(method))}


# -- which rules run, and whether they can run together ----------------------------------------------------------------

COMMIT = solution_of(named("may_commit"))
EPOCH = solution_of(named("next_epoch"))
EPOCH_BLANK = method_in(ZAB.read("exercise.py"), "NumberingLeader")
DEBUG = "\ndef debug(self, text):\n    self.last_text = text\n"
BOTH = {"may_commit", "next_epoch"}
CLASH = "CommittingLeader and NumberingLeader both define {}. Rename one, so that they can run together."
TAKEN = "The library already uses the name {} where your code runs. Rename the one in NumberingLeader."

FILES = {
    "a blank": (EPOCH_BLANK, {"may_commit"}),
    "a comment above a blank": ("# later\n" + EPOCH_BLANK, {"may_commit"}),
    "a helper beside a blank": (EPOCH_BLANK + DEBUG, {"may_commit"}),
    "half a rule above the question": (EPOCH_BLANK.replace(":\n", ":\n    old = self.epoch\n", 1), {"may_commit"}),
    "a faulty start": (step_with("06_zab", "NumberingLeader").start, {"may_commit"}),
    "a faulty start with a comment": ("# why?\n" + step_with("06_zab", "NumberingLeader").start, {"may_commit"}),
    "no method": ("pass\n", {"may_commit"}),
    "a rule under another name": (EPOCH.replace("next_epoch", "mine") + "next_epoch = mine\n", BOTH),
    "an identical helper": (EPOCH + DEBUG, BOTH),
    "another helper of that name": (EPOCH + DEBUG.replace("= text", "= None"), CLASH.format("debug")),
    "an attribute that both assign": (EPOCH + DEBUG.replace("debug", "note"), CLASH.format("last_text")),
    "the other exercise's rule": (EPOCH + "def may_commit(self, zxid):\n    return 1\n", CLASH.format("may_commit")),
    "a helper with a field's name": (EPOCH + "def handshake(self):\n    return 1\n", TAKEN.format("handshake")),
    "a helper with a method's name": (EPOCH + "def commit(self):\n    return 1\n", TAKEN.format("commit")),
    "a property named like a field": (EPOCH + "@property\ndef history(self):\n    return 1\n", TAKEN.format("history")),
    "a constant with a field's name": (EPOCH + "outstanding = 1\n", TAKEN.format("outstanding")),
    "an assigned field": (EPOCH + "def note(self):\n    self.lost_data = 1\n", TAKEN.format("lost_data")),
    "an extended method": (EPOCH + "def commit(self, *given):\n    super().commit(*given)\n", BOTH),
    "an annotated constant": (EPOCH + "unused: list = []\n", BOTH),
}  # fmt: skip


@pytest.mark.parametrize("file", FILES)
def test_the_board_the_site_the_servers_and_fill_agree(tmp_path: Path, file: str):
    other_exercise, expected = FILES[file]
    write(tmp_path, "may_commit", COMMIT + DEBUG)
    book = write(tmp_path, "next_epoch", other_exercise)
    text = book.text

    assert answer_of(lambda: own_rules_in(server_of(rules_in([tmp_path]).classes()))) == expected
    on_board = answer_of(lambda: own_rules_in(type(own_board(book).cast.processes["n1"])))
    on_site = answer_of(lambda: simulated(book, "zab/isolated-leader")["whose"])
    if isinstance(expected, str):
        assert on_board == on_site == expected
    else:
        used, _, left_out = on_site.partition("other rules.")
        assert on_board == expected == {rule.name for rule in RULES if rule.name in used}
        assert "NumberingLeader" not in left_out, "a step's editor shows the rule, but not its class"
        ensemble = write(tmp_path, "forward")
        fill_in(ensemble, [book])
        assert ('"NumberingLeader"' in ensemble.text) == ("next_epoch" in expected)
    assert book.text == text
    assert is_unwritten(text, ZAB, "NumberingLeader") == (file == "a blank")  # Only that may be overwritten.


ON_THE_PAGE = """
const fs = require("fs");
globalThis.window = { ConsensusLab: { step: {} } };
for (const name of ["code/source", "step/methods"]) eval(fs.readFileSync(`site/pages/player/${name}.js`, "utf8"));
const [methods, given] = JSON.parse(fs.readFileSync(0, "utf8"));
const { isWritten } = window.ConsensusLab.step.methods;
console.log(JSON.stringify(methods.map((method) => isWritten(method, "next_epoch", given))));
"""


@pytest.mark.long
def test_the_page_agrees_before_its_python_has_started():
    only_in_one_case = "def next_epoch(self, accepted):\n    if accepted:\n        raise NotImplementedError\n"
    after_a_return = "def next_epoch(self, accepted):\n    if accepted: return 1\n    raise NotImplementedError\n"
    methods = [*(method for method, _ in FILES.values()), only_in_one_case, after_a_return]
    question = json.dumps([methods, [EPOCH_BLANK, step_with("06_zab", "NumberingLeader").start]])
    command = [needs("node"), "-e", ON_THE_PAGE]
    done = subprocess.run(command, input=question, cwd=REPO, capture_output=True, encoding="utf-8", check=True)
    texts = [with_method(ZAB.read("exercise.py"), ZAB, "NumberingLeader", method) for method in methods]
    assert json.loads(done.stdout) == [bool(ExerciseCode(ZAB, text).written_rules("NumberingLeader")) for text in texts]


def test_a_board_leaves_out_the_blank_beside_a_written_rule(tmp_path: Path):
    both = "def first_id(self, server_id, now):\n    return 7\n\ndef touch(self):\n    raise NotImplementedError('?')\n"
    (on_board,) = own_board(write(tmp_path, "first_id", both)).cast.parameters[PART].PARTS
    assert on_board.touch is SessionTracker.touch
    assert on_board.first_id is not SessionTracker.first_id

    book = write(tmp_path, "forward")
    book.write(
        with_method(book.text, book.lesson, "MyPeer", COMMIT + "def succeeds(self):\n    raise NotImplementedError\n")
    )
    cast = own_board(book, book.lesson.exercise_named("MyPeer")).cast
    assert own_rules_in(type(cast.processes["n1"])) == {"may_commit"}


def test_no_solution_needs_a_remedy():
    for lesson in lessons():
        if not lesson.is_project:
            classes = [getattr(load_module(lesson.folder / SOLUTIONS), each.name) for each in lesson.exercises]
            for kind, exercise in zip(classes, lesson.exercises, strict=True):
                assert not any(remedies_for(kind, exercise.rules, classes))


def test_the_names_of_recorded_servers_are_all_listed():
    names = set()
    for kind in (ForgetfulStandIn, LessonPoints, OuterPoints):
        names.update(dir(kind), fields_of(kind), getattr(kind, "__annotations__", ()))
    unlisted = names - OF_RECORDED_SERVERS - set(dir(QuorumPeer)) - fields_of(QuorumPeer)
    assert {name for name in unlisted if not name.startswith("__")} == set()


# -- constructors and helpers, in every exercise -----------------------------------------------------------------------

EXERCISES = {rule.exercise: rule for rule in reversed((*RULES, *REPEATED, *LOCK_RULES))}
CONSTRUCTOR = "def __init__(self, *given, **named):\n    super().__init__(*given, **named)\n    self.seen = []\n"
POST_INIT = "def __post_init__(self, *given):\n    self.seen = []\n"
FIELD = "seen: list = field(default_factory=list)\n"
REFUSED = "As it is, {} won't run on real servers or a free board. "
USE = "self.seen = self.seen[:0]"
ADVICE = 'if not hasattr(self, "seen"): self.seen = []'


def a_field_of(rule: ServerRule) -> str:
    return min(
        fields_of(load_class(f"{find_lesson(rule.lesson).folder / SOLUTIONS}:{rule.exercise}").__mro__[1]),
        key=str.lower,
    )


WAYS = {
    "constructor": lambda rule: {"additions": CONSTRUCTOR, "first_line": USE},
    "idle-constructor": lambda rule: {"additions": CONSTRUCTOR},
    "post-init": lambda rule: {"additions": POST_INIT, "first_line": USE},
    "field": lambda rule: {"additions": FIELD, "first_line": USE, "decorator": "@dataclass"},
    "slots": lambda rule: {"additions": '__slots__ = ("seen",)\n', "first_line": "self.seen = []"},
    "helper": lambda rule: {"additions": f"def {a_field_of(rule)}(self):\n    return 1\n"},
    "advice": lambda rule: {"first_line": ADVICE},
}  # fmt: skip
CASES = [f"{exercise}-{way}" for exercise in EXERCISES for way in WAYS]


def refusal_of_servers(folder: Path) -> str:
    def build() -> str:
        lock_and_store(lock_in([folder]).sources)
        rules_in([folder]).classes()
        return ""

    return answer_of(build)


@pytest.mark.long
@pytest.mark.soak(
    in_ci=["WatchTable-constructor", "Sweeper-idle-constructor", "OrderlyConnection-advice", "FencedStore-field"],
    covering="a remedy for a failure, one as a warning, the advice itself, and a field that works",
)
@pytest.mark.parametrize("case", CASES)
def test_a_class_works_everywhere_or_gets_one_remedy_in_its_step(tmp_path: Path, case: str):
    exercise, way = case.split("-", 1)
    rule = EXERCISES[exercise]
    book = solved(tmp_path, rule, **WAYS[way](rule))
    report = grade(book, only=exercise, briefly=True)
    failures = {result.message for result in report.results if result.status not in ("pass", "skip")}
    sentences = {*failures, *(warning.removeprefix(REFUSED.format(exercise)) for warning in report.warnings)}
    remedy = refusal_of_servers(tmp_path)
    assert sentences == ({remedy} if remedy else set())
    assert not (way == "advice" and remedy)
    had_points_before = way == "idle-constructor" or case == "OrderlyConnection-slots"
    assert not (had_points_before and failures)

    run = replay(book.lesson, step_with(rule.lesson, exercise), book.exercise)
    assert run is None or run.error in ("", remedy)


@pytest.mark.parametrize("way", WAYS)
def test_every_class_that_is_admitted_has_its_attribute_in_a_server(tmp_path: Path, way: str):
    for exercise, rule in EXERCISES.items():
        folder = tmp_path / exercise
        kind = load_class(f"{solved(folder, rule, **WAYS[way](rule)).exercise}:{exercise}")
        is_built_anew = exercise in ("Writer", "RecoveryLogs") or rule in LOCK_RULES
        works = {
            "constructor": is_built_anew,
            "idle-constructor": is_built_anew,
            "field": hasattr(kind, "RULES"),
            "advice": True,
        }
        rules = find_lesson(rule.lesson).exercise_named(exercise).rules
        assert (not remedies_for(kind, rules).alone) == works.get(way, False), exercise


@pytest.mark.long
def test_a_remedy_does_not_excuse_an_unsafe_rule(tmp_path: Path):
    unsafe_rule = step_with("06_zab", "CommittingLeader").start
    plain = grade(write(tmp_path, "may_commit", unsafe_rule), only="CommittingLeader")
    book = write(tmp_path, "may_commit", unsafe_rule + "def handshake(self):\n    return 1\n")
    with_helper = grade(book, only="CommittingLeader")
    assert any("Rename" in result.message for result in with_helper.results)
    assert plain.halved
    assert with_helper.score == plain.score


@pytest.mark.long
def test_the_grader_names_a_helper_that_clashes_with_another_exercise(tmp_path: Path):
    solved(tmp_path, named("concerned_from_above"), "def size(self):\n    return 2\n")
    book = solved(tmp_path, named("concerned"), "def size(self):\n    return 1\n")
    (note,) = grade(book, only="WatchTable").warnings
    assert note == REFUSED.format("WatchTable") + refusal_of_servers(tmp_path)
    assert "both define size" in note


def test_fill_copies_the_fields_of_a_class_with_its_rule(tmp_path: Path):
    election = solved(tmp_path, named("succeeds"), **WAYS["field"](named("succeeds")))
    book = write(tmp_path, "forward")
    fill_in(book, [election])
    peer = load_module(book.exercise).MyPeer
    assert not remedies_for(peer, ["succeeds", "may_commit"]).alone
    assert server_of([peer]).__dataclass_fields__["seen"].default_factory is list


@pytest.mark.parametrize("other", [DEBUG, "debug = True\n"])
def test_fill_takes_an_identical_helper_once_and_names_a_different_one(tmp_path: Path, other: str):
    earlier = [solved(tmp_path, named("succeeds"), DEBUG), solved(tmp_path, named("may_commit"), other)]
    book = write(tmp_path, "forward")
    report = fill_in(book, earlier)
    assert book.text.count("debug") == 1
    is_filled = "may_commit" in ExerciseCode(book.lesson, book.text).written_rules("MyPeer")
    assert is_filled == (other == DEBUG) == ("both define debug" not in report)
    assert is_filled == (not refusal_of_servers(tmp_path))


@pytest.mark.long
def test_a_helper_that_fill_has_copied_gets_its_remedy_in_lesson_16(tmp_path: Path):
    rule = "def succeeds(self, new, old):\n    return self.history(new) > self.history(old)\n"
    election = write(tmp_path, "succeeds", rule + "def history(self, vote):\n    return vote.zxid, vote.sid\n")
    book = write(tmp_path, "forward")
    fill_in(book, [election, write(tmp_path, "may_commit")])
    report = grade(book, only="MyPeer", briefly=True, strict=True)
    failures = {result.message for result in report.results if result.status == "fail"}
    assert failures == {TAKEN.format("history").replace("NumberingLeader", "MyPeer")}


def test_a_class_from_outside_the_lessons_may_replace_any_method_but_no_constructor(tmp_path: Path):
    file = tmp_path / "mine.py"
    header = "from consensus_lab.zookeeper.core.watches import WatchManager\nclass Mine(WatchManager):\n"
    file.write_text(header + "    def add(self, *given): ...\n")
    assert OwnParts(rules_in([file]).classes()).classes
    file.write_text(header + "    def __init__(self): self.fired = 0\n")
    with pytest.raises(BadInput, match="Remove __init__ from Mine"):
        rules_in([file]).classes()
