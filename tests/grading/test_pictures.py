"""The picture of a failing exercise is true, claims no more than its requirement, and uses the lesson's names."""

import json
import re
from pathlib import Path

import pytest

from consensus_lab.board.svg.comparison import NARROW_PICTURE, WIDE_PICTURE, comparison_svg
from consensus_lab.board.terminal.comparison import draw_cause_first, draw_comparison
from consensus_lab.board.text import width_of
from consensus_lab.cli.grade_report import not_passed, picture_lines
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.pictures.demands import _offends, _omission
from consensus_lab.grading.pictures.files import store_picture, stored_picture
from consensus_lab.grading.projects.bank import hand_in, known_bugs
from consensus_lab.grading.promises import drawing
from consensus_lab.grading.promises.deeds import Deed, deeds_of, extras_among
from consensus_lab.grading.promises.due import Demand, matches
from consensus_lab.grading.promises.single_node import SingleNode
from consensus_lab.language.escaping import STYLE_OR_CONTROL
from consensus_lab.presentation.comparison import Comparison, comparison_from_json
from consensus_lab.user_code.user_modules import load_module
from tests.grading.failures import (
    exercises_with_code,
    first_failure,
    has_other_tests,
    requirement_tests,
    untaught_names,
    wrong_rules,
)
from tests.grading.lessons import rule_lessons

NODE_LESSONS = ("00", "01", "02", "03", "04", "05", "06", "17")
EXERCISES = [
    pytest.param(lesson, exercise, id=f"{lesson.name}-{exercise}")
    for lesson in rule_lessons()
    for exercise in exercises_with_code(lesson)
]
STRICT_FOLLOWER = "previous >= self.last_log_index instead"


def picture(lesson_number: str, mistake: str, folder: Path) -> Comparison:
    lesson = find_lesson(lesson_number)
    answer = next(answer for answer in wrong_rules(lesson) if mistake in f"{answer.exercise}: {answer.what}")
    return first_failure(lesson, answer, folder).picture


def row(panel, label: str) -> list[tuple[str, str]]:
    return next([(chip.text, chip.look) for chip in row.chips] for row in panel.rows if row.label == label)


@pytest.fixture(scope="module")
def early_vote(tmp_path_factory) -> Comparison:
    return picture("03", "the vote is sent before it is on disk", tmp_path_factory.mktemp("vote"))


@pytest.fixture(scope="module")
def strict_follower(tmp_path_factory) -> Comparison:
    return picture("17", STRICT_FOLLOWER, tmp_path_factory.mktemp("follower"))


def test_the_middle_panel_has_what_the_rule_did_in_its_order(early_vote):
    sent, written = early_vote.yours.actions
    assert (sent.kind, sent.text, sent.peer, sent.is_marked) == ("sends", "Accepted(1.p1, red)", "l1", True)
    assert written.text == "saves to disk: Accept(1.p1, red)"
    assert row(early_vote.yours, "on disk when Accepted leaves") == [("empty", "plain")]


def test_the_first_panel_has_the_state_before_the_message(early_vote):
    assert row(early_vote.before, "last vote") == [("none", "plain")]
    *_, message, fact = early_vote.before.actions
    assert message[:3] == ("receives", "Accept(1.p1, red)", "p1")
    assert fact.text == "nothing has been promised yet"


def test_the_third_panel_has_only_what_the_check_demands(early_vote):
    assert early_vote.required.rows == ()
    assert [action.text for action in early_vote.required.actions] == [
        "has its vote on disk before Accepted(1.p1, red) leaves"
    ]


def test_the_lower_picture_keeps_every_mark_and_every_change(early_vote):
    lower = early_vote.only_changes()
    assert [action.kind for action in lower.yours.actions] == ["sends"]
    assert lower.required == early_vote.required
    assert {"last vote", "on disk when Accepted leaves"} <= set(lower.labels)


def test_the_picture_of_a_proposer_has_the_promise_and_the_last_vote_of_each_acceptor(tmp_path):
    drawn = picture("03", "the first instead of max(told", tmp_path)
    assert row(drawn.before, "a1") == [("2.p1", "plain"), ("blue", "hollow")]
    assert row(drawn.before, "a2") == [("2.p1", "plain"), ("red", "hollow")]
    assert [head for head, _ in drawn.before.grid()] == ["promised", "ballot 1.p2", "ballot 1.p3"]
    text = "\n".join("".join(span.text for span in line) for line in draw_comparison(drawn, 80))
    assert "a1 2.p1     [blue]" in text
    assert "a2 2.p1            [red]" in text
    assert "a2 = promised: 2.p1, ballot 1.p3: red" in drawn.in_words()
    assert "promises" not in drawn.labels
    assert drawn.yours.rows == (), "the library has counted the promises, and the rule has changed nothing"
    assert [text for text, _ in row(drawn.before, "told (argument)")] == ["Accept(1.p2, blue)", "Accept(1.p3, red)"]
    assert row(drawn.before, "value") == [("green", "plain")], "the client's value is that of no vote"


