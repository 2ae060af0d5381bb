"""What the board adds to a protocol's own picture: topics, speech, verdicts, variants, and marks of change."""

from dataclasses import dataclass, replace

import pytest

from consensus_lab.board.deck import Deck, deck_of, story_narration_of
from consensus_lab.board.partition_sides import verdicts_of
from consensus_lab.board.scenes.arrows import MOST_EARLIER, without_backlog
from consensus_lab.board.slide import Arrow
from consensus_lab.board.style import default_board, well_formed
from consensus_lab.kernel import CLIENT, Cast, Process, message, upon
from consensus_lab.kernel.display import Awaited
from consensus_lab.kernel.quorum import Majority
from consensus_lab.presentation.picture import (
    Board,
    Brace,
    Chip,
    Column,
    Grid,
    Group,
    Limit,
    Phases,
    Standing,
    Tally,
    Thought,
)
from consensus_lab.scenarios.saved_scenario import scenario_text
from consensus_lab.scenarios.scenario import Scenario, from_text, load_scenario
from consensus_lab.scenarios.script import ScriptError, TextScript, read_beats
from tests.board.test_after_faults import free, scenes
from tests.board.what_if.every_fault import branch_at, inject
from tests.board.what_if.test_branches import gone_on

NODES = ("a", "b", "c")


@message
class Go:
    pass


@message
class Question:
    def token(self):
        return Chip("?")

    def speech(self):
        return "Are you there?"


@message
class PositiveAnswer:
    token: int = 7  # a field, and not the method of that name


@dataclass
class Peer(Process):
    """It asks the others, and counts their answers."""

    has_asked: bool = False
    heard: frozenset[str] = frozenset()

    @upon(Go)
    def go(self, go, ctx):
        self.has_asked = True
        ctx.broadcast([node for node in NODES if node != ctx.me], Question())

    @upon(Question)
    def answer(self, question, ctx):
        ctx.reply(PositiveAnswer())

    @upon(PositiveAnswer)
    def count(self, answer, ctx):
        self.heard |= {ctx.sender}

    def waits_for(self):
        if self.has_asked:
            yield Awaited("answers", Majority(frozenset(NODES)), self.heard)


def board(view):
    asker = view.processes.get("a", Peer())
    heard = tuple(sorted(asker.heard))
    tally = Tally("answers", NODES, heard, 2, len(heard) >= 2, topic="tally")
    facts = (Chip(f"heard {len(heard)}", topic="count"), Chip("calm", topic="mood"), Chip(str(heard), topic="inner"))
    grid = Grid(
        NODES,
        {1: Column(Chip("log")), 2: Column(Chip("more"), topic="more")},
        {("a", 1): Chip("x", label="term 1", label_topic="term"), ("a", 2): Chip("y")},
        brace=Brace(1, 2, "both"),
        groups=(Group(2, ("a", "b"), Chip("two")),),
        limit=Limit(2, "end"),
    )
    return Board(
        {CLIENT: Chip("waits")},
        grid,
        standings={"a": Standing("leader", "teal", facts, tally)},
        thought=Thought("a", "Somebody is there.") if heard else None,
        details=frozenset({"inner"}),
    )


def told(script, draw=board):
    cast = Cast("toy", {node: Peer() for node in NODES})
    performance = Scenario("Toy", cast, TextScript("toy", "Toy", cast, beats=read_beats(script)).perform).perform()
    assert performance.succeeded, performance.failure
    telling = story_narration_of(performance)._replace(boards={"toy": draw})
    return Deck(performance.start, performance.trace, telling)


def story(protocol, script, header=""):
    performance = from_text(f"title: T\nprotocol: {protocol}\n{header}\n\n{script}", "t.txt").perform()
    assert not performance.failure
    return deck_of(performance)


def card(scene, name):
    return next(card for card in scene.cards if card.name == name)


def topics_beside_a(scene):
    return {fact.topic for fact in card(scene, "a").standing.facts}


ASK = "submit a Go\ndeliver a -> b Question\n"
ANSWER = "deliver b -> a PositiveAnswer\n"
SECOND = "deliver a -> c Question\ndeliver c -> a PositiveAnswer\n"


# -- topics ------------------------------------------------------------------------------------------------------------


