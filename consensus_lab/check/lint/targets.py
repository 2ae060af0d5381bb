"""Runs the lint on any target: reads the source, runs the classes, and compares two interpreters.

First the source is read without running it. Then each class that plays a role in a protocol is run in this interpreter.
Last it is run in two new interpreters, which iterate over sets in different orders, and their steps are compared.
"""

import ast
import inspect
import json
import os
import subprocess
import sys
import warnings
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from pathlib import Path
from types import ModuleType

from consensus_lab.check.lint.processes import lint_source
from consensus_lab.check.lint.recipes import lint_recipes
from consensus_lab.check.lint.source import Finding, Source, is_not_awaited, sorted_findings
from consensus_lab.check.lint.trial import TrialStep, differences, try_out
from consensus_lab.installation import python_command
from consensus_lab.kernel import Cast, Process
from consensus_lab.kernel.cast import PACKAGE_PREFIX, quoted
from consensus_lab.kernel.trace import write_parameters
from consensus_lab.language.bad_input import BadInput
from consensus_lab.plugins.catalogue import has_cast, part_of
from consensus_lab.plugins.descriptor import PACKAGE, is_ours
from consensus_lab.scenarios.scenario import scenarios_in
from consensus_lab.scenarios.targets import cast_of, classes_that_play
from consensus_lab.user_code.time_limit import rule_limit
from consensus_lab.user_code.user_files import read_text
from consensus_lab.user_code.user_modules import classes_in, line_of, load_module

PATIENCE = 60.0  # seconds for the run in another interpreter
HASH_SEEDS = ("1", "2")  # With these, two interpreters iterate over a set of texts in different orders.
SECOND_INTERPRETER = "consensus_lab.check.lint.second_interpreter"

Parameters = tuple[tuple[str, str], ...]


def lint(
    target: str, parameters: Parameters = (), on_progress: Callable[[str, int, int], None] | None = None
) -> list[Finding]:
    """Return all findings for a target: a protocol, a file, a class, a scenario or a trace. Raises BadInput.

    The source is read first. Then each class that can run is tried out in simulated runs, once in this interpreter and
    once for each hash seed. Before each such trial, `on_progress` gets its target, and how many of all trials are done.
    """
    findings = read_only(target)  # what the source text shows, without running it
    runnables = list(playable(target))
    trials_of_each = 1 + len(HASH_SEEDS)

    def announce(index: int, trial_number: int) -> None:
        if on_progress:
            on_progress(runnables[index], index * trials_of_each + trial_number, len(runnables) * trials_of_each)

    for index, runnable in enumerate(runnables):
        announce(index, 0)
        with rule_limit():  # stops a rule that runs for too long
            trial = try_out(cast_of(runnable, parameters))
        findings += trial.findings
        # Two interpreters with different hash seeds reveal a dependence on the order of a set. That comparison says
        # nothing if the class already gives different results within this interpreter.
        if trial.repeats:  # each step had the same result when it was taken twice
            steps_by_seed = []
            for trial_number, seed in enumerate(HASH_SEEDS, 1):
                announce(index, trial_number)
                steps_by_seed.append(trial_elsewhere(runnable, parameters, seed))
            findings += differences(*steps_by_seed)
    return sorted_findings(findings)


def untried(target: str, parameters: Parameters = ()) -> list[str]:
    """Return the names of the process classes in a file that the lint could only read, because nothing runs them."""
    if not target.endswith(".py") or not os.path.isfile(target):
        return []
    module = load_module(Path(target))
    tried: set[str] = set()
    for runnable in playable(target):
        used_classes = _classes_in_cast(cast_of(runnable, parameters))
        tried.update(used.__qualname__ for used in used_classes if used.__module__ == module.__name__)
    tried.update(classes_that_play(module))  # the classes that can take a role in some protocol
    process_names = [name for name, cls in classes_in(module).items() if issubclass(cls, Process)]
    return [name for name in process_names if name not in tried]


def _classes_in_cast(cast: Cast) -> set[type]:
    """The classes of the cast's processes, with all their base classes."""
    return {base for process in cast.processes.values() for base in type(process).__mro__}


