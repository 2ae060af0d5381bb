"""Problems on two-phase and three-phase commit."""

from random import Random

from consensus_lab.language.sentences import tr
from consensus_lab.problems.problem import Problem, Run, Table, listed, ticked, uneven

PARTICIPANTS = ("p1", "p2", "p3", "p4")


def _interrupted(dice: Random, protocol: str, variant: str) -> tuple[Run, Table]:
    """A transaction in which one of the coordinator's broadcasts reaches only some participants."""
    unwilling = dice.choice(PARTICIPANTS) if dice.random() < 0.3 else ""
    run = Run(protocol, f"participants=4, variant={variant}, unwilling={unwilling}", claims="AC1")
    run.do("submit coordinator Begin")
    for _ in range(dice.choice((0, 2, 2))):
        run.do(*run.arrivals())
    run.do(*dice.sample(run.arrivals(), dice.randint(1, 3)))
    run.lose_all()
    rows = [(tr("Participant"), tr("Has received"), tr("Has voted"))]
    for node in PARTICIPANTS:
        got = [type(message).__name__ for message in run.received(node)]
        rows.append((node, listed(got), "—" if not got else "Yes" if run[node].willing else "No"))
    return run, rows


def _alone(run: Run) -> str:
    """Cut all links, and let each participant's timer ring. Returns how their states change."""
    before = {node: run[node].state.name for node in PARTICIPANTS}
    run.do("crash coordinator", "partition " + " | ".join(run.cast.addresses))
    run.skip_to_here()
    run.do(*(move for move in run.world.moves() if move.verb == "fire"))
    return listed(f"{node} {state} → {run[node].state.name}" for node, state in before.items())


def decide_alone(dice: Random) -> Problem:
    """May this participant decide alone?"""
    run, table = _interrupted(dice, "two-phase-commit", "presumed-nothing")
    given = tr("In two-phase commit the coordinator crashes, and all links fail. No further message arrives.")
    reason = tr("Only those in doubt (READY: voted yes, heard no decision) must wait: {states}.", states=_alone(run))
    question = tr("Which participants have decided already, or may decide alone?")
    decided = dict(run.world.decisions)
    return Problem(run, given, table, question, reason, *ticked({p: p in decided for p in PARTICIPANTS}))


@uneven
def ask_the_peers(dice: Random) -> Problem | None:
    """Can the other participants help?"""
    run, table = _interrupted(dice, "two-phase-commit", "cooperative")
    node, down, *peers = dice.sample(PARTICIPANTS, 4)
    if run[node].state.name != "READY":
        return None
    states = listed(f"{peer} {run[peer].state.name}" for peer in sorted(peers))
    run.do("crash coordinator", f"crash {down}")
    run.skip_to_here()
    run.do(f"fire {node} DecisionOverdue")
    run.wait()
    given = tr("In two-phase commit the coordinator and {node} crash, and all messages under way are lost.", node=down)
    question = tr("{node} asks the other participants (cooperative termination). What does it do then?", node=node)
    reason = tr("A peer helps unless it is in doubt (READY). Before its vote (INIT) it aborts: {all}.", all=states)
    ends = {"COMMIT": tr("it commits"), "ABORT": tr("it aborts"), "READY": tr("it must go on waiting")}
    return Problem(run, given, table, question, reason, [ends[run[node].state.name]], list(ends.values()))


def after_the_timeout(dice: Random) -> Problem | None:
    """What do the timeouts of three-phase commit decide?"""
    run, table = _interrupted(dice, "three-phase-commit", "skeen")
    given = tr("In three-phase commit the coordinator crashes. On a timeout each participant decides alone.")
    reason = tr("A timeout commits only in PRECOMMIT, whatever the others do: {states}.", states=_alone(run))
    aborted = {node: run[node].state.name == "ABORT" for node in PARTICIPANTS}
    problem = Problem(run, given, table, tr("No more messages arrive. Who ends up aborted?"), reason, *ticked(aborted))
    return None if all(aborted.values()) and dice.random() < 0.7 else problem
