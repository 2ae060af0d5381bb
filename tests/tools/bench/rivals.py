"""The checker beside others written in Python, on the same actor code: Stateright's Paxos with two clients.

Everyone searches in a process of its own, several times, in turn, and the best counts; imports are not timed. Each
rival gets a throw-away environment, with a Python that it runs on; where that cannot be made, it is left out with a
sentence. Figures that others have published stand beside: they are of other machines.
"""

import subprocess
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

from tests.conftest import REPO, answers, candidates

ROUNDS = 7
RIVALS = {"minicheck": ("minicheck==0.4.0", ("3.11", "3.12", "3.13")), "musil": ("musil==0.36.7", ("3.12", "3.13"))}
PUBLISHED = (
    "TLC, one worker, TwoPhase N=7, elsewhere:                   about 30,000 states/s",
    "Harmony (C), its own two-phase commit, elsewhere:          about 304,000 states/s",
)


def main() -> None:
    """Print the figures."""
    with ExitStack() as folders:
        contestants = {"consensus_lab": Path(sys.executable)}
        for name, (package, versions) in RIVALS.items():
            folder = folders.enter_context(tempfile.TemporaryDirectory())
            try:
                contestants[name] = equipped(package, versions, Path(folder))
            except LookupError as reason:
                print(f"{name:<16}left out: {reason}")
        runs = [{name: speed(python, name) for name, python in contestants.items()} for _ in range(ROUNDS)]
    best = {name: max(run[name] for run in runs) for name in contestants}
    for name, states in best.items():
        slower = f"  {best['consensus_lab'] / states:.1f} times slower" if name in RIVALS else ""
        print(f"{name:<16}{states:>10,.0f} states per CPU second{slower}")
    print(*PUBLISHED, sep="\n")


def equipped(package: str, versions: tuple[str, ...], folder: Path) -> Path:
    """A Python in this folder that has this package. Raises LookupError, with a sentence, where there is none."""
    python = next((each for version in versions for each in candidates(version) if answers(each, version)), None)
    if python is None:
        raise LookupError(f"it needs Python {' or '.join(versions)}, and there is none here")
    theirs = folder / "bin" / "python"
    try:
        subprocess.run([python, "-m", "venv", str(folder)], check=True, capture_output=True, timeout=120)
        install = [str(theirs), "-m", "pip", "install", "-q", "--disable-pip-version-check", package]
        subprocess.run(install, check=True, capture_output=True, timeout=120)
    except subprocess.SubprocessError, OSError:
        raise LookupError(f"{package} could not be installed") from None
    return theirs


def speed(python: Path, name: str) -> float:
    """One run in a process of its own."""
    command = [str(python), str(REPO / "tests" / "tools" / "bench" / "naive_paxos.py"), name]
    ran = subprocess.run(
        command, env={"PYTHONPATH": str(REPO)}, check=True, capture_output=True, text=True, timeout=600
    )
    states, seconds = ran.stdout.split()
    if int(states) != 16_668:
        sys.exit(f"{name} counts {states} states, not 16,668: it searches something else")
    return int(states) / float(seconds)
