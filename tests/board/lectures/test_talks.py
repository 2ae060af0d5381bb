"""The lectures of the course, given on a screen of 80x24."""

import tomllib

import pytest
from textual import events

from consensus_lab.board.lectures import lecture_files
from consensus_lab.board.lectures.reading import load_lecture
from consensus_lab.board.lectures.runs import notes, questions, runs_of, warnings_of
from consensus_lab.board.prepared_what_ifs import play_what_if
from consensus_lab.board.terminal import draw
from consensus_lab.cli.new import filled
from consensus_lab.course.turns.slides import turns_in
from consensus_lab.language.catalogue import speaking
from consensus_lab.plugins.descriptor import PACKAGE
from consensus_lab.site.sources import SOURCES
from consensus_lab.tui.board.lecture_pages import pages_of
from consensus_lab.tui.opening import open_session
from tests.tui.board.test_board_screen import SMALL, burst
from tests.tui.screens import nothing_is_ready, on_screen, running, screen_text

OUTCOMES = {
    question: words
    for file in PACKAGE.glob("**/teaching/lectures/what_ifs.toml")
    for question, words in tomllib.loads(file.read_text("utf-8")).items()
}
each_lecture = pytest.mark.parametrize("name", lecture_files())


def shape(part):
    poll = part.poll and (len(part.poll.answers), part.poll.right)
    acts = [(what_if.at, what_if.actions) for what_if in part.what_ifs]
    rows = [len(table.rows) for table in part.tables]
    return part.kind, part.subject, rows, part.stretches, part.minutes, len(part.lines), len(part.notes), poll, acts


@each_lecture
def test_both_languages_have_the_same_45_minutes_and_are_in_the_manual(name):
    english = load_lecture(name)
    with speaking("zh"):
        chinese = load_lecture(name)
    assert chinese.path != english.path, f"translate {english.path} into the folder zh beside en"
    assert [*map(shape, english.parts), english.chapters] == [*map(shape, chinese.parts), chinese.chapters]
    assert sum(part.minutes for part in english.parts) == 45, "the 'minutes:' of a lecture must add up to 45"
    assert len({each.name for part in english.parts if part.kind != "free" for each in part.stretches}) <= 6
    for folder, lecture in (("pages", english), ("zh", chinese)):
        row = f"| [{lecture.title}]({name.replace('/', '-')}.md) | {lecture.point} |"
        manual = (SOURCES / folder / "lectures.md").read_text("utf-8")
        assert row in manual
        assert all((SOURCES / folder / f"{page}.md").exists() for page in lecture.chapters)


async def press(app, *keys):
    """All that the screen then has to show, which may be more than its 24 lines."""
    for key in keys:
        app.post_message(events.Key(key, key if len(key) == 1 else None))
        await nothing_is_ready()
    return app.screen.canvas.make(*SMALL).plain()


@pytest.mark.soak(
    in_ci=["lecture/two-phase-commit-zh"], covering="a lecture with turns, in the language with wide characters"
)
@pytest.mark.parametrize("language", ["en", "zh"])
@each_lecture
@on_screen
async def test_two_keys_lead_to_the_end_and_back_and_everything_fits(name, language):
    with speaking(language):
        async with running(open_session(), SMALL, view="board") as (app, _):
            app.open(name)
            talk, seen = app.talk, [await press(app)]
            while (shown := await press(app, "pagedown")) != seen[-1]:
                assert len(shown.splitlines()) <= 24, shown
                seen.append(shown)
            asked = sum(map(len, map(questions, talk.lecture.parts, talk.runs, strict=False))) + len(talk.votes)
            places = sum(max((len(run.rounds) for run in runs), default=1) for runs in talk.runs)
            later_steps = sum(len(request.steps) - 1 for request in talk.requests.values())
            later_steps += sum(len(pages_of(part, 80, 23)[1:]) for part in talk.lecture.parts)
            # At a turn, "next" alone points at the last move, plays it, and shows its verdict and the moves again.
            later_steps += sum(len(turn.rounds(-1)) + 3 for turn in talk.turns.values())
            assert len(seen) == places + asked + later_steps
            assert await press(app, *["pageup"] * len(seen)) == seen[0]


def assert_outcome(what_if, told):
    assert what_if.question in OUTCOMES, "write what the board must say into lectures/what_ifs.toml"
    for words in OUTCOMES[what_if.question]:
        assert (words.removeprefix("!") in told) != words.startswith("!"), (what_if, words, told)


