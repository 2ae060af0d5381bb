"""A picture is about one event, and has two lines beside each node."""

from dataclasses import replace

from consensus_lab.board.deck import deck_of
from consensus_lab.board.focus import Occasion, focused
from consensus_lab.board.focus.bystanders import with_bystanders
from consensus_lab.board.focus.event import without_echoes, without_false_arrivals, without_leftovers
from consensus_lab.board.focus.highlights import with_few_highlights
from consensus_lab.board.focus.network import with_calm_network
from consensus_lab.board.focus.words import lines_of
from consensus_lab.board.scenes import cuts_in_words
from consensus_lab.board.slide import Arrow, Card, Scene
from consensus_lab.kernel import CLIENT
from consensus_lab.presentation.picture import Board, Chip, Grid, Standing, Tally
from consensus_lab.scenarios.scenario import load_scenario

KINDS = {name: type(name, (), {}) for name in ("Yes", "No", "Store", "Done")}
VOTES = Tally("2 votes", ("a", "b", "c"), ("a", "b"), 2, True, newly_counted=("b",), about=frozenset({"Yes", "No"}))
LONG_FACTS = tuple(Chip(f"a long fact, number {number}") for number in range(3))


def arrow(sender, to, name, **more):
    fate = "flying" if more.get("is_earlier") else "arrived"
    return Arrow(sender, to, name, name, fate, kind=KINDS[name], speech=name, **more)


def picture(*arrows, tally=None, facts=(), caption="", details=False):
    """The first arrow has the bubble, and the tally and the facts are those of the node a."""
    standing = Standing(facts=facts, tally=tally)
    cards = (Card("a", "", Chip("candidate"), standing=standing), Card("b", "", Chip()), Card("c", "", Chip()))
    arrows = (*arrows[:1], *(other._replace(speech="") for other in arrows[1:]))
    board = Board({}, Grid((), {}, {}), standings={"a": standing})
    return focused(Scene(board, cards, arrows, details=details), Occasion(caption, is_steered=True))


def bright(scene):
    return [(each.sender, each.name) for each in scene.arrows if not each.is_faint]


def test_answers_of_both_kinds_are_one_event_and_other_messages_are_faint():
    scene = picture(arrow("b", "a", "Yes"), arrow("c", "a", "No"), arrow("c", "b", "Store"))
    assert bright(scene) == [("b", "Yes"), ("c", "No")]


def test_an_older_message_is_faint_even_if_it_is_of_the_same_kind():
    assert bright(picture(arrow("b", "a", "Yes"), arrow("c", "a", "Yes", is_earlier=True))) == [("b", "Yes")]


def test_an_answer_to_the_client_keeps_the_count_that_has_allowed_it():
    scene = picture(arrow("a", CLIENT, "Done"), arrow("b", "a", "Yes"), tally=VOTES)
    assert bright(scene) == [("a", "Done"), ("b", "Yes")]
    assert scene.cards[0].standing.tally == VOTES


def test_a_tally_is_hidden_beside_messages_that_it_does_not_count():
    assert picture(arrow("a", "b", "Store"), tally=VOTES).cards[0].standing.tally is None


def test_a_tally_that_was_already_full_returns_only_for_a_late_answer():
    old = VOTES._replace(newly_counted=())
    assert picture(tally=old).cards[0].standing.tally is None
    assert picture(arrow("c", "a", "Yes"), tally=old).cards[0].standing.tally == old


def test_the_second_line_goes_to_the_fact_that_the_caption_mentions():
    card = picture(facts=LONG_FACTS, caption="a has a long fact, number 2.").cards[0]
    assert lines_of(card) == [[card.badge], [LONG_FACTS[2]]]


def test_what_is_at_stake_is_kept_before_any_news():
    stake = Chip("lacks the write 2.1", "red", "dashed")
    card = picture(facts=(LONG_FACTS[0]._replace(new=True), stake), tally=VOTES).cards[0]
    assert lines_of(card) == [[card.badge], [stake]]


def test_the_details_keep_everything_and_explain_a_surplus_answer():
    arrows = (arrow("a", "b", "Store"), arrow("c", "a", "Yes", is_surplus=True))
    scene = picture(*arrows, tally=VOTES, facts=LONG_FACTS, details=True)
    assert scene.cards[0].standing == Standing(facts=LONG_FACTS, tally=VOTES)
    assert bright(scene) == [("a", "Store"), ("c", "Yes")]
    assert scene.arrows[1].token.label == "not needed:"


def test_a_reply_that_has_no_round_of_its_own_is_as_bright_as_its_request():
    reply = arrow("a", "b", "Done", is_routine=True, is_always_drawn=True)
    assert bright(picture(arrow("b", "a", "Store"), reply)) == [("b", "Store"), ("a", "Done")]


def test_an_older_message_stays_only_in_its_wave_or_beside_narration():
    scene = picture(arrow("b", "a", "Yes"), arrow("b", "c", "Store", is_earlier=True))
    assert without_leftovers(scene, "").arrows == scene.arrows[:1]
    assert without_leftovers(scene, "b's message is late.") == scene
    wave = picture(arrow("b", "a", "Yes"), arrow("c", "a", "Yes", is_earlier=True))
    assert without_leftovers(wave, "") == wave