def test_a_story_without_show_hides_only_the_details():
    deck = told(ASK)
    assert topics_beside_a(deck.scene(0)) == {"count", "mood"}
    assert topics_beside_a(deck.slide(0, details=True).scene) == {"count", "mood", "inner"}
    assert [scene.details for scene in deck.slide(0, details=True).frame.scenes] == [True] * 3
    assert [scene.details for scene in deck.slide(0).frame.scenes] == [False] * 3


@pytest.mark.parametrize(
    ("lines", "first_round"),
    [
        ("show Count\n", 2),
        ("show count\n> Look.\n", 1),
        ("> Look.\nshow count\n", 2),
        ("show count\nask A? | *a | b\n", 1),
    ],
)
def test_a_topic_appears_with_the_next_step_or_with_the_words_before_it(lines, first_round):
    deck = told(f"show mood\nsubmit a Go\n{lines}deliver a -> b Question\n{ANSWER}")
    expected = [{"mood", "count"} if at >= first_round else {"mood"} for at in range(4)]
    assert [topics_beside_a(scene) for scene in scenes(deck)] == expected


def test_show_ends_no_round():
    assert told(f"{ASK}show count\ndeliver a -> c Question").last == 2


def test_a_hidden_column_takes_all_with_it_that_refers_to_it():
    grid = told("show mood").scene(0).board.body
    assert (list(grid.columns), grid.groups, grid.limit, grid.brace) == ([1], (), None, None)
    assert [(chip.text, chip.label) for chip in grid.cells.values()] == [("x", "")]
    grid = told("show more, term").scene(0).board.body
    assert all([grid.groups, grid.limit, grid.brace, grid.cells["a", 1].label, grid.cells["a", 2]])


def test_a_branch_adds_the_topics_that_change_in_it_but_none_from_the_rest_of_the_story():
    deck = branch_at(told(f"{ASK}{ANSWER}show mood\n> The end."), 1)
    assert topics_beside_a(deck.scene(1)) == set()
    gone_on(deck, 3)
    assert topics_beside_a(deck.scene(deck.last)) == {"count"}
    plain = Deck(deck.start, deck.steps, deck.telling._replace(branches_add_topics=False))
    assert topics_beside_a(plain.scene(plain.last)) == set()


def test_show_needs_a_topic():
    with pytest.raises(ScriptError, match="show TOPIC"):
        story("ping", "show ,")


# -- messages ----------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("line", "name"), [("", "Question"), ("show mood", ""), ("show Question", "Question"), ("show names", "Question")]
)
def test_a_bubble_gives_the_meaning_and_the_name_once_it_is_introduced(line, name):
    scene = told(f"{line}\n{ASK}").scene(2)
    assert scene.arrows[0].token == Chip("?")
    assert scene.bubble == ("a", "Are you there?", name, False, "b")


def test_a_message_without_words_of_its_own_shows_its_initials_and_its_label():
    scene = told(ASK + ANSWER, default_board).scene(3)
    assert (scene.arrows[0].token.text, scene.bubble.text, scene.bubble.name) == ("PA", "PositiveAnswer(token=7)", "")


@pytest.mark.parametrize("method", [lambda _: 1 / 0, lambda _: 7, lambda _: Chip("?", "mauve")])
def test_an_error_in_a_token_or_a_speech_stops_nothing(monkeypatch, method):
    monkeypatch.setattr(Question, "token", method)
    monkeypatch.setattr(Question, "speech", method)
    scene = told(ASK).scene(2)
    assert (scene.arrows[0].token.text, scene.bubble.text) == ("Question", "Question")


def test_a_thought_takes_the_bubble_only_in_the_round_in_which_it_appears():
    deck = told(f"{ASK}{ANSWER}> One.\n{SECOND}")
    assert [scene.bubble.is_thought for scene in scenes(deck)[1:]] == [False, False, True, False]


def test_a_message_of_an_earlier_round_is_drawn_until_it_arrives_or_its_receiver_crashes():
    def earlier(script):
        deck = told(script)
        detailed = [deck.scene(at, details=True) for at in range(deck.last + 1)]
        return [[arrow.to for arrow in scene.arrows if arrow.is_earlier] for scene in detailed]

    assert earlier(f"{ASK}{ANSWER}> One.\n{SECOND}") == [[], [], ["c"], ["c"], []]
    assert earlier(f"{ASK}crash c")[-1] == ["a"]


