"""Clues for a run that makes no progress. Each clue yields the steps in which it suspects the bug.

`waiting` is the node that the report of the stall names first. It may be a server or a client, or empty if the report
names no node. A server *delivers* an entry of its log when it hands the committed entry to the application.
"""

import re
from collections.abc import Collection, Sequence
from itertools import chain, pairwise

from consensus_lab.kernel import Address, Decide, Disconnected, Violation
from consensus_lab.kernel.trace import NO_RULE
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.clues import Suspect, Suspects, as_symptoms
from consensus_lab.narrator.events import content_of, sends
from consensus_lab.narrator.origins import Announced, Origins, log_index_of
from consensus_lab.narrator.stuck import slow_timer, wait_of
from consensus_lab.narrator.values import written
from consensus_lab.presentation.server_logs import logs_of
from consensus_lab.scenarios.causes import writes
from consensus_lab.sim import Crash, Fire, Recover

RECENT_STEPS = 25
"""How many steps before the latest attempt we look for others. The end of the run may have cut the latest one short."""


def suspects_of_stall(run: Origins, stall: Violation) -> Suspects:
    """Yield the steps that may be the reason why a run makes no progress, the likeliest first."""
    last_world = run.world_after(len(run.steps))
    # The witness is a sentence such as "c1, c2 still wait". We investigate the first node that it names.
    words = re.findall(r"[\w-]+", stall.witness, re.ASCII)
    named_nodes = [word for word in words if word in last_world.machines]
    waiting = named_nodes[0] if named_nodes else ""

    yield from _unannounced_decision(run, waiting)
    yield from as_symptoms(_symptoms(run, waiting))


def _symptoms(run: Origins, waiting: Address) -> Suspects:
    """Yield the steps in which the stall shows. The rule that should have prevented it has often run much earlier."""
    end = len(run.steps)
    yield from _entry_given_up(run, waiting)
    if run.world_after(end).undisturbed:  # Nothing was lost, so no server needs a timer to try anything again.
        yield from _dead_end(run)
        yield from _kept_to_itself(run, waiting)
    else:
        yield from _no_timer_left(run, waiting)
    yield from _waits_too_long(run, waiting)
    leaders = [server for server in run.servers if server != waiting and run.leads(server, after=end)]
    # If a client waits, any server may be the one that its leader needs for a majority.
    for server in [waiting] if waiting in run.servers else run.servers:
        yield from _ignores_a_broken_connection(run, server, leaders)
    yield from _ignores_its_leader(run, waiting, leaders)
    vague = chain(_leader_delivers_nothing(run), _failed_attempt(run, waiting, leaders), _any_late_step(run, waiting))
    for suspect in vague:
        yield suspect._replace(is_vague=True)


def _steps_with_a_rule(run: Origins) -> list[int]:
    """The steps in which a node handles a message, a timer or a request, the latest first."""
    return [number for number in reversed(run.numbers) if run.step(number).rule]


def _arrivals(run: Origins, senders: Collection[Address], receivers: Collection[Address]) -> list[int]:
    """The steps in which one of the `receivers` gets a message from one of the `senders`, the latest first.

    Only the steps after the last election are considered.
    """
    last_election = max(run.elections, default=0)
    arrivals = []
    for arrived_in, sent_in in reversed(run.sending_steps.items()):  # two step numbers for each message
        if arrived_in > last_election and run.actor(sent_in) in senders and run.actor(arrived_in) in receivers:
            arrivals.append(arrived_in)
    return arrivals


def _unannounced_decision(run: Origins, waiting: Address) -> Suspects:
    """Suspect a restart that fails to announce a decision which the node made before its crash.

    A decision leaves its node only after its record is on disk. A crash can save the record and still lose the waiting
    decision. The node must then announce the decision when it restarts.
    """
    # `run.answers` are the announced decisions on which clients rely, such as a Commit or a delivered log entry.
    has_announced_an_answer = any(run.actor(answer.decided_in) == waiting for answer in run.answers)
    if has_announced_an_answer:
        return
    own_steps = [number for number in run.numbers if run.actor(number) == waiting]
    for number, next_number in pairwise(own_steps):
        crash = run.step(number).choice
        node = run.world_after(number - 1).machines[waiting].node
        if not isinstance(crash, Crash) or node is None:
            continue
        saves_all_records = crash.kept == len(node.unwritten)  # `kept` records still reach the disk
        if not saves_all_records:
            continue
        for _, effect in node.held:  # the effects that were waiting for the disk at the crash
            if isinstance(effect, Decide):
                answer = written(effect.value, run.service)
                why = (
                    "Its decision {answer} was still waiting for the disk at the crash in step {step}, and is never "
                    "announced."
                )
                yield Suspect(next_number, tr(why, answer=answer, step=number))


