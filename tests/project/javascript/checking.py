"""Checks each new JavaScript file with `tsc --checkJs --strict` and oxlint.

A file is new unless `unchecked.txt` names it. Both programs are pinned in `package.json`, and npm fetches them into the
user's cache when there first is a file to check.
"""

import hashlib
import json
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
UNCHECKED = {line for line in (HERE / "unchecked.txt").read_text("utf-8").splitlines() if not line.startswith("#")}
EVERYWHERE = {
    **dict.fromkeys(("allowJs", "checkJs", "strict", "noEmit", "skipLibCheck"), True),
    "target": "es2023",
    "module": "preserve",  # both `import` and `require`
    "moduleDetection": "force",  # no file sees the names of another
}
IN_A_BROWSER = {"lib": ["es2023", "dom", "webworker"], "types": []}
IN_NODE = {"lib": ["es2023"], "types": ["node"]}


def run(folder: Path, *command: str | Path) -> subprocess.CompletedProcess[str]:
    output = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "encoding": "utf-8", "errors": "replace"}
    return subprocess.run(command, cwd=folder, stdin=subprocess.DEVNULL, check=False, **output)


def scripts(repo: Path) -> set[str]:
    """The JavaScript files of the next commit, whether git tracks them yet or not."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", "*.js", "*.mjs", "*.cjs"]
    listed = subprocess.run(command, cwd=repo, stdout=subprocess.PIPE, encoding="utf-8", check=True)
    return {name for name in listed.stdout.split("\0") if (repo / name).is_file()}


def problems(repo: Path) -> list[str]:
    """What is wrong with the new files of this repository, or why they cannot be checked."""
    if not (new := sorted(scripts(repo) - UNCHECKED)):
        return []
    if isinstance(tools := installed_tools(), str):
        return [f"Cannot check {', '.join(new)}: {tools}"]
    packages = tools / "node_modules"
    of_site = [name for name in new if name.startswith("site/")]
    others = [name for name in new if name not in of_site]
    return [
        *(type_errors(repo, packages, [*of_site, HERE / "site.d.ts"], IN_A_BROWSER) if of_site else ()),
        *(type_errors(repo, packages, others, IN_NODE) if others else ()),
        *lint_errors(repo, packages, new),
    ]


def installed_tools() -> Path | str:
    from consensus_lab.site.fetching.package_cache import cache_folder, cached

    def install(aside: Path) -> Path | str:
        (folder := aside / "tools").mkdir()
        shutil.copy(HERE / "package.json", folder)
        done = run(folder, npm, "install", "--ignore-scripts", "--no-audit", "--no-fund", "--no-package-lock")
        return f"npm could not fetch TypeScript and oxlint: {done.stdout.strip()[-300:]}" if done.returncode else folder

    if not (npm := shutil.which("npm")) or not shutil.which("node"):
        return "npm is not installed; it comes with Node.js, from nodejs.org"
    version = hashlib.sha256((HERE / "package.json").read_bytes()).hexdigest()[:12]
    return cached(cache_folder() / f"javascript-checks-{version}", install)


def type_errors(repo: Path, packages: Path, files: list, surroundings: dict) -> list[str]:
    """tsc also checks each old file that a new one imports, and cannot be told not to. Those errors are dropped."""
    options = EVERYWHERE | surroundings | {"typeRoots": [str(packages / "@types")]}
    with tempfile.TemporaryDirectory() as folder:
        project = Path(folder, "tsconfig.json")
        project.write_text(json.dumps({"compilerOptions": options, "files": [str(repo / name) for name in files]}))
        done = run(repo, "node", packages / "typescript/bin/tsc", "--project", project, "--pretty", "false")
    if not done.returncode:
        return []
    errors = re.split(r"\n(?=\S)", done.stdout.strip() or "tsc has failed without a word")  # details are indented
    return [error for error in errors if error.partition("(")[0] not in UNCHECKED]


def lint_errors(repo: Path, packages: Path, files: list[str]) -> list[str]:
    options = ("--config", HERE / "oxlint.json", "--deny-warnings", "--no-ignore", "--format", "unix")
    done = run(repo, "node", packages / "oxlint/bin/oxlint", *options, *(f"./{name}" for name in files))
    return [done.stdout.strip()] if done.returncode else []
