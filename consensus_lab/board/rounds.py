"""Sorts the steps of a run into rounds. No protocol is named here.

A round is what one slide shows, such as "all acceptors receive Prepare". Grouping neighboring steps is not enough,
because a run interleaves its rounds:

    step 0   a1 receives Prepare          round 1 (Prepare)
    step 1   a1 syncs its disk            round 1, but hidden
    step 2   p1 receives a1's Promise     round 2 (Promise)
    step 3   a2 receives Prepare          round 1 again

So a step may move to an earlier round, as long as it stays behind the step that caused it and behind the last step of
its own node. Then every node takes the same steps in the same order, and each round ends in a state that the protocol
can reach.

1. A delivery joins the first round of its kind that it may join. A protocol's `phase` gives several kinds one name.
2. The messages that one step sent to one node arrive in the same round. A sync, and a message that `phase` calls
   quiet, is hidden in the first round that it may join.
3. No step moves across a fault, a timeout or a request. A lost message joins the fault or the timeout before it.
4. Late copies of messages that were shown already share one round. If they change nothing, they are hidden.
5. Narration and questions close all rounds, so the words are never ahead of the picture or behind it. So does a fold,
   with which a story's author asks for fewer or more rounds than usual.
6. On a live board, a copy of the message that made its receiver decide never joins the round of that decision. A leader
   would otherwise seem to have waited for an acknowledgment that arrived after its commit.

A viewer may leave the story's script and take other steps. On such a branch, `branch_rounds` makes the rounds instead.
"""

from collections.abc import Callable
from typing import NamedTuple

from consensus_lab.board.branch_rounds import LONGEST, BranchRound, Leftovers, Phase
from consensus_lab.kernel import Address, Decide
from consensus_lab.narrator.events import content_of
from consensus_lab.narrator.rounds import Opener, Round
from consensus_lab.presentation.picture import QUIET
from consensus_lab.scenarios.narration import AS_A_BRANCH, Fold
from consensus_lab.sim import Choice, Deliver, Drop, Fire, Submit, Sync, World, WorldStep
from consensus_lab.sim.moves import StartHeartbeats
from consensus_lab.sim.network import Link

LATE = "late messages"
"""The kind of the round that collects late copies of messages."""


class _Origin(NamedTuple):
    """The round and the step in which a message was sent."""

    round: int
    step: int


_UNKNOWN_ORIGIN = _Origin(round=0, step=-1)
"""The origin of a message that no sorted step has sent, such as one that was in flight at the start."""


class _Placement(NamedTuple):
    """The round to which a step belongs, and whether that round's caption and arrows show the step."""

    round: int
    shown: bool


