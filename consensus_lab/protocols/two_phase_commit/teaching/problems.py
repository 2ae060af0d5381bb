"""Problems on two-phase commit.

Most begin with a transaction that is interrupted in the middle of a broadcast. The
problem on three-phase commit shares the helpers, so states and messages go by name.
"""

from collections.abc import Collection, Sequence
from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.narrator.rounds import joined
from consensus_lab.problems.problem import (
    Problem,
    ProblemRandom,
    Run,
    Table,
    balanced,
    listed,
    step_name,
    ticked,
)

PARTICIPANTS = ("p1", "p2", "p3", "p4")
_NO_VOTE = "—"

# -- an interrupted transaction --------------------------------------------------------


def _interrupted_run(rng: ProblemRandom) -> Run:
    """Play a transaction until a broadcast has reached only some participants."""
    unwilling = rng.choice(PARTICIPANTS) if rng.random() < 0.3 else ""
    cast = f"participants=4, variant=cooperative, unwilling={unwilling}"
    run = Run("two-phase-commit", cast, claims="AC1")
    run.do("submit coordinator Begin")
    # A round delivers all messages in flight. With 0 rounds, the requests for votes
    # are interrupted. With 2, the coordinator has all votes, and the broadcast that
    # follows them is interrupted.
    complete_rounds = rng.choice((0, 2, 2))
    for _ in range(complete_rounds):
        run.do(*run.arrivals())
    _deliver_only(run, rng, rng.randint(1, 3))
    return run


def _deliver_only(run: Run, rng: ProblemRandom, count: int) -> None:
    """Deliver `count` random messages, and then lose all that are in flight."""
    run.do(*rng.sample(run.arrivals(), count))
    run.lose_all()


def _received_by(run: Run, node: str) -> list[str]:
    """Return the names of the messages that a node has received, oldest first."""
    return [type(message).__name__ for message in run.received(node)]


def _votes_of(run: Run) -> dict[str, str]:
    """Return each participant's vote: "Yes", "No", or a dash if it was never asked."""
    votes = {}
    for node in PARTICIPANTS:
        received = _received_by(run, node)
        # A participant whose request for a vote was lost may still get the Abort.
        was_never_asked = received in ([], ["Abort"])
        if was_never_asked:
            votes[node] = _NO_VOTE
        else:
            votes[node] = "Yes" if run[node].willing else "No"
    return votes


def states_of(run: Run) -> dict[str, str]:
    """Return the name of each participant's state."""
    return {node: run[node].state.name for node in PARTICIPANTS}


def _informed(run: Run) -> list[str]:
    """Return the participants that have received the decision."""
    informed = []
    for node in PARTICIPANTS:
        received = _received_by(run, node)
        if "Commit" in received or "Abort" in received:
            informed.append(node)
    return informed


# -- a transaction in which messages race with timers ----------------------------------

TIMEOUT = "timeout"


