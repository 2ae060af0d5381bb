"""The stories of the predictions in the lessons about using ZooKeeper. A session ends after 10 seconds of silence."""

from __future__ import annotations

from typing import Any

from consensus_lab.grading.predictions import Story
from consensus_lab.grading.stories import zookeeper_wording as wording
from consensus_lab.protocols import zab
from consensus_lab.zookeeper.recipes import locks
from consensus_lab.zookeeper.recipes.barriers import DoubleBarrier
from consensus_lab.zookeeper.recipes.election import Master
from consensus_lab.zookeeper.simulation import cast


def _made(name: str, mode: str, event: str) -> Story:
    """c1 has created a node, and something happens. Then c2 asks whether the node exists.

    The story breaks off before the event, because the picture would show what becomes of the node.
    """
    claims = ("c2.answer = NONODE", "not c2.answer = NONODE")
    beginning = f"submit c1 Create('/node', mode=CreateMode.{mode})\nrun for 0.1 s"
    return Story(name, cast(2), beginning, f"{event}\nsubmit c2 Exists('/node')\nrun for 0.1 s", claims)


ZNODES = wording.ZNODES.of(
    _made("persistent, and c1 closes its session", "PERSISTENT", "submit c1 CloseSession()\nrun for 1 s"),
    _made("ephemeral, and c1 closes its session", "EPHEMERAL", "submit c1 CloseSession()\nrun for 1 s"),
    _made("ephemeral, and c1 loses its connection for a second", "EPHEMERAL", "reset c1 -> zk\nrun for 30 s"),
    _made("ephemeral, and c1 is cut off for a minute", "EPHEMERAL", "cut c1 -> zk\nrun for 60 s"),
    _made("ephemeral, and the server restarts", "EPHEMERAL", "crash zk\nrecover zk\nrun for 30 s"),
)


def _watched(name: str, beginning: str, ending: str) -> Story:
    """c1 watches /config in some way, and c2 writes to it."""
    claims = ("c1.events = 0", "c1.events = 1", "c1.events = 2", "c1.events = 5")
    return Story(name, cast(2, nodes=("/config",)), f"{beginning}\nrun for 0.1 s", f"{ending}\nrun for 0.1 s", claims)


FIVE_WRITES = "\n".join(f"submit c2 SetData('/config', data=b'{number}')" for number in range(5))
WATCHED = wording.WATCHED.of(
    _watched("five writes", "submit c1 GetData('/config', watch=True)", FIVE_WRITES),
    _watched("five writes, and c1 has watched twice", "submit c1 GetData('/config', watch=True)\n" * 2, FIVE_WRITES),
    _watched("five writes, and c1 watches the children", "submit c1 GetChildren('/config', watch=True)", FIVE_WRITES),
    _watched(
        "one write, c1 reads and watches again, one more write",
        "submit c1 GetData('/config', watch=True)",
        "submit c2 SetData('/config', data=b'1')\nrun for 0.1 s\nsubmit c1 GetData('/config', watch=True)\n"
        "run for 0.1 s\nsubmit c2 SetData('/config', data=b'2')",
    ),
    _watched(
        "five writes, and a persistent watch", "submit c1 AddWatch('/config', AddWatchMode.PERSISTENT)", FIVE_WRITES
    ),
)


def _known(name: str, beginning: str, ending: str) -> Story:
    """Something happens to c1 or the server. The question is the state of c1 at the end."""
    claims = tuple(f"c1.state = {state}" for state in ("CONNECTED", "CONNECTING", "EXPIRED_SESSION", "CLOSED"))
    return Story(name, cast(2), beginning, ending, claims)


CUT_OFF = "cut c1 -> zk\ncut zk -> c1"
SESSIONS = wording.SESSIONS.of(
    _known("cut off for a minute", CUT_OFF, "run for 60 s"),
    _known("cut off for a minute, and back", CUT_OFF, "run for 60 s\nheal all\nrun for 5 s"),
    _known("cut off for five seconds, and back", CUT_OFF, "run for 5 s\nheal all\nrun for 5 s"),
    _known("the server is down for a minute, and back", "crash zk", "run for 60 s\nrecover zk\nrun for 5 s"),
    _known("c1 closes its session", "submit c1 CloseSession()", "run for 5 s"),
)


