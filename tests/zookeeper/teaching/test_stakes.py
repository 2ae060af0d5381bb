"""ZooKeeper's boards draw what is at stake, and only when the run bears it out."""

from functools import cache

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.scenarios.scenario import from_text, load_scenario
from consensus_lab.zookeeper.teaching.board.stakes import stakes_of
from consensus_lab.zookeeper.teaching.observed.answers import answered_calls
from consensus_lab.zookeeper.teaching.observed.reading import ZooKeeperWorld


@cache
def deck(story):
    return deck_of(load_scenario(f"zookeeper/{story}").perform())


def drawn_stakes(story, at):
    cards = deck(story).slide(at).scene.cards
    return {card.name: fact.text for card in cards for fact in card.standing.facts if fact.look == "dashed"}


def clients_after(*lines):
    head = ["title: A test", "protocol: zookeeper", "cast: clients=2, nodes=/a", ""]
    return ZooKeeperWorld(from_text("\n".join([*head, *lines]), "test").perform().end).clients


@pytest.mark.parametrize(
    ("story", "at", "stakes"),
    [
        ("herd-effect", 3, dict.fromkeys(("c2", "c4"), "1 needless wake-up")),
        ("one-node-as-a-lock", 5, {"c2": "woke for nothing"}),
        ("lost-update", 3, {"c2": "its copy is outdated"}),
        ("lost-update", 4, {"c1": "overwritten by c2"}),
        ("missed-notification", 3, {"c1": "missed the change"}),
        ("come-and-gone", 4, {}),  # the story is about to ask for it
        ("come-and-gone", 6, {"c1": "missed /ready"}),
        ("lost-answer", 1, {}),
        ("lost-answer", 2, {"c1": "unaware that it worked"}),
        ("lost-answer", 4, {"c1": "created a duplicate"}),
        ("lock-answer-lost", 3, {}),
        ("holder-paused", 12, {"store": "newer data is lost"}),
        ("cut-and-expired", 7, {"c1": "unaware it ended"}),
        ("storm", 16, {"c1": "behind its old ticket"}),
    ],
)
def test_a_round_shows_what_is_at_stake(story, at, stakes):
    assert drawn_stakes(story, at) == stakes


@pytest.mark.parametrize("story", ["no-herd", "shared-lock", "versions", "load-balancing", "lost-request", "fencing"])
def test_a_run_that_does_no_harm_shows_none(story):
    assert [at for at in range(deck(story).last + 1) if drawn_stakes(story, at)] == []


def test_the_needless_wake_ups_are_those_that_the_better_lock_saves():
    herd, line = deck("herd-effect"), deck("no-herd")
    with_herd, without = (ZooKeeperWorld(each.world(each.last)).notifications_sent() for each in (herd, line))
    clients = ZooKeeperWorld(herd.world(herd.last)).clients
    counts = [int(stake.text.split()[0]) for client in clients for stake in stakes_of(client)]
    assert sum(counts) == with_herd - without == 7
    assert not any(map(stakes_of, ZooKeeperWorld(line.world(line.last)).clients))


def test_a_lost_update_shows_the_read_that_caused_it():
    _, second = deck("lost-update").slide(5).scene.cards
    assert second.standing.facts[0].text == "had read the old '10'"


def test_two_clients_believe_that_they_hold_the_lock():
    cards = deck("holder-paused").slide(7).scene.cards
    holders = [card.badge.text for card in cards if card.standing.rank == "leader"]
    assert holders == ["‖ thinks it is holder", "holds the lock"]


def test_only_the_node_of_a_crashed_client_is_an_orphan():
    items = deck("who-is-there").scene(6).board.body.items.values()
    assert [item.owner for item in items if item.chip.tone == "red"] == ["c1"]


def test_a_write_that_follows_no_read_loses_no_update():
    clients = clients_after(
        "submit c1 SetData('/a', b'1')", "run for 1s", "submit c2 SetData('/a', b'2')", "run for 1s"
    )
    assert [stakes_of(client) for client in clients] == [[], []]


def test_answers_find_their_requests_after_a_call_was_lost():
    lost = ("submit c1 GetData('/lost')", "reset c1 -> zk", "run for 1s")
    client, _ = clients_after(*lost, "submit c1 GetData('/b')", "submit c1 GetData('/a')", "run for 1s")
    assert [(call.request.path, call.error) for call in answered_calls(client)] == [("/b", "NONODE"), ("/a", "")]
