"""The experiments of "Run my lock". As in `script`, each sentence is chosen from what has really happened.

The site simulates the same experiments, so the sentences about their results are in `own_server/lock_words.py`.
"""

import asyncio

from consensus_lab.language.sentences import tr
from consensus_lab.net.platforms import WINDOWS
from consensus_lab.protocols.zab.messages import address_of
from consensus_lab.zookeeper.teaching.own_server import lock_words
from consensus_lab.zookeeper.teaching.own_server.blame import (
    Mishap,
    disclaimer,
    summary_of,
    suspects_among,
    with_suspects,
)
from consensus_lab.zookeeper.teaching.own_server.lock_words import Harm, Outcome
from consensus_lab.zookeeper.teaching.own_server.parts import RULES
from consensus_lab.zookeeper.teaching.own_server.written import WrittenRule
from consensus_lab.zookeeper.teaching.visit import lock_contest
from consensus_lab.zookeeper.teaching.visit.audience import SETBACKS, Audience, Page, setback_sentence
from consensus_lab.zookeeper.teaching.visit.lock_contest import Contender, Contest, StoreWrite


class LockVisit:
    """One run of a learner's lock, through four faults."""

    def __init__(self, contest: Contest, audience: Audience) -> None:
        self.suspect: WrittenRule | None = None  # the rule that the last page offers to open
        self._contest = contest
        self._servers = contest.servers
        self._audience = audience
        self._command = ""  # of the present experiment
        self._mishaps: list[Mishap] = []  # those after which the experiments can go on

    async def run(self) -> bool:
        """Lead through the experiments, and return whether the lock has come through all of them."""
        try:
            await self._experiments()
        except (Harm, *SETBACKS) as error:
            await self._tell_of_setback(error)
            return False
        finally:
            await self._servers.close_client()
        return True

    async def _experiments(self) -> None:
        c1, c2, c3, c4 = self._contest.clients
        await self._introduce()
        await self._compete(c1, c2, c3)
        await self._tell(lock_words.in_line(self._contest.own, c1.name), tr("Enter: kill the holder"))
        outcome = await self._kill_holder(c1, c2, c3)
        await self._tell(outcome, tr("Enter: kill the servers' leader"))
        outcome = await self._kill_leader(c2, c3)
        await self._tell(outcome, tr("Enter: let a fourth client ask, and lose its reply"))
        await self._lose_reply(c4)
        await self._pause_holder(c2, c3)
        await self._resume(c2, c3)
        await self._release(c3, c4)
        await self._show_program()

    @property
    def _written(self) -> dict[str, WrittenRule]:
        return {**self._contest.own.written, **self._servers.own.written}

    def _suspects(self, guard: str = "") -> list[WrittenRule]:
        called = self._contest.rule_calls() + self._servers.ensemble.rule_calls()
        return suspects_among(self._written.values(), called, guard)

    async def _blame(self, error: Exception) -> tuple[str, list[WrittenRule]]:
        """Say why the experiments have ended early, and return the suspects with the likeliest first."""
        sentence = await setback_sentence(self._servers, error)
        if self._servers.show.failure:
            suspects = [rule for rule in self._written.values() if rule.name == self._servers.show.failed_rule]
        else:
            guard = error.rule if isinstance(error, Harm) else ""
            suspects = self._suspects(guard)
            sentence = with_suspects(sentence, [rule for rule in suspects if rule.name != guard])
        return sentence, suspects

    async def _tell_of_setback(self, error: Exception) -> None:
        sentence, suspects = await self._blame(error)
        notes = [summary_of(self._mishaps)] if self._mishaps else []
        await self._audience.tell(Page(sentence, self._last_button(suspects), tone="red", is_setback=True, notes=notes))

    def _last_button(self, suspects: list[WrittenRule]) -> str:
        """Choose the `suspect`, and return the button that opens it, if there is one."""
        earlier = [rule for mishap in self._mishaps for rule in mishap.suspects]
        in_lessons = (*self._contest.own.ASKED, *self._servers.own.ASKED)
        self.suspect = next((rule for rule in (*suspects, *earlier) if rule.asked in in_lessons), None)
        if self.suspect is None:
            return tr("Enter: stop the servers, and go on")
        return tr("Enter: open your rule {rule}", rule=f"{self.suspect.name}()")

    def _begin(self, title: str, activity: str, command: str = "") -> None:
        self._command = command
        self._audience.turn_to(self._servers, title)
        self._audience.announce(activity, command)

    async def _tell(self, outcome: Outcome, button: str, *notes: str) -> None:
        await self._audience.tell(Page(outcome.sentence, button, tone=outcome.tone, notes=[*notes, *outcome.notes]))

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

    async def _kill_holder(self, holder: Contender, successor: Contender, last: Contender) -> Outcome:
        assert holder.process is not None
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
        notes = []
        if last.report.events > earlier_events:
            notes.append(lock_words.needless_wake_up(last.name))
            self._mishaps.append(Mishap(tr("a needless wake-up"), self._suspects("before")))
        elif not last.report.watched:
            notes.append(tr("{client} has no watch, and keeps asking the servers instead.", client=last.name))
            self._mishaps.append(Mishap(tr("waiting without a watch"), self._suspects("wait_until_gone")))
        outcome = lock_words.holder_killed(self._contest.own, holder.name, successor.name)
        return Outcome(outcome.sentence, "amber", notes) if notes else outcome

    async def _kill_leader(self, holder: Contender, waiter: Contender) -> Outcome:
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
        return lock_words.leader_killed(address_of(old), address_of(new), holder.name, waiter.name)

    async def _lose_reply(self, client: Contender) -> None:
        control = self._servers.ensemble.control
        name = client.name
        self._begin(tr("Lose a reply"), tr("{client} sends its create, but will get no reply …", client=name))
        await asyncio.to_thread(control.lose_next_answer, operation="create")
        await self._join_line(client)
        lost = await asyncio.to_thread(control.lost_answers)
        nodes = self._contest.nodes_of(client)
        if len(nodes) != 1:
            raise lock_words.not_one_ticket(name, len(nodes))
        if any(answer.path.startswith(f"{self._contest.path}/") for answer in lost):
            outcome = lock_words.reply_lost(self._contest.own, name)
        else:
            sentence = "{client} is in line, but the fault has missed the request that created its ticket."
            outcome = Outcome(tr(sentence, client=name))
        await self._tell(outcome, tr("Enter: pause the holder"))

    async def _pause_holder(self, holder: Contender, successor: Contender) -> None:
        activity = tr("{old} freezes just before its next write, and sends no more pings …", old=holder.name)
        self._begin(tr("Pause the holder"), activity)
        holder.pause()
        await self._until_it_takes_over(successor, holder)
        outcome = lock_words.holder_paused(holder.name, successor.name)
        await self._tell(outcome, tr("Enter: wake {client} up", client=holder.name))

    async def _resume(self, old: Contender, new: Contender) -> None:
        self._begin(tr("The late write"), tr("{old} wakes up, and writes …", old=old.name))
        old.resume()
        write = await self._next_write(old)
        if write.is_accepted:
            raise lock_words.late_write_accepted(old.name, new.name, write.token, new.report.token)
        await self._contest.until(lambda: old.report.phase == "expired", tr("Not every client has reconnected."))
        outcome = lock_words.late_write_rejected(self._contest.own, old.name, new.name, write.token, new.report.token)
        await self._tell(outcome, tr("Enter: let {client} release the lock", client=new.name))

    async def _release(self, holder: Contender, successor: Contender) -> None:
        self._begin(tr("Release the lock"), tr("{client} deletes its ticket …", client=holder.name))
        holder.release()
        await self._until_it_holds(successor)
        own = self._contest.own
        await self._tell(lock_words.released(own, holder.name, successor.name), tr("Enter: go on"), *own.credits())

    async def _show_program(self) -> None:
        self._begin(tr("Connect your own program"), "")
        address = self._servers.client_address(min(self._contest.modes))
        program = [
            "from kazoo.client import KazooClient",
            f'zk = KazooClient("{address}")',
            "zk.start()",
            'lock = zk.Lock("/jobs")',
            "with lock:",
            "    print(int(lock.node[-10:]))",
            "zk.stop()",
        ]
        sentence = tr(
            "At work, take the lock from kazoo. This program prints its fencing token. On the site, "
            '"Your lock at work" adds what to do without a connection, and "In practice" goes on from there.'
        )
        blamed = [mishap.suspects[0] for mishap in self._mishaps if len(mishap.suspects) == 1]
        doubts = disclaimer(rule for rule in self._written.values() if rule not in blamed)
        notes = [note for note in (summary_of(self._mishaps), doubts) if note]
        await self._audience.tell(Page(sentence, self._last_button([]), code="\n".join(program), notes=notes))

    # -- waiting for the clients ---------------------------------------------------------------------------------------

    async def _join_line(self, client: Contender) -> None:
        client.tell("acquire")
        await self._until_it_waits(client)

    async def _until_it_waits(self, client: Contender) -> None:
        await self._contest.until(lambda: client.waits, lock_words.not_waiting(client.name))

    async def _until_it_holds(self, client: Contender) -> None:
        contest = self._contest
        await contest.until(lambda: any(other.holds for other in contest.clients), lock_words.stall(client.name))
        holder = next(other for other in contest.clients if other.holds)
        if holder is not client:
            raise lock_words.out_of_turn(holder.name, client.name)
        _refuse_rejection(contest.writes[-1])

    async def _until_it_takes_over(self, successor: Contender, silent: Contender) -> None:
        """Wait until the session of a killed or paused holder has expired, and the next client holds the lock."""
        contest = self._contest
        if contest.line and not contest.line[0].session:
            raise lock_words.ticket_not_ephemeral(silent.name)
        missing = tr("A stall: the servers have not deleted {client}'s ticket.", client=silent.name)
        await contest.until(lambda: successor.holds or not contest.nodes_of(silent), missing)
        if contest.nodes_of(silent):
            raise lock_words.ticket_passed(successor.name, silent.name)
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
        raise lock_words.holder_rejected(write.client, write.token)


def _kill_command(pid: int) -> str:
    """What one would type in a shell to do the same."""
    return f"taskkill /F /PID {pid}" if WINDOWS else f"kill -9 {pid}"
