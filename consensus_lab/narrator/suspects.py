"""Guesses the step in which a user's code is at fault. A report marks it, and ``--debug`` stops there.

The step that breaks a promise is often innocent: a server forgets its vote, and two logs differ thirty steps later.
Nothing is known of the user's design, so each clue looks for something that right protocols seldom do. The clues are
tried in the order of `CLUES`, the most reliable first. Each gives a fact of the run as its reason, but that this fact
is the bug is a guess, and a report must say so.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from enum import Enum
from itertools import pairwise, product
from operator import attrgetter
from typing import Any, NamedTuple

from consensus_lab.kernel import Address, Append, Decide, Force, Violation
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.events import content_of, sends
from consensus_lab.narrator.origins import Announced, Origins, content_in, place_of
from consensus_lab.narrator.values import Detail, written
from consensus_lab.presentation.server_logs import logs_of, parts_of
from consensus_lab.scenarios.causes import fields_read, writes
from consensus_lab.scenarios.debugging import unnoticed
from consensus_lab.sim import Crash, Deliver, Fire, Impossible, Recover, RuleFailed, Submit, World

ROUNDS = ("term", "epoch", "ballot", "view", "promise")
"""What protocols call the number of a leader's reign."""
TERM = re.compile(r"(^|\.)(current_?)?term$", re.IGNORECASE)
LATELY = 25
"""A run may end in the middle of an attempt, so those that began up to so many steps earlier count, too."""
MOST_STEPS = 1_000
"""A longer run could not be shortened, and is full of clues that mean nothing."""


class Suspect(NamedTuple):
    """The step 0 is the start of the `node`. `other` is a step that the reason names, if that is no fault."""

    number: int
    reason: str
    node: Address = ""
    other: int = 0

    @property
    def heading(self) -> str:
        if not self.number:
            return tr("Most likely at fault (a guess): the start of {node}, before step 1.", node=self.node)
        return tr("Most likely at fault (a guess): {node} in step {step}.", step=self.number, node=self.node)


Clues = Iterator[Suspect]


def suspect_in(run: Origins, stall: Violation | None = None) -> Suspect | None:
    """The likeliest step of a run that ends in a violation, or in this `stall`. None if no server runs a rule."""
    clues = [_of_stall(run, stall)] if stall else [clue(run) for clue in CLUES if len(run.steps) <= MOST_STEPS]
    with unnoticed():
        for found in clues if stall else [*clues, _last_word(run)]:
            with suppress(Exception, TimeLimit):  # a clue compares and copies the user's values, which may raise
                for number, reason, node, other in found:
                    if number and not isinstance(run.step(number).choice, Crash):
                        node = run.actor(number)
                    if node in run.servers:
                        return Suspect(number, reason, node, other)
    return None


def _fails_anyway(run: Origins, world: World, after: int) -> bool:
    """Whether the steps after this one also end in a violation if they begin in this other world."""
    with suppress(Impossible, RuleFailed):
        for step in run.steps[after:]:
            world = world.take(step.choice, step.now)
        return bool(world.violations())
    return False


# -- crashes -----------------------------------------------------------------------------------------------------------


def _unwritten(run: Origins) -> Clues:
    """A crash loses a record that others rely on, or comes between two records that belong together."""
    for at in run.numbers:
        if not isinstance(crash := run.step(at).choice, Crash):
            continue
        waiting = run.world(at - 1).machines[crash.node].unwritten
        if not (lost := waiting[crash.kept :]):
            continue
        if _fails_anyway(run, run.world(at - 1).take(replace(crash, kept=len(waiting), torn=False)), at):
            continue
        writers = [each for each in run.steps_at(crash.node, at) for _ in writes(run.step(each))]  # the latest first
        writers += [0] * len(waiting)  # the rule for Start has no step
        first, words = writers[len(lost) - 1], {"record": written(lost[0], run.service, Detail.FLAT), "step": at}
        heard = [sent for got, sent in run.senders.items() if got in run.needed and run.actor(sent) == crash.node]
        early = [sent for sent in heard if first <= sent < at and _leaves_early(run, sent, lost)]
        if early:
            sentence = "Its message leaves before {record} is on disk, and the crash in step {step} loses that record."
            yield Suspect(first if first in early and _is_reply(run, first) else max(early), tr(sentence, **words))
        elif crash.kept and writers[len(lost)] == first > 0 and Force(lost[0]) in run.step(first).asked:
            yield Suspect(first, tr("The crash in step {step} comes between its records, and loses {record}.", **words))


