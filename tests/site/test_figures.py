"""What stands on a page is what the code does: traces, costs, state diagrams and excerpts, none of it typed by hand."""

import inspect
import json
import re
import subprocess
import sys
from unittest.mock import patch
from xml.etree import ElementTree

import pytest

from consensus_lab.board import costs
from consensus_lab.board.costs import cost_table, polynomial, written
from consensus_lab.kernel import Cost
from consensus_lab.language.bad_input import BadInput
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.protocols import two_phase_commit
from consensus_lab.protocols.election.peer import Peer
from consensus_lab.protocols.two_phase_commit import coordinator, messages, participant
from consensus_lab.protocols.two_phase_commit.messages import State
from consensus_lab.protocols.two_phase_commit.teaching.wrong_variants import AbortsAfterACrash
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.site.excerpts import excerpt
from consensus_lab.site.figures import data_script, figure, figure_files, file_stem, performed, scenario_list
from consensus_lab.site.pages import expand
from consensus_lab.site.reference import command_list
from consensus_lab.site.statechart import arrange, behaviour, class_named, statechart, transition_table, unreached
from consensus_lab.site.tables import invariant_list
from tests.site.packed_scripts import data_in

pytestmark = pytest.mark.long

NAME = "two-phase-commit"


def story(name: str) -> dict:
    """What the player of this scenario receives."""
    script = figure_files(name)[f"figures/{file_stem(name)}.js"]
    return data_in(script)


def test_a_packed_script_is_the_same_at_any_time():
    """Otherwise each build would make all offline copies download all figures again."""
    scripts = set()
    for now in (1_000, 2_000):
        with patch("time.time", return_value=now):
            scripts.add(data_script("votes", {"rounds": ["多数派"]}))
    [script] = scripts
    assert data_in(script) == {"rounds": ["多数派"]}


def test_stories_of_one_name_get_different_ids_and_the_first_keeps_the_short_one():
    markers = ["trace: multi-paxos/primary-order", "trace: zab/primary-order", "scenarios: zab"]
    page = expand("\n".join(f"<!-- {marker} -->" for marker in markers), "page.md")
    ids = re.findall(r'id="((?:story|title)-[^"]+)"', page)
    assert ids == ["story-primary-order", "title-primary-order", "story-zab-primary-order", "title-zab-primary-order"]
    assert "(#story-zab-primary-order) | `zab/primary-order`" in page


@pytest.mark.parametrize("marker", [f"trace: {NAME}/commits", "shell: tree"])
def test_a_figure_that_a_page_repeats_gets_a_number_in_its_id(marker):
    page = expand(3 * f"<!-- {marker} -->\n", "page.md")
    first, *repeats = re.findall(r'<figure [^>]*\bid="([^"]+)"', page)
    assert repeats == [f"{first}-2", f"{first}-3"]


def test_a_figure_holds_the_trace_that_the_scenario_has_when_performed():
    performance = load_scenario(f"{NAME}/commits").perform()
    told = story(f"{NAME}/commits")
    assert [frame["choice"] for frame in told["frames"]] == [str(step.choice) for step in performance.trace]
    assert 'data-held="lock"' in figure(f"{NAME}/commits", "lock")


def test_a_figure_says_of_a_step_why_its_rule_ran_and_whether_it_was_a_fault():
    frames = story(f"{NAME}/vote-times-out")["frames"]
    lost = next(frame for frame in frames if frame["verb"] == "drop")
    gave_up = next(frame for frame in frames if frame["rule"] == "give_up" and frame["node"] == "coordinator")
    assert lost["fault"] is True
    assert gave_up["fault"] is False
    assert inspect.getdoc(coordinator.Coordinator.give_up).startswith(gave_up["why"])


def test_a_figure_shows_an_empty_mapping_as_it_shows_an_empty_set():
    told = story("zab/normal")
    assert told["start"]["n1"]["facts"]["out_of_election"] == "{}"
    assert "dict()" not in json.dumps(told)


