"""Judges whether a run that once failed still fails with the code as it is now.

The commands ``replay`` and ``grade --again`` both use this module.
"""

import json
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from consensus_lab.exit_codes import ExitCode
from consensus_lab.kernel import Cast, Invariant, Violation
from consensus_lab.kernel.python_errors import explained
from consensus_lab.kernel.service import ANSWERED, stall
from consensus_lab.kernel.trace import RAISED, Record
from consensus_lab.language.command_lines import words_of
from consensus_lab.language.sentences import in_clauses, tr
from consensus_lab.migrations.failure_messages import command_in
from consensus_lab.narrator.origins import Origins
from consensus_lab.narrator.suspects import Suspect, suspect_in
from consensus_lab.scenarios.replay import Replayed, replay
from consensus_lab.sim import Pick, Submit


class ReplayOutcome(NamedTuple):
    """What a command says about a repeated run, and the code with which it exits."""

    code: ExitCode
    sentence: str


def still_fails(reason: str) -> ReplayOutcome:
    return ReplayOutcome(ExitCode.FAILED, "✗ " + tr("This run still fails: {reason}", reason=reason))


def no_longer_fails() -> ReplayOutcome:
    return ReplayOutcome(ExitCode.SUCCESS, "✓ " + tr("This run no longer fails."))


def rerun(record: Record, cast: Cast) -> Replayed:
    """Replay a recorded run with the current code.

    A trace keeps the last steps of a failure apart, in `failed.then`: the step that raised an error, or the long rest
    of a stall. They are replayed, too.
    """
    return replay(replace(record, lines=record.lines + record.failed.then), cast)


def verdict_on(run: Replayed) -> ReplayOutcome:
    """Say whether a run that `rerun` has replayed still fails.

    With changed code, a recorded step may have become impossible. If that happens before the last recorded fault, the
    verdict is inconclusive, because the bug may only have moved to another schedule.
    """
    violation = next(run.violations(), None)
    if violation:
        return still_fails(violation.in_words)
    if run.raised:
        return still_fails(explained(in_clauses(str(run.raised)), run.raised))

    failed = run.record.failed  # how the recorded run failed; `calm` is the number of steps after which no fault came
    goal = _missed_goal(run)
    is_past_the_faults = failed.calm is not None and len(run.trace) >= failed.calm
    broke_invariant = any(invariant.is_called(failed.claim) for invariant in run.start.cast.invariants)
    if run.diverged and not is_past_the_faults:
        gone = (
            "This run is no longer possible, because step {step} cannot happen now. Nothing fails before that step, "
            "but other runs may still fail."
        )
        verdict = ReplayOutcome(ExitCode.INCONCLUSIVE, tr(gone, step=len(run.trace) + 1))
    elif goal:
        verdict = _verdict_on_progress(run, goal)
    elif failed.claim == RAISED or broke_invariant:  # the recorded run ended with an exception or a violation
        verdict = no_longer_fails()  # If the error or the violation had recurred, we would have returned above.
    else:
        unknown = tr("This run failed a check that a trace cannot record. Repeat the command that found it.")
        verdict = ReplayOutcome(ExitCode.INCONCLUSIVE, unknown)
    lines = [*_first_changed_step(run), verdict.sentence]
    return ReplayOutcome(verdict.code, "\n".join(lines))


def suspect_of(run: Replayed) -> Suspect | None:
    """Guess the step at which a failing run went wrong. None if a rule raises, or if the run no longer fails."""
    recorded_count = len(run.record.lines) - len(run.record.failed.then)  # without the steps that `rerun` has added
    steps = run.trace[:recorded_count]
    goal = _missed_goal(run)
    goal_violation = _violation_of_goal(run, goal) if goal else None
    still_failing = goal_violation or (steps and steps[-1].world.violations())  # it misses a goal, or an invariant
    if not still_failing or run.raised:
        return None
    return suspect_in(Origins(run.start, steps), goal_violation)


