"""Problems on histories and linearizability.

A history is a list of six calls to one register, in the order in which they begin. Two
of them are writes ("put") and four are reads ("get"). The answers of the reads come
from a real run of two available copies, so some of them are stale. The problems number
the calls from 1.
"""

from collections.abc import Sequence
from dataclasses import replace
from itertools import combinations, permutations

from consensus_lab.check.linearizability import MODELS, Operation, judge, weaker
from consensus_lab.check.linearizability.history import Moment
from consensus_lab.language.sentences import tr
from consensus_lab.problems.problem import (
    Problem,
    ProblemRandom,
    Run,
    Table,
    asks_for_schedule,
    balanced,
    listed,
    ticked,
)
from consensus_lab.problems.schedules import MOST_RIGHT_SCHEDULES

_CLIENTS = ("c1", "c2", "c3", "c4")
_KEY = "x"
"""The checker models a key-value store, in which the register is this one key."""
_NOTHING = 0
"""The register's value before any write. Students see it as "nothing"."""
_VALUES = ("red", "blue")
"""The values of the two writes."""

# -- drawing a history -----------------------------------------------------------------


def _draw_history(
    rng: ProblemRandom, *, is_crowded: bool = False
) -> tuple[Run, list[Operation]]:
    """Make six random calls to two available copies. Return the run and the calls.

    An available copy answers without asking the other one, so its reads may be stale.
    The times at which the calls begin and end are made up for the problem's table.
    If the history `is_crowded`, it has a fourth client, and more calls overlap.
    """
    run = Run("copies", "prefer=availability, requests=none", claims="all")
    # The first call is a write, and the second write is one of the next three calls.
    verbs = ["put", *rng.sample(["put", "get", "get"], 3), "get", "get"]
    delivery_chance = 0.45
    first_value, second_value = rng.sample(_VALUES, 2)
    clients = _CLIENTS if is_crowded else _CLIENTS[:3]
    calls: list[Operation] = []
    for index, verb in enumerate(verbs):
        # Calls begin at odd times and end at even times, so no two of them just touch.
        called = 4 * index + 1
        if is_crowded:
            durations = (10, 14, 14) if verb == "put" else (4, 6, 10, 14)
            returned = 4 * index + rng.choice(durations)
        else:
            returned = 4 * index + _draw_duration(rng, verb, is_first=index == 0)
        busy_clients = {call.client for call in calls if _end_of(call) > called}
        client = rng.choice([each for each in clients if each not in busy_clients])
        copy = rng.choice(("left", "right"))

        if verb == "put":
            value = first_value if index == 0 else second_value
            run.do(f"submit {copy} Write({value})")
            call = Operation(client, verb, (_KEY, value), called, returned, answer=None)
        else:
            answer = _read_at(run, copy)
            call = Operation(client, verb, (_KEY,), called, returned, answer)
        calls.append(call)
        run.note(f"{client}: {_describe(call)}")

        # Only some of the messages between the copies arrive before the next call.
        arrivals = [move for move in run.arrivals() if rng.random() < delivery_chance]
        run.do(*arrivals)
    return run, calls


def _draw_duration(rng: ProblemRandom, verb: str, *, is_first: bool) -> int:
    """Draw roughly how long a call takes.

    A new call begins every 4 units of time, so a longer duration overlaps the next
    call.
    """
    # A value that is listed twice is drawn twice as often.
    if verb == "put" and not is_first:
        # The second write is slow, so that the calls after it overlap it.
        return rng.choice((10, 14))
    return rng.choice((4, 4, 6))


def _read_at(run: Run, copy: str) -> str | int:
    """Read the register at one copy, and return the answer."""
    run.do(f"submit {copy} Read")
    last_answer = dict(run.world.decisions)[copy]
    value: str = last_answer.version.value
    return value if value in _VALUES else _NOTHING


# -- showing a history -----------------------------------------------------------------


