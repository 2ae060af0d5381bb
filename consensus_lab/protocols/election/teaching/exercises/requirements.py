"""The requirements that the grader checks for the rules of lesson 05.

A requirement is a randomized test. It draws a case with `pick`, runs the student's
server through it, and fails with an explanation. An option of `pick` that is listed
twice is taken twice as often. After a failure, the grader looks for a simpler case by
trying the first options.

`judges_votes` also accepts a ZAB server, for lesson 16.
"""

from collections.abc import Iterator, Mapping, Sequence

from consensus_lab.grading.pictures.values import (
    facts_of_case,
    hidden_fields,
    own_rows,
    text_of_value,
    usual_fields,
)
from consensus_lab.grading.promises import due, samples
from consensus_lab.grading.promises.short_forms import Short, sending
from consensus_lab.grading.promises.single_node import SingleNode, pick, shuffled
from consensus_lab.grading.promises.trial import Trial
from consensus_lab.kernel import CLIENT, Address, Cast, Context
from consensus_lab.language.sentences import tr
from consensus_lab.protocols import election, zab
from consensus_lab.protocols.election.messages import (
    LeaderLost,
    Notification,
    State,
    Vote,
    Zxid,
    address_of,
)
from consensus_lab.protocols.election.peer import Peer

NEIGHBORS = ((0, 1, 2), (1, 2, 3), (2, 9, 10), (255, 256, 257))
"""A case takes its epochs and counters from one of these triples. With only three
numbers to choose from, two votes are often equal in some of their fields.
"""
WEIGHTS = ("1", "1", "1", "0", "1", "1", "1", "1", "1", "1", "0")
"""The weights of up to eleven servers, of which n4 and n11 must never win."""


def _describe(message: object, sender: Address) -> str:
    """Describe a message for the report of a failing case."""
    if isinstance(message, LeaderLost):
        return tr("it loses its leader")
    if not isinstance(message, Notification):
        return sending(message, sender)
    if message.state is State.LOOKING:
        return tr(
            "{node} is LOOKING in round {round} and votes for {vote}",
            node=sender,
            round=message.election_epoch,
            vote=_vote_in_picture(message.vote),
        )
    # The log of an existing leader is not compared, so the report leaves it out.
    return tr(
        "{node} says {state} (leader {leader}, round {round})",
        node=sender,
        state=message.state.name,
        leader=address_of(message.vote.sid),
        round=message.election_epoch,
    )


@usual_fields.register
def _fields_of_peer(peer: Peer) -> tuple[str, ...]:
    return ("state", "logical_clock")


@hidden_fields.register
def _hidden_of_peer(peer: Peer) -> tuple[str, ...]:
    """A rule that reads `vote.sid` does not mean the server's own `sid`."""
    return ("sid",)


@own_rows.register
def _weights_of_peer(peer: Peer) -> dict[str, object]:
    """A vote for a server of weight 0 loses even with the better log."""
    return {"weightless": peer.weightless} if peer.weightless else {}


@facts_of_case.register
def _facts_of_notification(peer: Peer, heard: object, sender: Address) -> list[str]:
    """Compare a vote's round and its candidate with those of a server that looks."""
    if not isinstance(heard, Notification) or peer.state is not State.LOOKING:
        return []
    facts = []
    if heard.election_epoch != peer.logical_clock:
        rounds = tr(
            "this vote is from round {round}, and {node} is in round {own}",
            round=heard.election_epoch,
            node=address_of(peer.sid),
            own=peer.logical_clock,
        )
        facts.append(rounds)
    theirs, own = heard.vote, peer.proposal
    is_tie = (theirs.peer_epoch, theirs.zxid) == (own.peer_epoch, own.zxid)
    if heard.state is State.LOOKING and is_tie and theirs != own:
        lower, higher = sorted((theirs, own), key=lambda vote: vote.sid)
        tie = tr(
            "the votes for {lower} and {higher} have the same epoch and zxid, "
            "but {higher} has the larger number",
            lower=lower.candidate,
            higher=higher.candidate,
        )
        facts.append(tie)
    if heard.state is not State.LOOKING:
        facts += _facts_of_leader(peer, heard, sender)
    return facts


