"""Known bugs of a store that show only when a message is very late."""

from solution import Store

from consensus_lab.grading.projects import bug
from consensus_lab.protocols.replicated_log.store import request_in


@bug("OldLeaders")
class TakesAWriteForAConfirmation(Store):
    """answers its open reads when a write is delivered, though it may have been acknowledged before they arrived"""

    def apply(self, entry, ctx):
        super().apply(entry, ctx)
        if request_in(entry.command) and self.is_ready():
            for read in list(self.reads.values()):
                self.finish(read, ctx)
