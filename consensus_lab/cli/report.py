"""Prints a run on a terminal: narration, steps and the result."""

import re
import shutil
import textwrap
from collections.abc import Iterable, Iterator, Mapping, Sequence

import click

from consensus_lab.board.legend import WORDS
from consensus_lab.kernel import Service, Violation
from consensus_lab.kernel.invariant import WHAT_TO_RETURN
from consensus_lab.kernel.trace import SECOND
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.line_breaks import is_wide, lines, padded
from consensus_lab.language.sentences import tr, translated
from consensus_lab.narrator.steps import choice_text, in_short
from consensus_lab.narrator.steps import decision as decision_phrase
from consensus_lab.narrator.values import Detail, written
from consensus_lab.presentation.server_logs import all_fields
from consensus_lab.scenarios.costs import measure, with_the_start
from consensus_lab.sim import Submit, World, WorldStep
from consensus_lab.sim.coverage import LEGEND, Coverage
from consensus_lab.sim.failures import history_in_words
from consensus_lab.user_code.debugging import unnoticed

INDENT = " " * 15
"""The details of a step begin below its text, after the columns for its number and its time."""
FIRST_WORD_OF_CLAUSE = re.compile(r"(?:^|[:;] )(\w+) ")
ABSENT = object()
"""Stands for the value of a field that a process did not have."""


def print_steps(
    steps: Sequence[WorldStep],
    captions: Mapping[int, Sequence[str]] | None = None,
    printed: Mapping[int, str] | None = None,
    *,
    fields: bool = False,
) -> None:
    """Print every step, and then a legend.

    `captions` has the narration that precedes a step, by the step's index. `printed` has what the rules printed, by the
    number of steps that had been taken, so 0 is the start. With `fields`, each step also shows the fields it changed.
    """
    captions = captions or {}
    printed = printed or {}
    field_changes = _field_changes(steps) if fields else iter(())
    for index in range(len(steps) + 1):  # The last step, too, may be followed by output and narration.
        print_output(printed.get(index, ""))
        for sentence in captions.get(index, ()):
            click.secho(_wrapped(translated(sentence), "  "), italic=True)
        if index < len(steps):
            step = steps[index]
            _print_step(index + 1, step)
            changes = next(field_changes, "")
            if changes:
                click.echo(_wrapped(f"= {step.choice.actor}: {changes}", INDENT))
    _print_legend(steps)


def _print_step(number: int, step: WorldStep) -> None:
    """Print a step's number, its time and its choice, and below them what the node did."""
    click.echo(f"{number:>4}  {step.now / SECOND:>7.3f}  {choice_text(step.choice)}")
    if step.outcome:
        # The rule `asked` for these effects. Those that are `freed` had been waiting for the disk.
        outcome = in_short(step.outcome, *step.asked, *step.freed)
        click.secho(_wrapped(outcome, INDENT), dim=True)


def _print_legend(steps: Sequence[WorldStep]) -> None:
    """Explain those of our words for disk operations, such as "sync", that occur in these steps."""
    used_words: set[str] = set()
    for step in steps:
        used_words.update(FIRST_WORD_OF_CLAUSE.findall(f"{step.choice}; {step.outcome}"))
    rows = []
    for word, meaning in WORDS.items():
        if word in used_words:
            rows.append(_wrapped(f"{word:<6} {tr(meaning)}", "  "))
    if rows:
        click.secho("\n" + "\n".join(rows), dim=True)


def _field_changes(steps: Sequence[WorldStep]) -> Iterator[str]:
    """For each step, yield the fields of a server that it changed, such as ``term=2, voted_for=s1``.

    The text is empty if nothing changed. A server that restarts is compared with its state before the crash.
    """
    with unnoticed():  # Starting the nodes once more must not repeat their prints and breakpoints.
        last_seen = dict(World.of(steps[0].world.cast).processes)
    for step in steps:
        actor = str(step.choice.actor)
        world = step.world
        changes = []
        if actor in world.cast.servers and world.machines[actor].up:
            old_fields = all_fields(last_seen.get(actor))
            last_seen[actor] = world.processes[actor]
            for name, value in all_fields(last_seen[actor]).items():
                if old_fields.get(name, ABSENT) != value:
                    changes.append(f"{name}={written(value, world.cast.service, Detail.VALUES)}")
        yield ", ".join(changes)


def print_output(text: str, indent: str = INDENT) -> None:
    """Print what a rule has printed."""
    for line in text.splitlines():
        click.secho(f"{indent}> {line}", fg="cyan")