def test_an_older_message_does_not_seem_to_arrive_with_another():
    older = arrow("c", "a", "No", is_earlier=True)
    scene = picture(arrow("b", "a", "Yes"), older)
    assert without_false_arrivals(scene).arrows == scene.arrows[:1]


def test_the_routine_cause_of_a_message_does_not_cross_it():
    scene = picture(arrow("a", "b", "Done"), arrow("b", "a", "Yes", is_routine=True))
    assert [each.name for each in scene.arrows] == ["Done"]


def test_only_the_nodes_of_the_event_and_the_stakes_stay_highlighted():
    cells = {(node, 1): Chip("A", new=True) for node in "abc"} | {("c", 2): Chip("lacks B", "red", "dashed", new=True)}
    scene = replace(picture(arrow("a", "b", "Store")), board=Board({}, Grid(("a", "b", "c"), {}, cells)))
    calm = with_few_highlights(scene).board.body.cells
    assert [place for place in cells if calm[place].new] == [("a", 1), ("b", 1), ("c", 2)]


def test_an_old_cut_is_mentioned_only_if_it_is_in_the_way_and_then_in_both_directions():
    cuts = frozenset({("a", "c"), ("c", "a"), ("c", "b")})
    scene = replace(picture(arrow("a", "b", "Store")), cuts=cuts, has_old_cuts=True)
    assert cuts_in_words(with_calm_network(scene)) == "✂ Still cut from before: a ↔ c"


def test_a_new_cut_is_drawn_without_the_old_ones():
    scene = replace(picture(), cuts=frozenset({("a", "c"), ("c", "b")}), new_cuts=frozenset({("c", "b")}))
    scene = with_calm_network(scene)
    assert scene.drawn_cuts == [("c", "b")]
    assert cuts_in_words(scene) == "✂ Just cut in the network: c → b"


def test_a_node_that_is_down_from_the_start_is_no_event():
    card = deck_of(load_scenario("election/late-joiner").perform()).scene(1).cards[0]
    assert (card.name, card.status, card.event) == ("n1", "down", "")


def test_a_pause_is_an_event_once_and_takes_no_line():
    deck = deck_of(load_scenario("zab/storm").perform())
    cards = (card for at in range(deck.last + 1) for card in deck.scene(at).cards if card.status == "paused")
    first = next(cards)
    assert first.event == "just paused"
    assert lines_of(first) == lines_of(first._replace(event=""))
    assert not next(cards).has_just_stopped


def test_a_new_count_is_kept_before_the_write_that_has_raised_it():
    tally = VOTES._replace(reached=False)
    card = Card("a", "", Chip("leader"), standing=Standing(tally=tally), event="saved to disk", event_kind="write")
    scene = focused(replace(picture(), cards=(card,)), Occasion())
    assert lines_of(scene.cards[0]) == [[card.badge], tally]


def test_the_older_request_of_a_rival_is_no_part_of_the_wave():
    rival = arrow("c", "b", "Store", is_earlier=True)._replace(fate="flying", label="Store 1")
    scene = without_false_arrivals(picture(arrow("a", "b", "Store"), rival))
    assert [each.sender for each in scene.arrows] == ["a"]


def test_an_alarm_is_loud_when_it_is_raised_and_among_the_details():
    deck = deck_of(load_scenario("paxos/vote-forgotten").perform())
    alarmed = [at for at in range(deck.last + 1) if deck.scene(at).alarm]
    assert not deck.scene(alarmed[0]).has_old_alarm
    assert any(deck.scene(at).has_old_alarm for at in alarmed)
    assert not any(deck.scene(at, details=True).has_old_alarm for at in alarmed)


def test_a_story_can_put_the_verdicts_of_a_partition_behind_details():
    deck = deck_of(load_scenario("zab/trusts-the-election").perform())
    assert not deck.scene(deck.last).verdicts
    assert deck.scene(deck.last, details=True).verdicts


def test_beside_a_crash_a_leader_is_gray_except_for_its_stake_unless_it_is_named():
    stake = Chip("lacks B", "red", "dashed")
    leader = Card("a", "", Chip("leader", "teal"), standing=Standing("leader", facts=(stake._replace(new=True),)))
    scene = replace(picture(), cards=(leader, Card("b", "", Chip("down"), "down", event="just went down")))
    assert lines_of(with_bystanders(scene, []).cards[0]) == [[Chip("leader", "grey"), stake]]
    assert lines_of(with_bystanders(scene, ["a must wait."]).cards[0]) == [[leader.badge, stake]]


def test_a_faint_arrow_that_repeats_a_token_is_left_out_unless_its_receiver_counts():
    echo = arrow("c", "a", "Yes", token=Chip("yes"), is_earlier=True)
    arrows = arrow("b", "a", "Yes", token=Chip("yes")), echo
    assert len(without_echoes(picture(*arrows)).arrows) == 1
    assert len(without_echoes(picture(*arrows, tally=VOTES)).arrows) == 2
