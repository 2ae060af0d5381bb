"""The experiments of "Run my whole ZooKeeper", with which the course ends. They are those of the other two visits.

`TreeExperiments` tries the tree, the watches and the sessions. `Handover` then puts the learner's lock on top of them,
and kills first the leader and then the holder.
"""

from collections.abc import Sequence

from consensus_lab.board.terminal import Span
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.zab.messages import address_of
from consensus_lab.zookeeper.teaching.own_server.blame import caveats, whose
from consensus_lab.zookeeper.teaching.own_server.lock_words import CLIENTS, Outcome
from consensus_lab.zookeeper.teaching.own_server.written import WrittenRule
from consensus_lab.zookeeper.teaching.visit.audience import Audience, Page
from consensus_lab.zookeeper.teaching.visit.lock_contest import Contest
from consensus_lab.zookeeper.teaching.visit.lock_script import LockVisit
from consensus_lab.zookeeper.teaching.visit.script import Visit

CONTENDERS = CLIENTS[:3]


class TreeExperiments(Visit):
    """The first half. `is_complete` tells whether the servers have come through it."""

    is_complete = False

    async def _experiments(self) -> None:
        servers = self._servers
        self._shows_tree = True
        self._audience.turn_to(servers, tr("Everything at once"))
        self._audience.announce(tr("The servers are electing a leader …"))
        leader = await servers.leader_of(servers.numbers)
        sentence = tr(
            "Three real servers have elected {leader}. First we try their tree, watches and sessions, and then real "
            "clients build a lock from those.",
            leader=address_of(leader),
        )
        await self._audience.tell(Page(sentence, tr("Enter: write to them"), notes=servers.own.notes))
        path = await self._write(leader)
        await self._use_tree(leader, path, tr("Enter: let three clients ask for the lock"))
        self.is_complete = True


class Handover(LockVisit):
    """The second half. Whatever goes wrong is left to the last page, which offers the repair."""

    def __init__(self, contest: Contest, audience: Audience) -> None:
        super().__init__(contest, audience)
        self.events: list[Span] = []  # what has happened so far, in a few words each
        self.setback = ""  # a sentence on why the experiments have broken off
        self.suspects: Sequence[WrittenRule] = ()  # of that setback
        self._mishaps = contest.servers.mishaps

    async def _experiments(self) -> None:
        holder, successor, last = self._contest.clients
        self._begin(tr("Wait in line"), tr("Three real clients are starting …"))
        await self._contest.start()
        await self._compete(holder, successor, last)
        await self._tell(self._in_line(holder.name), tr("Enter: kill the servers' leader"), *self._contest.own.notes)

        old_leader = await self._leader()
        outcome = await self._kill_leader(holder, successor)
        self.events.append(Span(tr("leader {node} killed", node=old_leader), "amber"))
        self.events.append(Span(tr("{node} elected", node=await self._leader()), "blue"))
        await self._tell(outcome, tr("Enter: kill the holder"))

        outcome = await self._kill_holder(holder, successor, last)
        self.events.append(Span(tr("holder {client} killed", client=holder.name), "amber"))
        self.events.append(Span(tr("{client} has the lock", client=successor.name), "green", bold=True))
        await self._tell(outcome, tr("Enter: restart {node}, and see what ran", node=old_leader))

        activity = tr("{node} reads its disk, and looks for the leader …", node=old_leader)
        self._begin(tr("Restart the old leader"), activity)
        await self._servers.repair()
        await self._leader()

    async def _leader(self) -> str:
        """Wait until all running servers follow one leader, and return its name."""
        running = [number for number, server in self._servers.ensemble.servers.items() if server.runs]
        return address_of(await self._servers.leader_of(running))

    def _in_line(self, holder: str) -> Outcome:
        own = self._contest.own
        sentence = tr(
            "Each of three real clients has an ephemeral, sequential node as its ticket. {holder} holds the lock, and "
            "the others watch the ticket that {rule} has found for them.",
            holder=holder,
            rule=whose("before", own),
        )
        # The page on the killed holder has the caveats of `before`.
        return Outcome(sentence, notes=caveats("stand_in_line", own))

    async def _tell_of_setback(self, error: Exception) -> None:
        self.setback, self.suspects = await self._blame(error)
        await self._audience.tell(Page(self.setback, tr("Enter: see what ran"), tone="red", is_setback=True))
