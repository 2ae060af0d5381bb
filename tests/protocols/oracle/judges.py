"""Judges that remember a whole run, as a second opinion on the invariants of each subject.

An invariant sees one state, and must work out the past from it. A judge is told of each record, decision and state as
it happens, and forgets nothing. It imports nothing from the package, and knows messages only by the names of their
classes, so it cannot share a mistake with an invariant.
"""

from collections import Counter, defaultdict


def kind(thing):
    return type(thing).__name__


def is_majority(some, everyone):
    return 2 * len(some) > len(everyone)


class Judge:
    """Watches the steps of one run. A harm is known by the name of the invariant that must report it."""

    MAIN = ()  # the invariants that this judge has an opinion on

    def __init__(self, start):
        self.cast = start.cast
        self.harms = {}  # the step at which each first happened
        self.dangers = set()  # the invariants that may speak up, because something near to their harm has happened
        self.firsts = {}
        self.world = start
        self.begin()

    def nodes(self, role):
        return [node for node, process in self.cast.processes.items() if process.role == role]

    def harm(self, name):
        self.harms.setdefault(name, self.world.steps)

    def differs(self, key, value):
        """Whether this is another value than the first one that was seen under this key."""
        return self.firsts.setdefault(key, value) != value

    def watch(self, step):
        before = self.world
        self.world = step.world
        self.took(step)
        changed = {node: new for node, new in self.world.machines.items() if new is not before.machines[node]}
        for node, machine in changed.items():
            for record in machine.disk.records[len(before.machines[node].disk.records) :]:
                self.wrote(node, record)
        for node, value in self.world.decisions[len(before.decisions) :]:
            self.decided(node, value)
        for node, machine in changed.items():
            if machine.node:
                self.is_now(node, machine.node.process)

    def begin(self):
        """Set up the judge's memory."""

    def took(self, step):
        """Note a step, before its records and decisions."""

    def wrote(self, node, record):
        """Note a record that has reached a disk."""

    def decided(self, node, value):
        """Note a decision."""

    def is_now(self, node, process):
        """Note the new state of a node that is up."""


class Ping(Judge):
    MAIN = ("SUCCESS", "FAILURE", "ONCE")

    def begin(self):
        self.bookings = Counter()
        self.kept = set()
        self.told = defaultdict(set)

    def took(self, step):
        if step.choice.verb == "wipe" and step.choice.node == "server":
            self.kept = set()
            self.compare()

    def wrote(self, node, record):
        if kind(record) == "Booked":
            self.bookings[record.seat] += 1
            self.kept.add(record.seat)
            self.compare()

    def decided(self, node, result):
        self.told[kind(result)].add(result.seat)
        self.compare()

    def compare(self):
        if self.told["Success"] - self.kept:
            self.harm("SUCCESS")
        if self.told["Failure"] & self.bookings.keys():
            self.harm("FAILURE")
        if any(count > 1 for count in self.bookings.values()):
            self.harm("ONCE")


class Copies(Judge):
    MAIN = ("LATEST",)

    def begin(self):
        self.acknowledged = []

    def decided(self, node, answer):
        if kind(answer) == "Written":
            self.acknowledged.append((answer.version.number, answer.version.node))
        elif kind(answer) == "Found":
            found = (answer.version.number, answer.version.node)
            if any(found < written for written in self.acknowledged):
                self.harm("LATEST")


class Clocks(Judge):
    """These replicas have no disk and announce only balances, so ORDER can't speak of a log that a crash erased."""

    MAIN = ("ORDER",)

    def begin(self):
        self.logs = {}

    def took(self, step):
        if step.choice.verb == "crash":
            self.logs.pop(step.choice.node, None)

    def is_now(self, node, replica):
        self.logs[node] = replica.log
        for log in self.logs.values():
            if any(ours != theirs for ours, theirs in zip(replica.log, log, strict=False)):
                self.harm("ORDER")


class Transactions(Judge):
    MAIN = ("WHOLE", "NO-DIRTY-READ", "NO-LOST-UPDATE")

    def begin(self):
        self.committed = {("ann", 100), ("bob", 50)}
        self.kept = set()

    def took(self, step):
        if step.choice.verb == "wipe":
            if self.kept:
                self.harm("WHOLE")
            self.kept = set()
        if step.choice.verb == "crash":
            # What a client has read was only in its memory, so no invariant knows it.
            self.firsts = {read: client for read, client in self.firsts.items() if client != step.choice.node}

    def wrote(self, node, changes):
        self.committed.update(changes.balances)
        self.kept.update(changes.balances)

    def is_now(self, node, client):
        if node == "store":
            return
        reads = {pair for _, balances in client.seen for pair in balances}
        writes = {(each.account, each.balance) for each in client.program if kind(each) == "Write"}
        if reads - self.committed:
            self.harm("NO-DIRTY-READ")
        if client.outcome != "committed":
            return
        if writes - self.kept:
            self.harm("WHOLE")
        for account, balance in reads:
            if account in dict(writes) and self.differs((account, balance), node):
                self.harm("NO-LOST-UPDATE")


