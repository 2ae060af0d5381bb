"""Answers that a student writes into lessons/NAME/exercise.py count, and the work stays in that file."""

import io
import json
import os
import zipfile
from pathlib import Path

import pytest

from consensus_lab.cli.learn_session import LearnSession
from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.methods import method_in
from consensus_lab.course.work.folders import Folders
from consensus_lab.course.work.opening import open_workbook
from consensus_lab.course.work.written import answered_in
from consensus_lab.grading import lessons as lessons_module
from consensus_lab.grading.authoring.kits import github_repository, gradescope_zip
from consensus_lab.grading.exercise_text import with_exercise_of
from consensus_lab.grading.lessons import find_lesson, lessons
from consensus_lab.grading.projects.used_files import used_file
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.tui.course.draft import Draft
from tests.cli.test_commands import invoke
from tests.course.work.students import answer, contents
from tests.shipped_lessons import copy_lessons

NAME = "03_paxos"
TEMPLATE = Path("lessons", NAME, "exercise.py")
COPY = Path(NAME, "exercise.py")
OWN_PROMISE = "def promise(self, prepare, ctx):\n    pass  # mine\n"


@pytest.fixture(autouse=True, params=["make", "wheel"])
def clone(request, elsewhere, tmp_path, monkeypatch):
    """After `make`, the clone's templates are the only ones. A wheel has its own."""
    copy_lessons(Path("lessons"))
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.setenv("USERPROFILE", str(tmp_path / "home"))
    if request.param == "make":
        monkeypatch.setattr(lessons_module, "HOMES", (tmp_path / "lessons",))


def write_in_template(*exercises, saved_at=None):
    text = TEMPLATE.read_text("utf-8")
    for exercise in exercises:
        text = with_exercise_of(text, find_lesson(NAME).read("solution.py"), exercise)
    TEMPLATE.write_text(text, "utf-8")
    if saved_at is not None:
        os.utime(TEMPLATE, (saved_at, saved_at))


def draft_of(exercise):
    lesson = find_lesson(NAME)
    step = next(step for step in steps_of(lesson).all if step.exercise == exercise)
    return Draft(lesson, step, Folders.of_user())


def output_of(*words):
    return " ".join(invoke(*words).output.split())


def packed_text():
    return open_workbook("Ada-consensus-lab.zip").text


def test_an_untouched_clone_has_no_work():
    assert output_of("learn", "list").count("not started here") == len(lessons())
    assert invoke("learn", "pack", "--all", "Ada").exit_code == 2


@pytest.mark.long
def test_answers_in_a_template_are_graded_listed_and_packed_even_beside_a_syntax_error():
    write_in_template("VotingAcceptor")
    TEMPLATE.write_text(TEMPLATE.read_text("utf-8") + "    def more(self:\n", "utf-8")
    before = contents(Path("lessons"))
    assert "6 of 33 points" in output_of("grade", "paxos")
    assert f"{NAME} 1/7 passed Paxos in {TEMPLATE.parent} In {NAME}, more is half-written" in output_of("learn", "list")
    assert invoke("learn", "pack", "--all", "Ada").exit_code == 0
    assert "6 of 33 points" in output_of("grade", "Ada-consensus-lab.zip")
    assert {file: data for file, data in contents(Path("lessons")).items() if file.suffix != ".pyc"} == before


def test_starting_never_overwrites_a_template():
    write_in_template("VotingAcceptor")
    before = contents(Path("lessons"))
    refused = invoke("learn", "start", "paxos", str(TEMPLATE.parent), "--force")
    assert (refused.exit_code, "where the lesson itself lives" in refused.output) == (2, True)
    assert contents(Path("lessons")) == before


