"""Digests of a problem sheet with one problem of every kind, and of its key. `test_editions.py` compares them.

`make release` runs this file with the release on its path, and stores what it prints.
"""

import json
import re
from hashlib import sha256
from pathlib import Path
from tempfile import TemporaryDirectory

from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.language.catalogue import ENGLISH, languages, speaking
from consensus_lab.problems.catalogue import kinds_of, name_of
from consensus_lab.problems.problem import EDITION

FILE_NAME = "sheet_digests.json"


def digests_of(language: str) -> dict[str, str]:
    """One digest for each kind of problem, and one for the text above the first problem."""
    # Each language has its own seed, so that they check different draws.
    options = ["--seed", f"released-{language}", "--edition", str(EDITION), "--lang", language]
    with TemporaryDirectory() as folder, speaking(ENGLISH):
        result = CliRunner().invoke(main, ["problems", *options, "--out", folder], catch_exceptions=False)
        assert result.exit_code == 0, result.output
        on_sheet = _sections_of(Path(folder, "sheets", "sheet.md"))
        in_key = _sections_of(Path(folder, "key", "sheet.md"))

    names = ["heading", *map(name_of, kinds_of([]))]
    digests = {}
    for name, problem, answer in zip(names, on_sheet, in_key, strict=True):
        digests[name] = sha256((problem + answer).encode()).hexdigest()[:12]
    return digests


def _sections_of(file: Path) -> list[str]:
    return re.split(r"(?m)^## ", file.read_text("utf-8"))


if __name__ == "__main__":
    by_language = {language: digests_of(language) for language in languages()}
    print(json.dumps({"edition": EDITION, "digests": by_language}, indent=1))