def test_a_truncated_log_is_drawn_with_its_lost_entries(tmp_path):
    lesson = find_lesson("17")
    answers = [answer for answer in wrong_rules(lesson) if answer.exercise == "Follower" and answer.is_handwritten]
    for answer in answers:
        drawn = first_failure(lesson, answer, tmp_path).picture
        entries = [chip for each in drawn.yours.rows if each.label == "log" for chip in each.chips]
        if any(entry.look == "gone" for entry in entries) and drawn.required.rows:
            assert row(drawn.required, "log") == row(drawn.before, "log")
            return
    pytest.fail("no wrong follower has deleted an entry")


def test_a_call_shows_its_arguments_and_both_results(tmp_path):
    drawn = picture("10", "without the condition '/'", tmp_path)
    assert "path (argument)" in drawn.labels
    assert [action.text for action in drawn.yours.actions] == ["unchroot() returns ''"]
    assert [action.text for action in drawn.required.actions] == ["unchroot() returns '/'"]


def test_a_recipe_shows_the_tree_and_its_requests(tmp_path):
    drawn = picture("12", "watches the parent", tmp_path)
    assert ("c1 watches its children", "dashed") in row(drawn.yours, "/lock")
    assert drawn.yours.actions[0].text == "c1 asks for the lock"
    assert drawn.yours.actions[-1].text == "nothing more happens, and c1 is still waiting"
    assert not drawn.yours.actions[-1].is_marked  # It is right to wait, but with another watch.
    assert row(drawn.required, "/lock") == [("no watch by c1", "plain")]
    assert row(drawn.required, "/lock/c10__lock__…000") == [("c1 watches it", "plain")]
    assert ("ephemeral, another client's", "dashed") in row(drawn.yours, "/lock/c10__lock__…000")


def test_a_wrong_write_of_a_recipe_stands_beside_the_right_data(tmp_path):
    drawn = picture("07", "adds one, whatever the amount is", tmp_path)
    assert row(drawn.yours, "/counter") == [("b'10'", "gone"), ("b'11'", "hollow")]
    assert row(drawn.required, "/counter") == [("b'15'", "hollow")]
    assert [action.text for action in drawn.yours.actions if action.is_marked] == ["c1 writes: /counter becomes '11'"]


def test_a_write_without_a_version_is_told_as_such(tmp_path):
    assert "without a version check" in picture("07", "writes without a version", tmp_path).in_words()
    assert "without a version check" not in picture("07", "adds one, whatever the amount is", tmp_path).in_words()


def test_a_check_says_in_its_own_words_what_must_happen(tmp_path):
    drawn = picture("10", "sends requests again that were already sent", tmp_path)
    assert [action.text for action in drawn.required.actions] == ["request 1 is not sent again"]


def test_a_vote_that_loses_by_its_weight_is_drawn_with_that_weight(tmp_path):
    drawn = picture("05", "without the condition self.succeeds(heard.vote, self.proposal)", tmp_path)
    assert row(drawn.before, "weightless") == [("n1", "hollow")]


def marked(panel) -> list[str]:
    return [row.label for row in panel.rows if row.is_marked] + [act.text for act in panel.actions if act.is_marked]


def test_a_wrong_field_is_marked_and_the_right_messages_are_not(tmp_path):
    drawn = picture("06", "without handler.stage = Stage.SYNCING", tmp_path)
    assert marked(drawn.yours) == marked(drawn.required) == ["handlers[n5].stage"]
    assert row(drawn.required, "handlers[n5].stage") == [("SYNCING", "plain")]


def test_the_first_panel_says_that_a_message_is_stale(tmp_path):
    drawn = picture("17", "without the condition reply.term != self.current_term", tmp_path)
    assert marked(drawn.before) == ["this message is from the old term 1, and s1 is in term 2"]


