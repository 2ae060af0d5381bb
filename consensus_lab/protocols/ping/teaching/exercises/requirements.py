"""The requirements that the grader holds a student's rules to in lesson 00.

A requirement is a randomized test. It runs a single node with the student's class,
`trial.kind`, and plays the other nodes itself. `pick` draws the details of a case.
"""

from consensus_lab.grading.promises import due, pools
from consensus_lab.grading.promises.short_forms import Short
from consensus_lab.grading.promises.single_node import SingleNode, pick, subset
from consensus_lab.grading.promises.trial import Trial
from consensus_lab.kernel import CLIENT, Address
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.ping import cast
from consensus_lab.protocols.ping.messages import (
    AnswerOverdue,
    Book,
    Booked,
    Done,
    Refused,
    Request,
    Unknown,
)

_ORDINARY_SEATS = ("A1", "A2", "A10", "B1", "a1")
# The four names from the pool are "0", "None", a blank and the character NUL.
_UNUSUAL_SEATS = ("Z9", "A", " A1", "A1 ", *pools.LIKE_NOTHING[:4], "")
"""Names that catch a rule which tidies up a name, or takes it for a missing value."""
SEATS = (*_ORDINARY_SEATS, *_UNUSUAL_SEATS)
SERVERS = ("server", "theater")
"""The server's address varies, so that a rule must use `self.server`."""
FEW_SEATS: tuple[list[str], ...] = (["A1", "A2"], ["", "A1"], [])
"""The server gets one of these lists if the random choice of its seats is empty."""


def asks_for_the_seat(trial: Trial) -> None:
    """The caller sends one Request for each Book, and waits for the answer.

    `hears` delivers a message to the student's node, and returns what the node did in
    that turn. `must(condition, why)` fails the test unless the condition holds.
    """
    server = pick(trial, SERVERS)
    caller = SingleNode(trial, cast(caller=trial.kind), "caller", server=server)
    for _ in range(3):
        seat = pick(trial, SEATS)
        turn = caller.hears(CLIENT, Book(seat))
        why = tr("The server must be asked for the seat that the client wants.")
        # It must send exactly one message, and send that to the server.
        caller.must(
            turn.sent() == turn.sent(to=server) == [Request(seat)],
            why,
            due.sends(Request(seat), [server]),
            due.nothing_else("sends"),
        )
        why = tr("No answer has arrived yet, so there is nothing to tell the client.")
        caller.must(not turn.decided, why, due.decides_no())

        answer_class = pick(trial, (Done, Refused))
        turn = caller.hears(server, answer_class(seat))
        why = tr("The client is waiting for the outcome of its call.")
        mistake = tr("Your node did not pass the answer on to its client.")
        caller.must(turn.decided, why, plainly=mistake)


def reports_unknown(trial: Trial) -> None:
    """After a timeout the caller reports Unknown, and no other result for that call.

    `turn.decided` has the results that the caller gave its client in one step.
    `must(condition, why)` fails the test unless the condition holds.
    """
    server = pick(trial, SERVERS)
    caller = SingleNode(trial, cast(caller=trial.kind), "caller", server=server)
    for _ in range(3):
        seat = pick(trial, SEATS)
        caller.hears(CLIENT, Book(seat))
        turn = caller.fires(AnswerOverdue(seat))
        why = tr(
            "The client must be told one outcome for {seat}, and it must be true "
            "whichever message was lost.",
            seat=seat,
        )
        caller.must(
            turn.decided == [Unknown(seat)],
            why,
            due.decides(Unknown(seat)),
            due.nothing_else("decides"),
        )
        why = tr("The call is over, so it must not ask or wait again.")
        caller.must(
            not turn.sent() and not caller.timers,
            why,
            due.sends_no(),
            due.sets_no(AnswerOverdue(seat)),
            plainly="" if turn.sent() else tr("Your node left a timer running."),
        )

        answer_comes_late = pick(trial, (False, True))
        if answer_comes_late:
            answer_class = pick(trial, (Done, Refused))
            turn = caller.hears(server, answer_class(seat))
            why = tr(
                "The client already has its result. self.conclude reports it only once."
            )
            caller.must(not turn.decided, why, due.decides_no())


def books_once(trial: Trial) -> None:
    """The server writes each booking once, and refuses a seat that does not exist."""
    seats = frozenset(subset(trial, _ORDINARY_SEATS) or pick(trial, FEW_SEATS))
    # This describes the case in the report, if it fails.
    trial.given("with the seats {seats}", seats=Short(seats))
    # With a slow disk, a repeated request arrives before the first write has finished.
    server = SingleNode(
        trial, cast(server=trial.kind), "server", slow=True, seats=seats
    )
    expected_journal: list[Booked] = []
    for _ in range(8):
        crashes = pick(trial, (False, False, False, False, True))  # one time in five
        if crashes:
            server.restarts()
        seat = pick(trial, (*sorted(seats), *SEATS))
        sender = pick(trial, ("caller", CLIENT))
        server.hears(sender, Request(seat))
        is_new = seat in seats and Booked(seat) not in expected_journal
        if seat in seats:
            _require_done(server, sender, seat)
            if is_new:
                expected_journal.append(Booked(seat))
        else:
            why = tr("There is no such seat, so the only answer must be Refused.")
            server.must(
                _sent_only(server, Refused(seat), to=sender),
                why,
                due.sends(Refused(seat), [sender]),
                due.nothing_else("sends"),
            )

        why = tr("A seat is booked only once, and only if it exists.")
        server.must(
            server.journal == expected_journal,
            why,
            due.writes(Booked(seat)) if is_new else due.writes_no(),
            due.nothing_else("writes"),
        )
        booked = {record.seat for record in expected_journal}
        # `has` requires that a field of the student's server has this value.
        server.has("booked", booked, tr("It must name the seats that are on disk."))
        server.has("seats", seats, tr("A booked seat still exists."))


def _require_done(server: SingleNode, sender: Address, seat: str) -> None:
    """Require that the server has just answered Done, with the booking on disk."""
    why = tr(
        "Every request for an existing seat must get one Done, because an earlier "
        "Done may have been lost."
    )
    server.must(
        _sent_only(server, Done(seat), to=sender),
        why,
        due.sends(Done(seat), [sender]),
        due.nothing_else("sends"),
    )
    why = tr(
        "The booking must be on disk before Done is sent, or a crash could erase it."
    )
    server.must_save(Booked(seat), why, before=Done(seat))


def _sent_only(server: SingleNode, answer: Done | Refused, to: Address) -> bool:
    """Return whether the server's last step sent this answer and nothing else."""
    return server.turn.sent(to=to) == server.turn.sent() == [answer]
