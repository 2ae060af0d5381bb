"""A still shows only what happened in its run, in that order, and no text of it covers another."""

from functools import cache
from itertools import combinations, pairwise, permutations, product
from xml.etree import ElementTree

import pytest

from consensus_lab.board.stills import Reading, StillPlan, in_words, read_plan, still_file, still_of
from consensus_lab.board.stills.events import ARRIVES
from consensus_lab.board.stills.tables import TablePlan
from consensus_lab.board.svg.shapes import NARROW, WIDE
from consensus_lab.board.svg.still import _crosses, laid_out, overlap, still_svg
from consensus_lab.board.terminal.still import still_lines
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.catalogue import speaking
from consensus_lab.narrator.stuck import split_of
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.scenarios.costs import left
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim import Deliver, Fire, Submit
from tests.board.named_stories import varied_pictures_in_ci
from tests.stills import HIGHEST, without_still

STILLS = [name for name, path in scenario_files().items() if still_file(path)]
LOST = "two-phase-commit/aborts-alone"


@cache
def run_of(name):
    return load_scenario(name).perform()


def test_every_file_of_a_still_belongs_to_a_story():
    files = {file for path in scenario_files().values() for file in path.parent.parent.glob("stills/*")}
    assert files
    assert files == {still_file(scenario_files()[name]) for name in STILLS}


def test_every_main_figure_has_a_still():
    assert without_still() == {}


def happened(event, run) -> bool:
    """Judged by the steps themselves, and not by the list of events."""
    worlds = [run.start, *(step.world for step in run.trace)]
    before, after, step = worlds[max(event.step - 1, 0)], worlds[event.step], run.trace[event.step - 1]
    match event.kind:
        case "message":
            sends = [getattr(effect, "to", None) for effect in left(step) if step.choice.actor == event.lane]
            at_start = any(each.link == (event.lane, event.to) for each in run.start.network.flight)
            end = run.trace[event.ended - 1].choice
            arrives = isinstance(end, Deliver) and (end.sender, end.to) == (event.lane, event.to)
            is_sent = event.to in sends if event.step else at_start
            return is_sent and (event.fate == "flying" or arrives == (event.fate != "lost"))
        case "write":
            return len(after.journal(event.lane)) > len(before.journal(event.lane))
        case "timeout" | "request":
            return (
                isinstance(step.choice, Fire if event.kind == "timeout" else Submit) and step.choice.actor == event.lane
            )
        case "decision":
            return event.lane in [node for node, _ in after.decisions[len(before.decisions) :]]
        case "answer":
            return event.lane in [each.sender for each in after.answers[len(before.answers) :]]
        case "down":
            return event.on == (after.machines[event.lane].paused if event.name else not after.machines[event.lane].up)
        case "cut":
            return all(map(after.network.is_cut, event.cuts))
        case "violation":
            return event.line.split()[1] in {each.invariant.name for each in after.violations()}
        case "fault":
            return step.choice.fault or "Disconnected" in str(step.choice)
    return event.lane in after.processes or not event.on  # a value or a span


@varied_pictures_in_ci
@pytest.mark.parametrize("name", STILLS)
def test_a_still_shows_events_of_its_run_in_their_order_and_legibly(name):
    run = run_of(name)
    english = still_of(run)
    # A value that is carried into the picture may be that of a node which is down by then.
    new = [event for event in english.events if (event.kind, event.step) != ("value", english.events[0].step)]
    assert [event.line for event in new if not happened(event, run)] == []
    assert sorted(event.note for event in english.events if event.note) == [*range(1, len(english.notes) + 1)]
    wide = laid_out(english, WIDE)
    assert wide.height <= HIGHEST
    texts = [box for box in wide.boxes if box.right - box.left > 13]  # not the cross of a loss
    assert not any(_crosses(box, *way) for box in texts for way in wide.ways.values()), "a text lies on an arrow"
    heights_of_notes = [wide.noted[number] for number in range(1, len(english.notes) + 1)]
    assert all(upper <= lower + 12 for upper, lower in pairwise(heights_of_notes)), "the notes are out of order"
    with speaking("zh"):
        still = still_of(run)
        drawings = [laid_out(still, size) for size in (WIDE, NARROW)]
    assert [event.line for event in still.events] == [event.line for event in english.events]
    for drawing in (*drawings, wide, laid_out(english, NARROW)):
        assert not any(overlap(*pair) for pair in combinations(drawing.boxes, 2))
        assert all(box.left >= 0 and box.right <= drawing.size.width for box in drawing.boxes)
        heights = [(it.step, drawing.y[place]) for place, it in enumerate(still.events) if it.kind != "violation"]
        heights += [(still.events[at].ended, y) for at, y in drawing.ends.items() if still.events[at].fate == "arrived"]
        assert all(one[1] <= other[1] for one, other in pairwise(sorted(heights)))
        assert all(y <= drawing.y[at] for at, it in enumerate(still.events) for step, y in heights if step < it.step)
        check_effects_stand_below_their_causes(drawing)
        check_no_arrow_passes_a_link_that_is_down(drawing, run)
    for cut in (event for event in english.events if event.cuts):
        sides = split_of(list(english.lanes), cut.cuts)
        apart = {(one, to) for here, there in permutations(sides, 2) for one in here for to in there}
        assert not sides or (apart == cut.cuts and {*sum(sides, ())} == {*english.lanes})
    for one, other in combinations(english.events, 2):
        if (one.step, one.lane, one.kind, one.on) == (other.step, other.lane, "span", False):
            assert other.kind not in ("value", "decision"), "a lock opens after what it protects has changed"


