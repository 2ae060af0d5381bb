"""Every story of the course is a good lecture on the board, in a window of 80x24 and in both languages."""

import re
from difflib import SequenceMatcher
from functools import cache
from itertools import combinations
from pathlib import Path

import pytest

from consensus_lab.board.deck import Deck, deck_of
from consensus_lab.board.legend import chips_of, explained
from consensus_lab.board.terminal import draw
from consensus_lab.board.terminal.nodes import as_written, is_in_two_groups
from consensus_lab.board.terminal.shapes import is_at_stake
from consensus_lab.board.text import wrapped
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.sentences import tr
from consensus_lab.narrator import rounds
from consensus_lab.plugins.catalogue import protocols, scenario_files
from consensus_lab.presentation.labels import key_values
from consensus_lab.presentation.picture import PENCIL, Grid, Tree
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER
from tests.board.calm_picture import owes_its_bubble
from tests.board.named_stories import each_protocol_in_ci, varied_pictures_in_ci
from tests.board.true_sentences import untruths
from tests.board.whole_picture import flaws
from tests.narrator.readers import on_the_site, raw_values, told_in_every_way

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("has_chinese")]

GOLDEN = Path(__file__).parent / "golden"
STORIES = list(scenario_files())
LINE = 78
WORD = re.compile(r"[A-Za-z0-9_]+")
OF_THE_RENDERER = """
    client more owner watched by notifies for lost stuck network split the is cut nodes says thinks in both on writing
    everyone to messages enough too few and rest needs a larger window new changed deleted just now
    some links are still yet crashes flight rejected at filled outlined dashed box no room drawn quorums
    this side has link works way message earlier leader broke from as before
"""
LINES = "─│┌┐└┘├┤┬┴┼╌╎┊╭╮╯╰━┃┏┓┗┛┣┫┳┻╋╍╏═║╔╗╚╝▀▄▌▐▖▗▘▝▏▎▍▋▊▉▸◂▴▾∘→↔"
TO_THE_RIGHT = str.maketrans("◀▲▼◁△▽", "▶▶▶▷▷▷")
FILLERS = re.compile("the|an?|and|to|of|in|on|at|is|are|has|have|its?|that|for|from|with|now|too|so|but")
ON_ITS_WAY = re.compile(r"\b(?:arrives?|reaches|about to reach|receives|in flight|are told|will learn)\b")


@cache
def performed(story):
    return load_scenario(story).perform()


@cache
def english_deck(story: str) -> Deck:
    """A deck remembers its scenes and sentences, so the tests that share it compute each of them only once."""
    return deck_of(performed(story))


@pytest.fixture(autouse=True)
def _let_errors_through(monkeypatch: pytest.MonkeyPatch) -> None:
    """An error in a protocol's words must not hide behind the general ones, whichever test asks for them first."""
    monkeypatch.setattr(rounds, "FAILURES", ())


@pytest.fixture(scope="module", autouse=True)
def _forget_the_stories():
    """The garbage collector would walk over their steps during all later tests."""
    yield
    performed.cache_clear()
    english_deck.cache_clear()


def slides_of(deck, details):
    return [deck.slide(at, details) for at in range(deck.last + 1)]


def needed(scene, has_bubble):
    """The words that must be in sight. Columns of a grid may be out of sight, but none in which a cell is new."""
    for card in (as_written(card, scene) for card in scene.cards):
        if is_in_two_groups(card, scene):
            yield from tr("in both quorums").split()
        elif card.event and not card.has_just_stopped:  # Below a box, there is room for the event or the role.
            yield from card.event.split()
        else:
            yield from card.badge.text.removeprefix("★ ").split()
    yield from f"{scene.variant} {scene.event}".split()
    yield from scene.bubble.text.split() if has_bubble else ()
    body = scene.board.body
    if isinstance(body, Tree):
        yield from (text for item in body.items.values() for text in (item.chip.text, item.detail))
    elif isinstance(body, Grid):
        yield from body.rows
        yield from (chip.text for chip in body.cells.values() if chip.new and chip.gauge is None)