def test_the_first_panel_says_what_decides_between_two_votes(tmp_path):
    (facts,) = marked(picture("05", "always heard.vote instead", tmp_path).before)
    assert "this vote is from round 4, and n2 is in round 2" in facts
    assert "n2 has the larger number" in facts


@pytest.mark.parametrize(
    ("lesson", "mistake", "fact"),
    [
        ("01", "the participant waits for a decision and never asks", "has voted yes but does not know the decision"),
        ("02", "the coordinator sends PreCommit before it is on disk", "this is the last yes vote that was missing"),
        ("04", "without self.decisions[slot] = vote.command", "the vote in slot 1 is from the same ballot"),
        ("05", "JoiningPeer: without self.recvset[ctx.sender] = heard", "from n1 in recvset, that makes 2 of 3"),
        ("17", "it commits as far as its log goes", "leader_commit is 1, but the request reaches only index 0"),
        ("06", "without self.history.truncate(trunc.zxid)", "after 1.1, the log has"),
    ],
)
def test_the_first_panel_says_what_is_special_about_the_case(lesson, mistake, fact, tmp_path):
    (facts,) = marked(picture(lesson, mistake, tmp_path).before)
    assert fact in facts


def test_an_error_is_shown_with_its_line_and_its_variables(tmp_path):
    drawn = picture("15", "without count -= len(batch.writes)", tmp_path)
    _error, line, variables = texts(drawn.yours)
    assert line.endswith(": apply, batch = self.next_batch(count)")
    assert variables == "at that moment, count=1"
    assert row(drawn.yours, "writes in the queue") == [("1", "gone"), ("0", "plain")]


def test_what_the_real_acceptor_does_is_not_shown_as_the_code_of_a_prediction(tmp_path):
    drawn = picture("03", "it expects that the promised ballot itself is refused", tmp_path)
    assert (drawn.yours.rows, texts(drawn.yours)) == ((), ["foresee() returns None"])
    assert texts(drawn.required) == ["foresee() returns Accepted(1.p1, red)"]


def test_a_second_node_in_line_is_marked_where_it_is_created(tmp_path):
    (write,) = marked(picture("12", "without the condition name.startswith(prefix)", tmp_path).yours)
    assert write.endswith("…001 is created")


def test_the_terminal_writes_a_new_value_before_the_old_one(tmp_path):
    drawn = picture("02", "the coordinator sends PreCommit before it is on disk", tmp_path)
    lines = ["".join(span.text for span in line) for line in draw_comparison(drawn, 200)]
    assert any("state PRECOMMIT (was WAIT)" in line for line in lines)


def test_the_path_shows_the_comparison_that_has_decided(tmp_path):
    drawn = picture("17", STRICT_FOLLOWER, tmp_path)
    (line,) = [line for line in drawn.path.lines if "previous >= self.last_log_index" in line.code]
    assert line.remark == "condition true, with previous = 0, self.last_log_index = 0, request.prev_log_term = 0"
    source = (tmp_path / "exercise.py").read_text("utf-8").splitlines()
    assert [source[line.number - 1].strip() for line in drawn.path.lines] == [line.code for line in drawn.path.lines]
    assert f"in line {line.number}: {line.code} ({line.remark})" in drawn.in_words()
    assert drawn.only_changes().path.lines == ()


def test_a_rule_that_the_class_inherits_from_the_library_has_no_path(early_vote):
    assert early_vote.path.lines == ()


def test_a_picture_that_was_stored_without_a_path_is_still_read(strict_follower):
    data = json.loads(json.dumps(strict_follower))
    assert comparison_from_json(data) == strict_follower
    assert comparison_from_json(data[:6]) == strict_follower.without_path() != strict_follower


# -- projects ----------------------------------------------------------------------------------------------------------


def project_picture(lesson_number: str, mistake: str, folder: Path) -> Comparison:
    lesson = find_lesson(lesson_number)
    bug = next(bug for bug in known_bugs(lesson) if mistake in bug.what)
    results = grade(hand_in(lesson, bug, folder), only=bug.stage, briefly=True).results
    return not_passed(results)[0].picture


def texts(panel) -> list[str]:
    return [action.text for action in panel.actions]


@pytest.mark.long
def test_the_guess_in_a_project_cites_only_steps_that_are_shown(tmp_path):
    drawn = project_picture("20", "does not read its record Prepared", tmp_path)
    guess = drawn.sections[0]
    cited = set(re.findall(r"step (\d+)", f"{guess.heading} {guess.items[0].text}"))
    assert len(cited) == 2
    assert cited <= {item.label.rstrip(".") for item in drawn.sections[-2].items}


