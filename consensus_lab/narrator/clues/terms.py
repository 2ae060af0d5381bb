"""Clues about terms, votes and elections.

A *term* is the number of a period of leadership, whatever the user's protocol calls it. We find the fields that hold
one by their names.
"""

import re
from collections.abc import Collection
from typing import Any

from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.clues import Suspect, Suspects
from consensus_lab.narrator.events import sends
from consensus_lab.narrator.origins import Origins
from consensus_lab.narrator.values import written
from consensus_lab.presentation.server_logs import parts_of
from consensus_lab.scenarios.causes import fields_read, writes
from consensus_lab.sim import Recover

TERM_WORDS = ("term", "epoch", "ballot", "view", "promise")
"""What protocols call a term. A field whose name contains one of these words probably holds one."""
RAFT_TERM = re.compile(r"(^|\.)(current_?)?term$", re.IGNORECASE)
"""The name of the field with the current term in a protocol like Raft, where a term has at most one leader."""


def _terms_of(run: Origins, number: int, me: Address) -> dict[str, Any]:
    """The fields of a node that seem to hold a term, with their values after this step."""
    terms = {}
    for name, value in run.fields_after(number, me).items():
        if _is_name_of_term(name) and _is_number(value):
            terms[name] = value
    return terms


def _is_name_of_term(name: str) -> bool:
    return any(word in name for word in TERM_WORDS)


def _is_number(value: object) -> bool:
    """Whether a value is an integer, or a tuple that begins with one, as a ballot does."""
    if isinstance(value, tuple) and value:
        return type(value[0]) is int
    return type(value) is int


def leads_without_election(run: Origins) -> Suspects:
    """Suspect a leader that keeps leading after a restart or a change of its term, although it should step down."""
    for number in run.numbers:  # the numbers of all steps, from 1
        me = run.actor(number)
        needs_no_election = len(run.cluster_of(me)) <= 1
        if needs_no_election or not run.leads(me, after=number):
            continue
        restarts = isinstance(run.step(number).choice, Recover)
        # A node that leads from the start, before step 1, is a fixed leader, and needs no votes.
        if restarts and not run.leads(me, after=0):
            yield Suspect(number, tr("It acts as the leader right after its restart, without an election."))
        if number not in run.elections and any(RAFT_TERM.search(name) for name in run.changed_fields(number)):
            yield Suspect(number, tr("It changes its term but remains the leader."))


def term_goes_back(run: Origins) -> Suspects:
    """Suspect a step after which a server would restart in an earlier term than one that it has already saved.

    Either a rule has written an old term, or `restore` lets a later record undo an earlier one.
    """
    highest_saved: dict[Address, int] = {}
    for number in run.numbers:
        me = run.actor(number)
        if me not in run.servers:
            continue
        on_disk = run.disk_after(number, me)
        # Only the highest of a server's terms must never fall. That of its last entry does, when its log is cut.
        saved = [value for name, value in on_disk.items() if type(value) is int and _is_name_of_term(name)]
        if not saved:
            continue
        highest = highest_saved.get(me, max(saved))
        if max(saved) < highest:
            # The records reach the disk in a later step than the one whose rule has written them.
            writing_steps = [earlier for earlier in run.earlier_steps_of(me, number + 1) if writes(run.step(earlier))]
            reason = "With these records on disk, a restart would take {node} back from term {old} to term {new}."
            yield Suspect(max(writing_steps, default=number), tr(reason, node=me, old=highest, new=max(saved)))
        highest_saved[me] = max(saved)


def acts_on_old_term(run: Origins) -> Suspects:
    """Suspect the steps in which a server acts on a message from an earlier term than its own."""
    # We look only at the steps that led to the violation (`needed`), and in which a message arrives (the keys of
    # `sending_steps`).
    for number in sorted(run.needed & run.sending_steps.keys()):
        message = run.message_fields(number)
        for name in TERM_WORDS:
            if _is_number(message.get(name)):
                yield from _check_term_of_message(run, number, name, message[name])


def _check_term_of_message(run: Origins, number: int, name: str, received_term: Any) -> Suspects:
    """Suspect this step if its message has an old term in the field `name`, and the server does not reject it."""
    me = run.actor(number)
    terms_before = [term for term in _terms_of(run, number - 1, me).values() if type(term) is type(received_term)]
    own_term = max(terms_before, default=received_term)

    # We take a reply for an acceptance if it repeats the old term, and does not mention the server's own newer term.
    replies = [parts_of(send.message) for send in sends(run.step(number))]
    accepts = any(reply.get(name) == received_term and own_term not in reply.values() for reply in replies)
    # A server may rightly react by beginning a still later term.
    terms_after = _terms_of(run, number, me).values()
    begins_later_term = any(type(term) is type(own_term) and term > own_term for term in terms_after)

    if received_term < own_term and not begins_later_term and (run.changed_fields(number) or accepts):
        reason = "It acts on a message with {field}={value}, although it has reached {own}."
        yield Suspect(number, tr(reason, field=name, value=written(received_term), own=written(own_term)))


