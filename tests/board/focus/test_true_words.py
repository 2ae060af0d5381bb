"""An author's words hold only for the script, and a computed reason only for a step that bears it out."""

import copy
from dataclasses import replace

import pytest

from consensus_lab.board.deck import Deck, StoryNarration, deck_of, story_narration_of
from consensus_lab.board.slide import is_at_stake
from consensus_lab.board.svg.footer import variant_in_words
from consensus_lab.board.terminal.shapes import inline
from consensus_lab.board.tour import tour_scenario
from consensus_lab.course.steps.rerun import rerun
from consensus_lab.language import sentences
from consensus_lab.language.catalogue import speaking
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.presentation.picture import Chip
from consensus_lab.protocols.clocks.replica import OrderedReplica
from consensus_lab.protocols.three_phase_commit.participant import Participant
from consensus_lab.protocols.three_phase_commit.teaching import wrong_variants as wrong
from consensus_lab.protocols.two_phase_commit.messages import Commit
from consensus_lab.protocols.two_phase_commit.variants import PresumedAbortCoordinator
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.scenarios.narration import Fold
from consensus_lab.scenarios.saved_scenario import scenario_text
from consensus_lab.scenarios.scenario import from_text, load_scenario
from consensus_lab.scenarios.script import ScriptError

SCRIPT = """\
submit coordinator Begin
fold Both are asked.
deliver coordinator -> p1 VoteRequest
deliver coordinator -> p2 VoteRequest
think p2: Me, too: why not?
> Both will vote yes.
crash p1
"""
THOUGHT = "Me, too: why not?"


def played(script=SCRIPT):
    return from_text(f"title: Votes\nprotocol: two-phase-commit\n\n{script}", "votes.txt").perform()


def scenes_of(deck, details=False):
    return [deck.scene(at, details) for at in range(deck.last + 1)]


def words_in(deck):
    bubbles = {scene.bubble.text for scene in scenes_of(deck) if scene.bubble}
    return bubbles | {deck.sentence(at) for at in range(deck.last + 1)}


def with_classes(cast, class_for):
    """A cast whose processes have the same state, but other classes."""
    classes = {type(process): class_for(type(process)) for process in cast.processes.values()}
    processes = {node: copy.copy(process) for node, process in cast.processes.items()}
    for process in processes.values():
        process.__class__ = classes[type(process)]
    return replace(cast, processes=processes)


def empty_subclass(cls):
    # A process that declares no role is labeled with the name of its class, on purpose.
    return type("Mine" if cls.role else cls.__name__, (cls,), {"__slots__": ()})


def in_single_steps(start, steps):
    return Deck(start, steps, StoryNarration(folds={0: Fold(detail="steps")}))


def deck_on(story, rule):
    """The story's run on another rule, without the author's words."""
    run = rerun(story, with_classes(story.scenario.cast, lambda cls: rule if issubclass(rule, cls) else cls))
    return in_single_steps(run.start, run.steps)


# -- what an author says -----------------------------------------------------------------------------------------------


@pytest.mark.parametrize("line", ["think p2: ", "Think  p2："])
def test_a_stated_thought_is_the_bubble_of_one_round(line):
    bubbles = [scene.bubble for scene in scenes_of(deck_of(played(SCRIPT.replace("think p2: ", line))))]
    thoughts = [(at, *bubble[:2]) for at, bubble in enumerate(bubbles) if bubble and bubble.is_thought]
    assert thoughts == [(2, "p2", THOUGHT)]


def test_a_mistake_in_a_thought_is_reported_with_its_line():
    with pytest.raises(ScriptError, match=r"line 4.*think NODE: THOUGHT"):
        played("think p1")
    assert "line 4: think knows no node 'p9'" in played("think p9: Hm.").failure
    assert "line 5: p1 cannot think" in played("crash p1\nthink p1: Hm.").failure


def test_a_saved_run_keeps_its_thoughts():
    story = played()
    text = scenario_text("Saved", story.start, story.trace, thoughts=story.thoughts)
    assert from_text(text, "saved.txt").perform().thoughts == story.thoughts


@pytest.mark.parametrize(("shared", "kept"), [(2, set()), (3, {"Both are asked.", THOUGHT})])
def test_a_branch_keeps_only_the_words_about_steps_that_it_shares(shared, kept):
    story = played()
    branch = Deck(story.start, story.trace, story_narration_of(story).up_to(shared))
    assert words_in(branch) & {"Both are asked.", THOUGHT} == kept


def test_a_replay_drops_thoughts_and_ends_each_fold_where_the_story_does():
    story = played()
    replay = Deck(story.start, story.trace, story_narration_of(story).for_other_rules(len(story.trace), "Mine"))
    assert THOUGHT not in words_in(replay)
    assert (replay.sentence(2), replay.cursor_of(2)) == ("Both are asked.", 3)


# -- what the board computes -------------------------------------------------------------------------------------------

ONCE_WORDED_BY_CLASS = [
    "clocks/by-stamp",
    "two-phase-commit/presumed-abort",
    "two-phase-commit/presumed-commit",
    "two-phase-commit/says-yes-before-it-writes",
    "three-phase-commit/coordinator-crashes-prepared",
    "three-phase-commit/backup-finishes",
    "three-phase-commit/quorum-blocks",
    "election/largest-id-wins",
    "zab/acknowledged-anew",
    "zab/new-leader",
    "replicated-commit/coordinator-crashes",
]


