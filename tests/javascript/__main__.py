"""`python -m tests.javascript`, a part of `make check`: types and lint of the new JavaScript files in this folder."""

import sys
from pathlib import Path

from tests.javascript.checking import problems

if found := problems(Path.cwd()):
    sys.exit("\n".join(found))
