"""The requirements that the grader holds a student's rules to in lesson 01.

A requirement is a randomized test. It runs a single node with the student's class,
`trial.kind`, and plays the other nodes itself. `pick` draws the details of a case. The
lesson on three-phase commit shares the helpers at the top.
"""

from collections.abc import Callable, Iterable

from consensus_lab.grading.pictures.values import facts_of_case
from consensus_lab.grading.promises import due, samples
from consensus_lab.grading.promises.short_forms import Short
from consensus_lab.grading.promises.single_node import (
    SingleNode,
    pick,
    shuffled,
    subset,
)
from consensus_lab.grading.promises.trial import Trial
from consensus_lab.kernel import CLIENT, Address, Cast, Recovered
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.two_phase_commit import cast
from consensus_lab.protocols.two_phase_commit import messages as m
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.two_phase_commit.participant import (
    DECISION_WITHIN,
    Participant,
)

COORDINATOR = "coordinator"
# The names vary from case to case, so that a rule cannot rely on any one of them.
COORDINATORS = (COORDINATOR, "manager")
TRANSACTIONS = ("T1", "T2", "T10")
UNDECIDED = (
    due.decides_no(),
    due.sends_no(m.Commit, m.Abort),
    due.writes_no((m.Commit, m.Abort)),
)
"""What the picture of a failure demands of a node that must not decide yet."""

# -- what is special about a case, for the picture of a failure ------------------------


def facts_of_yes(
    voter: Address, voted: frozenset[Address], participants: frozenset[Address]
) -> list[str]:
    """Say whether a yes is repeated, and whose is missing. `voted` came before it."""
    facts = []
    if voter in voted:
        facts.append(tr("{node} has already voted yes", node=voter))
    missing = sorted(participants - voted - {voter})
    if missing:
        facts.append(
            tr("no yes vote has arrived from {nodes}", nodes=", ".join(missing))
        )
    elif voter not in voted:
        facts.append(tr("this is the last yes vote that was missing"))
    return facts


@facts_of_case.register
def _facts_at_coordinator(
    coordinator: Coordinator, message: object, sender: Address
) -> list[str]:
    if not isinstance(message, m.Yes):
        return []
    if coordinator.verdict is not None:
        return [tr("the decision has already been made")]
    return facts_of_yes(sender, coordinator.votes, coordinator.participants)


@facts_of_case.register
def _facts_at_participant(
    participant: Participant, message: object, sender: Address
) -> list[str]:
    state = participant.state
    if isinstance(message, m.DecisionRequest) and state is m.State.INIT:
        return [tr("this participant has not voted yet")]
    if isinstance(message, m.VoteRequest) and state is m.State.ABORT:
        return [tr("this participant has already aborted")]
    if isinstance(message, m.DecisionOverdue | Recovered) and state is m.State.READY:
        return [tr("this participant has voted yes but does not know the decision")]
    return []


# -- helpers for both commit protocols -------------------------------------------------


def require_undecided(node: SingleNode, why: str, plainly: str = "") -> None:
    """Require that the node's last step has not decided, sent or written a verdict.

    `node.turn` records that step. `node.must(condition, why)` fails the student's test
    with the sentence `why` unless the condition holds.
    """
    turn = node.turn
    sent = turn.sent(m.Commit, m.Abort)
    written = [record for record in turn.written if isinstance(record, m.Verdict)]
    node.must(not (turn.decided or sent or written), why, *UNDECIDED, plainly=plainly)


def lone_decision(node: SingleNode, tx: str) -> str:
    """Say what a participant in doubt has decided in its last step, if anything."""
    if m.Abort(tx) in node.turn.decided:
        return tr("Your participant aborted without knowing the decision.")
    if m.Commit(tx) in node.turn.decided:
        return tr("Your participant committed without knowing the decision.")
    return ""


def require_decided(
    node: SingleNode, verdict: m.Verdict, receivers: Iterable[Address], why: str
) -> None:
    """Require that the node's last step has decided `verdict`, and no other.

    The node must also have sent it to the `receivers`, and only once it was on disk.
    """
    turn = node.turn
    sent = set(turn.sent(m.Commit, m.Abort))
    opposite = m.Abort if isinstance(verdict, m.Commit) else m.Commit
    mistake = ""
    if turn.decided == [opposite(verdict.tx)]:
        mistake = tr(
            "Your node decided {found} instead of {expected}.",
            found=opposite.__name__,
            expected=type(verdict).__name__,
        )
    node.must(
        set(turn.decided) == {verdict} and sent <= {verdict},
        why,
        due.decides(verdict),
        due.nothing_else("decides"),
        due.nothing_else("sends", opposite),
        plainly=mistake,
    )
    why = tr("The decision must be on disk first, or a crash could reverse it.")
    node.must_save(verdict, why, before=verdict)
    node.must(
        turn.receivers(verdict) >= set(receivers),
        tr("Every participant must be sent the decision."),
        due.sends(verdict, receivers),
    )


