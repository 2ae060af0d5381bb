"""The requirements that the grader holds a student's rules to in lesson 02.

A requirement is a randomized test. It runs a single node with the student's class,
`trial.kind`, and plays the other nodes itself. `pick` draws the details of a case.
"""

from collections.abc import Callable
from functools import partial

from consensus_lab.grading.pictures.values import facts_of_case
from consensus_lab.grading.promises import due, samples
from consensus_lab.grading.promises.single_node import (
    SingleNode,
    pick,
    shuffled,
    subset,
)
from consensus_lab.grading.promises.trial import Trial
from consensus_lab.kernel import Address, Recovered
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.three_phase_commit import cast
from consensus_lab.protocols.three_phase_commit import messages as m
from consensus_lab.protocols.three_phase_commit.coordinator import (
    PREACKS_WITHIN,
    Coordinator,
)
from consensus_lab.protocols.three_phase_commit.participant import Participant
from consensus_lab.protocols.three_phase_commit.quorum import QuorumParticipant
from consensus_lab.protocols.three_phase_commit.termination import (
    TerminatingParticipant,
)
from consensus_lab.protocols.two_phase_commit.teaching.exercises.requirements import (
    COORDINATOR,
    COORDINATORS,
    TRANSACTIONS,
    facts_of_yes,
    lone_decision,
    require_decided,
    require_obeys,
    require_undecided,
    start_coordinator,
)

# -- what is special about a case, for the picture of a failure ------------------------


@facts_of_case.register
def _facts_at_coordinator(
    coordinator: Coordinator, message: object, sender: Address
) -> list[str]:
    if isinstance(message, m.Yes) and coordinator.state is m.State.WAIT:
        return facts_of_yes(sender, coordinator.votes, coordinator.participants)
    is_about_acks = isinstance(message, m.PreAck | m.PreAcksOverdue)
    if not is_about_acks or coordinator.state is not m.State.PRECOMMIT:
        return []
    missing = sorted(coordinator.participants - coordinator.prepared - {sender})
    if not missing:
        return [tr("all participants have acknowledged PreCommit")]
    nodes = ", ".join(missing)
    return [
        tr("all have voted yes, but no PreAck has arrived from {nodes}", nodes=nodes)
    ]


@facts_of_case.register
def _facts_at_participant(
    participant: Participant, message: object, sender: Address
) -> list[str]:
    is_alone = isinstance(message, m.PreCommitOverdue | m.CommitOverdue | Recovered)
    if is_alone and participant.state is m.State.READY:
        return [tr("this participant has voted yes and has not received PreCommit")]
    if is_alone and participant.state is m.State.PRECOMMIT:
        return [tr("this participant has PreCommit but does not know the decision")]
    return []


@facts_of_case.register
def _facts_at_backup(
    backup: TerminatingParticipant | QuorumParticipant, message: object, sender: Address
) -> list[str]:
    """List the states that the backup knows, with its own and that of this report."""
    if not isinstance(message, m.StateReport | m.ReportsOverdue):
        return _facts_at_participant(backup, message, sender)
    peers = {peer: backup.reports.get(peer) for peer in sorted(backup.peers)}
    if isinstance(message, m.StateReport):
        peers[sender] = message.state
    facts = [tr("the backup is in {state}", state=backup.state.name)]
    for state in dict.fromkeys(peers.values()):
        nodes = ", ".join(peer for peer in peers if peers[peer] is state)
        if state is None:
            facts.append(tr("no report from {nodes}", nodes=nodes))
        else:
            facts.append(tr("{state} from {nodes}", state=state.name, nodes=nodes))
    return facts


# -- the coordinator -------------------------------------------------------------------