def _entry_given_up(run: Origins, server: Address) -> Suspects:
    """Suspect the step in which a lagging server removed a committed entry from its own log.

    Its leader believes that the server still has the entry, and so never sends it again.
    """
    if server not in run.servers:
        return
    missing = _first_missing_entry(run, server)
    if missing is None:
        return
    # An uncommitted entry may rightly be overwritten. So we look only at the steps after a server has delivered it.
    for number in run.numbers[missing.announced_in :]:
        is_own_write = run.actor(number) == server and writes(run.step(number))
        if not is_own_write:
            continue
        had_entry = run.has_entry(server, missing, after=number - 1)
        if had_entry and not run.has_entry(server, missing, after=number):
            yield Suspect(number, tr("It discards an entry that was delivered."))


def _first_missing_entry(run: Origins, server: Address) -> Announced | None:
    """The first log entry that some server has delivered, and that this `server` lacks at the end of the run."""
    end = len(run.steps)
    for answer in run.answers:  # the announced decisions on which clients rely
        # `can_locate` is false if we do not understand how these servers store entries. Then we conclude nothing.
        is_log_entry = log_index_of(answer.value) is not None
        if is_log_entry and not run.has_entry(server, answer, after=end) and run.can_locate(answer):
            return answer
    return None


def _dead_end(run: Origins) -> Suspects:
    """Suspect the last rule of a run that falls silent before any answer, such as the one that counts the last vote."""
    if run.world_after(len(run.steps)).quiet and not run.answers:
        for number in _steps_with_a_rule(run)[:1]:
            yield Suspect(number, tr("No message was lost, but no rule runs after this step."))


def _kept_to_itself(run: Origins, waiting: Address) -> Suspects:
    """Suspect the first decision of a run that falls silent, if nobody who has decided ever tells a waiting server."""
    if not run.world_after(len(run.steps)).quiet or not run.answers or waiting not in run.servers:
        return
    for answer in run.answers:
        decider = run.actor(answer.decided_in)
        own_steps = [number for number in run.numbers[answer.decided_in - 1 :] if run.actor(number) == decider]
        if any(send.to == waiting for number in own_steps for send in sends(run.step(number))):
            return
    first = min(run.answers, key=lambda answer: answer.decided_in)
    if run.actor(first.decided_in) != waiting:
        reason = "It decides {answer}, but sends nothing to {node}, then or later."
        yield Suspect(first.decided_in, tr(reason, answer=written(first.value, run.service), node=waiting))


def _no_timer_left(run: Origins, waiting: Address) -> Suspects:
    """Suspect a server that has no timer running at the end of the run, because it will never retry anything.

    If the waiting node is a server, we examine only that one. Otherwise we examine all that may need a timer.
    """
    last_world = run.world_after(len(run.steps))
    servers = [waiting] if waiting in run.servers else _users_of_timers(run)
    for server in servers:
        machine = last_world.machines[server]
        if machine.up and not machine.timers:
            number = _last_chance_for_a_timer(run, server)
            yield Suspect(number, _lack_of_timer(run, server, number), node=server)


def _users_of_timers(run: Origins) -> list[Address]:
    """The servers that have had a timer in this run, followed by the other servers of the same classes.

    A server of any other class, such as an acceptor, is probably meant to do without timers. If no server has had a
    timer, we cannot tell which of them should have, and return them all.
    """
    worlds = [run.start, *(step.world for step in run.steps)]
    with_timers = [server for server in run.servers if any(world.machines[server].timers for world in worlds)]
    if not with_timers:
        return list(run.servers)
    processes = run.start.cast.processes
    classes = {type(processes[server]) for server in with_timers}
    alike = [server for server in run.servers if server not in with_timers and type(processes[server]) in classes]
    return with_timers + alike


def _waits_too_long(run: Origins, waiting: Address) -> Suspects:
    """Suspect the step in which a waiting server has set a long timer, such as a backoff without a proper cap."""
    armed = slow_timer(run.steps, waiting) if waiting in run.servers else None
    if armed is None:
        return
    numbers = range(len(run.steps) + 1)  # from 0, because the timer may have been set when the server started
    set_in = next(number for number in numbers if armed in run.world_after(number).machines[waiting].timers)
    reason = "It sets the timer {timer} to {wait}, and no other timer of {node} is due sooner."
    timer = type(armed.timer).__name__
    yield Suspect(set_in, tr(reason, timer=timer, wait=wait_of(armed), node=waiting), node=waiting)


