"""Finds protocols and scenarios by name, and makes casts from text. A *cast* is the set of nodes for one run.

A protocol is a package with `messages`, `cast(**parameters)` and `INVARIANTS`. It is found by its name if it belongs to
this package or to another installed one, or as a file of the user's with a function `cast`. A scenario, also called a
story, is a scripted run. It is a file in the protocol's folder `teaching/stories/`.
"""

# Listing the stories needs no kernel.
__lazy_modules__ = [
    "consensus_lab.kernel",
    "consensus_lab.kernel.cast",
    "consensus_lab.kernel.client",
    "consensus_lab.kernel.introspection",
    "consensus_lab.kernel.notation",
    "consensus_lab.plugins.stand_ins",
]

import importlib
import inspect
import os
import re
import sys
import typing
from annotationlib import Format, ForwardRef
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any

from consensus_lab.installation import PROTOCOLS, offered
from consensus_lab.kernel import Cast, Process
from consensus_lab.kernel.cast import PACKAGE_PREFIX, YES_OR_NO, protocol_reference, quoted, unquoted
from consensus_lab.kernel.client import Call
from consensus_lab.kernel.introspection import signature_of
from consensus_lab.kernel.notation import Vocabulary, has_fields, vocabulary
from consensus_lab.language.bad_input import BadInput
from consensus_lab.plugins.descriptor import FILE, FreeBoard, built_in, descriptor, descriptors, is_ours
from consensus_lab.plugins.stand_ins import ALONE, GIVEN, read_given, with_stand_ins
from consensus_lab.user_code.user_files import BadCast, last_of, suggest, whole_number
from consensus_lab.user_code.user_modules import classes_in, load_class, load_module, load_recipe, split_reference

INTERFACES = {
    "replicated-log": "consensus_lab.protocols.replicated_log",
    "atomic-commit": "consensus_lab.protocols.atomic_commit",
    "single-decree": "consensus_lab.protocols.single_decree",
    "key-value-store": "consensus_lab.protocols.replicated_log.teaching.store_cast",
}
"""The modules whose casts run a whole protocol that a user has written, such as a Raft of their own.

Each has a function `plays`, which tells whether a class fits it, and a function `cast`, which takes that class as its
parameter `server`.
"""


def protocols() -> tuple[str, ...]:
    """The names of this package's protocols, in the order of the course. For a single name, `is_ours` is quicker."""
    return tuple(filter(is_ours, built_in()))


def all_protocols() -> tuple[str, ...]:
    """The protocols of the course, and those of other installed packages."""
    return (*protocols(), *offered(PROTOCOLS))


def protocol(name: str) -> Any:
    """The module that has a protocol's function `cast`, by the protocol's name or file. Raises BadInput.

    For ``FILE.py:NAME`` it is no module but an object in that file, which has a method `cast`.
    """
    if name in INTERFACES:
        return importlib.import_module(INTERFACES[name])
    if is_ours(name):
        subject = descriptor(name)
        # The descriptor (protocol.toml) may name the module that has `cast`, and `code` imports it.
        return subject.code(subject.module) if subject.module else importlib.import_module(subject.package)
    is_users_file = ".py" in name
    if is_users_file:
        return _protocol_in_file(unquoted(name))
    module_name = offered(PROTOCOLS).get(name)  # from the entry points of installed packages
    if module_name is None:
        raise BadInput(f"there is no protocol {name!r}; {suggest(name, all_protocols())}")
    return _installed_protocol(name, module_name)


def _installed_protocol(name: str, module_name: str) -> Any:
    """Import the module with the function `cast` of a protocol that another package offers. Raises BadInput.

    `module_name` is the module that the package's entry point names.
    """
    subject = descriptor(name)  # raises BadInput if the descriptor is wrong
    try:
        # The descriptor (protocol.toml) may name another module, which `code` imports.
        module = subject.code(subject.module) if subject.module else importlib.import_module(module_name)
    except (Exception, SystemExit) as error:  # another package may raise anything
        raise BadInput(
            f"the protocol {name!r} is offered by {module_name}, which cannot be imported: {error}"
        ) from None
    if not callable(getattr(module, "cast", None)):
        raise BadInput(f"the protocol {name!r} is offered by {module_name}, which has no function 'cast'")
    return module


