"""A lecture's prepared what-ifs: their actions, the warnings about them, and how a speaker starts and leaves them."""

import json
import random
from functools import cache
from pathlib import Path

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.board.lectures.reading import FIRST_LINE, in_present_format, load_lecture, read_lecture
from consensus_lab.board.lectures.runs import notes, played, runs_of, warnings_of
from consensus_lab.board.prepared_what_ifs import ImpossibleAction, play_what_if
from consensus_lab.cli.play import chosen_lecture
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.scenarios.releases import current_release
from consensus_lab.sim.reading import USAGE
from consensus_lab.site.lectures import lecture_page
from consensus_lab.tui.board.menus import Menu
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.board.what_if import MENUS
from consensus_lab.tui.opening import of_performance, open_session
from tests.board.lectures.test_talks import captions_of, press
from tests.site.packed_scripts import data_in
from tests.tui.board.test_board_screen import SMALL
from tests.tui.screens import on_screen, running

COMMITS = "two-phase-commit/commits"
TWO_WHAT_IFS = f"""story {COMMITS}
  what if: Is a vote lost? | 2 | All abort.
    drop p1 -> coordinator Yes
    to the end
  what if: Does p1 crash? | 4 | It commits later.
    crash p1
    2 rounds
"""


@cache
def story(name):
    return deck_of(played(name))


def text_of(slides):
    return f"{FIRST_LINE}\nrelease: {current_release()}\ntitle: Mine\n{slides}"


def saved(slides, folder):
    file = folder / "mine.lecture"
    file.write_text(text_of(slides), "utf-8")
    return str(file)


# -- the actions -------------------------------------------------------------------------------------------------------


def choose(model, menu_name, *entries):
    """Pick the entries that begin with these texts, from a menu and those that it leads to."""
    menu = MENUS[menu_name](model)
    for text in entries:
        entry = next(entry for entry in menu.entries if entry.text.startswith(text))
        menu = entry.choice() if callable(entry.choice) else entry.choice
    if menu is not None and not isinstance(menu, Menu):
        model.take(menu, entry.back)


@pytest.mark.parametrize(
    ("name", "at", "action", "entries"),
    [
        ("three-phase-commit/commits", 3, "crash coordinator", ["crashes", "crash coordinator"]),
        (COMMITS, 2, "drop p1 -> coordinator Yes", ["losses", "p1 → coordinator Yes"]),
        (COMMITS, 3, "drop p1 → coordinator Yes", ["losses", "p1 → coordinator Yes"]),
        (COMMITS, 5, "drop coordinator -> p2 Commit", ["losses", "coordinator → p2 Commit"]),
        (COMMITS, 5, "crash coordinator reaching p1", ["crashes", "crash while", "coordinator: Commit", "p1"]),
        (COMMITS, 4, "wipe coordinator", ["what_if", "other faults", "a disk is lost", "coordinator"]),
        (COMMITS, 2, "duplicate p1 -> coordinator Yes", ["what_if", "other faults", "a message arrives twice", "p1"]),
        (COMMITS, 3, "duplicate p1 -> coordinator Yes", ["what_if", "other faults", "a message arrives twice", "p1"]),
        ("zab/one-write", 3, "drop n3 -> n1 PROPOSAL", ["losses", "n3 → n1 PROPOSAL"]),
        ("election/three-servers-start", 6, "pause n3", ["pauses", "pause n3"]),
    ],
    ids=[
        "undrawn",
        "unsent",
        "arrived",
        "decision",
        "sending",
        "disk",
        "twice",
        "twice-arrived",
        "connection",
        "heartbeats",
    ],
)
def test_an_action_does_what_its_menu_entry_does(name, at, action, entries):
    model = BoardModel(of_performance(played(name)))
    model.show(at)
    choose(model, *entries)
    assert not model.in_the_story
    model.end()

    branch = play_what_if(story(name), at, [action, "to the end"])
    assert branch.left_at == model.left_at
    assert captions_of(branch.deck) == captions_of(model.deck)


def test_a_later_action_can_lose_a_message_whose_arrival_is_in_sight():
    branch = play_what_if(story(COMMITS), 4, ["pause p1", "1 round", "drop coordinator -> p2 Commit"])
    paused, lost = captions_of(branch.deck, first=5)
    assert paused.startswith("p1 pauses")
    assert "never reaches p2" in lost


