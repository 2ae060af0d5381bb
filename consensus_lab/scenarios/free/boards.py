"""The free boards, with their numbers of nodes and their variants.

A *free board* is a cast (a set of nodes) without a script, on which the viewer chooses what happens.
"""

import re
from collections import Counter
from collections.abc import Collection
from typing import NamedTuple

from consensus_lab.kernel import Cast
from consensus_lab.kernel.cast import cast_words
from consensus_lab.kernel.trace import read_parameters
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr, translated
from consensus_lab.plugins.catalogue import RECIPE, make_cast, recast, settings_of
from consensus_lab.plugins.catalogue import free_boards as free_boards
from consensus_lab.plugins.descriptor import descriptor, descriptor_of
from consensus_lab.scenarios.free.offered import MOST, experiments_of
from consensus_lab.scenarios.scenario import Scenario
from consensus_lab.scenarios.targets import Parameters, protocol_and_role, with_defaults
from consensus_lab.user_code.user_files import suggest

COUNTED = ("servers", "participants", "acceptors", "nodes", "replicas", "clients")
"""The parameters that can give the number of nodes. If a cast has several of them, a viewer changes the first."""
OF_ONE_SIZE = ("unwilling",)
"""The parameters that suit only one number of nodes, because they name nodes. They are dropped when it changes.

A protocol's descriptor can list more under `of_one_size`.
"""
OF_ONE_RUN = ("requests", "alone", "given")
"""The parameters that set up one particular run. They are dropped when its cast becomes a free board.

A protocol's descriptor can list more under `of_one_run`.
"""


class Size(NamedTuple):
    """The parameter that counts the nodes of a cast, its value, and its limits, which the site offers, too."""

    word: str  # the name of the parameter
    # The number of nodes. This field hides the method `tuple.count`, to which mypy objects.
    count: int  # type: ignore[assignment]
    least: int = 1
    most: int = MOST


def size_of(cast: Cast) -> Size | None:
    """The number of nodes that a viewer may change in this cast. None if its nodes are always the same."""
    settings = settings_of(cast)
    for parameter in COUNTED:  # "servers", "participants" and so on
        count = settings.get(parameter)
        if type(count) is int and count != 0:
            return None if descriptor_of(cast).fixed_size else Size(parameter, count)
    return None


def is_free(target: str) -> bool:
    """Whether this names a free board, which is a cast without a script, and not a story or a trace.

    Raises BadInput for ``PROTOCOL:KEY`` if the protocol has further boards, but none with that key.
    """
    boards = free_boards()
    if target in boards:
        return True
    if ":" in target:
        protocol_name = target.partition(":")[0]
        alternatives = [name for name in boards if name.startswith(f"{protocol_name}:")]
        if alternatives:
            raise BadInput(f"there is no free board {target!r}; the boards are {', '.join(alternatives)}")
    return protocol_and_role(target) is not None


def free_board(target: str, nodes: int | None = None, parameters: Parameters = ()) -> Scenario:
    """Open one of the `free_boards`, or a board for a user's protocol, class or recipe. Raises BadInput.

    `nodes` and `parameters` override the board's usual number of nodes and its usual parameters.
    """
    overrides = dict(parameters)
    protocol_name, usual = _protocol_and_parameters(target, overrides)
    if nodes is not None:
        usual_cast = make_cast(protocol_name, usual.items())
        overrides |= _parameter_for_size(usual_cast, nodes)
    cast = make_cast(protocol_name, (usual | overrides).items())
    return without_script(_with_implied(cast, overrides))


def _with_implied(cast: Cast, chosen: Collection[str]) -> Cast:
    """Add the settings that the descriptor's `implies` names for the parameters which the viewer has switched on.

    `chosen` has the parameters that the viewer has set. Their values stay as they are.
    """
    implied: dict[str, str] = {}
    for parameter, settings in descriptor_of(cast).implies.items():
        is_switched_on = parameter in cast.parameters  # these are the parameters that differ from their defaults
        if parameter in chosen and is_switched_on:
            implied.update(read_parameters(settings))
    changes = {name: value for name, value in implied.items() if name not in chosen}
    return recast(cast, changes) if changes else cast


def _protocol_and_parameters(target: str, overrides: dict[str, str]) -> tuple[str, dict[str, str]]:
    """The protocol of the free board that a target names, and the usual parameters of its cast."""
    boards = free_boards()
    protocol_name = target.partition(":")[0]
    if target in boards and descriptor(protocol_name).folder:  # only a protocol with a protocol.toml has a folder
        return protocol_name, dict(read_parameters(boards[target].cast))

    # For a user's class, the role is the parameter that puts it into the cast, such as acceptor=mine.py:Forgetful.
    protocol_with_role = protocol_and_role(target)
    if protocol_with_role is None:
        raise BadInput(f"there is no free board {target!r}; {suggest(target, tuple(boards))}")
    protocol_name, role = protocol_with_role
    parameters = list(with_defaults(protocol_name, role))
    # Some casts cannot be made without a parameter from the user, such as a store without its log.
    cast = make_cast(protocol_name, (dict(parameters) | overrides).items())
    if cast.source:  # it comes from a user's file, and a descriptor beside that file may give more parameters
        parameters += read_parameters(descriptor_of(cast).cast)
    return protocol_name, dict(parameters)