def _facts_of_leader(peer: Peer, heard: Notification, sender: Address) -> list[str]:
    """Say which stored votes agree with that of a server which has a leader."""
    stores = {"out_of_election": peer.out_of_election}
    facts = []
    if heard.election_epoch == peer.logical_clock:
        stores = {"recvset": peer.recvset, **stores}
        me = address_of(peer.sid)
        facts.append(tr("this vote is from {node}'s own round", node=me))
    for name, votes in stores.items():
        others = sorted(peer.supporters(heard, votes) - {sender})
        if others:
            together = tr(
                "with the same vote from {nodes} in {field}, that makes {count} of "
                "{all}",
                nodes=", ".join(others),
                field=name,
                count=len(others) + 1,
                all=len(peer.quorum.members),
            )
            facts.append(together)
    return facts


@text_of_value.register
def _vote_in_picture(vote: Vote) -> str:
    values = {"node": vote.candidate, "epoch": vote.peer_epoch, "zxid": vote.zxid}
    return tr("{node} (epoch {epoch}, zxid {zxid})", **values)


@text_of_value.register
def _notification_in_picture(heard: Notification) -> str:
    return tr(
        "{state}, round {round}, vote for {vote}",
        state=heard.state.name,
        round=heard.election_epoch,
        vote=_vote_in_picture(heard.vote),
    )


def _pick_vote(trial: Trial, sid: int, numbers: tuple[int, ...]) -> Vote:
    """Pick a vote for a server. Its epoch is never earlier than that of its zxid."""
    epochs = (pick(trial, numbers), pick(trial, numbers))
    counter = pick(trial, (*numbers, 2**32 - 1))
    return Vote(max(epochs), Zxid(min(epochs), counter), sid)


# -- which of two votes is better ------------------------------------------------------


def judges_votes(trial: Trial) -> None:
    """Epoch, zxid and id decide in this order, and a server of weight 0 never wins.

    This tests the student's method ``succeeds(new, old)``, which says whether the new
    vote is better. `trial.given` describes the case for the report of a failure.
    """
    size = pick(trial, (3, 4, 11, 11))
    weights = WEIGHTS[:size]
    # `trial.kind` is the student's class. It is a server of the election in lesson 05,
    # and one of ZAB in lesson 16.
    if issubclass(trial.kind, Peer):
        cast = election.cast(size, weights=weights, peer=trial.kind)
    else:
        cast = zab.cast(size, weights=weights, peer=trial.kind)
    node = SingleNode(trial, cast, "n1")
    # The picture has a row for each of the two votes.
    node.setting = tr("with {count} servers", count=size)

    sids = [sid for sid in (1, 2, 3, 4, 9, 10, 11) if sid <= size]
    for old, new in _vote_pairs(trial, sids):
        old_is_weightless = weights[old.sid - 1] == "0"
        new_is_weightless = weights[new.sid - 1] == "0"
        placeholders = {"new": Short(new), "old": Short(old)}
        if old_is_weightless:
            trial.given(
                "for new = {new} and old = {old}, where {node} has weight 0",
                node=address_of(old.sid),
                **placeholders,
            )
        else:
            trial.given("for new = {new} and old = {old}", **placeholders)

        answer = bool(node.process.succeeds(new, old))
        expected = new > old and not new_is_weightless
        if answer != expected:
            _deliver_votes(node, (old, new))
            why = _why_better(new, old, new_is_weightless)
            trial.fail(
                "it returned {answer}. {why}",
                due.returns(expected),
                plainly=tr(
                    "Your rule preferred a vote that is not better."
                    if answer
                    else "Your rule turned down a better vote."
                ),
                answer=answer,
                why=why,
            )


