"""Writes the archive of a release's stories, which lectures and links of that release play from then on.

    python -m tests.released.story_archives 0.6.0 COMMIT

It takes the release from git history and lets that code describe its own stories; see `story_survey`. The archive
names its commit, so without COMMIT it is written again from the same one.
"""

import gzip
import io
import json
import os
import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path
from typing import Any

from consensus_lab.scenarios.releases import archive_file

ROOT = Path(__file__).parents[2]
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


def stored(release: str) -> dict[str, Any]:
    content: dict[str, Any] = json.loads(gzip.decompress(archive_file(release).read_bytes()))
    return content


def write(release: str, commit: str = "") -> None:
    text = json.dumps(surveyed(commit or stored(release)["commit"]), ensure_ascii=False, separators=(",", ":"))
    archive_file(release).write_bytes(gzip.compress(text.encode(), mtime=0))


if __name__ == "__main__":
    write(*sys.argv[1:])
