"""The four-letter words: short commands that an operator sends to the client port.

The answers are Apache's, line by line.

(Apache: server/command/*.java, ServerStats.java, ServerCnxn.java.)
"""

import struct
import time
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING

from consensus_lab.zookeeper.core.connection import REFUSED
from consensus_lab.zookeeper.serve.monitoring.environment import VERSION, environment
from consensus_lab.zookeeper.serve.monitoring.java_text import date, decimal, hexadecimal
from consensus_lab.zookeeper.serve.monitoring.metrics import Number
from consensus_lab.zookeeper.wire.opcodes import OpCode

if TYPE_CHECKING:
    from consensus_lab.zookeeper.serve.service import Client
    from consensus_lab.zookeeper.serve.standalone import Standalone

NOT_SERVING = "This ZooKeeper instance is not currently serving requests"
TELNET_CLOSE = b"\xff\xf4\xff\xfd"  # what telnet sends for Ctrl-C
TRACE_MASK = struct.Struct(">q")  # the argument of ``stmk``, the only word that has one

OPERATIONS: dict[int, str] = {
    OpCode.create_session: "SESS",
    OpCode.create: "CREA",
    OpCode.create2: "CREA",
    OpCode.create_ttl: "CREA",
    OpCode.create_container: "CREA",
    OpCode.delete: "DELE",
    OpCode.delete_container: "DELE",
    OpCode.exists: "EXIS",
    OpCode.get_data: "GETD",
    OpCode.set_data: "SETD",
    OpCode.sync: "SYNC",
    OpCode.ping: "PING",
    OpCode.close_session: "CLOS",
    OpCode.set_watches: "SETW",
    OpCode.set_watches2: "STW2",
    OpCode.add_watch: "ADDW",
    OpCode.multi: "MULT",
    OpCode.multi_read: "MLTR",
    OpCode.get_acl: "GETA",
    OpCode.set_acl: "SETA",
    OpCode.get_children: "GETC",
    OpCode.get_children2: "GETC",
    OpCode.get_all_children_number: "GETACN",
    OpCode.remove_watches: "REMW",
    OpCode.check_watches: "CHKW",
    OpCode.get_ephemerals: "GETE",
    OpCode.who_am_i: "HOMI",
    OpCode.error: "ERRO",
    REFUSED: "NA",
}
"""The names that ``cons`` uses for the last operation of a connection (FinalRequestProcessor.java)."""

Command = Callable[["Standalone", "Client"], str]
"""Returns the answer to one word. It receives the server, and the client that has sent the word."""


def allowed_words(whitelist: tuple[str, ...] | None, *, read_only_mode: bool) -> frozenset[str]:
    """Return the words that the server answers, given the setting 4lw.commands.whitelist."""
    words = set(whitelist or ())
    if "*" in words:
        words = {*WORDS, "stmk"}  # "stmk" is not in that table, because it takes an argument
    words.add("srvr")  # Apache's own script zkServer.sh needs it
    if read_only_mode:
        words.add("isro")  # read-only clients need it to find a server that can write
    return frozenset(words)


def answer(server: Standalone, client: Client, word: bytes, rest: bytes) -> bytes | None:
    """Return the reply to a four-letter word such as ``ruok``, or None if `word` is not one.

    `word` is the first four bytes that a client has sent, and `rest` is what came with them.
    """
    if word == TELNET_CLOSE:
        return b""
    name = word.decode("latin-1")
    if name not in WORDS and name != "stmk":  # "stmk" is not in that table, because it takes an argument
        return None
    if name not in server.words:
        return f"{name} is not executed because it is not in the whitelist.\n".encode()
    if client.connection is not None:
        client.connection.received += 1  # the word and its answer count as packets
    if name == "stmk":
        text = _set_trace_mask(server, rest)
    elif not server.serving and name not in UNCONDITIONAL:  # a few words, such as "ruok", are always answered
        text = f"{NOT_SERVING}\n"
    else:
        text = WORDS[name](server, client)
    # This connection closes after the answer, so add the answer to the packets sent on closed connections.
    server.service.sent_to_gone += 1
    return text.encode()


def _set_trace_mask(server: Standalone, argument: bytes) -> str:
    """Store the trace mask. It has no effect, because this server writes no trace."""
    if len(argument) >= TRACE_MASK.size:
        (server.stats.trace_mask,) = TRACE_MASK.unpack_from(argument)
    return str(server.stats.trace_mask)


# -- the configuration: conf, envi, dirs, isro -------------------------------------------------------------------------


def _configuration(server: Standalone, client: Client) -> str:
    """List the main settings, in Apache's order (ZooKeeperServer.dumpConf)."""
    settings = server.settings
    min_timeout, max_timeout = settings.timeouts
    pairs: list[tuple[str, object]] = [
        ("clientPort", server.client_port),
        ("secureClientPort", server.secure_port),
        ("dataDir", settings.snapshot_dir.absolute()),
        ("dataDirSize", server.stats.data_dir_size),
        ("dataLogDir", settings.log_dir.absolute()),
        ("dataLogSize", server.stats.log_dir_size),
        ("tickTime", settings.tick_time),
        ("maxClientCnxns", settings.max_client_cnxns),
        ("minSessionTimeout", min_timeout),
        ("maxSessionTimeout", max_timeout),
        ("clientPortListenBacklog", settings.listen_backlog),
        ("serverId", server.server_id),
        *server.configuration_of_ensemble(),
    ]
    return _key_value_lines(pairs) + server.membership  # the lines that list the servers of an ensemble


