"""The commands for faults that a user can type in `zk ensemble`. Each replies with what has happened."""

import re
from collections.abc import Iterable, Sequence

from consensus_lab.language.escaping import shortened
from consensus_lab.zookeeper.serve.faults import reports
from consensus_lab.zookeeper.serve.faults.control import Control
from consensus_lab.zookeeper.serve.faults.reports import FaultError, LostAnswer, SessionInfo
from consensus_lab.zookeeper.wire.numbers import hexadecimal

FAULT_WORDS = {
    "partition": ("partition 1 | 2 3", "let servers reach only their own group; clients reach all"),
    "cut": ("cut 2", "cut a server off from the others; `cut clients` and `cut SESSION` keep clients from connecting"),
    "heal": ("heal", "end all partitions and cuts; `heal 2` for one server"),
    "sessions": ("sessions", "list the sessions, with their ephemeral nodes"),
    "expire": ("expire SESSION", "end a session as if it had timed out; also `expire all`"),
    "drop": ("drop", "close all clients' connections; `drop SESSION` closes one"),
    "lose": ("lose set /a", "carry out the next request, but lose its answer; operation and path may be left out"),
    "advance": ("advance 60", "move time on: sessions of absent clients expire, and empty containers go"),
}
"""The first word of each command, with an example and its meaning."""

SECONDS_PER_UNIT = {"": 1, "ms": 0.001, "s": 1, "m": 60, "min": 60, "h": 3600, "d": 86_400}
DURATION = re.compile(r"(?P<amount>[0-9]+\.?[0-9]*|\.[0-9]+)(?P<unit>[a-z]*)")
SESSION_ARGUMENT = re.compile(r"/.*|0x[0-9a-fA-F]{1,16}|[0-9a-fA-F]{12,20}")
"""The path of an ephemeral node, or the id of a session with or without 0x."""
SHORTENED_SESSION = re.compile(r"0x[0-9a-fA-F]*(…|\.\.\.)[0-9a-fA-F]*")
"""The id of a session as a narrow screen shows it, such as 0x20…0000."""
NO_LEADER = "there is no leader right now: give the number of a server"
MAX_LISTED = 5  # paths or sessions in one line


