"""The experiments of "Run my lock". As in `script`, each sentence is chosen from what has really happened.

The learner may know no protocol, so the sentences use only the terms of the chapters on ZooKeeper's clients.
"""

from __future__ import annotations

import asyncio

from consensus_lab.language.sentences import tr
from consensus_lab.net.platforms import WINDOWS
from consensus_lab.protocols.zab.messages import address_of
from consensus_lab.zookeeper.teaching.own_server.parts import RULES
from consensus_lab.zookeeper.teaching.own_server.written import WrittenRule
from consensus_lab.zookeeper.teaching.visit import lock_contest
from consensus_lab.zookeeper.teaching.visit.audience import SETBACKS, Audience, Page, setback_sentence, whose
from consensus_lab.zookeeper.teaching.visit.lock_contest import Contender, Contest, Harm, StoreWrite


class LockVisit:
    """One run of a learner's lock, through four faults."""

    def __init__(self, contest: Contest, audience: Audience) -> None:
        self.suspect: WrittenRule | None = None  # after a setback, the rule that the last page offers to open
        self._contest = contest
        self._servers = contest.servers
        self._audience = audience
        self._command = ""  # of the present experiment

    async def run(self) -> bool:
        """Lead through the experiments, and return whether the lock has come through all of them."""
        c1, c2, c3, c4 = self._contest.clients
        try:
            await self._introduce()
            await self._compete(c1, c2, c3)
            await self._kill_holder(c1, c2, c3)
            await self._kill_leader(c2, c3)
            await self._lose_reply(c4)
            await self._pause_holder(c2, c3)
            await self._resume(c2, c3)
            await self._release(c3, c4)
            await self._show_program()
        except SETBACKS as error:
            await self._tell_of_setback(error)
            return False
        finally:
            await self._servers.close_client()
        return True

    async def _tell_of_setback(self, error: Exception) -> None:
        written = {**self._contest.own.written, **self._servers.own.written}
        rule = written.get(error.rule) if isinstance(error, Harm) else None
        candidates = [] if rule else written.values()
        sentence = await setback_sentence(self._servers, error, candidates, self._contest.called_rules())
        rule = written.get(self._servers.show.failed_rule, rule)
        button = tr("Enter: stop the servers, and go on")
        if rule is not None and rule.asked in (*self._contest.own.ASKED, *self._servers.own.ASKED):
            self.suspect = rule
            button = tr("Enter: open your rule {rule}", rule=f"{rule.name}()")
        await self._audience.tell(Page(sentence, button, tone="red", is_setback=True))

    def _begin(self, title: str, activity: str, command: str = "") -> None:
        self._command = command
        self._audience.turn_to(self._servers, title)
        self._audience.announce(activity, command)

    def _whose(self, rule: str) -> str:
        return whose(rule, self._contest.own)

    # -- the experiments -----------------------------------------------------------------------------------------------

    async def _introduce(self) -> None:
        servers = self._servers
        self._begin(tr("Real servers, real clients"), tr("Three servers and four clients are starting …"))
        await servers.repair()  # An earlier run has killed a server.
        leader = await servers.leader_of(servers.numbers)
        await self._contest.start()
        sentence = tr(
            "Each server and each client here is a real process. All three servers keep a copy of the tree, and they "
            "have elected {leader} as their leader, which puts all writes in order.",
            leader=address_of(leader),
        )
        notes = [*self._contest.own.credits(), *servers.own.notes]
        if servers.own.written:
            note = "You also wrote {written} of the servers' {total} rules."
            notes.append(tr(note, written=len(servers.own.written), total=len(RULES)))
        await self._audience.tell(Page(sentence, tr("Enter: let three clients ask for the lock"), notes=notes))

    async def _compete(self, first: Contender, *others: Contender) -> None:
        self._begin(tr("Wait in line"), tr("Three clients ask for the lock, one after another …"))
        first.tell("acquire")
        await self._until_it_holds(first)
        for client in others:
            await self._join_line(client)
        sentence = tr(
            "{holder} holds the lock, and has written to the store with its ticket's number as the fencing token. "
            "For each of the others, {rule} has found a ticket to wait for. What if {holder} dies with the lock?",
            holder=first.name,
            rule=self._whose("before"),
        )
        await self._audience.tell(Page(sentence, tr("Enter: kill the holder")))

    async def _kill_holder(self, holder: Contender, successor: Contender, last: Contender) -> None:
        assert holder.process is not None
        names = {"old": holder.name, "new": successor.name}
        activity = tr(
            "{old} is dead, but the servers can't tell a dead client from a slow one. They wait for its session's "
            "timeout of {seconds:g} seconds …",
            old=holder.name,
            seconds=lock_contest.SESSION_TIMEOUT,
        )
        self._begin(tr("Kill the holder"), activity, _kill_command(holder.process.pid))
        earlier_events = last.report.events
        holder.crash()
        await self._until_it_takes_over(successor, holder)
        await self._until_it_waits(last)
        sentence = tr(
            "{old}'s session has expired, so the servers have deleted its ticket. In {new}, {rule} then found "
            "nobody ahead, so {new} now holds the lock.",
            rule=self._whose("before"),
            **names,
        )
        notes = []
        if last.report.events > earlier_events:
            notes.append(tr("A needless wake-up: {client} was woken, too, but must go on waiting.", client=last.name))
        elif not last.report.watched:
            notes.append(tr("{client} has no watch, and keeps asking the servers instead.", client=last.name))
        await self._audience.tell(Page(sentence, tr("Enter: kill the servers' leader"), tone="green", notes=notes))

    async def _kill_leader(self, holder: Contender, waiter: Contender) -> None:
        servers = self._servers
        contest = self._contest
        old = await servers.leader_of(servers.numbers)
        process = servers.ensemble.servers[old].process
        assert process is not None
        self._begin(tr("Kill the leader"), tr("The other two servers need a new leader …"), _kill_command(process.pid))
        await servers.inject(f"kill {old}")
        await contest.until(
            lambda: "leader" in contest.modes.values(), tr("The servers have not all joined one leader.")
        )
        new = await servers.leader_of(servers.other_than(old))
        await contest.until(
            lambda: all(client.report.server for client in contest.clients if client.runs),
            tr("Not every client has reconnected."),
        )
        await self._until_it_waits(waiter)
        if not contest.nodes_of(holder):
            raise Harm(tr("{client}'s ticket is gone, although it has not released the lock.", client=holder.name))
        holder.tell("write")
        _refuse_rejection(await self._next_write(holder))
        sentence = tr(
            "{old} is dead, and the other two servers have elected {new}. The clients have reconnected and kept their "
            "sessions, so {holder} still holds the lock and has written again, while {waiter} still waits.",
            old=address_of(old),
            new=address_of(new),
            holder=holder.name,
            waiter=waiter.name,
        )
        await self._audience.tell(
            Page(sentence, tr("Enter: let a fourth client ask, and lose its reply"), tone="green")
        )

    async def _lose_reply(self, client: Contender) -> None:
        control = self._servers.ensemble.control
        name = client.name
        self._begin(tr("Lose a reply"), tr("{client} sends its create, but will get no reply …", client=name))
        await asyncio.to_thread(control.lose_next_answer, operation="create")
        await self._join_line(client)
        lost = await asyncio.to_thread(control.lost_answers)
        nodes = self._contest.nodes_of(client)
        if len(nodes) != 1:
            sentence = tr("{client} has {count} tickets in line instead of one.", client=name, count=len(nodes))
            raise Harm(sentence, "stand_in_line")
        if any(answer.path.startswith(f"{self._contest.path}/") for answer in lost):
            sentence = tr(
                "A server created {client}'s ticket, and then closed the connection instead of replying. Thanks to "
                "{rule}, {client} is in line exactly once.",
                client=name,
                rule=self._whose("stand_in_line"),
            )
        else:
            sentence = tr(
                "{client} is in line, but the fault has missed the request that created its ticket.", client=name
            )
        await self._audience.tell(Page(sentence, tr("Enter: pause the holder")))

    async def _pause_holder(self, holder: Contender, successor: Contender) -> None:
        activity = tr("{old} freezes just before its next write, and sends no more pings …", old=holder.name)
        self._begin(tr("Pause the holder"), activity)
        holder.pause()
        await self._until_it_takes_over(successor, holder)
        sentence = tr(
            "{old}'s session has expired, so {new} holds the lock and has written. But {old} has noticed nothing, and "
            "is about to write, too. No lock can prevent that.",
            old=holder.name,
            new=successor.name,
        )
        await self._audience.tell(Page(sentence, tr("Enter: wake {client} up", client=holder.name), tone="amber"))

    async def _resume(self, old: Contender, new: Contender) -> None:
        self._begin(tr("The late write"), tr("{old} wakes up, and writes …", old=old.name))
        old.resume()
        write = await self._next_write(old)
        facts = {"old": old.name, "new": new.name, "late": write.token, "newest": new.report.token}
        if write.is_accepted:
            sentence = tr(
                "The store has accepted {old}'s late write with token {late} after {new}'s with token {newest}, so a "
                "former holder has overwritten the holder's data.",
                **facts,
            )
            raise Harm(sentence, "takes")
        await self._contest.until(lambda: old.report.phase == "expired", tr("Not every client has reconnected."))
        sentence = tr(
            "{old} wrote with token {late}, but the store had already seen {new}'s token {newest}, and {rule} rejected "
            "the write. Only afterwards did {old} learn that its session had expired.",
            rule=self._whose("takes"),
            **facts,
        )
        await self._audience.tell(
            Page(sentence, tr("Enter: let {client} release the lock", client=new.name), tone="green")
        )

    async def _release(self, holder: Contender, successor: Contender) -> None:
        self._begin(tr("Release the lock"), tr("{client} deletes its ticket …", client=holder.name))
        holder.release()
        await self._until_it_holds(successor)
        sentence = tr(
            "{old} has released the lock, and {new} has it. In this run, the lock and the store have survived a killed "
            "holder, a killed leader, a lost reply and a paused holder.",
            old=holder.name,
            new=successor.name,
        )
        own = self._contest.own
        notes = own.credits()
        doubtful = [rule.name for rule in own.written.values() if rule.verdict != "passed"]
        if doubtful:
            note = "One run can miss a mistake, and these rules have not passed their tests: {rules}."
            notes.append(tr(note, rules=tr(", ").join(doubtful)))
        await self._audience.tell(Page(sentence, tr("Enter: go on"), tone="green", notes=notes))

    async def _show_program(self) -> None:
        self._begin(tr("Connect your own program"), "")
        program = ["from consensus_lab.zookeeper.connect import connect"]
        if {"before", "stand_in_line"} <= self._contest.own.written.keys():
            program += ["from exercise import ExclusiveLock, SturdyLock", "class Lock(ExclusiveLock, SturdyLock): pass"]
        else:
            program.append("from consensus_lab.zookeeper.recipes.locks import Lock")
        address = self._servers.client_address(min(self._contest.modes))
        program += [
            f'async with connect("{address}") as zk:',
            '    await zk.ensure_path("/jobs")',
            '    async with Lock(zk, "/jobs") as token:',
            "        print(token)",
        ]
        sentence = tr("In an `async def` of your own, the inner block runs with the lock held.")
        await self._audience.tell(Page(sentence, tr("Enter: stop the servers, and go on"), code="\n".join(program)))

    # -- waiting for the clients ---------------------------------------------------------------------------------------

    async def _join_line(self, client: Contender) -> None:
        client.tell("acquire")
        await self._until_it_waits(client)

    async def _until_it_waits(self, client: Contender) -> None:
        missing = tr("{client} neither holds the lock nor watches a ticket.", client=client.name)
        await self._contest.until(lambda: client.waits, missing)

    async def _until_it_holds(self, client: Contender) -> None:
        contest = self._contest
        stall = tr("A stall: it is {client}'s turn, but it has not taken the lock.", client=client.name)
        await contest.until(lambda: any(other.holds for other in contest.clients), stall)
        holder = next(other for other in contest.clients if other.holds)
        if holder is not client:
            raise Harm(
                tr("{holder} has taken the lock ahead of {client}.", holder=holder.name, client=client.name), "before"
            )
        _refuse_rejection(contest.writes[-1])

    async def _until_it_takes_over(self, successor: Contender, silent: Contender) -> None:
        """Wait until the session of a killed or paused holder has expired, and the next client holds the lock."""
        contest = self._contest
        if contest.line and not contest.line[0].session:
            sentence = "{client}'s ticket is not ephemeral, so it outlives the session, and the others wait forever."
            raise Harm(tr(sentence, client=silent.name), "stand_in_line")
        missing = tr("A stall: the servers have not deleted {client}'s ticket.", client=silent.name)
        await contest.until(lambda: successor.holds or not contest.nodes_of(silent), missing)
        if contest.nodes_of(silent):
            sentence = "{holder} has taken the lock, although {client}'s ticket is still ahead of its own."
            raise Harm(tr(sentence, holder=successor.name, client=silent.name), "before")
        activity = tr("{old}'s ticket is gone, so {new} should take the lock …", old=silent.name, new=successor.name)
        self._audience.announce(activity, self._command)
        await self._until_it_holds(successor)

    async def _next_write(self, client: Contender) -> StoreWrite:
        earlier = client.report.writes
        missing = tr("{client} has not written to the store.", client=client.name)
        await self._contest.until(lambda: client.report.writes > earlier, missing)
        return self._contest.writes[-1]


def _refuse_rejection(write: StoreWrite) -> None:
    if not write.is_accepted:
        sentence = "The store has rejected {client}'s write with token {token}, although {client} holds the lock."
        raise Harm(tr(sentence, client=write.client, token=write.token), "takes")


def _kill_command(pid: int) -> str:
    """What one would type in a shell to do the same."""
    return f"taskkill /F /PID {pid}" if WINDOWS else f"kill -9 {pid}"
