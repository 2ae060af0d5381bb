"""Puts the events of clients into words: changes of their connections, the ends of their recipes, and failed calls."""

from collections.abc import Collection, Iterator, Sequence
from enum import Enum, auto

from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Names
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.teaching.observed import locks
from consensus_lab.zookeeper.teaching.observed.reading import Client, sorted_names
from consensus_lab.zookeeper.teaching.observed.rounds import Round
from consensus_lab.zookeeper.teaching.simulation.events import (
    CallNeverSent,
    CallQueued,
    CallsLost,
    Cause,
    ClientEvent,
    CloseNotSent,
    RecipeCalledAgain,
    RecipeEnded,
    StateChanged,
)


class ClientNews(Enum):
    """A change that a client has gone through in one round, which is the group of steps between two pictures.

    Clients with the same change share one clause, such as "c1 and c2 are connected"; see `_clause`.
    """

    # The connection
    CONNECTED = auto()
    LOST_CONNECTION = auto()
    HEARD_NOTHING = auto()  # it has given up its connection, because the server was silent
    CLOSE_UNANSWERED = auto()  # its connection has ended before the server confirmed the end of its session
    LEARNED_OF_EXPIRY = auto()
    # Locks and other critical sections
    HOLDS_LOCK = auto()
    LEADS = auto()
    BEGINS_WORK = auto()  # it has entered a critical section that is not a lock
    STOPS_LEADING = auto()
    DONE_WITH_LOCK = auto()  # it has finished its work, but its znode for the lock still exists
    GRANT_LOST = auto()  # the answer that showed it first in line for the lock will never arrive
    # The recipe
    FINISHED = auto()
    LEFT_ELECTION = auto()
    FAILED = auto()


def client_clauses(
    round_: Round,
    *,
    served: Collection[Address] = (),
    left_out: Collection[ClientNews] = (),
    infers_locks: bool = False,
) -> Iterator[str]:
    """Yield clauses such as "c1 and c2 are connected", which say how clients have changed during one round of steps.

    - `served` are the clients whose requests have reached the server in this round. We do not say that these are
      connected or have expired, because the clause about their request has said so.
    - `left_out` are the kinds of change not to mention, because the caller describes them itself.
    - By default, a client holds a lock only if its recipe has declared that by calling `enter`. With `infers_locks`, we
      also work it out from the client's znodes and from the server's answers, as the picture does.
    """
    clients_by_news: dict[ClientNews, list[Address]] = {}
    for client in round_.after.clients:
        client_before = Client(round_.before, client.name)
        if not (client_before.is_up and client.is_up):
            continue  # a crash or a restart gets its sentence from the general narrator, which serves all protocols
        events = round_.client_events(client)
        all_news = (
            _news_of_connection(events, is_served=client.name in served),
            _news_of_locks(client_before, client, infers_locks=infers_locks),
            _news_of_recipe(client, events),
        )
        for news in all_news:
            if news is not None and news not in left_out:
                clients_by_news.setdefault(news, []).append(client.name)
    for news, names in clients_by_news.items():
        yield _clause(news, Names(names))


def _clause(news: ClientNews, who: Names) -> str:
    """Put one kind of change into words, for the clients `who`.

    In the templates, ``{who:is|are}`` becomes "is" for one client, and "are" for several.
    """
    clauses = {
        ClientNews.CONNECTED: tr("{who} {who:is|are} connected", who=who),
        ClientNews.LOST_CONNECTION: tr("{who} {who:loses its connection|lose their connections}", who=who),
        ClientNews.HEARD_NOTHING: tr(
            "{who} {who:receives|receive} nothing from the server and {who:disconnects|disconnect}", who=who
        ),
        ClientNews.CLOSE_UNANSWERED: tr(
            "{who} {who:gets|get} no reply to the close request, and {who:disconnects|disconnect}", who=who
        ),
        ClientNews.LEARNED_OF_EXPIRY: tr(
            "{who} {who:learns that its session has|learn that their sessions have} expired", who=who
        ),
        ClientNews.HOLDS_LOCK: tr("{who} {who:holds|hold} the lock", who=who),
        ClientNews.LEADS: tr("{who} {who:is the master|are masters}", who=who),
        ClientNews.BEGINS_WORK: tr("{who} {who:starts|start} working", who=who),
        ClientNews.STOPS_LEADING: tr("{who} {who:steps|step} down as master", who=who),
        ClientNews.DONE_WITH_LOCK: tr(
            "{who} {who:is|are} done with the lock, but {who:has|have} not released it yet", who=who
        ),
        ClientNews.GRANT_LOST: tr("the answer that gave {who} the lock is lost", who=who),
        ClientNews.FINISHED: tr("{who} {who:has|have} finished", who=who),
        ClientNews.LEFT_ELECTION: tr("{who} {who:has|have} left the election", who=who),
        ClientNews.FAILED: tr("{who} {who:gives|give} up with an error", who=who),
    }
    return clauses[news]