def test_the_list_of_stories_has_each_with_its_title():
    assert f"[All vote yes, and the transaction commits](#story-commits) | `{NAME}/commits`" in scenario_list(NAME)


def test_the_invariants_are_those_of_the_code():
    assert invariant_list(NAME).count("\n") + 1 == len(two_phase_commit.INVARIANTS)
    assert "- **AC1**: all decisions are the same." in invariant_list(NAME)


def test_the_cost_table_has_a_row_for_each_variant_and_outcome():
    rows = [line for line in cost_table(NAME).splitlines() if line.startswith("| ") and "Variant" not in line]
    assert [row.split(" | ")[0][2:] for row in rows] == list(two_phase_commit.VARIANTS) * 2
    assert rows[0].startswith("| presumed-nothing | **4*n*** <small>(8, 12, 20)</small> | **2*n* + 1**")


def test_the_cost_table_of_zab_tells_writes_and_the_epoch_before_them_apart():
    rows = [line.split(" | ")[:2] for line in cost_table("zab").splitlines()[2:]]
    assert rows[0] == ["| a write at the leader", "**3*n* − 3** <small>(3, 6, 12)</small>"]
    assert rows[-1] == ["| a new epoch, all logs being equal", "**10*n* − 10** <small>(10, 20, 40)</small>"]


def test_a_formula_that_the_traces_contradict_fails_the_build(monkeypatch):
    monkeypatch.setattr(two_phase_commit, "commit_cost", lambda variant, size: Cost(4 * size, size, 3, 2))
    with pytest.raises(BadInput, match=r"presumed-nothing: traces cost .* but the formula says"):
        cost_table(NAME)


def test_the_cost_table_of_the_election_tells_a_square_and_a_cube():
    best, worst = (line.split(" | ")[1] for line in cost_table("election").splitlines()[2:])
    assert best == "**2*n*² − 3*n* + 1** <small>(3, 10, 21, 36, 78)</small>"
    assert worst == "**(*n*³ − *n*) / 2** <small>(3, 12, 30, 60, 168)</small>"


def test_what_no_formula_explains_fails_the_build(monkeypatch):
    def erratic(variant, size):
        return Cost({2: 8, 3: 12, 5: 21}[size], 0, 0, 0)

    monkeypatch.setattr(two_phase_commit, "commit_cost", erratic)
    monkeypatch.setattr(costs, "played", lambda cast: erratic("", len(cast.addresses) - 1))
    with pytest.raises(BadInput, match=r"\[8, 12, 21\] for \(2, 3, 5\) participants is no formula that fewer"):
        cost_table(NAME)