def _deliver_votes(node: SingleNode, votes: Sequence[Vote]) -> None:
    """Send the votes of a failing case to n1, so that the student can replay it.

    Each vote comes from its candidate, except that a vote for n1 itself comes from n2.
    """
    with node.quietly():
        for vote in votes:
            sender = "n2" if vote.sid == 1 else address_of(vote.sid)
            node.hears(sender, Notification(State.LOOKING, vote, election_epoch=1))


def _vote_pairs(trial: Trial, sids: list[int]) -> Iterator[tuple[Vote, Vote]]:
    """Yield pairs of an old and a new vote: six random ones, and the edge cases."""
    numbers = pick(trial, NEIGHBORS)  # three close numbers, for epochs and counters
    for _ in range(6):
        old, unrelated = [
            _pick_vote(trial, pick(trial, sids), numbers) for _ in range(2)
        ]
        with_same_log = Vote(old.peer_epoch, old.zxid, unrelated.sid)
        equal = Vote(*old)  # another object, as it would arrive in a message
        yield old, pick(trial, (unrelated, with_same_log, equal))
    if 10 in sids:  # the edge cases vote for n10
        for worse, better in _edge_cases():
            yield better, worse
            yield worse, better


def _edge_cases() -> Iterator[tuple[Vote, Vote]]:
    """Yield pairs of a worse and a better vote that are easily ordered wrongly.

    A vote is (epoch, zxid, id). The better one wins by 1 in one field, and is no better
    in any later field. The huge numbers catch a rule that packs the fields into one
    number.
    """
    yield Vote(1, Zxid(1, 1), 2), Vote(2, Zxid(1, 1), 1)
    yield Vote(2, Zxid(1, 2), 2), Vote(2, Zxid(2, 1), 1)
    for huge in samples.HUGE:
        epoch = min(huge, samples.INT_MAX - 1)
        yield Vote(2, Zxid(1, huge), 10), Vote(2, Zxid(2, 1), 1)
        yield Vote(epoch, Zxid(epoch, huge), 10), Vote(epoch + 1, Zxid(0, 0), 1)
        yield Vote(epoch, Zxid(epoch, huge - 1), 10), Vote(epoch, Zxid(epoch, huge), 1)


def _why_better(new: Vote, old: Vote, new_is_weightless: bool) -> str:
    """Explain the part of the order that decides between these two votes."""
    if new_is_weightless:
        return tr(
            "{node} has weight 0, so it must never be the leader.",
            node=address_of(new.sid),
        )
    if new == old:
        return tr("The two votes are equal, and no vote is better than itself.")
    if new.peer_epoch != old.peer_epoch:
        return tr(
            "The later epoch must win, because that server may have committed changes "
            "that the other lacks."
        )
    if new.zxid != old.zxid:
        return tr(
            "The later zxid must win (compare the epoch, then the counter), or an "
            "acknowledged change is lost."
        )
    return tr(
        "When the logs are equal, only the larger id is better. Otherwise the servers "
        "would never agree."
    )


# -- the student's server beside a correct one -----------------------------------------


