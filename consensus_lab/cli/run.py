"""``consensus-lab run``: run a scenario without the screen."""

import json
from dataclasses import replace
from pathlib import Path

import click

from consensus_lab.cli import Command, examples_section, exit_on, fail, help_section
from consensus_lab.cli.arguments import POSITIVE, SCENARIO, SEED, coverage_option
from consensus_lab.cli.output_options import OutputFile, is_trace, json_in_format, text_that_begins, write
from consensus_lab.cli.report import print_coverage, print_result, print_steps, refuse_a_bool
from consensus_lab.exit_codes import ExitCode
from consensus_lab.kernel.notation import render
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import translated
from consensus_lab.plugins.catalogue import refuse_unrepeatable, with_nodes
from consensus_lab.scenarios.claims import FORM, FORMS, BadClaim
from consensus_lab.scenarios.free.typed import note_on_defaults
from consensus_lab.scenarios.released_stories import named_scenario
from consensus_lab.scenarios.scenario import Interrupted, Performance, Scenario
from consensus_lab.scenarios.script import BEATS, ScriptError
from consensus_lab.scenarios.script_runner import MOST_STEPS, CannotStart, Stage, Unmet
from consensus_lab.sim import Impossible
from consensus_lab.sim.adversary import Adversary
from consensus_lab.sim.coverage import watched, watching
from consensus_lab.sim.reading import BadChoice
from consensus_lab.sim.trace_files import portable

JSON_TRACE = json_in_format("consensus-lab-trace")
DIAGRAM = text_that_begins(r'<svg xmlns="[^"]+" class="board still" ')
ADVERSARY_STEPS = 200
"""The number of steps that the adversary of --picker takes by default."""
ONLY_SIMULATED = (
    "--seed, --trace, --json, --svg, --picker, --steps, --rounds and --coverage need a simulated run: "
    "leave out --on tcp"
)
EXAMPLES = examples_section(
    "run two-phase-commit/commits",
    "run paxos/value-adopted --rounds",
    "run three-phase-commit/two-backups --svg two-backups.svg --quiet",
    "run paxos/value-adopted@0.4.0 --rounds",
    "run my_story.txt --seed 7 --trace my_story.trace",
    "run two-phase-commit/commits --on tcp",
    "run multi-paxos/normal --on tcp --nodes 5",
    "run paxos/duel --picker flp --steps 1000 --quiet",
)
SCRIPT_LINES = help_section("Lines of a scenario file", *BEATS.values())
CLAIMS = help_section("Claims", *FORMS, f"expect only: {FORM}")


