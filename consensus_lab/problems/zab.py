"""Problems on the election, on ZAB, and on reads from a follower."""

from itertools import combinations
from random import Random

from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.problems.problem import Problem, Run, listed, ticked
from consensus_lab.protocols.zab.messages import DIFF, PROPOSAL, SNAP, TRUNC

SERVERS = ("n1", "n2", "n3", "n4", "n5")


def _elect(run: Run, down: list[str]) -> str:
    """The leader that the other servers elect, if there is one."""
    run.do(*(f"crash {node}" for node in down))
    run.skip_to_here()
    run.wait(0.5)
    return next((node for node in run.world.processes if run[node].state.name == "LEADING"), "")


def who_wins(dice: Random) -> Problem:
    """Who wins this election?"""
    epochs, shared = dice.sample("11222", 5), dice.randint(2, 6)
    ends = {"1": [f"1.{shared + more}" for more in (-1, 1, 2)], "2": [f"1.{shared}"] * 3 + ["2.1", "2.2"]}
    zxids, down = [dice.choice(ends[epoch]) for epoch in epochs], dice.sample(SERVERS, dice.choice((1, 1, 1, 2, 2, 3)))
    run = Run("election", f"servers=5, epochs={'+'.join(epochs)}, zxids={'+'.join(zxids)}")
    table = [(tr("Server"), "currentEpoch", tr("Last zxid")), *zip(SERVERS, epochs, zxids, strict=True)]
    given = tr("Of five servers, these stay down: {down}. The others start together.", down=listed(sorted(down)))
    reason = tr("Two servers are no majority of five.")
    if winner := _elect(run, down):
        said = "Votes are compared by epoch, then zxid, then id. The best of a running server is ({vote})."
        reason = tr(said, vote=listed([*table[int(winner[1])][1:], winner]))
    question = tr("No message between them is lost or late. Who becomes the leader?")
    return Problem(run, given, table, question, reason, [winner or tr("nobody")], [*SERVERS, tr("nobody")])


def diff_trunc_snap(dice: Random) -> Problem | None:
    """DIFF, TRUNC or SNAP?"""
    first, second, window = dice.randint(3, 5), dice.randint(2, 4), dice.randint(3, 5)
    log = f"1.{first}/2.{second}"
    own = dice.choice([f"1.{dice.randint(1, first + 1)}", f"1.{first}/2.{dice.randint(1, second + 2)}"])
    run = Run("zab", f"ticking=no, window={window}, logs={own}+{log}+{log}, epochs={own[-3]}+3+3")
    before, leaders = (list(map(brief, run[node].log)) for node in ("n1", "n3"))
    if leaders[-window - 1 : -window] == before[-1:] or window >= len(leaders):  # here Apache's server differs
        return None
    _elect(run, ["n2"])
    way = next(type(each).__name__ for each in run.received("n1") if isinstance(each, DIFF | TRUNC | SNAP))
    moved = {brief(each.txn.zxid) for each in run.received("n1") if isinstance(each, PROPOSAL)}
    moved |= {*before} - {*map(brief, run["n1"].log)} if way == "TRUNC" else set()
    given = tr("n3 leads a new epoch. It can send only the last {count} entries, its window, as a DIFF.", count=window)
    question = tr("What does n1 get? For DIFF also tick the entries that are sent, for TRUNC those that are cut off.")
    reason = tr(
        "The window is {window}, and n1 ends with {zxid}. An entry of the window gets DIFF, a zxid after the window "
        "gets TRUNC, and an older or a discarded one gets SNAP.",
        window=listed(leaders[-window:]),
        zxid=before[-1],
    )
    claims = {each: each in {way, *moved} for each in ("DIFF", "TRUNC", "SNAP", *sorted({*before, *leaders}))}
    table = [(tr("Server"), tr("Log")), ("n3", listed(leaders)), ("n1", listed(before))]
    return Problem(run, given, table, question, reason, *ticked(claims))


def possible_logs(dice: Random) -> Problem:
    """Which of these logs can occur?"""
    ends = dict(zip(SERVERS, dice.sample([f"1.{count}" for count in (1, 1, 2, 2, 3, 3, 4, 5)], 5), strict=True))
    found = {}
    for up in {tuple(sorted(ends[node] for node in up)): up for up in combinations(SERVERS, 3)}.values():
        run = Run("zab", f"servers=5, ticking=no, logs={'+'.join(ends.values())}")
        leader = _elect(run, [node for node in SERVERS if node not in up])
        found[" ".join(map(brief, run[leader].log))] = listed(up)
    whole = [f"1.{count}" for count in range(1, int(max(ends.values())[2]) + 1)]
    gap = dice.choice(whole[:-1])
    logs = [*(whole[: end + 1] for end in range(len(whole))), [zxid for zxid in whole if zxid != gap]]
    given = tr("Five ZAB servers crash in epoch 1. Any three restart, elect a leader, and begin epoch 2.")
    shown = listed((f"{up} → [{log}]" for log, up in sorted(found.items())), "; ")
    reason = tr("The epoch begins with the longest log of the three, all of it. For example: {found}.", found=shown)
    claims = {f"[{log}]": log in found for log in map(" ".join, logs)}
    table = [(tr("Server"), tr("Last zxid")), *ends.items()]
    return Problem(run, given, table, tr("With which logs can epoch 2 begin?"), reason, *ticked(claims))


def stale_read(dice: Random) -> Problem:
    """How old may a read be?"""
    run, totals, seen = Run("zab", "ticking=no", board="clients"), [0], set()
    run.wait(1)
    run.skip_to_here()
    for number, action in enumerate(["add", *dice.sample(["add"] * 3 + [dice.choice(("own", "sync", "read"))], 4)], 1):
        if action == "read":
            for _ in range(2 * dice.randrange(number)):  # a proposal and a commit for each write
                run.do(*run.arrivals(to="n1"))
            run.do(f"submit n1 ReadRequest(1, {number}, Total)")
            event = tr("A reads {value}.", value=run["n1"].replica)
        elif action == "sync":
            run.do(f"submit n1 SyncRequest(1, {number})")
            event = tr("A calls sync.")
        else:
            server, amount = 1 if action == "own" else 3, dice.randint(1, 9)
            run.do(f"submit n{server} WriteRequest({server}, {number}, Increment({amount}))")
            totals.append(totals[-1] + amount)
            event = tr("{who} raises the counter to {value}.", who="A" if server == 1 else "B", value=totals[-1])
        while needed := [each for each in run.arrivals() if each.to != "n1" or run["n1"].unanswered]:
            run.do(needed[0])  # so n1 lags as far as it can
        run.note(event)
    for number in range(10, 20):  # a read before each message that n1 still lacks
        if run["n1"].replica not in seen:
            run.do(f"submit n1 ReadRequest(1, {number}, Total)")
        seen.add(run["n1"].replica)
        run.do(*run.arrivals(to="n1"))
    given = tr("A counter is 0. Client A uses the follower n1, and B the leader. Nothing fails; no calls overlap.")
    reason = tr("n1 may lag, but not behind what A has read, written or synced. That is {value}.", value=min(seen))
    question = tr("Now A reads. Which values can it get?")
    return Problem(run, given, run.table, question, reason, *ticked({str(t): t in seen for t in totals}))
