"""Problems on calls, clocks, transactions and histories."""

from dataclasses import replace
from random import Random

from consensus_lab.check.linearizability import MODELS, Operation, judge, weaker
from consensus_lab.language.sentences import tr
from consensus_lab.problems.problem import Problem, Run, Table, listed, step_name, ticked, uneven
from consensus_lab.protocols.ping.messages import Unknown
from consensus_lab.protocols.transactions.client import PROGRAMS


@uneven
def three_outcomes(dice: Random) -> Problem:
    """What does a timeout hide?"""
    there, back = "deliver caller -> server Request", "deliver server -> caller {}"
    timeout = "fire caller AnswerOverdue"
    fates = {
        tr("Request and reply arrive in time."): [there, back],
        tr("The request is lost."): ["drop caller -> server Request", timeout],
        tr("The reply is lost."): [there, "drop server -> caller {}", timeout],
        tr("The request arrives after the timeout."): [timeout, there, back],
        tr("The reply arrives after the timeout."): [there, timeout, back],
    }
    run, seats = Run("ping", "requests=none"), {seat: dice.choice(list(fates)) for seat in ("A1", "A2", "A3")}
    for seat, fate in seats.items():
        run.do(f"submit caller Book({seat})", *(s.format("Refused" if seat == "A3" else "Done") for s in fates[fate]))
    booked, unknown = sorted(run["server"].booked), [s for s in seats if ("caller", Unknown(s)) in run.world.decisions]
    claims = {tr("{seat} is booked", seat=seat): seat in booked for seat in ("A1", "A2")}
    claims |= {tr("the call for {seat} ends as “unknown”", seat=seat): seat in unknown for seat in seats}
    given = tr("A server has the free seats A1 and A2, but no A3. A caller tries once to book each, with a timeout.")
    reason = tr("A timeout undoes nothing. Unknown: {late}. Booked: {done}.", late=listed(unknown), done=listed(booked))
    table = [(tr("Seat"), tr("What happens")), *seats.items()]
    return Problem(run, given, table, tr("What is true in the end?"), reason, *ticked(claims))


def logical_clock(dice: Random) -> Problem | None:
    """What does the logical clock show?"""
    run, clocks = Run("clocks", "variant=on-arrival, requests=none", board="times", claims="CLOCK"), []
    for number in range(1, 9):
        if run.arrivals() and (number == 8 or dice.random() < 0.55):
            run.do(arrival := dice.choice(run.arrivals()))
            node, sent = arrival.to, arrival.message.command.amount
            run.note(tr("{node} receives the message of step {number}.", node=node, number=sent))
        else:
            run.do(f"submit {(node := dice.choice(run.cast.addresses))} Deposit({number})")
            run.note(tr("{node} stamps a command and sends it to the others.", node=node))
        clocks.append(f"{node} = {run[node].clock}")
    if run[node].clock == len(run[node].met):  # counting its events would do
        return None
    given = tr("Three replicas have logical clocks that start at 0. Each step is one event.")
    question = tr("What does the clock of {node} show after the last step?", node=node)
    reason = tr("A receiver adds 1 to the larger of its clock and the stamp. Step by step: {all}.", all=listed(clocks))
    return Problem(run, given, run.table, question, reason, [str(run[node].clock)])


@uneven
def who_waits(dice: Random) -> Problem:
    """Which statements wait for a lock?"""
    level = dice.choice(("read-uncommitted", "read-committed", "repeatable-read", "serializable"))
    run = Run("transactions", f"level={level}, work={dice.choice(list(PROGRAMS))}", claims="all")
    run.do("submit t1 Transact", "submit t2 Transact")
    waits = {}
    while arrivals := run.arrivals(to="store"):
        run.do(arrival := dice.choice(arrivals))
        run.note(f"{arrival.sender}: {type(arrival.message).__name__} {getattr(arrival.message, 'account', '')}")
        waits[step_name(len(run.events))] = arrival.sender in dict(run["store"].waiting)
        run.do(*run.arrivals("store"))
    waits[tr("none of them")] = not any(waits.values())
    said = "A store with the accounts ann and bob uses locks for the level “{level}”. Statements arrive in this order."
    hints = {"ReadAll": tr("ReadAll reads all accounts."), "eve": tr("A write to eve opens a new account.")}
    needed = [hint for word, hint in hints.items() if any(word in event for event in run.events)]
    given = " ".join([tr(said, level=tr(level.replace("-", " "))), *needed])
    reason = tr(
        "A write locks its account until the commit. From read committed on, reads wait for that lock. From repeatable "
        "read on, a read locks what it finds against writes, and at serializable ReadAll locks new accounts, too."
    )
    return Problem(run, given, run.table, tr("Which statements must wait?"), reason, *ticked(waits))