class Race(NamedTuple):
    """A transaction in which each participant's timer fires at a moment of its own."""

    run: Run
    # What has happened to each participant, in order: names of messages, and TIMEOUT.
    events: dict[str, list[str]]
    # The state in which a participant's timer has found it, if it has fired.
    state_at_timeout: dict[str, str]

    def deliver_from_coordinator(self, rng: ProblemRandom, chance: float) -> None:
        """Deliver each of the coordinator's messages with this chance, or lose it."""
        for arrival in self.run.arrivals(sender="coordinator"):
            name = type(arrival.message).__name__
            if rng.random() < chance:
                self.run.do(arrival)
                self.events[arrival.to].append(name)
            else:
                self.run.do(f"drop coordinator -> {arrival.to} {name}")

    def time_out(self, nodes: Collection[str]) -> None:
        """Fire the timers of these participants, but none for a second time."""
        for node in nodes:
            state = self.run[node].state.name
            if node not in self.state_at_timeout and _fire_timer(self.run, node):
                self.events[node].append(TIMEOUT)
                self.state_at_timeout[node] = state

    @property
    def yes_voters(self) -> list[str]:
        """The participants that have voted Yes."""
        return [
            node
            for node in PARTICIPANTS
            if self.run[node].willing and self.events[node][0] not in (TIMEOUT, "Abort")
        ]

    @property
    def table(self) -> Table:
        table = [(tr("Participant"), tr("What happens"))]
        for node, events in self.events.items():
            texts = [tr("timeout") if event == TIMEOUT else event for event in events]
            cell = " → ".join(texts)
            if not self.run[node].willing:
                cell = tr("{events} (unable to commit)", events=cell)
            table.append((node, cell))
        return table

    @property
    def reason(self) -> str:
        """Say why each participant has ended up in its state."""
        sentences = []
        for node, state in states_of(self.run).items():
            events = self.events[node]
            if events[0] == TIMEOUT:
                text = tr("{node} times out before it votes, so it aborts.", node=node)
            elif not self.run[node].willing and events[0] != "Abort":
                text = tr("{node} aborted when it voted No.", node=node)
            elif events[-1] in ("Commit", "Abort"):
                text = tr("{node} has received the coordinator's decision.", node=node)
            else:
                text = _explain_timeout(node, self.state_at_timeout[node], state)
            if events[-1] == "PreCommit":
                late = tr("The PreCommit arrives too late to change that.")
                text = joined([text, late])
            sentences.append(text)
        return joined(sentences)


def _fire_timer(run: Run, node: str) -> bool:
    """Fire a node's timer. Return False if it has none."""
    for move in run.world.moves():
        if move.verb == "fire" and move.actor == node:
            run.do(move)
            return True
    return False


def play_race(
    rng: ProblemRandom, protocol: str, variant: str, *, is_unanimous: bool
) -> Race:
    """Play a transaction until the coordinator crashes during its second broadcast.

    If it `is_unanimous`, the coordinator gets a Yes from every participant.
    """
    has_unwilling = not is_unanimous and rng.random() < 0.4
    unwilling = rng.choice(PARTICIPANTS) if has_unwilling else ""
    cast = f"participants=4, variant={variant}, unwilling={unwilling}"
    run = Run(protocol, cast, claims="AC1")
    race = Race(run, {node: [] for node in PARTICIPANTS}, {})

    run.do("submit coordinator Begin")
    if not is_unanimous:
        race.time_out(rng.sample(PARTICIPANTS, rng.randint(1, 3)))
    race.deliver_from_coordinator(rng, chance=1.0 if is_unanimous else 0.9)
    run.do(*run.arrivals(to="coordinator"))
    if not run.arrivals(sender="coordinator"):  # It is still waiting for a vote.
        _fire_timer(run, "coordinator")

    race.time_out(rng.sample(PARTICIPANTS, rng.randint(1, 3)))
    race.deliver_from_coordinator(rng, chance=0.8 if is_unanimous else 0.3)
    run.do("crash coordinator")
    run.lose_all()
    race.time_out(PARTICIPANTS)
    return race


# -- may a participant decide alone? ---------------------------------------------------


def _explain_timeout(node: str, state_before: str, state_after: str) -> str:
    """Say why a participant that has heard no decision ends up in `state_after`."""
    explanations = {
        ("INIT", "ABORT"): tr("{node} has not voted, so it may abort.", node=node),
        ("ABORT", "ABORT"): tr("{node} aborted when it voted No.", node=node),
        ("READY", "READY"): tr(
            "{node} voted Yes and has not received the decision, so it must wait.",
            node=node,
        ),
        # The last two happen only in three-phase commit.
        ("READY", "ABORT"): tr(
            "{node} has not received PreCommit when it times out, so it aborts.",
            node=node,
        ),
        ("PRECOMMIT", "COMMIT"): tr(
            "{node} has received PreCommit, so it commits when it times out.", node=node
        ),
    }
    return explanations[state_before, state_after]


