"""The what-ifs of an old lecture keep their keys. tests/released/comparison checks them against the releases."""

import json
from pathlib import Path

import pytest

from consensus_lab import __version__
from consensus_lab.old_versions.lecture_keys import rounds_of_branching
from consensus_lab.sim import Choice
from consensus_lab.site.browser.questions import answer
from consensus_lab.site.lectures import lecture_page
from consensus_lab.tui.board import what_if
from consensus_lab.tui.board.lecture import Talk
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.opening import load_again

COMMITS = "story two-phase-commit/commits"
ADOPTED = "story paxos/value-adopted"
OLD_FIRST_LOSS = "coordinator → p1 Commit T1"
NEW_FIRST_LOSS = "p1 → coordinator Yes T1 (arrived)"


@pytest.fixture(autouse=True)
def in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def written(release, slide, *what_ifs):
    """A lecture with one slide. Each what-if is written ``ROUND | KEYS``."""
    lines = ["consensus-lab lecture 4", f"release: {release}", "title: A", slide]
    lines += [f"what if: Why? | {each} | Because." for each in what_ifs]
    Path("a.lecture").write_text("\n".join(lines), "utf-8")
    return "a.lecture"


def board(lecture, at):
    model = BoardModel(Talk(lecture).sessions[1][0])
    model.show(at)
    return model


def choose(model, menu, digit):
    offer = what_if.MENUS[menu](model).entries[digit - 1]
    if isinstance(offer.choice, Choice):
        model.take(offer.choice, offer.back)
    else:
        offer.choice()


def first_loss(model):
    return what_if.MENUS["losses"](model).entries[0].text.removesuffix(" (once the disk has written)")


@pytest.mark.parametrize(
    ("release", "stored", "first"),
    [
        ("0.10.0", "3 | x 1 end", OLD_FIRST_LOSS),
        ("0.10.0", "1 | → → x 1 end", OLD_FIRST_LOSS),
        ("0.10.0", "2 | x 1 end", NEW_FIRST_LOSS),
        ("0.10.0", "3 | → x 1 end", NEW_FIRST_LOSS),
        ("0.11.0", "3 | x 1 end", NEW_FIRST_LOSS),
    ],
)
def test_the_old_order_holds_only_where_an_old_what_if_leaves_the_story(release, stored, first):
    assert first_loss(board(written(release, COMMITS, stored), at=3)) == first


def test_a_reloaded_story_keeps_the_old_order():
    session = board(written("0.10.0", COMMITS, "3 | x 1"), at=3).session
    assert first_loss(BoardModel(load_again(session))) == OLD_FIRST_LOSS


@pytest.mark.parametrize(
    ("release", "stored_at", "forgets"), [("0.11.0", 3, True), ("0.11.0", 2, False), (__version__, 3, False)]
)
def test_the_round_that_the_viewer_has_left_decides_for_the_whole_branch(release, stored_at, forgets):
    model = board(written(release, COMMITS, f"{stored_at} | x 1 end"), at=3)
    choose(model, "losses", 1)
    assert model.left_at == 2, "this loss goes back a round"
    model.forward()
    model.forward()
    model.back()
    choose(model, "crashes", 1)  # a branch of the branch
    assert model.keys.forget_story == forgets


@pytest.mark.parametrize(("stored_at", "is_as_in_the_story"), [(2, False), (3, True)])
def test_an_old_lecture_follows_its_story_in_the_other_rounds(stored_at, is_as_in_the_story):
    model = board(written("0.11.0", ADOPTED, f"{stored_at} | p 1 p 1 end"), at=2)
    decided_in_story = model.deck.world(model.deck.last).decisions
    choose(model, "pauses", 1)
    choose(model, "pauses", 1)
    model.end()
    assert (model.world.decisions[:1] == decided_in_story[:1]) == is_as_in_the_story


def test_a_free_board_has_the_old_keys_only_if_it_has_a_what_if():
    assert board(written("0.10.0", "free two-phase-commit", "0 | s 1 → x 1"), at=0).keys.ignore_arrows
    assert not board(written("0.10.0", "free two-phase-commit"), at=0).keys.ignore_arrows


@pytest.mark.parametrize(
    ("slide", "menu", "last_release", "next_release", "text"),
    [
        ("story zookeeper/double-barrier", what_if._links, "0.8.0", "0.9.0", "c1 → c2"),
        ("story three-phase-commit/commits", what_if.settings, "0.5.0", "0.6.0", "type your own …"),
    ],
)
def test_the_digits_of_other_menus_stay_where_they_were(slide, menu, last_release, next_release, text):
    def digits_in(release):
        entries = menu(board(written(release, slide, "0 | w"), at=0)).entries
        return [digit for digit, entry in enumerate(entries, 1) if entry.text == text]

    assert digits_in(last_release) in ([1], [3])
    assert digits_in(next_release) != digits_in(last_release)


@pytest.mark.parametrize(
    ("keys", "rounds"),
    [
        ("x 1 → → c 2 end", {2}),
        ("→→x1", {4}),
        ("right l P 1 ⏎", {3}),
        ("← c 1", {1}),
        ("home s 1", {0}),
        ("→ → → → c 1", {5, 6}),
        ("end c 1", {5, 9}),
        ("end end ⏎ →", {9}),
        ("c 1 end esc → c 2 end", {2, 3}),
        (': "esc → c" ⏎', {2}),
        ("click on the arrow", {2}),
    ],
)
def test_keys_may_move_before_they_leave_the_story(keys, rounds):
    assert rounds_of_branching(keys, at=2, last=9, questions={5}) == rounds


@pytest.mark.long
@pytest.mark.parametrize(("release", "rounds"), [("0.11.0", [2]), (__version__, [])])
def test_the_slides_on_the_site_name_the_rounds_of_old_what_ifs(release, rounds):
    script = lecture_page(written(release, COMMITS, "2 | c 1 end")).files["figures/lecture-own-a.js"]
    _, slide = json.loads(script.removeprefix('ConsensusLab.receive("lecture",').removesuffix(");\n"))
    assert slide["runs"][0]["forgetful"] == rounds


@pytest.mark.long
def test_the_sites_simulator_forgets_the_story_on_request():
    def ask(**question):
        return json.loads(answer(json.dumps({"figure": "stored-keys", **question}), lambda progress: None))

    def steps_after_a_harmless_pause(forgets_story):
        latest = ask(ask="open", story="paxos/value-adopted") | {"place": {"round": 2}}
        steps = []
        for choice in ("pause l1", "resume l1", None, None, None):
            place = {"round": latest["place"]["round"]}
            latest = ask(ask="take", run=latest["run"], place=place, choice=choice, forgets_story=forgets_story)
            steps += latest["saved"]["taken"]
        return steps

    assert steps_after_a_harmless_pause(forgets_story=True) != steps_after_a_harmless_pause(forgets_story=False)


@pytest.mark.parametrize(
    ("release", "second"), [("0.11.0", "p1 → coordinator Yes"), (__version__, "p2 → coordinator No")]
)
def test_x_keeps_its_digits_on_the_diagram_which_once_drew_older_messages(release, second):
    model = board(written(release, "story three-phase-commit/never-asked", "5 | l x 2 end"), 5)
    model.shows_diagram = True
    assert what_if.MENUS["losses"](model).entries[1].text.startswith(second)