@click.command(cls=Command, epilog="\n\n".join([EXAMPLES, SCRIPT_LINES, CLAIMS]))
@click.argument("scenario", type=SCENARIO)
@click.option("--seed", type=SEED, help="Random seed for latencies, timers and faults.")
@click.option("--trace", "trace_file", type=OutputFile(is_trace), help="Write the trace to this file.")
@click.option("--json", "json_file", type=OutputFile(JSON_TRACE), help="Write the trace as JSON to this file.")
@click.option("--svg", "svg_file", type=OutputFile(DIAGRAM), help="Draw the run as a diagram for your slides.")
@click.option(
    "--on",
    "bus",
    type=click.Choice(["sim", "tcp"]),
    default="sim",
    help="Simulate the run, or start one process per node and connect them over loopback TCP.",
)
@click.option(
    "--nodes",
    type=int,
    help="Override the number of servers or participants. Some scripts work only with their original number.",
)
@click.option(
    "--picker",
    type=click.Choice(["flp"]),
    help="Ignore the script, and let the adversary from the proof by Fischer, Lynch and Paterson pick every step.",
)
@click.option(
    "--steps",
    type=POSITIVE,
    help=f"With --picker, the number of steps to take (default: {ADVERSARY_STEPS}). Otherwise, the step limit for "
    f"each 'run' line (default: {MOST_STEPS:,}).",
)
@click.option(
    "--rounds", is_flag=True, help="Print a picture of the state after each round instead of listing the steps."
)
@coverage_option
@click.option("--quiet", "-q", is_flag=True, help="Print only the result.")
def command(
    scenario: str,
    seed: int | None,
    trace_file: Path | None,
    json_file: Path | None,
    svg_file: Path | None,
    bus: str,
    nodes: int | None,
    picker: str | None,
    steps: int | None,
    coverage: bool,
    quiet: bool,
    rounds: bool,
) -> None:
    """Run SCENARIO, which is a story's name or a .txt or .py file, and print every step and the result.

    You can also run a ZooKeeper client recipe (FILE.py:RECIPE), or a story of an earlier release (STORY@RELEASE).
    A protocol without a script runs without faults until it has reached its goals, for at most 200 steps.

    The exit code is 0 if the script runs to the end and every invariant that was checked holds, 1 if the run fails, and
    2 if the input is invalid.

    A simulated run checks every invariant after every step. With --on tcp, the invariants are checked only once, at the
    end, and any invariant that needs more than the decisions and journals is skipped. The last lines of the output list
    the skipped invariants, and the exit code can still be 0.
    """
    original = named_scenario(scenario)
    resized = original if nodes is None else replace(original, cast=with_nodes(original.cast, nodes))
    is_rescheduled = any(option is not None for option in (seed, picker, steps))
    if bus == "tcp":  # `bus` is the value of --on
        if trace_file or json_file or svg_file or coverage or rounds or is_rescheduled:
            raise click.UsageError(ONLY_SIMULATED)
        run_on_tcp(original, resized)
        return
    if trace_file:
        refuse_unrepeatable(resized.cast)  # A trace must be able to name its cast, or it could not be replayed.
    to_run = under_the_adversary(resized, steps or ADVERSARY_STEPS) if picker else resized
    performance, interruption = perform(to_run, seed, most=steps or MOST_STEPS)  # a performance is a finished run
    refuse_failure_from_resizing(original, performance)

    click.secho(f"{original.name}: {translated(original.title)}\n", bold=True)
    if not quiet:
        print_run(performance, rounds)
    write_outputs(performance, trace_file, json_file)
    print_ending(performance, interruption)
    if svg_file:
        write_diagram(performance, svg_file, is_as_told=nodes is None and not is_rescheduled)
    if coverage:
        print_coverage_of(performance)
    fail_if_wrong(performance)


def print_ending(performance: Performance, interruption: str | None) -> None:
    """Print the result. Exit if the script has a mistake, or if the user has interrupted it."""
    refuse_bad_script(performance)
    print_result(performance.start, performance.trace, performance.violations)
    if interruption:
        fail(interruption, ExitCode.INTERRUPTED)


def fail_if_wrong(performance: Performance) -> None:
    """Exit with the reason if the script failed, or if an invariant is violated where the script did not expect it."""
    if performance.failure:
        fail(performance.failure)
    violations = []
    for step_index, violation in performance.unexpected:
        when = f"after step {step_index + 1}" if step_index >= 0 else "before the first step"
        violations.append(f"{when}: {violation}")
    if violations:
        fail(f"an invariant is violated {'; '.join(violations)}")


def print_run(performance: Performance, rounds: bool) -> None:
    """Print a picture of the board for each round if `rounds` is set. Otherwise print the steps."""
    if not rounds:
        print_steps(performance.trace, performance.captions)
        return
    from consensus_lab.board.deck import deck_of
    from consensus_lab.board.printed import printed

    for text in printed(deck_of(performance)):
        click.echo(text)


def print_coverage_of(performance: Performance) -> None:
    """Take the steps of a finished run once more to see which rules run in which states, and print that."""
    with watching() as reached:
        for _ in watched(performance.start, performance.trace):
            pass  # Iterating records each step in `reached`.
    print_coverage(reached)


