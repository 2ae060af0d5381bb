"""Problems on a single call, and on finding a bug."""

from collections.abc import Collection, Sequence

from consensus_lab.language.sentences import tr
from consensus_lab.problems.problem import (
    Problem,
    ProblemRandom,
    Run,
    balanced,
    listed,
    step_name,
)
from consensus_lab.protocols.ping.messages import Unknown

_FREE_SEATS = ("A1", "A2")
_REQUESTED_SEATS = ("A1", "A2", "A3")  # the server has no seat A3

# -- what a timeout hides --------------------------------------------------------------


def _scripts_by_fate() -> dict[str, list[str]]:
    """Return each thing that can happen to a call, with the steps that simulate it.

    In the steps, ``{reply}`` stands for the name of the server's reply.
    """
    deliver_request = "deliver caller -> server Request"
    deliver_reply = "deliver server -> caller {reply}"
    drop_request = "drop caller -> server Request"
    drop_reply = "drop server -> caller {reply}"
    timeout = "fire caller AnswerOverdue"
    late_request = [timeout, deliver_request, deliver_reply]
    late_reply = [deliver_request, timeout, deliver_reply]
    return {
        "in time": [deliver_request, deliver_reply],
        "lost request": [drop_request, timeout],
        "lost reply": [deliver_request, drop_reply, timeout],
        "late request": late_request,
        "late reply": late_reply,
    }


def _describe_fate(rng: ProblemRandom, fate: str) -> str:
    """Say what happens to a call, for the problem's table."""
    # The table gives only the delays, so the student must work out what is late.
    # All fates use the same three numbers, so that their size gives nothing away.
    short, medium = sorted(rng.sample(range(1, 5), 2))
    long = rng.randint(short + medium + 1, 9)
    timeout, request_delay, reply_delay = long, short, medium
    if fate == "late request":
        timeout, request_delay, reply_delay = medium, long, short
    elif fate == "late reply":
        timeout, request_delay, reply_delay = medium, short, long
    facts = [tr("timeout {count} s", count=timeout)]
    if fate == "lost request":
        return listed([*facts, tr("request lost")])
    facts.append(tr("request takes {count} s", count=request_delay))
    if fate == "lost reply":
        return listed([*facts, tr("reply lost")])
    return listed([*facts, tr("reply takes {count} s", count=reply_delay)])


def _true_options(booked: Collection[str], unknown: Sequence[str]) -> list[str]:
    """Return the options that a student should tick for this ending.

    `booked` are the seats that the server has booked, and `unknown` are the seats whose
    calls have timed out.
    """
    statements = []
    for seat in _FREE_SEATS:
        if seat in booked:
            statements.append(tr("{seat} is booked", seat=seat))
    for seat in unknown:
        statements.append(tr("the call for {seat} ends as “unknown”", seat=seat))
    return statements


def _timeout_mistakes(
    booked: Sequence[str], unknown: Sequence[str], lost: Sequence[str]
) -> dict[str, list[str]]:
    """Return each misconception about timeouts, with the options that it selects.

    The calls for the `unknown` seats timed out, and those for the `lost` seats lost a
    message.
    """
    answered = [seat for seat in _REQUESTED_SEATS if seat not in unknown]
    no_effect = tr("A call that times out has had no effect.")
    carried_out = tr(
        "A call that times out was executed, and only its reply is missing."
    )
    late_reply_counts = tr("A reply that arrives after the timeout still counts.")
    # A student with a misconception ticks what would be true if it were right.
    return {
        no_effect: _true_options(booked=answered, unknown=unknown),
        carried_out: _true_options(booked=_REQUESTED_SEATS, unknown=unknown),
        late_reply_counts: _true_options(booked=booked, unknown=lost),
    }


