"""The round that makes a lecture's point shows that point, in a terminal of 80x24 and in SVG."""

import json
import re
from dataclasses import replace
from functools import cache

import pytest

from consensus_lab.board.branches import next_round
from consensus_lab.board.deck import Deck, StoryNarration, deck_of
from consensus_lab.board.lectures import lecture_files
from consensus_lab.board.lectures.reading import load_lecture
from consensus_lab.board.lectures.runs import runs_of
from consensus_lab.board.slide import Frame
from consensus_lab.board.svg import WIDE, svg
from consensus_lab.board.terminal import draw
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.presentation.picture import Grid
from consensus_lab.scenarios.released_stories import released_scenario
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim.faults import Crash, Pause, Recover
from consensus_lab.zookeeper.teaching.recordings.following import Following
from tests.board.svg.reading import faults_of
from tests.board.whole_picture import flaws

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("has_chinese")]


@cache
def performed(story):
    return load_scenario(story).perform()


@cache
def deck(story):
    return deck_of(performed(story))


def screen(slide):
    return draw(slide, 80, 24, keys="q").plain()


def test_a_message_that_waits_on_a_repaired_link_has_a_green_line_that_stops_short():
    story = deck_of(released_scenario("zab/acknowledged-anew", "0.6.0").perform())  # Its repair has a round of its own.
    at = max(at for at in range(story.last + 1) if story.scene(at).repairs and story.scene(at).event)
    drawing = draw(story.slide(at), 100, 30)
    assert re.search("▷ {2,}│ n2", drawing.plain())
    assert any("╌" in span.text and span.tone == "green" for line in drawing.lines for span in line)


@pytest.mark.parametrize(
    ("story", "at", "shown", "absent"),
    [
        ("paxos/highest-wins", 12, ["so I take blue", "gave up red", "1.p1"], "…"),
        ("election/later-epoch-wins", 2, ["n2 is in epoch 2 and I am only in 1", "1 (older)"], "…"),
        ("election/longer-log-wins", 1, ["1.9 (newer)", "1.4 (older)"], "…"),
        ("election/finalize-wait", 3, ["waits for late votes"], "★"),
        ("election/two-leaders", 6, ["vote n3"], "vote n1"),
        ("election/late-joiner", 9, ["LEADER", "round 3"], "n1, n2"),
        ("zab/snapshot-that-cannot-be-cut", 3, ["epoch 3 (writing)", "snapshot 2.4"], "enters"),
        ("zab/session-expires", 9, ["closed"], "4000"),
        ("zab/isolated-leader", 5, ["old leader", "★ n2"], "looking"),
        ("zookeeper/session-created", 1, ["writing", "c1's session"], "▐"),
        ("zookeeper/storm", 1, ["writing", "c1's ticket"], "★"),
        ("zookeeper/come-and-gone", 5, ["not connected"], "‖"),
        ("zookeeper/one-node-as-a-lock", 1, ["holds the lock"], "thinks"),
        ("zookeeper/shared-lock", 2, ["holds the lock"], "works"),
        ("zookeeper/holder-paused", 3, ["‖ holder, but paused"], "thinks"),
        ("zookeeper/holder-paused", 7, ["thinks it is holder", "holds the lock"], "This violates"),
        ("zookeeper/holder-paused", 12, ["thinks it is holder", "[write]", "newer data is lost"], "★ c2"),
        ("zookeeper/herd-effect", 3, ["notifies c1 c2 c3 c4"], "★"),
        ("zookeeper/no-herd", 3, ["notifies c3", "waits for c2"], "★"),
    ],
)
def test_the_point_is_in_the_picture(story, at, shown, absent):
    slide = deck(story).slide(at)
    drawing = draw(slide, 80, 24, keys="q")
    picture = "\n".join(drawing.plain().splitlines()[: drawing.words])
    assert [words for words in shown if words not in picture] == []
    assert absent not in picture + slide.sentence
    assert faults_of(slide, WIDE) == []


