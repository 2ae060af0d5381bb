"""The rounds of ZooKeeper, and the sentence of each: what the server has done, and what that means for the clients.

A sentence is made of clauses, such as "c1 deletes /lock". They come from `server_captions`, `request_captions` and
`client_captions`. If a round has none of those, this module describes the messages that have arrived in it.
"""

from collections.abc import Iterable, Iterator
from functools import partial

from consensus_lab.kernel import CLIENT, Address, Disconnected, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import RESULT, USUAL, Event, Fact, Names, Wording, fact, told
from consensus_lab.presentation.picture import QUIET
from consensus_lab.zookeeper.teaching.observed.reading import quoted, sorted_names
from consensus_lab.zookeeper.teaching.observed.rounds import Round
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER, STORE
from consensus_lab.zookeeper.teaching.simulation.events import ClientEvent
from consensus_lab.zookeeper.teaching.words.client_captions import ClientNews, client_clauses, failed_call_clauses
from consensus_lab.zookeeper.teaching.words.messages import NAMES
from consensus_lab.zookeeper.teaching.words.request_captions import CallsOfRound, request_clauses
from consensus_lab.zookeeper.teaching.words.server_captions import server_clauses, timeout_clauses


def phase(message: object) -> str | None:
    """The title of the round in which the board shows this message. A round is a group of steps with one picture.

    QUIET means that the message starts no round, but joins the round of the message that has caused it. So a request is
    one round, from the client's call to the answer and the notifications. None leaves the title to the general board.
    """
    match message:
        case m.Reply() | m.Refused() | m.Event() | m.Connected() | m.HungUp() | m.Turn() | m.Written() | Disconnected():
            return QUIET
        case m.Tick() | m.Ping() | m.Pong() | m.ServerTick():
            return tr("time passes")
        case m.Expire():
            return tr("expiry")
        case m.Connect() | m.SetWatches():
            return tr("connect")
        case m.OnDisk():
            return "Final"  # the name of the processor to which the writes move on
    return type(message).__name__ if isinstance(message, m.REQUESTS) else None


def say(event: Event) -> str | None:
    """The sentences below the picture for one round of steps. None asks the general narrator to describe the round.

    `told` joins the facts into a text, and leaves some out if it is too long. Those with the weight RESULT go last.
    """
    round_ = Round(event.before, event.after, event.deliveries, event.steps)
    calls = CallsOfRound(round_)
    served_clients = {call.client for call in calls.received}
    earlier_reports, later_reports = _report_clauses(round_, calls)

    facts = _as_facts(round_, timeout_clauses(round_), RESULT)
    facts += _as_facts(round_, earlier_reports, RESULT)
    facts += _as_facts(round_, _store_clauses(round_))
    facts += _as_facts(round_, request_clauses(round_, calls))
    facts += _as_facts(round_, server_clauses(round_))
    facts += _as_facts(round_, _news_of_clients(round_, served_clients, later_reports), RESULT)
    facts += _as_facts(round_, failed_call_clauses(_events_of_all_clients(round_)))
    facts += _writes_to_missing_store(round_)
    if not facts:
        facts = _as_facts(round_, _arrival_clauses(round_))
    return told(facts) or None


def _as_facts(round_: Round, clauses: Iterable[str], weight: int = USUAL) -> list[Fact]:
    """Turn each clause into a `Fact`, which is one sentence with a `weight` that says how important it is.

    We capitalize the first letter, unless the clause begins with the name of a node or with a path.
    """
    names_and_paths = (*round_.after.cast.addresses, "/")
    facts = []
    for clause in clauses:
        sentence = clause if clause.startswith(names_and_paths) else clause[0].upper() + clause[1:]
        facts.append(fact("{happened}.", weight, happened=sentence))
    return facts


def _news_of_clients(round_: Round, served: set[Address], reports: list[str]) -> list[str]:
    """Say how the clients have changed. What a job reports comes after its cause, and says more than "finished"."""
    # With `infers_locks`, a client's znodes also show that it holds a lock, even if its recipe has not said so.
    news = partial(client_clauses, round_, served=served, infers_locks=True)
    if not reports:
        return list(news())
    ends = {ClientNews.FINISHED, ClientNews.FAILED}
    return [*news(left_out=ends), *reports, *news(left_out=set(ClientNews) - {ClientNews.FAILED})]


