"""Whatever a viewer does with the menus, nothing overlaps on the board, and the diagram says what the board says."""

import pytest

from consensus_lab.board.terminal import Foot, draw, draw_diagram
from consensus_lab.language.catalogue import speaking
from consensus_lab.scenarios.free.boards import free_boards
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.opening import free_session, of_performance
from tests.board.named_stories import ONE_OF_EACH_PROTOCOL
from tests.board.same_facts import Picture
from tests.board.what_if.mixes import BOARDS, Mixes
from tests.board.whole_picture import flaws

SHORT_BOARDS = [name for name in BOARDS if "storm" not in name]


class Branches(Mixes):
    """Takes the random actions of the mixes, and looks only at the pictures."""

    def of_mix(self):
        is_free = self.name in free_boards()
        session = free_session(self.performance.scenario) if is_free else of_performance(self.performance)
        session.polls.clear()
        self.model = BoardModel(session)
        self.is_right = False  # no claim about the protocol is checked here
        self.model.go(self.dice.randint(0, self.model.deck.last))
        first = self.model.at
        for _ in range(self.dice.randint(1, 3)):
            list(self.act())
            self.step_on(self.dice.randint(1, 3))
        self.model.details = self.dice.random() < 0.2
        for at in range(min(first, self.model.at), self.model.at + 1):
            self.model.show(at)
            slide = self.model.slide
            diagram = draw_diagram(slide, self.model.diagram, 80, 24, status="", count="", foot=Foot(1, 1))
            if diagram.overflow or (at > 0 and "▍" not in diagram.plain()):
                yield f"the diagram lacks a part of round {at} after {self.done}\n{diagram.plain()}\n"
            if at > 0 and not self.model.details:
                picture = Picture(self.model)
                for flaw in picture.flaws():
                    yield f"{flaw}: diagram of round {at} after {self.done}\n{picture.drawing.plain()}\n"
            for flaw in flaws(slide):
                yield f"{flaw}: round {at} after {self.done}\n{draw(slide, 80, 24).plain()}\n"


@pytest.mark.soak(
    in_ci=[*(f"{story}-en" for story in ONE_OF_EACH_PROTOCOL), "paxos-en", "zookeeper:lock-zh", "raft/normal-zh"],
    covering="each protocol, free boards and both languages",
)
@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("board", SHORT_BOARDS)
def test_every_round_of_a_random_branch_is_whole(board, language, first_seed):
    with speaking(language):
        branches = Branches(board)
        branches.play(first_seed)
    assert not branches.failures, "\n".join(branches.failures)
