"""Chooses the trials (tests) for a reader's edited rules, and the order in which they run.

The figure's own cast is usually too small to reveal a mistake. For example, with only one proposer, an acceptor that
breaks its promises does no harm. So an edit is also tried on the casts that the protocol's descriptor lists under
`edits`. These use the figure's variant of the protocol.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from functools import cache
from typing import Any, NamedTuple

from consensus_lab.check.trials import EditTrial, ExhaustiveTrial, RandomTrial, ScriptedTrial
from consensus_lab.check.wrong_variants import bank
from consensus_lab.kernel import Cast, Invariant
from consensus_lab.kernel.cast import cast_words
from consensus_lab.kernel.trace import read_parameters
from consensus_lab.plugins.catalogue import NO_REQUESTS, make_cast, protocol, scenario_files
from consensus_lab.plugins.descriptor import Descriptor, descriptor, descriptor_of
from consensus_lab.scenarios.scenario import Scenario, load_scenario
from consensus_lab.scenarios.script import TextScript, read_beats

Words = tuple[tuple[str, str], ...]
"""The parameters of a cast as text, such as ``(("acceptors", "3"), ("nack", "yes"))``."""


class _PlannedTrials(NamedTuple):
    """The trials that a protocol's descriptor asks for, in groups from the cheapest to the most expensive."""

    without_faults: list[EditTrial]
    few_random_runs: list[EditTrial]
    searches: list[EditTrial]
    many_random_runs: list[EditTrial]


class _KnownMistake(NamedTuple):
    """A wrong variant of a protocol, and the trials that refute it. A reader may well make the same mistake."""

    method: str  # the name of the method that the variant changes
    script: ScriptedTrial
    search: ExhaustiveTrial | None


def trials_for(figure: Scenario, methods: Collection[str]) -> Iterator[EditTrial]:
    """Yield the trials for an edit of these methods. Cheap trials, whose runs are easy to follow, come first.

    `figure` is the story in whose figure the reader has edited the rules.
    """
    protocol_name = figure.cast.protocol
    figure_words = cast_words(figure.cast.parameters)  # its parameters as pairs of texts, such as ("acceptors", "3")
    variant = variant_of(protocol_name, figure.cast.parameters)  # only those that choose among the protocol's rules
    stories = _story_trials(protocol_name, variant)
    mistakes = _known_mistakes(protocol_name, variant)
    planned = _planned(protocol_name, variant, figure_words)
    in_edited_methods = [mistake for mistake in mistakes if mistake.method in methods]
    in_other_methods = [mistake for mistake in mistakes if mistake.method not in methods]

    yield from (story for story in stories if story.name == figure.name)
    yield from planned.without_faults
    yield from (mistake.script for mistake in in_edited_methods)
    yield from planned.few_random_runs
    yield from (mistake.search for mistake in in_edited_methods if mistake.search)
    yield from (story for story in stories if story.name != figure.name)
    yield from dict.fromkeys(mistake.script for mistake in in_other_methods)  # Several mistakes may share a script.
    yield from planned.searches
    yield from planned.many_random_runs


def _with_all_invariants(cast: Cast) -> Cast:
    """Return the cast with its usual invariants, and with the further ones that its descriptor lists for edits."""
    subject = descriptor_of(cast)
    usual = cast.invariants or getattr(protocol(cast.protocol), "INVARIANTS", ())
    further = [subject.code(reference) for reference in subject.edits.invariants]
    return cast.claiming(*usual, *further)


