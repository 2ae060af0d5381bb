"""The requirements to which the grader holds the rules of lesson 03.

A requirement is a function that plays one random test. It puts the student's class,
`trial.kind`, on a single node, plays all other nodes itself, and checks each reaction.
`node.must(condition, why)` fails the case unless the condition holds.

`pick` draws one of its options, and one that is listed twice comes twice as often. A
failing case shrinks toward the first option.
"""

from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

import consensus_lab.protocols.paxos.teaching.words.reports  # noqa: F401
from consensus_lab.grading.promises import due, samples
from consensus_lab.grading.promises.short_forms import Short
from consensus_lab.grading.promises.single_node import (
    SingleNode,
    pick,
    shuffled,
    subset,
    up_to,
)
from consensus_lab.grading.promises.trial import Trial
from consensus_lab.kernel import CLIENT, Address
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.paxos import cast
from consensus_lab.protocols.paxos import messages as m

PROPOSERS = ("p1", "p2", "p3")
NUMBERS = (1, 2, 3, 9, 10, 11, 257)
"""Numbers of ballots. As texts, 9 and 10 would be in the wrong order."""
VALUES = ("red", "blue", "", 0, "green", *samples.LIKE_NOTHING)
"""Values to propose. A careless rule takes some of them for no value at all."""
OWN_VALUES = ("green", *(value for value in VALUES if value != "green"))
"""The same for the client, whose value differs from every vote in the simplest case."""


def ballots(
    trial: Trial, count: int, proposers: tuple[str, ...] = PROPOSERS
) -> list[m.Ballot]:
    """Draw `count` different ballots, and return them in rising order.

    They come from two or three neighboring numbers, so that two ballots often have the
    same number and differ only in their proposer.
    """
    start = pick(trial, range(len(NUMBERS) - 2))
    width = pick(trial, (2, 3))
    numbers = NUMBERS[start : start + width]
    unused = [m.Ballot(number, name) for number in numbers for name in proposers]
    drawn = []
    for _ in range(min(count, len(unused))):
        position = pick(trial, range(len(unused)))
        drawn.append(unused.pop(position))
    return sorted(drawn)


def _acceptors(node: SingleNode) -> list[Address]:
    return [other for other in node.others if other.startswith("a")]


# -- the acceptor ----------------------------------------------------------------------


class _Delivered(NamedTuple):
    """A request to an acceptor, and the state that a correct one had before it."""

    request: m.Prepare | m.Accept
    promised: m.Ballot
    accepted: m.Accept | None


def _deliver_requests(trial: Trial, node: SingleNode) -> Iterator[_Delivered]:
    """Send an acceptor random requests, with an occasional crash between them.

    The caller judges the answer to each request. Then this function checks that the
    acceptor remembers the right promise and the right vote.
    """
    proposals = [m.Accept(ballot, pick(trial, VALUES)) for ballot in ballots(trial, 5)]
    promised = m.BOTTOM
    accepted: m.Accept | None = None
    # The higher ballots come into play one by one. Otherwise the highest would often
    # arrive early, and the acceptor would just refuse all the rest. `up_to` returns 2,
    # or 1 while the grader looks for a shorter failing case.
    repetitions = up_to(trial, 2)
    for ballots_in_play in sorted([2, 3, 4, 5, 6] * repetitions):
        crashes = pick(trial, (False,) * 7 + (True,))  # one time in eight
        if crashes:
            node.restarts()
        proposal = pick(trial, proposals[:ballots_in_play])
        # The ballot is a copy, which exposes a rule that compares ballots with `is`.
        prepare = m.Prepare(m.Ballot(*proposal.ballot))
        requests: tuple[m.Prepare | m.Accept, ...] = (prepare, proposal)
        request = pick(trial, requests)
        node.hears(proposal.ballot.proposer, request)
        yield _Delivered(request, promised, accepted)

        has_old_promise = node.process.promised == promised
        if request.ballot >= promised:
            promised = request.ballot
            if isinstance(request, m.Accept):
                accepted = request
        why = tr("It must remember its highest promise, so that it can keep it.")
        if isinstance(request, m.Accept):
            why = tr(
                "It must remember its highest promise, and a vote also counts as a "
                "promise."
            )
        mistake = ""
        if has_old_promise and node.process.promised != promised:
            mistake = tr(
                "Your acceptor did not raise self.promised to {ballot}.",
                ballot=Short(promised),
            )
        node.has("promised", promised, why, plainly=mistake)
        why = tr(
            "It must remember its latest vote, because that value may have been chosen."
        )
        node.has("accepted", accepted, why)