def _news_of_connection(events: Sequence[ClientEvent], *, is_served: bool) -> ClientNews | None:
    """How a client's connection has changed according to these events, or None if there is nothing to say.

    If its state has changed several times, only the last change counts. `is_served` means that the server has received
    a request of this client in the same round. Another clause then tells whether it has got a session.
    """
    changes = [event for event in events if isinstance(event, StateChanged)]
    if not changes:
        return None
    state, cause = changes[-1]
    if state is KeeperState.CONNECTING:  # it had a connection, and is now looking for a new one
        return ClientNews.HEARD_NOTHING if cause is Cause.SILENCE else ClientNews.LOST_CONNECTION
    if state is KeeperState.CLOSED and cause in (Cause.SILENCE, Cause.BROKEN_CONNECTION):
        return ClientNews.CLOSE_UNANSWERED
    # If the server has handled a request of this client in the round, the clause about that request says these two.
    if state is KeeperState.EXPIRED_SESSION and not is_served:
        return ClientNews.LEARNED_OF_EXPIRY
    if state is KeeperState.CONNECTED and not is_served:
        return ClientNews.CONNECTED
    return None


def _news_of_recipe(client: Client, events: Sequence[ClientEvent]) -> ClientNews | None:
    """How a client's recipe has ended according to these events, or None if it has not ended."""
    if any(isinstance(event, RecipeCalledAgain) for event in events):
        return None  # a new method call of the recipe has begun, and the sentence describes that call instead
    for event in events:
        if isinstance(event, RecipeEnded):
            if event.has_failed:
                return ClientNews.FAILED
            return ClientNews.LEFT_ELECTION if locks.has_left_election(client) else ClientNews.FINISHED
    return None


def _news_of_locks(client_before: Client, client: Client, *, infers_locks: bool) -> ClientNews | None:
    """Whether a client has entered or left a critical section, such as a lock. None if there is nothing to say.

    `client_before` and `client` are the same client before and after the round. We compare them, because no process
    reports "I hold the lock" as an event. With `infers_locks`, we also count locks that the recipe has not declared.
    """
    critical_sections_of = locks.held_by if infers_locks else locks.declared_sections
    held_before = critical_sections_of(client_before)  # names such as ("/lock",)
    held_now = critical_sections_of(client)
    if held_now and not held_before:
        if not locks.is_lock(held_now[0]):
            return ClientNews.BEGINS_WORK
        return ClientNews.LEADS if locks.is_election(held_now) else ClientNews.HOLDS_LOCK
    if held_before and not held_now:
        if locks.is_election(held_before) and client.has_recipe:
            return ClientNews.STOPS_LEADING
        if infers_locks and not client.ended and locks.is_lock(held_before[0]):
            return _why_no_longer_holder(client_before, client, held_before)
    return None


def _why_no_longer_holder(client_before: Client, client: Client, held_before: tuple[str, ...]) -> ClientNews | None:
    """Explain why the board has stopped marking a client as the holder of the locks `held_before`.

    Return None if the client's znode was deleted or its session has expired, because another clause says that.
    """
    # A client has really used the lock if it was inside its critical section, or has recently sent a Delete.
    has_used_the_lock = bool(locks.declared_sections(client_before) or client.deleted_paths())
    if has_used_the_lock:
        # A lock's name is its path, so the client's znode for it begins with that name.
        still_has_its_node = any(path.startswith(held_before) for path in client.ephemeral_paths())
        return ClientNews.DONE_WITH_LOCK if still_has_its_node else None
    if client.has_recipe and client.state is not KeeperState.EXPIRED_SESSION:
        # The client never used the lock. The board marks a holder as soon as the server sends it a list of children in
        # which its znode is first. The mark has gone, so that answer must have been lost on the way.
        return ClientNews.GRANT_LOST
    return None


# -- calls that fail or wait inside the client -------------------------------------------------------------------------
# The board draws only messages between nodes, so a reader learns of these calls from the sentences alone.


def failed_call_clauses(events: Sequence[tuple[Address, ClientEvent]]) -> Iterator[str]:
    """Yield clauses about calls that have failed inside a client, or that wait there for a connection.

    `events` are pairs of a client's name and an event that this client has reported.
    """
    who = sorted_names(name for name, event in events if isinstance(event, CallsLost))
    if who:
        yield tr(
            "{who} {who:gets|get} ConnectionLoss, and cannot tell whether {who:the|each} request was carried out",
            who=who,
        )
    for name, event in events:
        if isinstance(event, CloseNotSent):
            yield tr("{who} sends nothing, because it no longer uses its session", who=name)
        elif isinstance(event, CallNeverSent):
            error_name = event.error.__name__.removesuffix("Error")
            yield tr("{who}'s call fails with {error}, and is never sent", who=name, error=error_name)
        elif isinstance(event, CallQueued):
            yield tr("the call waits until {who} is connected", who=name)
