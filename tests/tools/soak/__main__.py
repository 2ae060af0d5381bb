"""Runs the soak, part by part, and resumes a run with the same seed where it stopped. `make soak` starts it."""

import argparse
import random
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path

import platformdirs
import pytest

from tests.tools.soak.parts import PARTS, folders_of, left_to_others
from tests.tools.soak.progress import current_commit, read_results

PYTEST = (sys.executable, "-m", "pytest", "-p", "tests.tools.soak.progress", "--soak")


def main() -> int:
    options, for_pytest = read_arguments()
    seed = random.randrange(1, 10**9) if options.seed is None else options.seed
    print(f"To resume this run: make soak SEED={seed}", flush=True)
    summaries = []
    all_passed = True
    for part in options.parts or PARTS:
        progress = options.folder / str(seed) / f"{part}.jsonl"
        if options.again:
            progress.unlink(missing_ok=True)
        print(f"== {part}", flush=True)
        begun = time.monotonic()
        passed = run_part(part, seed, progress, for_pytest)
        summaries.append(summary(part, passed, time.monotonic() - begun, progress))
        all_passed = all_passed and passed
    print(f"== the soak with seed {seed}", *summaries, sep="\n")
    return 0 if all_passed else 1


def read_arguments() -> tuple[argparse.Namespace, list[str]]:
    """Our options, and all the others, which are for pytest."""
    parser = argparse.ArgumentParser(prog="python -m tests.tools.soak", description=__doc__, allow_abbrev=False)
    parser.add_argument("--part", dest="parts", action="append", choices=PARTS, help="run this part; by default, all")
    parser.add_argument("--seed", type=int, help="by default, a new one")
    parser.add_argument("--again", action="store_true", help="also run the tests that have passed with this seed")
    cache = platformdirs.user_cache_path("consensus-lab") / "soak"
    parser.add_argument("--folder", type=Path, default=cache, help="where the results are remembered")
    return parser.parse_known_args()


def run_part(part: str, seed: int, progress: Path, for_pytest: list[str]) -> bool:
    """Runs what is left of one part, and says whether it passed."""
    ignored = [f"--ignore={folder}" for folder in left_to_others(part)]
    command = [*PYTEST, f"--first-seed={seed}", f"--progress={progress}", *for_pytest, *ignored, *folders_of(part)]
    exit_code = subprocess.run(command, check=False).returncode
    outcomes = {result.outcome for result in read_results(progress).values()}
    # pytest finds no test if all of them have passed earlier.
    ended_well = exit_code in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED)
    return ended_well and "passed" in outcomes and "failed" not in outcomes


def summary(part: str, passed: bool, seconds: float, progress: Path) -> str:
    """One line about a part, and one for each failure. They include the earlier runs with this seed."""
    results = read_results(progress).values()
    outcomes = Counter(result.outcome for result in results)
    counts = ", ".join(f"{outcomes[outcome]} {outcome}" for outcome in ("passed", "failed", "skipped"))
    line = f"{part:10} {'ok' if passed else 'FAILED':7}{counts}; this run took {seconds / 60:.1f} min"
    commit = current_commit()
    on_other_code = sum(result.commit != commit for result in results)
    if on_other_code:
        line += f"; {on_other_code} ran at another commit, and AGAIN=1 repeats them"
    failures = [f"  failed: {result.test}" for result in results if result.outcome == "failed"]
    return "\n".join([line, *failures])


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit("The soak was interrupted. The same command with its SEED resumes it.")