class FaultCommands:
    """Carries out the commands of FAULT_WORDS. `notices` is the sentence that says when servers notice a partition."""

    def __init__(self, control: Control, notices: str) -> None:
        self._control = control
        self._notices = notices
        self._isolated_groups: list[list[int]] = []  # the sides of the partition, except for its main side

    def do(self, word: str, arguments: Sequence[str]) -> str:
        """Carry out a command, and return the reply for the user. This blocks until the command is done."""
        commands = {
            "partition": self._partition,
            "cut": self._cut,
            "heal": self._heal,
            "sessions": self._sessions,
            "expire": self._expire,
            "drop": self._drop,
            "lose": self._lose,
            "advance": self._advance,
        }
        try:
            return commands[word](arguments)
        except (FaultError, TimeoutError) as error:
            return str(error)

    def is_cut_off(self, sid: int) -> bool:
        """Return whether a partition keeps this server from a majority.

        The *main side* consists of the servers that the user has not isolated. It may be a minority itself.
        """
        all_servers = self._control.children
        isolated = {server for group in self._isolated_groups for server in group}
        main_side = [server for server in all_servers if server not in isolated]
        has_majority = 2 * len(main_side) > len(all_servers)
        return sid not in main_side or not has_majority

    def lasting(self) -> list[str]:
        """Describe the faults that currently affect clients, for the status line."""
        switches = self._control.switches
        descriptions = []
        if switches.all_cut_off:
            descriptions.append("cut off: all clients")
        elif switches.cut_off:
            descriptions.append(f"cut off: {_list_sessions(switches.cut_off)}")
        awaited_requests = [_describe_request(path, operation) for _, path, operation in self._control.waiting_losses()]
        if awaited_requests:
            descriptions.append(f"answer still to lose: {_short_list(awaited_requests)}")
        return descriptions

    @staticmethod
    def tell_of(lost: LostAnswer) -> str:
        """Return the line that reports a lost answer to the user."""
        request = shortened(f"{lost.operation} {lost.path}".strip())
        return f"lost the answer to `{request}` of session {hexadecimal(lost.session)}, and closed its connection"

    # -- links ---------------------------------------------------------------------------------------------------------

    def _partition(self, arguments: Sequence[str]) -> str:
        """Carry out `partition 1 | 2 3`. A slash also separates groups, and a comma also separates servers."""
        if not arguments:
            raise FaultError("partition needs servers, as in: partition leader, or: partition 1 | 2 3")
        groups = []
        for group_text in re.split(r"[|/]", " ".join(arguments)):
            words = group_text.replace(",", " ").split()
            groups.append([self._parse_server(word) for word in words])
        sides = reports.sides_of(groups, servers=self._control.children)
        # The largest side is the main one. In a tie it is the last, where the servers that nobody named are.
        main_side = max(reversed(sides), key=len)
        sides.remove(main_side)  # All other sides are isolated from it.
        return self._isolate(sides)

    def _cut(self, arguments: Sequence[str]) -> str:
        """Carry out `cut clients`, `cut SESSION` or `cut SERVER ...`."""
        if _means_all_clients(arguments):
            self._control.cut_off()
            return "all clients are disconnected, and cannot connect until `heal`"
        if _means_one_session(arguments):
            session = self._parse_session("cut", arguments)
            self._control.cut_off(session)
            return f"the client of session {hexadecimal(session)} is disconnected, and cannot connect until `heal`"
        if not arguments:
            raise FaultError("cut needs a server, a session or the word clients, as in: cut 1")

        servers: list[int] = []
        for word in arguments:
            server = self._parse_server(word)
            if server not in servers:
                servers.append(server)
        new_groups = [[server] for server in servers]  # each of them will be alone
        if all(group in self._isolated_groups for group in new_groups):
            return f"server {servers[0]} is already cut off: nothing to cut"
        return self._isolate(self._groups_without(servers) + new_groups)

    def _heal(self, arguments: Sequence[str]) -> str:
        """Carry out `heal SESSION`, `heal SERVER ...`, `heal clients`, or `heal` for everything."""
        if _means_one_session(arguments):
            session = arguments[0]
            if SHORTENED_SESSION.fullmatch(session):
                # A session that was cut off may have expired since, so the open sessions are the wrong place to look.
                cut_off = self._control.switches.cut_off
                session = hexadecimal(_only_match(session, cut_off, "no session that was cut off alone"))
            self._control.let_in(session)
            return "that client can connect again"
        if arguments and not _means_all_clients(arguments):
            return self._heal_servers([self._parse_server(word) for word in arguments])

        switches = self._control.switches
        replies = []
        if self._isolated_groups and "clients" not in arguments:
            replies.append(self._isolate([]))
        if switches.all_cut_off or switches.cut_off:
            self._control.switch(cut_off=(), all_cut_off=False)
            replies.append("all clients can connect again")
        return "; ".join(replies) or "nothing is cut off: nothing to heal"

    def _heal_servers(self, servers: Sequence[int]) -> str:
        """Reconnect these servers to the main side of the partition, and return the reply for the user."""
        if not any(self.is_cut_off(server) for server in servers):
            return f"server {servers[0]} is not cut off: nothing to heal"
        remaining_groups = self._groups_without(servers)
        if remaining_groups == self._isolated_groups:  # they are on the main side, which has no majority
            return f"the others were cut off from server {servers[0]}: heal one of them, or type heal alone"
        return self._isolate(remaining_groups)

    def _groups_without(self, servers: Sequence[int]) -> list[list[int]]:
        """Return the isolated groups without these servers, and without any group that this leaves empty."""
        groups = []
        for group in self._isolated_groups:
            remaining = [server for server in group if server not in servers]
            if remaining:
                groups.append(remaining)
        return groups

    def _isolate(self, groups: list[list[int]]) -> str:
        """Partition the network into these groups of servers and the rest, and return the reply for the user.

        This replaces any earlier partition. Without groups, all servers reach each other again.
        """
        if not groups:
            self._control.join()
            self._isolated_groups = []
            return "all servers reach each other again"
        sides = self._control.partition(*groups)
        self._isolated_groups = groups
        side_texts = [" ".join(map(str, side)) for side in sides]
        # `_notices` is a sentence that says when the servers will notice the partition.
        return f"the network is split: {' | '.join(side_texts)}. {self._notices}"

    def _parse_server(self, word: str) -> int:
        """Return the number of the server that a typed word names. Raises FaultError."""
        if word == "leader":  # the caller has replaced this word by a number, unless there is no leader
            raise FaultError(NO_LEADER)
        is_number = re.fullmatch("[0-9]{1,9}", word)
        return reports.server_of(int(word) if is_number else word, servers=self._control.children)

    # -- clients -------------------------------------------------------------------------------------------------------

    def _sessions(self, arguments: Sequence[str]) -> str:
        """Carry out `sessions`, which lists the open sessions."""
        lines = [_describe_session(session) for session in self._control.sessions()]
        return "\n".join(lines) or "there is no session"

    def _expire(self, arguments: Sequence[str]) -> str:
        """Carry out `expire SESSION` or `expire all`."""
        if _means_all_clients(arguments):
            session_ids = [session.id for session in self._control.sessions()]
        else:
            session_ids = [self._parse_session("expire", arguments)]
        lines = []
        for session_id in session_ids:
            session = self._control.expire_session(session_id)
            effect = f"deleted: {_short_list(session.ephemerals)}" if session.ephemerals else "it had no ephemeral node"
            lines.append(f"session {hexadecimal(session.id)} has expired; {effect}")
        return "\n".join(lines) or "there is no session"

    def _drop(self, arguments: Sequence[str]) -> str:
        """Carry out `drop` or `drop SESSION`, which close clients' connections but keep their sessions."""
        if not arguments or _means_all_clients(arguments):
            count = self._control.drop_connections()
            nobody = "no client is"
        else:
            count = self._control.drop_connections(self._parse_session("drop", arguments))
            nobody = "that client is not"
        if count == 0:
            return f"{nobody} connected: nothing to drop"
        if count == 1:
            return "closed 1 connection; its session lives on"
        return f"closed {count} connections; their sessions live on"

    def _lose(self, arguments: Sequence[str]) -> str:
        """Carry out a command such as `lose set /a`, which loses the answer to the next such request."""
        paths = [word for word in arguments if word.startswith("/")]
        operations = [word for word in arguments if not word.startswith("/")]
        if len(paths) > 1 or len(operations) > 1:
            raise FaultError("lose takes at most one operation and one path, as in: lose set /counter")
        path = paths[0] if paths else None
        operation = reports.operation_of(operations[0]) if operations else None
        self._control.lose_next_answer(path, operation)
        return f"the next {_describe_request(path, operation)} will be carried out, and its answer will be lost"

    def _advance(self, arguments: Sequence[str]) -> str:
        """Carry out a command such as `advance 5 min`, which moves the servers' time forward."""
        duration = DURATION.fullmatch("".join(arguments))
        if duration is None or duration["unit"] not in SECONDS_PER_UNIT:
            raise FaultError("advance needs a time, as in: advance 60, advance 5 min, or: advance 2 h")
        seconds = float(duration["amount"]) * SECONDS_PER_UNIT[duration["unit"]]
        ended = self._control.advance_time(seconds)

        replies = [f"time has moved on by {seconds:,.10g} s"]
        if ended.sessions:
            replies.append(f"expired: {_list_sessions(ended.sessions)}")
        else:
            replies.append("no session has expired")
        if ended.nodes:
            replies.append(f"deleted: {_short_list(ended.nodes)}")
        return "; ".join(replies)

    def _parse_session(self, command: str, arguments: Sequence[str]) -> int:
        """Return the session that a command's only argument names, by its id or by one of its ephemeral nodes."""
        if len(arguments) == 1 and SHORTENED_SESSION.fullmatch(arguments[0]):
            open_sessions = [session.id for session in self._control.sessions()]
            return _only_match(arguments[0], open_sessions, "no open session; `sessions` lists them")
        if len(arguments) != 1 or not SESSION_ARGUMENT.fullmatch(arguments[0]):
            raise FaultError(
                f"{command} needs the id of a session or the path of an ephemeral node; `sessions` lists both"
            )
        return self._control.id_of(arguments[0])


