"""Writes a history in the notation that `consensus-lab linearizable` reads."""

from consensus_lab.check.linearizability.history import FORMAT, HistoryFile, Operation
from consensus_lab.check.linearizability.timeline import label_of
from consensus_lab.kernel.notation import render


def write(file: HistoryFile) -> str:
    """The text of a history."""
    rows = [(op.client, _interval(op), label_of(op)) for op in file.history]
    widths = [max((len(row[column]) for row in rows), default=0) for column in (0, 1)]
    header = [f"model: {file.model}"] if file.model else []
    header += [f"initial: {render(state)}" for state in file.initial]
    lines = (f"{client:<{widths[0]}}  {interval:<{widths[1]}}  {operation}" for client, interval, operation in rows)
    return "\n".join([FORMAT, *header, "", *lines]) + "\n"


def _interval(operation: Operation) -> str:
    return f"{operation.called}..{'' if operation.returned is None else operation.returned}"
