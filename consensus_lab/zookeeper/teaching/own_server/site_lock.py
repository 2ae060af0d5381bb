"""Plays "Run my lock" for the site: four clients compete for the learner's lock on three simulated servers.

The experiments and their words (`lock_words.py`) are those of the terminal. The run depends only on the learner's code
and actions, so each request plays it again from its beginning. The page (`player/step/trial.js`) gets a *moment* for
each change that matters to the lock, and none of the servers' messages.

In the course's finale, the same servers also run the learner's tree, sessions and watches.
"""

import traceback
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

from consensus_lab.course.work.packs import MODULE
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.lessons import lessons as installed_lessons
from consensus_lab.grading.workbook import Workbook
from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.context import Send
from consensus_lab.kernel.trace import SECOND
from consensus_lab.language.sentences import tr, translated
from consensus_lab.sim import RuleFailed, World
from consensus_lab.sim.faults import Crash, Pause, Reset, Resume
from consensus_lab.sim.moves import Deliver, StartHeartbeats, Submit
from consensus_lab.sim.pickers import Seeded, steps_of
from consensus_lab.user_code.wrapping import Arguments, Keywords, Method, wrap_rules
from consensus_lab.zookeeper.client import NodeExistsError, ZooKeeper, again, enter, leave, write
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.own_parts import OwnParts
from consensus_lab.zookeeper.recipes.locks import Lock
from consensus_lab.zookeeper.teaching.own_server import lock_words
from consensus_lab.zookeeper.teaching.own_server.blame import Mishap, summary_of, suspects_among, with_suspects
from consensus_lab.zookeeper.teaching.own_server.lock_classes import lock_and_store
from consensus_lab.zookeeper.teaching.own_server.lock_words import CLIENTS, Harm, Outcome, number_of
from consensus_lab.zookeeper.teaching.own_server.own_lock import OwnLock
from consensus_lab.zookeeper.teaching.own_server.parts import LOCK_RULES
from consensus_lab.zookeeper.teaching.own_server.written import EXERCISE_FILE, OwnRules, Verdict, WrittenRule, step_with
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.cast import STORE
from consensus_lab.zookeeper.teaching.simulation.client_process import ZooKeeperClient
from consensus_lab.zookeeper.teaching.simulation.ensemble import Member, ensemble
from consensus_lab.zookeeper.teaching.simulation.invariants import clients_of
from consensus_lab.zookeeper.teaching.simulation.live_client import split_watch
from consensus_lab.zookeeper.teaching.simulation.store_process import Store
from consensus_lab.zookeeper.teaching.simulation.whole_servers import SimulatedClientService

Json = dict[str, Any]

C1, C2, C3, C4 = CLIENTS
SERVERS = ("n1", "n2", "n3")
PATH = "/lock"
WRITES = {C1: 1, C2: 3, C3: 1, C4: 1}
"""How often each client writes before it releases the lock. c2 also writes under a new leader, and after its pause."""
UNTIL_TOLD = 3600
"""The seconds that a holder sleeps after a write. The run wakes it earlier."""
PATIENCE = 30
"""The seconds that the run waits for the lock to recover, which are three session timeouts."""
WATCH_WITHIN = 8
"""The seconds that a client in line gets to set its watch. It may have to connect to another server first."""
MOST_STEPS = 2_000
"""This ends the same wait if a lock asks the servers again and again."""
LOCK_LESSON = "12_locks"
SERVER_LESSONS = ("07_znodes", "08_watches", "09_sessions")
"""The lessons whose rules the simulated servers can run: those on the tree, the watches and the sessions."""


def played(book: Workbook, actions: Sequence[str], verdicts: Mapping[str, Verdict] | None = None) -> Json:
    """Return what follows from the last of these actions, or from the start. Raises BadInput.

    `verdicts` are those that the page has stored, by the name of the exercise.
    """
    own = OwnLock()
    own.add_workbook(book)
    _take_marks(own, verdicts)
    return _play(LockRun(own), actions)


