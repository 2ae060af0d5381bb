"""The button "Check every schedule": runs the model checker from a figure's state, and says exactly what was checked.

This tells the reader what can happen in one story. `edit_verdict` has the separate test of whether an edited rule is
correct.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from consensus_lab.check import Ruling, Verdict
from consensus_lab.check.claims import Always
from consensus_lab.check.trials import ExhaustiveTrial, OnProgress
from consensus_lab.check.trials.plans import trials_for
from consensus_lab.check.verdict import EVERY_CLAIM
from consensus_lab.check.wrong_variants import bank
from consensus_lab.kernel import Cast, Invariant, Links
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import in_clauses, tr, translated
from consensus_lab.plugins.catalogue import protocol
from consensus_lab.plugins.descriptor import descriptor_of, nearest_descriptor
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.sim import Resume, World, WorldStep
from consensus_lab.site.browser.edit_verdict import (
    FEWEST_STATES,
    EditCheck,
    Finding,
    cast_in_words,
    not_to_blame,
    on_the_board,
    without_options,
)
from consensus_lab.site.browser.edited_rules import Edits

LONGEST_SEARCH = 10.0
"""The time limit of a search in seconds. It applies only once the search has come far: see `trials.SURE_STATES`."""
MOST_FAULTS_PER_KIND = 3
"""The highest count that the panel offers for each kind of fault, unless a story needs more."""


def usual_bound(performance: Performance) -> list[dict[str, Any]]:
    """Return the settings of the search panel: for each kind of fault, how many a search of this story may add.

    A count starts above zero if the story itself has such a fault. For a subject that is marked `always_faulty`,
    crashes and timeouts start at 1 in any case. The descriptor may also set the timeouts of a single story.
    """
    cast = performance.scenario.cast
    subject = descriptor_of(cast)
    steps_by_verb = Counter(step.choice.verb for step in performance.trace)

    def setting(name: str, words: str, wanted: int, at_most: int = 1) -> dict[str, Any]:
        """A setting starts at `wanted`, but not above `at_most`. The reader can then raise its "count" to "most"."""
        count = min(wanted, at_most)
        return {"name": name, "words": words, "count": count, "most": max(count, MOST_FAULTS_PER_KIND)}

    default_count = int(subject.always_faulty)
    settings = [setting("crashes", tr("crashed nodes"), steps_by_verb["crash"] or default_count)]
    if cast.links is Links.FIFO:
        settings.append(setting("resets", tr("broken connections"), steps_by_verb["reset"]))
    else:
        settings.append(setting("losses", tr("lost messages"), steps_by_verb["drop"]))
    settings.append(setting("cuts", tr("cut links"), steps_by_verb["cut"] + steps_by_verb["partition"]))

    timeouts_label = translated(subject.schedules.timeouts) if subject.schedules.timeouts else tr("expired timers")
    most_timeouts = MOST_FAULTS_PER_KIND if subject.timer_per_node else 1
    timeouts = steps_by_verb["fire"] or default_count
    for story, needed in subject.schedules.timeouts_of_stories.items():
        if subject.story(story) == performance.scenario.name:
            timeouts = most_timeouts = needed
    settings.append(setting("timeouts", timeouts_label, timeouts, most_timeouts))
    return settings


def search(
    performance: Performance,
    start: World,
    steps: Sequence[WorldStep],
    bound: Mapping[str, Any],
    on_progress: OnProgress,
    edits: Edits | None = None,
) -> Finding:
    """Search all runs that begin with `steps`, and that then have at most the faults in `bound`.

    A bound is like {"crashes": 1}. The caller has installed the reader's `edits`. If there are edits and no steps,
    `bound` is ignored, and `EditCheck` tests the edits with its own casts and bounds.
    """
    edit_check = EditCheck(performance.scenario, edits, on_progress) if edits else None
    if edit_check and not steps:
        return edit_check.finding()
    invariants = _invariants_to_check(start.cast)
    if not invariants:
        return Finding(Ruling.NOT_JUDGED.value, _nothing_claimed(start.cast))

    prefix, limits, notes = _prepare_search(start, steps, bound, invariants)
    cast = replace(start.cast, invariants=invariants, requests=performance.cast_with_requests.requests)
    trial = ExhaustiveTrial(name="", cast=cast, bound=limits, after=prefix, time_limit=LONGEST_SEARCH)
    outcome = trial.outcome(cast, on_progress)  # `outcome.broken` names the violated invariant, if there is one
    if outcome.verdict is None:
        return Finding(Ruling.NOT_JUDGED.value, outcome.headline or tr("not judged"))

    notes.append(tr("The nodes: {cast}.", cast=cast_in_words(cast)))
    # After a violation, tell the reader if the original rules have it, too. That cannot be tried if the reader has
    # changed a decorator @upon, because this cast is then made of the reader's classes.
    if edit_check and outcome.broken and not edit_check.edits.changed_triggers:
        original_outcome = edit_check.original_outcome(trial, outcome.broken)
        if original_outcome.broken:
            notes.append(not_to_blame())
    finding = _finding_from_verdict(outcome.verdict, performance, notes, from_start=not prefix)
    if outcome.broken:
        counterexample = (start.cast.claiming(*invariants), outcome.steps)
        return finding._replace(headline=outcome.headline, counterexample=counterexample, prefix_length=len(prefix))
    return _downgrade_weak_proof(finding, performance, edited=bool(edits))


class _SearchSetup(NamedTuple):
    """Where a search begins, and which faults it may add."""

    prefix: list[WorldStep]  # the steps after which the search begins
    limits: dict[str, Any]  # the highest count of each kind of fault
    notes: list[str]  # sentences that tell the reader what was adjusted


def _prepare_search(
    start: World, steps: Sequence[WorldStep], bound: Mapping[str, Any], invariants: tuple[Invariant, ...]
) -> _SearchSetup:
    """Adjust the reader's steps and bound so that the model checker can continue from them."""
    prefix = list(steps)
    world = prefix[-1].world if prefix else start
    notes = []
    if not start.cast.invariants:
        notes.append(tr("These nodes do not promise this, but the search checks it anyway."))
    if prefix and world.violations(invariants):
        notes.append(tr("An invariant is already violated here, so the search began at the start of the run."))
        world = start
        prefix = []

    limits = dict(bound)
    if world.network.cuts:
        # A search keeps track of cut links only if it is allowed to cut one.
        limits["cuts"] = limits.get("cuts") or 1
        notes.append(tr("The links that are cut may be repaired at any moment."))

    # Resume the paused nodes. No schedule is lost by that, because the search may delay any node for any time anyway.
    for address, machine in world.machines.items():
        if machine.paused:
            latest_world = prefix[-1].world if prefix else start
            prefix.append(latest_world.step(Resume(address)))
    return _SearchSetup(prefix, limits, notes)