def test_a_reset_restores_one_exercise_or_all_of_a_template_and_keeps_a_backup():
    blank = TEMPLATE.read_bytes()
    write_in_template("VotingAcceptor")
    with_one_answer = TEMPLATE.read_bytes()
    write_in_template("CountingLearner")
    with_two_answers = TEMPLATE.read_bytes()
    assert invoke("learn", "reset", "paxos", "CountingLearner", "--yes").exit_code == 0
    assert TEMPLATE.read_bytes() == with_one_answer
    assert invoke("learn", "reset", str(TEMPLATE.parent), "--yes").exit_code == 0
    assert TEMPLATE.read_bytes() == blank
    backups = Path(".consensus-lab", NAME, "backups")
    assert set(contents(backups).values()) == {with_one_answer, with_two_answers}
    assert invoke("learn", "pack", "--all", "Ada").exit_code == 2


def test_a_project_gets_its_starting_code_back():
    project = Path("lessons", "20_commit", "exercise.py")
    starting_code = project.read_bytes()
    project.write_text(find_lesson("commit").read("solution.py"), "utf-8")
    assert invoke("learn", "start", "commit", "fresh", "--force").exit_code == 0
    assert invoke("learn", "reset", str(project.parent), "--yes").exit_code == 0
    assert Path("fresh", "exercise.py").read_bytes() == project.read_bytes() == starting_code


@pytest.mark.parametrize("name", [NAME, "20_commit"])
def test_a_students_module_beside_a_template_is_packed(name):
    template = Path("lessons", name, "exercise.py")
    template.write_text(find_lesson(name).read("solution.py") + "import helpers\n", "utf-8")
    template.with_name("helpers.py").write_text("MAJORITY = 2\n", "utf-8")
    packed = invoke("learn", "pack", "--all", "Ada")
    assert packed.exit_code == 0
    assert str(template.with_name("helpers.py")) in packed.output.partition("It was taken from these files")[2]
    with zipfile.ZipFile("Ada-consensus-lab.zip") as pack:
        modules = {file for file in pack.namelist() if file.endswith(".py")}
    assert modules == {f"{name}/exercise.py", f"{name}/helpers.py"}


def test_a_change_of_wording_is_no_answer():
    question = "        raise NotImplementedError"
    TEMPLATE.write_text(TEMPLATE.read_text("utf-8").replace(question, f"        # See slide 12.\n{question}"), "utf-8")
    assert output_of("learn", "list").count("not started here") == len(lessons())
    assert "taken along" not in output_of("learn", "start", "paxos")
    assert invoke("learn", "pack", "--all", "Ada").exit_code == 2


@pytest.mark.parametrize("place", [".", "lessons", f"lessons/{NAME}"])
def test_a_step_writes_into_a_template_that_has_answers(place, monkeypatch):
    write_in_template("VotingAcceptor")
    template = TEMPLATE.absolute()
    before = contents(template.parents[1])
    monkeypatch.chdir(place)
    draft = draft_of("PromisingAcceptor")
    draft.edit(OWN_PROMISE)
    assert draft.book.exercise.samefile(template)
    assert (draft.is_saved, draft.notice) == (True, "")
    after = contents(template.parents[1])
    assert [file for file in after if after[file] != before.get(file)] == [template]
    assert answered_in(draft.book) == ["PromisingAcceptor", "VotingAcceptor"]
    assert len(list(template.parents[2].rglob(f"{NAME}*/exercise.py"))) == 1


def test_a_step_keeps_an_editors_newer_save():
    write_in_template("VotingAcceptor")
    draft = draft_of("PromisingAcceptor")
    write_in_template("CountingLearner")
    draft.edit(OWN_PROMISE)
    assert answered_in(draft.book) == ["PromisingAcceptor", "VotingAcceptor", "CountingLearner"]
    write_in_template("PromisingAcceptor")
    saved = TEMPLATE.read_bytes()
    draft.edit(OWN_PROMISE + "    pass\n")
    assert draft.has_conflict
    assert TEMPLATE.read_bytes() == saved