def start_coordinator(
    trial: Trial, make_cast: Callable[..., Cast]
) -> tuple[SingleNode, str]:
    """Return the student's coordinator, which has asked for votes, and its transaction.

    `make_cast` is the function `cast` of two-phase or of three-phase commit.
    """
    participant_count = pick(trial, samples.NODES)
    whole_cast = make_cast(participant_count, coordinator=trial.kind)
    node = SingleNode(trial, whole_cast, COORDINATOR)
    tx = pick(trial, TRANSACTIONS)
    trial.given("with the participants {nodes}", nodes=", ".join(node.others))
    with node.quietly():  # The report of a failure leaves this step out.
        node.hears(CLIENT, m.Begin(tx))
    return node, tx


def require_obeys(
    node: SingleNode, sender: Address, verdict: object, tx: str, old_value: str
) -> None:
    """Send a verdict to a participant, and require the right value afterwards.

    The transaction `tx` replaces `old_value` with its own name.
    """
    node.hears(sender, verdict)
    expected = tx if verdict == m.Commit(tx) else old_value
    why = tr("Commit keeps the new value, and Abort restores the old one.")
    node.has("value", expected, why)


# -- the coordinator -------------------------------------------------------------------


def commits_with_all_votes(trial: Trial) -> None:
    """The coordinator commits at the last yes, however often the other votes repeat.

    `node.hears(sender, message)` delivers a message to the student's coordinator.
    """
    node, tx = start_coordinator(trial, cast)
    voters = shuffled(trial, node.others)
    *early_voters, last_voter = voters
    for count, voter in enumerate(early_voters, 1):
        # The network may duplicate this vote, and the one before it.
        two_latest_voters = early_voters[:count][-2:]
        duplicates = subset(trial, two_latest_voters)
        for sender in (voter, *duplicates):
            node.hears(sender, m.Yes(tx))
            _require_still_waiting(trial, node, tx, missing_voter=last_voter)

    commit = m.Commit(tx)
    node.hears(last_voter, m.Yes(tx))
    why = tr(
        "All participants have voted yes, so it must decide Commit and nothing else."
    )
    if not early_voters:
        why = tr(
            "This test has only one participant. It has voted yes, so the coordinator "
            "must decide Commit and nothing else."
        )
    require_decided(node, commit, voters, why)
    node.must(
        node.turn.written == node.turn.decided == [commit],
        tr("One record is enough, and each forced write costs time."),
        due.writes(commit),
        due.decides(commit),
        due.nothing_else("writes"),
        due.nothing_else("decides"),
    )

    # A duplicate vote after the decision must change nothing.
    turn = node.hears(pick(trial, voters), m.Yes(tx))
    why = tr("It has already decided, so it must not write the decision again.")
    node.must(
        not turn.written and not turn.decided, why, due.writes_no(), due.decides_no()
    )
    _require_resending(trial, node, commit)


def _require_still_waiting(
    trial: Trial, node: SingleNode, tx: str, missing_voter: Address
) -> None:
    """Require that a coordinator which lacks a vote keeps its first timer running."""
    why = tr("{node} has not voted, so the outcome is still open.", node=missing_voter)
    mistake = ""
    if m.Commit(tx) in node.turn.decided:
        mistake = tr(
            "Your coordinator committed before {node} had voted.", node=missing_voter
        )
        why = tr("{node} may still vote no.", node=missing_voter)
    elif m.Abort(tx) in node.turn.decided:
        mistake = tr(
            "Your coordinator aborted before {node} had voted.", node=missing_voter
        )
        why = tr("{node} may still vote yes.", node=missing_voter)
    require_undecided(node, why, mistake)
    why = tr("A vote is missing, so VotesOverdue must keep running.")
    node.runs(m.VotesOverdue(tx), seconds=None, why=why)  # It must still be running.
    trial.require(
        m.VotesOverdue(tx) not in node.turn.timers,  # the timers that this step has set
        "it set VotesOverdue again. Every repeated vote would then make all "
        "participants hold their locks longer.",
        due.sets_no(m.VotesOverdue(tx)),
    )


