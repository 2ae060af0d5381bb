"""Plays stories and random runs, and reports the first invariant that they violate."""

from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from consensus_lab.check.engine.local_states import RuleRaised
from consensus_lab.check.fuzz import SCHEDULES, Campaign, Failure, menu_of
from consensus_lab.check.wrong_variants.story_files import find_story, script_of
from consensus_lab.kernel import Cast
from consensus_lab.kernel.trace import read_parameters
from consensus_lab.plugins.catalogue import make_cast, words_of
from consensus_lab.scenarios.script import ScriptError, TextScript, read_beats
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim.pickers import Seeded

HERE = Path(__file__).parent
MOST_STEPS = 1000
"""A line `run` of a story stops after so many steps, because without a guard it may never end."""
ABOUT_PROGRESS = ("AC4", "P1")
"""These invariants demand that something happens in a run without faults, so they are not about safety."""

CASTS = {
    "two-phase-commit": ("", "participants=3,unwilling=p1"),
    "three-phase-commit": ("variant=termination,participants=3", "variant=termination,participants=3,unwilling=p1"),
    "paxos": ("nack=yes", "proposers=3,nack=yes"),
    "multi-paxos": ("clients=3,calls=3,snapshot_every=3", "clients=3,calls=2"),
    "raft": ("clients=2,commands=2", "clients=2,commands=2,no_op=no,logs=12+13+1"),
    "election": ("zxids=1.2+1.1+1.3", "servers=5,zxids=1.1+1.2+1.3+1.2+1.9,observers=n5,weights=1+1+0+1+1"),
    "zab": ("writes=5,window=2,tick_time=200", "writes=4,ticking=no"),
}
"""The parameters of the casts that the random runs use."""


class Harm(NamedTuple):
    """A random run in which an invariant is violated or a rule raises an exception."""

    parameters: str
    cast: Cast
    failure: Failure

    @property
    def is_exception(self) -> bool:
        return isinstance(self.failure.error, RuleRaised)


def for_safety(cast: Cast) -> Cast:
    """The same cast, without any demand for progress."""
    invariants = tuple(invariant for invariant in cast.invariants if invariant.name not in ABOUT_PROGRESS)
    return replace(cast, invariants=invariants, eventually=(), service=None)


def random_harm(protocol: str, events: int, first_seed: int = 0) -> Harm | None:
    """Play about so many events in each cast of the protocol, and return the first run that fails."""
    for parameters in CASTS[protocol]:
        cast = for_safety(make_cast(protocol, read_parameters(parameters)))
        # Aimed faults find more, but a protocol that withstands only some faults needs its own choice.
        schedule = None if cast.withstands else replace(SCHEDULES["mixed"], most_events=1500)
        campaign = Campaign(cast, menu_of(cast), schedule=schedule)
        campaign.learns_first = False
        failure = campaign.run(range(first_seed, first_seed + events), events=events)
        if failure:
            return Harm(parameters, cast, failure)
    return None


def violated_in(protocol: str, title: str) -> str | None:
    """Play a story as far as it goes, and name the first invariant that it violates.

    The title is that of a story in this folder, in the protocol's wrong_variants.txt, or in the course.
    """
    stories = HERE / f"{protocol}.txt"
    cast = for_safety(find_story(stories, title).cast)
    beats = tuple(beat for beat in read_beats(script_of(stories, title)) if not beat.text.startswith("expect"))
    stage = Stage(cast, Seeded(1), words_of(protocol))
    stage.most = MOST_STEPS
    with suppress(ScriptError):  # With other rules, a story may come to a step that cannot happen.
        TextScript(title, "", cast, beats=beats).perform(stage)
    return stage.violations[0][1].invariant.name if stage.violations else None