def read_only(target: str) -> list[Finding]:
    """The findings in the source text, without running it. Raises BadInput if it cannot be read."""
    if ".py:" in target:  # FILE.py:NAME
        file, _, name = target.rpartition(":")
    else:
        file, name = target, ""
    if not file.endswith(".py"):  # a protocol, a scenario or a trace: read the files of its classes
        return _lint_files(files_of(cast_of(target)))
    # Without a name, the whole file is read.
    return lint_file(Path(file), name) if name else lint_file(Path(file))


def _lint_files(files: Iterable[Path]) -> list[Finding]:
    return sorted_findings(finding for file in files for finding in lint_file(file))


def lint_file(path: Path, *names: str) -> list[Finding]:
    """Return the findings in the classes and recipes (clients' coroutines) with these names, or in the whole file.

    The code that they import from the user's other files is checked, too. Raises BadInput if a file is not Python.
    """
    source = read_source(path)
    recipes = [name for name in names if name in source.recipes] if names else list(source.recipes)
    classes = [name for name in names if name not in recipes]
    for name in classes:
        if name not in source.classes:
            raise BadInput(f"{path} has no class {name}; it has {', '.join(source.classes) or 'none'}")
    findings = lint_recipes(source, *recipes) if recipes else []
    _silence_warnings_about(findings)
    if names and not classes:  # Only recipes were asked for.
        return findings
    return sorted_findings(findings + _lint_with_imports(source, *classes))


def read_source(path: Path) -> Source:
    """Read a file, and note the module-level variables of the user's files that it imports. Raises BadInput.

    All nodes share such a variable, so the lint must know them to report a rule that changes one.
    """
    try:
        source = Source(str(path), read_text(path))
        neighbors = {module: Source(str(file), read_text(file)) for module, file in files_beside(source).items()}
        shared: set[str] = set()
        for module, neighbor in neighbors.items():
            shared.update(f"{module}.{variable}" for variable in neighbor.variables)
        return replace(source, shared=frozenset(shared))
    except SyntaxError as error:
        file = Path(error.filename or path)
        raise BadInput(f"{file}{line_of(error, file)}: SyntaxError: {error.msg}") from None


def files_beside(source: Source) -> dict[str, Path]:
    """The user's files that this one imports, by the name of the module."""
    folder = Path(source.file).parent
    top_level_modules = {full_name.partition(".")[0] for full_name in source.imported.values()}
    files = {}
    for module in sorted(top_level_modules - sys.stdlib_module_names):
        file = folder / f"{module}.py"
        if file.is_file():
            files[module] = file
    return files


def _lint_with_imports(first_source: Source, *classes: str) -> list[Finding]:
    """The findings in these classes, and in the classes and functions of other files that they use."""
    findings: list[Finding] = []
    done: set[tuple[str, str]] = set()  # (file, name) pairs; this ends the loop if two files import each other
    # Each item is a file, and the names to check in it. If no classes are named, begin with all of them.
    waiting = [(first_source, frozenset(classes or first_source.classes))]
    while waiting:
        source, wanted = waiting.pop()
        names = sorted(name for name in wanted if name in source.defined and (source.file, name) not in done)
        if not names:
            continue
        done.update((source.file, name) for name in names)
        findings += lint_source(source, *names)
        for module, file in files_beside(source).items():
            waiting.append((read_source(file), source.used_of(module, *names)))  # what these names use of that file
    return findings


def _silence_warnings_about(findings: Iterable[Finding]) -> None:
    """Suppress Python's "coroutine was never awaited" on the lines where the lint reports that more clearly."""
    for finding in filter(is_not_awaited, findings):
        warnings.filterwarnings("ignore", "coroutine .* was never awaited", RuntimeWarning, lineno=finding.line)


def read_own(target: str) -> list[Finding]:
    """Return the findings in the source of the user's own files, without running a rule.

    The files of consensus_lab itself are skipped, because they are known to have no findings.
    """
    if ".py" in target:  # a user's file, or a class in it
        return read_only(target)
    is_built_in_protocol = is_ours(target)
    if is_built_in_protocol:
        return []
    package_folder = PACKAGE.resolve()
    return _lint_files(file for file in files_of(cast_of(target)) if not file.resolve().is_relative_to(package_folder))