def played_on_own_servers(
    book: Workbook,
    actions: Sequence[str],
    lessons: Mapping[str, Mapping[str, str]],
    verdicts: Mapping[str, Verdict] | None = None,
) -> Json:
    """Like `played`, but the servers run the learner's tree, sessions and watches. Raises BadInput.

    All work comes from `lessons`, which has the files of each lesson by their names, and none from `book`.
    """
    begun = [name for name in (LOCK_LESSON, *SERVER_LESSONS) if name in lessons]
    installed = {lesson.name for lesson in installed_lessons()}
    for name in begun:
        if name not in installed:  # A browser's Python starts with one lesson. The page adds this one, and asks again.
            return {"needs": f"lesson-{name}", "wrong": tr("This copy of the site lacks a lesson: {name}.", name=name)}
    own = OwnLock()
    servers = OwnRules()
    with TemporaryDirectory(prefix="consensus-lab-") as folder:
        for name in begun:
            rules = own if name == LOCK_LESSON else servers
            rules.add_workbook(_workbook_in(Path(folder, name), lessons[name]))
        for rules in (own, servers):
            _take_marks(rules, verdicts)
        answer = _play(LockRun(own, servers), actions)
    # An error may name the learner's file, whose temporary folder would mean nothing to them.
    return answer | {"result": answer["result"].replace(f"{folder}/", "")}


def _workbook_in(folder: Path, files: Mapping[str, str]) -> Workbook:
    """Write a learner's files into a new folder, which is named like their lesson."""
    folder.mkdir()
    for name, text in files.items():
        if MODULE.fullmatch(name):
            (folder / name).write_text(text, encoding="utf-8", errors="replace")
    return Workbook(find_lesson(folder.name), folder / EXERCISE_FILE)


def _take_marks(own: OwnRules, verdicts: Mapping[str, Verdict] | None) -> None:
    for name, rule in own.written.items():
        verdict = (verdicts or {}).get(rule.exercise, rule.verdict)
        own.written[name] = rule._replace(verdict=verdict)


def _play(run: LockRun, actions: Sequence[str]) -> Json:
    script = {
        "kill-holder": (tr("Kill the holder"), run.kill_holder),
        "kill-leader": (tr("Kill the leader"), run.kill_leader),
        "lose-reply": (tr("Lose a reply"), run.lose_reply),
        "pause-holder": (tr("Pause the holder"), run.pause_holder),
        "resume": (tr("Wake {client} up", client=C2), run.resume),
        "release": (tr("Release the lock"), run.release),
    }
    try:
        outcome = run.compete()
        for action in actions:
            run.moments.clear()
            _, act = script[action]
            outcome = act()
    except (Harm, RuleFailed) as failure:
        sentence, suspects = _described(failure, run)
        return _answer(run, Outcome(sentence, "red"), suspects=suspects)
    offers = [{"action": name, "label": label} for name, (label, _) in script.items() if name not in actions]
    if not actions:
        outcome = outcome._replace(notes=[*run.credits(), *outcome.notes])
    return _answer(run, outcome, offers[0] if offers else None)


def _answer(run: LockRun, outcome: Outcome, offer: Json | None = None, suspects: Sequence[WrittenRule] = ()) -> Json:
    """Without an `offer` of a next action, the run is over. Then the answer has all that went wrong in it."""
    run.update_picture()
    notes = list(outcome.notes)
    repair = None
    if offer is None:
        notes = [*run.credits(), *notes]
        if run.mishaps:
            notes.append(summary_of(run.mishaps))
        suspects = [*suspects, *(rule for mishap in run.mishaps for rule in mishap.suspects)]
        repair = _link_to(suspects[0]) if suspects else None
    return {
        "moments": run.moments,
        "result": outcome.sentence,
        "isHarmful": outcome.tone == "red",
        "credits": notes,
        "next": offer,
        "repair": repair,
    }


def _described(failure: Exception, run: LockRun) -> tuple[str, list[WrittenRule]]:
    """The sentence about a harm or an exception, and the rules to look at."""
    sentence = translated(str(failure))
    guard = failure.rule if isinstance(failure, Harm) else ""
    error = failure.__cause__
    if error is not None:
        described = f"{type(error).__name__}: {translated(str(error))}"
        sentence = tr("The run has stopped at an error: {error}", error=described) + tr(".")
        guard = _rule_that_raised(error, run)
    suspects = suspects_among(run.own.written.values(), run.called, guard)
    return with_suspects(sentence, [rule for rule in suspects if rule.name != guard]), suspects


def _rule_that_raised(error: BaseException, run: LockRun) -> str:
    names = {rule.name for rule in LOCK_RULES} | run.own.written.keys()
    frames = traceback.extract_tb(error.__traceback__)
    return next((frame.name for frame in reversed(frames) if frame.name in names), "")


def _link_to(rule: WrittenRule) -> Json | None:
    step = step_with(rule.lesson, rule.exercise)
    return {"step": step.name, "label": tr("Open your rule {rule}", rule=f"{rule.name}()")} if step else None