class Sorter:
    """Takes the steps of a run one by one, and puts each into a round. `rounds[0]` is the start, and has no steps."""

    def __init__(
        self, phase: Phase, *, is_live: bool = False, lingering: Callable[[World], frozenset[str]] | None = None
    ) -> None:
        """`lingering` names the classes of old messages that a story hides. Without it, a branch has no leftovers."""
        self._lingering = lingering
        self.rounds = [Round(kind="start", opener="fault")]
        self.branch_round = BranchRound(phase=phase)  # the current round once the viewer has left the script
        self._phase = phase
        self._fold = Fold()  # how the story's author wants the present steps to be grouped
        self._first_open_round = 1  # the first round that can still get steps; the earlier ones are closed
        self._steps_since_cut = 0
        self._is_one_round = False
        self._last_round_of: dict[Address | None, int] = {}  # the round of each node's last step
        self._origins: dict[int, _Origin] = {}  # of the envelopes in flight, by their serial numbers
        self._last_sending_step: dict[Link, int] = {}  # the step that sent the message that a link delivered last
        self._links_by_message: dict[int, set[Link]] = {}  # the links that have carried a message, by its hash
        self._is_live = is_live
        # On a live board, the messages that have made each node decide in each open round.
        self._deciding_messages: dict[tuple[Address, int], list[object]] = {}

    def cut(self, fold: Fold | None = None, *, is_one_round: bool = False) -> None:
        """Close all rounds so far, so that later steps go into new ones.

        `fold` is the author's instruction for those steps: merge them into one round with one sentence, or show more
        detail. With `is_one_round` they stay together, as those of a round that a branch repeats from its story.
        """
        self._is_one_round = is_one_round
        self._first_open_round = len(self.rounds)
        self._steps_since_cut = 0
        self._deciding_messages.clear()
        self.branch_round = self.branch_round.following()  # a new, empty one
        if fold is None:
            # A fold's sentence covers a single round, but its level of detail lasts until the next fold.
            fold = Fold(detail=self._fold.detail)
        self._fold = fold

    def add(self, number: int, before: World, step: WorldStep) -> None:
        """Put the next step of the run into a round. `before` is the world in which the step was taken."""
        if isinstance(step.choice, StartHeartbeats):  # the viewer leaves the story's script here
            self.cut(self._fold._replace(detail=AS_A_BRANCH))
        has_left_script = self._fold == Fold(detail=AS_A_BRANCH)
        if has_left_script:
            self._add_on_branch(number, before, step)
            return

        # A round has at most LONGEST steps, and only one if the author has asked to show single steps.
        needs_new_round = self._steps_since_cut >= LONGEST or self._fold.detail == "steps"
        if needs_new_round and not self._fold.sentence:
            self.cut()
        self._steps_since_cut += 1

        placement = self._place(before, step)
        round_ = self.rounds[placement.round]
        round_.numbers.append(number)
        if placement.shown:
            round_.shown.append(number)
        # A node's later steps must not be shown before this one. A lost message is exempt, as no node notices it.
        if not isinstance(step.choice, Drop):
            self._last_round_of[step.choice.actor] = placement.round
        if self._is_live and isinstance(step.choice, Deliver) and _decides(step):
            self._deciding_messages.setdefault((step.choice.to, placement.round), []).append(step.choice.message)
        # Remember where each new message was sent. The new ones have the highest serial numbers, and come last.
        for envelope in reversed(step.world.network.flight):
            if envelope.serial <= before.serial:
                break
            self._origins[envelope.serial] = _Origin(placement.round, number)

    def _add_on_branch(self, number: int, before: World, step: WorldStep) -> None:
        """Add a step after the viewer has left the script. We reorder nothing here: it joins the last round or begins a
        new one.
        """
        self.note_leftovers(before)
        while not self.branch_round.add(number, before, step):  # the present round does not take this step
            self.cut()
        is_first_of_round = self.branch_round.numbers == [number]
        if is_first_of_round:
            self.rounds.append(self.branch_round)

    def note_leftovers(self, world: World) -> None:
        """If a branch begins in this world, classify the messages that were sent before the story's last round."""
        if self._lingering is None or isinstance(self.rounds[-1], BranchRound):
            return
        hidden_classes = self._lingering(world)
        lingering = set()
        late_copies = set()
        for envelope in world.network.flight:
            if self._origins.get(envelope.serial, _UNKNOWN_ORIGIN).round == len(self.rounds) - 1:
                continue
            if type(envelope.message).__name__ in hidden_classes:
                lingering.add(envelope.serial)
            links = self._links_that_carried(envelope.message)
            if links and envelope.link not in links:
                late_copies.add(envelope.serial)
        self.branch_round.leftovers = Leftovers(frozenset(lingering), frozenset(late_copies))

    def _links_that_carried(self, message: object) -> set[Link]:
        try:
            message_hash = hash((type(message), message))
        except TypeError:  # a user's message may hold a list
            return set()
        return self._links_by_message.setdefault(message_hash, set())

    def _place(self, before: World, step: WorldStep) -> _Placement:
        """Choose the round for a step, and append that round if it is a new one."""
        choice = step.choice
        # The step must not move into a closed round, or before the last step of its own node.
        earliest_round = max(self._first_open_round, self._last_round_of.get(choice.actor, 0))
        phase = self._phase_of(choice)
        is_hidden = isinstance(choice, Sync) or phase == QUIET

        if self._fold.sentence:  # the story folds all steps up to the next cut into one round
            if self._first_open_round == len(self.rounds):
                self.rounds.append(Round(kind="later", opener="fold", sentence=self._fold.sentence))
            return _Placement(self._first_open_round, shown=not is_hidden)
        if isinstance(choice, Deliver | Drop):
            return self._place_message(choice, before, step, phase, earliest_round)
        if is_hidden:
            return self._hide_in(earliest_round)
        return _Placement(self._round_for_event(choice, phase), shown=True)

    def _phase_of(self, choice: Choice) -> str:
        """The phase to which the protocol assigns the message, timer or request of a choice. Empty if there is none."""
        content = content_of(choice)
        if content is None:
            return ""
        phase = self._phase(content) or ""
        if not self._fold.detail:
            return phase
        # The author wants more rounds than usual, so we ignore the phases. But at the level "phases", messages that the
        # protocol calls quiet, such as pings, still stay hidden.
        stays_quiet = self._fold.detail == "phases" and phase == QUIET
        return QUIET if stays_quiet else ""

    def _place_message(
        self, choice: Deliver | Drop, before: World, step: WorldStep, phase: str, earliest_round: int
    ) -> _Placement:
        """Choose the round (the slide) in which a message arrives or is lost. It is never before `earliest_round`.

        `phase` is the protocol's name for a group of messages that share a round, or QUIET for one that is not shown.
        """
        origin = self._origins.pop(choice.envelope(before).serial, _UNKNOWN_ORIGIN)
        earliest_round = max(earliest_round, origin.round)  # a message cannot arrive before it is sent
        if choice.message in self._deciding_messages.get((choice.to, earliest_round), ()):
            earliest_round += 1
        wants_more_detail = bool(self._fold.detail)  # the story's author has asked for more rounds than usual
        joins_previous = self._joins_previous_message(choice, origin, earliest_round)
        is_late_copy = self._note_copy(choice) and not phase and not wants_more_detail
        if isinstance(choice, Deliver):
            self._last_sending_step[choice.sender, choice.to] = origin.step

        if phase == QUIET:
            return self._hide_in(earliest_round)
        # Messages that one step has sent to one node share a round, if that round has begun to show something.
        if joins_previous and self.rounds[earliest_round].opener and not wants_more_detail:
            return _Placement(earliest_round, shown=True)

        # Join a round of the same kind. It must come after the round of the sending, unless both are of one phase.
        first_possible_round = earliest_round + 1 if earliest_round == origin.round and not phase else earliest_round
        kind = phase or type(choice.message).__name__
        round_of_kind = self._find_round(kind, first_possible_round, only_of_messages=not phase)
        if round_of_kind is not None:
            return _Placement(round_of_kind, shown=True)

        # A lost message joins a preceding fault or timeout. A late copy, which other links have carried before, is
        # hidden if it changes nothing, and otherwise joins the other late copies. Anything else begins a new round.
        last_round = len(self.rounds) - 1
        is_lost = isinstance(choice, Drop)
        if is_lost and earliest_round <= last_round and self.rounds[last_round].opener in ("fault", "timer"):
            return _Placement(last_round, shown=True)
        has_effect = bool(step.asked or step.refusal or is_lost)  # `asked` are the effects of the rule
        if not has_effect and (is_late_copy or choice.sender == choice.to):
            return self._hide_in(earliest_round)
        if is_late_copy and origin.round < last_round:
            return _Placement(self._round_for_late_copy(first_possible_round), shown=True)
        return _Placement(self._open_round(kind, "message", is_phase=bool(phase)), shown=True)

    def _joins_previous_message(self, choice: Deliver | Drop, origin: _Origin, earliest_round: int) -> bool:
        """Whether this message can join the round of the previous one on its link, because one step has sent both."""
        if origin == _UNKNOWN_ORIGIN:
            return False
        has_same_origin = self._last_sending_step.get((choice.sender, choice.to)) == origin.step
        return has_same_origin and self._last_round_of.get(choice.to, 0) >= earliest_round

    def _note_copy(self, choice: Deliver | Drop) -> bool:
        """Record that the link has carried this message, and return whether the message is a late copy.

        A late copy equals a message that other links have carried before, but this link has not. An example is the
        Prepare that reaches the third acceptor after the first two have got theirs.
        """
        links = self._links_that_carried(choice.message)
        link = (choice.sender, choice.to)
        is_late = bool(links) and link not in links
        links.add(link)
        return is_late

    def _find_round(self, kind: str, first_round: int, *, only_of_messages: bool) -> int | None:
        """The earliest round of this kind, such as "Prepare", from the round `first_round` on. None if there is none.

        With `only_of_messages`, the round must have begun with a message, and not with a timer, a request or a fault.
        """
        for round_number in range(first_round, len(self.rounds)):
            round_ = self.rounds[round_number]
            if round_.kind == kind and (round_.opener == "message" or not only_of_messages):
                return round_number
        return None

    def _round_for_late_copy(self, first_round: int) -> int:
        """The earliest round of late messages from the round `first_round` on. It is opened if there is none yet."""
        late_round = self._find_round(LATE, first_round, only_of_messages=False)
        if late_round is not None:
            return late_round
        return self._open_round(LATE, "message", is_phase=False)

    def _round_for_event(self, choice: Choice, phase: str) -> int:
        """Choose the round for a timeout, a request or a fault. Several of one kind in a row share a round.

        `phase` is the protocol's name for a group of such events, or empty if this one is in no group.
        """
        content = content_of(choice)  # the timer or the request; None for a fault
        if phase:
            kind = phase
        elif content is None:
            kind = choice.verb
        else:
            kind = type(content).__name__
        opener = _opener_of_event(choice)  # "timer", "request" or "fault"

        round_number = len(self.rounds) - 1
        last_round = self.rounds[round_number]
        is_alike = last_round.kind == kind and (bool(phase) or last_round.opener == opener)
        if round_number < self._first_open_round or not is_alike:
            round_number = self._open_round(kind, opener, is_phase=bool(phase))
        self._first_open_round = round_number  # no later step may move across this event
        return round_number

    def _hide_in(self, round_number: int) -> _Placement:
        """Hide a step in this round. If the round does not exist yet, it is appended without a kind."""
        if round_number == len(self.rounds):
            self.rounds.append(Round())
        return _Placement(round_number, shown=False)

    def _open_round(self, kind: str, opener: Opener, *, is_phase: bool) -> int:
        """Begin a new last round, and return its number. An open round with only hidden steps is reused for it."""
        has_shown_steps = bool(self.rounds[-1].opener)  # it is empty while all steps of the round are hidden
        is_closed = len(self.rounds) <= self._first_open_round
        if self._is_one_round and has_shown_steps and not is_closed:
            return len(self.rounds) - 1
        if has_shown_steps or is_closed:
            self.rounds.append(Round())
        round_ = self.rounds[-1]
        round_.kind = kind
        round_.opener = opener
        round_.is_phase = is_phase
        return len(self.rounds) - 1


def _decides(step: WorldStep) -> bool:
    return any(isinstance(effect, Decide) for effect in step.asked)


def _opener_of_event(choice: Choice) -> Opener:
    if isinstance(choice, Fire):
        return "timer"
    if isinstance(choice, Submit):
        return "request"
    return "fault"