def _protocol_in_file(reference: str) -> Any:
    """The module ``FILE.py``, or the object ``FILE.py:NAME``. Raises BadInput unless it has a function `cast`."""
    file, name = split_reference(reference)
    module = load_module(Path(file))
    candidate = getattr(module, name, None) if name else module
    if not callable(getattr(candidate, "cast", None)):
        described = f"{name} in {file}" if name else file
        advice = _how_to_run_a_server(file, classes_in(module))
        raise BadInput(f"{described} is not a protocol: it has no function 'cast' that returns a Cast{advice}")
    return candidate


def _how_to_run_a_server(file: str, classes: dict[str, type]) -> str:
    """A sentence to append to an error if one of a file's classes implements one of the `INTERFACES`, or else ""."""
    for name, cls in reversed(classes.items()):  # A base class comes before the class that is meant to run.
        part = _part_in_interface(cls, []) if issubclass(cls, Process) else None
        if part:
            interface, role = part
            return (
                f". To run its class {name} in a scenario, write 'protocol: {interface}', "
                f"and name the class in the line 'cast:', as in '{role}={Path(file).name}:{name}'"
            )
    return ""


def words_of(played: Cast | str) -> Vocabulary:
    """The classes of messages that a script or a trace may name, by their names. `played` is a cast or a protocol's
    name.
    """
    if isinstance(played, str):
        if is_ours(played):
            return vocabulary(protocol(played).messages)
        module = protocol(played)
        return _messages_in(getattr(module, "messages", module))
    is_from_users_file = bool(played.source)
    if not is_from_users_file and is_ours(played.protocol):
        return vocabulary(protocol(played.protocol).messages)
    # A user's protocol need not have a module `messages`. So we take all messages that the modules of its processes
    # define or import. We also search the modules of the clients' operations, such as Put, which no server may import.
    module_names = [*_modules_of_operations(played), *_modules_of_processes(played)]
    modules = [sys.modules[name] for name in module_names if name in sys.modules]
    return _messages_in(*modules)


def words_on_the_wire(cast: Cast) -> Vocabulary:
    """The classes that real processes of this cast may send or write: `words_of`, and those of inner processes.

    A server may hold a replicated log whose messages have the same names as its own. So such a class is named with its
    module.
    """
    words = dict(words_of(cast))
    has_inner_process = any(
        isinstance(value, Process) for process in cast.processes.values() for value in vars(process).values()
    )
    if not has_inner_process:
        return words
    for module_name in _modules_of_processes(cast):
        if module_name not in sys.modules:
            continue
        for cls in _messages_in(sys.modules[module_name]).values():
            if cls not in words.values():
                words[f"{cls.__module__}.{cls.__name__}"] = cls
    return words


def _modules_of_operations(cast: Cast) -> list[str]:
    operations = [request.operation for _, request in cast.requests if isinstance(request, Call)]
    return sorted({type(operation).__module__ for operation in operations})


def _modules_of_processes(cast: Cast) -> list[str]:
    """The names of the modules that define the classes of a cast's processes, and their base classes."""
    processes = list(cast.processes.values())
    for process in cast.processes.values():
        # A process may hold another one in a field, as a store holds its log.
        processes += [value for value in vars(process).values() if isinstance(value, Process)]
    module_names: set[str] = set()
    for process in processes:
        module_names.update(base.__module__ for base in type(process).__mro__ if issubclass(base, Process))
    return sorted(module_names - {Process.__module__})


def _messages_in(*modules: Any) -> Vocabulary:
    """The classes with fields and the enums in these modules, without processes and the kernel's own classes."""
    words = vocabulary()  # Without a module, this has only Start, Recovered and Disconnected.
    for name, cls in vocabulary(*modules).items():
        is_enum = hasattr(cls, "__members__")
        in_kernel = cls.__module__.startswith(f"{PACKAGE_PREFIX}kernel.")
        is_internal = in_kernel and cls.__module__ != Call.__module__  # scripts name the calls of clients
        if (has_fields(cls) or is_enum) and not issubclass(cls, Process) and not is_internal:
            words[name] = cls
    return words


# -- casts as text ----------------------------------------------------------------------------------------------------


