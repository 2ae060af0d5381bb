"""What "Run my lock" says, on real servers (`visit/lock_script.py`) and in the site's simulator (`site_lock.py`).

Both runs take the same experiments in the same order. Each checks its own facts, and then takes its words from here.
The learner may know no protocol, so the sentences use only the terms of the chapters on ZooKeeper's clients.
"""

from collections.abc import Sequence
from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Tone
from consensus_lab.zookeeper.recipes.exactly_once import DIGITS
from consensus_lab.zookeeper.teaching.own_server.blame import caveats, has_known_flaw, whose
from consensus_lab.zookeeper.teaching.own_server.written import OwnRules

CLIENTS = ("c1", "c2", "c3", "c4")


class Harm(Exception):
    """The lock or the store has done something wrong. `rule` is the one that is meant to prevent that, if we know."""

    def __init__(self, sentence: str, rule: str = "") -> None:
        super().__init__(sentence)
        self.rule = rule


class Outcome(NamedTuple):
    """The words after an experiment that the lock has survived."""

    sentence: str  # in Markdown
    tone: Tone = "ink"
    notes: Sequence[str] = ()


def number_of(ticket: str) -> str:
    """The sequence number at the end of a ticket's name, without its leading zeros."""
    digits = ticket[-DIGITS:]
    return str(int(digits)) if digits.isdecimal() else "?"


# -- the experiments ---------------------------------------------------------------------------------------------------


def in_line(own: OwnRules, holder: str) -> Outcome:
    sentence = tr(
        "{holder} holds the lock, and has written to the store with its ticket's number as the fencing token. "
        "For each of the others, {rule} has found a ticket to wait for. What if {holder} dies with the lock?",
        holder=holder,
        rule=whose("before", own),
    )
    return Outcome(sentence, notes=caveats("before", own))


def holder_killed(own: OwnRules, old: str, new: str) -> Outcome:
    sentence = tr(
        "{old}'s session has expired, so the servers have deleted its ticket. In {new}, {rule} then found "
        "nobody ahead, so {new} now holds the lock.",
        rule=whose("before", own),
        old=old,
        new=new,
    )
    return _credited(sentence, "before", own)


def leader_killed(old: str, new: str, holder: str, waiter: str) -> Outcome:
    sentence = tr(
        "{old} is dead, and the other two servers have elected {new}. The clients have reconnected and kept their "
        "sessions, so {holder} still holds the lock and has written again, while {waiter} still waits.",
        old=old,
        new=new,
        holder=holder,
        waiter=waiter,
    )
    return Outcome(sentence, "green")


def reply_lost(own: OwnRules, client: str) -> Outcome:
    if has_known_flaw("stand_in_line", own):
        sentence = tr(
            "A server created {client}'s ticket, and then closed the connection instead of replying. This time, "
            "{client} is in line exactly once.",
            client=client,
        )
    else:
        sentence = tr(
            "A server created {client}'s ticket, and then closed the connection instead of replying. Thanks to "
            "{rule}, {client} is in line exactly once.",
            client=client,
            rule=whose("stand_in_line", own),
        )
    return Outcome(sentence, notes=caveats("stand_in_line", own))


def holder_paused(old: str, new: str) -> Outcome:
    sentence = tr(
        "{old}'s session has expired, so {new} holds the lock and has written. But {old} has noticed nothing, and "
        "is about to write, too. No lock can prevent that.",
        old=old,
        new=new,
    )
    return Outcome(sentence, "amber")


def late_write_rejected(own: OwnRules, old: str, new: str, late: int, newest: int) -> Outcome:
    sentence = tr(
        "{old} wrote with token {late}, but the store had already seen {new}'s token {newest}, and {rule} rejected "
        "the write. Only afterwards did {old} learn that its session had expired.",
        rule=whose("takes", own),
        old=old,
        new=new,
        late=late,
        newest=newest,
    )
    return _credited(sentence, "takes", own)


def released(own: OwnRules, old: str, new: str) -> Outcome:
    sentence = tr(
        "{old} has released the lock, and {new} has it. In this run, the lock and the store have survived a killed "
        "holder, a killed leader, a lost reply and a paused holder.",
        old=old,
        new=new,
    )
    doubtful = [rule.name for rule in own.written.values() if rule.verdict != "passed"]
    notes = []
    if doubtful:
        note = "One run can miss a mistake, and these rules have not passed their tests: {rules}."
        notes.append(tr(note, rules=tr(", ").join(doubtful)))
    return Outcome(sentence, "ink" if notes else "green", notes)


def _credited(sentence: str, rule: str, own: OwnRules) -> Outcome:
    notes = caveats(rule, own)
    return Outcome(sentence, "ink" if notes else "green", notes)


def needless_wake_up(client: str) -> str:
    return tr("A needless wake-up: {client} was woken, too, but must go on waiting.", client=client)


# -- the harms ---------------------------------------------------------------------------------------------------------


def two_holders(first: str, second: str, *, have_tickets: bool) -> Harm:
    sentence = "Two holders: {first} and {second} both hold the lock, and both of their sessions are alive."
    return Harm(tr(sentence, first=first, second=second), "before" if have_tickets else "stand_in_line")


def waits_for_itself(client: str) -> Harm:
    sentence = (
        "{client} is in line twice, and waits for its own earlier ticket. That ticket stays as long as "
        "{client}'s session, so {client} is stuck, and so is everyone who comes after it."
    )
    return Harm(tr(sentence, client=client), "stand_in_line")


def not_one_ticket(client: str, count: int) -> Harm:
    sentence = tr("{client} has {count} tickets in line instead of one.", client=client, count=count)
    return Harm(sentence, "stand_in_line")


def ticket_not_ephemeral(client: str) -> Harm:
    sentence = "{client}'s ticket is not ephemeral, so it outlives the session, and the others wait forever."
    return Harm(tr(sentence, client=client), "stand_in_line")


def out_of_turn(holder: str, client: str) -> Harm:
    return Harm(tr("{holder} has taken the lock ahead of {client}.", holder=holder, client=client), "before")


def ticket_passed(holder: str, client: str) -> Harm:
    sentence = "{holder} has taken the lock, although {client}'s ticket is still ahead of its own."
    return Harm(tr(sentence, holder=holder, client=client), "before")


def holder_rejected(client: str, token: int) -> Harm:
    sentence = "The store has rejected {client}'s write with token {token}, although {client} holds the lock."
    return Harm(tr(sentence, client=client, token=token), "takes")


def late_write_accepted(old: str, new: str, late: int, newest: int) -> Harm:
    sentence = (
        "The store has accepted {old}'s late write with token {late} after {new}'s with token {newest}, so a "
        "former holder has overwritten the holder's data."
    )
    return Harm(tr(sentence, old=old, new=new, late=late, newest=newest), "takes")


def stall(client: str) -> str:
    return tr("A stall: it is {client}'s turn, but it has not taken the lock.", client=client)


def not_waiting(client: str) -> str:
    return tr("{client} neither holds the lock nor watches a ticket.", client=client)
