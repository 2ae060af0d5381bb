"""A "what if" changes one thing: a branch follows its story for as long as the fault makes no difference."""

from collections import Counter

import pytest

from consensus_lab.board.branch_rounds import is_fault
from consensus_lab.board.deck import deck_of
from consensus_lab.kernel import Links
from consensus_lab.language.catalogue import speaking
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim import Deliver, Pause, Resume, Submit
from consensus_lab.sim.reading import read_choice
from consensus_lab.site.browser.live_story import LiveStory
from consensus_lab.tui.board import menus
from consensus_lab.tui.saving import save_as_text
from tests.tui.board.test_losing import choose, story_at

STORIES_IN_CI = [
    "two-phase-commit/commits",
    "two-phase-commit/crash-before-telling",
    "paxos/race-with-promises",
    "paxos/highest-wins",
    "paxos/value-adopted",
    "three-phase-commit/backup-crashes",
    "election/leader-lost",
    "election/vote-of-an-earlier-round",
    "zab/commit-survives",
    "zab/commits-in-the-queue",
    "zab/acknowledged-anew",
    "raft/stale-leader",
    "zookeeper/barrier",
    "zookeeper/fencing",
]
some_stories_in_ci = pytest.mark.soak(in_ci=STORIES_IN_CI, covering="each protocol of the path, and those that failed")


def branch(name, at, *faults, rounds=0):
    model = story_at(name, at)
    for fault in faults:
        model.take(read_choice(fault, model.world))
    for _ in range(rounds):
        model.forward()
    return model


def sentences(deck, first):
    return [deck.sentence(at) for at in range(first, deck.last + 1)]


def effects(steps):
    return Counter((str(step.choice), step.outcome) for step in steps)


# -- a fault that touches nothing --------------------------------------------------------------------------------------

PAUSED_NEXT_BY_THE_STORY = {
    "ping/answer-late": [(1, "server")],
    "ping/many-faults": [(7, "server")],
    "zookeeper/fencing": [(1, "c1")],
    "zookeeper/come-and-gone": [(1, "c1")],
    "zookeeper/expired-too-early": [(1, "c1")],
    "zookeeper/late-write": [(1, "c1")],
}
"""By story, the round and the node. To wake that node undoes the story's own fault, so the branch must differ."""


@some_stories_in_ci
@pytest.mark.parametrize("name", scenario_files())
def test_a_fault_that_touches_nothing_keeps_the_outcome_and_the_rounds_of_the_story(name):
    """In each round one node pauses and wakes at once. The nodes take turns."""
    model = story_at(name, 0)
    story = model.deck
    different = []
    for at in range(story.last):
        model.back_to_the_story()
        model.show(at)
        nodes = [node for node in model.world.machines if Pause(node).refusal(model.world) is None]
        if not nodes:
            continue
        node = nodes[at % len(nodes)]
        model.take(Pause(node))
        model.take(Resume(node))
        own_steps = model.deck.steps[-2:]
        last_own_round = model.deck.last
        for _ in range(story.last - at):
            model.forward()
        has_same_steps = effects(model.deck.steps) == effects([*story.steps, *own_steps])
        if not has_same_steps or model.deck.last - last_own_round != story.last - at:
            different.append((at, node))
    assert different == PAUSED_NEXT_BY_THE_STORY.get(name, [])


def test_the_acceptors_do_the_same_while_the_learner_is_down():
    """The story loses messages, and lets a rival come late."""
    model = branch("paxos/highest-wins", 3, "crash l1", rounds=20)
    story = model.deck_of(model.session.branches[0])
    for acceptor in ("a1", "a2", "a3"):
        votes = story.world(story.last).journal(acceptor)
        assert model.world.journal(acceptor)[: len(votes)] == votes


# -- after a loss ------------------------------------------------------------------------------------------------------


def deliveries(deck, at):
    steps = [deck.steps[number] for number in deck.rounds[at].numbers]
    return [step for step in steps if isinstance(step.choice, Deliver)]


def rest_of_round(story, at, branch):
    """The round's other deliveries whose messages are still in flight, at nodes that the loss does not concern."""
    branch_world, lost = branch.world(branch.last), branch.steps[-1].choice
    earlier_steps = [story.steps[number] for round_ in story.rounds[:at] for number in round_.numbers]
    taken = effects(branch.steps) - effects(earlier_steps)  # those that were needed to send the lost message
    concerned = {lost.sender, lost.to} if branch_world.network.links is Links.FIFO else {lost.to}
    in_flight = Counter((sent.sender, sent.to, repr(sent.message)) for sent in branch_world.network.flight)
    rest = []
    for step in deliveries(story, at):
        key = (step.choice.sender, step.choice.to, repr(step.choice.message))
        if effects([step]) <= taken:
            taken -= effects([step])
        elif in_flight[key] and step.choice.to not in concerned:
            in_flight[key] -= 1
            rest.append(step)
        else:
            concerned.add(step.choice.to)  # what it does later may depend on this message
    return rest