class Commit(Judge):
    MAIN = ("AC1", "AC2", "AC3")

    def begin(self):
        self.yes_voters = set()
        self.deciders = set()

    def wrote(self, node, record):
        if kind(record) in ("Prepared", "Promised"):
            self.yes_voters.add(node)

    def decided(self, node, decision):
        if self.differs("the first of all", kind(decision)):
            self.dangers.add("AC1")
            if node not in self.deciders:
                self.harm("AC1")
        self.deciders.add(node)
        if self.differs(node, kind(decision)):
            self.harm("AC2")
        if kind(decision) == "Commit" and not self.yes_voters.issuperset(self.nodes("participant")):
            self.harm("AC3")


class Voting(Judge):
    MAIN = ("Agreement",)

    def begin(self):
        self.acceptors = self.nodes("acceptor")
        self.voters = defaultdict(set)
        self.chosen = set()

    def wrote(self, node, record):
        if node in self.acceptors and kind(record) == "Accept":
            self.count(node, record.ballot, slot=0, value=record.value)

    def count(self, acceptor, ballot, slot, value):
        voters = self.voters[ballot, slot, value]
        voters.add(acceptor)
        if is_majority(voters, self.acceptors):
            self.chosen.add((slot, value))
            if self.differs(slot, value):
                self.harm("Agreement")


class Paxos(Voting):
    MAIN = ("Agreement", "Learned", "P1a", "Memory")
    NOT_CHOSEN = "Learned"
    BROKEN_PROMISE = "P1a"

    def begin(self):
        super().begin()
        self.promises = {}
        self.last_votes = {}

    def wrote(self, node, record):
        if node not in self.acceptors or kind(record) not in ("Prepare", "Accept"):
            return
        self.promises[node] = max(self.promises.get(node, record.ballot), record.ballot)
        if kind(record) == "Prepare":
            return
        if record.ballot < self.promises[node]:
            self.harm(self.BROKEN_PROMISE)
        slot, value = self.content_of(record)
        self.last_votes[node, slot] = max(self.last_votes.get((node, slot), record.ballot), record.ballot)
        self.count(node, record.ballot, slot, value)

    def decided(self, node, value):
        self.learned(0, value)

    def learned(self, slot, value):
        if self.differs(slot, value):
            self.harm("Agreement")
        if (slot, value) not in self.chosen:
            self.harm(self.NOT_CHOSEN)

    def is_now(self, node, acceptor):
        if node in self.promises and acceptor.promised < self.promises[node]:
            self.harm("Memory")
        for (voter, slot), ballot in self.last_votes.items():
            if voter == node:
                vote = self.vote_of(acceptor, slot)
                if vote is None or vote.ballot < ballot:
                    self.harm("Memory")

    def content_of(self, vote):
        return 0, vote.value

    def vote_of(self, acceptor, slot):
        return acceptor.accepted


class MultiPaxos(Paxos):
    """For casts that only write, and that take no snapshots."""

    MAIN = ("Agreement", "Chosen", "Promise", "Memory", "Linearizable")
    NOT_CHOSEN = "Chosen"
    BROKEN_PROMISE = "Promise"

    def begin(self):
        super().begin()
        self.acceptors = self.nodes("server")
        self.highest_answer = 0
        self.highest_at_call = {}

    def decided(self, node, event):
        if kind(event) == "Chosen":
            self.learned(event.slot, event.command)
        elif kind(event) == "Invoked":
            self.highest_at_call[node] = self.highest_answer
        elif kind(event) == "Returned":
            if event.reply.slot <= self.highest_at_call[node]:
                self.harm("Linearizable")
            self.highest_answer = max(self.highest_answer, event.reply.slot)

    def content_of(self, vote):
        return vote.slot, vote.command

    def vote_of(self, server, slot):
        return server.votes.get(slot)


class Raft(Judge):
    """For casts that take no snapshots.

    A server's news may wait for its disk, and is lost if it crashes first. So only what was announced does harm. An
    invariant may still object to a leader of which nobody has heard yet.
    """

    MAIN = ("ElectionSafety", "LeaderCompleteness", "StateMachineSafety")

    def begin(self):
        self.commits = {}  # for each index and entry, the term in which a leader first committed it
        self.leaders = {}  # for each term and its leader, the log at the election
        self.announced_leaders = {}
        self.unannounced = defaultdict(list)  # the states of each server whose news still waits for its disk

    def took(self, step):
        if step.choice.verb == "crash":
            self.unannounced.pop(step.choice.node, None)

    def is_now(self, node, server):
        if node not in self.cast.servers:
            return
        if server.leads:
            self.leaders.setdefault((server.current_term, node), tuple(server.log))
        self.unannounced[node].append(server)
        if not self.world.machines[node].node.held:
            for state in self.unannounced.pop(node):
                self.announced(node, state)
        self.dangers.update(self.violated_by(self.leaders))
        for name in self.violated_by(self.announced_leaders):
            self.harm(name)

    def announced(self, node, server):
        log = tuple(server.log)
        if server.leads:
            self.announced_leaders.setdefault((server.current_term, node), log)
        for index, entry in enumerate(log[: server.commit_index]):
            if self.differs(("entry", index), entry):
                self.harm("StateMachineSafety")
            if server.leads:
                self.commits.setdefault((index, entry), server.current_term)

    def violated_by(self, leaders):
        if len({term for term, _ in leaders}) < len(leaders):
            yield "ElectionSafety"
        for (term, _), log in leaders.items():
            for (index, entry), committed_in in self.commits.items():
                if committed_in < term and (index >= len(log) or log[index].term != entry.term):
                    yield "LeaderCompleteness"