class _Election:
    """A random election, in which one server is looking for a leader.

    That server exists twice: `student` has the student's rule, and `reference` the
    correct one. A test sends both the same messages, and compares their fields.
    """

    def __init__(
        self,
        trial: Trial,
        *,
        weighted: bool = False,
        sizes: tuple[int, ...] = (3, 4, 5, 2),
    ) -> None:
        size = pick(trial, sizes)
        numbers = pick(trial, NEIGHBORS)  # three close numbers, for epochs and counters
        # The vote of each server for itself, beginning with n1.
        self.votes = [_pick_vote(trial, sid, numbers) for sid in range(1, size + 1)]
        self._weights: list[str] = []
        lowest_sid = 1
        if weighted and size > 2:
            # n1 has the best log but weight 0, and the student plays another server.
            self._weights = ["0"] + ["1"] * (size - 1)
            self.votes[0] = Vote(numbers[-1] + 1, max(self.votes).zxid, sid=1)
            lowest_sid = 2
        me = address_of(pick(trial, range(lowest_sid, size + 1)))
        self.round = pick(trial, (2, 1, 10, 258))

        # A server adds 1 to its round when it starts, which brings it to `self.round`.
        clock_before_start = self.round - 1
        student_cast = self._cast(trial.kind)
        self.student = SingleNode(
            trial, student_cast, me, logical_clock=clock_before_start
        )
        # The correct server has no trial, so it reports no steps and fails no checks.
        reference_cast = self._cast(peer_class=None)
        self.reference = SingleNode(
            trial=None, cast=reference_cast, me=me, logical_clock=clock_before_start
        )
        # This is how the report of a failure describes each message.
        self.student.wording = _describe
        trial.given(
            "with {count} servers, at {node} in round {round}, whose own vote is for "
            "{vote}",
            count=size,
            node=me,
            round=self.round,
            vote=Short(self.vote_of(me), _vote_in_picture),
        )

    def _cast(self, peer_class: type[Peer] | None) -> Cast:
        """The servers of this election, of this class. None means the correct one."""
        return election.cast(
            len(self.votes),
            zxids=[str(vote.zxid) for vote in self.votes],
            epochs=[str(vote.peer_epoch) for vote in self.votes],
            weights=self._weights,
            peer=peer_class,
        )

    def vote_of(self, server: Address) -> Vote:
        """The vote of a server for itself."""
        sid = int(server[1:])
        return self.votes[sid - 1]

    def pick_round(self, trial: Trial) -> int:
        """Pick the server's present round, or sometimes an earlier or a later one."""
        clock: int = self.reference.process.logical_clock
        return max(1, clock + pick(trial, (0, 0, 0, 1, -1, 2)))

    def deliver(self, sender: Address, message: object) -> None:
        """Deliver a message to both servers."""
        self.reference.hears(sender, message)
        self.student.hears(sender, message)

    def require_same_round(self, why: str) -> None:
        """Fail with this explanation if the two servers are in different rounds."""
        mistake = tr(
            "Your server is in round {found} instead of round {expected}.",
            found=self.student.process.logical_clock,
            expected=self.reference.process.logical_clock,
        )
        self.require_same("logical_clock", why, mistake)

    def require_same(self, field: str, why: str, plainly: str = "") -> None:
        """Fail with this explanation if the two servers differ in a field."""
        self.student.has(
            field, getattr(self.reference.process, field), why, plainly=plainly
        )


# -- a server that has a leader answers ------------------------------------------------


def _require_answer(node: SingleNode, asker: Address, answer: Notification) -> None:
    why = tr(
        "A looking server needs this server's state, leader and round, so that it can "
        "find the leader."
    )
    answers = node.turn.sent(to=asker)
    node.must(
        node.turn.sent() == answers == [answer],
        why,
        due.sends(answer, [asker]),
        due.nothing_else("sends"),
        plainly="" if answers else tr("Your server did not answer {node}.", node=asker),
    )