@balanced("has not voted", "votes No", "is told", "is in doubt", cases=3)
def decide_alone(rng: ProblemRandom) -> Problem:
    """May this participant decide alone?"""
    is_unanimous = rng.random() < 0.25
    race = play_race(
        rng, "two-phase-commit", "presumed-nothing", is_unanimous=is_unanimous
    )
    decisions = dict(race.run.world.decisions)
    informed = _informed(race.run)
    without_yes = [node for node in PARTICIPANTS if node not in race.yes_voters]
    branch_of = {}
    for node in PARTICIPANTS:
        if node in race.yes_voters:
            branch_of[node] = "is told" if node in informed else "is in doubt"
        elif race.state_at_timeout.get(node) == "INIT":
            branch_of[node] = "has not voted"
        else:
            branch_of[node] = "is told" if race.run[node].willing else "votes No"

    without_giving_up = [
        node
        for node in PARTICIPANTS
        if node in informed or branch_of[node] == "votes No"
    ]
    right, options, may_tick_several = ticked(
        {node: node in decisions for node in PARTICIPANTS}
    )
    return Problem(
        race.run,
        given=tr(
            "Four participants are running two-phase commit. For each participant, "
            "the table lists every message that it receives and its timeout, in the "
            "order in which they occur. A participant is able to commit unless the "
            "table says otherwise."
        ),
        table=race.table,
        question=tr(
            "The coordinator has crashed. Which participants have reached a decision?"
        ),
        reason=race.reason,
        right=right,
        options=options,
        several=may_tick_several,
        mistakes=_mistakes_about_deciding(informed, without_giving_up, without_yes),
        branches=set(branch_of.values()),
    )


def _mistakes_about_deciding(
    informed: list[str], without_giving_up: list[str], without_yes: list[str]
) -> dict[str, Sequence[str]]:
    """Return each misconception, with the participants that it lets have a decision.

    `without_giving_up` are those that have decided because of a message or a No.
    """
    return {
        tr("No participant may decide until it hears from the coordinator."): informed,
        tr(
            "A participant that has not voted must wait for the coordinator."
        ): without_giving_up,
        tr("A participant may always abort when it times out."): PARTICIPANTS,
        tr("Every participant that has voted Yes is blocked."): without_yes,
    }


# -- can the other participants help? --------------------------------------------------


def _options_by_state() -> dict[str, str]:
    """Return the possible answers, by the state in which the asker ends up."""
    return {
        "COMMIT": tr("it commits"),
        "ABORT": tr("it aborts"),
        "READY": tr("it must keep waiting"),
    }


def _conclusion(peer_states: Collection[str], if_all_in_doubt: str = "READY") -> str:
    """Return the state that a participant in doubt takes after it hears these peers.

    READY means in doubt. If all peers are READY too, the right result is to stay READY.
    A misconception passes another state as `if_all_in_doubt`.
    """
    if "COMMIT" in peer_states:
        return "COMMIT"
    if any(state != "READY" for state in peer_states):
        return "ABORT"  # that peer has aborted, or has not voted and aborts
    return if_all_in_doubt


def _mistakes_about_peers(run: Run, reachable: list[str]) -> dict[str, list[str]]:
    """Return each misconception about peers, with the answer that it leads to."""
    states = states_of(run)
    reachable_states = [states[peer] for peer in reachable]
    informed_states = [states[peer] for peer in reachable if peer in _informed(run)]

    only_informed = tr("Only a peer that has received the decision can help.")
    crashed_counts = tr(
        "The state of a crashed peer can be taken into account as well."
    )
    may_commit = tr("If every peer that replies has voted Yes, it is safe to commit.")
    may_abort = tr("If nobody knows the decision, it is safe to abort.")
    conclusions = {
        only_informed: _conclusion(informed_states),
        crashed_counts: _conclusion(states.values()),
        may_commit: _conclusion(reachable_states, if_all_in_doubt="COMMIT"),
        may_abort: _conclusion(reachable_states, if_all_in_doubt="ABORT"),
    }
    options = _options_by_state()
    return {belief: [options[state]] for belief, state in conclusions.items()}


