"""A file of each format that 0.5.0 offered anew opens whole. That release's own code has written them all."""

import base64
import json
import os
import subprocess
import sys
import tomllib
import zlib
from pathlib import Path
from typing import Any

import pytest

from consensus_lab.scenarios.replay import load_trace, replay
from consensus_lab.site.browser.questions import answer
from consensus_lab.zookeeper.teaching.recordings.merging import merge
from consensus_lab.zookeeper.teaching.recordings.recording import read_recordings
from consensus_lab.zookeeper.teaching.requests.journeys import RecordedRequests
from tests.cli.test_commands import invoke

STORED = Path(__file__).parent / "0.5.0"


def run_in(link: str) -> dict[str, Any]:
    """What a link holds behind `&run=`."""
    text = link.strip().partition("&run=")[2]
    packed = base64.urlsafe_b64decode(text + "=" * (-len(text) % 4))
    return json.loads(zlib.decompress(packed, wbits=-15))


@pytest.mark.long
def test_a_lecture_of_format_2_is_played_for_its_notes():
    shown = invoke("play", str(STORED / "my.lecture"), "--notes")
    assert shown.exit_code == 0
    for title in ("The whole run", "What a commit costs", "What silence can mean"):
        assert title in shown.output


@pytest.mark.long
@pytest.mark.parametrize(("name", "differs_at"), [("branch.link", None), ("edited_rule.link", 6)])
def test_a_link_of_version_3_takes_all_its_steps(name: str, differs_at: int | None):
    run = run_in((STORED / name).read_text("utf-8"))
    assert run["version"] == 3
    opened = json.loads(answer(json.dumps({"ask": "open", "figure": "figure", **run}), lambda progress: None))
    assert (opened["stopped"], opened["data"]["total"]) == (None, len(run["taken"]))
    assert (opened["differs"] or {}).get("step") == differs_at


def test_recordings_of_format_2_become_the_run_that_they_were():
    merged = merge(read_recordings(STORED.glob("ensemble/server*/heard.jsonl")))
    stored = replay(*load_trace(STORED / "traces" / "ensemble.trace")).trace
    assert merged.left_out == 0
    assert [str(step.choice) for step in merged.trace] == [str(step.choice) for step in stored]


def test_recorded_requests_are_followed_to_the_disk_of_every_server():
    recorded = RecordedRequests(STORED / "ensemble").open()
    assert recorded.problem == ""
    assert [request.life.zxid for request in recorded.all] == [0x100000001 + number for number in range(5)]
    for request in recorded.all:
        assert {step.server for step in request.steps if step.kind == "fsync"} == {1, 2, 3}


@pytest.mark.long
@pytest.mark.parametrize(
    ("command", "printed"),
    [
        ("scenarios primary-backup", "primary-backup/primary-crashes"),
        ("run primary-backup/primary-crashes --rounds", "Now red is on every disk."),
        ("check primary-backup --crashes 1 --timeouts 1", "proved"),
        ("problems primary-backup --seed kept", "Seed: kept"),
        ("play lecture/primary-backup --notes", "Primary and backups"),
    ],
    ids=["scenarios", "run", "check", "problems", "lecture"],
)
def test_a_package_with_its_own_descriptor_gets_the_commands(tmp_path: Path, command: str, printed: str):
    package = STORED / "package"
    project = tomllib.loads((package / "pyproject.toml").read_text("utf-8"))["project"]
    # These two files are all that Python needs to take the package for installed.
    installed = tmp_path / "primary_backup-1.0.dist-info"
    installed.mkdir()
    (installed / "METADATA").write_text(f"Metadata-Version: 2.1\nName: {project['name']}\nVersion: 1.0\n", "utf-8")
    with (installed / "entry_points.txt").open("w", encoding="utf-8") as entry_points:
        for group, entries in project["entry-points"].items():
            print(
                f"[{group}]", *(f"{name} = {module}" for name, module in entries.items()), sep="\n", file=entry_points
            )
    environment = os.environ | {"PYTHONPATH": os.pathsep.join([str(tmp_path), str(package)])}
    words = [sys.executable, "-B", "-m", "consensus_lab", *command.split()]
    done = subprocess.run(words, cwd=tmp_path, env=environment, capture_output=True, encoding="utf-8", check=False)
    assert done.returncode == 0, done.stderr
    assert printed in done.stdout