def make_cast(name: str, parameters: Iterable[tuple[str, str]], ready: Mapping[str, Any] | None = None) -> Cast:
    """Make the cast (the nodes of one run) of a protocol from texts such as ``participants=3``. Raises BadCast.

    `ready` has further parameters, which are values already and need no parsing.

    We apply three more parameters here, unless the protocol's function `cast` takes them itself. ``requests=none``
    removes the clients' requests. ``alone=a1`` replaces all nodes but a1 by stand-ins, and ``given`` sets fields of
    that node.
    """
    cast_function = protocol(name).cast
    accepted = signature_of(cast_function).parameters
    pairs = list(parameters)
    # NO_REQUESTS is the pair ("requests", "none"). Make the cast without that parameter, and then remove its requests.
    if NO_REQUESTS in pairs and "requests" not in accepted:
        cast = make_cast(name, [pair for pair in pairs if pair != NO_REQUESTS], ready)
        return replace(cast, requests=(), parameters={**cast.parameters, **dict([NO_REQUESTS])})

    arguments = dict(ready or {})
    stand_in_texts = {}
    for parameter, text in pairs:
        if parameter in (ALONE, GIVEN) and parameter not in accepted:
            stand_in_texts[parameter] = text
            continue
        if parameter not in accepted:
            raise BadCast(f"the cast of {name} takes {', '.join(accepted) or 'no parameters'}; not {parameter!r}")
        if parameter in arguments:
            raise BadCast(f"the cast sets {parameter} twice")
        try:
            arguments[parameter] = _read_value(parameter, text, accepted[parameter].default)
        except BadInput as error:
            raise BadCast(str(error)) from error

    cast = _call_cast_function(name, cast_function, arguments)
    if not stand_in_texts:
        return cast
    try:
        given_fields = read_given(stand_in_texts.get(GIVEN, ""), words_of(cast))
        # If `given` comes without `alone`, this raises an error that says "alone names no node".
        return with_stand_ins(cast, stand_in_texts.get(ALONE, "no node"), given_fields)
    except ValueError as error:
        raise BadCast(f"the cast of {name}: {error}") from None


def _call_cast_function(name: str, cast_function: Callable[..., object], arguments: dict[str, Any]) -> Cast:
    """Call the function `cast` of the protocol `name`, and check that it returns a proper Cast. Raises BadCast."""
    try:
        cast = cast_function(**arguments)
    except (ValueError, TypeError) as error:  # a TypeError comes from a user's class that takes other fields
        hint = "; does each role have @dataclass?" if str(error).startswith("Process.__init__()") else ""
        raise BadCast(f"the cast of {name}: {error}{hint}") from None
    except Exception as error:
        is_of_another_package = not is_ours(name) and name in offered(PROTOCOLS)
        if not is_of_another_package:
            raise
        # A broken package must not stop a command that lists all stories. Such a command skips only BadInput errors.
        raise BadCast(f"the cast of {name}: {type(error).__name__}: {error}") from error
    if not isinstance(cast, Cast):
        raise BadCast(f"the function 'cast' of {name} must return a Cast, not {type(cast).__name__}")
    is_package = ".py" not in name and name not in INTERFACES
    # The cast's name leads to the protocol's descriptor. If there is one (it has a folder), the names must agree.
    if is_package and cast.protocol != name and descriptor(name).folder:
        raise BadCast(f"the function 'cast' of {name} must name its Cast {name!r}, not {cast.protocol!r}")

    # A trace must be able to make the cast again, so we record the arguments that the function has not recorded.
    accepted = signature_of(cast_function).parameters
    unrecorded = {}
    for parameter, value in arguments.items():
        if parameter not in cast.parameters and value != accepted[parameter].default:
            unrecorded[parameter] = value
    if not unrecorded:
        return cast
    return replace(cast, parameters={**cast.parameters, **unrecorded})