def tells_who_leads(trial: Trial) -> None:
    """A server that has a leader answers only servers that are looking for one.

    The answer has its state, its last vote and its round. `node.hears` delivers a
    message to the student's server, and `node.must` fails the test unless its condition
    holds.
    """
    case = _Election(trial)
    node = case.student
    _settle_on_some_leader(trial, case)
    server = node.process
    if server.state is State.LOOKING:
        return  # the other servers are too few to make a quorum
    # `current` is the vote with which the server has ended its election.
    answer = Notification(server.state, server.current, server.logical_clock)
    trial.given(
        "at {node}, which is {state} since round {round}",
        node=node.me,
        state=answer.state.name,
        round=answer.election_epoch,
    )
    for _ in range(4):
        sender = pick(trial, node.others)
        sender_state = pick(trial, (State.LOOKING, *State))
        sender_round = max(1, answer.election_epoch + pick(trial, (-1, 0, 1)))
        before = node.process.clone()
        # In the simplest case, the sender's round and vote differ from the answer's.
        sender_vote = pick(trial, (case.vote_of(sender), *case.votes))
        turn = node.hears(sender, Notification(sender_state, sender_vote, sender_round))
        if sender_state is State.LOOKING:
            _require_answer(node, sender, answer)
        else:
            why = tr("Two servers that have a leader would answer each other forever.")
            mistake = tr("Your server answered a server that already has a leader.")
            node.must(not turn.sent(), why, due.sends_no(), plainly=mistake)
        why = tr("Answering changes nothing, so this server keeps its leader.")
        node.still_is(before, why)
        node.must(
            not turn.decided and not turn.written and not turn.timers,
            why,
            due.decides_no(),
            due.writes_no(),
            plainly=tr("Your server did more than answer."),
        )


def _settle_on_some_leader(trial: Trial, case: _Election) -> None:
    """Let the others report the same leader until the student's server accepts it."""
    node = case.student
    vote = pick(trial, case.votes[::-1])  # In the simplest case, another server leads.
    leader = address_of(vote.sid)
    # A server believes that it leads only if the others say so in its own round.
    their_round = case.round if leader == node.me else case.pick_round(trial)
    with node.quietly():
        for sender in node.others:
            if node.process.state is State.LOOKING:
                state = State.LEADING if sender == leader else State.FOLLOWING
                node.hears(sender, Notification(state, vote, their_round))


# -- a vote arrives --------------------------------------------------------------------


def compares_in_rounds(trial: Trial) -> None:
    """After each vote, the round, the proposal and the stored votes are correct.

    The student's server and a correct one get the same random votes, and `require_same`
    compares one field of the two. A server must tell the others if its round or its
    proposal has changed.
    """
    case = _Election(trial, weighted=pick(trial, (False, True)))
    student = case.student.process
    reference = case.reference.process
    for _ in range(8):
        # A server of weight 0 is listed three times, so that it sends more often.
        weightless = sorted(student.weightless)
        sender = pick(trial, (*case.student.others, *weightless, *weightless))
        before = reference.my_notification()
        sender_vote = case.vote_of(sender)
        # The sender votes for itself, agrees with this server, or has adopted a better
        # vote. The vote for n1 is left out, because n1 may have weight 0.
        better_votes = [vote for vote in case.votes[1:] if vote > sender_vote]
        vote = pick(trial, (sender_vote, before.vote, *better_votes))
        received = Notification(State.LOOKING, vote, case.pick_round(trial))
        case.deliver(sender, received)

        why = tr("A server joins a later round but never goes back to an earlier one.")
        case.require_same_round(why)
        _require_proposal(case, before, received)
        is_outdated = received.election_epoch < before.election_epoch
        if not is_outdated:
            # This comes before `recvset`, because sending a vote also stores it there.
            _require_notifications(case, before, received)
        why = tr(
            "It must hold each server's latest vote in this round, including its own, "
            "and nothing else."
        )
        case.require_same("recvset", why)
        if is_outdated and student.finalizing and not reference.finalizing:
            # The correct server ignores a vote of an earlier round. The student's has
            # counted its stored votes again, and found a quorum. That is allowed, but
            # the two servers now differ, so the test ends here.
            return
        _require_final_wait(case)
        if is_outdated:
            _require_notifications(case, before, received)


def _require_final_wait(case: _Election) -> None:
    """The server is in its final wait exactly when a correct one is."""
    if case.reference.process.finalizing:
        mistake = tr("Your server did not notice that a quorum backs its vote.")
        why = tr(
            "The stored votes must be counted every time, or the election never ends."
        )
    else:
        mistake = tr("Your server is in its final wait too soon.")
        why = tr("That wait begins only when a quorum backs its current vote.")
    case.require_same("finalizing", why, mistake)


