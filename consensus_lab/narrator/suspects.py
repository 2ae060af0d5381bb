"""Guesses the step in which a user's code is at fault. A report marks it, and ``--debug`` stops there.

The last step of a failing run is often innocent: a server forgets its vote, and two logs differ thirty steps later.
Nothing is known of the user's design, so each clue looks for something that right protocols seldom do. The clues are
tried in the order of `CLUES`, the most reliable first. Each gives a fact of the run as its reason, but that this fact
is the bug is a guess, and a report must say so. Some reasons are seldom right about the step, because they describe
where the harm appears. A report tells those as *symptoms*, and marks no step. The clues are in the package `clues`.
"""

from contextlib import suppress

from consensus_lab.kernel import Address, Violation
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.narrator.clues import Suspect as Suspect
from consensus_lab.narrator.clues import Suspects, answers, as_symptoms, crashes, entries, stalls, terms
from consensus_lab.narrator.origins import Origins
from consensus_lab.sim import Crash
from consensus_lab.user_code.debugging import unnoticed

MOST_STEPS = 1_000
"""A longer run is one that could not be shortened. It is full of clues that mean nothing, so only a lost
entry is followed."""

CLUES = (
    entries.out_of_order,
    terms.leads_without_election,
    crashes.lost_record,
    crashes.forgotten_field,
    terms.term_goes_back,
    terms.acts_on_old_term,
    terms.erased_vote,
    terms.counts_old_replies,
    terms.answers_for_a_minority,
    terms.two_leaders_in_a_term,
    entries.lost_entry,
    answers.ignored_veto,
)


def suspect_in(run: Origins, stall: Violation | None = None) -> Suspect | None:
    """Guess the step in which the bug lies. Returns None if no step of a server can be suspected.

    The run ends in a violated invariant, or else `stall` says which nodes wait in vain at its end.
    """
    with unnoticed():  # some clues run the user's rules again, which must not print or stop at a breakpoint
        for suspects in _clues_to_try(run, stall):
            with suppress(Exception, TimeLimit):  # a clue compares and copies the user's values, which may raise
                for suspect in suspects:
                    node = _node_of(run, suspect)
                    if node in run.servers:  # the user has not written the clients
                        return suspect._replace(node=node)
    return None


def _clues_to_try(run: Origins, stall: Violation | None) -> list[Suspects]:
    """The clues to try, in order. Each is a generator of suspected steps, so it does no work until its turn comes."""
    if stall:
        return [stalls.suspects_of_stall(run, stall)]
    fallback = answers.last_resort(run)  # blames a needless timeout, or else the last rule that ran
    if len(run.steps) > MOST_STEPS:  # in so long a run, the other clues would find only coincidences
        return [as_symptoms(entries.lost_entry(run)), fallback]
    return [*(clue(run) for clue in CLUES), fallback]


def _node_of(run: Origins, suspect: Suspect) -> Address:
    """The node whose code is suspected. A clue needs to name it only if no rule runs in the suspected step."""
    is_start = suspect.number == 0
    if is_start or isinstance(run.step(suspect.number).choice, Crash):
        return suspect.node
    return run.actor(suspect.number)