def _environment(server: Standalone, client: Client) -> str:
    return "Environment:\n" + _key_value_lines(environment())


def _key_value_lines(pairs: Iterable[tuple[str, object]]) -> str:
    return "".join(f"{key}={value}\n" for key, value in pairs)


def _directory_sizes(server: Standalone, client: Client) -> str:
    return f"datadir_size: {server.stats.data_dir_size}\nlogdir_size: {server.stats.log_dir_size}\n"


def _is_read_only(server: Standalone, client: Client) -> str:
    if not server.serving:
        return "null"
    return "ro" if server.read_only else "rw"


# -- connections and sessions: cons, crst, dump ------------------------------------------------------------------------


def _connections(server: Standalone, client: Client, *, brief: bool = False) -> str:
    """List the connections on the same port as this client's, one in each line."""
    text = ""
    for peer in client.port.clients.values():
        text += _connection_line(server, peer, brief=brief, is_asking=peer is client) + "\n"
    return text + "\n"


def _connection_line(server: Standalone, peer: Client, *, brief: bool, is_asking: bool) -> str:
    """Describe a connection as in " /127.0.0.1:5000[1](queued=0,recved=3,sent=3)" (ServerCnxn.dumpConnectionInfo).

    The number in brackets shows the socket events that the server waits for: none, if this peer has sent the command.
    """
    connection = peer.connection
    assert connection is not None
    fields = [f"queued={connection.waiting}", f"recved={connection.received}", f"sent={connection.sent}"]
    if connection.session is not None and not brief:
        last_request = connection.last
        latency = connection.latency
        fields.append(f"sid=0x{hexadecimal(connection.session_id)}")
        fields.append(f"lop={OPERATIONS.get(last_request.type, 'UNKN')}")
        fields.append(f"est={server.stats.wall_time(connection.established)}")
        fields.append(f"to={connection.timeout}")
        if last_request.xid >= 0:  # negative xids are reserved, as for pings
            fields.append(f"lcxid=0x{hexadecimal(last_request.xid)}")
        fields.append(f"lzxid=0x{hexadecimal(last_request.zxid)}")
        fields.append(f"lresp={connection.last_response}")
        fields.append(f"llat={latency.last}")
        fields.append(f"minlat={latency.min}")
        fields.append(f"avglat={int(latency.average)}")
        fields.append(f"maxlat={latency.max}")
    interest = 0 if is_asking else peer.interest
    return f" {peer.address}[{interest:x}]({','.join(fields)})"


def _reset_connection_stats(server: Standalone, client: Client) -> str:
    server.stats.reset_connections()
    return "Connection stats reset.\n"


def _dump(server: Standalone, client: Client) -> str:
    """List the sessions by expiry time, their ephemeral nodes, and the connections."""
    text = "SessionTracker dump:\n" + _sessions(server)

    ephemerals = {session_id: paths for session_id, paths in server.tree.ephemerals.items() if paths}
    text += f"ephemeral nodes dump:\nSessions with Ephemerals ({len(ephemerals)}):\n"
    for session_id, paths in ephemerals.items():
        text += _indented_list(f"0x{hexadecimal(session_id)}:", paths)

    connections = server.stats.connections_by_expiry(client.port)
    return text + "Connections dump:\nConnections " + _expiry_queue(connections)


def _sessions(server: Standalone) -> str:
    """List the sessions for ``dump``: first the local ones, if those are enabled, and then the global ones.

    A leader groups the global sessions by expiry time. A follower does not know those times, and lists their timeouts
    instead. (LearnerSessionTracker.java, LeaderSessionTracker.java.)
    """
    has_local_sessions = server.service.core.settings.local_sessions
    text = ""
    if has_local_sessions:
        text += "Local Session " + _session_queue(server, local=True)
    if server.mode in ("standalone", "leader"):
        heading = "Global Session " if has_local_sessions else "Session "
        return text + heading + _session_queue(server, local=False)

    timeouts = server.database.sessions
    text += f"Global Sessions({len(timeouts)}):\n"
    for session_id, timeout in sorted(timeouts.items()):
        text += f"0x{hexadecimal(session_id)}\t{timeout}ms\n"
    return text


def _session_queue(server: Standalone, *, local: bool) -> str:
    """List either the local or the global sessions, by expiry time."""
    buckets = {}
    for expiry, sessions in server.stats.sessions_by_expiry().items():
        buckets[expiry] = [f"0x{hexadecimal(session.id)}" for session in sessions if session.local is local]
    return _expiry_queue(buckets)