def _require_resending(trial: Trial, node: SingleNode, verdict: m.Verdict) -> None:
    """Require that a coordinator resends its verdict until all have acknowledged it."""
    unacknowledged = shuffled(trial, node.others)
    while unacknowledged:
        times_out = pick(trial, (False, True))
        if times_out:
            why = tr(
                "{nodes} may have missed the decision and must be sent it again.",
                nodes=", ".join(unacknowledged),
            )
            turn = node.fires(m.AcksOverdue(verdict.tx), why)
            node.must(
                turn.receivers(verdict) >= set(unacknowledged),
                why,
                due.sends(verdict, unacknowledged),
            )
        node.hears(unacknowledged.pop(), m.Ack(verdict.tx))
    why = tr(
        "All participants have acknowledged the decision, so the transaction is over."
    )
    node.has("state", m.State.DONE, why)


def resumes(trial: Trial) -> None:
    """After each crash, the coordinator announces and resends its stored verdict."""
    node, tx = start_coordinator(trial, cast)
    verdicts: tuple[m.Verdict, ...] = (m.Commit(tx), m.Abort(tx))
    verdict = pick(trial, verdicts)
    trial.given(
        "with {verdict} on disk and the participants {nodes}",
        verdict=Short(verdict),
        nodes=", ".join(node.others),
    )
    # Lead the coordinator to that verdict.
    with node.quietly():
        if isinstance(verdict, m.Commit):
            for voter in node.others:
                node.hears(voter, m.Yes(tx))
        else:
            node.fires(m.VotesOverdue(tx))

    crash_count = pick(trial, (1, 2))
    for _ in range(crash_count):
        # The second and the third participant may acknowledge. The first does not, so
        # the transaction cannot end.
        for participant in subset(trial, node.others[1:3]):
            node.hears(participant, m.Ack(tx))
        node.restarts()
        why = tr(
            "After a restart, it must announce the decision on its disk to its own "
            "application, which may not have heard it before the crash."
        )
        if set(verdicts).intersection(node.turn.decided) - {verdict}:
            why = tr(
                "It had decided {verdict} before the crash, and a participant may "
                "already have acted on that.",
                verdict=type(verdict).__name__,
            )
        require_decided(node, verdict, node.others, why)
    _require_resending(trial, node, verdict)


# -- a participant ---------------------------------------------------------------------


def _start_participant(trial: Trial) -> tuple[SingleNode, str, str]:
    """Return the student's participant, its transaction, and its resource's value.

    Some of the values, such as "" and "0", catch a rule that takes them for no value.
    """
    tx = pick(trial, TRANSACTIONS)
    value = pick(trial, ("old", "T0", "", *samples.LIKE_NOTHING))
    trial.given("with self.value = {value} at the start", value=Short(value))
    me = pick(trial, ("p1", "p2"))
    coordinator = pick(trial, COORDINATORS)
    whole_cast = cast(participant=trial.kind)  # `trial.kind` is the student's class.
    node = SingleNode(
        trial, whole_cast, me, tx=tx, value=value, coordinator=coordinator
    )
    return node, tx, value


def _require_in_doubt(trial: Trial, node: SingleNode, tx: str, old_value: str) -> None:
    """Require that a participant is prepared, and can still commit as well as abort.

    `node.has(field, expected, why)` checks one field of the student's process. A
    transaction writes its own name, `tx`, as the new value.
    """
    why = tr("A participant that has voted yes is READY until the decision arrives.")
    node.has("state", m.State.READY, why)
    why = tr(
        "Until the decision arrives, the resource is locked and has the new value."
    )
    node.has("lock", tx, why)
    node.has("value", tx, why)
    verdict_class = pick(trial, (m.Abort, m.Commit))
    require_obeys(node, node.process.coordinator, verdict_class(tx), tx, old_value)


def _require_decision_timer(node: SingleNode, tx: str) -> None:
    """Require that a participant in doubt has set the timer after which it asks."""
    why = tr(
        "DecisionOverdue must fire after DECISION_WITHIN seconds, because a message "
        "may be lost."
    )
    node.runs(m.DecisionOverdue(tx), DECISION_WITHIN, why)


