"""The experiments of the guided visit, and the sentence about each result.

No sentence is chosen before the real servers have answered, since a learner's rule may be wrong in any way. Sentences
are Markdown, and speak of the past: the servers run on while a learner reads, but the picture waits.
"""

import asyncio
from collections import Counter
from collections.abc import Awaitable
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from consensus_lab.board.slide import Arrow
from consensus_lab.kernel.cast import CLIENT
from consensus_lab.language.sentences import tr
from consensus_lab.language.typed_commands import program_to_type
from consensus_lab.presentation.picture import Chip, Tone
from consensus_lab.protocols.zab.messages import address_of
from consensus_lab.zookeeper.client import ConnectionLoss, NoNodeError
from consensus_lab.zookeeper.connect.client import Client
from consensus_lab.zookeeper.shell.text import refusal
from consensus_lab.zookeeper.teaching.own_server.blame import caveats, has_known_flaw, with_suspects
from consensus_lab.zookeeper.teaching.recordings.znodes import short
from consensus_lab.zookeeper.teaching.visit.audience import SETBACKS, Audience, Page, setback_sentence
from consensus_lab.zookeeper.teaching.visit.servers import COMMIT_RULE, POLL_EVERY, Servers, spare_servers, unused_path
from consensus_lab.zookeeper.teaching.visit.tree_script import TreeVisit

DATA = b"hot"
PROTOCOL_LESSONS = {"05_election", "06_zab"}
TREE_LESSONS = {"07_znodes", "08_watches", "09_sessions"}


class LoneWrite(NamedTuple):
    """A write that was sent to a leader which was cut off."""

    leader: int
    path: str
    was_confirmed: bool


class Stalled(Exception):
    """The leader will never commit a write, and the learner has read so. The visit cannot go on."""