def _read_value(parameter: str, text: str, default: object) -> object:
    """Convert the text of a cast's parameter to the type of its default value: "3" becomes 3 if the default is an int.

    A parameter whose default is None takes a class of the user's, written as ``FILE.py:CLASS``.
    """
    if parameter in LOADERS:
        return LOADERS[parameter](text)
    if default is None:
        return _load_process_class(parameter, text)
    if isinstance(default, tuple):
        return tuple(text.split("+")) if text else ()
    if isinstance(default, bool):
        if text not in YES_OR_NO:
            raise BadCast(f"{parameter} must be yes or no, not {text!r}")
        return text == "yes"
    if isinstance(default, float):
        try:
            return float(text)
        except ValueError:
            raise BadCast(f"{parameter} must be a number, not {text[:40]!r}") from None
    has_no_default = default is inspect.Parameter.empty
    if isinstance(default, int) or (has_no_default and text.isdecimal()):
        return whole_number(parameter, text)
    return text


def _load_process_class(parameter: str, reference: str) -> type:
    if ":" not in reference:
        raise BadCast(f"{parameter} takes a class, FILE.py:CLASS, not {reference!r}")
    cls = load_class(reference)
    if not issubclass(cls, Process):
        raise BadCast(f"{reference} is not a process: its class must inherit from one of the protocol's roles")
    return cls


RECIPE = "recipe"
"""The parameter that takes an `async def` function, in the cast of ZooKeeper's clients."""

PART = "part"
"""The parameter for a class that replaces an object inside a node, such as a server's table of watches."""

LOADERS: Mapping[str, Callable[[str], Any]] = {
    RECIPE: load_recipe,
    PART: load_class,
    "caller": load_class,
    "workload": load_class,
}
"""The function that loads the value of each parameter which names code other than a process's class.

`caller` is the program that calls a recipe's methods, and `workload` gives each client a job.
"""

NO_REQUESTS = ("requests", "none")
"""Every cast takes this parameter. With it, clients submit only what a script or a viewer says."""

COUNTED = ("servers", "participants")
"""The parameters of casts that set the number of nodes."""


def settings_of(cast: Cast) -> dict[str, Any]:
    """All parameters of the function that made this cast, with their values. Empty if there is no such function."""
    try:
        cast_function = protocol(protocol_reference(cast)).cast
    except BadInput:
        return {}
    accepted = signature_of(cast_function).parameters
    return {name: cast.parameters.get(name, parameter.default) for name, parameter in accepted.items()}


def recast(cast: Cast, changes: Mapping[str, str | None]) -> Cast:
    """Make a cast again with some parameters changed, such as ``{"servers": "5"}``. Raises BadInput.

    The new value None restores a parameter's default. Unchanged parameters keep their objects, so that a user's class
    need not be loaded from its file again.
    """
    texts: dict[str, str] = {}
    objects: dict[str, Any] = {}
    for parameter, value in cast.parameters.items():
        if parameter in changes:
            continue
        if isinstance(value, str):
            texts[parameter] = value
        else:
            objects[parameter] = value
    for parameter, text in changes.items():
        if isinstance(text, str):
            texts[parameter] = text
    return make_cast(protocol_reference(cast), texts.items(), ready=objects)


def with_nodes(cast: Cast, count: int) -> Cast:
    """The same cast with another number of servers or participants. Raises BadCast if that is impossible."""
    accepted = signature_of(protocol(protocol_reference(cast)).cast).parameters
    for parameter in COUNTED:  # "servers" or "participants"
        if parameter in accepted:
            resized = recast(cast, {parameter: str(count)})
            return replace(resized, invariants=cast.invariants)
    raise BadCast(f"the cast of {cast.protocol} has no number of {' or '.join(COUNTED)}")


def refuse_unrepeatable(cast: Cast) -> None:
    """Raise BadInput if a trace or another process could not make this cast again."""
    for parameter, value in cast.parameters.items():
        is_nested_class = isinstance(value, type) and value.__qualname__ != value.__name__
        if is_nested_class:
            raise BadInput(
                f"{parameter} is {value.__qualname__}, a class that is not at the top level of its file, so a trace "
                "cannot name it: define it outside of any function or class"
            )


# -- scenarios --------------------------------------------------------------------------------------------------------


class NoScenario(BadInput):
    """There is no scenario and no file of this name."""


def scenario_files() -> Mapping[str, Path]:
    """The files of the stories of all protocols by name, in the order of the course."""
    files: dict[str, Path] = {}
    for subject in descriptors():
        files.update(_stories(subject.name, subject.material("stories")))
    return files


