"""Which release a link belongs to, and what the page must fetch to open it. player/links.js has the format of a link.

A link holds the name of a story and the text of edited rules, and both mean something only in their own release.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple

from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.released_stories import is_archived, is_current
from consensus_lab.scenarios.releases import archive_file, current_release, release_number
from consensus_lab.site.browser.archived_simulators import simulator_file

VERSION = 4
"""Of the links that are made today. It is the first in which a link names its release."""
RELEASE_OF_VERSION = {1: "0.4.0", 2: "0.4.0", 3: "0.5.0"}
RELEASE = re.compile(r"[0-9]{1,4}\.[0-9]{1,4}\.[0-9]{1,4}")


class Edition(NamedTuple):
    """Whose rules and whose story a figure plays. The page puts this into its links and into each "open" question.

    The two releases differ if a reader has opened an old link on today's rules, and has made a new link from there.
    """

    version: int
    release: str  # whose rules were edited, and whose simulator took the steps
    story_release: str
    archived: bool = False  # whether the archived simulator of `release` runs the figure; no link holds this

    @property
    def is_old(self) -> bool:
        return not is_current(self.release)

    def on_todays_rules(self) -> Edition:
        return Edition(VERSION, current_release(), self.story_release)


def edition_of(question: Mapping[str, Any]) -> Edition:
    """What an "open" question asks for. Without a version, that is today's. Raises BadInput."""
    today = current_release()
    version = question.get("version", VERSION)
    release = RELEASE_OF_VERSION.get(version) or question.get("release", today)
    story_release = question.get("story_release", release)
    if not any(is_archived(question["story"], each) for each in (release, story_release)):
        return Edition(VERSION, today, today)
    for each in (release, story_release):
        if not RELEASE.fullmatch(each):  # it becomes a part of a file's name
            raise BadInput(tr("It names no release of the course."))
        if release_number(each) > release_number(today):
            raise BadInput(tr("It was made by a newer version of the site."))
    # The page has turned the steps of version 1 into those of version 2, so a link from here on has that version.
    return Edition(max(version, 2), release, story_release, bool(question.get("archived")))


# -- downloads ---------------------------------------------------------------------------------------------------------


class Download(NamedTuple):
    """A file that only old links need. The site has it in an archive of its own, which has this name."""

    name: str
    release: str
    file: Path

    def require(self) -> None:
        if not self.file.is_file():
            raise NotFetched(self)


class NotFetched(Exception):
    """The page fetches this download and asks again. If the site does not have it, the page shows the sentence."""

    def __init__(self, download: Download) -> None:
        super().__init__(tr("This copy of the site cannot open links of release {release}.", release=download.release))
        self.name = download.name


def stories_of(release: str) -> Download:
    return Download(f"stories-{release}", release, archive_file(release))


def simulator_of(release: str) -> Download:
    return Download(f"simulator-{release}", release, simulator_file(release))
