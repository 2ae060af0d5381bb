"""Writes the archive of a release's simulator, which runs the edited rules in links of that release from then on.

    python -m tests.released.simulator_archives 0.6.0

Write the archive of its stories first, because that one names the release's commit; see `story_archives`. The archive
holds what the site of that release sent to a browser for its figures, so it has no lesson and no solution.
"""

import io
import json
import lzma
import subprocess
import sys
import tarfile
import tempfile
import zipfile
from pathlib import Path

from consensus_lab.site.browser.archived_simulators import STYLE, sentences_file, simulator_file
from tests.released.story_archives import ROOT, stored

SURVEY = """
import json, sys
from consensus_lab.site.figures import style_sheet
from consensus_lab.site.laboratory import _own_parts

parts = {name: {path: data.decode() for path, data in files.items()} for name, files in _own_parts([])
         if name.startswith("simulator")}
json.dump({"parts": parts, "style": style_sheet()}, sys.stdout)
"""
"""Runs with the release on its path instead of today's code."""


def files_of(release: str) -> dict[str, bytes]:
    """The files of the archive, as the code of the release lists them."""
    export = ["git", "archive", "--format=zip", "-0", stored(release)["commit"], "consensus_lab"]
    packed = subprocess.run(export, cwd=ROOT, check=True, stdout=subprocess.PIPE)
    with tempfile.TemporaryDirectory() as folder:
        with zipfile.ZipFile(io.BytesIO(packed.stdout)) as sources:
            sources.extractall(folder)
        # A release that has an archive of older stories needs it for links that play those on its rules.
        older_stories = Path(folder).glob("consensus_lab/old_versions/stories/*.json.gz")
        files = {file.relative_to(folder).as_posix(): file.read_bytes() for file in older_stories}
        printed = subprocess.run([sys.executable, "-c", SURVEY], cwd=folder, check=True, stdout=subprocess.PIPE)
    survey = json.loads(printed.stdout)
    # The survey also lists the files of any protocol that another package has installed on this machine.
    texts = {path: text for path, text in survey["parts"].pop("simulator").items() if path.startswith("consensus_lab/")}
    for part, sentences in survey["parts"].items():
        (texts[sentences_file(part.removeprefix("simulator-"))],) = sentences.values()
    texts[STYLE] = nested(survey["style"])
    texts["consensus_lab_entry_points.py"] = "GROUPS = {}\n"  # installed protocols always run on today's code
    return files | {path: text.encode() for path, text in texts.items()}


def nested(style: str) -> str:
    """A page's style sheet of boards as rules that the page can nest in the selector of a single figure."""
    return style.replace("body{", "&{").replace("[data-md-color-scheme=slate]{", "[data-md-color-scheme=slate] &{")


def files_in(archive: Path) -> dict[str, bytes]:
    with tarfile.open(archive) as packed:
        return {member.name: packed.extractfile(member).read() for member in packed}


def write(files: dict[str, bytes], archive: Path) -> None:
    """The same files give the same bytes."""
    whole = io.BytesIO()
    with tarfile.open(fileobj=whole, mode="w", format=tarfile.USTAR_FORMAT) as packed:
        for name, data in sorted(files.items()):
            member = tarfile.TarInfo(name)
            member.size = len(data)
            packed.addfile(member, io.BytesIO(data))
    archive.parent.mkdir(exist_ok=True)
    archive.write_bytes(lzma.compress(whole.getvalue()))


if __name__ == "__main__":
    for release in sys.argv[1:]:
        write(files_of(release), simulator_file(release))
