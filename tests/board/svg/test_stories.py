"""The geometry of the pictures of every story and of random branches, on a laptop and on a phone.

No text covers an arrow, a node or other text, all that a scene says is in sight, and nothing jumps.
"""

import random
from collections import Counter
from contextlib import suppress
from itertools import groupby

import pytest

from consensus_lab.board.branches import next_round
from consensus_lab.board.deck import Deck, deck_of
from consensus_lab.board.left_alone import leave_story
from consensus_lab.board.slide import Frame, Slide
from consensus_lab.board.svg import NARROW, WIDE, Size, picture, svg
from consensus_lab.board.svg.export import Rendition, export_deck, export_rounds, slides_of
from consensus_lab.language.catalogue import speaking
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.scenarios.free.boards import free_board, free_boards
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim import Impossible, World
from consensus_lab.sim.faults import Drop
from consensus_lab.sim.reading import BadChoice, read_choice
from consensus_lab.site.browser.live_story import LiveStory
from tests.board.svg.reading import SEAT, Reading, faults_of, jumps_in
from tests.site.chosen_stories import OF_EACH_SUBJECT

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("has_chinese")]

PLAIN_AND_WIDE = Rendition(size="wide", details=False)
BRANCHES = 500
SEEDS_IN_CI = [str(seed) for seed in range(12)]
"""A seed chooses the language modulo 4 and the details modulo 3, so these have each combination."""
LONGEST_BEGINNING = 60
"""A branch leaves its story within so many steps, because a storm's hundreds of steps would only cost time."""


def faults_in(deck: Deck, first: int = 0, *, details: bool = False, story: Frame | None = None) -> list[str]:
    slides = slides_of(deck, first, details=details, story=story)
    faults = [fault for size in (WIDE, NARROW) for slide in slides for fault in faults_of(slide, size)]
    return faults + jumps_in(slides, WIDE) + jumps_in(slides, NARROW)


def assert_that_bare_pictures_make_one_point(deck: Deck) -> None:
    """The player's heading and caption say the rest, while a picture that stands alone must say it itself."""
    slides = slides_of(deck)
    explained = []
    for slide, exported in zip(slides, export_rounds(deck, range(deck.last + 1), only=PLAIN_AND_WIDE), strict=True):
        scene = slide.scene
        bare = Reading(exported["wide"])
        assert not {"variant", "alarm", "stall"} & set(bare.parts)
        assert scene.variant in exported.get("variant", "")
        assert exported.get("violation", "") == scene.drawn_alarm
        alone = "".join(picture(slide).parts)
        for key, words in (("variant", scene.variant), ("alarm", scene.alarm), ("stall", scene.stuck)):
            assert (f'data-key="{key}"' in alone) == bool(words)
        if not slide.question:
            explained += [text.words for text in bare.texts if text.part == "key"]
    assert len(explained) == len(set(explained)), "a sign is explained only where it is new"


@pytest.mark.soak(
    in_ci=[*OF_EACH_SUBJECT, "zookeeper/processors", "zookeeper/bytes"], covering="each subject, a diagram and bytes"
)
@pytest.mark.parametrize("story", scenario_files())
def test_no_text_covers_anything_in_any_round_of_a_story(story):
    performance = load_scenario(story).perform()
    for code in ("en", "zh"):
        with speaking(code):
            deck = deck_of(performance)
            assert faults_in(deck) + faults_in(deck, details=True) == []
            for size in (WIDE, NARROW):
                assert len({picture(slide, size).height for slide in slides_of(deck)}) == 1
            assert_that_bare_pictures_make_one_point(deck)


def random_fault(world: World, dice: random.Random) -> str:
    nodes = list(world.cast.addresses)
    dice.shuffle(nodes)
    one, other = nodes[0], nodes[-1]
    split = dice.randrange(1, max(2, len(nodes)))
    faults = [f"crash {one}", f"pause {one}", f"cut {one} -> {other}", f"cut {other} -> {one}", "heal all"]
    faults += [f"partition {' '.join(nodes[:split])} | {' '.join(nodes[split:])}"] * 2
    faults += [f"recover {node}" for node, machine in world.machines.items() if not machine.up]
    faults += [str(Drop(envelope.sender, envelope.to, envelope.message)) for envelope in world.network.flight[:1]]
    return dice.choice(faults)