def test_messages_that_wait_at_a_cut_or_would_crowd_the_picture_are_a_detail():
    flying = Arrow("a", "b", "M", "M", "flying", is_earlier=True)
    held = flying._replace(fate="held")
    just_sent = held._replace(is_earlier=False)
    assert without_backlog([just_sent, held, flying]) == (just_sent, flying)
    assert without_backlog([just_sent, *[flying] * (MOST_EARLIER + 1)]) == (just_sent,)


# -- nodes -------------------------------------------------------------------------------------------------------------


def test_a_node_is_a_bystander_unless_it_takes_part():
    def bystanders(script):
        return [card.name for card in told(script).scene(2).cards if card.is_bystander and card.name in NODES]

    assert bystanders(ASK) == ["c"]
    assert bystanders(f"{ASK}> c must wait.") == ["c"]  # narration is no part of the picture


def test_new_facts_and_newly_counted_answers_are_marked():
    deck = told(f"{ASK}{ANSWER}> One.\n{SECOND}")
    standing = card(deck.scene(deck.last), "a").standing
    assert [fact.text for fact in standing.facts if fact.new] == ["heard 2"]
    assert (standing.tally.counted, standing.tally.newly_counted) == (("b", "c"), ("c",))


def test_a_crashed_leader_loses_its_rank_and_its_tally_but_a_paused_one_does_not():
    crashed, paused = (card(told(f"{verb} a").scene(1), "a").standing for verb in ("crash", "pause"))
    assert (crashed.rank, crashed.tally, paused.rank) == ("member", None, "leader")


def test_the_outside_client_gets_a_card_if_it_has_a_badge_and_is_on_no_side():
    scene = told("partition a | b c").scene(1)
    assert (scene.cards[0].name, scene.is_cut_off(CLIENT), scene.is_cut_off("a")) == (CLIENT, False, True)


def test_a_star_gives_a_rank_on_a_board_without_standings():
    scene = told("", lambda view: Board({"b": Chip("★ boss")}, Grid(NODES, {}, {}))).scene(0)
    assert [card.standing.rank for card in scene.cards] == ["member", "leader", "member"]


def test_the_default_board_counts_what_a_node_waits_for():
    tally = card(told(ASK + ANSWER, default_board).scene(3), "a").standing.tally
    assert (tally.text, tally.counted, tally.reached) == ("answers: 1 in, needs 2", ("b",), False)


def test_a_timer_that_has_just_been_set_looks_full():
    cells = story("raft", "").scene(0, details=True).board.body.cells
    assert [chip.gauge for chip in cells.values() if chip.gauge is not None] == [1, 1, 1]


@pytest.mark.parametrize(
    ("fields", "words"),
    [
        ({"standings": {"a": "leader"}}, "must be a Standing"),
        ({"standings": {"a": Standing("king")}}, "none of the ranks"),
        ({"standings": {"a": Standing(facts=Chip("x"))}}, "not a single Chip"),
        ({"standings": {"a": Standing(tally=Tally("", ("a",), ("b",), 1, False))}}, "none of its members"),
        ({"phases": Phases(("one",), 1)}, "by its index"),
        ({"phases": Phases(("one", "two"), 0, messages=(frozenset({"Ping"}),))}, "one set of names for each"),
        ({"thought": "hm"}, "must be a Thought"),
        ({"details": "term"}, "set of topics"),
        ({"body": Grid(NODES, {}, {}, groups=(Group(1, ("a",), Chip()),))}, "in no rows and column"),
    ],
)
def test_a_mistake_in_a_board_is_named(fields, words):
    with pytest.raises((TypeError, ValueError), match=words):
        well_formed(Board({}, Grid(NODES, {}, {}))._replace(**fields))


