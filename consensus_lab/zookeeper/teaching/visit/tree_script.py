"""The experiments of the guided visit on the tree, the watches and the sessions. They assume no protocol.

As in `script`, each sentence is chosen after the servers have answered. A harm gets a red page, and the visit goes on.
"""

from __future__ import annotations

import asyncio

from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client import BadVersionError, NodeExistsError, SessionExpiredError, Watcher, again
from consensus_lab.zookeeper.connect.client import Client
from consensus_lab.zookeeper.teaching.visit.audience import Audience, Page, whose
from consensus_lab.zookeeper.teaching.visit.servers import Servers


class TreeVisit:
    """Two clients of the same server use the znode `path`, which has just been created. They leave it 'hot'."""

    def __init__(self, servers: Servers, audience: Audience, client: Client, other: Client, path: str) -> None:
        self._servers = servers
        self._audience = audience
        self._client = client
        self._other = other
        self._path = path

    async def run(self, last_button: str) -> None:
        experiments = [
            (tr("The tree"), self._write_twice, tr("Enter: send a multi that fails")),
            (tr("The tree"), self._fail_a_multi, tr("Enter: create sequential nodes")),
            (tr("The tree"), self._get_in_line, tr("Enter: watch {path}", path=self._path)),
            (tr("Watches"), self._watch, tr("Enter: change it while the watcher is away")),
            (tr("Watches"), self._miss_a_change, tr("Enter: create an ephemeral node")),
            (tr("Sessions"), self._create_ephemeral, tr("Enter: end its session")),
            (tr("Sessions"), self._end_session, last_button),
        ]
        for title, experiment, button in experiments:
            self._audience.turn_to(self._servers, title)
            for client in (self._client, self._other):
                await self._servers.answer_to(_keep_or_renew_session(client))
            sentence, is_sound = await self._servers.answer_to(experiment())
            await self._servers.wait_until_applied(max(self._client.last_zxid, self._other.last_zxid))
            await self._audience.tell(Page(sentence, button, tone="ink" if is_sound else "red"))

    def _names(self, rule: str) -> dict[str, str]:
        return {"rule": whose(rule, self._servers.own), "path": self._path}

    def _announce(self, command: str = "") -> None:
        self._audience.announce(tr("The clients send their requests …"), command)

    async def _events_since(self, earlier: int) -> int:
        """A server sends an event before any later reply, so none is still in flight after this read."""
        await again(self._client.exists, self._path)
        return self._client.events_heard - earlier

    # -- the experiments, which return a sentence and whether the servers did right ------------------------------------

    async def _write_twice(self) -> tuple[str, bool]:
        self._announce(f"set -v 0 {self._path} cold")
        names = self._names("next_version")
        await self._other.set(self._path, b"warm", version=0)
        try:
            await self._client.set(self._path, b"cold", version=0)
        except BadVersionError:
            sentence = "Two writes to `{path}` expected version 0, so {rule} rejected the second (✗ in the logs)."
            return tr(sentence, **names), True
        return tr(
            "A lost update: two clients both expected version 0 of `{path}`, and {rule} let both write.", **names
        ), False

    async def _fail_a_multi(self) -> tuple[str, bool]:
        self._announce()
        changes = self._client.transaction()
        changes.create(f"{self._path}/ham").delete(f"{self._path}/missing")
        await changes.commit()
        names = self._names("all_or_nothing")
        if await self._client.get_children(self._path):
            return tr("One part of a multi failed, but {rule} let its other part create `{path}/ham`.", **names), False
        sentence = "A multi was to create `{path}/ham` and delete a node that doesn't exist, and {rule} did neither."
        return tr(sentence, **names), True

    async def _get_in_line(self) -> tuple[str, bool]:
        """The nodes are ephemeral, like those of a lock, so the last experiment clears them away."""
        prefix = f"{self._path}/job"
        self._announce(f"create -s -e {prefix}")
        names = self._names("numbered")
        try:
            first = await self._other.create(prefix, ephemeral=True, sequence=True)
            second = await self._other.create(prefix, ephemeral=True, sequence=True)
            await self._other.delete(first)
            third = await self._other.create(prefix, ephemeral=True, sequence=True)
        except NodeExistsError:
            return tr("A client got no sequential node, because {rule} chose a name that was taken.", **names), False
        if not first < second < third:
            return tr("A newcomer has jumped the line: {rule} gave a later node no higher number.", **names), False
        sentence = "The first of two sequential nodes was deleted, and {rule} still gave the third a higher number."
        return tr(sentence, **names), True

    async def _watch(self) -> tuple[str, bool]:
        self._announce(f"get -w {self._path}")
        earlier = self._client.events_heard
        await self._client.get(self._path, watch=Watcher())
        await self._other.set(self._path, b"cool")
        await self._other.set(self._path, b"cold")
        events = await self._events_since(earlier)
        names = self._names("concerned")
        if events == 1:
            return tr(
                "One client watched `{path}` while the other changed it twice, and {rule} fired the watch once.",
                **names,
            ), True
        if events:
            return tr(
                "A needless event: a client set one watch on `{path}`, but {rule} fired it again.", **names
            ), False
        return tr("A missed change: a client watched `{path}`, but {rule} never fired the watch.", **names), False

    async def _miss_a_change(self) -> tuple[str, bool]:
        self._announce(f"set {self._path} hot")
        control = self._servers.ensemble.control
        session = self._client.cnxn.session.id
        earlier = self._client.events_heard
        await self._client.get(self._path, watch=Watcher())
        await asyncio.to_thread(control.cut_off, session)
        await self._other.set(self._path, b"hot")
        await asyncio.to_thread(control.let_in, session)
        names = self._names("missed")
        if await self._events_since(earlier):
            return tr(
                "`{path}` changed while its watcher was disconnected. On its return, {rule} fired the watch.", **names
            ), True
        return tr(
            "A missed change: `{path}` changed while its watcher was away, and {rule} told it nothing.", **names
        ), False

    @property
    def _ephemeral(self) -> str:
        return f"{self._path}/cook"

    async def _create_ephemeral(self) -> tuple[str, bool]:
        self._announce(f"create -e {self._ephemeral}")
        await self._other.create(self._ephemeral, ephemeral=True)
        return tr(
            "One client has created the ephemeral node `{path}`, which belongs to its session.", path=self._ephemeral
        ), True

    async def _end_session(self) -> tuple[str, bool]:
        self._announce("close")
        await self._other.close()
        names = self._names("close_session") | {"path": self._ephemeral}
        if await self._client.exists(self._ephemeral):
            sentence = "The session has ended, but {rule} has left `{path}` behind. The picture shows the correct tree."
            return tr(sentence, **names), False
        return tr("The session has ended, and {rule} has deleted `{path}`.", **names), True


async def _keep_or_renew_session(client: Client) -> None:
    """A session expires if the learner suspends the screen for long. The client finds that out only from a server."""
    try:
        await again(client.exists, "/")
    except SessionExpiredError:
        await client.restart()
