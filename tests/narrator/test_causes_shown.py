"""A report lists the step that causes a failure, even if that step only notes a value or only sends a message.

The runs in failed_runs/ are those that the grader found for bugs of `unseen_bugs`, without comments and outcomes.
"""

import re
import shutil
from pathlib import Path

import pytest

from consensus_lab.check.fuzz.counterexample import LINES, Counterexample
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.still_fails import rerun
from consensus_lab.kernel.trace import read
from consensus_lab.language.line_breaks import columns
from consensus_lab.narrator.lines import WIDTH, Line, Weight, within
from consensus_lab.scenarios.targets import cast_of
from tests.tools.bench import unseen_bugs

FAILED_RUNS = Path(__file__).with_name("failed_runs")


@pytest.fixture
def failure_of(tmp_path, monkeypatch):
    def replayed(name: str) -> Counterexample:
        (bug,) = (each for each in unseen_bugs.bugs() if each.name == name)
        folder = bug.hand_in(tmp_path).exercise.parent
        monkeypatch.chdir(folder)
        shutil.copy(find_lesson("21_log").folder / "wrong_answers_pull.py", folder)  # the log below the store
        trace = Path(shutil.copy(FAILED_RUNS / f"{name}.trace", folder))
        run = rerun(read(trace.read_text(encoding="utf-8")), cast_of(str(trace)))
        assert run.trace[-1].world.violations()
        return Counterexample(run.start.cast, run.trace, "It fails.", "The run:")

    return replayed


@pytest.mark.parametrize(
    ("bug", "cause"),
    [
        ("diverged_fetch_counts", r"21\. s3 receives Fetch.* from s1: .*copied=\{s1: 2\}"),
        ("latecomer_keeps_longer_log", r"65\. s2 receives Promise.* from s3: s2 sends Sync"),
        ("next_read_taken_for_retry", r"37\. s3 receives get\(y\) from c2: .*reads=\{c2: \[get\(y\), \(5, 1\)\]\}"),
        ("copied_survives_office", r"\d\. s13 receives Fetch.* from s12: .*copied=\{.*s12: 9"),
        ("echoes_counted_not_servers", r"65\. s4 receives Echo\(\(8, 1\)\) from s1: echoes="),
    ],
)
def test_the_steps_that_wrote_what_the_failing_step_reads_are_listed(failure_of, bug: str, cause: str):
    lines = failure_of(bug).lines(LINES - 4)
    assert re.search(cause, "\n".join(lines))
    assert len(lines) <= LINES - 4
    assert max(map(columns, lines)) <= WIDTH


def test_a_gap_is_blamed_on_the_step_that_lowered_an_index_by_as_much(failure_of):
    report = "\n".join(failure_of("late_compact").lines(LINES))
    assert re.findall(r"►(\d+)\.", report) == ["83"]
    assert "It lowers snapshot.index from 2 to 1, and step 87 then announces index 4 after index 2." in report


def test_a_report_counts_the_steps_that_it_lists(failure_of):
    report = "\n".join(failure_of("latecomer_keeps_longer_log").lines(LINES))
    assert "crashes (step 21) and restarts" in report  # This line tells two steps.
    listed = len(re.findall(r"^ *\d+\. ", report, re.MULTILINE)) + 1
    assert f"(This lists {listed} of the 78 steps. To see all, open the trace with consensus-lab play.)" in report


def test_only_a_list_that_lacks_steps_has_a_notice_and_the_notice_counts_as_a_line():
    lines = [Line(index, Weight.MUST, text) for index, text in enumerate("abbc")]
    assert [row.strip() for row in within(lines, room=3, step_count=4)] == ["1. a", "2. b (2 times)", "4. c"]
    assert "This lists 4 of the 5 steps" in within(lines, room=4, step_count=5)[0]
    notice, *kept = within(lines, room=3, step_count=5)
    assert "Only 2 of the 5 steps fit here" in notice
    assert len(kept) == 2