def _value_text(value: object) -> str:
    return "nothing" if value == _NOTHING else str(value)


def _written_value(write: Operation) -> object:
    _key, value = write.arguments
    return value


def _describe(call: Operation) -> str:
    """Write a call as students see it: ``write(red)`` or ``read() → red``."""
    if call.verb == "put":
        return f"write({_written_value(call)})"
    return f"read() → {_value_text(call.answer)}"


def _present(calls: list[Operation], *, as_case: bool = False) -> tuple[str, Table]:
    """Return the text that introduces a history, and the table of its calls.

    With `as_case`, each call takes a single cell, so that a sheet can print several
    histories side by side.
    """
    given = tr(
        "Several clients read and write a single register, whose initial value is "
        "“nothing”."
    )
    table: list[Sequence[object]] = []
    if as_case:
        given += " " + tr(
            "The numbers in brackets are the times at which a call begins and ends."
        )
        table.append((tr("Call"), ""))
        for number, call in enumerate(calls, 1):
            cell = f"{call.client} [{call.called}, {call.returned}] {_describe(call)}"
            table.append((number, cell))
    else:
        table.append(
            (tr("Call"), tr("Client"), tr("Begins at"), tr("Ends at"), tr("Operation"))
        )
        for number, call in enumerate(calls, 1):
            operation = _describe(call)
            table.append((number, call.client, call.called, call.returned, operation))
    return given, table


def _list_orders(orders: dict[str, list[int]]) -> str:
    """Write each answer with the order of calls that justifies it, if there is one.

    For example: ``red: 1, 3, 2; blue: 1, 2, 3``.
    """
    entries = [
        f"{answer}: {listed(order)}" for answer, order in orders.items() if order
    ]
    return listed(entries, "; ")


# -- judging a history -----------------------------------------------------------------


def _end_of(call: Operation) -> Moment:
    """Return when a call ends. In these histories every call does end."""
    return call.returned or 0  # `or 0` is only for the type checker


def _ends_before(call: Operation, other: Operation) -> bool:
    """Return whether `call` ends before `other` begins."""
    return _end_of(call) < other.called


def _numbered_reads(calls: list[Operation]) -> dict[int, Operation]:
    """Return the reads of a history by their numbers."""
    return {number: call for number, call in enumerate(calls, 1) if call.verb == "get"}


def _linearization(calls: Sequence[Operation]) -> list[int]:
    """Return the calls' numbers in an order that proves them linearizable.

    The list is empty if the history is not linearizable.
    """
    # The model is a key-value store in which every key begins with _NOTHING.
    verdict = judge(calls, MODELS["kv"](_NOTHING))
    register = verdict.parts[0]  # the checker judges each key by itself
    return [calls.index(call) + 1 for call in register.order]


def _is_linearizable(calls: Sequence[Operation]) -> bool:
    return bool(_linearization(calls))


def _values_allowed_by_misconceptions(
    calls: list[Operation], read: Operation
) -> dict[str, set[object]]:
    """Return three misconceptions, each with the values that it lets this read return.

    All three look only at the writes, and ignore what the other reads have returned.
    """
    # The values whose write has ended before the read begins, and those whose write
    # has begun before the read ends.
    ended_values: list[object] = [_NOTHING]
    begun_values: list[object] = [_NOTHING]
    for write in calls:
        if write.verb != "put":
            continue
        if _ends_before(write, read):
            ended_values.append(_written_value(write))
        if not _ends_before(read, write):
            begun_values.append(_written_value(write))
    # These writes have begun but not ended, so they overlap the read.
    overlapping_values = begun_values[len(ended_values) :]

    old_or_new = tr(
        "While a write is in progress, any read may return either the old or the new "
        "value."
    )
    return {
        tr("A write takes effect when it ends."): {ended_values[-1]},
        tr("A write takes effect when it begins."): {begun_values[-1]},
        old_or_new: {ended_values[-1], *overlapping_values},
    }