def _require_proposal(
    case: _Election, before: Notification, received: Notification
) -> None:
    """Check the server's own vote, after the vote `received` has arrived.

    `before` has the server's own vote and round until then.
    """
    found = case.student.process.proposal
    expected = case.reference.process.proposal
    if found == expected:
        return
    sender_choice = received.vote.candidate
    is_later_round = received.election_epoch > before.election_epoch
    is_own_vote = before.vote == case.vote_of(case.student.me)
    why = tr("It changes its vote only for a better vote from its own round.")
    if is_later_round:
        why = tr(
            "It enters a later round with the sender's vote or its initial vote, "
            "whichever is better."
        )

    mistake = ""
    if found == received.vote and sender_choice in case.student.process.weightless:
        mistake = tr("Your server adopted the vote for {node}.", node=sender_choice)
        why = tr(
            "{node} has weight 0, so it must never be the leader.", node=sender_choice
        )
    elif found == received.vote and received.election_epoch < before.election_epoch:
        mistake = tr("Your server adopted a vote from an earlier round.")
    elif found == received.vote:
        mistake = tr(
            "Your server adopted the vote for {found}, although its own vote for "
            "{expected} is better.",
            found=sender_choice,
            expected=expected.candidate,
        )
    elif found == before.vote and is_later_round and not is_own_vote:
        mistake = tr(
            "Your server took its vote for {node} along into the later round.",
            node=found.candidate,
        )
    elif expected == received.vote:
        mistake = tr(
            "Your server did not adopt the better vote for {node}.", node=sender_choice
        )
        if not is_later_round:
            why = tr("A server votes for the best candidate of its round.")
    case.require_same("proposal", why, mistake)


def _require_notifications(
    case: _Election, before: Notification, received: Notification
) -> None:
    """Check what the student's server has sent in reaction to the vote `received`.

    `before` has the server's own vote and round from before that vote arrived.
    """
    node = case.student
    after = case.reference.process.my_notification()
    if after != before:
        why = tr("Its vote or round has changed, so all other servers must hear of it.")
        mistake = "" if node.turn.sent() else tr("Your server told nobody of its vote.")
        for other in node.others:
            sent = node.turn.sent(to=other)
            is_told = sent and sent[-1] == after
            node.must(is_told, why, due.sends(after, node.others), plainly=mistake)
    elif received.election_epoch == before.election_epoch:
        why = tr(
            "Nothing has changed. Two servers would keep sending each other their "
            "votes forever."
        )
        node.must(not node.turn.sent(), why, due.sends_no())
    else:
        # The sender is in an earlier round, so it may get an answer.
        why = tr(
            "Its vote and its round are unchanged, so it must not tell the other "
            "servers anything new."
        )
        node.must(
            node.turn.sent() == case.reference.turn.sent(),
            why,
            *_sends_of(case.reference),
            due.nothing_else("sends"),
        )


def _sends_of(reference: SingleNode) -> list[due.Demand]:
    """Demand what the correct server has just sent, for a failure's picture."""
    outputs = [output for output in reference.turn.left if not output.is_decision]
    sends = [due.sends(output.message, [output.to]) for output in outputs]
    return sends or [due.sends_no()]


# -- a server joins an existing leader -------------------------------------------------