@some_stories_in_ci
@pytest.mark.parametrize("name", scenario_files())
def test_after_a_loss_the_rest_of_that_round_is_as_it_was_seen(name):
    model = story_at(name, 0)
    story = model.deck
    different = set()
    for at in range(1, story.last + 1):
        model.back_to_the_story()
        model.show(at)
        for offer in menus.losses(model).entries:
            if not offer.text.endswith("(arrived)"):
                continue
            model.back_to_the_story()
            model.show(at)
            choose(model, offer)
            rest = rest_of_round(story, at, model.deck)
            first = len(model.deck.steps)
            # The loss opens a fold, whose parts then take a round each.
            rounds = len(story.rounds[at].numbers) if story.rounds[at].sentence else 1
            for _ in range(rounds if rest else 0):
                if effects(rest) - effects(model.deck.steps[first:]):
                    model.forward()
            if effects(rest) - effects(model.deck.steps[first:]):
                different.add(at)
    assert not different


def test_a_lost_prepare_does_not_undo_the_promise_of_another_acceptor():
    model = story_at("paxos/race-with-promises", 5)
    choose(model, next(offer for offer in menus.losses(model).entries if "p2 → a2 Prepare" in offer.text))
    for _ in range(6):
        model.forward()
    said = " ".join(sentences(model.deck, 6))
    assert model.deck.sentence(6) == "p2 asks a3 to promise ballot 1.p2."
    assert "a3 has promised 1.p2, and rejects red in ballot 1.p1" in said


def test_a_later_request_waits_for_the_messages_in_flight():
    """The crash ends the story, and the picker would let the rival begin at once."""
    model = branch("paxos/value-adopted", 3, "crash a1", rounds=12)
    assert {str(decision.value) for decision in model.world.decisions} == {"red"}


@pytest.mark.parametrize(("at", "lost"), [(3, "a1 → p1 Promise"), (4, "p1 → a1 Accept")])
def test_a_lost_message_does_not_cancel_the_storys_crash(at, lost):
    """Without the crash, red would be chosen at once, and the loss would seem to have helped."""
    model = story_at("paxos/value-adopted", at)
    choose(model, next(offer for offer in menus.losses(model).entries if offer.text.startswith(lost)))
    for _ in range(12):
        model.forward()
    assert any(sentence.startswith("p1 crashes") for sentence in sentences(model.deck, at))
    assert {str(decision.value) for decision in model.world.decisions} == {"blue"}


@pytest.mark.parametrize(("at", "faults"), [(7, ["crash n2", "recover n2"]), (5, ["recover n3"])])
def test_the_storys_last_write_still_comes_after_a_fault_that_matters(at, faults):
    """Its cast does not prepare that write. The class would think that the fault had cost it."""
    model = branch("zab/new-leader", at, *faults, rounds=24)
    story = model.deck_of(model.session.branches[0])
    assert requests_in(model.deck) == requests_in(story)
    assert model.world.decisions[-1].value.body == story.world(story.last).decisions[-1].value.body


def requests_in(deck):
    return [step.choice for step in deck.steps if isinstance(step.choice, Submit)]


# -- what the viewer is told -------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("language", "remark"), [("en", "This fault is part of the story."), ("zh", "这个故障是故事自带的。")]
)
def test_a_fault_of_the_story_is_called_so_and_the_viewers_own_is_not(language, remark):
    with speaking(language):
        deck = branch("paxos/value-adopted", 3, "pause l1", "resume l1", rounds=2).deck
        assert [at for at in range(deck.last + 1) if remark in deck.sentence(at)] == [7]
        assert deck.rounds[7].kind == "crash"
        assert remark in deck.headline(7)


@pytest.mark.parametrize(
    "name", ["two-phase-commit/crash-before-telling", "zab/commit-survives", "paxos/vote-forgotten"]
)
def test_every_repeated_fault_loss_or_repair_says_so(name):
    model = story_at(name, 1)
    node = model.world.cast.addresses[-1]
    deck = branch(name, 1, f"pause {node}", f"resume {node}", rounds=model.deck.last - 1).deck
    rounds = range(4, deck.last + 1)
    with_faults = [at for at in rounds if any(is_fault(was, step.choice) for was, step in deck.steps_with_worlds(at))]
    assert with_faults
    assert with_faults == [at for at in rounds if "is part of the story" in deck.headline(at).replace("request is", "")]