def missing_timers(slide, picture):
    """Each timer must be a bar in the lane of its node."""
    body = slide.scene.board.body
    for (node, _), chip in body.cells.items() if isinstance(body, Grid) else ():
        lane = next((line for line in picture.splitlines() if re.search(rf"[│┃╎▐\[][ ★]*{node} ", line)), "")
        if chip.gauge is not None and not re.search("[█▏▎▍▌▋▊▉·]{4}", lane):
            yield f"the timer of {node} is not in sight"


def faults_of(slide):
    drawing = draw(slide, 80, 24, keys="q")
    text = drawing.plain()
    yield from flaws(slide)
    if PENCIL in text:
        yield "the pencil means 'saved to disk', and belongs to the sequence diagram"
    if len(wrapped(slide.narration, LINE)) > 2:
        yield f"the narration has more than two lines: {slide.narration}"
    if not 0 < len(wrapped(slide.sentence, LINE)) <= 2:
        yield f"the sentence has not one or two lines: {slide.sentence}"
    picture = "\n".join(text.splitlines()[: drawing.words])
    yield from (f"no legend explains {sign!r}" for sign in unexplained(slide, picture))
    if not slide.scene.details:  # The details have the room that is left, and give up words before the picture does.
        yield from missing_or_cut(slide, picture, caption=" ".join(text.splitlines()[drawing.words :]))


def missing_or_cut(slide, picture, caption):
    for words in needed(slide.scene, has_bubble=owes_its_bubble(slide, caption)):
        # Chinese may be broken into lines behind any character.
        pieces = [words] if all(letter < "⺀" for letter in words) else list(words)
        if not all(piece.lower() in picture.lower() for piece in pieces):
            yield f"{words!r} is not in sight"
    yield from missing_timers(slide, picture)
    digits = " ".join(field.data.hex(" ") for field in getattr(slide.scene.board.body, "fields", ()))
    scene = slide.scene
    server = SERVER if isinstance(scene.board.body, Tree) else ""  # it has no card, but its name stands above its tree
    known = set(WORD.findall(f"{slide._replace(frame=None)} {digits} {server} {OF_THE_RENDERER}".lower()))
    for word in WORD.findall(picture.lower()):
        if word not in known and not word.isdigit():
            yield f"{word!r} is no word"


def unexplained(slide, picture):
    """The symbols of a picture that the help lacks, and the looks that the board's own legend lacks."""
    signs = LINES + "".join(mark.sign for mark in explained(slide.frame))
    yield from (sign for sign in set(picture.translate(TO_THE_RIGHT)) if "←" <= sign < "⺀" and sign not in signs)
    looks = {chip.look for chip in slide.scene.board.legend}
    for chip in chips_of(slide.scene) if looks else ():
        speaks_for_itself = chip.label or is_at_stake(chip) or chip.unsaved
        if chip.look not in {*looks, "gone"} and not speaks_for_itself:
            yield chip


def assert_good(deck, details=False):
    faults = [f"round {slide.at}: {fault}" for slide in slides_of(deck, details) for fault in faults_of(slide)]
    assert not faults, "\n".join(faults)


@varied_pictures_in_ci
@pytest.mark.parametrize("story", STORIES)
def test_each_round_is_whole_and_no_word_is_cut(story):
    assert_good(english_deck(story))


@each_protocol_in_ci
@pytest.mark.parametrize("story", STORIES)
def test_it_is_whole_with_details_too(story):
    assert_good(english_deck(story), details=True)


@each_protocol_in_ci
@pytest.mark.parametrize("story", STORIES)
def test_it_is_so_in_chinese_too(story):
    performance = performed(story)
    with speaking("zh"):
        assert_good(deck_of(performance))


