"""``consensus-lab linearizable``: check a history of client calls, and show the part that has no valid order."""

import sys
import time
from collections.abc import Callable
from pathlib import Path

import click

from consensus_lab.check.linearizability import MODELS, HistoryRuling, Model, judge, minimise
from consensus_lab.check.linearizability.histories_of_runs import ServedHistory, history_named
from consensus_lab.check.linearizability.history import HistoryFile, is_history
from consensus_lab.check.linearizability.judge import STEPS, Meter
from consensus_lab.check.linearizability.timeline import as_text, svg_of
from consensus_lab.check.linearizability.typed_answers import with_answers_of_model
from consensus_lab.cli import as_bad_input, command_with_examples
from consensus_lab.cli.arguments import POSITIVE, SCENARIO, SECONDS
from consensus_lab.cli.output_options import OutputFile, text_that_begins, write
from consensus_lab.cli.progress_line import ProgressLine
from consensus_lab.exit_codes import ExitCode
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.replay import beginning

ENDINGS = {
    HistoryRuling.LINEARIZABLE: (ExitCode.SUCCESS, "green"),
    HistoryRuling.VIOLATED: (ExitCode.FAILED, "red"),
    HistoryRuling.UNKNOWN: (ExitCode.INCONCLUSIVE, "yellow"),
}
"""The exit code for each ruling, and the color of its heading."""
MOST_OPERATIONS_SHOWN = 20
"""A valid order is printed for histories of up to this many operations."""


@command_with_examples(
    "linearizable history.txt",
    "linearizable calls.txt --model kv --seconds 10",
    "linearizable multi-paxos/two-leaders",
    "linearizable history.txt --svg window.svg",
)
@click.argument("target", type=SCENARIO)
@click.option(
    "--model",
    type=click.Choice(list(MODELS)),
    help="The kind of object that the clients called. Required if the file does not name it.",
)
@click.option(
    "--steps",
    type=POSITIVE,
    default=STEPS,
    help=f"Maximum number of search steps for each part of the history (default: {STEPS:,}).",
)
@click.option("--seconds", type=SECONDS, default=60, help="Time limit in seconds (default: 60).")
@click.option(
    "--svg",
    "picture",
    type=OutputFile(text_that_begins('<svg [^>]*class="linearizability"')),
    metavar="FILE",
    help="Write an SVG drawing of the part that has no valid order.",
)
def command(target: str, model: str | None, steps: int, seconds: float, picture: Path | None) -> None:
    """Check whether a history of client calls is linearizable.

    TARGET is usually a file with one line per operation, such as 'c2  25..75  read() -> 100'. Each line gives the
    client, the times of the call and of the response, the call itself, and its result. Times may have decimals. TARGET
    can also be a trace or a story of a protocol that serves clients, or your own protocol if it has a service.

    The exit code is 0 if the history is linearizable, and for a short history a valid order is printed. It is 1 if the
    history is not linearizable, in which case a short excerpt that has no valid order is drawn next. Exit code 2 means
    that the input is invalid, and 3 means that a limit was reached before the check could finish.
    """
    source = history_named(target)
    object_model = chosen_model(target, source, model)
    with ProgressLine() as line, as_bad_input(ValueError, where=f"{target}: "):
        clock = clock_that_shows_progress(line, searching_text)
        history = source.history
        if is_history(beginning(target)):  # In a run, by contrast, a strange answer is the fault of the protocol.
            history = with_answers_of_model(history, object_model.name)
        verdict = judge(history, object_model, steps=steps, seconds=seconds, clock=clock)

    exit_code, color = ENDINGS[verdict.ruling]  # the ruling is linearizable, violated or unknown
    click.secho(str(verdict), fg=color, bold=True)
    if verdict.offending:  # This part of the history is not linearizable.
        try:
            with ProgressLine() as line, as_bad_input(ValueError, where=f"{target}: "):
                meter = Meter(seconds=seconds, clock=clock_that_shows_progress(line, shortening_text))
                counterexample = minimise(verdict.offending, object_model, meter)
        except KeyboardInterrupt:
            sys.exit(exit_code)  # The verdict stands without an excerpt.
        click.echo(f"\n{as_text(counterexample)}")
        if picture is not None:
            write(picture, svg_of(counterexample))
            click.echo(f"\nDrawn in {picture}")
    elif verdict.ruling is HistoryRuling.LINEARIZABLE and verdict.operations <= MOST_OPERATIONS_SHOWN:
        for part in verdict.parts:
            order = ", ".join(str(operation) for operation in part.order)
            click.echo(f"  {verdict.model.name_of(part.key)}: {order}")
    sys.exit(exit_code)


def searching_text(seconds: int) -> str:
    return tr("Searching for a valid order: {seconds} s", seconds=seconds)


def shortening_text(seconds: int) -> str:
    return tr("Looking for a short excerpt: {seconds} s", seconds=seconds)


def clock_that_shows_progress(line: ProgressLine, text_after: Callable[[int], str]) -> Callable[[], float]:
    """Return the clock for a search. The search reads it at short intervals, which is the moment to redraw the line."""
    start_time = time.monotonic()

    def clock() -> float:
        now = time.monotonic()
        line.show(text_after(int(now - start_time)))
        return now

    return clock


def chosen_model(target: str, source: HistoryFile | ServedHistory, model_option: str | None) -> Model:
    """Return the model of the object that the clients called. Raises BadInput if nothing names it.

    The option --model takes precedence over the model that a file names or that a protocol's service has.
    """
    if isinstance(source, ServedHistory):
        return MODELS[model_option]() if model_option else source.model
    name = model_option or source.model  # a file has only the name of its model
    if name not in MODELS:
        problem = f"has an unknown model {name!r}" if name else "does not name its model"
        raise BadInput(f"{target} {problem}: add --model with one of {', '.join(MODELS)}")
    return MODELS[name](*source.initial)  # the file may also give the object's initial state
