"""The diagram's drawing: every arrow whole, every label whole, whatever the width and the protocol."""

import re
from pathlib import Path

import pytest
from textual.theme import BUILTIN_THEMES

from consensus_lab.kernel import Links
from consensus_lab.language.line_breaks import columns
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.catalogue import make_cast, scenario_files
from consensus_lab.sim import Crash, Cut, Drop, Duplicate, Pause
from consensus_lab.tui.colours import Colours
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.session import Session
from consensus_lab.tui.step_view.diagram import Diagram, DiagramLine, DiagramRenderer
from consensus_lab.tui.step_view.labels import Labels, forms
from consensus_lab.tui.step_view.view_model import Hidden
from consensus_lab.tui.step_view.widgets.space_time import GUTTER, SCROLLBAR
from tests.board.named_stories import varied_pictures_in_ci
from tests.tui.screens import scenario, session_of, toy_session
from tests.tui.toy import toy

GOLDEN = Path(__file__).parent / "golden"


def drawn(session: Session, width: int, hidden: Hidden | None = None) -> list[str]:
    """Every line, as text."""
    return [text for _, text in lines_with_text(session, width, hidden)]


def lines_with_text(session: Session, width: int, hidden: Hidden | None = None) -> list[tuple[DiagramLine, str]]:
    diagram = Diagram(session.start, hidden, width)
    diagram.extend(session.steps)
    renderer = DiagramRenderer(diagram)
    lines = map(diagram.line, range(len(diagram.shown)))
    return [(line, "".join(text for text, _ in renderer.draw(line))) for line in lines]


def ended(session: Session) -> Session:
    session.end()
    return session


@pytest.mark.parametrize("width", [66, 100])
@pytest.mark.parametrize("name", ["commits", "commit-lost-by-partition", "storm"])
def test_the_drawing_of_a_scenario(name: str, width: int, golden) -> None:
    rows = drawn(ended(scenario(name)), width)
    golden(GOLDEN / f"diagram-{name}-{width}.txt", "\n".join(row.rstrip() for row in rows) + "\n")


def test_the_drawing_of_a_protocol_that_the_screen_has_never_met(golden) -> None:
    rows = drawn(ended(session_of(toy(5, Links.BAG), 40)), 74)
    golden(GOLDEN / "diagram-table-tennis.txt", "\n".join(row.rstrip() for row in rows) + "\n")


@pytest.mark.parametrize("width", [40, 66, 72, 110])
def test_a_message_that_arrives_has_one_arrowhead_in_the_row_of_its_arrival(width: int) -> None:
    session = ended(session_of(toy(4, Links.BAG), 60))
    for line, row in lines_with_text(session, width):
        assert row.count("▶") + row.count("◀") == (line.event.verb == "deliver" and line.part == 0), row


@pytest.mark.parametrize("width", [66, 100])
def test_every_row_is_as_wide_as_the_diagram_and_lanes_stand_below_each_other(width: int) -> None:
    session = ended(toy_session(60))
    renderer = DiagramRenderer(Diagram(session.start, width=width))
    for row in drawn(session, width):
        assert len(row) == renderer.width
        for x in renderer.at.values():  # a label may stand on a lane, and have a space there
            assert row[x] not in " ┆" or row[x - 1].isalnum() or row[x + 1].isalnum(), row


AT_80_COLUMNS = 80 - GUTTER - SCROLLBAR
WORD = re.compile(r"\w+")


def assert_all_words_are_whole(session: Session, width: int) -> None:
    """Each line names its event and its message, and has no word that is not a word of these labels."""
    for line, text in lines_with_text(session, width):
        leaving = [forms(p.arrow.label, p.arrow.facts) for p in line.arrows if p.does == "leaves"]
        labels = [*leaving, line.texts] if line.part == 0 and line.texts else leaving
        assert columns(text) == width
        assert all(any(form in text for form in label) for label in labels), f"{line.row} {labels}: {text}"
        allowed = {*WORD.findall(" ".join(form for label in labels for form in label))}
        allowed.add(tr("duplicate {message}", message="").strip())
        assert set(WORD.findall(text)) <= allowed, f"{line.row}: {text}"


@varied_pictures_in_ci
@pytest.mark.parametrize("name", scenario_files())
def test_no_story_has_a_cut_word_or_a_nameless_message_at_80_columns(name: str) -> None:
    assert_all_words_are_whole(ended(open_session(name)), AT_80_COLUMNS)


@pytest.mark.parametrize("width", [AT_80_COLUMNS, 111])
def test_nine_servers_have_whole_labels(width: int) -> None:
    session = ended(session_of(make_cast("zab", [("servers", "9")]), 60))
    assert_all_words_are_whole(session, width)
    assert any("Notification n9" in row for row in drawn(session, width))


