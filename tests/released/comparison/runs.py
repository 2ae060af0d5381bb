"""Stories with their traces, and lectures. Like every kind, each function returns the meaning then and now."""

import json
import re
import shutil
from collections.abc import Sequence
from functools import cache
from pathlib import Path
from typing import Any

from tests.released.comparison.differences import KEY_FIELDS
from tests.released.comparison.release import Release, files_in, restored
from tests.released.comparison.versions import Version
from tests.released.history import COMMITS, files_of

Json = dict[str, Any]
Meanings = tuple[Json, Json]

STORY_FOLDERS = (
    r"scenarios/stories/(\w+)",  # up to 0.4.0
    r"protocols/(\w+)/stories",  # these two in 0.5.0
    r"(zookeeper)/simulation/stories",
    r"(?:protocols/)?(\w+)/teaching/stories",
)
LECTURE_FILE = re.compile(r"consensus_lab/.*/lectures/en/\d+_([\w-]+)\.lecture")
TEMPLATE = "template"
"""The lecture that `new lecture` writes if it is not told to copy one."""


@cache
def story_files(release: str) -> dict[str, str]:
    """The path of each story of a release, by its name."""
    stories = {}
    for folder in STORY_FOLDERS:
        story_file = re.compile(rf"consensus_lab/{folder}/\d+_(\w+)\.(?:txt|py)")
        for found in filter(None, map(story_file.fullmatch, files_of(COMMITS[release]))):
            path, protocol, story = found.group(0, 1, 2)
            stories[f"{protocol}/{story}".replace("_", "-")] = path
    return stories


def compare_story(old: Release, today: Version, name: str, folder: Path) -> Meanings:
    """A teacher has copied a story's file, and has saved its trace."""
    kept = old.answer(_kept_story, name, folder)
    return kept["meaning"], _story_in(today, restored(kept["files"], folder / "now"), kept["story"], "now")


def _kept_story(old: Version, name: str, folder: Path) -> Json:
    file = Path(shutil.copy(old.root / story_files(old.name)[name], folder)).name
    meaning = _story_in(old, folder, file, "then")
    assert meaning["exit code"] == 0, "the release cannot run its own story"
    (folder / "then.json").unlink()  # It is large, and only its meaning is compared.
    return {"story": file, "files": files_in(folder), "meaning": meaning}


def _story_in(version: Version, folder: Path, file: str, stem: str) -> Json:
    saving = ("--json", f"{stem}.json", "--trace", f"{stem}.trace")
    exit_code, _ = version.quick_command(folder, "run", file, "--quiet", *saving)
    exported = folder / f"{stem}.json"
    return {
        "exit code": exit_code,
        "run": meaning_of_export(json.loads(exported.read_bytes())) if exported.exists() else None,
        "trace": version.call(folder, "stored_runs.of_trace", "then.trace"),
    }


def meaning_of_export(run: Json) -> Json:
    """What the JSON of `run --json` says, without its sentences and labels."""
    frames = run["frames"]
    states = dict(run["start"])
    for frame in frames:
        states.update(frame["states"])
    return meaning_of_frames(frames, run["invariants"]) | {
        "decisions": [decision for frame in frames for decision in frame["decisions"]],
        "end": {node: _meaning_of_state(state) for node, state in states.items()},
        "questions": [[question["after"], question["right"]] for question in run["questions"]],
    }


def meaning_of_frames(frames: Sequence[Json], invariants: Sequence[Json]) -> Json:
    """The steps, their effects, and the number of the step that first violates each invariant."""
    violated: dict[str, int] = {}
    for number, frame in enumerate(frames, 1):
        for invariant in invariants:
            if re.search(rf"\b{re.escape(invariant['name'])}\b", " ".join(frame["violations"])):
                violated.setdefault(invariant["name"], number)
    return {
        "steps": [f"{frame['time']} {frame['choice']}" for frame in frames],
        "effects": [frame["outcome"].removeprefix(frame["rule"] or "") for frame in frames],  # a rule may be renamed
        "violations": sorted([number, name] for name, number in violated.items()),
    }


def _meaning_of_state(state: Json) -> Json:
    key_fields = {name: value for name, value in state["facts"].items() if name in state["key"]}
    return {"up": state["up"], "journal": state["journal"], KEY_FIELDS: key_fields}


def lecture_names(release: str) -> list[str]:
    found = map(LECTURE_FILE.fullmatch, files_of(COMMITS[release]))
    return [TEMPLATE, *(each[1] for each in found if each)]


def compare_lecture(old: Release, today: Version, name: str, folder: Path) -> Meanings:
    """A teacher has made a lecture of her own from one of the course."""
    kept = old.answer(_kept_lecture, name, folder)
    return kept["meaning"], today.call(restored(kept["files"], folder / "now"), "lectures.of_file", "mine.lecture")


def _kept_lecture(old: Version, name: str, folder: Path) -> Json:
    copying = () if name == TEMPLATE else ("--from", f"lecture/{name}")
    assert old.quick_command(folder, "new", "lecture", "mine", *copying)[0] == 0
    then = old.call(folder, "lectures.of_file", "mine.lecture")
    assert then["refused"] is None, "the release cannot open its own lecture"
    return {"files": files_in(folder), "meaning": then}
