"""What earlier releases had: the archives of their stories and free boards, and the defaults of their casts.

A free board is a run without a story, in which the viewer chooses what happens.

A lecture or a link names a story, and counts its rounds or steps. It would lose its meaning whenever the story is
edited or renamed, so it plays the story of the release that it was made with. Each earlier release has an archive in
`migrations/stories/`, which `tests/project/released/story_archives.py` writes from git history. `released_stories`
makes scenarios of it.
"""

import re
from functools import cache
from typing import TypedDict, cast

import consensus_lab
from consensus_lab.installation import PROTOCOLS, offered
from consensus_lab.language.bad_input import BadInput, cited
from consensus_lab.language.sentences import add_translations, tr
from consensus_lab.migrations.archives import ARCHIVES as ARCHIVES
from consensus_lab.migrations.archives import archive_file as archive_file
from consensus_lab.migrations.archives import stories_in
from consensus_lab.migrations.earlier_casts import EARLIER_DEFAULTS
from consensus_lab.plugins.descriptor import is_ours


class ArchivedStory(TypedDict):
    file: str  # its name, which says whether the text is Python
    text: str
    still: str  # the text of the file that describes its still picture (a space-time diagram), if it had one
    invariants: list[str]
    steps: list[str]  # what the release did when it played the story
    rounds: list[list[int]]  # the numbers of the steps in each round


class ArchivedBoard(TypedDict):
    title: str
    protocol: str
    cast: dict[str, str]


class Archive(TypedDict):
    commit: str
    stories: dict[str, ArchivedStory]
    boards: dict[str, ArchivedBoard]
    defaults: dict[str, dict[str, str]]  # of the parameters of each protocol's cast
    translations: dict[str, dict[str, str]]  # by language, of all that the stories say


def current_release() -> str:
    return consensus_lab.__version__


def release_number(release: str) -> tuple[int, ...]:
    """A release in a form that can be compared: 0.10.0 comes after 0.9.0."""
    return tuple(map(int, release.split(".")))


def read_release(text: str) -> str:
    """The release that a user has written. Raises BadInput for another text, and for a release after this one."""
    installed = current_release()
    match = re.fullmatch(r"v?([0-9]{1,4})\.([0-9]{1,4})(?:\.([0-9]{1,4}))?", text.strip(), re.IGNORECASE)
    if match is None:
        raise BadInput(tr("a release is written like {example}, not {text}", example=installed, text=cited(text)))
    numbers = [int(part) for part in match.groups(default="0")]  # so "v0.4" becomes 0.4.0
    release = ".".join(map(str, numbers))
    if release_number(release) > release_number(installed):
        sentence = "this needs release {release}, but {own} is installed: update consensus-lab"
        raise BadInput(tr(sentence, release=release, own=installed))
    return release


def defaults_in(release: str, protocol: str) -> dict[str, str]:
    """The default parameters of a protocol's cast in an earlier release, where they differ from today's.

    A story that was written for that release needs them to keep its meaning. If `release` is empty, there are none.
    """
    defaults: dict[str, str] = {}
    # EARLIER_DEFAULTS lists each old default under the last release that had it.
    # Newest first: if a default has changed twice since this release, the older value must win.
    for last_release, by_protocol in reversed(EARLIER_DEFAULTS.items()):
        if release and release_number(release) <= release_number(last_release):
            defaults.update(by_protocol.get(protocol, {}))
    return defaults


def archive_of(release: str) -> Archive:
    """The archive of an earlier release. Raises BadInput if there is none."""
    file = archive_file(release)
    if file not in ARCHIVES.glob("*.json.gz"):  # the release may come from a link, so it must not lead to other files
        raise BadInput(tr("this installation does not have the stories of release {release}", release=release))
    return _read(release)


@cache
def _read(release: str) -> Archive:
    """Read an archive, and register its translations, which today's catalogs may lack."""
    archive = cast(Archive, stories_in(release))
    for code, translations in archive["translations"].items():
        add_translations(code, translations)
    return archive


STORY_NAME = re.compile(r"[\w-]+/[\w-]+")
"""The form of a story's name. The path of a file has a dot, too."""


def is_current(release: str) -> bool:
    """Whether this release has today's stories, so that it needs no archive."""
    return release == current_release()


def is_archived(name: str, release: str) -> bool:
    """Whether we must load this story or free board from the archive of an earlier release, and not from today's files.

    The stories of other installed packages do not change with our releases, so we always load those as they are today.
    """
    protocol_name = re.split("[/:]", name)[0]
    is_of_another_package = not is_ours(protocol_name) and protocol_name in offered(PROTOCOLS)
    return not is_current(release) and not is_of_another_package
