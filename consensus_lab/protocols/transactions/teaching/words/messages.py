"""How pictures show the messages and timers of a store.

A `token` travels along a message's line, and `speech` is what its sender would say.
"""

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.labels import shown
from consensus_lab.presentation.picture import Chip, Tone, tone_of
from consensus_lab.protocols.transactions import messages as m


def owner_of(account: str) -> str:
    """The name of an account as the chapter writes it: "Ann"."""
    return str(account).capitalize()


def listed(balances: m.Balances) -> str:
    """Write balances for a sentence: ``Ann = 70, Bob = 80``."""
    return ", ".join(f"{owner_of(account)} = {amount}" for account, amount in balances)


def change_of(write: m.Write) -> str:
    return f"{owner_of(write.account)} = {write.balance}"


def _found_token(found: m.Found) -> Chip:
    amounts = "+".join(str(balance) for _, balance in found.balances)
    return Chip(amounts or tr("none"), "teal")


def _found_speech(found: m.Found) -> str:
    if not found.balances:
        return tr("There is no such account.")
    return tr("I found {balances}.", balances=listed(found.balances))


def _write_speech(write: m.Write) -> str:
    return tr(
        "Set {account} to {amount}.",
        account=owner_of(write.account),
        amount=write.balance,
    )


shown(
    m.Transact,
    token=lambda _: Chip(tr("start")),
    speech=lambda _: tr("Run your transaction."),
)
shown(
    m.Read,
    token=lambda read: Chip(f"{owner_of(read.account)}?"),
    speech=lambda read: tr(
        "How much does {account} have?", account=owner_of(read.account)
    ),
)
shown(
    m.ReadAll,
    token=lambda _: Chip(tr("all?")),
    speech=lambda _: tr("How much is in each account?"),
)
shown(
    m.Write,
    token=lambda write: Chip(change_of(write), "violet", "hollow"),
    speech=_write_speech,
)
shown(
    m.Commit,
    token=lambda _: Chip(tr("commit"), "green"),
    speech=lambda _: tr("I am done. Make my work final, and free my locks."),
)
shown(
    m.Rollback,
    token=lambda _: Chip(tr("undo"), "amber"),
    speech=lambda _: tr("I give up. Forget my writes, and free my locks."),
)
shown(m.Found, token=_found_token, speech=_found_speech)
shown(
    m.Done,
    token=lambda _: Chip(tr("ok"), "green"),
    speech=lambda _: tr("That is done."),
)
shown(m.Overdue, on_clock=lambda *_: tr("the time limit of an attempt"))