def _leaves_early(run: Origins, number: int, lost: Sequence[Any]) -> bool:
    """A leader may propose before it writes, and anybody may note lazily what is decided."""
    asked = run.step(number).asked
    is_lazy = any(isinstance(each, Append) for each in asked) and not any(isinstance(each, Decide) for each in asked)
    is_eager = any(send.eager for send in sends(run.step(number)))
    return is_lazy or is_eager or (_is_reply(run, number) and any(isinstance(each, Force) for each in asked))


def _is_reply(run: Origins, number: int) -> bool:
    return {send.to for send in sends(run.step(number))} == {getattr(run.step(number).choice, "sender", None)}


def _forgotten(run: Origins) -> Clues:
    """A restart changes a field that is meant to last: `restore` sets it, or it changes only with a write."""
    for at in (at for at in run.numbers if isinstance(run.step(at).choice, Recover)):
        me = run.actor(at)
        crash = next(each for each in run.steps_at(me, at) if isinstance(run.step(each).choice, Crash))
        if len(run.world(crash - 1).machines[me].unwritten) > getattr(run.step(crash).choice, "kept", 0):
            continue
        old, disk = run.fields(crash - 1, me), run.disk(at, me)
        for name, value in old.items():
            if value in (disk.get(name), run.fields(at, me)[name]) or not _lasts(run, name, value):
                continue
            if _fails_anyway(run, _with_field(run.world(at), me, name, value), at):
                continue
            words = {"field": name, "step": at, "value": written(value, run.service, Detail.FLAT)}
            for changed in (each for each in run.steps_at(me, crash) if name in run.changed(each)):
                new, records = run.fields(changed, me)[name], writes(run.step(changed))
                if not records or (new in run.servers and new not in repr(records)):
                    sentence = "It changes {field} without a record, and the restart in step {step} undoes that."
                    yield Suspect(changed, tr(sentence, **words))
            sentence = "Before the crash it had {field}={value}, and its disk does not bring that back."
            yield Suspect(at, tr(sentence, **words))


def _lasts(run: Origins, name: str, value: Any) -> bool:
    is_restored = any(run.disk(len(run.steps), me).get(name) != run.disk(0, me).get(name) for me in run.servers)
    is_plain = isinstance(value, int | str | tuple) and not isinstance(value, Enum)
    return is_restored or (is_plain and all(writes(run.step(at)) for at in run.numbers if name in run.changed(at)))


def _with_field(world: World, me: Address, name: str, value: Any) -> World:
    machine, (owner, _, field) = world.machines[me], name.rpartition(".")
    assert machine.node is not None
    node = machine.node.copy()
    setattr(attrgetter(owner)(node.process) if owner else node.process, field, value)
    return replace(world, machines={**world.machines, me: replace(machine, node=node)})


# -- terms, epochs and ballots -----------------------------------------------------------------------------------------


def _rounds(run: Origins, number: int, me: Address) -> dict[str, Any]:
    fields = run.fields(number, me).items()
    return {name: value for name, value in fields if any(word in name for word in ROUNDS) and _is_number(value)}


def _is_number(value: Any) -> bool:
    return type(value) is int or (isinstance(value, tuple) and bool(value) and type(value[0]) is int)


def _outdated(run: Origins) -> Clues:
    """A server acts on a message of an earlier round. To reply with its own number is to refuse."""
    for at in sorted(run.needed & run.senders.keys()):
        parts = run.message_in(at)
        for name in (name for name in ROUNDS if _is_number(parts.get(name))):
            rounds = _rounds(run, at - 1, run.actor(at)).values()
            own = max((each for each in rounds if type(each) is type(parts[name])), default=parts[name])
            told = [parts_of(send.message) for send in sends(run.step(at))]
            agrees = any(each.get(name) == parts[name] and own not in each.values() for each in told)
            moves_on = any(type(each) is type(own) and each > own for each in _rounds(run, at, run.actor(at)).values())
            if parts[name] < own and not moves_on and (run.changed(at) or agrees):
                sentence = "It acts on a message with {field}={value}, although it has reached {own}."
                yield Suspect(at, tr(sentence, field=name, value=written(parts[name]), own=written(own)))