def promises_on_disk(trial: Trial) -> None:
    """A participant sends Yes only when its undo and redo record is on disk."""
    node, tx, old_value = _start_participant(trial)
    turn = node.hears(node.process.coordinator, m.VoteRequest(tx))
    why = tr("The coordinator must receive Yes, or it will abort.")
    node.must(
        turn.receivers(m.Yes(tx)) == {node.process.coordinator},
        why,
        due.sends(m.Yes(tx), [node.process.coordinator]),
        due.nothing_else("sends", m.Yes),
    )
    why = tr("A participant that has voted yes must not decide on its own.")
    require_undecided(node, why)

    record = m.Prepared(tx, undo=old_value, redo=tx)
    why = tr(
        "The record must be on disk before Yes is sent, or a crash would break the "
        "promise."
    )
    node.must_save(record, why, before=m.Yes(tx))
    why = tr("One record is enough, and each forced write costs time.")
    node.must(
        turn.written == [record], why, due.writes(record), due.nothing_else("writes")
    )
    _require_decision_timer(node, tx)

    # In some cases it crashes now, and must come back in the same state.
    crashes = pick(trial, (False, True))
    if crashes:
        node.restarts()
    _require_in_doubt(trial, node, tx, old_value)


def keeps_asking(trial: Trial) -> None:
    """However long it takes, a participant in doubt keeps asking and never decides."""
    node, tx, old_value = _start_participant(trial)
    node.hears(node.process.coordinator, m.VoteRequest(tx))
    # In each round the participant's timer fires, except in one where it may crash.
    crash_round = pick(trial, (None, 0, 1, 2))
    # Some cases have many rounds, to catch a rule that gives up in the end.
    round_count = pick(trial, (1, 2, 3, 12, 101))
    for round_number in range(round_count):
        if round_number == crash_round:
            turn = node.restarts()
        else:
            turn = node.fires(m.DecisionOverdue(tx))
        why = tr("A participant that has voted yes must not decide on its own.")
        require_undecided(node, why, lone_decision(node, tx))
        asked_nodes = turn.receivers(m.DecisionRequest(tx))
        why = tr("It must ask the coordinator each time.")
        node.must(
            node.process.coordinator in asked_nodes,
            why,
            due.sends(m.DecisionRequest(tx), [node.process.coordinator]),
        )
        _require_decision_timer(node, tx)
        why = tr(
            "Until the decision arrives, the resource is locked and has the new value."
        )
        node.has("lock", tx, why)
    _require_in_doubt(trial, node, tx, old_value)


def aborts_for_good(trial: Trial) -> None:
    """If a peer asks before it has voted, a participant aborts and never votes yes."""
    tx = pick(trial, TRANSACTIONS)
    peer_count = pick(trial, samples.NODES)
    whole_cast = cast(peer_count + 1, variant="cooperative", participant=trial.kind)
    _coordinator, *participants = whole_cast.addresses
    me, asker, *_ = shuffled(trial, participants)
    trial.given("at {node}, which has not voted", node=me)
    willing = pick(trial, (True, False))  # whether it would vote yes if it were asked
    node = SingleNode(trial, whole_cast, me, tx=tx, willing=willing)

    abort = m.Abort(tx)
    never_yes = tr("After this Abort, it must never vote yes.")
    turn = node.hears(asker, m.DecisionRequest(tx))
    why = tr("Nobody can have committed, so the node that asks must be told Abort.")
    is_told = asker in turn.receivers(abort)
    node.must(is_told, why, due.sends_no(m.Commit), due.sends(abort, [asker]))
    node.must(
        set(turn.decided) == {abort},
        tr("It has told {node} to abort, so it must never vote yes.", node=asker),
        due.decides(abort),
        due.nothing_else("decides"),
    )
    node.must(
        set(turn.sent(m.Commit, m.Abort, m.Yes)) == {abort},
        never_yes,
        due.sends_no(m.Commit, m.Yes),
    )
    why = tr("After a crash, it could forget the decision and vote yes.")
    node.must_save(abort, why)

    # The coordinator's request for its vote arrives late, perhaps after a crash.
    crashes = pick(trial, (False, True))
    if crashes:
        node.restarts()
    turn = node.hears(node.process.coordinator, m.VoteRequest(tx))
    node.must(not turn.sent(m.Yes), never_yes, due.sends_no(m.Yes))
    node.has("state", m.State.ABORT, tr("A node never reverses its decision."))
