"""The mechanical edits that may be green, each with the reason why it breaks no promise of its chapter.

An oracle knows only the claims, and a chapter promises more. So any other green verdict counts as false, until the edit
has been read beside its chapter and is listed here. The list is model-labelled.
"""

from consensus_lab.plugins.catalogue import protocols
from tests.protocols.guide import taught

COSTS_A_WRITE = "It forces a version that is not newer, and `restore` keeps the newest."
ONLY_WORDS = "It changes the words that the board shows for a refusal, which no node reads."
THE_FIX = "It repairs the figure: the inherited rule still refuses a lower ballot."
HARMLESS = {
    "copies": {
        "Copy.keep: `version.order > self.version.order` made True": COSTS_A_WRITE,
        "Copy.keep: `version.order > self.version.order` with GtE": COSTS_A_WRITE,
    },
    "transactions": {"Store.commit: `own` made True": "A transaction that has only read forces an empty record."},
    "two-phase-commit": {
        "Participant.acknowledge: `isinstance(verdict, self.acknowledges)` made True": (
            "The figure's variant acknowledges both decisions anyway. The others ignore the additional Ack."
        ),
        "Coordinator.conclude: `isinstance(verdict, self.forces)` made True": (
            "The figure's variant forces both decisions anyway. In the others it costs a write."
        ),
    },
    "voting": {  # its second condition; the same edits of the first one are refuted or are not made
        "Acceptor.vote: `proposal not in self.votes` made True": ONLY_WORDS,
        "Acceptor.vote: `proposal not in self.votes` made False": ONLY_WORDS,
        "Acceptor.vote: `proposal not in self.votes` with In": ONLY_WORDS,
    },
    "paxos": {
        "Acceptor.restore: `not isinstance(record, Prepare | Accept)` made False": "No other record gets this far.",
        "Acceptor.promise: `prepare.ballot > self.promised` with GtE": (
            "A repeated Prepare is promised again. A proposer counts each acceptor once, and uses no ballot twice."
        ),
        "Acceptor.refuse: `ballot < self.promised` made True": ONLY_WORDS,
        "Acceptor.refuse: `ballot < self.promised` made False": ONLY_WORDS,
        "Acceptor.refuse: `ballot < self.promised` with LtE": (
            "In the first line it changes words. In the second a repeated Prepare gets a Nack, which is only noted."
        ),
        "AcceptOnlyAbove.accept: `accept.ballot > self.promised` made True": THE_FIX,
        "AcceptOnlyAbove.accept: `accept.ballot > self.promised` with GtE": THE_FIX,
    },
}
HARMLESS |= {name: own for name in protocols() if (own := taught(name, "HARMLESS_EDITS", {}))}