def foresees(trial: Trial) -> None:
    """The acceptor predicts each of its answers, and predicting changes no state.

    The student writes the method `foresee`. The acceptor compares each prediction with
    its real answer, and lists the differences in `surprises`.
    """
    node = SingleNode(trial, cast(proposers=3, acceptor=trial.kind), "a1")
    for request, _, _ in _deliver_requests(trial, node):
        for surprise in node.process.surprises:
            trial.fail(
                "it predicted {foreseen}, but the answer is {answered}. {why}",
                due.returns(surprise.answered),
                foreseen=Short(surprise.foreseen),
                answered=Short(surprise.answered),
                why=_why_answered(request, surprise.foreseen, surprise.answered),
            )
        higher = m.Ballot(request.ballot.number + 1, "p1")
        for hypothetical_request in (
            request,
            m.Prepare(higher),
            m.Accept(higher, "red"),
        ):
            # This calls the method, and fails the test if the call changes any field.
            node.asked("foresee", hypothetical_request)


def _why_answered(request: object, foreseen: object, answered: object) -> str:
    """Give the part of the acceptor's rule that a wrong prediction contradicts."""
    if isinstance(foreseen, m.Promise) and isinstance(answered, m.Promise):
        return _contents_of_promise()
    if foreseen is not None and answered is not None:
        return ""  # The rule has rightly foreseen that there is an answer.
    if isinstance(request, m.Prepare):
        return tr(
            "An acceptor promises a ballot only if it is higher than its promise."
        )
    return tr("An acceptor accepts a proposal unless it has promised a higher ballot.")


def _contents_of_promise() -> str:
    return tr("A promise has the ballot of the Prepare and the acceptor's latest vote.")


def acceptor_keeps_its_word(trial: Trial) -> None:
    """Phases 1b and 2b: the right answer goes to the right nodes, after its record.

    `promised` and `accepted` are what a correct acceptor held before each request.
    `node.turn` records what the student's acceptor sent and wrote in response.
    """
    learner_count = pick(trial, (1, 2, 3))
    whole_cast = cast(
        proposers=3, acceptors=3, learners=learner_count, acceptor=trial.kind
    )
    # A slow disk writes only just before a crash. So a request may arrive while an
    # earlier record still waits, and its answer must then wait, too.
    node = SingleNode(trial, whole_cast, "a1", slow=True)
    for request, promised, accepted in _deliver_requests(trial, node):
        if request.ballot < promised:
            why = tr(
                "It has promised {ballot}, so it must reject every lower ballot.",
                ballot=Short(promised),
            )
            answers = node.turn.sent(m.Promise, m.Accepted)
            mistake = tr(
                "Your acceptor broke its promise and voted in ballot {ballot}.",
                ballot=Short(request.ballot),
            )
            has_voted = any(
                vote.ballot == request.ballot for vote in node.turn.sent(m.Accepted)
            )
            node.must(
                not answers and not node.turn.written,
                why,
                due.sends_no(m.Promise, m.Accepted),
                due.writes_no(),
                plainly=mistake if has_voted else "",
            )
        elif isinstance(request, m.Prepare):
            _check_promise(node, request, promised, accepted)
        else:
            _check_vote(node, request, accepted)
    node.restarts()  # The acceptor must be able to read all that it has written.


