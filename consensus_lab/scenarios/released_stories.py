"""Stories as earlier releases had them, for the lectures and links of those releases (see the module `releases`).

Only the scripts are old: they run on today's protocols, and today's board draws them. Users name such a story as
``voting/one-acceptor@0.4.0``.
"""

import os
import re
from collections.abc import Callable
from dataclasses import replace
from types import ModuleType

from consensus_lab.language.sentences import tr
from consensus_lab.migrations.earlier_stills import in_todays_words
from consensus_lab.migrations.moved_modules import with_present_imports
from consensus_lab.plugins.catalogue import NoScenario, make_cast, scenario_files
from consensus_lab.scenarios.free.boards import free_board, free_boards, without_script
from consensus_lab.scenarios.releases import ARCHIVES as ARCHIVES
from consensus_lab.scenarios.releases import (
    STORY_NAME,
    archive_of,
    current_release,
    defaults_in,
    is_archived,
    is_current,
    read_release,
)
from consensus_lab.scenarios.releases import archive_file as archive_file
from consensus_lab.scenarios.scenario import Scenario, from_text, load_scenario, scenarios_in
from consensus_lab.scenarios.script import claiming
from consensus_lab.scenarios.targets import Parameters, scenario_of
from consensus_lab.user_code.user_files import suggest

WITH_RELEASE = re.compile(rf"({STORY_NAME.pattern})@([\w.]+)")


def released_scenario(name: str, release: str) -> Scenario:
    """A story as it was in a release such as "0.4.0". Raises BadInput, and NoScenario if the release lacked it."""
    if not is_archived(name, release):
        return load_scenario(name)
    stories = archive_of(release)["stories"]
    if name not in stories:
        missing = tr("there is no story {name} in release {release}", name=repr(name), release=release)
        if name in scenario_files():
            advice = tr("release {own} has it", own=current_release())
        else:
            advice = suggest(name, tuple(stories), listing=tr("check its name"))
        raise NoScenario(f"{missing}; {advice}")
    story = stories[name]
    if story["file"].endswith(".py"):
        scenario = _from_python(story["text"], name).as_in(release)  # with that release's default parameters
    else:
        scenario = from_text(story["text"], name, release)
    # We check only the invariants that the story had in that release. It may violate one that was added later.
    cast = claiming(scenario.cast, ", ".join(story["invariants"]))
    still = in_todays_words(name, story["still"])  # the text that describes its still picture
    return replace(scenario, cast=cast, name=name, still=still)


def _from_python(text: str, name: str) -> Scenario:
    """Run the text of an archived Python story, and return the one scenario that it defines."""
    module = ModuleType(name)
    exec(compile(with_present_imports(text), name, "exec"), vars(module))
    (scenario,) = scenarios_in(module).values()
    return scenario


def released_board_names(release: str) -> list[str]:
    """The names of a release's free boards, and those of other installed packages. Raises BadInput."""
    archived = [] if is_current(release) else list(archive_of(release)["boards"])
    return [*archived, *(name for name in free_boards() if not is_archived(name, release))]


def released_board(name: str, release: str, parameters: Parameters = ()) -> Scenario:
    """Open a free board, which is a cast without a script, with the parameters that it had in a release.

    Any other name, such as that of a user's file, is opened as it is today. Raises BadInput.
    """
    boards = archive_of(release)["boards"] if is_archived(name, release) else {}
    if name not in boards:
        return free_board(name, parameters=parameters)
    board = boards[name]
    all_parameters = defaults_in(release, board["protocol"]) | board["cast"] | dict(parameters)  # later ones win
    return without_script(make_cast(board["protocol"], all_parameters.items()))


def name_and_release(target: str) -> tuple[str, str] | None:
    """The two parts of ``STORY@RELEASE``; None for any other name. Raises BadInput for a wrong release."""
    match = WITH_RELEASE.fullmatch(target)
    if match is None or os.path.exists(target):
        return None
    name, release = match.groups()
    return name, read_release(release)


def named_scenario(target: str, load: Callable[[str], Scenario] = scenario_of) -> Scenario:
    """The story ``STORY@RELEASE``, or else what `load` makes of the target. Raises BadInput."""
    released = name_and_release(target)
    return released_scenario(*released) if released else load(target)
