"""A turn as a slide of a lecture, for both the terminal and the site.

A clicker has only two keys. So "next" always does what is pointed at, and "previous" moves the pointer up the list of
moves. The class first votes on the question. The pointer then appears at the last move, the teacher moves it to the
favorite and plays that move's run, and after the verdict either picks another move or shows the answer.

Unlike a story, a built-in turn always comes from the installed release, because a lecture names none of its rounds.
"""

from typing import Literal, NamedTuple

from consensus_lab.board.lectures.reading import Lecture, at_line
from consensus_lab.board.rules_card import plain
from consensus_lab.course.turns.files import Turn, load_turn
from consensus_lab.course.turns.moments import moment_of
from consensus_lab.course.turns.outcomes import outcome_of
from consensus_lab.course.turns.viewpoint import slide_of
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.narration import Poll
from consensus_lab.user_code.time_limit import rule_limit

Stage = Literal["question", "pointing", "run", "verdict", "after a run", "answer"]


class Click(NamedTuple):
    """One thing that the slide can show."""

    stage: Stage
    move: int | None = None  # the index of the move that is pointed at or played
    round: int | None = None  # in a run: how many rounds have passed since the one with the move


QUESTION = Click("question")
AFTER_A_RUN = Click("after a run")
ANSWER = Click("answer")


class TurnSlide:
    """A turn with the runs of all its moves. Its texts are plain, and in the reader's language. Raises BadInput."""

    def __init__(self, turn: Turn) -> None:
        moment = moment_of(turn)
        self.picture = slide_of(moment)  # the board as the node knows it
        self.outcomes = [outcome_of(moment, move) for move in turn.moves]
        texts = tuple(plain(translated(move.text)) for move in turn.moves)
        self.poll = Poll(plain(self.picture.sentence), texts, right=turn.moves.index(turn.protocols_move))

        self.clicks = [QUESTION]  # everything that the slide can show; it begins with the first and ends with the last
        for move in range(len(texts)):
            self.clicks.append(Click("pointing", move))
            self.clicks += [Click("run", move, count) for count in range(len(self.rounds(move)))]
            self.clicks.append(Click("verdict", move))
        self.clicks += [AFTER_A_RUN, ANSWER]

    def rounds(self, move: int) -> range:
        """The rounds of a move's deck that the class sees."""
        outcome = self.outcomes[move]
        return range(outcome.first, outcome.deck.last + 1)

    def start_of_run(self, move: int) -> int:
        """The index of the click that shows the first round of a move."""
        return self.clicks.index(Click("run", move, 0))

    def next_click(self, index: int) -> int | None:
        """Where the key "next" leads from the click with this index. None is the next slide."""
        stage = self.clicks[index].stage
        if stage == "question":
            return self._pointing_at(len(self.outcomes) - 1)
        if stage == "verdict":
            return self.clicks.index(AFTER_A_RUN)
        return None if stage == "answer" else index + 1

    def previous_click(self, index: int) -> int | None:
        """Where the key "previous" leads from the click with this index. None is the previous slide."""
        click = self.clicks[index]
        if click.stage == "pointing" and click.move:
            return self._pointing_at(click.move - 1)
        if click.stage == "after a run":
            return self._pointing_at(len(self.outcomes) - 1)
        return None if click.stage == "question" else index - 1

    def _pointing_at(self, move: int) -> int:
        return self.clicks.index(Click("pointing", move))

    def key_hints(self, click: Click) -> tuple[str, str]:
        """What the keys "next" and "previous" do."""
        if click.stage == "question":
            return tr("→ pick a move"), tr("← back")
        if click.stage == "pointing":
            assert click.move is not None
            previous = tr("← point at move {number}", number=click.move) if click.move else tr("← back")
            return tr("→ play move {number}", number=click.move + 1), previous
        if click.stage == "after a run":
            return tr("→ show the answer"), tr("← pick another move")
        if click.stage == "verdict":
            return tr("→ back to the moves"), tr("← back")
        return tr("→ next"), tr("← back")

    def title(self, click: Click) -> str:
        """Who the class is, or else the move whose run is in sight."""
        if click.move is None or click.stage == "pointing":
            return self.picture.title
        return f"{click.move + 1}. {self.poll.answers[click.move]}"

    @property
    def answer(self) -> str:
        """Names the protocol's move, and explains it."""
        sentence = tr("The protocol makes move {number}.", number=self.poll.right + 1)
        return f"{sentence} {plain(self.outcomes[self.poll.right].why)}".strip()


def turns_in(lecture: Lecture) -> dict[int, TurnSlide]:
    """Play the turns of a lecture, and return them by the indexes of their slides. Raises BadInput.

    The lecture's file only names a turn. So this also gives each of those slides its heading, its poll and a line on
    each move, from which the teacher's notes are made.
    """
    turns = {}
    for place, part in enumerate(lecture.parts):
        if part.kind != "turn":
            continue
        (name,) = part.subject
        is_file = name.lower().endswith(".toml")
        with at_line(lecture.path, part.line), rule_limit():
            turn = TurnSlide(load_turn(str(lecture.path.parent / name) if is_file else name))
        part.heading = tr("{title}: {question}", title=turn.picture.title, question=turn.poll.question)
        part.poll = turn.poll
        part.lines = []
        for number, outcome in enumerate(turn.outcomes, 1):
            label = tr("Move {number}:", number=number)
            part.lines.append(f"{label} {outcome.verdict} {plain(outcome.why)}".strip())
        turns[place] = turn
    return turns