def _coordinator_with_all_votes(trial: Trial) -> tuple[SingleNode, str]:
    """Return the student's coordinator just after the last yes, and its transaction."""
    node, tx = start_coordinator(trial, cast)
    # The first participant of the shuffled list votes last. So even if the shuffle
    # changes nothing, the votes do not arrive in the order of the addresses.
    last_voter, *early_voters = shuffled(trial, node.others)
    for voter in (*early_voters, last_voter):
        node.hears(voter, m.Yes(tx))
    return node, tx


def tells_all_before_it_commits(trial: Trial) -> None:
    """The coordinator writes PreCommit, sends it to all, and commits after all acks.

    `turn` records what the student's node did at the last yes. `node.must(condition,
    why)` fails the test with the sentence `why` unless the condition holds.
    """
    node, tx = _coordinator_with_all_votes(trial)
    turn = node.turn
    precommit = m.PreCommit(tx)
    why_undecided = tr("A participant is still uncertain and may abort on its own.")
    require_undecided(node, why_undecided, _early_commit(node, tx))
    why = tr("Every participant must be sent PreCommit.")
    node.must(
        turn.receivers(precommit) == set(node.others),
        why,
        due.sends(precommit, node.others),
        due.nothing_else("sends", m.PreCommit),
    )
    why = tr(
        "PreCommit must be on disk before it is sent, or the coordinator would answer "
        "Abort after a crash."
    )
    node.must_save(precommit, why, before=precommit)
    why = tr(
        "PreAcksOverdue must fire after PREACKS_WITHIN seconds, before any "
        "participant stops waiting."
    )
    node.runs(m.PreAcksOverdue(tx), PREACKS_WITHIN, why)  # this timer must be running

    # A rule need not cancel the timer for the votes, but that timer must do no harm.
    if m.VotesOverdue(tx) in node.timers:
        node.fires(m.VotesOverdue(tx))
    for participant in shuffled(trial, node.others):
        require_undecided(node, why_undecided, _early_commit(node, tx))
        node.hears(participant, m.PreAck(tx))
    why = tr("All participants have acknowledged PreCommit, so it must decide Commit.")
    require_decided(node, m.Commit(tx), node.others, why)


def _early_commit(node: SingleNode, tx: str) -> str:
    """Name the mistake if the node has committed, while a participant is uncertain."""
    if m.Commit(tx) not in node.turn.decided:
        return ""
    return tr("Your node committed before every participant had PreCommit.")


def commits_without_the_silent(trial: Trial) -> None:
    """The coordinator commits after its timeout, whichever PreAcks are missing."""
    node, tx = _coordinator_with_all_votes(trial)
    _always_silent, *others = shuffled(trial, node.others)
    for participant in subset(trial, others):
        node.hears(participant, m.PreAck(tx))
    node.fires(m.PreAcksOverdue(tx))
    why = tr(
        "Any participant may have PreCommit and would then commit on its own, so it "
        "must decide Commit now."
    )
    require_decided(node, m.Commit(tx), node.others, why)

    turn = node.hears(node.others[0], m.DecisionRequest(tx))
    why = tr("A participant that recovers and asks must be told the decision.")
    node.must(
        turn.sent() == [m.Commit(tx)],
        why,
        due.sends(m.Commit(tx), node.others[:1]),
        due.nothing_else("sends"),
    )


# -- a participant ---------------------------------------------------------------------


def _participant_after_its_vote(
    trial: Trial, *, has_precommit: bool, variant: str = "skeen", fixed_size: int = 0
) -> tuple[SingleNode, str]:
    """Return the student's participant, which has voted yes, and its transaction.

    With a `fixed_size`, there are that many participants, and the transaction and the
    coordinator have their usual names. With 0, the number and both names are random.
    """
    size = fixed_size or pick(trial, samples.NODES)
    whole_cast = cast(size, variant=variant, participant=trial.kind)
    participants = whole_cast.addresses[1:]  # the coordinator comes first
    tx = TRANSACTIONS[0] if fixed_size else pick(trial, TRANSACTIONS)
    # In the termination protocol p1 has the lowest address, so it becomes the backup.
    me = "p1" if variant == "termination" else pick(trial, participants)
    coordinator = COORDINATOR if fixed_size else pick(trial, COORDINATORS)
    node = SingleNode(trial, whole_cast, me, tx=tx, coordinator=coordinator)

    with node.quietly():
        node.hears(node.process.coordinator, m.CanCommit(tx))
        if has_precommit:
            node.hears(node.process.coordinator, m.PreCommit(tx))
    trial.given(
        "with the participants {nodes}, at {node} in {state}",
        nodes=", ".join(participants),
        node=me,
        state=node.process.state.name,
    )
    return node, tx