def _history(dice: Random) -> tuple[Run, list[Operation]]:
    """Calls to two copies that answer alone. They begin at odd times and end at even ones, so no two just touch."""
    run, calls = Run("copies", "prefer=availability, requests=none", claims="all"), list[Operation]()
    for at, verb in enumerate(["put", *dice.sample(["put", "get", "get"], 3), "get", "get"]):
        called, returned = 4 * at + 1, 4 * at + dice.choice((4, 4, 6, 10))
        client = dice.choice(sorted({"c1", "c2", "c3"} - {c.client for c in calls if (c.returned or 0) > called}))
        copy, value = dice.choice(("left", "right")), "blue" if calls else "red"
        run.do(f"submit {copy} " + (f"Write({value})" if verb == "put" else "Read"))
        found = {"red": "red", "blue": "blue"}.get(dict(run.world.decisions)[copy].version.value, 0)
        arguments, answer = (("x", value), None) if verb == "put" else (("x",), found)
        calls.append(Operation(client, verb, arguments, called, returned, answer))
        run.note(f"{client}: " + (f"write({value})" if verb == "put" else f"read() → {found or 'nothing'}"))
        run.do(*(arrival for arrival in run.arrivals() if dice.random() < 0.25))
    return run, calls


def _calls(calls: list[Operation]) -> tuple[str, Table]:
    rows: list[tuple[object, ...]] = [(tr("Call"), tr("Client"), tr("Begins at"), tr("Ends at"), tr("Operation"))]
    for number, call in enumerate(calls, 1):
        what = f"write({call.arguments[1]})" if call.verb == "put" else f"read() → {call.answer or 'nothing'}"
        rows.append((number, call.client, call.called, call.returned, what))
    return tr("Clients read and write one register, which holds “nothing” at first."), rows


def _order(calls: list[Operation]) -> list[int]:
    """The numbers of the calls in an order that shows them to be linearizable. Empty if there is none."""
    return [calls.index(call) + 1 for call in judge(calls, MODELS["kv"](0)).parts[0].order]


@uneven
def is_it_linearizable(dice: Random) -> Problem:
    """Is this history linearizable?"""
    run, calls = _history(dice)
    options = [tr("linearizable"), tr("sequentially consistent, but not linearizable"), tr("neither of the two")]
    if order := _order(calls):
        right, reason = 0, tr("This order keeps real time and explains every read: {order}.", order=listed(order))
    else:
        is_sequential, core = weaker.is_sequential(tuple(calls)), calls
        for read in (call for call in calls if call.verb == "get"):  # leave out the reads that the refutation can spare
            rest = [call for call in core if call != read]
            core = core if (_order(rest) if is_sequential else weaker.is_sequential(tuple(rest))) else rest
        kept = tr("real time, although each client's order can be kept" if is_sequential else "each client's order")
        said = "No order of the calls {calls} explains the reads and keeps {kept}."
        right, reason = 2 - is_sequential, tr(said, kept=kept, calls=listed(calls.index(call) + 1 for call in core))
    return Problem(run, *_calls(calls), tr("What is this history?"), reason, [options[right]], options)


@uneven
def missing_read(dice: Random) -> Problem | None:
    """What may this read return?"""
    run, calls = _history(dice)
    hidden = dice.choice([call for call in calls[:-1] if call.verb == "get"])
    tried = {v: [replace(c, answer=v) if c == hidden else c for c in calls] for v in (0, "red", "blue", "?")}
    (given, table), orders = _calls(tried.pop("?")), {str(v or "nothing"): _order(each) for v, each in tried.items()}
    found = listed((f"{value}: {listed(order)}" for value, order in orders.items() if order), "; ")
    reason = tr("Only these values have an order that keeps real time and explains every read. {found}.", found=found)
    question = tr("With which values in place of the question mark is the history linearizable?")
    allowed = ticked({value: bool(order) for value, order in orders.items()})
    return Problem(run, given, table, question, reason, *allowed) if _order(calls) else None
