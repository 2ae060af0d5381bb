"""Writes the archive of a release's stories, which lectures and links of that release play from then on.

`make release` calls it. It takes the release from git history and lets that code describe its own stories; see
`story_survey`.
"""

import io
import json
import os
import subprocess
import sys
import tempfile
import zipfile
from hashlib import sha256
from pathlib import Path
from typing import Any

from consensus_lab.migrations.archives import ARCHIVES, archive_file, packed_stories, stories_in
from consensus_lab.scenarios.releases import release_number

ROOT = Path(__file__).parents[3]
SURVEY = Path(__file__).with_name("story_survey.py")


def surveyed(commit: str) -> dict[str, Any]:
    """What the code of this commit says about its stories."""
    export = ["git", "archive", "--format=zip", "-0", commit, "consensus_lab"]
    packed = subprocess.run(export, cwd=ROOT, check=True, stdout=subprocess.PIPE)
    with tempfile.TemporaryDirectory() as folder:
        with zipfile.ZipFile(io.BytesIO(packed.stdout)) as files:
            files.extractall(folder)
        environment = os.environ | {"PYTHONPATH": folder, "CONSENSUS_LAB_COURSE_FIRST": "1"}
        command = [sys.executable, "-P", str(SURVEY)]
        printed = subprocess.run(command, cwd=folder, env=environment, check=True, stdout=subprocess.PIPE)
    return {"commit": commit, **json.loads(printed.stdout)}


def base_of(release: str) -> str:
    """The last archived release before this one, or "" if there is none."""
    archived = [file.name.removesuffix(".json.gz") for file in ARCHIVES.glob("*.json.gz")]
    earlier = [other for other in archived if release_number(other) < release_number(release)]
    return max(earlier, key=release_number, default="")


def changes_between(base: dict[str, Any], new: dict[str, Any]) -> list[Any]:
    """The list from which `archives.with_changes` builds `new`."""
    positions = {key: position for position, key in enumerate(base)}
    changes: list[Any] = []
    for key, value in new.items():
        if key in base and json.dumps(base[key]) == json.dumps(value):  # The order of the keys counts, too.
            changes.append(positions[key])
        elif isinstance(value, dict) and isinstance(base.get(key), dict):
            changes.append({"in": key, "changes": changes_between(base[key], value)})
        else:
            changes.append([key, value])
    return changes


def store(release: str, content: dict[str, Any]) -> None:
    if base := base_of(release):
        content = {"base": base, "changes": changes_between(stories_in(base), content)}
    with archive_file(release).open("xb") as archive:  # Later archives build on it, so it is never overwritten.
        archive.write(packed_stories(content))


def digest_of(release: str) -> str:
    return sha256(json.dumps(stories_in(release)).encode()).hexdigest()[:16]