def check_effects_stand_below_their_causes(drawing):
    """An arrow arrives, its receiver answers with a message that is left out, and that has an effect."""
    events = drawing.still.events
    for at, reply in product(drawing.ends, drawing.still.unseen):
        if events[at].fate == "arrived" and events[at].to == reply.lane and events[at].ended <= reply.step:
            marks = [place for place, it in enumerate(events) if it.lane == reply.to and not it.to]
            assert all(drawing.y[place] > drawing.ends[at] + 5 for place in marks if events[place].step >= reply.ended)


def check_no_arrow_passes_a_link_that_is_down(drawing, run):
    """Judged by the run, so that a cut which an author has hidden counts too."""
    events = drawing.still.events
    for place, (start, end) in drawing.ways.items():
        arrow = events[place]
        steps = range(max(arrow.step, 1), arrow.ended + 1)
        if down := [at for at in steps if run.trace[at - 1].world.network.is_cut((arrow.lane, arrow.to))]:
            if arrow.fate in ARRIVES:
                heal = next(at for at, it in enumerate(events) if it.kind == "cut" and it.step > down[-1])
                assert start[1] > drawing.y[heal], arrow.line
            else:
                assert abs(end[0] - drawing.x[arrow.to]) > drawing.gap / 2, arrow.line


def test_the_legend_says_what_is_left_out_and_what_waits():
    def picture(name, **keys):
        return still_svg(still_of(run_of(name), StillPlan(**keys)))

    assert "not drawn" not in picture(LOST)
    assert "short arrow" in picture(LOST, hide=["coordinator -> p1 Commit"], spans={"locked": Reading("lock")})
    assert "waits until" in picture("copies/two-writers")
    assert "waits until" not in picture(LOST)


def test_a_node_that_reaches_everybody_means_no_split_and_both_directions_fail_as_one():
    plan = StillPlan(lanes={"c1": "", "zk": "", "c2": ""}, show=["c1 -> zk * #1"])
    cuts = [event.text for event in still_of(run_of("zookeeper/master-lost"), plan).events if event.cuts]
    assert cuts == ["link down: c1 ↔ zk"]


def test_values_and_spans_are_read_from_the_state():
    plan = StillPlan(values={"balance": Reading("committed")}, spans={"locked": Reading("lock", lanes="p2")})
    lines = [event.line for event in still_of(run_of(LOST), plan).events if event.kind in ("value", "span")]
    assert lines == ["p1 balance: old", "p2 balance: old", "p2 begins locked", "p1 balance: T1", "p2 ends locked"]


def test_what_began_before_the_picture_is_carried_in_and_a_fault_cannot_be_hidden():
    plan = StillPlan(first="coordinator restarts", hide=["*"], spans={"locked": Reading("lock")})
    lines = [event.line for event in still_of(run_of("two-phase-commit/tells-before-writing"), plan).events]
    assert lines == [
        "p2 begins locked",
        "coordinator crashes",
        "coordinator restarts",
        "violated AC1",
        "p2 ends locked",
    ]


@pytest.mark.parametrize(
    ("plan", "said"),
    [
        (
            StillPlan(notes={"p2 decides Commit": "It commits."}),
            "no event matches 'p2 decides Commit'; the nearest are 'p1",
        ),
        (StillPlan(show=["p1 -> coordinator Yes #2"]), "only 1 match"),
        (StillPlan(words={"p1 crashes": "boom"}), "no event matches"),
        (StillPlan(lanes={"p3": ""}), "the run has no node 'p3'"),
        (StillPlan(values={"money": Reading("money")}), "'money' has no value on any lane"),
        (StillPlan(tables={"p2 timeout": TablePlan()}), "needs a note with the same pattern"),
        (StillPlan(notes={"p2 timeout": "Late."}, tables={"p2 timeout": TablePlan(boxes=False)}), "a table is empty"),
        (StillPlan(last="p1 decides", notes={"p2 timeout": "Late."}), "between 'first' and 'last'"),
    ],
)
def test_an_author_cannot_draw_what_did_not_happen(plan, said):
    with pytest.raises(BadInput, match=said):
        still_of(run_of(LOST), plan)