def _erased(run: Origins) -> Clues:
    """A server clears what it has saved about another, such as its vote, and stays in the same round."""
    for at in sorted(run.needed):
        me = run.actor(at)
        old, new = run.fields(at - 1, me), run.fields(at, me)
        for name in run.changed(at) if _rounds(run, at - 1, me) == _rounds(run, at, me) else ():
            if old[name] in run.servers and new[name] not in run.servers and run.disk(at - 1, me).get(name):
                yield Suspect(at, tr("It clears {field}={value}, which it had saved.", field=name, value=old[name]))


def _unelected(run: Origins) -> Clues:
    """A leader gives way when it crashes or learns of a later term."""
    for at in (at for at in run.numbers if len(run.servers) > 1 and run.leads(at, run.actor(at))):
        if isinstance(run.step(at).choice, Recover) and not run.leads(0, run.actor(at)):  # a fixed leader needs none
            yield Suspect(at, tr("It leads straight after its restart, without an election."))
        if at not in run.elections and any(map(TERM.search, run.changed(at))):
            yield Suspect(at, tr("It changes its term, but goes on leading."))


def _stale_count(run: Origins) -> Clues:
    """A server wins or answers with the replies of a minority, because it still counts those to an earlier question."""
    for at in run.elections + [run.last] * (run.actor(len(run.steps)) not in run.servers):
        me, asked = run.actor(at), run.senders.get(run.senders.get(at, 0), 0)
        heard = {me, *(run.actor(run.senders.get(each, each)) for each in run.steps_at(me, at + 1) if each > asked)}
        if asked and run.actor(asked) == me and 2 * len(heard & {*run.servers}) <= len(run.servers):
            for name, peer in product(fields_read(run.step(at), run.world(at - 1)), sorted({*run.servers} - heard)):
                if all(repr(peer) in repr(run.fields(each, me).get(name)) for each in (asked - 1, asked)):
                    yield Suspect(asked, tr("It asks anew, but keeps {node} in {field}.", node=peer, field=name))


# -- two entries at one index ------------------------------------------------------------------------------------------


def _shared_term(run: Origins) -> Clues:
    """Two leaders of one term have a voter in common, unless one of them has counted wrongly."""
    firsts: dict[int, int] = {}
    for at in run.elections:
        terms = [value for name, value in run.fields(at, run.actor(at)).items() if TERM.search(name)]
        for term in terms if len(terms) == 1 else ():
            if run.actor(first := firsts.setdefault(term, at)) != run.actor(at):
                voted, voters = run.senders.get(at, at), {run.actor(first), run.actor(run.senders.get(first, first))}
                is_twice = run.actor(voted) in voters and writes(run.step(voted))
                yield Suspect(voted if is_twice else at, tr("It makes a second leader in term {term}.", term=term))


def _lost_entry(run: Origins) -> Clues:
    """A delivered entry is on a majority of disks, stays there, and reaches every later leader. Which fails?"""
    if run.conflict is None:
        return
    entry, rival = run.conflict
    elected, lost = run.election_without(entry, rival), run.loss_of(entry)
    yield from (clue for each in run.conflict if run.is_visible(each) for clue in _misled(run, each, elected))
    yield from _premature(run, entry)
    if lost and not 0 < elected < lost:
        yield Suspect(lost, tr("It gives up an entry that was delivered."))
    if elected < entry.out:
        yield from _premature(run, rival)
    if not elected:
        return
    leader, voted = run.actor(elected), run.senders.get(elected, 0)
    led = max((at for at in run.elections if at < entry.rule and run.actor(at) == run.actor(entry.rule)), default=0)
    has_led = any(at < led and run.actor(at) == leader for at in run.elections)
    if voted and has_led and run.has(led - 1, run.actor(led), entry):  # figure 8 of the Raft paper
        sentence = "It delivers an entry that is older than its own election, and {node} can still win without it."
        yield Suspect(entry.rule, tr(sentence, node=leader))
    vote = run.message_in(elected)
    is_told = repr(content_in(entry.value)[-1] or ...) in repr(vote) or any(each is False for each in vote.values())
    if voted and run.has(voted, run.actor(voted), entry) and not is_told:
        yield Suspect(voted, tr("It has the delivered entry, but helps to elect {node}, which lacks it.", node=leader))
    sent = run.senders.get(lost, elected)  # a timer elects on hearsay, and the logs are compared later
    at = sent if not voted and run.actor(sent) == leader else elected
    yield Suspect(at, tr("It leads without an entry that another server delivers."))


