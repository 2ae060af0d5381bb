"""``make release COMMIT=... NEXT=...`` records the current version as released at a commit, and begins the next one.

    python -m tests.project.released.new_release COMMIT NEXT OLDEST_PYTHON

OLDEST_PYTHON is an interpreter of the oldest supported version, which has the package's dependencies. The release's own
code answers its questions before the first file is written. The next version begins with the latest hypothesis.
"""

import lzma
import os
import re
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path
from typing import NamedTuple

from packaging.version import Version

from consensus_lab.grading.promises import HYPOTHESIS
from consensus_lab.migrations.archives import archive_file
from consensus_lab.scenarios.releases import current_release, release_number
from tests.project.released import hypothesis_pin, lecture_anchors, sheet_digests, story_archives
from tests.project.released.history import ANCHORS_FILE, REPO, SAMPLES_FILE, source_of
from tests.project.released.new_version import begin_version

HERE = Path(__file__).parent
RECORDS = Path("tests", "project", "released")
LECTURE_ANCHORS = Path("consensus_lab", "migrations", "lecture_anchors.txt")
EXAMPLE = "make release COMMIT=1234abcd NEXT=1.2.0"
WITHDRAWN_HEADING = """\
# What the latest release offered, and we have removed on purpose. Write each entry as the failing test prints it.
# The upgrade notes in CHANGELOG.md must name it, too. `make release` empties this list.
"""


class Refused(Exception):
    """The release can't be recorded as asked. The message says why."""


class Release(NamedTuple):
    version: str
    commit: str


# -- checking the arguments --------------------------------------------------------------------------------------------


def checked_release(repository: Path, version: str, commit: str, next_version: str) -> Release:
    """Return the release of the repository's current `version`. Raises Refused."""
    if not commit or not next_version:
        raise Refused(f"Name the released commit and the next version, as in: {EXAMPLE}")
    if not re.fullmatch(r"\d+\.\d+\.\d+", next_version):
        raise Refused(f"The next version must have three numbers, such as 1.2.0, but it is {next_version!r}.")
    if release_number(next_version) <= release_number(version):
        raise Refused(f"The next version must come after {version}, but it is {next_version}.")

    short_hash = _git(repository, "rev-parse", "--short=9", "--verify", "--end-of-options", f"{commit}^{{commit}}")
    if short_hash is None or _git(repository, "merge-base", "--is-ancestor", short_hash, "HEAD") is None:
        raise Refused(f"There is no commit {commit} in the history of this branch.")
    package = _git(repository, "show", f"{short_hash}:consensus_lab/__init__.py") or ""
    if f'__version__ = "{version}"' not in package:
        raise Refused(f"Commit {commit} doesn't have the current version, which is {version}.")

    if archive_file(version).exists():
        raise Refused(f"Release {version} has already been recorded, because {archive_file(version)} exists.")
    if _git(repository, "status", "--porcelain"):
        raise Refused("Commit or stash your changes first, so that git can show and undo what this command writes.")
    return Release(version, short_hash)


def require_oldest_python(python: str) -> None:
    """Raise Refused unless this interpreter has the oldest version that the package supports."""
    project = tomllib.loads((REPO / "pyproject.toml").read_text("utf-8"))["project"]
    oldest = project["requires-python"].removeprefix(">=")
    if shutil.which(python) is None:
        raise Refused(f"There is no program {python}. The release must be recorded with Python {oldest}.")
    found = subprocess.check_output([python, "--version"], encoding="utf-8").strip()
    if not found.startswith(f"Python {oldest}."):
        raise Refused(f"The release must be recorded with Python {oldest}, but {python} is {found}.")


def _git(repository: Path, *words: str) -> str | None:
    """What git prints, or None if it fails."""
    done = subprocess.run(["git", "-C", repository, *words], capture_output=True, encoding="utf-8", check=False)
    return None if done.returncode else done.stdout.strip()


# -- recording ---------------------------------------------------------------------------------------------------------


def record(release: Release, next_version: str, python: str) -> None:
    print(f"Asking {release.version} for its commands, names, problem sheets, anchors and stories", flush=True)
    records = {}
    for kind in ("commands", "names", "members"):
        records[f"{kind}.txt"] = printed_by(release, python, "record.py", kind)
    records[sheet_digests.FILE_NAME] = printed_by(release, python, "sheet_digests.py")
    anchors = printed_by(release, python, "lecture_anchors.py")
    stories = story_archives.surveyed(release.commit)
    print("Having it write samples of stored data, and build its site", flush=True)
    samples = {
        SAMPLES_FILE: printed_by(release, sys.executable, "samples.py"),
        ANCHORS_FILE: printed_by(release, sys.executable, "site_anchors.py"),
    }

    print("Storing its records, its samples and the archive of its stories", flush=True)
    replace_promises(REPO, records)
    store_samples(REPO / RECORDS / release.version, samples)
    story_archives.store(release.version, stories)
    add_to_tables(REPO, release, story_archives.digest_of(release.version), anchors)

    print(f"Beginning {next_version}", flush=True)
    begin_version(REPO, release.version, next_version)