def aborts_when_uncertain(trial: Trial) -> None:
    """A participant without PreCommit aborts at its timeout, and stays aborted."""
    node, tx = _participant_after_its_vote(trial, has_precommit=False)
    node.fires(m.PreCommitOverdue(tx))
    why = tr("Nobody can have committed, so it must decide Abort now.")
    require_decided(node, m.Abort(tx), receivers=(), why=why)
    why = tr("After an abort, the resource is unlocked and has its old value.")
    node.has("state", m.State.ABORT, why)
    node.has("lock", None, why)
    node.has("value", "old", why)

    # PreCommit arrives late, perhaps after a crash.
    crashes = pick(trial, (False, True))
    if crashes:
        node.restarts()
    node.hears(node.process.coordinator, m.PreCommit(tx))
    node.has("state", m.State.ABORT, tr("A node never reverses its decision."))


def only_asks_after_a_crash(trial: Trial) -> None:
    """After a crash, a participant decides nothing until another node tells it."""
    has_precommit = pick(trial, (False, True))
    node, tx = _participant_after_its_vote(trial, has_precommit=has_precommit)
    lock_before_crash = node.process.lock
    why_undecided = tr(
        "The other nodes may have decided either way, so it must not decide on its own."
    )
    round_count = pick(trial, (1, 2, 3, 12))
    for round_number in range(round_count):
        # The first round is a crash. A later one is another crash, or a timeout.
        crashes = round_number == 0 or pick(trial, (False, False, True))
        turn = node.restarts() if crashes else node.fires(m.DecisionOverdue(tx))
        require_undecided(node, why_undecided, lone_decision(node, tx))
        why = tr(
            "It must ask all other nodes, because there may be only one that is up "
            "and knows the decision."
        )
        node.must(
            turn.receivers(m.DecisionRequest(tx)) >= set(node.others),
            why,
            due.sends(m.DecisionRequest(tx), node.others),
        )
        why = tr("After a crash, it is RECOVERING until it learns the decision.")
        node.has("state", m.State.RECOVERING, why)
        why = tr("The resource stays locked until the decision arrives.")
        node.has("lock", lock_before_crash, why)

    verdict_class = pick(trial, (m.Commit, m.Abort))
    sender = pick(trial, node.others)
    require_obeys(node, sender, verdict_class(tx), tx, old_value="old")


# -- the backup ------------------------------------------------------------------------

_STATE_POOLS: tuple[tuple[m.State, ...], ...] = (
    (m.State.READY,),
    (m.State.READY, m.State.READY, m.State.PRECOMMIT),
    (m.State.PRECOMMIT,),
)
"""Each case takes one of these pools, and draws each peer's report from it.

So either all peers are uncertain, or about two thirds of them are, or none is.
"""

REPORTS = samples.mixtures((m.State.READY, m.State.PRECOMMIT), least=0)
"""Every sequence of up to three reported states, for `terminates_after`."""


def _peers_of(node: SingleNode) -> list[Address]:
    """Return the other participants, which are all other nodes but the coordinator."""
    return node.others[1:]