def believes_the_leader_itself(trial: Trial) -> None:
    """`check_leader` accepts a leader only if that server itself says that it leads.

    The rule is called directly, because a run seldom combines a quorum of followers
    with each thing that the leader may have said.
    """
    case = _Election(trial, sizes=(3, 5, 4, 6, 7))
    server = case.student.process
    for _ in range(5):
        leader_vote = pick(trial, case.votes)
        notifications = _pick_notifications(trial, case, leader_vote)
        # The rule is asked about the notification that arrived last, which must come
        # from a server that has this leader.
        reporters = [
            sender
            for sender, notification in notifications.items()
            if notification.vote == leader_vote
            and notification.state is not State.LOOKING
        ]
        # `pick` needs at least one option, so "" stands for nobody.
        last_sender = pick(trial, reporters or [""])
        if not last_sender:
            continue  # No server has this leader.
        supporters = server.supporters(notifications[last_sender], notifications)
        if server.quorum.reached(supporters):
            _ask_check_leader(trial, case, notifications, last_sender)


def _pick_notifications(
    trial: Trial, case: _Election, leader_vote: Vote
) -> dict[Address, Notification]:
    """Pick what the other servers have sent.

    A majority follows the leader, if there are enough servers for that. The rest, which
    includes the leader, may have sent anything.
    """
    leader = address_of(leader_vote.sid)
    follows_leader = Notification(State.FOLLOWING, leader_vote, case.pick_round(trial))
    senders = shuffled(trial, case.student.others)
    senders.sort(key=lambda sender: sender == leader)  # the leader goes last
    majority = len(case.votes) // 2 + 1
    notifications = {}
    for position, sender in enumerate(senders):
        if position < majority and sender != leader:
            notifications[sender] = follows_leader
        elif notification := _pick_any_notification(trial, case, sender, leader_vote):
            notifications[sender] = notification
    return notifications


def _pick_any_notification(
    trial: Trial, case: _Election, sender: Address, leader_vote: Vote
) -> Notification | None:
    """Pick whether a server leads, follows another, is looking, or has sent nothing."""
    index = int(sender[1:]) - 1  # `case.votes[index]` is the sender's vote for itself
    leading = (State.LEADING, case.votes[index])
    following_another = (State.FOLLOWING, case.votes[index - 1])  # its neighbor
    looking = (State.LOOKING, leader_vote)
    choice = pick(trial, (leading, leading, following_another, looking, None))
    if choice is None:
        return None
    state, vote = choice
    return Notification(state, vote, case.pick_round(trial))


def _ask_check_leader(
    trial: Trial,
    case: _Election,
    notifications: dict[Address, Notification],
    last_sender: Address,
) -> None:
    """Call the student's `check_leader` about the leader that `last_sender` has named.

    A server may believe in another leader only if that one has sent LEADING. It may
    believe that it leads itself only if the others say so in its own round.
    """
    node = case.student
    received = notifications[last_sender]
    leader = address_of(received.vote.sid)
    from_leader = notifications.get(leader)
    if leader == node.me:
        expected = received.election_epoch == case.round
    else:
        expected = from_leader is not None and from_leader.state is State.LEADING
    trial.given(
        "at {node} in round {round}, asked whether {leader} is the leader, when "
        "{votes}",
        node=node.me,
        round=case.round,
        leader=leader,
        votes=Short(notifications, _describe_all),
    )
    ctx = Context(node.me, last_sender)
    answer = bool(node.process.check_leader(received, notifications, ctx))
    if answer != expected:
        # Deliver the notifications, with that of `last_sender` at the end, so that the
        # student can replay the failing case.
        senders = sorted(notifications, key=lambda sender: sender == last_sender)
        with node.quietly():
            for sender in senders:
                node.hears(sender, notifications[sender])
        if answer:
            why = _why_doubted(node.me, leader, has_spoken=from_leader is not None)
            mistake = tr("Your rule took {node} for the leader too soon.", node=leader)
        else:
            why = _why_believed(node.me, leader)
            mistake = tr("Your rule did not accept {node} as the leader.", node=leader)
        trial.fail(
            "it returned {answer}. {why}",
            due.returns(expected),
            plainly=mistake,
            answer=answer,
            why=why,
        )


