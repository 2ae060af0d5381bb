"""What the messages and timers of the election are called in a picture.

`on_arrow` labels an arrow, and `on_clock` names a running timer. A `token` travels
along a message's line, and `speech` says in plain words what the message means.
"""

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.labels import shown
from consensus_lab.presentation.picture import Chip
from consensus_lab.protocols.election import messages as m
from consensus_lab.protocols.election import variants
from consensus_lab.protocols.election.messages import NOBODY, Notification, State, Vote

# -- votes -----------------------------------------------------------------------------


def _label(notification: Notification) -> str:
    """The text on the arrow of a notification, such as ``vote n3 (epoch 2, 1.7)``."""
    vote = notification.vote
    if notification.state is not State.LOOKING:
        return tr("{node} leads", node=vote.candidate)
    if vote == NOBODY:
        return tr("who leads?")
    text = tr("vote {node}", node=vote.candidate)
    if vote.peer_epoch <= 0:  # it has not followed any leader yet
        return text
    epoch = tr("epoch {number}", number=vote.peer_epoch)
    zxid = "{}.{}".format(*vote.zxid)
    return f"{text} ({epoch}, {zxid})"


def _token(notification: Notification) -> Chip:
    vote = notification.vote
    if notification.state is not State.LOOKING:
        return Chip(tr("{node} leads", node=vote.candidate))
    if vote == NOBODY:
        return Chip(tr("who leads?"))
    return Chip(tr("vote {node}", node=vote.candidate))


def _speech(notification: Notification) -> str:
    vote = notification.vote
    node = vote.candidate
    if notification.state is State.LEADING:
        return tr("I am the leader.")
    if notification.state is not State.LOOKING:
        return tr("My leader is {node}.", node=node)
    if vote == NOBODY:
        return tr("Who is the leader?")
    if _ends_with_write_of_its_epoch(vote):
        zxid = str(vote.zxid)
        return tr(
            "I vote for {node}, whose last write is {zxid}.", node=node, zxid=zxid
        )
    if vote.peer_epoch > 0:
        epoch = vote.peer_epoch
        return tr(
            "I vote for {node}, which is in epoch {epoch}.", node=node, epoch=epoch
        )
    return tr("I vote for {node}.", node=node)


def _ends_with_write_of_its_epoch(vote: Vote) -> bool:
    """If not, a vote is shown with its epoch, because that is compared first."""
    return vote.zxid.epoch == vote.peer_epoch and vote.zxid.counter > 0


shown(Notification, on_arrow=_label, token=_token, speech=_speech)
shown(m.Elected, on_lane=lambda elected: tr("elects {node}", node=elected.leader))


# -- connections -----------------------------------------------------------------------

# These two labels leave out the number of the connection, because a reader would
# mistake it for the number of a server or a round.
shown(
    m.Follow,
    on_arrow=lambda _: "Follow",
    token=lambda _: Chip(tr("may I join?")),
    speech=lambda _: tr("May I follow you?"),
)
shown(
    m.Welcome,
    on_arrow=lambda _: "Welcome",
    token=lambda _: Chip(tr("welcome"), "green"),
    speech=lambda _: tr("I am the leader, and you may follow me."),
)
shown(
    m.Closed,
    token=lambda _: Chip(tr("disconnect")),
    speech=lambda _: tr("I am closing our connection."),
)
shown(
    m.LeaderLost,
    token=lambda _: Chip(tr("timeout"), "amber"),
    speech=lambda _: tr("You have heard nothing for too long."),
)
shown(
    variants.Ping,
    token=lambda _: Chip(tr("alive")),
    speech=lambda _: tr("I am still here."),
)


# -- timers ----------------------------------------------------------------------------

shown(m.FinalizeWait, on_clock=lambda *_: tr("the wait for a better vote"))
shown(m.NotificationTimeout, on_clock=lambda *_: tr("the wait for votes"))
shown(m.ConnectTimeout, on_clock=lambda *_: tr("the attempt to connect"))
shown(m.InitLimit, on_clock=lambda *_: tr("the wait for a quorum"))
shown(variants.Tick, on_clock=lambda *_: tr("the next ping"))
shown(
    variants.ReadTimeout,
    on_clock=lambda silence, _: tr("the timeout for {node}", node=silence.peer),
)
