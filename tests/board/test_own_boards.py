"""A user's protocol gets a board without a line of code, and a mistake in its own board stops nothing."""

from dataclasses import dataclass, field
from pathlib import Path

import pytest
from click.testing import CliRunner

import consensus_lab.cli
from consensus_lab.board.style import default_board
from consensus_lab.cli import main
from consensus_lab.kernel import Cast, Process, message, upon
from consensus_lab.protocols import two_phase_commit
from consensus_lab.sim import World
from consensus_lab.sim.pickers import Seeded, play
from tests.board.test_after_faults import free

TEMPLATE = (Path(consensus_lab.cli.__file__).parent / "templates" / "protocol" / "protocol.py.txt").read_text("utf-8")
IMPORTS = "\nfrom consensus_lab.presentation.picture import *\n"


@pytest.fixture
def rounds(tmp_path):
    def printed(more=""):
        file = tmp_path / "mine.py"
        file.write_text(TEMPLATE + IMPORTS + more, encoding="utf-8")
        result = CliRunner().invoke(main, ["run", str(file), "--rounds"])
        assert result.exit_code == 0, result.output
        return result.output

    return printed


def test_without_code_there_is_a_table_of_fields_and_a_sentence_for_each_round(rounds):
    text = rounds()
    assert all(words in text for words in ("round 1 of", "voted for", "decided", "receive Stand from a client"))


def test_its_own_board_sentence_and_phase_are_used(rounds):
    text = rounds(
        "def board(view): return Board({}, Tree({('a',): Item(Chip(f'{len(view.decisions)} know'))}))\n"
        "def say(event): return f'{event.senders} {event.senders:votes|vote}.' if event.message == Vote() else None\n"
        "def phase(message): return QUIET if isinstance(message, Leader) else None\n"
    )
    assert "3 know" in text
    assert "s3 votes." in text
    assert "receive Leader" not in text


@pytest.mark.parametrize(
    ("body", "said"),
    [
        ("1 / 0", "ZeroDivisionError"),
        ("None", "must return a Board"),
        ("Board({'s1': 'up'}, Tree({}))", "must be a Chip"),
        ("Board({'s1': Chip(7)}, Tree({}))", "must be a str"),
        ("Board({'s1': Chip('up', 'mauve')}, Tree({}))", "one of the tones"),
        ("Board({}, Grid(('s1',), {}, {('s1', 1): Chip('x')}))", "is in no row and column"),
        ("Board({}, Tree({}, (Watch('s1', ('a',)),)))", "no item of the tree"),
    ],
)
def test_a_board_that_fails_is_named_beside_the_default_one(rounds, body, said):
    text = " ".join(rounds(f"def board(view): return {body}\ndef say(event): raise SystemExit\n").split())
    assert said in text
    assert "voted for" in text


def test_a_coordinator_is_not_called_a_leader_but_an_elected_server_is():
    assert "★" not in default_board(World.of(two_phase_commit.cast())).badges["coordinator"].text
    deck = free("multi-paxos", 6)
    assert default_board(deck.world(deck.last)).badges["s1"].text == "★ leader"


def test_the_whole_legend_of_a_board_is_printed_once(rounds):
    legend = "(Chip('elected', look='solid'), Chip('* has asked for votes'))"
    text = rounds(f"def board(view): return Board({{}}, Tree({{('a',): Item(Chip('x'))}}), legend={legend})\n")
    assert text.count("Legend: filled box: elected; * has asked for votes") == 1
    assert "Legend" not in rounds()


def test_the_column_of_the_disk_is_not_named_like_the_field_that_it_restores():
    @message
    class Item:
        seq: int
        value: int

    @dataclass
    class Server(Process):
        pending: list = field(default_factory=list)

        @upon(Item)
        def store(self, item, ctx):
            ctx.force(item)
            self.restore(item)

        def restore(self, item):
            self.pending.append(item)

    start = World.of(Cast("mine", {"s1": Server(), "s2": Server()}, requests=(("s1", Item(1, 7)),)))
    columns = default_board(play(start, Seeded(1))[-1].world).body.columns
    assert [column.head.text for column in columns.values()] == ["pending", "its disk holds"]
