"""The experiments of the guided visit on the tree, the watches and the sessions. They assume no protocol.

As in `script`, each sentence is chosen after the servers have answered. A harm gets a red page, and the visit goes on.
"""

import asyncio
from collections import Counter
from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client import BadVersionError, NodeExistsError, SessionExpiredError, Watcher, again
from consensus_lab.zookeeper.connect.client import Client
from consensus_lab.zookeeper.teaching.own_server.blame import caveats, whose, with_suspects
from consensus_lab.zookeeper.teaching.visit.audience import Audience, Page
from consensus_lab.zookeeper.teaching.visit.servers import Servers


class Result(NamedTuple):
    """The outcome of an experiment."""

    sentence: str
    rule: str = ""  # the rule that the experiment tries
    harm: str = ""  # a phrase for the last page, if the servers did wrong


class TreeVisit:
    """Two clients of the same server use the znode `path`, which has just been created. They leave it 'hot'."""

    def __init__(self, servers: Servers, audience: Audience, client: Client, other: Client, path: str) -> None:
        self._servers = servers
        self._audience = audience
        self._client = client
        self._other = other
        self._path = path
        self._earlier_calls: Counter[str] = Counter()  # of the learner's rules, before the present experiment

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
            self._earlier_calls = self._servers.ensemble.rule_calls()
            result = await self._servers.answer_to(experiment())
            await self._servers.wait_until_applied(max(self._client.last_zxid, self._other.last_zxid))
            await self._audience.tell(self._page_of(result, button))

    def _page_of(self, result: Result, button: str) -> Page:
        servers = self._servers
        if not result.harm:
            return Page(result.sentence, button, notes=caveats(result.rule, servers.own))
        suspects = servers.suspects(result.rule, self._earlier_calls)
        servers.note_mishap(result.harm, suspects)
        advice = with_suspects("", [rule for rule in suspects if rule.name != result.rule]).strip()
        return Page(result.sentence, button, tone="red", notes=[advice] if advice else [])

    def _sound(self, sentence: str, rule: str, path: str = "") -> Result:
        """Credit the rule, unless it is the learner's and the server has got by without calling it."""
        servers = self._servers
        calls = servers.ensemble.rule_calls() - self._earlier_calls
        if rule in servers.own.written and rule not in calls:
            return Result(tr(sentence, rule=tr("the server"), path=path or self._path))
        return Result(tr(sentence, rule=whose(rule, servers.own), path=path or self._path), rule)

    def _harmful(self, harm: str, sentence: str, rule: str, path: str = "") -> Result:
        """Blame the rule only if it is the suspect. Any other rule that has run may have caused the harm, too."""
        suspects = self._servers.suspects(rule, self._earlier_calls)
        is_suspect = any(suspect.name == rule for suspect in suspects)
        culprit = whose(rule, self._servers.own) if is_suspect else tr("the server")
        return Result(tr(sentence, rule=culprit, path=path or self._path), rule, harm)

    def _announce(self, command: str = "") -> None:
        self._audience.announce(tr("The clients send their requests …"), command)

    async def _events_since(self, earlier: int) -> int:
        """A server sends an event before any later reply, so none is still in flight after this read."""
        await again(self._client.exists, self._path)
        return self._client.events_heard - earlier

    # -- the experiments -----------------------------------------------------------------------------------------------

    async def _write_twice(self) -> Result:
        self._announce(f"set -v 0 {self._path} cold")
        await self._other.set(self._path, b"warm", version=0)
        try:
            await self._client.set(self._path, b"cold", version=0)
        except BadVersionError:
            sentence = "Two writes to `{path}` expected version 0, so {rule} rejected the second (✗ in the logs)."
            return self._sound(sentence, "next_version")
        sentence = "A lost update: two clients both expected version 0 of `{path}`, and {rule} let both write."
        return self._harmful(tr("a lost update"), sentence, "next_version")

    async def _fail_a_multi(self) -> Result:
        self._announce()
        changes = self._client.transaction()
        changes.create(f"{self._path}/ham").delete(f"{self._path}/missing")
        await changes.commit()
        if await self._client.get_children(self._path):
            sentence = "One part of a multi failed, but {rule} let its other part create `{path}/ham`."
            return self._harmful(tr("half of a multi"), sentence, "all_or_nothing")
        sentence = "A multi was to create `{path}/ham` and delete a node that doesn't exist, and {rule} did neither."
        return self._sound(sentence, "all_or_nothing")

    async def _get_in_line(self) -> Result:
        """The nodes are ephemeral, like those of a lock, so the last experiment clears them away."""
        prefix = f"{self._path}/job"
        self._announce(f"create -s -e {prefix}")
        try:
            first = await self._other.create(prefix, ephemeral=True, sequence=True)
            second = await self._other.create(prefix, ephemeral=True, sequence=True)
            await self._other.delete(first)
            third = await self._other.create(prefix, ephemeral=True, sequence=True)
        except NodeExistsError:
            sentence = "A client got no sequential node, because {rule} chose a name that was taken."
            return self._harmful(tr("a name chosen twice"), sentence, "numbered")
        if not first < second < third:
            sentence = "A newcomer has jumped the line: {rule} gave a later node no higher number."
            return self._harmful(tr("a jumped line"), sentence, "numbered")
        sentence = "The first of two sequential nodes was deleted, and {rule} still gave the third a higher number."
        return self._sound(sentence, "numbered")

    async def _watch(self) -> Result:
        self._announce(f"get -w {self._path}")
        earlier = self._client.events_heard
        await self._client.get(self._path, watch=Watcher())
        await self._other.set(self._path, b"cool")
        await self._other.set(self._path, b"cold")
        events = await self._events_since(earlier)
        if events == 1:
            sentence = "One client watched `{path}` while the other changed it twice, and {rule} fired the watch once."
            return self._sound(sentence, "concerned")
        if events:
            sentence = "A needless event: a client set one watch on `{path}`, but {rule} fired it again."
            return self._harmful(tr("a needless event"), sentence, "concerned")
        sentence = "A missed change: a client watched `{path}`, but {rule} never fired the watch."
        return self._harmful(tr("a missed change"), sentence, "concerned")

    async def _miss_a_change(self) -> Result:
        self._announce(f"set {self._path} hot")
        control = self._servers.ensemble.control
        session = self._client.cnxn.session.id
        earlier = self._client.events_heard
        await self._client.get(self._path, watch=Watcher())
        await asyncio.to_thread(control.cut_off, session)
        await self._other.set(self._path, b"hot")
        await asyncio.to_thread(control.let_in, session)
        if await self._events_since(earlier):
            sentence = "`{path}` changed while its watcher was disconnected. On its return, {rule} fired the watch."
            return self._sound(sentence, "missed")
        sentence = "A missed change: `{path}` changed while its watcher was away, and {rule} told it nothing."
        return self._harmful(tr("a missed change"), sentence, "missed")

    @property
    def _ephemeral(self) -> str:
        return f"{self._path}/cook"

    async def _create_ephemeral(self) -> Result:
        self._announce(f"create -e {self._ephemeral}")
        await self._other.create(self._ephemeral, ephemeral=True)
        sentence = "One client has created the ephemeral node `{path}`, which belongs to its session."
        return Result(tr(sentence, path=self._ephemeral))

    async def _end_session(self) -> Result:
        self._announce("close")
        await self._other.close()
        if await self._client.exists(self._ephemeral):
            sentence = "The session has ended, but {rule} has left `{path}` behind. The picture shows the correct tree."
            return self._harmful(tr("a leftover ephemeral node"), sentence, "close_session", self._ephemeral)
        sentence = "The session has ended, and {rule} has deleted `{path}`."
        return self._sound(sentence, "close_session", self._ephemeral)


async def _keep_or_renew_session(client: Client) -> None:
    """A session expires if the learner suspends the screen for long. The client finds that out only from a server."""
    try:
        await again(client.exists, "/")
    except SessionExpiredError:
        await client.restart()