def _service_with(parts: OwnParts) -> type[SimulatedClientService]:
    """Like a real server, this service puts the learner's classes into the new core that it starts for each role."""

    class OwnService(SimulatedClientService):
        def lead(self, database: Database, epoch: int) -> None:
            super().lead(database, epoch)
            assert self.server is not None
            parts.put_into_server(self.server)

        def learn(self, database: Database, *, observing: bool) -> None:
            super().learn(database, observing=observing)
            assert self.server is not None
            parts.put_into_server(self.server)

    return OwnService


def _cast(lock_class: type[Lock], store_class: type[Store], parts: OwnParts) -> Cast:
    async def compete(zk: ZooKeeper) -> None:
        """Take the lock, and write to the store at once and each time that the run says so."""
        with suppress(NodeExistsError):
            await again(zk.create, PATH)
        await zk.sleep(UNTIL_TOLD)
        async with lock_class(zk, PATH) as token:
            await enter(PATH)
            for _ in range(WRITES[zk.me]):
                await write(zk.me, token)
                await zk.sleep(UNTIL_TOLD)
            await leave(PATH)

    cast = ensemble(len(SERVERS), CLIENTS, early=CLIENTS)
    processes: dict[Address, Any] = {**cast.processes, STORE: store_class(fenced=True)}
    for name in CLIENTS:
        processes[name] = replace(processes[name], recipe=compete, store=STORE)
    service_class = _service_with(parts)
    for name in SERVERS:
        server = processes[name]
        server.history.application.client_service = service_class(server.sid)
    return replace(cast, processes=processes)


class Ticket(NamedTuple):
    """A child of the lock's znode."""

    path: str
    owner: Address  # empty if it is not ephemeral


class StoreWrite(NamedTuple):
    client: Address
    token: int
    is_accepted: bool


class Facts(NamedTuple):
    """What matters to the lock in one state of the run."""

    leader: Address = ""  # empty while no leader serves clients
    line: tuple[Ticket, ...] = ()  # in the order of their creation, as the latest leader has them
    alive: frozenset[Address] = frozenset()  # the clients whose sessions are open, likewise
    holders: tuple[Address, ...] = ()  # those of them that believe that they hold the lock
    writes: tuple[StoreWrite, ...] = ()


