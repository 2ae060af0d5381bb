"""Recognizes the story files and traces of three-phase commit that were made with release 0.4.0 or before.

Up to 0.4.0 its participants locked at PreCommit, and since then they lock at the vote. Files could not name their
release before 0.6.0, so we have to guess which lock a file means.
"""

import re
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from consensus_lab.kernel import Cast
from consensus_lab.kernel.trace import Record
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.releases import archive_file, archive_of, current_release, release_number

if TYPE_CHECKING:
    from consensus_lab.scenarios.scenario import Scenario

LAST_WITH_LATE_LOCK = "0.4.0"
LAST_WITHOUT_RELEASE = "0.5.0"  # the last release whose files did not name their release
LAST_WITH_IMPLIED_LOCK = "0.12.0"  # the last release in which a method `execute` implied the late lock
FIRST_PARTICIPANT = "p1"
THREE_PHASE_COMMIT = "three-phase-commit"
PARAMETER = ("late_lock", "yes")
"""With this parameter, today's cast locks as all its variants did up to 0.4.0."""
LATE_LOCK = (
    "Three-phase commit locks at the vote. This script holds if it locks as it did up to 0.4.0, "
    "only at PreCommit: add late_lock=yes to the cast"
)
PROSE = (">", "title:", "summary:", "ask ", "fold ")
"""The beginnings of the lines of a story that are written for its reader."""
OLDER_NAME = re.compile(r"(invariants:|expect violated).*\bNB\b", re.IGNORECASE)
"""A line that calls an invariant by its name in 0.4.0."""
NEWER_NAME = re.compile(r"(cast:|invariants:|expect violated).*\b(late_lock|withdrawal|NONBLOCKING)\b", re.IGNORECASE)
"""A line with a name that 0.4.0 did not have."""


def has_changed_its_lock(cast: Cast) -> bool:
    """Whether this is three-phase commit, whose participants locked at PreCommit up to 0.4.0 and not at the vote."""
    return cast.protocol == THREE_PHASE_COMMIT


def may_have_late_lock(record: Record) -> bool:
    """Whether a trace of three-phase commit could have been recorded with 0.4.0, which locked only at PreCommit.

    It could if it has no `late_lock` parameter, and one of its steps mentions the record `Promised`. Only a
    participant that locks late writes that record.
    """
    if record.header.protocol != THREE_PHASE_COMMIT or "late_lock" in dict(record.header.cast):
        return False
    return any(" Promised(" in line.outcome for line in record.lines)


def with_guessed_release(story: Scenario, text: str, where: str) -> Scenario:
    """Guess for which release a user's scenario of three-phase commit was written, if it does not say so.

    `story` is the scenario, `text` the content of its file, and `where` the file's name. If it seems to be from 0.4.0,
    return it with that release's behavior (locking only at PreCommit) and with a warning.
    """
    if not has_changed_its_lock(story.cast):
        return story
    if _relies_on_execute(story):
        return replace(story.as_in(LAST_WITH_LATE_LOCK), release=story.release)
    if story.release:
        return story
    release = likely_release(text)
    if release != LAST_WITH_LATE_LOCK:
        return replace(story, release=release)
    old_story = story.as_in(release)
    if _classes_of(old_story.cast) == _classes_of(story.cast):
        return story  # It uses the same classes in both releases, so the guess would change nothing.
    if old_story.perform().failure and not story.perform().failure:
        return story  # It passes only with today's behavior, so somebody has already adapted it.
    return replace(old_story, warning=guess_warning(where))


def _relies_on_execute(story: Scenario) -> bool:
    """Whether a participant has a method `execute`, which would never run without the late lock."""
    if story.release and release_number(story.release) > release_number(LAST_WITH_IMPLIED_LOCK):
        return False
    participant = type(story.cast.processes.get(FIRST_PARTICIPANT))
    locks_late_already = any(base.__name__ == "LateLockParticipant" for base in participant.__mro__)
    return hasattr(participant, "execute") and not locks_late_already


def _classes_of(cast: Cast) -> list[type]:
    return [type(process) for process in cast.processes.values()]


def guess_warning(where: Path | str) -> str:
    """Tell the user that we treat this file as one of 0.4.0, and how to confirm or correct that guess."""
    return tr(
        "{where} names no release and seems to be written for {old}, so its participants lock only at PreCommit, as "
        "they did then. Add 'release: {old}' to its head to confirm this, or 'release: {own}' to lock at the vote.",
        where=where,
        old=LAST_WITH_LATE_LOCK,
        own=current_release(),
    )


def likely_release(text: str) -> str:
    """Return the release that a scenario of three-phase commit was written for, or "" if its text does not show it.

    Users start from a copy of one of our scenarios, so we look for names and lines of narration that only 0.4.0 or only
    0.5.0 had. One sign of 0.5.0 outweighs all signs of 0.4.0, because it proves that the file was edited later.
    """
    lines = _lines_of(text)
    older_prose = _prose_in(LAST_WITH_LATE_LOCK)
    newer_prose = _prose_in(LAST_WITHOUT_RELEASE)
    only_in_newer = newer_prose - older_prose
    only_in_older = older_prose - newer_prose
    if any(line in only_in_newer or NEWER_NAME.match(line) for line in lines):
        return LAST_WITHOUT_RELEASE
    if any(line in only_in_older or OLDER_NAME.match(line) for line in lines):
        return LAST_WITH_LATE_LOCK
    return ""


def _lines_of(text: str) -> set[str]:
    return {" ".join(line.split()) for line in text.splitlines()}


def _prose_in(release: str) -> set[str]:
    """Return the lines of narration, such as titles and captions, in a release's scenarios of three-phase commit."""
    if not archive_file(release).is_file():  # the browser version does not download the archives
        return set()
    stories = archive_of(release)["stories"]
    text = "\n".join(story["text"] for name, story in stories.items() if name.startswith(f"{THREE_PHASE_COMMIT}/"))
    return {line for line in _lines_of(text) if line.startswith(PROSE)}
