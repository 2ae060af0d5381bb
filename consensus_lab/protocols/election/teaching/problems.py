"""Problems on ZooKeeper's election."""

from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.problems.problem import (
    Problem,
    ProblemRandom,
    Run,
    Table,
    balanced,
    listed,
)

SERVERS = ("n1", "n2", "n3", "n4", "n5")


class _Vote(NamedTuple):
    """A server's vote for itself, as the problem prints it.

    The texts in a field have one length, so comparing them orders the votes correctly.
    """

    epoch: str
    zxid: str
    server: str


def elect(run: Run, down: list[str]) -> str:
    """Crash these servers, and return the leader that the others elect, or ""."""
    run.do(*(f"crash {server}" for server in down))
    run.skip_to_here()  # A replay shows all steps so far as one picture.
    run.wait(0.5)
    for server in run.world.processes:
        if run[server].state.name == "LEADING":
            return server
    return ""


@balanced("epoch", "zxid", "id", "no majority", cases=4)
def who_wins(rng: ProblemRandom) -> Problem:
    """Who wins this election?"""
    votes = _draw_votes(rng)
    down_count = rng.choice((1, 1, 1, 2, 2, 3))
    down = rng.sample(SERVERS, down_count)
    running = [vote for vote in votes if vote.server not in down]

    # The parameters of a run join the values for several servers with "+".
    epochs = "+".join(vote.epoch for vote in votes)
    zxids = "+".join(vote.zxid for vote in votes)
    run = Run("election", f"servers=5, epochs={epochs}, zxids={zxids}")
    winner = elect(run, down)

    given, table = _situation(votes, down)
    return Problem(
        run,
        given=given,
        table=table,
        question=tr(
            "No messages between the running servers are lost or delayed. Which "
            "server becomes the leader?"
        ),
        reason=_reason(running, winner),
        right=[winner or tr("nobody")],
        options=[*SERVERS, tr("nobody")],
        mistakes=_mistakes(votes, running, winner),
        branches=[_what_decides(running) if winner else "no majority"],
    )


def _draw_votes(rng: ProblemRandom) -> list[_Vote]:
    """Draw the disks of five servers, two in an old epoch and three in the next."""
    old_epoch = rng.randint(1, 8)
    new_epoch = old_epoch + 1
    epochs = rng.sample([old_epoch] * 2 + [new_epoch] * 3, 5)
    # The new epoch inherited this many transactions. A server that is still in the old
    # epoch may have more, which makes it look like the winner although it is not.
    inherited = rng.randint(2, 6)
    new_zxids = [f"{new_epoch}.1", f"{new_epoch}.2"]
    possible_zxids = {
        old_epoch: [f"{old_epoch}.{inherited + offset}" for offset in (-1, 1, 2)],
        new_epoch: [f"{old_epoch}.{inherited}"] * 3 + new_zxids,
    }
    return [
        _Vote(str(epoch), rng.choice(possible_zxids[epoch]), server)
        for server, epoch in zip(SERVERS, epochs, strict=True)
    ]


def _what_decides(running: list[_Vote]) -> str:
    """Name the part of the vote by which the winner beats its strongest rival."""
    *rivals, best = sorted(running)
    if any(rival.zxid > best.zxid for rival in rivals):
        return "epoch"
    return "id" if rivals[-1].zxid == best.zxid else "zxid"


def _situation(votes: list[_Vote], down: list[str]) -> tuple[str, Table]:
    """The sentence and the table that tell the student what is on the disks."""
    # A sheet prints several of these problems side by side. So the sentence must
    # fit them all, and each problem gets a single column.
    given = tr(
        "The table shows the currentEpoch and the last zxid of five servers. All the "
        "servers that are not down start at the same time."
    )
    rows = [(tr("Server"), "currentEpoch")]
    for vote in votes:
        facts = [tr("epoch {epoch}, zxid {zxid}", epoch=vote.epoch, zxid=vote.zxid)]
        if vote.server in down:
            facts.append(tr("currently down"))
        rows.append((vote.server, listed(facts)))
    return given, rows


def _reason(running: list[_Vote], winner: str) -> str:
    """Why this server wins, or why nobody does."""
    vote_of = {vote.server: vote for vote in running}
    if winner:
        return tr(
            "Votes are compared first by epoch, then by zxid, and finally by server "
            "ID. The best vote among the running servers is ({vote}).",
            vote=listed(vote_of[winner]),
        )
    return tr(
        "Only {servers} are running, and two servers out of five are not a majority.",
        servers=listed(vote_of, " and "),
    )


def _mistakes(
    votes: list[_Vote], running: list[_Vote], winner: str
) -> dict[str, list[str]]:
    """Common misconceptions, each with the answer to which it leads."""
    highest_id = running[-1]  # The votes are in the order of the servers' ids.
    highest_zxid = max(running, key=lambda vote: (vote.zxid, vote.server))
    favorites = {
        tr("The running server with the highest ID wins."): highest_id,
        tr("The highest zxid wins, regardless of the epoch."): highest_zxid,
        tr("A server that is down can be elected."): max(votes),
    }
    # A student with one of these misconceptions still sees that nobody wins without a
    # majority. `winner` is empty in that case.
    mistakes = {
        misconception: [favorite.server if winner else tr("nobody")]
        for misconception, favorite in favorites.items()
    }
    best_running = max(running).server
    mistakes[tr("A majority of the running servers is enough.")] = [best_running]
    return mistakes


# -- an ensemble whose members start one by one ----------------------------------------


@balanced("the zxid decides", "the id decides", "a better server is late", cases=5)
def start_one_by_one(rng: ProblemRandom) -> Problem:
    """Who leads after these servers have started?"""
    counters = rng.sample(range(10, 100), 3)  # so few that some zxids are equal
    votes = [_Vote("1", f"1.{rng.choice(counters)}", node) for node in SERVERS]
    zxids = "+".join(vote.zxid for vote in votes)
    run = Run("election", f"servers=5, epochs=1+1+1+1+1, zxids={zxids}")
    run.do(*(f"crash {server}" for server in SERVERS))
    run.skip_to_here()
    rng.shuffle(votes)
    for vote in votes:
        run.do(f"recover {vote.server}")
        has_majority = len(run.world.processes) >= 3
        run.wait(10 if has_majority else 0.1)  # A minority would only repeat its votes.
        text = "{node} starts and recovers its log up to zxid {zxid}."
        run.note(tr(text, node=vote.server, zxid=vote.zxid))
    [leader] = [server for server in SERVERS if run[server].state.name == "LEADING"]

    majority = [vote.server for vote in votes[:3]]
    best_of_all = max(votes).server
    branch = f"the {_what_decides(votes[:3])} decides"
    return Problem(
        run,
        given=tr(
            "All five members of an ensemble are down, and they have the same "
            "currentEpoch. An operator starts them one by one, and waits long enough "
            "for an election after each step. No messages between running servers are "
            "lost."
        ),
        table=run.table,
        question=tr("Which server is the leader after the last step?"),
        reason=tr(
            "The first majority consists of {servers}. They compare their zxids and "
            "then their IDs, and elect {node}. A server that starts later follows the "
            "existing leader, whatever its own zxid is.",
            servers=listed(majority),
            node=leader,
        ),
        right=[leader],
        options=SERVERS,
        mistakes={
            tr("The first server to start becomes the leader."): [majority[0]],
            tr("A server with a better vote takes over when it starts."): [best_of_all],
            tr("The highest ID in the first majority always wins."): [max(majority)],
        },
        branches=[branch if leader == best_of_all else "a better server is late"],
    )
