"""Two lectures write their costs as plain tables, so that they can compare or sum. Runs must give the same figures."""

from consensus_lab.board.costs import cost_slide
from consensus_lab.board.lectures.reading import load_lecture
from consensus_lab.board.rules_card import plain
from consensus_lab.language.catalogue import speaking


def figures(name):
    """The rows of the lecture's table of costs, without their first cells."""
    tables = (table for part in load_lecture(name).parts if part.kind == "table" for table in part.tables)
    rows = ([[plain(cell).lower() for cell in row[1:]] for row in table.rows] for table in tables)
    return next(each for each in rows if any("2n + 1" in row for row in each))


def measured(protocol, variant):
    return [*map(plain, cost_slide(protocol, [variant]).rows[0][1:])]


def test_the_tables_of_costs_say_what_is_measured():
    commits = [measured("two-phase-commit", "presumed-nothing"), measured("three-phase-commit", "skeen")]
    _, writes, _, round_trips = measured("paxos", "all")
    for language in ("en", "zh"):
        with speaking(language):
            assert figures("lecture/three-phase-commit") == commits
            assert figures("lecture/paxos-1")[-1] == [round_trips, writes]
