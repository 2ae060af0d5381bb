"""Bundles the editor, CodeMirror 6. It is pinned, fetched by npm once, and kept in the user's cache.

Bundling needs Node.js. Without the bundle, `player/code.js` uses a plain text area, in which every exercise works too.
"""

import hashlib
import json
import shutil
from pathlib import Path

from consensus_lab.kernel import Context
from consensus_lab.site.browser.completions import members_of
from consensus_lab.site.fetching.package_cache import cache_folder, cached, run_in
from consensus_lab.site.laboratory import FOLDER
from consensus_lab.site.sources import SOURCES

INPUTS = (SOURCES / "editor" / "package.json", SOURCES / "editor" / "parts.js")
BUNDLE = """require("esbuild").buildSync({
    entryPoints: ["parts.js"], bundle: true, minify: true, globalName: "CodeMirror", outfile: "bundle/editor.js" })"""
LICENCES = "editor-licences.txt"


def add_editor(site: Path) -> str | None:
    """Put CodeMirror into the site, beside Python. Return None, or a sentence on why the editor is a plain one."""
    # Any change to the inputs or to the bundling script gives a new folder in the cache.
    inputs = b"".join(file.read_bytes() for file in INPUTS) + BUNDLE.encode()
    version = hashlib.sha256(inputs).hexdigest()[:12]
    bundle = cached(cache_folder() / f"editor-{version}", _bundle)
    if isinstance(bundle, str):
        return f"exercises use a plain text area, without colors or completion: {bundle}"
    (site / FOLDER).mkdir(exist_ok=True)
    completions_of_ctx = f"ConsensusLab.contextMembers = {json.dumps(members_of(Context))};\n"
    (site / FOLDER / "editor.js").write_bytes((bundle / "editor.js").read_bytes() + completions_of_ctx.encode())
    shutil.copy(bundle / LICENCES, site / FOLDER)
    return None


def _bundle(workspace: Path) -> Path | str:
    """Fetch CodeMirror and bundle it into one script. Return the bundle's folder, or a sentence on what went wrong."""
    npm = shutil.which("npm")
    node = shutil.which("node")
    if npm is None or node is None:
        return "the full editor is optional, and building it needs Node.js (nodejs.org)"
    for file in INPUTS:
        shutil.copyfile(file, workspace / file.name)
    install = [npm, "install", "--ignore-scripts", "--no-audit", "--no-fund"]
    run_esbuild = [node, "-e", BUNDLE]
    for command in (install, run_esbuild):
        result = run_in(command, workspace)
        if result.returncode:
            return f"npm could not fetch and bundle CodeMirror: {result.stderr.strip()[-300:]}"
    licenses = {file.read_bytes() for file in (workspace / "node_modules").rglob("LICENSE")}
    (workspace / "bundle" / LICENCES).write_bytes(b"\n\n".join(sorted(licenses)))
    return workspace / "bundle"
