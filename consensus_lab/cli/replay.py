"""``consensus-lab replay``: repeat a recorded trace with the code as it is now."""

import re
import sys
from contextlib import suppress
from pathlib import Path
from typing import NoReturn

import click

from consensus_lab.cli import command_with_examples, exit_on, fail
from consensus_lab.cli.arguments import COUNT, SCENARIO
from consensus_lab.cli.report import print_later_output, print_result, print_steps
from consensus_lab.exit_codes import ExitCode
from consensus_lab.grading.still_fails import files_of_case, rerun, suspect_of, verdict_on
from consensus_lab.kernel import Cast
from consensus_lab.kernel.failure import is_users_file
from consensus_lab.kernel.trace import LEFT_OUT, Record, read
from consensus_lab.language.command_lines import shell_word
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.replay import Replayed, is_trace, load_trace
from consensus_lab.scenarios.script_runner import CannotStart
from consensus_lab.scenarios.targets import scenario_of
from consensus_lab.user_code.debugging import debugged

REFUTATION = re.compile(r"\. This violates |: refuted, ")
"""A caption that tells of a violation. The second form is in the traces of earlier releases."""


@command_with_examples("run two-phase-commit/ack-lost --trace a.trace", "replay a.trace")
@click.argument("trace", type=SCENARIO)
@click.option("--quiet", "-q", is_flag=True, help="Print only the result.")
@click.option("--debug", is_flag=True, help="Stop in the debugger at the last step that runs your code.")
@click.option("--step", type=COUNT, metavar="N", help="Stop in the debugger at this step.")
@click.option("--all", "every", is_flag=True, help="Also show what is printed during the later steps of a stalled run.")
def command(trace: str, quiet: bool, debug: bool, step: int | None, every: bool) -> None:
    """Replay TRACE step by step, and stop at the first line that is no longer possible.

    TRACE can also be a story, which is run once and then replayed.

    The exit code is 0 if the run matches the recording and every invariant holds at the end. It is 1 if the run
    differs, fails or violates an invariant, and 2 if the input is invalid.

    If the trace records a failure, the replay repeats the check that failed, even if it was a progress check. The exit
    code is then 0 if the run no longer fails, 1 if it still fails, and 3 if the run is no longer possible or only its
    original test can check it.
    """
    with exit_on(CannotStart, where=f"{trace}: "):
        record, cast, story_failure = load_or_record(trace)
        replayed = replay_with_debugger(record, cast, debug, step)
    print_replay(record, replayed, quiet=quiet, show_all=every)

    is_trace_of_failure = bool(record.failed.claim)
    if is_trace_of_failure:  # Then the only question is whether it still fails.
        exit_with_verdict(replayed, Path(trace))
    if story_failure:
        fail(story_failure)
    difference = replayed.diverged or replayed.change  # A step is impossible now, or has other effects.
    if difference:
        fail(f"{trace}, {difference}")
    last_world = replayed.trace[-1].world if replayed.trace else replayed.start
    if last_world.violations():
        violations = "; ".join(str(violation) for violation in last_world.violations())
        fail(f"an invariant is violated at the end: {violations}")


def load_or_record(target: str) -> tuple[Record, Cast, str | None]:
    """Load a trace, or run any other target once to record it. Raises BadInput.

    Returns the recorded steps, their cast, and the reason if a target that was run here has failed.
    """
    if target.endswith(".trace") or is_trace(target):
        record, cast = load_trace(Path(target))
        return record, cast, None
    performance = scenario_of(target).perform()
    return read(performance.text()), performance.scenario.cast, performance.failure


def replay_with_debugger(record: Record, cast: Cast, debug: bool, step: int | None) -> Replayed:
    """Repeat the recorded steps. With `debug` or a `step`, stop in the debugger in the user's code."""
    wants_debugger = debug or step is not None
    stops_in_file = is_users_file if wants_debugger else None  # with None, it stops only at `breakpoint()`
    # A stall is a failure to make progress. Its replay continues after the recorded lines, to see whether progress
    # comes. Those further steps are not shown, so the debugger must not stop in them.
    is_stall = record.failed.calm is not None  # only a stall records the step at which the faults ended
    last_step = len(record.lines) if is_stall else None
    # Without a `step`, the debugger stops at the step that `suspect_of` blames, or else at the last one.
    return debugged(lambda: rerun(record, cast), stops_in_file, step=step, end=last_step, suspect=suspect_of)


