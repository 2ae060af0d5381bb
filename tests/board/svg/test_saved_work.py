"""The shortcuts that make drawing cheap give the same answers as the long way, and no picture is laid out twice."""

import random

from consensus_lab.board.deck import deck_of
from consensus_lab.board.svg.arrows import TOKEN_STEP, _shares_on
from consensus_lab.board.svg.parts import LinePoints, meets_point
from consensus_lab.board.svg.shapes import around
from consensus_lab.board.svg.ways import Curve, Route
from consensus_lab.scenarios.scenario import load_scenario


def test_the_search_among_near_curves_finds_the_same_points_as_a_look_at_each():
    chance = random.Random(1)
    lines = LinePoints()
    others = []
    answers = set()
    for name in range(6):
        # With whole numbers, the ends of many curves lie exactly on the edge of a box.
        curve = Curve(*[(chance.randrange(40), chance.randrange(40)) for _ in range(3)])
        lines.add(name, [curve])
        if name != 0:
            others += curve.points()
        for _ in range(100):
            box = around(chance.randrange(40), chance.randrange(40), 6, 4)
            expected = meets_point(box, others)
            assert (lines.point_within(*box, ignored=[0]) is not None) == expected
            answers.add(expected)
    assert answers == {False, True}


def test_a_token_tries_its_places_in_the_order_of_their_distance():
    way = Route([Curve((0, 0), (32, 0), (64, 0))])
    places = [distance / 64 for distance in range(TOKEN_STEP, 64, TOKEN_STEP)]
    for wanted in (-0.2, 0.3, 0.5, 34 / 64, 1.2):  # 34 lies exactly between two places
        assert list(_shares_on(way, 1, wanted)) == sorted(places, key=lambda share: abs(share - wanted))


def test_a_look_at_the_details_does_not_cost_the_plain_pictures_their_layout():
    deck = deck_of(load_scenario("two-phase-commit/commits").perform())
    plain = deck.slide(1).frame
    detailed = deck.slide(1, details=True).frame
    assert detailed is not plain
    assert deck.slide(2).frame is plain
    assert deck.slide(2, details=True).frame is detailed
