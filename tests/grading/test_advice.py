"""After a wrong rule, one sentence names the mistake. It is said once, and its advice is known to apply."""

import re
from contextlib import suppress
from pathlib import Path

import pytest

from consensus_lab.grading.authoring.lesson_check import with_answers
from consensus_lab.grading.difference_from_library import taught
from consensus_lab.grading.exercise_checks import script
from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import Lesson, find_lesson
from consensus_lab.grading.pictures.failures import taught_in
from consensus_lab.grading.pictures.files import stored_picture
from consensus_lab.grading.pictures.rows import first_sentence
from consensus_lab.protocols.ping import cast
from consensus_lab.protocols.ping.server import Server
from consensus_lab.sim.trace_files import Filing, filing
from consensus_lab.user_code.time_limit import rule_limit
from consensus_lab.user_code.user_modules import load_module
from tests.grading.failures import (
    PATIENCE,
    Failure,
    exercises_with_code,
    first_failure,
    first_failure_of,
    simulated_tests,
    wrong_rules,
)
from tests.grading.lessons import started

LESSONS = [find_lesson(f"{number:02}") for number in range(18)]
EXERCISES = [
    pytest.param(lesson, exercise, id=f"{lesson.name[:2]}-{exercise}")
    for lesson in LESSONS
    for exercise in exercises_with_code(lesson)
    if exercise != "MyEnsemble"  # It is tested only on real servers.
]
LIST_OF_DEEDS = re.compile(r"\w+ (sent|wrote|decided)\b")
LONG_VALUE = re.compile(r"\w\((?:[^()]|\([^()]*\)){40}")
FIELD = re.compile(r"\b[a-z]\w+(?= ?=)|(?<=\b[a-z]\d\.)[a-z_]{3,}|(?<=\bself\.)\w+")
"""A name before an equals sign, or after a node or `self` and a dot."""


@pytest.fixture(autouse=True)
def traces_in_own_folder(tmp_path: Path):
    token = filing.set(Filing(tmp_path))
    yield
    filing.reset(token)


def failure_of(number: str, mistake: str, folder: Path) -> Failure:
    lesson = find_lesson(number)
    answer = next(answer for answer in wrong_rules(lesson) if mistake in f"{answer.exercise}: {answer.what}")
    return first_failure(lesson, answer, folder)


@pytest.mark.parametrize(
    ("lesson", "mistake", "sentence"),
    [
        ("01", "without ctx.set_timer(DecisionOverdue(tx)", "Your node did not set the timer DecisionOverdue(T1)."),
        ("02", "waits for every acknowledgment", "Your node canceled the timer PreAcksOverdue(T1)."),
        ("03", "does not report the acceptor's last vote", "Your acceptor left its latest vote out of its promise."),
        ("03", "the first instead of max(self.ballot", "Your proposer's ballot 2.p1 is too low."),
        ("05", "the vote that the server began with", 'Your node said "My leader is n1" instead of "My leader is n3".'),
        ("05", "always heard.vote instead", "Your server adopted the vote for n1, although its own vote for n2 is"),
        ("05", "ComparingPeer: without self.recvset[ctx.sender]", "Your node has no entry for n2 in self.recvset."),
        ("05", "without self.send_notifications(ctx)", "Your server told nobody of its vote."),
        ("06", "without ctx.force(Truncated(", "Your follower cut its log in memory, but not on its disk."),
    ],
)
def test_a_report_begins_with_the_mistake(lesson, mistake, sentence, tmp_path):
    failure = failure_of(lesson, mistake, tmp_path).error.failure
    assert failure.headline.startswith(sentence)
    assert failure.message.startswith(sentence)


@pytest.mark.parametrize(
    ("lesson", "mistake", "misfit"),
    [
        ("01", "without self.conclude(Commit(", "ctx.decide"),
        ("04", "without self.decisions[slot] = vote.command", "call to"),
        ("04", "self.begin_round(ctx) after self.answer_reads", "receivers was empty"),
        ("04", "for a no-op", "A vote from a ballot"),
        ("05", "always heard.vote instead", "may be down"),
        ("05", "without self.send_notifications(ctx)", "condition"),
        ("05", "without the condition leader == ctx.me", "only if"),
        ("06", "UPTODATE is sent right after NEWLEADER", "observer"),
        ("17", "Voter: without self.reset_election_timer", "self.update_term"),
        ("17", "without ctx.reply(AppendEntriesReply(self.current_term, True", "The line with"),
    ],
)
def test_a_report_has_no_advice_that_fits_only_another_mistake(lesson, mistake, misfit, tmp_path):
    assert misfit not in failure_of(lesson, mistake, tmp_path).error.failure.headline


def test_the_right_message_to_the_wrong_node_is_named_as_such(tmp_path):
    lesson = find_lesson("03")
    text = lesson.read("solution.py").replace("ctx.broadcast(self.learners, ", "ctx.reply(")
    failure = first_failure_of(lesson, "VotingAcceptor", text, tmp_path).error.failure
    assert failure.headline.startswith("Your node sent Accepted(1.p1, red) to p1 instead of l1.")