def _explain_help(run: Run, asker: str, reachable: list[str], crashed: str) -> str:
    """Say which of the reachable peers can help the asker, or why none of them can."""
    states = states_of(run)
    for peer in reachable:
        if states[peer] == "INIT":
            return tr(
                "{peer} has not voted, so nobody can have committed. {peer} aborts, "
                "and so does {node}.",
                peer=peer,
                node=asker,
            )
        if states[peer] != "READY":
            return tr(
                "{peer} has already decided {what}, and it passes that decision on to "
                "{node}.",
                peer=peer,
                what=states[peer].title(),
                node=asker,
            )
    return tr(
        "{peers} are in doubt, just as {node} is. They can't ask {down}, which may "
        "have either committed or aborted.",
        peers=listed(reachable, " and "),
        node=asker,
        down=crashed,
    )


def _table_of_one_case(run: Run, asker: str, crashed: str) -> Table:
    """Describe each participant in a single cell, so that cases fit side by side."""
    states = states_of(run)
    informed = _informed(run)
    table = [(tr("Participant"), tr("Has received"))]
    for node, vote in _votes_of(run).items():
        if vote == _NO_VOTE:
            facts = [tr("has not voted")]
        else:
            facts = [tr("voted {vote}", vote=vote)]
        if node in informed:
            facts.append(tr("received {message}", message=states[node].capitalize()))
        table.append((node, listed(facts)))
    # Rows of their own keep a long cell from giving a hint.
    table += [(tr("Node that is down"), crashed), (tr("Node that asks"), asker)]
    return table


def _texts_about_peers() -> tuple[str, str]:
    """Return the situation and the question."""
    # Several cases share this text, so only the table names the nodes.
    given = tr(
        "During two-phase commit, the coordinator and one participant crash, and all "
        "messages in flight are lost."
    )
    question = tr(
        "One of the remaining participants asks the others for the decision "
        "(cooperative termination). What does it do next?"
    )
    return given, question


@balanced("COMMIT", "ABORT", "READY after a commit", "READY before a commit", cases=5)
def ask_the_peers(rng: ProblemRandom) -> Problem | None:
    """Can the other participants help?"""
    run = _interrupted_run(rng)
    asker, crashed, *reachable = rng.sample(PARTICIPANTS, 4)
    reachable.sort()
    if states_of(run)[asker] != "READY":
        return None  # only a participant in doubt needs to ask
    states = list(states_of(run).values())
    # If several peers can help, it hardly matters which of them is down.
    if states.count("READY") < 3 and rng.random() < 0.97:
        return None

    given, question = _texts_about_peers()
    table = _table_of_one_case(run, asker, crashed)
    reason = _explain_help(run, asker, reachable, crashed)
    mistakes = _mistakes_about_peers(run, reachable)

    # The right answer is what the protocol does when the run goes on.
    run.do("crash coordinator", f"crash {crashed}")
    run.skip_to_here()
    run.do(f"fire {asker} DecisionOverdue")
    run.wait()
    final_state = run[asker].state.name
    branch = final_state
    if final_state == "READY":
        branch += " after a commit" if "COMMIT" in states else " before a commit"
    options = _options_by_state()
    problem = Problem(run, given, table, question, reason, [options[final_state]])
    return problem._replace(
        options=list(options.values()), mistakes=mistakes, branches=[branch]
    )


# -- which fault prevents the commit? --------------------------------------------------

_VOTERS = PARTICIPANTS[:3]


class _Event(NamedTuple):
    """One step of a transaction. All but a "vote" are faults."""

    node: str
    what: str  # "vote", "timeout" or "restart"

    def __str__(self) -> str:
        sentences = {
            "vote": tr("{node} receives VoteRequest and votes", node=self.node),
            "timeout": tr("{node} times out", node=self.node),
            "restart": tr("{node} restarts", node=self.node),
        }
        return sentences[self.what]


