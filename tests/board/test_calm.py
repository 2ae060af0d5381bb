"""No node jumps, no words stand on the wrong side or run together, and nothing is hidden that the sentence mentions."""

from dataclasses import replace

import pytest

from consensus_lab.board.slide import Bubble, Card, Frame, Scene, Slide
from consensus_lab.board.terminal.canvas import Area
from consensus_lab.board.terminal.nodes import state_lines
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.presentation.picture import Board, Chip, Column, Grid, Standing
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.opening import of_performance
from tests.board.calm_picture import Seen, owes_its_bubble, seen_on, stubs, unrest, wordy
from tests.board.named_stories import ONE_OF_EACH_PROTOCOL, UNUSUAL_PICTURES
from tests.board.what_if.mixes import Mixes

pytestmark = pytest.mark.usefixtures("has_chinese")

SIZES = [(80, 24), (100, 30), (160, 45)]
STORIES = list(scenario_files())


class Viewer:
    """Looks at one picture after another in each size of window, and notes what is wrong."""

    def __init__(self, sizes=SIZES):
        self.sizes = sizes
        self.last_seen = {}
        self.complaints = []

    def look(self, model):
        for size in self.sizes:
            seen = seen_on(model, *size)
            faults = unrest(self.last_seen.get(size, seen), seen)
            if model.in_the_story:
                faults += stubs(seen)
                faults += wordy(seen)
                # A question may take the row of speech.
                if owes_its_bubble(seen.slide, seen.caption) and seen.speech_row() is None and not model.asking:
                    faults.append("hidden: the speech")
            if faults:
                self.complaints.append(f"round {model.at} at {size}: {'; '.join(faults)}\n{seen}")
            self.last_seen[size] = seen


def complaints_about_story(story, sizes=SIZES):
    """Click through a story, with its questions and their answers."""
    model = BoardModel(of_performance(load_scenario(story).perform()))
    viewer = Viewer(sizes)
    viewer.look(model)
    while model.at < model.deck.last:
        model.forward()
        viewer.look(model)
    return viewer.complaints


class Branch(Mixes):
    """Leaves a story in a random round, with the random actions of the mixes."""

    def of_mix(self):
        session = of_performance(self.performance)
        session.polls.clear()
        self.model = model = BoardModel(session)
        self.is_right = False  # no claim about the protocol is checked here
        model.go(self.dice.randint(0, model.deck.last))
        viewer = Viewer()
        viewer.look(model)
        seated = {*model.slide.frame.nodes, *model.slide.frame.rows}
        for _ in range(2):
            list(self.act())
            for _ in range(self.dice.randint(2, 4)):
                if not seated.issuperset([*model.slide.frame.nodes, *model.slide.frame.rows]):
                    viewer.last_seen.clear()  # The others may have to make room for a node that the story lacks.
                viewer.look(model)
                model.forward()
        yield from (f"{complaint}\nafter {self.done}" for complaint in viewer.complaints)


@pytest.mark.long
@pytest.mark.parametrize("story", STORIES)
def test_every_round_of_a_story_is_calm(story):
    complaints = complaints_about_story(story, SIZES[:1])
    assert not complaints, "\n\n".join(complaints)


@pytest.mark.soak(in_ci=ONE_OF_EACH_PROTOCOL, covering="each protocol; the test above has every story")
@pytest.mark.parametrize("story", STORIES)
def test_it_is_calm_in_larger_windows_too(story):
    complaints = complaints_about_story(story, SIZES[1:])
    assert not complaints, "\n\n".join(complaints)


@pytest.mark.soak(in_ci=[f"{story}-1" for story in ONE_OF_EACH_PROTOCOL], covering="each protocol")
@pytest.mark.parametrize("seed", [1, 2])
@pytest.mark.parametrize("story", [*ONE_OF_EACH_PROTOCOL, *UNUSUAL_PICTURES])
def test_every_round_of_a_random_branch_is_calm(story, seed):
    branch = Branch(story)
    branch.play(seed)
    assert not branch.failures, "\n\n".join(branch.failures)


def words_beside(card, width, caption=""):
    return ["".join(span.text for span in line).strip() for line in state_lines(card, 3, width, caption)]


