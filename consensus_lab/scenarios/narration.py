"""What a story says besides its steps: questions for the audience, and how its rounds are told.

A question is asked before a step: ``ask What will a2 answer? | Promise | *nothing | Nack``. The right answer has a
star. The stepping screen counts the votes; `consensus-lab run` passes over a question.
"""

import re
from dataclasses import dataclass
from typing import NamedTuple

FORM = "ask QUESTION | ANSWER | *RIGHT ANSWER ..."
MOST_ANSWERS = 9
"""The audience's votes are entered with one digit key for each answer."""


class BadPoll(ValueError):
    """The text is no question with its answers."""


@dataclass(frozen=True)
class Poll:
    """A multiple-choice question for the audience."""

    question: str
    answers: tuple[str, ...]
    right: int  # the index of the right answer
    # The messages in flight that it is about, and that its picture must show: sender, receiver and name of the class.
    drawn: tuple[tuple[str, str, str], ...] = ()

    def as_data(self) -> dict[str, object]:
        """What a page needs in order to ask the question."""
        return {"question": self.question, "answers": self.answers, "right": self.right}


def read_poll(text: str) -> Poll:
    """Read what follows ``ask``. Raises BadPoll."""
    question, *marked_answers = [part.strip() for part in text.split("|")]
    starred = [index for index, answer in enumerate(marked_answers) if answer.startswith("*")]
    answers = tuple(answer.removeprefix("*").strip() for answer in marked_answers)
    has_empty_part = not question or not all(answers)
    if has_empty_part or not 2 <= len(answers) <= MOST_ANSWERS or len(starred) != 1:
        raise BadPoll(f"a question needs 2 to {MOST_ANSWERS} answers, one of them marked with a star: '{FORM}'")
    return Poll(question, answers, right=starred[0])


# -- folds -------------------------------------------------------------------------------------------------------------
# A round is the group of steps that one slide shows. A story can *fold* many steps into one round with one sentence,
# or *unfold* them into more rounds than usual.

AS_A_BRANCH = "waves"  # the word in a story that asks for the rounds of a branch, where the viewer has taken over
DETAILS = ("phases", "all", "steps", AS_A_BRANCH)
"""The levels of detail that `unfold` takes.

With "phases", each kind of message in a phase gets a round of its own. With "all", so do the messages that are usually
hidden, such as pings. With "steps", every single step does. With AS_A_BRANCH, the steps are grouped in the order in
which they happen, as they are after a viewer has left the script.
"""

NO_MESSAGE = "nothing"
"""The word with which a story says that a fold draws no message."""

DRAWN = re.compile(r"(?P<kind>\w+)(?: from (?P<sender>\S+))?(?: to (?P<to>\S+))?")
"""What follows ``draw``. Only after a question may it name a sender or a receiver."""

FORMS = {
    "fold": "fold SENTENCE",
    "draw": f"draw MESSAGE | {NO_MESSAGE}",
    "unfold": f"unfold [{' | '.join(DETAILS)}]",
    "rounds": "rounds",
    "highlight": "highlight",
}
"""The first word of each line that says how a story's steps are shown, with the form of that line."""


class Fold(NamedTuple):
    """How the steps from here on become rounds.

    With a `sentence`, all steps up to the story's next narration, question or fold are one round. `detail` is one of
    DETAILS, or empty for the usual rounds; it holds until the next `unfold` or `rounds`.
    """

    sentence: str = ""
    detail: str = ""
    drawn: str = ""  # the class of the messages that this one round draws; by default, that of its last message


# -- goals -------------------------------------------------------------------------------------------------------------
# A request does not say what its sender is trying to achieve, so a story's header may say that.

GOALS_FORM = "goals: NODE NODE = GOAL | NODE = GOAL ..."


def read_goals(text: str) -> tuple[tuple[str, str], ...]:
    """Read what follows ``goals:``, and return each node with its goal. Raises ValueError."""
    goals = []
    for part in text.split("|") if text else ():
        nodes, _, goal = part.partition("=")
        if not nodes.split() or not goal.strip():
            raise ValueError(f"goals are written '{GOALS_FORM}'")
        goals += [(node, goal.strip()) for node in nodes.split()]
    return tuple(goals)


# -- thoughts ----------------------------------------------------------------------------------------------------------
# A board computes a node's reasons from what the node does. A reason that only the author knows belongs in the story.

THINK_FORM = "think NODE: THOUGHT"
THOUGHT = re.compile(r"(?P<node>[^\s:：]+) ?[:：] ?(?P<text>\S.*)")
"""What follows ``think``. Chinese keyboards type a wider colon."""


# -- topics ------------------------------------------------------------------------------------------------------------
# A picture shows only the ideas that its story has introduced, with a line such as ``show term, timer``.

SHOW_FORM = "show TOPIC, TOPIC ..."
HIDE_FORM = "hide TOPIC, TOPIC ..."


def read_topics(text: str) -> frozenset[str]:
    """Read what follows ``show`` or ``hide``. Letter case makes no difference."""
    topics = (" ".join(part.split()).lower() for part in text.split(","))
    return frozenset(topic for topic in topics if topic)


def is_well_formed(verb: str, rest: str) -> bool:
    """Whether a line that begins with `verb` and goes on with `rest` has one of the forms in this module."""
    if verb in ("show", "hide"):
        return bool(read_topics(rest))
    if verb == "think":
        return THOUGHT.fullmatch(rest) is not None
    if verb == "unfold":
        return rest in ("", *DETAILS)
    if verb == "fold":
        return bool(rest)
    if verb == "draw":
        return DRAWN.fullmatch(rest) is not None
    return verb in FORMS and not rest