def run_on_tcp(scenario: Scenario, resized: Scenario) -> None:
    """Submit the requests of the scenario to real processes.

    The script is first run in the simulator, with its own number of nodes, to see whether it is sound and which
    requests it makes.
    """
    simulated, interruption = perform(scenario)
    if interruption:
        fail(interruption, ExitCode.INTERRUPTED)
    refuse_bad_script(simulated)
    if simulated.failure:
        fail(simulated.failure)
    from consensus_lab.cli import on_tcp

    if simulated.scenario.warning:
        # The warning says that the story names no release, and that the simulator has guessed one. Use the same here.
        resized = resized.as_in(simulated.scenario.release)
    on_tcp.perform(resized, simulated)


def write_outputs(performance: Performance, trace_file: Path | None, json_file: Path | None) -> None:
    """Write the trace as text, and as the JSON that the site's player reads. First print a note on default requests."""
    note = note_on_defaults(performance)
    if note:
        click.echo(note, err=True)
    if trace_file:
        write(trace_file, performance.text(trace_file.parent))
    if json_file:
        from consensus_lab.scenarios.spacetime import export

        # The header names the user's files relative to the JSON file, so that both can be moved together.
        header = portable(performance.header, json_file.parent)
        exported = export(replace(performance, header=header), render)
        write(json_file, json.dumps(exported, indent=1, ensure_ascii=False) + "\n")


def write_diagram(performance: Performance, file: Path, *, is_as_told: bool) -> None:
    from consensus_lab.board.svg.portable import diagram_file

    write(file, diagram_file(performance, is_as_told=is_as_told and not performance.failure))


def refuse_failure_from_resizing(scenario: Scenario, performance: Performance) -> None:
    """Raise BadInput if the script has failed after --nodes changed the cast.

    A script names its nodes, so it can fail with another number of them. That is not the protocol's fault.
    """
    scripted_nodes = scenario.cast.addresses
    actual_nodes = performance.scenario.cast.addresses
    if actual_nodes != scripted_nodes and performance.failure and not performance.unexpected:
        raise BadInput(
            f"the script of {scenario.name} needs the nodes {', '.join(scripted_nodes)}; with "
            f"{', '.join(actual_nodes)} it fails: {performance.failure}. --on tcp uses only the script's requests, so "
            "any number of nodes works there if the script has no faults"
        )


def refuse_bad_script(performance: Performance) -> None:
    """Exit with the code for invalid input if a line of the script cannot be parsed, or names an impossible step.

    These are mistakes in the script. An `expect` line that turns out false is different: it is a failed check.
    """
    error = performance.error
    cause = error.__cause__ if isinstance(error, ScriptError) else error
    if performance.failure and isinstance(cause, Impossible | BadChoice | BadClaim):
        fail(performance.failure, ExitCode.BAD_INPUT)


def perform(scenario: Scenario, seed: int | None = None, most: int = MOST_STEPS) -> tuple[Performance, str | None]:
    """Run the scenario, with at most `most` steps for a line ``run``. Return the run, and None.

    After Ctrl-C, return what was run until then, and a sentence that says where it stopped.
    """
    try:
        with exit_on(CannotStart):
            # With `may_guess`, a story that fails is tried again with the rules of an earlier release. If that helps,
            # its scenario has a warning.
            performance = scenario.perform(seed, most=most, may_guess=True)
    except Interrupted as stop:
        return stop.performance, str(stop)
    if performance.scenario.warning:
        click.echo(performance.scenario.warning, err=True)
    for _, violation in performance.violations:
        refuse_a_bool(str(violation))  # An invariant that returns a bool is a mistake in the input, not a violation.
    return performance, None


def under_the_adversary(scenario: Scenario, steps: int) -> Scenario:
    """Replace the script by the adversary of the FLP theorem, which schedules steps so that nobody decides.

    The run fails if the adversary cannot keep that up for `steps` steps.
    """

    def script(stage: Stage) -> None:
        """Let the adversary pick the steps. `stage` carries them out, and Unmet marks the run as failed."""
        stage.picker = Adversary(stage.cast)
        stage.run(steps=steps)
        if len(stage.steps) < steps:
            raise Unmet(
                f"after {len(stage.steps)} steps the adversary can no longer keep two different decisions possible"
            )

    return replace(scenario, script=script)
