"""The pictures of a visit: the rounds of real servers up to some moment, and the still that goes with a sentence."""

from dataclasses import replace
from math import inf

from consensus_lab.board.slide import Arrow, Frame, Slide
from consensus_lab.kernel.trace import SECOND
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.session import LiveSession
from consensus_lab.zookeeper.teaching.recordings.feed import Window
from consensus_lab.zookeeper.teaching.visit.servers import Servers


class Playback:
    """The rounds of some servers. It begins at the present, and plays on up to the time `until`."""

    def __init__(self, servers: Servers) -> None:
        self.servers = servers
        self.until = inf  # in seconds since 1970
        self._window: LiveSession = Window(servers.feed, "")
        self.model = BoardModel(self._window)
        self._read_until = 0.0
        self._still: Slide | None = None
        self._had_alarm = False  # whether an invariant was violated at the last still, so that it is no news

    def read(self) -> None:
        """Take over the servers' new steps, unless all up to `until` are here."""
        if self._read_until >= self.until:
            return
        self._read_until = self.servers.feed.complete_until
        self._window.grow(jumps=False)
        successor = self._window.successor()
        if successor is not None:
            self._window = successor
            self.model = BoardModel(successor)

    @property
    def rounds_due(self) -> int:
        """The number of rounds after the one in sight that began before `until`."""
        deck = self.model.deck
        last_moment = (self.until - self.servers.feed.followed.start_time) * SECOND
        return sum(deck.steps[later.numbers[0]].now <= last_moment for later in deck.rounds[self.model.at + 1 :])

    @property
    def has_arrived(self) -> bool:
        """Whether the round in sight shows the servers as they were at `until`."""
        has_all_steps = self._read_until >= self.until or not self._window.goes_on()
        return has_all_steps and not self.rounds_due

    def advance(self, rounds: int) -> None:
        self.model.show(self.model.at + rounds)
        self._still = None

    @property
    def slide(self) -> Slide:
        return self._still or self.model.slide

    def rest(self, exchange: Arrow | None) -> None:
        """Show only the servers' state, and the client's last exchange with one of them, until the next round.

        The last round is often about some late message. Its arrows and its speech would distract from the sentence.
        """
        slide = self.model.slide
        scene = slide.scene
        new_alarm = "" if self._had_alarm else scene.alarm
        self._had_alarm = bool(scene.alarm)
        scene = replace(
            scene,
            cards=tuple(card._replace(event="", is_bystander=False) for card in scene.cards),
            arrows=(exchange,) if exchange else (),
            bubble=None,
            alarm=new_alarm,
            has_old_alarm=False,
            resets=frozenset(),
        )
        before = replace(scene, arrows=(), alarm="")  # The renderer highlights what differs from the scene before.
        self._still = slide._replace(scene=scene, frame=Frame((before, scene), story=slide.frame.story))