def test_no_actions_fail_otherwise_than_with_their_reason(amount):
    randomness = random.Random(1)
    shapes = ["{a}", "{a} -> {b}", "{a} -> {b} {message}", "{a} {message}", "{a} reaching {b}", "{a} | {b}", "all", ""]
    outcomes = set()
    for _ in range(amount(150, soak=5_000)):
        deck = story(randomness.choice([COMMITS, "paxos/value-adopted", "zab/one-write", "zookeeper/processors"]))
        nodes = [*deck.start.machines, "nobody"]
        messages = [str(step.choice).split(" ", 4)[-1] for step in deck.steps] + ["(", "get /a", "recorded A", "值"]
        actions = []
        for _ in range(randomness.randint(1, 3)):
            first, second = randomness.sample(nodes, 2)
            rest = randomness.choice(shapes).format(a=first, b=second, message=randomness.choice(messages))
            step = f"{randomness.choice(list(USAGE))} {rest}".strip()
            actions.append(randomness.choice([step, step, "1 round", f"crash {first}"]))
        try:
            branch = play_what_if(deck, randomness.randint(0, deck.last), actions)
        except ImpossibleAction as error:
            outcomes.add("refused" if str(error) else "refused without a reason")
        else:
            outcomes.add("played" if all(captions_of(branch.deck)) else "played without a caption")
    assert outcomes == {"played", "refused"}


# -- the file ----------------------------------------------------------------------------------------------------------


def test_the_actions_survive_the_loss_of_their_indentation():
    flat = "\n".join(line.strip() for line in TWO_WHAT_IFS.splitlines())
    lecture = read_lecture(text_of(flat), Path())
    assert lecture.parts == read_lecture(text_of(TWO_WHAT_IFS), Path()).parts
    assert lecture.parts[1].what_ifs[1].actions == ["crash p1", "2 rounds"]


@pytest.mark.parametrize(
    ("lines", "line", "reason"),
    [
        ("2 | B\n  crash p9", 6, "p9"),
        ("2 | B\n  crash p1\n  2 rounds\n  crash p1", 8, "p1"),
        ("2 | B\n  crsh p1", 6, "did you mean crash?"),
        ("2 | B\n  drop p1 -> coordinator No", 6, "no No is in flight"),
        ("2 | B\n  crash p1\n  31 rounds", 7, "1 to 30"),
        ("2 | B\n  submit p1", 6, "submit NODE REQUEST"),
        ("2 | B\n  stop p1", 6, "cannot begin with 'stop'"),
        ("2 | B", 5, "needs an action"),
        ("40 | B\n  crash p1", 5, "names round 40"),
    ],
)
def test_an_impossible_what_if_gives_a_warning_with_its_line_and_the_others_stay(lines, line, reason, tmp_path, capsys):
    file = saved(f"story {COMMITS}\nwhat if: A | {lines}\nwhat if: C | 2 | D\n  crash p2", tmp_path)
    talk = chosen_lecture(file, prints_notes=False, slide=None, step=None, has_options=False)
    warning = capsys.readouterr().err
    assert f"line {line}: this what-if is left out" in warning
    assert reason not in warning, "this terminal goes on the projector"
    (full_warning,) = warnings_of(talk.lecture, talk.runs)
    assert reason in full_warning
    assert [what_if.question for what_if in talk.lecture.parts[1].playable_what_ifs] == ["C"]
    assert list(notes(talk.lecture, talk.runs))[-2:] == [
        "**A** This what-if cannot be played. B",
        "**C** In round 2, press **w 1**. *(crash p2)* D",
    ]


@pytest.mark.parametrize(("number", "release"), [(2, "0.5.0"), (3, "0.7.0"), (4, "0.12.0")])
def test_an_older_lecture_and_its_copy_keep_their_keys_as_notes(number, release, tmp_path):
    head = f"consensus-lab lecture {number}\n" + (f"release: {release}\n" if number > 2 else "")
    file = tmp_path / "old.lecture"
    file.write_text(f"{head}title: A\nstory {COMMITS}\nwhat if: Why? | 2 | x 1 end | Because.", "utf-8")
    original = load_lecture(str(file))
    for lecture in (original, read_lecture(in_present_format(original), file)):
        runs = runs_of(lecture)
        assert warnings_of(lecture, runs) == []
        assert lecture.parts[1].playable_what_ifs == []
        assert f"the terminal of release {release} took the keys **x 1 end**" in list(notes(lecture, runs))[-1]


# -- the site ----------------------------------------------------------------------------------------------------------


def slides_and_notes(file):
    page = lecture_page(file)
    (script,) = page.files.values()
    return data_in(script), page.text


