"""The titles and summaries with which stories, free boards, lectures and the tour are listed."""

from functools import cache

from consensus_lab.board.lectures import is_lecture
from consensus_lab.board.tour_story import TOUR, tour_title_and_summary
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import translated
from consensus_lab.plugins.catalogue import free_boards, scenario_path
from consensus_lab.plugins.descriptor import is_ours
from consensus_lab.scenarios.script_header import title_and_summary
from consensus_lab.user_code.user_files import read_text


def about(name: str) -> tuple[str, str]:
    """The title and the summary of a story, a free board, a lecture or the tour."""
    if name == TOUR:
        return tour_title_and_summary()
    if is_lecture(name):
        from consensus_lab.board.lectures.reading import load_lecture  # It imports the board's diagrams.

        # A lecture has a file for each language, so we don't cache it.
        try:
            lecture = load_lecture(name)
        except BadInput as error:  # The lecture of another package must not stop the start page.
            return name, str(error)
        return lecture.title, lecture.point  # Its main point serves as its summary.
    return _about_story(name)


@cache
def _about_story(name: str) -> tuple[str, str]:
    """The title and the summary of a story, in English. If it cannot be read, its name and the error."""
    if name in free_boards():
        return free_boards()[name].title, ""
    try:
        file = scenario_path(name)
        if file.suffix == ".txt" and is_ours(name.partition("/")[0]):
            # Our own stories are known to load. Doing so would import their protocol, and for some the checker.
            return title_and_summary(read_text(file), str(file))
        from consensus_lab.scenarios.scenario import load_scenario

        story = load_scenario(name)
    except BadInput as error:
        return name, str(error)
    return story.title, story.summary


def title_of(name: str) -> str:
    """The title of a story, a free board or a lecture, in the reader's language."""
    title, _ = about(name)
    return translated(title)