def test_messages_that_differ_leave_on_lines_of_their_own() -> None:
    session = open_session("zab/normal")
    session.goto(25)
    lines = [line for line, _ in lines_with_text(session, 200) if line.row == 25]
    leaving = [[p.arrow.label for p in line.arrows if p.does == "leaves"] for line in lines]
    assert leaving[-2:] == [["DIFF"], ["NEWLEADER"]]


def test_a_label_loses_whole_fields_and_never_a_letter() -> None:
    assert forms("Promise", "2.p1 (1.p2 blue)") == ("Promise 2.p1 (1.p2 blue)", "Promise 2.p1 …", "Promise")


def test_an_arrow_carries_its_ballot_and_a_refusal_has_a_sign() -> None:
    session = open_session("paxos/duel")
    session.goto(23)
    text = "\n".join(drawn(session, AT_80_COLUMNS))
    assert all(label in text for label in ("Prepare 1.p1", "Accept 1.p1 red", "⊘", "rejects Accept 1.p1 red"))


def test_a_star_says_what_is_decided() -> None:
    rows = drawn(ended(open_session("three-phase-commit/partition-splits")), AT_80_COLUMNS)
    assert {word for row in rows if "★" in row for word in re.findall(r"decides (\w+)", row)} == {"Commit", "Abort"}


def test_the_colour_of_a_message_does_not_depend_on_what_was_drawn_before() -> None:
    labels, theme = Labels(scenario().start.cast), BUILTIN_THEMES["textual-dark"]
    one, other = Colours(theme), Colours(theme)
    forward = [one[labels.colour(name)].color for name in labels.names]
    assert forward == [other[labels.colour(name)].color for name in reversed(labels.names)][::-1]
    assert one["timer"].color not in forward


@pytest.mark.parametrize(
    ("fault", "sign"),
    [(Crash("n2"), "✗ crash"), (Pause("n2"), "▼ pause"), (Cut("n1", "n2"), "cut n1 → n2")],
)
def test_every_fault_has_a_sign_and_a_label(fault, sign: str) -> None:
    session = session_of(toy(3, Links.BAG))
    session.take(fault)
    assert sign in drawn(session, 66)[-1]


def test_a_lost_message_ends_in_a_cross_and_a_copy_is_named() -> None:
    session = session_of(toy(3, Links.BAG))
    session.forward()
    envelope = session.world.network.flight[0]
    three = (envelope.sender, envelope.to, envelope.message)
    session.take(Duplicate(*three))
    session.take(Drop(*three))
    copy, lost = drawn(session, 66)[-2:]
    assert "duplicate Ping" in copy
    assert "✗" in lost
    assert "drop Ping" in lost


def test_a_lane_has_no_line_while_its_node_is_down() -> None:
    session = session_of(toy(3, Links.BAG))
    session.take(Crash("n2"))
    session.take(Crash("n3"))
    renderer = DiagramRenderer(Diagram(session.start, width=66))
    assert drawn(session, 66)[-1][renderer.at["n2"]] == " "


def test_a_hidden_node_takes_its_lane_and_its_arrows_with_it() -> None:
    session = ended(session_of(toy(3, Links.BAG), 30))
    rows = drawn(session, 66, Hidden(nodes=frozenset({"n3"})))
    arrivals = [s for s in session.steps if s.choice.verb == "deliver" and "n3" not in (s.choice.sender, s.choice.to)]
    assert sum(row.count("▶") + row.count("◀") for row in rows) == len(arrivals)


def test_a_hidden_kind_disappears_but_rows_of_other_arrows_stay() -> None:
    session = ended(scenario())
    everything = "\n".join(drawn(session, 66))
    hidden = Hidden(kinds=frozenset({"Ack", "sync"}))
    rows = drawn(session, 66, hidden)
    assert "Ack" in everything
    assert "Ack" not in "\n".join(rows)
    assert sum("sync" in row for row in rows) == 2, "these two send a Yes, which is not hidden"
    shown = {line.row for line, _ in lines_with_text(session, 66, hidden)}
    assert len(shown) == len(session.steps) + 1 - 5  # two Acks leave, two arrive, and the last sync sends nothing


def test_a_diagram_that_grew_step_by_step_is_the_one_that_was_built_at_once() -> None:
    session = ended(toy_session(200))
    once, slowly = Diagram(session.start), Diagram(session.start)
    once.extend(session.steps)
    for step in session.steps:
        slowly.extend([step])
    assert once.shown == slowly.shown
    assert [*map(once.line, range(len(once.shown)))] == [*map(slowly.line, range(len(once.shown)))]


def test_a_crash_with_a_torn_record_is_labelled() -> None:
    session = scenario()
    session.goto(2)
    assert session.take(Crash("p1", torn=True))
    assert "✗ crash in mid-write" in drawn(session, 100)[-1]
