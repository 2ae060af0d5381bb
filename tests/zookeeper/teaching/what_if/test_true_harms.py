"""What a harm or a picture of ZooKeeper says must also be true of runs that its story's author did not write."""

import pytest

from consensus_lab.board.deck import Deck, StoryNarration
from consensus_lab.board.slide import Frame
from consensus_lab.board.svg import WIDE
from consensus_lab.board.svg.lanes import Lanes
from consensus_lab.board.svg.seats import Company
from consensus_lab.board.terminal import draw
from consensus_lab.course.steps.rerun import first_violation, rerun
from consensus_lab.course.turns.files import load_turn
from consensus_lab.course.turns.moments import moment_of
from consensus_lab.course.turns.outcomes import outcome_of
from consensus_lab.kernel import CLIENT
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.scenarios.script_runner import switched_on
from consensus_lab.site.browser.offers import offers_in
from consensus_lab.zookeeper.client import Watcher
from consensus_lab.zookeeper.recipes.configuration import Follower
from consensus_lab.zookeeper.recipes.naming import Counter
from consensus_lab.zookeeper.recipes.queues import LockingQueue
from consensus_lab.zookeeper.teaching.simulation.cast import cast
from consensus_lab.zookeeper.teaching.simulation.harms.queues import OneBill
from consensus_lab.zookeeper.teaching.simulation.harms.tree import FailedTransaction, OneAddition
from consensus_lab.zookeeper.teaching.simulation.harms.watches import Following
from consensus_lab.zookeeper.teaching.wrong_variants.queues import DeletesFirst
from tests.board.test_after_faults import scenes
from tests.board.what_if.every_fault import inject
from tests.board.what_if.test_branches import branch, gone_on, story_of
from tests.zookeeper.teaching.what_if.test_zookeeper_what_ifs import typed


def alarms(deck):
    return {scene.brief_alarm for scene in scenes(deck)} - {""}


def free_run(made_cast, rounds):
    return gone_on(Deck(switched_on(made_cast), [], StoryNarration().up_to(0)), rounds)


def last_badges(story):
    deck = story_of(f"zookeeper/{story}")
    return [card.badge.text for card in deck.scene(deck.last).cards]


# -- harms -------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("faults", [["crash c1"], ["crash c1", "recover c1"]])
def test_a_master_that_has_crashed_is_no_second_master(faults):
    deck = branch("zookeeper/both-become-master", 2, *faults, rounds=6)
    assert not alarms(deck)
    assert [card.name for card in deck.scene(deck.last).cards if card.standing.rank == "leader"] == ["c2"]


def test_a_job_is_also_lost_if_its_consumer_restarts():
    deck = branch("zookeeper/lost-job", 4, "recover c1", rounds=8)
    assert alarms(deck) == {"✗ Lost job: the bill was never sent, and it is no longer in the queue."}


def test_a_job_is_not_lost_while_a_consumer_works_on_it():
    deck = free_run(cast(recipe=DeletesFirst, workload=OneBill), 14)
    assert not alarms(deck)
    assert "sent bill 7" in [card.badge.text for card in deck.scene(deck.last).cards]


class NeverWorks(LockingQueue):
    async def work(self, do):
        await self.get()
        await self.consume()


def test_a_job_that_is_consumed_without_the_work_is_lost():
    assert "Lost job" in " ".join(alarms(free_run(cast(recipe=NeverWorks, workload=OneBill), 14)))


def test_a_worker_that_restarts_counts_another_job():
    deck = free_run(cast(recipe=Counter, workload=OneAddition), 6)
    inject(deck, "crash c1")
    inject(deck, "recover c1")
    server = gone_on(deck, 8).world(deck.last).processes["zk"]
    assert [node.data for node in server.view.nodes if node.path == "/counter"] == [b"12"]
    assert not alarms(deck)


def test_a_job_is_also_counted_twice_if_the_server_restarts_in_between():
    deck = branch("zookeeper/counted-twice", 3, "crash zk", "recover zk", rounds=10)
    assert alarms(deck) == {"✗ Counted twice: the counter should be 11, but it is 12."}


