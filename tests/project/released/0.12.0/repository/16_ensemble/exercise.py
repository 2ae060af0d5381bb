"""Lesson 16_ensemble: make a prediction, write five server rules, and then run them on
three real servers.

In exercises 2 to 4, each class is a complete component of a server with one or two
rules missing. The README explains what each rule must do and what you can use.

`consensus-lab learn fill .` fills in exercises 2 and 5 from your earlier lessons.
"""

from collections.abc import Sequence

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.grading.servers.real_ensemble import Ensemble
from consensus_lab.kernel import Context
from consensus_lab.protocols.election.messages import Vote, address_of
from consensus_lab.protocols.zab.messages import REVALIDATE, Zxid
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.quorum.messages import Requests
from consensus_lab.zookeeper.quorum.peer import QuorumPeer


class Forecast(Prediction):
    """An ensemble serves clients as long as more than half of its voting servers are up
    and can reach each other.

    Four servers therefore tolerate only one crash, just as three servers do, while five
    servers tolerate two. Observers serve reads, but since they don't vote, they don't
    count toward a quorum.
    """

    def foretell(self, story: Story) -> str:
        serves = story.name in (
            "three servers, and the leader crashes",
            "five servers, and two crash",
        )
        return "n1.state = FOLLOWING" if serves else "n1.state = LOOKING"


class MyPeer(Peer):
    """Compare the epoch, then the zxid, and then the server number, and never elect a
    server with weight 0.

    This is the rule from lesson 05, and a real ensemble shows what it is for. The
    server with the most recent log has to win, because its writes may have been
    acknowledged to a client.

    Commit a write when a quorum has it on disk and all earlier writes are committed.
    This is the rule from lesson 06. Every later leader compares its log with the logs
    of a quorum, and any two quorums have a server in common, so no server can take over
    unless it has every committed write.
    """

    def succeeds(self, new: Vote, old: Vote) -> bool:
        return address_of(new.sid) not in self.weightless and new > old

    def may_commit(self, zxid: Zxid) -> bool:
        return (
            # The first key of `outstanding` is the oldest uncommitted proposal.
            next(iter(self.outstanding)) == zxid
            and self.quorum.reached(self.outstanding[zxid])
        )


class AnyServer(QuorumPeer):
    """As a follower, forward the requests to the leader in order, and do nothing else.

    Only the leader assigns numbers to writes. The follower gets each write back as a
    proposal and applies it when it is committed, at which point the library replies to
    the client. If you replied any earlier and the leader crashed, the client would be
    relying on a write that no server has.

    As the leader, which is the only server that knows about every session, look up the
    session and reply to the follower that asked. `revalidate` also restarts the
    session's timeout and records which server now owns the session, so that delayed
    requests that arrive through the previous server are rejected.
    """

    def forward(self, requests: Requests, ctx: Context) -> None:
        assert self.leader is not None  # a follower has one
        for request in requests.requests:
            ctx.send(self.leader, request, eager=True)

    def revalidate(self, asked: REVALIDATE, ctx: Context) -> None:
        valid = self.client_service.revalidate(ctx.sender, asked.session, asked.timeout)
        self.queue(ctx.sender, [REVALIDATE(asked.session, asked.timeout, valid)], ctx)


class HonestTree(DataTree):
    """Turn away a client that has seen a later transaction than this server has
    applied.

    The client then tries the next server. Without this check, it could read new data
    from one server and older data from the next. A server that is behind isn't broken.
    It was merely slower than the quorum that committed the write.
    """

    def is_older_than(self, seen: int) -> bool:
        return seen > self.last_processed_zxid


class MyEnsemble(Ensemble):
    """Return the server classes from this file. Each of them replaces a few rules, and
    together they make up one server.

    You can add your classes from lessons 05 and 06 by loading them with
    `self.from_lesson` or by copying them into this file.
    """

    def rules(self) -> Sequence[type]:
        return MyPeer, AnyServer
