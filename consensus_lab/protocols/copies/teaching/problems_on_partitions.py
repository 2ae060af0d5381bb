"""Problems on CAP and BASE: what two copies do during a partition, and afterward."""

from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.problems.problem import Problem, ProblemRandom, Run, balanced
from consensus_lab.protocols.copies.cast import COPIES
from consensus_lab.protocols.copies.messages import Found, Written

_VALUES = ("red", "blue", "green", "yellow", "white", "black")
_PAUSE = 1.5
"""The seconds after each step, in which a copy can time out or send a version again."""


class _Write(NamedTuple):
    copy: str
    value: str
    is_confirmed: bool
    is_in_partition: bool


class _History:
    """A run of two copies. Each method plays one step of the problem's table."""

    def __init__(self, rng: ProblemRandom, preference: str) -> None:
        self.run = Run("copies", f"prefer={preference}, requests=none")
        self.writes: list[_Write] = []
        self.is_partitioned = False
        self._unused_values = rng.sample(_VALUES, len(_VALUES))

    def write(self, copy: str) -> None:
        value = self._unused_values.pop()
        is_confirmed = isinstance(self._call(copy, f"Write({value})"), Written)
        self.writes.append(_Write(copy, value, is_confirmed, self.is_partitioned))
        self.run.note(
            tr("A client asks {node} to write {value}.", node=copy, value=value)
        )

    def read(self, copy: str) -> str:
        """Return the value that this copy answers with, or "" if it refuses."""
        answer = self._call(copy, "Read()")
        self.run.note(tr("A client reads from {node}.", node=copy))
        return answer.version.value if isinstance(answer, Found) else ""

    def toggle_partition(self) -> None:
        self.is_partitioned = not self.is_partitioned
        if self.is_partitioned:
            self.run.do("partition left | right")
            self.run.note(tr("A partition separates the copies."))
        else:
            self.run.do("heal all")
            self.run.wait(_PAUSE)
            self.run.note(tr("The partition ends, and the copies catch up."))

    def _call(self, copy: str, request: str) -> object:
        self.run.do(f"submit {copy} {request}")
        self.run.wait(_PAUSE)
        answers = [event for node, event in self.run.world.decisions if node == copy]
        return answers[-1]

    @property
    def values(self) -> list[str]:
        """The values that clients have tried to write, in alphabetical order."""
        return sorted(write.value for write in self.writes)


# -- CAP -------------------------------------------------------------------------------


def _preference_row(preference: str) -> tuple[str, str]:
    if preference == "consistency":
        return tr("The copies prefer"), tr("consistency (CP)")
    return tr("The copies prefer"), tr("availability (AP)")


@balanced("rejected", "stale", "fresh in a partition", "connected", cases=5)
def read_in_a_partition(rng: ProblemRandom) -> Problem | None:
    """What does a partition do to this read?"""
    preference = rng.choice(("consistency", "availability", "availability"))
    history = _History(rng, preference)
    events = ["write", *rng.sample(["write"] * 3 + ["toggle"] * 2 + ["read"], 6)]
    read_index = events.index("read")
    _play(history, rng, events[:read_index])
    writes = list(history.writes)
    is_partitioned = history.is_partitioned
    if not is_partitioned and _needs_versions(writes):
        return None
    copy = rng.choice(COPIES)
    value = history.read(copy)
    _play(history, rng, events[read_index + 1 :])

    error = tr("an error")
    answer = value or error
    latest = [write.value for write in writes if write.is_confirmed][-1]
    shared = [write.value for write in writes if not write.is_in_partition][-1]
    branch, reason = _explain_read(copy, value, latest, is_partitioned=is_partitioned)
    headings, *steps = history.run.table
    return Problem(
        history.run,
        given=tr(
            "A value is stored in two copies, left and right. Consistent copies "
            "consult each other before they answer, whereas available copies answer "
            "first. Unless there is a partition, all messages arrive before the next "
            "step."
        ),
        table=[headings, _preference_row(preference), *steps],
        question=tr("What does the client that reads receive?"),
        reason=reason,
        right=[answer],
        options=[*history.values, error],
        mistakes={
            tr("A system can be consistent and available during a partition."): [
                latest
            ],
            tr("No copy can answer during a partition."): [
                error if is_partitioned else answer
            ],
            tr("In a partition, a read returns the last value that both copies had."): [
                shared if is_partitioned else answer
            ],
        },
        branches=[branch],
    )