def test_the_slides_have_each_possible_what_if_without_its_answer(tmp_path, capsys):
    slides, text = slides_and_notes(saved(TWO_WHAT_IFS + "  what if: Who? | 2 | Nobody.\n    crash p9", tmp_path))
    assert "line 12: this what-if is left out" in capsys.readouterr().err
    lost_vote, crash = slides[1]["what_ifs"]
    assert (crash["question"], crash["at"], len(crash["rounds"])) == ("Does p1 crash?", 4, 4)
    assert lost_vote["actions"] == ["drop p1 -> coordinator Yes", "to the end"]
    assert "All abort" not in json.dumps(slides)
    assert "In round 4, press **2**." in text


def test_a_what_if_in_a_teachers_own_story_is_on_the_slides_too(tmp_path):
    (tmp_path / "own.txt").write_bytes(scenario_files()[COMMITS].read_bytes())
    slides, _ = slides_and_notes(saved(TWO_WHAT_IFS.replace(COMMITS, "own.txt"), tmp_path))
    assert "times out waiting for a vote" in json.dumps(slides[1]["what_ifs"][0]["rounds"])


# -- the terminal ------------------------------------------------------------------------------------------------------


@on_screen
async def test_a_what_if_of_another_round_begins_with_that_round_and_escape_returns(tmp_path):
    async with running(open_session(), SMALL, view="board") as (app, _):
        app.open(saved(TWO_WHAT_IFS, tmp_path))
        await press(app, "right_square_bracket")
        app.rounds.show(4)
        before = await press(app)
        menu = await press(app, "w")
        assert "1 Does p1 crash? " in menu
        assert "2 Is a vote lost? (round 2)" in menu

        beginning = await press(app, "2")
        assert app.rounds.at == 2
        assert beginning.strip().startswith("Is a vote lost?")
        assert "timeout" not in beginning, "the row of rounds must not give the outcome away"
        assert "never reaches" in await press(app, "right")
        assert "the end · esc" in await press(app, "end")
        await press(app, "w", "2", "right")  # the other what-if, straight from this one
        assert app.rounds.deck.sentence(app.rounds.at).startswith("p1 crashes")
        assert await press(app, "escape") == before
        assert app.session.unsaved_branches == []


@on_screen
async def test_going_back_returns_to_the_lecture_and_a_fault_by_hand_leaves_the_what_if(tmp_path):
    async with running(open_session(), SMALL, view="board") as (app, _):
        app.open(saved(TWO_WHAT_IFS, tmp_path))
        before = await press(app, "right", "right", "right")
        assert await press(app, "w", "1", "right", "left", "left") == before
        by_hand = await press(app, "w", "1", "c", "2")
        assert "p2 crashes" in by_hand
        assert "Is a vote lost?" not in by_hand
        assert await press(app, "escape") == before


@on_screen
async def test_the_menu_gives_nothing_away_about_the_rounds_after_an_open_question(tmp_path):
    slides = "story ping/request-lost\nwhat if: And after the timeout? | 3 | Nothing.\n  crash server"
    async with running(open_session(), SMALL, view="board") as (app, _):
        app.open(saved(slides, tmp_path))
        menu = await press(app, "right", "w")
        assert "1 What if …? (from round 3)" in menu
        app.rounds.show(3)
        assert "1 And after the timeout?" in await press(app, "w")


@on_screen
async def test_a_typed_request_changes_the_cast_only_for_its_own_what_if(tmp_path):
    slides = "free paxos\nwhat if: Pizza? | 0 | Yes.\n  crash a1\n  submit p1 pizza\n  to the end"
    slides += "\nwhat if: As prepared? | 0 | Blue.\n  to the end"
    async with running(open_session(), SMALL, view="board") as (app, _):
        app.open(saved(slides, tmp_path))
        await press(app, "right")
        for digit, chosen, absent in [("1", "pizza", "blue"), ("2", "blue", "pizza"), ("1", "pizza", "blue")]:
            await press(app, "w", digit, "end")
            told = " ".join(captions_of(app.rounds.deck))
            assert (f"{chosen} is chosen" in told, absent in told) == (True, False)
            await press(app, "escape")
            assert (app.rounds.at, app.talk.on_detour) == (0, False)


@pytest.mark.parametrize(("number", "words"), [(1, "Mine"), (2, "w what if"), (3, "Last")])
@on_screen
async def test_a_lecture_opens_at_the_slide_with_this_number(number, words, tmp_path):
    file = saved(TWO_WHAT_IFS + "card Last", tmp_path)
    talk = chosen_lecture(file, prints_notes=False, slide=number, step=None, has_options=False)
    async with running(open_session(), SMALL, view="board") as (app, _):
        app._give_lecture(talk)
        shown = await press(app)
        assert f"slide {number}/3" in shown
        assert words in shown
