"""The table of costs. Each variant of a protocol is played, and its trace is checked against the textbook's formula."""

from collections.abc import Callable, Iterable, Sequence
from fractions import Fraction
from functools import partial
from itertools import zip_longest
from math import lcm
from typing import NamedTuple

from consensus_lab.board.rules_card import Table
from consensus_lab.kernel import Cast, Cost
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr, translated
from consensus_lab.plugins.catalogue import protocol
from consensus_lab.scenarios.costs import deepest, measure, measure_since, settled
from consensus_lab.scenarios.free.typed import sole_receiver
from consensus_lab.sim import Submit, World
from consensus_lab.sim.conditions import IN_STEP
from consensus_lab.sim.pickers import Rounds, Seeded, play
from consensus_lab.user_code.user_files import suggest

SIZES = (2, 3, 5)  # the numbers of nodes that are played: two determine a linear formula, and the third confirms it
MORE_SIZES = (2, 3, 4, 5, 7)  # the same for a cubic formula
HEADINGS = ("Messages", "Forced writes", "Message delays until all have decided", "Round trips until completion")
EPOCH = "a new epoch, all logs being equal"


class Cell(NamedTuple):
    """One cost of one variant."""

    formula: str  # in the number of nodes n, as Markdown
    measured: Sequence[int]  # for each number of nodes that was played


Row = list[Cell]
"""The costs of one variant, in the order of `HEADINGS`."""


def prices(name: str) -> dict[str, dict[str, Row]]:
    """Measure a protocol's tables of costs. Returns each table by its caption, and in it each row by its variant.

    The functions that the protocol's package offers tell what it has a price for: a decision, an election, a request,
    or a transaction. Raises BadInput if it has none of these, or if a trace contradicts its formula.
    """
    package = protocol(name)
    # A protocol with a single decision, such as Paxos. `LEARNING` names its variants: how the learners find out.
    if hasattr(package, "one_decision_cost"):
        rows = _measure_rows(package.LEARNING, package.one_decision_cost, package.one_decision, played)
        # A protocol with only one table needs no caption.
        return {"": rows}
    if hasattr(package, "one_election"):
        formulas = package.ELECTIONS  # for each variant, its cost as a function of the number of servers
        rows = _measure_rows(
            formulas,
            formula=lambda variant, size: formulas[variant](size),
            make_cast=package.one_election,
            cost_of=elected,
            sizes=MORE_SIZES,
        )
        return {"": rows}
    if hasattr(package, "one_request"):
        return {"": _request_rows(name)}
    if hasattr(package, "commit_cost"):
        return _transaction_tables(name)
    raise BadInput(tr("{name} has no table of costs", name=name))


def _request_rows(name: str) -> dict[str, Row]:
    """A row for each kind of request to a service, and one for the start of an epoch if the protocol has epochs."""
    package = protocol(name)
    rows = _measure_rows(
        package.REQUESTS,
        formula=lambda variant, size: package.REQUESTS[variant](size),
        make_cast=package.one_request,
        cost_of=asked,
    )
    if hasattr(package, "one_epoch"):
        rows |= _measure_rows(
            [EPOCH],
            formula=lambda _, size: package.epoch_cost(size),
            make_cast=lambda _, size: package.one_epoch(size),
            cost_of=partial(epoch_begun, package.has_elected),
        )
    return rows


def _transaction_tables(name: str) -> dict[str, dict[str, Row]]:
    """A commit protocol has two tables: one for a transaction that commits, and one for a transaction that aborts."""
    package = protocol(name)
    commit_rows = _measure_rows(
        package.VARIANTS,
        formula=package.commit_cost,
        make_cast=lambda variant, size: package.cast(size, variant=variant),
        cost_of=played,
    )
    abort_rows = _measure_rows(
        package.VARIANTS,
        formula=package.abort_cost,
        make_cast=lambda variant, size: package.cast(size, variant=variant, unwilling=(f"p{size}",)),
        cost_of=played,
    )
    return {tr("All vote yes"): commit_rows, tr("One of the *n* participants votes no"): abort_rows}


def _measure_rows(
    variants: Iterable[str],
    formula: Callable[[str, int], Cost],
    make_cast: Callable[[str, int], Cast],
    cost_of: Callable[[Cast], Cost],
    sizes: Sequence[int] = SIZES,
) -> dict[str, Row]:
    """Play each variant with each number of nodes. Raises BadInput if a cost differs from its `formula`."""
    rows: dict[str, Row] = {}
    for variant in variants:
        expected = [formula(variant, size) for size in sizes]
        measured = [cost_of(make_cast(variant, size)) for size in sizes]
        if expected != measured:
            raise BadInput(f"{variant}: traces cost {measured}, but the formula says {expected}")
        for column in range(len(HEADINGS)):
            figures = [cost[column] for cost in measured]
            rows.setdefault(variant, []).append(_cell_for(sizes, figures))
    return rows


def _cell_for(sizes: Sequence[int], figures: Sequence[int]) -> Cell:
    """Derive the formula that the table prints from the figures that were measured for these sizes."""
    coefficients = polynomial(list(zip(sizes, figures, strict=True)))
    # Some polynomial with k coefficients passes through any k points, so it would prove nothing. We demand one with
    # fewer coefficients, because then at least one measurement confirms the formula.
    if len(coefficients) >= len(sizes):
        raise BadInput(f"{figures} for {sizes} participants is no formula that fewer of them would not give")
    return Cell(formula=written(coefficients), measured=figures)