@balanced(*_scripts_by_fate(), cases=4)
def three_outcomes(rng: ProblemRandom) -> Problem:
    """What does a timeout hide?"""
    scripts = _scripts_by_fate()
    fates = list(scripts)
    fates.append("in time")  # Otherwise four of five calls would end as "unknown".
    fate_by_seat = {seat: rng.choice(fates) for seat in _REQUESTED_SEATS}

    run = Run("ping", "requests=none")
    unknown = []  # the seats whose call timed out
    lost = []  # the seats whose request or reply was dropped
    for seat, fate in fate_by_seat.items():
        reply = "Done" if seat in _FREE_SEATS else "Refused"
        steps = [step.format(reply=reply) for step in scripts[fate]]
        run.do(f"submit caller Book({seat})", *steps)
        if ("caller", Unknown(seat)) in run.world.decisions:
            unknown.append(seat)
        if any(step.startswith("drop") for step in steps):
            lost.append(seat)
    booked = sorted(run["server"].booked)

    given = tr(
        "A booking server has two free seats, A1 and A2. There is no seat A3. A "
        "caller makes one attempt to book each of the three, and each call has a "
        "timeout."
    )
    table = [(tr("Seat"), tr("What happens"))]
    table += [(seat, _describe_fate(rng, fate)) for seat, fate in fate_by_seat.items()]
    question = tr("Which statements are true at the end of the run?")
    reason = tr(
        "A request that reaches the server books its seat if that seat is free, no "
        "matter how late it arrives. Seats booked: {done}. Calls that get no reply "
        "before their timeout: {late}.",
        done=listed(booked),
        late=listed(unknown),
    )
    # To list every option, we pretend that each statement is true.
    options = _true_options(booked=_REQUESTED_SEATS, unknown=_REQUESTED_SEATS)
    return Problem(
        run,
        given=given,
        table=table,
        question=question,
        reason=reason,
        right=_true_options(booked, unknown),
        options=options,
        several=True,
        mistakes=_timeout_mistakes(booked, unknown, lost),
        branches=set(fate_by_seat.values()),
    )


# -- where a failure began -------------------------------------------------------------

_BUGGY_CAST = "server=consensus_lab.protocols.ping.buggy:BoxOffice, requests=none"
"""A cast whose server forgets its bookings when it restarts."""
_MAX_STEPS = 9


def _request_seat(run: Run, seat: str) -> None:
    """Play one whole call for a seat, and add it to the problem's table."""
    was_booked = seat in run["server"].booked
    run.do(
        f"submit caller Book({seat})",
        "deliver caller -> server Request",
        "deliver server -> caller Done",
    )
    if was_booked:
        event = tr(
            "The server receives a request for {seat} and replies without writing.",
            seat=seat,
        )
    else:
        event = tr(
            "The server receives a request for {seat} and writes a booking to disk.",
            seat=seat,
        )
    run.note(event)


@balanced("the first restart", "a restart in between", "the last restart", cases=4)
def where_it_began(rng: ProblemRandom) -> Problem | None:
    """In which step did the failure begin?"""
    # The run checks only the invariant ONCE: no seat is booked twice.
    run = Run("ping", _BUGGY_CAST, claims="ONCE")
    restart_steps: list[int] = []
    forgotten_in_step: dict[str, int] = {}  # by seat
    restart_chance = 0.5
    while not run.violations and len(run.events) < _MAX_STEPS:
        if rng.random() < restart_chance:
            booked_before = set(run["server"].booked)
            run.do("crash server", "recover server")
            step = run.note(tr("The server crashes and then restarts."))
            restart_steps.append(step)
            for forgotten_seat in booked_before - run["server"].booked:
                forgotten_in_step[forgotten_seat] = step
        else:
            seat = rng.choice(_FREE_SEATS)
            _request_seat(run, seat)
    if not run.violations:
        return None

    # The loop stopped at the violation, so `seat` is the one that was booked twice.
    return _ask_where_it_began(run, rng, seat, forgotten_in_step[seat], restart_steps)


def _ask_where_it_began(
    run: Run, rng: ProblemRandom, seat: str, faulty_step: int, restart_steps: list[int]
) -> Problem | None:
    """Make the problem for a run whose last step has booked this seat again."""
    last_step = len(run.events)
    given = tr(
        "A server is supposed to book each seat only once, but it has a bug. In the "
        "last step of the run, it books a seat for the second time."
    )
    question = tr(
        "After which step did the server's memory first disagree with its disk about "
        "that seat?"
    )
    reason = tr(
        "The server forgot the booking of {seat} when it restarted in step {number}. "
        "In the last step, it merely acted on its incomplete memory.",
        number=faulty_step,
        seat=seat,
    )
    blamed_steps = {
        tr("The bug is in the step that violates the invariant."): last_step,
        tr("The first fault in a run is always the cause."): restart_steps[0],
        tr("The last fault before the violation is always the cause."): restart_steps[
            -1
        ],
    }

    if len(restart_steps) < 3:
        return None  # too easy to guess
    outer_restarts = {
        restart_steps[0]: "the first restart",
        restart_steps[-1]: "the last restart",
    }
    return Problem(
        run,
        given=given,
        table=run.table,
        question=question,
        reason=reason,
        right=[step_name(faulty_step)],
        options=[step_name(step) for step in range(1, last_step + 1)],
        mistakes={belief: [step_name(step)] for belief, step in blamed_steps.items()},
        branches=[outer_restarts.get(faulty_step, "a restart in between")],
    )
