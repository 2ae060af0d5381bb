"""The widget of the first chapter, which shows all that can happen to one call."""

from consensus_lab.board.deck import deck_of
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.ping.messages import Failure, Success, Unknown
from consensus_lab.site.widgets import Panel, Shown, widget
from consensus_lab.site.widgets.runs import played

ARRIVES = "deliver caller -> server Request"
SYNC = "sync server"
TIMEOUT = "fire caller AnswerOverdue"
FATES = {
    "answered": (ARRIVES, SYNC, "deliver server -> caller Done"),
    "refused": (ARRIVES, "deliver server -> caller Refused"),
    "request lost": ("drop caller -> server Request", TIMEOUT),
    "answer lost": (ARRIVES, SYNC, "drop server -> caller Done", TIMEOUT),
    "crash": (ARRIVES, "crash server", TIMEOUT),
    "slow": (TIMEOUT, ARRIVES, SYNC),
}
"""For each fate of a call, the steps that follow after the client has submitted it."""


# `telling` is the most instructive setting: the fate with index 3, "answer lost".
@widget("Six ways a call can go", telling=(3,))
def one_call(panel: Panel) -> Shown:
    """Show what the caller reports in the end, and what is true at the server.

    A widget is an interactive figure on the course site. `panel.buttons` adds a row of
    buttons to it, and returns the key of the selected one.
    """
    labels = {
        "answered": tr("all goes well"),
        "refused": tr("no such seat"),
        "request lost": tr("request lost"),
        "answer lost": tr("answer lost"),
        "crash": tr("server crashes"),
        "slow": tr("request late"),
    }
    fate = panel.buttons("fate", tr("What happens"), labels)

    # The server refuses only a seat that does not exist.
    cast_parameters = "seat=Z9" if fate == "refused" else ""
    performance = played("ping", cast_parameters, ("submit caller Book", *FATES[fate]))
    deck = deck_of(performance)  # the pictures of the run, of which the last is shown
    final_state = performance.end

    reports: dict[type, str] = {
        Success: tr("The caller reports success."),
        Failure: tr("The caller reports failure."),
        Unknown: tr("The caller sees only a timeout."),
    }
    result = final_state.decisions[0].value
    report = reports[type(result)]
    bookings = final_state.journal("server")  # the server writes no other records
    truth = tr("The seat is booked.") if bookings else tr("No seat is booked.")
    return Shown(deck.scene(deck.last), f"{report} {truth}")