@cache
def _stories(name: str, folder: Path | None) -> Mapping[str, Path]:
    """The files in the folder of stories of the protocol `name`, by their names such as ``paxos/duel``."""
    paths = sorted(folder.glob("[0-9]*.*")) if folder else []
    return {f"{name}/{scenario_name(path)}": path for path in paths if path.suffix in (".txt", ".py")}


def scenario_name(path: Path) -> str:
    """``03_vote_times_out.txt`` is called vote-times-out."""
    return re.sub(r"^\d+_", "", path.stem).replace("_", "-")


def scenario_path(name: str) -> Path:
    """The file of a scenario given by its name or by its path. Raises NoScenario, or BadInput for another file."""
    path = Path(name)
    is_script = path.suffix.lower() in (".txt", ".py", ".trace")
    if is_script and os.path.isfile(path):  # Path.is_file raises for a name that is too long
        return path
    subject = descriptor(name.partition("/")[0])
    stories = _stories(subject.name, subject.material("stories"))
    if name in stories:
        return stories[name]
    if name and os.path.isdir(path):
        raise BadInput(f"{name} is a folder: {_advice_on_folder(path)}")
    if name and os.path.exists(path):
        raise BadInput(
            f"{name} is neither a story nor a recorded trace; a scenario file ends in .txt or .py, and a "
            "trace begins with the line 'consensus-lab trace 1'"
        )
    raise NoScenario(f"there is no story {name!r}, nor a file of that name; {_suggest_story(name)}")


def _advice_on_folder(folder: Path) -> str:
    """Suggest which file in a folder to run. We prefer ``NAME/NAME.py``, because `new protocol` creates that file."""
    files = sorted(file for file in folder.glob("*") if file.suffix in (".py", ".txt", ".trace"))
    if not files:
        return "it has no .py or .txt file to run"
    named_like_folder = [file for file in files if file.stem == folder.name]
    example = named_like_folder[0] if named_like_folder else files[0]
    return f"name a file in it, such as {example}"


def _suggest_story(name: str) -> str:
    """Suggest what an unknown name may mean: a story of the protocol that it names, or similar names."""
    protocol_name = name.partition("/")[0]
    names_a_protocol = protocol_name in all_protocols()
    command = f"consensus-lab scenarios {protocol_name}" if names_a_protocol else "consensus-lab scenarios"
    listing = f"'{command}' lists them"
    stories = list(scenario_files())
    for story in stories:
        if story.startswith(f"{name}/"):
            return f"{name} is a protocol with many stories, such as {story}: {listing}"
    if "/" not in name or not names_a_protocol:
        return suggest(name, [*all_protocols(), *stories], listing)
    # We suggest this protocol's stories. We add one of another protocol only if its own name was typed exactly.
    known = [story for story in stories if story.startswith(f"{protocol_name}/") or last_of(story) == last_of(name)]
    if not known:
        return advice_without_stories(protocol_name)
    return suggest(name, known, listing)


def advice_without_stories(name: str) -> str:
    """Say what to do with a protocol that has no stories. Raises BadInput if the protocol cannot be loaded."""
    protocol(name)
    advice = f"{name} has no stories yet; 'consensus-lab run {name}' runs it without one"
    is_installed_package = name in offered(PROTOCOLS)
    if is_installed_package and descriptor(name).folder is None:
        advice += f". Stories are found only if the package has a file {FILE}"
    return advice


# -- the role of a user's class ----------------------------------------------------------------------------------------

Playing = tuple[str, tuple[tuple[str, str], ...]]
"""A protocol, with the parameter that puts a user's class into its cast if there is such a class.

For example: ``("paxos", (("acceptor", "mine.py:Forgetful"),))``.
"""


def protocol_with(reference: str) -> Playing:
    """Interpret the value of the line ``protocol:`` of a story.

    ``mine.py:Forgetful`` may name a class of processes. It then means the protocol that this class extends, with the
    class in its role: ``("paxos", (("acceptor", "mine.py:Forgetful"),))``. Any other text is itself a protocol.
    """
    file, _, name = unquoted(reference).rpartition(":")
    if not file.endswith(".py"):
        return reference, ()
    named = getattr(load_module(Path(file)), name, None)
    # A class that can make a cast is a protocol itself. An ordinary method of that name may just cast a vote.
    makes_cast = isinstance(inspect.getattr_static(named, "cast", None), classmethod | staticmethod)
    if isinstance(named, type) and issubclass(named, Process) and not makes_cast:
        protocol_name, role = part_of(named)
        return protocol_name, ((role, reference),)
    return reference, ()


