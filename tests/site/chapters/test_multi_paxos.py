"""What the chapter on Multi-Paxos says of its attempts is true of real runs."""

import re

from consensus_lab.course.steps.files import steps_of
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.protocols.multi_paxos.messages import in_short
from consensus_lab.protocols.multi_paxos.teaching.widgets import log_hole
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.site.build import SOURCES

PAGE = (SOURCES / "pages" / "multi-paxos.md").read_text("utf-8")


def test_every_story_is_a_figure_and_most_are_folded():
    stories = {name for name in scenario_files() if name.startswith("multi-paxos/")}
    in_steps = {step.story for step in steps_of(find_lesson("multi-paxos")).all if step.story}
    assert set(re.findall(r"<!-- trace: (\S+)", PAGE)) | in_steps == stories
    assert len(re.findall(r"<!-- (?:trace|widget):", PAGE.partition("<details")[0])) <= 9


def test_only_a_no_op_copes_with_every_hole():
    rules, slots = (control.values for control in log_hole.controls())
    verdicts = [" ".join(log_hole.show(rule=rule, lost=lost).sentence[:5] for lost in slots) for rule in rules]
    assert verdicts == ["Stuck Stuck Stuck Every", "Wrong Wrong Wrong Every", "Every Every Every Every"]


def test_the_lost_command_goes_into_slot_four():
    log = load_scenario("multi-paxos/hole").perform().end.processes["s2"].decisions
    assert [in_short(log[slot]) for slot in sorted(log)] == ["x=red", "no-op", "z=blue", "y=green"]


def test_with_the_snapshot_in_the_promise_blue_goes_into_slot_2(tmp_path):
    broken = scenario_files()["multi-paxos/promise-without-snapshot"].read_text("utf-8")
    with_correct_servers = re.sub(r", server=\S+", "", broken)
    until_blue_is_requested, _, _ = with_correct_servers.partition("run until s3.applied = 1")
    story = tmp_path / "story.txt"
    story.write_text(until_blue_is_requested + "expect s3.store = {x: red}\nrun until s3.applied = 2\n", "utf-8")
    leader = load_scenario(str(story)).perform().end.processes["s3"]
    assert leader.store == {"x": "blue"}
