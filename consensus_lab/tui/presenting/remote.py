"""The model of the speaker's terminal: a remote control that follows a projector, and passes keys on to it."""

from collections import deque

from consensus_lab.tui.presenting.link import Link
from consensus_lab.tui.presenting.messages import Cues, FromProjector, FromSpeaker, Keystroke

SCROLLING = {"up": -1, "down": 1}
LEAVING = ("q", "Q", "ｑ")
HELP = ("question_mark", "？")
OWN_KEYS = (*SCROLLING, *LEAVING, *HELP, "f1")
"""These act in the speaker's terminal, unless a menu or a line of text on the projector needs them."""


class Remote:
    def __init__(self, link: Link) -> None:
        self.link = link
        self.cues: Cues | None = None  # They stay in sight when the projector's terminal is closed.
        self.scrolled = 0
        self.shows_help = False
        self.wants_to_leave = False
        self._state = FromSpeaker()
        self._typed: deque[Keystroke] = deque()  # the keys that are neither sent nor used here yet
        self._sent_count = 0

    @property
    def is_connected(self) -> bool:
        return bool(self._state.projector)

    @property
    def seconds(self) -> int:
        """The time on the clock, which starts when the first projector is found."""
        start = self._state.clock_start
        return 0 if start is None else max(int(self.link.now() - start), 0)

    def restart_clock(self) -> None:
        self._state.clock_start = self.link.now()

    def press(self, key: str, text: str | None) -> None:
        self._typed.append(Keystroke(key, text, self.link.now()))
        self.poll()

    def poll(self) -> None:
        """Read the projector's news, and send ours."""
        self._follow_projector()
        while self._typed and not self.wants_to_leave:
            if _name_of(self._typed[0]) in OWN_KEYS and self._state.keys:
                break  # An earlier key may open a menu, and then this one belongs to that menu.
            self._use(self._typed.popleft())
        self.link.send(self._state.as_message())

    def _follow_projector(self) -> None:
        """If the lecture is open twice, we follow the terminal that was opened last."""
        messages = self.link.receive()
        name = max(messages, default="")
        news = FromProjector.read(messages[name]) if name else None
        state = self._state
        if news is None or name != state.projector:
            # These keys were meant for a picture that is gone.
            state.keys = []
            self._typed = deque(keystroke for keystroke in self._typed if _name_of(keystroke) in OWN_KEYS)
            state.projector = name if news else ""
        if news is None:
            return
        handled = news.handled.get(self.link.name, 0)
        state.keys = [keystroke for keystroke in state.keys if keystroke.number > handled]
        if state.clock_start is None:
            state.clock_start = news.clock_start or self.link.now()
        if self.cues is None or self.cues.slide != news.cues.slide:
            self.scrolled = 0
        self.cues = news.cues

    def _use(self, keystroke: Keystroke) -> None:
        key = _name_of(keystroke)
        expects = self.cues.expects if self.cues and self.is_connected else "keys"
        closes_help = self.shows_help and key in (*HELP, *LEAVING, "f1", "escape")
        if closes_help:
            self.shows_help = False
        elif key in SCROLLING and expects == "keys":
            self.scrolled += SCROLLING[key]
        elif key in LEAVING and expects != "text":
            self.wants_to_leave = True
        elif key in (*HELP, "f1") and expects != "text":
            self.shows_help = True
            self.scrolled = 0
        elif self.is_connected:
            self.shows_help = False
            self._sent_count += 1
            self._state.keys.append(keystroke._replace(number=self._sent_count))


def _name_of(keystroke: Keystroke) -> str:
    """The signs of a Chinese input method are known by their characters, and all other keys by Textual's names."""
    is_wide_sign = keystroke.key and keystroke.text and not keystroke.text.isascii()
    return str(keystroke.text) if is_wide_sign else keystroke.key
