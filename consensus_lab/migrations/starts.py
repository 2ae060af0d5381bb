"""The faulty rules with which steps of earlier releases began, where today's step begins with another one.

A step saves its starting code in exercise.py. So a learner's file may still have one of these, without any work in it.
"""

STARTS: dict[tuple[str, str], tuple[str, ...]] = {
    ("02_three_phase_commit", "ReturningParticipant"): (
        """\
def doubt(self, recovered: Recovered, ctx: Context) -> None:
    if self.state is State.PRECOMMIT:
        self.conclude(Commit(self.tx), ctx)
    else:
        self.conclude(Abort(self.tx), ctx)
""",
    ),
    ("04_multi_paxos", "ReadingLeader"): (
        """\
def read(self, request: Request, ctx: Context) -> None:
    self.answer_read(request, ctx.sender, ctx)
""",
    ),
    ("05_election", "CheckingPeer"): (
        """\
def check_leader(
    self, heard: Notification, votes: Mapping[Address, Notification], ctx: Context
) -> bool:
    return True
""",
    ),
    ("05_election", "JoiningPeer"): (
        """\
def join(self, heard: Notification, ctx: Context) -> None:
    if heard.election_epoch == self.logical_clock:
        self.recvset[ctx.sender] = heard
        if self.is_established(heard, self.recvset, ctx):
            self.settle(heard.vote, ctx)
""",
    ),
    ("05_election", "JudgingPeer"): (
        """\
def succeeds(self, new: Vote, old: Vote) -> bool:
    return (new.zxid, new.sid) > (old.zxid, old.sid)
""",
    ),
    ("06_zab", "SynchronisingLeader"): (
        """\
def synchronise(self, learner: Address, ctx: Context) -> None:
    handler = self.handlers[learner]
    packets = [*self.choose_sync(handler.summary.zxid).queue]
    self.queue(learner, [*packets, NEWLEADER(Zxid(self.epoch, 0))], ctx)
    handler.stage = Stage.SYNCING
""",
    ),
    ("06_zab", "TruncatingFollower"): (
        """\
def truncate(self, trunc: TRUNC, ctx: Context) -> None:
    self.sync_mode = SyncMode.TRUNC
""",
    ),
    ("08_watches", "SubtreeTable"): (
        """\
def concerned_from_above(self, path: str) -> Collection[Any]:
    watchers = []
    for above in self.by_path:
        if path.startswith(above):
            watchers.extend(self.by_path[above])
    return watchers
""",
    ),
    ("09_sessions", "SessionList"): (
        """\
def first_id(self, server_id: int, now: int) -> int:
    server_bits = server_id << 56
    time_bits = (now % 2**40) << 16
    return int64(server_bits | time_bits)

def touch(self, id: int, timeout: int, now: int) -> bool:
    if id not in self.sessions:
        return False
    session = self.sessions[id]
    self.expiry.update(session, timeout, now)
    return True
""",
    ),
    ("11_services", "WholeConfiguration"): (
        """\
async def publish(self, parts: Mapping[str, bytes]) -> None:
    prefix = f"{self.path}/version-"
    folder = await again(self.zk.create, prefix, sequence=True)
    folder_name = folder.rpartition("/")[2]
    await self.zk.set(self.path, folder_name.encode())
    for name, value in parts.items():
        await self.zk.create(f"{folder}/{name}", value)
""",
    ),
    ("12_locks", "ExclusiveLock"): (
        """\
async def wait_until_gone(self, name: str) -> None:
    gone = Watcher()
    if await again(self.zk.exists, f"{self.path}/{name}", watch=gone):
        await gone

async def before(self) -> str | None:
    names = await again(self.zk.get_children, self.path)
    holder = min(names, key=number)
    if holder == self.mine:
        return None
    return holder
""",
        """\
async def wait_until_gone(self, name: str) -> None:
    gone = Watcher()
    if await again(self.zk.exists, f"{self.path}/{name}", watch=gone):
        await gone

async def before(self) -> str | None:
    names = await self.line()
    holder = min(names, key=number)
    if holder == self.mine:
        return None
    return holder
""",
    ),
    ("12_locks", "SturdyLock"): (
        """\
async def stand_in_line(self) -> str:
    prefix = f"{self.zk.me}__lock__"
    while True:
        try:
            path = await self.zk.create(
                f"{self.path}/{prefix}", ephemeral=True, sequence=True
            )
            return path.split("/")[-1]
        except ConnectionLoss:
            continue
""",
    ),
    ("13_cluster", "CautiousMaster"): (
        """\
async def lead(self, lost: Watcher) -> None:
    await enter(self.path)
    while self.zk.state != "LOST":  # LOST: the session has expired
        await self.zk.state_change()
    await leave(self.path)
""",
    ),
    ("14_queues_and_barriers", "FairQueue"): (
        """\
async def get(self) -> bytes:
    while True:
        changed = Watcher()
        names = await again(self.zk.get_children, self.path, watch=changed)
        if not entries(names):
            await changed
            continue
        first = f"{self.path}/{entries(names)[0]}"
        try:
            data, _ = await again(self.zk.get, first)
        except NoNodeError:
            continue
        await delete_once(self.zk, first)
        return data
""",
    ),
    ("14_queues_and_barriers", "SafeQueue"): (
        """\
async def work(self, do: Do) -> None:
    element = await self.get()
    await self.consume()
    await do(element)
""",
    ),
    ("15_server", "Foresight"): (
        """\
def find(self, path: str) -> DataNode | None:
    return self.tree.nodes.get(path)
""",
    ),
    ("17_raft", "Candidate"): (
        """\
def start_election(self, timeout: ElectionTimeout, ctx: Context) -> None:
    self.save_term(self.current_term + 1, self.me, ctx)
    self.state = State.CANDIDATE
    self.votes_granted = frozenset({self.me})
    self.reset_election_timer(ctx)
    request = RequestVote(self.current_term, self.last_log_index, self.last_log_term)
    ctx.broadcast(self.peers, request)

def count_vote(self, reply: RequestVoteReply, ctx: Context) -> None:
    self.update_term(reply.term, ctx)
    if reply.vote_granted:
        self.votes_granted |= {ctx.sender}
        if self.is_majority(self.votes_granted):
            self.become_leader(ctx)
""",
    ),
}
"""By the names of the lesson and the exercise."""
