"""A stuck board says what is missing, and what it says holds whatever the world can still do without a repair."""

import random
import re
from collections import Counter
from dataclasses import dataclass

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.check.fuzz.counterexample import Counterexample
from consensus_lab.check.fuzz.shortening import Stall
from consensus_lab.kernel import Cast, Process, Recovered, Start, upon
from consensus_lab.kernel.service import Waiting, stall
from consensus_lab.narrator import stuck
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.protocols.multi_paxos import invariants as slots
from consensus_lab.protocols.paxos import invariants as paxos
from consensus_lab.protocols.voting.messages import Overdue
from consensus_lab.protocols.zab import invariants as zab
from consensus_lab.scenarios.free.boards import free_board, free_boards
from consensus_lab.scenarios.progress import awaited_by
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim import Deliver, Fire, Recover, Submit, World
from consensus_lab.sim.faults import Crash, Cut, Partition, Pause
from consensus_lab.sim.moves import Recorded
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.opening import free_session
from consensus_lab.zookeeper.teaching.recordings.log_following import STOPPED, Mirror, Role
from tests.board.what_if import promises
from tests.board.whole_picture import flaws

pytestmark = pytest.mark.long
WALK = 120


def board(name, nodes=None, *actions, rounds=30):
    """A free board after these actions, of which a number plays so many rounds, and then some more rounds."""
    model = BoardModel(free_session(free_board(name, nodes)))
    for action in (*actions, rounds):
        if isinstance(action, int):
            for _ in range(action):
                model.forward()
        else:
            model.take(action)
    return model


def split(*sides):
    return Partition(tuple(frozenset(side.split()) for side in sides))


@pytest.mark.parametrize(
    ("name", "nodes", "actions", "said"),
    [
        (
            "paxos",
            5,
            [Crash("a1"), Crash("a2"), Crash("a3")],
            "Only 2 of 5 acceptors are up, but 3 are needed. Nothing",
        ),
        ("election", 4, [split("n1 n2", "n3 n4")], "Neither side of the split has a majority: each has at most 2 of 4"),
        ("election", 3, [split("n1", "n2 n3")], "The side with n1 has 1 of 3 servers running, but 2 are needed."),
        ("zab", 3, [Crash("n1"), Crash("n2")], "Only 1 of 3 servers is up, but 2 are needed."),
        ("multi-paxos", 3, [Crash("s1"), Pause("s2")], "Too few are running: 1 of 3 servers, but 2 are needed."),
        ("voting", 3, [Crash("a1"), Crash("a2")], "Only 1 of 3 acceptors is up, but 2 are needed."),
        (
            "two-phase-commit",
            2,
            [2, Crash("coordinator")],
            "Blocked: p1 and p2 wait for the decision from the coordinator",
        ),
        ("clocks", None, [Crash("r3")], "Blocked: r1 and r2 wait for a newer timestamp from r3, which is"),
        ("transactions", None, [2, Pause("t1")], "t1 has not ended its transaction. t1 is paused."),
        ("zookeeper:lock", None, [Crash("zk")], "Without a repair, c1 cannot get a reply from zk."),
        ("election", 3, [split("n1", "n2", "n3")], "Cut links leave no quorum: the largest working group has 1 of 3"),
        ("two-phase-commit", 2, [2, Crash("coordinator")], "Only a repair can end the wait."),
        ("transactions", None, [2, Pause("t1"), Cut("t2", "t1")], "The link from t2 to t1 is cut."),
        ("transactions", None, [2, Pause("t1"), Cut("t2", "t1"), Cut("t1", "t2")], "The link between t1 and t2 is"),
        ("ping", None, [Crash("caller")], "A client has made a request, but the caller has not received it yet."),
    ],
)
def test_a_stuck_board_says_what_is_missing(name, nodes, actions, said):
    model = board(name, nodes, *actions, rounds=12)
    assert said in model.slide.scene.stuck
    assert not flaws(model.slide)