def _lack_of_timer(run: Origins, server: Address, number: int) -> str:
    """Say why it matters that a server has no timer. The step `number` is blamed only if a rule has run in it."""
    if not number:  # The server may have no rule for its start.
        return tr("{node} has no timer running at the end, so perhaps it should set one when it starts.", node=server)
    if run.step(number).rule not in NO_RULE:
        return tr("{node} has no timer running at the end, so perhaps this rule should have set one.", node=server)
    had_leader = bool(run.elections) or any(run.leads(node, after=0) for node in run.servers)
    has_leader = any(run.leads(node, after=len(run.steps)) for node in run.servers)
    if had_leader and not has_leader:
        return tr("No running server is the leader, and {node} has no timer running to start an election.", node=server)
    return tr("{node} has no timer running at the end, so it does nothing until a message arrives.", node=server)


def _last_chance_for_a_timer(run: Origins, server: Address) -> int:
    """The step in which a server without timers should probably have set one.

    That is its last step that was a restart, or that began with a timer still running. Failing that, it is the last
    step in which the server ran a rule, or else 0.
    """
    own_steps = []  # the latest first; a restart counts even if the server has no rule for it
    for number in run.earlier_steps_of(server, before=len(run.steps) + 1):
        if run.step(number).rule or type(run.step(number).choice) is Recover:
            own_steps.append(number)
    for number in own_steps:
        had_a_timer = run.world_after(number - 1).machines[server].timers
        if had_a_timer or type(run.step(number).choice) is Recover:
            return number
    return own_steps[0] if own_steps else 0


def _ignores_a_broken_connection(run: Origins, server: Address, leaders: Sequence[Address]) -> Suspects:
    """Suspect the step in which a server drops the notice that its connection to a leader has broken.

    A design without any rule for that notice repeats its messages instead. So we suspect only a server that has such a
    rule for other states, and only if it has made no progress since.
    """
    for number in run.earlier_steps_of(server, before=len(run.steps) + 1):
        step = run.step(number)
        if writes(step) or any(isinstance(effect, Decide) for effect in step.asked):
            return
        notice = content_of(step.choice)
        is_dropped_notice = isinstance(notice, Disconnected) and step.rule == "no rule"
        if is_dropped_notice and notice.peer in leaders and step.world.processes[server].hears(Disconnected):
            reason = "{node} has no rule for Disconnected in this state, and writes and delivers nothing afterward."
            yield Suspect(number, tr(reason, node=server))


def _ignores_its_leader(run: Origins, waiting: Address, leaders: Sequence[Address]) -> Suspects:
    """Suspect the steps in which a waiting server gets a message from a leader, and does nothing with it.

    It is normal to ignore a single message. So we suspect only a rule that had no effect for any message from the
    leaders since the last election, and only in the second half of the run.
    """
    if waiting not in run.servers:
        return
    arrivals = _arrivals(run, senders=leaders, receivers=[waiting])
    # A rule is effective if it has at least once asked for an effect, such as a send, or changed a field.
    effective_rules = {
        run.step(number).rule for number in arrivals if run.step(number).asked or run.changed_fields(number)
    }
    for number in arrivals:
        is_in_second_half = 2 * number > len(run.steps)
        if run.step(number).rule not in effective_rules and is_in_second_half:
            reason = "{node} is lagging behind but does not act on this message from its leader."
            yield Suspect(number, tr(reason, node=waiting))


def _leader_delivers_nothing(run: Origins) -> Suspects:
    """Suspect the last election if no log entry is delivered after it, although nothing seems to prevent that.

    A new leader must commit the entries that earlier leaders have left in the logs. If there are such entries, and all
    servers that are up have the leader's log, then the leader has probably forgotten to do so.
    """
    if not run.elections:
        return
    election = run.elections[-1]
    leader = run.actor(election)
    end = len(run.steps)
    if not run.leads(leader, after=end):
        return
    logs_before = logs_of(run.world_after(election - 1), run.servers)
    logs = logs_of(run.world_after(end), run.servers)
    servers_up = [server for server in run.servers if server in run.world_after(end).processes]
    logs_agree = all(logs.of(server) == logs.of(leader) for server in servers_up)
    had_entries_before = bool(logs_before.indexes)  # whether any server's log had an entry
    decisions_since = [decision for decision in run.announced if decision.decided_in >= election]
    # A decision is the delivery of an entry if it names an index in the log.
    delivers_an_entry = any(log_index_of(decision.value) for decision in decisions_since)
    if had_entries_before and logs_agree and not delivers_an_entry:
        yield Suspect(election, tr("It becomes the leader, but nothing is delivered, although the logs agree."))


