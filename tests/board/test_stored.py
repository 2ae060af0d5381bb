"""The board of somebody's own protocol finds the log without help, and tells the disk from the memory."""

from dataclasses import dataclass, field

import pytest

from consensus_lab.board.style import default_board
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.kernel import Cast, Process, message, upon
from consensus_lab.protocols.replicated_log import cast, messages
from consensus_lab.protocols.replicated_log.board import board
from consensus_lab.scenarios.targets import scenario_of
from consensus_lab.sim import Crash, Submit, Sync, World
from consensus_lab.sim.pickers import Seeded, play


@message
class Entry:
    term: int
    value: str


@dataclass
class Keeper(Process):
    key_fields = ("peers",)
    peers: tuple = ("a", "b")
    notes: list = field(default_factory=lambda: [None])

    @upon(Entry)
    def keep(self, entry, ctx):
        ctx.force(entry)
        self.restore(entry)

    def restore(self, entry):
        self.notes.append(entry)


def stored_after(*choices):
    world = World.of(Cast("keepers", {"a": Keeper(), "b": Keeper()}))
    for choice in (Submit("a", Entry(1, "x")), Sync("a"), *choices):
        world = world.take(choice)
    grid = default_board(world).body
    last = max(grid.columns)
    return [chip.text for (_, at), chip in grid.cells.items() if at == last], grid.columns[last].foot.text


def test_a_server_that_lags_does_not_differ_and_one_that_is_down_keeps_its_disk():
    assert stored_after() == stored_after(Crash("a")) == (["[1] 1 x"], "")


def test_another_entry_at_the_same_index_is_marked_and_says_writing_until_it_is_on_disk():
    assert stored_after(Submit("b", Entry(2, "y"))) == (["[1] 1 x", "[1] 2 y (writing)"], "differ")
    assert stored_after(Submit("b", Entry(2, "y")), Sync("b")) == (["[1] 1 x", "[1] 2 y"], "differ")


@pytest.mark.soak(in_ci=["solution_raft.py"], covering="one design with snapshots")
@pytest.mark.parametrize("file", ["solution.py", "solution_raft.py"])
def test_stored_entries_label_their_deliveries_also_behind_a_snapshot(file):
    processes = scenario_of(f"{find_lesson('21').folder / file}:Server").cast.processes
    log = cast(3, 5, server=type(processes["s1"]).__bases__[1], compact_every=2)
    behind_a_snapshot = 0
    for step in play(World.of(log), Seeded(1), steps=500):
        grid = board(step.world).body
        assert not any(column.foot.text for column in grid.columns.values())
        for (row, _), chip in grid.cells.items():
            if chip.label and "snapshot" not in (chip.label, chip.text):
                assert chip.label.endswith(chip.text.replace("None", "∅"))
                behind_a_snapshot += grid.cells[row, 1].label == "snapshot"
    assert behind_a_snapshot


class Shelf:
    def __init__(self):
        self.items = []

    def add(self, command):
        self.items.append((1, command))


class Scroll(Shelf):
    def __init__(self):
        self.items = ""

    def add(self, command):
        self.items += command.decode()


@pytest.mark.parametrize(("kind", "drawn"), [(Shelf, "1 a1"), (Scroll, "")])
def test_a_log_in_a_class_of_its_own_is_drawn_or_else_the_board_says_that_it_cannot(kind, drawn):
    @dataclass
    class Server(Process):
        me: str
        servers: tuple
        log: Shelf = field(default_factory=kind)

        @upon(messages.Submit)
        def order(self, submit, ctx):
            ctx.force(submit)
            self.restore(submit)
            ctx.decide(messages.Deliver(1, submit.command))

        def restore(self, submit):
            self.log.add(submit.command)

    shown = board(World.of(cast(server=Server)).take(Submit("s1", messages.Submit(b"a1"))).take(Sync("s1")))
    assert shown.body.cells["s1", 1].label == drawn
    assert ("Cannot draw the logs" in shown.note.text) == (not drawn)
