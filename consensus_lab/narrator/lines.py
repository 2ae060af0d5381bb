"""The numbered lines of a report, and which of them stay if there is no room for all."""

from collections.abc import Callable, Iterable, Sequence
from enum import IntEnum
from itertools import groupby
from typing import NamedTuple

from consensus_lab.kernel.trace import SECOND
from consensus_lab.language.line_breaks import beginning, columns
from consensus_lab.language.sentences import tr
from consensus_lab.sim import WorldStep

WIDTH = 100
"""The columns of a report."""
MARGIN = 6
"""The columns before the text of a line, which hold its number."""
INDENT = 2
"""The further columns before the second line of a step."""
AT_A_GLANCE = 24
"""Steps that change no key field are told only if the whole run then takes at most this many lines."""
ON_A_SCREEN = 19
"""The most lines of a run that still leave room on a screen for the reason above them."""
KEPT_AT_THE_ENDS = 3
"""If not even the most important lines fit, this many lines still stay at the start and at the end."""
SOME_ARE_LISTED = "(This lists {count} of the {all} steps. To see all, open the trace with consensus-lab play.)"
NO_ROOM_FOR_ALL = "(Only {count} of the {all} steps fit here. To see all, open the trace with consensus-lab play.)"


class Weight(IntEnum):
    """How much a reader needs a line. The most important lines have the lowest number."""

    DECISIVE = 0  # a disputed value is written, such as one of two entries that end up at the same index of a log
    TURN = 1  # a turning point: a fault, a restart, a new leader, or the decision for a disputed value
    SOURCE = 2  # the suspected step has one of its values from this step
    MUST = 3  # a request, a write or an answer; such lines are dropped only one by one, as a last resort
    KEY = 4  # one of the `key_fields` of a process changes, or a message reaches nobody
    CHANGE = 5  # any other field changes
    PASSES_ON = 6  # the step only leads to other messages


class Line(NamedTuple):
    """A line of a report. A line without a number says what did not happen, such as that a message reached nobody."""

    place: int  # the index of its step, from 0
    weight: Weight
    text: str
    numbered: bool = True
    marked: bool = False  # whether its step is the likeliest place of the bug
    also_tells: tuple[int, ...] = ()  # the indexes of further steps that share this line

    def __str__(self) -> str:
        mark = "►" if self.marked else ""
        number = f"{self.place + 1}." if self.numbered else ""
        margin = f"{mark}{number}".rjust(MARGIN - 1)
        return f"{margin} {self.text}"


def within(lines: Sequence[Line], room: int, step_count: int) -> list[str]:
    """Choose among the lines of a run with `step_count` steps, and return at most `room` lines of text.

    If any step is missing, the first line says so.
    """
    chosen, notice = selection(lines, room, step_count)
    return [*notice, *map(str, chosen)]