def part_of(kind: type) -> tuple[str, str]:
    """Find the protocol that can run a user's class, and the parameter of its cast that takes the class.

    For a subclass of the Paxos `Acceptor`, the result is ``("paxos", "acceptor")``. Raises BadInput if there is none.
    """
    files = _files_of_process_classes(kind)
    # The files that define the class or one of its bases, and that have a function `cast` of their own.
    users_protocols = [quoted(file) for module_name, file in files.items() if has_cast(module_name)]
    # The names of the protocols in whose folders one of the class's bases is defined.
    base_protocols = []
    for subject in descriptors():
        if subject.folder and any(subject.folder in Path(file).parents for file in files.values()):
            base_protocols.append(subject.name)

    # Without a cast of its own, the class may still implement a known interface, such as a replicated log.
    if not users_protocols and issubclass(kind, Process):
        part = _part_in_interface(kind, base_protocols)
        if part is not None:
            return part
    # A protocol may borrow a role from another, as `voting` does from Paxos. The one that defines the role comes first.
    defining_first = sorted(protocols(), key=lambda name: name not in base_protocols)
    for name in (*defining_first, *base_protocols, *users_protocols):
        for role, role_class in roles(name):
            if issubclass(kind, role_class):
                return name, role

    role_names = [role_class.__name__ for name in protocols() for _, role_class in roles(name)]
    known = ", ".join(dict.fromkeys(role_names))
    raise BadInput(
        f"{kind.__name__} cannot be run: no protocol uses it. It must be a subclass of one of {known}, or of a class "
        "that the function 'cast' of your own protocol takes, as 'server: type[Server] | None = None'"
    )


def _files_of_process_classes(cls: type) -> dict[str, str]:
    """The files that define a class and its bases below `Process`, by the names of their modules. Empty if unknown."""
    files = {}
    for base in cls.__mro__:
        if issubclass(base, Process) and base is not Process:
            module = sys.modules.get(base.__module__)
            files[base.__module__] = str(getattr(module, "__file__", None) or "")
    return files


def _part_in_interface(cls: type, base_protocols: list[str]) -> tuple[str, str] | None:
    """Find the protocol and the role for a class that implements one of the `INTERFACES`, such as a replicated log.

    The result is None for any other class. `base_protocols` are the protocols that define one of the class's bases.
    """
    for interface in INTERFACES:
        fits_interface = protocol(interface).plays  # a function that tells whether a class implements it
        if not fits_interface(cls):
            continue
        # If the class extends Raft's server, for example, we prefer Raft's own cast, because it has more invariants.
        for name in base_protocols:
            for role, role_class in roles(name):
                if issubclass(cls, role_class) and fits_interface(role_class):
                    return name, role
        return interface, "server"
    return None


def has_cast(module_name: str) -> bool:
    """Whether the loaded module of this name defines a function `cast`, and has not merely imported one."""
    cast_function = getattr(sys.modules.get(module_name), "cast", None)
    return callable(cast_function) and getattr(cast_function, "__module__", None) == module_name


def roles(name: str) -> Iterator[tuple[str, type]]:
    """The parameters of a protocol's cast that take a class, each with the class that it replaces.

    They are read from the annotations: ``acceptor: type[Acceptor] | None`` gives ``("acceptor", Acceptor)``.
    A user's annotation may name something undefined, and then declares no role.
    """
    for parameter, hint in typing.get_type_hints(protocol(name).cast, format=Format.FORWARDREF).items():
        for alternative in typing.get_args(hint):
            if typing.get_origin(alternative) is type:
                role_class = typing.get_args(alternative)[0]
                if not isinstance(role_class, ForwardRef):
                    yield parameter, role_class


def free_boards() -> dict[str, FreeBoard]:
    """All free boards in the order of the course, by their names PROTOCOL or PROTOCOL:KEY."""
    boards = {}
    for subject in descriptors():
        boards[subject.name] = FreeBoard(subject.title or subject.name, subject.cast)
        for key, board in subject.boards.items():
            boards[f"{subject.name}:{key}"] = board
    return boards