ORDER = "submit c1 Create('/orders/order', mode=CreateMode.PERSISTENT_SEQUENTIAL)"
ORDERS = ("()", "(order0000000000,)", "(order0000000000, order0000000001)")


def _ordered(name: str, beginning: str, ending: str) -> Story:
    """c1 orders something, and the connection breaks. Then c2 reads the list of orders."""
    claims = tuple(f"c2.answer = {orders}" for orders in ORDERS)
    look = "submit c2 GetChildren('/orders')\nrun for 0.1 s"
    return Story(name, cast(2, nodes=("/orders",)), beginning, f"{ending}\n{look}", claims)


ANSWER_LOST = f"{ORDER}\ndeliver c1 -> zk Create\nsync zk\nreset c1 -> zk"
LOST_CALLS = wording.LOST_CALLS.of(
    _ordered("c1 orders while it has no connection", f"crash zk\nrun for 5 s\n{ORDER}", "recover zk\nrun for 10 s"),
    _ordered("the connection breaks, and the request was on its way", f"{ORDER}\nreset c1 -> zk", "run for 10 s"),
    _ordered("the connection breaks, and the answer was on its way", ANSWER_LOST, "run for 10 s"),
    _ordered("the answer was on its way, and c1 orders again", ANSWER_LOST, f"run for 10 s\n{ORDER}\nrun for 0.1 s"),
)


TAKE = "submit {} Create('/ids/id', mode=CreateMode.EPHEMERAL_SEQUENTIAL)"


def _taken(name: str, beginning: str) -> Story:
    """c1 takes numbers, and then c2 does."""
    claims = tuple(f"c2.answer = '/ids/id{number:010d}'" for number in range(3))
    ending = f"{TAKE.format('c2')}\nrun for 0.1 s"
    return Story(name, cast(2, nodes=("/ids",)), f"{beginning}\nrun for 5 s", ending, claims)


ONE, TWO = TAKE.format("c1"), f"{TAKE.format('c1')}\n{TAKE.format('c1')}"
NUMBERS = wording.NUMBERS.of(
    _taken("c1 has taken two numbers, and its session has ended", f"{TWO}\nrun for 0.1 s\nsubmit c1 CloseSession()"),
    _taken("c1 has taken one number, and created a node without a number", f"{ONE}\nsubmit c1 Create('/ids/plain')"),
    _taken(
        "c1 has taken one number, and the answer was lost", f"{ONE}\ndeliver c1 -> zk Create\nsync zk\nreset c1 -> zk"
    ),
    _taken(
        "c1 has created a node, and failed to create it again",
        "submit c1 Create('/ids/plain')\nsubmit c1 Create('/ids/plain')",
    ),
    _taken(
        "c1 has taken one number, deleted everything, and created /ids again",
        f"{ONE}\nsubmit c1 Delete('/ids/id0000000000')\nsubmit c1 Delete('/ids')\nsubmit c1 Create('/ids')",
    ),
)


def _held(name: str, beginning: str, ending: str) -> Story:
    """c1 holds the lock, c2 waits for it, and something happens to c1."""
    claims = ("c2.recipe_ended = done", "not c2.recipe_ended = done")
    return Story(name, cast(2, recipe=locks.exclusive), f"run until c1.leads = True\n{beginning}", ending, claims)


def _led(name: str, beginning: str, ending: str, clients: int = 2) -> Story:
    """c1 is the master, c2 waits, and something happens to c1."""
    claims = ("c2.leads = True", "c2.leads = False")
    return Story(name, cast(clients, recipe=Master), f"run until c1.leads = True\n{beginning}", ending, claims)


MASTERS = wording.MASTERS.of(
    _led("the connection of c1 broke a second ago, and is back", "reset c1 -> zk", "run for 1 s"),
    _led("c1 was cut off five seconds ago", CUT_OFF, "run for 5 s"),
    _led("c1 was cut off twenty seconds ago", CUT_OFF, "run for 20 s"),
    _led("c1 was switched off and on again, five seconds ago", "crash c1\nrecover c1", "run for 5 s"),
    _led(
        "c3 waits between c1 and c2, and the power of c3 failed a minute ago",
        "run for 1 s\ncrash c3",
        "run for 60 s",
        3,
    ),
)