# -- an attempt to end the wait ----------------------------------------------------------------------------------------
# An attempt is a chain of steps, each of which receives a message that the one before it has sent. For example, the
# leader receives a request, a follower receives the leader's proposal, and the leader receives the follower's reply.


def _failed_attempt(run: Origins, waiting: Address, leaders: Sequence[Address]) -> Suspects:
    """Follow the longest recent chain of messages that could have ended the wait, and suspect the step where it fails.

    That is the first step which sends a useless message, or else the last step of the chain.
    """
    first_steps = _beginnings_of_attempts(run, waiting, leaders)
    if not first_steps:
        return
    latest_start = first_steps[0]
    attempts = [_longest_chain(run, number) for number in first_steps if number > latest_start - RECENT_STEPS]
    attempt = max(attempts, key=len)
    culprit = _sender_of_useless_message(run, attempt, has_leader=bool(leaders)) or attempt[-1]
    initiator = run.actor(run.sending_steps[attempt[0]])
    yield Suspect(culprit, tr("A message from {node} leads to this step, but the wait goes on.", node=initiator))


def _beginnings_of_attempts(run: Origins, waiting: Address, leaders: Sequence[Address]) -> list[int]:
    """The steps in which a message arrives that could have ended the wait of the node `waiting`, the latest first.

    Usually these are the waiting node's own requests. If there are none, we look at the work that others do for it.
    """
    # The helpers are the nodes that could end the wait: the leaders, or else the nodes that know a result already.
    helpers = set(leaders) or {run.actor(answer.decided_in) for answer in run.answers}
    nodes_up = set(run.world_after(len(run.steps)).processes)
    helpers &= nodes_up
    requests = _arrivals(run, senders=[waiting], receivers=helpers or run.servers)
    is_client = waiting not in run.servers

    if is_client and not leaders:
        # The client gets no answer until an election succeeds, so we follow the elections. We recognize the first
        # message of an election by the step that sent it: that step received no message, as at a timeout.
        between_servers = _arrivals(run, senders=run.servers, receivers=run.servers)
        sent_in = run.sending_steps  # maps each step in which a message arrives to the step that sent it
        unprompted = [number for number in between_servers if sent_in[number] not in sent_in]
        return unprompted or requests
    if requests:
        return requests
    if is_client:  # the run has no request to the leader, so we follow the leader's own work
        return _arrivals(run, senders=leaders[:1], receivers=run.servers)
    if not leaders:  # the waiting server has asked nobody, but another server may be asking on its behalf
        from_others = _arrivals(run, senders=set(run.servers) - helpers, receivers=helpers)
        return [number for number in from_others if number > len(run.steps) - RECENT_STEPS]
    return []


def _longest_chain(run: Origins, first: int) -> list[int]:
    """The longest chain of steps from the step `first` on, in which a server receives a message that the previous step
    sent.

    Of two equally long chains we prefer one whose last step has no effects, because that step is a dead end.
    """

    def rank(steps: list[int]) -> tuple[int, bool]:
        ends_without_effects = not run.step(steps[-1]).asked  # `asked` has the effects that the rule asked for
        return len(steps), ends_without_effects

    continuations = []
    for arrived_in, sent_in in run.sending_steps.items():
        if sent_in == first and run.actor(arrived_in) in run.servers:
            continuations.append(_longest_chain(run, arrived_in))
    return [first, *max(continuations, key=rank, default=[])]


def _sender_of_useless_message(run: Origins, attempt: Sequence[int], has_leader: bool) -> int:
    """The first step in this chain of steps that sends a message which cannot help. 0 if there is none.

    A message is useless if a field is an empty tuple, such as ``entries=()``. While there is no leader, it is also
    useless if a field is False, such as ``vote_granted=False``.
    """
    for number in attempt[1:]:
        for field_value in run.message_fields(number).values():
            if field_value == () or (field_value is False and not has_leader):
                return run.sending_steps[number]
    return 0


def _any_late_step(run: Origins, waiting: Address) -> Suspects:
    """The fallback if no clue has helped: suspect the last timeout, or else the last step in which a rule ran.

    If the waiting node is a server, we consider only its own steps.
    """
    steps = _steps_with_a_rule(run)
    timeouts = [number for number in steps if isinstance(run.step(number).choice, Fire)]
    others = [number for number in steps if not isinstance(run.step(number).choice, Fire)]
    for number in timeouts + others:
        if waiting not in run.servers or run.actor(number) == waiting:
            yield Suspect(number, tr("It does not end the wait."))
