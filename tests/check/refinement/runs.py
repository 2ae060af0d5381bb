"""The runs that are held against Zab.tla: the stories of the course, walks at random, and every short schedule."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace

from consensus_lab.check.reachable import Explored, reachable
from consensus_lab.check.wrong_variants import Mutant
from consensus_lab.kernel import Address
from consensus_lab.plugins.catalogue import protocol, scenario_files, words_of
from consensus_lab.protocols import zab
from consensus_lab.protocols.zab.messages import Increment, State, WriteRequest
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.scenarios.script import ScriptError, TextScript, read_beats, read_script
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim import Choice, Fire, World, WorldStep
from consensus_lab.sim.chance import unit
from consensus_lab.sim.faults import every_fault
from consensus_lab.sim.moves import Submit
from consensus_lab.sim.pickers import Picker, Seeded, play, steps_of
from consensus_lab.sim.world import Pick
from tests.check.refinement.ensemble import remembering

# -- stories -----------------------------------------------------------------------------------------------------------


def stories() -> dict[str, TextScript]:
    """Every story of ZAB in the course, by its name, except those that the specification cannot describe."""
    texts = {name: path for name, path in scenario_files().items() if name.startswith("zab/")}
    scripts = {
        name: read_script(path.read_text("utf-8"), name) for name, path in texts.items() if path.suffix == ".txt"
    }
    return {name: script for name, script in scripts.items() if _is_specified(script)}


def _is_specified(script: TextScript) -> bool:
    """The specification knows neither a server with a wrong rule, nor servers that join or leave."""
    parameters = script.cast.parameters
    return "peer" not in parameters and parameters.get("application") != "members"


def story_of(mutant: Mutant) -> TextScript:
    """The story in which a mutant shows, with it in the reference's place."""
    cast = protocol("zab").cast(**{mutant.role: mutant.kind}, **mutant.cast)
    return TextScript(mutant.name, mutant.wrong, cast, beats=read_beats(mutant.script))


def played(script: TextScript, *, to_the_end: bool = True) -> Stage:
    """Played with everybody remembering, and without its expectations, which are another test's affair.

    A mutant may stray from its story: of that it is played as far as it goes, unless it must go to its end.
    """
    picker = Seeded(script.seed, script.conditions)
    stage = Stage(remembering(script.cast), picker if to_the_end else Briefly(picker), words_of("zab"))
    beats = tuple(beat for beat in script.beats if not beat.text.startswith("expect"))
    try:
        replace(script, beats=beats).perform(stage)
    except ScriptError:
        if to_the_end:
            raise
    return stage


@dataclass(frozen=True)
class Briefly:
    """Picks like another, and then no more: some mutants never come to rest."""

    picker: Picker
    steps: int = 400

    def pick(self, world: World) -> Pick | None:
        return self.picker.pick(world) if world.steps < self.steps else None


# -- at random ---------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Wanderer:
    """Picks anything that may happen: messages and disks often, timers and requests seldom, a fault now and then."""

    seed: int
    faults: float = 0.03
    patience: int = 100  # how many times more often than a timer

    def pick(self, world: World) -> Pick:
        moves = [move for move in world.moves() for _ in range(self.weight(move))]
        moves += [mending for mending in every_fault(world, ("recover",)) for _ in range(3)]
        strikes = not moves or unit(self.seed, "fault", world.steps) < self.faults
        possible = list(every_fault(world, ("crash", "reset"))) if strikes else []
        possible = possible or moves
        return Pick(possible[int(unit(self.seed, "which", world.steps) * len(possible))])

    def weight(self, move: Choice) -> int:
        return 1 if isinstance(move, Fire | Submit) else self.patience


def ensemble(writes: int = 0) -> World:
    """Three servers that are switched on for the first time, and clients that wish so many times."""
    return World.of(remembering(zab.cast(3, writes=writes, ticking=False)))


def walk(start: World, seed: int, steps: int) -> Iterator[WorldStep]:
    """Somewhere."""
    return steps_of(start, Wanderer(seed), steps=steps)


# -- every schedule ----------------------------------------------------------------------------------------------------


def from_discovery() -> Explored:
    """Three servers with empty disks that have just elected n3: every way in which they become an ensemble."""
    return reachable(calm(until=leads))


def from_broadcast(*wishes: Address) -> Explored:
    """The same ensemble at rest: every way in which requests made at these servers are served."""
    start = calm(until=lambda world: leads(world) and world.at_rest)
    requests = ((to, WriteRequest(session, 1, Increment(1))) for session, to in enumerate(wishes, start=1))
    return reachable(replace(start, requests=tuple(requests)))


def calm(until: Callable[[World], bool]) -> World:
    """What the ensemble comes to when nothing goes wrong."""
    return play(ensemble(), Seeded(1), until=until)[-1].world


def leads(world: World) -> bool:
    """Whether n3 is elected: of servers that have the same the greatest is."""
    leader = world.processes["n3"]
    return isinstance(leader, Peer) and leader.state is State.LEADING
