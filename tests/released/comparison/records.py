"""What the releases have answered in the cases that CI compares, so that CI needs to run only today's code.

    python -m tests.released.comparison.records [KIND ...]

This records the answers that are missing or stale, and drops those of cases that have left CI. The kinds that you name
are recorded anew in any case. Each kind has a file in `recorded/`, which `xzcat` shows.
"""

import json
import lzma
import sys
import tempfile
from functools import cache
from hashlib import sha256
from pathlib import Path

from tests.released.comparison.cases_in_ci import IN_CI
from tests.released.comparison.kinds import KINDS
from tests.released.comparison.release import Release
from tests.released.comparison.runs import Json
from tests.released.comparison.versions import TODAY, Versions, started_on_demand
from tests.released.history import COMMITS, REPO

HERE = Path(__file__).parent
RECORDS = HERE / "recorded"
RECORDED_KINDS = [kind for kind in KINDS if KINDS[kind].asked_by]
RECORDED_CASES = [case for case in IN_CI if case.partition(":")[0] in RECORDED_KINDS]


def digest_of_question(case: str) -> str:
    """It changes with the release's commit, and with any file that decides what the release is asked."""
    kind, release, _ = case.split(":")
    texts = [(HERE / file).read_text("utf-8") for file in KINDS[kind].asked_by]
    return sha256(json.dumps([COMMITS[release], *texts]).encode()).hexdigest()[:16]


@cache
def _record_of(kind: str) -> Json:
    file = RECORDS / f"{kind}.json.xz"
    return json.loads(lzma.decompress(file.read_bytes())) if file.exists() else {}


def recorded_answers(case: str) -> Json:
    """The release's answers by the names of the questions. Empty if they are not recorded, or if they are stale."""
    entry = _record_of(case.partition(":")[0]).get(case)
    if entry is None or entry["question"] != digest_of_question(case):
        return {}
    return dict(entry["answers"])


def real_answers(case: str, versions: Versions) -> Json:
    """Compare a case with the real release, and return all that the release has answered."""
    kind, release, name = case.split(":")
    old = Release(release, versions, answers={})
    with tempfile.TemporaryDirectory() as folder:
        KINDS[kind].compare(old, versions(TODAY), name, Path(folder))
    text = json.dumps(old.answers)
    for place in (folder, old.running.root, REPO, sys.executable):
        assert str(place) not in text, f"the answers of {case} name {place}, which other machines lack"
    return old.answers


def record(kind: str, versions: Versions, *, anew: bool) -> None:
    entries = {}
    for case in RECORDED_CASES:
        if not case.startswith(f"{kind}:"):
            continue
        answers = recorded_answers(case)
        if anew or not answers:
            print(f"recording {case}", flush=True)
            answers = real_answers(case, versions)
        entries[case] = {"question": digest_of_question(case), "answers": answers}
    if entries != _record_of(kind):
        (RECORDS / f"{kind}.json.xz").write_bytes(lzma.compress(json.dumps(entries, indent=1).encode()))


def main(named_kinds: list[str]) -> None:
    if not set(named_kinds) <= set(RECORDED_KINDS):
        print(f"the recorded kinds are {', '.join(RECORDED_KINDS)}", file=sys.stderr)
        sys.exit(2)
    RECORDS.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory() as homes, started_on_demand(Path(homes)) as versions:
        for kind in RECORDED_KINDS:
            record(kind, versions, anew=kind in named_kinds)


if __name__ == "__main__":
    main(sys.argv[1:])