class LockRun:
    """Each action plays on until the lock has recovered from it, or else raises Harm or RuleFailed."""

    def __init__(self, own: OwnLock, servers: OwnRules | None = None) -> None:
        """The rules of `servers` are added to `own.written`, so that they are doubted and blamed like the lock's."""
        self.own = own
        self.servers = servers
        self.called: set[str] = set()  # the names of the rules that have run
        self.mishaps: list[Mishap] = []  # those after which the experiments can go on
        lock_class, store_class = lock_and_store(own.sources)
        for kind in (lock_class, store_class):
            wrap_rules(kind, {rule.name: partial(self._note_call, rule.name) for rule in LOCK_RULES})
        server_classes = []
        if servers is not None:
            own.written |= servers.written
            server_classes = servers.classes()
            for kind, source in zip(server_classes, servers.sources, strict=True):
                wrap_rules(kind, {name: partial(self._note_call, name) for name in source.rules})
        self.world = World.of(_cast(lock_class, store_class, OwnParts(server_classes))).take(StartHeartbeats())
        self.facts = Facts()
        self.moments: list[Json] = []
        self._picker = Seeded(1)
        self._client_of_session: dict[int, Address] = {}
        self._asking: set[Address] = set()  # the clients that have been told to take the lock

    def _note_call(self, name: str, rule: Method, arguments: Arguments, keywords: Keywords) -> object:
        """Note that a rule is called, so that the run never credits or blames one that has not run."""
        self.called.add(name)
        return rule(*arguments, **keywords)

    def credits(self) -> list[str]:
        """Sentences that say whose rules have run."""
        sentences = self.own.credits()
        if self.servers is None:
            return sentences
        written = self.servers.written
        called = tr(", ").join(name for name in written if name in self.called)
        idle = tr(", ").join(name for name in written if name not in self.called)
        broken = tr(", ").join(rule.name for rule in self.servers.broken)
        if called:
            sentences.append(tr("The servers have called these rules of yours: {rules}.", rules=called))
        if idle:
            sentences.append(tr("The servers have not called these rules of yours: {rules}.", rules=idle))
        if broken:
            sentences.append(tr("Python cannot run your rules {rules}, so the library's run instead.", rules=broken))
        if written:
            return [*sentences, tr("All other rules of the servers are the library's.")]
        return [*sentences, tr("The servers run only the library's rules.")]

    # -- the learner's actions -----------------------------------------------------------------------------------------

    def compete(self) -> Outcome:
        self._play_until(self._are_ready, tr("The client gets no session from the servers."))
        self._ask(C1)
        self._until_it_holds(C1)
        for client in (C2, C3):
            self._ask(client)
            self._until_it_waits(client)
        return lock_words.in_line(self.own, C1)

    def kill_holder(self) -> Outcome:
        earlier_events = self._client(C3).events
        self.world = self.world.take(Crash(C1))
        self._observe(tr("You kill {client}. Its session is still open.", client=C1))
        self._until_it_takes_over(C2, C1)
        self._until_it_waits(C3)
        outcome = lock_words.holder_killed(self.own, C1, C2)
        if self._client(C3).events > earlier_events:
            suspects = suspects_among(self.own.written.values(), self.called, "before")
            self.mishaps.append(Mishap(tr("a needless wake-up"), suspects))
            return Outcome(outcome.sentence, "amber", [lock_words.needless_wake_up(C3)])
        return outcome

    def kill_leader(self) -> Outcome:
        old = self.facts.leader
        self.world = self.world.take(Crash(old))
        self._observe(tr("You kill the leader, {server}.", server=old))
        self._play_until(self._are_ready, tr("Not every client has reconnected."))
        self._observe(tr("The clients are connected again, with the same sessions."))
        self._until_it_waits(C3)
        self._next_write(C2)
        return lock_words.leader_killed(old, self.facts.leader, C2, C3)

    def lose_reply(self) -> Outcome:
        earlier = {ticket.path for ticket in self.facts.line}
        self._ask(C4)
        self._observe(tr("{client} sends its create, but will get no reply …", client=C4))
        server = self._client(C4).server
        # The server sends its reply in the step in which it adds the ticket to its tree.
        if not self._play(PATIENCE, lambda: bool(set(self._paths_at(server)) - earlier)):
            raise Harm(lock_words.not_waiting(C4))
        self.world = self.world.take(Reset(server, C4))
        self._observe(tr("{server} closes the connection, and {client} gets no reply.", server=server, client=C4))
        self._until_it_waits(C4)
        count = len(self._tickets_of(C4))
        if count != 1:
            raise lock_words.not_one_ticket(C4, count)
        return lock_words.reply_lost(self.own, C4)

    def pause_holder(self) -> Outcome:
        self.world = self.world.take(Pause(C2))
        self._observe(tr("You pause {client}, as a long garbage collection would.", client=C2))
        self._until_it_takes_over(C3, C2)
        return lock_words.holder_paused(C2, C3)

    def resume(self) -> Outcome:
        newest = self.facts.writes[-1].token
        self.world = self.world.take(Resume(C2))
        self._observe(tr("{client} wakes up, and still believes that it holds the lock.", client=C2))
        late = self._next_write(C2)
        if late.is_accepted:
            raise lock_words.late_write_accepted(C2, C3, late.token, newest)
        self._play_until(
            lambda: self._client(C2).state is KeeperState.EXPIRED_SESSION, tr("Not every client has reconnected.")
        )
        self._observe(tr("{client} learns that its session has expired.", client=C2))
        return lock_words.late_write_rejected(self.own, C2, C3, late.token, newest)

    def release(self) -> Outcome:
        self._wake(C3)
        self._observe(tr("{client} releases the lock.", client=C3))
        self._until_it_holds(C4)
        return lock_words.released(self.own, C3, C4)

    # -- telling the clients, and waiting for them ---------------------------------------------------------------------

    def _wake(self, client: Address) -> None:
        """End the client's sleep. A recipe has one timer at a time, so that has the number 1."""
        self.world = self.world.take(Submit(client, m.Slept(1)))

    def _ask(self, client: Address) -> None:
        self._asking.add(client)
        self._wake(client)

    def _next_write(self, client: Address) -> StoreWrite:
        earlier = len(self.facts.writes)
        self._wake(client)
        missing = tr("{client} has not written to the store.", client=client)
        self._play_until(lambda: len(self.facts.writes) > earlier, missing)
        return self.facts.writes[earlier]

    def _are_ready(self) -> bool:
        clients = clients_of(self.world).values()
        return bool(self.facts.leader) and all(client.state is KeeperState.CONNECTED for client in clients)

    def _until_it_waits(self, client: Address) -> None:
        def waits() -> bool:
            process = self._client(client)
            return process.state is KeeperState.CONNECTED and bool(process.view.watches) and not process.view.pending

        # A lock that asks again and again sets no watch, but it waits all the same.
        if not self._play(WATCH_WITHIN, waits) and not self._tickets_of(client):
            raise Harm(lock_words.not_waiting(client))
        self._settle()

    def _until_it_holds(self, client: Address) -> None:
        def has_written() -> bool:
            return any(write.client in self.facts.holders for write in self.facts.writes)

        self._play_until(has_written, lock_words.stall(client))
        (holder,) = self.facts.holders
        if holder != client:
            raise lock_words.out_of_turn(holder, client)

    def _until_it_takes_over(self, successor: Address, silent: Address) -> None:
        """Wait until the session of a killed or paused holder has expired, and the next client holds the lock."""
        missing = tr("A stall: the servers have not deleted {client}'s ticket.", client=silent)
        self._play_until(lambda: silent not in self.facts.alive, missing)
        if self.facts.line and not self.facts.line[0].owner:
            raise lock_words.ticket_not_ephemeral(silent)
        self._until_it_holds(successor)

    def _play_until(self, is_done: Callable[[], bool], otherwise: str) -> None:
        if not self._play(PATIENCE, is_done):
            raise Harm(otherwise)
        self._settle()

    def _settle(self) -> None:
        """Play on for a moment, since a second client may be just about to take the lock."""
        self._play(0.5, lambda: False)

    def _play(self, seconds: float, is_done: Callable[[], bool]) -> bool:
        """Return whether the condition has come true within these seconds."""
        if is_done():
            return True
        deadline = self.world.now + seconds * SECOND
        for step in steps_of(self.world, self._picker, steps=MOST_STEPS):
            self.world = step.world
            written = None
            if isinstance(step.choice, Deliver) and isinstance(step.choice.message, m.Write):
                is_accepted = any(isinstance(each, Send) and each.message.accepted for each in step.asked)
                written = StoreWrite(step.choice.sender, step.choice.message.token, is_accepted)
            self._observe(written=written)
            self._check()
            if is_done():
                return True
            if self.world.now > deadline:
                return False
        raise Harm(tr("The clients keep sending requests instead of waiting, so the simulation stops here."))

    # -- what has happened ---------------------------------------------------------------------------------------------

    def _client(self, name: Address) -> ZooKeeperClient:
        return clients_of(self.world)[name]

    def _tickets_of(self, client: Address) -> list[Ticket]:
        return [ticket for ticket in self.facts.line if ticket.owner == client]

    def _watched_by(self, client: Address) -> list[Ticket]:
        paths = [split_watch(watch)[0] for watch in self._client(client).view.watches]
        return [ticket for ticket in self.facts.line if ticket.path in paths]

    def _paths_at(self, name: Address) -> list[str]:
        """The tickets in this server's tree, in the order of their creation."""
        server = self.world.processes[name]
        assert isinstance(server, Member)
        nodes = server.history.application.database.tree.nodes
        return sorted((path for path in nodes if path.startswith(f"{PATH}/")), key=lambda path: nodes[path].czxid)

    def _observe(self, *sentences: str, written: StoreWrite | None = None) -> None:
        """Bring the facts up to date, and add a moment if there is anything to say."""
        before = self.facts
        for name, client in clients_of(self.world).items():
            self._client_of_session[client.session] = name
        self._client_of_session.pop(0, None)
        self.facts = self._present_facts()
        if written is not None:
            self.facts = self.facts._replace(writes=(*before.writes, written))
        news = [*sentences, *self._changes_since(before)]
        if news:
            time = tr("{seconds} s", seconds=f"{self.world.now / SECOND:.1f}")
            self.moments.append({"time": time, "sentence": " ".join(news), "rows": self._rows()})

    def _present_facts(self) -> Facts:
        facts = self.facts._replace(leader="")
        owners = self._client_of_session
        for name, server in self.world.processes.items():
            if isinstance(server, Member) and server.leads and server.clients.server:
                database = server.history.application.database
                nodes = database.tree.nodes
                line = tuple(Ticket(path, owners.get(nodes[path].ephemeral_owner, "")) for path in self._paths_at(name))
                alive = frozenset(owners[session] for session in database.sessions if session in owners)
                facts = facts._replace(leader=name, line=line, alive=alive)
        clients = clients_of(self.world).items()
        holders = tuple(name for name, client in clients if PATH in client.holds and name in facts.alive)
        return facts._replace(holders=holders)

    def _changes_since(self, before: Facts) -> Iterator[str]:
        now = self.facts
        if now.leader and now.leader != before.leader:
            yield tr("The servers have elected {server} as their leader.", server=now.leader)
        for client in sorted(before.alive - now.alive):
            yield tr("The session of {client} expires.", client=client)
        for ticket in before.line:
            if ticket not in now.line:
                yield tr("The ticket {ticket} is deleted.", ticket=_label(ticket))
        for ticket in now.line:
            if ticket not in before.line:
                yield tr("The ticket {ticket} joins the line.", ticket=_label(ticket))
        for client in now.holders:
            if client not in before.holders:
                yield tr("{client} takes the lock.", client=client)
        yield from map(_news_of, now.writes[len(before.writes) :])

    def _check(self) -> None:
        facts = self.facts
        if len(facts.holders) > 1:
            first, second, *_ = facts.holders
            raise lock_words.two_holders(first, second, have_tickets=all(map(self._tickets_of, facts.holders)))
        for client, token, is_accepted in facts.writes:
            if not is_accepted and client in facts.holders:
                raise lock_words.holder_rejected(client, token)
        for name, process in clients_of(self.world).items():
            if name not in facts.alive:
                continue
            if process.recipe_ended.startswith("raised "):
                error = translated(process.recipe_ended.removeprefix("raised "))
                raise Harm(tr("{who} has stopped with {error}", who=name, error=error) + tr("."))
            tickets = self._tickets_of(name)
            if len(tickets) > 1 and self._watched_by(name) == tickets[-2:-1]:
                raise lock_words.waits_for_itself(name)

    # -- the picture ---------------------------------------------------------------------------------------------------

    def update_picture(self) -> None:
        """Let the last moment show the present, in which the clients may have set their watches."""
        if self.moments:
            self.moments[-1]["rows"] = self._rows()

    def _rows(self) -> list[Json]:
        return [
            {"title": tr("Servers"), "boxes": [self._server_box(name) for name in SERVERS]},
            {"title": tr("Tickets"), "boxes": [_box(_label(ticket), "") for ticket in self.facts.line]},
            {"title": tr("Clients"), "boxes": [self._client_box(name) for name in CLIENTS]},
            {"title": tr("The store"), "boxes": [_write_box(write) for write in self.facts.writes]},
        ]

    def _server_box(self, name: Address) -> Json:
        if name not in self.world.processes:
            return _box(name, tr("✗ killed"), "stopped")
        if name == self.facts.leader:
            return _box(name, tr("leader"), "leading")
        return _box(name, tr("follower") if self.facts.leader else tr("has no leader"))

    def _client_box(self, name: Address) -> Json:
        client = clients_of(self.world).get(name)
        if client is None:
            return _box(name, tr("✗ killed"), "stopped")
        if self.world.machines[name].paused:
            return _box(name, tr("paused"), "stopped")
        if name in self.facts.holders:
            return _box(name, tr("holds the lock"), "leading")
        if client.state is KeeperState.EXPIRED_SESSION:
            return _box(name, tr("session expired"), "stopped")
        if client.holds:
            return _box(name, tr("thinks it holds"))
        if name not in self._asking:
            return _box(name, tr("not in line"))
        if any(write.client == name for write in self.facts.writes):
            return _box(name, tr("has released it"))
        return _box(name, self._wait_of(name))

    def _wait_of(self, client: Address) -> str:
        tickets = self._watched_by(client)
        if not tickets:
            return tr("wants the lock")
        if tickets[-1].owner == client:
            return tr("waits for itself")
        return tr("waits for {client}", client=tickets[-1].owner or _label(tickets[-1]))


def _label(ticket: Ticket) -> str:
    return f"#{number_of(ticket.path)} {ticket.owner}".strip()


def _news_of(write: StoreWrite) -> str:
    if write.is_accepted:
        return tr("The store accepts a write from {client}.", client=write.client)
    return tr("The store rejects a write from {client}.", client=write.client)


def _write_box(write: StoreWrite) -> Json:
    words = f"{write.client} #{write.token}"
    if write.is_accepted:
        return _box("", f"✓ {words}")
    return _box("", tr("✗ {write} rejected", write=words), "stopped")


def _box(name: str, state: str, tone: str = "") -> Json:
    return {"name": name, "state": state, "tone": tone}
