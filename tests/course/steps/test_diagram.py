"""The diagram at ZAB's ending agrees with real runs, and calls only those rules the learner's that have passed."""

import sys
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

import pytest
from bs4 import BeautifulSoup

from consensus_lab.course.steps.checking import problems_of_diagram
from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.methods import with_method
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.steps.units import rules_on, unit_named
from consensus_lab.grading.lessons import Lesson, find_lesson
from consensus_lab.grading.workbook import start
from consensus_lab.kernel.context import Send
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.line_breaks import columns
from consensus_lab.scenarios.scenario import from_text
from consensus_lab.sim import Deliver, World
from consensus_lab.site.book.steps import unfold_steps
from consensus_lab.site.workbench.step_html import ending_html
from consensus_lab.tui.course.pages import diagram_page
from consensus_lab.tui.course.progress import Place, Progress
from consensus_lab.tui.course.walk import StepPhase, Walk

ZAB = find_lesson("06_zab")
ARROWS = steps_of(ZAB).diagram.arrow
RULES = {
    step.exercise_in(lesson).rule
    for lesson in (find_lesson("05_election"), ZAB)
    for step in steps_of(lesson).all
    if step.start
}
SIDES = {"n1": "left", "n2": "right"}
DISKS = {
    "DIFF": "logs=1.1+1.3+1.3",
    "TRUNC": "epochs=2+3+3, logs=2.4+2.1+2.1",
    "SNAP": "window=1, logs=1.1+1.4+1.4",
}
RECOVERY = """
title: The old leader is gone
protocol: zab
cast: ticking=no, {disks}

crash n3
deliver n1 -> n2 Notification
run
submit n2 WriteRequest(session=2, cxid=1, operation=Increment(1))
sync n2
deliver n2 -> n2 ACK
run
"""


class Handling(NamedTuple):
    """What happened when a message arrived from the other server."""

    message: str
    to: str
    rules: set[str]
    replies: list[str]


def rules_that_run(world: World, choice: Deliver) -> set[str]:
    called = set()
    previous = sys.getprofile()
    sys.setprofile(lambda frame, _event, _argument: called.add(frame.f_code.co_name))
    try:
        world.step(choice)
    finally:
        sys.setprofile(previous)
    return called & RULES


def handlings(disks: str) -> list[Handling]:
    trace = from_text(RECOVERY.format(disks=disks), "recovery").perform().trace
    found = []
    for before, step in pairwise(trace):
        choice = step.choice
        if isinstance(choice, Deliver) and {choice.sender, choice.to} == set(SIDES):
            sent = [effect for effect in step.asked if isinstance(effect, Send) and effect.to == choice.sender]
            replies = [type(effect.message).__name__ for effect in sent]
            rules = rules_that_run(before.world, choice)
            found.append(Handling(type(choice.message).__name__, SIDES[choice.to], rules, replies))
    return found


def without_details(run: list[Handling]) -> list[Handling]:
    """Leave out the connection's setup, further votes, the contents of a DIFF, and the ACK that the leader ignores."""
    kept: list[Handling] = []
    for handling in run:
        last = kept[-1].message if kept else ""
        is_detail = (
            handling.message in ("Connect", "Connected")
            or (handling.message == "Notification" and any(each[:2] == handling[:2] for each in kept))
            or (last == "DIFF" and handling.message in ("PROPOSAL", "COMMIT"))
            or (last == "UPTODATE" and handling.message == "ACK")
        )
        if not is_detail:
            kept.append(handling)
    return kept


@pytest.mark.parametrize("packet", DISKS)
def test_the_arrows_and_their_rules_are_those_of_a_real_recovery(packet: str):
    run = without_details(handlings(DISKS[packet]))
    drawn = []
    for arrow in ARROWS:
        message = packet if packet in arrow.message.split(" / ") else arrow.message
        rules = {exercise.rule for _, exercise in rules_on(arrow)}
        if message in ("DIFF", "SNAP"):
            assert "on TRUNC" in arrow.does
            rules.remove("truncate")
        drawn.append((message, arrow.to, rules))
    assert [handling[:3] for handling in run] == drawn

    # A rule stands between the arrow that it handles and the next one, so it seems to send that one.
    for handling, following in pairwise(run[2:]):  # The election ends by a timer.
        if handling.rules and following.to != handling.to:
            assert following.message in handling.replies