def _report_clauses(round_: Round, calls: CallsOfRound) -> tuple[list[str], list[str]]:
    """Say what the jobs of a workload have reported before their requests of this round, and what afterward."""
    before: list[str] = []
    afterward: list[str] = []
    for client in round_.after.clients:
        requests = [call.request for call in calls.received if call.client == client.name]
        entries = round_.client_entries(client)
        for index, entry in enumerate(entries):
            answers_later = sum(isinstance(later.received, m.Reply | m.Refused) for later in entries[index + 1 :])
            clauses = before if 0 < len(requests) <= answers_later else afterward
            reports = [message for message in entry.outcome.other_messages if isinstance(message, m.Reported)]
            clauses += [reported.about(client.name) for reported in reports]
    return before, afterward


def _events_of_all_clients(round_: Round) -> list[tuple[Address, ClientEvent]]:
    events: list[tuple[Address, ClientEvent]] = []
    for client in round_.after.clients:
        events += [(client.name, event) for event in round_.client_events(client)]
    return events


# -- words that the general narrator needs for its sentences about faults and disks ------------------------------------


def _results_of_fault(before: View, after: View) -> list[Fact]:
    """Say how a fault, such as a crash, has changed the clients between the worlds `before` and `after` it.

    We leave out lost connections, because the narrator's sentence about the fault already mentions them.
    """
    round_ = Round(before, after)
    # With `infers_locks`, a client's znodes also show that it holds a lock, even if its recipe has not said so.
    return _as_facts(round_, client_clauses(round_, left_out=[ClientNews.LOST_CONNECTION], infers_locks=True))


def _record_in_words(record: object) -> str:
    """A noun phrase for a record, such as "the change of /a". The narrator uses it in its sentences about disks."""
    if isinstance(record, m.Saved):
        return tr("the snapshot")
    if not isinstance(record, m.Logged):
        return tr("the restart count")  # this is the only record that a client writes

    _zxid, _, operation_and_path = record.transaction.partition(", ")  # as in "zxid 5, create '/a'"
    operation, _, quoted_path = operation_and_path.partition(" ")
    path = quoted_path.strip("'")
    if operation == "delete":
        return tr("the deletion of {path}", path=path)
    if quoted_path:
        return tr("the change of {path}", path=path)
    names = {
        "create_session": tr("the new session"),
        "close_session": tr("the end of a session"),
        "error": tr("the rejection"),
    }
    return names.get(operation, tr("the transaction"))


WORDING = Wording(of_results=_results_of_fault, of_record=_record_in_words)


# -- the store outside ZooKeeper ---------------------------------------------------------------------------------------


def _store_clauses(round_: Round) -> Iterator[str]:
    """Say who has written what to the store outside ZooKeeper, and whether the store has refused the write."""
    for step in round_.steps:
        write = step.message
        if step.to != STORE or not isinstance(write, m.Write):
            continue
        who = tr("a client") if step.sender == CLIENT else step.sender
        data = quoted(write.text.encode())
        if round_.after.shows_fencing_tokens:
            clause = tr("{who} writes {data} to the store with ticket {token}", who=who, data=data, token=write.token)
        else:
            clause = tr("{who} writes {data} to the store", who=who, data=data)
        # The store may be a student's, so only its answer tells whether it has accepted the write.
        is_refused = any(send.message == m.Written(accepted=False) for send in step.sends(m.Written))
        yield tr("{did}, and the store rejects it", did=clause) if is_refused else clause


def _writes_to_missing_store(round_: Round) -> list[Fact]:
    """Explain why clients that have sent a write to the store will wait in vain."""
    was_store_up = STORE in round_.before.up or STORE in round_.after.up
    if was_store_up:
        return []
    facts = []
    for client in round_.after.clients:
        for entry in round_.client_entries(client):
            if any(isinstance(message, m.Write) for message in entry.outcome.other_messages):
                facts.append(fact("The store is down, so the write of {who} gets no answer.", who=client.name))
    return facts


# -- rounds in which messages arrive, but nothing else is worth telling ------------------------------------------------


def _arrival_clauses(round_: Round) -> Iterator[str]:
    """Describe a round in which nothing notable has happened, by saying which messages and timers have arrived."""
    yield from _arrivals_at_clients(round_)
    yield from _next_requests(round_)
    yield from _passing_time(round_)
    yield from _ended_connections(round_)
    yield from _orders_of_test(round_)

    # `Turn` lets a client go on inside its critical section, and `Slept` ends a sleep. If the client then sends a
    # Delete, it has finished its work.
    at_work = round_.receivers_of(m.Turn)
    done_with_work = set(round_.receivers_of(m.Turn, m.Slept)) & set(round_.senders_of(m.Delete))
    if done_with_work:
        yield tr("{who} {who:has|have} done the work, and {who:sends|send} a Delete", who=sorted_names(done_with_work))
    elif at_work:
        yield tr("{who} {who:is|are} working", who=at_work)

    if round_.receivers_of(m.OnDisk):
        yield tr("the disk finishes a write, and the server answers nobody")
    if round_.receivers_of(m.LogRead):
        yield tr("the server has read its log")


