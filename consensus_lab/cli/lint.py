"""``consensus-lab lint``: find what makes a class impossible to check and replay, and say how to fix it."""

import os
import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager

import click

from consensus_lab.check import Unfreezable
from consensus_lab.check.engine.local_states import NotDeterministic
from consensus_lab.check.lint.processes import is_nondeterministic
from consensus_lab.check.lint.source import Finding
from consensus_lab.check.lint.targets import is_in_unused_class, lint, near, read_own, untried
from consensus_lab.check.story import Disagreement
from consensus_lab.cli import as_bad_input, command_with_examples
from consensus_lab.cli.arguments import target_with_cast
from consensus_lab.cli.progress_line import ProgressLine
from consensus_lab.exit_codes import ExitCode
from consensus_lab.kernel import Cast
from consensus_lab.kernel.trace import read_parameters
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr, translated
from consensus_lab.user_code.time_limit import rule_limit


@command_with_examples("lint exercise.py", "lint exercise.py:CountingCoordinator --cast participants=3", "lint paxos")
@target_with_cast
def command(target: str, parameters: str) -> None:
    """Find hidden inputs that make a process impossible to check and replay.

    Hidden inputs include clocks, random numbers, threads, files, module-level variables, the iteration order of sets,
    and mutable messages.

    TARGET can be a file (FILE.py), one class or recipe in a file (FILE.py:NAME), a lesson folder, a protocol, a
    scenario or a trace. The command first reads the source code, and then runs each class that belongs to a protocol.
    It executes every step twice, and once more with the sets in a different order. If it cannot run a class, it tells
    you.

    The exit code is 0 if nothing is found, 1 if something is found, and 2 if the input is invalid.
    """
    if os.path.isdir(target):
        if not os.path.isfile(os.path.join(target, "exercise.py")):
            raise BadInput(f"the folder {target} has no exercise.py; 'consensus-lab learn start LESSON' creates one")
        target = os.path.normpath(os.path.join(target, "exercise.py"))
    cast_parameters = read_parameters(parameters)
    with ProgressLine() as line:

        def show_progress(runnable: str, done: int, total: int) -> None:
            line.show(runnable.rpartition(".py:")[2], done, total)  # For FILE.py:NAME, the name is enough.

        findings = lint(target, cast_parameters, show_progress)
    print_findings(findings)
    for name in untried(target, cast_parameters):
        click.echo(tr("{name} was read, but not run: no function 'cast' uses it", name=name))
    if not findings:
        click.secho(tr("nothing found"), fg="green", bold=True)
    sys.exit(ExitCode.FAILED if findings else ExitCode.SUCCESS)


def print_findings(findings: Iterable[Finding], *, err: bool = False) -> None:
    """Print each finding with its place and its remedy, on standard error if `err` is set."""
    for finding in findings:
        click.secho(f"{place_text(finding)}: {translated_problem(finding.what)}", bold=True, err=err)
        click.echo(f"    {translated(finding.remedy)}", err=err)


def place_text(finding: Finding) -> str:
    """Return the place of a finding, such as ``exercise.py:42``."""
    return f"{near(finding.file)}:{finding.line}"


def translated_problem(what: str) -> str:
    """Translate the text of a finding into the reader's language."""
    translation = translated(what)
    if translation != what:
        return translation
    # No translation fits the whole text. It may end with code, as ``uses asyncio: asyncio.sleep`` does.
    problem, colon, code = what.partition(": ")
    return f"{translated(problem)}{colon}{code}"


def refuse_nondeterministic(target: str, cast: Cast | None = None) -> None:
    """Lint a user's file without running it, and print the findings.

    Raises BadInput if its rules are not deterministic, because then a search or a repeated seed would prove nothing.
    Classes that take no part in the `cast` are left out.
    """
    findings = read_own(target)  # reads only the user's own files, and not those of this package
    if cast is not None:
        findings = [finding for finding in findings if not is_in_unused_class(finding, cast)]
    print_findings(findings, err=True)

    places = []
    for finding in findings:
        if is_nondeterministic(finding):
            places.append(f"{place_text(finding)} {translated_problem(finding.what)}")
    if places:
        message = "a rule must always do the same for the same state and message, but {places}"
        raise BadInput(tr(message, places="; ".join(places)))


@contextmanager
def deterministic() -> Iterator[None]:
    """Run rules with a time limit. Raises BadInput if they are not deterministic, or their state cannot be compared."""
    # Disagreement: a replay differs from the search. Unfreezable: a state cannot be compared. NotDeterministic: a
    # repeated step does something else.
    with as_bad_input(Disagreement, Unfreezable, NotDeterministic), rule_limit():
        yield
