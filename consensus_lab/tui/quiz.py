"""The votes of a class on a question of a story, and how they are typed and shown. Both views use this."""

from __future__ import annotations

from dataclasses import dataclass, field

from consensus_lab.language.line_breaks import columns, padded
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.narration import Poll

BAR = 20
"""The width of a bar for all votes."""
MOST_TYPED = 45
VOTING_KEYS = "0,1,2,3,4,5,6,7,8,9,n,space,comma,backspace,enter,escape"


@dataclass
class Votes:
    """The votes on one question. A digit is one vote for that answer; after `n` the digits are numbers of votes."""

    poll: Poll
    single: list[int] = field(default_factory=list)  # the answers that got one vote each, in order
    numbers: str = ""  # as typed: the votes for each answer, with blanks between them
    typing: bool = False
    revealed: bool = False

    @property
    def counts(self) -> list[int]:
        """The votes for each answer."""
        typed = dict(enumerate(map(int, self.numbers.split())))
        return [typed.get(place, 0) + self.single.count(place) for place in range(len(self.poll.answers))]

    def press(self, key: str) -> bool:
        """Take one of `VOTING_KEYS`. False if it means nothing here, so that it may mean to go on, or to close."""
        if self.typing:
            self._type(key)
        elif key == "n":
            self.typing, self.numbers, self.single = True, "", []
        elif key == "backspace":
            del self.single[-1:]
        elif key.isdecimal():
            self.single += [int(key) - 1] * (0 < int(key) <= len(self.poll.answers))
        else:
            return False
        return True

    def _type(self, key: str) -> None:
        """Enter after each number works as well as a blank. After the last number both end the typing."""
        if key.isdecimal():
            self.numbers = (self.numbers + key)[:MOST_TYPED]
        elif key == "backspace":
            self.numbers = self.numbers[:-1]
        elif key == "escape" or (key == "enter" and not self.numbers[-1:].isdecimal()):
            self.typing = False
        elif self.numbers[-1:].isdecimal():
            self.typing = len(self.numbers.split()) < len(self.poll.answers)
            self.numbers += " "

    def answers(self, width: int | None = None) -> list[str]:
        """Each answer with its votes. With a width, the bars begin in one column, if there is room for that."""
        texts = [f"{place}  {translated(answer)}" for place, answer in enumerate(self.poll.answers, 1)]
        counts, typed_at = self.counts, self.numbers.count(" ") if self.typing else None
        if not (any(counts) or self.typing):
            return texts
        numbers = [f"{count or ''}_" if place == typed_at else f"{count}" for place, count in enumerate(counts)]
        widest, digits = max(map(columns, texts)), max(map(len, numbers))
        room = -1 if width is None else min(BAR, width - widest - digits - 3)
        if room < 0:
            return [f"{text}: {number}" for text, number in zip(texts, numbers, strict=True)]
        bars = ("█" * round(room * count / max(sum(counts), 1)) for count in counts)
        rows = zip(texts, numbers, bars, strict=True)
        return [f"{padded(text, widest)}  {number:>{digits}} {bar}".rstrip() for text, number, bar in rows]

    @property
    def hint(self) -> str:
        """The keys."""
        if self.typing:
            return tr("Type the number of votes for each answer, and ⏎ after each.")
        return tr("1-{answers} one vote   n type the numbers of votes   → go on", answers=len(self.poll.answers))

    @property
    def verdict(self) -> str:
        """The right answer, and how many gave it."""
        answer, counts = translated(self.poll.answers[self.poll.right]), self.counts
        if not any(counts):
            return tr("✓ The answer: {answer}", answer=answer)
        right, votes = counts[self.poll.right], sum(counts)
        return tr("✓ The answer: {answer} (votes: {right} of {all})", answer=answer, right=right, all=votes)
