"""Questions of a page, as JSON: ``{"ask": "take", "figure": ..., ...}``. A reader's mistake gets an answer, too."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

from consensus_lab.kernel.bad_input import BadInput
from consensus_lab.language.sentences import in_clauses, language
from consensus_lab.sim import Impossible, RuleFailed
from consensus_lab.sim.reading import BadChoice
from consensus_lab.site.browser.edited_rules import BadRule, line_in_rule
from consensus_lab.site.browser.live_story import LiveStory

_stories: dict[str, LiveStory] = {}
"""The stories that were taken over, by the id of their figure."""
SENTENCES = {"captions", "closing", "violations", "why", "finding", "bound", "wrong"}
"""The parts of an answer that the page shows as they are. They are in the reader's language."""


def answer(question: str, tell: Callable[[str], None]) -> str:
    """The answer. During a search, `tell` is called with the progress."""
    try:
        return json.dumps(translated_in(_answer(json.loads(question), lambda progress: tell(json.dumps(progress)))))
    except (BadRule, BadInput, Impossible, BadChoice, RuleFailed) as error:
        line = error.line if isinstance(error, BadRule) else line_in_rule(error)
        return json.dumps(translated_in({"wrong": str(error), "line": line}))


def translated_in(answer: Any, part: str = "") -> Any:
    """The answer with its sentences in the reader's language. `part` is the key under which it stands."""
    match answer:
        case _ if language() == "en":
            return answer
        case dict():
            return {key: translated_in(value, key) for key, value in answer.items()}
        case list() | tuple():
            return [translated_in(each, part) for each in answer]
        case str() if part in SENTENCES:
            return in_clauses(answer)
    return answer


def _answer(question: dict[str, Any], tell: Callable[[dict[str, Any]], None]) -> Any:
    figure = question["figure"]
    match question["ask"]:
        case "open":
            story = LiveStory(question["story"], question.get("edits"))
            followed = story.follow([(choice, seconds) for choice, seconds in question["taken"]])
            _stories[figure] = story  # only now: if a rule has a mistake, the last story continues
            return followed | {"rules": story.rules()}
        case "take":
            return _stories[figure].take(question["moment"], question["choice"])
        case "offers":
            return _stories[figure].offers(question["moment"])
        case "search":
            return _stories[figure].search(question["bound"], tell, question["moment"])
        case unknown:
            raise ValueError(f"there is no question {unknown!r}")
