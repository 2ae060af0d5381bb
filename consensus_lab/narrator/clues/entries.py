"""Clues for a run in which two different entries are delivered at the same index of a log.

A server *delivers* an entry when it hands the committed entry to the application. In a correct protocol, a delivered
entry is on a majority of the disks, stays there, and reaches every later leader. We look for the step in which one of
these three fails. `entry` is the one that was delivered first, and `rival` the other.
"""

from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.clues import Suspect, Suspects
from consensus_lab.narrator.clues.terms import TERM_WORDS
from consensus_lab.narrator.origins import Announced, Origins, log_index_of, values_without_index
from consensus_lab.presentation.server_logs import Fields, parts_of
from consensus_lab.scenarios.causes import fields_read
from consensus_lab.sim import Recover

LOWERS = "It lowers {field} from {old} to {new}, and step {step} then announces index {index} after index {previous}."


def lost_entry(run: Origins) -> Suspects:
    """Yield the suspects for a run in which first `entry` and later `rival` are delivered at the same index.

    We suspect a premature delivery first, then the step in which a server removes the entry from its log, and then the
    election of a leader that lacks the entry. The step number 0 means that there is no such step.
    """
    if run.conflict is None:
        return
    entry, rival = run.conflict
    election_step = run.election_without(entry, rival)
    loss_step = run.loss_of(entry)
    for delivered in (entry, rival):
        if run.can_locate(delivered):
            yield from _misled_by_peer(run, delivered, election_step)
    yield from _delivered_without_majority(run, entry)
    # A follower is not to blame for losing the entry if a new leader that lacks it was elected first.
    if loss_step and not _is_excused_by(election_step, loss_step):
        is_symptom = _obeys_a_peer_without(run, loss_step, entry)
        yield Suspect(loss_step, tr("It discards an entry that was delivered."), is_symptom=is_symptom)
    # If no leader without the entry was elected after its delivery, the rival's own delivery may be the mistake.
    if election_step < entry.announced_in:
        yield from _delivered_without_majority(run, rival)
    if election_step:
        yield from _blame_for_election(run, entry, election_step, loss_step)


def _obeys_a_peer_without(run: Origins, number: int, entry: Announced) -> bool:
    """Whether this step handles a message from a server that lacked the entry. The fault may then be the sender's."""
    sent_in = run.sending_steps.get(number, 0)
    if not sent_in or run.actor(sent_in) not in run.servers:
        return False
    return not run.has_entry(run.actor(sent_in), entry, after=sent_in)


def out_of_order(run: Origins) -> Suspects:
    """Suspect the last rule if it announces an index that cannot follow the one which its server announced before."""
    last_step = run.last_rule_step
    me = run.actor(last_step)
    restarts = [number for number in run.numbers if run.step(number).choice == Recover(me)]
    started_in = max(restarts, default=0)
    previous_index = 0
    previous_step = 0
    for answer in run.answers:
        index = log_index_of(answer.value)
        if index is None or run.actor(answer.decided_in) != me or answer.decided_in < started_in:
            continue
        is_snapshot = "state" in parts_of(answer.value)  # A snapshot may skip indexes, but must not go back either.
        is_in_order = index >= previous_index if is_snapshot else index == previous_index + 1
        if previous_index and not is_in_order and answer.decided_in == last_step:
            if not is_snapshot:
                yield from _lowered_index(run, index, previous_index, since=previous_step)
            reason = "It announces index {index} after index {previous}."
            yield Suspect(last_step, tr(reason, index=index, previous=previous_index))
        previous_index = index
        previous_step = answer.decided_in


def _lowered_index(run: Origins, index: int, previous_index: int, since: int) -> Suspects:
    """Suspect a step that has lowered a number which the last rule reads, by just as much as that rule's index is off.

    The last rule announces `index` after `previous_index`, which dates from the step `since`. The rule may well be
    right, and only count from a wrong base, such as the index of an older snapshot.
    """
    last_step = run.last_rule_step
    me = run.actor(last_step)
    error = abs(index - (previous_index + 1))
    fields = fields_read(run.step(last_step), run.world_after(last_step - 1))
    for number in range(since, last_step):
        if run.actor(number) != me:
            continue
        old_numbers = _numbers_in(run.fields_after(number - 1, me))
        for name, new in _numbers_in(run.fields_after(number, me)).items():
            old = old_numbers.get(name, new)
            if name.partition(".")[0] in fields and old - new == error and old <= previous_index:
                reason = tr(LOWERS, field=name, old=old, new=new, step=last_step, index=index, previous=previous_index)
                yield Suspect(number, reason, other=last_step)