def _premature(run: Origins, entry: Announced) -> Clues:
    """A follower is not to blame if its leader tells it to deliver more than the leader itself has."""
    if run.is_visible(entry) and 2 * (count := len(run.holders(entry))) <= len(run.servers):
        sent = run.senders.get(entry.rule, entry.rule)
        own = (place_of(each.value) for each in run.answers if run.actor(each.rule) == run.actor(sent))
        is_told = run.leads(sent, run.actor(sent)) and place_of(entry.value) not in own and _is_prompted(run, entry)
        sentence = "It lets an entry be delivered that only {count} of {all} servers have on disk."
        yield Suspect(sent if is_told else entry.rule, tr(sentence, count=count, all=len(run.servers)))


def _is_prompted(run: Origins, entry: Announced) -> bool:
    """Whether the message on which an entry is delivered names its index, or a later one."""
    numbers = (it for name, it in run.message_in(entry.rule).items() if not any(word in str(name) for word in ROUNDS))
    return any(type(each) is int and each >= (place_of(entry.value) or 0) for each in numbers)


def _misled(run: Origins, entry: Announced, elected: int) -> Clues:
    """The server that prompts a delivery lacks the entry, so one of the two has stored or claimed something wrong."""
    me, index, sent = run.actor(entry.rule), place_of(entry.value), run.senders.get(entry.rule, entry.rule)
    if (peer := run.actor(sent)) not in run.servers or run.has(entry.rule, peer, entry):
        return
    if run.leads(sent, peer):
        stored = next((at for at in run.steps_at(me, entry.rule + 1) if not run.has(at - 1, me, entry)), 0)
        copied = run.senders.get(stored, 0)
        if copied and run.actor(copied) in run.servers and not run.has(copied, run.actor(copied), entry):
            yield Suspect(stored, tr("It stores an entry at index {index}, where its sender lacks it.", index=index))
    elif run.has(sent, peer, entry):
        if not 0 < elected < (lost := next(at for at in run.numbers[sent:] if not run.has(at, peer, entry))):
            yield Suspect(lost, tr("It gives up an entry that {node} still counts on.", node=me))
    elif not elected and _is_prompted(run, entry):
        yield Suspect(sent, tr("Its message lets {node} deliver an entry that it lacks itself.", node=me))


# -- other answers -----------------------------------------------------------------------------------------------------


def _source(run: Origins, number: int, value: Any) -> int:
    """The step in which a decision arose, if this one only repeats it or passes it on."""
    sent = run.senders.get(number, 0)
    nodes = {run.actor(number), run.actor(sent or number)}
    made = (at for at in run.numbers[: number - 1] if run.actor(at) in nodes and Decide(value) in run.step(at).asked)
    if earlier := next((at for at in made if at <= sent or run.actor(at) == run.actor(number)), 0):
        return _source(run, earlier, value)
    return sent if sent and content_of(run.step(number).choice) == value else number


def _unmade(run: Origins, source: int, value: Any) -> Clues:
    if Decide(value) in run.step(source).asked:
        return
    answer, others = written(value, run.service), [each.value for each in run.answers if each.value != value]
    for at in run.steps_at(run.actor(source), source):
        for sent in (written(send.message, run.service) for send in sends(run.step(at)) if send.message in others):
            sentence = "It sends {answer}, although it has sent {other} in step {step}."
            yield Suspect(source, tr(sentence, answer=answer, other=sent, step=at), other=at)
    yield Suspect(source, tr("It sends {answer}, although it has not decided that.", answer=answer))


