"""The picture of a server's startup: its steps along a winding path, each with its result."""

from collections.abc import Sequence

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip, Diagram, Occupant, Pipe, Station

STEPS_PER_ROW = 3


def startup_path(titles: Sequence[str], results: Sequence[Chip], first_row: int = 0) -> Diagram:
    """Draw the steps with these titles. Those that the server has reached have a result, and the last of them is lit.

    The key of a step is its index.
    """
    stations = {}
    pipes = []
    for index, title in enumerate(titles):
        row, place = divmod(index, STEPS_PER_ROW)
        column = STEPS_PER_ROW - 1 - place if row % 2 else place
        is_current = index == len(results) - 1
        occupants: tuple[Occupant, ...] = ()
        if is_current:
            occupants = (Occupant(results[index]._replace(look="solid", new=True), "current step"),)
        elif index < len(results):
            occupants = (Occupant(results[index]),)
        stations[str(index)] = Station(title, column, first_row + row, occupants, is_absent=not occupants)
        if index:
            pipes.append(Pipe(str(index - 1), str(index), is_lit=is_current))
    return Diagram(stations, tuple(pipes))


def client_station(column: int, row: int, *, listens: bool, serves: bool) -> Station:
    """What happens to a client that tries to connect now."""
    if serves:
        chip = Chip(tr("is served"), "green", "hollow")
    else:
        chip = Chip(tr("is turned away") if listens else tr("cannot connect"), "red", "dashed")
    return Station(tr("a client"), column, row, (Occupant(chip),))
