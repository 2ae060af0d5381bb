"""Puts the states of the three panels side by side: what has vanished is struck out, and long rows are abridged."""

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from itertools import groupby, zip_longest

from consensus_lab.language.sentences import tr
from consensus_lab.narrator.lines import repeated
from consensus_lab.presentation.comparison import Action, Row, outside_grid
from consensus_lab.presentation.picture import Chip

MOST_CHIPS = 6
CHIPS_BEFORE_DIFFERENCE = 2
MOST_ACTIONS = 11
MOST_DEEDS = 6
"""The limit for one step of a node, whose later effects mostly repeat its first ones."""
LONGEST_REPEATED = 24
"""A row that has not changed is drawn again only if it has at most this many characters."""
END_OF_SENTENCE = re.compile(r"(?<=\.) (?=\S)|(?<=。)")
CLASS_OF_RULE = re.compile(r"^[A-Z]\w+\.(?=[a-z])")

Chips = tuple[Chip, ...]
State = Mapping[str, Chips]


def compared_rows(
    labels: Iterable[str],
    before: State,
    after: State,
    required: State,
    marked: Collection[str],
) -> tuple[list[Row], list[Row], list[Row]]:
    """Return the rows with these labels for each of the three panels. A panel lacks the rows that its state lacks.

    A long row that has not changed is not repeated, unless it is `marked`.
    """
    rows_before: list[Row] = []
    rows_after: list[Row] = []
    rows_required: list[Row] = []
    for label in labels:
        old = before.get(label, ())
        new = after.get(label, ())
        due = required.get(label, ())
        start = _start_of_window(new, due or old)
        if old:
            rows_before.append(Row(label, _window(old, start)))
        if _is_long_and_unchanged(old, new) and label not in marked:
            rows_after.append(Row(label, unless_unchanged(old, new)))
        elif new:
            chips = _with_vanished(_window(old, start), _window(new, start), still_there=new)
            right = (due or old) if label in marked else ()
            rows_after.append(Row(label, _faded_if_in(right, chips), label in marked))
        if due:
            rows_required.append(Row(label, _faded_if_in(new, _window(due, start)), is_marked=True))
    return rows_before, rows_after, rows_required


def without_unchanged(rows: Iterable[Row], before: State, after: State, required: State) -> list[Row]:
    """Those rows of the middle panel that have changed, that are marked, or that stand beside a demand."""
    kept = []
    for row in rows:
        if row.is_marked or row.label in required or before.get(row.label) != after.get(row.label):
            kept.append(row)
    return kept


def in_grid(rows: Iterable[Row], labels: Collection[str]) -> list[Row]:
    """Put the rows with these labels into a grid, if each of their chips has a column to itself."""
    placed = []
    for row in rows:
        heads = {chip.label for chip in row.chips if chip.label}
        candidate = row._replace(is_in_grid=row.label in labels)
        placed.append(candidate if len(heads) == len(row.chips) else outside_grid(candidate))
    return placed


def unless_unchanged(old: Chips, new: Chips) -> Chips:
    """The new chips, or one word if they would only repeat a long row."""
    return (Chip(tr("unchanged"), "grey"),) if _is_long_and_unchanged(old, new) else new


def _is_long_and_unchanged(old: Chips, new: Chips) -> bool:
    return new == old and sum(len(chip.text) for chip in new) > LONGEST_REPEATED


def _faded_if_in(others: Chips, chips: Chips) -> Chips:
    """Fade the boxes that are also among the `others`, so that only a difference takes the color of the mark."""
    faded = []
    for chip in chips:
        is_agreed = chip in others and chip.tone == "ink" and chip.look == "hollow"
        faded.append(chip._replace(tone="grey") if is_agreed else chip)
    return tuple(faded)


def _start_of_window(chips: Chips, others: Chips) -> int:
    """The index from which a long row is shown: a little before its first difference, or else near its end."""
    length = max(len(chips), len(others))
    last_start = max(0, length - MOST_CHIPS)
    for index, (chip, other) in enumerate(zip_longest(chips, others)):
        if chip != other:
            return min(max(0, index - CHIPS_BEFORE_DIFFERENCE), last_start)
    return last_start


def _window(chips: Chips, start: int) -> Chips:
    """Up to MOST_CHIPS chips from this index on. Those before and after them are only counted."""
    if len(chips) <= MOST_CHIPS:
        return chips
    start = min(start, len(chips) - 1)
    end = start + MOST_CHIPS
    return (*_counted(start), *chips[start:end], *_counted(len(chips) - end))


def _counted(count: int) -> Chips:
    return (Chip(tr("({count} more)", count=count), "grey"),) if count > 0 else ()


def _with_vanished(old: Chips, new: Chips, still_there: Chips) -> Chips:
    """Add the old chips that are gone, struck out: an old value before the new one, and old items after the others."""
    places = {_place_of(chip) for chip in still_there}
    vanished = []
    for chip in old:
        is_filler = chip.tone == "grey" and chip.look == "plain"  # such as the word "empty"
        if not is_filler and _place_of(chip) not in places:
            vanished.append(chip._replace(look="gone"))
    is_single_value = len(old) == 1 and not old[0].label  # An entry of a log has its index as its label.
    return (*vanished, *new) if is_single_value else (*new, *vanished)


def _place_of(chip: Chip) -> str:
    """What identifies an item while its value changes: its index in a log, its key in a dict, or else its text."""
    return chip.label or chip.text.partition(": ")[0]


def first_sentence(text: str) -> str:
    """The sentence of a verdict that says what happened. A rule is named without its class, to save room."""
    sentence = END_OF_SENTENCE.split(text, maxsplit=1)[0]
    return CLASS_OF_RULE.sub("", sentence)


def point_of_failure() -> Action:
    """Mark where a test fails, if no deed or field is to blame. The verdict above the picture says why it fails."""
    return Action("does", tr("the test fails here"), is_marked=True)


def abridged(actions: Sequence[Action]) -> tuple[Action, ...]:
    """At most MOST_DEEDS actions in their order, and a note on the rest. Marked ones are the last to be dropped."""
    if len(actions) <= MOST_DEEDS:
        return tuple(actions)
    by_importance = sorted(range(len(actions)), key=lambda index: not actions[index].is_marked)
    kept = [actions[index] for index in sorted(by_importance[: MOST_DEEDS - 1])]
    return (*kept, _note_on_rest(len(actions) - len(kept)))


def without_repeats(actions: Sequence[Action]) -> tuple[Action, ...]:
    """Merge equal actions in a row into one that counts them."""
    merged = []
    for action, repeats in groupby(actions):
        merged.append(action._replace(text=repeated(action.text, len(list(repeats)))))
    return tuple(merged)


def without_middle(actions: Sequence[Action]) -> tuple[Action, ...]:
    """Shorten a stretch of a run to its first and its last actions. Equal actions in a row are counted."""
    merged = without_repeats(actions)
    if len(merged) <= MOST_ACTIONS:
        return merged
    first = merged[: MOST_ACTIONS // 3]
    last = merged[len(first) + 1 - MOST_ACTIONS :]
    return (*first, _note_on_rest(len(merged) - len(first) - len(last)), *last)


def _note_on_rest(count: int) -> Action:
    return Action("note", tr("({count} more)", count=count))
