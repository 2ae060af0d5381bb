"""Finds what a user names, on the command line or in a file. Every command takes the same forms:

    paxos                       a protocol by its name
    raft.py                     a file with a protocol: a function `cast`
    raft.py:Forgetful           a class that replaces one of the library in its protocol
    locks.py:Lock               any object with a method `cast`, which returns a Cast
    locks.py:hold               a recipe, `async def hold(zk)`, that ZooKeeper's clients run
    paxos/duel, my_story.txt    a scenario, by its name or its file
    refuted.trace               a recorded trace

`cast_of` returns the nodes, and `scenario_of` a run that can be shown.
"""

import os
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from types import ModuleType

from consensus_lab.installation import PROTOCOLS, offered
from consensus_lab.kernel import Cast, Process
from consensus_lab.kernel.cast import quoted
from consensus_lab.kernel.trace import SECOND
from consensus_lab.language.bad_input import BadInput
from consensus_lab.plugins.catalogue import (
    INTERFACES,
    RECIPE,
    NoScenario,
    Playing,
    all_protocols,
    make_cast,
    part_of,
    protocol,
    protocols,
    scenario_path,
)
from consensus_lab.plugins.descriptor import first_with, is_ours
from consensus_lab.scenarios.progress import open_goals
from consensus_lab.scenarios.replay import is_trace, recorded_scenario
from consensus_lab.scenarios.scenario import Scenario, load_scenario, scenarios_in
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim import Fire, World, WorldTrace
from consensus_lab.sim.pickers import Picker
from consensus_lab.user_code.user_modules import classes_in, is_recipe, load_module, recipes_in, split_reference

Parameters = Iterable[tuple[str, str]]
"""The parameters of a cast as a user writes them, such as ``[("servers", "5")]``."""


def cast_of(target: str, parameters: Parameters = (), *, search: bool = False) -> Cast:
    """The cast (the set of nodes) of anything that a user may name. Raises BadInput if there is none.

    A protocol's module may define two lists of default parameters, which `parameters` override. `LOAD` gives its
    clients some requests to make. `SEARCH` is used only with `search`, and leaves out what only a run with faults
    needs.
    """
    given = tuple(parameters)
    playing = protocol_and_role(target)  # None for a scenario or a trace
    if playing:
        name, users_class = playing
        return make_cast(name, with_defaults(name, (*given, *users_class), search=search))
    if given:
        raise BadInput(
            f"{target} has its own cast; parameters are for {', '.join(protocols())}, FILE.py or FILE.py:CLASS"
        )
    try:
        return scenario_of(target).cast
    except NoScenario as error:
        raise BadInput(f"{error} (protocols are {', '.join(all_protocols())})") from None


def scenario_of(target: str) -> Scenario:
    """A run of anything that a user may name: a scenario, a trace, or a protocol without a script and without faults.

    Raises BadInput. A protocol of the course has many scenarios, so one of them must be named.
    """
    # The bare name of a protocol of the course is not run. It reaches `load_scenario` below, which refuses it.
    playing = None if is_ours(target) else protocol_and_role(target)
    if playing:
        name, users_class = playing
        return free_run(target, make_cast(name, with_defaults(name, users_class)))
    if is_trace(target):
        return recorded_scenario(Path(target))
    return load_scenario(target)


def steps_of_target(target: str) -> tuple[Cast, WorldTrace, str | None]:
    """The cast of a scenario or a trace, its steps, and the reason if it could not be followed to its end.

    Raises BadInput if it is neither.
    """
    performance = scenario_of(target).perform()
    return performance.scenario.cast, performance.trace, performance.failure


def refuse_unknown(target: str) -> None:
    """Raise BadInput unless `scenario_of` can make a run of this target.

    A bare name such as "paxos" is refused, because the user must choose one of that protocol's stories.
    """
    is_protocol_of_course = is_ours(target)
    if not is_protocol_of_course and (protocol_and_role(target) is not None or is_trace(target)):
        return
    file, _ = split_reference(target)
    scenario_path(file)  # raises if there is no such story


# -- protocols and the classes that play in them ----------------------------------------------------------------------


def protocol_and_role(target: str) -> Playing | None:
    """Find the protocol that a target names. Returns None if the target is a scenario or a trace.

    For a user's class, the result includes its role: ``("paxos", (("acceptor", "mine.py:Forgetful"),))``. Raises
    BadInput for a class that no protocol uses, and for a file that does not run.
    """
    # It is slow to ask the installed packages, so we do that only if the target is neither a story nor a file.
    is_plain_name = "/" not in target and "." not in target
    if is_ours(target) or target in INTERFACES or (is_plain_name and target in offered(PROTOCOLS)):
        return target, ()  # a protocol, without any class of the user's
    if ".py:" in target:
        return _named_in_file(target)
    if target.endswith(".py") and os.path.isfile(target):
        return _in_file(target)
    return None


