"""The same commands in both versions: their exit codes and their JSON. commands.toml lists them."""

import json
import shlex
import shutil
import tomllib
from pathlib import Path
from typing import Any

from tests.released.comparison.release import Release, files_in, restored
from tests.released.comparison.runs import Json, Meanings, meaning_of_export
from tests.released.comparison.versions import Version

SESSIONS = tomllib.loads(Path(__file__).with_name("commands.toml").read_text("utf-8"))
WORDING = {"title", "summary", "question", "message", "what", "name", "sentence", "again", "printed", "failure"}
MEASURED = {"duration", "execution_time", "elapsed", "seconds", "timestamp", "batches"}
PLACES = {"file", "line", "cast"}  # in our own sources. The cast of a story names the modules of its wrong rules
"""Of the keys in these three sets, only the type of the value is compared."""
IDENTIFIERS = ("class", "id", "name", "lesson", "item", "student")
"""A list of tables is compared by the first of these keys that tells them apart, so a new entry shifts no other."""


def compare_commands(old: Release, today: Version, name: str, folder: Path) -> Meanings:
    kept = old.answer(_session_then, name, folder)
    return kept["results"], _results(today, SESSIONS[name]["both"], restored(kept["files"], folder / "now"))


def _session_then(old: Version, name: str, folder: Path) -> Json:
    session = SESSIONS[name]
    kept = folder / "kept"
    kept.mkdir()
    for path, text in session.get("files", {}).items():
        (kept / path).parent.mkdir(exist_ok=True)
        (kept / path).write_text(text, "utf-8")
    for path, source in session.get("copies", {}).items():
        (kept / path).parent.mkdir(exist_ok=True)
        shutil.copy(old.root / source, kept / path)
    for line in session.get("before", ()):
        done = old.command(kept, *_words(line, kept))
        assert done.returncode in (0, 1), f"{line}: {done.stderr}"
    then = _results(old, session["both"], shutil.copytree(kept, folder / "then"))
    return {"files": files_in(kept), "results": then}


def _words(line: str, folder: Path) -> list[str]:
    """The words of a line, as a shell would expand them."""
    words = []
    for word in shlex.split(line):
        matches = sorted(str(path.relative_to(folder)) for path in folder.glob(word)) if "*" in word else [word]
        assert matches, f"no file is called {word}"
        words += matches
    return words


def _results(version: Version, lines: list[str], folder: Path) -> Json:
    results = {}
    for line in lines:
        words = _words(line, folder)
        done = version.command(folder, *words)
        assert "Traceback" not in done.stderr, f"{line} in {version.name}: {done.stderr}"
        results[line] = {"exit code": done.returncode}
        if words[-1].endswith(".json") and words[0] != "replay":
            written = folder / words[-1]
            results[line]["json"] = _meaning_of_json(written.read_text("utf-8")) if written.exists() else None
        elif words[-1] == "--json":
            results[line]["json"] = _meaning_of_json(done.stdout)
    return results


def _meaning_of_json(text: str) -> Any:
    value = json.loads(text)
    if isinstance(value, dict) and value.get("format") == "consensus-lab-trace":
        keys = dict.fromkeys([*value, *(f"frame {key}" for key in value["frames"][0])], "present")
        return meaning_of_export(value) | {"keys": keys, "version": value["version"]}
    return _without_wording(value)


def _without_wording(value: Any) -> Any:
    if isinstance(value, dict):
        free = WORDING | MEASURED | PLACES
        return {key: _kind_of(each) if key in free else _without_wording(each) for key, each in value.items()}
    if not isinstance(value, list):
        return value
    for key in IDENTIFIERS:
        names = [each.get(key) if isinstance(each, dict) else None for each in value]
        if value and None not in names and len(set(names)) == len(names):
            return dict(zip(map(str, names), map(_without_wording, value), strict=True))
    return [_without_wording(each) for each in value]


def _kind_of(value: object) -> str:
    return "a number" if isinstance(value, int | float) else type(value).__name__