@pytest.mark.long
def test_a_projects_report_begins_with_the_guess_and_its_lines_and_values(tmp_path):
    drawn = project_picture("20", "sends its yes while its record is not on disk yet", tmp_path)
    guess, path, values, *_, run, _ = drawn.sections
    step = re.search(r"\(a guess\): s\d in step (\d+)", guess.heading)[1]
    assert "appends Prepared without forcing it to disk, sends Yes (without waiting for the disk)" in guess.in_words()
    assert f"in step {step}" in path.heading
    assert any(line.remark.startswith("condition") and "self." in line.values for line in path.lines)
    assert ("prepared", "False", "True") in values.changes
    assert [item.label for item in run.items if item.is_marked] == [f"{step}."]


@pytest.mark.soak_only(ci_runs="test_every_wrong_answer_gets_a_marked_picture_in_the_names_of_its_lesson")
def test_a_symptom_is_not_called_a_fault_and_a_stall_shows_what_repeats(tmp_path):
    drawn = project_picture("21", "a leader that has lost its quorum never gives up", tmp_path)
    assert drawn.sections[0].heading.startswith("A symptom appears")
    assert "at fault" not in drawn.in_words()
    assert "What repeats" in drawn.in_words()


@pytest.mark.long
def test_the_picture_of_workers_follows_the_task_that_has_failed(tmp_path):
    drawn = project_picture("24", "deletes a task when it begins the work", tmp_path)
    steps = drawn.in_words()
    assert "What must happen" not in steps
    assert steps.index("/tasks/t1 is deleted") < steps.index("calls do for t1") < steps.index("expires")


@pytest.mark.parametrize(
    ("lesson", "mistake", "missing"),
    [
        ("13", "without await again(self.zk.set, self.mine", "nobody changes the data of /progress/worker"),
        ("14", "without await delete_once(self.zk, f'{self.path}/{self.mine}')", "nobody deletes /barrier/c1.1"),
    ],
)
def test_a_missing_write_of_a_recipe_is_named(lesson, mistake, missing, tmp_path):
    assert f"missing: {missing}" in marked(picture(lesson, mistake, tmp_path).yours)


@pytest.mark.parametrize("width", [40, 66, 78, 200])
def test_the_terminal_keeps_every_word_within_its_width(early_vote, width):
    lines = ["".join(span.text for span in line) for line in draw_comparison(early_vote, width)]
    assert max(map(width_of, lines)) <= width
    assert sum(line.count("▶ ") + line.count("▶on") for line in lines) >= 3
    assert all(word in "\n".join(lines) for word in ("Before", "Your code", "must happen", "Accepted", "saves"))


@pytest.mark.parametrize("width", [40, 78])
def test_the_terminal_keeps_the_path_within_its_width(strict_follower, width):
    lines = ["".join(span.text for span in line) for line in draw_comparison(strict_follower, width)]
    assert max(map(width_of, lines)) <= width
    assert "→ condition true" in "\n".join(lines)


@pytest.mark.parametrize("width", [40, 78, 98])
def test_a_step_and_the_site_show_the_inputs_then_the_lines_that_ran_and_then_the_outcome(strict_follower, width):
    cause, rest = draw_cause_first(strict_follower, width)
    lines = ["".join(span.text for span in line) for line in (*cause, *rest)]
    assert max(map(width_of, lines)) <= width
    headings = ["Before", "The lines of your code", "Your code", "What must happen"]
    any_heading = "|".join(headings)
    assert re.findall(any_heading, "\n".join(lines)) == headings
    assert "Your code" in lines[len(cause)]

    svg = comparison_svg(strict_follower, NARROW_PICTURE if width == 40 else WIDE_PICTURE)
    placed = re.findall(rf'<text [^>]* y="(\d+)"[^>]*>\W*({any_heading})', svg)
    assert [heading for _, heading in sorted(placed, key=lambda found: int(found[0]))] == headings


def test_no_style_of_the_terminals_picture_is_spelled_out_as_a_control_character(early_vote):
    styles = re.findall(r"\x1b\[[\d;]*m", "".join(picture_lines(early_vote, 80)))
    assert "\x1b[7m" in styles  # the filled headings
    assert [style for style in styles if STYLE_OR_CONTROL.match(style)[1] != style] == []


