"""Wrong answers to Multi-Paxos: each class changes one rule, as a student might.

`@wrong` names a `story`, a scripted run in wrong_variants.txt that shows the mistake.
`refutes` is the invariant that fails there. The model checker finds the mistake, too:
within the limits of `search`, its shortest counterexample has `steps` steps.

Most searches begin when s1 leads and its clients have sent requests. Those that need a
second leader begin in the middle of their stories, at the point that `after` names.
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from pathlib import Path

from consensus_lab.check.wrong_variants import (
    CALM,
    TIMEOUT,
    TWO_TIMEOUTS,
    RefutingSearch,
    wrong,
)
from consensus_lab.check.wrong_variants.story_files import script_of
from consensus_lab.kernel import Address, Context, Recovered, View, invariant
from consensus_lab.protocols.multi_paxos.client import Client
from consensus_lab.protocols.multi_paxos.invariants import chosen, servers
from consensus_lab.protocols.multi_paxos.key_value import execute
from consensus_lab.protocols.multi_paxos.messages import (
    NOOP,
    Accept,
    Accepted,
    Command,
    Commit,
    HeartbeatDue,
    Invoked,
    Prepare,
    Promise,
    Reply,
    Request,
    Snapshot,
    State,
)
from consensus_lab.protocols.multi_paxos.read_index import ReadIndexServer, Reading
from consensus_lab.protocols.multi_paxos.server import HEARTBEAT, Server
from consensus_lab.protocols.multi_paxos.variants import LeaseServer

RED_IN_S3_AND_BLUE_CHOSEN = script_of(
    Path(__file__).with_suffix(".txt"), "red in s3 and blue chosen"
)
"""The script with which the tests of lesson 04 begin."""

# -- invariants that the cast does not have, and that some wrong answers violate -------


@invariant(
    "Proposed",
    "a leader has proposed or learned a command for every slot before its next one",
)
def no_slot_is_left_out(view: View) -> str | None:
    """Look for a slot that a leader has skipped, and that would stay a hole."""
    for address, server in servers(view).items():
        if server.state is not State.LEADING:
            continue
        for slot in range(server.applied + 1, server.next_slot):
            if slot not in server.proposals and slot not in server.decisions:
                return (
                    f"{address} proposes nothing in slot {slot}, but "
                    f"continues with slot {server.next_slot}"
                )
    return None


@invariant(
    "Applied", "a server applies the next command as soon as it knows that it is chosen"
)
def next_command_is_applied(view: View) -> str | None:
    for address, server in servers(view).items():
        if server.applied + 1 in server.decisions:
            return (
                f"{address} knows what is chosen in slot "
                f"{server.applied + 1}, but has not applied it"
            )
    return None


@invariant("Ahead", "no server has applied more slots than are chosen")
def nobody_is_ahead(view: View) -> str | None:
    last = max((proposal.slot for proposal in chosen(view)), default=0)
    for address, server in servers(view).items():
        if server.applied > last:
            return (
                f"{address} has applied {server.applied} slots, "
                f"but only {last} are chosen"
            )
    return None


@invariant("Lease", "while a leader holds a lease, no quorum promises a later ballot")
def nobody_else_may_lead(view: View) -> str | None:
    lease_servers = {
        address: server
        for address, server in servers(view).items()
        if isinstance(server, LeaseServer)
    }
    for holder, leader in lease_servers.items():
        # These servers have promised a later ballot than this leader's.
        later = [
            address
            for address, server in lease_servers.items()
            if server.promised > leader.ballot
        ]
        has_lease = leader.state is State.LEADING and leader.holds_lease()
        if has_lease and leader.quorum.reached(later):
            return (
                f"{holder} holds a lease, but {', '.join(later)} "
                "have promised a later ballot"
            )
    return None


def another_stands(view: View) -> bool:
    """another server than s1 asks for promises"""
    return any(
        server.state is State.PREPARING
        for address, server in servers(view).items()
        if address != "s1"
    )


# These searches of the model checker are shared by several wrong answers. Each allows
# so many timeouts and faults. `after` says where it begins: at the end of that story of
# wrong_variants.txt, or with "up to: STEP", at that step of the answer's own story.
TIMEOUT_AND_CRASH = RefutingSearch({"timeouts": 1, "crashes": 1})
S3_IS_BACK = replace(TIMEOUT, after="up to: resume s3")
S1_IS_DOWN = replace(TWO_TIMEOUTS, after="up to: crash s1")
TWO_REQUESTS = replace(CALM, after="red and blue are asked for")
RED_IS_ASKED_FOR = replace(TIMEOUT_AND_CRASH, after="c1 asks for red")
C1_ADDS = replace(TIMEOUT_AND_CRASH, after="c1 adds")
LEASE = replace(TIMEOUT_AND_CRASH, after="led by s1", invariant=nobody_else_may_lead)

# -- a new leader takes over -----------------------------------------------------------
# In `@wrong`, `story` names a scripted run in which the invariant `refutes` fails. The
# model checker's `search` also finds the mistake, in a run of `steps` steps.


@wrong(
    story="red is in one log, and blue is chosen",
    search=S3_IS_BACK,
    steps=6,
    refutes="P2b",
)
class TakesTheLowestVote(Server):
    """the new leader takes the command of the lowest vote reported, not of the
    highest
    """

    def choose_command(self, told: list[Accept]) -> Command:
        # `told` has the votes that the promises have reported for one slot.
        return min(told, key=lambda vote: vote.ballot).command if told else NOOP


@wrong(
    story="red is in one log, and blue is chosen",
    search=S3_IS_BACK,
    steps=6,
    refutes="P2b",
)
class TakesTheFirstVoteTold(Server):
    """the new leader takes the command of the vote that arrives first, such as its
    own
    """

    def choose_command(self, told: list[Accept]) -> Command:
        # `told` has the votes that the promises have reported for one slot.
        return told[0].command if told else NOOP


@wrong(
    story="red is in one log, and blue is chosen",
    search=S3_IS_BACK,
    steps=6,
    refutes="P2b",
)
class ForgetsWhatItWasTold(Server):
    """the new leader fills every open slot with a no-op, even if its command is
    chosen
    """

    def choose_command(self, told: list[Accept]) -> Command:
        return NOOP


@wrong(story="a hole below what is chosen", search=S1_IS_DOWN, steps=8, refutes="P2b")
class ClosesTheGap(Server):
    """the new leader moves commands down into an empty slot, instead of filling it with
    a no-op
    """

    def commands_begun(self, told: Mapping[int, list[Accept]]) -> list[Command]:
        # `told` has the reported votes by slot. A slot without votes is missing in it.
        return [self.choose_command(told[slot]) for slot in sorted(told)]


@wrong(
    story="a hole below what is chosen",
    search=S1_IS_DOWN,
    steps=6,
    invariant=no_slot_is_left_out,
)
class LeavesTheHole(Server):
    """the new leader leaves a slot empty, so nothing after it is ever applied"""

    def propose(self, command: Command, ctx: Context) -> None:
        if command == NOOP:
            self.next_slot += 1
        else:
            super().propose(command, ctx)


@wrong(
    story="red is in one log, and blue is chosen",
    search=S3_IS_BACK,
    steps=6,
    refutes="Agreement",
)
class TrustsItsOwnLog(Server):
    """the new leader applies its own votes without a phase 2 in its own ballot"""

    def lead(self, ctx: Context) -> None:
        self.decisions |= {slot: vote.command for slot, vote in self.votes.items()}
        self.apply_decisions(ctx)
        super().lead(ctx)


@wrong(
    story="a leader is restarted",
    # With "copies", two equal messages may be in flight at once.
    search=RefutingSearch({"timeouts": 0, "crashes": 1, "copies": 2}),
    steps=4,
    after="blue is asked for",
    refutes="OneCommandPerBallot",
)
class LeadsOnAfterACrash(Server):
    """a leader continues to lead after a crash, and uses a slot twice in one ballot"""

    def begin_again(self, recovered: Recovered, ctx: Context) -> None:
        if self.promised.proposer == ctx.me:
            self.state = State.LEADING
            self.ballot = self.promised
            self.beat(HeartbeatDue(), ctx)
        else:
            super().begin_again(recovered, ctx)


# -- the leader commits ----------------------------------------------------------------
# In `@wrong`, the scripted run `story` shows the mistake. So does the model checker's
# `search`: it begins `after` some scripted steps, and needs `steps` more.


@wrong(
    story="one vote of five beside its own",
    search=TIMEOUT,
    steps=6,
    after="c1 asks for red",
    refutes="Chosen",
)
class CommitsWhatItProposes(Server):
    """the leader announces slots as committed before they are chosen"""

    def tell_committed(self, replicas: Iterable[Address], ctx: Context) -> None:
        ctx.broadcast(replicas, Commit(self.ballot, self.next_slot - 1), eager=True)


@wrong(
    story="a vote arrives twice",
    search=RefutingSearch({"timeouts": 1, "crashes": 1, "duplicates": 1}),
    steps=6,
    after="c1 asks for red",
)
class CountsMessages(Server):
    """a vote that arrives twice counts twice"""

    def count_vote(self, accepted: Accepted, ctx: Context) -> None:
        if accepted.ballot == self.ballot and accepted.slot in self.proposals:
            is_second_message = bool(self.voters[accepted.slot])
            if is_second_message:
                self.decide(accepted.slot, ctx)
            else:
                self.voters[accepted.slot] |= {ctx.sender}


@wrong(
    story="both proposals are lost",
    # "prune" ends each run as soon as another server than s1 tries to lead.
    search=RefutingSearch({"timeouts": 2, "prune": another_stands}),
    steps=12,
    after="the proposals of red are lost",
    # The correct server reaches this state in some run, and this one never does.
    reaches="s3.applied = 1",
)
class NeverRepeats(Server):
    """the leader never sends a proposal again that was lost"""

    def beat(self, due: HeartbeatDue, ctx: Context) -> None:
        # The correct rule also repeats the proposals that are still open.
        self.tell_committed(self.others(ctx), ctx)
        ctx.set_timer(HeartbeatDue(), HEARTBEAT)


# -- the acceptor votes and promises ---------------------------------------------------
# In `@wrong`, the invariant `refutes` fails in the scripted run `story`. The model
# checker's `search` begins `after` some scripted steps, and needs `steps` more.


@wrong(
    story="crash before the vote", search=RED_IS_ASKED_FOR, steps=6, refutes="Chosen"
)
class VotesBeforeTheDisk(Server):
    """the vote is sent before it is on disk"""

    def accept(self, accept: Accept, ctx: Context) -> None:
        if accept.ballot >= self.promised:
            ctx.send(accept.ballot.proposer, Accepted(accept.ballot, accept.slot))
            ctx.force(accept)
            self.restore(accept)


@wrong(
    story="three slots are chosen, and the leader is lost",
    search=TIMEOUT,
    steps=6,
    after="up to: heal all",
    refutes="P2b",
)
class TellsOnlyItsLastVote(Server):
    """the promise reports the vote in one slot, not those in all slots"""

    def promise_for(self, prepare: Prepare) -> Promise:
        promise = super().promise_for(prepare)
        return Promise(promise.ballot, promise.votes[-1:], promise.snapshot)


@wrong(
    story="only a snapshot is left",
    search=TWO_TIMEOUTS,
    steps=11,
    after="blue is asked for after the snapshot",
    refutes="P2b",
)
class WithholdsItsSnapshot(Server):
    """the promise leaves out the snapshot, so the slots in it look empty"""

    def promise_for(self, prepare: Prepare) -> Promise:
        return Promise(
            prepare.ballot, self.votes_from(prepare.from_slot), snapshot=None
        )


# -- the leader answers reads by read index --------------------------------------------
# In `@wrong`, the invariant `refutes` fails in the scripted run `story`. The model
# checker's `search` begins `after` some scripted steps, and needs `steps` more.


@wrong(
    story="a deposed leader is asked",
    search=CALM,
    steps=9,
    after="s1 is deposed",
    refutes="Linearizable",
)
class AnswersFromItsStore(ReadIndexServer):
    """a deposed leader answers reads from its old store"""

    def read(self, request: Request, ctx: Context) -> None:
        self.answer_read(request, ctx.sender, ctx)


@wrong(
    story="a new leader is asked at once",
    search=TIMEOUT,
    steps=7,
    after="up to: submit c2 Call(Get(x))",
    refutes="Linearizable",
)
class ForgetsEarlierLeaders(ReadIndexServer):
    """a new leader answers reads before it has applied what earlier leaders
    committed
    """

    def read(self, request: Request, ctx: Context) -> None:
        self.begin_round(ctx)
        # The correct rule also waits for the slot `self.recovered`, the last one that
        # earlier leaders may have chosen.
        self.reads[request] = Reading(ctx.sender, self.round, self.applied)
        self.answer_reads(ctx)


@wrong(
    story="a deposed leader is asked",
    search=CALM,
    steps=9,
    after="s1 is deposed",
    refutes="Linearizable",
)
class ReliesOnAnOldRound(ReadIndexServer):
    """the leader answers reads by a confirmation of long ago"""

    def read(self, request: Request, ctx: Context) -> None:
        # The correct rule asks for a new round of confirmations for each read.
        if self.round == 0:
            self.begin_round(ctx)
        read_index = max(self.applied, self.recovered)
        self.reads[request] = Reading(ctx.sender, self.round, read_index)
        self.answer_reads(ctx)


# -- the leader answers reads by lease -------------------------------------------------


@wrong(story="one server does not hear the leader", search=LEASE, steps=5)
class GrantsNothing(LeaseServer):
    """a server grants a lease, and still promises a ballot to another"""

    def grant(self, ctx: Context) -> None:
        pass


@wrong(story="a grantor is restarted", search=LEASE, steps=7)
class ForgetsItsGrantInACrash(LeaseServer):
    """a server forgets in a crash that it has granted a lease"""

    def begin_again(self, recovered: Recovered, ctx: Context) -> None:
        # This skips the rule of LeaseServer, which waits as if a lease were granted.
        Server.begin_again(self, recovered, ctx)


# -- the replica learns ----------------------------------------------------------------
# In `@wrong`, the invariant `refutes` fails in the scripted run `story`. The model
# checker's `search` begins `after` some scripted steps, and needs `steps` more.


@wrong(
    story="cut off with a vote of its own",
    search=CALM,
    steps=6,
    after="s2 is asked for blue",
    refutes="Agreement",
)
class IgnoresBallots(Server):
    """the replica applies its vote of an old ballot where another command was
    committed
    """

    def learn_own_votes(self, news: Commit | Accept, ctx: Context) -> None:
        for slot in range(self.applied + 1, news.committed + 1):
            if slot in self.votes:
                self.decisions[slot] = self.votes[slot].command
        self.apply_decisions(ctx)


@wrong(story="slot 1 never reaches s3", search=TWO_REQUESTS, steps=8, refutes="Prefix")
class RunsAheadOfItsEntries(Server):
    """the replica takes a committed command that it does not have for a no-op"""

    def learn_own_votes(self, news: Commit | Accept, ctx: Context) -> None:
        super().learn_own_votes(news, ctx)
        for slot in range(self.applied + 1, news.committed + 1):
            self.decisions.setdefault(slot, NOOP)
        self.apply_decisions(ctx)


@wrong(
    story="one vote of five beside its own",
    search=RED_IS_ASKED_FOR,
    steps=4,
    refutes="Chosen",
)
class TakesVotesForDecisions(Server):
    """the replica applies a command that it has voted for before the command is
    chosen
    """

    def learn_own_votes(self, news: Commit | Accept, ctx: Context) -> None:
        for slot, vote in self.votes.items():
            if slot > self.applied and vote.ballot == news.ballot:
                self.decisions[slot] = vote.command
        self.apply_decisions(ctx)


# -- the replica applies ---------------------------------------------------------------
# In `@wrong`, `story` names a scripted run in which the invariant `refutes` fails. The
# model checker's `search` also finds the mistake, in a run of `steps` steps.


@wrong(
    story="slot 1 never reaches s3", search=TWO_REQUESTS, steps=9, refutes="Agreement"
)
class AppliesWhatItHas(Server):
    """the replica applies slot 2 in place of a missing slot 1"""

    def apply_decisions(self, ctx: Context) -> None:
        for slot in sorted(self.decisions):
            if slot > self.applied:
                self.apply(self.decisions[slot], ctx)


@wrong(story="slot 1 never reaches s3", search=TWO_REQUESTS, steps=9, refutes="Prefix")
class SkipsTheHole(Server):
    """the replica applies slot 2 and never slot 1"""

    def apply_decisions(self, ctx: Context) -> None:
        for slot in sorted(self.decisions):
            if slot > self.applied:
                self.applied = slot - 1
                self.apply(self.decisions[slot], ctx)


@wrong(
    story="slot 1 never reaches s3",
    search=TWO_REQUESTS,
    steps=12,
    invariant=next_command_is_applied,
)
class AppliesOneAtATime(Server):
    """the replica applies one command at a time, and forgets later ones that waited for
    it
    """

    def apply_decisions(self, ctx: Context) -> None:
        if self.applied + 1 in self.decisions:
            self.apply(self.decisions[self.applied + 1], ctx)


@wrong(
    story="the same request in two slots",
    search=S1_IS_DOWN,
    steps=16,
    refutes="ExactlyOnce",
)
class PerformsAgain(Server):
    """a request that is in two slots is performed twice"""

    def perform(self, request: Request) -> Reply:
        result = execute(self.store, request.operation)
        self.client_table[request.client] = Reply(
            request.client, request.number, result, self.applied
        )
        return self.client_table[request.client]


@wrong(
    story="two clients add",
    search=CALM,
    steps=12,
    after="c1 and c2 add",
    refutes="ExactlyOnce",
)
class OneNumberForAllClients(Server):
    """another client's request with the same number is taken for a repetition"""

    def perform(self, request: Request) -> Reply:
        for last_reply in self.client_table.values():
            if last_reply.number >= request.number:
                return last_reply
        return super().perform(request)