def _only_match(name: str, session_ids: Iterable[int], none: str) -> int:
    """Return the one session that fits a shortened name. Raises FaultError, which ends with `none` if none fits."""
    beginning, _, end = name.lower().replace("...", "…").partition("…")
    pattern = re.compile(f"{beginning}.*{end}")
    matches = [session_id for session_id in session_ids if pattern.fullmatch(hexadecimal(session_id))]
    if not matches:
        raise FaultError(f"{shortened(name)} fits {none}")
    if len(matches) > 1:
        raise FaultError(f"{name} fits several sessions: {_list_sessions(matches)}")
    return matches[0]


def _means_all_clients(arguments: Sequence[str]) -> bool:
    return list(arguments) in (["all"], ["clients"], ["all", "clients"])


def _means_one_session(arguments: Sequence[str]) -> bool:
    """Return whether the only argument is a path or a hexadecimal id, and so cannot be the number of a server."""
    return len(arguments) == 1 and arguments[0].startswith(("/", "0x"))


def _describe_request(path: str | None, operation: str | None) -> str:
    """Describe the request that a loss waits for, as in "set on /counter"."""
    name = operation or "request"
    return f"{name} on {path}" if path else name


def _describe_session(session: SessionInfo) -> str:
    where = "not connected" if session.server is None else f"at server {session.server}"
    line = f"{hexadecimal(session.id)}  {where}, timeout {session.timeout:g} s"
    if session.ephemerals:
        line += f", owns {_short_list(session.ephemerals)}"
    return line


def _list_sessions(session_ids: Sequence[int]) -> str:
    return _short_list([hexadecimal(session_id) for session_id in session_ids])


def _short_list(names: Sequence[str]) -> str:
    """List the first few of these names, and count the others."""
    text = shortened(", ".join(names[:MAX_LISTED]))
    if len(names) > MAX_LISTED:
        text += f" and {len(names) - MAX_LISTED:,} more"
    return text