def test_a_call_whose_effect_no_check_demands_is_only_asked_about(tmp_path):
    failure = failure_of("17", "Voter: without self.reset_election_timer", tmp_path).error.failure
    assert failure.advice == "Is a call to self.reset_election_timer missing?"


def test_a_truncation_that_is_not_on_disk_is_drawn_in_its_own_step(tmp_path):
    picture = failure_of("06", "without ctx.force(Truncated(", tmp_path).picture
    assert [action.text for action in picture.before.actions if action.kind == "receives"] == ["TRUNC(1.1)"]
    assert [action.text for action in picture.yours.actions if action.is_marked] == ["does not write Truncated(1.1)"]


def test_a_wrong_decision_is_not_called_an_extra_one(tmp_path):
    picture = failure_of("01", "aborts a transaction that it had committed", tmp_path).picture
    assert "extra" not in picture.in_words()


def test_the_picture_of_a_follower_lacks_the_epoch_that_only_a_leader_has(tmp_path):
    assert "epoch" not in failure_of("06", "without self.persist_history(ctx)", tmp_path).picture.labels


class ForgetfulServer(Server):
    def receive(self, message, ctx):
        has_rule = super().receive(message, ctx)
        self.booked = frozenset()
        return has_rule


@pytest.mark.parametrize(("words", "is_named"), [({"booked"}, True), ({"seats"}, False)])
def test_the_difference_from_the_library_names_only_fields_that_the_lesson_introduces(words, is_named):
    token = taught.set(frozenset(words))
    try:
        with pytest.raises(Refuted) as refuted:
            script(cast(server=ForgetfulServer), "submit caller Book(A1)\nrun\nexpect caller undecided")
    finally:
        taught.reset(token)
    assert ("booked =" in str(refuted.value)) == is_named


def test_a_story_that_cannot_go_on_does_not_list_all_other_steps_in_its_verdict():
    with pytest.raises(Refuted) as refuted:
        script(cast(), "submit caller Book(A1)\nsync server")
    assert "Cannot sync server: " in refuted.value.failure.headline
    assert "Possible here" not in refuted.value.failure.headline


@pytest.mark.long
def test_only_the_picture_that_opens_with_a_trace_has_the_verdict(tmp_path):
    book = started(find_lesson("00"), tmp_path)
    book.write(book.lesson.read("solution.py").replace("ctx.force(", "ctx.append("))
    result = [result for result in grade(book, only="BookingServer").results if result.picture][-1]
    assert result.picture.reason == ""
    assert stored_picture(Path(result.failure.run.trace)).reason == result.failure.headline


def faults_of(failure: Failure, lesson: Lesson) -> list[str]:
    """The rules for a verdict that this one breaks."""
    parts = failure.error.failure
    verdict = first_sentence(parts.headline)
    faults = []
    if not parts.has_raised and (LIST_OF_DEEDS.match(verdict) or LONG_VALUE.search(verdict)):
        faults.append(f"begins with values: {verdict}")
    if verdict in "\n".join([*parts.details, failure.picture.in_words(), failure.picture.reason]):
        faults.append(f"is repeated: {verdict}")
    for call in re.findall(r"call to ([\w.]+)", parts.advice):
        owner, _, method = call.partition(".")
        if owner not in ("self", "ctx") or method not in taught_in(lesson):
            faults.append(f"cannot be pasted: {call}")
    return faults


@pytest.mark.soak(
    in_ci=["01-HelpfulParticipant", "03-CountingLearner", "05-AnsweringPeer", "06-TruncatingFollower"],
    covering="each lesson of the path",
)
@pytest.mark.parametrize(("lesson", "exercise"), EXERCISES)
def test_every_wrong_answer_gets_one_verdict_in_words(lesson, exercise, tmp_path):
    faults = {}
    for answer in wrong_rules(lesson):
        failure = first_failure(lesson, answer, tmp_path) if answer.exercise == exercise else None
        if failure:
            faults[answer.what] = faults_of(failure, lesson)
    assert faults
    assert {mistake: found for mistake, found in faults.items() if found} == {}


@pytest.mark.soak(in_ci=["06-CommittingLeader"], covering="stories that expect fields, and the library's difference")
@pytest.mark.parametrize(("lesson", "exercise"), EXERCISES)
def test_no_report_of_any_test_has_a_field_that_its_lesson_never_introduces(lesson, exercise, tmp_path):
    messages = []
    file = tmp_path / "exercise.py"
    for answer in wrong_rules(lesson):
        if answer.exercise != exercise:
            continue
        file.write_text(with_answers(lesson, [answer]), "utf-8")
        module = load_module(file)
        for test in simulated_tests(lesson, exercise):
            with suppress(AssertionError), rule_limit(in_all=PATIENCE):  # A plain `assert` has no report of ours.
                try:
                    test(module)
                except Refuted as error:
                    messages.append(error.failure._replace(run=None).message)
    assert messages
    assert set(FIELD.findall("\n".join(messages))) - taught_in(lesson) == set()


def test_the_picture_of_a_call_lists_the_event_that_has_caused_it(tmp_path):
    picture = failure_of("06", "waits for ACKs of all servers", tmp_path).picture
    assert "has ACKs from" in picture.before.actions[-2].text
