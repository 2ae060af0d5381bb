"""The problems at the end of a chapter, for player/practise.js."""

from consensus_lab.board.deck import deck_of
from consensus_lab.board.svg.export import export_deck
from consensus_lab.problems.catalogue import kinds_by_chapter, problems_of
from consensus_lab.problems.formats import statement
from consensus_lab.scenarios.scenario import Scenario
from consensus_lab.scenarios.script import read_script


def practise(chapter: str, number: int, seed: str, script: str) -> object:
    """A problem with its key, or else the rounds of its `script`. These take longer, so they are asked for later."""
    if script:
        read = read_script(script, chapter)
        story = Scenario(read.title, read.cast, read.perform, conditions=read.conditions, board=read.board)
        return export_deck(deck_of(story.perform()))
    kinds = kinds_by_chapter()[chapter]
    problem = next(problems_of(kinds[number % len(kinds)], f"{seed}/{number}"))
    return problem._asdict() | {"run": problem.script, "statement": statement(problem)}