def _vetoed(run: Origins) -> Clues:
    """Either a server was not asked, or it agreed and also did the opposite. Then the later of the two is wrong."""
    value, against = run.service.veto(run.world(len(run.steps))) or (None, "")
    for answer in (each for each in run.answers if each.value == value):
        source, words = _source(run, answer.rule, value), {"node": against, "answer": written(value, run.service)}
        heard = [sent for at in run.of(source) if (sent := run.senders.get(at)) and run.actor(sent) == against]
        is_own = against == run.actor(source)
        yield from _unmade(run, source, value)
        if not is_own and (not heard or source not in run.senders):
            yield Suspect(source, tr("It decides {answer}, although {node} may be against it.", **words))
        said = {at: content_of(run.step(at).choice) for at in run.of(source) if run.actor(at) == run.actor(source)}
        for at in (at for at in said if not is_own and run.senders.get(at) in heard):
            if any(type(each) is type(said[at]) and each != said[at] for each in said.values()):
                yield Suspect(at, tr("The reply of {node} differs from the others, but {answer} follows.", **words))
        if is_own and answer.out == source and writes(run.step(source)):
            yield Suspect(source, tr("It announces {answer} before its record is on disk.", **words))
        for other in (each for each in run.answers if each.value != value and run.actor(each.rule) == against):
            opposite = _source(run, other.rule, other.value)
            yield from _unmade(run, opposite, other.value)
            first, second = sorted((opposite, source if run.actor(opposite) == run.actor(source) else max(heard)))
            if first != second:
                yield Suspect(second, tr("It contradicts step {step}.", step=first), other=first)
        sentence = "It helps to bring about {answer}, although {node} is not ready for that."
        yield Suspect(max(heard, default=source), tr(sentence, **words))


def _answered_alone(run: Origins) -> Clues:
    """A server answers a request that no server has seen before, without a word to the others."""
    for answer in run.answers if len(run.servers) > 1 else ():
        if run.actor(answer.rule) not in run.servers and (at := run.senders.get(answer.rule, 0)) in run.senders:
            request = content_of(run.step(at).choice)
            is_new = all(content_of(step.choice) != request for step in run.steps[: at - 1])
            if is_new and run.actor(run.senders[at]) not in run.servers:
                yield Suspect(at, tr("It answers a new request without asking any other server."))


def _last_word(run: Origins) -> Clues:
    """If a timeout does harm although nothing has failed, it is too short, or else a message was never sent."""
    me = run.actor(first := min((each.rule for each in run.answers), default=run.last))
    if isinstance(run.step(first).choice, Fire) and run.world(len(run.steps)).undisturbed:
        if run.world(first - 1).network.flight:
            reason = tr("It sets a timer that fires although nothing has failed, while a message is on its way.")
            yield Suspect(run.setting(first), reason, me)
        arrivals = (at for at in run.numbers[:first] if isinstance(run.step(at).choice, Deliver | Submit))
        yield Suspect(max(arrivals, default=0), tr("No message arrives after it until a timer fires."), me)
    if run.step(run.last).rule:
        yield Suspect(run.last, tr("It leads straight to the violation, and no earlier step stands out."))


CLUES = (
    _unelected,
    _unwritten,
    _forgotten,
    _outdated,
    _erased,
    _stale_count,
    _shared_term,
    _lost_entry,
    _vetoed,
    _answered_alone,
)


# -- a stall -----------------------------------------------------------------------------------------------------------


def _of_stall(run: Origins, stall: Violation) -> Clues:
    """A server has no timer left or ignores its leader, or else an attempt of the node that waits ends somewhere."""
    end = run.world(len(run.steps))
    waiting = next((word for word in re.findall(r"[\w-]+", stall.witness, re.ASCII) if word in end.machines), "")
    ruled = [at for at in reversed(run.numbers) if run.step(at).rule]
    yield from _unannounced(run, waiting)
    yield from _given_up(run, waiting)
    for me in [waiting] if waiting in run.servers else run.servers:
        if end.machines[me].up and not end.machines[me].timers:
            own = [at for at in ruled if run.actor(at) == me]
            had = (at for at in own if run.world(at - 1).machines[me].timers or type(run.step(at).choice) is Recover)
            sentence = "{node} has no timer left at the end, so this rule may have had to set one."
            yield Suspect(next(had, own[0] if own else 0), tr(sentence, node=me), me)
    leaders = [me for me in run.servers if me != waiting and run.leads(len(run.steps), me)]
    heard = _arrivals(run, leaders, [waiting]) if waiting in run.servers else []
    heeded = {run.step(at).rule for at in heard if run.step(at).asked or run.changed(at)}
    for at in (at for at in heard if run.step(at).rule not in heeded and 2 * at > len(run.steps)):
        yield Suspect(at, tr("{node} lags behind, and does not act on this message of its leader.", node=waiting))
    yield from _fruitless(run)
    yield from _attempt(run, waiting, leaders)
    for at in sorted(ruled, key=lambda at: not isinstance(run.step(at).choice, Fire)):
        if waiting not in run.servers or run.actor(at) == waiting:
            yield Suspect(at, tr("It does not end the wait, and no other step stands out."))