def test_a_fault_that_lasts_takes_the_place_of_the_storys_and_says_so_once():
    model = branch("paxos/value-adopted", 4, "crash a3", rounds=10)
    assert model.world.machines["p1"].up
    remark = "The run has left the story, so this will not happen: p1 crashes (and 1 more)."
    assert [at for at in range(model.deck.last + 1) if remark in model.deck.headline(at)] == [6]


def test_no_timer_is_predicted_while_the_story_chooses_the_steps():
    deck = branch("paxos/highest-wins", 3, "pause l1", "resume l1", rounds=5).deck
    assert deck.world(deck.last).machines["p1"].timers
    assert [deck.timer(at) for at in range(4, deck.last + 1)] == [""] * 7


def test_a_fold_names_the_nodes_for_which_its_sentence_may_be_false():
    deck = branch("zab/one-write", 1, "pause n1", rounds=3).deck
    assert deck.sentence(deck.last) == "Except for n1, this goes as in the story: n3 writes 1.1 to its own disk."


def test_a_fold_opens_if_the_fault_matters_in_it():
    """The story says: "c1 deletes /barrier, and ZooKeeper wakes c2"."""
    model = branch("zookeeper/barrier", 1, "pause c2", rounds=3)
    assert not any(round_.sentence for round_ in model.deck.rounds[2:])


def test_the_heartbeats_begin_a_round_of_their_own_after_the_hidden_steps_of_a_fold():
    model = branch("zab/proposal-discarded", 4, "pause n1")
    for _ in range(4):
        last = model.deck.last
        model.forward()
        assert model.deck.last == last + 1


def test_the_heartbeats_begin_when_the_story_no_longer_fits():
    model = branch("zookeeper/barrier", 0, "pause zk")
    assert model.world.cast.heartbeats
    model.forward()
    assert not model.world.cast.heartbeats


# -- other ways to the same branch -------------------------------------------------------------------------------------


def numbers_of(deck):
    return [round_.numbers for round_ in deck.rounds]


@some_stories_in_ci
@pytest.mark.parametrize("name", scenario_files())
def test_a_saved_branch_opens_with_the_rounds_that_it_had(name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    last = story_at(name, 0).deck.last
    for at, faults in ((last // 3, [Pause, Resume]), (last - 1, [Pause, Resume]), (last // 2, [Pause])):
        model = story_at(name, at)
        nodes = [node for node in model.world.machines if Pause(node).refusal(model.world) is None]
        for fault in faults if nodes else ():
            model.take(fault(nodes[-1]))
        for _ in range(last - at):
            model.forward()
        reopened = deck_of(load_scenario(str(save_as_text(model.session))).perform())
        assert numbers_of(reopened) == numbers_of(model.deck), at


def test_the_step_view_follows_the_story_too():
    model = branch("paxos/value-adopted", 1, "pause l1", "resume l1")
    session = model.session
    story_steps = session.branches[0].steps
    own_steps = session.steps[-2:]
    while len(session.steps) < len(story_steps) + 2:
        assert session.forward()
    assert effects(session.steps) == effects([*story_steps, *own_steps])


@pytest.mark.parametrize("by", ["round", "step"])
def test_the_sites_player_follows_the_story_and_a_link_keeps_its_rounds(by):
    live = LiveStory("zookeeper/barrier")
    story = deck_of(live.story)
    run = live.follow({}, lambda progress: None)["run"]
    run = live.take(run, {by: 0}, "pause zk")["run"]
    live.take(run, {by: 10_000}, "resume zk")
    deck = live.runs[run].deck
    own_steps = list(deck.steps)
    while len(deck.steps) < len(story.steps) + 2:
        live.take(run, {by: 10_000}, None)
    assert effects(deck.steps) == effects([*story.steps, *own_steps])
    if by == "round":
        assert sentences(deck, 3) == sentences(story, 1)
        linked = live.follow(live.runs[run].saved(), lambda progress: None)["run"]
        assert sentences(live.runs[linked].deck, 1) == sentences(deck, 1)


def test_a_late_acceptor_is_said_to_vote_when_its_vote_chooses_the_value():
    deck = branch("paxos/one-proposer", 3, "crash a1", rounds=2).deck
    assert deck.headline(deck.last) == "a3 votes for red in ballot 1.p1. Now red is chosen."