def _check_promise(
    node: SingleNode, prepare: m.Prepare, promised: m.Ballot, accepted: m.Accept | None
) -> None:
    """Check the reaction to a Prepare that is not below the `promised` ballot."""
    promise = m.Promise(prepare.ballot, accepted)
    answers = node.turn.sent(m.Promise, m.Accepted)
    is_repeated = prepare.ballot == promised
    if answers:
        send = due.may_send if is_repeated else due.sends
        mistake = ""
        why = _contents_of_promise()
        if accepted and answers == [m.Promise(prepare.ballot, None)]:
            mistake = tr("Your acceptor left its latest vote out of its promise.")
            why = tr(
                "It has voted for {value}, and the proposer must hear of that, "
                "because that value may already be chosen.",
                value=Short(accepted.value),
            )
        node.must(
            set(answers) == {promise},
            why,
            send(promise, [prepare.ballot.proposer]),
            due.nothing_else("sends", m.Accepted),
            plainly=mistake,
        )
    _check_sent(node, promise, {prepare.ballot.proposer}, is_optional=is_repeated)
    _check_on_disk(node, promise, vote=accepted)


def _check_vote(node: SingleNode, accept: m.Accept, accepted: m.Accept | None) -> None:
    """Check the reaction to an Accept that no promise forbids."""
    why = tr(
        "A vote needs only one forced write, because its record also serves as a "
        "promise. A second write wastes time."
    )
    must = due.does(tr("saves at most one record to disk"))
    mistake = tr("Your acceptor forced more than one record for its vote.")
    node.must(node.turn.forced <= 1, why, must, due.blames("writes"), plainly=mistake)
    answer = m.Accepted(accept.ballot, accept.value)
    is_repeated = accept == accepted
    _check_sent(node, answer, node.process.learners, is_optional=is_repeated)
    _check_on_disk(node, answer, vote=accept)


def _check_sent(
    node: SingleNode,
    answer: m.Promise | m.Accepted,
    receivers: set[Address],
    is_optional: bool,
) -> None:
    """Require that the acceptor has sent this answer, and no other, to `receivers`.

    If the answer `is_optional`, as for a repeated request, it may also send nothing.
    """
    answers = node.turn.sent(m.Promise, m.Accepted)
    if is_optional and not answers:
        return
    if not answers:
        why = tr("The acceptor has promised no higher ballot, so it must answer.")
    elif isinstance(answer, m.Promise):
        why = tr("The promise goes to the proposer that has asked for it.")
    else:
        why = tr("Every learner must hear of the vote, with its ballot and its value.")
    send = due.may_send if is_optional else due.sends
    reaches_all = node.turn.receivers(answer) >= receivers
    other_answer = m.Accepted if isinstance(answer, m.Promise) else m.Promise
    node.must(
        set(answers) == {answer} and reaches_all,
        why,
        send(answer, sorted(receivers)),
        due.nothing_else("sends", other_answer),
    )


def _check_on_disk(
    node: SingleNode, answer: m.Promise | m.Accepted, vote: m.Accept | None
) -> None:
    """If the acceptor crashes just after its answer, it keeps its promise and vote."""
    is_promise = isinstance(answer, m.Promise)
    what = tr("its promise") if is_promise else tr("its vote")
    why = tr(
        "Other nodes rely on this reply, so it must not be sent before its record is "
        "on disk."
    )
    fields = {"promised": answer.ballot, "accepted": vote}
    node.must_restore(fields, what, why, before=answer)


# -- the proposer chooses a value ------------------------------------------------------


