"""What the two terminals of a lecture tell each other. If you change a field, raise `link.VERSION`."""

from dataclasses import asdict, dataclass, field, replace
from typing import Literal, NamedTuple

from consensus_lab.board.spans import Span
from consensus_lab.tui.presenting.link import Message

Paragraph = list[Span]
Expects = Literal["keys", "choice", "text"]
"""What the projector waits for: its usual keys, a choice in a menu or a dialog, or a typed text."""


class Plan(NamedTuple):
    """The minutes at which a slide is planned to begin and to end, and those of the whole lecture."""

    first: int = 0
    last: int = 0
    total: int = 0


@dataclass(frozen=True)
class Cues:
    """What the speaker's terminal shows about the moment that the projector is at."""

    slide: int
    heading: str
    status: str
    plan: Plan
    notes: list[Paragraph]
    next_title: str
    next: list[Paragraph]  # what the next click brings, or else the menu that is open
    expects: Expects = "keys"


@dataclass(frozen=True)
class FromProjector:
    cues: Cues
    handled: dict[str, int]  # for each speaker's terminal, the number of its last key that has taken effect
    clock_start: float | None  # The projector keeps it for a speaker's terminal that is closed and opened again.

    def as_message(self) -> Message:
        return {"cues": vars(self.cues), "handled": dict(self.handled), "clock_start": self.clock_start}

    @classmethod
    def read(cls, message: Message) -> FromProjector | None:
        """None if the message is damaged."""
        try:
            raw = Cues(**message["cues"])
            cues = replace(raw, plan=Plan(*raw.plan), notes=_paragraphs(raw.notes), next=_paragraphs(raw.next))
            return cls(cues, dict(message["handled"]), message["clock_start"])
        except KeyError, TypeError, ValueError:
            return None


def _paragraphs(stored: list[Paragraph]) -> list[Paragraph]:
    """JSON has turned each span into a list."""
    return [[Span(*span) for span in paragraph] for paragraph in stored]


class Keystroke(NamedTuple):
    """A key that was typed into the speaker's terminal."""

    key: str  # Textual's name for it; empty for a pasted text
    text: str | None
    at: float
    number: int = 0  # counted from 1, in the order of sending


@dataclass
class FromSpeaker:
    projector: str = ""  # the name of the projector's link. No other projector, and no later one, obeys the keys.
    keys: list[Keystroke] = field(default_factory=list)  # those that the projector has not confirmed yet
    clock_start: float | None = None

    def as_message(self) -> Message:
        return asdict(self)

    @classmethod
    def read(cls, message: Message) -> FromSpeaker | None:
        """None if the message is damaged."""
        try:
            return cls(message["projector"], [Keystroke(*key) for key in message["keys"]], message["clock_start"])
        except KeyError, TypeError:
            return None
