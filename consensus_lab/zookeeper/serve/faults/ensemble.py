"""The ensemble of `zk ensemble`: a `LocalEnsemble` whose servers take orders, so that faults can be typed."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from typing import ClassVar

from consensus_lab.zookeeper.serve.faults.child import Child, Down
from consensus_lab.zookeeper.serve.faults.control import Control
from consensus_lab.zookeeper.serve.faults.reports import SERVING, State, hexadecimal
from consensus_lab.zookeeper.serve.faults.words import FAULT_WORDS, NO_LEADER, TypedFaults
from consensus_lab.zookeeper.serve.local_ensemble import WORDS, Lines, LocalEnsemble, ServerProcess

PATIENCE = 30.0  # seconds for a typed fault: enough to find out that a leader is silent, and to elect another
SLOW = 0.5  # seconds after which a person is told that a fault is under way
WRITTEN = {word: f"{word} 2" for word in WORDS} | {"kill": "kill leader", "status": "status", "quit": "quit"}
NOTES = (
    "A server is a number or `leader`. A SESSION is an id or an ephemeral node.\n"
    "The beginning of a word is enough if no other word has it: `k 1` kills server 1."
)
EARLIER_CLIENT = (
    "a client is turned away, because it has seen writes that these servers do not have (session {session}). If it "
    "was a client of an earlier ensemble, restart it; with --data, clients outlive a restart of the ensemble"
)


@dataclass
class ControlledProcess(ServerProcess):
    """A server that takes orders on its standard input, and ends when that is closed."""

    @cached_property
    def child(self) -> Child:
        return Child((), self.log)

    @property
    def command(self) -> list[str]:
        return [*super().command, "--controlled"]

    def start(self) -> None:
        self.child.command = self.command
        self.child.resume()
        self.child.start()
        self.process, self.paused = self.child.process, False

    def pause(self) -> None:
        self.child.pause()
        self.paused = self.child.paused

    def kill(self) -> None:
        super().kill()
        self.child.kill()


@dataclass
class FaultyEnsemble(LocalEnsemble):
    """If the folder `is_temporary`, the servers remove it when this process is killed."""

    is_temporary: bool = False
    words: ClassVar[dict[str, str]] = {
        **{word: meaning for word, meaning in WORDS.items() if word not in ("status", "quit")},
        "resume": "continue a server that is paused",
        **{word: meaning for word, (_, meaning) in FAULT_WORDS.items()},
        "status": WORDS["status"],
        "help": "show this list",
        "quit": WORDS["quit"],
    }
    preferred: ClassVar[Sequence[str]] = (*WORDS, "cut", "heal")
    kind: ClassVar[type[ServerProcess]] = ControlledProcess
    unfit: ClassVar[dict[str, str]] = {}
    """The words that do not work in this kind of ensemble, each with what to say."""
    notices: ClassVar[str] = "The servers notice it after syncLimit, 10 s"

    def prepare(self) -> None:
        super().prepare()
        children = {sid: each.child for sid, each in self.servers.items() if isinstance(each, ControlledProcess)}
        self.control = Control(children, self.folder, hurried=False)
        self.control.patience = PATIENCE
        self.control.switch(leftovers=str(self.folder) if self.is_temporary else "")
        self._faults = TypedFaults(self.control, self.notices)
        self._fallen: ServerProcess | None = None  # the last leader that was killed, stopped or paused
        self._told_of = 0  # lost answers
        self._turned_away: set[int] = set()  # the sessions that were told of

    async def run(self, lines: Lines | None) -> None:
        try:
            await super().run(lines)
        finally:
            self.control.clear()  # a token must not stay in the folder of --data

    async def execute(self, word: str, rest: Sequence[str]) -> None:
        if word in self.unfit:
            self.say(self.unfit[word])
        elif word == "help":
            self.say(self.help())
        elif word in FAULT_WORDS:
            before, leader = self.control.sides, str(self.leader or "leader")
            rest = [leader if each == "leader" else each for each in rest]
            doing = asyncio.ensure_future(asyncio.to_thread(self._faults.do, word, rest))
            if self.at_terminal and not (await asyncio.wait([doing], timeout=SLOW))[0]:
                self.say(f"{word}: waiting for the servers and their clients")
            self.say(await doing)
            if self.control.sides != before:
                self._record_sides()
        elif "leader" in rest and (refusal := self._wrong_leader(word)):
            self.say(refusal)
        else:
            await super().execute(word, rest)

    def _wrong_leader(self, word: str) -> str:
        """Why the word `leader` cannot mean what was meant, if so: after `kill leader` it is another server."""
        old = self._fallen
        is_away = old is not None and old.sid != self.leader and (old.paused or not old.runs)
        if old is not None and is_away and word in ("start", "restart", "resume"):
            now = f"`leader` is server {self.leader} now" if self.leader else "no server leads now"
            return f"{now}. To bring the old leader back, type: start {old.sid}"
        return "" if self.leader else NO_LEADER

    async def perform(self, word: str, server: ServerProcess) -> None:
        if word in ("kill", "stop", "pause") and server.sid == self.leader:
            self._fallen = server
        if word == "resume":
            server.start()
            self.say(f"server {server.sid} goes on where it was paused")
        else:
            await super().perform(word, server)

    def help(self) -> str:
        """Each word with an example."""
        examples = WRITTEN | {word: example for word, (example, _) in FAULT_WORDS.items()} | {"resume": "resume 2"}
        rows = [(examples.get(word, word), meaning) for word, meaning in self.words.items() if word not in self.unfit]
        width = max(len(example) for example, _ in rows) + 2
        lines = [f"{example:{width}}{meaning}".replace("\n", "\n" + " " * width) for example, meaning in rows]
        return "\n".join([*lines, "", NOTES])

    @property
    def leader(self) -> int | None:
        """Of two servers that believe that they lead, the one that is not cut off."""
        leaders = [sid for sid, server in self.servers.items() if server.doing == "leader"]
        return min(leaders, key=self._faults.is_cut_off, default=None)

    def _record_sides(self) -> None:
        """Tell the board of the partition. One server's recording is enough."""
        for server in self.servers.values():
            with suppress(FileNotFoundError):
                if server.runs and server.recording.stat().st_size:
                    server.record("sides", self.control.sides)
                    return

    async def news(self) -> list[str]:
        told = await asyncio.to_thread(self._earlier_clients)
        if not self.control.switches.losses:
            return told
        lost = (await asyncio.to_thread(self.control.lost_answers))[self._told_of :]
        self._told_of += len(lost)
        return [*told, *map(self._faults.tell_of, lost)]

    def _earlier_clients(self) -> list[str]:
        """A line for each client that has seen more than the leader. A follower that is only behind is no news."""
        serving = {sid: self.control.children[sid] for sid, it in self.servers.items() if it.doing in SERVING}
        new: set[int] = set()
        with suppress(Down):
            ahead = [each for child in serving.values() if child.runs for each in child.ask("take_ahead")]
            if ahead and (leader := self.control.leader()) is not None:
                last = State(*self.control.children[leader].ask("state")).zxid
                new = {session for session, seen in ahead if seen > last} - self._turned_away
        self._turned_away |= new
        return [EARLIER_CLIENT.format(session=hexadecimal(session)) for session in sorted(new)]

    def describe(self) -> str:
        is_cut_off = self._faults.is_cut_off
        roles = [f"server {sid}: {it.doing}{', cut off' * is_cut_off(sid)}" for sid, it in self.servers.items()]
        return "; ".join([*roles, *self._faults.lasting()])