def _reads_blamed_by_misconceptions(calls: list[Operation]) -> dict[str, list[int]]:
    """Return each misconception with the numbers of the reads that it finds wrong."""
    blamed: dict[str, list[int]] = {}
    for number, read in _numbered_reads(calls).items():
        allowed = _values_allowed_by_misconceptions(calls, read)
        for misconception, values in allowed.items():
            wrong_reads = blamed.setdefault(misconception, [])
            if read.answer not in values:
                wrong_reads.append(number)
    return blamed


# -- is this history linearizable? -----------------------------------------------------


def _explain_violation(calls: list[Operation], *, is_sequential: bool) -> str:
    """Name a few calls that are enough to show that a history is not linearizable.

    `is_sequential` says whether the history is at least sequentially consistent. If it
    is not, the named calls show that stronger violation instead.
    """
    # Try to drop each read in turn. If the rest still violates, the read is not needed.
    needed_calls = calls
    for read in _numbered_reads(calls).values():
        rest = [call for call in needed_calls if call != read]
        if is_sequential:
            still_violates = not _is_linearizable(rest)
        else:
            still_violates = not weaker.is_sequential(tuple(rest))
        if still_violates:
            needed_calls = rest

    if is_sequential:
        order_to_keep = tr(
            "real-time order, although there is one that explains them and preserves "
            "each client's own order"
        )
    else:
        order_to_keep = tr("each client's own order")
    return tr(
        "No ordering of calls {calls} both explains the reads and preserves {kept}.",
        calls=listed(calls.index(call) + 1 for call in needed_calls),
        kept=order_to_keep,
    )


@balanced("linearizable", "only sequential", "neither", cases=4)
def is_it_linearizable(rng: ProblemRandom) -> Problem:
    """Is this history linearizable?"""
    run, calls = _draw_history(rng)
    linearizable = tr("linearizable")
    only_sequential = tr("sequentially consistent, but not linearizable")
    neither = tr("neither linearizable nor sequentially consistent")
    options = [linearizable, only_sequential, neither]

    is_sequential = weaker.is_sequential(tuple(calls))
    if_not_linearizable = only_sequential if is_sequential else neither
    order = _linearization(calls)
    if order:
        right = [linearizable]
        branch = "linearizable"
        reason = tr(
            "The following order is consistent with real time and explains every "
            "read: {order}.",
            order=listed(order),
        )
    else:
        right = [if_not_linearizable]
        branch = "only sequential" if is_sequential else "neither"
        reason = _explain_violation(calls, is_sequential=is_sequential)

    mistakes = {}
    for misconception, wrong_reads in _reads_blamed_by_misconceptions(calls).items():
        mistakes[misconception] = [if_not_linearizable if wrong_reads else linearizable]
    misconception = tr("Sequential consistency also has to preserve real-time order.")
    mistakes[misconception] = [linearizable if order else neither]

    given, table = _present(calls, as_case=True)
    question = tr("Which description fits the history?")
    return Problem(
        run,
        given=given,
        table=table,
        question=question,
        reason=reason,
        right=right,
        options=options,
        mistakes=mistakes,
        branches=[branch],
    )


# -- what may this read return? --------------------------------------------------------


def _with_answer(
    calls: list[Operation], read: Operation, answer: object
) -> list[Operation]:
    """Return the same history, except that this read has another answer."""
    return [replace(call, answer=answer) if call == read else call for call in calls]


def _age_of(values: Sequence[object], calls: list[Operation]) -> str:
    """Say whether these are the value of the later write, an older value, or both."""
    if len(values) > 1:
        return "old or new"
    _, later_write = (call for call in calls if call.verb == "put")
    return "new" if _written_value(later_write) in values else "old"