# -- the sides of a partition ------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("protocol", "cast", "script", "expected"),
    [
        ("raft", "clients=0", "partition s1 | s2 s3", ["1 of 3 servers: no majority", "2 of 3 servers: a majority"]),
        (
            "raft",
            "clients=0",
            "crash s3\npartition s1 | s2 s3",
            ["1 of 3 servers: no majority", "1 of 3 servers running: no majority"],
        ),
        (
            "election",
            "weights=3+1+1",
            "partition n1 | n2 n3",
            ["1 of 3 servers: a quorum", "2 of 3 servers: no quorum"],
        ),
        (
            "election",
            "servers=5, observers=n4+n5",
            "partition n1 n2 | n3 n4 n5",
            ["2 of 3 voters: a majority", "1 of 3 voters: no majority"],
        ),
        (
            "paxos",
            "proposers=1, learners=1, acceptors=4, promise_quorum=3, accept_quorum=2",
            "crash p1\nrecover p1\npartition p1 a1 | a2 a3 a4 l1",
            ["1 of 4 acceptors: no quorum", "3 of 4 acceptors: a quorum"],
        ),
        (
            "paxos",
            "proposers=1, learners=1, acceptors=4, promise_quorum=3, accept_quorum=2",
            "partition p1 a1 a2 | a3 a4 l1",
            ["2 of 4 acceptors: no quorum for some phases"] * 2,
        ),
        (
            "two-phase-commit",
            "participants=2",
            "partition coordinator p1 | p2",
            ["2 of 3 nodes, but all must take part", "1 of 3 nodes, but all must take part"],
        ),
        ("three-phase-commit", "variant=termination", "partition coordinator | p1 p2", []),  # Each side decides alone.
    ],
)
def test_each_side_is_judged_by_the_protocols_own_quorums(protocol, cast, script, expected):
    verdicts = scenes(story(protocol, script, f"cast: {cast}"))[-1].verdicts
    assert [verdict.text for verdict in verdicts] == expected
    assert [verdict.has_quorum for verdict in verdicts] == [": a " in text for text in expected]


def test_no_side_needs_everyone_after_the_decision():
    deck = deck_of(load_scenario("two-phase-commit/commit-lost-by-partition").perform())
    assert {scene.verdicts for scene in scenes(deck) if scene.sides} == {()}


def test_a_protocol_whose_needs_are_unknown_gets_no_verdict():
    assert verdicts_of(told("").start, (("a",), ("b", "c"))) == ()


@pytest.mark.parametrize(("line", "expected"), [("", [False, False, True]), ("show sides", [True, True, True])])
def test_the_verdicts_wait_for_the_answer_to_a_question(line, expected):
    script = (
        f"{line}\npartition s1 | s2 s3\n> Split.\nfire s1 ElectionTimeout\nask Who? | s1 | *s2\nfire s2 ElectionTimeout"
    )
    deck = story("raft", script, "cast: clients=0")
    assert [bool(scene.verdicts) for scene in scenes(deck)[1:]] == expected
    assert deck.scene(1, details=True).verdicts == deck.scene(1).verdicts


# -- variants ----------------------------------------------------------------------------------------------------------

SPLIT = "submit coordinator Begin\nrun until coordinator.state = PRECOMMIT\nsync coordinator\n"


def test_a_simplified_variant_is_named_in_the_story_on_its_branch_and_in_the_red_line():
    original = story("three-phase-commit", SPLIT)
    deck = branch_at(original, original.last)
    inject(deck, "crash coordinator reaching p1")
    gone_on(deck, 8)
    assert all("termination" in scene.variant for scene in scenes(deck))
    assert "termination" in deck.scene(deck.last).alarm


def test_a_free_board_names_only_a_variant_that_is_not_standard():
    assert free("raft").scene(0).variant == ""
    assert "broken" in free("raft", variant="forgets-vote").scene(0).variant.lower()


def test_the_header_replaces_the_descriptors_words_and_is_saved():
    deck = story("three-phase-commit", SPLIT, "variant: Simplified: no backup")
    saved = scenario_text("Saved", deck.start, deck.steps, variant=deck.telling.variant)
    assert deck.scene(0).variant == from_text(saved, "saved.txt").variant == "Simplified: no backup"


def test_a_wrong_variant_is_named_by_its_class_if_nothing_else_describes_it():
    performance = load_scenario("paxos/promise-forgotten").perform()
    unnamed = replace(performance, scenario=replace(performance.scenario, variant=""))
    assert deck_of(unnamed).scene(0).variant == "Broken on purpose: ForgetPromise"