def _play(history: _History, rng: ProblemRandom, events: list[str]) -> None:
    for event in events:
        if event == "write":
            history.write(rng.choice(COPIES))
        else:
            history.toggle_partition()


def _needs_versions(writes: list[_Write]) -> bool:
    """Whether the value after the partition depends on rules that the sheet omits.

    That is so if both sides have written, or if a rejected write may yet take effect.
    """
    writers = {write.copy for write in writes if write.is_in_partition}
    return len(writers) > 1 or not all(write.is_confirmed for write in writes)


def _explain_read(
    copy: str, value: str, latest: str, *, is_partitioned: bool
) -> tuple[str, str]:
    """Return the branch and the explanation. `latest` is the last confirmed value."""
    if not value:
        return "rejected", tr(
            "Copy {node} cannot reach the other copy to check that {value} is still "
            "current, so it rejects the read. It gives up availability.",
            node=copy,
            value=latest,
        )
    if not is_partitioned:
        return "connected", tr(
            "There is no partition during the read, so copy {node} has the latest "
            "value, {value}. Nothing has to be given up.",
            node=copy,
            value=value,
        )
    if value == latest:
        return "fresh in a partition", tr(
            "Copy {node} answers with its own value, {value}, which happens to be the "
            "latest one.",
            node=copy,
            value=value,
        )
    return "stale", tr(
        "Copy {node} has not heard of {latest}, so it answers with the stale value "
        "{value}. It gives up consistency.",
        node=copy,
        value=value,
        latest=latest,
    )


# -- BASE ------------------------------------------------------------------------------


@balanced("the latest write", "a higher number", "the name breaks a tie", cases=5)
def which_write_survives(rng: ProblemRandom) -> Problem | None:
    """On which value do the copies converge?"""
    history = _History(rng, "availability")
    shared_count = rng.randint(1, 3)
    later_count = len(_VALUES) - shared_count
    _play(history, rng, ["write"] * shared_count + ["toggle"] + ["write"] * later_count)
    if not _needs_versions(history.writes):
        return None  # Only one side has written, so there is no conflict.
    left, right = (history.run[copy].version for copy in COPIES)
    history.toggle_partition()
    [survivor] = {history.run[copy].version.value for copy in COPIES}

    latest = history.writes[-1].value
    shared = history.writes[shared_count - 1].value
    branch = "the latest write" if survivor == latest else "a higher number"
    if left.number == right.number:
        branch = "the name breaks a tie"
    latest_wins = tr("Eventually consistent copies converge on the most recent write.")
    never = tr("the copies never agree")
    return Problem(
        history.run,
        given=tr(
            "Two eventually consistent copies, left and right, start at version 0. A "
            "copy confirms each write at once, and numbers it one higher than the "
            "version that it holds. Unless there is a partition, the copies exchange "
            "their versions after each step. The higher number wins, and right wins a "
            "tie."
        ),
        table=history.run.table,
        question=tr("Which value do both copies hold in the end?"),
        reason=tr(
            "When the partition ends, left holds {left} as version {first}, and right "
            "holds {right} as version {second}. Both keep {value}, so the confirmed "
            "write of {lost} is lost.",
            left=left.value,
            first=left.number,
            right=right.value,
            second=right.number,
            value=survivor,
            lost=right.value if survivor == left.value else left.value,
        ),
        right=[survivor],
        options=[*history.values, never],
        mistakes={
            latest_wins: [latest],
            tr("Conflicting writes are rolled back when a partition ends."): [shared],
            tr("A copy never gives up a write that it has confirmed."): [never],
        },
        branches=[branch],
    )