def selection(lines: Sequence[Line], room: int, step_count: int) -> tuple[list[Line], list[str]]:
    """The lines that `within` chooses, and its notice about the missing steps.

    We drop whole classes of lines, beginning with the least important `Weight`. That is easier to follow than a report
    which shows some changes of fields and omits others. Only if that is not enough do we drop single lines.
    """
    lines = without_repetitions(lines)
    for least_important in (Weight.PASSES_ON, Weight.CHANGE, Weight.KEY, Weight.MUST):
        chosen = [line for line in lines if line.weight <= least_important]
        notice = _notice(chosen, step_count)
        # Lines below the weight KEY are shown only if the report then stays short enough to read at a glance.
        is_too_detailed = least_important > Weight.KEY and len(chosen) > AT_A_GLANCE
        if len(notice) + len(chosen) <= room and not is_too_detailed:
            return chosen, notice
    kept = _most_important(chosen, room - 1, ends=min(KEPT_AT_THE_ENDS, room // 3))
    return kept, _notice(kept, step_count, lacks_room=True)


def _notice(lines: Iterable[Line], step_count: int, *, lacks_room: bool = False) -> list[str]:
    """A line that says how many steps of the run these lines tell. There is none if they tell all."""
    told: set[int] = set()
    for line in lines:
        if line.numbered:
            told.update((line.place, *line.also_tells))
    count = sum(index < step_count for index in told)  # A stall may have a line for a step beyond its trace.
    if count == step_count:
        return []
    if lacks_room:
        return [" " * MARGIN + tr(NO_ROOM_FOR_ALL, count=count, all=step_count)]
    return [" " * MARGIN + tr(SOME_ARE_LISTED, count=count, all=step_count)]


def with_second_lines(
    chosen: Sequence[str], lines: Sequence[Line], spare: int, in_two_lines: Callable[[Line], Sequence[str]]
) -> list[str]:
    """Use up to `spare` further lines for the steps whose values did not fit into one, the most important first.

    `chosen` is what `within` has made of the `lines`. `in_two_lines` returns the two halves of a line's fuller text, or
    nothing if the line has lost nothing.
    """
    texts = {text: [text] for text in chosen}
    shown = [line for line in lines if str(line) in texts]
    for line in sorted(shown, key=lambda line: (not line.marked, line.weight, -line.place)):
        if spare <= 0:
            break
        halves = in_two_lines(line)
        if halves:
            first, second = halves
            texts[str(line)] = [str(line._replace(text=first)), " " * (MARGIN + INDENT) + second]
            spare -= 1
    return [row for text in chosen for row in texts[text]]


def most_telling(lines: Sequence[Line], room: int) -> list[str]:
    """Choose at most `room` lines, and return them as text, after a notice if any are missing."""
    if len(lines) <= room:
        return [str(line) for line in lines]
    kept = _most_important(lines, room - 1)  # one line is needed for the notice
    notice = tr("({count} lines omitted; the trace has every step)", count=len(lines) - len(kept))
    return [" " * MARGIN + notice, *map(str, kept)]


def _most_important(lines: Sequence[Line], count: int, ends: int = 0) -> list[Line]:
    """Choose `count` of these lines, and keep their order.

    The first and the last `ends` lines are preferred. Then come the most important lines, and among equals the latest.
    """

    def priority(index: int) -> tuple[bool, Weight, int]:
        is_in_the_middle = ends <= index < len(lines) - ends
        return is_in_the_middle, lines[index].weight, -index

    by_priority = sorted(range(len(lines)), key=priority)
    return [lines[index] for index in sorted(by_priority[: max(count, 0)])]


def up_to_the_end(lines: Iterable[Line], steps: Sequence[WorldStep], last: int) -> list[str]:
    """Choose the lines that fit on a screen: the `last` lines of the run, and the most important ones before them.

    Wherever a second or more of virtual time passes between two lines, a line such as "(3 s pass)" is inserted.
    """
    # The time after 0, 1, 2 ... steps.
    seconds_after = [0, *(step.world.now / SECOND for step in steps)]
    # This empty line is never shown. It lets the loop report the time that passes after the last real line, too.
    end_of_run = Line(len(steps) - 1, Weight.MUST, "")
    shown: list[Line] = []
    for line in [*without_repetitions(lines), end_of_run]:
        # `place` is the index of a line's step, so `place + 1` steps have been taken after it.
        previous_time = seconds_after[shown[-1].place + 1] if shown else 0
        seconds = seconds_after[line.place + 1] - previous_time
        if seconds >= 1:
            shown.append(Line(line.place, Weight.KEY, tr("({seconds} s pass)", seconds=round(seconds)), numbered=False))
        if line.text:
            shown.append(line)
    # Mark the last lines as most important, so that they are kept.
    shown[-last:] = [line._replace(weight=Weight.DECISIVE) for line in shown[-last:]]
    return most_telling(shown, ON_A_SCREEN)


def without_repetitions(lines: Iterable[Line]) -> list[Line]:
    """Merge equal lines in a row into one that counts them. A polling client repeats a request hundreds of times."""
    merged = []
    for _, group in groupby(lines, key=lambda line: (line.text, line.marked)):
        equal_lines = list(group)
        first = equal_lines[0]
        indexes = [index for line in equal_lines for index in (line.place, *line.also_tells)]
        merged.append(first._replace(text=repeated(first.text, len(equal_lines)), also_tells=tuple(indexes[1:])))
    return merged


def repeated(text: str, count: int) -> str:
    """The text, followed by how often it happened if that was more than once."""
    return tr("{what} ({count} times)", what=text, count=count) if count > 1 else text


def fitting(texts: Iterable[str], width: int = WIDTH) -> str:
    """The first of these texts that fits into the width, or else the beginning of the last."""
    text = ""
    for text in texts:
        if columns(text) <= width:
            return text
    return beginning(text, width - 1).rstrip() + "…"