@balanced("old", "new", "old or new", cases=4)
def missing_read(rng: ProblemRandom) -> Problem | None:
    """What may this read return?"""
    run, calls = _draw_history(rng)
    # The problem hides the answer of one read. It is never the last read, so that a
    # later read can rule out some values.
    hidden_read = rng.choice([call for call in calls[:-1] if call.verb == "get"])
    if not _is_linearizable(calls):
        return None

    order_by_value = {}
    for value in (_NOTHING, *_VALUES):
        history = _with_answer(calls, hidden_read, value)
        order_by_value[_value_text(value)] = _linearization(history)
    is_allowed = {value: bool(order) for value, order in order_by_value.items()}
    right, options, may_tick_several = ticked(is_allowed)

    mistakes = {}
    allowed = _values_allowed_by_misconceptions(calls, hidden_read)
    for misconception, values in allowed.items():
        mistakes[misconception] = sorted(map(_value_text, values))

    shown_calls = _with_answer(calls, hidden_read, "?")
    given, table = _present(shown_calls, as_case=True)
    question = tr(
        "One read's result has been replaced with a question mark. Which results "
        "would make the history linearizable?"
    )
    reason = tr(
        "Only the following values allow an order of the calls that is consistent "
        "with real time and explains every read. Each is shown with such an order. "
        "{found}.",
        found=_list_orders(order_by_value),
    )
    return Problem(
        run,
        given=given,
        table=table,
        question=question,
        reason=reason,
        right=right,
        options=options,
        several=may_tick_several,
        mistakes=mistakes,
        branches=[_age_of(right, calls)],
    )


# -- in which order do the calls take effect? ------------------------------------------

_LETTERS = "ABCDEF"
"""This problem names the calls by letters, so an order is a word such as ACBDEF."""


def _spell(order: Sequence[Operation], calls: list[Operation]) -> str:
    """Write an order of a history's `calls` as a word of letters, such as ACBDEF."""
    return "".join(_LETTERS[calls.index(call)] for call in order)


def _is_nearly_sorted(letters: str) -> bool:
    """Whether two swaps of neighbors can put these letters in alphabetical order."""
    return sum(earlier > later for earlier, later in combinations(letters, 2)) <= 2


def _keeps_real_time(order: Sequence[Operation]) -> bool:
    """Return whether each call stands before all that begin after it has ended."""
    pairs = combinations(order, 2)
    return not any(_ends_before(later, earlier) for earlier, later in pairs)


def _explains_reads(order: Sequence[Operation]) -> bool:
    """Return whether each read returns the last write before it in this order."""
    # Give the calls times that do not overlap. The linearizability checker then has no
    # choice but to try exactly this order.
    one_by_one = [
        replace(call, called=2 * index, returned=2 * index + 1)
        for index, call in enumerate(order)
    ]
    return _is_linearizable(one_by_one)


def _with_letters(table: Table) -> Table:
    """Replace the numbers in the first column of a history's table by letters."""
    headings, *rows = table
    lettered = [headings]
    for letter, row in zip(_LETTERS, rows, strict=True):
        lettered.append((letter, *row[1:]))
    return lettered


def _explain_order(order: list[int], calls: list[Operation]) -> str:
    """Go through a linearization, which is given as the numbers of the calls."""
    steps = []
    for number in order:
        steps.append(f"{_LETTERS[number - 1]} {_describe(calls[number - 1])}")
    return tr(
        "The following order is consistent with real time, and each read returns the "
        "value of the most recent write before it: {order}.",
        order=listed(steps),
    )


def _outcomes(allowed_orders: list[str]) -> dict[str, str]:
    """What a student is told about a wrong order. "" stands for any forbidden one."""
    wrong_reads = tr(
        "Your order is consistent with real time, but it doesn't explain every read."
    )
    outcomes = dict.fromkeys(allowed_orders, wrong_reads)
    outcomes[""] = tr(
        "Use each call exactly once. If one call ends before another begins, it must "
        "come first."
    )
    return outcomes


