"""Free boards, typed requests and the experiments that change a cast."""

from contextlib import suppress
from random import Random

import pytest

from consensus_lab.kernel import upon
from consensus_lab.kernel.failure import leads
from consensus_lab.kernel.notation import render
from consensus_lab.language.bad_input import BadInput
from consensus_lab.plugins.catalogue import protocols, scenario_files
from consensus_lab.plugins.descriptor import descriptors
from consensus_lab.protocols import two_phase_commit
from consensus_lab.protocols.two_phase_commit.messages import State, VoteRequest
from consensus_lab.protocols.two_phase_commit.participant import Participant
from consensus_lab.scenarios.free.boards import anew, free_board, free_boards, size_of, variants
from consensus_lab.scenarios.free.experiments import carry_out, experiments, typed
from consensus_lab.scenarios.free.typed import examples, receivers
from consensus_lab.scenarios.saved_scenario import scenario_text, story
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim import World
from consensus_lab.sim.pickers import Seeded, steps_of
from tests.scenarios.varied_stories import VARIED_STORIES


class VotesByAnotherName(Participant):
    vote = None

    @upon(VoteRequest, when=State.INIT)
    def answer(self, request, ctx):
        Participant.vote(self, request, ctx)


class Run:
    def __init__(self, name, nodes=None, **words):
        played = (load_scenario(name) if "/" in name else free_board(name, nodes, words.items())).perform()
        self.start, self.steps = played.start, list(played.trace)

    @property
    def world(self):
        return self.steps[-1].world if self.steps else self.start

    @property
    def decided(self):
        return {render(decision.value) for decision in self.world.decisions}

    def on(self, steps=80):
        self.steps += steps_of(self.world, Seeded(1), steps=steps)
        return self

    def offered(self, name):
        return next(each for each in experiments(self.start, self.steps) if each.name == name)

    def do(self, experiment):
        self.start, kept, new = carry_out(experiment, self.start, self.steps)
        self.steps = kept + new
        return self

    def type(self, text, node=""):
        return self.do(typed(text, node, self.start, self.steps))

    def is_saved(self):
        again = story(scenario_text("Mine", self.start, self.steps), "mine.txt").perform()
        return again.succeeded and [step.choice for step in again.trace] == [step.choice for step in self.steps]


def test_a_typed_value_stays_valid_when_its_proposer_has_forgotten_it():
    run = Run("paxos").type("pizza", "p1").on()
    assert "pizza" in str(run.decided)
    assert not run.type("crash p1").world.violations()
    assert not run.type("recover p1").type("sushi", "p1").on().world.violations()


def test_every_protocol_has_a_free_board():
    assert set(protocols()) <= set(free_boards())


@pytest.mark.soak(
    in_ci=["ping", "three-phase-commit:first-attempt", "paxos", "raft", "zookeeper:master", "zookeeper:ensemble"],
    covering="a client and a server, a named variant, several roles, a log, a recipe and an ensemble",
)
@pytest.mark.parametrize("name", free_boards())
def test_a_board_takes_all_that_it_offers_and_is_saved(name):
    run = Run(name).on()
    cast = run.start.cast
    for setting in variants(cast):
        assert anew(cast, None, [setting.split("=")]).cast.parameters != cast.parameters
    if not run.offered("add").refusal:
        assert len(run.do(run.offered("add")).on().world.machines) == len(cast.addresses) + 1
    for example in examples(cast):
        to = max(receivers(run.world), key=lambda node: leads(run.world.processes[node]))
        assert run.type(example, to).steps[-1].rule != "no rule"
        run.on(15)
    assert not run.world.violations()
    assert run.is_saved()
    for nodes in (1, 4, 9) if size_of(cast) else ():
        other = Run(name, nodes).on(120)
        assert size_of(other.start.cast).count == nodes
        assert not other.world.violations()