@pytest.mark.parametrize("width", [WIDE_PICTURE, NARROW_PICTURE])
@pytest.mark.parametrize("name", ["early_vote", "strict_follower"])
def test_no_text_of_the_svg_covers_another_or_leaves_the_picture(name, width, request):
    drawn = request.getfixturevalue(name)
    pattern = r'<text [^>]*?x="(-?\d+)" y="(\d+)" font-size="(\d+)" textLength="(\d+)"'
    texts = [tuple(map(int, found)) for found in re.findall(pattern, comparison_svg(drawn, width))]
    assert len(texts) > 15
    for index, (x, y, size, length) in enumerate(texts):
        assert 0 <= x <= width - length
        for other_x, other_y, other_size, other_length in texts[:index]:
            are_apart = x + length <= other_x or other_x + other_length <= x
            assert are_apart or abs(y - other_y) >= min(size, other_size)


def test_a_picture_survives_json_and_forged_data_is_dropped(early_vote):
    data = json.loads(json.dumps(early_vote))
    assert comparison_from_json(data) == early_vote
    data[1][0][0][1][0][1] = '"><script>'  # the tone of the first chip
    assert [comparison_from_json(forged) for forged in (data, None, "picture", [1] * 6)] == [None] * 4


def test_a_stored_picture_belongs_to_one_trace(early_vote, tmp_path):
    trace = tmp_path / "vote.trace"
    trace.write_text("one run")
    store_picture(trace, early_vote)
    assert stored_picture(trace) == early_vote
    trace.write_text("another run")
    assert stored_picture(trace) is None


def is_met(demand: Demand, deeds: list[Deed]) -> bool:
    """Whether these deeds meet a demand about messages, records or decisions. Any other demand counts as met.

    So does `due.nothing_else`, which depends on the other demands; see `extras_among`.
    """
    if demand.mode == "never":
        return not any(_offends(deed, demand, [demand]) for deed in deeds)
    fitting = [deed for deed in deeds if deed.kind == demand.kind and matches(demand.what, deed.value)]
    return not _omission(demand, fitting, [demand])


@pytest.mark.soak(in_ci=["01", "03"], covering="a commit protocol and a consensus protocol")
@pytest.mark.parametrize("number", NODE_LESSONS)
def test_the_solution_meets_every_demand(number, monkeypatch):
    """A demand that a right answer does not meet would make the third panel false."""
    unmet = []
    demanded = []
    must = SingleNode.must

    def checking_must(node, holds, why, *demands, **wording):
        demanded.extend(demands)
        for demand in demands:
            is_wrong_field = (
                demand.kind == "has" and demand.detail == "voted_for" and node.process.voted_for != demand.what
            )
            if is_wrong_field or not is_met(demand, deeds_of(node.turn.effects)):
                unmet.append(f"{demand} in {node.turn}")
        unmet.extend(f"{extra} in {node.turn}" for extra in extras_among(deeds_of(node.turn.effects), demands))
        must(node, holds, why, *demands, **wording)

    settings = drawing._settings
    monkeypatch.setattr(SingleNode, "must", checking_must)
    monkeypatch.setattr(drawing, "_settings", lambda cases: settings(min(cases, 25)))
    lesson = find_lesson(number)
    solution = load_module(lesson.folder / "solution.py")
    for exercise in lesson.exercises:
        for test in requirement_tests(lesson, exercise.name):
            test(solution)
    assert demanded
    assert unmet[:3] == []


@pytest.mark.soak(
    in_ci=[
        "01_two_phase_commit-PromisingParticipant",
        "03_paxos-VotingAcceptor",
        "06_zab-CommittingLeader",
        "07_znodes-NumberingProcessor",
        "08_watches-WatchTable",
        "12_locks-SharedLock",
    ],
    covering="a commit protocol, one value, a log, parts of the server and a recipe",
)
@pytest.mark.parametrize(("lesson", "exercise"), EXERCISES)
def test_every_wrong_answer_gets_a_marked_picture_in_the_names_of_its_lesson(lesson, exercise, tmp_path):
    problems = {}
    answers = [answer for answer in wrong_rules(lesson) if answer.exercise == exercise]
    for answer in answers:
        failure = first_failure(lesson, answer, tmp_path)
        if failure is None:
            assert has_other_tests(lesson, exercise), f"no test refutes this: {answer.what}"
            continue
        drawn = failure.picture
        if drawn is None or not any(part.is_marked for part in (*drawn.yours.rows, *drawn.yours.actions)):
            problems[answer.what] = "nothing is marked"
        elif untaught_names(lesson, failure):
            problems[answer.what] = untaught_names(lesson, failure)
    assert problems == {}
