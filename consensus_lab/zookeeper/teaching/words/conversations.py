"""Better words for the messages that have just arrived. By itself, a reply does not say which request it answers."""

from collections.abc import Iterator

from consensus_lab.kernel.display import message_text
from consensus_lab.language.sentences import counted, tr
from consensus_lab.presentation.picture import Arrival, Chip, Meaning
from consensus_lab.zookeeper.client.states import EventType
from consensus_lab.zookeeper.recipes.barriers import DoubleBarrier
from consensus_lab.zookeeper.recipes.configuration import Configuration
from consensus_lab.zookeeper.recipes.coordination import console_and_workers
from consensus_lab.zookeeper.teaching.observed import locks
from consensus_lab.zookeeper.teaching.observed.answers import AnsweredCall, answered_calls
from consensus_lab.zookeeper.teaching.observed.reading import Client, ZooKeeperWorld, quoted
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER
from consensus_lab.zookeeper.teaching.words import messages as words

DISPENSABLE = Meaning(is_dispensable=True)
LATEST = 4
"""A round draws no message of a client that is older than this many calls."""


def words_in_context(world: ZooKeeperWorld) -> dict[Arrival, Meaning]:
    """The entries for `Board.arrivals`. Of two messages with one label, the later one counts."""
    found: dict[Arrival, Meaning | None] = {}
    for client in world.clients:
        for label, better in _answers(client):
            found[Arrival(SERVER, client.name, label)] = better
        requests = [sent for entry in client.history_without_pings() for sent in entry.outcome.sent]
        for request in requests[-LATEST:]:
            found[Arrival(client.name, SERVER, message_text(request))] = _request_words(client, request)
    return {key: better for key, better in found.items() if better}


def _request_words(client: Client, request: object) -> Meaning | None:
    match request:
        case m.GetData(path=path) if client.world.recipe is console_and_workers and path.startswith("/progress/"):
            return Meaning(Chip(tr("my progress?")), tr("Which command did I run last? Read {path}.", path=path))
        case m.Connect() if not client.world.is_running(client.name):
            return DISPENSABLE
        case m.Read(watch=False):
            return DISPENSABLE
        case m.Delete(path=path) if words.is_receipt(path):
            return DISPENSABLE
        case m.Delete(path=path) if words.ticket_name(path) and client.has_recipe:
            is_own = path.rpartition("/")[2].startswith((f"{client.name}_", f"{client.name}-"))
            if is_own and locks.has_released_lock(client) and path == client.deleted_paths(most=None)[-1]:
                return Meaning(Chip(tr("delete"), look="hollow"), tr("I release the lock: delete my ticket."))
    return None


def _answers(client: Client) -> Iterator[tuple[str, Meaning | None]]:
    """Yield the labels of the latest messages to a client, each with its better words, if there are any."""
    for call in answered_calls(client)[-LATEST:]:
        yield message_text(call.answer), _answer_words(client, call)
    for entry in client.history_without_pings():
        match entry.received:
            case m.Connected(session=session) if session:
                speech = tr("You are connected again, and your session has survived.")
                resumed = Meaning(Chip(tr("resumed"), "green"), speech)
                yield message_text(entry.received), resumed if session == entry.before.session else None
            case m.Event(type=EventType.CHILD) as event if client.has_recipe:
                deletes = [call for call in entry.before.pending if call.startswith(f"delete {event.path}/")]
                is_leaving = any(map(words.TICKET.search, deletes))
                leftover = Meaning(Chip(tr("needless wake-up"), "grey"), words.event_speech(event))
                yield event.on_arrow(), leftover if is_leaving else None


def _answer_words(client: Client, call: AnsweredCall) -> Meaning | None:
    world = client.world
    match call:
        case (m.GetChildren(), m.Reply(names)) if world.server.has_ended(client.session):
            if first := words.first_in_line(names):
                speech = tr("(before the session ended) {node} is first in line.", node=first)
                return Meaning(Chip(tr("old reply"), "amber"), speech, is_dated=True)
        case (m.GetChildren(), m.Reply(names)) if world.recipe is DoubleBarrier and names:
            speech = tr("Here is the list: {names}", names=tr(", ").join(names))
            return Meaning(Chip(counted(len(names), "node"), "green"), speech)
        case (m.Read(path=path), m.Refused(error="NONODE")):
            token = tr("none yet") if world.recipe is console_and_workers else tr("not there")
            return Meaning(Chip(token), tr("{path} does not exist.", path=words.spoken_path(path)))
        case (m.Create(), m.Reply(path)) if world.recipe is Configuration:
            return Meaning(Chip(tr("created"), "green"), tr("Done: {path}", path=path))
        case (m.SetData(path=path), m.Reply()):
            return Meaning(Chip(tr("ok"), "green"), tr("Your write to {path} is done.", path=path))
        case (m.GetData(path=path), m.Reply((bytes() as data, _)) as reply):
            return _data_words(world, path, data, words.reply_token(reply))
    return None


def _data_words(world: ZooKeeperWorld, path: str, data: bytes, usual_token: Chip) -> Meaning:
    if not data:
        return Meaning(Chip(tr("it is empty"), "green"), tr("The data of {path} is empty.", path=path))
    speech = tr("{path} holds {data}.", path=words.spoken_path(path), data=quoted(data))
    if words.QUEUE_ENTRY.search(path) and not world.has_workload:
        return Meaning(Chip(tr("its content"), "green"), speech)
    if world.recipe is Configuration and data.startswith(b"version-"):
        return Meaning(Chip(tr("the pointer"), "green"), speech)
    return Meaning(usual_token, speech)