@pytest.mark.parametrize(
    ("name", "seed", "said"),
    [
        ("three-phase-commit:first-attempt", 204527, "p1 and p2 are paused. Some links are cut."),
        ("paxos", 152966, "Cut links leave no quorum: the largest working group has 1 of 3 acceptors."),
        ("copies", 772384, "is still waiting, because the last answer was for another request."),
        ("voting", 110153, "blue: none so far, and 2 are needed. p1 is down. Nothing more happens, not even after a"),
        ("clocks", 551809, "a restart alone is not enough."),
    ],
)
def test_it_leaves_out_nothing_that_the_picture_would_make_a_reader_ask(name, seed, said):
    model, _ = stuck_boards(name, seed)
    assert said in model.slide.scene.stuck
    assert not flaws(model.slide)


def test_of_a_users_servers_without_a_quorum_object_it_says_only_that_no_majority_is_left():
    cast = Cast("mine", {me: Process() for me in ("s1", "s2", "s3")}, source="mine.py")
    world = World.of(cast).take(Crash("s1"))
    assert stuck.why_stuck(world) == []
    assert stuck.why_stuck(world.take(Pause("s2")))[0].startswith("No majority: at most 1 of 3 servers can work")


def test_a_real_server_on_a_log_that_has_quit_counts_for_no_majority():
    world = World.of(Cast("zookeeper-on-log", {me: Mirror() for me in ("s1", "s2", "s3")})).take(Crash("s1"))
    assert stuck.why_no_service(world, ()) == []
    said = stuck.why_no_service(world.take(Recorded("s2", Role(STOPPED))), ())
    assert said[0].startswith("No majority: at most 1 of 3 servers can work")


@dataclass
class Sleeper(Process):
    """It sets its timer again only while it is awake."""

    awake: int

    @upon(Start)
    @upon(Recovered)
    @upon(Overdue)
    def wake(self, why, ctx):
        self.awake -= 1
        if self.awake >= 0:
            ctx.set_timer(Overdue(), 1)


def test_a_report_says_which_server_has_no_timer_left_and_since_when():
    start = World.of(Cast("mine", {"s1": Sleeper(99), "s2": Sleeper(2), "s3": Sleeper(99)}))
    steps = []
    for choice in (*(Fire(me, Overdue()) for me in ("s2", "s1", "s2", "s1")), Crash("s3"), Recover("s3")):
        steps.append((steps[-1].world if steps else start).step(choice))
    fired = "s2 has no timer left: its last one, Overdue, fired in step 3."
    assert stuck.hindrances(steps, steps[-1].world, "nobody leads") == [fired]
    assert stuck.hindrances(steps, steps[-1].world, "s1 still waits") == []
    report = Counterexample(start.cast, steps, "", "", Stall(steps, 0, stall([Waiting("s2", None)]), ())).lines(55)
    assert f"  {fired}" in report
    assert any("3. s2's timer Overdue fires" in line for line in report)


def test_a_node_that_crashes_after_its_decision_is_not_called_undecided():
    model = board("two-phase-commit", 2, 9, Crash("p1"))
    assert {node for node, _ in model.world.decisions} == {"coordinator", "p1", "p2"}
    assert model.slide.scene.stuck == ""
    assert model.world.violations(model.world.cast.eventually)[0].headline == "p1 is still down"


def test_a_replica_that_can_still_hear_the_others_is_not_called_blocked():
    assert [*findings("clocks", 14, Counter())] == []


def test_a_board_that_makes_progress_says_nothing():
    model = board("paxos", 5, Crash("a1"), Crash("a2"))
    assert model.world.decisions
    assert {model.deck.scene(at).stuck for at in range(model.deck.last + 1)} == {""}


@pytest.mark.parametrize(("name", "seed"), [("multi-paxos", 82616), ("paxos", 794985)])
def test_no_quorum_is_missed_when_all_goals_are_reached(name, seed):
    model, _ = stuck_boards(name, seed)
    assert model.world.network.cuts
    assert not model.world.violations(model.world.cast.eventually)
    assert model.slide.scene.stuck == ""


@pytest.mark.parametrize(("name", "rounds", "victim"), [("zookeeper:slow-lock", 4, "c3"), ("election", 1, "n3")])
def test_a_crash_is_not_blamed_for_a_wait_that_ends_without_a_repair(name, rounds, victim):
    model = board(name, None, rounds, Crash(victim), rounds=16)
    assert {model.deck.stuck(at) for at in range(model.deck.last + 1)} == {""}