def terminates(trial: Trial) -> None:
    """The backup finishes the transaction as the reports of its peers allow.

    It aborts if it and all peers that report are uncertain. Otherwise it commits, but
    only once none of them is uncertain anymore.
    """
    has_precommit = pick(trial, (False, False, True))
    node, tx = _participant_after_its_vote(
        trial, has_precommit=has_precommit, variant="termination"
    )
    possible_states = pick(trial, _STATE_POOLS)
    reporting_peers = subset(trial, _peers_of(node))
    reports = {peer: pick(trial, possible_states) for peer in reporting_peers}
    _require_termination(node, tx, reports, order_of_acks=partial(shuffled, trial))


def terminates_after(
    trial: Trial, states: tuple[m.State, ...], knows: bool, silent: int
) -> None:
    """Require the same as `terminates` in one given case, without drawing anything.

    The peers report these `states`, and `silent` more peers never answer. `knows` says
    whether the backup itself has PreCommit.
    """
    size = 1 + len(states) + silent
    node, tx = _participant_after_its_vote(
        trial, has_precommit=knows, variant="termination", fixed_size=size
    )
    peers = _peers_of(node)
    if silent > 0:
        # Only the first peers of this list get a state to report. Reversing it makes
        # those with the lowest addresses the silent ones.
        peers = peers[::-1]
    reports = dict(zip(peers, states, strict=False))
    # With `list`, the acknowledgments keep their order.
    _require_termination(node, tx, reports, order_of_acks=list)


def _require_termination(
    node: SingleNode,
    tx: str,
    reports: dict[Address, m.State],
    order_of_acks: Callable[[list[Address]], list[Address]],
) -> None:
    """Make the node the backup, give it these reports, and require the right ending.

    `order_of_acks` puts the uncertain peers in the order in which they send PreAck.
    """
    peers = _peers_of(node)
    has_precommit = node.process.state is m.State.PRECOMMIT
    node.fires(m.CommitOverdue(tx) if has_precommit else m.PreCommitOverdue(tx))
    for peer, state in reports.items():
        node.hears(peer, m.StateReport(tx, state))
    # The backup goes on at the last peer's report. If none comes, it needs its timer.
    if not peers or len(reports) < len(peers):
        node.fires(m.ReportsOverdue(tx))

    if not has_precommit and m.State.PRECOMMIT not in reports.values():
        why = tr(
            "Every participant that is up is uncertain, so it must decide Abort now."
        )
        require_decided(node, m.Abort(tx), peers, why)
        return

    uncertain = [peer for peer, state in reports.items() if state is m.State.READY]
    why = _why_no_abort(reports, has_precommit)
    node.must(m.Abort(tx) not in node.turn.decided, why, due.decides_no(m.Abort(tx)))
    why = tr(
        "A node has PreCommit, so the backup must work toward a commit. Every "
        "uncertain participant must be sent PreCommit."
    )
    tells_the_uncertain = node.turn.receivers(m.PreCommit(tx)) >= set(uncertain)
    demand = due.sends(m.PreCommit(tx), uncertain)
    node.must(tells_the_uncertain, why, demand, plainly=_early_commit(node, tx))
    for peer in order_of_acks(uncertain):
        why = tr("A participant is still uncertain and may abort on its own.")
        require_undecided(node, why, _early_commit(node, tx))
        node.hears(peer, m.PreAck(tx))
    if uncertain:
        why = tr(
            "All participants have acknowledged PreCommit, so it must decide Commit."
        )
    else:
        why = tr(
            "No participant that is up is uncertain, so it must decide Commit now."
        )
    require_decided(node, m.Commit(tx), peers, why)


def _why_no_abort(reports: dict[Address, m.State], has_precommit: bool) -> str:
    """Name a node that has PreCommit: the backup itself, or else one of its peers.

    As long as a running participant is uncertain, no node can have committed.
    """
    if has_precommit and m.State.READY in reports.values():
        return tr(
            "The backup itself has PreCommit. The termination rule aborts only if "
            "every participant that is up is uncertain."
        )
    if has_precommit:
        return tr(
            "The backup itself has PreCommit, so a node that is down may have "
            "committed. It must not abort."
        )
    informed = [peer for peer, state in reports.items() if state is m.State.PRECOMMIT]
    return tr(
        "{node} has PreCommit. If the backup aborts and then crashes, the next backup "
        "may commit. The backup must not abort.",
        node=informed[0],
    )


