"""What a viewer can ask of a run besides the requests of its cast. The screen and the site offer the same."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

from consensus_lab.kernel import Address
from consensus_lab.kernel.notation import means
from consensus_lab.kernel.trace import header_for, write_parameters
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.catalogue import NO_REQUESTS, settings_of
from consensus_lab.scenarios.descriptor import descriptor, descriptor_of
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.scenarios.script import TextScript
from consensus_lab.sim import Impossible, Submit, World, WorldStep
from consensus_lab.sim.pickers import Picker, Seeded
from consensus_lab.sim.reading import BadChoice, read_choice
from consensus_lab.sim.trace_files import portable

MOST_REQUESTS = 4
"""Of the story's own requests, for each node."""


def requests_for(world: World, story: Sequence[WorldStep], taken: Sequence[WorldStep], words: Any) -> list[Submit]:
    """Node by node: the story's requests that are not among the steps taken, and then fresh ones."""
    made = [step.choice for step in taken if isinstance(step.choice, Submit)]
    scripted = [step.choice for step in story if isinstance(step.choice, Submit)]
    left = list(scripted)
    for each in made:
        if each in left:
            left.remove(each)
    numbered = [each.request for each in (*scripted, *made) if {"cxid", "operation"} <= set(dir(each.request))]
    found: list[Submit] = []
    for address in world.processes:
        own = [each for each in left if each.to == address][:MOST_REQUESTS]
        if numbered:  # one more write for ZAB, of the story's kind, under a number that no other has
            fresh = replace(numbered[0], cxid=max(each.cxid for each in numbered) + 1)
            found += own or [Submit(address, fresh)]
        else:
            found += [*own, *_fresh(world, address, len(made) + 1, words)]
    return list(dict.fromkeys(found))


def _fresh(world: World, address: Address, number: int, words: Any) -> Iterator[Submit]:
    """Those that the descriptor always offers. `number` counts the run's requests."""
    process = world.processes[address]
    always = descriptor_of(world.cast).requests or descriptor(world.cast.protocol).requests
    if getattr(process, "recipe", None) is not None:
        return  # its recipe makes its calls
    for text in always.get(process.role or address) or always.get("any", ()):
        with suppress(BadChoice, Impossible):  # the node is paused, or a user's cast has other messages
            choice = read_choice(f"submit {address} {text.replace('{number}', str(number))}", world, words)
            if isinstance(choice, Submit):
                yield choice


def picker_after(performance: Performance) -> Picker:
    """The picker of a story's branches. If the script names requests, it leaves out the other ones of the cast.

    But a node for which it names none keeps those that it gets in the story, as the rivals in a storm do.
    """
    scenario = performance.scenario
    script, picker = getattr(scenario.script, "__self__", None), scenario.picker()
    lines = [beat.text.split(maxsplit=2) for beat in script.beats] if isinstance(script, TextScript) else []
    named = [(*line[1:], "")[:2] for line in lines if line[:1] == ["submit"]]
    if named and isinstance(picker, Seeded):
        picker.unasked = tuple(
            (to, request)
            for to, request in scenario.cast.requests
            if any(to == node for node, _ in named) or (to, request) in performance.end.requests
            if not any(to == node and (not text or means(text, request)) for node, text in named)
        )
    return picker


def note_on_defaults(performance: Performance) -> str:
    """For a user's text scenario whose `run` has submitted requests that no line of it names. Else empty."""
    scenario = performance.scenario
    script, cast = getattr(scenario.script, "__self__", None), scenario.cast
    if not isinstance(script, TextScript) or scenario.path is None:
        return ""
    if scenario.path.parent.parent == descriptor_of(cast).folder:
        return ""
    made = [step.choice for step in performance.trace if isinstance(step.choice, Submit)]
    unasked = [each for each in made if (each.to, each.request) in cast.requests]
    for verb, to, request, *_ in ((*beat.text.split(maxsplit=2), "", "") for beat in script.beats):
        if written := [each for each in unasked if (verb, to) == ("submit", each.to) and means(request, each.request)]:
            unasked.remove(written[0])
    if not unasked or NO_REQUESTS[0] in settings_of(cast):
        return ""
    words = (*portable(header_for(cast), scenario.path.absolute().parent).cast, NO_REQUESTS)
    return tr(
        "The cast has added requests of its own, such as '{request}'. This line in the head turns them off: {line}",
        request=unasked[0],
        line=f"cast: {write_parameters(words)}",
    )