@pytest.mark.parametrize(("down", "said"), [("l1", "No learner is up"), ("p1 p2", "No proposer is up")])
def test_paxos_names_the_role_that_nobody_plays(down, said):
    assert board("paxos", None, 2, *map(Crash, down.split()), rounds=6).slide.scene.board.note.text.startswith(said)


@pytest.mark.parametrize(
    ("story", "said"),
    [
        ("clocks/by-stamp", "Blocked: r1 and r2 wait for a newer timestamp from r3, which is down. Only a repair"),
        ("voting/three-proposers", "p1 waits for votes for red: so far only from a1, and 1 more is needed. Nothing"),
        ("zab/observer", "Only 1 of 3 voters is up, but 2 are needed."),
    ],
)
def test_a_story_that_ends_stuck_says_so_in_its_last_round_alone(story, said):
    deck = deck_of(load_scenario(story).perform())
    *earlier, last = (deck.scene(at).stuck for at in range(deck.last + 1))
    assert last.startswith(said)
    assert not any(earlier)
    assert not flaws(deck.slide(deck.last))


@pytest.mark.soak(
    in_ci=[
        "ping/stuck",
        "clocks/by-stamp",
        "two-phase-commit/blocked",
        "voting/one-acceptor",
        "voting/three-proposers",
        "zab/observer",
    ],
    covering="the stories that end stuck",
)
@pytest.mark.parametrize("story", scenario_files())
def test_what_the_end_of_a_story_says_holds_whatever_happens_next(story):
    deck = deck_of(load_scenario(story).perform())
    if said := deck.stuck(deck.last):
        world = deck.world(deck.last)
        assert not [*untruths(said, world, [*walk(world, random.Random(1), deck.picker.unasked)])]


# -- whatever can still happen -----------------------------------------------------------------------------------------