def proposes_the_highest_vote(trial: Trial) -> None:
    """In three ballots, the proposer adopts the highest vote that a majority reports.

    That is condition P2c of the paper. A report of None means that the acceptor has not
    voted. `pick` draws one of its options at random.
    """
    acceptor_count = pick(trial, (3, 1, 2, 4, 5, 7, 9, 10, 11))
    own_value = pick(trial, OWN_VALUES)
    node = _start_proposer(trial, acceptor_count, own_value)
    values: dict[m.Ballot, object] = {}  # A ballot proposes only one value.
    last_promises: dict[Address, m.Promise] = {}
    for _ in range(3):
        vote_count = pick(trial, (0, 1, 2, 3, 3))
        possible_reports: list[m.Accept | None] = [None]
        for ballot in ballots(trial, vote_count, proposers=("p2", "p3")):
            value = values.setdefault(ballot, pick(trial, VALUES))
            possible_reports.append(m.Accept(ballot, value))
        majority = shuffled(trial, _acceptors(node))[: acceptor_count // 2 + 1]
        reports = {}
        for acceptor in majority:
            drawn = pick(trial, possible_reports)
            reports[acceptor] = _report_after(last_promises.get(acceptor), drawn)
        _check_proposal(node, reports, own_value)
        for acceptor, vote in reports.items():
            last_promises[acceptor] = m.Promise(node.process.ballot, vote)


def _report_after(promise: m.Promise | None, drawn: m.Accept | None) -> m.Accept | None:
    """An acceptor never forgets a vote, and casts no new one below its `promise`."""
    if promise is None or (drawn and drawn.ballot > promise.ballot):
        return drawn
    return promise.accepted


RISING = (m.Ballot(9, "p3"), m.Ballot(10, "p2"), m.Ballot(10, "p3"))
"""Three ballots in rising order. The last two differ only in their proposer."""
REPORTS = (
    None,
    m.Accept(RISING[0], "red"),
    m.Accept(RISING[1], "blue"),
    m.Accept(RISING[2], ""),
)
VOTES = samples.mixtures(REPORTS)
"""Every sequence of up to three of these reports, for `proposes_after`."""


def proposes_after(trial: Trial, votes: tuple[m.Accept | None, ...]) -> None:
    """The proposer adopts the highest of these votes, which a bare majority reports."""
    acceptor_count = 2 * len(votes) - 1
    node = _start_proposer(trial, acceptor_count, "green")
    majority = _acceptors(node)[: len(votes)]
    _check_proposal(node, dict(zip(majority, votes, strict=True)), "green")


def _start_proposer(trial: Trial, acceptor_count: int, own_value: object) -> SingleNode:
    """Make the student's proposer, whose client has requested `own_value`."""
    trial.given(
        "with {count} acceptors and the client's value {value}",
        count=acceptor_count,
        value=Short(own_value),
    )
    whole_cast = cast(
        proposers=3, acceptors=acceptor_count, learners=1, proposer=trial.kind
    )
    node = SingleNode(trial, whole_cast, "p1")
    with node.quietly():
        node.hears(CLIENT, m.Propose(own_value))
    return node


def _check_proposal(
    node: SingleNode, reports: dict[Address, m.Accept | None], own_value: object
) -> None:
    """Begin a new ballot, deliver promises with these votes, and check the proposal."""
    votes = [vote for vote in reports.values() if vote]
    highest = max(votes, key=lambda vote: vote.ballot, default=None)
    with node.quietly():
        # A promise reports only votes below its own ballot. So a Nack first tells the
        # proposer of the highest vote's ballot, and its next ballot will be above that.
        if highest and highest.ballot > node.process.ballot:
            node.hears("a1", m.Nack(node.process.ballot, highest.ballot))
        node.fires(m.Overdue())
    ballot = node.process.ballot
    for acceptor, vote in reports.items():
        node.hears(acceptor, m.Promise(ballot, vote))

    proposed = set(node.turn.sent(m.Accept))
    if highest:
        expected = m.Accept(ballot, highest.value)
        why = tr(
            "The highest reported vote is for {value}, in ballot {ballot}. Its value "
            "may already be chosen.",
            value=Short(highest.value),
            ballot=Short(highest.ballot),
        )
    else:
        expected = m.Accept(ballot, own_value)
        why = tr(
            "No vote is reported, so it must propose the value that its client wants."
        )
        if node.process.value != own_value:
            why = tr(
                "No vote is reported, so it must propose its client's value, {own}. "
                "But the rule has overwritten self.value with {found}. Return the "
                "value without assigning it.",
                own=Short(own_value),
                found=Short(node.process.value),
            )
    if any(isinstance(proposal.value, m.Accept) for proposal in proposed):
        why = tr("The rule has returned a whole vote. Return only the vote's value.")
    node.must(
        proposed == {expected},
        why,
        due.does(tr("proposes {value}", value=Short(expected.value))),
        due.sends(expected, _acceptors(node)),
        plainly=_wrong_value(proposed, expected),
    )


def _wrong_value(proposed: set[m.Accept], expected: m.Accept) -> str:
    for proposal in proposed:
        if proposal.value != expected.value:
            return tr(
                "Your proposer proposed {found} instead of {expected}.",
                found=Short(proposal.value),
                expected=Short(expected.value),
            )
    return ""


# -- the learner -----------------------------------------------------------------------


def learns_from_a_majority(trial: Trial) -> None:
    """A learner learns a value exactly when a majority votes for it in one ballot."""
    acceptor_count = pick(trial, (3, 1, 2, 4, 5, 6, 7))
    trial.given("with {count} acceptors", count=acceptor_count)
    whole_cast = cast(
        proposers=3, acceptors=acceptor_count, learners=1, learner=trial.kind
    )
    node = SingleNode(trial, whole_cast, "l1")
    chosen_value = pick(trial, VALUES)
    majority_size = acceptor_count // 2 + 1
    voters: dict[m.Ballot, set[Address]] = defaultdict(set)
    has_learned = False
    for voter, vote in _draw_votes(trial, _acceptors(node), chosen_value):
        had_majority = len(voters[vote.ballot]) >= majority_size
        voters[vote.ballot].add(voter)
        has_majority = len(voters[vote.ballot]) >= majority_size
        turn = node.hears(voter, vote)
        # `turn.decided` has the values that the learner has learned in this step.
        if has_majority and not had_majority:
            why = tr(
                "A majority, here {needed} of {count}, has voted in {ballot}, so that "
                "ballot's value is chosen and its proposer must be told.",
                needed=majority_size,
                count=acceptor_count,
                ballot=Short(vote.ballot),
            )
            # `receivers` are the nodes to which it has sent this message.
            node.must(
                vote.ballot.proposer in turn.receivers(m.Decided(chosen_value)),
                why,
                due.sends(m.Decided(chosen_value), [vote.ballot.proposer]),
            )
            why = tr("A majority has voted for it in one ballot, so it is chosen.")
            if not has_learned:
                mistake = tr(
                    "Your learner did not learn {value}.", value=Short(chosen_value)
                )
                node.must(turn.decided, why, due.decides(chosen_value), plainly=mistake)
        if has_learned:
            node.must(
                not turn.decided,
                tr("self.learn announces the value only once."),
                due.decides_no(),
            )
        has_learned = has_learned or has_majority

        _check_announced_values(node, has_learned, chosen_value)


def _check_announced_values(
    node: SingleNode, has_learned: bool, chosen_value: object
) -> None:
    """The learner announces only the chosen value, and only once it is chosen."""
    turn = node.turn
    acceptor_count = len(_acceptors(node))
    values_sent = [decided.value for decided in turn.sent(m.Decided)]
    for value in [*turn.decided, *values_sent]:
        why = tr(
            "A value is chosen only when more than half of the acceptors "
            "have voted for it in the same ballot. "
            "Here that takes {needed} of {count}.",
            needed=acceptor_count // 2 + 1,
            count=acceptor_count,
        )
        mistake = tr(
            "Your learner announced {value} before any ballot had a majority.",
            value=Short(value),
        )
        if has_learned:
            mistake = tr(
                "Your learner announced the wrong value, {value}.", value=Short(value)
            )
            why = tr("The chosen value is {value}.", value=Short(chosen_value))
        node.must(
            has_learned and value == chosen_value,
            why,
            *_demands_of_learner(has_learned, chosen_value),
            plainly=mistake,
        )


def _demands_of_learner(has_learned: bool, chosen: object) -> list[due.Demand]:
    """What the picture of a failure demands of a learner that announces a value."""
    if has_learned:
        return [
            due.does(tr("announces no value other than {value}", value=Short(chosen)))
        ]
    return [due.decides_no(), due.sends_no(m.Decided)]


def _draw_votes(
    trial: Trial, acceptors: list[Address], chosen: object
) -> list[tuple[Address, m.Accepted]]:
    """Draw the votes of three ballots in a random order. Some votes arrive twice.

    As in a real run, every ballot with a majority is for the `chosen` value.
    """
    votes = []
    for ballot in ballots(trial, 3):
        voters = subset(trial, acceptors)
        has_majority = 2 * len(voters) > len(acceptors)
        value = chosen if has_majority else pick(trial, (chosen, *VALUES))
        duplicates = subset(trial, voters[:2])
        for voter in voters + duplicates:
            votes.append((voter, m.Accepted(ballot, value)))
    return shuffled(trial, votes)


# -- the proposer takes a ballot -------------------------------------------------------


def never_repeats_a_ballot(trial: Trial) -> None:
    """A proposer begins seven ballots, each above all that it has used or heard of.

    In between, acceptors reject its ballots with Nacks, and it sometimes crashes.
    """
    proposer = pick(trial, PROPOSERS)
    # Only one node runs, with the student's class, `trial.kind`.
    node = SingleNode(trial, cast(proposers=3, proposer=trial.kind), proposer)
    last_used = m.BOTTOM
    highest_nack = m.BOTTOM
    node.hears(CLIENT, m.Propose("red"))
    for _ in range(7):
        ballot = node.process.ballot
        _check_new_ballot(node, ballot, last_used, highest_nack)
        last_used = ballot

        number = ballot.number + pick(trial, (0, 1, 2, 8))
        rival = m.Ballot(number, pick(trial, PROPOSERS))
        if rival > ballot and rival.proposer != proposer:
            node.hears("a1", m.Nack(ballot, rival))
            highest_nack = max(highest_nack, rival)

        # The next ballot begins either after a crash or after a timeout.
        crashes = pick(trial, (False, False, True))
        if crashes:
            node.restarts()
            highest_nack = m.BOTTOM  # Nacks need not be on disk.
            node.hears(CLIENT, m.Propose("blue"))
        else:
            node.fires(m.Overdue())


def _ballot_above(lower: m.Ballot) -> due.Demand:
    return due.has("ballot", due.Words(tr("above {ballot}", ballot=Short(lower))))


def _check_new_ballot(
    node: SingleNode, ballot: m.Ballot, last_used: m.Ballot, highest_nack: m.Ballot
) -> None:
    """A ballot is the proposer's own, is high enough, and is on disk before its use."""
    why = tr(
        "A ballot must carry this proposer's name, or another proposer could use the "
        "same ballot."
    )
    node.must(
        ballot.proposer == node.me,
        why,
        due.does(tr("uses a ballot that belongs to {node}", node=node.me)),
        due.blames("sends", m.Prepare),
        plainly=tr("Your proposer used a ballot that is not its own."),
    )
    too_low = tr("Your proposer's ballot {ballot} is too low.", ballot=Short(ballot))
    why = tr(
        "It has already used {ballot}. If a ballot is used twice, two values can be "
        "chosen.",
        ballot=Short(last_used),
    )
    node.must(ballot > last_used, why, _ballot_above(last_used), plainly=too_low)
    why = tr(
        "Acceptors have promised {ballot} and will reject all lower ballots.",
        ballot=Short(highest_nack),
    )
    node.must(ballot > highest_nack, why, _ballot_above(highest_nack), plainly=too_low)
    # `disks` has the records that were on disk each time that a Prepare was sent. The
    # first has the fewest. `restored` is the proposer after a restart from that disk.
    disks = node.turn.disks(m.Prepare(ballot))
    if disks and node.restored(disks[0]).ballot < ballot:  # A higher one is safe, too.
        why = tr(
            "The ballot must be on disk before Prepare is sent, or it could be reused "
            "after a crash."
        )
        what = tr("its ballot")
        node.must_restore({"ballot": ballot}, what, why, before=m.Prepare(ballot))
