"""A part of `make check`, which runs it with ``python -m``: types and lint of the new JavaScript files."""

import sys
from pathlib import Path

from tests.project.javascript.checking import problems

if found := problems(Path.cwd()):
    sys.exit("\n".join(found))
