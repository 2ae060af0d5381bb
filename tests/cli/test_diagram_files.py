"""`run --svg` writes a run as a diagram that a program for slides can show."""

from pathlib import Path
from xml.etree import ElementTree

import pytest

from consensus_lab.board.stills import still_of
from consensus_lab.board.svg import portable
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim.reading import read_choice
from consensus_lab.tui.saving import save_as_text
from tests.cli.test_commands import invoke
from tests.tui.board.test_losing import story_at

PLANNED = "two-phase-commit/coordinator-crashes-undecided"
PLAIN_ATTRIBUTES = {
    *("x", "y", "width", "height", "rx", "d", "transform", "fill", "fill-opacity", "opacity"),
    *("stroke", "stroke-width", "stroke-linejoin", "stroke-linecap", "stroke-dasharray"),
    *("font-size", "font-family", "font-weight", "textLength", "lengthAdjust"),
}


@pytest.fixture(autouse=True)
def in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def drawn(*arguments, exit_code=0):
    shown = invoke(*arguments, "--svg", "run.svg", "--quiet")
    assert shown.exit_code == exit_code, shown.output
    return ElementTree.parse("run.svg").getroot()


def words_in(picture):
    return " ".join(text.text for text in picture.findall(".//{*}text"))


@pytest.mark.soak(
    in_ci=[PLANNED, "paxos/value-adopted", "zab/isolated-leader", "raft/figure-8"],
    covering="with and without a plan, a partition, and tables",
)
@pytest.mark.parametrize("story", scenario_files())
def test_a_file_has_only_plain_shapes_with_their_own_colors(story):
    picture = drawn("run", story)
    for element in picture.findall(".//*"):
        tag = element.tag.partition("}")[2]
        assert tag in ("desc", "g", "path", "rect", "text")
        assert set(element.attrib) <= PLAIN_ATTRIBUTES
        if tag in portable.SHAPES:
            assert element.attrib["fill"].startswith(("#", "none"))
            assert element.get("stroke", "none").startswith(("#", "none"))


def test_a_story_has_its_authors_notes_only_if_it_runs_as_told():
    note = still_of(load_scenario(PLANNED).perform()).notes[0]
    assert note in words_in(drawn("run", PLANNED))
    assert note not in words_in(drawn("run", PLANNED, "--seed", "3"))


def test_a_saved_branch_shows_its_own_fault_and_outcome():
    model = story_at("two-phase-commit/commits", 2)
    model.take(read_choice("drop p1 -> coordinator Yes", model.world))
    for _ in range(6):
        model.forward()
    words = words_in(drawn("run", str(save_as_text(model.session))))
    assert "Yes T1 (lost)" in words
    assert "Prepared T1 old" not in words
    assert "Abort T1" in words
    assert "Commit" not in words


def test_endless_resends_are_counted_and_what_follows_them_is_drawn():
    resends = "fire coordinator AcksOverdue\ndrop coordinator -> p1 Commit\n" * 10
    script = f"""
submit coordinator Begin
deliver coordinator -> p1 VoteRequest
deliver coordinator -> p2 VoteRequest
sync p1
sync p2
deliver p1 -> coordinator Yes
deliver p2 -> coordinator Yes
sync coordinator
deliver coordinator -> p2 Commit
sync p2
deliver p2 -> coordinator Ack
drop coordinator -> p1 Commit
{resends}crash p2
"""
    Path("mine.txt").write_text(f"title: Mine\nprotocol: two-phase-commit\n{script}", "utf-8")
    lines = drawn("run", "mine.txt").find("{*}desc").text.split("; ")
    assert lines.count("coordinator: timeout") == 2
    assert lines[-2:] == ["The same events happen 8 more times, which are not drawn.", "p2: crash"]


def test_a_message_that_has_not_arrived_is_drawn():
    lines = drawn("run", "paxos/value-adopted").find("{*}desc").text.split("; ")
    assert "p2 → a3: Prepare 1.p2 (not delivered)" in lines


def test_it_speaks_the_readers_language():
    assert "时间" in words_in(drawn("--lang", "zh", "run", PLANNED))


def test_a_users_words_stay_text():
    title = '<script>alert("&")</script>'
    Path("mine.txt").write_text(f'title: {title}\nprotocol: paxos\n\nsubmit p1 Propose("<b>&")\nrun\n', "utf-8")
    picture = drawn("run", "mine.txt")
    assert picture.get("aria-label") == title
    assert "<b>&" in words_in(picture)


def test_a_run_without_steps_has_its_lanes():
    Path("mine.txt").write_text("title: Nothing\nprotocol: two-phase-commit\n", "utf-8")
    assert "coordinator" in words_in(drawn("run", "mine.txt"))


@pytest.mark.parametrize("limit", ["MOST_STEPS", "MOST_EVENTS"])
def test_a_run_past_a_limit_is_refused_and_the_earlier_file_stays(limit, monkeypatch):
    earlier = words_in(drawn("run", PLANNED))
    monkeypatch.setattr(portable, limit, 10)
    assert words_in(drawn("run", "paxos/value-adopted", exit_code=2)) == earlier


def test_a_script_with_a_mistake_leaves_the_earlier_file():
    earlier = words_in(drawn("run", PLANNED))
    Path("mine.txt").write_text("title: Mine\nprotocol: paxos\n\ncrash nobody\n", "utf-8")
    assert words_in(drawn("run", "mine.txt", exit_code=2)) == earlier
