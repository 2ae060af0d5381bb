"""Bundles the editor, CodeMirror 6. Like Pyodide it is pinned, fetched by npm once, and kept in the user's cache."""

from __future__ import annotations

import hashlib
import json
import shutil
from pathlib import Path

from consensus_lab.kernel import Context
from consensus_lab.site.browser.completions import members_of
from consensus_lab.site.laboratory import FOLDER, cache_folder, run_in
from consensus_lab.site.package_cache import cached
from consensus_lab.site.sources import SOURCES

INPUTS = (SOURCES / "editor" / "package.json", SOURCES / "editor" / "parts.js")
BUNDLE = """require("esbuild").buildSync({
    entryPoints: ["parts.js"], bundle: true, minify: true, globalName: "CodeMirror", outfile: "bundle/editor.js" })"""
LICENCES = "editor-licences.txt"


def add_editor(site: Path) -> str | None:
    """Put the editor beside Python. Returns why there is none, as a sentence, or None."""
    version = hashlib.sha256(b"".join(file.read_bytes() for file in INPUTS) + BUNDLE.encode()).hexdigest()[:12]
    bundle = cached(cache_folder() / f"editor-{version}", _bundle)
    if isinstance(bundle, str):
        return f"the pages have no editor: {bundle}"
    (site / FOLDER).mkdir(exist_ok=True)
    context = f"ConsensusLab.contextMembers = {json.dumps(members_of(Context))};\n"
    (site / FOLDER / "editor.js").write_bytes((bundle / "editor.js").read_bytes() + context.encode())
    shutil.copy(bundle / LICENCES, site / FOLDER)
    return None


def _bundle(aside: Path) -> Path | str:
    npm, node = shutil.which("npm"), shutil.which("node")
    if npm is None or node is None:
        return "npm is not installed; it comes with Node.js (nodejs.org)"
    for file in INPUTS:
        shutil.copyfile(file, aside / file.name)
    for command in ([npm, "install", "--ignore-scripts", "--no-audit", "--no-fund"], [node, "-e", BUNDLE]):
        done = run_in(command, aside)
        if done.returncode:
            return f"npm could not fetch and bundle CodeMirror: {done.stderr.strip()[-300:]}"
    licences = {file.read_bytes() for file in (aside / "node_modules").rglob("LICENSE")}
    (aside / "bundle" / LICENCES).write_bytes(b"\n\n".join(sorted(licences)))
    return aside / "bundle"
