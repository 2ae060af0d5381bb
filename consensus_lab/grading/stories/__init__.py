"""Loads the stories, which are scripted runs, that the lessons' tests play or ask the student to predict.

Each lesson has its stories in a text file of its name, in its subject's folder `teaching/exercises/`. The format is
that of `check.wrong_variants.story_files`. A story with the line ``ask`` is a prediction, which breaks off at that
line. Its header has the texts for the student:

    summary: what happens, but not what comes of it
    question: what is asked, unless the summary ends with it
    choice: A CLAIM | the same in words        once for each way in which the story may end
    hint: what to think about after a wrong guess

How a story really ends is written nowhere: it is found by playing it.
"""

from collections import UserDict
from functools import cached_property
from pathlib import Path

from consensus_lab.check.wrong_variants.story_files import WrittenStory, script_of, stories_in
from consensus_lab.grading.predictions import Story
from consensus_lab.plugins.descriptor import built_in

ASK = "ask"


def _file(lesson: str) -> Path:
    """The file with the stories of a lesson of the course, such as 03_paxos."""
    for subject in built_in().values():
        file = subject.material(f"exercises/{lesson}.txt")  # None if this subject has no such file
        if file:
            return file
    raise FileNotFoundError(f"no subject has the file teaching/exercises/{lesson}.txt")


def lesson_script(lesson: str, title: str) -> str:
    """The script of the story with this title in a lesson's file of stories, with one step on each line."""
    return script_of(_file(lesson), title)


class Predictions(UserDict[str, Story]):
    """The scripted runs (stories) whose outcome a lesson asks the student to predict, by their titles.

    They are read at their first use, because reading them imports whole protocols, and a lesson needs only its own.
    """

    def __init__(self, lesson: str) -> None:
        self._lesson = lesson

    @cached_property
    def data(self) -> dict[str, Story]:  # type: ignore[override]
        """The contents of this dictionary. A story is a prediction if its script has the line ``ask``."""
        stories = stories_in(_file(self._lesson))
        return {title: self._story(title, written) for title, written in stories.items() if ASK in written.lines}

    def _story(self, title: str, written: WrittenStory) -> Story:
        """Make a prediction from a story as it is written in the file."""
        header = written.header
        beginning, ending = lesson_script(self._lesson, title).split(f"\n{ASK}\n")
        claims = []
        choices = []
        for line in header["choice"].splitlines():  # such as "p1 committed | p1 commits"
            claim, in_words = line.split(" | ")
            claims.append(claim)
            choices.append(in_words)
        return Story(
            name=title,
            cast=written.cast,
            beginning=beginning,
            ending=ending,
            claims=tuple(claims),
            told=header["summary"],
            question=header.get("question", ""),
            choices=tuple(choices),
            think=header["hint"],
        )