def printed_by(release: Release, python: str, script: str, *arguments: str) -> str:
    """Run a script of this folder with the release's package instead of today's."""
    folders = [source_of(release.commit).name, str(REPO)]  # The first has the package, and the second has the tests.
    environment = os.environ | {"PYTHONPATH": os.pathsep.join(folders), "PYTHONUTF8": "1"}
    environment |= {"CONSENSUS_LAB_COURSE_FIRST": "1", "CONSENSUS_LAB_LANG": "en"}
    command = [python, "-P", str(HERE / script), *arguments]
    return subprocess.check_output(command, env=environment, encoding="utf-8")


def replace_promises(repository: Path, records: dict[str, str]) -> None:
    """Replace the records of the previous release. Nothing has been withdrawn from the new one yet."""
    folder = repository / RECORDS / "latest"
    folder.mkdir(exist_ok=True)
    for name, text in records.items():
        _write(folder / name, text)
    _write(folder / "withdrawn.txt", WITHDRAWN_HEADING)


def store_samples(folder: Path, samples: dict[str, str]) -> None:
    folder.mkdir(exist_ok=True)
    for name, text in samples.items():
        (folder / name).write_bytes(lzma.compress(text.encode()))


def add_to_tables(repository: Path, release: Release, story_digest: str, anchors: str) -> None:
    """Enter the release in the history, the digests of the stories and the lectures' anchors."""
    _add_entry(repository / RECORDS / "history.py", "COMMITS", release.version, release.commit)
    _add_entry(repository / RECORDS / "test_story_archives.py", "DIGESTS", release.version, story_digest)

    anchor_table = repository / LECTURE_ANCHORS
    _write(anchor_table, lecture_anchors.merged(anchor_table.read_text("utf-8"), anchors))


def _add_entry(module: Path, dictionary: str, key: str, value: str) -> None:
    """Append an entry to a module's dictionary that has one entry in each line."""
    text = module.read_text("utf-8")
    start = text.index(f"\n{dictionary} = {{\n")
    end = text.index("\n}\n", start)
    _write(module, f'{text[:end]}\n    "{key}": "{value}",{text[end:]}')


def _write(file: Path, text: str) -> None:
    file.write_text(text, "utf-8", newline="\n")


def remaining_tasks(repository: Path, release: Release) -> list[str]:
    """What the maintainer has to do by hand. Call it while the working tree is still clean."""
    tasks = [
        f"For each format that is new in {release.version}, have that release's code write a small sample into "
        f"{RECORDS / release.version}, and add a test that opens the sample."
    ]
    if _git(repository, "diff", "--name-only", release.commit, "--", "consensus_lab/*.lecture"):
        tasks.append(
            f"Lectures have changed since {release.commit}. If a slide has moved, correct its number in "
            f"{LECTURE_ANCHORS}."
        )
    return [*tasks, "Run `make test-all ARGS=tests/project/released`, and commit the result."]


def main(arguments: list[str]) -> None:
    if len(arguments) != 3:
        sys.exit(f"Run this through make, as in: {EXAMPLE}")
    commit, next_version, python = arguments
    try:
        release = checked_release(REPO, current_release(), commit, next_version)
        require_oldest_python(python)
    except Refused as reason:
        sys.exit(str(reason))

    tasks = remaining_tasks(REPO, release)
    try:
        # pip is asked first, so that nothing has been written yet if there is no network.
        latest_hypothesis = hypothesis_pin.latest_version()
        record(release, next_version, python)
    except subprocess.CalledProcessError:
        sys.exit("A step has failed with the error above. `git stash --include-untracked` undoes the earlier steps.")
    if Version(latest_hypothesis) > Version(HYPOTHESIS):
        print(f"Raising hypothesis from {HYPOTHESIS} to {latest_hypothesis}")
        hypothesis_pin.raise_pin(REPO, HYPOTHESIS, latest_hypothesis)
        tasks = [*hypothesis_pin.TASKS, *tasks]
    print(f"\nRelease {release.version} is recorded, and {next_version} has begun. These tasks are left to you:")
    for task in tasks:
        print(f"- {task}")


if __name__ == "__main__":
    main(sys.argv[1:])