def _numbers_in(state: Fields) -> dict[str, int]:
    """The integers in a server's fields and in their records, by names such as ``applied`` and ``snapshot.index``."""
    numbers = {}
    for field, value in state.items():
        if type(value) is int:
            numbers[field] = value
        for name, part in parts_of(value).items():
            if isinstance(name, str) and type(part) is int:
                numbers[f"{field}.{name}"] = part
    return numbers


def _is_excused_by(election_step: int, loss_step: int) -> bool:
    """Whether a leader without the entry was elected before a follower lost it. The follower then only obeyed."""
    return 0 < election_step < loss_step


def _blame_for_election(run: Origins, entry: Announced, election_step: int, loss_step: int) -> Suspects:
    """Find out why a server could be elected in the step `election_step`, although it lacks a committed entry.

    `loss_step` is the first step in which another server loses that entry, or 0.
    """
    leader = run.actor(election_step)
    voted_in = run.sending_steps.get(election_step, 0)  # the step that sent the deciding vote; 0 if no message decided
    if voted_in and _is_inherited_entry(run, entry, leader):
        reason = "{suspect} delivers an entry that is older than its own election, and {node} can still win without it."
        yield Suspect(entry.decided_in, tr(reason, suspect=run.actor(entry.decided_in), node=leader))

    # A voter that has the entry should not have helped. But it is innocent if its reply has told the candidate about
    # the entry, as the Promise of Paxos does, or if its reply was a no, which we recognize by a field that is False.
    vote = run.message_fields(election_step)
    command = values_without_index(entry.value)[-1]  # the command is the last field of a delivered entry
    reports_entry = bool(command) and repr(command) in repr(vote)
    is_innocent = reports_entry or any(field_value is False for field_value in vote.values())
    if voted_in and run.has_entry(run.actor(voted_in), entry, after=voted_in) and not is_innocent:
        reason = "{suspect} has the delivered entry, but helps to elect {node}, which lacks it."
        yield Suspect(voted_in, tr(reason, suspect=run.actor(voted_in), node=leader), is_symptom=True)

    # Finally we suspect the new leader. If it took office at a timeout and not on a vote, it has compared no logs yet.
    # The better guess is then its later step whose message made another server lose the entry.
    overwriting_step = run.sending_steps.get(loss_step, election_step)
    culprit = overwriting_step if not voted_in and run.actor(overwriting_step) == leader else election_step
    yield Suspect(culprit, tr("It is the leader but lacks an entry that another server delivers."), is_symptom=True)


def _is_inherited_entry(run: Origins, entry: Announced, new_leader: Address) -> bool:
    """Whether the run looks like figure 8 of the Raft paper, where a leader commits an entry of an earlier term too
    soon.

    We recognize that by two facts. The server that delivers the entry had it before its own election. And `new_leader`,
    which replaces the entry, had been a leader before that election.
    """
    deliverer = run.actor(entry.decided_in)
    # Steps are numbered from 1. `run.elections` has the steps in which a server, the step's actor, became the leader.
    earlier_elections = [number for number in run.elections if number < entry.decided_in]
    deliverer_elected_in = max((number for number in earlier_elections if run.actor(number) == deliverer), default=0)
    has_led_before = any(number < deliverer_elected_in and run.actor(number) == new_leader for number in run.elections)
    return has_led_before and run.has_entry(deliverer, entry, after=deliverer_elected_in - 1)