def test_a_step_stays_in_the_template_while_its_only_answer_is_deleted():
    write_in_template("PromisingAcceptor")
    draft = draft_of("PromisingAcceptor")
    progress_file = draft.book.progress_file.path
    draft.edit(method_in(find_lesson(NAME).read("exercise.py"), "PromisingAcceptor"))
    assert draft.book.progress_file.path == progress_file
    draft.edit(OWN_PROMISE)
    assert draft.is_saved
    assert "# mine" in TEMPLATE.read_text("utf-8")


@pytest.mark.parametrize("addition", ["", "# See slide 12.\n", "import math\n"])
def test_a_template_without_answers_gets_a_copy(addition):
    TEMPLATE.write_text(TEMPLATE.read_text("utf-8") + addition, "utf-8")
    before = contents(Path("lessons"))
    draft = draft_of("PromisingAcceptor")
    draft.edit(OWN_PROMISE)
    assert draft.book.exercise == COPY
    invoke("learn", "attempt", str(TEMPLATE.parent), "3")
    assert contents(Path("lessons")) == before


def test_an_untouched_copy_does_not_take_the_work_out_of_the_template():
    start(find_lesson(NAME), COPY.parent)
    write_in_template("VotingAcceptor")
    assert draft_of("PromisingAcceptor").book.exercise.samefile(TEMPLATE)


def test_learn_writes_into_the_template_and_begins_the_next_lesson_outside_of_lessons():
    write_in_template("VotingAcceptor")
    assert "now has a faulty first attempt" in output_of("learn", "attempt", "paxos", "2")
    assert not COPY.exists()
    session = LearnSession.of(Folders.of_user().open(find_lesson(NAME)))
    assert session._workbook_beside(find_lesson("election")).exercise == Path("05_election", "exercise.py")


@pytest.mark.parametrize("is_graded_from_inside", [True, False])
def test_a_step_writes_into_another_repository_only_if_it_was_worked_in(is_graded_from_inside, tmp_path, monkeypatch):
    write_in_template("VotingAcceptor")
    copy_lessons(Path("ada", "lessons"))
    file = TEMPLATE.replace(Path("ada", TEMPLATE)).absolute()
    TEMPLATE.write_bytes(Path("lessons", ".originals", f"{NAME}.py").read_bytes())
    monkeypatch.chdir("ada" if is_graded_from_inside else ".")
    Folders.of_user().known.note_grading(Workbook(find_lesson(NAME), file))
    monkeypatch.chdir(tmp_path)
    assert draft_of("PromisingAcceptor").book.exercise.samefile(file) == is_graded_from_inside


def test_starting_takes_the_answers_along_unless_it_is_a_fresh_start():
    write_in_template("VotingAcceptor")
    assert "were taken along" in output_of("learn", "start", "paxos")
    assert COPY.read_bytes() == TEMPLATE.read_bytes()
    assert "taken along" not in output_of("learn", "start", "paxos", "--force")
    assert "ctx.broadcast" not in COPY.read_text("utf-8")
    assert f"Using {COPY}, and not {TEMPLATE}." in output_of("learn", "hint", "paxos")


@pytest.mark.soak(
    in_ci=["make-earlier", "wheel-later", "make-more"], covering="each reason to take a file, and both installations"
)
@pytest.mark.parametrize(
    ("in_template", "saved_at", "used", "left_out"),
    [
        (["VotingAcceptor"], 0, COPY, TEMPLATE),
        (["VotingAcceptor"], 2**32, TEMPLATE, COPY),
        (["VotingAcceptor", "CountingLearner"], 0, TEMPLATE, COPY),
    ],
    ids=["earlier", "later", "more"],
)
def test_of_two_files_with_different_answers_both_are_named(in_template, saved_at, used, left_out):
    answer(start(find_lesson(NAME), COPY.parent), "PromisingAcceptor")
    write_in_template(*in_template, saved_at=saved_at)
    choice = f"Using {used}, and not {left_out}."
    assert choice in output_of("learn", "list")
    assert choice in output_of("learn", "hint", "paxos")
    if used == TEMPLATE:  # Only the copy has passed its exercise.
        assert invoke("learn", "pack", "--all", "Ada").exit_code == 2
        invoke("learn", "pack", "--all", "--take", str(used), "Ada")
    packed = output_of("learn", "pack", "--all", "Ada")
    assert f"{left_out} has answers that are not in the pack" in packed
    assert packed_text() == used.read_text("utf-8")
    assert "To pack another one instead, add --take FILE." in packed
    invoke("learn", "pack", str(left_out.parent), "Ada")
    assert open_workbook(f"Ada-{NAME}.zip").text == left_out.read_text("utf-8")