@pytest.mark.soak(
    in_ci=["lecture/two-phase-commit", "lecture/paxos-2"], covering="free boards, and two what-ifs in one story"
)
@each_lecture
@on_screen
async def test_the_notes_keys_start_each_what_if_and_the_clicker_shows_each_of_its_rounds(name):
    async with running(open_session(), SMALL, view="board") as (app, _):
        app.open(name)
        talk = app.talk
        for place, slide in enumerate(talk.lecture.parts):
            for what_if in slide.what_ifs:
                await nothing_is_ready()
                talk.turn(place - talk.place)
                app.rounds.show(what_if.at)
                assert "w: what if" in await press(app)
                note = next(note for note in notes(talk.lecture, talk.runs) if what_if.question in note)
                keys = note.partition("press **")[2].partition("**")[0].split()
                screens = [await press(app, *keys)]
                while "→ goes on" in screens[-1]:
                    screens.append(await press(app, "pagedown"))
                assert "the end · esc" in screens[-1]

                expected = play_what_if(talk.runs[place][0].deck, what_if.at, what_if.actions).deck
                assert len(screens) == expected.last - what_if.at
                assert captions_of(app.rounds.deck) == captions_of(expected)
                await press(app, "escape")
                assert (talk.place, app.rounds.at, talk.on_detour) == (place, what_if.at, False)


def captions_of(deck, first=0):
    return [deck.sentence(at) for at in range(first, deck.last + 1)]


@pytest.mark.long
@each_lecture
def test_it_asks_three_questions_and_each_what_if_ends_as_the_notes_say(name):
    lecture = load_lecture(name)
    runs = runs_of(lecture)
    assert warnings_of(lecture, runs) == []
    turns_in(lecture)  # this gives each turn's slide its question
    polls = [slide for slide in lecture.parts if slide.poll]
    asked = sum(map(len, map(questions, lecture.parts, runs, strict=False))) + len(polls)
    assert asked >= 3, "a lecture asks three questions"
    for slide, runs_of_slide in zip(lecture.parts, runs, strict=True):
        assert slide.playable_what_ifs == slide.what_ifs
        for what_if in slide.what_ifs:
            deck = play_what_if(runs_of_slide[0].deck, what_if.at, what_if.actions).deck
            last_picture = draw(deck.slide(deck.last)._replace(title=what_if.question), *SMALL).plain()
            said = " ".join([*captions_of(deck, first=what_if.at + 1), last_picture])
            assert_outcome(what_if, said)
            assert "will not happen" not in said, "it gives away the rest of the story"


@on_screen
async def test_a_recorded_request_takes_a_click_for_each_step(tmp_path):
    file = tmp_path / "own.lecture"
    file.write_text("consensus-lab lecture 2\ntitle: Mine\n\nrequest One create\n", "utf-8")
    async with running(open_session(), SMALL, view="board") as (app, _):
        app.open(str(file))
        assert "Step 2/26" in await press(app, "pagedown", "pagedown")


@pytest.mark.long
@on_screen
async def test_every_detour_leads_back(tmp_path):
    file = tmp_path / "own.lecture"
    file.write_text(filled("lecture.txt", {}), "utf-8")
    async with running(open_session(), SMALL, view="start") as (app, pilot):
        await burst(app, pilot, "left", "left", *str(list(lecture_files()).index("lecture/paxos-1") + 1), "enter")
        assert "Paxos I: inventing it" in screen_text(app)
        app.open(str(file))
        before = await press(app, *["pagedown"] * 4)
        for keys in ("c 2 pagedown pageup pageup", "n 1 escape", "e e", "o home right enter escape", "R escape"):
            await burst(app, pilot, *keys.split())
            assert await press(app) == before, keys
        question = await press(app, "right_square_bracket", "right_square_bracket", "3", "3", "c")
        assert "2 █" in question
        assert "look the same" not in question
        assert "look the same" in await press(app, "space")


@pytest.mark.long
@on_screen
async def test_a_period_blanks_the_screen_until_the_next_key(tmp_path):
    file = tmp_path / "own.lecture"
    file.write_text("consensus-lab lecture 2\ntitle: Mine\n\nstory two-phase-commit/commits\n", "utf-8")
    async with running(open_session(), SMALL, view="board") as (app, pilot):
        app.open(str(file))
        for _slide in ("the title card", "the story"):
            before = await press(app)
            for key in ("full_stop", "pagedown"):
                await burst(app, pilot, "full_stop")
                assert not screen_text(app).strip()
                await burst(app, pilot, key)
                assert await press(app) == before
            await burst(app, pilot, "pagedown")