@pytest.mark.parametrize("story", STORIES)
def test_it_has_few_rounds_and_answers_its_questions(story):
    performance = performed(story)
    deck = english_deck(story)
    assert deck.last <= (100 if "storm" in f"{story} {performance.scenario.title}" else 20)
    assert all(any(told > asked for told in performance.captions) for asked in performance.polls)
    narrated = [at for at in range(deck.last + 1) if deck.narration(at)]
    assert [deck.cursor_of(at) for at in narrated] == sorted(performance.captions)


@pytest.mark.parametrize("story", STORIES)
def test_a_question_about_a_message_in_flight_shows_one(story):
    """If this fails, add a `draw` line after the `ask`. Only that line tells us which message the author means."""
    deck = english_deck(story)
    for cursor, poll in performed(story).polls.items():
        arrows = deck.scene(deck.round_of(cursor)).arrows
        if poll.drawn or ON_ITS_WAY.search(poll.question.replace("doesn't arrive", "")):
            assert any(arrow.fate in ("flying", "held") for arrow in arrows), poll.question


@pytest.mark.parametrize("story", STORIES)
def test_each_sentence_agrees_with_its_steps(story):
    deck = english_deck(story)
    assert not [f"round {at}: {fault}" for at in range(deck.last + 1) for fault in untruths(deck, at)]


def repetitions(text):
    """The sentences with the subject of an earlier one, and nearly all of whose words are there, in that order."""
    sentences = [re.findall(r"[\w./]*\w", each.lower()) for each in re.split(r"(?<=[.?!]) ", text)]
    said = [[word.rstrip("s") for word in words if not FILLERS.fullmatch(word)] for words in sentences]
    for earlier, later in combinations(filter(None, said), 2):
        same = sum(block.size for block in SequenceMatcher(None, earlier, later).get_matching_blocks())
        if earlier[0] == later[0] and len(later) > 1 and same > 0.75 * len(later) and not differ(earlier, later):
            yield " ".join(later)


def differ(earlier, later):
    """Whether the later one has a node, a number or a path of its own."""
    return any(re.search(r"[\d/]", word) for word in {*later} - {*earlier})


def test_a_repetition_is_noticed():
    assert [*repetitions("p1 tells p3 that all have voted yes. p1 now knows that all voted yes.")]
    assert [*repetitions('The coordinator presumes "abort". The coordinator aborts.')]
    assert not [*repetitions("s1 tells s2 of its vote. s2 tells s1 of its vote. s1 tells s3 of its vote.")]


@varied_pictures_in_ci
@pytest.mark.parametrize("story", STORIES)
def test_no_round_says_one_thing_twice_or_shows_python(story):
    deck = english_deck(story)
    texts = [f"{deck.sentence(at)} {deck.narration(at)}" for at in range(deck.last + 1)]
    assert not [text for text in texts if any(repetitions(text))]
    assert not raw_values(*texts, *told_in_every_way(deck.start, deck.steps), *on_the_site(performed(story)))


@pytest.mark.parametrize("story", STORIES)
def test_the_steps_in_the_order_of_their_rounds_do_what_they_did(story):
    deck = english_deck(story)
    world = deck.start
    for at, one in enumerate(deck.rounds):
        for recorded in (deck.steps[number] for number in one.numbers):
            step = world.step(recorded.choice, recorded.now)
            assert (step.rule, step.asked) == (recorded.rule, recorded.asked)
            world = step.world
        assert facts(world) == facts(deck.world(at))
    assert facts(world) == facts(performed(story).end)


def facts(world):
    return [(key_values(process), world.journal(node)) for node, process in world.processes.items()]


@pytest.mark.parametrize("protocol", protocols())
def test_the_decisive_rounds_are_as_recorded(protocol, golden):
    decks = {story: english_deck(story) for story in STORIES if story.startswith(f"{protocol}/")}
    pictures = (draw(deck.slide(deck.decisive), 80, 24, keys=story).plain() for story, deck in decks.items())
    golden(GOLDEN / f"{protocol}.txt", "".join(f"{picture}\n{'=' * 80}\n" for picture in pictures))