def random_branch(seed: int) -> tuple[Deck, int, Deck]:
    """Leave a story or a free board somewhere, with a few faults. Returns the branch, its start, and the story."""
    dice = random.Random(seed)
    is_free = dice.random() < 0.3
    scenario = (
        free_board(dice.choice(list(free_boards()))) if is_free else load_scenario(dice.choice(list(scenario_files())))
    )
    story = deck_of(scenario.perform())
    kept = dice.randint(0, min(len(story.steps), LONGEST_BEGINNING))
    deck = Deck(story.start, list(story.steps[:kept]), story.telling.up_to(kept))
    first = deck.last
    for pick in leave_story(deck.world(deck.last)):
        deck.extend([deck.world(deck.last).step(pick.choice, pick.at)])
    for _ in range(3):
        for _ in range(dice.randint(0, 3)):
            deck.extend(next_round(deck))
        world = deck.world(deck.last)
        with suppress(Impossible, BadChoice):
            deck.extend([world.step(read_choice(random_fault(world, dice), world, scenario.words))])
    for _ in range(3):
        deck.extend(next_round(deck))
    return deck, first, story


@pytest.mark.soak(in_ci=SEEDS_IN_CI, covering="both languages, with and without details")
@pytest.mark.parametrize("seed", range(BRANCHES))
def test_no_text_covers_anything_in_a_random_branch(seed):
    with speaking("zh" if seed % 4 == 3 else "en"):
        deck, first, story = random_branch(seed)
        details = seed % 3 == 2
        assert faults_in(deck, first, details=details, story=slides_of(story, details=details)[0].frame) == []


def room_taken(slides: list[Slide], size: Size) -> Counter[str]:
    """Which nodes and lanes these pictures have, and the greatest height of each kind of text in them."""
    most: Counter[str] = Counter()
    for slide in slides:
        reading = Reading(svg(slide, size))
        most |= Counter(key for key in reading.parts if key.startswith(("node ", "lane ")))
        for key, texts in groupby(reading.texts, key=lambda text: text.part):
            boxes = [text.box for text in texts]
            if key.startswith(("words ", "cell ", "header", "bubble", "verdict ")):
                kind = "cell" if key.startswith("cell ") else key
                height = max(box.bottom for box in boxes) - min(box.top for box in boxes)
                most[kind] = max(most[kind], round(height))
    return most


@pytest.mark.soak(in_ci=SEEDS_IN_CI, covering="branches of stories and of free boards")
@pytest.mark.parametrize("seed", range(BRANCHES))
def test_a_random_branch_keeps_the_seats_of_its_story_unless_it_needs_more_room(seed):
    deck, first, story = random_branch(seed)
    told = slides_of(story)
    branch = slides_of(deck, first, story=told[0].frame)
    for size in (WIDE, NARROW):
        if jumps := jumps_in(told + branch, size):
            assert room_taken(branch, size) - room_taken(told, size), jumps


@pytest.mark.parametrize("story", ["raft/normal", "zab/new-leader", "paxos/value-adopted", "two-phase-commit/commits"])
def test_the_page_gets_the_seats_of_the_story_with_any_few_rounds_of_a_live_run(story):
    live = LiveStory(story)
    live.follow({}, lambda *_: None)
    run = live.runs[0]
    for at, told in enumerate(slides_of(deck_of(live.story))):
        (alone,) = live._part_for_page(run, {"round": at}, rounds_around=0)["deck"]["rounds"]
        for name, size in (("wide", WIDE), ("narrow", NARROW)):
            assert set(SEAT.findall(alone[name])) <= set(SEAT.findall(svg(told, size)))


def test_lines_keep_clear_of_the_nodes_on_a_ring():
    deck, first, _ = random_branch(72)
    assert faults_in(deck, first) == []


def test_an_export_leads_from_steps_to_rounds_and_back():
    performance = load_scenario("paxos/value-adopted").perform()
    deck = deck_of(performance)
    whole = export_deck(deck)
    assert len(whole["round_of"]) == len(performance.trace) + 1
    assert all(whole["rounds"][at]["cursor"] >= step for step, at in enumerate(whole["round_of"]))
    asked = {one["cursor"]: one["question"]["question"] for one in whole["rounds"] if one["question"]}
    assert asked == {after: poll.question for after, poll in performance.polls.items()}
    assert [one["sentence"] for one in export_deck(deck, 5)["rounds"]] == [
        one["sentence"] for one in whole["rounds"][5:]
    ]


def test_an_export_has_the_pictures_with_details():
    deck = deck_of(load_scenario("raft/normal").perform())
    last = export_deck(deck)["rounds"][-1]
    legend = {chip.text for chip in deck.scene(deck.last, details=True).board.legend}
    assert legend
    assert legend <= set(Reading(last["details"]["wide"]).words)
    alone = Reading(svg(deck.slide(deck.last)))
    assert legend & set(alone.words) == {"known to be committed"}, "no other look is in sight"