def test_a_fact_that_must_be_broken_begins_a_row():
    standing = Standing(facts=(Chip("on disk: precommit", new=True),))
    card = Card("c", "", Chip("✗ down"), status="down", standing=standing)
    assert words_beside(card, width=15) == ["✗ down", "on disk:", "precommit"]


@pytest.mark.parametrize(
    ("fact", "caption", "is_kept"),
    [
        (Chip("term 2"), "", False),
        (Chip("term 2"), "s1 is in term 2.", True),
        (Chip("term 2", new=True), "", True),
        (Chip("term 2", "red", "dashed"), "", True),
    ],
)
def test_only_a_fact_that_matters_gets_a_third_row(fact, caption, is_kept):
    card = Card(
        "s1",
        "",
        Chip("follower", new=True),
        event="timer ran out",
        event_kind="timeout",
        standing=Standing(facts=(fact,)),
    )
    assert ("term 2" in " ".join(words_beside(card, 13, caption))) == is_kept


# -- each check can fail -----------------------------------------------------------------------------------------------

CALM = """\
                  1.p1  1.p2  7
   [ a1 ] voter   [red]
    a1: "Yes."
╲╱╲╱╲╱╲╱╲╱╲╱╲╱╲╱╲╱╲╱╲╱╲╱╲╱╲╱╲╱╲╱
   [ a2 ] waits

"""
COLUMNS = {key: Column(Chip(head)) for key, head in enumerate(["1.p1", "1.p2", "7"])}
SCENE = Scene(
    Board({}, Grid(("a1", "a2"), COLUMNS, {("a1", 0): Chip("red")})),
    (Card("a1", "", Chip("voter")), Card("a2", "", Chip("waits"))),
    sides=(("a1",), ("a2",)),
    bubble=Bubble("a1", "Yes."),
)


def seen_in(text, scene=SCENE):
    rows = text.splitlines()
    boxes = {}
    for y, row in enumerate(rows):
        boxes |= {node: Area(row.index(f"[ {node}"), y, 6, 1) for node in ("a1", "a2") if f"[ {node}" in row}
    slide = Slide("", scene, Frame((scene,)), "a1 votes for red in ballot 1.p1 of slot 7.", "", 0, 0, ())
    return Seen(slide, rows, boxes, width=32)


def test_a_calm_picture_passes():
    assert not unrest(seen_in(CALM), seen_in(CALM))


@pytest.mark.parametrize(
    ("text", "fault"),
    [
        (CALM.replace("[ a2", " [ a2"), "jump: a2"),
        (CALM.replace("   [ a2", "\n   [ a2"), "jump: a2"),
        (CALM.replace('a1: "Yes."', "") + ' a1: "Yes."', "wrong side: the speech"),
        (CALM.replace("1.p1  1.p2", "1.p1 1.p2"), "run together: '1.p1' and '1.p2'"),
        (CALM.replace("waits", "waitsvoter"), "run together: 'waitsvoter'"),
        (CALM + "waits", "touches the edge"),
        (CALM + "waits".rjust(32), "touches the edge"),
        (CALM.replace("[ a2 ]", ""), "hidden: a2"),
        (CALM.replace("1.p1", ""), "hidden: the column 1.p1"),
        (CALM.replace("7", ""), "hidden: the column 7"),
        (CALM.replace("[red]", ""), "hidden: red at a1"),
    ],
)
def test_each_fault_is_noticed(text, fault):
    (found,) = unrest(seen_in(CALM), seen_in(text))
    assert fault in found


def test_a_node_on_the_wrong_side_is_noticed():
    seen = seen_in(CALM, replace(SCENE, sides=(("a1", "a2"), ("a3",))))
    assert unrest(seen, seen) == ["wrong side: the tear does not separate the sides"]


def test_a_third_line_of_words_is_noticed():
    scene = replace(SCENE, board=Board({}, Grid((), {}, {})))
    assert not list(wordy(seen_in(" [ a1 ]\n one\n two", scene)))
    assert list(wordy(seen_in(" [ a1 ]\n one\n two\n three", scene))) == ["three lines: a1"]


def test_a_stub_is_noticed():
    assert list(stubs(seen_in(CALM + " a1 ╌[red]╌▷"))) == ["stub: a1"]