@pytest.mark.parametrize(
    ("at", "text"),
    [
        (lambda n: 4 * n, "4*n*"),
        (lambda n: n + 2, "*n* + 2"),
        (lambda n: 3 * n - 1, "3*n* − 1"),
        (lambda n: 3, "3"),
        (lambda n: 0, "0"),
        (lambda n: n * n - n, "*n*² − *n*"),
        (lambda n: n * (n + 1) // 2, "(*n*² + *n*) / 2"),
    ],
)
def test_what_was_measured_reads_like_a_formula(at, text):
    assert written(polynomial([(n, at(n)) for n in (2, 3, 4, 7)])) == text


@pytest.mark.parametrize(
    ("name", "role"), [(NAME, coordinator.Coordinator), (NAME, participant.Participant), ("election", Peer)]
)
def test_some_play_reaches_every_rule_in_every_state_that_it_is_for(name, role):
    assert unreached(role, behaviour(name, role)) == []


def test_whoever_voted_yes_leaves_doubt_by_a_verdict_and_by_nothing_else():
    seen = behaviour(NAME, participant.Participant)
    leaving = {(t.kind, t.after) for t in seen if t.state is State.READY and t.after is not State.READY}
    assert leaving == {(messages.Commit, State.COMMIT), (messages.Abort, State.ABORT)}


def test_nobody_leaves_a_verdict_for_the_other():
    stories = [performed(story) for story in scenario_files() if story.startswith(f"{NAME}/")]
    roles = {type(process) for story in stories for process in story.start.processes.values()}
    for role in roles - {AbortsAfterACrash}:  # Its story shows the harm of doing just that.
        assert not any({t.state, t.after} == {State.COMMIT, State.ABORT} for t in behaviour(NAME, role))


def test_a_table_gives_each_rule_its_states_and_what_it_says_of_itself():
    table = transition_table(NAME, "Coordinator")
    assert "|  | Yes | `count_vote` | WAIT or COMMIT | Commit when all have voted yes. |" in table
    assert "Received but ignored, because that state has no rule for them:" in table


def test_a_table_admits_which_rules_no_play_has_reached():
    class Idle(coordinator.Coordinator):
        pass

    assert "Begin in INIT (request_votes)" in unreached(Idle, {})


def test_a_state_diagram_shows_every_state_and_every_message_that_was_seen():
    drawing = statechart(NAME, "Participant")
    svg = ElementTree.fromstring(re.search(r"<svg.*</svg>", drawing)[0])
    words = {text for element in svg.iter() for text in (element.text,) if text}
    seen = behaviour(NAME, class_named(NAME, "Participant"))
    assert {"INIT", "READY", "COMMIT", "ABORT"} <= words
    assert {t.kind.__name__ for t in seen if t.rule} <= words


def test_an_excerpt_is_the_source():
    shown = excerpt(NAME, "coordinator.Coordinator.conclude")
    lines = inspect.getsource(coordinator.Coordinator.conclude).splitlines()
    assert shown.splitlines()[1:-1] == [line.removeprefix("    ") for line in lines]
    assert shown.startswith('```python title="consensus_lab/protocols/two_phase_commit/coordinator.py"')


def test_the_help_on_the_site_does_not_depend_on_the_builders_terminal_or_locale(monkeypatch):
    monkeypatch.setenv("COLUMNS", "50")
    monkeypatch.setenv("CONSENSUS_LAB_LANG", "zh")
    sections = command_list.__wrapped__()  # without the cache
    assert "\n  Step through SCENARIO round by round. It can be a story's name, a scenario\n" in sections
    assert "\n### consensus-lab learn hint\n" in sections


def test_a_state_stands_one_column_behind_the_longest_path_to_it():
    first, second, third, *_ = State
    edges = {(first, third): ["Skip"], (second, third): ["On"], (first, second): ["On"], (third, first): ["Back"]}
    assert {state: place.column for state, place in arrange(edges).items()} == {first: 0, second: 1, third: 2}


def test_a_figure_does_not_depend_on_what_was_made_before_it():
    program = """
import json, sys
from consensus_lab.language.catalogue import speaking
from consensus_lab.site.figures import figure, figure_files
made = {}
for job in sys.argv[1:]:
    code, name = job.split()
    with speaking(code):
        made[job] = [figure(name), figure_files(name)]
print(json.dumps(made, sort_keys=True))
"""
    jobs = [f"{code} {name}" for name in ("two-phase-commit/commits", "raft/normal") for code in ("en", "zh")]
    forward, backward = (
        subprocess.run([sys.executable, "-c", program, *order], capture_output=True, check=True).stdout
        for order in (jobs, jobs[::-1])
    )
    assert json.loads(forward) == json.loads(backward)


def test_a_rule_stands_once_and_follows_its_step_unless_the_page_places_it():
    step = "<!-- step: paxos one-acceptor -->\n\nThe reasoning.\n"
    for text, is_rule_last in [(step, False), (f"{step}\n<!-- rule: paxos one-acceptor -->\n", True)]:
        page = expand(text, "page.md")
        assert page.count('class="step-rule"') == 1
        assert (page.index('class="step-rule"') > page.index("The reasoning.")) == is_rule_last