class Election(Judge):
    """It has no opinion on ONE. A server follows one leader at a time, so two majorities cannot exist at once."""

    MAIN = ("HIGHEST",)

    def is_now(self, node, peer):
        if peer.state.name == "LEADING":
            ranks = {name: (each.current_epoch, each.last_zxid, name) for name, each in self.cast.processes.items()}
            if not is_majority([rank for rank in ranks.values() if rank <= ranks[node]], ranks):
                self.harm("HIGHEST")


class Zab(Judge):
    MAIN = ("Leadership2", "Integrity", "Durable")

    def begin(self):
        self.commits = set()

    def took(self, step):
        if step.choice.verb == "wipe" and self.commits:
            self.dangers.add("Durable")  # Too few disks may have a commit now, although it may yet survive.

    def wrote(self, node, record):
        if kind(record) == "CurrentEpoch" and self.differs(("leader", record.epoch), record.leader):
            self.harm("Leadership2")

    def decided(self, node, txn):
        if kind(txn) != "Txn":
            return
        self.commits.add(txn)
        if any(machine.disk.lost for machine in self.world.machines.values()):
            self.dangers.add("Durable")  # Its quorum may include an ACK from a disk that is lost.
        if self.differs(("commit", txn.zxid), txn):
            self.harm("Integrity")

    def is_now(self, node, peer):
        if not hasattr(peer, "zab_state"):  # a client of the whole ZooKeeper
            return
        for txn in peer.history.log[-2:]:
            if self.differs(("proposal", txn.zxid), txn):
                self.dangers.add("Integrity")
        if peer.state.name != "LEADING" or peer.zab_state.name != "BROADCAST":
            return
        commits_by_zxid = Counter(txn.zxid for txn in self.commits)
        for txn in self.commits:
            if commits_by_zxid[txn.zxid] > 1:
                continue  # That is left to Integrity. A snapshot names only a zxid, so Durable cannot tell them apart.
            is_in_snapshot = txn.zxid <= peer.history.base.zxid
            if txn.zxid.epoch < peer.epoch and not is_in_snapshot and txn not in peer.history.log:
                self.harm("Durable")


class Bank(Judge):
    MAIN = ("ATOMIC", "MONEY", "AGREEMENT")
    TOTAL = 200

    def decided(self, node, event):
        if kind(event) in ("Commit", "Abort") and self.differs(event.tx, kind(event)):
            self.harm("ATOMIC")
        if kind(event) == "Applied":
            group = node[0]
            if self.differs((group, event.index), event.checksum):
                self.harm("AGREEMENT")
        has_both_balances = kind(event) == "Answered" and kind(event.operation) != "Balance"
        if has_both_balances and sum(event.result) != self.TOTAL:
            self.harm("MONEY")


class ZooKeeper(Judge):
    """For casts whose clients have their sessions from the start."""

    MAIN = ("ALONE", "FENCED")

    def begin(self):
        self.ended_sessions = set()
        self.tokens = []  # of the writes that the store has accepted since its start

    def took(self, step):
        choice = step.choice
        if choice.actor != "store":
            return
        if choice.verb == "crash":
            self.tokens = []
        elif choice.verb == "deliver" and kind(choice.message) == "Write":
            (reply,) = [effect.message for effect in step.asked if kind(effect) == "Send"]
            if reply.accepted:
                self.tokens.append(choice.message.token)
            if reply.accepted and choice.message.token < max(self.tokens):
                self.harm("FENCED")

    def is_now(self, node, process):
        processes = self.world.processes
        servers = [each for each in processes.values() if hasattr(getattr(each, "view", None), "sessions")]
        for server in servers:
            for session, (_, is_open) in enumerate(server.view.sessions, 1):
                if not is_open:
                    self.ended_sessions.add(session)
        holders = defaultdict(list)
        for client in processes.values():
            for name in getattr(client, "holds", ()):
                holders[name].append(client.view.session)
        for sessions in holders.values():
            if len(sessions) > 1:
                self.dangers.add("ALONE")  # A lost disk can bring an ended session back.
            if servers and len(set(sessions) - self.ended_sessions) > 1:
                self.harm("ALONE")