def random_fault(world, dice):
    nodes = list(world.machines)
    side = frozenset(dice.sample(nodes, dice.randint(1, max(1, len(nodes) // 2))))
    node, other = dice.sample(nodes, 2)
    return dice.choice(
        [Crash(node), Crash(node), Pause(node), Cut(node, other), Partition((side, frozenset(nodes) - side))]
    )


def stuck_boards(name, seed):
    """The sentences after a few random faults, each with the first and the last world of which it is said."""
    dice = random.Random(f"{name} {seed}")
    model = board(name, rounds=dice.randrange(6))
    for _ in range(dice.randint(1, 3)):
        model.take(random_fault(model.world, dice))
        for _ in range(dice.choice((0, 1, 3))):
            model.forward()
    for _ in range(10):
        model.forward()
    places = {}
    for at in range(model.deck.last + 1):
        places.setdefault(model.deck.stuck(at), []).append(at)
    return model, [(said, at) for said, rounds in places.items() if said for at in {rounds[0], rounds[-1]}]


def walk(world, dice, unasked):
    """Any steps without a fault or a repair, in any order: also timers that are not due yet."""
    for _ in range(WALK):
        moves = [it for it in world.moves() if not (isinstance(it, Submit) and (it.to, it.request) in unasked)]
        if not moves:
            return
        before, choice = world, dice.choice(moves)
        world = world.take(choice)
        yield before, choice, world


def unvoted(start, end):
    """What is chosen in the end, although no acceptor had voted for it at the start."""
    written = [record for me, machine in start.machines.items() for record in (*start.journal(me), *machine.unwritten)]
    match start.cast.protocol:
        case "paxos":
            return [each for each in paxos.chosen(end) if each not in written]
        case "multi-paxos":
            votes = {(each.ballot, each.slot) for each in written if hasattr(each, "command")}
            return [each for each in slots.chosen(end) if (each.ballot, each.slot) not in votes]
        case "zab":
            return [txn for _, txn in zab.announced(end) if txn not in zab.known_txns(start)]
    return []


def untruths(said, start, steps):
    """Compare each part of a sentence with a run that goes on from there."""
    end = steps[-1][2] if steps else start
    news = [it for before, it, _ in steps if isinstance(it, Deliver) and it.envelope(before).serial > start.serial]

    def named(text):
        return [me for me in start.cast.addresses if re.search(rf"\b{me}\b", text)]

    yield from of_quorums(said, start, end, news, named)
    for who in re.findall(r"(?:Blocked:|;) (.*?) waits? for", said):
        if any(node in named(who) for node, _ in end.decisions[len(start.decisions) :]):
            yield "a blocked node decides"
    if found := re.search(r"repair, (.*) cannot get a reply from (.*)", said):
        links = {(each.sender, each.to) for each in news}
        if any({(me, to), (to, me)} <= links for me in named(found[1]) for to in named(found[2])):
            yield "an answer arrives"
    for who in named(" ".join(re.findall(r"(?:^|(?<=\. ))([^.:]*) (?:is|are) paused\.", said))):
        yield from ["it acts" for _, choice, _ in steps if choice.actor == who and choice.verb != "drop"][:1]
    if re.search("a restart alone is not|not even after a repair", said) and promises.repaired(end).moves():
        yield "a repair leads on"
    if "Nothing more" in said and steps:
        yield "something happens"


def of_quorums(said, start, end, news, named):
    """`news` are the arrivals of messages that were sent after the start."""
    cast = start.cast
    heard = {me: {me} for me in cast.servers if start.machines[me].running}  # also by way of other servers
    for each in (each for each in news if each.sender in heard and each.to in heard):
        heard[each.to] |= heard[each.sender]
    waited = [(me, it.quorum) for me, process in end.processes.items() for it in awaited_by(me, process)]
    has_quorum = {me for me, quorum in waited if len(quorum.members) > 1 and quorum.reached(heard.get(me, ()))}
    if found := re.search(r"(?:Only|running:) (\d+) of (\d+) (\w+)s", said):
        members = [me for me, process in cast.processes.items() if found[3] in (process.role, "voter")]
        members = [me for me in members if not waited or any(me in quorum.members for _, quorum in waited)] or members
        if [int(found[1]), int(found[2])] != [sum(start.machines[me].running for me in members), len(members)]:
            yield "the count is wrong"
    if "Nothing new can get a quorum without" in said and (has_quorum or unvoted(start, end)):
        yield "something new gets a quorum"
    if (found := re.search(r"The side with (.*?) has", said)) and has_quorum & {*named(found[0])}:
        yield "that side gets a quorum"


def findings(name, seed, counts):
    model, shown = stuck_boards(name, seed)
    for said, at in shown:
        world = model.deck.world(at)
        counts[re.sub(r".*\. ", "", said)] += 1
        steps = [*walk(world, random.Random(seed), model.deck.picker.unasked)]
        yield from (f"{name}, seed {seed}, round {at}: {it}: {said}" for it in untruths(said, world, steps))
        yield from (f"{name}, seed {seed}, round {at}: {flaw}" for flaw in flaws(model.deck.slide(at)))


@pytest.mark.soak(
    in_ci=["paxos", "zab", "election", "two-phase-commit", "copies"],
    covering="missing quorums, blocked nodes and unreachable copies",
)
@pytest.mark.parametrize("name", free_boards())
def test_what_a_stuck_board_says_holds_whatever_happens_next(name, first_seed, amount):
    seeds = range(first_seed, first_seed + amount(3, soak=30))
    assert [finding for seed in seeds for finding in findings(name, seed, Counter())] == []


@pytest.mark.parametrize(
    ("name", "function", "lie"),
    [
        ("paxos", "_sides", lambda world: [frozenset({me}) for me in world.processes]),
        ("election", "_sides", lambda world: [frozenset({me}) for me in world.processes]),
        ("ping", "hopeless", lambda _: ["Nothing more can happen without a repair."]),
    ],
)
def test_it_refutes_a_board_that_lies(name, function, lie, monkeypatch):
    monkeypatch.setattr(stuck, function, lie)
    assert any(re.search("gets a quorum|happens", it) for seed in range(20) for it in findings(name, seed, Counter()))
