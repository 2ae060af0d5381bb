"""In the repository's folder, the pytest of any Python finds our package, but perhaps not the libraries for grading."""

from importlib.util import find_spec
from pathlib import Path

NEEDED = ("hypothesis", "cloudpickle", "kazoo", "polib", "rich")
REPOSITORY = Path(__file__).parents[3]


def require_libraries() -> None:
    """Raise ModuleNotFoundError under another Python's pytest. A lesson's conftest.py then says what to run."""
    if not (REPOSITORY / "pyproject.toml").is_file():
        return
    missing = [module for module in NEEDED if find_spec(module) is None]
    if not missing:
        return
    from importlib.metadata import distributions  # It is slow to import.

    # If our own installation is damaged, the grader names the missing library instead.
    if not any(distributions(name="consensus-lab")):
        raise ModuleNotFoundError(f"No module named {missing[0]!r}")