def _describe_all(notifications: Mapping[Address, Notification]) -> str:
    senders = sorted(notifications)
    return tr("; ").join(_describe(notifications[sender], sender) for sender in senders)


def _why_believed(me: Address, leader: Address) -> str:
    """Explain why a server must believe that this leader leads."""
    if leader == me:
        return tr(
            "{node} is this server itself, and the other servers name it in its own "
            "round. It needs no further confirmation.",
            node=leader,
        )
    return tr("{node} itself has said LEADING, which counts in any round.", node=leader)


def _why_doubted(me: Address, leader: Address, has_spoken: bool) -> str:
    """Explain why a server must not yet believe that this leader leads."""
    if leader == me:
        return tr(
            "The other servers name this server as their leader. It may accept that "
            "only if they are in its round."
        )
    why = tr(
        "Only a LEADING from {node} itself proves that it is the leader, because its "
        "followers may not have noticed a crash.",
        node=leader,
    )
    if has_spoken:
        return why
    silence = tr("{node} has said nothing.", node=leader)
    return f"{silence} {why}"


def joins_a_confirmed_leader(trial: Trial) -> None:
    """A server joins a leader exactly when that has a quorum, and says that it leads.

    The student's server and a correct one get the same random notifications, and must
    end up with the same leader.
    """
    case = _Election(trial)
    # Most notifications agree on this vote and this round, so that a quorum is likely.
    usual_vote = pick(trial, case.votes)
    usual_round = case.pick_round(trial)
    for _ in range(12):
        sender = pick(trial, case.student.others)
        vote = pick(trial, [usual_vote] * 8 + case.votes)
        in_usual_round = pick(trial, (True, True, False))
        sender_round = usual_round if in_usual_round else case.pick_round(trial)
        role = State.LEADING if address_of(vote.sid) == sender else State.FOLLOWING
        state = pick(trial, (role, role, role, State.LOOKING))
        case.deliver(sender, Notification(state, vote, sender_round))
        _require_same_leader(case)
        if case.reference.process.leader is not None:
            # Both servers look for a leader again, so that the case can go on.
            case.deliver(CLIENT, LeaderLost())


def _require_same_leader(case: _Election) -> None:
    """Check that both servers have joined the same leader, or that neither has."""
    node = case.student
    is_still_looking = case.reference.process.leader is None
    if is_still_looking:
        why = tr(
            "It may accept a leader only if a quorum supports that leader and the "
            "leader itself has said LEADING, or if a quorum names this server in its "
            "current round. Otherwise that leader may be down."
        )
        mistake = tr(
            "Your server took {node} for the leader too soon.", node=node.process.leader
        )
    else:
        why = tr(
            "A quorum supports this leader, and the leader is confirmed, so the "
            "server must stop looking."
        )
        mistake = tr("Your server did not join the leader that was already elected.")
    case.require_same("leader", why, mistake)
    why = tr(
        "It adopts the other servers' round when it joins their leader, and no earlier."
    )
    case.require_same_round(why)
    why = tr("It must settle on the vote that the other servers sent.")
    case.require_same("current", why)  # the vote with which its election has ended
    why = tr("It must announce its leader once, with the other servers' round.")
    announcements = case.reference.turn.decided
    demands = [due.decides(value) for value in announcements] or [due.decides_no()]
    node.must(
        node.turn.decided == case.reference.turn.decided,
        why,
        *demands,
        due.nothing_else("decides"),
    )

    # `recvset` has the latest vote of each server.
    stored_rounds = {vote.election_epoch for vote in node.process.recvset.values()}
    if is_still_looking:
        mistake = tr("Your server has a vote from another round in self.recvset.")
        why = tr("Votes from different rounds must not add up to a quorum.")
        own_round = node.process.logical_clock
        must = tr("recvset holds only votes from round {round}", round=own_round)
        demands = [due.does(must), due.blames_field("recvset")]
        node.must(stored_rounds <= {own_round}, why, *demands, plainly=mistake)