def _play_events(events: Sequence[_Event]) -> Run:
    run = Run("two-phase-commit", f"participants={len(_VOTERS)}")
    run.do("submit coordinator Begin")
    for event in events:
        node = event.node
        if event.what == "vote":
            run.do(f"deliver coordinator -> {node} VoteRequest")
            run.do(*run.arrivals(sender=node, to="coordinator"))
        elif event.what == "timeout":
            _fire_timer(run, node)
        else:
            run.do(f"crash {node}", f"recover {node}")
        run.note(str(event))
    return run


def _commits(events: Sequence[_Event]) -> bool:
    """Whether the coordinator decides to commit in a run of these events."""
    state: str = _play_events(events)["coordinator"].state.name
    return state == "COMMIT"


def _draw_events(rng: ProblemRandom) -> list[_Event]:
    """Draw the three votes and four faults, of which exactly one comes too early."""
    votes = [_Event(node, "vote") for node in rng.sample(_VOTERS, len(_VOTERS))]
    possible_faults = [_Event("coordinator", "restart")]
    for node in _VOTERS:
        possible_faults += [_Event(node, "timeout"), _Event(node, "restart")]
    early_fault, *late_faults = rng.sample(possible_faults, 4)

    def first_harmless_place(fault: _Event) -> int:
        own_vote = _Event(fault.node, "vote")
        return events.index(own_vote if own_vote in votes else votes[-1]) + 1

    events = list(votes)
    for fault in late_faults:
        # Of two random places we take the earlier, so that harmless faults do not all
        # gather at the end.
        places = range(first_harmless_place(fault), len(events) + 1)
        events.insert(min(rng.choices(places, k=2)), fault)
    # The harmful fault comes shortly before it would be harmless.
    place = first_harmless_place(early_fault) - rng.choice((1, 1, 2))
    if place < 2:
        return _draw_events(rng)  # So early a fault is too easy to suspect.
    events.insert(place, early_fault)
    return events


def _explain_cause(cause: _Event, number: int) -> str:
    if cause.node == "coordinator":
        sentence = tr(
            "In step {number}, the coordinator has not decided yet. It forgets the "
            "transaction when it restarts, so the transaction can only abort.",
            number=number,
        )
    else:
        sentence = tr(
            "In step {number}, {node} has not voted yet, so it aborts and later votes "
            "No.",
            number=number,
            node=cause.node,
        )
    others = tr(
        "The other faults are harmless, because a participant's Yes vote survives a "
        "timeout or a restart, and so does the coordinator's decision."
    )
    return joined([sentence, others])


@balanced("participant timeout", "participant restart", "coordinator restart", cases=5)
def why_no_commit(rng: ProblemRandom) -> Problem:
    """Why does this transaction not commit?"""
    events = _draw_events(rng)
    faults = {
        number: event for number, event in enumerate(events, 1) if event.what != "vote"
    }
    # The cause is the fault without which the same run commits.
    [cause] = [
        number
        for number, fault in faults.items()
        if _commits([event for event in events if event != fault])
    ]
    restarts = [number for number, fault in faults.items() if fault.what == "restart"]
    timeouts = [number for number, fault in faults.items() if fault.what == "timeout"]
    blamed_steps = {
        tr("The first fault in a run is always the cause."): min(faults),
        tr("Every restart aborts the transaction."): min([*restarts, cause]),
        tr("A participant may always abort when it times out."): min(
            [*timeouts, cause]
        ),
    }
    role = "coordinator" if faults[cause].node == "coordinator" else "participant"
    run = _play_events(events)
    return Problem(
        run,
        given=tr(
            "A two-phase commit coordinator has sent VoteRequest to three "
            "participants, all of which are able to commit. Each vote reaches the "
            "coordinator immediately. “Restarts” means that a node crashes and then "
            "recovers."
        ),
        table=run.table,
        question=tr(
            "The coordinator would have committed if one particular step had not "
            "happened. Which step is it?"
        ),
        reason=_explain_cause(faults[cause], cause),
        right=[step_name(cause)],
        options=[step_name(number) for number in faults],
        mistakes={belief: [step_name(step)] for belief, step in blamed_steps.items()},
        branches=[f"{role} {faults[cause].what}"],
    )