def _downgrade_weak_proof(finding: Finding, performance: Performance, *, edited: bool) -> Finding:
    """Turn a green verdict into a neutral one if the search shows less than a reader would believe.

    That is so if rules were edited, if the search was tiny, or if the story itself violates an invariant.
    """
    if finding.ruling != Ruling.PROVED.value:
        return finding
    doubts = []
    if edited:
        doubts.append(tr("To check your rule on casts in which it matters, uncheck 'from here on'."))
    if finding.states < FEWEST_STATES and not performance.violations:
        doubts.append(tr("So little can happen here that the search says nothing about the protocol."))
    if not doubts and not performance.violations:
        return finding
    return Finding(Ruling.UNDECIDED.value, tr("Not proved, and not refuted."), [*doubts, *finding.details])


def cast_named(performance: Performance, name: str) -> Cast:
    """Return the cast of a counterexample, given its `Finding.cast_name`. Raises BadInput."""
    # `trials_for` yields some trials only if a certain method was edited. To get all trials, pretend that every method
    # was edited for which the protocol has a known wrong variant (a mutant).
    methods = {mutant.rule for mutant in bank(performance.scenario.cast.protocol)}
    for trial in trials_for(performance.scenario, methods):
        if trial.name == name:
            return on_the_board(trial.cast)  # without the invariants that a reader's own requests would violate
    raise BadInput(tr("this figure has no cast {name}", name=name))


def _invariants_to_check(cast: Cast) -> tuple[Invariant, ...]:
    """Return the invariants that a search checks.

    A protocol's descriptor may name a function that selects them. Otherwise they are the cast's own invariants, or
    those of its protocol if the cast has none.
    """
    subject = nearest_descriptor(cast)
    if subject.schedules.claims:
        select_claims = subject.function(subject.schedules.claims)
        return tuple(select_claims(cast))
    return cast.invariants or tuple(getattr(protocol(cast.protocol), "INVARIANTS", ()))