def print_replay(record: Record, replayed: Replayed, *, quiet: bool, show_all: bool) -> None:
    """Print the recorded steps as they went this time, unless `quiet` is set, and then the result.

    `record` is the trace as it was loaded. The replay may have more steps than that, which are not printed.
    """
    if not quiet:
        shown_steps = replayed.trace[: len(record.lines)]
        is_trace_of_failure = bool(record.failed.claim)  # then each step also shows the fields that it has changed
        print_steps(shown_steps, captions_of(replayed), replayed.printed, fields=is_trace_of_failure)
        print_later_output(replayed.printed, len(shown_steps), show_all)
    print_result(replayed.start, replayed.trace, replayed.violations_by_step())

    # A recording of real servers may lack some events, and then ends with a caption that says so. Print that caption,
    # or the user would take this result for that of the whole run.
    closing_captions = record.captions.get(len(record.lines), ())
    for sentence in closing_captions:
        if sentence.startswith(LEFT_OUT):
            click.echo(f"\n{sentence}")


def exit_with_verdict(replayed: Replayed, trace_file: Path) -> NoReturn:
    """Say whether the recorded failure still happens. If only the grader can tell, recommend its command."""
    verdict = verdict_on(replayed)
    click.echo(f"\n{verdict.sentence}", err=bool(verdict.code))
    if verdict.code is ExitCode.INCONCLUSIVE:
        arguments = grade_arguments(trace_file, is_possible=not replayed.diverged)
        if arguments:
            click.echo(f"  consensus-lab grade {arguments}", err=True)
    sys.exit(verdict.code)


def grade_arguments(trace_file: Path, is_possible: bool) -> str:
    """Return the arguments with which `grade` judges this trace, or an empty text if the grader did not write it.

    The grader stores an exercise's failing case as EXERCISE.case, beside traces whose names begin with EXERCISE.
    `is_possible` says whether the trace could be repeated to its end.
    """
    exercise = trace_file.name.partition("-")[0]
    with suppress(OSError, ValueError, TypeError):
        case_file = trace_file.with_name(f"{exercise}.case")
        exercise_file, trace_of_case = files_of_case(case_file)
        arguments = f"{shell_word(exercise_file)} {shell_word(exercise)}"
        # `--again` repeats the stored case, so that must be the one in this trace.
        if is_possible and trace_file.name == trace_of_case:
            arguments += " --again"
        return arguments
    return ""


def captions_of(replayed: Replayed) -> dict[int, list[str]]:
    """Return the recorded captions, by the step that they precede. Those that may be untrue now get "As recorded:".

    That applies to all captions from the first step that differs from the recording. It also applies to a caption that
    reports a violation if nothing is violated any more, for example because the user has corrected the invariant.
    """
    record = replayed.record
    first_different_step = _first_different_step(replayed)
    invariants_hold = not any(replayed.violations())

    captions: dict[int, list[str]] = {}
    for step, sentences in record.captions.items():
        is_end_of_failure = bool(record.failed.claim) and step == max(record.captions)
        captions[step] = []
        for sentence in sentences:
            tells_of_failure = is_end_of_failure or REFUTATION.search(sentence)
            if step >= first_different_step or (invariants_hold and tells_of_failure):
                sentence = tr("As recorded: {sentence}", sentence=translated(sentence))
            captions[step].append(sentence)
    return captions


def _first_different_step(replayed: Replayed) -> int:
    """Return the index of the first step that differs from the recording, or a number beyond all captions."""
    if replayed.changed:  # This recorded line had other effects this time.
        return replayed.record.lines.index(replayed.changed)
    if replayed.diverged:  # The next recorded step was impossible, so the replay stopped there.
        return len(replayed.trace)
    return len(replayed.trace) + 1  # Even the caption after the last step is still true.