def anew(cast: Cast, nodes: int | None = None, parameters: Parameters = (), *, implying: bool = True) -> Scenario:
    """Start a free board, which has no script, with the protocol, the variant and the classes of this cast.

    `nodes` and `parameters` change the cast. Parameters that suited only the old run are reset. Raises BadInput.
    Without `implying`, no parameter brings other settings with it, as in a link of a release before 0.6.0.
    """
    size = size_of(cast)
    subject = descriptor_of(cast)
    parameters_to_reset: list[str] = []
    # In a user's file without a descriptor, a parameter could mean anything. So all of its parameters are kept.
    is_undescribed_users_file = bool(cast.source) and not subject.folder
    if not is_undescribed_users_file:
        parameters_to_reset += [*OF_ONE_RUN, *subject.of_one_run]
        is_resized = size is not None and nodes is not None and nodes != size.count
        if is_resized:
            parameters_to_reset += [*OF_ONE_SIZE, *subject.of_one_size]

    changes: dict[str, str | None] = dict.fromkeys(parameters_to_reset, None)  # None restores the default
    changes.update(parameters)
    if nodes is not None:
        changes.update(_parameter_for_size(cast, nodes))
    new_cast = recast(cast, changes)
    if implying:
        new_cast = _with_implied(new_cast, dict(parameters))
    return without_script(new_cast)


def variants(cast: Cast) -> list[str]:
    """The other settings that are worth a try with this cast, each as ``parameter=value``."""
    offered = experiments_of(cast).settings(cast)
    current = dict(cast_words(settings_of(cast)))
    settings = []
    for parameter, values in offered.items():
        if parameter in current:
            settings += [f"{parameter}={value}" for value in values if value != current[parameter]]
    return settings


def titles_of_values(cast: Cast, parameter: str) -> dict[str, str]:
    """The title of the variant that each value of a parameter would give this cast, without what it assumes.

    A value is left out if no title depends on it, as with a number of proposers.
    """
    if not title_of_variant(cast):
        return {}
    current = dict(cast_words(settings_of(cast)))
    titles: dict[str, str] = {}
    for required, title in descriptor_of(cast).variant_titles.items():
        settings = dict(read_parameters(required))
        value = settings.pop(parameter, None)
        if value is not None and settings.items() <= current.items():
            titles.setdefault(value, translated(title))
    names = {value: re.split("[:：]", title)[0] for value, title in titles.items()}
    # Several variants may be called "Raft, broken". Only their whole titles tell them apart.
    counts = Counter(names.values())
    return {value: name if counts[name] == 1 else titles[value] for value, name in names.items()}


def _parameter_for_size(cast: Cast, nodes: int) -> dict[str, str]:
    """The parameter that gives a cast this number of nodes, such as ``{"servers": "5"}``. Raises BadInput."""
    size = size_of(cast)
    if size is None:
        raise BadInput(tr("This board always has the same nodes: {nodes}.", nodes=", ".join(cast.addresses)))
    if not size.least <= nodes <= size.most:
        raise _beyond_the_limit(size.word, nodes)
    return {size.word: str(nodes)}


def without_script(cast: Cast) -> Scenario:
    """Wrap a cast in a scenario that takes no steps, so that the viewer can choose them.

    Raises BadInput if a protocol of ours has too many nodes to draw.
    """
    for parameter, count in settings_of(cast).items():
        counts_nodes = parameter in (*COUNTED, "proposers", "learners")
        is_our_protocol = not cast.source  # `source` is the user's file that defines a cast
        if counts_nodes and is_our_protocol and isinstance(count, int) and count > MOST:
            raise _beyond_the_limit(parameter, count)
    title = title_of_variant(cast) or _title_of_board(cast) or cast.protocol
    return Scenario(title, cast, script=lambda stage: None, name=cast.protocol)


def _title_of_board(cast: Cast) -> str:
    """The title of the descriptor's board that has this cast, or else the protocol's title. It may be empty."""
    subject = descriptor_of(cast)
    parameters = dict(cast_words(cast.parameters))
    # A cast that runs a ZooKeeper recipe gets a title only from a board with the same recipe.
    title = "" if RECIPE in parameters else subject.title
    for board in subject.boards.values():
        board_parameters = dict(read_parameters(board.cast))
        # A board that runs a ZooKeeper recipe, such as a lock, keeps its title even if the other parameters differ.
        has_same_recipe = RECIPE in board_parameters and board_parameters[RECIPE] == parameters.get(RECIPE)
        if board_parameters == parameters or has_same_recipe:
            title = board.title
    return title


def title_of_variant(cast: Cast) -> str:
    """The title that the descriptor's `variant_titles` give to a cast with these parameters. Empty if none matches."""
    has_class_or_recipe = any(callable(value) for value in cast.parameters.values())
    if has_class_or_recipe:
        return ""  # such a title describes our own rules, and may be false for the code that replaces them
    settings = set(cast_words(settings_of(cast)))
    for required, title in descriptor_of(cast).variant_titles.items():
        if settings.issuperset(read_parameters(required)):
            return title
    return ""


def _beyond_the_limit(parameter: str, count: int) -> BadInput:
    return BadInput(tr("On a board, {word} can be 1 to {most}, not {n}.", word=parameter, most=MOST, n=count))