@pytest.mark.soak(in_ci=["lecture/zab", "lecture/paxos-2"], covering="columns of log entries and of ballots")
@pytest.mark.parametrize("name", lecture_files())
def test_no_round_of_a_lecture_folds_away_a_cell_that_changes(name):
    """Unless more columns change than fit, as when one round tells a whole duel: then the last of them are shown."""
    runs = (run for runs in runs_of(load_lecture(name), performed) for run in runs)
    for slide in (run.deck.slide(at) for run in runs for at in run.rounds):
        grid, shown = slide.scene.board.body, screen(slide)
        heads = next((line for line in shown.splitlines() if re.search(r"‹ \d+ more|\d+ more ›", line)), "")
        if heads and isinstance(grid, Grid):
            marked = {key for (_, key), chip in grid.cells.items() if chip.new or chip.look == "gone"}
            seen = {key for key, column in grid.columns.items() if column.head.text in heads}
            assert marked <= seen or (len(marked) > len(seen) and max(marked) in seen), shown


def test_a_long_value_becomes_a_footnote_before_it_pushes_the_hole_out_of_sight(tmp_path):
    story = scenario_files()["multi-paxos/primary-order"].read_text("utf-8")
    longer = story.replace("value=6", "value=one_more_than_five").replace("total: 6", "total: one_more_than_five")
    (tmp_path / "long.txt").write_text(longer, "utf-8")
    for told in (deck("multi-paxos/primary-order"), deck(str(tmp_path / "long.txt"))):
        shown = screen(told.slide(8))
        assert re.search(r"log slot +1 +2\b", shown), shown
        assert "no-op" in shown


def test_an_alarm_says_the_main_promise_in_words_before_any_name():
    story = deck("paxos/without-p2c")
    words, _, names = story.scene(story.last).alarm.partition(". This violates ")
    assert words.startswith("✗ Disagreement: ")
    assert names.startswith("Agreement (only a single value is chosen")
    assert "Also violated: P2, P2a, P2b, P2c." in names
    brief = story.scene(story.last).brief_alarm
    assert brief == f"{words}."


def test_both_renderers_show_the_next_timer():
    slide = deck("election/finalize-wait").slide(2)
    scene = replace(slide.scene, timer="FinalizeWait at n1", details=True)
    slide = slide._replace(scene=scene, frame=Frame((scene,)))
    assert all("next timer: FinalizeWait at n1" in text for text in (screen(slide), svg(slide)))


def test_a_partition_of_real_servers_is_drawn_at_once_and_until_it_heals(tmp_path):
    def record(number, *event):
        (folder := tmp_path / f"server{number}").mkdir(exist_ok=True)
        with (folder / "heard.jsonl").open("a") as file:
            print(json.dumps(event), file=file)

    for number in (1, 2, 3):
        record(number, 1, "up", f"n{number}", ["n1", "n2", "n3"], [], 0, 0, "")
    followed = Following(tmp_path)
    live, seen = Deck(followed.start, followed.news(), StoryNarration(splits=followed.splits)), []
    for at, sides in enumerate(([], [[1, 2], [3]], []), 2):
        record(1, at, "sides", sides)
        live.extend(followed.news())
        seen.append("NETWORK SPLIT" in screen(live.slide(live.last)))
    assert seen == [False, True, False]


def branch(story, at, *faults, rounds=8):
    """The slides of the rounds after these faults."""
    told = deck(story)
    other = Deck(told.start, told.steps[: told.cursor_of(at)], told.telling.up_to(told.cursor_of(at)))
    for fault in faults:
        other.extend([other.world(other.last).step(fault)])
    for _ in range(rounds):
        other.extend(next_round(other))
    return [other.slide(place) for place in range(at + 1, other.last + 1)]


def test_a_master_that_has_stepped_down_does_not_lead_while_it_deletes_its_node():
    told = " ".join(slide.sentence for slide in branch("zookeeper/master-lost", 2, Crash("zk"), Recover("zk")))
    assert (told.count("c1 steps down as master"), told.count("c1 is the master")) == (1, 0)


def test_the_overdue_buckets_of_a_paused_server_are_drawn():
    assert [flaw for slide in branch("zookeeper/buckets", 5, Pause("zk")) for flaw in flaws(slide)] == []


def test_pings_do_not_make_a_client_forget_its_last_answer():
    assert branch("zookeeper/lost-update", 5, rounds=16)[-1].scene.cards[0].badge.text == "has read '11'"