def test_a_node_that_every_tree_has_is_no_phantom():
    deck = typed(free_run(cast(workload=FailedTransaction, bare=True), 0), "c1", "create /zookeeper", 2)
    assert deck.world(deck.last).processes["c1"].answer == "NODEEXISTS"
    assert not alarms(deck)


class DiscardsAReply(Follower):
    async def newer(self, known):
        while True:
            data, _ = await self.zk.get(self.path)
            if data != known:
                return data
            changed = Watcher()
            await self.zk.get(self.path, watch=changed)
            await changed


def test_a_change_is_missed_if_the_program_discards_the_reply_that_has_it():
    story = load_scenario("zookeeper/watches-too-late").perform()
    run = rerun(story, cast(recipe=DiscardsAReply, workload=Following, bare=True, expiries=0))
    _, violation = first_violation(run)
    assert violation.invariant.name == "NO-MISSED-CHANGE"


class Polls(Follower):
    async def newer(self, known):
        while True:
            data, _ = await self.zk.get(self.path)
            if data != known:
                return data
            await self.zk.sleep(5)


def test_a_program_that_sleeps_between_its_reads_misses_no_change():
    deck = typed(free_run(cast(recipe=Polls, workload=Following), 1), "c2", "set /config new", 6)
    assert deck.world(deck.last).processes["c1"].recipe_ended == "done"
    assert not alarms(deck)


# -- pictures ----------------------------------------------------------------------------------------------------------


def test_waiting_clients_notice_nothing_when_the_holder_crashes():
    deck = branch("zookeeper/exclusive-lock", 3, "crash c1", rounds=3)
    events = {card.event for scene in scenes(deck) for card in scene.cards if card.name in ("c2", "c3")}
    assert events == {""}


@pytest.mark.parametrize("details", [False, True])
def test_a_partition_cuts_no_link_between_clients(details):
    scene = branch("zookeeper/uncounted-job", 1, "partition c2 | c1 zk", rounds=0).scene(2, details)
    assert scene.drawn_cuts == [("c2", "zk"), ("zk", "c2")]


def test_the_site_offers_only_faults_that_can_happen():
    world = story_of("zookeeper/uncounted-job").world(1)
    offered = str(offers_in(world, [])["offers"])
    assert "cut c1 -> zk" in offered
    assert "c1 -> c2" not in offered
    assert "crash zk" not in offered


@pytest.mark.parametrize(
    ("story", "badges"),
    [
        ("both-become-master", ["thinks it is master", "master"]),
        ("half-a-configuration", ["", "uses db2:?"]),
        ("same-number-twice", ["got number 1", "got number 1"]),
        ("skipped-command", ["ran 'delete'"]),
        ("taken-twice", ["sent bill 7", "sent bill 7"]),
        ("uncounted-job", ["wrote '11'", "wrote '11'"]),
        ("waits-for-itself", ["waits for itself", "waits for c1"]),
    ],
)
def test_the_harm_shows_beside_the_clients(story, badges):
    assert last_badges(story) == badges


def test_the_tree_is_never_drawn_inside_the_store():
    turn = load_turn("zookeeper/old-ticket")
    for move in turn.moves:
        outcome = outcome_of(moment_of(turn), move)
        slides = [outcome.deck.slide(at) for at in range(outcome.first, outcome.deck.last + 1)]
        frame = Frame(tuple(slide.scene for slide in slides))
        assert Lanes(frame, Company(frame), WIDE, top=0).holder == "zk"


@pytest.mark.parametrize("story", ["zab/stale-read", "zab/sync-at-an-old-leader"])
def test_the_writer_and_the_reader_have_different_names(story):
    deck = story_of(story)
    asked_at = deck.round_of(min(deck.telling.polls))
    names = [card.badge.text for at in (asked_at, asked_at + 1) for card in deck.scene(at).cards if card.name == CLIENT]
    assert names == ["A", "B"]


@pytest.mark.parametrize("size", [(80, 24), (100, 28)])
def test_a_projector_shows_the_narration_that_fits(size):
    deck = story_of("zookeeper/waits-for-itself")
    for at in (0, deck.last):
        drawing = draw(deck.slide(at), *size, keys="q")
        assert deck.narration(at) in " ".join(drawing.plain().split())
        assert len(drawing.lines) == size[1]
