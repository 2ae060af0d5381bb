"""The problems at the end of a chapter, for player/practise.js."""

from consensus_lab.board.deck import deck_of
from consensus_lab.board.svg.export import Rendition, export_deck
from consensus_lab.problems.catalogue import kinds_by_chapter, problems_of, warm_up
from consensus_lab.problems.formats import statement
from consensus_lab.scenarios.scenario import Scenario
from consensus_lab.scenarios.script import read_script


def practise(
    chapter: str, number: int, seed: str, script: str, *, easy: bool = False, rendition: Rendition | None = None
) -> object:
    """Answer one of the page's two requests about a practice problem.

    Without a `script`, return the chapter's problem with this `number`, together with its answer key. The problem
    includes scripts of runs. Drawing these is slow, so the page asks for each later: with a `script`, return the
    pictures of its run.
    """
    if script:
        parsed = read_script(script, chapter)
        story = Scenario(parsed.title, parsed.cast, parsed.perform, conditions=parsed.conditions, board=parsed.board)
        return export_deck(deck_of(story.perform()), only=rendition)

    kinds = kinds_by_chapter()[chapter]
    kind = kinds[number % len(kinds)]  # The chapter's kinds of problems take turns.
    problem_seed = f"{seed}/{number}"
    problem = warm_up(kind, problem_seed) if easy else next(problems_of(kind, problem_seed))
    parts = []
    for part in problem.parts:
        fields = part._asdict()
        del fields["branches"]  # They only serve to balance the draws.
        parts.append(fields | {"run": part.script, "mistakes": dict(part.mistakes), "outcomes": dict(part.outcomes)})
    return {"title": problem.title, "statement": statement(problem), "parts": parts}
