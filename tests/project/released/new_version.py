"""Gives the package, the files that it ships and the examples in its manuals a new version.

Lectures, turns, their runs and steps name the release whose stories they show. Ours always show the current stories.
"""

import re
from pathlib import Path

SHIPPED_SUFFIXES = (".lecture", ".toml", ".txt")
CHANGELOG_SECTION = """\
## {new}

### Upgrade notes

**If you are teaching a course**

- Upgrade your students' installations and your site before you hand out new material. Lectures, steps, saved story \
files and links record their release, so {old} can't open those that {new} writes.

"""


def begin_version(repository: Path, old: str, new: str) -> None:
    """Replace the version wherever it means the current one, and begin its section in the changelog."""
    version = re.escape(old)
    release_line = re.compile(rf'^(__version__ = "|release = "|release: ){version}(?="?$)', re.MULTILINE)
    shipped = _files_in(repository, ("consensus_lab", "lessons"), SHIPPED_SUFFIXES)
    for file in [repository / "consensus_lab" / "__init__.py", *shipped]:
        _replace(file, release_line, new)

    # A manual's prose may tell what the old release did, so only code is changed.
    example = re.compile(rf'(^release: |`release: |release ?= ?"|`"){version}(?=["`]|$)', re.MULTILINE)
    for file in _files_in(repository, ("consensus_lab", "site/pages", "site/zh"), (".md",)):
        _replace(file, example, new)

    changelog = repository / "CHANGELOG.md"
    introduction, heading, sections = changelog.read_text("utf-8").partition(f"## {old}\n")
    section = CHANGELOG_SECTION.format(old=old, new=new)
    changelog.write_text(introduction + section + heading + sections, "utf-8", newline="\n")


def _files_in(repository: Path, folders: tuple[str, ...], suffixes: tuple[str, ...]) -> list[Path]:
    files = []
    for folder in folders:
        for file in (repository / folder).rglob("*"):
            if file.suffix in suffixes and "migrations" not in file.relative_to(repository).parts:
                files.append(file)
    return files


def _replace(file: Path, pattern: re.Pattern[str], version: str) -> None:
    """The pattern's group is the text before the version."""
    text, count = pattern.subn(rf"\g<1>{version}", file.read_text("utf-8"))
    if count:
        file.write_text(text, "utf-8", newline="\n")
