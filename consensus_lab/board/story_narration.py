"""What a story adds to its steps, and how much of that still holds when a run leaves the story's script."""

from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from consensus_lab.board import scenes
from consensus_lab.board.branch_rounds import is_injected
from consensus_lab.board.following import Following, LeftOut, StorySegment, not_among
from consensus_lab.board.style import style_of
from consensus_lab.kernel import Address, View
from consensus_lab.language.bad_input import BadInput
from consensus_lab.presentation.facts import Event
from consensus_lab.presentation.picture import Board, Thought
from consensus_lab.scenarios.free.typed import picker_after
from consensus_lab.scenarios.narration import AS_A_BRANCH, Fold, Poll
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.sim import Partition, Submit, World, WorldStep
from consensus_lab.sim.moves import StartHeartbeats
from consensus_lab.sim.pickers import Picker
from consensus_lab.user_code.user_files import suggest


class StoryNarration(NamedTuple):
    """What the author of a story adds to its steps: captions, questions for the audience (polls), and folds.

    A fold says how steps are grouped into slides. Captions, polls and folds are keyed by the number of steps before
    them.
    """

    title: str = ""
    captions: Mapping[int, list[str]] = {}
    polls: Mapping[int, Poll] = {}
    folds: Mapping[int, Fold] = {}
    board: str = ""  # the name of one of the protocol's boards; the first by default
    highlighted: int | None = None  # the number of steps up to the picture that the author has chosen for print
    boards: Mapping[str, Callable[[View], Board]] = {}  # if given, these replace the protocol's boards
    sound: Sequence[WorldStep] = ()  # the story's steps before its first violation; we need not check them again
    picker: Picker | None = None  # its seed, latencies and clocks also apply after the viewer leaves the script
    splits: Sequence[scenes.Split] = ()  # the partitions of real servers; the list grows while they run
    say: Callable[[Event], str | None] | None = None  # if given, this replaces the protocol's `say`
    # The topics that the story introduces, by the number of steps up to the first picture that shows them. If there are
    # none, the pictures show what those of a free board do.
    topics: Mapping[int, frozenset[str]] = {}
    variant: str = ""  # if given, this replaces what the protocol's descriptor says about the cast's variant
    goals: Sequence[tuple[Address, str]] = ()  # some nodes, each with what it is trying to achieve
    own_steps_from: int | None = None  # the number of steps before the viewer's own; None if the viewer has taken none
    branches_add_topics: bool = True  # whether a branch also shows the topics that change in it
    is_live: bool = False  # whether real servers are still adding steps
    is_checked: Callable[[], bool] | None = None  # whether their follower has checked all steps, and found no violation
    asides: tuple[type, ...] = ()  # the classes of messages that give way to all others in their round
    hidden_topics: Mapping[int, frozenset[str]] = {}  # those that the story puts away again, keyed like `topics`
    thoughts: Mapping[int, Thought] = {}  # those that the author states, by the number of steps before them
    step_count: int = 0  # the length of the story's own run
    shows_harm: bool = False  # whether that run violates an invariant
    is_replay: bool = False  # whether other rules have left the script, so that no viewer chooses the later steps
    # Computes the story's rounds in the form in which a branch repeats them. Without it, a branch follows no story.
    stretches: Callable[[], Sequence[StorySegment]] | None = None
    recast_at: int | None = None  # the number of steps before an experiment that has changed the cast, if one has
    # Whether a branch is a lecture's prepared what-if. The class will see the rest of the story afterward, so the
    # branch's captions don't name the story's later events.
    is_prepared: bool = False

    def up_to(self, shared: int | None, left: int | None = None) -> StoryNarration:
        """The part of the narration that still applies if the viewer leaves the story after its first `shared` steps.

        If `shared` is None, the viewer has not left the story. After those steps, the new run may first repeat a few
        later steps of the story (see `Deck.path_to`). `left` is then the number of steps before the viewer's own.

        Every run that leaves its script comes through here, so this is the place to drop anything that an author says.
        """
        if shared is None:
            return self
        captions = {cursor: lines for cursor, lines in self.captions.items() if cursor <= shared}
        polls = {cursor: poll for cursor, poll in self.polls.items() if cursor < shared}
        thoughts = {cursor: thought for cursor, thought in self.thoughts.items() if cursor <= shared}
        folds = self._folds_before(shared)
        folds[shared] = Fold()  # this ends any fold of the story
        first_own_step = max(shared, left or 0)
        folds[first_own_step] = Fold(detail=AS_A_BRANCH)  # the viewer's own steps are grouped as on any branch
        # The later entries stay without their topics, because a story with no entry at all would show every topic.
        topics = {cursor: names if cursor <= shared else frozenset() for cursor, names in self.topics.items()}
        shortened = self._replace(captions=captions, polls=polls, thoughts=thoughts, folds=folds, topics=topics)
        return shortened._replace(highlighted=None, splits=(), own_steps_from=first_own_step, is_checked=None)

    def for_other_rules(self, shared: int, title: str) -> StoryNarration:
        """The part that applies to a replay on other rules, whose first `shared` steps have the story's effects.

        Only the finished folds keep their words, which say what has happened. All else that the author says may be
        about the story's own rule, and so could be false even during those steps.
        """
        kept = self.up_to(shared)
        # A caption or a question also ends the fold before it, which must not swallow the later steps.
        ends = {
            self._end_of_fold(start): Fold(detail=fold.detail) for start, fold in kept.folds.items() if fold.sentence
        }
        silent = kept._replace(title=title, captions={}, polls={}, thoughts={}, variant="", shows_harm=False)
        silent = silent.not_followed()
        return silent._replace(folds={**ends, **kept.folds}, sound=(), topics=self.topics, is_replay=True)

    def not_followed(self) -> StoryNarration:
        """The same narration for a branch on which the picker chooses every step."""
        return self._replace(stretches=None)

    def in_other_cast(self, recast_at: int) -> StoryNarration:
        """The same narration for a branch whose cast has changed after so many steps, which ends the story."""
        return self._replace(recast_at=recast_at if self.recast_at is None else min(self.recast_at, recast_at))

    def left_out_in_other_cast(self, steps: Sequence[WorldStep], world: World) -> LeftOut:
        """The story's events that are not among these steps, which lead to `world`, and that its cast does not make."""
        story_steps = [each for stretch in self.stretches() for each in stretch.steps] if self.stretches else []
        events = [each for each in story_steps if is_injected(each.before, each.step.choice)]
        events = [each for each in events if not isinstance(each.step.choice, StartHeartbeats)]
        choices = [step.choice for step in steps] + [Submit(*request) for request in world.requests]
        # The partitions so far have been extended to the new nodes, so only their number says which ones they are.
        partitions = [each.step.choice for each in events if isinstance(each.step.choice, Partition)]
        partition_count = sum(isinstance(choice, Partition) for choice in choices)
        choices = [choice for choice in choices if not isinstance(choice, Partition)]
        choices += partitions[:partition_count]
        return LeftOut(tuple(not_among(events, choices)))

    def following(self, start: World, steps: Sequence[WorldStep]) -> Following | None:
        """What a branch with these steps has left to repeat. None if it has no story to follow."""
        if self.stretches is None or self.recast_at is not None:
            return None
        fork = len(steps) if self.own_steps_from is None else self.own_steps_from
        following = Following.at_fork(self.stretches(), start, steps[:fork])
        for passage in following.passages_of(steps[fork:]):
            following = passage.then
        return following

    def detail_at(self, cursor: int) -> str:
        """The level of detail with which the author shows the step after this cursor."""
        start = max((start for start in self.folds if start <= cursor), default=0)
        return self.folds.get(start, Fold()).detail

    def folds_with_ends(self) -> dict[int, Fold]:
        """The folds, with one more for each round that only a question or the highlight ends.

        A branch or a saved file may lack those two, and must still have the story's rounds.
        """
        folds = dict(self.folds)
        for cursor in (*self.polls, self.highlighted):
            if cursor and cursor not in self.captions:
                folds.setdefault(cursor, Fold(detail=self.detail_at(cursor)))
        return folds

    def _folds_before(self, shared: int) -> dict[int, Fold]:
        """The folds within the first `shared` steps. One that is cut short loses its sentence."""
        folds = {}
        for start, fold in self.folds_with_ends().items():
            if start < shared:
                is_finished = self._end_of_fold(start) <= shared
                folds[start] = fold if is_finished else Fold(detail=fold.detail)
        return folds

    def _end_of_fold(self, start: int) -> int:
        boundaries = (*self.folds, *self.captions, *self.polls, self.highlighted or 0)
        return min((cursor for cursor in boundaries if cursor > start), default=self.step_count)


def written_narration(performance: Performance) -> StoryNarration:
    """A story's narration without its `stretches`, which need a deck. Raises BadInput for an unknown board."""
    story = performance.scenario
    boards = style_of(story.cast).boards
    if story.board and story.board not in boards:
        raise BadInput(f"{story.cast.protocol} has no board {story.board!r}; {suggest(story.board, tuple(boards))}")
    return StoryNarration(
        title=story.title,
        captions=performance.captions,
        polls=performance.polls,
        folds=performance.folds,
        board=story.board,
        highlighted=performance.highlighted,
        sound=performance.sound_steps,
        picker=picker_after(performance),
        topics=performance.topics,
        hidden_topics=performance.hidden_topics,
        variant=story.variant,
        goals=story.goals,
        thoughts=performance.thoughts,
        step_count=len(performance.trace),
        shows_harm=bool(performance.violations),
    )