def _expiry_queue(buckets: dict[int, list[str]]) -> str:
    """Format the buckets of an expiry queue, whose times are on the monotonic clock (ExpiryQueue.dump)."""
    item_count = sum(len(items) for items in buckets.values())
    text = f"Sets ({len(buckets)})/({item_count}):\n"
    wall_clock_offset = time.time() * 1000 - time.monotonic() * 1000
    for expiry, items in sorted(buckets.items()):
        text += _indented_list(f"{len(items)} expire at {date(expiry + wall_clock_offset)}:", items)
    return text


def _indented_list(heading: str, items: Iterable[str]) -> str:
    """Return the heading, and below it an indented line for each item."""
    return f"{heading}\n" + "".join(f"\t{item}\n" for item in items)


# -- statistics: mntr, srvr, stat, srst, hash --------------------------------------------------------------------------


def monitored_values(server: Standalone) -> dict[str, Number | str]:
    """Return the values that ``mntr`` and the admin server's ``monitor`` list."""
    values: dict[str, Number | str] = {"version": VERSION, "server_state": server.mode}
    if server.facts.peer_state:
        values["peer_state"] = server.facts.peer_state
    values.update(server.metrics.values())
    return values


def _monitor(server: Standalone, client: Client) -> str:
    return "".join(f"zk_{name}\t{decimal(value)}\n" for name, value in monitored_values(server).items())


def _server_report(server: Standalone, client: Client) -> str:
    return _version_lines(server) + _statistics_lines(server)


def _server_report_with_clients(server: Standalone, client: Client) -> str:
    clients = "Clients:\n" + _connections(server, client, brief=True)
    return _version_lines(server) + clients + _statistics_lines(server)


def _version_lines(server: Standalone) -> str:
    """Return the first lines of ``srvr`` and ``stat`` (StatCommand.java)."""
    text = f"Zookeeper version: {VERSION}\n"
    if server.read_only:
        text += "READ-ONLY mode; serving only read-only clients\n"
    return text


def _statistics_lines(server: Standalone) -> str:
    """Return the statistics of the whole server (ServerStats.toString)."""
    stats = server.stats
    text = (
        # `decimal` and `hexadecimal` write numbers exactly as Java does.
        f"Latency min/avg/max: {stats['min_latency']}/{decimal(stats['avg_latency'])}/{stats['max_latency']}\n"
        f"Received: {stats['packets_received']}\n"
        f"Sent: {stats['packets_sent']}\n"
        f"Connections: {stats['num_alive_connections']}\n"
        f"Outstanding: {stats['outstanding_requests']}\n"
        f"Zxid: 0x{hexadecimal(server.zxid)}\n"
        f"Mode: {server.mode}\n"
        f"Node count: {stats['znode_count']}\n"
    )
    proposal_sizes = server.facts.proposal_sizes  # only a leader has them
    if proposal_sizes is not None:
        last, smallest, largest = proposal_sizes
        text += f"Proposal sizes last/min/max: {last}/{smallest}/{largest}\n"
    return text


def _reset_server_stats(server: Standalone, client: Client) -> str:
    server.stats.reset()
    return "Server stats reset.\n"


def _digests(server: Standalone, client: Client) -> str:
    return "".join(f"{hexadecimal(zxid)}: {digest}\n" for zxid, digest in server.stats.digests)


# -- watches: wchc, wchp, wchs -----------------------------------------------------------------------------------------


def _watches_by_session(server: Standalone, client: Client) -> str:
    blocks = []
    for session_id, paths in server.stats.watches_by_session():
        blocks.append(_indented_list(f"0x{hexadecimal(session_id)}", paths))
    return "".join(blocks) + "\n"


def _watches_by_path(server: Standalone, client: Client) -> str:
    blocks = []
    for path, session_ids in server.stats.watches_by_path():
        sessions = [f"0x{hexadecimal(session_id)}" for session_id in session_ids]
        blocks.append(_indented_list(path, sessions))
    return "".join(blocks) + "\n"


def _watch_summary(server: Standalone, client: Client) -> str:
    summary = server.tree.data_watches.summary()
    return f"{summary.watchers} connections watching {summary.paths} paths\nTotal watches:{summary.watches}\n"


WORDS: dict[str, Command] = {
    "conf": _configuration,
    "cons": _connections,
    "crst": _reset_connection_stats,
    "dirs": _directory_sizes,
    "dump": _dump,
    "envi": _environment,
    "gtmk": lambda server, client: str(server.stats.trace_mask),
    "hash": _digests,
    "isro": _is_read_only,
    "mntr": _monitor,
    "ruok": lambda server, client: "imok",
    "srst": _reset_server_stats,
    "srvr": _server_report,
    "stat": _server_report_with_clients,
    "wchc": _watches_by_session,
    "wchp": _watches_by_path,
    "wchs": _watch_summary,
}
"""The command behind each word, except ``stmk``, which `answer` handles itself because of its argument."""

UNCONDITIONAL = frozenset({"envi", "gtmk", "isro", "ruok"})
"""These words are answered even while the server does not serve clients."""