def is_in_unused_class(finding: Finding, cast: Cast) -> bool:
    """Whether the finding lies in a process class that plays no part in this cast, so that it cannot affect a run.

    A class plays a part if one of the cast's processes is an instance of it, or if the source of such a class mentions
    its name.
    """
    in_cast = {used.__name__ for used in _classes_in_cast(cast)}
    module = ast.parse(Path(finding.file).read_bytes())
    classes = [node for node in module.body if isinstance(node, ast.ClassDef)]
    in_use = set(in_cast)
    for definition in classes:
        if definition.name in in_cast:
            in_use.update(node.id for node in ast.walk(definition) if isinstance(node, ast.Name))

    for definition in classes:
        has_finding = definition.lineno <= finding.line <= (definition.end_lineno or 0)
        # A helper class could be used indirectly, so only process classes are excused. We recognize one by a base class
        # that the cast's processes have as well.
        bases = {ast.unparse(base) for base in definition.bases} - {"object"}
        is_process_class = not bases.isdisjoint(in_cast)
        if has_finding and is_process_class and definition.name not in in_use:
            return True
    return False


def near(file: str) -> str:
    """The path of a file, relative if it is in the current folder."""
    return os.path.relpath(file) if Path(file).resolve().is_relative_to(Path.cwd()) else file


def files_of(cast: Cast) -> list[Path]:
    """The files that define the classes of a cast, without the kernel."""
    files = set()
    for cls in _classes_in_cast(cast):
        is_in_kernel = cls.__module__.startswith(f"{PACKAGE_PREFIX}kernel.")
        if issubclass(cls, Process) and not is_in_kernel:
            files.add(inspect.getsourcefile(cls))
    return sorted(Path(file) for file in files if file)


def playable(target: str) -> Iterator[str]:
    """Yield the targets that the lint runs to try out this target.

    Anything but a whole Python file is run as it is. For a file, each class that can take a role in a protocol is run
    in that role, as "FILE.py:Class". The file itself is run if it has scenarios, or if it defines a function `cast` and
    has no such class.
    """
    if ".py:" in target or not target.endswith(".py"):
        yield target
        return
    module = load_module(Path(target))
    playing = [f"{target}:{name}" for name in classes_that_play(module) if not _is_only_in_own_cast(module, name)]
    yield from playing
    if scenarios_in(module) or (not playing and has_cast(module.__name__)):
        yield target


def _is_only_in_own_cast(module: ModuleType, name: str) -> bool:
    """Whether a class should run only as part of its file's own function `cast`, and not alone in a role.

    That is so if this `cast` has no parameter for the class, as is usual for a client, and the class merely happens to
    fit a role in the protocol of another of the user's files.
    """
    if not has_cast(module.__name__):
        return False
    protocol, _ = part_of(getattr(module, name))  # the protocol in which the class would play: a name or a file
    is_users_file = ".py" in protocol
    this_file = quoted(str(module.__file__))  # in the notation in which `part_of` names a file
    return is_users_file and protocol != this_file


def trial_elsewhere(target: str, parameters: Parameters, hash_seed: str) -> list[TrialStep]:
    """Try out the target in a new Python interpreter with this hash seed, and return the steps that it prints.

    The hash seed decides the order in which sets are iterated. Return no steps if the run takes too long.
    """
    command = python_command("-m", SECOND_INTERPRETER, target, write_parameters(parameters), with_working_folder=True)
    environment = os.environ | {"PYTHONHASHSEED": hash_seed, "PYTHONDONTWRITEBYTECODE": "1"}
    try:
        process = subprocess.run(
            command,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            timeout=PATIENCE,
            check=False,
        )
    except subprocess.TimeoutExpired:
        return []
    lines = process.stdout.decode("utf-8", "replace").splitlines()
    # The user's class may print, too, so only the lines that begin like a step are read.
    return [TrialStep(**json.loads(line)) for line in lines if line.startswith('{"file":')]