def cost_table(name: str) -> str:
    """A protocol's tables of costs as Markdown, for its chapter."""
    lines = []
    tables = prices(name)  # runs the protocol, and measures the costs
    for caption, rows in tables.items():
        if caption:
            lines += ["", f"**{caption}**", ""]
        headings = _column_headings()
        lines.append(f"| {' | '.join(headings)} |")
        lines.append("|---" * len(headings) + "|")
        for variant, cells in rows.items():
            texts = [_cell_markdown(cell) for cell in cells]
            lines.append(f"| {translated(variant)} | {' | '.join(texts)} |")
    return "\n".join(lines).strip()


def _cell_markdown(cell: Cell) -> str:
    figures = ", ".join(map(str, cell.measured))
    return f"**{cell.formula}** <small>({figures})</small>"


def cost_slide(name: str, wanted: Sequence[str]) -> Table:
    """The table of formulas for a lecture's slide. A commit protocol has two tables, and we use the one for a commit.

    The slide has a row for each variant in `wanted`, or for all variants if `wanted` is empty.
    """
    tables = prices(name)
    caption = next(iter(tables))
    rows = {}
    for variant, cells in tables[caption].items():
        formulas = [cell.formula for cell in cells]
        rows[variant] = (translated(variant), *formulas)
    unknown = next((variant for variant in wanted if variant not in rows), "")
    if unknown:
        raise BadInput(tr("this table has no row '{row}'; {rows}", row=unknown, rows=suggest(unknown, list(rows))))
    shown_variants = wanted or list(rows)
    return Table(caption, [rows[variant] for variant in shown_variants], _column_headings())


def _column_headings() -> tuple[str, ...]:
    return tr("Variant"), *map(tr, HEADINGS)


# -- what is measured --------------------------------------------------------------------------------------------------
# Each function simulates a cast, and returns the cost of that run. `_measure_rows` takes one of them as `cost_of`.


def played(cast: Cast) -> Cost:
    """Run the cast without faults until nothing more can happen, and return the cost of its one transaction or
    decision.
    """
    trace = play(World.of(cast), Rounds(), until=lambda world: world.quiet)
    return measure(trace)


def asked(cast: Cast) -> Cost:
    """The cost of the cast's first request, if it is submitted after the servers have elected a leader."""
    receiver, request = cast.requests[0]
    start = settled(cast)
    leader = sole_receiver(start)  # None unless the protocol accepts requests only at its leader
    submission = start.step(Submit(leader or receiver, request))
    later_steps = play(submission.world, Rounds(), until=lambda world: world.at_rest)
    return measure([submission, *later_steps])


def elected(cast: Cast) -> Cost:
    """The cost of an election: from the start of the servers until no message is in flight and only timers are left."""
    start = World.of(cast)
    trace = play(start, Rounds(), until=lambda world: world.at_rest)
    cost = measure(trace)
    sent_at_start = len(start.network.flight)  # no step has sent these, so `measure` has not counted them
    return cost._replace(messages=sent_at_start + cost.messages, delays=deepest(trace[-1].world))


def epoch_begun(has_elected: Callable[..., bool], cast: Cast) -> Cost:
    """The cost of starting an epoch, which is all that the servers do after their election."""
    # With IN_STEP, all messages take equally long, so that none overtakes another.
    trace = play(World.of(cast), Seeded(1, IN_STEP))
    return measure_since(has_elected, trace)


# -- polynomials -------------------------------------------------------------------------------------------------------
# The formula in a table is the simplest polynomial in n that passes through the measured points.

POWERS = ("", "*n*", "*n*²", "*n*³")

Polynomial = list[Fraction]
"""The coefficients, beginning with the constant term: [1, 4] is 4n + 1."""


def polynomial(points: Sequence[tuple[int, int]]) -> Polynomial:
    """The polynomial of least degree through these points, by Newton's interpolation. Its last coefficient is not 0."""
    result = [Fraction(0)]  # passes through all points so far
    basis = [Fraction(1)]  # is 0 at all points so far, so adding a multiple of it leaves those points alone
    for x, y in points:
        factor = (y - _value_at(result, x)) / _value_at(basis, x)
        result = _plus_multiple(result, factor, basis)
        # Multiply the basis by (n - x). Shifting the coefficients by one place multiplies it by n.
        basis_times_n = [Fraction(0), *basis]
        basis = _plus_multiple(basis_times_n, Fraction(-x), basis)
    while result and result[-1] == 0:
        result.pop()
    return result


def _value_at(coefficients: Polynomial, x: int) -> Fraction:
    terms = [coefficient * x**power for power, coefficient in enumerate(coefficients)]
    return sum(terms, Fraction(0))


def _plus_multiple(first: Polynomial, factor: Fraction, second: Polynomial) -> Polynomial:
    """The polynomial ``first + factor * second``."""
    return [a + factor * b for a, b in zip_longest(first, second, fillvalue=Fraction(0))]


def written(coefficients: Polynomial) -> str:
    """A polynomial as Markdown, such as 4*n* + 1 or (*n*³ − *n*) / 2."""
    denominator = lcm(*(coefficient.denominator for coefficient in coefficients))
    terms = []
    for power in reversed(range(len(coefficients))):
        numerator = int(coefficients[power] * denominator)
        if numerator == 0:
            continue
        sign = "+" if numerator > 0 else "−"
        factor = "" if abs(numerator) == 1 and power > 0 else str(abs(numerator))
        # `POWERS[power]` is the Markdown for that power of n, and empty for the constant term.
        terms.append(f"{sign} {factor}{POWERS[power]}")
    text = " ".join(terms).removeprefix("+ ") or "0"
    return text if denominator == 1 else f"({text}) / {denominator}"
