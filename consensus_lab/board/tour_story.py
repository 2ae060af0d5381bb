"""What the descriptors and the header of its story say about the opening tour. `tour.py` plays it."""

from pathlib import Path

from consensus_lab.language.bad_input import BadInput
from consensus_lab.plugins.descriptor import built_in
from consensus_lab.scenarios.script_header import title_and_summary
from consensus_lab.user_code.user_files import read_text

TOUR = "tour"
"""The name by which a user opens the tour, as in ``consensus-lab play tour``."""


def tour_file() -> Path | None:
    """The file of the tour's story. None if no subject of the course has a tour."""
    for subject in built_in().values():
        if subject.tour is not None:
            return subject.material(subject.tour.story)
    return None


def tour_paths() -> dict[str, str]:
    """The first story of each path through the course, by the path's description in English."""
    for subject in built_in().values():
        if subject.tour is not None:
            return {description: subject.story(name) for description, name in subject.tour.paths.items()}
    return {}


def tour_title_and_summary() -> tuple[str, str]:
    """What a list says about the tour, in English. Raises BadInput if there is none."""
    file = existing_tour_file()
    return title_and_summary(read_text(file), str(file))


def existing_tour_file() -> Path:
    file = tour_file()
    if file is None:
        raise BadInput("no subject of the course offers a tour")
    return file