def test_later_answers_in_the_template_join_those_of_the_copy():
    lesson = find_lesson(NAME)
    answer(start(lesson, COPY.parent), "PromisingAcceptor")
    write_in_template("VotingAcceptor", "CountingLearner")
    assert Folders.of_user().open(lesson).exercise == COPY
    assert "not in the pack" not in output_of("learn", "pack", "--all", "Ada")
    assert packed_text().count("raise NotImplementedError") == len(lesson.exercises) - 3


def test_a_template_that_was_graded_is_found_from_another_folder(tmp_path_factory, monkeypatch):
    write_in_template("VotingAcceptor")
    template = TEMPLATE.resolve()
    Folders.of_user().remember(Workbook(find_lesson(NAME), TEMPLATE))
    monkeypatch.chdir(tmp_path_factory.mktemp("desktop"))
    rows = json.loads(invoke("learn", "list", "--json").stdout)
    assert [row["folder"] for row in rows if row["folder"]] == [str(template.parent)]


def test_a_teachers_lesson_with_a_syntax_error_costs_only_its_own_row():
    assert invoke("new", "lesson", "mine").exit_code == 0
    (file,) = Path().glob("*_mine/exercise.py")
    file.write_text(file.read_text("utf-8") + "def (\n", "utf-8")
    listed = invoke("learn", "list")
    assert (listed.exit_code, NAME in listed.stdout, "SyntaxError" in listed.stderr) == (2, True, True)


@pytest.mark.parametrize(("of_project", "of_log"), [(".", "lessons"), ("lessons", ".")])
def test_a_project_finds_the_earlier_answer_on_the_other_side_of_lessons(of_project, of_log):
    store, log = find_lesson("store"), find_lesson("log")
    start(store, Path(store.name))
    start(log, Path(log.name))
    written = Path(of_log, log.name, "exercise.py")
    written.write_text(log.read("solution.py"), "utf-8")
    assert used_file(Path(of_project, store.name, "exercise.py"), log.name).samefile(written)


def test_a_named_template_says_that_other_answers_were_not_used():
    answer(start(find_lesson(NAME), COPY.parent), "PromisingAcceptor")
    assert f"Using {TEMPLATE}, and not {COPY}." in output_of("learn", "hint", str(TEMPLATE.parent))


@pytest.mark.long
def test_a_class_that_is_missing_from_a_template_is_put_back_by_the_advised_command():
    TEMPLATE.write_text(TEMPLATE.read_text("utf-8").replace("class VotingAcceptor", "class Voting"), "utf-8")
    advice = output_of("grade", str(TEMPLATE.parent), "3").partition("consensus-lab learn reset ")[2]
    assert invoke("learn", "reset", *advice.split()[:2], "--yes").exit_code == 0
    assert "class VotingAcceptor" in TEMPLATE.read_text("utf-8")


def test_a_kit_has_none_of_the_answers_that_its_teacher_has_tried(tmp_path):
    write_in_template("VotingAcceptor")
    lesson = find_lesson(NAME)
    github_repository(lesson, tmp_path / "kit", package="consensus-lab")
    with zipfile.ZipFile(io.BytesIO(gradescope_zip(lesson))) as autograder:
        in_autograder = autograder.read(f"consensus_lab/_lessons/{NAME}/exercise.py")
    for template in (in_autograder, (tmp_path / "kit" / "exercise.py").read_bytes()):
        assert template.count(b"raise NotImplementedError") == len(lesson.exercises)