class Visit:
    """One visit to a learner's servers. `executor` is for `spare_servers`."""

    def __init__(self, servers: Servers, audience: Audience, executor: ThreadPoolExecutor) -> None:
        self._servers = servers
        self._audience = audience
        self._executor = executor
        self.setback = ""  # a sentence on why the visit has broken off, unless that is among the servers' mishaps
        self._earlier_calls: Counter[str] = Counter()  # of the learner's rules, before the present experiment
        lessons = {rule.lesson for rule in servers.own.written.values()}
        # Someone who has begun the course at ZooKeeper has never heard of a quorum or an ACK.
        self._shows_protocol = bool(lessons & PROTOCOL_LESSONS) or not lessons or COMMIT_RULE in servers.own.written
        self._shows_tree = bool(lessons & TREE_LESSONS) or not self._shows_protocol

    async def run(self) -> None:
        """Lead through the experiments, as far as the servers allow."""
        servers = self._servers
        try:
            await self._experiments()
        except Stalled:
            pass
        except SETBACKS as error:
            sentence = await setback_sentence(servers, error)
            if not servers.show.failure:
                sentence = with_suspects(sentence, servers.suspects())
            self.setback = sentence
            await self._audience.tell(Page(sentence, tr("Enter: see what ran"), tone="red", is_setback=True))
        finally:
            await servers.close_client()

    def _begin_experiment(self) -> None:
        self._earlier_calls = self._servers.ensemble.rule_calls()

    def _has_called(self, rule: str) -> bool:
        """Whether the learner's version of this rule has run in the present experiment."""
        return self._servers.ensemble.rule_calls()[rule] > self._earlier_calls[rule]

    def _note_mishap(self, words: str, guard: str = "") -> None:
        self._servers.note_mishap(words, self._servers.suspects(guard, self._earlier_calls))

    async def _experiments(self) -> None:
        leader = await self._elect()
        path = await self._write(leader)
        if self._shows_tree:
            await self._use_tree(leader, path, tr("Enter: kill the leader"))
            self._audience.turn_to(self._servers, tr("Kill the leader"))
        killed = await self._kill_and_read(path)
        await self._write_without(killed)
        await self._restart(killed)
        if self._shows_protocol:
            await self._cut_off_leader()
        await self._invite_clients()

    async def _use_tree(self, leader: int, path: str, last_button: str) -> None:
        servers = self._servers
        client = await servers.client_at([leader])
        async with servers.second_client(leader) as other:
            await TreeVisit(servers, self._audience, client, other, path).run(last_button)

    async def _cut_off_leader(self) -> None:
        servers = self._servers
        self._audience.turn_to(servers, tr("Cut off the leader"))
        self._begin_experiment()
        write = await self._write_in_partition(servers)
        if not write.was_confirmed:  # Otherwise the learner's own rule has just shown what the faulty one would.
            await servers.repair()
            await self._repeat_with_faulty_rule()
        await self._heal(write)

    # -- a write survives its leader -----------------------------------------------------------------------------------

    async def _elect(self) -> int:
        servers = self._servers
        self._audience.turn_to(servers, tr("Write, and kill the leader"))
        self._audience.announce(tr("The servers are electing a leader …"))
        await servers.repair()
        leader = await servers.leader_of(servers.numbers)
        sentence = tr(
            "These are three real servers, each with its own process, port and files, and they have elected {leader}.",
            leader=address_of(leader),
        )
        if not self._shows_protocol:
            sentence = tr(
                "These three real servers have elected {leader} as their leader. It puts all writes in order, and its "
                "two followers copy them. Each server lists them in its log, and each new leader begins a new epoch.",
                leader=address_of(leader),
            )
            await self._audience.tell(Page(sentence, tr("Enter: go on")))
            sentence = tr(
                'A server is "looking" while it has no leader. The bar at the top shows the phases that follow: the '
                'servers elect one and make their logs agree, and in "broadcast" they serve clients.'
            )
        await self._audience.tell(Page(sentence, tr("Enter: write to them")))
        return leader

    async def _write(self, leader: int) -> str:
        servers = self._servers
        activity = tr("A client opens a session, which is a write of its own, and sends its request …")
        self._audience.announce(activity)
        client = await self._committed(servers.client_at([leader]), leader)
        path = await unused_path(servers, client, "pizza")
        self._audience.announce(activity, f"create {path} {DATA.decode()}")
        created = await self._committed(client.create(path, DATA), leader)
        await servers.wait_until_applied(client.last_zxid)
        sentence = tr(
            "Every server has applied two new writes: one opened the client's session, and the other added `{path}` to "
            "ZooKeeper's tree of data.",
            path=created,
        )
        if not self._shows_protocol:
            sentence = tr(
                'One write opened a session, and another created `{path}`. A write is "committed", or final, once it '
                'is on the disks of a "quorum": two of the three servers.',
                path=created,
            )
        done = _reply(servers.contact, tr("done"), "green")
        button = tr("Enter: let two clients change it") if self._shows_tree else tr("Enter: kill the leader")
        await self._audience.tell(Page(sentence, button, f"Created {created}", exchange=done))
        return str(created)

    async def _kill_and_read(self, path: str) -> int:
        """Return the number of the killed server."""
        servers = self._servers
        old = await servers.leader_of(servers.numbers)
        self._audience.announce(tr("The other two servers need a new leader …"), "kill leader")
        await servers.inject(f"kill {old}")
        new = await servers.leader_of(servers.other_than(old))
        servers.redirect_client([new])
        names = {"old": address_of(old), "new": address_of(new), "path": path}
        sentence = tr("{old}'s process is gone, but two of three are a majority, and they have elected {new}.", **names)
        await self._audience.tell(Page(sentence, tr("Enter: read {path}", path=path)))

        self._audience.announce(tr("The client asks the new leader …"), f"get {path}")
        data = await servers.read(path, [new])
        tone: Tone = "green" if data == DATA else "red"
        if data == DATA:
            sentence = tr("{new} still has `{path}`, so the write has survived the death of its leader.", **names)
        else:
            sentence = tr(
                "{new} does not return what the client wrote to `{path}`, although it was confirmed.", **names
            )
            servers.note_mishap(tr("a confirmed write was lost with its leader"), servers.suspects())
        button = tr("Enter: write while {node} is down", node=address_of(old))
        await self._audience.tell(_with_read(Page(sentence, button, tone=tone), servers.contact, path, data))
        return old

    async def _write_without(self, killed: int) -> None:
        servers = self._servers
        activity = tr("The client writes, and only two servers can store that …")
        self._audience.turn_to(servers, tr("Write while a server is down"))
        self._audience.announce(activity)
        self._begin_experiment()
        leader = await servers.leader_of(servers.other_than(killed))
        client = await self._committed(servers.client_at([leader]), leader)
        path = await unused_path(servers, client, "rice")
        self._audience.announce(activity, f"create {path} {DATA.decode()}")
        await self._committed(client.create(path, DATA), leader)
        await servers.wait_until_applied(client.last_zxid)
        sentence = tr(
            "{old} is still down, and {rule} has committed `{path}` without it. That is what a quorum is for: two of "
            "three servers are enough.",
            old=address_of(killed),
            rule=self._whose_rule(servers) if self._shows_protocol else address_of(leader),
            path=path,
        )
        notes = caveats(COMMIT_RULE, servers.own)
        button = tr("Enter: start {node} again", node=address_of(killed))
        done = _reply(servers.contact, tr("done"), "green")
        page = Page(sentence, button, f"Created {path}", tone="ink" if notes else "green", exchange=done, notes=notes)
        await self._audience.tell(page)

    async def _committed[T](self, request: Awaitable[T], leader: int) -> T:
        """Return the answer to a request that needs a commit. If the leader refuses that, say so and raise Stalled."""
        servers = self._servers
        answer = asyncio.ensure_future(request)
        try:
            await servers.answer_to(_until_answered_or_refused(servers, leader, answer))
            if answer.done():
                return answer.result()
        finally:
            answer.cancel()
        names = {"leader": address_of(leader), "rule": self._whose_rule(servers)}
        if servers.ensemble.control.absent():
            self._note_mishap(tr("no write was committed with one server down"), COMMIT_RULE)
            sentence = tr(
                "{leader} has two ACKs, which are a quorum, but {rule} does not commit the write. So a single crash "
                "stops every write.",
                **names,
            )
        else:
            self._note_mishap(tr("a write with all three ACKs was never committed"), COMMIT_RULE)
            sentence = tr(
                "{leader} has the ACKs of all three servers, but {rule} does not commit the client's write.", **names
            )
        await self._audience.tell(Page(sentence, tr("Enter: see what ran"), tone="red"))
        raise Stalled

    # -- a leader without a quorum -------------------------------------------------------------------------------------

    async def _restart(self, number: int) -> None:
        servers = self._servers
        node = address_of(number)
        self._audience.turn_to(servers, tr("Restart the old leader"))
        self._audience.announce(tr("{node} reads its disk, and looks for the leader …", node=node), f"start {number}")
        await servers.repair()
        leader = await servers.leader_of(servers.numbers)
        if not self._shows_protocol:
            sentence = tr("{node} is back, and has caught up with the others.", node=node)
            await self._audience.tell(Page(sentence, tr("Enter: go on")))
            return
        sentence = tr(
            "{node} is back, so let's try something harder: what if {leader} gets a write, but can't reach the others?",
            node=node,
            leader=address_of(leader),
        )
        await self._audience.tell(Page(sentence, tr("Enter: cut off the leader, and write")))

    async def _write_in_partition(self, servers: Servers) -> LoneWrite:
        """Send a write to a leader that is cut off, and tell what becomes of it."""
        activity = tr("The leader loses its links to the others, and then the client writes …")
        self._audience.announce(activity)
        leader = await servers.leader_of(servers.numbers)
        client = await servers.client_at([leader])
        path = await unused_path(servers, client, "soup")
        await servers.wait_until_applied(client.last_zxid)
        command = f"create {path} {DATA.decode()}"
        self._audience.announce(activity, command)
        # One Enter does both, because a leader that is cut off steps down before a slow reader has finished.
        await servers.inject(f"cut {leader}")
        confirmation = asyncio.create_task(_is_confirmed(client, path))
        try:
            await servers.answer_to(_until_decided(servers, leader, path, confirmation))
            servers.redirect_client(servers.other_than(leader))
            await self._tell_of_answer(servers, leader, path, confirmation)
            self._audience.announce(tr("The others give their silent leader ten seconds, and then hold an election …"))
            was_confirmed = await servers.answer_to(confirmation)
        finally:
            confirmation.cancel()
        await self._tell_of_outcome(servers, leader, path, was_confirmed)
        return LoneWrite(leader, path, was_confirmed)

    async def _tell_of_answer(self, servers: Servers, leader: int, path: str, confirmation: asyncio.Task[bool]) -> None:
        await servers.states()  # Once the leader has answered this, it has also recorded all that it did before.
        names = {"leader": address_of(leader), "rule": self._whose_rule(servers), "path": path}
        button = tr("Enter: see what the others do")
        if not confirmation.done():
            sentence = tr(
                "{leader} has `{path}` on its own disk, but it withholds the confirmation, because {rule} wants more "
                "than one ACK.",
                **names,
            )
            request = Arrow(CLIENT, address_of(leader), path, path, "arrived", token=Chip(path, "amber"))
            page = Page(sentence, button, tr("no answer"), exchange=request)
        elif confirmation.result():
            sentence = tr("{leader} has told the client that `{path}` is safe, because {rule} said yes.", **names)
            page = Page(sentence, button, f"Created {path}", exchange=_reply(address_of(leader), tr("done"), "green"))
        else:
            sentence = tr("The client's connection to {leader} has ended without a confirmation.", **names)
            page = Page(sentence, button, tr("no answer"))
        await self._audience.tell(page)

    def _whose_rule(self, servers: Servers) -> str:
        if servers is not self._servers:
            return tr("the faulty `{rule}`", rule=COMMIT_RULE)
        if self._has_called(COMMIT_RULE):
            return tr("your `{rule}`", rule=COMMIT_RULE)
        if COMMIT_RULE in servers.own.written or any(not source.text for source in servers.own.sources):
            return tr("the leader's code")  # A class from outside the lessons may commit without asking that rule.
        return tr("the library's `{rule}`", rule=COMMIT_RULE)

    async def _tell_of_outcome(self, servers: Servers, old: int, path: str, was_confirmed: bool) -> None:
        others = servers.other_than(old)
        new = await servers.leader_of(others)
        data = await servers.read(path, others)
        names = {"new": address_of(new), "rule": self._whose_rule(servers), "path": path}
        tone: Tone = "red" if was_confirmed else "green"
        notes: list[str] = []
        if data is not None:
            tone = "amber"
            sentence = tr("{new} has taken over, and `{path}` exists, although the old leader was cut off.", **names)
        elif was_confirmed:
            sentence = tr("{new} has taken over without `{path}`, so {rule} has lost a confirmed write.", **names)
            if servers is self._servers:
                self._note_mishap(tr("a confirmed write was lost"), COMMIT_RULE)
        elif has_known_flaw(COMMIT_RULE, servers.own):
            tone = "ink"
            sentence = tr(
                "{new} has taken over without `{path}`, but the client was never told that it was safe.", **names
            )
            notes = caveats(COMMIT_RULE, servers.own)
        else:
            sentence = tr(
                "{new} has taken over without `{path}`, but thanks to {rule}, the client was never told that it was "
                "safe.",
                **names,
            )
        if servers is not self._servers:
            button = tr("Enter: back to your servers")
        elif was_confirmed:
            button = tr("Enter: heal the network")
        else:
            button = tr("Enter: try that with a faulty rule")
        page = Page(sentence, button, tone=tone, notes=notes)
        await self._audience.tell(_with_read(page, servers.contact, path, data))

    async def _repeat_with_faulty_rule(self) -> None:
        """Other servers run the faulty rule, so that it spoils neither the learner's data nor the counts of calls."""
        self._audience.announce(tr("Three spare servers are starting …"))
        async with spare_servers(self._servers.own.with_starting_rule(COMMIT_RULE), self._executor) as spare:
            self._audience.turn_to(spare, tr("The same with a faulty rule"))
            await spare.leader_of(spare.numbers)
            sentence = tr(
                "These three spare servers differ from yours in one rule: their faulty `{rule}` commits after a "
                "single ACK.",
                rule=COMMIT_RULE,
            )
            await self._audience.tell(Page(sentence, tr("Enter: cut off the leader, and write")))
            await self._write_in_partition(spare)

    async def _heal(self, write: LoneWrite) -> None:
        """Let the old leader rejoin, and tell what becomes of the write that the others never had."""
        servers = self._servers
        self._audience.turn_to(servers, tr("Heal the network"))
        self._audience.announce(tr("The old leader rejoins the others …"), "heal")
        await servers.repair()
        await servers.leader_of(servers.numbers)
        if await servers.read(write.path, servers.other_than(write.leader)) is not None:
            return
        data = await servers.read(write.path, [write.leader])
        names = {"node": address_of(write.leader), "path": write.path}
        notes: list[str] = []
        if data is not None:
            self._note_mishap(tr("one server kept a write that the others lack"), "truncate")
            if self._has_called("truncate"):
                sentence = tr(
                    "{node} has rejoined, but it serves a `{path}` that the others lack: does your `truncate` remove "
                    "it?",
                    **names,
                )
            else:
                sentence = tr("{node} has rejoined, but it serves a `{path}` that the others lack.", **names)
        elif self._has_called("truncate"):
            sentence = tr("{node} has rejoined and run your `truncate`, and its lone write `{path}` is gone.", **names)
            notes = caveats("truncate", servers.own)
        else:
            sentence = tr("{node} has rejoined and adopted the new leader's log, which has no `{path}`.", **names)
        page = Page(sentence, tr("Enter: go on"), tone="ink" if data is None else "red", notes=notes)
        await self._audience.tell(_with_read(page, servers.contact, write.path, data))

    # -- other clients -------------------------------------------------------------------------------------------------

    async def _invite_clients(self) -> None:
        servers = self._servers
        self._audience.turn_to(servers, tr("Connect your own program"))
        address = servers.client_address(1)  # as in the title above the prompt
        sentence = tr(
            "Any ZooKeeper client can use your servers. In another terminal, try our shell, or zkCli, which comes with "
            "Apache's ZooKeeper."
        )
        code = f"$ {program_to_type(from_any_folder=True)} zk shell {address}\n$ zkCli.sh -server {address}"
        await self._audience.tell(Page(sentence, tr("Enter: connect from Python"), code=code))

        python = program_to_type("python", from_any_folder=True)
        sentence = tr("Start `{python}`, and use the client kazoo, which came with consensus-lab.", python=python)
        program = [
            "from kazoo.client import KazooClient",
            f'zk = KazooClient("{address}")',
            "zk.start()",
            'zk.create("/tea", b"hot")',
        ]
        await self._audience.tell(Page(sentence, tr("Enter: see what ran"), code="\n".join(program)))