def test_a_pattern_may_spell_the_fields_of_a_message_whose_label_has_other_words():
    plan = StillPlan(show=["* StateReport T1 ready"])
    still = still_of(run_of("three-phase-commit/backup-finishes"), plan)
    assert [event.text for event in still.events if event.to] == ["StateReport T1 in doubt"]


def test_a_misspelt_key_is_named(tmp_path):
    (file := tmp_path / "a.toml").write_text("[note]\n", encoding="utf-8")
    with pytest.raises(BadInput, match="no key 'note'; did you mean notes"):
        read_plan(file)


def test_words_stay_text_and_only_a_violation_is_red():
    still = still_of(run_of(LOST), StillPlan(notes={"p2 timeout": "<b> & red"}))
    picture = ElementTree.fromstring(still_svg(still))
    assert "p2: timeout; <b> & red" in picture[0].text
    assert "coordinator → p2: Commit T1 (lost)" in in_words(still)
    assert len([each for each in picture.iter() if "red" in each.get("class", "").split()]) == 1


def test_in_text_a_timeout_stays_below_the_crash_that_came_before_it():
    _, body = still_lines(still_of(load_scenario("zookeeper/first-create-wins").perform()), 78)
    lines = ["".join(span.text for span in line) for line in body]
    crash, timeout = (next(y for y, line in enumerate(lines) if sign in line) for sign in ("crashes", "of silence"))
    assert crash < timeout
    assert not any("no longer" in line for line in lines), "the master has crashed, and not resigned"


def test_equal_messages_of_successive_steps_leave_from_one_point_and_so_cannot_cross():
    plan = StillPlan(show=["s5 -> * AppendEntries term 5, entry 2, commit 0"])
    still = still_of(run_of("raft/figure-8-without-rule"), plan)
    drawing = laid_out(still, WIDE)
    arrows = {event.step: drawing.y[place] for place, event in enumerate(still.events) if event.to}
    assert (len(arrows), len(set(arrows.values()))) == (3, 1)


def test_a_table_lines_the_logs_up_by_index_at_the_moment_of_its_note():
    still = still_of(run_of("raft/figure-8"))
    assert "s1 (leader): 1: term 1 data, 2: term 2 A" in in_words(still)
    assert "s5 (✗ down): 1: term 1 data, 2: term 3 B" in in_words(still)
    _, body = still_lines(still, 78)
    lines = ["".join(span.text for span in line) for line in body]
    first_row = next(line for line in lines if line.lstrip().startswith("s1 leader"))
    last_row = next(line for line in lines if line.lstrip().startswith("s5 ✗ down"))
    assert first_row.index("term 2 A") == last_row.index("term 3 B")


def test_a_table_shows_the_tie_of_a_split_vote():
    rows = still_of(run_of("raft/split-vote")).tables[2].rows
    assert {row.node: row.tally.counted for row in rows if row.tally} == {"s1": ("s1", "s2"), "s4": ("s4", "s3")}


def test_the_board_explains_the_boxes_of_a_table_unless_the_author_does():
    def meanings(name):
        return {chip.look: chip.text for chip in still_of(run_of(name)).legend}

    assert meanings("raft/membership-bug")["dashed"] == "not on disk"
    assert meanings("raft/figure-8")["hollow"] == "a log entry"
    assert meanings("raft/split-vote") == {}


def test_a_table_of_ballots_shows_the_votes_and_no_refusal_that_never_happened():
    assert "a2: 2.p1: vote red" in in_words(still_of(run_of("paxos/four-ballots")))


def test_no_mark_covers_the_short_arrow_of_a_message_that_is_left_out():
    drawing = laid_out(still_of(run_of("raft/figure-7")), WIDE)
    stubs = [drawing._stub_box(message, y) for message, y in drawing.stubs.items()]
    assert stubs
    assert not any(overlap(stub, box) for stub, box in product(stubs, drawing.boxes))


def test_a_tear_parts_only_lanes_between_which_nothing_passes():
    def tears(name):
        drawing = laid_out(still_of(run_of(name)), WIDE)
        return [drawing._torn_gaps(event) for event in drawing.still.events if event.cuts]

    assert tears("raft/election-restriction") == [[("s2", "s5")]]
    assert tears("zookeeper/master-lost") == [[("c1", "zk")]]
    assert tears("election/two-leaders") == [[]], "a link that is down in one direction only is a broken line"
    assert "a link that is down" in still_svg(still_of(run_of("election/two-leaders")))


def test_a_still_of_a_broken_variant_says_so():
    broken = still_of(run_of("raft/figure-8-without-rule"))
    assert broken.variant
    assert in_words(broken)[0] == broken.variant
    assert not still_of(run_of("raft/split-vote")).variant


def test_a_plan_that_spells_an_unsaved_value_with_a_pencil_still_finds_it():
    run = load_scenario("zab/figure-eight").perform()
    plan = read_plan(still_file(run.scenario.path))
    assert plan.hide == ["* epoch: * (writing)"]
    assert still_of(run, plan._replace(hide=["* epoch: ✎"])) == still_of(run, plan)