@cache
def _planned(protocol_name: str, variant: Words, figure_words: Words) -> _PlannedTrials:
    """Make the trials that the protocol's descriptor lists under `edits`.

    `variant` has the parameters that choose among the protocol's rules, and `figure_words` has all parameters of the
    figure's cast. Both are pairs of texts, such as ("acceptors", "3").
    """
    subject = descriptor(protocol_name).fitting(variant)
    plan = subject.edits

    def named_cast(parameters: str, prefix: str = "cast", *, twice: bool = False) -> tuple[str, Cast]:
        name = f"{prefix} {parameters} twice" if twice else f"{prefix} {parameters}"
        return name, _planned_cast(protocol_name, subject, variant, parameters, twice=twice)

    # Random runs use the descriptor's casts and the figure's cast. The figure's cast loses the parameters that only
    # keep its story short, and those of `variant`, which `named_cast` adds again.
    random_casts = [named_cast(parameters) for parameters in plan.random]
    requests_parameter, _ = NO_REQUESTS
    left_out = (requests_parameter, *subject.rules, *plan.without)
    figure_parameters = ",".join(f"{word}={value}" for word, value in figure_words if word not in left_out)
    figure_name, figure_cast = named_cast(figure_parameters)
    if all(figure_cast.parameters != cast.parameters for _, cast in random_casts):
        random_casts.append((figure_name, figure_cast))

    # The `related` searches can only find mistakes. Those under `proof` must all succeed for a green verdict.
    searches: list[EditTrial] = []
    for search in plan.related:
        name, cast = named_cast(search.cast, prefix="related", twice=search.twice)
        searches.append(ExhaustiveTrial(name, cast, search.bound))
    for search in plan.proof:
        name, cast = named_cast(search.cast, twice=search.twice)
        searches.append(ExhaustiveTrial(name, cast, search.bound, proves=True))

    without_faults: list[EditTrial] = []
    if plan.proof:
        without_faults += [_trial_with_one_request(name, cast) for name, cast in random_casts]
    without_faults += [RandomTrial(name, cast, events=100, faults=False) for name, cast in random_casts]

    # Split each cast's budget of simulated events. A quarter is spent before the searches, to find easy mistakes
    # quickly. The rest is spent after them, with other seeds.
    events = plan.events // len(random_casts)
    few_runs: list[EditTrial] = [RandomTrial(name, cast, events // 4) for name, cast in random_casts]
    many_runs: list[EditTrial] = [
        RandomTrial(name, cast, events * 3 // 4, first_seed=1_000) for name, cast in random_casts
    ]
    return _PlannedTrials(without_faults, few_runs, searches, many_runs)


def _planned_cast(protocol_name: str, subject: Descriptor, variant: Words, parameters: str, *, twice: bool) -> Cast:
    """Make the cast of a planned trial, with all the invariants and goals that the descriptor adds.

    `parameters` is a text such as "acceptors=3". With `twice`, one node gets a second request: the cast's last request
    is also sent to the receiver of its first one.
    """
    load = getattr(protocol(protocol_name), "LOAD", ())  # Only some protocols define a default workload.
    all_parameters = dict([*load, *variant, *read_parameters(parameters)])  # A later value replaces an earlier one.
    cast = _with_all_invariants(make_cast(protocol_name, all_parameters.items()))
    planned_invariants = [subject.code(reference) for reference in subject.edits.planned_invariants]
    cast = cast.claiming(*cast.invariants, *planned_invariants)  # the same cast, with these as its invariants

    requests = list(cast.requests)
    if twice:
        first_receiver, _ = requests[0]
        _, last_request = requests[-1]
        requests.append((first_receiver, last_request))
    planned_goals = [subject.code(reference) for reference in subject.edits.planned_goals]
    return replace(cast, requests=tuple(requests), eventually=(*cast.eventually, *planned_goals))


def _trial_with_one_request(name: str, cast: Cast) -> ScriptedTrial:
    """Return a trial that submits one request and runs without faults.

    It catches edited rules that reject every request. Such rules violate no invariant, and perhaps no story has so
    simple a run.
    """
    cast = replace(cast, requests=cast.requests[:1])
    scenario = Scenario("", cast, lambda stage: stage.run(steps=100))
    return ScriptedTrial(f"{name} alone", cast, scenario)


@cache
def _story_trials(protocol_name: str, variant: Words) -> list[ScriptedTrial]:
    """Return a trial for each story of the protocol that uses this variant of its rules."""
    trials = []
    for story_name in scenario_files():
        if not story_name.startswith(f"{protocol_name}/"):
            continue
        story = load_scenario(story_name)
        if set(variant_of(protocol_name, story.cast.parameters)) == set(variant):
            trials.append(ScriptedTrial(story.name, _with_all_invariants(story.cast), story))
    return trials


def variant_of(name: str, parameters: Mapping[str, Any]) -> Words:
    """Return the cast parameters that choose among the rules of the protocol `name`. Sizes are not among them."""
    return tuple((word, value) for word, value in cast_words(parameters) if word in descriptor(name).rules)


@cache
def _known_mistakes(protocol_name: str, variant: Words) -> list[_KnownMistake]:
    """Return the protocol's deliberately wrong variants (mutants), each with the trials that refute it.

    `variant` has the parameters that choose the figure's rules. A mutant that needs other rules is skipped.
    """

    def cast_with(parameters: Mapping[str, Any]) -> Cast:
        all_parameters = dict([*cast_words(parameters), *variant])
        return _with_all_invariants(make_cast(protocol_name, all_parameters.items()))

    mistakes = []
    scripts: dict[tuple[str, Words], ScriptedTrial] = {}  # Mistakes with the same script and cast share one trial.
    for mutant in bank(protocol_name):  # all of its wrong variants
        needed_parameters = set(variant_of(protocol_name, mutant.cast))
        if not needed_parameters.issubset(variant):
            continue
        cast = cast_with(mutant.cast)
        script = TextScript(mutant.name, "", cast, beats=read_beats(mutant.script))
        script_trial = ScriptedTrial(mutant.name, cast, Scenario("", cast, script.perform))
        script_trial = scripts.setdefault((mutant.script, cast_words(mutant.cast)), script_trial)

        search = mutant.search
        search_trial = None
        # Skip a search whose claim is of one of these three kinds. An `ExhaustiveTrial` can only check invariants, and
        # goals in quiescent states, where no node can take another step.
        if search and not (search.at_rest or search.reaches or search.eventually):
            # A search may choose another variant of the rules, but an edit is only tried in the figure's own.
            rule_parameters = descriptor(protocol_name).rules
            parameters = {word: value for word, value in search.cast.items() if word not in rule_parameters}
            cast = cast_with({**mutant.cast, **parameters})
            if isinstance(search.invariant, Invariant):
                cast = cast.claiming(search.invariant)
            bound = {**search.bound, "states": 5_000}
            search_trial = ExhaustiveTrial(f"search {mutant.name}", cast, bound, after=search.after or ())
            if search.quiescent:
                cast = replace(cast, eventually=(search.quiescent,))
                search_trial = replace(search_trial, cast=cast, at_the_end=True)
        mistakes.append(_KnownMistake(mutant.rule, script_trial, search_trial))
    return mistakes
