"""Estimates how long it takes to give a lecture in English, without any what-if or question from a student.

The rates are a rule of thumb, not measurements. `python -m tests.board.lectures.pace` prints the estimate for each
lecture.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass

from consensus_lab.board.lectures import lecture_files
from consensus_lab.board.lectures.reading import Segment, load_lecture
from consensus_lab.board.lectures.runs import SlideRun, questions, request_of, runs_of
from consensus_lab.board.rules_card import plain
from consensus_lab.course.turns.slides import TurnSlide, turns_in
from consensus_lab.tui.board.lecture_pages import pages_of

WORDS_PER_MINUTE = 130
SECONDS_PER_SCREEN = 10
SECONDS_PER_POLL = 60
SECONDS_PER_QUESTION = 30
REAL_SERVERS = "consensus-lab zk show"
TASK_FOR_THE_CLASS = re.compile(r"\bask\b|\b(?:let|have|give) (?:the class|students|pairs)\b", re.IGNORECASE)
"""The words with which a note tells the speaker to put a question to the class, or to give it a task."""


@dataclass
class Pace:
    """The things that take time on one slide."""

    screens: int  # as many as there are clicks in a terminal of 80x24
    words: int  # on those screens and in the notes
    polls: int
    questions: int  # in the notes
    minutes_on_servers: int = 0  # of a demonstration that the slide announces, as planned

    @property
    def minutes(self) -> float:
        seconds = self.screens * SECONDS_PER_SCREEN
        seconds += self.polls * SECONDS_PER_POLL
        seconds += self.questions * SECONDS_PER_QUESTION
        return self.words / WORDS_PER_MINUTE + seconds / 60 + self.minutes_on_servers


def screens_of(slide: Segment, runs: Sequence[SlideRun]) -> list[str]:
    """The text that each click brings, except for the polls. The labels inside a picture don't count as text."""
    request = request_of(slide)
    if request:
        return [request.told(step)[1] for step in range(len(request.steps))]
    pages = pages_of(slide, 80, 23)
    if pages:
        return [page.plain() for page in pages]
    if slide.kind == "beside":  # Two runs side by side have no narration.
        return [""] * max(len(run.rounds) for run in runs)
    if runs:
        (run,) = runs
        return [f"{run.deck.sentence(at)} {run.deck.narration(at)}" for at in run.rounds]
    if slide.poll:  # The heading is the question, which is counted with the polls. The lines come with the answer.
        return [" ".join(slide.lines)]
    return [" ".join([slide.heading, *map(plain, slide.lines)])]


def screens_of_turn(turn: TurnSlide) -> list[str]:
    """The texts after the vote, if the teacher plays the longest run of a wrong move and then shows the answer."""
    wrong_moves = [move for move in range(len(turn.outcomes)) if move != turn.poll.right]
    move = max(wrong_moves, key=lambda move: len(turn.rounds(move)))
    outcome = turn.outcomes[move]
    rounds = [f"{outcome.deck.sentence(at)} {outcome.deck.narration(at)}" for at in turn.rounds(move)]
    return [*rounds, f"{outcome.verdict} {outcome.why}", turn.answer]


def pace_of(slide: Segment, runs: Sequence[SlideRun], turn: TurnSlide | None = None) -> Pace:
    polls = [slide.poll] if slide.poll else list(questions(slide, runs).values())
    screens = screens_of_turn(turn) if turn else screens_of(slide, runs)
    screens += [" ".join([poll.question, *poll.answers]) for poll in polls]
    words = [word for word in " ".join([*screens, *slide.notes]).split() if re.search(r"\w", word)]
    tasks = TASK_FOR_THE_CLASS.findall(" ".join(slide.notes))
    if any(line.startswith(REAL_SERVERS) for line in slide.lines):  # Its notes are instructions, and aren't spoken.
        return Pace(screens=0, words=0, polls=0, questions=0, minutes_on_servers=slide.minutes)
    return Pace(screens=len(screens), words=len(words), polls=len(polls), questions=len(tasks))


def paces_of(name: str) -> list[Pace]:
    """The estimate for each slide of a lecture."""
    lecture = load_lecture(name)
    runs = runs_of(lecture)
    turns = turns_in(lecture)
    return [pace_of(slide, runs[place], turns.get(place)) for place, slide in enumerate(lecture.parts)]


if __name__ == "__main__":
    for name in lecture_files():
        print(f"{name}: {sum(pace.minutes for pace in paces_of(name)):.0f} minutes")