@wrong(story="the answer is lost", search=C1_ADDS, steps=7, refutes="ExactlyOnce")
class KeepsNoResult(Server):
    """the client table has no result, so a repeated request gets an empty answer"""

    def perform(self, request: Request) -> Reply:
        if self.is_done(request):
            return self.client_table[request.client]
        reply = super().perform(request)
        self.client_table[request.client] = Reply(
            request.client, request.number, result=None, slot=self.applied
        )
        return reply


# -- the replica makes a snapshot ------------------------------------------------------
# In `@wrong`, `story` names a scripted run in which the invariant `refutes` fails. The
# model checker's `search` also finds the mistake, in a run of `steps` steps.


@wrong(
    story="all are restarted with a snapshot", search=C1_ADDS, steps=7, refutes="State"
)
class LeavesTheTableOut(Server):
    """the snapshot lacks the client table, so old requests can be performed again"""

    def make_snapshot(self) -> Snapshot:
        return Snapshot(self.applied, tuple(sorted(self.store.items())), replies=())


@wrong(
    story="all are restarted with a snapshot", search=C1_ADDS, steps=7, refutes="State"
)
class LeavesTheStoreOut(Server):
    """the snapshot lacks the store"""

    def make_snapshot(self) -> Snapshot:
        return Snapshot(self.applied, store=(), replies=super().make_snapshot().replies)


@wrong(
    story="all are restarted with a snapshot",
    search=C1_ADDS,
    steps=9,
    invariant=nobody_is_ahead,
)
class NamesTheNextSlot(Server):
    """the snapshot claims one slot more than it contains"""

    def make_snapshot(self) -> Snapshot:
        correct = super().make_snapshot()
        return Snapshot(correct.slot + 1, correct.store, correct.replies)


# -- the client numbers its requests ---------------------------------------------------


@wrong(
    story="a client is restarted",
    search=CALM,
    steps=2,
    after="up to: submit c1 Call(Put(key=x, value=blue))",
    refutes="Linearizable",
)
class ForgetsItsNumbers(Client):
    """after a crash the client gives a new request an old number"""

    def invoke(self, ctx: Context) -> None:
        operation, *later = self.calls
        self.calls = tuple(later)
        self.request = Request(ctx.me, self.number + 1, operation)
        # The correct rule forces the request, with its number, to the disk here.
        self.restore(self.request)
        ctx.decide(Invoked(self.request))
        self.ask(ctx)
