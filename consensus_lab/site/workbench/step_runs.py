"""Makes the runs that a step loads on demand. They are made with the site, so a reader needs no Python to see them."""

from consensus_lab.board.deck import Deck, deck_of
from consensus_lab.board.svg import NARROW, WIDE, svg
from consensus_lab.board.svg.export import export_round
from consensus_lab.course.steps.files import CourseStep
from consensus_lab.course.steps.replay import replay, story_of
from consensus_lab.course.turns.files import load_turn
from consensus_lab.course.turns.moments import moment_of
from consensus_lab.course.turns.outcomes import outcome_of
from consensus_lab.course.turns.viewpoint import slide_of
from consensus_lab.grading.lessons import SOLUTIONS, Lesson
from consensus_lab.language.bad_input import BadInput
from consensus_lab.site.browser.lesson_boards import exported_run
from consensus_lab.site.figures import FOLDER, rounds_script
from consensus_lab.site.workbench.own_solutions import has_written_solution, withholds_solution
from consensus_lab.site.workbench.step_markers import has_figure, step_in_marker


def stem_of(lesson: Lesson, step: CourseStep) -> str:
    """Return the beginning of the paths of a step's files."""
    return f"{FOLDER}/step.{lesson.name}.{step.name}"


def round_of_harm(deck: Deck) -> int:
    """Return the round on which a failing story rests. A stall violates no invariant, and shows best at the end."""
    if deck.scene(deck.decisive).alarm:
        return deck.decisive
    return next((at for at in range(deck.last + 1) if deck.scene(at).alarm), deck.last)


def has_run_of_solution(lesson: Lesson, step: CourseStep, *, is_published: bool) -> bool:
    """Return whether "Show the solution" has a run to play."""
    exercise = step.exercise_in(lesson)
    if exercise is None or withholds_solution(lesson, exercise, is_published=is_published):
        return False
    return bool(step.replayed_story) and has_written_solution(lesson, exercise)


def step_files(lesson_argument: str, name: str, *, is_published: bool = False) -> dict[str, str]:
    """Return the contents of a step's files, by their paths relative to the page. Raises BadInput."""
    lesson, step = step_in_marker(lesson_argument, name)
    stem = stem_of(lesson, step)
    files = {}
    if step.story and not has_figure(step):
        deck = deck_of(story_of(step.story))
        harm = deck.slide(round_of_harm(deck))
        files[f"{stem}.svg"] = svg(harm, WIDE, standalone=True)
        files[f"{stem}.narrow.svg"] = svg(harm, NARROW, standalone=True)
        files |= _run_file(f"{stem}.story.js", deck)
    if step.turn:
        turn = load_turn(step.turn)
        moment = moment_of(turn)
        path = f"{stem}.turn.js"
        files[path] = rounds_script(path, {"rounds": [export_round(slide_of(moment), cursor=0)]})
        for move in turn.moves:
            outcome = outcome_of(moment, move)
            files |= _run_file(f"{stem}.move.{move.name}.js", outcome.deck, outcome.first)
    if has_run_of_solution(lesson, step, is_published=is_published):
        solved = replay(lesson, step, lesson.folder / SOLUTIONS)
        assert solved is not None
        if solved.error or solved.harm:
            raise BadInput(f"the solution fails in the story of the step {step.name}: {solved.error or solved.harm}")
        files |= _run_file(f"{stem}.rule.js", solved.deck, solved.first)
    return files


def _run_file(path: str, deck: Deck, first: int = 0) -> dict[str, str]:
    """Return the script with a run from the round `first` on. It is known to the page by its path."""
    run = exported_run(deck, first)
    for key in ("protocol", "cast"):  # They may name files on the builder's machine, and the player does not use them.
        del run["data"][key]
    return {path: rounds_script(path, run["deck"] | {"data": run["data"]})}
