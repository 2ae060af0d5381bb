"""Writes the archive of a release's simulator, which runs the edited rules in links of that release from then on.

`make release` writes the archive of its stories first, because that one names the release's commit. This archive
holds what the site of that release sent to a browser for its figures, so it has no lesson and no solution.
"""

import io
import json
import subprocess
import sys
import tarfile
import tempfile
import zipfile
from pathlib import Path

from consensus_lab.migrations.archived_simulators import STYLE, sentences_file
from consensus_lab.migrations.archives import BORROWED, packed_stories, simulator_file, simulator_in, stories_in
from consensus_lab.migrations.problem_editions import SHEET_SENTENCES, WORDING
from consensus_lab.scenarios.releases import release_number
from consensus_lab.site.browser.worker import read_sentences
from tests.released.story_archives import ROOT, base_of

SURVEY = """
import json, sys
from consensus_lab.site.figures import style_sheet
from consensus_lab.site.laboratory import _own_parts

parts = {name: {path: data.decode() for path, data in files.items()} for name, files in _own_parts([])
         if name.startswith("simulator")}
json.dump({"parts": parts, "style": style_sheet()}, sys.stdout)
"""
"""Runs with the release on its path instead of today's code."""

SURVEY_OF_SHEETS = """
import ast, json, pathlib, sys
from consensus_lab.language.catalogue import ENGLISH, languages, translations
from consensus_lab.site.laboratory import sentences_in

package = pathlib.Path("consensus_lab")
quoted = set()
for file in [*package.rglob("problems*.py"), *package.glob("problems/*.py")]:
    quoted |= {node.value for node in ast.walk(ast.parse(file.read_bytes())) if isinstance(node, ast.Constant)}
result = {}
for code in sorted(set(languages()) - {ENGLISH}):
    in_browser = sentences_in(code)
    result[code] = {}
    for english, text in translations(code).items():
        # A generator may compute a label, and `translated` takes a violation apart into short phrases.
        is_label = len(english.split()) <= 6
        if english in in_browser or english in quoted or is_label:
            result[code][english] = text
sys.stdout.buffer.write(json.dumps(result, ensure_ascii=False).encode())
"""
"""Prints the file `SHEET_SENTENCES`, also with the release on its path."""


def files_of(release: str) -> dict[str, bytes]:
    """The files of the archive, as the code of the release lists them."""
    export = ["git", "archive", "--format=zip", "-0", stories_in(release)["commit"], "consensus_lab"]
    packed = subprocess.run(export, cwd=ROOT, check=True, stdout=subprocess.PIPE)
    with tempfile.TemporaryDirectory() as folder:
        with zipfile.ZipFile(io.BytesIO(packed.stdout)) as sources:
            sources.extractall(folder)
        # A release that has an archive of older stories needs it for links that play those on its rules.
        older_stories = Path(folder).glob("consensus_lab/migrations/stories/*.json.gz")
        files = {}
        for file in older_stories:
            files[file.relative_to(folder).as_posix()] = packed_stories(stories_in(release_of_stories(file.name)))
        if Path(folder, WORDING).is_file():
            files[WORDING] = Path(folder, WORDING).read_bytes()
        if release_number(release) >= (0, 6, 0):  # Earlier archives draw no problem sheets.
            files[SHEET_SENTENCES] = subprocess.check_output([sys.executable, "-c", SURVEY_OF_SHEETS], cwd=folder)
        printed = subprocess.run([sys.executable, "-c", SURVEY], cwd=folder, check=True, stdout=subprocess.PIPE)
    survey = json.loads(printed.stdout)
    # The survey also lists the files of any protocol that another package has installed on this machine.
    texts = {path: text for path, text in survey["parts"].pop("simulator").items() if path.startswith("consensus_lab/")}
    for part, sentences in survey["parts"].items():
        (text,) = sentences.values()
        if text.startswith("["):  # An archive holds a mapping, as the downloads of earlier releases did.
            text = json.dumps(read_sentences(text), ensure_ascii=False)
        texts[sentences_file(part.removeprefix("simulator-"))] = text
    texts[STYLE] = nested(survey["style"])
    texts["consensus_lab_entry_points.py"] = "GROUPS = {}\n"  # installed protocols always run on today's code
    return files | {path: text.encode() for path, text in texts.items()}


def nested(style: str) -> str:
    """A page's style sheet of boards as rules that the page can nest in the selector of a single figure."""
    return style.replace("body{", "&{").replace("[data-md-color-scheme=slate]{", "[data-md-color-scheme=slate] &{")


def release_of_stories(path: str) -> str:
    return Path(path).name.removesuffix(".json.gz")


def without_borrowed(files: dict[str, bytes], base: str) -> dict[str, bytes]:
    """Replace the files that other archives already have, under whatever path, with a list of them."""
    paths_in_base = {content: path for path, content in sorted(simulator_in(base).items())}
    borrowed = {"base": base, "files": {}, "stories": {}}
    changed = {}
    for path, content in sorted(files.items()):
        if path.endswith(".json.gz"):
            borrowed["stories"][path] = release_of_stories(path)
        elif content in paths_in_base:
            borrowed["files"][path] = paths_in_base[content]
        else:
            changed[path] = content
    return changed | {BORROWED: json.dumps(borrowed).encode()}


def store(release: str, files: dict[str, bytes]) -> None:
    if base := base_of(release):
        files = without_borrowed(files, base)
    # Later archives borrow from it, so it is never overwritten.
    with tarfile.open(simulator_file(release), "x:xz", format=tarfile.USTAR_FORMAT) as archive:
        for path, content in sorted(files.items()):
            member = tarfile.TarInfo(path)
            member.size = len(content)
            archive.addfile(member, io.BytesIO(content))
