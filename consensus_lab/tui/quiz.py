"""The votes of a class on a question of a story, and how they are typed and shown. Both views use this."""

from dataclasses import dataclass, field

from consensus_lab.language.line_breaks import columns, padded
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.narration import Poll

FULL_BAR_WIDTH = 20
"""The width of the bar of an answer that has all votes."""
MOST_TYPED = 45
"""The most characters that `Votes.typed_totals` takes."""
VOTING_KEYS = "0,1,2,3,4,5,6,7,8,9,n,space,comma,backspace,enter,escape"


@dataclass
class Votes:
    """The votes on one question, which a teacher enters in either of two ways.

    A digit is one vote for the answer with that number. After the key `n`, the digits are numbers of votes instead:
    "12 3" gives twelve votes to the first answer, and three to the second.
    """

    poll: Poll
    single_votes: list[int] = field(default_factory=list)  # for each vote by one digit, the index of its answer
    typed_totals: str = ""  # the number of votes for each answer as it was typed, such as "12 3"
    typing: bool = False  # whether digits go into `typed_totals`
    revealed: bool = False  # whether the right answer has been shown

    @property
    def counts(self) -> list[int]:
        """The number of votes for each answer."""
        typed_counts = [int(number) for number in self.typed_totals.split()]
        counts = []
        for index in range(len(self.poll.answers)):
            typed_count = typed_counts[index] if index < len(typed_counts) else 0
            counts.append(typed_count + self.single_votes.count(index))
        return counts

    def press(self, key: str) -> bool:
        """Take one of `VOTING_KEYS`. Return False if it means nothing here, so that the caller can use it."""
        if self.typing:
            self._type(key)
        elif key == "n":
            self.typing = True
            self.typed_totals = ""
            self.single_votes = []
        elif key == "backspace":
            if self.single_votes:
                self.single_votes.pop()
        elif key.isdecimal():
            if 1 <= int(key) <= len(self.poll.answers):
                self.single_votes.append(int(key) - 1)
        else:
            return False
        return True

    def _type(self, key: str) -> None:
        """Handle a key while totals are typed. Enter, Space or a comma ends a number; the last number ends typing."""
        is_inside_number = self.typed_totals[-1:].isdecimal()
        if key.isdecimal():
            self.typed_totals = (self.typed_totals + key)[:MOST_TYPED]
        elif key == "backspace":
            self.typed_totals = self.typed_totals[:-1]
        elif key == "escape" or (key == "enter" and not is_inside_number):
            self.typing = False
        elif is_inside_number:
            # This key ends a number. Typing goes on only if some answer has no number yet.
            self.typing = len(self.typed_totals.split()) < len(self.poll.answers)
            self.typed_totals += " "

    def answers(self, width: int | None = None) -> list[str]:
        """A line for each answer with its votes. If this width has room for them, the lines also get aligned bars."""
        labels = [f"{number}  {translated(answer)}" for number, answer in enumerate(self.poll.answers, 1)]
        counts = self.counts
        if not any(counts) and not self.typing:
            return labels
        count_texts = self._count_texts()
        label_width = max(map(columns, labels))
        count_width = max(map(len, count_texts))
        width_without_bar = label_width + count_width + 3  # 3 for the spaces between the three parts
        if width is None or width < width_without_bar:
            return [f"{label}: {count_text}" for label, count_text in zip(labels, count_texts, strict=True)]

        full_bar = min(FULL_BAR_WIDTH, width - width_without_bar)
        total = max(sum(counts), 1)
        lines = []
        for label, count_text, count in zip(labels, count_texts, counts, strict=True):
            bar = "█" * round(full_bar * count / total)
            lines.append(f"{padded(label, label_width)}  {count_text:>{count_width}} {bar}".rstrip())
        return lines

    def _count_texts(self) -> list[str]:
        """The number of votes for each answer as text. The one that is being typed ends with a cursor."""
        # The totals are typed as in "12 3", so the number of spaces is the index of the answer that is being typed.
        typed_index = self.typed_totals.count(" ") if self.typing else None
        texts = []
        for index, count in enumerate(self.counts):
            if index != typed_index:
                texts.append(str(count))
            elif count:
                texts.append(f"{count}_")
            else:
                texts.append("_")
        return texts

    @property
    def hint(self) -> str:
        """A line that explains the keys."""
        if self.typing:
            return tr("Type the number of votes for each answer, and ⏎ after each.")
        return tr("1-{answers} one vote   n type the numbers of votes   → go on", answers=len(self.poll.answers))

    @property
    def verdict(self) -> str:
        """The right answer, and how many voted for it."""
        answer = translated(self.poll.answers[self.poll.right])
        counts = self.counts
        if not any(counts):
            return tr("✓ The answer: {answer}", answer=answer)
        right_votes = counts[self.poll.right]
        return tr("✓ The answer: {answer} (votes: {right} of {all})", answer=answer, right=right_votes, all=sum(counts))
