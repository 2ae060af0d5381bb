"""Counts what a student's rules were put through, and says so when a lesson is finished.

Each check adds to `tally` what it has really played. The pytest plugin empties the tally before a test, and logs it
with the result. A check that counts nothing, such as a teacher's own, is missing from the summary, so the summary never
claims more than was tested. A subject whose judges count other things supplies its own sentences, through the function
that its descriptor names under the key `judged`.
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from consensus_lab.language.sentences import counted, tr
from consensus_lab.plugins.descriptor import load_from_each

tally: Counter[str] = Counter()
"""What the running test has played so far, such as {"seeds": 200, "crashes": 31}."""


@dataclass
class Notes:
    """What the running test has to say besides its verdict. The pytest plugin clears and logs it with the tally."""

    remarks: list[str] = field(default_factory=list)  # sentences to show if it passes, such as its measured costs
    warnings: list[str] = field(default_factory=list)  # sentences for `Report.warnings`, if it passes
    is_cut_short: bool = False  # whether something has ended it before it had made all its checks

    def clear(self) -> None:
        self.remarks.clear()
        self.warnings.clear()
        self.is_cut_short = False


notes = Notes()


def summed(counts: Iterable[Mapping[str, int]]) -> Counter[str]:
    """Add up the counts of several tests or exercises."""
    total: Counter[str] = Counter()
    for part in counts:
        total += Counter(part)
    return total


def survived(counts: Counter[str]) -> str:
    """Turn counts such as {"seeds": 200} into "Your rules have survived 200 random runs." Empty for no counts."""
    trials = {
        "cases": counted(counts["cases"], "generated case"),
        "scripts": tr("{count} story" if counts["scripts"] == 1 else "{count} stories", count=counts["scripts"]),
        "seeds": counted(counts["seeds"], "random run"),
        "crash points": counted(counts["crash points"], "crash point"),
        "games": tr("an adversary in {runs}", runs=counted(counts["games"], "run")),
        "searches": tr("every schedule of {casts}", casts=counted(counts["searches"], "small cast")),
    }
    faults = {
        "crashes": counted(counts["crashes"], "crashed node"),
        "messages": counted(counts["messages"], "lost message"),
        "requests": counted(counts["requests"], "lost request"),
        "answers": counted(counts["answers"], "lost answer"),
        "sessions": counted(counts["sessions"], "expired session"),
    }
    survived_trials = listed([phrase for key, phrase in trials.items() if counts[key]])
    survived_faults = listed([phrase for key, phrase in faults.items() if counts[key]])
    sentences: list[str] = []
    if survived_trials:
        sentences.append(tr("Your rules have survived {trials}.", trials=survived_trials))
    if survived_faults:
        sentences.append(tr("The faults included {faults}.", faults=survived_faults))
    # A subject, such as ZooKeeper, may name a function that words its own counts.
    # `subject.judged` is that name, `subject.function` imports the function, and `load_from_each` joins the results.
    sentences += load_from_each(lambda subject: subject.function(subject.judged)(counts) if subject.judged else ())
    text = " ".join(sentence for sentence in sentences if sentence)
    return text.replace("。 ", "。")  # Chinese has no space between sentences.


def listed(parts: list[str]) -> str:
    """Join the parts as ``a, b and c``, in the student's language."""
    if len(parts) < 2:
        return "".join(parts)
    return tr("{others} and {last}", others=tr(", ").join(parts[:-1]), last=parts[-1])