# -- a backup with quorums -------------------------------------------------------------

_UNDECIDED = (m.State.READY, m.State.PRECOMMIT, m.State.PREABORT)


def proposes_for_a_quorum(trial: Trial) -> None:
    """After each report, the backup proposes what a quorum can accept, or waits."""
    size = pick(trial, (3, 4, 5))
    whole_cast = cast(size, variant="quorum", participant=trial.kind)
    participants = whole_cast.addresses[1:]  # the coordinator comes first
    me = pick(trial, participants)
    tx = pick(trial, TRANSACTIONS)
    node = SingleNode(trial, whole_cast, me, tx=tx)
    own_state = pick(trial, _UNDECIDED)
    with node.quietly():
        node.hears(COORDINATOR, m.CanCommit(tx))
        if own_state is m.State.PRECOMMIT:
            node.hears(COORDINATOR, m.PreCommit(tx))
        elif own_state is m.State.PREABORT:
            node.hears(_peers_of(node)[0], m.PreAbort(tx))
    trial.given(
        "with the participants {nodes}, at {node} in {state}",
        nodes=", ".join(participants),
        node=me,
        state=own_state.name,
    )

    is_in_doubt = own_state is m.State.READY
    node.fires(m.PreCommitOverdue(tx) if is_in_doubt else m.CommitOverdue(tx))
    states = [own_state]
    _require_proposal(node, tx, expected=None)  # One of three or more is no quorum.
    for peer in shuffled(trial, _peers_of(node)):
        states.append(pick(trial, _UNDECIDED))
        node.hears(peer, m.StateReport(tx, states[-1]))
        expected = _due_proposal(states, size, tx)
        _require_proposal(node, tx, expected)
        if expected:
            return


def _due_proposal(
    states: list[m.State], size: int, tx: str
) -> m.PreCommit | m.PreAbort | None:
    """Return what a backup must propose if it knows these states, of `size` in all."""
    open_to_commit = len(states) - states.count(m.State.PREABORT)
    open_to_abort = len(states) - states.count(m.State.PRECOMMIT)
    if m.State.PRECOMMIT in states and 2 * open_to_commit > size:
        return m.PreCommit(tx)
    if 2 * open_to_abort >= size:
        return m.PreAbort(tx)
    return None


def _require_proposal(
    node: SingleNode, tx: str, expected: m.PreCommit | m.PreAbort | None
) -> None:
    """Require that the last step has sent this proposal and no other, or none."""
    why = tr("A report is not a promise, so the backup must not decide yet.")
    mistake = tr("Your backup decided before a quorum had accepted its proposal.")
    require_undecided(node, why, mistake if node.turn.decided else "")
    proposals = set(node.turn.sent(m.PreCommit, m.PreAbort))
    if expected is None:
        why = tr("These reports allow neither proposal, so the backup must wait.")
        node.must(not proposals, why, due.sends_no(m.PreCommit, m.PreAbort))
        return

    if isinstance(expected, m.PreCommit):
        why = tr(
            "One participant has PreCommit, and a commit quorum has it or is in doubt. "
            "The backup must propose PreCommit."
        )
    else:
        why = tr(
            "These reports allow no commit, and an abort quorum has PreAbort or is in "
            "doubt. The backup must propose PreAbort."
        )
    peers = _peers_of(node)
    reaches_all = node.turn.receivers(expected) >= set(peers)
    other_proposal = m.PreAbort if isinstance(expected, m.PreCommit) else m.PreCommit
    node.must(
        proposals == {expected} and reaches_all,
        why,
        due.sends(expected, peers),
        due.nothing_else("sends", other_proposal),
    )