def erased_vote(run: Origins) -> Suspects:
    """Suspect a step in which a server forgets its vote within a term, so that it can vote a second time.

    We take a field for a vote if it holds the address of a server, and is saved on disk.
    """
    for number in sorted(run.needed):  # the steps that led to the violation
        me = run.actor(number)
        old = run.fields_after(number - 1, me)
        new = run.fields_after(number, me)
        changes_term = _terms_of(run, number - 1, me) != _terms_of(run, number, me)
        if changes_term:
            continue  # a new term rightly clears the vote
        for name in run.changed_fields(number):
            is_cleared = old[name] in run.servers and new[name] not in run.servers
            if is_cleared and run.disk_after(number - 1, me).get(name):
                reason = "It clears {field}={value}, which it had saved."
                yield Suspect(number, tr(reason, field=name, value=old[name]))


def counts_old_replies(run: Origins) -> Suspects:
    """Suspect a candidate that starts a new election, but keeps the votes that it collected in an earlier one.

    The sign is that it wins, although only a minority has replied since it last asked.
    """
    for election in run.elections:
        asked_in, heard = _minority_behind(run, election)
        if not asked_in:
            continue
        # Look for a field, such as a set of votes, that names a silent peer both before and after the new request.
        me = run.actor(election)
        unheard = sorted(set(run.cluster_of(me)) - heard)
        for name in fields_read(run.step(election), run.world_after(election - 1)):
            for peer in unheard:
                if _contains(run, asked_in - 1, me, name, peer) and _contains(run, asked_in, me, name, peer):
                    reason = "{suspect} asks again but keeps {node} in {field}."
                    yield Suspect(asked_in, tr(reason, suspect=me, node=peer, field=name))


def answers_for_a_minority(run: Origins) -> Suspects:
    """Suspect the step that gives a client its wrong answer, if only a minority has replied since the server asked.

    The run does not show why: the quorum may be too small, or the server may count old replies, or one reply twice.
    """
    ends_at_a_client = run.actor(len(run.steps)) not in run.servers
    answered_in = run.sending_steps.get(len(run.steps), 0)
    if not ends_at_a_client or not answered_in:
        return
    asked_in, heard = _minority_behind(run, answered_in)
    if asked_in:
        me = run.actor(answered_in)
        reason = "{node} answers after hearing from {count} of {all} servers, itself included, since step {step}."
        sentence = tr(reason, node=me, count=len(heard), all=len(run.cluster_of(me)), step=asked_in)
        yield Suspect(answered_in, sentence, other=asked_in)


def _minority_behind(run: Origins, number: int) -> tuple[int, set[Address]]:
    """The step that asked for the reply which arrives in this step, and the servers that have been heard since.

    The number is 0 if this step handles no reply, or if those servers are a majority.
    """
    me = run.actor(number)
    # `sending_steps` maps a step in which a message arrives to the step that sent it. 0 stands for no step.
    replied_in = run.sending_steps.get(number, 0)
    asked_in = run.sending_steps.get(replied_in, 0)
    if not asked_in or run.actor(asked_in) != me or run.actor(replied_in) not in run.servers:
        return 0, set()
    cluster = run.cluster_of(me)
    heard = _heard_from(run, me, after=asked_in, until=number).intersection(cluster)
    is_majority = 2 * len(heard) > len(cluster)
    return 0 if is_majority else asked_in, heard


def _heard_from(run: Origins, me: Address, after: int, until: int) -> set[Address]:
    """The node `me`, and all nodes from which it receives a message after the step `after`, up to the step `until`."""
    heard = {me}
    for number in run.earlier_steps_of(me, until + 1):
        if number > after and number in run.sending_steps:
            heard.add(run.actor(run.sending_steps[number]))
    return heard


def _contains(run: Origins, number: int, me: Address, name: str, peer: Address) -> bool:
    """Whether the address `peer` is a member or a key of a field of the node `me` after this step.

    An address that lies deeper does not count, because it may belong to another round, as in a table of sets.
    """
    value = run.fields_after(number, me).get(name)
    return isinstance(value, Collection) and not isinstance(value, str | bytes) and peer in value


def two_leaders_in_a_term(run: Origins) -> Suspects:
    """Yield a suspect if two servers are elected in one term.

    Either one server has voted for both, and we suspect its second vote. Or we suspect the second winner of
    miscounting.
    """
    first_election_by_term: dict[tuple[tuple[Address, ...], int], int] = {}  # each group has terms of its own
    for election in run.elections:
        leader = run.actor(election)
        terms = [value for name, value in run.fields_after(election, leader).items() if RAFT_TERM.search(name)]
        if len(terms) != 1:
            continue
        term = terms[0]
        first_election = first_election_by_term.setdefault((run.cluster_of(leader), term), election)
        first_leader = run.actor(first_election)
        if first_leader == leader:
            continue
        # We know two voters of the first election: its winner, and the server whose vote completed the majority.
        first_voting_step = run.sending_steps.get(first_election, first_election)
        first_voters = {first_leader, run.actor(first_voting_step)}
        voting_step = run.sending_steps.get(election, election)  # it sent the vote that completed the second majority
        # A server writes its vote to disk, so we take a step that writes for one that grants a vote.
        votes_twice = run.actor(voting_step) in first_voters and bool(writes(run.step(voting_step)))
        culprit = voting_step if votes_twice else election
        yield Suspect(culprit, tr("It creates a second leader in term {term}.", term=term))