def _named_in_file(target: str) -> Playing | None:
    """Interpret ``FILE.py:NAME``, which is a scenario, a class of a process, a protocol, or a recipe.

    Return the protocol's name, and the cast parameters that put the user's code into it. For a scenario, return None.
    `quoted` escapes the characters of a path that a parameter may not contain.
    """
    file, name = split_reference(target)
    module = load_module(Path(file))
    named = getattr(module, name, None)
    if isinstance(named, Scenario):
        return None
    if isinstance(named, type) and issubclass(named, Process):
        protocol_name, role = part_of(named)
        return protocol_name, ((role, quoted(target)),)
    if callable(getattr(named, "cast", None)):
        return quoted(target), ()
    if is_recipe(named):
        subject = first_with(lambda subject: subject.recipes, "clients that run recipes")
        return subject.name, ((RECIPE, quoted(target)),)
    if isinstance(named, type):
        raise BadInput(f"{name} cannot be run: it is not a Process, and has no method 'cast'")

    sentence = f"{file} has no class {name!r}; it has {', '.join(classes_in(module)) or 'none'}"
    recipes = recipes_in(module)
    if recipes:
        sentence += f"; its recipes are {', '.join(recipes)}"
    raise BadInput(sentence)


def _in_file(target: str) -> Playing | None:
    """Interpret ``FILE.py``. It means its scenario, or else its protocol, or else its only class that has a role."""
    module = load_module(Path(target))
    if scenarios_in(module):
        return None
    defines_cast = callable(getattr(module, "cast", None)) and module.cast.__module__ == module.__name__
    if defines_cast:
        return quoted(target), ()
    class_names = list(classes_that_play(module))
    if len(class_names) == 1:
        return _named_in_file(f"{target}:{class_names[0]}")
    if class_names:
        raise BadInput(f"{target} has several classes that play: name one, such as {target}:{class_names[0]}")
    return None


def classes_that_play(module: ModuleType) -> Iterator[str]:
    """The names of the classes that a module defines and that have a role in a protocol."""
    for name, cls in classes_in(module).items():
        with suppress(BadInput):
            part_of(cls)  # raises for a class without a role
            yield name


def with_defaults(name: str, parameters: Parameters, *, search: bool = False) -> Iterator[tuple[str, str]]:
    """Yield the given parameters of a protocol's cast, and then the defaults for those that are not given.

    The protocol's module may list defaults in `LOAD`, and further defaults for the model checker in `SEARCH`.
    """
    module = protocol(name)
    defaults = list(getattr(module, "LOAD", ()))
    if search:
        defaults += getattr(module, "SEARCH", ())
    given = tuple(parameters)
    given_names = {parameter for parameter, _ in given}
    yield from given
    for parameter, text in defaults:
        if parameter not in given_names:
            yield parameter, text


# -- a run without a script --------------------------------------------------------------------------------------------
# It has no faults, and goes on until there is nothing left to decide. It shows any cast at work.

MOST_STEPS = 200
"""The run ends after this many steps even if nothing was decided: some protocols go on for ever."""
MOMENT = SECOND // 2
"""If the next step is at least this far away, which is half a second of virtual time, the run counts as finished."""


def free_run(name: str, cast: Cast) -> Scenario:
    """The scenario in which this cast runs by itself."""
    return Scenario(f"{cast.protocol} without faults", cast, script=_run_until_finished, name=name)


def _run_until_finished(stage: Stage) -> None:
    while not is_finished(stage.world, stage.picker) and stage.picker.pick(stage.world) is not None:
        if len(stage.steps) >= MOST_STEPS:
            stage.cut_short()
            return
        stage.run(steps=1)
    _say_what_is_unfinished(stage)


def _say_what_is_unfinished(stage: Stage) -> None:
    """Narrate the end of a run that has missed a goal, or that stops with a timer running although nobody has decided.

    The result lists only invariants, so such a run would otherwise look like a success, or like a stuck protocol.
    """
    world = stage.world
    for goal in open_goals(world):
        stage.ends_without(goal.name)
    if world.cast.eventually or world.decisions:
        return
    pick = stage.picker.pick(world)
    if pick is not None and isinstance(pick.choice, Fire):
        stage.stops_before(pick.choice.node, timer=type(pick.choice.timer).__name__)


def is_finished(world: World, picker: Picker, *, in_real_time: bool = False) -> bool:
    """Whether a run without faults has done its work. It may never end by itself, because heartbeats go on.

    No message, write or request may be pending. A protocol with goals must then have reached them, however long it
    has to wait for a timer. Unless it is a service with requests, we also require that no step is due in the next half
    second. A run that will be repeated `in_real_time` waits only for the goals of a service, because another
    protocol's timer may take hours.
    """
    cast = world.cast
    if not world.at_rest:
        return False
    if cast.service and cast.requests and cast.eventually:
        return not open_goals(world)
    if not in_real_time and open_goals(world):
        return False
    if not cast.requests:
        # An election has no requests, and it pauses before its end. So it is finished only when all nodes have decided.
        deciders = {decision.node for decision in world.decisions}
        if not deciders.issuperset(world.machines):
            return False
    pick = picker.pick(world)
    if pick is None:
        return True
    next_step_at = pick.at or world.now  # in microseconds; a step without a time is taken right away
    return next_step_at >= world.now + MOMENT  # that is half a second