@pytest.mark.soak(in_ci=ONCE_WORDED_BY_CLASS, covering="each board that used to look at classes")
@pytest.mark.parametrize("name", list(scenario_files()))
def test_an_empty_subclass_changes_no_word(name):
    story = load_scenario(name)
    cast = with_classes(story.cast, empty_subclass)
    library, own = deck_of(story.perform()), deck_of(replace(story, cast=cast).perform())
    assert words_in(own) == words_in(library)
    for details in (False, True):
        assert scenes_of(own, details) == scenes_of(library, details)


class RunsAtOnce(OrderedReplica):
    def run_in_order(self, ctx):
        for stamped in self.waiting():
            self.run(stamped, ctx)


class PresumesCommit(PresumedAbortCoordinator):
    presumes = Commit


class SkipsEpochs(Peer):
    def next_epoch(self, accepted):
        return max(self.epoch, accepted + 2)


@pytest.mark.parametrize(
    ("name", "rule", "reason"),
    [
        ("three-phase-commit/coordinator-crashes-undecided", wrong.CommitsUncertain, "Silence"),
        ("three-phase-commit/coordinator-crashes-undecided", wrong.WaitsUncertain, "Silence"),
        ("three-phase-commit/coordinator-crashes-undecided", wrong.AbortsAndWritesNothing, "Silence"),
        ("three-phase-commit/coordinator-crashes-prepared", wrong.AbortsPrepared, "Silence"),
        ("three-phase-commit/backup-finishes", wrong.CommitsAfterOneRound, "We know"),
        ("three-phase-commit/backup-finishes", wrong.AbortsWhenAnyoneIsUncertain, ("We know", "Nobody in reach")),
        ("three-phase-commit/quorum-partition", wrong.AbortsWithoutPreAbort, "Enough of us"),
        ("two-phase-commit/presumed-abort", PresumesCommit, "I have no record of this"),
        ("clocks/by-stamp", RunsAtOnce, ("r1 and r3 can send", "r2 and r3 can send", "r1 and r2 can send")),
        ("zab/accepted-is-not-entered", SkipsEpochs, "The highest epoch"),
    ],
)
def test_a_wrong_rule_does_not_get_the_reason_of_the_right_one(name, rule, reason):
    story = load_scenario(name).perform()
    assert any(words.startswith(reason) for words in words_in(in_single_steps(story.start, story.trace)))
    assert not any(words.startswith(reason) for words in words_in(deck_on(story, rule)))


class Fails(Participant):
    def abort_alone(self, overdue, ctx):
        print("Here I am.")
        raise ValueError


@pytest.mark.parametrize(
    ("rule", "plans"),
    [(Participant, {"aborts"}), (wrong.CommitsUncertain, {"commits"}), (wrong.WaitsUncertain, set()), (Fails, set())],
)
def test_the_board_predicts_what_this_very_rule_does_on_a_timeout(rule, plans, capsys):
    deck = deck_on(load_scenario("three-phase-commit/coordinator-crashes-undecided").perform(), rule)
    capsys.readouterr()
    scenes = scenes_of(deck, details=True)
    facts = [fact for scene in scenes for card in scene.cards for fact in card.standing.facts]
    assert {fact.text for fact in facts if fact.label == "on timeout:"} == plans
    assert all(scene.board.phases for scene in scenes)
    assert not capsys.readouterr().out


# -- adjustments and warnings ------------------------------------------------------------------------------------------


def test_a_replay_is_calmed_like_a_story_but_a_viewer_sees_all_that_is_in_flight():
    story = played("submit coordinator Begin\ncrash p1")
    narration = story_narration_of(story)

    def last_arrows(telling):
        return scenes_of(Deck(story.start, story.trace, telling))[-1].arrows

    assert last_arrows(narration.for_other_rules(0, "Mine")) == last_arrows(narration)
    assert len(last_arrows(narration.up_to(0))) > len(last_arrows(narration))


@pytest.mark.parametrize(("text", "expected"), [("lacks 2.1", True), ("red", False)])
def test_the_value_red_is_not_at_stake_for_being_unwritten(text, expected):
    chip = Chip(text, "red", "dashed")
    assert is_at_stake(chip) == expected
    assert any(span.filled for span in inline(chip)) == expected


@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize(
    ("name", "warns"),
    [
        ("tour", False),
        ("two-phase-commit/presumed-abort", False),
        ("three-phase-commit/waits-in-doubt", True),  # It is called broken, but violates no invariant.
        ("three-phase-commit/crash-while-telling", True),  # It is called simplified, but violates one.
    ],
)
def test_only_a_harmful_variant_gets_a_warning_sign(name, warns, language):
    story = tour_scenario() if name == "tour" else load_scenario(name)
    with speaking(language):
        scene = deck_of(story.perform()).scene(0)
        assert sentences.language() == language
    assert scene.variant
    assert variant_in_words(scene).startswith("⚠") == warns