@pytest.mark.soak(in_ci=VARIED_STORIES, covering="each protocol and each kind of script")
@pytest.mark.parametrize("name", scenario_files())
def test_what_a_story_offers_can_be_done(name):
    run = Run(name)
    for steps in (run.steps[: min(len(run.steps) // 2, 30)], run.steps[:100]):
        for each in experiments(run.start, steps):
            if not each.refusal or each.keep is not None:
                assert len(carry_out(each, run.start, steps)[1]) == len(steps[: each.keep])
    if size_of(run.start.cast):
        assert size_of(anew(run.start.cast, 5).cast).count == 5


@pytest.mark.parametrize("value", ["pizza", "饺子", "it's {0}, a|b", "None", "7", "crash test"])
def test_a_typed_value_replaces_the_default_requests(value):
    run = Run("paxos").type(value, "p1").on()
    assert {decision.value for decision in run.world.decisions} == {value}
    assert run.is_saved()


def test_a_typed_value_stays_valid_when_its_proposer_forgets_it():
    run = Run("paxos").type("pizza", "p1").on().type("crash p1").type("recover p1").type("sushi", "p1").on()
    assert not any(step.world.violations() for step in run.steps)


def test_a_late_value_gives_way_to_the_chosen_one():
    run = Run("paxos/one-proposer").on()
    assert "knows that red is chosen" in typed("pizza", "p1", run.start, run.steps).note
    assert run.type("pizza", "p2").on().world.processes["p2"].proposal.value == "red"
    before = run.world.processes["p1"].ballot
    assert run.do(run.offered("again p1")).world.processes["p1"].ballot > before


@pytest.mark.parametrize("name", ["two-phase-commit/commits", "three-phase-commit/commits"])
def test_a_vote_that_was_cast_is_changed_by_going_back(name):
    run = Run(name)
    assert run.offered("vote p2").refusal == "p2 has already voted."
    assert run.do(run.offered("vote p2")).on().decided == {"Abort(T1)"}
    assert run.is_saved()


def test_without_a_vote_the_menu_offers_none_and_tells_a_commit_from_an_abort():
    run = Run("two-phase-commit/one-phase")
    assert [run.offered(f"vote {node}").text for node in ("p1", "p2")] == ["p1 can commit", "p2 cannot commit"]
    assert run.offered("vote p1").refusal == "p1 has already aborted."
    assert run.offered("vote p2").refusal == "p2 has already committed."
    assert run.do(run.offered("vote p2")).on().world.processes["p2"].value == "old"


def test_an_order_to_commit_settles_the_matter_before_it_is_on_disk():
    run = Run("two-phase-commit/one-phase")
    arrival = next(at for at, step in enumerate(run.steps) if step.choice.actor == "p2")
    del run.steps[arrival + 1 :]
    offer = run.offered("vote p2")
    assert (offer.refusal, offer.keep) == ("p2 has already been told to commit.", arrival)
    assert not run.offered("vote p1").refusal
    assert run.type("crash p2").type("recover p2").type("sync p2").offered("vote p2").refusal == (
        "p2 has already aborted."
    )


def test_a_vote_is_noticed_whatever_its_rule_is_called():
    run = Run("two-phase-commit/commits")
    vote = run.offered("vote p2").keep
    start = World.of(two_phase_commit.cast(participant=VotesByAnotherName))
    world, steps = start, []
    for step in run.steps:
        steps.append(world.step(step.choice))
        world = steps[-1].world
    assert steps[vote].rule == "answer"
    run.start, run.steps = start, steps
    assert (run.offered("vote p2").refusal, run.offered("vote p2").keep) == ("p2 has already voted.", vote)


def test_a_late_client_gets_a_session_and_sees_what_was_written():
    run = Run("zookeeper").type("create /a 'hi there'", "c1").on(40).type("partition c1 c2 | zk")
    run.do(run.offered("add")).on(12).type("get /a", "c3").on(12)
    assert run.world.processes["c3"].data == "hi there"


@pytest.mark.parametrize(
    ("name", "node", "text", "said"),
    [
        ("paxos", "p1", "x" * 17, "at most 16"),
        ("paxos", "p1", "a\x1b[2J", "one line"),
        ("paxos", "p1", "recover a1", "cannot be done"),
        ("zab", "n1", "pizza", "Try: add 5"),
        ("zookeeper", "c1", "rm /a", "create, set"),
        ("zookeeper", "c1", "create a", "a is not a path"),
        ("zookeeper", "c1", "create /a b c", "c"),
        ("zookeeper", "c1", "set /a 'b", "Usage"),
        ("election", "n1", "pizza", "no value"),
    ],
)
def test_a_wrong_line_is_told_why(name, node, text, said):
    with pytest.raises(BadInput, match=said):
        Run(name).type(text, node)


@pytest.mark.parametrize(
    ("name", "nodes", "said"), [("zab", 10**9, "1 to 9"), ("zab", 0, "1 to 9"), ("ping", 3, "same")]
)
def test_a_number_of_nodes_has_limits(name, nodes, said):
    with pytest.raises(BadInput, match=said):
        free_board(name, nodes)


def test_a_parameter_has_the_same_limit():
    with pytest.raises(BadInput, match="learners can be 1 to 9"):
        free_board("paxos", None, [("learners", "100")])


@pytest.mark.long
@pytest.mark.parametrize(
    "name", ["ping", "copies", "two-phase-commit", "paxos", "multi-paxos", "zab", "zookeeper", "zookeeper:lock"]
)
def test_no_mix_of_experiments_and_crashes_makes_a_sound_protocol_look_wrong(name, first_seed, amount):
    for seed in range(first_seed, first_seed + amount(1, soak=12)):
        run, chance = Run(name), Random(seed)
        for _ in range(12):
            node, kind = chance.choice(run.start.cast.addresses), chance.randrange(3)
            with suppress(BadInput):
                if kind == 0:
                    run.do(chance.choice(experiments(run.start, run.steps)))
                elif kind == 1 and receivers(run.world):
                    run.type(chance.choice(examples(run.start.cast)), chance.choice(receivers(run.world)))
                else:
                    run.type(f"crash {node}").on(chance.randrange(9)).type(f"recover {node}")
            run.on(chance.randrange(20))
            assert not run.world.violations(), seed
        assert run.is_saved(), seed


@pytest.mark.long
def test_a_proposer_that_a_learner_would_have_asked_joins_before_that():
    run = Run("paxos/majority-lost")
    assert "l1 would have asked" in run.offered("add").refusal
    assert "p2" in run.do(run.offered("add")).world.machines


@pytest.mark.parametrize("own", descriptors(), ids=lambda own: own.name)
def test_the_title_of_each_variant_is_its_own_and_says_what_it_assumes(own):
    chosen = [(word, value) for word in own.rules for value in own.settings.get(word, ())]
    boards = [free_board(own.name, None, [each]) for each in chosen]
    titles = {board.title for board in boards}
    assert len(titles) == len({repr(board.cast.parameters) for board in boards}), "two defaults make the same board"
    assert all(": assumes " in title for title in titles)


def test_a_title_calls_neither_other_rules_nor_other_quorums_broken():
    mutant = "consensus_lab.protocols.paxos.acceptor:Acceptor"
    assert free_board("paxos", None, [("acceptor", mutant)]).title == "Paxos"
    title = free_board("paxos", None, [("accept_quorum", "3")]).title
    assert title == "Paxos with other sizes of quorums: assumes that they overlap"


def test_the_board_of_three_phase_commit_has_termination_and_its_first_attempt_stays():
    assert free_board("three-phase-commit").cast.parameters == {"variant": "termination"}
    assert free_board("three-phase-commit:first-attempt").cast.parameters == {}