async def _is_confirmed(client: Client, path: str) -> bool:
    """Create a znode. Return False if the connection ends without an answer."""
    try:
        await client.create(path, DATA)
    except ConnectionLoss:
        return False
    return True


async def _until_decided(servers: Servers, leader: int, path: str, confirmation: asyncio.Task[bool]) -> None:
    """Wait for an answer, or until the leader has refused to commit. Mere silence might be due to a slow disk."""
    while not (confirmation.done() or servers.waits_with_own_ack(leader, path)):
        await asyncio.wait([confirmation], timeout=POLL_EVERY)


async def _until_answered_or_refused[T](servers: Servers, leader: int, answer: asyncio.Future[T]) -> None:
    while not (answer.done() or servers.refuses_to_commit(leader)):
        await asyncio.wait([answer], timeout=POLL_EVERY)


def _reply(node: str, words: str, tone: Tone) -> Arrow | None:
    return Arrow(node, CLIENT, words, words, "arrived", token=Chip(words, tone)) if node else None


def _with_read(page: Page, node: str, path: str, data: bytes | None) -> Page:
    """Add what a server has answered to a read."""
    page = page._replace(read=f"get {path}")
    if data is None:
        return page._replace(answer=refusal(NoNodeError(path)), exchange=_reply(node, tr("none"), page.tone))
    words = short(data) or "''"
    return page._replace(answer=words, exchange=_reply(node, words, page.tone))