def _came(name: str, event: str) -> Story:
    """c1 has arrived at a barrier for two, and something happens to it. Then c2 is started."""
    claims = ("c2.recipe_ended = done", "not c2.recipe_ended = done")
    both = cast(2, recipe=DoubleBarrier, connected=False)
    return Story(name, both, "crash c2\nrun for 1 s", f"{event}\nrecover c2\nrun for 60 s", claims)


BARRIERS = wording.BARRIERS.of(
    _came("c1 waits", "run for 30 s"),
    _came("c1 was switched off five seconds ago", "crash c1\nrun for 5 s"),
    _came("c1 was switched off thirty seconds ago", "crash c1\nrun for 30 s"),
    _came("c1 was switched off for thirty seconds, and is on again", "crash c1\nrun for 30 s\nrecover c1\nrun for 5 s"),
)


def _lost_power(name: str, beginning: str, ending: str = "") -> Story:
    """c1 creates /node, and the server loses power. After the restart c2 asks whether the node exists."""
    claims = ("c2.answer = NONODE", "not c2.answer = NONODE")
    look = "recover zk\nrun for 10 s\nsubmit c2 Exists('/node')\nrun for 0.1 s"
    return Story(name, cast(2), beginning, f"{ending or 'crash zk'}\n{look}", claims)


NODE = "submit c1 Create('/node')"
POWER_FAILURES = wording.POWER_FAILURES.of(
    _lost_power("c1 has its answer", f"{NODE}\nrun for 0.1 s"),
    _lost_power("the node is on the disk, and the answer is on its way", f"{NODE}\ndeliver c1 -> zk Create\nsync zk"),
    _lost_power("the server has read the request, and the disk has not written it", f"{NODE}\ndeliver c1 -> zk Create"),
    _lost_power(
        "c1 has created two nodes, and the disk has written only the other one",
        f"submit c1 Create('/first')\n{NODE}\ndeliver c1 -> zk Create\ndeliver c1 -> zk Create",
        "crash zk keeping 1",
    ),
    Story(
        "the server opens its port before it has read its log",
        cast(2, port_first=True),
        f"{NODE}\nrun for 0.1 s\ncrash zk",
        "recover zk\nrun for 10 s",
        ("c2.state = CONNECTED", "c2.state = EXPIRED_SESSION"),
    ),
)


def _short_of_servers(name: str, servers: int, down: str, **parameters: Any) -> Story:
    """Some servers crash. n1 is still up: does it have a leader and serve its clients, ten seconds later?"""
    claims = ("n1.state = LOOKING", "n1.state = FOLLOWING")
    crashes = "\n".join(f"crash {address}" for address in down.split())
    return Story(name, zab.cast(servers, **parameters), f"run for 3 s\n{crashes}", "run for 10 s", claims)


QUORUMS = wording.QUORUMS.of(
    _short_of_servers("three servers, and the leader crashes", 3, "n3"),
    _short_of_servers("three servers, and two crash", 3, "n3 n2"),
    _short_of_servers("four servers, and two crash", 4, "n4 n3"),
    _short_of_servers("five servers, and two crash", 5, "n5 n4"),
    _short_of_servers("three servers and two observers, and two servers crash", 5, "n3 n2", observers=("n4", "n5")),
)

LOCKS = wording.LOCKS.of(
    _held("c1 was paused 5 seconds ago", "pause c1", "run for 5 s"),
    _held("c1 was paused a minute ago", "pause c1", "run for 60 s"),
    _held("the power of c1 fails, 5 seconds ago", "crash c1", "run for 5 s"),
    _held("c1 closed its session a second ago", "submit c1 CloseSession()", "run for 1 s"),
    _held(
        "c1 and then the server are down, 8 seconds each",
        "crash c1\nrun for 8 s\ncrash zk\nrecover zk",
        "run for 8 s",
    ),
)