def test_every_rule_of_the_lesson_is_on_an_arrow():
    drawn = {placed.step.name for arrow in ARROWS for placed, _ in rules_on(arrow) if placed.lesson == ZAB}
    assert drawn == {step.name for step in steps_of(ZAB).all if step.start}


@pytest.fixture(autouse=True)
def in_an_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The terminal looks for the learner's lessons in the working folder."""
    monkeypatch.chdir(tmp_path)


def at_the_diagram() -> Walk:
    walk = Walk(Place(ZAB), Progress(Preferences()))
    walk.open_step(len(walk.unit.main) - 1)
    while walk.part is not StepPhase.DIAGRAM:
        assert walk.part is not StepPhase.ENDING
        walk.skip()
    return walk


def test_the_terminal_shows_the_diagram_between_the_last_step_and_the_choices():
    walk = at_the_diagram()
    walk.forward()
    assert walk.part is StepPhase.ENDING
    walk.back()
    assert walk.part is StepPhase.DIAGRAM
    walk.back()
    assert walk.step == walk.unit.main[-1].step
    assert walk.part is StepPhase.RULE


@pytest.mark.parametrize("language", ["en", "zh"])
def test_the_diagram_fits_a_small_terminal(language: str):
    with speaking(language):
        lines = diagram_page(at_the_diagram(), 80, 24).plain().split("\n")
    assert len(lines) == 24
    assert max(map(columns, lines)) <= 80
    assert len({columns(line.partition("│")[0]) for line in lines if "│" in line}) == 1


def test_the_terminal_marks_only_the_rules_that_have_passed():
    book = start(ZAB, Path(ZAB.name))
    solution = ZAB.solution(ZAB.exercise_named("ComparingLeader")).rule
    book.write(with_method(book.text, ZAB, "ComparingLeader", solution))
    book.remember(passed=["ComparingLeader"], versions=book.versions)
    text = diagram_page(at_the_diagram(), 80, 24).plain()
    assert {rule for rule in RULES if f"✓ {rule}" in text} == {"is_ahead"}
    assert "· next_epoch" in text


def test_the_site_has_the_same_arrows_and_leaves_the_marks_to_its_scripts():
    ending = BeautifulSoup(ending_html("zab"), "html.parser")
    arrows = [(row.select_one(".flow-message").text, row["data-to"]) for row in ending.select(".flow-arrow")]
    assert arrows == [(arrow.message, arrow.to) for arrow in ARROWS]
    assert ending.select_one(".flow-rule[data-name=JudgingPeer]")["href"].startswith("election.html#step-")
    assert "05_election" in ending.find("lesson-ending")["data-facts"]
    assert not ending.select("[data-state]")
    assert unit_named("paxos").diagram is None


def test_an_arrow_to_an_unknown_side_is_refused():
    Path("steps.toml").write_text('[diagram]\ntitle = "A"\n[[diagram.arrow]]\nmessage = "Ping"\nto = "up"\n', "utf-8")
    with pytest.raises(BadInput, match='"left" or "right"'):
        steps_of(Lesson(Path.cwd()))


@pytest.mark.parametrize("key", ["typo", "01_mine/one-vote", "06_zab/typo", "03_paxos/one-acceptor", ""])
def test_the_check_of_a_lesson_names_a_rule_that_its_diagram_cannot_show(key: str):
    arrow = f'[[diagram.arrow]]\nmessage = "Ping"\nrules = ["06_zab/truncate", "{key}"]\n'
    Path("steps.toml").write_text(f'[diagram]\ntitle = "A"\n{arrow}', "utf-8")
    (problem,) = problems_of_diagram(Lesson(Path.cwd()))
    assert repr(key) in problem


def test_the_book_prints_the_rules_of_the_diagram_without_links():
    chapter = BeautifulSoup(ending_html("zab"), "html.parser")
    unfold_steps(chapter)
    assert "next_epoch" in chapter.select_one(".flow").text
    assert not chapter.select(".flow a")