def _ages_of_overlapping_reads(calls: list[Operation]) -> set[str]:
    """Say whether the reads that overlap the later write return old or new values."""
    _, later_write = (call for call in calls if call.verb == "put")
    ages = set()
    for read in _numbered_reads(calls).values():
        if not _ends_before(read, later_write) and not _ends_before(later_write, read):
            ages.add(_age_of([read.answer], calls))
    return ages


@balanced("old", "new")
@asks_for_schedule
def order_the_calls(rng: ProblemRandom) -> Problem | None:
    """In which order do these calls take effect?"""
    run, calls = _draw_history(rng, is_crowded=True)
    linearization = _linearization(calls)
    if not linearization:
        return None
    # A student who swaps a few calls at random should not hit a right order.
    example = "".join(_LETTERS[number - 1] for number in linearization)
    if _is_nearly_sorted(example) and not rng.is_warm_up:
        return None

    allowed_orders = list(filter(_keeps_real_time, permutations(calls)))
    right = [_spell(order, calls) for order in allowed_orders if _explains_reads(order)]
    if len(right) > MOST_RIGHT_SCHEDULES:
        return None
    if any(_is_nearly_sorted(order) for order in right) and not rng.is_warm_up:
        return None

    by_beginning = _spell(calls, calls)
    by_end = _spell(sorted(calls, key=_end_of), calls)
    mistakes = {
        tr("Calls take effect in the order in which they begin."): [by_beginning],
        tr("Calls take effect in the order in which they end."): [by_end],
    }
    given, numbered_table = _present(calls)
    table = _with_letters(numbered_table)
    question = tr(
        "This history is linearizable. Write all six letters in an order in which the "
        "calls could have taken effect."
    )
    reason = _explain_order(linearization, calls)
    return Problem(
        run,
        given=given,
        table=table,
        question=question,
        reason=reason,
        right=right,
        mistakes=mistakes,
        outcomes=_outcomes([_spell(order, calls) for order in allowed_orders]),
        branches=_ages_of_overlapping_reads(calls),
    )


# -- why is this history not linearizable? ---------------------------------------------


def _linearization_without(calls: list[Operation], omitted: int) -> list[int]:
    """Linearize a history without one of its calls. The others keep their numbers."""
    rest = [call for number, call in enumerate(calls, 1) if number != omitted]
    # In `rest`, the calls after the omitted one have numbers that are lower by one.
    return [
        number + 1 if number >= omitted else number for number in _linearization(rest)
    ]


def _call_name(number: int) -> str:
    return tr("call {number}", number=number)


@balanced("one read is wrong", "two reads contradict each other", cases=4)
def why_not_linearizable(rng: ProblemRandom) -> Problem | None:
    """Why is this history not linearizable?"""
    run, calls = _draw_history(rng)
    if _is_linearizable(calls):
        return None

    order_without = {}  # by the name of the read that is left out
    for number in _numbered_reads(calls):
        order_without[_call_name(number)] = _linearization_without(calls, number)
    is_culprit = {name: bool(order) for name, order in order_without.items()}
    right, options, may_tick_several = ticked(is_culprit)

    mistakes = {}
    for misconception, wrong_reads in _reads_blamed_by_misconceptions(calls).items():
        mistakes[misconception] = [_call_name(number) for number in wrong_reads]

    branch = "two reads contradict each other" if right[1:] else "one read is wrong"
    given, table = _present(calls, as_case=True)
    question = tr(
        "The history is not linearizable. Which reads are responsible? A read is "
        "responsible if removing that one read makes the history linearizable."
    )
    reason = tr(
        "If you remove any one of the following reads, the remaining calls have an "
        "order that is consistent with real time and explains their results. Each "
        "read is shown with such an order. {found}.",
        found=_list_orders(order_without),
    )
    return Problem(
        run,
        given=given,
        table=table,
        question=question,
        reason=reason,
        right=right,
        options=options,
        several=may_tick_several,
        mistakes=mistakes,
        branches=[branch],
    )