def _nothing_claimed(cast: Cast) -> str:
    """Return the sentence that tells the reader why a cast without invariants was not searched."""
    subjects_sentence = nearest_descriptor(cast).schedules.nothing_claimed
    if subjects_sentence:
        return translated(subjects_sentence)
    return tr("Nothing was checked: this protocol claims nothing that must hold in every state.")


def _finding_from_verdict(verdict: Verdict, performance: Performance, notes: list[str], *, from_start: bool) -> Finding:
    """Put the model checker's verdict into words for the page."""
    states = verdict.progress.distinct
    if (verdict.proved or verdict.unjudged) and states == 1:  # no step leads away from the first state
        headline = tr("Nothing was checked: nothing more can happen here.")
        advice = tr("Go back to an earlier moment, or allow a fault or a timeout.")
        return Finding(Ruling.NOT_JUDGED.value, headline, [advice], states=1)
    if verdict.unjudged and not states:  # the checker has declined to judge the invariants
        reasons = [without_options(unjudged.why) for unjudged in verdict.unjudged]
        return Finding(verdict.ruling.value, tr("not judged"), reasons)

    if from_start:
        details = [tr("Searched from the start: {count} states.", count=f"{states:,}")]
    else:
        details = [tr("Searched from here: {count} states.", count=f"{states:,}")]
    if verdict.stopped:
        details.append(
            tr(
                "It stopped at {limit}. Start later in the run, or allow fewer faults or timeouts.",
                limit=translated(verdict.stopped),
            )
        )
    if verdict.walks:
        outcome = translated(verdict.walks)
        details.append(outcome[0].upper() + outcome[1:] + tr("."))
    details += [_bound_in_words(verdict, performance), tr("Any node may be paused for any length of time."), *notes]
    details += [tr("Not tried: {omission}.", omission=without_options(omission)) for omission in verdict.untried]
    if verdict.ruling is not Ruling.FALSIFIED:
        details = [*_warnings_about_story(performance), *details, *_what_was_judged(verdict)]

    headline = in_clauses(verdict.finding)
    # The search is breadth-first, and `depth` counts its levels. Subtract the level of the initial state, which is
    # reached without a step, and the last level, which was not finished.
    fully_searched_steps = verdict.progress.depth - 2
    if verdict.stopped and not verdict.unjudged and fully_searched_steps > 1:
        sentence = "No schedule of up to {count} steps breaks an invariant. Longer ones are not proved."
        headline = tr(sentence, count=fully_searched_steps)
    return Finding(verdict.ruling.value, headline, details, states)


def _warnings_about_story(performance: Performance) -> list[str]:
    """Return a warning for each invariant that the story itself violates.

    These are shown if a search has found no violation, so that the reader does not conclude that the protocol is safe.
    """
    violated_names = dict.fromkeys(violation.invariant.name for _, violation in performance.violations)
    sentence = "The story itself breaks {claim}, with its own rules and faults. This search did not cover that run."
    return [tr(sentence, claim=name) for name in reversed(violated_names)]


def _what_was_judged(verdict: Verdict) -> list[str]:
    """Return sentences that name the invariants that were judged, and say why the others were not."""
    assert isinstance(verdict.claim, Always)
    left_out = {unjudged.name for unjudged in verdict.unjudged} | {doubt.claim.name for doubt in verdict.doubts}
    judged = [invariant.name for invariant in verdict.claim.invariants if invariant.name not in left_out]
    sentences = []
    if judged and EVERY_CLAIM not in left_out:
        sentences.append(tr("Judged: {claims}.", claims=tr(", ").join(judged)))
    reasons = [str(unjudged.why) for unjudged in verdict.unjudged] + [str(doubt) for doubt in verdict.doubts]
    return sentences + [without_options(reason) + tr(".") for reason in reasons]


def _bound_in_words(verdict: Verdict, performance: Performance) -> str:
    """Describe the bound: first the faults in the words of the panel, and then the checker's other clauses."""
    counts = []
    for setting in usual_bound(performance):
        count = getattr(verdict.bound, setting["name"])  # Each setting is named after a field of the bound.
        counts.append(tr("{fault}: {count}", fault=setting["words"], count=count))
    # The checker describes its bound in clauses that are separated by semicolons. Skip the first two, which list the
    # faults and the timers that `counts` has covered, and the clause about the steps before the search.
    other_clauses = [clause for clause in verdict.bounded_by.split("; ")[2:] if "given step" not in clause]
    clauses = [tr(", ").join(counts), *map(translated, other_clauses)]
    return tr("Bound: {bound}.", bound=tr("; ").join(clauses))