def _delivered_without_majority(run: Origins, entry: Announced) -> Suspects:
    """Suspect the step that let an entry be delivered as committed while at most half of the servers had stored it."""
    if not run.can_locate(entry):
        return
    holders = run.servers_with_entry_on_disk(entry) if run.involves_disks else run.servers_with_entry_in_log(entry)
    count = len(holders)
    cluster = run.cluster_of(run.actor(entry.decided_in))
    is_on_majority = 2 * count > len(cluster)
    if is_on_majority:
        return
    # We usually blame the step that delivers the entry, `decided_in`. But a follower merely obeys if its leader says
    # that the entry is committed, without delivering it itself. Then we blame the step that sent that message.
    sent_in = run.sending_steps.get(entry.decided_in, entry.decided_in)  # the same step if no message caused it
    sender = run.actor(sent_in)
    indexes_of_sender = [log_index_of(answer.value) for answer in run.answers if run.actor(answer.decided_in) == sender]
    sender_delivers_too = log_index_of(entry.value) in indexes_of_sender
    obeys_leader = run.leads(sender, after=sent_in) and not sender_delivers_too and _was_told_to_commit(run, entry)
    culprit = sent_in if obeys_leader else entry.decided_in
    if not run.involves_disks:
        sentence = "It allows an entry to be delivered that only {count} of {all} servers have in their logs."
        reason = tr(sentence, count=count, all=len(cluster))
    elif count:
        sentence = "It allows an entry to be delivered that only {count} of {all} servers have on disk."
        reason = tr(sentence, count=count, all=len(cluster))
    else:
        reason = tr("It allows an entry to be delivered that no server has on disk.")
    yield Suspect(culprit, reason, is_symptom=True)


def _was_told_to_commit(run: Origins, entry: Announced) -> bool:
    """Whether the message that made a server deliver this entry seems to say that the entry is committed.

    We assume so if one of its integer fields is at least the entry's index, as ``leader_commit=5`` is for the entry 4.
    A field that holds a term is no index, so we skip it.
    """
    index = log_index_of(entry.value) or 0
    for name, value in run.message_fields(entry.decided_in).items():
        is_term = any(word in str(name) for word in TERM_WORDS)
        if not is_term and type(value) is int and value >= index:
            return True
    return False


def _misled_by_peer(run: Origins, entry: Announced, election_step: int) -> Suspects:
    """Yield suspects if a server delivers an entry after a message from a peer which does not have that entry.

    The server then relies on a copy that does not exist, so one of the two has made a mistake. `election_step` is the
    step that elected a leader without the entry, or 0.
    """
    me = run.actor(entry.decided_in)  # the server that delivers the entry
    # Find the step that sent the message on which it does so. If there was no message, take the same step.
    sent_in = run.sending_steps.get(entry.decided_in, entry.decided_in)
    peer = run.actor(sent_in)
    if peer not in run.servers or run.has_entry(peer, entry, after=entry.decided_in):
        return
    if run.leads(peer, after=sent_in):
        yield from _stored_at_wrong_index(run, entry)
    elif run.has_entry(peer, entry, after=sent_in):
        # The peer had the entry when it sent its message, and has lost it since.
        later_steps = run.numbers[sent_in:]
        loss_step = next(number for number in later_steps if not run.has_entry(peer, entry, after=number))
        if not _is_excused_by(election_step, loss_step):
            reason = "{suspect} discards an entry that {node} still relies on."
            yield Suspect(loss_step, tr(reason, suspect=peer, node=me))
    elif not election_step and _was_told_to_commit(run, entry):
        reason = "A message from {suspect} lets {node} deliver an entry that {suspect} itself lacks."
        # The peer is often right to send it, and has been given the wrong entries earlier.
        yield Suspect(sent_in, tr(reason, suspect=peer, node=me), is_symptom=True)


def _stored_at_wrong_index(run: Origins, entry: Announced) -> Suspects:
    """Suspect the step in which a server stored an entry, if the sender of the entry does not have it at that index."""
    me = run.actor(entry.decided_in)
    stored_in = 0  # the last step before which the server did not have the entry
    for number in run.earlier_steps_of(me, entry.decided_in + 1):  # the latest first
        if not run.has_entry(me, entry, after=number - 1):
            stored_in = number
            break
    sent_in = run.sending_steps.get(stored_in, 0)
    if not sent_in:
        return
    sender = run.actor(sent_in)
    if sender in run.servers and not run.has_entry(sender, entry, after=sent_in):
        reason = "It stores an entry at index {index}, but the sender doesn't have the entry there."
        yield Suspect(stored_in, tr(reason, index=log_index_of(entry.value)))
