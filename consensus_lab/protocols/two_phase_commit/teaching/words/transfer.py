"""The chapters' example: Ann pays Bob 30, or she pays Bob 20 and Carol 10.

The rules know nothing of money. A cast with other participants than the example's gets
words that fit any transfer.
"""

from typing import NamedTuple

from consensus_lab.kernel import Address, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip


class Account(NamedTuple):
    """The account that a participant keeps."""

    owner: str
    change: int  # what a commit adds to its balance

    def planned(self) -> str:
        """The words for this account's part of the transfer, before the vote."""
        if self.change < 0:
            return tr("to pay {amount}", amount=-self.change)
        return tr("to get {amount}", amount=self.change)

    def settled(self, has_changed: bool) -> str:
        """The words for what the transfer has done to this account."""
        amount = abs(self.change) if has_changed else 0
        if self.change < 0:
            return tr("paid {amount}", amount=amount)
        return tr("got {amount}", amount=amount)


_TO_BOB = {"p1": Account("Ann", -30), "p2": Account("Bob", 30)}
_TO_BOB_AND_CAROL = {
    "p1": Account("Ann", -30),
    "p2": Account("Bob", 20),
    "p3": Account("Carol", 10),
}


def accounts_in(view: View) -> dict[Address, Account]:
    """The account of each participant. Empty if the example does not fit the cast."""
    processes = view.cast.processes
    participants = {node for node in processes if processes[node].role == "participant"}
    for accounts in (_TO_BOB, _TO_BOB_AND_CAROL):
        if accounts.keys() == participants:
            return accounts
    return {}


def purpose_of(view: View) -> str:
    """Say what the transaction is for."""
    accounts = accounts_in(view)
    if accounts == _TO_BOB:
        return tr("Ann pays Bob 30")
    if accounts == _TO_BOB_AND_CAROL:
        return tr("Ann pays Bob and Carol")
    return tr("a transfer: all or nothing")


def request_of(view: View) -> tuple[Chip, str] | None:
    """The token and the speech of the client's request, if the example fits."""
    accounts = accounts_in(view)
    token = Chip(tr("pay 30"), "violet", "hollow")
    if accounts == _TO_BOB:
        return token, tr("Move 30 from Ann to Bob: all or nothing.")
    if accounts == _TO_BOB_AND_CAROL:
        return token, tr("Move 20 from Ann to Bob, and 10 to Carol: all or nothing.")
    return None