def graded_as(trace: Path) -> list[str]:
    """Find out which grading has produced a trace. Returns [the student's file, the exercise], or [] if none has.

    The grader leaves a file EXERCISE.case beside the trace of each failure. The given trace may be a renamed copy, so
    we compare the contents of the traces, and not their names.
    """
    for case_file in sorted(trace.parent.glob("*.case")):
        with suppress(OSError, ValueError, TypeError):
            student_file, trace_name = files_of_case(case_file)
            if trace_name and trace.with_name(trace_name).read_bytes() == trace.read_bytes():
                return [student_file, case_file.stem]
    return []


def files_of_case(case_file: Path) -> tuple[str, str]:
    """The student's file of a stored case, and the name of its trace or "". Raises OSError, ValueError or TypeError."""
    header = case_file.read_bytes().partition(b"\n")[0]  # `failing_case.store` writes it.
    _version, student_file, _test, failure, *_ = json.loads(header)
    if isinstance(failure, dict):
        trace = failure.get("trace", "")
    else:  # An earlier release has stored a message, whose command is "play", the path of the trace, and options.
        words = words_of(command_in(failure))
        trace = words[1] if len(words) > 1 else ""
    return str(student_file), Path(trace).name


def _missed_goal(run: Replayed) -> Invariant | None:
    """The liveness goal that the recorded run did not reach, or None if it failed for another reason."""
    for goal in (ANSWERED, *run.start.cast.eventually):
        if goal.name == run.record.failed.claim:
            return goal
    return None


def _first_changed_step(run: Replayed) -> list[str]:
    """Lines that show the first step whose outcome differs from the recorded one, if there is such a step."""
    recorded = run.changed  # the first recorded step whose outcome is different this time
    if recorded is None:
        return []
    index = run.record.lines.index(recorded)
    replayed = run.trace[index]
    return [
        tr("It diverges at step {step}.", step=index + 1),
        "  " + tr("before: {step}", step=f"{recorded.choice}  | {recorded.outcome}"),
        "  " + tr("now:    {step}", step=f"{replayed.choice}  | {replayed.outcome}"),
    ]


def _verdict_on_progress(run: Replayed, goal: Invariant) -> ReplayOutcome:
    """Say whether a replayed run still misses its liveness goal.

    Corrected code may send new messages, which the recorded steps never deliver. So if the replay differs from the
    recording, it is continued with a fair schedule and without faults, and fails only if it still stalls.
    """
    from consensus_lab.check.fuzz.shortening import MOST_EVENTS, Player, StallShortener
    from consensus_lab.user_code.debugging import unnoticed

    violation = _violation_of_goal(run, goal)
    if violation and (run.changed or run.diverged):
        with unnoticed():  # The rules neither print nor stop at breakpoints in this block.
            player = Player(run.start.cast)
            moves = player.exactly([Pick(step.choice, step.now) for step in run.trace])
            calm_from = run.record.failed.calm  # the number of steps after which no fault came
            if calm_from is None:
                calm_from = len(moves)
            shortener = StallShortener(player, moves, calm_from, violation)  # It is used only to continue the run.
            shortener.loses = False  # No message is lost from here on.
            stalled = shortener.continued(moves, MOST_EVENTS)
        if player.raised:
            return still_fails(explained(in_clauses(str(player.raised)), player.raised))
        if not stalled:
            note = tr("The recorded steps end too early for your new code, so the run was continued without faults.")
            return ReplayOutcome(ExitCode.SUCCESS, f"{note}\n{no_longer_fails().sentence}")
        violation = stalled.violation
    return still_fails(violation.in_words) if violation else no_longer_fails()


def _violation_of_goal(run: Replayed, goal: Invariant) -> Violation | None:
    """How the last world of a run misses the goal, or None if the goal is reached."""
    last_world = run.trace[-1].world if run.trace else run.start
    service = run.start.cast.service
    if goal is not ANSWERED or service is None:
        return goal.refute(last_world)
    # To tell whether every request was answered, the world is not enough: the requests are in the steps.
    requests = [(step.choice.to, step.choice.request) for step in run.trace if isinstance(step.choice, Submit)]
    unanswered = service.waiting(last_world, requests)
    return stall(unanswered, service) if unanswered else None
