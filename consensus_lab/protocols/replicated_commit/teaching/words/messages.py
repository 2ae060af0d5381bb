"""How pictures show the messages and timers of replicated commit.

A `token` travels along a message's line, and `speech` is what its sender says with it.
`on_clock` gives the words beside a running timer.
"""

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.labels import shown
from consensus_lab.presentation.picture import Chip
from consensus_lab.protocols.replicated_commit import messages as m


def _request_token(request: m.Request) -> Chip:
    match request.operation:
        case m.Transfer(amount=amount):
            return Chip(tr("pay {amount}", amount=amount), "violet", "hollow")
        case m.Audit():
            return Chip(tr("audit"), "violet", "hollow")
    return Chip(tr("balance?"))


def _request_speech(request: m.Request) -> str:
    match request.operation:
        case m.Transfer(source, target, amount):
            sentence = "Move {amount} from {source} to {target}."
            return tr(sentence, amount=amount, source=source, target=target)
        case m.Balance(account):
            return tr("How much does {account} have?", account=account)
    return tr("How much do Ann and Bob have?")


shown(m.Request, token=_request_token, speech=_request_speech)


def _reply_speech(reply: m.Reply) -> str:
    if isinstance(reply.result, int):
        return tr("The balance is {balance}.", balance=reply.result)
    ann, bob = reply.result
    return tr("That makes {ann} for Ann and {bob} for Bob.", ann=ann, bob=bob)


shown(m.Reply, token=lambda _: Chip(tr("result"), "green"), speech=_reply_speech)
shown(m.Due, on_clock=lambda due, server: due.timer.on_clock(server))
shown(
    m.Lock,
    token=lambda _: Chip(tr("vote?")),
    speech=lambda _: tr("Can you do your part? Then lock your account."),
)
shown(
    m.Locked,
    token=lambda _: Chip(tr("yes"), "green", "hollow"),
    speech=lambda _: tr("Yes. I will do what you decide."),
)