def print_later_output(printed: Mapping[int, str], steps_shown: int, show_all: bool) -> None:
    """Print what the user's rules printed after the last step that was shown. `printed` has that text by step.

    The output of the very next step always appears, because that step may have raised an exception. A run that makes no
    progress goes on for many more steps. Their lines are only counted, unless `show_all` is set.
    """
    last_step = max(printed, default=0) if show_all else steps_shown + 1
    for step in range(steps_shown + 1, last_step + 1):
        step_number = f"{step:>4}".ljust(len(INDENT))
        print_output(printed.get(step, ""), step_number)

    hidden_lines = sum(len(text.splitlines()) for step, text in printed.items() if step > last_step)
    if hidden_lines:
        click.echo("  " + tr("Later steps print {count} more lines. --all shows them.", count=hidden_lines))


def _wrapped(text: str, indent: str) -> str:
    """Indent a text, and wrap it at the terminal's width or at 120 columns, whichever is less."""
    terminal = shutil.get_terminal_size(fallback=(100, 24))
    width = min(terminal.columns, 120)
    if is_wide(text):  # `textwrap` does not know that a Chinese character takes two columns.
        return "\n".join(indent + line for line in lines(text, width - len(indent)))
    return textwrap.fill(text, width, initial_indent=indent, subsequent_indent=indent)


def print_result(start: World, steps: Sequence[WorldStep], violations: Iterable[tuple[int, Violation]]) -> None:
    """Print what each node decided, which invariants held, and the cost.

    `violations` come in order of time, each with the index of the step that led to it.
    """
    world = steps[-1].world if steps else start
    service = world.cast.service
    click.echo()
    if service is None:
        _print_decisions(world)
    else:
        _print_answers(world, service, steps)
    click.echo()

    first_violations: dict[str, tuple[int, Violation]] = {}  # by the name of the invariant
    for index, violation in violations:
        first_violations.setdefault(violation.invariant.name, (index, violation))
    for invariant in world.cast.invariants:
        if invariant.name in first_violations:
            index, violation = first_violations[invariant.name]
            click.echo(f"  ✗ {violation.in_words}")
            click.echo(f"    {history_in_words(index + 1, holds_now=not world.violations((invariant,)))}")
        else:
            click.echo(f"  ✓ {invariant.in_words}")
    if first_violations and service is not None:
        for line in service.drawing(world):
            click.echo(f"    {line}".rstrip())

    cost = with_the_start(measure(steps), start)
    click.echo(f"\n  {cost}")


def decisions_in_words(values: Sequence[object]) -> str:
    """Say what a node has decided, in order and each value once. Without any values, the text is empty."""
    if any(hasattr(value, "announcement") for value in values):  # Such a value has its own verb, as in "finishes".
        phrases = [decision_phrase(value, written(value)) for value in values]
        return tr(", then ").join(dict.fromkeys(phrases))  # Unlike a set, a dict keeps their order.
    texts = dict.fromkeys(written(value) for value in values)
    return tr("decided {values}", values=tr(", then ").join(texts)) if texts else ""


def _print_decisions(world: World) -> None:
    """Print the values that each node has decided, and whether it is down."""
    for address in world.cast.addresses:
        values = [decision.value for decision in world.decisions if decision.node == address]
        outcome = decisions_in_words(values) or tr("undecided")
        if not world.machines[address].up:
            outcome += f"  ({tr('down')})"
        click.echo(f"  {padded(address, 12)} {outcome}")


def _print_answers(world: World, service: Service, steps: Sequence[WorldStep]) -> None:
    """Print the clients' view of a run: the answers at each node, the requests that still wait, and who is down."""
    submitted = [(step.choice.to, step.choice.request) for step in steps if isinstance(step.choice, Submit)]
    waiting = service.waiting(world, submitted)
    for address, machine in world.machines.items():
        decisions = [decision for decision in world.decisions if decision.node == address]
        answers = [decision.value for decision in decisions if service.is_answer(decision)]
        distinct_answers = dict.fromkeys(answers)  # Unlike a set, this keeps their order.

        clauses = [service.say(answer) for answer in distinct_answers]
        for node, request in waiting:
            if node == address:
                clauses.append(tr("waits for {request}", request=service.say(request)))
        if not machine.up:
            clauses.append(f"({tr('down')})")
        if clauses:
            click.echo(f"  {padded(address, 12)} {tr('; ').join(clauses)}")


def refuse_a_bool(failure: str) -> None:
    """Raise BadInput if a run has failed only because an invariant returned neither None nor a sentence.

    The usual mistake is to return True or False. The protocol may well be right, so this is not a violation.
    """
    if WHAT_TO_RETURN in failure:
        raise BadInput(failure.replace(". This violates ", ". Correct the check of ", 1))


def print_coverage(coverage: Coverage) -> None:
    """Print which rules ran in which states, and a legend."""
    click.echo("\n".join(["", *coverage.lines()]))
    click.secho(f"\n{LEGEND}", dim=True)