def _orders_of_test(round_: Round) -> Iterator[str]:
    """Say what the test of a recipe has ordered. No client has sent these messages."""
    for step in round_.steps:
        if isinstance(step.message, m.Call | m.Age):
            yield step.message.arrival(tr("the test"), step.to)


def _arrivals_at_clients(round_: Round) -> Iterator[str]:
    """Say which clients get notifications and answers, and which ignore them."""
    receivers = round_.receivers_of(m.Event, m.Reply, m.Refused, m.Connected)
    ignoring_clients = sorted_names(name for name in receivers if not round_.is_listening(name))
    if ignoring_clients:
        yield tr("{who} {who:ignores|ignore} what arrives on an old connection", who=ignoring_clients)

    notified_clients = sorted_names(name for name in round_.receivers_of(m.Event) if name not in ignoring_clients)
    if notified_clients:
        yield _notifications_arrive(round_, notified_clients)

    receivers_of_answers = round_.receivers_of(m.Reply, m.Refused, m.Written, m.Connected)
    answered_clients = sorted_names(name for name in receivers_of_answers if name not in ignoring_clients)
    if answered_clients:
        yield tr("{who} {who:gets its answer|get their answers}", who=answered_clients)


def _next_requests(round_: Round) -> Iterator[str]:
    """Say what the clients of a workload ask for next. At a turn, that request is the learner's move."""
    if not round_.after.has_workload:
        return
    for client in round_.after.clients:
        for entry in round_.client_entries(client):
            if not isinstance(entry.received, m.Reply | m.Refused | m.Event):
                continue
            for request in entry.outcome.sent:
                if isinstance(request, m.Multi):
                    yield tr("{who} sends a transaction", who=client.name)
                else:
                    yield request.arrival(client.name, SERVER)


def _notifications_arrive(round_: Round, who: Names) -> str:
    """Say that notifications reach these clients. If all are about the same change, name it."""
    changes = set()
    for delivery in round_.deliveries:
        notification = delivery.message
        if delivery.to in who and isinstance(notification, m.Event):
            changes.add((NAMES.get(notification.type, notification.type), notification.path))
    if len(changes) > 1:
        return tr("events reach {who}", who=who)
    event_name, path = changes.pop()
    return tr("the event {kind} for {path} reaches {who}", kind=event_name, path=path, who=who)


def _passing_time(round_: Round) -> Iterator[str]:
    """Describe the pings and timers of a round in one clause."""
    pinging = sorted_names(delivery.sender for delivery in round_.deliveries if isinstance(delivery.message, m.Ping))
    reconnecting = round_.senders_of(m.Connect)
    if pinging:  # "{who:pings|ping}" picks the first form for one client, and the second for several
        yield tr("time passes, and {who} {who:pings|ping} the server", who=pinging)
    elif reconnecting:
        yield tr("{who} {who:tries|try} to reconnect", who=reconnecting)
    elif round_.receivers_of(m.Tick, m.Pong, m.ServerTick, m.Slept, m.Expire):
        yield tr("time passes")


def _ended_connections(round_: Round) -> Iterator[str]:
    """Say who notices that a connection has ended, and whose requests come too late for that reason."""
    # This function runs only if the round has no other clause. A request that the server had handled would have got
    # one, so the server must have ignored every request that has reached it.
    ignored_clients = round_.heard_by_server(*m.REQUESTS)
    if ignored_clients:
        yield tr("the server ignores what {who} sent on a closed connection", who=ignored_clients)

    # The simulator tells every node of a crash, but we mention only the connections that really exist: those between
    # a client and the server, and those of the store.
    notices = [delivery for delivery in round_.deliveries if isinstance(delivery.message, m.HungUp | Disconnected)]
    lost_clients = sorted_names(notice.sender for notice in notices if notice.to == SERVER and notice.sender != STORE)
    if lost_clients:
        yield tr(
            "the server notices that the {who:connection|connections} to {who} {who:has|have} closed, which doesn't "
            "end a session",
            who=lost_clients,
        )
    if any(notice.sender == STORE for notice in notices):
        yield tr("a connection to the store has ended")
    noticing_clients = sorted_names(notice.to for notice in notices if notice.sender == SERVER and notice.to != STORE)
    if noticing_clients:
        yield tr("{who} {who:notices|notice} that a connection has ended", who=noticing_clients)