def _unannounced(run: Origins, me: Address) -> Clues:
    """A crash saves the record of a decision, but not its announcement. So the restart has to make up for that."""
    if any(run.actor(each.rule) == me for each in run.answers):
        return
    for crash, restart in pairwise(at for at in run.numbers if run.actor(at) == me):
        node = run.world(crash - 1).machines[me].node
        if node and isinstance(choice := run.step(crash).choice, Crash) and choice.kept == len(node.unwritten):
            for answer in (written(each.value, run.service) for _, each in node.held if isinstance(each, Decide)):
                lost = "Its decision {answer} waited for the disk at the crash in step {step}, and is never announced."
                yield Suspect(restart, tr(lost, answer=answer, step=crash))


def _given_up(run: Origins, me: Address) -> Clues:
    """A server that lags behind once had an entry that it lacks now. Its leader has no reason to send that again."""
    end = len(run.steps)
    if me not in run.servers:
        return
    entries = (each for each in run.answers if place_of(each.value) is not None)
    missing = next((each for each in entries if not run.has(end, me, each) and run.is_visible(each)), None)
    if missing is None:
        return
    # Before its delivery an entry may rightly give way to another, so only the later steps count.
    for at in run.numbers[missing.out :]:
        is_own_write = run.actor(at) == me and writes(run.step(at))
        if is_own_write and run.has(at - 1, me, missing) and not run.has(at, me, missing):
            yield Suspect(at, tr("It gives up an entry that was delivered."))


def _fruitless(run: Origins) -> Clues:
    """A new leader must settle the entries that it inherits. If all have its log, it does not wait for copies."""
    end = run.world(len(run.steps))
    for at in (at for at in run.elections[-1:] if run.leads(len(run.steps), run.actor(at))):
        before, logs = logs_of(run.world(at - 1), run.servers), logs_of(end, run.servers)
        is_copied = all(logs.of(me) == logs.of(run.actor(at)) for me in run.servers if me in end.processes)
        if before.indexes and is_copied and not any(each.rule >= at for each in run.announced if place_of(each.value)):
            yield Suspect(at, tr("It begins to lead, but nothing is delivered, although the logs agree."))


def _arrivals(run: Origins, senders: Collection[Address], receivers: Collection[Address]) -> list[int]:
    """The steps since the last election in which such a message arrives, the latest first."""
    since = (at for at in reversed(run.senders) if at > max(run.elections, default=0))
    return [at for at in since if run.actor(run.senders[at]) in senders and run.actor(at) in receivers]


def _attempt(run: Origins, waiting: Address, leaders: Sequence[Address]) -> Clues:
    """Follow the last messages to a server that could help: the leader, or else one that has the answer."""

    def chain(number: int) -> list[int]:
        later = (chain(at) for at, sent in run.senders.items() if sent == number and run.actor(at) in run.servers)
        return [number, *max(later, key=lambda way: (len(way), not run.step(way[-1]).asked), default=[])]

    helpers = {*(leaders or (run.actor(each.rule) for each in run.answers))} & {*run.world(len(run.steps)).processes}
    tries = _arrivals(run, [waiting], helpers or run.servers)
    if not leaders and waiting not in run.servers:  # a client can do nothing until an election succeeds
        tries = [at for at in _arrivals(run, run.servers, run.servers) if run.senders[at] not in run.senders] or tries
    elif not tries and leaders and waiting not in run.servers:  # the trace has no request to it, so follow its own work
        tries = _arrivals(run, leaders[:1], run.servers)
    elif not tries and not leaders:  # it may wait for a neighbour, which asks in its place
        tries = [at for at in _arrivals(run, {*run.servers} - helpers, helpers) if at > len(run.steps) - LATELY]
    if attempt := max((chain(at) for at in tries if at > tries[0] - LATELY), key=len, default=[]):
        told = ((run.senders[at], part) for at in attempt[1:] for part in run.message_in(at).values())
        last = next((sent for sent, part in told if part == () or (part is False and not leaders)), attempt[-1])
        yield Suspect(last, tr("Here an attempt of {node} comes to nothing.", node=run.actor(run.senders[attempt[0]])))
