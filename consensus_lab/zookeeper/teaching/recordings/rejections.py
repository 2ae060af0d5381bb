"""Draws the writes that real servers have rejected.

A rejected write is a transaction, too: it is proposed, logged and committed like any other, so that its client gets the
error in order. Without a mark, it would therefore look like a success.
"""

from collections.abc import Callable
from itertools import islice

from consensus_lab.kernel import View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Grid, remembered
from consensus_lab.protocols.zab.messages import Response

ErrorOf = Callable[[str], str]
"""Returns the recorded error of the write with this description, such as NONODE. It is empty for an accepted write."""
MOST_ANSWERS = 200
"""So many of the latest answers are searched for the last one of each server. A round has far fewer."""


def with_rejected_boxes(logs: Board, view: View, error_of: ErrorOf) -> Board:
    """Mark the box of each rejected write in the logs."""
    assert isinstance(logs.body, Grid)
    cells = dict(logs.body.cells)
    for node, peer in remembered(view).items():
        keys = {box.text: key for (row, key), box in cells.items() if row == node}  # A box is named by its zxid.
        for txn in (*peer.history.log, *peer.not_logged):
            key = keys.pop(str(txn.zxid), None)
            if key is not None and error_of(txn.body.what):
                cells[node, key] = cells[node, key]._replace(text=f"{txn.zxid}✗", tone="grey")
    if cells == logs.body.cells:
        return logs
    legend = (*logs.legend, Chip(f"✗ {tr('rejected')}", "grey"))
    return logs._replace(body=logs.body._replace(cells=cells), legend=legend)


def with_rejecting_answers(board: Board, view: View, error_of: ErrorOf) -> Board:
    """Let each server say no if its last answer is about a rejected write. A round draws only that answer.

    Other answers say just "done". A recording has no results, so the stand-ins answer with the write's description.
    """
    answers = getattr(view, "answers", ())  # Only a simulated world has them.
    last_errors: dict[str, str] = {}
    for answer in islice(reversed(answers), MOST_ANSWERS):
        if isinstance(answer.message, Response):
            last_errors.setdefault(answer.sender, error_of(answer.message.result))
    reworded = dict(board.reworded)
    for node, error in last_errors.items():
        if error:
            reworded[node, Response.__name__] = (Chip(tr("rejected"), "red"), _speech(error))
        else:
            reworded[node, Response.__name__] = (Chip(tr("done"), "green"), tr("Done."))
    return board._replace(reworded=reworded)


def _speech(error: str) -> str:
    """The transaction holds only the error, so we know neither the path nor the versions."""
    speeches = {
        "BADVERSION": tr("No: the znode has a different version."),
        "NODEEXISTS": tr("No: the znode already exists."),
        "NONODE": tr("No: the znode or its parent does not exist."),
        "NOTEMPTY": tr("No: the znode still has children."),
    }
    return speeches.get(error, tr("No: your write is rejected with {error}.", error=error))
